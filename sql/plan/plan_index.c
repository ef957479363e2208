/* The keys of a table, and the plan of its scan.
 *
 * Keys are first ranked by the columns that conditions bound. That settles a
 * lookup by a unique key without any estimate. Where paths compete, their costs
 * decide (plan_choice.c). */
#include <math.h>

#include "base/guard.h"
#include "cluster/entry_table.h"
#include "cluster/publication.h"
#include "cluster/scan_hints.h"
#include "expr/index.h"
#include "expr/index_libraries.h"
#include "expr/json/json_func.h"
#include "expr/text/equality.h"
#include "expr/text/order_key.h"
#include "sql/define/computed.h"
#include "sql/plan/goal.h"
#include "sql/plan/index_tree.h"
#include "sql/plan/methods.h"
#include "sql/plan/plan_int.h"
#include "sql/plan/plan_sample.h"
#include "sql/plan/plan_tid.h"
#include "sql/plan/simplify.h"
#include "sql/rewrite/leakproof.h"

static void
set_column(struct sql_key *k, struct sql_key_col *c, uint32_t id)
{
	c->col = cl_table_column_id(k->t, id);
	ASSERT(c->col != NULL);
	c->type = c->col->type;
	c->nullable = !(c->col->flags & CL_COL_NOT_NULL) || k->t->open;
}

/* The primary key's columns from place `at`; they are never NULL. */
static void
set_pkey(struct sql_key *k, uint32_t at)
{
	for (uint32_t i = 0; i < k->t->n_pkey; i++) {
		set_column(k, &k->cols[at + i], k->t->pkey[i]);
		k->cols[at + i].nullable = false;
	}
}

static struct sql_key *
key_new(struct sql_exec *x, const struct sql_rel *r,
    const struct cl_index *index, uint32_t n)
{
	struct sql_key *k = NEW(x->arena, struct sql_key);
	uint32_t n_pkey = r->table->n_pkey;

	k->x = x;
	k->rel = r;
	k->t = r->table;
	k->index = index;
	k->n = n;
	k->n_all = index ? n + n_pkey : n;
	k->cols = NEW_N(x->arena, struct sql_key_col, k->n_all + 1);
	return k;
}

struct sql_key *
sql_key_of_table(struct sql_exec *x, const struct sql_rel *r)
{
	struct sql_key *k = key_new(x, r, NULL, r->table->n_pkey);

	ASSERT(k->n <= CL_KEY_COLUMNS_MAX);
	set_pkey(k, 0);
	return k;
}

/* ---- expressions of an index ---- */

struct placing {
	struct arena *arena;
	const struct sql_rel *rel;
	const uint32_t *inputs;
	uint32_t n_inputs;
	bool missing; /* the query does not refer to a column of it */
	struct sql_exec *x;
};

static struct err *place_column(struct expr *e, void *arg, struct expr **out);

static bool
has_domain_array(const struct cl_table *t)
{
	for (uint32_t i = 0; i < t->n_columns; i++)
		if (t->columns[i].domain && ex_type_elem(t->columns[i].type))
			return true;
	return false;
}

/* Whether it is a routine that no statement can inline. */
static bool
stays_a_call(const struct cl_catalog *c, const struct cl_reference *r)
{
	const struct cl_object *o =
	    r->kind == CL_ROUTINE ? cl_find(c, CL_ROUTINE, r->id) : NULL;

	return o && o->u.routine.language != CL_LANGUAGE_SQL;
}

/* Whether the index of a computed column names such a routine. */
static bool
has_stored_calls(
    const struct cl_catalog *c, const struct cl_table *t, uint32_t column)
{
	const struct cl_index *x;

	for (size_t at = 0; (x = cl_index_each(c, t->id, &at));)
		for (uint32_t i = 0; i < x->n_references; i++)
			if (stays_a_call(c, &x->references[i]) &&
			    cl_ids_have(x->inputs, x->n_inputs, column))
				return true;
	return false;
}

/* Replaces a computed column by its expression. A statement can contain that
 * if it calls a stored function, converts an array to that of a domain, or if
 * the expression may consist of built-in calls alone. */
