/* CREATE AGGREGATE. */
#include "sql/routine/aggregate.h"
#include "expr/level.h"
#include "sql/bind/extension.h"

#include "cluster/options.h"
#include "expr/scalar/reg.h"
#include "expr/scalar/system_types.h"
#include "gateway/commands/create.h"
#include "gateway/commands/routine/routine.h"
#include "sql/bind/user_type.h"

/* Gateways of feature level 11 cannot call an aggregate with more. */
#define FORMER_ARGS_MAX 3

struct definition {
	struct gw_portal *p;
	struct arena *arena;
	const struct sql_routine *tree;
	struct cl_routine f;
	struct cl_reference *references;
	uint32_t cap;
};

/* The plain or the moving implementation. */
struct method {
	const char *m; /* the prefix of its options */
	/* The state, then the arguments. */
	uint32_t types[EX_AGG_ARGS_MAX + 1], n;
	bool strict;
	uint32_t returns;
};

static struct err *
invalid(const struct definition *d, const char *message)
{
	return ERR(
	    d->arena, ERRCODE_INVALID_FUNCTION_DEFINITION, "%s", message);
}

/* ---- attributes ---- */

static const struct sql_attribute *
attribute(const struct definition *d, const char *prefix, const char *name)
{
	const char *full = arena_printf(d->arena, "%s%s", prefix, name);

	for (uint32_t i = d->tree->n_attributes; i-- > 0;) {
		const char *given = d->tree->attributes[i].option.name;

		/* sfunc1, stype1 and initcond1 are obsolete spellings. */
		if (str_has_prefix(str_c(given), str_c(full)) &&
		    (!given[strlen(full)] ||
			!strcmp(given + strlen(full), "1")))
			return &d->tree->attributes[i];
	}
	return NULL;
}

static void
put(struct definition *d, const struct method *m, const char *name,
    const char *value)
{
	d->f.options = cl_options_set(d->arena, d->f.options,
	    str_c(arena_printf(d->arena, "%s%s", m->m, name)), str_c(value));
}

static void
put_number(
    struct definition *d, const struct method *m, const char *name, uint32_t n)
{
	put(d, m, name, arena_printf(d->arena, "%u", n));
}

static void
depend(struct definition *d, enum cl_kind kind, uint32_t id,
    const struct cl_object *o)
{
	struct cl_reference r = {.kind = kind, .id = id};

	if (!o)
		return;
	if (kind != CL_EXTENSION)
		(void)cl_object_name(o, &r.schema, &r.name);
	if (kind == CL_ROUTINE)
		r.name = o->u.routine.name;
	d->references = arena_more(
	    d->arena, d->references, d->f.body.n_references, &d->cap, sizeof r);
	d->references[d->f.body.n_references++] = r;
	d->f.body.references = d->references;
}

static void
depend_on_extension(struct definition *d, const struct ex_extension *x)
{
	const struct cl_object *o =
	    x ? sql_extension_installed(&d->p->env, x) : NULL;

	if (o)
		depend(d, CL_EXTENSION, o->id, o);
}

static struct err *
check_attributes(struct definition *d)
{
	static const char *const known[] = {"sfunc", "stype", "sspace",
	    "finalfunc", "finalfunc_extra", "finalfunc_modify", "initcond",
	    "msfunc", "minvfunc", "mstype", "msspace", "mfinalfunc",
	    "mfinalfunc_extra", "mfinalfunc_modify", "minitcond", "combinefunc",
	    "serialfunc", "deserialfunc", "sortop", "parallel", "basetype",
	    "hypothetical", "sfunc1", "stype1", "initcond1", NULL};

	for (uint32_t i = 0; i < d->tree->n_attributes; i++) {
		const char *name = d->tree->attributes[i].option.name;
		size_t k = 0;

		while (known[k] && strcmp(known[k], name) != 0)
			k++;
		if (!known[k])
			return ERR(d->arena, ERRCODE_SYNTAX_ERROR,
			    "aggregate attribute \"%s\" not recognized", name);
	}
	if (!attribute(d, "", "stype") || !attribute(d, "", "sfunc"))
		return ERR(d->arena, ERRCODE_INVALID_FUNCTION_DEFINITION,
		    "aggregate %s must be specified",
		    attribute(d, "", "stype") ? "sfunc" : "stype");
	if (attribute(d, "", "hypothetical"))
		return invalid(
		    d, "only ordered-set aggregates can be hypothetical");
	for (size_t k = 0; known[k]; k++) {
		bool given = attribute(d, "", known[k]) != NULL;

		if (known[k][0] == 'm' && given && !attribute(d, "m", "stype"))
			return ERR(d->arena,
			    ERRCODE_INVALID_FUNCTION_DEFINITION,
			    "aggregate %s must not be specified without mstype",
			    known[k]);
	}
	return NULL;
}

