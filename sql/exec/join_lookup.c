#include "sql/exec/join_lookup.h"

#include <math.h>

#include "base/mutate.h"
#include "expr/array/array.h"
#include "expr/extension/pg_trgm/trigram.h"
#include "sql/exec/spill/store.h"

/* Separate lists may be read in all their combinations. */
#define COMBINATIONS_MAX 4096.0
/* A scan tests an OR of this many tuples. A longer one is only a hint. */
#define TUPLES_TESTED_MAX 8u
#define SETS_MAX          128u /* of one query to an inverted index */
#define BYTES_MAX         (CL_EXPR_MAX / 4)
/* Of the statement's memory, for each element of an array that is looked up.
 * Its entry, constant and key take about a third of that. */
#define ELEMENT_BYTES 1024u

/* A similarity test may take a third of EX_TERM_NODES_MAX. */
#define SIMILARITY_BATCH 3u

static bool
is_similarity(const struct expr *e)
{
	return e->node == EX_CALL && ex_trgm_is_test(e->u.func);
}

struct sql_sought_arm {
	struct sql_join_table *lists; /* by term */
	/* With a value for each term, and then the distance of NEAR. */
	struct sql_join_table tuples;
	struct val *row;
	uint32_t tuples_max;
	bool reached;
};

/* ---- lists of distinct values ---- */

static struct err *
list_add(struct sql_join_table *list, struct buf *b, uint32_t type,
    struct val v, size_t *bytes)
{
	struct sql_hashed_key key;

	if (!sql_value_as(type, &v))
		return NULL;
	TRY(sql_hash_values(b, &v, 1, &key));
	if (sql_join_table_find(list, &key)->last)
		return NULL;
	sql_join_table_add(list, &key, &v);
	*bytes += key.bytes.len;
	return NULL;
}

static struct expr *
list_condition(
    struct arena *a, struct expr *key, const struct sql_join_table *list)
{
	struct expr **args = NEW_N(a, struct expr *, list->n_rows + 1);
	uint32_t n = 0;

	if (!list->n_rows)
		return ex_const(a, val_bool(false));
	args[n++] = key;
	for (const struct sql_join_row *r = list->first; r; r = r->next)
		args[n++] = ex_const(a, r->vals[0]);
	return ex_op(a, EX_IN, EX_BOOL, args, n);
}

struct err *
sql_key_filter(const struct sql_node *join, const struct sql_join_spec *spec,
    const struct sql_join_table *inner, uint32_t key, double most,
    struct expr **out)
{
	struct sql_exec *x = join->x;
	struct ex_ctx ctx =
	    sql_ctx(x, join->scratch, spec->flat, spec->query->width);
	struct expr *outer = spec->outer.keys[key];
	struct sql_join_table list;
	size_t bytes = 0;
	struct buf b;

	*out = NULL;
	if (most < 1 || (spec->n_keys == 1 && (double)inner->n_keys > most))
		return NULL;
	sql_join_table_init(&list, arena_new(x->arena, "key filter"), 1);
	buf_init(&b, list.arena);
	for (const struct sql_join_row *r = inner->first; r; r = r->next) {
		struct err *e;
		struct val v;

		TRY(sql_tick(x));
		arena_reset(join->scratch);
		sql_side_load(&spec->inner, r->vals, spec->flat);
		e = ex_eval(&ctx, spec->inner.keys[key], &v);
		if (!e)
			TRY(list_add(&list, &b, outer->type, v, &bytes));
		if (e || (double)list.n_rows > most || bytes > BYTES_MAX) {
			arena_free(list.arena);
			return e && !sql_is_data_error(e) ? e : NULL;
		}
	}
	*out = sql_fold_condition(x, list_condition(x->arena, outer, &list));
	return NULL;
}

/* ---- collecting a batch ---- */

static bool
has_tuples(const struct sql_join_arm *arm)
{
	return arm->form == SQL_FORM_COMPOSITE || arm->form == SQL_FORM_TUPLES;
}

