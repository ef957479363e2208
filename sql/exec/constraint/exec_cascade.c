/* What becomes of children when the key that they refer to goes: they follow
 * it, or lose it. */
#include "base/map.h"
#include "cluster/oid.h"
#include "expr/table.h"
#include "sql/bind/modify/always.h"
#include "sql/constraint/foreign_loose.h"
#include "sql/constraint/lock_order.h"
#include "sql/exec/constraint/exec_check.h"
#include "sql/exec/constraint/ties_int.h"
#include "sql/exec/modify/recheck.h"
#include "sql/exec/modify/strength.h"
#include "sql/exec/partition/route.h"
#include "sql/partition/tree.h"
#include "sql/trigger/fire.h"

static bool
is_set(const struct cl_foreign *f, uint32_t id, bool update)
{
	if (update || !f->n_set)
		return true;
	for (uint32_t i = 0; i < f->n_set; i++)
		if (f->set[i] == id)
			return true;
	return false;
}

/* What no UPDATE may do to the child, no action may: whether there are children
 * or not, as in PostgreSQL. */
static struct err *
may_act(struct arena *a, const struct sql_env *env, const struct sql_foreign *k,
    bool update)
{
	enum cl_action what = update ? k->f->on_update : k->f->on_delete;

	if (what == CL_SET_DEFAULT || (what == CL_CASCADE && !update))
		return NULL;
	for (uint32_t i = 0; i < k->f->n_columns; i++)
		if (is_set(k->f, k->f->columns[i], update))
			TRY(sql_may_set(
			    a, env, k->child, &k->child->columns[k->at[i]]));
	return NULL;
}

/* A value of the parent, assigned to the child's column. */
static struct err *
assigned(struct sql_exec *x, struct arena *a, const struct sql_foreign *k,
    uint32_t pair, struct val *v)
{
	struct sql_bind b = {.arena = a, .env = x->env};
	struct ex_ctx ctx = sql_ctx(x, a, NULL, 0);
	struct expr *e;

	TRY(sql_assign(&b, k->child, k->at[pair], ex_const(a, *v), &e));
	return ex_eval(&ctx, e, v);
}

/* The same for an open child, whose value *v is now.  A cascade cannot register
 * another type for the column. */
static struct err *
assigned_open(struct arena *a, const struct cl_table *t,
    const struct cl_column *c, struct val next, struct val *v)
{
	if (!next.null && !(c->flags & CL_COL_MIXED) &&
	    !sql_foreign_same_tag(next.type, v->type))
		return ERR(a, ERRCODE_DATATYPE_MISMATCH,
		    "cannot cascade a key of type %s to column \"%.*s\" of "
		    "open "
		    "table \"%.*s\", which holds type %s",
		    ex_type_format(a, next.type, -1), STR_FMT(c->name),
		    STR_FMT(t->name), ex_type_format(a, c->type, -1));
	*v = next;
	v->type = ex_type_of_tag(ex_type(next.type)->tag);
	return NULL;
}

/* The default is that of the table that declares the foreign key. */
static struct err *
default_value(struct sql_exec *x, struct arena *a, const struct sql_foreign *k,
    const struct cl_column *c, struct val *v)
{
	const struct cl_table *t = sql_declaring_table(x->env->catalog, k);
	struct sql_bind b = {.arena = a, .env = x->env};
	struct ex_ctx ctx = {.arena = a, .env = x->env->ex};
	struct expr *e;

	if (t != k->child)
		TRY(sql_part_match(a, k->child, c->id, t, &c));
	*v = val_null(c->type);
	TRY(sql_bind_default(&b, t, (uint32_t)(c - t->columns), &e));
	return e ? ex_eval(&ctx, e, v) : NULL;
}