static struct err *
place_computed(struct placing *p, uint32_t id, struct expr **out)
{
	const struct cl_table *t = p->rel->table;
	uint32_t *ids = NEW_N(p->arena, uint32_t, t->n_columns);
	struct placing own = {p->arena, p->rel, ids, t->n_columns, false, p->x};
	struct sql_rewrite how = {.before = place_column, .arg = &own};
	struct expr *e = NULL;

	for (uint32_t i = 0; i < t->n_columns; i++)
		ids[i] = t->columns[i].id;
	if ((p->x->plan->calls_routines || has_domain_array(t) ||
		!has_stored_calls(p->x->env->catalog, t, id)) &&
	    !cl_table_distrusts(t, CL_RESULT_INDEXES))
		TRY(sql_computed_bind(p->arena, p->x->env, t, id, &e));
	if (e)
		TRY(sql_expr_rewrite(p->arena, sql_fold(p->x, e), &how, out));
	p->missing |= !e || own.missing;
	return NULL;
}

static struct err *
place_column(struct expr *e, void *arg, struct expr **out)
{
	struct placing *p = arg;
	uint32_t id;
	const struct cl_column *c;

	*out = NULL;
	/* The tree was decoded for this plan alone. */
	if (e->node == EX_CALL)
		ex_json_renew_path(p->arena, e);
	if (e->node != EX_COLUMN)
		return NULL;
	*out = e;
	id = e->u.col < p->n_inputs ? p->inputs[e->u.col] : 0;
	c = cl_table_column_id(p->rel->table, id);
	if (c && sql_column_is_computed(p->rel->table, c))
		return place_computed(p, id, out);
	for (uint32_t i = 0; i < p->rel->n_cols; i++)
		if (p->rel->cols[i].id == id && p->rel->cols[i].pos) {
			*out = arena_dup(p->arena, e, sizeof *e);
			(*out)->u.col = p->rel->cols[i].pos - 1;
			return NULL;
		}
	p->missing = true;
	return NULL;
}

struct expr *
sql_placed_tree(struct sql_exec *x, const struct sql_rel *r, struct str tree,
    const uint32_t *inputs, uint32_t n_inputs)
{
	struct placing p = {x->arena, r, inputs, n_inputs, false, x};
	struct sql_rewrite how = {.before = place_column, .arg = &p};
	struct expr *e;

	if (ex_decode(x->arena, tree, &e) ||
	    sql_expr_rewrite(x->arena, e, &how, &e) || p.missing)
		return NULL;
	return e;
}

static struct expr *
placed(const struct sql_key *k, struct str tree)
{
	return sql_placed_tree(
	    k->x, k->rel, tree, k->index->inputs, k->index->n_inputs);
}

struct expr *
sql_index_column_tree(struct sql_exec *x, const struct sql_rel *r,
    const struct cl_index *index, uint32_t i)
{
	const struct cl_index_column *c = &index->columns[i];
	struct expr *e = c->column ? NULL
				   : sql_placed_tree(x, r, c->expr,
					 index->inputs, index->n_inputs);

	for (uint32_t k = 0; c->column && k < r->n_cols; k++)
		if (r->cols[k].id == c->column && r->cols[k].pos)
			e = ex_column(
			    x->arena, r->cols[k].pos - 1, c->type, -1);
	if (c->locale.len && index->inverted)
		return NULL;
	return e && c->locale.len ? ex_equality_key_of(x->arena, e, c->locale)
				  : e;
}

/* ---- partial indexes ---- */

/* A condition that says just what the predicate says is noted. */
static bool
is_implied(struct sql_key *k, const struct expr *want, struct sql_conj *conjs,
    uint32_t n)
{
	for (uint32_t i = 0; i < n; i++)
		if (ex_equal(conjs[i].e, want)) {
			k->implied[k->n_implied++] = &conjs[i];
			return true;
		}
	return sql_implied(k->x, want, conjs, n);
}

static bool
has_rows_wanted(struct sql_key *k, struct sql_conj *conjs, uint32_t n)
{
	struct expr *where;

	if (!k->index->where.len)
		return true;
	where = placed(k, k->index->where);
	if (!where)
		return false;
	where = k->where = sql_simplify_condition(k->x, NULL, where);
	if (where->node != EX_AND) {
		k->implied = NEW_N(k->x->arena, struct sql_conj *, 1);
		return is_implied(k, where, conjs, n);
	}
	k->implied = NEW_N(k->x->arena, struct sql_conj *, where->n_args);
	for (uint32_t i = 0; i < where->n_args; i++)
		if (!is_implied(k, where->args[i], conjs, n))
			return false;
	return true;
}

/* NULL: the index cannot answer the query, or not all of it. The caller checks
 * its libraries. */
