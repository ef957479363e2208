#include "cluster/catalog_kind.h"
#include "cluster/oid.h"
#include "gateway/schema/ddl_grant.h"
#include "gateway/schema/ddl_int.h"
#include "gateway/schema/membership.h"
#include "gateway/schema/pending.h"

/* ---- dropping ---- */

/* An index goes with the constraint or the partitioned index that needs it. */
static struct err *
check_constraint(struct gw_change *ch, uint32_t index)
{
	const struct cl_index *x = cl_catalog_index(ch->catalog, index);
	const struct cl_table *t = cl_catalog_table(ch->catalog, x->table);
	const struct cl_object *parent =
	    cl_relation_by_oid(ch->catalog, x->inherited_from);

	if (x->inherited_from && parent)
		return err_hint(
		    ERR(ch->arena, ERRCODE_DEPENDENT_OBJECTS_STILL_EXIST,
			"cannot drop index %.*s because index %.*s requires it",
			STR_FMT(x->name), STR_FMT(parent->u.index.name)),
		    "You can drop index %.*s instead.",
		    STR_FMT(parent->u.index.name));
	if (!x->constraint || !t)
		return NULL;
	return err_hint(
	    ERR(ch->arena, ERRCODE_DEPENDENT_OBJECTS_STILL_EXIST,
		"cannot drop index %.*s because constraint %.*s on table %.*s "
		"requires it",
		STR_FMT(x->name), STR_FMT(x->name), STR_FMT(t->name)),
	    "You can drop constraint %.*s on table %.*s instead.",
	    STR_FMT(x->name), STR_FMT(t->name));
}

/* TRUNCATE and rewrites give relations new ids. The error makes the statement
 * look the name up again, and only then may IF EXISTS skip it. */
static bool
may_be_renumbered(const struct gw_drop *d)
{
	return d->env && cl_name_kind(d->kind) == CL_TABLE;
}

static struct err *
decide_drop(struct gw_change *ch, void *arg)
{
	const struct gw_drop *d = arg;

	ch->nothing = true;
	for (uint32_t i = 0; i < d->n; i++) {
		if (cl_find(ch->catalog, d->kind, d->ids[i])) {
			if (d->kind == CL_INDEX && !d->constraints)
				TRY(check_constraint(ch, d->ids[i]));
			ch->nothing = false;
		} else if (!d->if_exists || may_be_renumbered(d)) {
			return cl_undefined(ch->arena, d->kind, d->names[i]);
		}
	}
	return ch->nothing ? NULL : gw_drop_objects(ch, d);
}

struct err *
gw_ddl_drop(struct gw_stmt *s, struct arena *a, const struct gw_drop *drop)
{
	struct gw_drop d = *drop;
	struct err *e = gw_change_run(s, a, decide_drop, &d);

	/* A large drop is pending. The caller ends the database's sessions
	 * next, and no login may succeed after that. */
	if (d.kind == CL_DATABASE && gw_pending_active(s) &&
	    !gw_pending_in_block(s))
		return gw_pending_commit(s->pending, a, e);
	return e;
}

/* ---- databases and schemas ---- */

static struct err *
decide_database(struct gw_change *ch, void *arg)
{
	const struct cl_database *def = arg;
	struct cl_object db = {.kind = CL_DATABASE};

	if (cl_find_name(ch->catalog, CL_DATABASE, 0, def->name))
		return ERR(ch->arena, ERRCODE_DUPLICATE_DATABASE,
		    "database \"%.*s\" already exists", STR_FMT(def->name));
	db.id = cl_ddl_ids(ch->ddl, 2);
	db.u.database = *def;
	db.u.database.id = db.id;
	cl_ddl_create(ch->ddl, &db);
	cl_ddl_create_public(
	    ch->ddl, db.id + 1, db.id, cl_catalog_cluster(ch->catalog)->level);
	return NULL;
}

struct err *
gw_ddl_create_database(
    struct gw_stmt *s, struct arena *a, const struct cl_database *db)
{
	struct cl_database def = *db;

	return gw_change_run(s, a, decide_database, &def);
}

/* Names that start with pg_ are the system's. */
static struct err *
check_reserved(struct gw_change *ch, const char *what, struct str name)
{
	if (!str_has_prefix(name, STR("pg_")))
		return NULL;
	return err_detail(
	    ERR(ch->arena, ERRCODE_RESERVED_NAME,
		"%s name \"%.*s\" is reserved", what, STR_FMT(name)),
	    "The prefix \"pg_\" is reserved for the system.");
}

struct schema_create {
	struct gw_schema_def def;
	bool created;
};

static struct err *
decide_schema(struct gw_change *ch, void *arg)
{
	struct schema_create *c = arg;
	struct cl_object o = {.kind = CL_SCHEMA};

	c->created = false;
	TRY(check_reserved(ch, "schema", c->def.name));
	if (!cl_find(ch->catalog, CL_DATABASE, c->def.database))
		return ERR(ch->arena, ERRCODE_INVALID_CATALOG_NAME,
		    "the database was dropped while the statement ran");
	if (cl_find_name(
		ch->catalog, CL_SCHEMA, c->def.database, c->def.name)) {
		ch->nothing = c->def.if_not_exists;
		if (ch->nothing)
			return gw_membership_may_skip(ch->stmt, ch->arena,
			    CL_SCHEMA, c->def.database, c->def.name);
		return ERR(ch->arena, ERRCODE_DUPLICATE_SCHEMA,
		    "schema \"%.*s\" already exists", STR_FMT(c->def.name));
	}
	cl_ddl_require(ch->ddl, CL_DATABASE, c->def.database);
	o.id = cl_ddl_ids(ch->ddl, 1);
	o.u.schema = (struct cl_schema){
	    o.id, c->def.database, c->def.name, .owner = c->def.owner};
	gw_grant_initial(ch, &o);
	cl_ddl_create(ch->ddl, &o);
	c->created = true;
	return NULL;
}

struct err *
gw_ddl_create_schema(struct gw_stmt *s, struct arena *a,
    const struct gw_schema_def *def, bool *created)
{
	struct schema_create c = {.def = *def};
	struct err *e = gw_change_run(s, a, decide_schema, &c);

	*created = c.created && !e;
	return e;
}
