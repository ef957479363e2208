/* Constraints are checked by each statement, and none can wait for COMMIT.  So
 * DEFERRABLE is refused, and SET CONSTRAINTS has nothing to do but to say what
 * is wrong with it: drivers send it as a matter of course. */
#include "gateway/session/session_int.h"

struct err *
gw_not_deferrable(struct arena *a, const struct sql_constraint *c)
{
	if (!c->deferrable)
		return NULL;
	return err_hint(err_at(ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
				   "DEFERRABLE is not supported yet"),
			    c->position),
	    "Constraints are checked by each statement: leave DEFERRABLE and "
	    "INITIALLY DEFERRED out.");
}

/* ---- SET CONSTRAINTS ---- */

static bool
is_there(const struct cl_catalog *c, uint32_t schema, struct str name)
{
	const struct cl_object *o;
	size_t at = 0;

	while ((o = cl_each(c, CL_TABLE, &at))) {
		const struct cl_table *t = &o->u.table;

		if (t->schema == schema &&
		    (cl_find_name(c, CL_FOREIGN, t->id, name) ||
			(cl_table_has_key(t) && str_eq(t->pkey_name, name))))
			return true;
	}
	o = cl_find_relation(c, schema, name);
	return o && o->kind == CL_INDEX && o->u.index.constraint;
}

static struct err *
find(struct gw_portal *p, const struct sql_name *n)
{
	const struct cl_catalog *c = p->env.catalog;
	const struct cl_object *schema = NULL;
	bool found = false;

	if (n->schema) {
		schema = cl_find_name(
		    c, CL_SCHEMA, p->env.database, str_c(n->schema));
		if (!schema)
			return ERR(p->arena, ERRCODE_INVALID_SCHEMA_NAME,
			    "schema \"%s\" does not exist", n->schema);
		found = is_there(c, schema->id, str_c(n->name));
	}
	for (uint32_t i = 0; !schema && !found && i < p->env.n_path; i++)
		found = is_there(c, p->env.path[i], str_c(n->name));
	return found ? NULL
		     : ERR(p->arena, ERRCODE_UNDEFINED_OBJECT,
			   "constraint \"%s\" does not exist", n->name);
}

struct err *
gw_util_set_constraints(struct gw_session *s, struct gw_portal *p)
{
	const struct sql_set_constraints *set = &p->st->stmt->u.set_constraints;

	if (s->txn == GW_TXN_IDLE)
		gw_session_warn(s, p->arena, ERRCODE_NO_ACTIVE_SQL_TRANSACTION,
		    "SET CONSTRAINTS can only be used in transaction blocks");
	for (uint32_t i = 0; i < set->names.n; i++) {
		TRY(find(p, &set->names.items[i]));
		if (set->deferred)
			return ERR(p->arena, ERRCODE_WRONG_OBJECT_TYPE,
			    "constraint \"%s\" is not deferrable",
			    set->names.items[i].name);
	}
	return NULL;
}
