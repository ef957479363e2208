/* Writes that reach a partition or child through a table above it. The rename
 * of that parent holds none of its children, so such a write meets the parent's
 * hold, and its commit states the parent's name (cluster/parent_name.h).
 * Nothing here yields. */
#ifndef GATEWAY_LOCK_PARENT_USES_H
#define GATEWAY_LOCK_PARENT_USES_H

#include "cluster/msg.h"
#include "gateway/worker/stmt.h"

/* The running statement writes through this table without naming it. */
void gw_parent_enter(const struct gw_stmt *s, const struct cl_table *parent);
/* Before a write of t: notes the parents through which the statement reaches
 * it. Fails as gw_view_may_write if another transaction is renaming one. */
struct err *gw_parent_may_write(
    struct gw_stmt *s, struct arena *a, const struct cl_table *t);

struct gw_parent_names {
	struct cl_cond *conds;
	uint32_t n, cap;
};
/* Adds the conditions that a proposal with rows of t needs, each once. */
void gw_parent_names_add(const struct gw_stmt *s, struct arena *a,
    const struct cl_table *t, struct gw_parent_names *to);

#endif
