/* SET CONSTRAINTS. */
#include "cluster/oid.h"
#include "gateway/commands/utility/utility.h"
#include "gateway/schema/checks.h"
#include "gateway/session/txn/txn_deferred.h"
#include "sql/constraint/deferred_trigger.h"

/* The constraints that one name means: names are unique only within a table. */
struct search {
	struct arena *arena;
	const struct cl_catalog *catalog;
	struct str name;
	uint32_t *oids; /* of the deferrable ones, of all names so far */
	uint32_t n, cap;
	bool found, fixed; /* any; one that is not deferrable */
};

static void
note(struct search *x, uint32_t oid, bool deferrable)
{
	x->found = true;
	x->fixed |= !deferrable;
	if (!deferrable)
		return;
	x->oids = arena_more(x->arena, x->oids, x->n, &x->cap, sizeof *x->oids);
	x->oids[x->n++] = oid;
}

static void
search_schema(struct search *x, uint32_t schema)
{
	const struct cl_object *o, *f;
	size_t at = 0;

	while ((o = cl_each(x->catalog, CL_TABLE, &at))) {
		const struct cl_table *t = &o->u.table;

		if (t->schema != schema || o->unnamed)
			continue;
		f = cl_find_name(x->catalog, CL_FOREIGN, t->id, x->name);
		if (f)
			note(x, cl_object_oid(f), f->u.foreign.deferrable);
		f = cl_find_name(
		    x->catalog, CL_TRIGGER, cl_table_oid(t), x->name);
		if (f && f->u.trigger.constraint)
			note(x,
			    sql_trigger_constraint(x->catalog, &f->u.trigger),
			    f->u.trigger.deferrable);
		if (gw_checks_find(t->checks, t->n_checks, x->name) ||
		    (cl_table_has_key(t) && str_eq(t->pkey_name, x->name)))
			note(x, 0, false);
	}
	o = cl_find_relation(x->catalog, schema, x->name);
	if (o && o->kind == CL_INDEX && o->u.index.constraint)
		note(x, cl_object_oid(o), o->u.index.deferrable);
}

/* An unqualified name means the matches of the first schema that has any. */
static struct err *
find(struct gw_portal *p, const struct sql_name *n, struct search *x)
{
	const struct cl_object *schema;

	x->name = str_c(n->name);
	x->found = x->fixed = false;
	if (n->schema) {
		schema = cl_find_name(
		    x->catalog, CL_SCHEMA, p->env.database, str_c(n->schema));
		if (!schema)
			return ERR(p->arena, ERRCODE_INVALID_SCHEMA_NAME,
			    "schema \"%s\" does not exist", n->schema);
		search_schema(x, schema->id);
	} else {
		search_schema(x, CL_SCHEMA_TEMP);
	}
	for (uint32_t i = 0; !n->schema && !x->found && i < p->env.n_path; i++)
		search_schema(x, p->env.path[i]);
	return x->found ? NULL
			: ERR(p->arena, ERRCODE_UNDEFINED_OBJECT,
			      "constraint \"%s\" does not exist", n->name);
}

struct err *
gw_util_set_constraints(struct gw_session *s, struct gw_portal *p)
{
	const struct sql_set_constraints *set = &p->st->stmt->u.set_constraints;
	struct search x = {.arena = p->arena, .catalog = p->env.catalog};
	struct sql_deferred *queue = gw_deferred_of(s);

	if (!queue)
		gw_session_warn(s, p->arena, ERRCODE_NO_ACTIVE_SQL_TRANSACTION,
		    "SET CONSTRAINTS can only be used in transaction blocks");
	if (!set->names.n)
		note(&x, 0, true);
	for (uint32_t i = 0; i < set->names.n; i++) {
		TRY(find(p, &set->names.items[i], &x));
		if (x.fixed && set->deferred)
			return ERR(p->arena, ERRCODE_WRONG_OBJECT_TYPE,
			    "constraint \"%s\" is not deferrable",
			    set->names.items[i].name);
	}
	for (uint32_t i = 0; queue && i < x.n; i++) {
		if (!set->deferred)
			TRY(gw_deferred_check(s, p, x.oids[i]));
		TRY(sql_deferred_set(
		    queue, p->arena, x.oids[i], set->deferred));
	}
	return NULL;
}
