#include "sql/plan/join_terms.h"

#include "base/mutate.h"
#include "expr/extension/pg_trgm/trigram.h"
#include "expr/index.h"
#include "expr/inverted/opclass.h"
#include "expr/scalar/integer.h"
#include "sql/plan/fallible.h"
#include "sql/plan/goal.h"
#include "sql/plan/index_tree.h"
#include "sql/plan/path.h"
#include "sql/plan/plan_int.h"
#include "sql/rewrite/leakproof.h"
#include "sql/routine/effects.h"

/* ---- terms ---- */

/* Whether values of the two types have one order and one hash key. */
static bool
are_alike(uint32_t x, uint32_t y)
{
	if (x != y)
		return ex_is_integer(x) && ex_is_integer(y);
	return x && sql_can_sort(x) && !ex_type_is_record(x);
}

/* An operator on two different types converts the one of lower rank. */
static int
rank_of(uint32_t type)
{
	if (type == EX_DATE || type == EX_FLOAT4 || type == EX_NAME)
		return 1;
	if (type == EX_TIMESTAMP || type == EX_FLOAT8 || type == EX_TEXT)
		return 2;
	return type == EX_TIMESTAMPTZ ? 3 : 0;
}

static bool
find_common_type(struct sql_exec *x, struct sql_join_term *t)
{
	struct expr **sides = t->compared;
	int low = rank_of(sides[1]->type) < rank_of(sides[0]->type);

	if (are_alike(sides[0]->type, sides[1]->type))
		return true;
	return rank_of(sides[low]->type) &&
	       !ex_coerce(x->arena, x->env->ex, sides[low], sides[!low]->type,
		   -1, EX_IMPLICIT, &sides[low]);
}

static bool
read_comparison(struct sql_exec *x, const char *op, struct sql_join_term *t)
{
	t->kind = op[0] == '='                            ? SQL_TERM_EQUAL
		  : (op[0] == '<') == (t->outer_arg == 1) ? SQL_TERM_BELOW
							  : SQL_TERM_ABOVE;
	t->listed = t->kind == SQL_TERM_EQUAL &&
		    are_alike(t->written[0]->type, t->written[1]->type);
	return find_common_type(x, t);
}

/* Reads value = ANY (array). */
static bool
read_membership(struct sql_join_term *t)
{
	struct expr *const *args = t->cond->args;

	if (!sql_is_hashable(args[2]) || args[2]->args[0]->node != EX_BOUND ||
	    args[2]->args[1]->node != EX_BOUND)
		return false;
	t->kind = SQL_TERM_ELEMENTS;
	t->listed = t->outer_arg == 1;
	t->role[t->listed ? SQL_OUTER : SQL_INNER] = SQL_ROLE_SET;
	return are_alike(args[0]->type, ex_type_elem(args[1]->type));
}

static bool
has_spans(uint32_t type)
{
	enum cl_tag tag = ex_type(type)->tag;

	return tag == CL_TAG_RANGE || tag == CL_TAG_MULTIRANGE;
}

/* Reads &&, @> and <@. */
static void
read_set_operator(struct arena *a, const char *op, struct sql_join_term *t)
{
	uint32_t left = t->cond->args[0]->type, right = t->cond->args[1]->type;
	int container = (op[0] == '@') == (t->outer_arg == 1);
	uint32_t type = t->written[container]->type, elem = ex_type_elem(type);

	t->role[container] = op[0] == '&' ? SQL_ROLE_SET : SQL_ROLE_CONTAINER;
	t->role[!container] = op[0] == '&' ? SQL_ROLE_SET : SQL_ROLE_CONTAINED;
	t->kind = SQL_TERM_SEARCH;
	if (left == right && ex_type(left)->tag == CL_TAG_ARRAY &&
	    are_alike(elem, elem))
		t->kind = SQL_TERM_ELEMENTS;
	if (!has_spans(type))
		return;
	if (ex_type(type)->tag == CL_TAG_MULTIRANGE)
		type = ex_multirange_range(type);
	elem = ex_range_subtype(a, type);
	if (!are_alike(elem, elem))
		return;
	t->kind = SQL_TERM_SPANS;
	if (t->written[!container]->type == elem ||
	    !has_spans(t->written[!container]->type))
		t->role[!container] = SQL_ROLE_VALUE;
}

/* Whether evaluating e more often than written, and ignoring its errors, could
 * be noticed. */
static bool
has_effects(const struct expr *e, void *arg)
{
	(void)arg;
	return e->node == EX_CALL && (e->u.func->stored || sql_sub_of(e) ||
					 e->u.func->volatility == EX_VOLATILE);
}

