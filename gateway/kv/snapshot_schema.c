#include "gateway/kv/snapshot_schema.h"

#include "base/map.h"
#include "base/mutate.h"
#include "base/probe.h"
#include "cluster/hierarchy.h"
#include "cluster/oid.h"
#include "cluster/pending.h"
#include "cluster/publication.h"
#include "gateway/kv/catalog_read.h"
#include "gateway/kv/propose.h"
#include "gateway/kv/snapshot.h"
#include "gateway/kv/snapshot_definitions.h"
#include "gateway/lock/uses.h"
#include "gateway/worker/view.h"

/* What the statement's own transaction has done to a table. */
enum own_change {
	OWN_NONE,
	OWN_ALTERED,
	/* Under this id, by CREATE TABLE, TRUNCATE or a rewrite; or with a key
	 * that was adopted in place of a rewrite. */
	OWN_CREATED
};

/* Whether load keys have become the primary key since `was`. Earlier versions
 * of the rows may have other keys. */
static bool
has_adopted_key(const struct cl_object *was, const struct cl_table *t)
{
	return was && !was->deleted && t && t->load_key &&
	       cl_table_has_key(t) && !cl_table_has_key(&was->u.table);
}

static bool
hold_adopts_key(
    struct arena *a, const struct cl_catalog *c, const struct cl_hold *h)
{
	const struct cl_table *t = cl_catalog_table(c, h->id);

	return t && t->load_key &&
	       has_adopted_key(cl_hold_image(a, c, h, h->before), t);
}

static enum own_change
own_change(const struct gw_stmt *s, uint32_t table)
{
	enum own_change own = OWN_NONE;
	const struct cl_object *o;
	struct cl_hold hold;
	struct arena *a;

	if (!s->view || !s->view->txn || s->snapshot->travels)
		return OWN_NONE;
	o = cl_find(gw_catalog_now(s->worker->catalog), CL_HOLD, table);
	a = arena_new(s->snapshot->arena, "hold");
	if (cl_hold_read(a, o, &hold) && hold.txn == s->view->txn)
		own = hold.created ||
			      hold_adopts_key(
				  a, gw_catalog_now(s->worker->catalog), &hold)
			  ? OWN_CREATED
			  : OWN_ALTERED;
	arena_free(a);
	return own;
}

/* An index has no entries for row versions that were replaced before it was
 * built. Once it is public, its object's stamp is after the end of the build.
 */
bool
gw_snapshot_has_index(void *stmt, const struct cl_index *index)
{
	const struct gw_stmt *s = stmt;
	const struct cl_object *o;

	if (!s->snapshot || !s->snapshot->lasting || cl_id_is_temp(index->id))
		return true;
	o = cl_find(s->catalog, CL_INDEX, index->id);
	return (o && o->stamp <= s->snapshot->kept.stamp &&
		   index->state != CL_INDEX_BUILDING) ||
	       own_change(s, index->table) == OWN_CREATED ||
	       mutate("later_index_used");
}

/* ---- a table's object as of the snapshot ---- */

static struct err *
too_old(struct arena *a, const struct cl_table *t, const char *what)
{
	return err_hint(err_detail(ERR(a, ERRCODE_SNAPSHOT_TOO_OLD,
				       "snapshot too old for table \"%.*s\"",
				       STR_FMT(t->name)),
			    "%s after the time of the snapshot.", what),
	    "Retry the transaction, or read as of a later time.");
}

struct err *
gw_snapshot_before_repair(struct arena *a, const struct cl_table *t)
{
	return too_old(a, t, "Its lost shards were restored");
}

/* Reads a row of the catalog as of the snapshot; *row is empty if there was
 * none. Errors name the table. */
static struct err *
read_then(struct gw_stmt *s, struct arena *a, const struct cl_table *t,
    struct str key, struct str *row)
{
	struct gw_catalog_read l = {
	    .key = key, .snapshot = s->snapshot->kept.stamp};

	TRY(gw_read_catalog(s, a, &l));
	if (l.reply->reason)
		return gw_snapshot_refused(s, a, t, CL_REFUSE_TOO_OLD);
	*row = l.reply->rows[0].value;
	return NULL;
}

