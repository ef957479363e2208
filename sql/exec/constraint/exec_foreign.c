/* Foreign keys, as a statement that changes rows sees to them.  What its rows
 * need, and whom they leave without a parent, is noted here as they are
 * written, and looked at when it has written all: exec_ties_end.c. */
#include <stdlib.h>

#include "base/map.h"
#include "base/order.h"
#include "cluster/feature.h"
#include "cluster/hierarchy.h"
#include "cluster/key.h"
#include "cluster/oid.h"
#include "expr/index.h"
#include "sql/bind/change.h"
#include "sql/bind/compatibility.h"
#include "sql/constraint/foreign_locale.h"
#include "sql/constraint/foreign_route.h"
#include "sql/exec/constraint/ties_int.h"
#include "sql/exec/modify/adopt.h"
#include "sql/trigger/fire.h"

/* ---- a table's ---- */

static struct err *
tie_of(struct sql_exec *x, const struct cl_foreign *f, struct sql_tie **out)
{
	struct sql_tie *t;

	for (t = x->family->ties; t && t->k->f != f; t = t->next)
		;
	*out = t;
	if (t)
		return NULL;
	t = NEW(x->arena, struct sql_tie);
	TRY(sql_foreign_open_in(x->arena, x->env, f, &t->k));
	t->waits =
	    f->deferrable && sql_deferred_waits(x->env->deferred,
				 cl_foreign_oid(f), f->initially_deferred);
	t->needed = map_new(x->family->arena);
	t->next = x->family->ties;
	x->family->ties = t;
	*out = t;
	return NULL;
}

/* Whoever has NO ACTION or RESTRICT may refer to rows that other parts of the
 * statement would have deleted; and what the statement has yet to look at in
 * its own table must be as it was when it began. */
static bool
only_others_act(const struct sql_exec *x, uint32_t table)
{
	struct map *seen = map_new(x->arena);
	uint32_t *ids = NULL, n = 0, cap = 0;
	const struct cl_foreign *f;

	for (uint32_t i = 0; i <= n; i++) {
		size_t at = 0;

		while ((f = cl_foreign_to_rows(
			    x->env->catalog, i ? ids[i - 1] : table, &at))) {
			if (!sql_acts(f) || f->table == table)
				return false;
			/* Batches support neither partitioned parents nor
			 * children that move. */
			if (f->parent != (i ? ids[i - 1] : table) ||
			    (f->inherited_from && f->on_delete != CL_CASCADE))
				return false;
			if (f->on_delete != CL_CASCADE ||
			    map_get(seen, MAP_KEY(&f->table)))
				continue;
			map_put(seen, MAP_KEY(&f->table), seen);
			ids = arena_more(x->arena, ids, n, &cap, sizeof *ids);
			ids[n++] = f->table;
		}
	}
	return true;
}

static struct err *
open_late(struct sql_exec *x, struct sql_ties *ties)
{
	const struct cl_index *index;
	uint32_t cap = 0;
	size_t at = 0;

	while ((index = cl_index_each(x->env->catalog, ties->table->id, &at))) {
		struct sql_late_index *l;

		if (!sql_unique_is_late(index))
			continue;
		ties->late = arena_more(x->arena, ties->late, ties->n_late,
		    &cap, sizeof *ties->late);
		l = &ties->late[ties->n_late++];
		l->index = index;
		l->waits = sql_deferred_waits(x->env->deferred,
		    cl_index_original(index), index->initially_deferred);
		TRY(ex_index_open(x->arena, ties->table, index, &l->open));
	}
	return NULL;
}

/* All partitions share one foreign key state, so that their key changes have
 * one order. */
static struct err *
open_down(struct sql_exec *x, struct sql_ties *ties, const struct cl_foreign *f)
{
	uint32_t i = ties->n_down++;
	struct sql_foreign *own;

	TRY(tie_of(x, f, &ties->down[i]));
	TRY(sql_foreign_in_partition(
	    ties->down[i]->k, ties->table, &ties->as_parent[i]));
	if (ties->as_parent[i] == ties->down[i]->k)
		return NULL;
	ties->as_parent[i] = own =
	    arena_dup(x->arena, ties->as_parent[i], sizeof *own);
	own->key = ties->down[i]->k->key;
	own->pair = ties->down[i]->k->pair;
	return NULL;
}