static bool
find_sides(const struct sql_query *q, const struct expr *e, uint64_t inner,
    struct sql_join_term *t)
{
	uint64_t rels[2] = {
	    sql_rels_of(q, e->args[0]), sql_rels_of(q, e->args[1])};
	uint32_t at = (rels[0] & inner) != 0;

	t->outer_arg = at;
	t->written[SQL_OUTER] = t->compared[SQL_OUTER] = e->args[at];
	t->written[SQL_INNER] = t->compared[SQL_INNER] = e->args[!at];
	return rels[0] && rels[1] && !(rels[at] & inner) &&
	       !(rels[!at] & ~inner);
}

/* Options that follow the distance may read neither side. */
static bool
read_nearness(
    const struct sql_query *q, uint64_t inner, struct sql_join_term *t)
{
	const struct expr *call = t->near.call;
	uint64_t rels = t->near.distance ? sql_rels_of(q, t->near.distance) : 0;

	for (uint32_t i = 2; i < call->n_args; i++)
		if (call->args[i] != t->near.distance &&
		    sql_rels_of(q, call->args[i]))
			return false;
	t->kind = SQL_TERM_NEAR;
	t->widened = rels & inner ? SQL_INNER : SQL_OUTER;
	return !((rels & inner) && (rels & ~inner)) &&
	       find_sides(q, call, inner, t) &&
	       !sql_expr_any(t->cond, has_effects, NULL);
}

bool
sql_join_term(struct sql_exec *x, const struct sql_query *q, struct expr *e,
    uint64_t inner, struct sql_join_term *out)
{
	const char *op = e->node == EX_CALL ? sql_op_name(e->u.func) : NULL;

	*out = (struct sql_join_term){.cond = e};
	if (ex_nearness_of(e, &out->near))
		return read_nearness(q, inner, out);
	if ((e->node != EX_ANY_OF && (!op || !e->u.func->strict)) ||
	    !find_sides(q, e, inner, out) || sql_expr_any(e, has_effects, NULL))
		return false;
	if (!op)
		return read_membership(out);
	if (sql_is_one_of(op, "= < <= > >="))
		return read_comparison(x, op, out);
	if (sql_is_one_of(op, "&& @> <@")) {
		read_set_operator(x->arena, op, out);
		return true;
	}
	out->kind = SQL_TERM_SEARCH;
	return sql_is_one_of(op, "? ?| ?& @@ ~=") ||
	       (e->args[0]->type == EX_INET &&
		   sql_is_one_of(op, "<< <<= >> >>="));
}

/* Where the clock skips, two local times can be the same instant. So they are
 * told apart as instants. A cursor's reader may change the zone: as for any
 * value that selects keys, the zone of the fetch that needs it counts. */
struct expr *
sql_distinct_side(struct sql_exec *x, const struct sql_query *q, struct expr *e,
    uint64_t inner)
{
	struct sql_join_term t;

	if (sql_is_hashable(e) || !sql_join_term(x, q, e, inner, &t) ||
	    t.kind != SQL_TERM_EQUAL || mutate("two_types_are_no_key"))
		return NULL;
	if (!rank_of(t.written[SQL_INNER]->type))
		return NULL;
	if (t.written[SQL_OUTER]->type != EX_TIMESTAMPTZ)
		return t.written[SQL_INNER];
	return !(x->plan->effects & SQL_SETS_CONFIG) &&
		       !mutate("local_times_lead_no_join")
		   ? t.compared[SQL_INNER]
		   : NULL;
}

static struct expr *
with_arg(struct arena *a, const struct expr *call, uint32_t i, struct expr *arg)
{
	struct expr *e = arena_dup(a, call, sizeof *e);

	e->args = arena_dup(a, e->args, e->n_args * sizeof *e->args);
	e->args[i] = arg;
	return e;
}

struct expr *
sql_near_term_for(struct arena *a, const struct sql_join_term *t,
    struct expr *value, struct expr *distance)
{
	struct expr *call = with_arg(a, t->near.call, t->outer_arg, value);
	uint32_t at = t->cond->args[0] != t->near.call;

	if (t->cond != t->near.call) {
		call = with_arg(a, t->cond, at, call);
		call->args[!at] = distance;
	} else if (distance) {
		call->args[2] = distance;
	}
	return call;
}

struct expr *
sql_sample_term(struct sql_exec *x, const struct sql_join_term *t)
{
	struct expr *value = sql_sample(x, t->written[SQL_OUTER]->type, 0);

	if (t->kind != SQL_TERM_NEAR)
		return sql_term_for(x->arena, t, value);
	return sql_near_term_for(x->arena, t, value,
	    t->near.distance ? sql_sample(x, EX_FLOAT8, 0) : NULL);
}

