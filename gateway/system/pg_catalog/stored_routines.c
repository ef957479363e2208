#include "gateway/system/pg_catalog/stored_routines.h"

#include <stdlib.h>

#include "cluster/options.h"
#include "gateway/system/acl.h"
#include "sql/parse/lex.h"

#define DEFAULT_COST 100
#define DEFAULT_ROWS 1000

const struct cl_routine *
gw_stored_routine(const struct sql_env *env, uint32_t oid)
{
	const struct cl_object *o = cl_find(env->catalog, CL_ROUTINE, oid);

	return o && !o->unnamed && gw_schema_is_local(env, o->u.routine.schema)
		   ? &o->u.routine
		   : NULL;
}

const struct cl_object *
gw_each_stored_routine(const struct sql_env *env, size_t *at)
{
	const struct cl_object *o;

	while ((o = cl_each(env->catalog, CL_ROUTINE, at)) &&
	       !gw_stored_routine(env, o->id))
		;
	return o;
}

static double
estimate(struct arena *a, struct str text, double usual)
{
	return text.len ? strtod(arena_cstr(a, text), NULL) : usual;
}

/* ---- pg_proc ---- */

static uint32_t
variadic_element(uint32_t type)
{
	return type == EX_ANYARRAY             ? EX_ANYELEMENT
	       : type == EX_ANYCOMPATIBLEARRAY ? EX_ANYCOMPATIBLE
	       : type == EX_ANY                ? EX_ANY
					       : ex_type_elem(type);
}

static void
set_arguments(struct gw_fill *f, const struct cl_routine *r)
{
	uint32_t n = r->n_args, n_inputs = 0, n_defaults = 0;
	uint32_t *types = NEW_N(f->scratch, uint32_t, 2 * n + 1);
	struct str *modes = NEW_N(f->scratch, struct str, 2 * n + 1);
	uint32_t *inputs = types + n;
	struct str *names = modes + n;
	bool any_mode = false, any_name = false;

	for (uint32_t i = 0; i < n; i++) {
		const struct cl_routine_arg *arg = &r->args[i];

		types[i] = arg->type;
		modes[i] =
		    str_c(arena_printf(f->scratch, "%c", (int)arg->mode));
		names[i] = arg->name;
		any_mode |= arg->mode != CL_ARG_IN;
		any_name |= arg->name.len != 0;
		n_defaults += arg->default_value != NULL;
		if (cl_arg_is_input(arg))
			inputs[n_inputs++] = arg->type;
		if (arg->mode == CL_ARG_VARIADIC)
			gw_set_int(
			    f, "provariadic", variadic_element(arg->type));
	}
	gw_set_int(f, "pronargs", n_inputs);
	gw_set_int(f, "pronargdefaults", n_defaults);
	gw_set_ints(f, "proargtypes", inputs, n_inputs);
	if (any_mode) {
		gw_set_ints(f, "proallargtypes", types, n);
		gw_set_strs(f, "proargmodes", modes, n);
	}
	if (any_name)
		gw_set_strs(f, "proargnames", names, n);
	if (n_defaults)
		gw_set_tree(f, "proargdefaults", "ARGUMENTS", r->id, 0);
}

static void
set_estimate(struct gw_fill *f, const char *column, double value)
{
	gw_set(f, column, (struct val){.type = EX_FLOAT4, .u.d = (float)value});
}

struct err *
gw_emit_stored_routine(struct gw_fill *f, const struct cl_routine *r)
{
	bool aggregate = r->form == CL_AGGREGATE;

	gw_set_int(f, "oid", r->id);
	gw_set_str(f, "proname", r->name);
	gw_set_int(f, "pronamespace", r->schema);
	gw_set_int(f, "proowner", r->owner);
	gw_set_int(f, "prolang",
	    aggregate                        ? GW_INTERNAL_LANGUAGE
	    : r->language == CL_LANGUAGE_SQL ? GW_SQL_LANGUAGE
					     : GW_PLPGSQL_LANGUAGE);
	set_estimate(f, "procost",
	    estimate(f->scratch, r->cost, aggregate ? 1 : DEFAULT_COST));
	set_estimate(f, "prorows",
	    estimate(f->scratch, r->rows, r->returns_set ? DEFAULT_ROWS : 0));
	gw_set_char(f, "prokind", (char)r->form);
	gw_set_bool(f, "prosecdef", r->security_definer);
	gw_set_bool(f, "proleakproof", r->leakproof);
	gw_set_bool(f, "proisstrict", r->strict);
	gw_set_bool(f, "proretset", r->returns_set);
	gw_set_char(f, "provolatile", (char)r->volatility);
	gw_set_char(f, "proparallel", r->parallel ? (char)r->parallel : 'u');
	gw_set_int(f, "prorettype", r->returns);
	set_arguments(f, r);
	if (r->standard_body)
		gw_set_tree(f, "prosqlbody", "BODY", r->id, 0);
	else
		gw_set_str(f, "prosrc",
		    aggregate ? STR("aggregate_dummy") : r->body.text);
	gw_set_options(f, "proconfig", r->settings);
	TRY(gw_set_acl(f, "proacl", r->acl));
	return gw_emit(f);
}