static struct err *
name_of(const struct definition *d, const struct sql_attribute *x)
{
	return x->name ? NULL
		       : ERR(d->arena, ERRCODE_SYNTAX_ERROR,
			     "argument of %s must be a name", x->option.name);
}

/* The old syntax has its one argument type in BASETYPE. */
static struct err *
read_arguments(struct definition *d)
{
	const struct sql_attribute *base = attribute(d, "", "basetype");
	struct sql_signature sig = *d->tree->signatures;
	struct sql_routine_arg arg = {.in = true};

	if (sig.any_args != (base != NULL))
		return invalid(
		    d, base ? "basetype is redundant with aggregate "
			      "input type specification"
			    : "aggregate input type must be specified");
	if (base) {
		TRY(name_of(d, base));
		arg.type = base->name;
		sig.args = &arg;
		sig.n_args = !str_ieq(str_c(base->name->name.name), STR("any"));
	}
	if (sig.n_args > EX_AGG_ARGS_MAX)
		return ERR(d->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "aggregates with more than %d arguments are not supported",
		    EX_AGG_ARGS_MAX);
	if (sig.n_args > FORMER_ARGS_MAX)
		TRY(ex_need_level(d->arena, CL_FEATURE_POSTGIS,
		    "an aggregate with more than three arguments"));
	TRY(gw_routine_read_args(d->p, &sig, &d->f));
	for (uint32_t i = 0; i < d->f.n_args; i++)
		if (d->f.args[i].mode == CL_ARG_VARIADIC &&
		    d->f.args[i].type == EX_ANY)
			return ERR(d->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
			    "aggregates with VARIADIC \"any\" are not "
			    "supported");
	return NULL;
}

/* ---- an implementation ---- */

static struct err *
read_state(struct definition *d, struct method *m)
{
	const struct sql_attribute *x = attribute(d, m->m, "stype");
	const struct cl_catalog *c = d->p->env.catalog;
	uint32_t type;
	struct err *e;

	TRY(name_of(d, x));
	TRY(sql_routine_type(d->arena, &d->p->env, x->name, &type));
	if (type == EX_INTERNAL)
		return ERR(d->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "aggregate transition data type internal is not supported");
	if (attribute(d, "", "serialfunc") || attribute(d, "", "deserialfunc"))
		return invalid(d, "serialization functions may be specified "
				  "only when the aggregate transition data "
				  "type is internal");
	if (ex_type_kind(type) == EX_KIND_BUILTIN &&
	    ex_type(type)->category == 'P' && !ex_type_is_polymorphic(type))
		return ERR(d->arena, ERRCODE_INVALID_FUNCTION_DEFINITION,
		    "aggregate transition data type cannot be %s",
		    ex_type_format(d->arena, type, -1));
	e = gw_routine_check_resolvable(d->p, &d->f, type);
	if (e) {
		e->message = "cannot determine transition data type";
		return e;
	}
	m->types[0] = type;
	for (m->n = 1; m->n <= d->f.n_args; m->n++)
		m->types[m->n] = d->f.args[m->n - 1].type;
	put_number(d, m, "stype", type);
	depend(d, CL_TYPE, type, sql_type_object(c, type));
	depend_on_extension(d, ex_extension_of_type(type));
	return NULL;
}

