/* CREATE FUNCTION and DROP FUNCTION, for functions in pg_temp. */
#include "expr/func.h"
#include "gateway/plpgsql/frame.h"
#include "gateway/plpgsql/plpgsql.h"
#include "gateway/txn/temp_functions.h"
#include "gateway/worker/access.h"

#define DUPLICATE_FUNCTION "42723"
#define INVALID_DEFINITION "42P13"

struct err *
gw_pl_check_language(struct arena *a, const char *language, bool inline_code)
{
	if (strcmp(language, "plpgsql") == 0)
		return NULL;
	if (strcmp(language, "sql") != 0 && strcmp(language, "c") != 0 &&
	    strcmp(language, "internal") != 0)
		return ERR(a, ERRCODE_UNDEFINED_OBJECT,
		    "language \"%s\" does not exist", language);
	return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED, "language \"%s\" %s",
	    language,
	    inline_code ? "does not support inline code execution"
			: "is not supported");
}

/* ---- signatures ---- */

static struct err *
type_oid(struct gw_portal *p, const struct sql_typename *given, uint32_t *out)
{
	struct sql_typename name = *given;
	struct sql_declared t;

	name.setof = false;
	TRY(sql_type_find(p->arena, &p->env, &name, &t));
	*out = t.domain ? t.domain : t.type;
	return NULL;
}

static struct err *
read_args(struct gw_portal *p, const struct sql_signature *sig,
    struct pl_function *fn)
{
	if (sig->n_args > PL_ARGS_MAX)
		return ERR(p->arena, ERRCODE_TOO_MANY_ARGUMENTS,
		    "functions cannot have more than %u arguments",
		    PL_ARGS_MAX);
	fn->name = sig->name.name;
	fn->n_args = sig->n_args;
	fn->args = NEW_N(p->arena, struct pl_arg, sig->n_args + 1);
	for (uint32_t i = 0; i < sig->n_args; i++) {
		const struct sql_routine_arg *arg = &sig->args[i];

		if (arg->type->setof)
			return ERR(p->arena, INVALID_DEFINITION,
			    "functions cannot accept set arguments");
		fn->args[i] = (struct pl_arg){arg->name, 0, arg->in, arg->out};
		TRY(type_oid(p, arg->type, &fn->args[i].type));
	}
	return NULL;
}

/* The next input or output argument from *at on; NULL after the last. */
static const struct pl_arg *
next_arg(const struct pl_function *fn, bool output, uint32_t *at)
{
	while (*at < fn->n_args) {
		const struct pl_arg *arg = &fn->args[(*at)++];

		if (output ? arg->out : arg->in)
			return arg;
	}
	return NULL;
}

static bool
same_types(
    const struct pl_function *f, const struct pl_function *g, bool output)
{
	for (uint32_t i = 0, k = 0;;) {
		const struct pl_arg *x = next_arg(f, output, &i);
		const struct pl_arg *y = next_arg(g, output, &k);

		if (!x || !y)
			return x == y;
		if (x->type != y->type)
			return false;
	}
}

/* The function with the same name and input types, or NULL. */
static const struct pl_function *
find(const struct gw_functions *log, const struct pl_function *like)
{
	const struct pl_function *fn;
	size_t at = 0;

	while ((fn = gw_functions_next(log, like->name, &at)) &&
	       !same_types(fn, like, false))
		;
	return fn;
}

/* ---- CREATE FUNCTION ---- */

static struct err *
check_args(struct arena *a, const struct pl_function *fn)
{
	uint32_t inputs = 0;

	for (uint32_t i = 0; i < fn->n_args; i++) {
		const struct pl_arg *arg = &fn->args[i];

		if (ex_type_is_polymorphic(arg->type) || arg->type == EX_ANY ||
		    arg->type == EX_VOID || arg->type == EX_UNKNOWN)
			return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
			    "PL/pgSQL functions cannot accept type %s",
			    ex_type_format(a, arg->type, -1));
		for (uint32_t k = 0; arg->name && k < i; k++)
			if (fn->args[k].name &&
			    strcmp(fn->args[k].name, arg->name) == 0)
				return ERR(a, INVALID_DEFINITION,
				    "parameter name \"%s\" used more than once",
				    arg->name);
		inputs += arg->in;
	}
	if (inputs <= EX_ARGS_MAX)
		return NULL;
	return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
	    "functions with more than %d input arguments are not supported",
	    EX_ARGS_MAX);
}