/* What the action makes of a column of the child. */
static struct err *
acted_value(struct sql_exec *x, struct arena *a, const struct sql_gone *g,
    uint32_t pair, struct val *v)
{
	const struct sql_foreign *k = g->tie->k;
	const struct cl_column *c = &k->child->columns[k->at[pair]];
	enum cl_action what = g->next ? k->f->on_update : k->f->on_delete;

	if (what == CL_CASCADE && k->child->open)
		return assigned_open(a, k->child, c, g->next[pair], v);
	if (what == CL_CASCADE) {
		*v = g->next[pair];
		return assigned(x, a, k, pair, v);
	}
	if (!is_set(k->f, c->id, g->next != NULL))
		return NULL;
	*v = val_null(c->type);
	return what == CL_SET_DEFAULT ? default_value(x, a, k, c, v) : NULL;
}

/* A child whose type is coarser than its parent's may be left behind. */
static struct err *
check_follows(struct sql_exec *x, struct arena *a, const struct sql_gone *g,
    const struct val *child)
{
	const struct sql_foreign *k = g->tie->k;
	struct str key;

	if (!g->next || k->f->on_update != CL_CASCADE)
		return NULL;
	TRY(sql_foreign_of_child(a, k, child, &key));
	return str_eq(key, g->to)
		   ? NULL
		   : sql_orphan_error(x->arena, x->env, k, child);
}

/* Whether e->next belongs to another partition of the declaring table. */
static bool
must_move(
    struct sql_exec *x, const struct sql_foreign *k, const struct sql_edit *e)
{
	return k->f->inherited_from &&
	       !sql_fits_partition(x, k->child, e->next);
}

/* In an exchange, the other partition's action would move the child back. */
static struct err *
move(struct sql_exec *x, struct arena *a, const struct sql_gone *g,
    struct sql_edit *e, bool *keep)
{
	const struct sql_foreign *k = g->tie->k;

	if (g->exchange)
		return ERR(x->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "rows cannot exchange key values if that moves rows of "
		    "table \"%.*s\" to another partition",
		    STR_FMT(k->child->name));
	return sql_route_cascade(
	    x, sql_declaring_table(x->env->catalog, k), k->child, a, e, keep);
}

static const bool *
assigned_by(struct sql_exec *x, const struct sql_gone *g)
{
	const struct sql_foreign *k = g->tie->k;
	bool **assigned = &g->tie->assigned[g->next != NULL];

	if (*assigned)
		return *assigned;
	*assigned = NEW_N(x->arena, bool, k->child->n_columns);
	for (uint32_t i = 0; i < k->f->n_columns; i++)
		(*assigned)[k->at[i]] =
		    is_set(k->f, k->f->columns[i], g->next != NULL);
	return *assigned;
}

/* PostgreSQL runs an action as a statement, which the child's rules rewrite. */
static struct err *
check_no_rule(struct sql_exec *x, struct arena *a, const struct sql_gone *g)
{
	const struct sql_foreign *k = g->tie->k;
	const struct cl_catalog *c = x->env->catalog;
	const uint32_t event = !g->next && k->f->on_delete == CL_CASCADE
				   ? CL_TRIGGER_DELETE
				   : CL_TRIGGER_UPDATE;
	const struct cl_table *t;
	const struct cl_rule *r;

	if (!cl_kind_count(c, CL_RULE))
		return NULL;
	t = sql_declaring_table(c, k);
	for (size_t at = 0; (r = cl_rule_each(c, cl_table_oid(t), &at));)
		if (r->event == event && cl_rule_is_enabled(r, x->env->replica))
			return err_hint(ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
					    "the action of foreign key "
					    "\"%.*s\" cannot apply "
					    "rule \"%.*s\" of table \"%.*s\"",
					    STR_FMT(k->f->name),
					    STR_FMT(r->name), STR_FMT(t->name)),
			    "Change the referencing rows first, or use a "
			    "trigger instead of the rule.");
	return NULL;
}

/* The child as it is to be; none when it goes with its parent. *keep is false
 * if a trigger skips it. */
