/* Expressions: from trees as parsed to typed trees.
 *
 * Arguments are bound before the node that has them, by an explicit stack, so
 * that depth costs no C stack; each kind of node then has one function that
 * makes the typed node out of its bound arguments. */
#include "cluster/feature.h"
#include "cluster/level.h"
#include "expr/corrected.h"
#include "expr/domain.h"
#include "expr/record/record.h"
#include "expr/set.h"
#include "expr/text/collation.h"
#include "sql/bind/breathe.h"
#include "sql/bind/collate.h"
#include "sql/bind/locale.h"
#include "sql/bind/simplified_type.h"
#include "sql/bind/stored.h"
#include "sql/bind/trace.h"
#include "sql/bind/user_value.h"
#include "sql/bind/value.h"
#include "sql/bind/version.h"
#include "sql/routine/domains.h"

struct bframe {
	struct bframe *up;
	const struct sql_expr *e;
	const struct sql_expr *const *operands; /* NULL entries stay NULL */
	struct expr **args;
	uint32_t n;
	uint32_t next;
};

struct bstack {
	struct bframe *top;
	struct bframe *spare;
	int depth;
};

/* ---- constants ---- */

static struct expr *
constant(struct sql_bind *b, struct val v, int position)
{
	struct expr *e = ex_const(b->arena, v);

	e->position = position;
	return e;
}

static struct err *
bind_number(struct sql_bind *b, const struct sql_expr *e, struct expr **out)
{
	struct val v;

	if (e->kind == SQL_E_INT) {
		bool small =
		    e->u.integer >= INT32_MIN && e->u.integer <= INT32_MAX;

		v = val_int(small ? EX_INT4 : EX_INT8, e->u.integer);
	} else {
		struct err *r = ex_in(b->arena, b->env->ex,
		    e->kind == SQL_E_BITS ? EX_BIT : EX_NUMERIC, -1,
		    str_c(e->u.text), &v);

		if (r)
			return err_at(r, e->position);
	}
	*out = constant(b, v, e->position);
	return NULL;
}

static struct err *
bind_leaf(struct sql_ectx *c, const struct sql_expr *e, struct expr **out)
{
	struct sql_bind *b = c->b;

	switch (e->kind) {
	case SQL_E_NULL:
		*out = constant(b, val_null(EX_UNKNOWN), e->position);
		return NULL;
	case SQL_E_BOOL:
		*out = constant(b, val_bool(e->u.boolean), e->position);
		return NULL;
	case SQL_E_INT:
	case SQL_E_NUMERIC:
	case SQL_E_BITS:
		return bind_number(b, e, out);
	case SQL_E_STRING:
		*out = constant(
		    b, val_str(EX_UNKNOWN, str_c(e->u.text)), e->position);
		return NULL;
	case SQL_E_PARAM:
		TRY(sql_param_ref(b, e, out));
		break;
	case SQL_E_COLUMN:
		return sql_scope_column(c, e, out);
	case SQL_E_VALUE_FUNC:
		TRY(sql_bind_value_func(b, e, out));
		break;
	case SQL_E_DEFAULT:
		return err_at(ERR(b->arena, ERRCODE_SYNTAX_ERROR,
				  "DEFAULT is not allowed in this context"),
		    e->position);
	default:
		return sql_bind_subquery(c, e, out);
	}
	*out = sql_with_collation(b, *out,
	    sql_type_collation(b->env, (*out)->type, (*out)->collation));
	return NULL;
}

/* ---- conditions ---- */

static struct err *
bind_logic(struct sql_ectx *c, const struct sql_expr *e, struct expr **args,
    uint32_t n, struct expr **out)
{
	enum ex_node node = e->kind == SQL_E_AND  ? EX_AND
			    : e->kind == SQL_E_OR ? EX_OR
						  : EX_NOT;
	const char *what = e->kind == SQL_E_AND  ? "AND"
			   : e->kind == SQL_E_OR ? "OR"
						 : "NOT";

	for (uint32_t i = 0; i < n; i++)
		TRY(sql_coerce_bool(c->b, args[i], what, &args[i]));
	*out = sql_node_of(c->b, node, EX_BOOL, args, n, e->position);
	return NULL;
}

