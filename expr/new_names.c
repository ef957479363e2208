#include "expr/new_names.h"

#include "cluster/catalog_kind.h"
#include "cluster/feature.h"
#include "cluster/level.h"
#include "cluster/roles.h"
#include "expr/agg/agg.h"
#include "expr/op.h"
#include "expr/register.h"

bool
ex_is_new_type(uint32_t type)
{
	return cl_type_level(type) == CL_FEATURE_GEOMETRY;
}

bool
ex_is_new_function(const struct ex_func *f)
{
	for (uint32_t i = 0; i < f->n_args; i++)
		if (ex_is_new_type(f->args[i]))
			return true;
	return ex_is_new_type(f->ret) ||
	       cl_function_level(f->id) == CL_FEATURE_GEOMETRY;
}

bool
ex_is_new_aggregate(const struct ex_agg *g)
{
	return cl_function_level(g->id) == CL_FEATURE_NEWER_FUNCTIONS;
}

#define TYPE(name)         {name, EX_RESERVED_TYPE, {0}},
#define CALL(name, n, ...) {name, n, {__VA_ARGS__}},
static const struct ex_reserved reserved[] = {
#include "expr/reserved_names.def"
};
#define N_RESERVED (sizeof reserved / sizeof *reserved)

const struct ex_reserved *
ex_reserved_named(struct str name, size_t *n)
{
	size_t low = 0, high = N_RESERVED;

	while (low < high) {
		size_t middle = (low + high) / 2;

		if (str_cmp(str_c(reserved[middle].name), name) < 0)
			low = middle + 1;
		else
			high = middle;
	}
	while (high < N_RESERVED && str_eq(str_c(reserved[high].name), name))
		high++;
	*n = high - low;
	return reserved + low;
}

/* Both levels can take one name, for different arguments. A prefix in the
 * role's list tells them apart. */
static struct str
prefix_of(uint32_t level)
{
	return level == CL_FEATURE_GEOMETRY ? STR("") : STR("reserved ");
}

bool
ex_role_had_name(const struct cl_role *r, struct str name, uint32_t level)
{
	const struct str prefix = prefix_of(level);
	struct cur in = cur_of(r->kept_names);

	while (cur_ok(&in) && in.left) {
		struct str kept = cur_lenstr(&in);

		if (str_has_prefix(kept, prefix) &&
		    str_eq(str_skip(kept, prefix.len), name))
			return true;
	}
	return false;
}

static bool
names_new_function(struct str name)
{
	const struct ex_func *f;
	const struct ex_agg *g;

	for (size_t at = 0; (g = ex_agg_at(at)); at++)
		if (str_eq(name, str_c(g->name)) && ex_is_new_aggregate(g))
			return true;
	if (!ex_func_count(name))
		return false;
	for (size_t at = 0; (f = ex_func_at(at)); at++)
		if (str_eq(name, str_c(f->name)) && ex_is_new_function(f))
			return true;
	return false;
}

/* Returns the name of o if a new built-in has taken it, or else nothing. */
static struct str
taken_name(const struct cl_object *o)
{
	const struct ex_type *t;
	const struct ex_op *op;

	if (o->kind == CL_ROUTINE)
		return names_new_function(o->u.routine.name) ? o->u.routine.name
							     : STR_NONE;
	if (o->kind == CL_OPERATOR) {
		op =
		    ex_op_exact(o->u.op.name, o->u.op.args[0], o->u.op.args[1]);
		return op && ex_is_new_function(ex_func(op->func))
			   ? o->u.op.name
			   : STR_NONE;
	}
	t = ex_type_by_name(cl_object_label(o));
	return t && ex_is_new_type(t->oid) ? cl_object_label(o) : STR_NONE;
}

static struct str
reserved_name(const struct cl_object *o)
{
	struct str name = o->kind == CL_ROUTINE    ? o->u.routine.name
			  : o->kind == CL_OPERATOR ? o->u.op.name
						   : cl_object_label(o);
	size_t n;

	(void)ex_reserved_named(name, &n);
	return n ? name : STR_NONE;
}

void
ex_new_name_record(struct arena *a, struct cl_ddl *d,
    const struct cl_catalog *c, const struct cl_object *of, uint32_t level)
{
	struct str name =
	    level == CL_FEATURE_GEOMETRY ? taken_name(of) : reserved_name(of);
	uint32_t owner = cl_object_owner(c, of);
	const struct cl_object *old = cl_ddl_find(d, CL_ROLE, owner);
	struct cl_object o;
	struct buf names;

	/* Only its own transaction may change a held role. */
	if (!name.len || !old || cl_ddl_find(d, CL_HOLD, owner) ||
	    cl_predefined_role(owner) || old->u.role.superuser ||
	    ex_role_had_name(&old->u.role, name, level))
		return;
	o = *old;
	buf_init(&names, a);
	buf_str(&names, o.u.role.kept_names);
	buf_lenstr(&names, str_c(arena_printf(a, "%.*s%.*s",
			       STR_FMT(prefix_of(level)), STR_FMT(name))));
	o.u.role.kept_names = buf_view(&names);
	cl_ddl_replace(d, &o);
}

bool
ex_has_kept_name(const struct cl_catalog *c, const struct cl_object *o)
{
	const struct cl_role *r = cl_catalog_role(c, cl_object_owner(c, o));

	return r && r->kept_names.len &&
	       (ex_role_had_name(r, taken_name(o), CL_FEATURE_GEOMETRY) ||
		   ex_role_had_name(
		       r, reserved_name(o), CL_FEATURE_RESERVED_NAMES));
}