struct expr *
sql_term_for(struct arena *a, const struct sql_join_term *t, struct expr *value)
{
	ASSERT(t->kind != SQL_TERM_NEAR);
	return with_arg(a, t->cond, t->outer_arg, value);
}

const struct sql_join_term *
sql_near_term(const struct sql_join_arm *arm)
{
	for (uint32_t i = 0; i < arm->n_terms; i++)
		if (arm->terms[i].kind == SQL_TERM_NEAR)
			return &arm->terms[i];
	return NULL;
}

/* ---- indexes ---- */

static bool
has_rows_of(struct sql_exec *x, const struct sql_path *table,
    const struct cl_index *index)
{
	const struct expr *where;

	if (index->state != CL_INDEX_PUBLIC ||
	    (x->env->may_use_index &&
		!x->env->may_use_index(x->env->may_use_index_arg, index)))
		return false;
	if (!index->where.len)
		return true;
	where = sql_placed_tree(
	    x, table->rel, index->where, index->inputs, index->n_inputs);
	return where &&
	       sql_implied(x, where, table->filter.items, table->filter.n);
}

bool
sql_index_serves(struct sql_exec *x, const struct sql_path *table,
    const struct cl_index *index, const struct expr *e)
{
	uint32_t id = sql_column_id(table->rel, e);

	if (!index->inverted && !ex_index_is_stored(index))
		return false;
	for (uint32_t i = 0; i < index->n_columns; i++) {
		const struct cl_index_column *c = &index->columns[i];
		const struct expr *tree = NULL;

		if ((c->locale.len || (!c->column && c->type == e->type)) &&
		    e->node != EX_COLUMN)
			tree = sql_index_column_tree(x, table->rel, index, i);
		if (tree ? ex_equal(tree, e)
			 : id && c->column == id && !c->locale.len)
			return has_rows_of(x, table, index);
	}
	return false;
}

bool
sql_is_indexed(
    struct sql_exec *x, const struct sql_path *path, const struct expr *e)
{
	const struct sql_rel *r = path->rel;
	const struct cl_index *index;
	size_t at = 0;

	if (!r || r->kind != SQL_REL_TABLE || r->table->open ||
	    sql_column_id(r, e))
		return false;
	while ((index = cl_index_each(x->env->catalog, r->table->id, &at)))
		if (sql_index_serves(x, path, index, e))
			return true;
	return false;
}

/* ---- arms ---- */

struct reading {
	struct sql_exec *x;
	const struct sql_query *q;
	uint64_t inner;
	const struct sql_path *path; /* of these relations */
};

static void
add_term(struct arena *a, struct sql_join_arm *arm, struct sql_join_term t)
{
	arm->terms =
	    arena_more(a, arm->terms, arm->n_terms, &arm->cap, sizeof t);
	arm->terms[arm->n_terms++] = t;
}

/* Reads a pattern or similarity test as a term, if an index of the inner table
 * has an extension's operator class for it. */
static bool
read_class_term(
    const struct reading *r, struct expr *e, struct sql_join_term *t)
{
	const struct sql_rel *rel = r->path->rel;
	const struct cl_index *index;
	const char *op;
	size_t at = 0;

	if (e->node != EX_CALL || !rel || rel->kind != SQL_REL_TABLE)
		return false;
	*t = (struct sql_join_term){.cond = e};
	op = sql_op_name(e->u.func);
	if ((!ex_trgm_is_test(e->u.func) &&
		!(op && sql_is_one_of(op, "~~ ~~* ~ ~* @"))) ||
	    !find_sides(r->q, e, r->inner, t) ||
	    (!t->outer_arg && !ex_trgm_is_test(e->u.func)) ||
	    sql_expr_any(e, has_effects, NULL) || !sql_may_test_twice(r->x, e))
		return false;
	t->kind = SQL_TERM_SEARCH;
	while ((index = cl_index_each(r->x->env->catalog, rel->table->id, &at)))
		if (ex_index_has_opclass(index) &&
		    sql_index_serves(
			r->x, r->path, index, t->written[SQL_INNER]))
			return true;
	return false;
}

