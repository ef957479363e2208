/* The second phase of REPAIR CLUSTER: each node compares its rows with its
 * checksums, and its indexes with its rows (storage/repair/recount.h). */
#ifndef GATEWAY_COMMANDS_CLUSTER_REPAIR_RECOUNT_H
#define GATEWAY_COMMANDS_CLUSTER_REPAIR_RECOUNT_H

#include "base/map.h"
#include "gateway/task/task.h"

struct gw_recounts;
struct gw_session;
struct gw_unit;

struct gw_recounts *gw_recounts_new(struct arena *a);
/* Continues the recounts that have not ended, of the nodes in `verified`. */
struct err *gw_recounts_run(struct gw_recounts *r, struct gw_task *t,
    struct arena *a, const struct map *verified);
/* Records wrong rows that the recount of that node has found. */
void gw_recounts_note(
    struct gw_recounts *r, uint32_t member, struct cl_wrong_rows w);
/* Lists in m->recounts what is known of the replicas of its one group. */
void gw_recounts_list(const struct gw_recounts *r, struct arena *a,
    const struct cl_catalog *c, struct cl_repair *m);
/* The replicas of that group have been compared with that list. */
void gw_recounts_used(
    struct gw_recounts *r, const struct cl_catalog *c, struct cl_group_at at);
/* Forgets the wrong rows of ordered tables that stayed in their groups until
 * those were compared. `c` is at least as new as the leaders' catalogs were. */
void gw_recounts_settle(struct gw_recounts *r, const struct cl_catalog *c);
/* Warns of the rows that are tied or misplaced, and returns their number. */
uint32_t gw_recounts_warn(const struct gw_recounts *r, struct gw_session *s,
    const struct cl_catalog *c);
/* The `failed` callback of a phase that leaves out unreachable nodes. */
struct err *gw_repair_skip_unreachable(
    void *arg, struct gw_unit *u, struct err *e);

#endif
