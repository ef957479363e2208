/* A template is restored like a backup, but from the cluster's own catalog and
 * from a snapshot of its rows. */
#include "gateway/commands/restore/template.h"
#include "upgrade/catalog/kept_level.h"

#include "cluster/catalog_link.h"
#include "cluster/options.h"
#include "cluster/postgres_version.h"
#include "expr/name_settings.h"
#include "expr/new_names.h"
#include "expr/seq_row.h"
#include "gateway/commands/database_locale.h"
#include "gateway/commands/restore/plan.h"
#include "gateway/commands/restore/stale_oid.h"
#include "gateway/kv/snapshot.h"
#include "gateway/kv/snapshot_catalog.h"
#include "gateway/schema/pending.h"
#include "gateway/schema/version.h"
#include "gateway/sequence/sequence.h"
#include "gateway/session/activity.h"
#include "gateway/worker/access.h"

#define SCANS_AHEAD 8u /* most tables of a template are nearly empty */

/* ---- its rows ---- */

struct table_scan {
	struct arena *arena; /* NULL: unused */
	struct sql_scan_req what;
	struct sql_scan *scan;
};

struct reader {
	struct gw_restore *r;
	struct gw_stmt stmt;
	struct sql_source *source;
	struct table_scan scans[SCANS_AHEAD];
	gw_template_visit *visit;
	void *arg;
	struct gw_stale_oids oids;
};

static struct err *
open_scan(struct reader *x, struct table_scan *s, const struct cl_table *t)
{
	uint32_t *ids;

	s->arena = arena_new(x->r->arena, "template scan");
	ids = NEW_N(s->arena, uint32_t, t->n_columns);
	s->what = (struct sql_scan_req){.table = t,
	    .columns = ids,
	    .ordered = t->series.window_us != 0,
	    .eager = true,
	    .in_snapshot = true};
	for (uint32_t i = 0; i < t->n_columns; i++)
		if (!(t->columns[i].flags & CL_COL_DROPPED))
			ids[s->what.n_columns++] = t->columns[i].id;
	gw_stmt_progress(&x->stmt);
	return x->source->ops->scan_open(
	    x->source, s->arena, &s->what, &s->scan);
}

static struct err *
finish_scan(struct reader *x, struct table_scan *s)
{
	struct arena *a;

	if (!s->arena)
		return NULL;
	for (a = arena_new(s->arena, "row");; arena_reset(a)) {
		struct sql_row row;
		bool more;

		gw_stmt_progress(&x->stmt);
		TRY(x->source->ops->scan_next(s->scan, a, &row, &more));
		if (!more)
			break;
		gw_stale_oids_note(
		    &x->oids, a, s->what.table, row.stored, s->what.n_columns);
		TRY(x->visit(x->arg, s->what.table->id, row.stored));
	}
	x->source->ops->scan_close(s->scan);
	arena_free(s->arena);
	*s = (struct table_scan){0};
	return NULL;
}

/* The stored row is ahead of the last value, which only its leader knows. */
static struct err *
read_sequence(struct reader *x, const struct cl_sequence *q)
{
	struct arena *a = arena_new(x->r->arena, "sequence");
	struct gw_stmt stmt = x->stmt;
	struct val row[EX_SEQ_COLUMNS];
	struct gw_seq_value v;

	stmt.snapshot = NULL;
	gw_stmt_progress(&stmt);
	TRY(gw_sequence_get(&stmt, a, q->id, &v));
	arena_free(a);
	ex_seq_vals(q->id, (struct ex_seq_state){v.last, v.called}, row);
	return v.called || v.last != q->first ? x->visit(x->arg, q->id, row)
					      : NULL;
}

static struct err *
read_all(struct reader *x)
{
	const struct gw_restore_item *item;
	uint32_t n = 0;

	TRY(gw_snapshot_take(x->stmt.snapshot, &x->stmt, x->r->arena, 0));
	for (uint32_t at = 0; (item = gw_restore_next(x->r, &at));) {
		struct table_scan *s = &x->scans[n % SCANS_AHEAD];

		if (item->def.kind == CL_SEQUENCE)
			TRY(read_sequence(x, &item->def.u.sequence));
		if (item->def.kind != CL_TABLE ||
		    item->def.u.table.partitioning.strategy)
			continue;
		TRY(finish_scan(x, s));
		TRY(open_scan(
		    x, s, cl_catalog_table(x->r->source, item->def.id)));
		n++;
	}
	for (uint32_t i = 0; i < SCANS_AHEAD; i++)
		TRY(finish_scan(x, &x->scans[i]));
	return NULL;
}

