/* The arguments and the result type of a new routine. */
#include "expr/func.h"
#include "gateway/commands/create.h"
#include "gateway/commands/routine/routine.h"
#include "sql/bind/check.h"
#include "sql/bind/stored.h"
#include "sql/bind/user_type.h"
#include "sql/bind/value.h"

#include "base/map.h"
#include "sql/bind/domain_input.h"
#include "sql/bind/user_cast.h"

static struct err *
invalid(struct gw_portal *p, const char *message)
{
	return ERR(
	    p->arena, ERRCODE_INVALID_FUNCTION_DEFINITION, "%s", message);
}

static struct err *
read_type(struct gw_portal *p, const struct sql_typename *t, uint32_t *oid)
{
	const struct sql_name *n = &t->name;

	TRY(sql_routine_type(p->arena, &p->env, t, oid));
	if (t->of_column)
		gw_util_notice(p, ERRCODE_SUCCESSFUL_COMPLETION,
		    "type reference %s%s%s.%s%%TYPE converted to %s",
		    n->catalog ? n->catalog : "", n->catalog ? "." : "",
		    n->schema, n->name, ex_type_format(p->arena, *oid, -1));
	return gw_may_use_types(p, &(struct cl_column){.type = *oid}, 1);
}

/* ---- arguments ---- */

static enum cl_arg_mode
mode_of(const struct sql_routine_arg *arg)
{
	if (arg->variadic || arg->table)
		return arg->table ? CL_ARG_TABLE : CL_ARG_VARIADIC;
	return !arg->out ? CL_ARG_IN : arg->in ? CL_ARG_INOUT : CL_ARG_OUT;
}

static struct err *
read_default(
    struct gw_portal *p, const struct sql_expr *e, struct cl_routine_arg *arg)
{
	struct arena *a = p->arena;
	struct sql_bind b = {.arena = a,
	    .env = sql_recording_env(a, &p->env),
	    .literals = map_new(a)};
	struct sql_ectx c = {.b = &b, .clause = "DEFAULT expressions"};
	uint32_t type = sql_type_declared(p->env.catalog, arg->type).type;
	struct cl_stored_sql *stored = NEW(a, struct cl_stored_sql);
	struct expr *bound;
	bool fits;

	if (!cl_arg_is_input(arg))
		return invalid(
		    p, "only input parameters can have default values");
	TRY(sql_check_self_contained(a, e, "DEFAULT expression"));
	TRY(sql_bind_expr(&c, e, &bound));
	fits = bound->type == EX_UNKNOWN || type == EX_ANY;
	if (!fits && ex_type_is_polymorphic(type))
		fits = (type != EX_ANYARRAY && type != EX_ANYCOMPATIBLEARRAY) ||
		       ex_type_elem(bound->type);
	else if (!fits)
		fits =
		    sql_can_cast(&p->env, bound->type, type, EX_ASSIGNMENT) ||
		    (ex_type_is_record(type) && bound->type == EX_RECORD);
	if (!fits)
		return err_at(ERR(a, ERRCODE_DATATYPE_MISMATCH,
				  "argument of DEFAULT must be type %s, not "
				  "type %s",
				  ex_type_format(a, arg->type, -1),
				  ex_type_format(a, bound->type, -1)),
		    sql_expr_position(e));
	sql_domain_input(
	    &b, bound, sql_type_declared(p->env.catalog, arg->type).domain);
	if (!ex_type_is_polymorphic(type) && type != EX_ANY)
		TRY(sql_coerce(&b, bound, type, -1, EX_ASSIGNMENT, &bound));
	*stored = sql_recorded(b.env, str_c(sql_deparse(a, e)));
	arg->default_value = stored;
	return NULL;
}

/* A name may be used twice only for one input and one output. */
static bool
names_clash(const struct cl_routine_arg *x, const struct cl_routine_arg *y)
{
	return x->name.len && str_eq(x->name, y->name) &&
	       ((cl_arg_is_input(x) && cl_arg_is_input(y)) ||
		   (cl_arg_is_output(x) && cl_arg_is_output(y)));
}

/* Checks the last argument of f against those before it. */
static struct err *
check_position(struct gw_portal *p, const struct cl_routine *f, bool defaulted)
{
	const struct cl_routine_arg *arg = &f->args[f->n_args - 1];
	bool input = cl_arg_is_input(arg), procedure = f->form == CL_PROCEDURE;

	for (const struct cl_routine_arg *x = f->args; x < arg; x++) {
		if (x->mode == CL_ARG_VARIADIC && (input || procedure))
			return ERR(p->arena,
			    ERRCODE_INVALID_FUNCTION_DEFINITION,
			    "VARIADIC parameter must be the last %sparameter",
			    input ? "input " : "");
		if (names_clash(x, arg))
			return ERR(p->arena,
			    ERRCODE_INVALID_FUNCTION_DEFINITION,
			    "parameter name \"%.*s\" used more than once",
			    STR_FMT(arg->name));
		if (x->default_value && !defaulted && input)
			return invalid(p, "input parameters after one with a "
					  "default value must also have "
					  "defaults");
		if (x->default_value && !defaulted && procedure)
			return invalid(p, "procedure OUT parameters cannot "
					  "appear after one with a default "
					  "value");
	}
	return NULL;
}

