/* What statements can learn about the session's cursors: the current row for
 * WHERE CURRENT OF, and the view pg_cursors. */
#include "cluster/hierarchy.h"
#include "gateway/kv/forward.h"
#include "gateway/kv/source.h"
#include "gateway/session/cursor.h"
#include "gateway/session/session_int.h"
#include "gateway/system/relation.h"
#include "gateway/txn/departure.h"
#include "gateway/txn/temp.h"
#include "sql/constraint/vanished.h"
#include "sql/exec/partition/route.h"

/* Each concurrent update of a cursor's row costs a read while it is locked. */
#define UPDATES_MAX 10000u

static struct err *
bad_state(struct arena *a, const char *cursor, const char *why,
    const struct cl_table *t)
{
	if (!t)
		return ERR(a, ERRCODE_INVALID_CURSOR_STATE, "cursor \"%s\" %s",
		    cursor, why);
	return ERR(a, ERRCODE_INVALID_CURSOR_STATE,
	    "cursor \"%s\" %s table \"%.*s\"", cursor, why, STR_FMT(t->name));
}

/* Locks the key of a committed row, and returns 40001 if another row may have
 * taken it. The executor deals with a key that has no row. `o` may be NULL. */
static struct err *
check_committed(struct gw_stmt *s, struct arena *a, const struct gw_overlay *o,
    const struct sql_row_trace *r, enum sql_row_lock lock)
{
	const struct sql_get_req what = {.table = r->table,
	    .fresh = true,
	    .rewrites = true,
	    .lock.strength = lock,
	    .lock.always = true};
	const struct gw_row_change *c =
	    o ? gw_overlay_any(o, r->table->id, r->key) : NULL;
	struct sql_source *cluster;
	struct sql_row now;
	bool found, same = !c;

	/* No other row ever gets a hidden key. */
	if (!cl_table_has_key(r->table) ||
	    (c && c->cond == GW_IF_STAMP && c->stamp == r->stamp))
		return NULL;
	cluster = gw_source_new(a, s);
	TRY(cluster->ops->get(cluster, a, &what, &r->key, 1, &now, &found));
	if (found)
		TRY(gw_forward_same_row(
		    s, a, r, now.stamp, UPDATES_MAX, &same));
	if (same)
		return NULL;
	return err_hint(
	    ERR(a, ERRCODE_SERIALIZATION_FAILURE,
		"could not serialize access due to concurrent update"),
	    "Retry the transaction, or declare the cursor with FOR UPDATE.");
}

/* Replaces the key under which a row was fetched by its present key, which is
 * empty if the transaction has deleted the row. */
static struct err *
follow_row(struct gw_session *s, struct arena *a, const struct cl_table *t,
    cl_stamp stamp, enum sql_row_lock lock, struct str *key)
{
	const struct gw_overlay *o =
	    cl_id_is_temp(t->id) ? gw_temp_rows(s->stmt->temp) : s->overlay;
	uint64_t time = o && stamp < gw_overlay_next_seq(o) ? stamp : 0;
	struct sql_row_trace r = {.table = t, .key = *key, .stamp = stamp};
	const struct gw_departure *d;

	if (t->partitioning.strategy) {
		r.table =
		    cl_catalog_table(s->stmt->catalog, sql_routed_table(*key));
		r.key = sql_routed_rest(*key);
	}
	/* A sample is identified by its key alone. */
	if (!r.table || t->series.window_us)
		return NULL;
	if (!time && !cl_id_is_temp(t->id))
		TRY(check_committed(s->stmt, a, o, &r, lock));
	while (o && (d = gw_overlay_departure(o, r.table->id, r.key, time))) {
		if (d->fate == SQL_FATE_DELETED) {
			*key = STR_NONE;
			return NULL;
		}
		if (d->fate != SQL_FATE_REKEYED)
			return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
			    "WHERE CURRENT OF cannot follow this row to its "
			    "new primary key or partition");
		r.key = d->to;
		time = d->time;
	}
	*key = r.table == t ? arena_str(a, r.key)
			    : sql_routed_key(a, r.table, r.key);
	return NULL;
}