static struct err *
read_result(
    struct gw_portal *p, const struct sql_routine *r, struct pl_function *fn)
{
	uint32_t at = 0, implied = 0;
	const struct pl_arg *first = next_arg(fn, true, &at);

	if (first)
		implied = next_arg(fn, true, &at) ? EX_RECORD : first->type;
	fn->returns = implied;
	if (r->returns)
		TRY(type_oid(p, r->returns, &fn->returns));
	fn->returns_set = r->returns && r->returns->setof;
	if (!fn->returns)
		return ERR(p->arena, INVALID_DEFINITION,
		    "function result type must be specified");
	if (implied && implied != fn->returns)
		return ERR(p->arena, INVALID_DEFINITION,
		    "function result type must be %s because of OUT parameters",
		    ex_type_format(p->arena, implied, -1));
	if (ex_type_is_polymorphic(fn->returns) || fn->returns == EX_ANY ||
	    fn->returns == EX_UNKNOWN)
		return ERR(p->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "PL/pgSQL functions cannot return type %s",
		    ex_type_format(p->arena, fn->returns, -1));
	return NULL;
}

static struct err *
may_replace(struct arena *a, const struct sql_routine *r,
    const struct pl_function *old, const struct pl_function *fn)
{
	if (!r->replace)
		return ERR(a, DUPLICATE_FUNCTION,
		    "function \"%s\" already exists with same argument types",
		    fn->name);
	if (old->returns == fn->returns &&
	    old->returns_set == fn->returns_set &&
	    (fn->returns != EX_RECORD || same_types(old, fn, true)))
		return NULL;
	return err_hint(ERR(a, INVALID_DEFINITION,
			    "cannot change return type of existing function"),
	    "Use DROP FUNCTION %s first.", gw_pl_signature(a, old));
}

struct err *
gw_pl_create_function(struct gw_session *s, struct gw_portal *p)
{
	const struct sql_routine *r = p->st->stmt->u.routine;
	struct gw_functions *log = gw_temp_functions(s->temp);
	struct pl_function fn = {.body = r->body,
	    .owner = s->role,
	    .strict = r->strict,
	    .read_only = r->read_only,
	    .security_definer = r->security_definer};
	const struct pl_function *old;
	struct pl_program *program;

	if (!r->language || !r->body)
		return ERR(p->arena, INVALID_DEFINITION, "no %s specified",
		    r->language ? "function body" : "language");
	TRY(gw_pl_check_language(p->arena, r->language, false));
	TRY(read_args(p, r->signatures, &fn));
	TRY(check_args(p->arena, &fn));
	TRY(read_result(p, r, &fn));
	old = find(log, &fn);
	if (old && r->replace) {
		TRY(gw_must_own(&p->stmt, p->arena, old->owner, "function",
		    str_c(fn.name)));
		fn.owner = old->owner;
	}
	if (old)
		TRY(may_replace(p->arena, r, old, &fn));
	TRY(sql_pl_parse(p->arena, &fn, &program));
	TRY(gw_may_create_temp(&p->stmt, p->arena, s->database));
	gw_temp_open_schema(s->temp, s->database);
	if (old)
		gw_functions_drop(log, old);
	gw_functions_add(log, &fn);
	return arena_check(p->arena);
}

/* ---- DROP FUNCTION ---- */

static bool
is_built_in(const struct sql_signature *sig, const struct pl_function *like)
{
	const struct ex_func *f;

	if (sig->name.schema && strcmp(sig->name.schema, "pg_catalog") != 0)
		return false;
	for (size_t i = 0; (f = ex_func_at(i)); i++) {
		const struct pl_arg *arg;
		uint32_t at = 0, n = 0;

		if (strcmp(f->name, like->name) != 0)
			continue;
		while ((arg = next_arg(like, false, &at)) && n < f->n_args &&
		       arg->type == f->args[n])
			n++;
		if (sig->any_args || (!arg && n == f->n_args))
			return true;
	}
	return false;
}

