/* A session's view of statistics. Those that rest on temporary or uncommitted
 * rows stay in the session, so that no other session sees such values. */
#include "gateway/analyze/analyze_int.h"

#include "base/guard.h"
#include "cluster/oid.h"
#include "gateway/worker/view.h"

#define KEPT_MAX   256u
#define KEPT_BYTES (8u << 20)
/* So many own rows are analyzed for a plan, if they are many for the table. */
#define OWN_ROWS_MIN 500u

struct kept {
	struct cl_analysis head; /* `rows` counts the session's own keys */
	struct gw_held *held;
};

/* An ANALYZE that is to be repeated after COMMIT. */
struct deferred {
	uint32_t oid, target;
	bool partitions;
};

struct gw_own_statistics {
	struct arena *arena;
	struct kept *kept; /* oldest first */
	uint32_t n_kept, cap_kept;
	size_t bytes;
	struct deferred *deferred;
	uint32_t n_deferred, cap_deferred;
};

static void
forget(struct gw_own_statistics *own, struct kept *k)
{
	own->bytes -= arena_bytes(k->held->arena);
	gw_held_release(k->held);
	own->n_kept--;
	memmove(k, k + 1, (size_t)(own->kept + own->n_kept - k) * sizeof *k);
}

static void
free_ev(void *arg)
{
	struct gw_own_statistics *own = arg;

	while (own->n_kept)
		forget(own, &own->kept[own->n_kept - 1]);
}

void
gw_analyze_attach(struct gw_worker *w, struct arena *a, struct gw_ops *ops)
{
	(void)gw_analyzer_of(w);
	ops->statistics = NEW(a, struct gw_own_statistics);
	ops->statistics->arena = a;
	arena_cleanup(a, free_ev, ops->statistics);
}

static struct kept *
find(const struct gw_stmt *s, uint32_t table)
{
	const struct gw_own_statistics *own = s->ops->statistics;

	for (uint32_t i = 0; own && i < own->n_kept; i++)
		if (own->kept[i].head.table == table)
			return &own->kept[i];
	return NULL;
}

static uint64_t
leaf_keys(const void *arg, const struct cl_table *t)
{
	const struct gw_own_rows *rows = arg;

	return rows ? rows->count(rows, t->id) : 0;
}

void
gw_own_put(struct gw_stmt *s, const struct cl_table *t,
    const struct gw_analyze *job, enum gw_occasion occasion, struct str body)
{
	struct gw_own_statistics *own = s->ops->statistics;
	struct kept *old = find(s, t->id);
	struct kept k = {old ? old->head : (struct cl_analysis){.table = t->id},
	    gw_held_new(body)};

	if (old)
		forget(own, old);
	while (own->n_kept == KEPT_MAX || own->bytes > KEPT_BYTES)
		forget(own, own->kept);
	k.head.version++;
	k.head.rows = gw_sum_leaves(s->catalog, t, leaf_keys, job->own);
	if (occasion == GW_BY_COMMAND) {
		k.head.manual_us = world_wall_us(s->worker->world);
		k.head.manual_count++;
	}
	own->kept = arena_more(
	    own->arena, own->kept, own->n_kept, &own->cap_kept, sizeof k);
	own->kept[own->n_kept++] = k;
	own->bytes += arena_bytes(k.held->arena);
}

/* ---- reading ---- */

/* A table that the transaction has created may have its rows at the nodes. */
static bool
is_uncommitted(const struct gw_stmt *s, const struct cl_table *t)
{
	const struct cl_object *o =
	    s->ops->changed_catalog
		? cl_find(
		      gw_view_now(s->worker->view, s->worker), CL_TABLE, t->id)
		: NULL;

	return s->ops->changed_catalog && (!o || o->unnamed);
}

static bool
needs_own(
    struct gw_stmt *s, const struct cl_table *t, const struct gw_own_rows *rows)
{
	const struct kept *k = find(s, t->id);
	uint64_t keys = k || (rows && rows->size >= OWN_ROWS_MIN)
			    ? gw_sum_leaves(s->catalog, t, leaf_keys, rows)
			    : 0;

	if (k && keys <= 2 * k->head.rows)
		return k->head.rows >= OWN_ROWS_MIN && keys < k->head.rows / 4;
	if (keys >= OWN_ROWS_MIN)
		return keys > gw_committed_rows(s, t) / 2;
	return !k && is_uncommitted(s, t) &&
	       gw_committed_rows(s, t) >= OWN_ROWS_MIN;
}

/* After a failure, the next plans do not try again. */
static void
analyze_for_plan(struct gw_stmt *s, struct arena *a, const struct cl_table *t,
    const struct gw_own_rows *own)
{
	struct gw_analyze job = {
	    {.catalog = s->catalog, .target = SQL_DEFAULT_TARGET}, own,
	    .uncommitted = true};
	struct gw_stmt bounded = *s;

	gw_stmt_end_by(&bounded, gw_plan_deadline(s, GW_SAMPLE_WAIT_US));
	if (!gw_shards_respond(&bounded, t, GW_NEED_REPLICA) ||
	    gw_collect(&bounded, a, t, &job, GW_FOR_PLAN))
		gw_own_put(s, t, &job, GW_FOR_PLAN, STR_NONE);
	gw_stmt_progress(s);
}