/* The cursor and the statement may name different tables of a hierarchy. */
static bool
scans_rows_of(const struct cl_catalog *c, const struct sql_row_key *scan,
    const struct cl_table *t)
{
	const struct cl_table *top = cl_catalog_table(c, scan->table);

	return scan->table == t->id ||
	       (scan->routed && top && cl_descends_from(c, t, top));
}

/* The key of the cursor's row in the form that t has; empty if t lacks it. */
static struct str
key_for(struct arena *a, const struct cl_catalog *c, const struct cl_table *t,
    bool routed, struct str key)
{
	uint32_t id = routed ? sql_routed_table(key) : t->id;
	const struct cl_table *in = cl_catalog_table(c, id);

	key = routed ? sql_routed_rest(key) : key;
	if (!t->partitioning.strategy)
		return id == t->id ? arena_str(a, key) : STR_NONE;
	return cl_descends_from(c, in, t) ? sql_routed_key(a, in, key)
					  : STR_NONE;
}

struct err *
gw_session_current_of(void *arg, struct arena *a, const char *cursor,
    const struct cl_table *t, bool excludes_sharers, struct str *key)
{
	struct gw_session *s = gw_session_of(arg);
	struct gw_portal *c = map_get(s->portals, str_c(cursor));
	const struct sql_prepared *pr;
	const struct val *keys;
	uint32_t found = 0, which = 0;
	cl_stamp stamp;

	if (!c)
		return ERR(a, ERRCODE_INVALID_CURSOR_NAME,
		    "cursor \"%s\" does not exist", cursor);
	if (!c->plan || c->st->stmt->kind != SQL_STMT_SELECT)
		return bad_state(a, cursor, "is not a SELECT query", NULL);
	if (c->run->hold && !c->run->kept)
		return bad_state(
		    a, cursor, "is held from a previous transaction", NULL);
	pr = c->plan->prepared;
	for (uint32_t i = 0; i < pr->n_row_keys; i++)
		if (scans_rows_of(s->stmt->catalog, &pr->row_keys[i], t)) {
			found++;
			which = i;
		}
	if (found != 1)
		return bad_state(a, cursor,
		    found ? "has multiple FOR UPDATE/SHARE references to"
		    : pr->locks
			? "does not have a FOR UPDATE/SHARE reference to"
			: "is not a simply updatable scan of",
		    t);
	TRY(gw_portal_current_keys(c, &keys));
	if (!keys)
		return bad_state(a, cursor, "is not positioned on a row", NULL);
	*key = key_for(a, s->stmt->catalog, t, pr->row_keys[which].routed,
	    keys[which].u.s);
	if (!key->len)
		return NULL;
	stamp = (cl_stamp)keys[pr->n_row_keys + which].u.i;
	TRY(sql_check_unshadowed(a, stamp));
	return follow_row(s, a, t, stamp,
	    excludes_sharers ? SQL_ROW_UPDATE : SQL_ROW_NO_KEY_UPDATE, key);
}

/* ---- pg_cursors ---- */

static struct err *
list_cursors(struct gw_fill *f)
{
	struct str name;
	void *value;
	size_t at = 0;

	while (map_next(f->session->portals, &at, &name, &value)) {
		const struct gw_portal *p = value;

		gw_set_str(f, "name", name);
		gw_set_str(f, "statement", gw_statement_source(p->st));
		gw_set_bool(f, "is_holdable", p->run->hold);
		gw_set_bool(f, "is_binary", p->run->binary);
		gw_set_bool(
		    f, "is_scrollable", p->run->scroll != GW_SCROLL_NEVER);
		if (p->run->opened)
			gw_set_int(f, "creation_time", p->ex.statement_us);
		TRY(gw_emit(f));
	}
	return NULL;
}

static const struct gw_relation relations[] = {
    {.oid = 12077,
	.name = "pg_cursors",
	.columns = "name text, statement text, is_holdable bool, "
		   "is_binary bool, is_scrollable bool, "
		   "creation_time timestamptz",
	.fill = list_cursors},
};
GW_RELATIONS(cursors);