static struct err *
bind_is(struct sql_ectx *c, const struct sql_expr *e, struct expr **args,
    uint32_t n, struct expr **out)
{
	static const struct {
		enum ex_node node;
		const char *what; /* NULL: takes any type */
	} kinds[] = {
	    [SQL_IS_NULL] = {EX_IS_NULL, NULL},
	    [SQL_IS_NOT_NULL] = {EX_IS_NOT_NULL, NULL},
	    [SQL_IS_TRUE] = {EX_IS_TRUE, "IS TRUE"},
	    [SQL_IS_NOT_TRUE] = {EX_IS_NOT_TRUE, "IS NOT TRUE"},
	    [SQL_IS_FALSE] = {EX_IS_FALSE, "IS FALSE"},
	    [SQL_IS_NOT_FALSE] = {EX_IS_NOT_FALSE, "IS NOT FALSE"},
	    [SQL_IS_UNKNOWN] = {EX_IS_NULL, "IS UNKNOWN"},
	    [SQL_IS_NOT_UNKNOWN] = {EX_IS_NOT_NULL, "IS NOT UNKNOWN"},
	};

	if (!kinds[e->u.is].what) {
		*out = sql_null_test(
		    c->b, args[0], e->u.is == SQL_IS_NULL, e->position);
		return NULL;
	}
	TRY(sql_coerce_bool(c->b, args[0], kinds[e->u.is].what, &args[0]));
	*out = sql_node_of(
	    c->b, kinds[e->u.is].node, EX_BOOL, args, n, e->position);
	return NULL;
}

/* ---- CASE and its like ---- */

static bool
find_set(const struct expr *e, void *arg)
{
	*(int *)arg = e->position;
	return ex_is_set(e);
}

/* A set-returning function would run whichever branch is taken. */
static struct err *
refuse_sets(struct sql_ectx *c, const struct expr *e, const char *what)
{
	int position;

	if (!c->sets || !sql_expr_any(e, find_set, &position))
		return NULL;
	return err_at(
	    err_hint(ERR(c->b->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
			 "set-returning functions are not allowed in %s", what),
		"You might be able to move the set-returning function into a "
		"LATERAL FROM item."),
	    position);
}

static struct err *
case_when(struct sql_ectx *c, int position, struct expr *operand,
    struct expr *when, struct expr **out)
{
	struct expr *pair[2] = {operand, when};
	struct sql_expr at = {.position = position};

	if (!operand)
		return sql_coerce_bool(c->b, when, "CASE/WHEN", out);
	TRY(sql_bind_op(c, &at, "=", pair, 2, out));
	return sql_coerce_bool(c->b, *out, "CASE/WHEN", out);
}

static struct err *
bind_case(struct sql_ectx *c, const struct sql_expr *e, struct expr **args,
    uint32_t n, struct expr **out)
{
	struct sql_bind *b = c->b;
	uint32_t first = e->u.cases.operand ? 1 : 0;
	uint32_t m = n - first, n_whens = m / 2, k = 0, type;
	struct expr *operand = first ? args[0] : NULL;
	struct expr **results = NEW_N(b->arena, struct expr *, n_whens + 1);
	struct sql_shared shared = {0};

	if (operand) {
		TRY(sql_settle_text(b, operand, &operand));
		operand = sql_share(b, &shared, operand);
	}
	args += first;
	/* ELSE decides first, as in PostgreSQL. */
	results[k++] = e->u.cases.other
			   ? args[m - 1]
			   : constant(b, val_null(EX_UNKNOWN), e->position);
	for (uint32_t i = 0; i < n_whens; i++) {
		TRY(case_when(c, e->u.cases.whens[i], operand, args[2 * i],
		    &args[2 * i]));
		results[k++] = args[2 * i + 1];
	}
	TRY(sql_common(b, results, k, "CASE", &type));
	for (uint32_t i = 0; i < n_whens; i++)
		args[2 * i + 1] = results[i + 1];
	if (e->u.cases.other)
		args[m - 1] = results[0];
	*out = sql_node_of(b, EX_CASE, type, args, m, e->position);
	(*out)->typmod = sql_common_typmod(c->b, results, k);
	*out = sql_with_domain(
	    b, sql_with_shared(b, &shared, *out), sql_shared_array(results, k));
	return refuse_sets(c, *out, "CASE");
}