struct ranked {
	uint64_t rank; /* first, as the sort key */
	const struct cl_foreign *f;
};

/* One foreign key acts on all partitions of its table before the next does.
 * Otherwise a child could move to a partition that has had its turn. */
static struct err *
open_all_down(struct sql_exec *x, struct sql_ties *ties, uint32_t n)
{
	const struct cl_catalog *c = x->env->catalog;
	struct ranked *all = NEW_N(x->arena, struct ranked, n), *next = all;
	const struct cl_foreign *f;

	for (size_t at = 0; (f = cl_foreign_to_rows(c, ties->table->id, &at));)
		if (!f->parent_disabled)
			*next++ = (struct ranked){
			    (uint64_t)sql_foreign_declared(c, f)->id << 32 |
				f->id,
			    f};
	qsort(all, n, sizeof *all, order_u64);
	for (uint32_t i = 0; i < n; i++)
		TRY(open_down(x, ties, all[i].f));
	return NULL;
}

/* PostgreSQL checks the unchanged references of a row that its transaction has
 * written before, and so locks their parents. Release 0.5.0 did not. */
static bool
checks_rewrites(const struct sql_exec *x, struct arena *a)
{
	return !sql_written_for(a, x->env, SQL_RELEASE_11);
}

/* Whether the statement's rows in t need no check, from either side. */
static bool
keeps_references(const struct sql_exec *x, const struct cl_table *t, bool up)
{
	struct sql_source *src = x->src;

	if (!x->plan || !x->plan->keeps_references || x->planned ||
	    src->bit_by_bit || t != x->plan->change->table)
		return false;
	return !up || !src->ops->has_written ||
	       !src->ops->has_written(src, t) || !checks_rewrites(x, x->arena);
}

struct err *
sql_ties_open(
    struct sql_exec *x, const struct cl_table *t, struct sql_ties **out)
{
	const struct cl_catalog *c = x->env->catalog;
	struct sql_ties found = {.table = t}, *ties;
	const struct cl_foreign *f;
	uint32_t up = 0, down = 0;
	size_t at = 0;

	*out = NULL;
	while (!x->env->replica && (f = cl_foreign_of(c, t->id, &at)))
		up += !f->child_disabled;
	at = 0;
	while (!x->env->replica && (f = cl_foreign_to_rows(c, t->id, &at)))
		down += !f->parent_disabled;
	TRY(open_late(x, &found));
	if (!up && !down && !found.n_late)
		return NULL;
	if (!x->family) {
		x->family = NEW(x->arena, struct sql_family);
		x->family->arena = arena_new(x->work, "foreign keys");
		arena_spill(x->family->arena, x->env->spill);
	}
	*out = ties = arena_dup(x->arena, &found, sizeof found);
	/* The rows still have to be the versions that were read. */
	if (keeps_references(x, t, up > 0))
		return NULL;
	ties->up = NEW_N(x->arena, struct sql_tie *, up + 1);
	ties->down = NEW_N(x->arena, struct sql_tie *, down + 1);
	ties->as_parent = NEW_N(x->arena, const struct sql_foreign *, down + 1);
	at = 0;
	while (up && (f = cl_foreign_of(c, t->id, &at)))
		if (!f->child_disabled)
			TRY(tie_of(x, f, &ties->up[ties->n_up++]));
	if (down)
		TRY(open_all_down(x, ties, down));
	ties->apart = x->src->bit_by_bit && only_others_act(x, t->id);
	return NULL;
}

/* ---- a newer catalog ---- */

/* A rewrite of either table gives a foreign key a new id. */
static const struct cl_foreign *
successor(const struct cl_catalog *c, const struct sql_foreign *k)
{
	const struct cl_object *child =
	    cl_relation_by_oid(c, cl_table_oid(k->child));
	const struct cl_foreign *f;

	for (size_t at = 0; child && (f = cl_foreign_of(c, child->id, &at));)
		if (cl_foreign_oid(f) == cl_foreign_oid(k->f))
			return f;
	return NULL;
}

