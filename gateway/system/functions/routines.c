/* pg_get_function_*: the signatures of the built-in functions, and the entry
 * points for stored ones. */
#include "expr/agg/agg.h"
#include "expr/array/array.h"
#include "gateway/system/describing.h"
#include "gateway/system/objects.h"
#include "gateway/system/pg_catalog/stored_routines.h"
#include "sql/bind/extension.h"

static const char *
default_text(struct arena *a, const struct ex_func *f, uint32_t i)
{
	uint32_t first = (uint32_t)f->n_args - f->n_opt, type = f->args[i];
	const char *text;

	if (!f->defaults || i < first)
		return NULL;
	text = f->defaults[i - first];
	if (text && (type == EX_BOOL || type == EX_INT4))
		return text;
	return arena_printf(a, "%s::%s",
	    text ? sql_print_literal(a, str_c(text)) : "NULL",
	    sql_print_type(a, type, -1));
}

static void
put_parameters(struct buf *b, const struct ex_func *f, bool defaults)
{
	struct arena *a = b->arena;

	for (uint32_t i = 0; i < f->n_args; i++) {
		bool variadic = f->variadic && i + 1 == f->n_args;
		const char *value = defaults ? default_text(a, f, i) : NULL;

		buf_printf(
		    b, "%s%s", i ? ", " : "", variadic ? "VARIADIC " : "");
		if (f->names && f->names[i] && *f->names[i])
			buf_printf(
			    b, "%s ", sql_print_ident(a, str_c(f->names[i])));
		buf_printf(b, "%s%s", gw_routine_type_name(a, f->args[i]),
		    variadic && f->args[i] != EX_ANY ? "[]" : "");
		if (value)
			buf_printf(b, " DEFAULT %s", value);
	}
	for (uint32_t i = 0; i < f->columns.n; i++)
		buf_printf(b, "%sOUT %s %s", b->len ? ", " : "",
		    sql_print_ident(a, str_c(f->columns.fields[i].name)),
		    gw_routine_type_name(a, f->columns.fields[i].type));
}

static struct err *
parameters(
    const struct ex_ctx *ctx, uint32_t oid, bool defaults, struct val *out)
{
	struct arena *a = ctx->arena;
	const struct ex_func *f = ex_func(oid);
	const struct ex_agg *g = ex_agg(oid);
	struct buf b;

	buf_init(&b, a);
	if (f)
		put_parameters(&b, f, defaults);
	for (uint32_t i = 0; g && i < g->n_args; i++)
		buf_printf(&b, "%s%s",
		    g->kind == EX_AGG_ORDERED && i + 1 == g->n_args
			? (i ? " ORDER BY " : "ORDER BY ")
			: (i ? ", " : ""),
		    gw_routine_type_name(a, g->args[i]));
	if (!f && !g)
		return gw_routine_text(ctx, oid,
		    defaults ? GW_ROUTINE_ARGUMENTS : GW_ROUTINE_IDENTITY, out);
	ex_set_str(out, str_c(buf_cstr(&b)));
	return NULL;
}

DEFINITION_BODY(get_arguments)
{
	UNUSED(n);
	return parameters(ctx, (uint32_t)args[0].u.i, true, out);
}

DEFINITION_BODY(get_identity_arguments)
{
	UNUSED(n);
	return parameters(ctx, (uint32_t)args[0].u.i, false, out);
}

static const char *
result_of(struct arena *a, const struct ex_func *f)
{
	return arena_printf(
	    a, "%s%s", f->set ? "SETOF " : "", gw_routine_type_name(a, f->ret));
}

DEFINITION_BODY(get_result)
{
	const struct ex_func *f = ex_func((uint32_t)args[0].u.i);
	const struct ex_agg *g = ex_agg((uint32_t)args[0].u.i);

	UNUSED(n);
	if (f)
		ex_set_str(out, str_c(result_of(ctx->arena, f)));
	else if (g)
		ex_set_str(
		    out, str_c(gw_routine_type_name(ctx->arena, g->ret)));
	else
		return gw_routine_text(
		    ctx, (uint32_t)args[0].u.i, GW_ROUTINE_RESULT, out);
	return NULL;
}

