/* The inside of the overlay's table source: overlay_read.h (reads),
 * overlay_write.c (writes, and the COMMIT of a statement by itself). */
#ifndef GATEWAY_TXN_OVERLAY_INT_H
#define GATEWAY_TXN_OVERLAY_INT_H

#include "gateway/kv/source_int.h"
#include "gateway/txn/overlay_source.h"

struct gw_overlay_source {
	struct gw_source src; /* first: what serves any source serves it */
	struct sql_source *cluster;
	struct sql_source *below; /* the same, remembering what is read */
	struct gw_overlay *overlay;
	struct gw_overlay_view view;        /* when the statement began */
	const struct gw_row_change *newest; /* likewise */
	struct gw_overlay_rules rules;
	const struct sql_env *env;
	struct gw_pinned *pinned;        /* of tables met so far */
	struct gw_series_buffer *series; /* samples that are not written yet */
	bool discarded; /* it has warned of samples beyond the retention */
	bool wrote;     /* in an earlier call, what is not committed yet */
	/* Foreign key checks report parents as found without reading them, and
	 * the commit checks them. A statement tries that once. */
	bool assumes, has_assumed;
	/* Some of those are rows of DO NOTHING, whose keys it has not locked.
	 */
	bool claims_unlocked;
	bool relied;      /* on the version of a row that it has locked */
	uint64_t follows; /* gw_overlay_follows when the statement began */
	struct gw_early_watch *watches; /* for its own commit; may be NULL */
};

static inline bool
gw_change_deletes(const struct gw_row_change *c)
{
	return c->value.len == 0;
}

struct gw_overlay_source *gw_overlay_source_of(struct sql_source *s);
/* The table's part of the partition; NULL in a transaction without one. */
struct err *gw_overlay_pinned(struct gw_overlay_source *os, struct arena *a,
    const struct cl_table *t, const struct gw_pinned **out);
/* COMMIT is to ask whether the row still has this stamp. Nobody whom `lock`
 * keeps out may have been there meanwhile. */
struct err *gw_overlay_rely(struct gw_overlay_source *os, struct arena *a,
    const struct cl_table *t, const struct sql_row *row,
    enum sql_row_lock lock);
/* COMMIT is to ask whether the row is still there: as the parent of a new
 * child (`stays`), or for FOR KEY SHARE. */
struct err *gw_overlay_stays(struct gw_overlay_source *os, struct arena *a,
    const struct sql_get_req *what, const struct sql_row *row);
/* For a write that does not fit the overlay: 27000 if the reason is a statement
 * that ran inside this one. */
struct err *gw_overlay_check_nested(const struct gw_overlay_source *os,
    struct arena *a, const struct sql_write *w);
/* As gw_overlay_write, but the rows are stored as they are. */
struct err *gw_overlay_store(struct gw_overlay_source *os, struct arena *a,
    struct sql_write *w, size_t n);
struct err *gw_overlay_write(
    struct sql_source *s, struct arena *a, struct sql_write *w, size_t n);
struct err *gw_overlay_finish(
    struct sql_source *s, struct arena *a, struct sql_write *w, size_t n);
struct err *gw_overlay_lock_writes(struct sql_source *s, struct arena *a,
    struct sql_write *w, size_t n, bool *busy, bool *all);

bool gw_all_done(const struct sql_write *w, size_t n);

#endif