const struct sql_statistics *
gw_statistics_for_plan(struct gw_stmt *s, struct arena *a,
    const struct cl_table *t, const struct gw_own_rows *own)
{
	/* A view may pass the table as it was when the view was created. */
	const struct cl_object *o = cl_find(s->catalog, CL_TABLE, t->id);
	const struct sql_statistics *out = NULL;
	struct guard_frame *guard;
	const struct kept *k;

	if (!o || !s->ops->statistics || s->within ||
	    !(cl_id_is_temp(t->id) || gw_has_level(s, CL_FEATURE_STATISTICS)))
		return NULL;
	t = &o->u.table;
	guard = guard_suspend();
	if (needs_own(s, t, own) && gw_analyzes_automatically(t))
		analyze_for_plan(s, a, t, own);
	k = find(s, t->id);
	if (k)
		out = gw_held_pin(k->held, a, s->catalog, t);
	else if (!cl_id_is_temp(t->id) && !is_uncommitted(s, t))
		out = gw_shared_statistics(s, a, t);
	guard_resume(guard);
	return out;
}

const struct sql_statistics *
gw_statistics_newest(
    struct gw_stmt *s, struct arena *a, const struct cl_table *t)
{
	const struct kept *k = find(s, t->id);
	const struct sql_statistics *stored;
	struct gw_store *st;

	if (k && k->head.manual_count)
		return gw_held_pin(k->held, a, s->catalog, t);
	st = cl_id_is_temp(t->id) ? NULL : gw_store_survey(s, a, &t, 1);
	stored = st ? sql_statistics_decode(a, gw_store_fetch(st, a)) : NULL;
	return stored ? sql_statistics_fit(a, stored, s->catalog, t) : NULL;
}

const struct cl_analysis *
gw_analyses_of(struct gw_stmt *s, struct arena *a,
    const struct cl_table *const *tables, uint32_t n)
{
	struct gw_store *st = gw_store_survey(s, a, tables, n);

	for (uint32_t i = 0; st && i < n; i++) {
		const struct kept *k = find(s, tables[i]->id);
		struct cl_analysis *head = &st->newest[i];

		if (!k || !k->head.manual_count)
			continue;
		head->version += k->head.version;
		head->changes = 0;
		head->manual_us = k->head.manual_us;
		head->manual_count += k->head.manual_count;
	}
	return st ? st->newest : NULL;
}

/* ---- ANALYZE ---- */

static void
defer(struct gw_own_statistics *own, struct deferred d)
{
	uint32_t i = 0;

	while (i < own->n_deferred && own->deferred[i].oid != d.oid)
		i++;
	if (i == own->n_deferred)
		own->deferred = arena_more(own->arena, own->deferred,
		    own->n_deferred++, &own->cap_deferred, sizeof d);
	own->deferred[i] = d;
}

struct err *
gw_analyze(struct gw_stmt *s, struct arena *a, const struct cl_table *t,
    struct gw_analyze *job)
{
	if (cl_id_is_temp(t->id))
		return gw_collect(s, a, t, job, GW_BY_COMMAND);
	if (!gw_has_level(s, CL_FEATURE_STATISTICS))
		return NULL;
	job->uncommitted |= find(s, t->id) || gw_sum_leaves(job->how.catalog, t,
						  leaf_keys, job->own);
	if (job->uncommitted)
		defer(
		    s->ops->statistics, (struct deferred){cl_table_oid(t),
					    job->how.target, job->partitions});
	return gw_collect(s, a, t, job, GW_BY_COMMAND);
}

struct err *
gw_statistics_import(struct gw_stmt *s, struct arena *a,
    const struct cl_table *t, struct str body, uint64_t rows)
{
	if (!s->ops->statistics)
		return NULL;
	if (!cl_id_is_temp(t->id) && !find(s, t->id) && !is_uncommitted(s, t))
		return gw_store_import(s, a, t, body, rows);
	gw_own_put(s, t, &(struct gw_analyze){0}, GW_BY_COMMAND, body);
	return NULL;
}

void
gw_statistics_pass_on(struct gw_stmt *s, struct arena *a,
    const struct cl_table *from, const struct cl_table *to)
{
	struct gw_store *st = s->ops->statistics && !cl_id_is_temp(from->id)
				  ? gw_store_survey(s, a, &from, 1)
				  : NULL;
	const struct str body = st ? gw_store_fetch(st, a) : STR_NONE;

	if (body.len)
		(void)gw_store_import(s, a, to, body, st->newest->rows);
}

void
gw_analyze_forget_own(struct gw_ops *ops, struct cl_id_range ids)
{
	struct gw_own_statistics *own = ops->statistics;

	for (uint32_t i = own->n_kept; i--;)
		if (own->kept[i].head.table >= ids.first &&
		    own->kept[i].head.table < ids.end)
			forget(own, &own->kept[i]);
}

void
gw_analyze_end(struct gw_worker *w, struct gw_ops *ops, bool committed)
{
	struct gw_own_statistics *own = ops->statistics;
	uint32_t n = committed ? own->n_deferred : 0;
	struct err *e = NULL;
	struct gw_stmt *s;
	struct arena *a;

	own->n_deferred = 0;
	for (uint32_t i = own->n_kept; i--;)
		if (!cl_id_is_temp(own->kept[i].head.table))
			forget(own, &own->kept[i]);
	if (!n)
		return;
	a = arena_new(own->arena, "analyze");
	s = gw_analyzer_stmt(w, a);
	/* The commit stands; an error leaves the rest to automatic analysis. */
	for (const struct deferred *d = own->deferred;
	     !e && d < own->deferred + n; d++) {
		const struct cl_object *o =
		    cl_relation_by_oid(s->catalog, d->oid);
		struct gw_analyze job = {
		    {.catalog = s->catalog, .target = d->target},
		    .partitions = d->partitions};

		if (o && o->kind == CL_TABLE)
			e = gw_collect(s, a, &o->u.table, &job, GW_BY_COMMAND);
	}
	arena_free(a);
	gw_analyze_announce(w);
}
