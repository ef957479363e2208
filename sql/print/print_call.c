/* Calls of functions and aggregates, windows and sort keys. */
#include "expr/agg/agg.h"
#include "sql/ast/json.h"
#include "sql/ast/xml.h"
#include "sql/bind/extension.h"
#include "sql/bind/system.h"
#include "sql/bind/user_type.h"
#include "sql/print/print_int.h"
#include "sql/routine/aggregate.h"
#include "sql/routine/signature.h"

/* ---- sort keys and windows ---- */

struct sql_phrase *
sql_print_key(
    struct sql_printer *p, struct sql_phrase *x, const struct sql_order *o)
{
	bool bare = x->form == SQL_FORM_COLUMN ||
		    x->form == SQL_FORM_CONSTANT ||
		    x->form == SQL_FORM_SUBQUERY ||
		    (!p->pretty && x->form != SQL_FORM_CALL);

	x = sql_phrase(p, SQL_FORM_ATOM, bare ? "%p" : "(%p)", x);
	if (!o)
		return x;
	if (o->using_op)
		sql_phrase_add(p, x, " USING %s", o->using_op);
	if (o->desc)
		sql_phrase_add(p, x, " DESC");
	if (o->nulls == SQL_NULLS_FIRST && !o->desc)
		sql_phrase_add(p, x, " NULLS FIRST");
	if (o->nulls == SQL_NULLS_LAST && (o->desc || o->using_op))
		sql_phrase_add(p, x, " NULLS LAST");
	return x;
}

static struct sql_phrase *
key_of(
    struct sql_printer *p, const struct sql_expr *e, const struct sql_order *o)
{
	return sql_print_key(
	    p, sql_print_settled(p, sql_print_expr(p, e), EX_TEXT), o);
}

/* With DISTINCT, a sort key must be written as the argument that it repeats. */
static struct sql_phrase *
order_by(struct sql_printer *p, const struct sql_orders *order,
    const struct sql_expr *call, struct sql_phrase *const *args)
{
	struct sql_phrase *x = sql_phrase(p, SQL_FORM_ATOM, "ORDER BY ");

	for (uint32_t i = 0; i < order->n; i++) {
		const struct sql_order *o = &order->items[i];
		struct sql_phrase *key = NULL;

		for (uint32_t k = 0; call && k < call->n_args; k++)
			if (sql_expr_equal(o->expr, call->args[k]))
				key = sql_print_key(p, args[k], o);
		sql_phrase_add(
		    p, x, i ? ", %p" : "%p", key ? key : key_of(p, o->expr, o));
	}
	return x;
}

struct sql_phrase *
sql_print_order(struct sql_printer *p, const struct sql_orders *order)
{
	return order_by(p, order, NULL, NULL);
}

/* An interval literal is read with the stored settings, so it needs its type.
 */
static struct sql_phrase *
frame_offset(struct sql_printer *p, const struct sql_window *w, int end)
{
	struct sql_phrase *x = sql_print_expr(p, w->offsets[end]);
	const struct sql_traced_type *key =
	    w->frame.unit == SQL_FRAME_RANGE && w->order.n
		? sql_traced_type(p->trace, w->order.items[0].expr)
		: NULL;

	return key && strchr("DT", ex_type(key->type)->category)
		   ? sql_print_settled(p, x, EX_INTERVAL)
		   : x;
}

static struct sql_phrase *
frame_bound(struct sql_printer *p, const struct sql_window *w, int end)
{
	enum sql_frame_bound bound = w->frame.bounds[end];

	if (bound == SQL_BOUND_CURRENT)
		return sql_phrase(p, SQL_FORM_ATOM, "CURRENT ROW");
	if (bound == SQL_BOUND_UNBOUNDED)
		return sql_phrase(p, SQL_FORM_ATOM,
		    end ? "UNBOUNDED FOLLOWING" : "UNBOUNDED PRECEDING");
	return sql_phrase(p, SQL_FORM_ATOM,
	    bound == SQL_BOUND_PRECEDING ? "%p PRECEDING" : "%p FOLLOWING",
	    frame_offset(p, w, end));
}