static struct err *
act(struct sql_exec *x, struct arena *a, const struct sql_gone *g,
    struct sql_triggers *ts, struct sql_edit *e, bool *keep)
{
	const struct sql_foreign *k = g->tie->k;
	const struct cl_table *t = k->child;
	bool fires = sql_fires_before_row(ts);
	struct val *next;
	size_t size;

	TRY(check_no_rule(x, a, g));
	if (!g->next && k->f->on_delete == CL_CASCADE)
		return sql_fire_before_row(ts, a, e, keep);
	next = arena_dup(a, e->old, t->n_columns * sizeof *next);
	for (uint32_t i = 0; i < k->f->n_columns; i++)
		TRY(acted_value(x, a, g, i, &next[k->at[i]]));
	e->next = next;
	TRY(sql_fire_before_row(ts, a, e, keep));
	if (!*keep)
		return NULL;
	TRY(sql_compute_generated(x, t, assigned_by(x, g), a, next));
	if (!fires)
		TRY(check_follows(x, a, g, next));
	e->next_key = e->key;
	if (must_move(x, k, e))
		return move(x, a, g, e, keep);
	TRY(sql_check_domains(
	    x, &(struct sql_change){.table = t}, e->old, next));
	TRY(sql_check_not_null(x, t, next));
	TRY(sql_check_size(x, t, next, a, &size));
	for (uint32_t i = 0; i < k->f->n_columns; i++)
		for (uint32_t p = 0; p < t->n_pkey; p++)
			if (t->pkey[p] == k->f->columns[i] ||
			    (fires && cl_table_has_key(t)) ||
			    cl_table_column_id(t, t->pkey[p])->generated)
				TRY(sql_row_key(x, t, next, a, &e->next_key));
	return sql_check_indexes(x, &g->tie->indexes, t, next, e->next_key);
}

/* ---- page by page ---- */

/* Children on their way. */
struct page {
	struct arena *arena;
	struct sql_edit **es;
	uint32_t n, max;
	struct sql_triggers *triggers;
	struct map *moves; /* which of the keys that are updated, by key */
	/* Whose children they are, as far as not locked. */
	struct parent {
		const struct sql_edit *e;
		struct str key;
	} * parents;
	uint32_t n_parents, cap_parents;
};

static void
page_begin(struct page *p)
{
	arena_reset(p->arena);
	p->es = NEW_N(p->arena, struct sql_edit *, p->max);
	p->parents = NULL;
	p->n = p->n_parents = p->cap_parents = 0;
}

static const struct sql_foreign *
searched_as(const struct sql_foreign *k)
{
	return k->matching ? k->matching : k;
}

static struct err *
class_of_child(struct arena *a, const struct sql_foreign *k,
    const struct val *child, struct str *out)
{
	TRY(sql_foreign_of_child(a, searched_as(k), child, out));
	return sql_foreign_class(a, searched_as(k), out);
}

/* Which of the keys the child refers to; NULL: none. */
static struct err *
gone_of(const struct page *p, const struct sql_gone *g, const struct val *child,
    const struct sql_gone **out)
{
	struct str key;

	*out = g;
	if (!p->moves)
		return NULL;
	TRY(class_of_child(p->arena, g->tie->k, child, &key));
	*out = map_get(p->moves, key);
	return NULL;
}

/* Of the keys of one class, the first takes the children. */
static struct err *
list_moves(struct page *p, struct arena *a, const struct sql_gone *g,
    const struct str *keys, uint32_t n)
{
	p->moves = map_new(a);
	while (n--) {
		struct str key = keys[n];

		TRY(sql_foreign_class(a, searched_as(g->tie->k), &key));
		map_put(p->moves, key, (void *)(uintptr_t)&g[n]);
	}
	return NULL;
}

/* Whether the action deletes its children or sets one of their keys. */
static bool
takes_key(const struct sql_exec *x, const struct sql_gone *g)
{
	const struct sql_foreign *k = g->tie->k;

	for (uint32_t i = 0; i < k->f->n_columns; i++)
		if (is_set(k->f, k->f->columns[i], g->next != NULL) &&
		    sql_is_key_column(
			x->env->catalog, k->child, k->f->columns[i]))
			return true;
	return !g->next && k->f->on_delete == CL_CASCADE;
}

