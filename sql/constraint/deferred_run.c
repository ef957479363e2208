/* Runs deferred checks.  They are taken a window at a time, and those of one
 * constraint and kind in a window share their round trips. */
#include "sql/constraint/deferred.h"

#include "base/map.h"
#include "base/mutate.h"
#include "cluster/catalog_link.h"
#include "cluster/oid.h"
#include "expr/index.h"
#include "sql/constraint/deferred_trigger.h"
#include "sql/constraint/foreign.h"
#include "sql/constraint/foreign_locale.h"
#include "sql/constraint/foreign_loose.h"
#include "sql/constraint/foreign_route.h"
#include "sql/constraint/lock_order.h"
#include "sql/constraint/unique.h"

#define WINDOW 256u

/* The checks of one constraint and kind, each key once. */
struct group {
	struct arena *arena;
	const struct sql_env *env;
	struct sql_source *src;
	enum sql_lock_order order; /* of the parents */
	struct str keys[WINDOW];
	uint32_t places[WINDOW]; /* in the window */
	uint32_t n;
	struct err *violation;
	uint32_t failed; /* with a violation: which of the keys */
};

static struct err *
violated(struct group *g, uint32_t i, struct err *e)
{
	g->violation = e;
	g->failed = i;
	return NULL;
}

/* Reads the rows by table column; NULL for one that is gone. */
static struct err *
read_rows(struct group *g, const struct cl_table *t, const uint32_t *ids,
    uint32_t n_ids, const struct val **out)
{
	const struct sql_get_req what = {.table = t,
	    .columns = ids,
	    .n_columns = n_ids,
	    .fresh = true,
	    .anywhere = true};
	struct sql_row *rows = NEW_N(g->arena, struct sql_row, g->n);
	bool found[WINDOW];

	TRY(g->src->ops->get(
	    g->src, g->arena, &what, g->keys, g->n, rows, found));
	for (uint32_t i = 0; i < g->n; i++) {
		struct val *row = NEW_N(g->arena, struct val, t->n_columns);

		for (uint32_t c = 0; c < t->n_columns; c++)
			row[c] = val_null(t->columns[c].type);
		for (uint32_t c = 0; found[i] && c < n_ids; c++)
			row[cl_table_column_id(t, ids[c]) - t->columns] =
			    rows[i].stored[c];
		out[i] = found[i] ? row : NULL;
	}
	return NULL;
}

/* ---- foreign keys ---- */

struct parent_search {
	struct sql_lock_batch batch;
	const struct sql_foreign *k;
	const struct str *keys;
	bool *found;
};

/* A missing parent is reported before a later one is awaited. */
static struct err *
lock_parents(struct sql_lock_batch *b, size_t from, size_t n, bool *busy)
{
	struct parent_search *s = CONTAINER(b, struct parent_search, batch);

	TRY(sql_foreign_lock_parents(s->k, b->src, b->arena, s->keys + from,
	    (uint32_t)n, busy, s->found + from));
	for (size_t i = from; i < from + n; i++)
		b->stop |= !s->found[i];
	return NULL;
}

/* The keys after the first missing one may count as missing too. */
static struct err *
find_parents(struct group *g, const struct sql_foreign *k,
    const struct str *keys, uint32_t n, bool *found)
{
	struct parent_search s = {.k = k, .keys = keys, .found = found};

	ASSERT(g->order != SQL_BACKING_OFF);
	if (mutate("deferred_parent_unlocked"))
		return sql_foreign_parents(
		    k, g->src, g->arena, keys, n, false, found);
	memset(found, 0, n * sizeof *found);
	s.batch = (struct sql_lock_batch){.src = g->src,
	    .arena = g->arena,
	    .how = {.strength = SQL_ROW_KEY_SHARE, .stays = true},
	    .order = g->order,
	    .n = n,
	    .lock = lock_parents};
	return sql_lock_in_order(&s.batch);
}

