/* A partition shares its parent's identity, as in PostgreSQL 17. Nothing is
 * stored for that, so ATTACH, DETACH and changes of the identity apply at once.
 * Under version 15, and for programs of earlier releases, a partition can fill
 * the column itself.
 */
#include "cluster/catalog_link.h"
#include "cluster/oid.h"
#include "sql/bind/check.h"
#include "sql/bind/compatibility.h"
#include "sql/bind/new_refusal.h"
#include "sql/partition/cache.h"
#include "sql/partition/tree.h"

/* Such a trigger may expect NULL, and supply the value. */
static bool
has_insert_trigger(
    struct arena *a, const struct sql_env *env, const struct cl_table *t)
{
	const uint32_t type =
	    CL_TRIGGER_BEFORE | CL_TRIGGER_INSERT | CL_TRIGGER_ROW;
	const struct cl_object *o;
	uint32_t n;
	const struct cl_table *const *all =
	    sql_part_representatives(a, env, t, &n);

	for (uint32_t i = 0; i < n; i++)
		for (size_t at = 0;
		     (o = cl_linked(env->catalog, CL_LINK_TRIGGERS,
			  cl_table_oid(all[i]), &at));)
			if ((o->u.trigger.type & type) == type)
				return true;
	return false;
}

const struct cl_table *
sql_part_identity_owner(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, const struct cl_column *c)
{
	const struct cl_table *above = NULL;
	bool is_strict;

	if (!t->partitioning.parent || !c || !(c->flags & CL_COL_NOT_NULL) ||
	    c->generated)
		return NULL;
	is_strict = env->postgres >= 17 && !sql_session_is_for_11(a, env);
	if (!is_strict && sql_has_default(c))
		return NULL;
	for (const struct cl_table *p = t;
	     (is_strict || !above) && (p = sql_part_parent(env->catalog, p));) {
		const struct cl_column *own = cl_table_column(p, c->name);

		if (own && own->flags & (CL_COL_ALWAYS | CL_COL_IDENTITY))
			above = p;
	}
	if (!above || sql_written_for(a, env, SQL_RELEASE_10) ||
	    (env->postgres < 17 && has_insert_trigger(a, env, t)))
		return NULL;
	return above;
}

const struct cl_column *
sql_part_identity(const struct sql_bind *b, const struct cl_table *t,
    const struct cl_column *c)
{
	const struct cl_table *owner =
	    sql_part_identity_owner(b->arena, b->env, t, c);

	return owner ? cl_table_column(owner, c->name) : NULL;
}

uint32_t
sql_shown_identity(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, const struct cl_column *c)
{
	const struct cl_table *owner =
	    t && env->postgres >= 17 ? sql_part_identity_owner(a, env, t, c)
				     : NULL;

	if (owner)
		c = cl_table_column(owner, c->name);
	return c->flags & (CL_COL_ALWAYS | CL_COL_IDENTITY);
}