/* Adds a conjunct to the arm. Returns false if the arm has no use for it. */
static bool
add_conjunct(const struct reading *r, struct sql_join_arm *arm, struct expr *e)
{
	uint64_t rels = sql_rels_of(r->q, e);
	struct sql_join_term t;

	if (sql_join_term(r->x, r->q, e, r->inner, &t) ||
	    read_class_term(r, e, &t)) {
		if (t.kind == SQL_TERM_NEAR && sql_near_term(arm))
			return false;
		t.sought =
		    t.widened == SQL_OUTER &&
		    (sql_may_test_early(r->q, t.written[SQL_INNER]) ||
			sql_is_indexed(r->x, r->path, t.written[SQL_INNER]));
		add_term(r->x->arena, arm, t);
		return true;
	}
	if (((rels & r->inner) && (rels & ~r->inner)) ||
	    !sql_may_test_early(r->q, e))
		return false;
	sql_conjs_add(r->x, &arm->own[(rels & r->inner) != 0],
	    (struct sql_conj){.e = e, .rels = rels});
	return true;
}

/* Returns a IS NOT DISTINCT FROM b as an OR, or else e. */
static struct expr *
expand_not_distinct(struct arena *a, struct expr *e)
{
	uint32_t left = e->args[0]->type, right = e->args[1]->type;
	struct expr **args = NEW_N(a, struct expr *, 4);
	const struct ex_func *f;

	if (!are_alike(left, right) ||
	    ex_find_op(a, STR("="), left, right, &f) || f->args[0] != left ||
	    f->args[1] != right)
		return e;
	args[0] = ex_call(a, f, e->args, 2);
	args[2] = ex_op(a, EX_IS_NULL, EX_BOOL, &e->args[0], 1);
	args[3] = ex_op(a, EX_IS_NULL, EX_BOOL, &e->args[1], 1);
	args[1] = ex_op(a, EX_AND, EX_BOOL, &args[2], 2);
	return ex_op(a, EX_OR, EX_BOOL, args, 2);
}

/* Returns a IN (b, c) as an OR, or else e. */
static struct expr *
expand_in(struct arena *a, struct expr *e)
{
	uint32_t type = e->args[0]->type, n = e->n_args - 1;
	const struct ex_func *f;
	struct expr **arms;

	if (ex_find_op(a, STR("="), type, type, &f) || f->args[0] != type ||
	    f->args[1] != type)
		return e;
	arms = NEW_N(a, struct expr *, n);
	for (uint32_t i = 0; i < n; i++) {
		struct expr *pair[2] = {e->args[0], e->args[i + 1]};

		arms[i] = ex_call(a, f, arena_dup(a, pair, sizeof pair), 2);
	}
	return ex_op(a, EX_OR, EX_BOOL, arms, n);
}

/* Makes an arm of each disjunct of e, if e is a disjunction and each disjunct
 * restricts the pairs of rows. */
static bool
read_disjunction(const struct reading *r, struct expr *e,
    const struct sql_join_arm *common, struct sql_join_arms *out)
{
	struct arena *a = r->x->arena;
	struct sql_join_arm *arms;
	struct sql_operands all;
	bool has_term = false;

	e = e->node == EX_NOT_DISTINCT ? expand_not_distinct(a, e)
	    : e->node == EX_IN         ? expand_in(a, e)
				       : e;
	all = sql_operands_of(a, e, EX_OR);
	if (e->node != EX_OR ||
	    (all.n > 16 && mutate("many_arms_are_no_lookup")))
		return false;
	arms = NEW_N(a, struct sql_join_arm, all.n);
	for (uint32_t i = 0; i < all.n; i++) {
		struct sql_operands conjuncts =
		    sql_operands_of(a, all.items[i], EX_AND);
		bool restricts = false;

		for (uint32_t k = 0; k < common->n_terms; k++)
			add_term(a, &arms[i], common->terms[k]);
		for (uint32_t k = 0; k < conjuncts.n; k++)
			restricts |=
			    add_conjunct(r, &arms[i], conjuncts.items[k]);
		if (!restricts)
			return false;
		has_term |= arms[i].n_terms > common->n_terms;
	}
	if (has_term)
		*out = (struct sql_join_arms){arms, all.n};
	return has_term;
}

/* ---- the form of a lookup ---- */

static uint32_t
terms_on(const struct sql_rel *r, const struct sql_join_arm *arm, uint32_t id)
{
	for (uint32_t i = 0; id && i < arm->n_terms; i++)
		if (arm->terms[i].sought &&
		    sql_column_id(r, arm->terms[i].written[SQL_INNER]) == id)
			return 1;
	return 0;
}

/* Returns the largest number of terms that one key of the table covers. */
static uint32_t
terms_covered(
    struct sql_exec *x, const struct sql_rel *r, const struct sql_join_arm *arm)
{
	const struct cl_index *index;
	uint32_t most = 0;
	size_t at = 0;

