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

#endif