static bool
has_same_keys(const struct sql_foreign *x, const struct sql_foreign *y)
{
	for (uint32_t i = 0; i < x->f->n_columns; i++)
		if (x->pair[i] != y->pair[i] ||
		    x->parent->columns[x->ref_at[i]].type !=
			y->parent->columns[y->ref_at[i]].type ||
		    !str_eq(sql_foreign_locale(x, i), sql_foreign_locale(y, i)))
			return false;
	return true;
}

/* Whether rows of the child are in memory by their present definition. */
static bool
has_child_rows(const struct sql_exec *x, const struct sql_tie *t)
{
	return t->acting || t->n || t->references || t->captured ||
	       sql_events_fired(x) < t->events_end;
}

bool
sql_ties_suit(
    const struct sql_exec *x, struct arena *a, const struct cl_catalog *now)
{
	if (!x->family)
		return true;
	for (const struct sql_tie *t = x->family->ties; t; t = t->next) {
		const struct cl_foreign *f = successor(now, t->k);
		struct sql_foreign *k;

		if (f ? sql_foreign_open(a, x->env->ex, now, f, &k) ||
			    !has_same_keys(t->k, k)
		      : t->n || t->released)
			return false;
		if (has_child_rows(x, t) &&
		    !sql_table_is_unchanged(
			a, x->env->catalog, now, t->k->child->id))
			return false;
	}
	return true;
}

struct err *
sql_ties_reopen(struct sql_exec *x)
{
	for (struct sql_tie *t = x->family ? x->family->ties : NULL; t;
	     t = t->next) {
		const struct cl_foreign *f = successor(x->env->catalog, t->k);

		t->indexes = (struct sql_indexes){0};
		t->assigned[0] = t->assigned[1] = NULL;
		if (f)
			TRY(sql_foreign_open_in(x->arena, x->env, f, &t->k));
	}
	return NULL;
}

/* ---- noting ---- */

struct err *
sql_tie_defer(struct sql_exec *x, const struct sql_tie *t,
    enum sql_check_kind kind, struct str key)
{
	const struct sql_deferred_check check = {kind, cl_foreign_oid(t->k->f),
	    cl_table_oid(
		kind == SQL_CHECK_CHILDREN ? t->k->parent : t->k->child),
	    key};

	return sql_deferred_add(x->env->deferred, x->arena, &check);
}

/* Do both rows of the child refer to the same key? */
static bool
refers_alike(
    const struct sql_foreign *k, const struct val *x, const struct val *y)
{
	for (uint32_t i = 0; i < k->f->n_columns; i++) {
		const struct val *v = &x[k->at[i]], *w = &y[k->at[i]];

		if (v->null || w->null || v->type != w->type ||
		    ex_type(v->type)->cmp(*v, *w) != 0)
			return false;
	}
	return true;
}

enum need { NEEDS_NOTHING, NEEDS_KEPT_PARENT, NEEDS_LOCKED_PARENT };

/* A search for children can miss one that changes its primary key, so its
 * commit has to meet the parent's removal. Only a parent that is found by a
 * collation also relies on the lock (sql_children_unequal). Older programs keep
 * the lock, because without it that removal can fail with 40001. */
static enum need
need_of(const struct sql_exec *x, struct arena *a, const struct sql_foreign *k,
    const struct sql_edit *e)
{
	if (!e->old || !refers_alike(k, e->old, e->next))
		return NEEDS_LOCKED_PARENT;
	if (str_eq(e->key, e->next_key))
		return e->rewrites && checks_rewrites(x, a)
			   ? NEEDS_LOCKED_PARENT
			   : NEEDS_NOTHING;
	return e->rewrites || k->equality || k->loose ||
		       !cl_has_level(
			   x->env->catalog, CL_FEATURE_KEPT_PARENTS) ||
		       sql_written_for(a, x->env, SQL_RELEASE_11)
		   ? NEEDS_LOCKED_PARENT
		   : NEEDS_KEPT_PARENT;
}