struct sql_phrase *
sql_print_window(struct sql_printer *p, const struct sql_window *w)
{
	static const char *const units[] = {[SQL_FRAME_RANGE] = "RANGE",
	    [SQL_FRAME_ROWS] = "ROWS",
	    [SQL_FRAME_GROUPS] = "GROUPS"};
	static const char *const exclusions[] = {[SQL_EXCLUDE_NONE] = "",
	    [SQL_EXCLUDE_ROW] = " EXCLUDE CURRENT ROW",
	    [SQL_EXCLUDE_GROUP] = " EXCLUDE GROUP",
	    [SQL_EXCLUDE_TIES] = " EXCLUDE TIES"};
	struct sql_phrase *x = sql_phrase(p, SQL_FORM_ATOM, "");

	if (w->base)
		sql_phrase_add(p, x, "%i", w->base);
	for (uint32_t i = 0; i < w->partition.n; i++)
		sql_phrase_add(p, x, i ? ", %p" : "PARTITION BY %p",
		    key_of(p, w->partition.items[i], NULL));
	if (w->order.n)
		sql_phrase_add(p, x, x->n ? " %p" : "%p",
		    order_by(p, &w->order, NULL, NULL));
	if (w->has_frame)
		sql_phrase_add(p, x, "%s%s BETWEEN %p AND %p%s",
		    x->n ? " " : "", units[w->frame.unit], frame_bound(p, w, 0),
		    frame_bound(p, w, 1), exclusions[w->frame.exclude]);
	return sql_phrase(p, SQL_FORM_ATOM, "(%p)", x);
}

/* ---- arguments ---- */

/* The stored routine that e calls, or NULL. */
static const struct sql_match *
routine_called(struct sql_printer *p, const struct sql_expr *e,
    struct sql_phrase *const *args)
{
	struct expr **typed = NEW_N(p->arena, struct expr *, e->n_args + 1);
	const struct sql_match *m;

	for (uint32_t i = 0; i < e->n_args; i++) {
		uint32_t type = args[i]->value.type;

		typed[i] =
		    ex_const(p->arena, val_null(type ? type : EX_UNKNOWN));
		typed[i]->domain = args[i]->value.domain;
	}
	return sql_routine_resolve(&p->bind, e, typed, e->n_args, false, &m)
		   ? NULL
		   : m;
}

/* Another routine of the same name may take the base type of a domain. */
static struct sql_phrase *
as_declared(struct sql_printer *p, struct sql_phrase *x, struct sql_declared t)
{
	return t.domain ? sql_print_cast(p, x,
			      (struct sql_traced_type){
				  t.type, t.typmod, t.domain, NULL})
			: sql_print_coerced(p, x, t.type);
}

/* The current name of the routine; its arguments get their implicit casts. */
static struct sql_phrase *
routine_name(struct sql_printer *p, const struct sql_match *m,
    struct sql_phrase **args, uint32_t n)
{
	const struct cl_catalog *c = p->session->catalog;
	const char *name = arena_cstr(p->arena, m->routine->name);

	for (uint32_t i = 0; i < n; i++)
		if (args[i]->value.type &&
		    !ex_type_is_polymorphic(m->declared[i]))
			args[i] = as_declared(
			    p, args[i], sql_type_declared(c, m->declared[i]));
	if (sql_routine_is_visible(p->session, m->routine))
		return sql_phrase(p, SQL_FORM_CALL, "%i", name);
	return sql_phrase(p, SQL_FORM_CALL, "%i.%i",
	    arena_cstr(p->arena, sql_schema_name(c, m->routine->schema)), name);
}

/* The schema of a built-in function or aggregate, which `x` may own. */
static const char *
home_schema(struct sql_printer *p, const struct ex_extension *x)
{
	return x ? arena_cstr(p->arena, sql_schema_name(p->session->catalog,
					    sql_member_schema(p->session, x)))
		 : "pg_catalog";
}

/* A built-in function can hide a member, as gen_random_uuid does. */
static const char *
member_schema(struct sql_printer *p, const struct ex_func *f,
    const struct ex_call_form *form)
{
	const struct sql_env *env = p->session;
	const struct ex_func *found;

	if (!sql_find_function(p->arena, env, NULL, form, &found) && found == f)
		return NULL;
	return home_schema(p, sql_extension_of(f));
}

/* Whether the reader of the text would take the bare name for a stored routine.
 * The arguments are printed with their casts to the `declared` types. */
