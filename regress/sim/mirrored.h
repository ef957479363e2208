/* Holds a witness to what it says, and to what it is for: when it has
 * everything up to some time, it has applied what was committed in any group by
 * then; and whatever it has applied, it has no transaction by halves. */
#ifndef REGRESS_SIM_MIRRORED_H
#define REGRESS_SIM_MIRRORED_H

#include "regress/sim/drive.h"

/* For the whole run; the first node is the witness. */
void mirrored_watch(struct run *r);
/* The witness, when a cluster can be built of it; or NULL. */
const struct st_node *mirrored_whole(const struct run *r);

#endif