static struct err *
read_initial(struct definition *d, const struct method *m)
{
	const struct sql_attribute *x = attribute(d, m->m, "initcond");
	uint32_t type = sql_type_declared(d->p->env.catalog, m->types[0]).type;
	const struct ex_func *cast = NULL;
	const char *text;
	struct val v;

	if (!x && m->strict &&
	    (m->n < 2 ||
		(m->types[1] != m->types[0] &&
		    (!ex_find_cast(m->types[1], type, EX_IMPLICIT, &cast) ||
			cast))))
		return invalid(d, "must not omit initial value when transition "
				  "function is strict and transition type is "
				  "not compatible with input type");
	if (!x)
		return NULL;
	TRY(sql_option_text(d->arena, &x->option, &text));
	put(d, m, "initcond", text);
	return ex_type_is_polymorphic(type)
		   ? NULL
		   : ex_in(d->arena, d->p->env.ex, type, -1, str_c(text), &v);
}

static struct err *
read_function(struct definition *d, const struct method *m, const char *name,
    uint32_t n, struct sql_support *out)
{
	const struct sql_attribute *x = attribute(d, m->m, name);

	if (!x)
		return ERR(d->arena, ERRCODE_INVALID_FUNCTION_DEFINITION,
		    "aggregate m%s must be specified when mstype is specified",
		    name);
	TRY(name_of(d, x));
	TRY(sql_support_find(
	    d->arena, &d->p->env, &x->name->name, m->types, n, out));
	put_number(d, m, name, out->id);
	if (out->routine)
		depend(d, CL_ROUTINE, out->id,
		    cl_find(d->p->env.catalog, CL_ROUTINE, out->id));
	else
		depend_on_extension(d, sql_extension_of(ex_func(out->id)));
	return NULL;
}

/* Reads a function that returns the next state. */
static struct err *
read_step(struct definition *d, const struct method *m, const char *name,
    const char *what, bool *strict)
{
	struct sql_support f;

	TRY(read_function(d, m, name, m->n, &f));
	*strict = f.strict;
	if (f.returns == m->types[0])
		return NULL;
	return ERR(d->arena, ERRCODE_DATATYPE_MISMATCH,
	    "return type of %s function %s is not %s", what,
	    attribute(d, m->m, name)->name->name.name,
	    ex_type_format(d->arena, m->types[0], -1));
}

static struct err *
read_final(struct definition *d, struct method *m)
{
	const struct sql_attribute *x = attribute(d, m->m, "finalfunc_extra");
	struct sql_support f;
	bool extra = false;

	m->returns = m->types[0];
	if (x)
		TRY(sql_option_bool(d->arena, &x->option, &extra));
	if (extra)
		put_number(d, m, "finalfunc_extra", 1);
	if (!attribute(d, m->m, "finalfunc"))
		return NULL;
	TRY(read_function(d, m, "finalfunc", extra ? m->n : 1, &f));
	m->returns = f.returns;
	return extra && f.strict
		   ? invalid(d, "final function with extra arguments must not "
				"be declared STRICT")
		   : NULL;
}

/* These are only kept for the catalog: a function cannot change its argument.
 */
static struct err *
read_hints(struct definition *d, const struct method *m)
{
	const struct sql_attribute *space = attribute(d, m->m, "sspace");
	const struct sql_attribute *x = attribute(d, m->m, "finalfunc_modify");
	const char *text = "read_only";

	if (space && space->option.kind == SQL_OPT_INT)
		put_number(d, m, "sspace", (uint32_t)space->option.integer);
	if (x)
		TRY(sql_option_text(d->arena, &x->option, &text));
	if (strcmp(text, "shareable") == 0 || strcmp(text, "read_write") == 0)
		put_number(d, m, "finalfunc_modify", *text == 's' ? 's' : 'w');
	else if (strcmp(text, "read_only") != 0)
		return ERR(d->arena, ERRCODE_SYNTAX_ERROR,
		    "parameter \"%sfinalfunc_modify\" must be READ_ONLY, "
		    "SHAREABLE, or READ_WRITE",
		    m->m);
	return NULL;
}

