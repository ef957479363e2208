#include "gateway/session/txn/dump_check.h"

#include "expr/record/stored.h"
#include "gateway/schema/ddl_grant.h"
#include "sql/access/need.h"

/* The relation that had the qualified name of `o` in the past, or NULL. */
static const struct cl_object *
former_bearer(const struct cl_catalog *past, const struct cl_catalog *present,
    const struct cl_object *o)
{
	const struct cl_object *schema;
	struct str name;
	uint32_t id;

	if (!cl_object_name(o, &id, &name) ||
	    !(schema = cl_find(present, CL_SCHEMA, id)))
		return NULL;
	schema = cl_find_name(
	    past, CL_SCHEMA, schema->u.schema.database, schema->u.schema.name);
	return schema ? cl_find_relation(past, schema->id, name) : NULL;
}

/* The values of an open table carry their own types. */
static bool
keeps_columns(const struct sql_need *n, const struct cl_table *was,
    const struct cl_table *is)
{
	for (uint32_t id = 1; id < n->n_columns; id++) {
		const struct cl_column *now =
		    n->columns[id] ? cl_table_column_id(is, id) : NULL;
		const struct cl_column *then;

		if (!now || now->flags & (CL_COL_HIDDEN | CL_COL_DROPPED))
			continue;
		then = cl_table_column(was, now->name);
		if (then && then->id != id)
			return false;
		if (!is->open &&
		    (!then || then->type != now->type ||
			ex_layouts_drop(then->layouts, now->layouts)))
			return false;
	}
	return true;
}

/* A sequence's value is always the present one. */
static bool
keeps_range(const struct cl_sequence *was, const struct cl_sequence *is)
{
	return was->min == is->min && was->max == is->max &&
	       was->increment == is->increment && was->cycle == is->cycle;
}

static bool
is_same_relation(const struct sql_need *n, const struct cl_object *was,
    const struct cl_object *is)
{
	if (was->id != is->id)
		return false;
	if (is->kind == CL_SEQUENCE)
		return keeps_range(&was->u.sequence, &is->u.sequence);
	return is->kind != CL_TABLE ||
	       keeps_columns(n, &was->u.table, &is->u.table);
}

/* Whether a user's condition decides which rows the role gets. */
static bool
is_guarded(const struct sql_env *env, const struct sql_need *n,
    const struct cl_object *o)
{
	return env->role &&
	       (o->kind == CL_VIEW ||
		   (o->kind == CL_TABLE &&
		       sql_row_security_active(env->catalog,
			   n->role ? n->role : env->role, &o->u.table)));
}

static bool
keeps_name(struct arena *a, const struct cl_catalog *present,
    const struct cl_object *was)
{
	const struct cl_object *is = cl_find(present, was->kind, was->id);
	uint32_t parent;
	struct str name;

	if (is == was || !cl_object_name(was, &parent, &name))
		return true;
	if (is && is->kind == CL_TYPE)
		return gw_same_object(a, was, is);
	return cl_find_name(present, was->kind, parent, name) == is;
}

/* A dump converts values by the snapshot's names and labels. That must not
 * change the result of a condition that controls access. */
static bool
keeps_names(struct arena *a, const struct cl_catalog *past,
    const struct cl_catalog *present)
{
	const struct cl_object *o;

	for (enum cl_kind kind = CL_ROLE; kind <= CL_KIND_MAX; kind++)
		for (size_t at = 0; (o = cl_each(past, kind, &at));)
			if (!keeps_name(a, present, o))
				return false;
	return true;
}

static struct err *
too_old(struct arena *a, const struct cl_object *o)
{
	struct str name = STR_NONE;
	uint32_t schema;

	(void)cl_object_name(o, &schema, &name);
	return err_hint(
	    err_detail(ERR(a, ERRCODE_SNAPSHOT_TOO_OLD,
			   "snapshot too old for %s \"%.*s\"",
			   cl_kind_name(o->kind), STR_FMT(name)),
		"A definition was changed after the time of the snapshot."),
	    "Run the dump again.");
}

struct err *
gw_dump_check(struct arena *a, const struct sql_env *env,
    const struct cl_catalog *past, const struct sql_prepared *query)
{
	for (const struct sql_need *n = query->needs; n; n = n->next) {
		const struct cl_object *is =
		    n->system ? NULL : cl_relation_by_id(env->catalog, n->id);
		const struct cl_object *was =
		    is ? former_bearer(past, env->catalog, is) : NULL;

		if (was && !is_same_relation(n, was, is))
			return too_old(a, was);
		if (is && is_guarded(env, n, is) &&
		    !keeps_names(a, past, env->catalog))
			return too_old(a, is);
	}
	return NULL;
}
