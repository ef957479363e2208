/* ARRAY[...], and subscripts of arrays and jsonb. */
#include "expr/array/array.h"
#include "expr/array/syntax.h"
#include "expr/extension/extension.h"
#include "expr/geometry/shape.h"
#include "expr/scalar/system_types.h"
#include "sql/bind/stored.h"
#include "sql/bind/user_cast.h"
#include "sql/bind/value.h"
#include "sql/routine/domains.h"

/* Slices of vectors, and arrays made of them, are no vectors. */
static struct err *
vector_as_array(struct sql_bind *b, struct expr **e)
{
	if (!ex_type_is_vector((*e)->type))
		return NULL;
	return sql_coerce(
	    b, *e, ex_type_array(ex_type_elem((*e)->type)), -1, EX_IMPLICIT, e);
}

/* ---- ARRAY[...] ---- */

/* PostgreSQL makes each such value one element. Every release has given a
 * result for them, so this is no error. */
void
sql_warn_of_array_domains(
    struct sql_bind *b, struct expr *const *args, uint32_t n)
{
	const struct sql_env *env = b->env;
	bool vectors = ex_type_is_vector(args[0]->type);
	struct err *w;

	if (!env->notice || (env->stored && !env->stored->recording))
		return;
	for (uint32_t i = 0; i < n; i++)
		if (ex_type_elem(args[i]->type) &&
		    !ex_type_is_vector(args[i]->type) &&
		    (!args[i]->domain || args[i]->domain & EX_USER_ARRAY))
			return;
	w = ERR(b->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
	    "arrays of %s are not supported",
	    vectors ? ex_type(args[0]->type)->name : "domains over arrays");
	w->severity = ERR_WARNING;
	env->notice(env->notice_arg,
	    err_detail(w, "The result is a multidimensional array."));
}

struct err *
sql_bind_array(struct sql_bind *b, const struct sql_expr *e, struct expr **args,
    uint32_t n, uint32_t cast, int32_t typmod, struct expr **out)
{
	uint32_t type = cast, each;
	bool nested = false;
	struct err *r;

	for (uint32_t i = 0; i < n; i++)
		nested |= ex_type_elem(args[i]->type) != 0;
	if (ex_type_is_vector(cast))
		cast = 0;
	if (nested && !cast)
		sql_warn_of_array_domains(b, args, n);
	for (uint32_t i = 0; i < n; i++)
		TRY(vector_as_array(b, &args[i]));
	if (!cast && n == 0)
		return err_at(
		    err_hint(ERR(b->arena, ERRCODE_INDETERMINATE_DATATYPE,
				 "cannot determine type of empty array"),
			"Explicitly cast to the desired type, for "
			"example ARRAY[]::integer[]."),
		    e->position);
	if (cast) {
		each = nested ? cast : ex_type_elem(cast);
		for (uint32_t i = 0; i < n; i++)
			TRY(sql_coerce(
			    b, args[i], each, typmod, EX_EXPLICIT, &args[i]));
	} else {
		TRY(sql_common(b, args, n, "ARRAY", &each));
		type = each;
		r = nested ? NULL : ex_array_type_of(b->arena, each, &type);
		if (r)
			return err_at(r, e->position);
	}
	/* Composite values were accepted as `record` without a cast. */
	for (uint32_t i = 0; i < n; i++)
		if (args[i]->type != each)
			args[i] = sql_call_of(b,
			    nested ? EX_FN_CAST_ARRAY_STABLE
				   : EX_FN_CAST_RECORD,
			    each, &args[i], 1, args[i]->position);
	*out = sql_call_of(b, EX_FN_ARRAY, type, args, n, e->position);
	(*out)->typmod = sql_common_typmod(b, args, n);
	if (!cast)
		(*out)->domain = sql_shared_array(args, n);
	return NULL;
}

/* ---- subscripts ---- */