void
sql_sought_init(struct sql_sought *s, struct sql_exec *x, struct arena *a,
    const struct sql_join_spec *spec)
{
	*s = (struct sql_sought){.x = x, .spec = spec, .arena = a};
	s->arms = NEW_N(a, struct sql_sought_arm, spec->arms.n);
	buf_init(&s->key, a);
	for (uint32_t i = 0; i < spec->arms.n; i++) {
		const struct sql_join_arm *arm = &spec->arms.items[i];
		struct sql_sought_arm *to = &s->arms[i];

		to->lists = NEW_N(a, struct sql_join_table, arm->n_terms);
		to->row = NEW_N(a, struct val, arm->n_terms + 1);
		to->row[arm->n_terms] = val_null(EX_FLOAT8);
		to->tuples_max = SQL_LOOKUP_BATCH;
		if (has_tuples(arm))
			sql_join_table_init(&to->tuples, a,
			    arm->n_terms + (sql_near_term(arm) != NULL));
		for (uint32_t k = 0; k < arm->n_terms; k++) {
			const struct sql_join_term *t = &arm->terms[k];

			sql_join_table_init(&to->lists[k], a, 1);
			to->row[k] = val_null(EX_BOOL);
			if (t->sought && t->kind > SQL_TERM_ABOVE)
				to->tuples_max = is_similarity(t->cond)
						     ? SIMILARITY_BATCH
						 : t->kind == SQL_TERM_SEARCH
						     ? SQL_SEARCH_BATCH
						     : SETS_MAX;
		}
	}
}

static size_t
elements_max(const struct sql_exec *x)
{
	size_t memory =
	    x->env->memory_max ? x->env->memory_max : SQL_MEMORY_DEFAULT;

	return memory / ELEMENT_BYTES > SQL_POINTS_MAX / 2 &&
		       !mutate("long_array_is_no_lookup")
		   ? memory / ELEMENT_BYTES
		   : SQL_POINTS_MAX / 2;
}

static struct err *
add_to_list(struct sql_sought *s, const struct sql_join_term *t, struct val v,
    struct sql_join_table *list)
{
	uint32_t type = t->written[SQL_INNER]->type;
	struct ex_array array;

	if (t->kind == SQL_TERM_EQUAL)
		return list_add(list, &s->key, type, v, &s->bytes);
	array = ex_array_open(v);
	s->everything |= array.n > elements_max(s->x);
	while (!s->everything && ex_array_next(&array, &v))
		TRY(list_add(list, &s->key, type, v, &s->bytes));
	return NULL;
}

static void
add_tuple(struct sql_sought *s, struct sql_sought_arm *to)
{
	struct sql_hashed_key key;

	s->key.len = 0;
	sql_row_pack(&s->key, to->row, to->tuples.width);
	key.bytes = buf_view(&s->key);
	key.hash = sql_hash_bytes(key.bytes);
	if (sql_join_table_find(&to->tuples, &key)->last)
		return;
	sql_join_table_add(&to->tuples, &key, to->row);
	s->bytes += key.bytes.len;
	s->full |= to->tuples.n_rows >= to->tuples_max;
}

