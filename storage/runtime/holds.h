/* Holds: gateways' requests to keep the history above a stamp. They live in
 * memory, and expire unless they are renewed. */
#ifndef STORAGE_RUNTIME_HOLDS_H
#define STORAGE_RUNTIME_HOLDS_H

#include "cluster/msg.h"
#include "storage/runtime/node_int.h"

void st_hold_serve(struct st_node *n, const struct cl_history_hold *m);
/* A restart has ended all holds. Keeps all history until their owners have had
 * the time to renew them. */
void st_holds_restarted(struct st_node *n);
void st_holds_list(struct st_node *n, struct arena *a, struct cl_holds *out);
/* The lowest stamp of the holds with keeps_dropped; UINT64_MAX: there is none.
 */
cl_stamp st_holds_keep_dropped(struct st_node *n);
/* Old versions and tombstones below this stamp may be removed. */
cl_stamp st_holds_cut(struct st_node *n);

#endif