/* ---- arguments and results ---- */

const char *
gw_routine_type_name(struct arena *a, uint32_t type)
{
	return type == EX_ANY ? "\"any\"" : ex_type_format(a, type, -1);
}

static const char *
mode_word(const struct cl_routine *r, enum cl_arg_mode mode)
{
	switch (mode) {
	case CL_ARG_IN:
		return r->form == CL_PROCEDURE ? "IN " : "";
	case CL_ARG_OUT:
		return "OUT ";
	case CL_ARG_INOUT:
		return "INOUT ";
	case CL_ARG_VARIADIC:
		return "VARIADIC ";
	default:
		return "";
	}
}

/* With GW_ROUTINE_RESULT, the columns of RETURNS TABLE. */
static struct err *
put_arguments(const struct sql_print *p, const struct cl_routine *r,
    enum gw_routine_text what, struct buf *b)
{
	const char *comma = "";

	for (uint32_t i = 0; i < r->n_args; i++) {
		const struct cl_routine_arg *arg = &r->args[i];
		struct str value = STR_NONE;

		if ((arg->mode == CL_ARG_TABLE) !=
			(what == GW_ROUTINE_RESULT) ||
		    (what == GW_ROUTINE_DEFAULTS && !arg->default_value))
			continue;
		if (what != GW_ROUTINE_IDENTITY)
			TRY(sql_print_argument_default(p, arg, &value));
		buf_str(b, str_c(comma));
		comma = ", ";
		if (what != GW_ROUTINE_DEFAULTS)
			buf_printf(b, "%s%s%s%s%s", mode_word(r, arg->mode),
			    arg->name.len ? sql_print_ident(p->arena, arg->name)
					  : "",
			    arg->name.len ? " " : "",
			    gw_routine_type_name(p->arena, arg->type),
			    value.len ? " DEFAULT " : "");
		buf_str(b, value);
	}
	return NULL;
}

static struct err *
put_result(const struct sql_print *p, const struct cl_routine *r, struct buf *b)
{
	if (!r->n_args || r->args[r->n_args - 1].mode != CL_ARG_TABLE) {
		buf_printf(b, "%s%s", r->returns_set ? "SETOF " : "",
		    gw_routine_type_name(p->arena, r->returns));
		return NULL;
	}
	buf_str(b, STR("TABLE("));
	TRY(put_arguments(p, r, GW_ROUTINE_RESULT, b));
	buf_u8(b, ')');
	return NULL;
}

/* ---- CREATE OR REPLACE ---- */

static void
put_options(struct arena *a, const struct cl_routine *r, struct buf *b)
{
	double cost = estimate(a, r->cost, DEFAULT_COST);
	double rows = estimate(a, r->rows, DEFAULT_ROWS);
	size_t start = b->len;

	buf_printf(b, "%s%s%s%s%s",
	    r->volatility == CL_IMMUTABLE ? " IMMUTABLE"
	    : r->volatility == CL_STABLE  ? " STABLE"
					  : "",
	    r->parallel == 's' ? " PARALLEL SAFE"
	    : r->parallel      ? " PARALLEL RESTRICTED"
			       : "",
	    r->strict ? " STRICT" : "",
	    r->security_definer ? " SECURITY DEFINER" : "",
	    r->leakproof ? " LEAKPROOF" : "");
	if (cost != DEFAULT_COST)
		buf_printf(b, " COST %g", cost);
	if (rows != DEFAULT_ROWS)
		buf_printf(b, " ROWS %g", rows);
	if (b->len > start)
		buf_u8(b, '\n');
}