static bool
may_be_variadic(uint32_t type)
{
	return type == EX_ANYARRAY || type == EX_ANYCOMPATIBLEARRAY ||
	       type == EX_ANY || ex_type_elem(type);
}

static struct err *
read_arg_type(struct gw_portal *p, const struct sql_typename *t, uint32_t *oid)
{
	struct err *e = read_type(p, t, oid);

	if (e && err_is(e, ERRCODE_UNDEFINED_OBJECT))
		e->message =
		    arena_printf(p->arena, "type %s%s%s%s does not exist",
			t->name.schema ? t->name.schema : "",
			t->name.schema ? "." : "", t->name.name,
			t->dims ? "[]" : "");
	return e;
}

struct err *
gw_routine_read_args(
    struct gw_portal *p, const struct sql_signature *sig, struct cl_routine *f)
{
	const char *kinds = f->form == CL_PROCEDURE   ? "procedures"
			    : f->form == CL_AGGREGATE ? "aggregates"
						      : "functions";
	struct cl_routine_arg *args;

	if (sig->n_args > CL_ROUTINE_ARGS_MAX)
		return ERR(p->arena, ERRCODE_TOO_MANY_ARGUMENTS,
		    "functions cannot have more than %u arguments",
		    CL_ROUTINE_ARGS_MAX);
	f->args = args =
	    NEW_N(p->arena, struct cl_routine_arg, sig->n_args + 1);
	for (f->n_args = 0; f->n_args < sig->n_args;) {
		const struct sql_routine_arg *given = &sig->args[f->n_args];
		struct cl_routine_arg *arg = &args[f->n_args++];

		arg->name = given->name ? str_c(given->name) : STR_NONE;
		arg->mode = mode_of(given);
		TRY(read_arg_type(p, given->type, &arg->type));
		if (given->type->setof)
			return ERR(p->arena,
			    ERRCODE_INVALID_FUNCTION_DEFINITION,
			    "%s cannot accept set arguments", kinds);
		TRY(check_position(p, f, given->default_value));
		if (given->variadic && !may_be_variadic(arg->type))
			return invalid(
			    p, "VARIADIC parameter must be an array");
		if (given->default_value)
			TRY(read_default(p, given->default_value, arg));
	}
	return NULL;
}

/* ---- the result ---- */

static bool
is_compatible_family(uint32_t type)
{
	return type == EX_ANYCOMPATIBLEMULTIRANGE ||
	       (type >= EX_ANYCOMPATIBLE && type <= EX_ANYCOMPATIBLERANGE);
}

static bool
is_range_family(uint32_t type)
{
	return type == EX_ANYRANGE || type == EX_ANYMULTIRANGE ||
	       type == EX_ANYCOMPATIBLERANGE ||
	       type == EX_ANYCOMPATIBLEMULTIRANGE;
}

/* A polymorphic result needs an input from which a call can resolve it. */
struct err *
gw_routine_check_resolvable(
    struct gw_portal *p, const struct cl_routine *f, uint32_t type)
{
	static const char *const sources[2][2] = {
	    {"anyelement, anyarray, anynonarray, anyenum, anyrange, or "
	     "anymultirange",
		"anyrange or anymultirange"},
	    {"anycompatible, anycompatiblearray, anycompatiblenonarray, "
	     "anycompatiblerange, or anycompatiblemultirange",
		"anycompatiblerange or anycompatiblemultirange"}};

	if (!ex_type_is_polymorphic(type))
		return NULL;
	for (uint32_t i = 0; i < f->n_args; i++) {
		uint32_t given = f->args[i].type;

		if (cl_arg_is_input(&f->args[i]) &&
		    ex_type_is_polymorphic(given) &&
		    is_compatible_family(given) == is_compatible_family(type) &&
		    (is_range_family(given) || !is_range_family(type)))
			return NULL;
	}
	return err_detail(invalid(p, "cannot determine result data type"),
	    "A result of type %s requires at least one input of type %s.",
	    ex_type_format(p->arena, type, -1),
	    sources[is_compatible_family(type)][is_range_family(type)]);
}

struct err *
gw_routine_read_result(struct gw_portal *p, const struct sql_typename *returns,
    struct cl_routine *f)
{
	bool procedure = f->form == CL_PROCEDURE;
	uint32_t implied = 0;

	for (uint32_t i = 0; i < f->n_args; i++)
		if (cl_arg_is_output(&f->args[i]))
			implied =
			    implied || procedure ? EX_RECORD : f->args[i].type;
	f->returns = !implied && procedure ? EX_VOID : implied;
	f->returns_set = returns && returns->setof;
	if (returns)
		TRY(read_type(p, returns, &f->returns));
	if (!f->returns)
		return invalid(p, "function result type must be specified");
	if (implied && implied != f->returns)
		return ERR(p->arena, ERRCODE_INVALID_FUNCTION_DEFINITION,
		    "function result type must be %s because of OUT parameters",
		    ex_type_format(p->arena, implied, -1));
	TRY(gw_routine_check_resolvable(p, f, f->returns));
	for (uint32_t i = 0; i < f->n_args; i++)
		if (!cl_arg_is_input(&f->args[i]))
			TRY(gw_routine_check_resolvable(p, f, f->args[i].type));
	return NULL;
}