/* A renamed table is read under its new name, unless another relation had that
 * name in the snapshot. */
static struct err *
check_renamed(struct gw_stmt *s, struct arena *a, const struct cl_table *t,
    const struct cl_table *then)
{
	struct str row = STR_NONE;
	struct buf key;

	if (then->schema == t->schema && str_eq(then->name, t->name))
		return NULL;
	buf_init(&key, a);
	cl_name_key(&key, CL_TABLE, t->schema, t->name);
	TRY(read_then(s, a, t, buf_view(&key), &row));
	return row.len ? too_old(a, t, "The table was replaced") : NULL;
}

/* Reads the table's object as of the snapshot, once for each snapshot. */
static struct err *
object_then(struct gw_stmt *s, struct arena *a, const struct cl_table *t,
    const struct cl_object **out)
{
	struct str row = STR_NONE;
	struct gw_snapshot *snap = s->snapshot;
	struct cl_object *then;
	struct buf key;
	struct err *e = NULL;

	if (snap->definitions) {
		static const struct cl_object absent = {.deleted = true};

		*out = cl_find(snap->definitions, CL_TABLE, t->id);
		*out = *out ? *out : &absent;
		return NULL;
	}
	if (!snap->checked)
		snap->checked = map_new(snap->arena);
	*out = map_get(snap->checked, MAP_KEY(&t->id));
	if (*out)
		return NULL;
	buf_init(&key, a);
	cl_object_key(&key, CL_TABLE, t->id);
	TRY(read_then(s, a, t, buf_view(&key), &row));
	*out = then = NEW(snap->arena, struct cl_object);
	if (row.len)
		e = cl_object_row_read(snap->arena, buf_view(&key),
		    arena_str(snap->arena, row), then);
	else
		then->deleted = true;
	if (e)
		return err_copy(a, e);
	if (snap->travels && !then->deleted)
		TRY(check_renamed(s, a, t, &then->u.table));
	map_put(snap->checked, MAP_KEY(&t->id), then);
	return NULL;
}

/* A column that has taken another's name has other values in the snapshot.
 * The present names are those of t: in stored SQL, what->table has the names
 * from the time of the definition. */
static struct err *
check_columns(struct arena *a, const struct sql_read *what,
    const struct cl_table *t, const struct cl_table *then)
{
	for (uint32_t i = 0; !what->table->index && i < what->n_columns; i++) {
		const struct cl_column *now =
		    cl_table_column_id(t, what->columns[i]);
		const struct cl_column *was =
		    now ? cl_table_column(then, now->name) : NULL;

		if (was && was->id != now->id)
			return too_old(a, t,
			    arena_printf(a, "Column \"%.*s\" was replaced",
				STR_FMT(now->name)));
	}
	return NULL;
}

/* Another session may give a name that the block has read to a new table or
 * column, since readers hold no locks against that. */
static struct err *
check_names(const struct cl_catalog *then, struct arena *a,
    const struct sql_read *what, const struct cl_table *t)
{
	const struct cl_object *was =
	    cl_find_name(then, CL_TABLE, t->schema, t->name);

	if (was && cl_object_oid(was) != cl_table_oid(t))
		return too_old(a, t, "The table was replaced");
	return was ? check_columns(a, what, t, &was->u.table) : NULL;
}

/* ---- tables that have a new id ---- */

static uint32_t
id_read(const struct gw_snapshot *snap, const struct cl_table *t)
{
	uint32_t oid = cl_table_oid(t);

	return snap->tables
		   ? (uint32_t)(uintptr_t)map_get(snap->tables, MAP_KEY(&oid))
		   : 0;
}

static void
note_read(struct gw_snapshot *snap, const struct cl_table *t)
{
	uint32_t oid = cl_table_oid(t);

	if (!snap->tables)
		snap->tables = map_new(snap->arena);
	map_put(snap->tables, MAP_KEY(&oid), (void *)(uintptr_t)t->id);
}

void
gw_snapshot_note_copy(struct gw_snapshot *snap, uint32_t id, bool newer)
{
	if (!snap->newer_copies)
		snap->newer_copies = map_new(snap->arena);
	if (newer)
		map_put(snap->newer_copies, MAP_KEY(&id), snap);
	else
		(void)map_del(snap->newer_copies, MAP_KEY(&id));
}