static struct err *
check_parents(struct group *g, const struct sql_foreign *k, bool kept)
{
	const struct val **rows = NEW_N(g->arena, const struct val *, g->n);
	struct str *keys = NEW_N(g->arena, struct str, g->n);
	bool **has = NEW_N(g->arena, bool *, g->n);
	struct map *wanted = map_new(g->arena);
	bool found[WINDOW], met[WINDOW];
	uint32_t n = 0;

	TRY(read_rows(g, k->child, k->f->columns, k->f->n_columns, rows));
	for (uint32_t i = 0; i < g->n; i++) {
		if (rows[i] && sql_foreign_refers(k, rows[i]) == SQL_REFERS_NOT)
			rows[i] = NULL;
		if (!rows[i])
			continue;
		TRY(sql_foreign_of_child(g->arena, k, rows[i], &keys[n]));
		if (!keys[n].len)
			continue;
		has[i] = map_get(wanted, keys[n]);
		if (has[i])
			continue;
		has[i] = &found[n];
		map_put(wanted, keys[n++], has[i]);
	}
	if (n && kept)
		TRY(sql_foreign_kept_parents(
		    k, g->src, g->arena, keys, n, found));
	else if (n)
		TRY(find_parents(g, k, keys, n, found));
	for (uint32_t i = 0; i < g->n; i++)
		met[i] = has[i] && *has[i];
	if (k->equality)
		TRY(sql_foreign_recheck(k, g->src, g->arena, rows, g->n, met));
	for (uint32_t i = 0; i < g->n; i++)
		if (rows[i] && !met[i])
			return violated(g, i,
			    sql_missing_parent_error(
				g->arena, g->env, k, g->src, rows[i]));
	return NULL;
}

static struct err *
any_child(struct group *g, const struct sql_foreign *k, const struct str *keys,
    uint32_t n, bool *found)
{
	*found = false;
	for (uint32_t at = 0; at < n && !*found;) {
		const struct sql_children_req req = {.keys = &keys[at],
		    .n_keys = sql_children_most(&keys[at], n - at),
		    .fresh = true};

		if (k->matching && !k->matching->by_value)
			TRY(sql_children_matching(
			    k, g->src, g->arena, req.keys, &req, found));
		else
			TRY(sql_children_orphaned(
			    k, g->src, g->arena, &req, found));
		at += req.n_keys;
	}
	return NULL;
}

/* A key that another row has taken since is no violation. */
static struct err *
check_children(struct group *g, const struct sql_foreign *k)
{
	struct str *gone = NEW_N(g->arena, struct str, g->n);
	struct val vals[CL_KEY_COLUMNS_MAX];
	bool there[WINDOW], any, has;
	uint32_t n = 0;

	TRY(sql_foreign_parents(
	    k, g->src, g->arena, g->keys, g->n, false, there));
	for (uint32_t i = 0; i < g->n; i++)
		if (!there[i])
			gone[n++] = g->keys[i];
	TRY(any_child(g, k, gone, n, &any));
	for (uint32_t i = 0; (any || k->equality) && i < g->n; i++) {
		const struct sql_children_req one = {
		    .keys = &g->keys[i], .n_keys = 1, .fresh = true};

		if (there[i] && k->equality)
			TRY(sql_children_unequal(
			    k, g->src, g->arena, &one, &has));
		else
			TRY(any_child(g, k, one.keys, any && !there[i], &has));
		if (!has)
			continue;
		TRY(sql_foreign_values(g->arena, k, g->keys[i], vals));
		return violated(g, i,
		    sql_still_referenced(g->arena, g->env, k, g->keys[i],
			STR_NONE, sql_foreign_has_locale(k) ? NULL : vals));
	}
	return NULL;
}

static struct err *
check_foreign(struct group *g, const struct sql_deferred_check *c)
{
	const struct cl_catalog *catalog = g->env->catalog;
	const struct cl_object *o = cl_find(catalog, CL_FOREIGN, c->constraint);
	struct sql_foreign *k;
	size_t at = 0;

	while (!o || cl_object_oid(o) != c->constraint)
		if (!(o = cl_linked(catalog, CL_LINK_OID, c->constraint, &at)))
			return NULL; /* it was dropped */
	TRY(sql_foreign_open_in(g->arena, g->env, &o->u.foreign, &k));
	return c->kind == SQL_CHECK_CHILDREN
		   ? check_children(g, k)
		   : check_parents(g, k, c->kind == SQL_CHECK_KEPT_PARENT);
}

/* ---- unique indexes ---- */