static struct err *
bind_choice(struct sql_ectx *c, const struct sql_expr *e, struct expr **args,
    uint32_t n, struct expr **out)
{
	enum ex_node node = e->kind == SQL_E_COALESCE   ? EX_COALESCE
			    : e->kind == SQL_E_GREATEST ? EX_GREATEST
							: EX_LEAST;
	const char *what = e->kind == SQL_E_COALESCE   ? "COALESCE"
			   : e->kind == SQL_E_GREATEST ? "GREATEST"
						       : "LEAST";
	uint32_t type;

	TRY(sql_common(c->b, args, n, what, &type));
	if (node != EX_COALESCE && !sql_can_sort(type))
		return err_at(ERR(c->b->arena, ERRCODE_UNDEFINED_FUNCTION,
				  "could not identify a comparison function "
				  "for type %s",
				  ex_type_format(c->b->arena, type, -1)),
		    e->position);
	*out = sql_node_of(c->b, node, type, args, n, e->position);
	(*out)->typmod = sql_common_typmod(c->b, args, n);
	(*out)->domain = sql_shared_array(args, n);
	return node == EX_COALESCE ? refuse_sets(c, *out, what)
				   : sql_apply_collation(c->b, out);
}

/* ---- casts ---- */

static struct err *
cast_target(struct sql_ectx *c, const struct sql_expr *e, uint32_t *type,
    int32_t *typmod)
{
	struct sql_declared to;

	TRY(sql_type_find(c->b->arena, c->b->env, e->u.type, &to));
	*type = to.type;
	*typmod = to.typmod;
	return NULL;
}

/* A new column must not round or refuse values that its written type allows. */
static struct expr *
without_typmod(struct sql_bind *b, struct expr *e)
{
	if (e->node == EX_TYPMOD)
		e = sql_node_of(b, EX_COALESCE, e->type, &e, 1, e->position);
	else
		e = arena_dup(b->arena, e, sizeof *e);
	e->typmod = -1;
	sql_set_simplified_typmod(e, -1);
	return e;
}

static struct err *
bind_cast(struct sql_ectx *c, const struct sql_expr *e, struct expr **args,
    uint32_t n, struct expr **out)
{
	struct sql_declared to;
	struct err *r;

	(void)n;
	TRY(sql_type_find(c->b->arena, c->b->env, e->u.type, &to));
	r = sql_cast_declared(c->b, args[0], &to, out);
	if (r) {
		/* What fails is the literal; what is refused is the cast. */
		if (err_is(r, ERRCODE_CANNOT_COERCE))
			r->position = e->position;
		return r;
	}
	if (to.domain)
		(*out)->collation =
		    sql_declared_collation(c->b, to.domain, NULL);
	else if (c->b->env->for_table && to.typmod < 0 && (*out)->typmod >= 0)
		*out = without_typmod(c->b, *out);
	return NULL;
}

/* ---- the rest ---- */

static struct err *
refuse(struct sql_ectx *c, const struct sql_expr *e, struct expr **args,
    uint32_t n, struct expr **out)
{
	(void)args;
	(void)n;
	(void)out;
	return sql_unsupported_at(
	    c->b->arena, e->position, "expressions of this kind");
}

/* Parameters of type void are no arguments: JDBC sends one for each OUT
 * parameter of a CallableStatement. */
static struct err *
bind_call(struct sql_ectx *c, const struct sql_expr *e, struct expr **args,
    uint32_t n, struct expr **out)
{
	struct sql_expr *call = NULL;

	for (uint32_t i = n; i-- > 0;) {
		if (args[i]->node != EX_PARAM || args[i]->type != EX_VOID ||
		    e->u.call->arg_names || n != e->n_args)
			continue;
		e = call = arena_dup(c->b->arena, e, sizeof *e);
		call->args =
		    arena_dup(c->b->arena, e->args, n * sizeof *e->args);
		call->n_args = --n;
		memmove(args + i, args + i + 1, (n - i) * sizeof *args);
		memmove(call->args + i, call->args + i + 1,
		    (n - i) * sizeof *e->args);
	}
	return sql_bind_call(c, e, args, n, out);
}

static sql_combine_fn *
combine(enum sql_expr_kind kind)
{
	switch (kind) {
	case SQL_E_OP:
		return sql_bind_operator;
	case SQL_E_AND:
	case SQL_E_OR:
	case SQL_E_NOT:
		return bind_logic;
	case SQL_E_IS:
		return bind_is;
	case SQL_E_DISTINCT:
		return sql_bind_is_distinct;
	case SQL_E_BETWEEN:
	case SQL_E_BETWEEN_SYMMETRIC:
		return sql_bind_between;
	case SQL_E_IN:
		return sql_bind_in;
	case SQL_E_ANY:
	case SQL_E_ALL:
		return sql_bind_any;
	case SQL_E_CASE:
		return bind_case;
	case SQL_E_COALESCE:
	case SQL_E_GREATEST:
	case SQL_E_LEAST:
		return bind_choice;
	case SQL_E_NULLIF:
		return sql_bind_nullif;
	case SQL_E_CALL:
		return bind_call;
	case SQL_E_CAST:
		return bind_cast;
	case SQL_E_COLLATE:
		return sql_bind_collate;
	case SQL_E_ROW:
		return sql_bind_row;
	case SQL_E_FIELD:
		return sql_bind_field;
	case SQL_E_INDEX:
	case SQL_E_SLICE:
		return sql_bind_subscripts;
	default:
		return refuse;
	}
}