bool
gw_snapshot_copy_is_newer(const struct gw_snapshot *snap, uint32_t id)
{
	return snap->newer_copies && map_get(snap->newer_copies, MAP_KEY(&id));
}

static bool
is_newer_copy(const struct gw_stmt *s, const struct cl_table *t)
{
	uint32_t id = t->index ? t->index->table : t->id;

	return s->snapshot && gw_snapshot_copy_is_newer(s->snapshot, id) &&
	       own_change(s, id) == OWN_CREATED && !mutate("newer_copy_read");
}

static struct err *
newer_copy_error(struct arena *a, const struct cl_table *t)
{
	return err_hint(
	    err_detail(ERR(a, ERRCODE_SERIALIZATION_FAILURE,
			   "could not serialize access to table \"%.*s\" "
			   "after its rewrite",
			   STR_FMT(t->name)),
		"The rewrite has copied changes that were committed after the "
		"transaction's snapshot."),
	    "Retry the transaction, or change the table before its first "
	    "query.");
}

/* As in PostgreSQL, TRUNCATE takes the rows from older snapshots too. It
 * normally waits for those that have read them. One that it has passed must not
 * see two sets of rows. */
static bool
may_find_empty(const struct gw_stmt *s, const struct cl_table *t)
{
	const struct gw_snapshot *snap = s->snapshot;

	return cl_table_was_truncated(t) && !snap->past && snap->catalog &&
	       cl_has_level(snap->catalog, CL_FEATURE_LOCK_RULES) &&
	       !gw_uses_needs_unread(s) &&
	       !(id_read(snap, t) && gw_uses_earlier(s, cl_table_oid(t)) &&
		   !mutate("read_table_found_empty"));
}

/* Whether the table was created after the snapshot. */
static struct err *
is_newer(
    struct gw_stmt *s, struct arena *a, const struct cl_table *t, bool *newer)
{
	const struct gw_snapshot *snap = s->snapshot;
	const struct cl_object *known =
	    snap->catalog ? cl_relation_by_oid(snap->catalog, cl_table_oid(t))
			  : NULL;

	*newer = false;
	if (snap->travels || (known && known->stamp <= snap->kept.stamp))
		return NULL;
	TRY(gw_snapshot_load_definitions(s, a));
	*newer = !cl_table_by_oid(snap->definitions, cl_table_oid(t));
	return NULL;
}

/* As object_then, for a table that may have had rows before its commit. It has
 * no name until it is published, which follows the commit. */
static struct err *
committed_then(struct gw_stmt *s, struct arena *a, const struct cl_table *t,
    const struct cl_object **out)
{
	TRY(object_then(s, a, t, out));
	if (!(*out)->unnamed || s->snapshot->travels)
		return NULL;
	TRY(gw_snapshot_load_definitions(s, a));
	return object_then(s, a, t, out);
}

/* For a table that had another id at the time of the snapshot, or none. It
 * succeeds if the table is to appear empty. */
static struct err *
check_new_id(struct gw_stmt *s, struct arena *a, const struct cl_table *t)
{
	struct gw_snapshot *snap = s->snapshot;
	bool newer;

	if (id_read(snap, t) == t->id)
		return NULL;
	if (may_find_empty(s, t)) {
		snap->finds_empty = true;
		return NULL;
	}
	TRY(is_newer(s, a, t, &newer));
	return newer ? NULL
		     : too_old(a, t, "The table was truncated or rewritten");
}

