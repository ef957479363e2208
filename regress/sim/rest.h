/* What transactions leave behind when they are over: nothing (CONSENSUS 7, I7).
 */
#ifndef REGRESS_SIM_REST_H
#define REGRESS_SIM_REST_H

#include "regress/sim/fleet.h"

/* Without faults it takes no longer: more than any transaction may last. */
#define REST_US 90000000ull

/* NULL when no disk has a prepared part or a commit that is not settled, and no
 * process a lock; else a text of how many there are, in `a`. */
const char *rest_left(const struct fleet *f, struct arena *a);
/* A node opens a group only on demand, so a part that a crash has left can stay
 * in a group that no statement has used since. Asks for each such group as a
 * read would, and returns whether there is one. `a` must outlast the nodes. */
bool rest_wake(const struct fleet *f, struct arena *a);

#endif
