/* Long work yields to clients: each step is followed by a pause that grows with
 * the load of the node's clients (doc/internals/tasks.md). All long work on
 * a node shares these pauses. */
#ifndef STORAGE_RUNTIME_YIELD_H
#define STORAGE_RUNTIME_YIELD_H

#include "storage/runtime/conn.h"

/* Serves a request, and measures it if a client is likely to be waiting. */
struct err *st_yield_serve(struct st_request *r, void *msg,
    struct err *(*serve)(struct st_request *r, void *msg));
/* Waits until a step may begin, or until the node stops. Returns the time, for
 * st_yield_end, which must follow. Only storage/task/page.c calls the two. */
uint64_t st_yield_begin(struct st_node *n);
void st_yield_end(struct st_node *n, uint64_t begun_us);
/* Whether clients are active, so that steps should be short. */
bool st_yield_is_wanted(const struct st_node *n);
/* Waits for that time, and returns how many requests of clients have come. */
uint64_t st_yield_listen(struct st_node *n, uint64_t us);

#endif