static struct err *
read_method(struct definition *d, struct method *m)
{
	TRY(read_state(d, m));
	TRY(read_step(d, m, "sfunc", "transition", &m->strict));
	TRY(read_initial(d, m));
	TRY(read_hints(d, m));
	return read_final(d, m);
}

static struct err *
read_moving(struct definition *d)
{
	struct method m = {.m = "m"};
	bool strict;

	TRY(read_method(d, &m));
	TRY(read_step(d, &m, "invfunc", "inverse transition", &strict));
	if (strict != m.strict)
		return invalid(d, "strictness of aggregate's forward and "
				  "inverse transition functions must match");
	if (m.returns == d->f.returns)
		return NULL;
	return ERR(d->arena, ERRCODE_INVALID_FUNCTION_DEFINITION,
	    "moving-aggregate implementation returns type %s, but plain "
	    "implementation returns type %s",
	    ex_type_format(d->arena, m.returns, -1),
	    ex_type_format(d->arena, d->f.returns, -1));
}

static struct err *
read_parallel(struct definition *d, struct method m)
{
	const struct sql_attribute *x = attribute(d, "", "parallel");
	const char *text = "unsafe";

	m.types[1] = m.types[0];
	m.n = 2;
	if (attribute(d, "", "combinefunc"))
		TRY(read_step(d, &m, "combinefunc", "combine", &m.strict));
	if (x)
		TRY(sql_option_text(d->arena, &x->option, &text));
	if (strcmp(text, "safe") == 0 || strcmp(text, "restricted") == 0)
		d->f.parallel = (uint32_t)*text;
	else if (strcmp(text, "unsafe") != 0)
		return ERR(d->arena, ERRCODE_SYNTAX_ERROR,
		    "parameter \"parallel\" must be SAFE, RESTRICTED, or "
		    "UNSAFE");
	return NULL;
}

static struct err *
read_sort_operator(struct definition *d, const struct method *m)
{
	const struct sql_attribute *x = attribute(d, "", "sortop");
	const struct cl_catalog *c = d->p->env.catalog;
	const struct sql_name *name;
	const struct ex_func *op;
	uint32_t type;

	if (!x)
		return NULL;
	TRY(name_of(d, x));
	if (d->f.n_args != 1)
		return invalid(d, "sort operator can only be specified for "
				  "single-argument aggregates");
	name = &x->name->name;
	if (name->schema && strcmp(name->schema, "pg_catalog") != 0)
		return ERR(d->arena, ERRCODE_UNDEFINED_FUNCTION,
		    "operator does not exist: %s.%s", name->schema, name->name);
	type = sql_type_declared(c, d->f.args[0].type).type;
	TRY(ex_find_op(d->arena, str_c(name->name), type, type, &op));
	if (cl_has_level(c, CL_FEATURE_OBJECT_DETAILS))
		put_number(d, m, "sortop", EX_OPERATOR_BASE + op->id);
	return NULL;
}

struct err *
gw_create_aggregate(struct gw_session *s, struct gw_portal *p)
{
	const struct sql_routine *tree = p->st->stmt->u.routine;
	const struct sql_name *name = &tree->signatures->name;
	struct definition d = {p, p->arena, tree,
	    .f = {.owner = gw_session_info(s).role,
		.name = str_c(name->name),
		.form = CL_AGGREGATE,
		.language = CL_LANGUAGE_SQL,
		.volatility = CL_IMMUTABLE}};
	struct method m = {.m = ""};
	struct err *e;

	TRY(gw_creation_schema(p, name, false, &d.f.schema));
	TRY(check_attributes(&d));
	TRY(read_arguments(&d));
	TRY(read_method(&d, &m));
	d.f.returns = m.returns;
	TRY(gw_routine_check_resolvable(p, &d.f, m.returns));
	if (attribute(&d, "m", "stype"))
		TRY(read_moving(&d));
	TRY(read_parallel(&d, m));
	/* Earlier releases accepted any SORTOP, and no result depends on it. */
	e = read_sort_operator(&d, &m);
	if (e)
		gw_session_warn(s, p->arena, e->sqlstate, "%s", e->message);
	return gw_routine_store(p, &d.f, tree->replace, NULL);
}