/* Locks a child before triggers with effects fire for it. e->old is NULL if it
 * is gone, or has another parent by now. */
static struct err *
lock_child(struct sql_exec *x, struct arena *a, const struct sql_gone *g,
    struct sql_edit *e)
{
	const struct sql_foreign *k = g->tie->k;
	const struct sql_get_req how = {
	    .lock.strength = takes_key(x, g) ? sql_trigger_strength(x, a)
					     : SQL_ROW_NO_KEY_UPDATE};
	struct str was, is;

	TRY(class_of_child(a, k, e->old, &was));
	TRY(sql_recheck_edits(x, k->child, a, &e, 1, &how));
	if (!e->old)
		return NULL;
	TRY(class_of_child(a, k, e->old, &is));
	if (!str_eq(was, is))
		e->old = NULL;
	return NULL;
}

static struct err *
lock_page(struct sql_exec *x, const struct page *p, const struct cl_table *t)
{
	const struct sql_get_req req = {.table = t,
	    .fresh = true,
	    .rewrites = true,
	    .lock.strength =
		p->es[0]->next ? SQL_ROW_NO_KEY_UPDATE : SQL_ROW_UPDATE};
	struct sql_recheck *rows = NEW_N(p->arena, struct sql_recheck, p->n);

	for (uint32_t i = 0; i < p->n; i++) {
		rows[i].key = p->es[i]->cascaded
				  ? sql_routed_rest(p->es[i]->key)
				  : p->es[i]->key;
		rows[i].stamp = p->es[i]->stamp;
	}
	return sql_recheck_rows(x, p->arena, &req, rows, p->n);
}

/* Writes the children that move to another partition, or the others. */
static struct err *
write_some(
    struct sql_exec *x, struct page *p, const struct cl_table *t, bool moving)
{
	struct sql_triggers *ts =
	    moving ? sql_declaring_triggers(p->triggers) : p->triggers;
	struct sql_edit **es = NEW_N(p->arena, struct sql_edit *, p->n + 1);
	uint32_t n = 0;

	for (uint32_t i = 0; i < p->n; i++)
		if (p->es[i]->cascaded == moving)
			es[n++] = p->es[i];
	if (n)
		TRY((moving ? sql_route_write : sql_write_edits)(
		    x, t, p->arena, es, &n, false));
	for (uint32_t i = 0; ts && i < p->n; i++)
		if (p->es[i]->cascaded == moving && p->es[i]->done)
			TRY(sql_fire_after_row(ts, p->es[i]));
	return NULL;
}

/* Writes the page, and leaves in it the children that others have changed. */
static struct err *
page_write(struct sql_exec *x, struct page *p, const struct sql_foreign *k)
{
	const struct cl_table *top = sql_declaring_table(x->env->catalog, k);
	uint32_t left = 0;

	if (k->f->inherited_from && p->n)
		sql_enter_partition(x->src, top, k->child, true);
	/* The search has found the newest children. With one snapshot for the
	 * transaction, the lock fails for those that the snapshot lacks. */
	if (x->src->repeatable && p->n)
		TRY(lock_page(x, p, k->child));
	if (k->f->inherited_from)
		TRY(write_some(x, p, top, true));
	TRY(write_some(x, p, k->child, false));
	for (uint32_t i = 0; i < p->n; i++)
		if (!p->es[i]->done)
			p->es[left++] = p->es[i];
	p->n = left;
	return NULL;
}

/* Adds what becomes of the next child; *more false: there is none left. */
static struct err *
page_add(struct sql_exec *x, struct page *p, const struct sql_gone *g,
    struct sql_children *c, bool *more)
{
	const struct sql_gone *its;
	struct sql_edit *e;
	struct sql_row row;
	bool keep = false;