static struct err *
note_up(struct sql_exec *x, struct arena *a, struct sql_tie *t,
    const struct sql_edit *e)
{
	struct arena *kept = x->family->arena;
	struct str key, name;
	enum need need;
	uintptr_t at;

	if (!e->next)
		return NULL;
	switch (sql_foreign_refers(t->k, e->next)) {
	case SQL_REFERS_NOT:
		return NULL;
	case SQL_REFERS_IN_PART:
		if (!t->waits)
			return sql_orphan_error(
			    x->arena, x->env, t->k, e->next);
		break;
	case SQL_REFERS:
		break;
	}
	need = need_of(x, a, t->k, e);
	if (need == NEEDS_NOTHING)
		return NULL;
	if (t->waits)
		return sql_tie_defer(x, t,
		    need == NEEDS_KEPT_PARENT ? SQL_CHECK_KEPT_PARENT
					      : SQL_CHECK_PARENT,
		    e->next_key);
	TRY(sql_foreign_of_child(a, t->k, e->next, &key));
	name = key;
	if (t->k->equality) {
		struct buf b;

		buf_init(&b, a);
		buf_str(&b, key);
		TRY(sql_foreign_spelling(a, t->k, e->next, t->k->at, &b));
		name = buf_view(&b);
	}
	at = (uintptr_t)map_get(t->needed, name);
	if (at) {
		t->needs[at - 1].kept &= need == NEEDS_KEPT_PARENT;
		return NULL;
	}
	key = arena_str(kept, key);
	t->order = e->order;
	t->needs = arena_more(kept, t->needs, t->n, &t->cap, sizeof *t->needs);
	t->needs[t->n++] = (struct sql_need){key,
	    sql_row_copy(kept, e->next, t->k->child->n_columns),
	    x->family->n_needs++, need == NEEDS_KEPT_PARENT};
	map_put(t->needed, name, (void *)(uintptr_t)t->n);
	return sql_work_check(x);
}

/* Whether the rows being written are the statement's own, and it can both add
 * children and remove parents. */
static bool
mixes_changes(const struct sql_exec *x)
{
	const struct sql_plan *p = x->plan;

	return p && !x->family->n_rounds &&
	       (p->writing_ctes ||
		   (p->change && p->change->kind == SQL_STMT_MERGE));
}

/* PostgreSQL checks a new reference before it runs the action for a key that
 * went later. That action must not hide the violation. */
static struct err *
note_reference(struct sql_exec *x, struct arena *a, struct sql_tie *t,
    const struct sql_edit *e)
{
	struct arena *kept = x->family->arena;
	struct str key;

	if (t->waits || !e->next ||
	    sql_foreign_refers(t->k, e->next) != SQL_REFERS ||
	    (e->old && refers_alike(t->k, e->old, e->next)))
		return NULL;
	TRY(sql_foreign_of_child(a, t->k, e->next, &key));
	if (!t->references)
		t->references = map_new(kept);
	if (!map_get(t->references, key))
		map_put(t->references, key,
		    sql_row_copy(kept, e->next, t->k->child->n_columns));
	return sql_work_check(x);
}

/* The values of a parent's row that are referred to, by pair. */
static struct val *
referred(struct arena *a, const struct sql_foreign *k, const struct val *row)
{
	struct val *vals = NEW_N(a, struct val, k->f->n_columns);

	for (uint32_t i = 0; i < k->f->n_columns; i++)
		vals[i] = val_copy(a, row[k->ref_at[i]]);
	return vals;
}

/* Is each value the same to the last digit?  1.0 and 1.00 are one key, and yet
 * two values, of which children have the one that their parent has. */
