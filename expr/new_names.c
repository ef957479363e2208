#include "expr/new_names.h"

#include "cluster/catalog_kind.h"
#include "cluster/feature.h"
#include "cluster/level.h"
#include "cluster/roles.h"
#include "expr/agg/agg.h"
#include "expr/op.h"
#include "expr/register.h"

/* The change must fit into one proposal. This suffices for thousands of roles.
 */
#define RECORDED_BYTES_MAX (1u << 20)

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

bool
ex_role_had_name(const struct cl_role *r, struct str name)
{
	struct cur in = cur_of(r->kept_names);

	while (cur_ok(&in) && in.left)
		if (str_eq(cur_lenstr(&in), name))
			return true;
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

static void
record(struct arena *a, struct cl_ddl *d, uint32_t owner, struct str name)
{
	const struct cl_object *old = cl_ddl_find(d, CL_ROLE, owner);
	struct cl_object o;
	struct buf names;

	/* Only its own transaction may change a held role. */
	if (!old || cl_ddl_find(d, CL_HOLD, owner) ||
	    cl_predefined_role(owner) || old->u.role.superuser ||
	    ex_role_had_name(&old->u.role, name))
		return;
	o = *old;
	buf_init(&names, a);
	buf_str(&names, o.u.role.kept_names);
	buf_lenstr(&names, name);
	o.u.role.kept_names = buf_view(&names);
	cl_ddl_replace(d, &o);
}

void
ex_new_names_record(struct arena *a, struct cl_ddl *d,
    const struct cl_catalog *c, uint32_t level)
{
	static const enum cl_kind kinds[] = {
	    CL_TABLE, CL_VIEW, CL_TYPE, CL_ROUTINE, CL_OPERATOR};
	const size_t limit = cl_ddl_bytes(d) + RECORDED_BYTES_MAX;
	const struct cl_object *o;

	if (level < CL_FEATURE_GEOMETRY ||
	    cl_catalog_cluster(c)->level >= CL_FEATURE_GEOMETRY)
		return;
	for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++)
		for (size_t at = 0; (o = cl_each(c, kinds[i], &at));) {
			struct str name = taken_name(o);

			if (name.len && !cl_id_is_temp(o->id) &&
			    cl_ddl_bytes(d) < limit)
				record(a, d, cl_object_owner(c, o), name);
		}
}
