/* Calls of functions. */
#include "expr/agg/partitionwise.h"
#include "expr/property.h"
#include "expr/text/collation.h"
#include "expr/xml/xml.h"
#include "sql/bind/bind_json.h"
#include "sql/bind/bind_xml.h"
#include "sql/bind/change.h"
#include "sql/bind/collate.h"
#include "sql/bind/domain_input.h"
#include "sql/bind/extension.h"
#include "sql/bind/match.h"
#include "sql/bind/new_names.h"
#include "sql/bind/user_type.h"
#include "sql/bind/user_value.h"
#include "sql/routine/effects.h"
#include "sql/routine/resolve.h"

/* This function reports the type of an unknown literal as it is. */
#define FN_PG_TYPEOF 1410020

static const uint32_t *
types_of(struct sql_bind *b, struct expr *const *args, uint32_t n)
{
	uint32_t *types = NEW_N(b->arena, uint32_t, n ? n : 1);

	for (uint32_t i = 0; i < n; i++)
		types[i] = args[i]->type;
	return types;
}

/* ---- functions ---- */

/* The record that a polymorphic result is made of, or the elements of. */
static const struct ex_shape *
inherited_shape(const struct expr *call)
{
	if (call->type != EX_RECORD && call->type != EX_RECORD_ARRAY)
		return NULL;
	for (uint32_t i = 0; i < call->n_args; i++)
		if (ex_type_is_polymorphic(ex_func_arg(call->u.func, i)))
			return call->args[i]->shape;
	return NULL;
}

/* The output columns, with polymorphic types resolved. */
static struct err *
resolve_columns(struct sql_bind *b, struct expr *call)
{
	const struct ex_func *f = call->u.func;
	const uint32_t *actual = types_of(b, call->args, call->n_args);
	uint32_t *declared = NEW_N(b->arena, uint32_t, call->n_args + 1);
	struct ex_field *fields = arena_dup(
	    b->arena, f->columns.fields, f->columns.n * sizeof *fields);
	struct ex_shape shape = {f->columns.n, fields, NULL};

	for (uint32_t k = 0; k < shape.n; k++) {
		for (uint32_t i = 0; i < call->n_args; i++)
			declared[i] = ex_func_arg(f, i);
		TRY(ex_polymorphic_resolve(
		    b->arena, declared, actual, call->n_args, &fields[k].type));
	}
	call->shape = arena_dup(b->arena, &shape, sizeof shape);
	return NULL;
}

/* Appends the defaults of the arguments that the call leaves out. */
static struct expr **
with_defaults(struct sql_bind *b, const struct ex_func *f, struct expr **given,
    uint32_t n_given, uint32_t *n)
{
	struct expr **args;

	*n = f->defaults && n_given < f->n_args ? f->n_args : n_given;
	args = NEW_N(b->arena, struct expr *, *n + 1);
	for (uint32_t i = 0; i < *n; i++) {
		const char *text;

		args[i] = i < n_given ? given[i] : NULL;
		if (args[i])
			continue;
		text = f->defaults[i - (f->n_args - f->n_opt)];
		args[i] =
		    ex_const(b->arena, text ? val_str(EX_UNKNOWN, str_c(text))
					    : val_null(EX_UNKNOWN));
	}
	return args;
}

/* After set_config, current_setting cannot be computed ahead of the rows.
 * Nor can the functions that tell whether the transaction has written. */
static const struct ex_func *
follow_settings(struct sql_bind *b, const struct ex_func *f)
{
	const bool follows_writes =
	    f->volatility == EX_STABLE && f->properties & EX_SEES_WRITES;
	struct ex_func *late;

	b->effects |= sql_builtin_effects(f->properties & ~(unsigned)EX_DRAWS);
	if (!follows_writes && (!(b->effects & SQL_SETS_CONFIG) ||
				   strcmp(f->name, "current_setting") != 0))
		return f;
	late = arena_dup(b->arena, f, sizeof *f);
	late->volatility = EX_VOLATILE;
	return late;
}

