/* DRAW: the leader of a sequence's row logs values ahead and hands them out
 * from memory (doc/internals/leader-evaluation.md). */
#ifndef STORAGE_TXN_DRAW_H
#define STORAGE_TXN_DRAW_H

#include "storage/runtime/node_int.h"

/* In a fiber; has the contract of st_propose, except that a repeated request
 * takes new values. */
struct err *st_draw(struct st_node *n, struct arena *a, const struct cl_draw *m,
    uint64_t catalog, uint64_t deadline_us, struct cl_proposed *out);

/* In a fiber: serves the draw that is attached to a request, if `m` is not
 * NULL. `out` gets the values. It also gets an outcome if the request is
 * refused. */
struct st_request;
struct err *st_draw_attached(struct st_request *r,
    const struct cl_attached_draw *m, struct cl_proposed *out);

/* In the fiber that stops the node, once no request is running: appends entries
 * that return all unused values, and does not wait for them. */
void st_sequences_stop(struct st_node *n);

#endif