/* For a table whose catalog row is newer than the snapshot. */
static struct err *
check_changed(struct gw_stmt *s, struct arena *a, const struct sql_read *what,
    const struct cl_table *t, enum own_change change)
{
	const struct gw_snapshot *snap = s->snapshot;
	const struct cl_catalog *names;
	const struct cl_object *then;
	/* Such a table has lost no rows. If it is newer than the snapshot, it
	 * is empty, as in PostgreSQL. */
	bool first_id = cl_table_oid(t) == t->id;

	if (snap->past && !snap->travels)
		TRY(gw_snapshot_load_definitions(s, a));
	if (t->losses && !mutate("snapshot_of_loss")) {
		TRY(object_then(s, a, t, &then));
		if (then->deleted || then->u.table.losses != t->losses)
			return gw_snapshot_before_repair(a, t);
	}
	if (t->load_key && cl_table_has_key(t) &&
	    !mutate("load_key_old_snapshot")) {
		TRY(object_then(s, a, t, &then));
		if (has_adopted_key(then, t))
			return too_old(a, t, "The primary key was added");
	}
	if (!first_id || snap->travels) {
		TRY(committed_then(s, a, t, &then));
		if (first_id && (then->deleted || then->unnamed))
			return too_old(a, t, "The table was created");
		if (then->deleted || then->unnamed)
			TRY(check_new_id(s, a, t));
		else if (snap->travels)
			return check_columns(a, what, t, &then->u.table);
	}
	names = snap->definitions ? snap->definitions : snap->catalog;
	return names && change == OWN_NONE ? check_names(names, a, what, t)
					   : NULL;
}

struct err *
gw_snapshot_check_table(
    struct gw_stmt *s, struct arena *a, const struct sql_read *what, bool *own)
{
	const struct cl_index *index = what->table->index;
	uint32_t id = index ? index->table : what->table->id;
	const struct cl_object *o = cl_find(s->catalog, CL_TABLE, id);

	*own = false;
	if (!o || mutate("replaced_table_read"))
		return NULL;
	if (is_newer_copy(s, &o->u.table))
		return newer_copy_error(a, &o->u.table);
	if (o->stamp > s->snapshot->kept.stamp) {
		enum own_change change = own_change(s, id);

		*own = change == OWN_CREATED;
		if (*own)
			return NULL;
		TRY(check_changed(s, a, what, &o->u.table, change));
	}
	note_read(s->snapshot, &o->u.table);
	return NULL;
}

/* Whether a statement may be planned with a table that was committed after the
 * snapshot. The statements of a stable routine share their caller's. */
static bool
may_precede(const struct gw_snapshot *snap)
{
	return snap && snap->kept.stamp && !snap->travels &&
	       (snap->lasting || (snap->refs > 1 && !snap->lazy));
}

struct err *
gw_snapshot_hides(struct gw_stmt *s, struct arena *a,
    const struct sql_read *what, bool *hidden)
{
	const struct cl_index *index = what->table->index;
	const struct gw_snapshot *snap = s->snapshot;
	const struct cl_object *o, *then;
	bool own;

	*hidden = false;
	if (!what->in_snapshot || !may_precede(snap))
		return NULL;
	o = cl_find(
	    s->catalog, CL_TABLE, index ? index->table : what->table->id);
	/* An anchor's stamp may be below that of an earlier schema change. */
	if (!o || o->stamp <= snap->kept.stamp ||
	    (!snap->lasting && o->version <= snap->anchor.catalog) ||
	    o->id == cl_table_oid(&o->u.table) ||
	    own_change(s, o->id) == OWN_CREATED ||
	    mutate("uncommitted_load_read"))
		return NULL;
	if (snap->lasting)
		TRY(gw_snapshot_check_table(s, a, what, &own));
	TRY(committed_then(s, a, &o->u.table, &then));
	/* If the catalog had no row for the id, the nodes have none either. */
	*hidden = then->unnamed || (then->deleted && snap->definitions);
	CODE_PROBE("load_hidden_from_snapshot", *hidden);
	return NULL;
}

struct err *
gw_snapshot_of_table(struct gw_stmt *s, struct arena *a,
    const struct cl_table *t, cl_stamp *stamp, bool *lost)
{
	const struct sql_read what = {.table = t, .in_snapshot = true};
	struct gw_as_of as_of;
	struct err *e = gw_snapshot_read(s, a, &what, NULL, &as_of);
	bool hidden = false;

	if (!e)
		e = gw_snapshot_hides(s, a, &what, &hidden);
	if (hidden)
		as_of.snapshot = CL_SNAPSHOT_NEW + 1; /* below all rows */
	*lost =
	    e && (err_is(e, ERRCODE_SNAPSHOT_TOO_OLD) || is_newer_copy(s, t));
	*stamp = *lost ? s->snapshot->kept.stamp : as_of.snapshot;
	return *lost ? NULL : e;
}
