/* A session's view of statistics. Those that rest on temporary or uncommitted
 * rows stay in the session, so that no other session sees such values. */
#include "gateway/analyze/analyze_int.h"

#include "base/guard.h"
#include "base/map.h"
#include "cluster/hierarchy.h"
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

/* Statistics that the transaction has imported. They hide all others. */
struct imported {
	struct arena *arena; /* of the body */
	uint32_t oid;        /* 0: a later ANALYZE has superseded them */
	uint32_t table, savepoint;
	uint64_t rows;
	struct str body;
};

struct gw_own_statistics {
	struct arena *arena;
	struct kept *kept; /* oldest first */
	uint32_t n_kept, cap_kept;
	size_t bytes;
	struct deferred *deferred;
	uint32_t n_deferred, cap_deferred;
	struct imported *imported; /* oldest first */
	uint32_t n_imported, cap_imported;
	uint32_t savepoint; /* the transaction's latest, or 0 */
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
find_in(const struct gw_own_statistics *own, uint32_t table)
{
	for (uint32_t i = 0; own && i < own->n_kept; i++)
		if (own->kept[i].head.table == table)
			return &own->kept[i];
	return NULL;
}

static struct kept *
find(const struct gw_stmt *s, uint32_t table)
{
	return find_in(s->ops->statistics, table);
}

static uint64_t
leaf_keys(const void *arg, const struct cl_table *t)
{
	const struct gw_own_rows *rows = arg;

	return rows ? rows->count(rows, t->id) : 0;
}

static void
keep(struct gw_own_statistics *own, struct kept k)
{
	while (own->n_kept == KEPT_MAX || own->bytes > KEPT_BYTES)
		forget(own, own->kept);
	own->kept = arena_more(
	    own->arena, own->kept, own->n_kept, &own->cap_kept, sizeof k);
	own->kept[own->n_kept++] = k;
	own->bytes += arena_bytes(k.held->arena);
}

/* Removes the table's entry, and returns its successor with this body. */
static struct kept
successor(struct gw_own_statistics *own, uint32_t table, struct str body)
{
	struct kept *old = find_in(own, table);
	struct kept k = {old ? old->head : (struct cl_analysis){.table = table},
	    gw_held_new(body)};

	if (old)
		forget(own, old);
	k.head.version++;
	return k;
}

static void
note_command(struct kept *k, struct gw_worker *w)
{
	k->head.manual_us = world_wall_us(w->world);
	k->head.manual_count++;
}

void
gw_own_put(struct gw_stmt *s, const struct cl_table *t,
    const struct gw_analyze *job, enum gw_occasion occasion, struct str body)
{
	struct kept k = successor(s->ops->statistics, t->id, body);

	k.head.rows = gw_sum_leaves(s->catalog, t, leaf_keys, job->own);
	if (occasion == GW_BY_COMMAND)
		note_command(&k, s->worker);
	keep(s->ops->statistics, k);
}

/* ---- imports ---- */

static struct imported *
find_import(const struct gw_stmt *s, const struct cl_table *t)
{
	const struct gw_own_statistics *own = s->ops->statistics;

	for (uint32_t i = own ? own->n_imported : 0; i--;)
		if (own->imported[i].oid == cl_table_oid(t))
			return &own->imported[i];
	return NULL;
}

static const struct sql_statistics *
read_body(const struct gw_stmt *s, struct arena *a, const struct cl_table *t,
    struct str body)
{
	const struct sql_statistics *decoded =
	    sql_statistics_decode(a, arena_str(a, body));

	return decoded ? sql_statistics_fit(a, decoded, s->catalog, t) : NULL;
}

/* A restore imports each column apart, so only a savepoint keeps a version. */
void
gw_statistics_import(
    struct gw_stmt *s, const struct cl_table *t, struct str body, uint64_t rows)
{
	struct gw_own_statistics *own = s->ops->statistics;
	struct imported *x = find_import(s, t);
	struct arena *a;

