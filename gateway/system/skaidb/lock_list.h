/* The locks and lock waits of the whole cluster. */
#ifndef GATEWAY_SYSTEM_SKAIDB_LOCK_LIST_H
#define GATEWAY_SYSTEM_SKAIDB_LOCK_LIST_H

#include "gateway/worker/worker.h"

/* The caller sets the first three fields. */
struct gw_lock_list {
	struct gw_worker *worker;
	struct arena *arena;
	bool only_waits;
	struct cl_lock_info *items;
	uint32_t n, cap;
};

/* Adds the entries of the nodes that answer in time. Several nodes may report
 * the same lock. */
void gw_lock_list_nodes(struct gw_lock_list *l, uint64_t deadline_us);
/* Adds those of the gateways (gateway/lock/uses.h), if all answer in time. */
void gw_lock_list_workers(struct gw_lock_list *l, uint64_t deadline_us);

#endif