static bool
is_hidden(struct sql_printer *p, const struct sql_expr *e,
    const uint32_t *types, const uint32_t *declared)
{
	struct expr **typed = NEW_N(p->arena, struct expr *, e->n_args + 1);
	struct sql_bind reader = {.arena = p->arena, .env = p->session};
	struct sql_call call = *e->u.call;
	struct sql_expr bare = *e;
	const struct sql_match *m;

	call.name.schema = NULL;
	bare.u.call = &call;
	for (uint32_t i = 0; i < e->n_args; i++)
		typed[i] = ex_const(p->arena,
		    val_null(declared[i] == EX_ANY ||
				     ex_type_is_polymorphic(declared[i])
				 ? types[i]
				 : declared[i]));
	return sql_routine_resolve(
		   &reader, &bare, typed, e->n_args, false, &m) ||
	       m;
}

/* The declared types of the arguments; false if no function or aggregate of
 * that name takes them. It sets *schema if the reader of the text needs a
 * qualifier. */
static bool
declared_types(struct sql_printer *p, const struct sql_expr *e,
    const uint32_t *types, uint32_t *declared, const char **schema)
{
	const struct sql_call *c = e->u.call;
	struct ex_call_form form = {
	    str_c(c->name.name), types, e->n_args, c->arg_names, c->variadic};
	const struct ex_func *f;
	const struct ex_agg *g;
	const struct sql_env *env = p->bind.env;

	if (!c->within_group && e->n_args <= EX_AGG_ARGS_MAX &&
	    ex_agg_exists(form.name) &&
	    !sql_find_agg(p->arena, env, c->name.schema, &form, &g)) {
		*schema = sql_member_qualifier(
		    p->arena, p->session, ex_extension_of_name(g->name));
		memcpy(declared, g->args, e->n_args * sizeof *declared);
		if (!*schema && is_hidden(p, e, types, declared))
			*schema = home_schema(p, ex_extension_of_name(g->name));
		return true;
	}
	if (sql_find_function(p->arena, env, c->name.schema, &form, &f))
		return false;
	if (sql_extension_of(f))
		*schema = member_schema(p, f, &form);
	for (uint32_t i = 0; i < e->n_args; i++)
		declared[i] =
		    ex_func_arg(f, c->arg_names && c->arg_names[i]
				       ? ex_func_arg_named(f, c->arg_names[i])
				       : i);
	if (c->variadic && f->variadic)
		declared[e->n_args - 1] = EX_ANY;
	if (!*schema && is_hidden(p, e, types, declared))
		*schema = home_schema(p, sql_extension_of(f));
	return true;
}

/* Returns whether the call is one of a function or aggregate. */
static bool
coerce_arguments(struct sql_printer *p, const struct sql_expr *e,
    struct sql_phrase **args, const char **schema)
{
	uint32_t n = e->n_args, result = EX_BOOL;
	uint32_t *types = NEW_N(p->arena, uint32_t, 2 * n + 1);
	uint32_t *declared = types + n;

	for (uint32_t i = 0; i < n; i++)
		if (!(types[i] = args[i]->value.type))
			return true;
	if (!declared_types(p, e, types, declared, schema))
		return false;
	/* An array of a domain fits anyarray as it is. */
	if (n == 1 && declared[0] == EX_ANYARRAY &&
	    sql_print_array_below(p, args[0]->value.domain)) {
		struct sql_traced_type to = args[0]->value;

		to.domain = sql_print_array_below(p, to.domain);
		args[0] = sql_print_cast(p, args[0], to);
		return true;
	}
	if (!ex_polymorphic_resolve(p->arena, declared, types, n, &result))
		for (uint32_t i = 0; i < n; i++)
			if (!sql_print_passes_domain(p, e, args[i]))
				args[i] =
				    sql_print_coerced(p, args[i], declared[i]);
	return true;
}

/* ---- functions with a syntax of their own ---- */

/* The grammar turns that syntax into a call in pg_catalog. A digit in a pattern
 * stands for that argument. */