static bool
stays_same(struct arena *a, const struct sql_foreign *k, const struct val *x,
    const struct val *y)
{
	for (uint32_t i = 0; i < k->f->n_columns; i++) {
		const struct val *v = &x[k->ref_at[i]], *w = &y[k->ref_at[i]];
		const struct ex_type *t = ex_type(v->type);
		struct buf was, is;

		if (t->key_exact && !sql_foreign_locale(k, i).len)
			continue;
		buf_init(&was, a);
		buf_init(&is, a);
		t->row_enc(&was, *v);
		t->row_enc(&is, *w);
		if (!str_eq(buf_view(&was), buf_view(&is)))
			return false;
	}
	return true;
}

static struct err *
leaves_parent(struct arena *a, const struct cl_table *parent)
{
	return err_detail(ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
			      "cannot move tuple across partitions when a "
			      "non-root ancestor of the source partition is "
			      "directly referenced in a foreign key"),
	    "A foreign key points to ancestor \"%.*s\".",
	    STR_FMT(parent->name));
}

/* *noted: a key of this row has been recorded. A row that moves within a
 * partitioned parent counts as updated. */
static struct err *
note_down(struct sql_exec *x, struct arena *a, struct sql_tie *t,
    const struct sql_foreign *k, const struct sql_edit *e, bool *noted)
{
	struct sql_family *f = x->family;
	struct str was, is = STR_NONE;
	struct sql_gone g = {.tie = t, .same_row = *noted};
	bool moves = e->leaves && t->k->routes;
	const struct val *next = moves ? e->moved : e->next;

	if (!e->old)
		return NULL;
	if (moves &&
	    !cl_descends_from(x->env->catalog, e->destination, t->k->parent))
		return leaves_parent(x->arena, t->k->parent);
	TRY(sql_foreign_of_parent(a, k, e->old, &was));
	if (next)
		TRY(sql_foreign_of_parent(a, k, next, &is));
	if (!was.len || (str_eq(was, is) && stays_same(a, k, e->old, next)))
		return NULL;
	g.key = arena_str(f->arena, was);
	g.was = referred(f->arena, k, e->old);
	if (t->references && mixes_changes(x))
		g.new_child = map_get(t->references, was);
	if (next) {
		g.next = referred(f->arena, k, next);
		g.to = arena_str(f->arena, is);
	}
	sql_gone_add(x, &g, k->parent, e);
	*noted = true;
	return sql_work_check(x);
}

/* A row that keeps its key and its value has its entry or its check. */
static struct err *
note_late(struct sql_exec *x, struct arena *a, const struct cl_table *t,
    const struct sql_late_index *l, const struct sql_edit *e)
{
	const struct sql_deferred_check check = {SQL_CHECK_UNIQUE,
	    cl_index_original(l->index), cl_table_oid(t), e->next_key};
	struct sql_family *f = x->family;
	struct ex_entry was = {.in = false}, is;

	TRY(ex_index_entry(a, l->open, e->next, e->next_key, &is));
	if (e->old && str_eq(e->key, e->next_key))
		TRY(ex_index_entry(a, l->open, e->old, e->key, &was));
	if (!is.in || (was.in && str_eq(was.key, is.key)))
		return NULL;
	if (!l->waits && !f->claims)
		f->claims = sql_deferred_new(f->arena, x->env->spill);
	return sql_deferred_add(
	    l->waits ? x->env->deferred : f->claims, x->arena, &check);
}

struct err *
sql_ties_note(struct sql_exec *x, struct arena *a, const struct sql_ties *ties,
    const struct sql_edit *e)
{
	const uint64_t needs = x->family->n_needs;
	bool noted = false;

	for (uint32_t i = 0; i < ties->n_late && e->next; i++)
		TRY(note_late(x, a, ties->table, &ties->late[i], e));
	for (uint32_t i = 0; i < ties->n_up; i++)
		TRY(note_up(x, a, ties->up[i], e));
	sql_needs_added(x, ties->table, e, needs);
	for (uint32_t i = 0; i < ties->n_down; i++)
		TRY(note_down(
		    x, a, ties->down[i], ties->as_parent[i], e, &noted));
	for (uint32_t i = 0; i < ties->n_up && mixes_changes(x); i++)
		TRY(note_reference(x, a, ties->up[i], e));
	return NULL;
}

