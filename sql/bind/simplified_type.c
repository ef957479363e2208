#include "sql/bind/simplified_type.h"

#include "expr/array/syntax.h"
#include "sql/bind/select.h"

/* expr.simplified is the modifier plus this, so that 0 means "not recorded". */
#define BIAS 2
/* Nested subqueries can repeat a column exponentially often. */
#define VISITS_MAX 100000

/* The row that the columns of an expression refer to. */
enum stage { BASE_ROW, GROUP_ROW, WINDOW_ROW };

struct place {
	struct sql_bind *b;
	const struct sql_query *query; /* NULL: unknown */
	enum stage stage;
	uint32_t *visits;
	bool is_top; /* its plan node is the first of the plan */
};

static int32_t typmod_of(struct place p, struct expr *e);

void
sql_set_simplified_typmod(struct expr *e, int32_t typmod)
{
	e->simplified = (uint32_t)typmod + BIAS;
}

static bool
is_constant(const struct expr *e)
{
	return !sql_expr_has(e, EX_COLUMN) && !sql_expr_has(e, EX_PARAM) &&
	       !sql_expr_mutable(e);
}

/* Returns NULL unless the value of e is known in advance. */
static const struct val *
value_of(struct sql_bind *b, struct expr *e)
{
	if (sql_expr_has(e, EX_PARAM) || sql_expr_mutable(e))
		return NULL;
	e = ex_fold(&(struct ex_ctx){.arena = b->arena, .env = b->env->ex}, e);
	return e->node == EX_CONST ? &e->u.con : NULL;
}

static int32_t
common_typmod(struct place p, struct expr **es, uint32_t n)
{
	int32_t typmod = n ? typmod_of(p, es[0]) : -1;

	for (uint32_t i = 1; typmod >= 0 && i < n; i++)
		if (typmod_of(p, es[i]) != typmod)
			return -1;
	return typmod;
}

static int32_t
of_case(struct place p, const struct expr *e)
{
	struct expr **live = NEW_N(p.b->arena, struct expr *, e->n_args);
	uint32_t n = 0;

	for (uint32_t i = 0; i + 1 < e->n_args; i += 2) {
		const struct val *v = value_of(p.b, e->args[i]);

		if (v && (v->null || !v->u.b))
			continue;
		live[n++] = e->args[i + 1];
		if (v)
			return common_typmod(p, live, n);
	}
	if (e->n_args % 2 == 0)
		return -1;
	live[n++] = e->args[e->n_args - 1];
	return common_typmod(p, live, n);
}

static int32_t
of_coalesce(struct place p, const struct expr *e)
{
	struct expr **live = NEW_N(p.b->arena, struct expr *, e->n_args);
	uint32_t n = 0;

	for (uint32_t i = 0; i < e->n_args; i++) {
		const struct val *v = value_of(p.b, e->args[i]);

		if (v && v->null)
			continue;
		live[n++] = e->args[i];
		if (v)
			break;
	}
	return common_typmod(p, live, n);
}

static bool
is_flattened(const struct sql_query *q)
{
	if (q->setop || q->grouped || q->windows || q->returns_sets ||
	    q->distinct || q->n_sort || q->limit || q->offset || q->locking)
		return false;
	for (uint32_t i = 0; i < q->n_outs; i++)
		if (sql_expr_volatile(q->outs[i].expr))
			return false;
	return true;
}

/* Whether q only returns the rows of r, and so needs no plan node. */
static bool
passes_on(const struct sql_query *q, const struct sql_rel *r)
{
	if (q->n_rels != 1 || q->where || q->n_outs != r->n_cols)
		return false;
	for (uint32_t i = 0; i < q->n_outs; i++)
		if (q->outs[i].expr->node != EX_COLUMN ||
		    q->outs[i].expr->u.col + 1 != r->cols[i].pos)
			return false;
	return is_flattened(q);
}

static int32_t
of_output(struct place p, const struct sql_query *q, uint32_t i)
{
	p.query = q;
	p.stage = WINDOW_ROW;
	if (i >= q->n_outs || q->setop || q->n_rows > 1)
		return -1;
	return typmod_of(p, q->n_rows ? q->rows[0][i] : q->outs[i].expr);
}