/* ---- the walk ---- */

static bool
is_leaf(const struct sql_expr *e)
{
	return e->kind <= SQL_E_VALUE_FUNC || sql_is_subquery(e);
}

/* What is bound before the node itself. */
static const struct sql_expr *const *
operands_of(struct arena *a, const struct sql_expr *e, uint32_t *n)
{
	const struct sql_expr **operands;

	*n = e->n_args;
	if (e->kind == SQL_E_INDEX || e->kind == SQL_E_SLICE)
		return sql_subscript_operands(a, e, n);
	if (e->kind != SQL_E_ROW)
		return (const struct sql_expr *const *)e->args;
	operands = NEW_N(a, const struct sql_expr *, *n + 1);
	for (uint32_t i = 0; i < *n; i++)
		operands[i] = sql_is_field_star(e->args[i])
				  ? e->args[i]->args[0]
				  : e->args[i];
	return operands;
}

/* A cast around ARRAY[...] gives its type to the elements, at any depth. */
static struct err *
bind_array(struct sql_ectx *c, const struct bframe *f, struct expr **out)
{
	const struct bframe *up = f->up;
	uint32_t type = 0;
	int32_t typmod = -1;

	while (up && up->e->kind == SQL_E_ARRAY)
		up = up->up;
	if (up && up->e->kind == SQL_E_CAST)
		TRY(cast_target(c, up->e, &type, &typmod));
	return sql_bind_array(c->b, f->e, f->args, f->n,
	    ex_type_elem(type) ? type : 0, typmod, out);
}

static struct err *
push(struct sql_ectx *c, struct bstack *s, const struct sql_expr *e)
{
	struct bframe *f = s->spare;

	if (++s->depth > EX_DEPTH_BIND_MAX)
		return err_hint(ERR(c->b->arena, ERRCODE_STATEMENT_TOO_COMPLEX,
				    "stack depth limit exceeded"),
		    "Expressions may nest %d deep.", EX_DEPTH_BIND_MAX);
	if (f)
		s->spare = f->up;
	else
		f = NEW(c->b->arena, struct bframe);
	f->up = s->top;
	f->e = e;
	f->operands = operands_of(c->b->arena, e, &f->n);
	f->next = 0;
	f->args = NEW_N(c->b->arena, struct expr *, f->n ? f->n : 1);
	s->top = f;
	return NULL;
}

static bool
has_late_type(const struct expr *e)
{
	for (uint32_t i = 0; i < e->n_args; i++)
		if (cl_is_late_type(e->args[i]->type))
			return true;
	return cl_is_late_type(e->type);
}

static bool
needs_geometry(const struct expr *e)
{
	for (uint32_t i = 0; i < e->n_args; i++)
		if (cl_type_level(e->args[i]->type) == CL_FEATURE_GEOMETRY)
			return true;
	return cl_type_level(e->type) == CL_FEATURE_GEOMETRY ||
	       (e->node == EX_CALL && !e->u.func->stored &&
		   cl_function_level(e->u.func->id) == CL_FEATURE_GEOMETRY);
}

/* Every gateway binds stored text again, so the text may use only the types and
 * functions that all of them have. */
static struct err *
check_level(const struct sql_bind *b, const struct sql_expr *written,
    const struct expr *e)
{
	uint32_t level = CL_FEATURE_TEXT_SEARCH;
	bool is_new;

	if (!b->env->stored || !b->env->stored->recording)
		return NULL;
	is_new = cl_type_level(e->type) == CL_FEATURE_TEXT_SEARCH ||
		 (e->node == EX_CALL && cl_function_level(e->u.func->id) ==
					    CL_FEATURE_TEXT_SEARCH);
	for (uint32_t i = 0; i < e->n_args; i++)
		is_new = is_new || cl_type_level(e->args[i]->type) ==
				       CL_FEATURE_TEXT_SEARCH;
	if (has_late_type(e)) {
		is_new = true;
		level = CL_LEVEL_9;
	}
	if (needs_geometry(e)) {
		is_new = true;
		level = CL_FEATURE_GEOMETRY;
	}
	if (e->node == EX_CALL && !e->u.func->stored &&
	    cl_function_level(e->u.func->id) == CL_FEATURE_POSTGRES_18) {
		is_new = true;
		level = CL_FEATURE_POSTGRES_18;
	}
	return is_new ? sql_stored_need_level(
			    b->arena, b->env, level, written->position)
		      : NULL;
}