	TRY(sql_children_next(c, p->arena, &row, more));
	if (!*more)
		return NULL;
	TRY(gone_of(p, g, row.vals, &its));
	if (!its)
		return NULL;
	e = NEW(p->arena, struct sql_edit);
	*e = (struct sql_edit){
	    .key = row.key, .stamp = row.stamp, .old = row.vals};
	if (sql_fires_stepwise(p->triggers) ||
	    (p->triggers && sql_triggers_read_versions(x)))
		TRY(lock_child(x, p->arena, its, e));
	if (e->old)
		TRY(act(x, p->arena, its, p->triggers, e, &keep));
	if (keep)
		p->es[p->n++] = e;
	return NULL;
}

static struct err *
page_fill(struct sql_exec *x, struct page *p, const struct sql_gone *g,
    struct sql_children *c, bool *more)
{
	*more = true;
	while (
	    *more && p->n < p->max && arena_bytes(p->arena) < SQL_WRITE_BYTES)
		TRY(page_add(x, p, g, c, more));
	return NULL;
}

/* *again when somebody else changed some of them. */
static struct err *
act_on_all(struct sql_exec *x, const struct sql_gone *g, uint32_t n,
    struct sql_triggers *ts, bool *again)
{
	struct arena *a = arena_new(x->arena, "children");
	struct sql_children_req req = {
	    .n_keys = n, .whole = true, .fresh = true};
	struct page page = {.arena = arena_new(a, "page"),
	    .max = sql_fires_stepwise(ts) ? 1 : SQL_WRITE_BATCH,
	    .triggers = ts};
	struct sql_children *c = NULL;
	struct err *e;
	bool more = true;

	*again = false;
	e = sql_gone_sought(a, g, n, &req.keys);
	if (!e && g->next && n > 1)
		e = list_moves(&page, a, g, req.keys, n);
	if (!e)
		e = sql_children_open(
		    searched_as(g->tie->k), x->src, a, &req, &c);
	while (!e && more) {
		page_begin(&page);
		e = page_fill(x, &page, g, c, &more);
		if (!e)
			e = page_write(x, &page, g->tie->k);
		*again |= page.n > 0;
		if (!e)
			e = sql_tick(x);
	}
	sql_children_close(c);
	if (e)
		e = err_copy(x->arena, e);
	arena_free(a);
	return e;
}

/* Adds the edits of all children of one search to the page. */
static struct err *
gather(struct sql_exec *x, struct page *p, const struct sql_gone *g,
    const struct sql_children_req *req)
{
	struct sql_children *c = NULL;
	struct err *e = sql_children_open(
	    searched_as(g->tie->k), x->src, p->arena, req, &c);
	bool more = true;

	while (!e && more) {
		p->es = arena_more(
		    p->arena, p->es, p->n, &p->max, sizeof(struct sql_edit *));
		e = page_add(x, p, g, c, &more);
		if (!e)
			e = sql_work_check(x);
	}
	sql_children_close(c);
	return e;
}

/* The same for keys that rows exchange.  A child that has moved looks like one
 * that has yet to, so all are written in one call, which takes all or none. */
static struct err *
act_at_once(struct sql_exec *x, const struct sql_gone *g, uint32_t n,
    struct sql_triggers *ts, bool *again)
{
	struct arena *a = arena_new(x->work, "children");
	struct page page = {.arena = a, .triggers = ts};
	const struct str *keys;
	struct sql_children_req req = {.whole = true, .fresh = true};
	struct err *e = sql_gone_sought(a, g, n, &keys);

	if (!e)
		e = list_moves(&page, a, g, keys, n);
	for (uint32_t at = 0; at < n && !e; at += req.n_keys) {
		req.keys = &keys[at];
		req.n_keys = sql_children_most(req.keys, n - at);
		e = gather(x, &page, g, &req);
	}
	if (!e)
		e = page_write(x, &page, g->tie->k);
	*again = page.n > 0;
	if (e)
		e = err_copy(x->arena, e);
	arena_free(a);
	return e;
}