const struct sql_expr **
sql_subscript_operands(struct arena *a, const struct sql_expr *e, uint32_t *n)
{
	const struct sql_expr **operands;
	uint32_t at;

	*n = 3;
	for (const struct sql_expr *x = e; x->u.continued; x = x->args[0])
		*n += 2;
	operands = NEW_N(a, const struct sql_expr *, *n);
	for (at = *n; at > 1; e = e->args[0]) {
		operands[--at] = e->args[e->n_args - 1];
		operands[--at] = e->kind == SQL_E_SLICE ? e->args[1] : NULL;
	}
	operands[0] = e;
	return operands;
}

/* The parser writes a bound that is left out as a NULL without a position. */
static bool
is_left_out(const struct expr *e)
{
	return e->node == EX_CONST && e->type == EX_UNKNOWN && e->u.con.null &&
	       !e->position;
}

static bool
can_coerce(const struct sql_bind *b, const struct expr *e, uint32_t type,
    enum ex_coercion how)
{
	return e->type == EX_UNKNOWN ||
	       sql_can_cast(b->env, e->type, type, how);
}

/* A subscript as int8; e is NULL for the lower bound of [n] in a slice. */
static struct err *
array_subscript(struct sql_bind *b, struct expr *e, struct expr **out)
{
	if (!e || is_left_out(e)) {
		*out =
		    ex_const(b->arena, val_int(EX_INT8, e ? EX_NO_BOUND : 1));
		return NULL;
	}
	if (!can_coerce(b, e, EX_INT4, EX_ASSIGNMENT))
		return err_at(ERR(b->arena, ERRCODE_DATATYPE_MISMATCH,
				  "array subscript must have type integer"),
		    sql_leftmost(e));
	TRY(sql_coerce(b, e, EX_INT4, -1, EX_ASSIGNMENT, &e));
	return sql_coerce(b, e, EX_INT8, -1, EX_IMPLICIT, out);
}

static struct err *
jsonb_subscript(struct sql_bind *b, struct expr *e, struct expr **out)
{
	if (can_coerce(b, e, EX_TEXT, EX_IMPLICIT))
		return sql_coerce(b, e, EX_TEXT, -1, EX_IMPLICIT, out);
	if (can_coerce(b, e, EX_INT4, EX_IMPLICIT))
		return sql_coerce(b, e, EX_INT4, -1, EX_IMPLICIT, out);
	return err_at(err_hint(ERR(b->arena, ERRCODE_DATATYPE_MISMATCH,
				   "subscript type %s is not supported",
				   ex_type_format(b->arena, e->type, -1)),
			  "jsonb subscript must be coercible to either integer "
			  "or text."),
	    sql_leftmost(e));
}

static struct err *
jsonb_subscripts(struct sql_bind *b, struct expr **operands, uint32_t n,
    struct sql_subscripts *out)
{
	out->type = EX_JSONB;
	if (out->slice)
		return err_at(ERR(b->arena, ERRCODE_DATATYPE_MISMATCH,
				  "jsonb subscript does not support slices"),
		    sql_leftmost(
			is_left_out(operands[2]) ? operands[1] : operands[2]));
	for (uint32_t i = 2; i < n; i += 2)
		TRY(jsonb_subscript(b, operands[i], &out->args[out->n++]));
	return NULL;
}

static struct err *
key_subscript(struct sql_bind *b, struct expr **operands, uint32_t n,
    struct sql_subscripts *out)
{
	const struct ex_type *t = ex_type(operands[0]->type);
	const struct ex_func *f = ex_func(ex_subscript_of(t->oid)->fetch);

	out->type = f->ret;
	if (out->slice && ex_is_shape(t->oid))
		return ERR(b->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "slices of fixed-length arrays not implemented");
	if (out->slice || n != 3)
		return ERR(b->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "%s allows only one subscript", t->name);
	if (!can_coerce(b, operands[2], f->args[1], EX_ASSIGNMENT))
		return err_at(ERR(b->arena, ERRCODE_DATATYPE_MISMATCH,
				  "%s subscript must have type %s",
				  ex_is_shape(t->oid) ? "array" : t->name,
				  ex_type_format(b->arena, f->args[1], -1)),
		    sql_leftmost(operands[2]));
	return sql_coerce(b, operands[2], f->args[1], -1, EX_ASSIGNMENT,
	    &out->args[out->n++]);
}