static struct sql_key *
make_index_key(struct sql_exec *x, const struct sql_rel *r,
    const struct cl_index *index, struct sql_conj *conjs, uint32_t n)
{
	struct sql_key *k;

	if (x->env->may_use_index &&
	    !x->env->may_use_index(x->env->may_use_index_arg, index))
		return NULL;
	if (index->state != CL_INDEX_PUBLIC ||
	    !(ex_index_is_stored(index) || index->inverted))
		return NULL;
	k = key_new(x, r, index, index->n_columns);
	if (!has_rows_wanted(k, conjs, n))
		return NULL;
	for (uint32_t i = 0; i < k->n; i++) {
		const struct cl_index_column *c = &index->columns[i];

		if (c->column && !c->locale.len)
			set_column(k, &k->cols[i], c->column);
		else
			k->cols[i] = (struct sql_key_col){
			    .tree = sql_index_column_tree(x, r, index, i),
			    .type = c->locale.len && !ex_type_elem(c->type)
					? EX_TEXT
					: c->type,
			    .nullable = true};
		k->cols[i].order_locale = c->order_locale;
		k->cols[i].order.desc = c->desc;
		k->cols[i].order.nulls_first = c->nulls_first;
	}
	set_pkey(k, k->n);
	/* Entries of one value are in primary key order, which conditions may
	 * bound too. A probe finds all rows of a value. */
	if (!index->entries && !k->t->open && k->n_all <= CL_KEY_COLUMNS_MAX)
		k->n = k->n_all;
	return k;
}

static struct sql_key *
key_of_index(struct sql_exec *x, const struct sql_rel *r,
    const struct cl_index *index, struct sql_conj *conjs, uint32_t n)
{
	return index->inverted || !ex_index_check_libraries(x->arena, index)
		   ? make_index_key(x, r, index, conjs, n)
		   : NULL;
}

/* ---- indexes with an outdated order ---- */

/* Whether the index has entry rows in which the key's values can be found. */
static bool
has_plain_entries(const struct sql_key *k)
{
	bool listed = cl_ready_entry_table(k->x->env->catalog, k->index);
	uint32_t n =
	    listed ? cl_index_collated_width(k->index) : k->index->n_columns;

	if (k->empty || !(listed || cl_index_names_owners(k->index)))
		return false;
	for (uint32_t i = 0; i < n; i++)
		if (!k->cols[i].has_eq || (!listed && k->cols[i].eq[0].null))
			return false;
	return true;
}

/* The source reads the whole table if a lookup finds many entries. A join must
 * not risk that for each of its batches. */
static void
consider_outdated(
    struct sql_exec *x, const struct cl_index *index, struct sql_choice *c)
{
	struct sql_key *k =
	    c->lookup ? NULL : make_index_key(x, c->rel, index, c->conjs, c->n);

	for (uint32_t i = 0; k && i < c->n; i++)
		sql_key_note(k, &c->conjs[i]);
	if (k && has_plain_entries(k) &&
	    (!c->outdated || sql_key_rank(k) > sql_key_rank(c->outdated)))
		c->outdated = k;
}

/* ---- order ---- */

static bool
is_pinned(const struct sql_key *k, uint32_t n_pinned, const struct expr *e)
{
	const struct expr *operand = ex_order_key_operand(e, &(struct str){0});

	for (uint32_t i = 0; i < n_pinned; i++)
		if (sql_key_is(k, &k->cols[i], e) ||
		    (operand && sql_key_is(k, &k->cols[i], operand)))
			return true;
	return false;
}

/* A full scan that supplies an order counts as an index scan. */
static bool
is_order_disabled(const struct sql_key *k)
{
	unsigned rivals = SQL_METHOD_SEQSCAN | SQL_METHOD_SORT;

	return (k->x->env->disabled & (SQL_METHOD_INDEXSCAN | rivals)) ==
		   SQL_METHOD_INDEXSCAN &&
	       !k->index && !sql_key_rank(k);
}

