/* SET CONSTRAINTS. */
#include "cluster/catalog_link.h"
#include "cluster/hierarchy.h"
#include "cluster/oid.h"
#include "gateway/commands/partition/partition.h"
#include "gateway/commands/utility/utility.h"
#include "gateway/schema/checks.h"
#include "gateway/session/txn/txn_deferred.h"
#include "sql/constraint/deferred_trigger.h"

/* The constraints that one name means: names are unique only within a table. */
struct search {
	struct arena *arena;
	const struct cl_catalog *catalog;
	uint32_t schema;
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

/* Notes an index or a foreign key of a table, and its copies in partitions. */
static void
note_tree(struct search *x, uint32_t table, uint32_t oid, bool deferrable)
{
	const struct cl_catalog *c = x->catalog;
	const struct cl_table *t = cl_catalog_table(c, table), *part;

	note(x, oid, deferrable);
	for (size_t at = 0; (part = cl_child_each(c, t, &at));) {
		const struct cl_foreign *f = gw_partition_foreign(c, part, oid);
		const struct cl_index *i = gw_partition_index(c, part, oid);

		if (f)
			note_tree(
			    x, part->id, f->oid ? f->oid : f->id, deferrable);
		if (i)
			note_tree(
			    x, part->id, cl_index_original(i), deferrable);
	}
}

static void
search_object(void *arg, const struct cl_object *o)
{
	struct search *x = arg;
	const struct cl_object *table = o;
	const struct cl_table *t;

	if (o->kind == CL_FOREIGN)
		table = cl_find(x->catalog, CL_TABLE, o->u.foreign.table);
	if (o->kind == CL_TRIGGER && o->u.trigger.constraint)
		table = cl_relation_by_oid(x->catalog, o->u.trigger.relation);
	if (!table || table->kind != CL_TABLE || table->unnamed ||
	    table->u.table.schema != x->schema)
		return;
	t = &table->u.table;
	if (o->kind == CL_FOREIGN && str_eq(o->u.foreign.name, x->name))
		note_tree(x, t->id, cl_object_oid(o), o->u.foreign.deferrable);
	if (o->kind == CL_TRIGGER && str_eq(o->u.trigger.name, x->name))
		note(x, sql_trigger_constraint(x->catalog, &o->u.trigger),
		    o->u.trigger.deferrable);
	if (o == table &&
	    (gw_checks_find(t->checks, t->n_checks, x->name) ||
		(cl_table_has_key(t) && str_eq(t->pkey_name, x->name))))
		note(x, 0, false);
}

static void
search_schema(struct search *x, uint32_t schema)
{
	const struct cl_object *o;

	x->schema = schema;
	cl_visit_constraint_name(x->catalog, schema, x->name, search_object, x);
	o = cl_find_relation(x->catalog, schema, x->name);
	if (o && o->kind == CL_INDEX && o->u.index.constraint)
		note_tree(x, o->u.index.table, cl_object_oid(o),
		    o->u.index.deferrable);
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