DEFINITION_BODY(get_arg_default)
{
	const struct ex_func *f = ex_func((uint32_t)args[0].u.i);
	int64_t i = args[1].u.i;
	const char *text = f && i >= 1 && i <= f->n_args
			       ? default_text(ctx->arena, f, (uint32_t)i - 1)
			       : NULL;

	UNUSED(n);
	if (!f)
		return gw_routine_default(ctx, (uint32_t)args[0].u.i, i, out);
	if (text)
		ex_set_str(out, str_c(text));
	return NULL;
}

DEFINITION_BODY(get_functiondef)
{
	const struct ex_func *f = ex_func((uint32_t)args[0].u.i);
	const struct ex_agg *g = ex_agg((uint32_t)args[0].u.i);
	struct gw_caller caller;
	const char *name;
	struct buf list;

	UNUSED(n);
	if (g)
		return ERR(ctx->arena, ERRCODE_WRONG_OBJECT_TYPE,
		    "\"%s\" is an aggregate function", ex_member_name(g->name));
	if (!f)
		return gw_routine_text(
		    ctx, (uint32_t)args[0].u.i, GW_ROUTINE_DEFINITION, out);
	name = f->name;
	if (sql_extension_of(f)) {
		uint32_t schema;

		TRY(gw_caller_of(ctx, &caller));
		schema = sql_member_schema(&caller.env, sql_extension_of(f));
		if (!schema)
			return NULL;
		name = gw_qualified_name(ctx->arena, caller.catalog, schema,
		    str_c(ex_member_name(name)));
	}
	buf_init(&list, ctx->arena);
	put_parameters(&list, f, true);
	ex_set_str(
	    out, str_c(arena_printf(ctx->arena,
		     "CREATE OR REPLACE FUNCTION %s%s(%s)\n RETURNS %s\n"
		     " LANGUAGE internal\n %s%s\nAS $function$%s$function$\n",
		     strchr(f->name, '.') ? "" : "pg_catalog.", name,
		     buf_cstr(&list), result_of(ctx->arena, f),
		     f->volatility == EX_IMMUTABLE ? "IMMUTABLE"
		     : f->volatility == EX_STABLE  ? "STABLE"
						   : "VOLATILE",
		     f->strict ? " STRICT" : "", f->name)));
	return NULL;
}

DEFINITION_BODY(get_sqlbody)
{
	UNUSED(n);
	return gw_routine_text(
	    ctx, (uint32_t)args[0].u.i, GW_ROUTINE_BODY, out);
}

BODY(oidvectortypes)
{
	struct ex_array types = ex_array_open(args[0]);
	struct buf b;
	struct val v;

	UNUSED(n);
	buf_init(&b, ctx->arena);
	while (ex_array_next(&types, &v))
		buf_printf(&b, "%s%s", b.len ? ", " : "",
		    gw_routine_type_name(ctx->arena, (uint32_t)v.u.i));
	ex_set_str(out, str_c(buf_cstr(&b)));
	return NULL;
}

static const struct ex_func funcs[] = {
    FN_STABLE(
	2162, "pg_get_function_arguments", get_arguments, EX_TEXT, EX_OID),
    FN_STABLE(2232, "pg_get_function_identity_arguments",
	get_identity_arguments, EX_TEXT, EX_OID),
    FN_STABLE(2165, "pg_get_function_result", get_result, EX_TEXT, EX_OID),
    FN_STABLE(3808, "pg_get_function_arg_default", get_arg_default, EX_TEXT,
	EX_OID, EX_INT4),
    FN_STABLE(2098, "pg_get_functiondef", get_functiondef, EX_TEXT, EX_OID),
    FN_STABLE(6197, "pg_get_function_sqlbody", get_sqlbody, EX_TEXT, EX_OID),
    FN_STABLE(1349, "oidvectortypes", oidvectortypes, EX_TEXT, EX_OIDVECTOR),
};
GW_FUNCTIONS(routines);
