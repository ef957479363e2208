#include "sql/bind/user_cast.h"

#include "expr/array/array.h"
#include "expr/cast_user.h"
#include "expr/func_define.h"
#include "sql/bind/stored.h"
#include "sql/bind/user_type.h"
#include "sql/routine/callee.h"

#define FN_CONVERT_FROM 1714u
#define FN_CONVERT_TO   1717u

/* ---- lookup ---- */

static bool
is_visible(const struct sql_stored_names *s, uint32_t cast)
{
	if (!s || s->recording)
		return true;
	for (uint32_t i = 0; i < s->n; i++)
		if (s->references[i].kind == CL_CAST &&
		    s->references[i].id == cast)
			return true;
	return false;
}

static bool
allows(const struct cl_cast *k, enum ex_coercion how)
{
	return how == EX_EXPLICIT || k->context == 'i' ||
	       (k->context == 'a' && how == EX_ASSIGNMENT);
}

const struct cl_cast *
sql_user_cast(
    const struct sql_env *env, uint32_t from, uint32_t to, enum ex_coercion how)
{
	const struct cl_object *o;
	const struct ex_func *f;

	if (from == to || from == EX_UNKNOWN ||
	    !cl_kind_count(env->catalog, CL_CAST))
		return NULL;
	o = cl_find_cast(env->catalog, env->database, from, to);
	if (!o || !is_visible(env->stored, o->id))
		return ex_type_elem(from) && ex_type_elem(to) &&
			       ex_type_array(ex_type_elem(to)) == to
			   ? sql_user_cast(
				 env, ex_type_elem(from), ex_type_elem(to), how)
			   : NULL;
	/* Stored SQL need not depend on a cast that changes nothing. */
	if (o->u.cast.method == 'i' && allows(&o->u.cast, how) &&
	    (ex_type(from)->category == 'S' || ex_type(to)->category == 'S') &&
	    ex_find_cast(from, to, how, &f))
		return NULL;
	return &o->u.cast;
}

bool
sql_can_cast(
    const struct sql_env *env, uint32_t from, uint32_t to, enum ex_coercion how)
{
	const struct cl_cast *k = sql_user_cast(env, from, to, how);
	const struct ex_func *f;

	return k ? allows(k, how) : ex_find_cast(from, to, how, &f);
}

static bool
implicit_ev(const void *env, uint32_t from, uint32_t to)
{
	return sql_can_cast(env, from, to, EX_IMPLICIT);
}

struct ex_user_casts
sql_user_casts(const struct sql_env *env)
{
	return (struct ex_user_casts){
	    cl_kind_count(env->catalog, CL_CAST) ? implicit_ev : NULL, env};
}

/* PostgreSQL stores a value of these types as its text, or as its bytes. */
static bool
is_plain_bytes(uint32_t type)
{
	return type == EX_JSON || type == EX_BYTEA ||
	       (ex_type(type)->category == 'S' && type != EX_NAME);
}

bool
sql_cast_keeps_bytes(uint32_t from, uint32_t to)
{
	return is_plain_bytes(from) && is_plain_bytes(to);
}

const char *
sql_type_name_in(struct arena *a, const struct sql_env *env, uint32_t type)
{
	const char *name = sql_user_type_name(a, env->catalog, env, type);

	return name ? name : ex_type_format(a, type, -1);
}

/* ---- arrays ---- */

/* A function that applies `each`, which reads column 0, to every element. It is
 * never immutable, because nodes do not have it. */
struct element_cast {
	struct ex_func func;
	struct expr *each;
};

static struct err *
cast_elements(const struct ex_ctx *ctx, const struct val *args, uint32_t n,
    struct val *out)
{
	const struct element_cast *k = (const void *)ctx->call->u.func;
	struct ex_array array = ex_array_open(args[0]);
	struct ex_ctx inner = *ctx;
	struct ex_array_builder b;
	struct val element, cast;

	(void)n;
	inner.row = &element;
	inner.n_row = 1;
	ex_array_begin(&b, ctx->arena, k->each->type);
	while (ex_array_next(&array, &element)) {
		if (ctx->env && ctx->env->breathe)
			TRY(ctx->env->breathe(ctx->env->arg, ctx->arena));
		TRY(ex_eval(&inner, k->each, &cast));
		TRY(ex_array_add(&b, cast));
	}
	return ex_array_finish(&b, ctx->arena, &array.dims, out);
}

static struct err *
by_element(struct sql_bind *b, struct expr **e, uint32_t type, int32_t typmod,
    enum ex_coercion how)
{
	struct element_cast *k = NEW(b->arena, struct element_cast);

	k->each = ex_column(b->arena, 0, ex_type_elem((*e)->type), -1);
	TRY(sql_apply_user_cast(b, &k->each, ex_type_elem(type), typmod, how));
	k->func = (struct ex_func){.id = EX_FN_CAST_ELEMENTS,
	    .name = "skaidb_cast_elements",
	    .ret = type,
	    .n_args = 1,
	    .strict = true,
	    .volatility = sql_expr_volatile(k->each) ? EX_VOLATILE : EX_STABLE,
	    .args = {(*e)->type},
	    .fn = cast_elements,
	    .wants_call = true};
	*e = ex_call(b->arena, &k->func, arena_dup(b->arena, e, sizeof *e), 1);
	return NULL;
}

/* ---- values ---- */

static struct expr *
through_text(struct sql_bind *b, struct expr *e, uint32_t type, bool raw_bytes)
{
	struct expr *args[2] = {
	    e, ex_const(b->arena, val_str(EX_NAME, STR("UTF8")))};

	if (raw_bytes && e->type == EX_BYTEA)
		args[0] = sql_call_of(
		    b, FN_CONVERT_FROM, EX_TEXT, args, 2, e->position);
	if (!raw_bytes || type != EX_BYTEA)
		return ex_cast_by_text(b->arena, args[0], type);
	args[0] = ex_cast_by_text(b->arena, e, EX_TEXT);
	return sql_call_of(b, FN_CONVERT_TO, type, args, 2, e->position);
}

static struct err *
by_function(struct sql_bind *b, const struct cl_cast *k, struct expr **e,
    int32_t typmod, enum ex_coercion how)
{
	struct expr *args[] = {*e, ex_const(b->arena, val_int(EX_INT4, typmod)),
	    ex_const(b->arena, val_bool(how == EX_EXPLICIT))};

	TRY(sql_callee_call(b, &k->function, args, 3, (*e)->position, e));
	*e = sql_callee_planned(b, *e, true);
	(*e)->domain = 0;
	return ex_coerce(
	    b->arena, b->env->ex, *e, k->target, -1, EX_IMPLICIT, e);
}

struct err *
sql_apply_user_cast(struct sql_bind *b, struct expr **e, uint32_t type,
    int32_t typmod, enum ex_coercion how)
{
	const struct cl_cast *k = sql_user_cast(b->env, (*e)->type, type, how);

	if (!k)
		return NULL;
	if (!allows(k, how))
		return ERR(b->arena, ERRCODE_CANNOT_COERCE,
		    "cannot cast type %s to %s",
		    ex_type_format(b->arena, (*e)->type, -1),
		    ex_type_format(b->arena, type, -1));
	if (k->target != type)
		return by_element(b, e, type, typmod, how);
	sql_stored_note_use(b->env, CL_CAST, k->id, (struct sql_op){0});
	if (k->method == 'f')
		return by_function(b, k, e, typmod, how);
	*e = through_text(b, *e, type, k->method == 'b');
	return NULL;
}