struct err *
sql_cascade(struct sql_exec *x, const struct sql_gone *g, uint32_t n)
{
	uint64_t queued = sql_events_queued(x);
	struct sql_tie *t = g->tie;
	struct sql_triggers *ts;
	bool again = true;

	t->acting = true;
	TRY(may_act(x->arena, x->env, t->k, g->next != NULL));
	TRY(sql_triggers_of_action(x, t->k, g->next != NULL, &ts));
	t->captured |= sql_fills_transitions(ts);
	TRY(sql_fire_before_statement(ts));
	for (int tries = 0; again; tries++) {
		if (tries == SQL_RETRY_MAX)
			return sql_lost_race(x->arena);
		TRY((g->exchange ? act_at_once : act_on_all)(
		    x, g, n, ts, &again));
	}
	TRY(sql_fire_after_statement(ts));
	if (sql_events_queued(x) > queued)
		t->events_end = sql_events_queued(x);
	t->acting = false;
	return NULL;
}

/* ---- long ones, ahead of what they follow ----
 *
 * Children go before their parents here, a full page at a time, each in a
 * transaction of its own: nobody ever sees a child without its parent, and of
 * each level there is one page in memory.  The keys of parents are locked
 * before children of theirs go.  The last page of a level is not full, and is
 * left to the transaction of the rows above it; so are children that others add
 * or change meanwhile.  These are found when the parent's key is locked, at the
 * latest. */

/* Below them, all goes in one transaction. */
#define AHEAD_LEVELS 16u
/* Of rows that others may refer to: each is looked up while it is locked. */
#define AHEAD_PARENTS 100u

static void
note_parent(struct page *p, const struct sql_edit *e, struct str key)
{
	p->parents = arena_more(p->arena, p->parents, p->n_parents,
	    &p->cap_parents, sizeof *p->parents);
	p->parents[p->n_parents++] =
	    (struct parent){e, arena_str(p->arena, key)};
}

/* Before children go: nobody refers to the parents' keys any more until the
 * statement is over. *same: their rows are as the statement has found them; one
 * that was changed since may be one to keep. Not for those below the
 * statement's own rows: there is no end to how many they are. */
static struct err *
hold(
    struct sql_exec *x, const struct sql_foreign *k, struct page *p, bool *same)
{
	struct sql_get_req what = {.table = k->parent,
	    .fresh = true,
	    .lock.strength = SQL_ROW_UPDATE,
	    .lock.relies = true};
	uint32_t n = x->ahead > 1 ? 0 : p->n_parents;
	struct str *rows_of = NEW_N(p->arena, struct str, n + 1);
	struct str *keys = NEW_N(p->arena, struct str, n + 1);
	struct sql_row *rows = NEW_N(p->arena, struct sql_row, n + 1);
	bool *found = NEW_N(p->arena, bool, n + 1);

	if (!n)
		return NULL;
	for (uint32_t i = 0; i < n; i++) {
		rows_of[i] = p->parents[i].e->key;
		keys[i] = p->parents[i].key;
	}
	TRY(x->src->ops->get(x->src, p->arena, &what, rows_of, n, rows, found));
	for (uint32_t i = 0; i < n; i++)
		*same = *same && found[i] &&
			rows[i].stamp == p->parents[i].e->stamp;
	p->n_parents = 0;
	what.table = k->key;
	return k->key == k->parent ? NULL
				   : x->src->ops->get(x->src, p->arena, &what,
					 keys, n, rows, found);
}

