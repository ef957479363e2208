/* The table source of a session with temporary tables.  It routes each call by
 * table id: to the statement's usual source, or to an overlay source over the
 * session's rows that has an empty source beneath it. */
#include "gateway/kv/exchange.h"
#include "gateway/kv/xmin.h"
#include "gateway/txn/departure.h"
#include "gateway/txn/exclusion.h"
#include "gateway/txn/nested_ddl.h"
#include "gateway/txn/overlay_int.h"
#include "gateway/txn/temp_nested.h"
#include "sql/constraint/ahead.h"
#include "sql/constraint/lock_order.h"

struct router {
	struct gw_source src; /* first: system views take any source for one */
	struct sql_source *shared;
	struct sql_source *temp;
};

struct sql_scan {
	const struct sql_source_ops *ops;
	struct sql_scan *inner;
};

/* ---- the empty source ---- */

static struct err *
empty_get(struct sql_source *s, struct arena *a, const struct sql_get_req *what,
    const struct str *keys, size_t n, struct sql_row *rows, bool *found)
{
	(void)s, (void)a, (void)what, (void)keys, (void)rows;
	memset(found, 0, n * sizeof *found);
	return NULL;
}

static struct err *
empty_scan_open(struct sql_source *s, struct arena *a,
    const struct sql_scan_req *what, struct sql_scan **out)
{
	(void)s, (void)a, (void)what;
	*out = NULL;
	return NULL;
}

static struct err *
empty_scan_next(
    struct sql_scan *sc, struct arena *a, struct sql_row *row, bool *more)
{
	(void)sc, (void)a, (void)row;
	*more = false;
	return NULL;
}

static struct err *
empty_scan_count(struct sql_source *s, struct arena *a,
    const struct sql_scan_req *what, uint64_t *count)
{
	(void)s, (void)a, (void)what;
	*count = 0;
	return NULL;
}

static const struct sql_source_ops empty_ops = {
    .get = empty_get,
    .scan_open = empty_scan_open,
    .scan_next = empty_scan_next,
    .scan_count = empty_scan_count,
};

/* ---- reads ---- */

static struct router *
router_of(struct sql_source *s)
{
	return CONTAINER(gw_source_of(s), struct router, src);
}

static struct sql_source *
source_for(struct sql_source *s, const struct cl_table *t)
{
	return cl_id_is_temp(t->id) ? router_of(s)->temp : router_of(s)->shared;
}

static struct err *
route_get(struct sql_source *s, struct arena *a, const struct sql_get_req *what,
    const struct str *keys, size_t n, struct sql_row *rows, bool *found)
{
	struct sql_source *to = source_for(s, what->table);

	return to->ops->get(to, a, what, keys, n, rows, found);
}

static struct err *
route_trace(
    struct sql_source *s, struct arena *a, struct sql_row_trace *rows, size_t n)
{
	struct sql_source *shared = router_of(s)->shared;

	return cl_id_is_temp(rows->table->id)
		   ? NULL
		   : shared->ops->trace(shared, a, rows, n);
}

static struct err *
route_scan_open(struct sql_source *s, struct arena *a,
    const struct sql_scan_req *what, struct sql_scan **out)
{
	struct sql_source *to = source_for(s, what->table);
	struct sql_scan *inner;

	*out = NULL;
	TRY(to->ops->scan_open(to, a, what, &inner));
	*out = NEW(a, struct sql_scan);
	**out = (struct sql_scan){to->ops, inner};
	return NULL;
}

static struct err *
route_scan_next(
    struct sql_scan *sc, struct arena *a, struct sql_row *row, bool *more)
{
	return sc->ops->scan_next(sc->inner, a, row, more);
}

static void
route_scan_close(struct sql_scan *sc)
{
	sc->ops->scan_close(sc->inner);
}

static struct err *
route_scan_count(struct sql_source *s, struct arena *a,
    const struct sql_scan_req *what, uint64_t *count)
{
	struct sql_source *to = source_for(s, what->table);

	return to->ops->scan_count(to, a, what, count);
}