/* Returns the catalog with every committed change, and without the copies. */
static struct err *
newest_catalog(struct gw_portal *p, const struct cl_catalog **out)
{
	gw_stmt_progress(&p->stmt);
	*out = NULL;
	if (!gw_snapshot_confirm_catalog(&p->stmt, p->arena))
		return gw_stmt_unreached(
		    &p->stmt, p->arena, "The catalog leader did not answer.");
	*out = gw_worker_catalog(p->stmt.worker);
	cl_catalog_keep(
	    cl_catalog_ref(GW_MUTABLE(struct cl_catalog, *out)), p->arena);
	return NULL;
}

/* A table that moves stays the same. */
static struct str
definition_of(struct arena *a, struct cl_object o)
{
	struct buf b;

	if (o.kind == CL_TABLE)
		o.u.table.placement = o.u.table.goes_to = 0;
	buf_init(&b, a);
	cl_object_encode(&b, &o);
	return buf_view(&b);
}

/* Whether `other` has every object that the template has in `c`. */
static bool
is_within(const struct gw_restore *r, const struct cl_catalog *c,
    const struct cl_catalog *other)
{
	const struct cl_object *o, *same;

	CL_EACH_KIND (kind)
		for (size_t at = 0; (o = cl_each(c, kind, &at));) {
			same = cl_find(other, kind, o->id);
			if (same != o &&
			    cl_object_shown_in(c, o, r->root->id) &&
			    (!same || !str_eq(definition_of(r->arena, *o),
					  definition_of(r->arena, *same))))
				return false;
		}
	return true;
}

/* Sessions can connect to the template while it is read. The snapshot hides
 * their writes, but its rows need not fit the definitions of an earlier time.
 */
static struct err *
check_unchanged(struct gw_restore *r)
{
	const struct cl_catalog *now;

	TRY(newest_catalog(r->portal, &now));
	if (is_within(r, r->source, now) && is_within(r, now, r->source))
		return NULL;
	return err_detail(
	    ERR(r->arena, ERRCODE_OBJECT_IN_USE,
		"source database \"%.*s\" is being accessed by other users",
		STR_FMT(r->root->u.database.name)),
	    "Its schema changed while it was copied.");
}

struct err *
gw_template_rows(struct gw_restore *r, gw_template_visit *visit, void *arg)
{
	struct reader *x = NEW(r->arena, struct reader);
	struct err *e;

	*x = (struct reader){r, r->portal->stmt, .visit = visit, .arg = arg};
	x->oids.restore = r;
	x->stmt.consistency = CL_QUORUM;
	x->stmt.snapshot = gw_snapshot_new(r->arena, x->stmt.worker);
	x->source = gw_source_new(r->arena, &x->stmt);
	e = read_all(x);
	if (e)
		e = err_copy(r->arena, e);
	for (uint32_t i = 0; i < SCANS_AHEAD; i++)
		if (x->scans[i].scan)
			x->source->ops->scan_close(x->scans[i].scan);
	gw_snapshot_unref(x->stmt.snapshot);
	TRY(check_unchanged(r));
	return e ? e : gw_stale_oids_check(&x->oids);
}

/* ---- the statement ---- */

/* Whether the database is exactly what gw_ddl_create_database makes. */
static bool
is_pristine(struct arena *a, const struct cl_catalog *c, uint32_t database)
{
	const struct cl_object *o,
	    *public = cl_find_name(c, CL_SCHEMA, database, STR("public"));
	struct cl_catalog *none = cl_catalog_new();
	struct cl_ddl *fresh = cl_ddl_new(a, none);
	struct cl_default_acl d;

	cl_catalog_unref(none);
	if (!public || cl_linked_count(c, CL_LINK_CHILDREN, database) > 1 ||
	    cl_linked_count(c, CL_LINK_CHILDREN, public->id))
		return false;
	for (size_t at = 0; (o = cl_each(c, CL_ROLE, &at));)
		for (size_t i = 0;
		     cl_defaults_next(o->u.role.default_acl, &i, &d);)
			if (d.database == database)
				return false;
	cl_ddl_create_public(fresh, public->id, database, CL_FEATURE_TEMPLATES);
	return str_eq(definition_of(a, *public),
	    definition_of(a, *cl_ddl_find(fresh, CL_SCHEMA, public->id)));
}

/* *out is NULL for an empty template. Earlier releases let users name a
 * database template1, and its contents must not reach every new database. */
