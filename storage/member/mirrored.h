/* At a witness: up to when it has everything, and whether that fits together.
 *
 * It asks the leaders of all groups what is committed, and each of them first
 * makes sure that it still leads, as for a read.  When all of that is applied
 * and flushed here, and no transaction is left half carried out, whatever was
 * acknowledged before the question is here (doc/internals/witnesses.md).
 *
 * When a group went ahead of the others, as a copy does that is made anew, the
 * witness is in doubt, on disk, until the same is true once more. */
#ifndef STORAGE_MEMBER_MIRRORED_H
#define STORAGE_MEMBER_MIRRORED_H

#include "storage/raft/group.h"

/* Its groups may not fit together from now on, until all have caught up.  In a
 * fiber: on disk when it returns; the other one may be called anywhere. */
void st_mirrored_doubt(struct st_node *n);
void st_mirrored_doubt_soon(struct st_node *n);
/* The catalog is news. `overtakes`: it lacks a placement that there was, or
 * st_witness_misses_arrival. */
void st_mirrored_catalog(struct st_node *n, bool overtakes);

/* In a fiber, at any member: what is committed in these groups, as far as it is
 * for this one to say. */
void st_committed_serve(struct st_node *n, struct arena *a,
    const struct cl_committed_get *m, uint64_t deadline_us,
    struct cl_committed *out);

/* Starts the fiber that asks. */
void st_mirrored_start(struct st_node *n);

#endif
