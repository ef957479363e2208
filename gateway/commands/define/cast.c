/* CREATE CAST. */
#include "expr/scalar/reg.h"
#include "gateway/commands/define/kinds.h"
#include "gateway/schema/ddl_int.h"
#include "gateway/schema/depend.h"
#include "gateway/system/pg_catalog/class.h"
#include "sql/bind/extension.h"
#include "sql/bind/user_cast.h"
#include "sql/bind/user_type.h"
#include "sql/routine/callee.h"

static const char *const sides[] = {"source", "target"};

static struct err *
invalid(struct gw_portal *p, const char *why)
{
	return ERR(p->arena, ERRCODE_INVALID_OBJECT_DEFINITION, "%s", why);
}

static bool
is_built_in(uint32_t from, uint32_t to)
{
	const struct ex_cast *k;

	for (size_t i = 0; (k = ex_cast_at(i)); i++)
		if (k->from == from && k->to == to)
			return !ex_cast_is_recent(k);
	return (from == EX_JSON && to == EX_JSONB) ||
	       (from == EX_JSONB && to == EX_JSON) ||
	       ex_range_multirange(from) == to;
}

static struct err *
find(struct gw_portal *p, const struct sql_define_object *n,
    const struct cl_object **out)
{
	struct arena *a = p->arena;
	uint32_t t[2];

	TRY(gw_define_types(p, n, t));
	*out = cl_find_cast(p->env.catalog, p->env.database, t[0], t[1]);
	if (*out)
		return NULL;
	if (is_built_in(t[0], t[1]))
		return gw_define_built_in(
		    p, arena_printf(a, "cast from %s to %s",
			   ex_type_format(a, t[0], -1),
			   ex_type_format(a, t[1], -1)));
	return ERR(a, ERRCODE_UNDEFINED_OBJECT,
	    "cast from type %s to type %s does not exist",
	    gw_define_missing_type(p, n->types[0], t[0]),
	    gw_define_missing_type(p, n->types[1], t[1]));
}

static bool
owns_type(struct gw_portal *p, uint32_t type)
{
	const struct cl_object *o = sql_type_object(p->env.catalog, type);

	return o ? gw_target_owns(p, o) : !p->env.role;
}

static struct err *
must_own(struct gw_portal *p, const struct cl_object *o)
{
	const struct cl_cast *k = &o->u.cast;

	if (owns_type(p, k->source) || owns_type(p, k->target))
		return NULL;
	return ERR(p->arena, ERRCODE_INSUFFICIENT_PRIVILEGE,
	    "must be owner of type %s or type %s",
	    ex_type_format(p->arena, k->source, -1),
	    ex_type_format(p->arena, k->target, -1));
}

/* ---- the three methods ---- */

static uint32_t
base_type(struct gw_portal *p, uint32_t type)
{
	return sql_type_declared(p->env.catalog, type).type;
}

static bool
is_binary_coercible(struct gw_portal *p, uint32_t from, uint32_t to)
{
	uint32_t base = base_type(p, from);
	const struct ex_func *f;

	if (from == to || to == EX_ANY || ex_type_passes_as(base, to))
		return true;
	if (ex_type_is_polymorphic(to))
		return ex_polymorphic_fits(p->arena, &to, &base, 1);
	return ex_find_cast(base, to, EX_IMPLICIT, &f) && !f;
}

static struct err *
read_function(
    struct gw_portal *p, const struct sql_signature *sig, struct cl_cast *k)
{
	struct sql_callee f;

	TRY(sql_callee_find(p->arena, &p->env, sig, &f));
	k->function = f.id;
	if (f.n_args < 1 || f.n_args > 3)
		return invalid(
		    p, "cast function must take one to three arguments");
	if (!is_binary_coercible(p, k->source, f.args[0]))
		return invalid(p, "argument of cast function must match or be "
				  "binary-coercible from source data type");
	if (f.n_args > 1 && f.args[1] != EX_INT4)
		return invalid(
		    p, "second argument of cast function must be type integer");
	if (f.n_args > 2 && f.args[2] != EX_BOOL)
		return invalid(
		    p, "third argument of cast function must be type boolean");
	if (!is_binary_coercible(p, f.result, k->target))
		return invalid(p,
		    "return data type of cast function must match or be "
		    "binary-coercible to target data type");
	if (f.returns_set)
		return invalid(p, "cast function must not return a set");
	if (k->source == k->target && f.n_args > 1)
		return ERR(p->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "user-defined length coercion casts are not supported");
	return NULL;
}