/* SET quotes each of its values, so a path has to be given name by name. */
static void
put_path(struct arena *a, struct str value, struct buf *b)
{
	struct sql_lexer x = {value, 0};
	const char *comma = "";
	struct sql_token t;

	while ((t = sql_lex_next(&x)).kind != SQL_TOK_END) {
		if (t.kind != SQL_TOK_WORD && t.kind != SQL_TOK_QUOTED)
			continue;
		buf_printf(b, "%s%s", comma,
		    sql_print_literal(a, str_c(sql_token_name(a, value, t))));
		comma = ", ";
	}
	buf_str(b, *comma ? STR("") : STR("''"));
}

static void
put_settings(struct arena *a, struct str list, struct buf *b)
{
	struct str name, value;

	while (cl_options_next(&list, &name, &value)) {
		buf_printf(b, " SET %s TO ", sql_print_ident(a, name));
		if (str_eq(name, STR("search_path")))
			put_path(a, value, b);
		else
			buf_str(b, str_c(sql_print_literal(a, value)));
		buf_u8(b, '\n');
	}
}

static void
put_quoted_body(struct arena *a, const struct cl_routine *r, struct buf *b)
{
	const char *body = arena_cstr(a, r->body.text);
	struct buf tag;

	buf_init(&tag, a);
	buf_str(&tag,
	    r->form == CL_PROCEDURE ? STR("$procedure") : STR("$function"));
	while (strstr(body, buf_cstr(&tag)))
		buf_u8(&tag, 'x');
	buf_printf(b, "AS %s$%s%s$", buf_cstr(&tag), body, buf_cstr(&tag));
}

static struct err *
put_definition(
    const struct sql_print *p, const struct cl_routine *r, struct buf *b)
{
	struct arena *a = p->arena;
	struct str body = STR_NONE;

	if (r->form == CL_AGGREGATE)
		return ERR(a, ERRCODE_WRONG_OBJECT_TYPE,
		    "\"%.*s\" is an aggregate function", STR_FMT(r->name));
	buf_printf(b, "CREATE OR REPLACE %s %s.%s(",
	    r->form == CL_PROCEDURE ? "PROCEDURE" : "FUNCTION",
	    r->schema == CL_SCHEMA_TEMP
		? "pg_temp"
		: sql_print_ident(
		      a, sql_schema_name(p->env->catalog, r->schema)),
	    sql_print_ident(a, r->name));
	TRY(put_arguments(p, r, GW_ROUTINE_ARGUMENTS, b));
	buf_u8(b, ')');
	if (r->form != CL_PROCEDURE) {
		buf_str(b, STR("\n RETURNS "));
		TRY(put_result(p, r, b));
	}
	buf_printf(b, "\n LANGUAGE %s\n",
	    sql_print_ident(
		a, str_c(r->language == CL_LANGUAGE_SQL ? "sql" : "plpgsql")));
	put_options(a, r, b);
	put_settings(a, r->settings, b);
	if (r->standard_body)
		TRY(sql_print_body(p, r, &body));
	else
		put_quoted_body(a, r, b);
	buf_printf(b, "%.*s\n", STR_FMT(body));
	return NULL;
}

struct err *
gw_routine_text(const struct ex_ctx *ctx, uint32_t oid,
    enum gw_routine_text what, struct val *out)
{
	struct gw_caller call;
	struct sql_print p = {ctx->arena, &call.env, false};
	const struct cl_routine *r;
	struct buf b;

	TRY(gw_caller_of(ctx, &call));
	r = gw_stored_routine(&call.env, oid);
	if (!r || (what == GW_ROUTINE_BODY && !r->standard_body) ||
	    (what == GW_ROUTINE_RESULT && r->form == CL_PROCEDURE))
		return NULL;
	out->null = false;
	if (what == GW_ROUTINE_BODY)
		return sql_print_body(&p, r, &out->u.s);
	buf_init(&b, ctx->arena);
	TRY(what == GW_ROUTINE_DEFINITION ? put_definition(&p, r, &b)
	    : what == GW_ROUTINE_RESULT   ? put_result(&p, r, &b)
					  : put_arguments(&p, r, what, &b));
	ex_set_str(out, str_c(buf_cstr(&b)));
	return NULL;
}

struct err *
gw_routine_default(
    const struct ex_ctx *ctx, uint32_t oid, int64_t number, struct val *out)
{
	struct gw_caller call;
	struct sql_print p = {ctx->arena, &call.env, false};
	const struct cl_routine *r;

	TRY(gw_caller_of(ctx, &call));
	r = gw_stored_routine(&call.env, oid);
	if (!r || number < 1 || number > r->n_args ||
	    !r->args[number - 1].default_value)
		return NULL;
	out->null = false;
	return sql_print_argument_default(&p, &r->args[number - 1], &out->u.s);
}