/* The name as the statement wrote it, with the input types if asked for. */
static const char *
written(struct arena *a, const struct sql_signature *sig,
    const struct pl_function *like, bool with_types)
{
	const char *comma = "";
	const struct pl_arg *arg;
	uint32_t at = 0;
	struct buf b;

	buf_init(&b, a);
	if (sig->name.schema)
		buf_printf(&b, "%s.", sig->name.schema);
	buf_printf(&b, "%s%s", sig->name.name, with_types ? "(" : "");
	for (; (arg = next_arg(like, false, &at)); comma = ", ")
		buf_printf(&b, "%s%s", comma, ex_type_format(a, arg->type, -1));
	if (with_types)
		buf_u8(&b, ')');
	return buf_cstr(&b);
}

static struct err *
find_dropped(struct gw_portal *p, const struct sql_signature *sig,
    struct pl_function *like, const struct pl_function **out)
{
	const struct gw_functions *log = gw_temp_functions(p->session->temp);
	const char *schema = sig->name.schema;
	size_t at = 0;

	TRY(read_args(p, sig, like));
	if (is_built_in(sig, like))
		return ERR(p->arena, ERRCODE_DEPENDENT_OBJECTS_STILL_EXIST,
		    "cannot drop function %s because it is required by the "
		    "database system",
		    written(p->arena, sig, like, !sig->any_args));
	if (!schema || strcmp(schema, "pg_catalog") == 0)
		return NULL;
	if (strcmp(schema, "pg_temp") != 0)
		return cl_find_name(p->env.catalog, CL_SCHEMA, p->env.database,
			   str_c(schema))
			   ? NULL
			   : ERR(p->arena, ERRCODE_INVALID_SCHEMA_NAME,
				 "schema \"%s\" does not exist", schema);
	*out = sig->any_args ? gw_functions_next(log, like->name, &at)
			     : find(log, like);
	if (!sig->any_args || !gw_functions_next(log, like->name, &at))
		return NULL;
	return err_hint(ERR(p->arena, ERRCODE_AMBIGUOUS_FUNCTION,
			    "function name \"%s\" is not unique",
			    written(p->arena, sig, like, false)),
	    "Specify the argument list to select the function unambiguously.");
}

static struct err *
drop_one(struct gw_portal *p, const struct sql_signature *sig, bool if_exists)
{
	const struct pl_function *fn = NULL;
	struct pl_function like = {0};
	struct err *e = find_dropped(p, sig, &like, &fn);

	if (e && (!if_exists || (!err_is(e, ERRCODE_UNDEFINED_OBJECT) &&
				    !err_is(e, ERRCODE_INVALID_SCHEMA_NAME))))
		return e;
	if (fn) {
		TRY(gw_must_own(&p->stmt, p->arena, fn->owner, "function",
		    str_c(written(p->arena, sig, &like, false))));
		gw_functions_drop(gw_temp_functions(p->session->temp), fn);
		return NULL;
	}
	if (!if_exists && sig->any_args)
		return ERR(p->arena, ERRCODE_UNDEFINED_FUNCTION,
		    "could not find a function named \"%s\"",
		    written(p->arena, sig, &like, false));
	if (!e)
		e = ERR(p->arena, ERRCODE_UNDEFINED_FUNCTION,
		    "function %s does not exist",
		    written(p->arena, sig, &like, true));
	if (!if_exists)
		return e;
	gw_util_notice(
	    p, ERRCODE_SUCCESSFUL_COMPLETION, "%s, skipping", e->message);
	return NULL;
}

struct err *
gw_pl_drop_function(struct gw_session *s, struct gw_portal *p)
{
	const struct sql_routine *r = p->st->stmt->u.routine;

	(void)s;
	for (uint32_t i = 0; i < r->n_signatures; i++) {
		TRY(drop_one(p, &r->signatures[i], r->if_exists));
		/* A retry would not find the functions dropped so far. */
		p->spent = true;
	}
	return NULL;
}