struct err *
sql_subscripts_of(struct sql_bind *b, struct expr **operands, uint32_t n,
    struct sql_subscripts *out)
{
	uint32_t type = operands[0]->type;

	*out =
	    (struct sql_subscripts){.args = NEW_N(b->arena, struct expr *, n)};
	for (uint32_t i = 1; i < n; i += 2)
		out->slice |= operands[i] != NULL;
	if (ex_subscript_of(type))
		return key_subscript(b, operands, n, out);
	if (type == EX_JSONB)
		return jsonb_subscripts(b, operands, n, out);
	if (type == EX_NAME)
		return sql_unsupported_at(
		    b->arena, sql_leftmost(operands[0]), "subscripts of name");
	if (!ex_type_elem(type))
		return err_at(
		    ERR(b->arena, ERRCODE_DATATYPE_MISMATCH,
			"cannot subscript type %s because it does not "
			"support subscripting",
			ex_type_format(b->arena, type, -1)),
		    sql_leftmost(operands[0]));
	TRY(vector_as_array(b, &operands[0]));
	type = operands[0]->type;
	out->type = out->slice ? type : ex_type_elem(type);
	for (uint32_t i = 1; i < n; i++)
		if (out->slice || i % 2 == 0)
			TRY(array_subscript(
			    b, operands[i], &out->args[out->n++]));
	return n / 2 > EX_DIMS_MAX ? ex_dims_too_many(b->arena, n / 2) : NULL;
}

/* func(container, [value,] subscripts...) */
static struct expr *
subscript_call(struct sql_bind *b, uint32_t func, struct expr *container,
    struct expr *value, const struct sql_subscripts *s)
{
	struct expr **args = NEW_N(b->arena, struct expr *, s->n + 2), *call;
	uint32_t n = 0;

	args[n++] = container;
	if (value)
		args[n++] = value;
	memcpy(args + n, s->args, s->n * sizeof *args);
	call = sql_call_of(b, func, value ? container->type : s->type, args,
	    n + s->n, container->position);
	call->typmod = container->typmod;
	call->shape = container->shape;
	return call;
}

struct expr *
sql_subscript_get(
    struct sql_bind *b, struct expr *container, const struct sql_subscripts *s)
{
	const struct ex_subscript *own = ex_subscript_of(container->type);
	uint32_t func = own                           ? own->fetch
			: container->type == EX_JSONB ? EX_FN_JSONB_ELEMENT
			: s->slice                    ? EX_FN_SLICE
						      : EX_FN_ELEMENT;

	return subscript_call(b, func, container, NULL, s);
}

struct expr *
sql_subscript_set(struct sql_bind *b, struct expr *container,
    const struct sql_subscripts *s, struct expr *value)
{
	const struct ex_subscript *own = ex_subscript_of(container->type);
	uint32_t func = own                           ? own->assign
			: container->type == EX_JSONB ? EX_FN_JSONB_SET_ELEMENT
			: s->slice                    ? EX_FN_SET_SLICE
						      : EX_FN_SET_ELEMENT;

	return subscript_call(b, func, container, value, s);
}

struct err *
sql_bind_subscripts(struct sql_ectx *c, const struct sql_expr *e,
    struct expr **args, uint32_t n, struct expr **out)
{
	struct sql_subscripts s;

	if (args[0]->type == EX_NAME && n == 3 && !args[1]) {
		TRY(array_subscript(c->b, args[2], &args[1]));
		*out = sql_call_of(
		    c->b, EX_FN_NAME_BYTE, EX_CHAR, args, 2, e->position);
		return NULL;
	}
	TRY(sql_subscripts_of(c->b, args, n, &s));
	*out = sql_subscript_get(c->b, args[0], &s);
	return NULL;
}
