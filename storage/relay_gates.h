/* The relay's copies of the letters that have closed gates
 * (doc/internals/table-users.md). A worker that joins the roster gets them with
 * its first mail, so its sessions cannot pass a change that has begun. */
#ifndef STORAGE_RELAY_GATES_H
#define STORAGE_RELAY_GATES_H

#include "base/world.h"
#include "cluster/msg.h"

struct st_relay_gates;

struct st_relay_gates *st_relay_gates_new(struct world *w, struct arena *a);
/* Takes note of a letter of any kind. A gate that exceeds the limits reaches a
 * new worker only with its next renewal. Returns false for a letter that the
 * opening of its gate has overtaken: its sender no longer waits, and it would
 * close the gate for a whole lease. */
bool st_relay_gates_note(
    struct st_relay_gates *all, const struct cl_relay_letter *letter);
/* Returns copies in `a` of the letters up to `serial`, in order. They have at
 * most CL_RELAY_BODY_MAX bytes in all. */
struct cl_relay_letter *st_relay_gates_list(
    struct st_relay_gates *all, struct arena *a, uint64_t serial, uint32_t *n);

#endif