static struct err *
add_to_arm(struct sql_sought *s, const struct ex_ctx *ctx, uint32_t at)
{
	const struct sql_join_arm *arm = &s->spec->arms.items[at];
	const struct sql_conjs *guard = &arm->own[SQL_OUTER];
	struct sql_sought_arm *to = &s->arms[at];
	bool possible = true, restricts = arm->own[SQL_INNER].n > 0;

	for (uint32_t i = 0; possible && i < guard->n; i++)
		TRY(ex_test(ctx, guard->items[i].e, &possible));
	for (uint32_t i = 0; possible && i < arm->n_terms; i++) {
		if (!arm->terms[i].sought)
			continue;
		TRY(ex_eval(
		    ctx, arm->terms[i].written[SQL_OUTER], &to->row[i]));
		possible = !to->row[i].null;
		if (possible && arm->terms[i].kind == SQL_TERM_NEAR &&
		    arm->terms[i].near.distance) {
			TRY(ex_eval(ctx, arm->terms[i].near.distance,
			    &to->row[arm->n_terms]));
			possible = !to->row[arm->n_terms].null;
		}
		restricts = true;
	}
	if (!possible)
		return NULL;
	to->reached = true;
	s->everything |= !restricts;
	if (has_tuples(arm))
		add_tuple(s, to);
	for (uint32_t i = 0; i < arm->n_terms; i++)
		if (arm->terms[i].sought && arm->terms[i].listed)
			TRY(add_to_list(
			    s, &arm->terms[i], to->row[i], &to->lists[i]));
	return NULL;
}

static double
combinations(const struct sql_join_arm *arm, const struct sql_sought_arm *of)
{
	double n = 1;

	for (uint32_t i = 0; i < arm->n_terms; i++)
		n *= arm->terms[i].sought ? (double)of->lists[i].n_rows : 1;
	return n;
}

static uint32_t
count_values(const struct sql_join_arm *arm, const struct sql_sought_arm *of)
{
	size_t n = of->tuples.n_rows ? of->tuples.n_rows : of->reached;

	for (uint32_t i = 0; i < arm->n_terms; i++)
		n = of->lists[i].n_rows > n ? of->lists[i].n_rows : n;
	return (uint32_t)n;
}

struct err *
sql_sought_add(struct sql_sought *s)
{
	const struct sql_join_spec *spec = s->spec;
	struct ex_ctx ctx =
	    sql_ctx(s->x, s->arena, spec->flat, spec->query->width);
	uint32_t all = 0, before = s->n_values;

	for (uint32_t i = 0; i < spec->arms.n; i++) {
		const struct sql_join_arm *arm = &spec->arms.items[i];
		struct err *e = add_to_arm(s, &ctx, i);
		uint32_t n = count_values(arm, &s->arms[i]);

		/* The join condition may never evaluate the failing term. */
		if (e && !(spec->by_terms && sql_is_data_error(e)))
			return e;
		s->everything |= e != NULL;
		s->full |= arm->form == SQL_FORM_PRODUCT &&
			   combinations(arm, &s->arms[i]) >= COMBINATIONS_MAX;
		s->n_values = n > s->n_values ? n : s->n_values;
		all += n;
	}
	/* The next row is expected to add as many values as this one. */
	s->full |= s->everything || s->bytes > BYTES_MAX ||
		   all + (s->n_values - before) > SQL_LOOKUP_BATCH;
	return NULL;
}

/* ---- the condition ---- */

static bool
uses_tuples(const struct sql_join_arm *arm, const struct sql_sought_arm *of)
{
	if (arm->form != SQL_FORM_COMPOSITE)
		return arm->form == SQL_FORM_TUPLES;
	return combinations(arm, of) >
	       fmin(SQL_RANGES_MAX, 2.0 * count_values(arm, of));
}