bool
sql_key_order(const struct sql_key *k, uint32_t n_pinned,
    const struct sql_query *q, bool *reverse)
{
	uint32_t at = n_pinned;

	*reverse = false;
	if (k->t->open)
		return false; /* keys of several types */
	if (q->n_sort && (is_order_disabled(k) || sql_key_is_tid(k)))
		return false;
	for (uint32_t i = 0; i < q->n_sort && at < k->n_all; i++) {
		const struct sql_sort_key *s = &q->sort[i];
		const struct expr *e = q->outs[s->out].expr;
		const struct sql_key_col *c = &k->cols[at];
		bool back = s->desc != c->order.desc;

		if (is_pinned(k, n_pinned, e))
			continue; /* one value */
		if (!sql_key_orders_by(k, c, e) ||
		    (at > n_pinned && back != *reverse))
			return false;
		if (c->nullable && !c->not_null && !c->has_lo && !c->has_hi &&
		    s->nulls_first != (c->order.nulls_first != back))
			return false;
		*reverse = back;
		at++;
	}
	return true;
}

/* ---- choice ---- */

bool
sql_key_sorts(const struct sql_key *k, const struct sql_query *q)
{
	bool reverse;

	return q->n_sort && q->n_rels == 1 && !q->grouped && !q->windows &&
	       sql_key_order(k, sql_key_pinned(k), q, &reverse) &&
	       !(reverse && sql_key_rank(k) == UINT32_MAX);
}

/* Whether k beats `best`. The wanted order decides between equals; alone it is
 * worth reading all rows by an index only when most of them are not read. */
static bool
is_better(const struct sql_key *k, const struct sql_key *best,
    const struct sql_query *q, uint32_t n_conjs)
{
	uint32_t mine = sql_key_rank(k), other = sql_key_rank(best);

	if (mine != other || mine == UINT32_MAX)
		return mine > other;
	if (!q || (!best->index && !q->limit) || (mine == 0 && n_conjs > 0))
		return false;
	return sql_key_sorts(k, q) && !sql_key_sorts(best, q);
}

static void
consider(struct sql_key *k, struct sql_choice *c)
{
	for (uint32_t i = 0; i < c->n; i++)
		sql_key_note(k, &c->conjs[i]);
	if (c->lookup)
		sql_key_note_lookup(k, c->lookup);
	for (uint32_t i = 0; i < c->n; i++)
		if (c->conjs[i].e->node == EX_OR)
			sql_key_note_or(k, &c->conjs[i]);
	c->keys = arena_more(k->x->arena, c->keys, c->n_keys, &c->keys_cap,
	    sizeof(struct sql_key *));
	c->keys[c->n_keys++] = k;
	if (!c->best || is_better(k, c->best, c->query, c->n))
		c->best = k;
	if (c->query && sql_key_sorts(k, c->query) &&
	    (!c->sorted || c->best == k ||
		sql_key_rank(k) > sql_key_rank(c->sorted)))
		c->sorted = k;
}

static void
remove_guards(struct arena *a, struct sql_choice *c)
{
	for (uint32_t i = 0; i < c->n; i++) {
		if (!sql_is_guard(c->conjs[i].e))
			continue;
		if (!c->guarded)
			c->guarded = NEW_N(a, struct expr *, c->n);
		c->guarded[i] = c->conjs[i].e;
		c->conjs[i].e = sql_unguarded(c->conjs[i].e);
	}
}

/* A guarded condition remains a filter. The index conditions get their guards
 * back too, because a probe tests them on the rows that it finds. */
static void
restore_guards(const struct sql_choice *c, struct sql_reach *out)
{
	for (uint32_t i = 0; c->guarded && i < c->n; i++) {
		if (!c->guarded[i])
			continue;
		for (uint32_t k = 0; k < out->n_index_cond; k++)
			if (out->index_cond[k] == c->conjs[i].e)
				out->index_cond[k] = c->guarded[i];
		c->conjs[i].e = c->guarded[i];
		c->conjs[i].taken = false;
	}
}

void
sql_choose_key(struct sql_exec *x, struct sql_choice *c)
{
	struct sql_key *by_tid;
	const struct cl_index *index;
	size_t at = 0;

	remove_guards(x->arena, c);
	c->pkey = sql_key_of_table(x, c->rel);
	consider(c->pkey, c);
	by_tid = sql_tid_key(x, c->rel, c->conjs, c->n, c->lookup);
	if (by_tid) {
		c->best = by_tid;
		c->sorted = NULL;
		return;
	}
	while (
	    (c->best->index || !sql_choice_is_final(c)) &&
	    (index = cl_index_each(x->env->catalog, c->rel->table->id, &at))) {
		struct sql_key *k;

		k = key_of_index(x, c->rel, index, c->conjs, c->n);
		if (k && !index->inverted) {
			consider(k, c);
		} else if (k) {
			c->inverted =
			    arena_more(x->arena, c->inverted, c->n_inverted,
				&c->inverted_cap, sizeof(struct sql_key *));
			c->inverted[c->n_inverted++] = k;
		} else if (ex_index_order_is_outdated(index)) {
			consider_outdated(x, index, c);
		}
	}
}