/* No other session writes to a temporary table. */
static struct err *
route_changes(struct sql_source *s, struct arena *a,
    const struct sql_scan_req *what, uint64_t *changes)
{
	struct sql_source *shared = router_of(s)->shared;

	*changes = 0;
	return cl_id_is_temp(what->table->id)
		   ? NULL
		   : shared->ops->changes(shared, a, what, changes);
}

static struct err *
route_reach(
    struct sql_source *s, struct arena *a, const struct sql_bounds *what)
{
	struct sql_source *shared = router_of(s)->shared;

	if (cl_id_is_temp(what->table->id) || !shared->ops->reach)
		return NULL;
	return shared->ops->reach(shared, a, what);
}

static const struct sql_statistics *
route_table_statistics(struct sql_source *s, const struct cl_table *t)
{
	struct sql_source *to = source_for(s, t);

	return to->ops->statistics(to, t);
}

static struct err *
route_check(struct sql_source *s, struct arena *a)
{
	struct sql_source *shared = router_of(s)->shared;

	return shared->ops->check(shared, a);
}

static uint64_t
route_table_rows(struct sql_source *s, const struct cl_table *t)
{
	struct router *r = router_of(s);

	if (!cl_id_is_temp(t->id))
		return r->shared->ops->table_rows(r->shared, t);
	return gw_overlay_count(
	    gw_overlay_source_of(r->temp)->view, t->id, STR_NONE, STR_NONE);
}

static void
route_network(
    struct sql_source *s, const struct cl_table *t, struct sql_network *out)
{
	struct sql_source *shared = router_of(s)->shared;

	if (cl_id_is_temp(t->id))
		*out = (struct sql_network){
		    .nodes = 1, .slots = 1, .one_snapshot = true};
	else
		shared->ops->network(shared, t, out);
}

static struct err *
route_scan_sample(struct sql_source *s, struct arena *a,
    const struct sql_scan_req *what, uint64_t *count)
{
	return cl_id_is_temp(what->table->id)
		   ? route_scan_count(s, a, what, count)
		   : gw_scan_sample(s, a, what, count);
}

static struct err *
route_statistics(struct sql_source *s, struct arena *a,
    const struct sql_scan_req *what, struct sql_term_statistics *stats)
{
	return cl_id_is_temp(what->table->id)
		   ? gw_source_statistics_here(s, a, what, stats)
		   : gw_source_statistics(s, a, what, stats);
}

static bool
route_runs_programs(struct sql_source *s, const struct cl_table *t)
{
	struct sql_source *shared = router_of(s)->shared;

	return !cl_id_is_temp(t->id) && shared->ops->runs_programs(shared, t);
}

static bool
route_has_written(struct sql_source *s, const struct cl_table *t)
{
	struct sql_source *shared = router_of(s)->shared;

	return cl_id_is_temp(t->id) || (shared->ops->has_written &&
					   shared->ops->has_written(shared, t));
}

static bool
route_wrote_row(struct sql_source *s, const struct cl_table *t, struct str key)
{
	struct sql_source *shared = router_of(s)->shared;

	return !cl_id_is_temp(t->id) && shared->ops->wrote_row &&
	       shared->ops->wrote_row(shared, t, key);
}

static bool
route_is_changing(
    struct sql_source *s, struct arena *a, const struct cl_table *t)
{
	return !cl_id_is_temp(t->id) &&
	       sql_is_changing(router_of(s)->shared, a, t);
}

static void
route_enter_partition(struct sql_source *s, const struct cl_table *top,
    const struct cl_table *t, bool writes)
{
	if (!cl_id_is_temp(t->id))
		sql_enter_partition(router_of(s)->shared, top, t, writes);
}

/* ---- writes ---- */

static bool
route_changes_rows(struct sql_source *s, const struct cl_table *t)
{
	struct sql_source *shared = router_of(s)->shared;

	return shared->ops->changes_rows &&
	       shared->ops->changes_rows(shared, t);
}

static struct err *
route_change_row(
    struct sql_source *s, struct arena *a, struct sql_row_change *c)
{
	struct sql_source *shared = router_of(s)->shared;