static struct err *
check_binary(struct gw_portal *p, const uint32_t t[2])
{
	const struct gw_type_form x = gw_type_form(base_type(p, t[0]));
	const struct gw_type_form y = gw_type_form(base_type(p, t[1]));

	if (p->env.role)
		return ERR(p->arena, ERRCODE_INSUFFICIENT_PRIVILEGE,
		    "must be superuser to create a cast WITHOUT FUNCTION");
	if (x.length != y.length || x.by_value != y.by_value ||
	    x.align != y.align)
		return invalid(p, "source and target data types are not "
				  "physically compatible");
	for (int i = 0; i < 2; i++) {
		const char *kind = ex_type_elem(t[i])        ? "array"
				   : ex_type_is_record(t[i]) ? "composite"
				   : ex_type_kind(t[i]) == EX_KIND_ENUM ? "enum"
									: NULL;

		if (ex_type_kind(t[i]) == EX_KIND_DOMAIN)
			return invalid(p, "domain data types must not be "
					  "marked binary-compatible");
		if (kind)
			return invalid(
			    p, arena_printf(p->arena,
				   "%s data types are not binary-compatible",
				   kind));
	}
	if (t[0] == t[1] || is_built_in(t[0], t[1]) ||
	    sql_cast_keeps_bytes(t[0], t[1]))
		return NULL;
	return err_hint(ERR(p->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
			    "WITHOUT FUNCTION is supported only between string "
			    "types, json and bytea"),
	    "Use WITH INOUT or WITH FUNCTION.");
}

/* ---- CREATE ---- */

static struct err *
check_type(struct gw_portal *p, const struct sql_typename *written,
    uint32_t type, const char *side)
{
	if (ex_type_kind(type) == EX_KIND_BUILTIN &&
	    (type == EX_ANY || type == EX_UNKNOWN ||
		ex_type(type)->category == 'P'))
		return ERR(p->arena, ERRCODE_WRONG_OBJECT_TYPE,
		    "%s data type %s is a pseudo-type", side,
		    gw_written_name(p->arena, &written->name));
	if (ex_type_kind(type) != EX_KIND_DOMAIN)
		return NULL;
	if (type & EX_USER_ARRAY)
		return ERR(p->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "casts of arrays of a domain are not supported");
	gw_session_warn(p->session, p->arena, ERRCODE_WRONG_OBJECT_TYPE,
	    "cast will be ignored because the %s data type is a domain", side);
	return NULL;
}

static struct err *
decide_create(struct gw_change *ch, void *arg)
{
	struct cl_object *o = arg;
	struct cl_cast *k = &o->u.cast;

	if (is_built_in(k->source, k->target) ||
	    cl_find_cast(ch->catalog, k->database, k->source, k->target))
		return ERR(ch->arena, ERRCODE_DUPLICATE_OBJECT,
		    "cast from type %s to type %s already exists",
		    ex_type_format(ch->arena, k->source, -1),
		    ex_type_format(ch->arena, k->target, -1));
	o->id = k->id = cl_ddl_ids(ch->ddl, 1);
	TRY(gw_dependencies_check(ch->arena, ch->catalog, o));
	cl_ddl_create(ch->ddl, o);
	return NULL;
}

static struct err *
create(struct gw_portal *p, const struct sql_define *d)
{
	struct cl_object o = {.kind = CL_CAST};
	uint32_t t[2];

	TRY(gw_define_types(p, d->objects, t));
	o.u.cast = (struct cl_cast){.database = p->env.database,
	    .source = t[0],
	    .target = t[1],
	    .context = (uint32_t)d->context,
	    .method = (uint32_t)d->method};
	TRY(must_own(p, &o));
	TRY(gw_define_use_types(p, t, 2));
	for (int i = 0; i < 2; i++)
		TRY(check_type(p, d->objects->types[i], t[i], sides[i]));
	if (d->method == 'f')
		TRY(read_function(p, &d->function, &o.u.cast));
	if (d->method == 'b')
		TRY(check_binary(p, t));
	if (t[0] == t[1])
		return invalid(
		    p, "source data type and target data type are the same");
	cl_cast_sign(p->arena, &o.u.cast);
	return gw_change_run(&p->stmt, p->arena, decide_create, &o);
}

const struct gw_definable gw_casts = {
    CL_CAST, find, create, .must_own = must_own};