static const struct syntax {
	const char *name;
	uint32_t n_args;
	const char *pattern;
} syntaxes[] = {
    {"btrim", 1, "TRIM(BOTH FROM 0)"},
    {"btrim", 2, "TRIM(BOTH 1 FROM 0)"},
    {"ltrim", 1, "TRIM(LEADING FROM 0)"},
    {"ltrim", 2, "TRIM(LEADING 1 FROM 0)"},
    {"rtrim", 1, "TRIM(TRAILING FROM 0)"},
    {"rtrim", 2, "TRIM(TRAILING 1 FROM 0)"},
    {"position", 2, "POSITION((1) IN (0))"},
    {"substring", 2, "SUBSTRING(0 FROM 1)"},
    {"substring", 3, "SUBSTRING(0 FROM 1 FOR 2)"},
    {"overlay", 3, "OVERLAY(0 PLACING 1 FROM 2)"},
    {"overlay", 4, "OVERLAY(0 PLACING 1 FROM 2 FOR 3)"},
    {"overlaps", 4, "((0, 1) OVERLAPS (2, 3))"},
    {"timezone", 2, "(1 AT TIME ZONE 0)"},
    {"timezone", 1, "(0 AT LOCAL)"},
    {"xmlexists", 2, "XMLEXISTS((0) PASSING (1))"},
    {"pg_collation_for", 1, "COLLATION FOR (0)"},
};

static struct sql_phrase *
by_pattern(struct sql_printer *p, const char *pattern, struct sql_phrase **args)
{
	struct sql_phrase *x = sql_phrase(p, SQL_FORM_CALL, "");

	while (*pattern) {
		size_t len = strcspn(pattern, "0123");

		sql_phrase_add(
		    p, x, "%s", arena_cstr(p->arena, str_of(pattern, len)));
		pattern += len;
		if (*pattern)
			sql_phrase_add(p, x, "%p", args[*pattern++ - '0']);
	}
	return x;
}

/* This syntax hides implicit casts. `coerced` are the arguments with them. */
static struct sql_phrase *
special_syntax(struct sql_printer *p, const struct sql_expr *e,
    struct sql_phrase **args, struct sql_phrase *const *coerced)
{
	const struct sql_call *c = e->u.call;
	const char *name = c->name.name;

	if (c->arg_names || c->variadic || !e->n_args)
		return NULL;
	for (uint32_t i = 0; i < e->n_args; i++)
		args[i] = args[i]->untyped || args[i]->collated ? coerced[i]
								: args[i];
	if (!strcmp(name, "extract") && e->n_args == 2 &&
	    e->args[0]->kind == SQL_E_STRING &&
	    !e->args[0]->u.text[strspn(
		e->args[0]->u.text, "abcdefghijklmnopqrstuvwxyz_")])
		return sql_phrase(p, SQL_FORM_CALL, "EXTRACT(%s FROM %p)",
		    e->args[0]->u.text, args[1]);
	if (!strcmp(name, "substring") &&
	    coerced[e->n_args - 1]->value.type != EX_INT4)
		return NULL;
	for (size_t i = 0; i < sizeof syntaxes / sizeof *syntaxes; i++) {
		if (strcmp(name, syntaxes[i].name) != 0 ||
		    e->n_args != syntaxes[i].n_args)
			continue;
		for (uint32_t k = 0; k < e->n_args && !strcmp(name, "timezone");
		     k++)
			args[k] =
			    sql_phrase_operand(p, args[k], SQL_FORM_CAST, 0);
		return by_pattern(p, syntaxes[i].pattern, args);
	}
	return NULL;
}

/* ---- calls ---- */

/* The name of a user's type, if the call casts to it or constructs it. */
static const char *
type_called(struct sql_printer *p, const struct sql_expr *e,
    struct sql_phrase *const *args)
{
	const struct sql_traced_type *t = sql_traced_type(p->trace, e);
	uint32_t type = !t ? 0 : t->domain ? t->domain : t->type;

	if ((ex_type_kind(type) == EX_KIND_BUILTIN &&
		!ex_is_extension_type(type)) ||
	    (e->n_args == 1 && ex_type_is_record(args[0]->value.type)))
		return NULL;
	return sql_print_type(p->arena, type, -1);
}

/* Whether the call casts to a built-in type, and its bare name would find a
 * user's type or routine. */
static bool
is_hidden_cast(struct sql_printer *p, const struct sql_expr *e,
    struct sql_phrase *const *args)
{
	const struct sql_name bare = {.name = e->u.call->name.name};
	const uint32_t *given;
	uint32_t type;

	if (e->n_args != 1)
		return false;
	given = &args[0]->value.type;
	return ex_func_is_cast(str_c(bare.name), *given, &type) &&
	       (!sql_means_builtin_type(p->session, &bare) ||
		   is_hidden(p, e, given, given));
}