static struct err *
claim_entries(struct group *g, const struct cl_index *index)
{
	const struct cl_catalog *catalog = g->env->catalog;
	struct sql_claims claims = {.keys = g->keys, .n = g->n};
	const struct val **rows = NEW_N(g->arena, const struct val *, g->n);
	const struct cl_table *t = cl_catalog_table(catalog, index->table);
	struct ex_index *open;
	const uint32_t *ids;
	uint32_t n;

	TRY(ex_index_open(g->arena, t, index, &open));
	ids = ex_index_inputs(open, &n);
	TRY(read_rows(g, t, ids, n, rows));
	claims.rows = rows;
	TRY(sql_unique_claim(g->arena, g->env, g->src, index, &claims));
	return violated(g, claims.failed, claims.violation);
}

/* The constraint has no index if it was dropped, and two during REINDEX
 * CONCURRENTLY. The original comes first. */
static struct err *
check_unique(struct group *g, const struct sql_deferred_check *c)
{
	const struct cl_catalog *catalog = g->env->catalog;
	const struct cl_object *t = cl_relation_by_oid(catalog, c->table);
	const struct cl_index *index;
	size_t at = 0;

	while (
	    t && !g->violation && (index = cl_index_each(catalog, t->id, &at)))
		if (index->entries && cl_index_original(index) == c->constraint)
			TRY(claim_entries(g, index));
	return NULL;
}

/* ---- windows ---- */

struct window {
	struct sql_deferred_check checks[WINDOW];
	bool taken[WINDOW];
	uint32_t n;
};

static void
take_group(struct window *w, uint32_t first, struct group *g)
{
	const struct sql_deferred_check *like = &w->checks[first];
	struct map *seen = map_new(g->arena);

	g->n = 0;
	g->violation = NULL;
	for (uint32_t i = first; i < w->n; i++) {
		const struct sql_deferred_check *c = &w->checks[i];

		if (c->kind != like->kind || c->constraint != like->constraint)
			continue;
		w->taken[i] = true;
		if (map_get(seen, c->key))
			continue;
		map_put(seen, c->key, seen);
		g->places[g->n] = i;
		g->keys[g->n++] = c->key;
	}
}

/* After a violation, only older checks are still of interest. */
static struct err *
run_window(struct window *w, struct group *g)
{
	const struct ex_env *ex = g->env->ex;
	struct err *oldest = NULL;

	for (uint32_t i = 0; i < w->n; i++) {
		const struct sql_deferred_check *c = &w->checks[i];

		if (w->taken[i])
			continue;
		take_group(w, i, g);
		TRY(c->kind == SQL_CHECK_UNIQUE ? check_unique(g, c)
						: check_foreign(g, c));
		if (g->violation) {
			oldest = g->violation;
			w->n = g->places[g->failed];
		}
	}
	if (oldest || !ex->breathe)
		return oldest;
	return ex->breathe(ex->arg, g->arena);
}

/* A trigger's event ends a window, since the trigger may change what the later
 * checks see. It may also add checks. */
static struct err *
run_all(struct sql_deferred_reader *r, struct window *w, struct group *g,
    uint32_t constraint)
{
	bool more = true;

	while (more) {
		struct sql_deferred_check c;
		bool fires = false;

		arena_reset(g->arena);
		memset(w->taken, 0, sizeof w->taken);
		w->n = 0;
		while (w->n < WINDOW && !fires &&
		       (more = sql_deferred_next(r, &c))) {
			if (constraint && c.constraint != constraint)
				continue;
			fires = c.kind == SQL_CHECK_TRIGGER;
			if (!fires)
				w->checks[w->n++] = c;
		}
		TRY(run_window(w, g));
		if (fires)
			TRY(sql_trigger_resume(g->arena, g->env, r->queue, &c));
	}
	return NULL;
}

struct err *
sql_deferred_run(struct sql_deferred *d, struct arena *a,
    const struct sql_env *env, struct sql_source *src, uint32_t constraint,
    enum sql_lock_order order)
{
	struct sql_deferred_reader r;
	struct arena *own;
	struct group *g;
	struct err *e;

	if (sql_deferred_is_running(d))
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "SET CONSTRAINTS ... IMMEDIATE is not supported in a "
		    "deferred trigger");
	sql_deferred_set_running(d, true);
	own = arena_new(a, "deferred checks");
	g = NEW(own, struct group);
	g->arena = arena_new(own, "window");
	g->env = env;
	g->src = src;
	g->order = order;
	sql_deferred_read(&r, own, d);
	e = run_all(&r, NEW(own, struct window), g, constraint);
	sql_deferred_set_running(d, false);
	if (e)
		e = err_copy(a, e);
	arena_free(own);
	return e;
}