	return shared->ops->change_row(shared, a, c);
}

static enum sql_write_result
judge(const struct sql_write *w, const struct gw_row_change *old)
{
	if (w->kind == SQL_INSERT)
		return old ? SQL_WRITE_EXISTS : SQL_WRITE_DONE;
	if (w->kind == SQL_UPSERT || !w->stamp)
		return SQL_WRITE_DONE;
	return old && old->seq == w->stamp ? SQL_WRITE_DONE : SQL_WRITE_CHANGED;
}

static struct err *
write_row(struct router *r, struct arena *a, struct sql_write *w)
{
	struct gw_temp *temp = r->src.stmt->temp;
	const struct gw_overlay_source *os = gw_overlay_source_of(r->temp);
	struct str value;

	TRY(gw_nested_ddl_check_write(r->src.stmt, a, w->table));
	w->result =
	    judge(w, gw_overlay_get(gw_temp_rows(temp), w->table->id, w->key));
	if (w->result != SQL_WRITE_DONE)
		return gw_overlay_check_nested(os, a, w);
	TRY(gw_source_encode_large(&r->src, a, w, &value));
	value = gw_xmin_for_write(r->src.stmt, a, w, value);
	value = gw_xmin_for_commit(r->src.stmt, a, w->table, w->key, value);
	return gw_temp_put_at(
	    temp, w->table->id, w->key, value, os->rules.depth);
}

/* If one of several tied writes fails, none of the call's writes is kept. */
static struct err *
write_rows(struct router *r, struct arena *a, struct sql_write *w, size_t n)
{
	struct gw_temp *temp = r->src.stmt->temp;
	struct gw_temp_mark before = gw_temp_mark(temp);
	struct arena *scratch = arena_new(a, "writing");
	struct err *e = gw_stmt_breathe(r->src.stmt, a);
	uint64_t first_seq = gw_overlay_next_seq(gw_temp_rows(temp));
	bool tied = false;

	for (size_t i = 0; i < n && !e; i++) {
		ASSERT(cl_id_is_temp(w[i].table->id));
		tied |= w[i].tied;
		arena_reset(scratch);
		e = write_row(r, scratch, &w[i]);
		if (!e && w[i].result == SQL_WRITE_DONE)
			gw_overlay_note_departure(
			    gw_temp_rows(temp), &w[i], first_seq);
	}
	if (e)
		e = err_copy(a, e);
	arena_free(scratch);
	if (!e)
		e = gw_exclusion_check(
		    gw_overlay_source_of(r->temp), a, w, n, false);
	if (e || !tied || gw_all_done(w, n))
		return e;
	gw_temp_cut(temp, &before);
	for (size_t i = 0; i < n; i++)
		if (w[i].result == SQL_WRITE_DONE)
			w[i].result = SQL_WRITE_CHANGED;
	return NULL;
}

/* No constraint links temporary and permanent tables, so a call has writes of
 * only one of the two sorts. */
static struct err *
route_write(
    struct sql_source *s, struct arena *a, struct sql_write *w, size_t n)
{
	struct router *r = router_of(s);

	return n && cl_id_is_temp(w[0].table->id)
		   ? write_rows(r, a, w, n)
		   : r->shared->ops->write(r->shared, a, w, n);
}

/* The shared source learns of the end either way. */
static struct err *
route_finish(
    struct sql_source *s, struct arena *a, struct sql_write *w, size_t n)
{
	struct router *r = router_of(s);

	if (n && cl_id_is_temp(w[0].table->id)) {
		TRY(write_rows(r, a, w, n));
		if (!gw_all_done(w, n))
			return NULL;
		n = 0;
	}
	return r->shared->ops->finish(r->shared, a, w, n);
}

static void
route_ahead(struct sql_source *s, struct arena *a, const struct sql_ahead *next)
{
	struct sql_source *shared = router_of(s)->shared;

	if (shared->ops->ahead && next->n_writes &&
	    !cl_id_is_temp(next->writes[0].table->id))
		shared->ops->ahead(shared, a, next);
}

