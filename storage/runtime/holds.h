/* Holds: gateways' requests to keep the history above a stamp. They live in
 * memory, and expire unless they are renewed. Long ones are also stored.
 *
 * A node that is new or cut off may have missed a hold. From
 * CL_FEATURE_SHARED_HOLDS on it therefore also honours the holds at the
 * catalog's voters, and removes only what was removable when a majority of them
 * last answered. */
#ifndef STORAGE_RUNTIME_HOLDS_H
#define STORAGE_RUNTIME_HOLDS_H

#include "cluster/msg.h"
#include "storage/runtime/node_int.h"

void st_hold_serve(struct st_node *n, const struct cl_history_hold *m);
/* Up to which stamp the archive lets a cluster with archive_max_lag commit. */
cl_stamp st_holds_writes_until(struct st_node *n);
/* In the sweeper: stores the long holds, such as the archive's. */
void st_holds_store(struct st_node *n, struct arena *a);
/* Places them again. The node's downtime does not count against them. */
void st_holds_load(struct st_node *n, struct arena *a);
/* A restart has ended the other holds. Keeps all history until their owners
 * have had the time to renew them. */
void st_holds_restarted(struct st_node *n, bool keeps_dropped);
/* In the sweeper: asks the voters, and waits briefly for their answers. */
void st_holds_poll(struct st_node *n);
/* The lowest holds that gateways have placed at this node. */
struct cl_lowest_hold st_holds_placed(struct st_node *n);
void st_holds_list(struct st_node *n, struct arena *a, struct cl_holds *out);
/* Whether a hold with keeps_dropped is known; whether one may exist. */
bool st_holds_do_keep_dropped(struct st_node *n);
bool st_holds_may_keep_dropped(struct st_node *n);
/* Tables that were dropped at or below this stamp may be purged. */
cl_stamp st_holds_keep_dropped(struct st_node *n);
/* Old versions and tombstones below this stamp may be removed. */
cl_stamp st_holds_cut(struct st_node *n);
/* Those of the catalog's own rows must also stay from this stamp on. */
cl_stamp st_holds_of_catalog(struct st_node *n);
/* The lowest known hold, which st_holds_cut ignores on a full disk. */
cl_stamp st_holds_lowest(struct st_node *n);
/* The oldest snapshot of a session that a gateway holds here; or UINT64_MAX. */
cl_stamp st_holds_of_sessions(struct st_node *n);
/* Whether this node exchanges history and holds with others. A witness serves
 * no snapshots, and does not. */
bool st_shares_history(const struct st_node *n);

#endif