/* Returns the arm for one tuple, or with its lists if `tuple` is NULL. */
static struct expr *
conjunction(struct sql_exec *run, const struct sql_join_arm *arm,
    const struct sql_sought_arm *of, const struct val *tuple)
{
	const struct sql_conjs *own = &arm->own[SQL_INNER];
	struct arena *a = run->arena;
	struct sql_operands all = {
	    .items = NEW_N(a, struct expr *, own->n + arm->n_terms)};

	for (uint32_t i = 0; i < own->n; i++)
		all.items[all.n++] = own->items[i].e;
	for (uint32_t i = 0; i < arm->n_terms; i++) {
		const struct sql_join_term *t = &arm->terms[i];
		struct expr *e;

		if (!t->sought)
			continue;
		if (!tuple)
			e = list_condition(
			    a, t->written[SQL_INNER], &of->lists[i]);
		else if (t->kind == SQL_TERM_NEAR)
			e = sql_near_term_for(a, t, ex_const(a, tuple[i]),
			    t->near.distance ? ex_const(a, tuple[arm->n_terms])
					     : NULL);
		else
			e = sql_term_for(a, t, ex_const(a, tuple[i]));
		/* Folding turns an array into a list, sorts a list, and lets a
		 * spatial test keep its prepared argument. */
		all.items[all.n++] = e->n_args > 2 || is_similarity(e) ||
					     t->kind == SQL_TERM_NEAR
					 ? sql_fold_condition(run, e)
					 : e;
	}
	return sql_operands_expr(a, &all, EX_AND);
}

/* Returns a filter for a scan that has no use for the hint, or NULL. */
static struct expr *
longest_list(const struct sql_sought *s, struct sql_exec *run)
{
	const struct sql_join_arm *arm = s->spec->arms.items;
	const struct sql_join_table *lists = s->arms->lists;
	uint32_t at = 0;

	for (uint32_t i = 1; i < arm->n_terms; i++)
		at = lists[i].n_rows > lists[at].n_rows ? i : at;
	if (s->spec->arms.n > 1 || !lists[at].n_rows)
		return NULL;
	return sql_fold_condition(
	    run, list_condition(run->arena, arm->terms[at].written[SQL_INNER],
		     &lists[at]));
}

/* Returns the widest bound of each inequality among the tuples, or NULL. */
static struct expr *
widest_bounds(struct arena *a, const struct sql_join_arm *arm,
    const struct sql_sought_arm *of)
{
	struct expr *all = NULL;

	for (uint32_t i = 0; i < arm->n_terms; i++) {
		const struct sql_join_term *t = &arm->terms[i];
		const struct sql_join_row *r = of->tuples.first;
		struct val widest = r->vals[i];

		/* Adding a time zone does not always keep the order. */
		if (!t->sought ||
		    (t->kind != SQL_TERM_BELOW && t->kind != SQL_TERM_ABOVE) ||
		    (widest.type == EX_TIMESTAMP &&
			t->compared[SQL_OUTER]->type != EX_TIMESTAMP))
			continue;
		for (; r; r = r->next)
			if ((ex_type(widest.type)->cmp(r->vals[i], widest) >
				0) == (t->kind == SQL_TERM_BELOW))
				widest = r->vals[i];
		all = sql_both(a, all, sql_term_for(a, t, ex_const(a, widest)));
	}
	return all;
}

struct expr *
sql_sought_condition(const struct sql_sought *s, struct sql_exec *run)
{
	struct sql_operands any = {0};
	size_t tuples = 0;
	struct expr *e;

	ASSERT(s->n_values && !s->everything);
	for (uint32_t i = 0; i < s->spec->arms.n; i++) {
		const struct sql_join_arm *arm = &s->spec->arms.items[i];
		const struct sql_sought_arm *of = &s->arms[i];
		const struct sql_join_row *r = of->tuples.first;

		if (of->reached && !uses_tuples(arm, of)) {
			sql_operands_add(
			    run->arena, &any, conjunction(run, arm, of, NULL));
			continue;
		}
		if (s->spec->scans && of->tuples.n_rows > TUPLES_TESTED_MAX &&
		    (e = widest_bounds(run->arena, arm, of))) {
			sql_operands_add(run->arena, &any, e);
			continue;
		}
		for (; r; r = r->next, tuples++)
			sql_operands_add(run->arena, &any,
			    conjunction(run, arm, of, r->vals));
	}
	e = sql_operands_expr(run->arena, &any, EX_OR);
	if (tuples <= TUPLES_TESTED_MAX)
		return e;
	e->position = SQL_HINT_POSITION;
	return sql_both(run->arena, e, longest_list(s, run));
}