struct err *
sql_make_call(struct sql_bind *b, const struct ex_func *f, struct expr **args,
    uint32_t n, int position, struct expr **out)
{
	uint32_t *declared, ret = f->ret;

	if (f->id == FN_PG_TYPEOF && args[0]->domain) {
		*out = ex_const(b->arena, val_int(EX_REGTYPE, args[0]->domain));
		(*out)->position = position;
		return NULL;
	}
	/* A literal has no collation until it has a type. */
	if (f->id == EX_FN_COLLATION_FOR && args[0]->node == EX_CONST &&
	    args[0]->type == EX_UNKNOWN && !args[0]->collation.is_explicit) {
		*out = ex_const(b->arena, val_null(EX_TEXT));
		return NULL;
	}
	TRY(sql_member_called(b, f->id));
	f = follow_settings(b, f);
	args = with_defaults(b, f, args, n, &n);
	declared = NEW_N(b->arena, uint32_t, n + 1);
	for (uint32_t i = 0; i < n; i++)
		declared[i] = ex_func_arg(f, i);
	TRY(ex_polymorphic_resolve(
	    b->arena, declared, types_of(b, args, n), n, &ret));
	if (n == 2 && declared[0] == declared[1] &&
	    ex_type_is_polymorphic(ex_func_arg(f, 0)))
		sql_domain_operands(b, args, n);
	for (uint32_t i = 0; i < n; i++) {
		if (args[i]->node == EX_SPREAD || f->id == FN_PG_TYPEOF)
			continue;
		if (declared[i] == EX_ANY)
			TRY(sql_settle_text(b, args[i], &args[i]));
		else
			TRY(sql_coerce(b, args[i], declared[i], -1, EX_IMPLICIT,
			    &args[i]));
	}
	if (f->volatility == EX_VOLATILE)
		sql_note_volatile(b);
	b->has_side_effects |= f->volatility == EX_VOLATILE &&
			       !(f->properties & (EX_NO_EFFECT | EX_DRAWS));
	b->calls_routines |= (f->properties & EX_RUNS_STATEMENTS) != 0;
	*out = ex_call(b->arena, f, args, n);
	(*out)->type = ret;
	(*out)->position = position;
	if (f->columns.n > 1)
		TRY(resolve_columns(b, *out));
	else
		(*out)->shape = inherited_shape(*out);
	TRY(sql_apply_collation(b, out));
	if (b->env->stored && (*out)->node == EX_CALL)
		sql_member_deny(b, *out);
	return NULL;
}

/* These schemas are not in the catalog. */
static bool
is_ours(const struct sql_name *n)
{
	return n->schema && (strcmp(n->schema, "skaidb") == 0 ||
				strcmp(n->schema, "information_schema") == 0);
}

struct err *
sql_check_argument_names(struct sql_bind *b, const struct sql_expr *e)
{
	const char *const *names = e->u.call->arg_names;

	for (uint32_t i = 1; names && i < e->n_args; i++) {
		if (names[i - 1] && !names[i])
			return err_at(ERR(b->arena, ERRCODE_SYNTAX_ERROR,
					  "positional argument cannot follow "
					  "named argument"),
			    sql_expr_position(e->args[i]));
		for (uint32_t k = 0; k < i && k < EX_ARGS_MAX; k++)
			if (names[k] && strcmp(names[k], names[i]) == 0)
				return err_at(
				    ERR(b->arena, ERRCODE_SYNTAX_ERROR,
					"argument name \"%s\" used "
					"more than once",
					names[i]),
				    e->u.call->arg_positions[i]);
	}
	return NULL;
}

/* Puts named arguments in their positions; those left out are NULL. */
static struct expr **
in_position(struct sql_bind *b, const struct ex_func *f,
    const char *const *names, struct expr **given, uint32_t *n)
{
	struct expr **args = NEW_N(b->arena, struct expr *, f->n_args + 1);

	for (uint32_t i = 0; i < *n; i++)
		args[names[i] ? ex_func_arg_named(f, names[i]) : i] = given[i];
	if (f->defaults)
		*n = f->n_args;
	return args;
}

/* Marks the argument after VARIADIC to be spread. */
static struct err *
spread(struct sql_bind *b, const struct ex_func *f, struct expr **arg)
{
	uint32_t each = f->args[f->n_args - 1];

	if (each != EX_ANY)
		TRY(sql_coerce(
		    b, *arg, ex_type_array(each), -1, EX_IMPLICIT, arg));
	if (!ex_type_elem((*arg)->type))
		return err_at(ERR(b->arena, ERRCODE_DATATYPE_MISMATCH,
				  "VARIADIC argument must be an array"),
		    sql_leftmost(*arg));
	*arg =
	    sql_node_of(b, EX_SPREAD, (*arg)->type, arg, 1, (*arg)->position);
	return NULL;
}

/* name(x) is a cast unless a function takes exactly x's type, and a field of x
 * unless any function fits. f is that function or NULL. *out stays NULL if the
 * call is neither. */
static struct err *
cast_or_field(struct sql_bind *b, const struct sql_expr *e, struct str name,
    const struct ex_func *f, struct expr *arg, struct expr **out)
{
	uint32_t type;

	if ((!f || f->args[0] != arg->type) &&
	    ex_func_is_cast(name, arg->type, &type) &&
	    (!ex_new_name(EX_NAME_OF_TYPE, name, 0) ||
		sql_means_builtin_type(b->env, &e->u.call->name)))
		return sql_coerce(b, arg, type, -1, EX_EXPLICIT, out);
	if (f || e->u.call->name.schema)
		return NULL;
	return sql_field_named(b, arg, e->u.call->name.name, e->position, out);
}