	if (!own)
		return;
	if (x && x->savepoint == own->savepoint) {
		arena_free(x->arena);
	} else {
		own->imported = arena_more(own->arena, own->imported,
		    own->n_imported, &own->cap_imported, sizeof *x);
		x = &own->imported[own->n_imported++];
	}
	a = arena_new(own->arena, "statistics");
	*x = (struct imported){a, cl_table_oid(t), t->id, own->savepoint, rows,
	    arena_str(a, body)};
}

void
gw_own_supersede(struct gw_stmt *s, const struct cl_table *t)
{
	for (struct imported *x; (x = find_import(s, t));)
		x->oid = 0;
}

void
gw_statistics_savepoint(struct gw_ops *ops, uint32_t savepoint)
{
	ops->statistics->savepoint = savepoint;
}

void
gw_statistics_back(struct gw_ops *ops, uint32_t savepoint)
{
	struct gw_own_statistics *own = ops->statistics;

	while (own->n_imported &&
	       own->imported[own->n_imported - 1].savepoint >= savepoint)
		arena_free(own->imported[--own->n_imported].arena);
}

static struct err *
commit_import(struct gw_stmt *s, struct arena *a, struct gw_own_statistics *own,
    const struct imported *x)
{
	const struct cl_table *t = cl_table_by_oid(s->catalog, x->oid);
	struct kept k;

	if (!cl_id_is_temp(x->table))
		return t ? gw_store_import(s, a, t, x->body, x->rows) : NULL;
	k = successor(own, x->table, x->body);
	note_command(&k, s->worker);
	keep(own, k);
	return NULL;
}

/* Stores the last import of each table. The error lives in `a`. */
static struct err *
commit_imports(
    struct gw_worker *w, struct arena *a, struct gw_own_statistics *own)
{
	struct map *done = map_new(a);
	struct err *e = NULL;

	for (uint32_t i = own->n_imported; !e && i--;) {
		const struct imported *x = &own->imported[i];
		struct arena *scratch;

		if (!x->oid || map_get(done, MAP_KEY(&x->oid)))
			continue;
		map_put(done, MAP_KEY(&x->oid), done);
		scratch = arena_new(a, "import");
		e = commit_import(
		    gw_analyzer_stmt(w, scratch), scratch, own, x);
		e = e ? err_copy(a, e) : NULL;
		arena_free(scratch);
	}
	return e;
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
	const struct imported *imported;
	const struct kept *k;

	if (!o || !s->ops->statistics || s->within ||
	    !(cl_id_is_temp(t->id) || gw_has_level(s, CL_FEATURE_STATISTICS)))
		return NULL;
	t = &o->u.table;
	if ((imported = find_import(s, t))) {
		out = read_body(s, a, t, imported->body);
		return out && out->sampled ? out : NULL;
	}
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
	const struct imported *imported = find_import(s, t);
	struct gw_store *st;

	if (imported)
		return read_body(s, a, t, imported->body);
	if (k && k->head.manual_count)
		return read_body(s, a, t, k->held->body);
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

		head->version += !!find_import(s, tables[i]);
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

static void
repeat_analyses(struct gw_worker *w, struct gw_own_statistics *own, uint32_t n)
{
	struct err *e = NULL;
	struct gw_stmt *s;
	struct arena *a;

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

struct err *
gw_analyze_end(
    struct gw_worker *w, struct arena *a, struct gw_ops *ops, bool committed)
{
	struct gw_own_statistics *own = ops->statistics;
	const uint32_t n = committed ? own->n_deferred : 0;
	struct err *e = NULL;

	own->n_deferred = own->savepoint = 0;
	for (uint32_t i = own->n_kept; i--;)
		if (!cl_id_is_temp(own->kept[i].head.table))
			forget(own, &own->kept[i]);
	if (n)
		repeat_analyses(w, own, n);
	if (committed && own->n_imported)
		e = commit_imports(w, a, own);
	gw_statistics_back(ops, 0);
	if (!e)
		return NULL;
	e = ERR(a, ERRCODE_WARNING,
	    "could not store the imported statistics: %s", e->message);
	e->severity = ERR_WARNING;
	return e;
}