bool
sql_ties_up_only(const struct sql_ties *ties)
{
	return !ties->n_down && !ties->n_late;
}

/* Whether the row leaves the foreign key's children and parents as they are. */
static bool
keeps_key(
    struct arena *a, const struct sql_foreign *k, const struct sql_edit *e)
{
	struct str was, is;

	if (!e->old)
		return k->child->id != k->parent->id;
	return e->next && !sql_foreign_of_parent(a, k, e->old, &was) &&
	       !sql_foreign_of_parent(a, k, e->next, &is) && str_eq(was, is) &&
	       (!was.len || stays_same(a, k, e->old, e->next));
}

bool
sql_ties_only_need(const struct sql_ties *ties, struct arena *a,
    struct sql_edit *const *es, uint32_t n)
{
	for (uint32_t k = 0; k < ties->n_up; k++)
		/* Only the parent's side of the constraint is disabled. */
		if (ties->up[k]->k->f->parent_disabled &&
		    (ties->up[k]->k->routes ||
			ties->up[k]->k->parent->id == ties->table->id))
			return false;
	for (uint32_t k = 0; k < ties->n_down; k++)
		for (uint32_t i = 0; i < n; i++)
			if (!keeps_key(a, ties->as_parent[k], es[i]))
				return false;
	return !ties->n_late;
}

/* Returns false if the row cannot have a parent. *key is empty if the statement
 * locks none, as in note_up. */
static bool
parent_of(const struct sql_exec *x, struct arena *a, const struct sql_tie *t,
    const struct sql_edit *e, struct str *key)
{
	enum need need;
	enum sql_refers refers = e->done && e->next && !t->waits
				     ? sql_foreign_refers(t->k, e->next)
				     : SQL_REFERS_NOT;

	*key = STR_NONE;
	if (refers != SQL_REFERS)
		return refers == SQL_REFERS_NOT;
	need = need_of(x, a, t->k, e);
	if (need == NEEDS_NOTHING)
		return true;
	if (sql_foreign_of_child(a, t->k, e->next, key) || !key->len ||
	    CL_KEY_PREFIX + key->len > CL_KEY_MAX)
		return false;
	if (need == NEEDS_KEPT_PARENT)
		*key = STR_NONE;
	return true;
}

bool
sql_ties_parents(const struct sql_exec *x, const struct sql_ties *ties,
    struct arena *a, struct sql_edit *const *es, uint32_t n,
    struct sql_ahead *out)
{
	uint32_t cap = 0;

	for (uint32_t k = 0; k < ties->n_up; k++) {
		struct str last = STR_NONE, key;

		for (uint32_t i = 0; i < n; i++) {
			const struct sql_foreign *in = ties->up[k]->k;

			if (in->equality || in->loose || in->f->period ||
			    !parent_of(x, a, ties->up[k], es[i], &key))
				return false;
			if (!key.len || str_eq(key, last))
				continue;
			last = key;
			if (sql_foreign_route(a, &in, &key) || !in)
				return false;
			out->parents = arena_more(a, out->parents,
			    out->n_parents, &cap, sizeof *out->parents);
			out->parents[out->n_parents++] =
			    (struct sql_parent){in->key, key};
		}
	}
	return true;
}

bool
sql_ties_let_alone(
    const struct sql_ties *ties, struct sql_edit *const *es, uint32_t n)
{
	bool deletes = ties->apart;

	for (uint32_t i = 0; i < n && deletes; i++)
		deletes = !es[i]->next;
	return n && (deletes || sql_ties_up_only(ties));
}

bool
sql_ties_noted(const struct sql_exec *x)
{
	return x->family->n_needs || x->family->any_gone || x->family->claims;
}

void
sql_ties_forget(struct sql_exec *x)
{
	struct sql_family *f = x->family;

	arena_reset(f->arena);
	*f = (struct sql_family){.ties = f->ties, .arena = f->arena};
	for (struct sql_tie *t = f->ties; t; t = t->next) {
		t->needs = NULL;
		t->references = NULL;
		t->n = t->cap = t->round = 0;
		t->needed = map_new(f->arena);
	}
}