static struct err *
bind_func(struct sql_ectx *c, const struct sql_expr *e, struct expr **args,
    uint32_t n, struct expr **out)
{
	struct sql_bind *b = c->b;
	const struct sql_call *call = e->u.call;
	const char *schema = call->name.schema;
	struct ex_call_form form = {
	    .name = str_c(call->name.name),
	    .types = types_of(b, args, n),
	    .n = n,
	    .names = call->arg_names,
	    .variadic = call->variadic,
	};
	const struct ex_func *f;
	struct err *r = sql_find_function(b->arena, b->env, schema, &form, &f);

	*out = NULL;
	if (err_is(r, ERRCODE_FEATURE_NOT_SUPPORTED))
		return r;
	if (n == 1 && !form.names && !form.variadic &&
	    sql_member_rank(b->env, NULL, schema))
		TRY(cast_or_field(b, e, form.name, r ? NULL : f, args[0], out));
	if (!*out && r)
		TRY(sql_bind_type_call(b, e, args, n, out));
	if (*out || r)
		return *out ? NULL : err_at(r, e->position);
	TRY(sql_member_use(b->arena, b->env, sql_extension_of(f), schema));
	TRY(sql_check_plain_call(c, e));
	if (f->set && !c->sets)
		return err_at(
		    ERR(b->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
			"set-returning functions are not allowed in %s",
			c->clause),
		    e->position);
	if (form.variadic && f->variadic)
		TRY(spread(b, f, &args[n - 1]));
	if (form.names)
		args = in_position(b, f, form.names, args, &n);
	return sql_make_call(b, f, args, n, e->position, out);
}

/* Puts the named arguments of a window function in their positions. Returns
 * false, and changes nothing, if no window function has those names. */
static bool
order_window_arguments(
    const struct sql_call *call, struct expr **args, uint32_t n)
{
	const struct ex_agg *g;

	for (size_t at = 0; (g = ex_extension_agg_at(at)); at++) {
		const struct ex_partitionwise *f = ex_partitionwise(g);
		struct expr *placed[EX_AGG_ARGS_MAX] = {NULL};
		uint32_t found = 0;

		if (!f || g->n_args != n ||
		    strcmp(ex_member_name(g->name), call->name.name) != 0)
			continue;
		for (uint32_t k = 0; k < n; k++)
			for (uint32_t i = 0; i < n && !placed[k]; i++)
				if (call->arg_names[i]
					? !strcmp(
					      call->arg_names[i], f->names[k])
					: i == k) {
					placed[k] = args[i];
					found++;
				}
		if (found < n)
			continue;
		memcpy(args, placed, n * sizeof *placed);
		return true;
	}
	return false;
}

/* An extension may give one name to aggregates and to plain functions, as
 * postgis does with ST_Union. A function that fits the arguments comes first.
 */
static bool
calls_aggregate(struct sql_bind *b, const struct sql_expr *e,
    struct expr **args, uint32_t n)
{
	const struct sql_call *call = e->u.call;
	struct ex_call_form form = {.name = str_c(call->name.name), .n = n};
	const struct ex_func *f;

	if (call->arg_names)
		return order_window_arguments(call, args, n);
	if (!sql_is_aggregate_call(e, n))
		return false;
	if (!ex_extension_next_with(form.name, &(size_t){0}))
		return true;
	form.types = types_of(b, args, n);
	return sql_find_function(
		   b->arena, b->env, call->name.schema, &form, &f) != NULL;
}

/* Stored SQL may have the former name of an extension's schema, so the schema
 * is looked up only to explain why nothing was found. */
static struct err *
bind_qualified(struct sql_ectx *c, const struct sql_expr *e, struct expr **args,
    uint32_t n, struct expr **out)
{
	const struct sql_name *name = &e->u.call->name;
	const struct sql_env *env = c->b->env;
	struct arena *a = c->b->arena;
	struct err *r = calls_aggregate(c->b, e, args, n)
			    ? sql_bind_aggregate(c, e, args, n, out)
			    : bind_func(c, e, args, n, out);

	if (!err_is(r, ERRCODE_UNDEFINED_FUNCTION) ||
	    r->position != e->position)
		return r;
	if (strcmp(name->schema, "pg_temp") == 0 ||
	    cl_find_name(
		env->catalog, CL_SCHEMA, env->database, str_c(name->schema)))
		return sql_no_routine(a, "function", e, args, n);
	return err_at(ERR(a, ERRCODE_INVALID_SCHEMA_NAME,
			  "schema \"%s\" does not exist", name->schema),
	    e->position);
}

