/* The catalog as a session sees it, which differs from the stored one while
 * transactions have uncommitted schema changes (cluster/pending.h). */
#ifndef GATEWAY_WORKER_VIEW_H
#define GATEWAY_WORKER_VIEW_H

#include "cluster/pending.h"
#include "gateway/worker/stmt.h"

/* A table for which a schema change evaluates expressions. Their functions may
 * run DDL. The statement would overlook that, so it fails with 55006 if it
 * touches the table or its indexes. */
struct gw_pinned_table {
	uint32_t table;
	uint32_t copy; /* the new table of a rewrite, or 0 */
	const struct gw_stmt *by;
	bool nested_ddl; /* a function has changed other objects */
	struct gw_pinned_table *outer;
};

struct gw_view {
	uint32_t txn; /* whose changes it shows: a CL_PENDING record, or 0 */
	struct cl_blocker blocker; /* has made gw_view_may_write fail */
	struct cl_derived cached;
	struct gw_uses *uses; /* of its session (lock/uses.h), or NULL */
	struct gw_pinned_table *pinned; /* the innermost; gw_change_pin */
};

/* A view without a transaction, which lives as long as `a`. */
struct gw_view *gw_view_new(struct arena *a);
/* The newest snapshot; without a view, the stored one. It is borrowed until the
 * next call or wait. */
struct cl_catalog *gw_view_now(struct gw_view *v, const struct gw_worker *w);

/* Returns another transaction that holds the table against writers, or 0. */
uint32_t gw_view_holder(const struct gw_view *v, const struct gw_worker *w,
    struct arena *a, uint32_t table);
/* Returns whether such a hold also forbids row locks. */
bool gw_view_bars_locks(
    const struct gw_view *v, const struct gw_worker *w, uint32_t table);
/* Returns whether any hold forbids the removal of referenced keys. */
bool gw_view_bars_removal(
    const struct gw_view *v, const struct gw_worker *w, uint32_t table);
/* Fails with 40001 if another transaction holds the table against writers. The
 * statement is then stale, and its view names the blocker to wait for. */
struct err *gw_view_may_write(
    struct gw_stmt *s, struct arena *a, const struct cl_table *t);
/* The same for a write that removes a referenced key. */
struct err *gw_view_may_remove(
    struct gw_stmt *s, struct arena *a, const struct cl_table *t);
/* The same for a statement that may add references, and could not restart when
 * it meets the hold of their parent. */
struct err *gw_view_may_refer(
    struct gw_stmt *s, struct arena *a, const struct cl_table *t);
/* Returns that blocker, and clears it. */
struct cl_blocker gw_view_take_blocker(struct gw_view *v);

#endif