static struct sql_lock_mark
route_lock_mark(
    struct sql_source *s, struct arena *a, const struct sql_lock_req *lock)
{
	return sql_lock_mark(router_of(s)->shared, a, lock);
}

static void
route_unlock_since(struct sql_source *s, struct sql_lock_mark mark)
{
	sql_unlock_since(router_of(s)->shared, mark);
}

static struct err *
route_lock_writes(struct sql_source *s, struct arena *a, struct sql_write *w,
    size_t n, bool *busy, bool *all)
{
	struct sql_source *shared = router_of(s)->shared;

	return shared->ops->lock_writes && !cl_id_is_temp(w->table->id)
		   ? shared->ops->lock_writes(shared, a, w, n, busy, all)
		   : NULL;
}

/* Rising keys keep the rows of a table without a key in insertion order. */
static void
route_hidden_key(struct sql_source *s, const struct cl_table *t,
    uint64_t *block, uint32_t *counter)
{
	struct router *r = router_of(s);

	if (!cl_id_is_temp(t->id)) {
		r->shared->ops->hidden_key(r->shared, t, block, counter);
		return;
	}
	*block = gw_temp_row_number(r->src.stmt->temp);
	*counter = 0;
}

static const struct sql_source_ops router_ops = {
    .get = route_get,
    .trace = route_trace,
    .scan_open = route_scan_open,
    .scan_next = route_scan_next,
    .scan_close = route_scan_close,
    .scan_count = route_scan_count,
    .changes = route_changes,
    .write = route_write,
    .finish = route_finish,
    .ahead = route_ahead,
    .hidden_key = route_hidden_key,
    .reach = route_reach,
    .statistics = route_table_statistics,
    .check = route_check,
    .network = route_network,
    .scan_sample = route_scan_sample,
    .term_statistics = route_statistics,
    .runs_programs = route_runs_programs,
    .has_written = route_has_written,
    .wrote_row = route_wrote_row,
    .is_changing = route_is_changing,
    .enter_partition = route_enter_partition,
    .follow = gw_source_follow,
    .lock_mark = route_lock_mark,
    .unlock_since = route_unlock_since,
    .lock_writes = route_lock_writes,
    .exchange = gw_exchange_open,
    .table_rows = route_table_rows,
    .changes_rows = route_changes_rows,
    .change_row = route_change_row,
};

struct sql_source *
gw_temp_source(struct arena *a, struct gw_stmt *s, struct sql_source *shared,
    const struct sql_env *env)
{
	const struct gw_overlay_rules rules = {.applied = GW_AT_COMMIT};
	struct gw_overlay_source *os;
	struct router *r;

	if (!gw_temp_in_use(s->temp))
		return shared;
	r = NEW(a, struct router);
	r->src = *gw_source_of(shared);
	r->src.base.ops = &router_ops;
	r->shared = shared;
	r->temp =
	    gw_overlay_source_new(a, s, gw_temp_rows(s->temp), &rules, env);
	r->temp->unreturned = shared->unreturned;
	os = gw_overlay_source_of(r->temp);
	os->below = os->cluster = NEW(a, struct sql_source);
	os->below->ops = &empty_ops;
	return &r->src.base;
}

static struct gw_overlay_source *
rows_of(struct sql_source *s)
{
	return s->ops == &router_ops ? gw_overlay_source_of(router_of(s)->temp)
				     : NULL;
}

void
gw_temp_source_nest(
    struct sql_source *s, uint16_t depth, struct sql_source *caller)
{
	struct gw_overlay_source *os = rows_of(s);
	const struct gw_overlay_source *outer = caller ? rows_of(caller) : NULL;

	if (!os)
		return;
	os->rules.depth = depth;
	if (outer && outer->overlay == os->overlay)
		os->view = outer->view;
}

bool
gw_temp_source_differs(struct sql_source *s, const struct gw_temp_mark *m)
{
	const struct gw_overlay_source *os = rows_of(s);

	return os && os->view.root != m->rows.view.root;
}