static void
add_arguments(struct sql_printer *p, struct sql_phrase *x,
    const struct sql_expr *e, struct sql_phrase *const *args,
    const struct sql_match *stored)
{
	const struct sql_call *c = e->u.call;
	bool packs = stored && stored->packs && !c->distinct;
	uint32_t n = e->n_args;

	sql_phrase_add(p, x, c->star ? "(*" : c->distinct ? "(DISTINCT " : "(");
	for (uint32_t i = 0; i < n; i++) {
		if (packs && stored->at[i] == stored->at[n - 1]) {
			sql_phrase_add(p, x, "%sVARIADIC ARRAY[%l]",
			    i ? ", " : "", args + i, n - i);
			break;
		}
		sql_phrase_add(p, x, "%s%s", i ? ", " : "",
		    c->variadic && i + 1 == e->n_args ? "VARIADIC " : "");
		if (c->arg_names && c->arg_names[i])
			sql_phrase_add(p, x, "%i => ", c->arg_names[i]);
		sql_phrase_add(p, x, "%p", args[i]);
	}
	if (c->order.n)
		sql_phrase_add(p, x,
		    c->within_group ? ") WITHIN GROUP (%p" : " %p",
		    order_by(p, &c->order, c->distinct ? e : NULL, args));
	sql_phrase_add(p, x, ")");
}

static struct sql_phrase *
add_filter_and_window(
    struct sql_printer *p, struct sql_phrase *x, const struct sql_call *c)
{
	if (c->filter)
		sql_phrase_add(
		    p, x, " FILTER (WHERE %p)", sql_print_expr(p, c->filter));
	if (c->over && c->over->name)
		sql_phrase_add(p, x, " OVER %i", c->over->name);
	else if (c->over)
		sql_phrase_add(p, x, " OVER %p", sql_print_window(p, c->over));
	return x;
}

struct sql_phrase *
sql_print_call(
    struct sql_printer *p, const struct sql_expr *e, struct sql_phrase **args)
{
	const struct sql_call *c = e->u.call;
	bool system = c->name.schema && !strcmp(c->name.schema, "pg_catalog");
	struct sql_phrase **given =
	    arena_dup(p->arena, args, (e->n_args + 1) * sizeof *args);
	const char *type = NULL, *schema;
	const struct sql_match *stored;
	struct sql_phrase *x;

	if (sql_xml_kind(e))
		return sql_print_xml(p, e, args);
	if (c->form != SQL_CALL_FUNCTION)
		return sql_phrase(
		    p, SQL_FORM_CALL, "GROUPING(%l)", args, e->n_args);
	stored = c->json ? NULL : routine_called(p, e, args);
	if (!stored && sql_json_of(e) &&
	    (c->json || sql_json_of(e)->kind != SQL_JSON_PARSE))
		return add_filter_and_window(p, sql_print_json(p, e, args), c);
	if (!stored && !e->n_args && strcmp(c->name.name, "merge_action") == 0)
		return sql_phrase(p, SQL_FORM_CALL, "MERGE_ACTION()");
	schema = system ? NULL : c->name.schema;
	if (!stored && !coerce_arguments(p, e, args, &schema) &&
	    !c->within_group) {
		/* f(x) may select a field. */
		x = e->n_args == 1 && !c->over && args[0]->value.bound
			? sql_print_field(p, e->args[0], args[0], c->name.name)
			: NULL;
		if (x)
			return x;
		type = type_called(p, e, args);
		if (type && e->n_args == 1 &&
		    ex_is_extension_type(sql_traced_type(p->trace, e)->type))
			return sql_print_cast(
			    p, args[0], *sql_traced_type(p->trace, e));
		if (is_hidden_cast(p, e, args))
			schema = "pg_catalog";
	}
	x = system ? special_syntax(p, e, given, args) : NULL;
	if (x)
		return x;
	if (stored)
		x = routine_name(p, stored, args, e->n_args);
	else if (type)
		x = sql_phrase(p, SQL_FORM_CALL, "%s", type);
	else if (schema)
		x = sql_phrase(p, SQL_FORM_CALL, "%i.%i", schema, c->name.name);
	else if (sql_json_of(e)) /* json(x), which must not be quoted */
		x = sql_phrase(p, SQL_FORM_CALL, "%s", c->name.name);
	else
		x = sql_phrase(p, SQL_FORM_CALL, "%i", c->name.name);
	add_arguments(p, x, e, args, stored);
	return add_filter_and_window(p, x, c);
}