static struct err *
find_template(struct gw_portal *p, const struct cl_catalog *c,
    const char *given, const struct cl_object **out)
{
	const char *name = given ? given : "template1";
	const struct cl_object *o =
	    cl_find_name(c, CL_DATABASE, 0, str_c(name));
	bool standard =
	    strcmp(name, "template0") == 0 || strcmp(name, "template1") == 0;

	*out = NULL;
	if (!o)
		return standard ? NULL
				: ERR(p->arena, ERRCODE_INVALID_CATALOG_NAME,
				      "template database \"%s\" does not exist",
				      name);
	if (standard && !o->u.database.is_template && o->id >= CL_ID_FIRST) {
		if (given)
			gw_session_warn(p->session, p->arena, ERRCODE_WARNING,
			    "database \"%s\" is not marked as a template, so "
			    "the new database is empty",
			    name);
		return NULL;
	}
	if (!o->u.database.is_template &&
	    !gw_owns(&p->stmt, o->id, o->u.database.owner))
		return ERR(p->arena, ERRCODE_INSUFFICIENT_PRIVILEGE,
		    "permission denied to copy database \"%s\"", name);
	if (!standard || !is_pristine(p->arena, c, o->id))
		*out = o;
	return NULL;
}

/* A standard template may have been dropped. */
static uint32_t
template_id(const struct cl_catalog *c, const char *name)
{
	const struct cl_object *o =
	    cl_find_name(c, CL_DATABASE, 0, str_c(name ? name : "template1"));

	return o ? o->id : CL_DB_POSTGRES;
}

/* A program that creates databases must find its behaviour in them too. */
static struct err *
inherit(struct gw_restore *r, struct cl_database *db, const char *name,
    const struct sql_options *options)
{
	struct gw_portal *p = r->portal;
	const struct cl_catalog *c = r->source ? r->source : p->env.catalog;
	uint32_t template = template_id(c, name);

	if (gw_has_level(&p->stmt, CL_FEATURE_KEPT_COMPATIBILITY))
		db->kept_level = ex_kept_level(c, template);
	return gw_database_locale(
	    p, options, cl_database_locale(c, template), !r->root, &db->locale);
}

static struct err *
await_sessions(struct gw_portal *p, const struct cl_object *template)
{
	struct err *e =
	    gw_activity_vacate(p->session, p->arena, template, false);

	if (err_is(e, ERRCODE_OBJECT_IN_USE))
		e->message = arena_printf(p->arena, "source %s", e->message);
	return e;
}

/* A copy has no other setting of its template, but its objects keep their
 * names, and may need version 18. */
static void
inherit_names(struct arena *a, const struct cl_catalog *c, uint32_t template,
    struct cl_database *db)
{
	const struct str names = ex_overridable_names(c, template);

	if (names.len)
		db->settings = cl_options_set(
		    a, db->settings, STR(EX_OVERRIDABLE_NAMES), names);
	if (gw_database_version(a, c, template) == 18 &&
	    cl_cluster_postgres(cl_catalog_cluster(c)) != 18)
		db->settings = cl_options_set(
		    a, db->settings, STR(CL_VERSION_SETTING), STR("18"));
}

struct err *
gw_create_from_template(struct gw_portal *p, struct cl_database *db,
    const char *name, const struct sql_options *options)
{
	struct gw_restore r = {.portal = p,
	    .same_cluster = true,
	    .name = db->name,
	    .created = db,
	    .arena = arena_new(p->arena, "template")};

	if (gw_has_level(&p->stmt, CL_FEATURE_TEMPLATES))
		TRY(newest_catalog(p, &r.source));
	TRY(find_template(
	    p, r.source ? r.source : p->env.catalog, name, &r.root));
	if (r.root) {
		TRY(gw_need(p->stmt.worker, p->arena, GW_NEED_TEMPLATE));
		if (cl_find_name(r.source, CL_DATABASE, 0, db->name))
			return ERR(p->arena, ERRCODE_DUPLICATE_DATABASE,
			    "database \"%.*s\" already exists",
			    STR_FMT(db->name));
		TRY(await_sessions(p, r.root));
		TRY(newest_catalog(p, &r.source));
		TRY(find_template(p, r.source, name, &r.root));
	}
	TRY(inherit(&r, db, name, options));
	if (!r.root)
		return gw_ddl_create_database(&p->stmt, p->arena, db);
	inherit_names(p->arena, r.source, r.root->id, db);
	r.database = r.root;
	p->spent = true;
	p->stmt.as_role = p->env.role = 0;
	return gw_restore_run(&r);
}