struct sql_key *
sql_partial_key(const struct sql_choice *c, const struct cl_index *index,
    const struct sql_conjs *arm)
{
	struct sql_exec *x = c->pkey->x;
	struct sql_conj *all;
	struct sql_key *k;

	if (!index->where.len || index->inverted)
		return NULL;
	for (uint32_t i = 0; i < c->n_keys; i++)
		if (c->keys[i]->index == index)
			return NULL;
	all = NEW_N(x->arena, struct sql_conj, arm->n + c->n);
	memcpy(all, arm->items, arm->n * sizeof *all);
	memcpy(all + arm->n, c->conjs, c->n * sizeof *all);
	k = key_of_index(x, c->rel, index, all, arm->n + c->n);
	for (uint32_t i = 0; k && i < arm->n + c->n; i++)
		sql_key_note(k, &all[i]);
	return k;
}

struct keying {
	const struct sql_choice *choice;
	struct sql_key *key;
	struct sql_reach *out;
};

static struct err *
make_keys(void *arg)
{
	const struct keying *k = arg;

	if (sql_key_is_tid(k->key))
		return sql_tid_reach(k->key, k->out);
	if (k->choice)
		sql_key_places(k->choice->pkey, k->key->index != NULL, k->out);
	if (k->choice && k->choice->chosen && k->choice->chosen->n_parts)
		sql_plan_candidates(k->choice, k->out);
	sql_key_reach(k->key, k->out);
	return NULL;
}

/* Each combination of values gets a copy of them, however long they are. */
static struct err *
guarded(struct sql_exec *x, struct err *(*fn)(void *arg), struct keying k)
{
	return guard_run(&(struct guard){.arena = x->arena}, fn, &k);
}

static bool
constant_count(struct sql_exec *x, struct expr *e, double *out)
{
	e = sql_fold(x, e);
	if (e->node != EX_CONST || e->u.con.null)
		return false;
	*out = (double)e->u.con.u.i;
	return true;
}

/* A negative LIMIT comes from a planner step that relies on the order. */
static void
read_demand(struct sql_exec *x, struct sql_choice *c)
{
	const struct sql_query *q = c->query;
	double limit, offset = 0;

	if (!q || q->n_rels != 1 || q->grouped || q->windows)
		return;
	c->wants_order = q->n_sort > 0;
	if (!q->limit || !constant_count(x, q->limit, &limit) ||
	    (q->offset && !constant_count(x, q->offset, &offset)))
		return;
	c->omitted = offset > 0 && sql_may_skip_outputs(q) ? offset : 0;
	c->needs_order = c->wants_order && limit < 0;
	if (q->n_sort || !q->distinct)
		c->wanted = fmax(1, fabs(limit) + offset);
}

static struct err *
choose_by_cost(struct sql_exec *x, struct sql_choice *c, struct sql_reach *out)
{
	const struct sql_access_path *a;
	double entries = 0;

	if (c->query && c->query->demand && c->query->demand->among_many)
		sql_profile_open_roughly(&c->profile, x, c->rel);
	else
		sql_profile_open(&c->profile, x, c->rel);
	c->profile.fetched |= c->profile.rows <= SQL_TABLE_TINY;
	sql_choose_path(c, false);
	TRY(sql_verify_path(c));
	a = c->chosen;
	out->hints = a->hints;
	out->rows = fmax(1, a->rows);
	if (a->inverted)
		sql_plan_terms(a->inverted, out);
	for (uint32_t i = 0; i < a->n_parts; i++)
		entries += a->parts[i]->size.rows;
	if (a->key->index && !a->sorted && !a->key->size.guessed)
		entries = a->rows /
			  ceil(fmax(1, a->key->size.ranges) / SQL_RANGES_MAX);
	if (c->net.takes_hints && entries > CL_ENTRIES_MANY)
		out->hints |= CL_HINT_MANY;
	return NULL;
}

/* EXPLAIN shows the scan as if it were read to its end. */
static void
describe(struct sql_exec *x, const struct sql_choice *made,
    struct sql_node_estimate *out)
{
	struct sql_choice c = *made;
	struct sql_estimate whole;
	struct sql_access_path a;