/* json(x) stays a cast or a field, as in PostgreSQL 15, where it can be one. */
static bool
is_plain_json(const struct sql_expr *e, struct expr *const *args)
{
	const struct sql_json *j = sql_json_of(e);

	return j && (j->kind != SQL_JSON_PARSE ||
			(!ex_type_is_record(args[0]->type) &&
			    !ex_func_is_cast(
				STR("json"), args[0]->type, &(uint32_t){0})));
}

static struct err *
bind_merge_action(
    struct sql_ectx *c, const struct sql_expr *e, struct expr **out)
{
	const struct sql_scope *s = c->scope;
	struct sql_joining *j;

	while (s && !s->query->merge)
		s = s->outer;
	if (!s)
		return err_at(ERR(c->b->arena, ERRCODE_SYNTAX_ERROR,
				  "MERGE_ACTION() can only be used in the "
				  "RETURNING list of a MERGE command"),
		    e->position);
	j = s->query->merge;
	if (!j->action_pos)
		j->action_pos = ++s->query->width;
	*out = ex_column(c->b->arena, j->action_pos - 1, EX_TEXT, -1);
	(*out)->position = e->position;
	if (s != c->scope)
		*out = sql_capture(c->b, s->exit, *out);
	return NULL;
}

struct err *
sql_bind_call(struct sql_ectx *c, const struct sql_expr *e, struct expr **args,
    uint32_t n, struct expr **out)
{
	const struct sql_call *call = e->u.call;

	if (sql_xml_kind(e))
		return sql_bind_xml(c->b, e, args, out);
	if (call->json)
		return sql_bind_json(c, e, args, out);
	TRY(sql_check_argument_names(c->b, e));
	TRY(sql_bind_routine_call(c, e, args, n, out));
	if (*out)
		return NULL;
	if (is_plain_json(e, args))
		return sql_bind_json(c, e, args, out);
	if (c->b->env->postgres >= 17 && !call->name.schema && n != 1 &&
	    sql_json_reserves(call->name.name))
		return err_at(ERR(c->b->arena, ERRCODE_SYNTAX_ERROR,
				  "invalid arguments for %s", call->name.name),
		    e->position);
	if (!n && !call->name.schema &&
	    strcmp(call->name.name, "merge_action") == 0)
		return bind_merge_action(c, e, out);
	if (is_ours(&call->name))
		return bind_func(c, e, args, n, out);
	if (call->name.schema && strcmp(call->name.schema, "pg_catalog") != 0)
		return bind_qualified(c, e, args, n, out);
	if (calls_aggregate(c->b, e, args, n))
		return sql_bind_aggregate(c, e, args, n, out);
	TRY(sql_bind_match(c, e, args, n, out));
	return *out ? NULL : bind_func(c, e, args, n, out);
}

/* ---- CURRENT_DATE and its like ---- */

static struct err *
call_named(
    struct sql_bind *b, const char *name, int position, struct expr **out)
{
	const struct ex_func *f;
	struct err *r = ex_find_func(b->arena, str_c(name), NULL, 0, &f);

	if (r)
		return err_at(r, position);
	return sql_make_call(b, f, NULL, 0, position, out);
}

struct err *
sql_bind_value_func(
    struct sql_bind *b, const struct sql_expr *e, struct expr **out)
{
	static const struct {
		const char *func;
		uint32_t type; /* 0: the function's */
	} kinds[] = {
	    [SQL_CURRENT_DATE] = {"now", EX_DATE},
	    [SQL_CURRENT_TIME] = {"now", EX_TIMETZ},
	    [SQL_CURRENT_TIMESTAMP] = {"now", EX_TIMESTAMPTZ},
	    [SQL_LOCALTIME] = {"now", EX_TIME},
	    [SQL_LOCALTIMESTAMP] = {"now", EX_TIMESTAMP},
	    [SQL_CURRENT_ROLE] = {"current_user", 0},
	    [SQL_CURRENT_USER] = {"current_user", 0},
	    [SQL_USER] = {"current_user", 0},
	    [SQL_SESSION_USER] = {"session_user", 0},
	    [SQL_CURRENT_CATALOG] = {"current_database", 0},
	    [SQL_CURRENT_SCHEMA] = {"current_schema", 0},
	};
	enum sql_value_func k = e->u.value_func.func;

	TRY(call_named(b, kinds[k].func, e->position, out));
	if (!kinds[k].type)
		return NULL;
	sql_warn_of_precision(
	    b->arena, b->env, kinds[k].type, e->u.value_func.precision, 0);
	return sql_coerce(b, *out, kinds[k].type, e->u.value_func.precision,
	    EX_EXPLICIT, out);
}