/* Only a result without such arguments has the collation of its type. */
static bool
has_collatable(struct expr *const *args, uint32_t n)
{
	for (uint32_t i = 0; i < n; i++)
		if (args[i] && args[i]->type != EX_UNKNOWN &&
		    ex_type_is_collatable(args[i]->type))
			return true;
	return false;
}

/* Completes the collation of e, if that is a name. `derives` tells whether it
 * has collatable arguments. A field or a function's result may have a declared
 * collation. */
static struct ex_collation
name_collation(struct sql_bind *b, const struct expr *e, bool derives,
    struct ex_collation c)
{
	c.is_default = false;
	if (!sql_is_name_type(e->type) || c.id)
		return c;
	if (derives || c.is_explicit)
		c.is_default = !e->collation.id &&
			       sql_names_keep_default(b->arena, b->env);
	else if (e->node == EX_CALL && e->u.func->id == EX_FN_FIELD)
		c.is_default = e->collation.is_default;
	else if (!ex_is_domain_cast(e))
		c.is_default =
		    sql_declared_collation(b, e->domain, NULL).is_default;
	return derives ? c : sql_type_collation(b->env, e->type, c);
}

/* Binds the newest frame's arguments up to one that needs its own frame; when
 * there is none, the node itself: *out, which is NULL otherwise. */
static struct err *
run_top(struct sql_ectx *c, struct bstack *s, struct expr **out)
{
	struct bframe *f = s->top;
	struct ex_collation collation;
	uint32_t domain;
	bool derives;

	*out = NULL;
	for (; f->next < f->n; f->next++) {
		const struct sql_expr *x = f->operands[f->next];

		TRY(sql_bind_breathe(c->b, f->next));
		if (!x)
			continue;
		if (!is_leaf(x))
			return push(c, s, x);
		TRY(sql_is_row_argument(f->e, x)
			? sql_bind_row_argument(c, x, &f->args[f->next])
			: bind_leaf(c, x, &f->args[f->next]));
		sql_trace_expr(c->b, x, f->args[f->next]);
	}
	sql_collate_name_literals(c->b, f->e, f->operands, f->args, f->n);
	TRY(sql_derive_collation(c->b, f->e, f->args, f->n, &collation));
	domain = sql_derive_domain(c->b, f->e, f->args, f->n);
	derives = has_collatable(f->args, f->n);
	if (f->e->kind == SQL_E_ARRAY)
		TRY(bind_array(c, f, out));
	else
		TRY(combine(f->e->kind)(c, f->e, f->args, f->n, out));
	ex_correct_call(c->b->env->catalog, *out);
	sql_choose_version(c->b, f->e, *out);
	if ((*out)->domain)
		sql_domain_collation(
		    c->b, f->e, f->args, f->n, (*out)->domain, &collation);
	if (derives || !c->b->places_rows)
		TRY(sql_argument_collation(c->b, *out, &collation));
	collation = name_collation(c->b, *out, derives, collation);
	/* These may return a record with another layout than their operand. */
	if (f->e->kind == SQL_E_FIELD ||
	    ((*out)->node == EX_CALL && (*out)->u.func->stored))
		collation.names = NULL;
	if (collation.id || collation.is_explicit || collation.is_default ||
	    collation.of_field)
		*out = sql_with_collation(c->b, *out, collation);
	*out = sql_with_domain(c->b, *out, domain);
	TRY(check_level(c->b, f->e, *out));
	sql_trace_expr(c->b, f->e, *out);
	s->top = f->up;
	s->depth--;
	f->up = s->spare;
	s->spare = f;
	return NULL;
}

struct err *
sql_bind_expr(struct sql_ectx *c, const struct sql_expr *e, struct expr **out)
{
	struct bstack s = {NULL, NULL, 0};

	*out = NULL;
	if (is_leaf(e)) {
		TRY(bind_leaf(c, e, out));
		sql_trace_expr(c->b, e, *out);
		return NULL;
	}
	TRY(push(c, &s, e));
	while (s.top) {
		struct expr *done;

		TRY(run_top(c, &s, &done));
		if (!done)
			continue;
		if (s.top)
			s.top->args[s.top->next++] = done;
		else
			*out = done;
	}
	return NULL;
}