	sql_estimate_scan(x, c.query, c.rel, c.conjs, c.n, &whole);
	*out = (struct sql_node_estimate){
	    whole.startup, whole.cost, whole.rows, sql_row_width(x, c.rel)};
	if (!c.chosen)
		return;
	a = *c.chosen;
	if (a.key->size.counted)
		out->rows =
		    fmax(1, a.key->size.rows * sql_key_passing(&c, a.key));
	c.matches = out->rows;
	c.wanted = 0;
	c.wants_order = false;
	sql_access_price(&c, &a);
	out->startup = a.startup + a.disabled;
	out->total = a.cost + a.disabled;
}

/* Whether a statement fails should not depend on statistics. So the conditions
 * that a key could have answered are tested before others that may fail. */
static void
order_conditions(struct sql_exec *x, struct sql_choice *c)
{
	enum { SAFE, OF_PREDICATE, OF_KEY, OTHER, TURNS };
	uint8_t *turn = NEW_N(x->arena, uint8_t, c->n);
	struct sql_conj *was =
	    arena_dup(x->arena, c->conjs, c->n * sizeof *was);
	uint32_t n = 0;

	for (uint32_t i = 0; i < c->n; i++) {
		turn[i] = sql_key_uses(c->best, &c->conjs[i]) ? OF_KEY : OTHER;
		for (uint32_t k = 0; k < c->best->n_implied; k++)
			if (c->best->implied[k] == &c->conjs[i])
				turn[i] = OF_PREDICATE;
		if (was[i].taken || sql_is_leakproof(was[i].e))
			turn[i] = SAFE;
	}
	for (unsigned t = SAFE; t < TURNS; t++)
		for (uint32_t i = 0; i < c->n; i++)
			if (turn[i] == t)
				c->conjs[n++] = was[i];
}

struct err *
sql_plan_access(struct sql_exec *x, const struct sql_query *q,
    const struct sql_rel *r, struct sql_conj *conjs, uint32_t n,
    struct sql_reach *out)
{
	struct sql_choice c = {.query = q, .rel = r, .conjs = conjs, .n = n};
	struct sql_key *key;

	memset(out, 0, sizeof *out);
	out->index_cond = NEW_N(x->arena, struct expr *, n + 1);
	read_demand(x, &c);
	sql_choose_key(x, &c);
	if (sql_choice_is_open(&c))
		TRY(choose_by_cost(x, &c, out));
	else if (sql_key_is_exact(c.best))
		out->rows = 1;
	if (x->plan->explain && x->plan->costs)
		describe(x, &c, &out->estimate);
	key = c.chosen ? c.chosen->key : c.best;
	TRY(guarded(x, make_keys, (struct keying){&c, key, out}));
	restore_guards(&c, out);
	if (r->security)
		sql_narrow_to_sample(conjs, n, out);
	if (out->probe)
		out->hints = 0;
	if (n > 1 && c.chosen &&
	    (key != c.best || (!key->index && c.paths->next)))
		order_conditions(x, &c);
	return NULL;
}

struct err *
sql_tell_reach(struct sql_exec *x, const struct sql_rel *r,
    const struct sql_conj *conjs, uint32_t n)
{
	struct sql_bounds what = {.table = r->table};
	struct sql_reach reach = {.key = NULL};
	struct sql_conj *own;
	struct sql_key *k;

	if (!x->src || !x->src->ops->reach ||
	    (x->src->ignores_reach && !r->table->open))
		return NULL;
	/* Conditions get marked, and these are the access's. */
	own = arena_dup(x->arena, conjs, (n + 1) * sizeof *own);
	reach.index_cond = NEW_N(x->arena, struct expr *, n + 1);
	k = sql_tid_key(x, r, own, n, NULL);
	if (!k) {
		k = sql_key_of_table(x, r);
		for (uint32_t i = 0; i < n; i++)
			sql_key_note(k, &own[i]);
	}
	TRY(guarded(x, make_keys, (struct keying){NULL, k, &reach}));
	if (!reach.empty && reach.points) {
		what.keys = reach.keys;
		what.n_keys = reach.n_keys;
	} else if (!reach.empty) {
		what.ranges = reach.ranges;
		what.n_ranges = reach.n_ranges;
	}
	return x->src->ops->reach(x->src, x->arena, &what);
}