/* The parents' keys fit one search. */
static struct err *
keys_ahead(struct sql_exec *x, struct sql_tie *t, struct page *p,
    const struct parent *parents, const struct str *keys, uint32_t n)
{
	struct arena *a = arena_new(x->arena, "children");
	struct sql_gone g = {.tie = t};
	struct sql_children_req req = {
	    .keys = keys, .n_keys = n, .whole = true};
	struct sql_children *c = NULL;
	struct err *e = sql_children_open(t->k, x->src, a, &req, &c);
	bool more = true, noted = false, same = true;

	while (!e && more) {
		uint32_t before = p->n;

		e = page_fill(x, p, &g, c, &more);
		for (uint32_t i = 0; !noted && p->n > before && i < n; i++)
			note_parent(p, parents[i].e, keys[i]);
		noted |= p->n > before;
		if (e || !more)
			break;
		e = hold(x, t->k, p, &same);
		if (e) /* It lives in the page, which is about to be reset. */
			e = err_copy(a, e);
		if (e || !same) {
			/* The transaction of the parents looks at them again.
			 */
			page_begin(p);
			break;
		}
		e = sql_write_alone(x, t->k->child, p->arena, p->es, &p->n);
		if (!e)
			e = sql_tick(x);
		if (!e)
			page_begin(p);
	}
	sql_children_close(c);
	if (e)
		e = err_copy(x->arena, e);
	arena_free(a);
	return e;
}

/* Those of rows that are deleted. */
static struct err *
parents_ahead(struct sql_exec *x, struct sql_tie *t, struct page *p,
    struct sql_edit *const *es, uint32_t n)
{
	struct arena *a = arena_new(x->arena, "parents");
	struct parent *parents = NEW_N(a, struct parent, n + 1);
	struct str *keys = NEW_N(a, struct str, n + 1);
	struct err *e = NULL;
	uint32_t k = 0;

	for (uint32_t i = 0; i < n && !e; i++) {
		if (es[i]->next)
			continue;
		parents[k].e = es[i];
		e = sql_foreign_of_parent(a, t->k, es[i]->old, &keys[k]);
		k += !e && keys[k].len > 0;
	}
	if (k && !e)
		e = may_act(a, x->env, t->k, false);
	for (uint32_t at = 0, most; at < k && !e; at += most) {
		most = sql_children_most(&keys[at], k - at);
		e = keys_ahead(x, t, p, &parents[at], &keys[at], most);
	}
	if (e)
		e = err_copy(x->arena, e);
	arena_free(a);
	return e;
}

struct ahead {
	struct sql_exec *x;
	struct sql_tie *tie;
	struct page *page;
	struct sql_edit *const *parents;
	uint32_t n;
};

static struct err *
ahead_ev(void *arg)
{
	const struct ahead *a = arg;

	return parents_ahead(a->x, a->tie, a->page, a->parents, a->n);
}

static struct err *
tie_ahead(struct sql_exec *x, struct sql_tie *t, struct sql_edit *const *es,
    uint32_t n)
{
	struct page page = {.max = SQL_WRITE_BATCH};
	const struct sql_ties *below;
	struct err *e = NULL;

	/* The parents' keys could find children that do not match. */
	if (searched_as(t->k)->by_value)
		return NULL;
	TRY(sql_ties_of(x, t->k->child, &below));
	if (below && !sql_ties_up_only(below))
		page.max = AHEAD_PARENTS;
	page.arena = arena_new(x->arena, "page");
	page_begin(&page);
	e = sql_as_child_owner(
	    x, t, false, ahead_ev, &(struct ahead){x, t, &page, es, n});
	if (!e)
		e = sql_cascade_ahead(x, t->k->child, page.es, page.n);
	arena_free(page.arena);
	return e;
}

struct err *
sql_cascade_ahead(struct sql_exec *x, const struct cl_table *t,
    struct sql_edit *const *es, uint32_t n)
{
	const struct sql_ties *ties;
	struct err *e = NULL;

	TRY(sql_ties_of(x, t, &ties));
	if (!ties || !n || x->ahead == AHEAD_LEVELS)
		return NULL;
	x->ahead++;
	for (uint32_t i = 0; i < ties->n_down && !e; i++)
		if (sql_acts(ties->down[i]->k->f))
			e = tie_ahead(x, ties->down[i], es, n);
	x->ahead--;
	return e;
}
