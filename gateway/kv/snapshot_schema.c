#include "gateway/kv/snapshot_schema.h"

#include "base/map.h"
#include "base/mutate.h"
#include "cluster/oid.h"
#include "cluster/pending.h"
#include "gateway/kv/propose.h"
#include "gateway/kv/snapshot.h"
#include "gateway/worker/view.h"

/* Whether the statement's own transaction has created the table under this id,
 * by CREATE TABLE, TRUNCATE or a rewrite. */
static bool
is_own(const struct gw_stmt *s, uint32_t table)
{
	const struct cl_object *o;
	struct cl_hold hold;
	struct arena *a;
	bool own;

	if (!s->view || !s->view->txn || s->snapshot->travels)
		return false;
	o = cl_find(gw_catalog_now(s->worker->catalog), CL_HOLD, table);
	a = arena_new(s->snapshot->arena, "hold");
	own = cl_hold_read(a, o, &hold) && hold.created &&
	      hold.txn == s->view->txn;
	arena_free(a);
	return own;
}

/* An index has no entries for row versions that were replaced before it was
 * built. The stamp of its object is at or after the end of the build. */
bool
gw_snapshot_has_index(void *stmt, const struct cl_index *index)
{
	const struct gw_stmt *s = stmt;
	const struct cl_object *o;

	if (!s->snapshot || !s->snapshot->lasting || cl_id_is_temp(index->id))
		return true;
	o = cl_find(s->catalog, CL_INDEX, index->id);
	return (o && o->stamp <= s->snapshot->kept.stamp) ||
	       is_own(s, index->table) || mutate("later_index_used");
}

/* ---- a table's object as of the snapshot ---- */

struct lookup {
	struct gw_stmt *stmt;
	struct arena *arena;
	struct str key;
	struct gw_aim aim;
	const struct cl_rows *reply; /* once the leader has answered */
	const char *why;             /* the last failure */
};

/* Asks one replica of the catalog. Returns true if no pause is needed. */
static bool
ask_catalog(struct lookup *l)
{
	struct gw_worker *w = l->stmt->worker;
	struct cl_point point = {
	    .placement = CL_PLACEMENT_CATALOG, .key = l->key};
	struct cl_read read = {.points = &point,
	    .n_points = 1,
	    .snapshot = l->stmt->snapshot->kept.stamp};
	struct gw_call_opts call = {.kind = CL_MSG_READ,
	    .msg = &read,
	    .expect = CL_MSG_ROWS,
	    .deadline_us = l->stmt->deadline_us,
	    .arena = l->arena};
	uint64_t patience = world_mono_us(w->world) + w->conf->answer_us;
	enum gw_result result = GW_NOT_SENT;
	const struct cl_rows *rows;
	struct gw_peer *peer;
	struct gw_route to;
	void *reply = NULL;

	if (!gw_route_slot(gw_catalog_now(w->catalog), point.placement, 0, &to))
		return false;
	point.epoch = to.epoch;
	if (to.n > 1 && patience < call.deadline_us)
		call.deadline_us = patience;
	peer = gw_peers_member(w->peers, gw_catalog_now(w->catalog),
	    gw_aim_at(&l->aim, w->leaders, &to));
	if (peer && !(to.n > 1 && gw_peer_lost(peer, CL_MSG_READ)))
		result = gw_call(peer, &call, &reply, &l->why);
	if (!gw_route_slot(gw_catalog_now(w->catalog), point.placement, 0, &to))
		return false;
	if (result != GW_OK)
		return gw_aim_missed(&l->aim, w->leaders, &to,
		    peer && gw_peer_lost(peer, CL_MSG_READ));
	rows = reply;
	if (rows->reason == CL_REFUSE_TOO_OLD ||
	    (!rows->reason && rows->n_rows == 1)) {
		gw_aim_served(&l->aim, w->leaders, &to);
		l->reply = rows;
		return true;
	}
	l->why = gw_refusal_text((enum cl_refusal)rows->reason);
	return gw_aim_refused(&l->aim, w->leaders, &to,
	    rows->n_elsewhere == 1 ? rows->elsewhere[0].leader : 0);
}

static struct err *
replaced(struct arena *a, const struct cl_table *t)
{
	return err_hint(
	    err_detail(
		ERR(a, ERRCODE_SNAPSHOT_TOO_OLD,
		    "snapshot too old for table \"%.*s\"", STR_FMT(t->name)),
		"The table was truncated or rewritten after the time of the "
		"snapshot."),
	    "Retry the transaction, or read as of a later time.");
}

/* A table gets its name when the transaction that fills it is published. */
static struct err *
check_published(struct gw_stmt *s, struct arena *a, const struct cl_table *t)
{
	struct lookup l = {.stmt = s, .arena = a, .why = "no node answered"};
	struct cl_object then = {0};
	struct buf key;

	buf_init(&key, a);
	cl_object_key(&key, CL_TABLE, t->id);
	l.key = buf_view(&key);
	for (unsigned pauses = 0; !l.reply;)
		if (!ask_catalog(&l) && !gw_stmt_backoff(s, ++pauses))
			return gw_stmt_unreached(s, a,
			    arena_printf(a,
				"The catalog could not be read: %s.", l.why));
	if (l.reply->reason)
		return gw_snapshot_refused(s, a, t, CL_REFUSE_TOO_OLD);
	if (!l.reply->rows[0].value.len)
		return replaced(a, t);
	TRY(cl_object_row_read(a, l.key, l.reply->rows[0].value, &then));
	return then.deleted || then.unnamed ? replaced(a, t) : NULL;
}

struct err *
gw_snapshot_check_table(
    struct gw_stmt *s, struct arena *a, const struct cl_table *t, bool *own)
{
	struct gw_snapshot *snap = s->snapshot;
	uint32_t id = t->index ? t->index->table : t->id;
	const struct cl_object *o = cl_find(s->catalog, CL_TABLE, id);

	*own = false;
	if (!o || o->stamp <= snap->kept.stamp || mutate("replaced_table_read"))
		return NULL;
	*own = is_own(s, id);
	/* A table that still has its first id has lost no rows. If it is newer
	 * than the snapshot, it is empty. */
	if (*own || cl_table_oid(&o->u.table) == id ||
	    (snap->checked && map_get(snap->checked, MAP_KEY(&id))))
		return NULL;
	TRY(check_published(s, a, &o->u.table));
	if (!snap->checked)
		snap->checked = map_new(snap->arena);
	map_put(snap->checked, MAP_KEY(&id), snap);
	return NULL;
}