static int32_t
of_relation(struct place p, const struct sql_rel *r, uint32_t i)
{
	const struct sql_query *q = r->query;

	if (r->with)
		q = r->with->n_refs == 1 && !r->with->ast->materialized
			? (q ? q : r->with->query)
			: NULL;
	/* A function's result type hides a modifier that its body has. */
	if (!q || (r->calls && q->outs[i].expr->typmod >= 0))
		return -1;
	p.is_top = p.is_top && passes_on(p.query, r);
	/* Only skaidb puts a barrier around an inlined function. */
	return p.is_top || (is_flattened(q) && (!q->barrier || r->calls))
		   ? of_output(p, q, i)
		   : -1;
}

static int32_t
of_call(struct place p, const struct expr *e)
{
	const struct sql_sub *sub = sql_sub_of(e);

	if (sub) {
		p.is_top = true;
		return sub->kind == SQL_SUB_SCALAR || sub->kind == SQL_SUB_ARRAY
			   ? of_output(p, sub->query, 0)
			   : -1;
	}
	return !e->u.func->stored && e->u.func->id == EX_FN_ARRAY
		   ? common_typmod(p, e->args, e->n_args)
		   : -1;
}

static int32_t
of_column(struct place p, uint32_t at)
{
	const struct sql_query *q = p.query;
	const struct sql_rel_col *col;
	const struct sql_rel *r;

	if (p.stage == WINDOW_ROW && q->windows) {
		p.stage = GROUP_ROW;
		return at < q->windows->n_inputs
			   ? typmod_of(p, q->windows->inputs[at])
			   : -1;
	}
	if (p.stage != BASE_ROW && q->grouped) {
		p.stage = BASE_ROW;
		return at >= q->n_aggs && at - q->n_aggs < q->n_groups
			   ? typmod_of(p, q->groups[at - q->n_aggs])
			   : -1;
	}
	if (!sql_query_column(q, at, &r, &col) || col == &r->mark)
		return -1;
	return of_relation(p, r, (uint32_t)(col - r->cols));
}

static int32_t
typmod_of(struct place p, struct expr *e)
{
	/* The modifier of a domain is not one of its values. */
	if (e->domain || ++*p.visits > VISITS_MAX ||
	    sql_check_stack(p.b->arena, 0))
		return -1;
	if (e->typmod >= 0)
		return e->typmod;
	if (e->simplified)
		return (int32_t)(e->simplified - BIAS);
	switch (e->node) {
	case EX_COLUMN:
		return p.query ? of_column(p, e->u.col) : -1;
	case EX_CASE:
		return of_case(p, e);
	case EX_COALESCE:
		return of_coalesce(p, e);
	case EX_LET:
		return typmod_of(p, e->args[e->n_args - 1]);
	case EX_NULLIF:
		return typmod_of(p, e->args[0]);
	case EX_GREATEST:
	case EX_LEAST:
		return common_typmod(p, e->args, e->n_args);
	case EX_CALL:
		return of_call(p, e);
	default:
		return -1;
	}
}

/* The cast to the result type removes a modifier that is written in the body. A
 * call on constants is evaluated, and not inlined. */
void
sql_note_inlined_typmod(struct sql_bind *b, const struct expr *call,
    const struct expr *body, struct expr *inlined, struct expr *shown)
{
	bool hidden = body->typmod >= 0 || inlined->domain || is_constant(call);
	int32_t typmod =
	    hidden ? -1
		   : typmod_of(
			 (struct place){b, .visits = &(uint32_t){0}}, inlined);

	/* A cast can change the type of a constant in place. */
	if (hidden || (typmod >= 0 && shown->node != EX_CONST))
		sql_set_simplified_typmod(shown, typmod);
}

const int32_t *
sql_table_typmods(struct sql_bind *b, const struct sql_query *q)
{
	int32_t *typmods = NEW_N(b->arena, int32_t, q->n_visible + 1);
	struct place p = {b, .visits = &(uint32_t){0}, .is_top = true};

	for (uint32_t i = 0; i < q->n_visible; i++) {
		typmods[i] = q->outs[i].expr->typmod;
		if (typmods[i] < 0 && b->env->simplified)
			typmods[i] = of_output(p, q, i);
	}
	return typmods;
}
