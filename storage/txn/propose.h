/* One proposal, from its frame to its answer (CONSENSUS 3). */
#ifndef STORAGE_TXN_PROPOSE_H
#define STORAGE_TXN_PROPOSE_H

#include "storage/raft/elect.h"
#include "storage/raft/group.h"

/* In a fiber. `catalog` is the version the sender has seen. An error means that
 * the message itself is wrong, and that nothing was proposed; everything else
 * is in *out (whose rows live in `a`). The message must stay until the
 * return. */
struct err *st_propose(struct st_node *n, struct arena *a,
    const struct cl_propose *m, uint64_t catalog, struct cl_proposed *out);

/* The deadline for an operation of this node's own: in `ms`, or earlier if a
 * leader would refuse that for its retry window. */
cl_stamp st_propose_deadline(const struct st_node *n, uint64_t ms);
/* Fills in operation id, send and deadline of a proposal of this node's own. */
void st_propose_own(struct st_node *n, struct arena *a, struct cl_propose *m);

/* By the leader of the catalog's group: a change of the catalog. False:
 * somebody else was first, or it could not be made now, which is logged. */
struct cl_ddl;
bool st_propose_ddl(struct st_node *n, struct arena *a, struct cl_ddl *d);

/* Appends an entry that is no proposal (schema, forget, empty) and waits until
 * it is applied. False when the group could not take it now, or lost it. */
bool st_propose_entry(struct st_group *g, const struct st_entry *e);
/* Only appends it: what st_pending_wait waits for, or NULL. */
struct st_pending *st_propose_begin(
    struct st_group *g, const struct st_entry *e);
/* Sets *stamp for an entry above `floor`, or waits for the clock and sets 0.
 * Returns false if the clock is too far off. */
bool st_propose_stamp(struct st_group *g, cl_stamp floor, cl_stamp *stamp);
/* Waits until the entry is applied. Returns false at the deadline, or when the
 * term has ended. */
bool st_propose_applied(struct st_group *g, const struct raft_term *b,
    uint64_t index, uint64_t until_us);

#endif
