/* What a node knows of itself, of the members that follow it, of the groups
 * that it leads, and of transactions and locks in these: for SHOW CLUSTER, the
 * relations about the cluster (gateway/virtual.h), the status page, metrics. */
#ifndef STORAGE_FACTS_H
#define STORAGE_FACTS_H

#include "cluster/msg.h"
#include "storage/runtime/conn.h"
#include "storage/runtime/node_int.h"
#include "storage/state/locks.h"

/* The other members, by id, as this one sees them. */
void st_facts_others(const struct st_node *n, struct arena *a,
    struct cl_member_seen **out, uint32_t *count);
/* Groups of which this member has a copy, by the catalog. */
uint32_t st_facts_held(const struct st_node *n);

struct err *st_facts_member(
    struct st_node *n, struct arena *a, struct cl_member_info *out);
/* The handler of PROBLEMS_GET: lists sick members and detours. */
struct err *st_problems_serve(struct st_request *r, void *msg);
/* The first group, from this one on, that this member leads; NULL: none. */
const struct st_group *st_facts_led(
    struct st_node *n, uint32_t placement, uint32_t slot);
/* Pages. */
void st_facts_groups(struct st_node *n, struct arena *a,
    const struct cl_groups_get *from, struct cl_groups *out);
void st_facts_txns(struct st_node *n, struct arena *a,
    const struct cl_txns_get *from, struct cl_txns *out);
void st_facts_locks(struct st_node *n, struct arena *a,
    const struct cl_locks_get *from, struct cl_locks *out);

/* Sets the gauges; the second one, those about transactions. */
void st_facts_measure(struct st_node *n);
void st_facts_measure_txns(struct st_node *n);

#endif