	for (uint32_t i = 0; i < r->table->n_pkey; i++)
		most += terms_on(r, arm, r->table->pkey[i]);
	while ((index = cl_index_each(x->env->catalog, r->table->id, &at))) {
		uint32_t n = 0;

		for (uint32_t i = 0; i < index->n_columns; i++)
			n += terms_on(r, arm, index->columns[i].column);
		most = n > most ? n : most;
	}
	return most;
}

static void
choose_form(const struct reading *r, struct sql_join_arm *arm)
{
	const struct sql_rel *table = sql_only_table(r->q, r->inner);
	uint32_t lists = 0, others = 0;

	table = table && !table->table->open ? table : NULL;
	for (uint32_t i = 0; i < arm->n_terms; i++)
		lists += arm->terms[i].sought && arm->terms[i].listed;
	for (uint32_t i = 0; i < arm->n_terms; i++) {
		struct sql_join_arm alone = {
		    .terms = &arm->terms[i], .n_terms = 1};

		if (alone.terms->listed)
			continue;
		/* A list can filter a scan, but a tuple needs an index. */
		if (lists && (!table || !terms_covered(r->x, table, &alone)) &&
		    !sql_is_indexed(
			r->x, r->path, alone.terms->written[SQL_INNER]))
			alone.terms->sought = false;
		others += alone.terms->sought;
	}
	if (others)
		arm->form = SQL_FORM_TUPLES;
	else if (lists > 1 && !table)
		arm->form = SQL_FORM_PRODUCT;
	else if (lists > 1 && terms_covered(r->x, table, arm) > 1)
		arm->form = SQL_FORM_COMPOSITE;
}

/* A lookup computes the key below the joins of the inner side, which may remove
 * the rows that it fails for. An indexed expression fails for no row. */
static bool
may_seek_key(const struct reading *r, const struct expr *key)
{
	const struct sql_rel *table;

	if (sql_is_mixed(r->q, key) || sql_reads_guarded_output(r->q, key))
		return false;
	if (!(r->inner & (r->inner - 1)) || sql_may_test_early(r->q, key) ||
	    sql_is_leakproof(key))
		return true;
	table = sql_only_table(r->q, sql_rels_of(r->q, key));
	return table && sql_may_be_keyed(r->x, r->q, table, key);
}

struct sql_join_arms
sql_join_arms(struct sql_exec *x, const struct sql_query *q,
    const struct sql_conjs *on, const struct sql_path *inner, bool keys_only)
{
	const struct reading r = {x, q, inner->rels, inner};
	struct sql_join_arm *common = NEW(x->arena, struct sql_join_arm);
	struct sql_join_arms arms;

	for (uint32_t i = 0; i < on->n; i++) {
		struct expr *e = on->items[i].e;
		struct sql_join_term t = {.cond = e};

		if (sql_is_hashable(e) && find_sides(q, e, r.inner, &t)) {
			t.listed = true;
			t.sought = may_seek_key(&r, t.written[SQL_INNER]);
			add_term(x->arena, common, t);
		} else if (!keys_only) {
			add_conjunct(&r, common, e);
		}
	}
	arms = (struct sql_join_arms){common, common->n_terms > 0};
	for (uint32_t i = 0; !keys_only && i < on->n; i++)
		if (read_disjunction(&r, on->items[i].e, common, &arms))
			break;
	for (uint32_t i = 0; i < arms.n; i++)
		choose_form(&r, &arms.items[i]);
	return arms;
}

bool
sql_arms_need_index(const struct sql_join_arms *arms)
{
	for (uint32_t i = 0; i < arms->n; i++)
		for (uint32_t k = 0; k < arms->items[i].n_terms; k++)
			if (arms->items[i].terms[k].kind == SQL_TERM_SEARCH)
				return true;
	return false;
}

struct expr *
sql_arms_sample(struct sql_exec *x, const struct sql_join_arms *arms)
{
	struct sql_operands any = {0};
	struct arena *a = x->arena;

	for (uint32_t i = 0; i < arms->n; i++) {
		const struct sql_join_arm *arm = &arms->items[i];
		struct expr *all = sql_conjs_expr(x, &arm->own[SQL_INNER]);

		for (uint32_t k = 0; k < arm->n_terms; k++) {
			const struct sql_join_term *t = &arm->terms[k];

			if (!t->sought)
				continue;
			all = sql_both(a, all,
			    t->listed
				? sql_sample_condition(x, t->written[SQL_INNER])
				: sql_sample_term(x, t));
		}
		if (all)
			sql_operands_add(a, &any, all);
		else if (!arm->own[SQL_OUTER].n)
			return NULL;
	}
	return sql_operands_expr(a, &any, EX_OR);
}
