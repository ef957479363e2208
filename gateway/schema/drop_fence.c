#include "gateway/schema/drop_fence.h"

#include "base/map.h"
#include "base/mutate.h"
#include "cluster/dropped.h"
#include "cluster/holders.h"
#include "cluster/oid.h"
#include "cluster/pending.h"
#include "gateway/kv/propose.h"
#include "gateway/worker/worker.h"

#define CONFIRM_US 300000u  /* for a node to get the catalog */
#define MARK_US    5000000u /* for the groups to log one batch of marks */
#define MARKS_MAX  256u     /* in a batch */

/* The marks of dropped tables for the groups of one placement. */
struct batch {
	struct batch *next;
	uint32_t placement, n, cap;
	struct cl_cond *marks;
};

struct fence {
	struct gw_change *ch;
	struct batch *batches;
	struct map *informed; /* ids of the nodes whose catalog has the drop */
};

static void
add_mark(struct fence *f, uint32_t placement, uint32_t table)
{
	struct arena *a = f->ch->own;
	struct batch *b = f->batches;
	struct buf key;

	while (b && (b->placement != placement || b->n == MARKS_MAX))
		b = b->next;
	if (!b) {
		b = NEW(a, struct batch);
		*b = (struct batch){.next = f->batches, .placement = placement};
		f->batches = b;
	}
	buf_init(&key, a);
	buf_be32(&key, table);
	b->marks = arena_more(a, b->marks, b->n, &b->cap, sizeof *b->marks);
	b->marks[b->n++] =
	    (struct cl_cond){CL_COND_SCHEMA, buf_view(&key), CL_SCHEMA_DROPPED};
}

/* Returns the table that `w` drops, if other sessions could write to it.
 * TRUNCATE and rewrites, which keep the OID, make their own announcements. */
static const struct cl_table *
dropped_by(struct gw_change *ch, const struct cl_write *w)
{
	const struct cl_object *successor;
	const struct cl_table *t;
	struct cl_hold h;
	enum cl_kind kind;
	uint32_t id;

	if (w->kind != CL_WRITE_DELETE ||
	    !cl_object_key_read(w->key, &kind, &id) || kind != CL_TABLE)
		return NULL;
	t = cl_catalog_table(ch->stored, id);
	if (!t || t->partitioning.strategy ||
	    (cl_hold_read(ch->own, cl_find(ch->stored, CL_HOLD, id), &h) &&
		h.created))
		return NULL;
	successor = cl_relation_by_oid(
	    gw_catalog_now(ch->stmt->worker->catalog), cl_table_oid(t));
	return successor && successor->id != id ? NULL : t;
}

/* A long poll for the page after the last one returns only the version. */
static void
ask_nodes(struct fence *f, uint64_t version)
{
	const struct cl_catalog_get m = {.since = version - 1,
	    .version = version,
	    .after_kind = UINT8_MAX,
	    .wait_us = CONFIRM_US};
	struct gw_worker *w = f->ch->stmt->worker;
	uint64_t until = world_mono_us(w->world) + CONFIRM_US;
	struct asked {
		struct asked *next;
		uint32_t member;
		struct gw_call call;
	} *all = NULL, *x;
	const struct cl_object *o;
	struct cond wake;
	size_t at = 0;

	cond_init(&wake, w->world);
	while ((o = cl_each(f->ch->stored, CL_MEMBER, &at))) {
		struct gw_peer *p =
		    o->u.member.witness
			? NULL
			: gw_peers_member(
			      w->peers, gw_catalog_now(w->catalog), o->id);

		if (!p || gw_peer_lost(p, CL_MSG_CATALOG_GET))
			continue;
		x = NEW(f->ch->own, struct asked);
		*x = (struct asked){
		    all, o->id, {.arena = f->ch->own, .wake = &wake}};
		all = x;
		gw_call_begin(p, &x->call, CL_MSG_CATALOG_GET, &m);
	}
	f->informed = map_new(f->ch->own);
	for (x = all; x; x = x->next)
		if (gw_call_wait(&x->call, until) == GW_OK &&
		    x->call.reply_kind == CL_MSG_CATALOG &&
		    ((struct cl_catalog_page *)x->call.reply)->version >=
			version)
			map_put(f->informed, MAP_KEY(&x->member), x);
}

static uint32_t
count_uninformed(const struct fence *f, const struct cl_slot_map *group)
{
	uint32_t n = 0;

	for (uint32_t i = 0; i < group->n; i++)
		n += !map_get(f->informed, MAP_KEY(&group->members[i]));
	return n;
}

/* A shard may have reached a new group while the drop was on its way. A
 * placement that is gone has only the groups that the change knew. */
static const struct cl_catalog *
newest_with(const struct fence *f, uint32_t placement)
{
	struct cl_catalog *now =
	    gw_catalog_retain_now(f->ch->stmt->worker->catalog, f->ch->own);

	return cl_catalog_placement(now, placement) ? now : f->ch->stored;
}

/* Returns whether all groups of the batch now refuse its tables. */
static bool
mark_groups(const struct fence *f, const struct batch *b)
{
	const struct cl_catalog *now = newest_with(f, b->placement);
	const struct cl_placement *p = cl_catalog_placement(now, b->placement);
	struct gw_proposal *ps =
	    NEW_N(f->ch->own, struct gw_proposal, p->n_slots + 1);
	struct gw_stmt own = *f->ch->stmt; /* its outcome is decided */
	uint64_t until = world_mono_us(own.worker->world) + MARK_US;
	uint32_t n = 0;
	bool gone, *held = NEW_N(f->ch->own, bool, p->n_slots + 1);

	for (uint32_t i = 0; i < b->n; i++) {
		struct cur table = cur_of(b->marks[i].key);

		cl_holders_of_dropped(
		    f->ch->stored, now, p, cur_be32(&table), held);
	}
	for (uint32_t i = 0; i < p->n_slots; i++)
		if (held[i] && count_uninformed(f, &p->slots[i]))
			ps[n++].msg =
			    (struct cl_propose){.placement = b->placement,
				.slot = (uint16_t)i,
				.conds = b->marks,
				.n_conds = b->n};
	if (!n)
		return true;
	own.end_us = until < own.end_us ? until : own.end_us;
	gw_stmt_progress(&own);
	gw_propose_run(&own, f->ch->own, ps, n);
	/* A group that was removed with its table has no log for the mark. A
	 * minority that still runs it cannot commit. */
	gone = cl_placement_gone(
	    gw_catalog_now(own.worker->catalog), b->placement);
	for (uint32_t i = 0; i < n; i++) {
		const struct cl_slot_map *group = &p->slots[ps[i].msg.slot];

		if (ps[i].outcome != GW_END_APPLIED &&
		    (!gone || count_uninformed(f, group) * 2 > group->n))
			return false;
	}
	return true;
}

static void
warn(struct gw_change *ch)
{
	struct err *e = err_detail(ERR(ch->own, ERRCODE_WARNING,
				       "tables were dropped, but not all of "
				       "their shards could be notified"),
	    "Nodes that are cut off may accept writes to these tables until "
	    "they reconnect. Those writes are discarded.");

	gw_stmt_notice(ch->stmt, ERR_WARNING, e);
}

void
gw_drop_fence(
    struct gw_change *ch, const struct cl_propose *m, uint64_t version)
{
	struct fence f = {.ch = ch};

	for (uint32_t i = 0; i < m->n_writes; i++) {
		const struct cl_table *t = dropped_by(ch, &m->writes[i]);

		if (t)
			add_mark(&f, t->placement, t->id);
	}
	if (!f.batches || !gw_has_level(ch->stmt, CL_FEATURE_DROP_FENCES) ||
	    mutate("drop_unfenced"))
		return;
	ask_nodes(&f, version);
	while (f.batches && mark_groups(&f, f.batches))
		f.batches = f.batches->next;
	if (f.batches)
		warn(ch);
	gw_stmt_progress(ch->stmt);
}

/* Whether an ancestor of the partition outlives it. */
static bool
leaves_ancestor(struct gw_change *ch, const struct gw_claims *claims,
    const struct cl_table *t)
{
	const struct cl_object *o;

	while (t->partitioning.parent &&
	       (o = cl_relation_by_oid(ch->stored, t->partitioning.parent))) {
		if (!map_get(claims->dropped, MAP_KEY(&o->id)))
			return true;
		t = &o->u.table;
	}
	return false;
}

static bool
needs_fence(const struct gw_change *ch, const struct cl_table *t)
{
	return gw_has_level(ch->stmt, CL_FEATURE_FENCE_BEFORE_DROP) &&
	       !ch->stmt->pending->drops_first &&
	       !gw_pending_is_new(ch->stmt, t->id) &&
	       !mutate("drop_before_fence");
}

struct gw_fenced_drops
gw_fenced_drops(struct gw_change *ch, const struct gw_claims *claims)
{
	struct gw_fenced_drops out = {0};
	const struct gw_stmt *s = ch->stmt;
	const struct cl_catalog *after = NULL;
	uint32_t cap = 0;

	if (!s->pending || s->pending->drop_unreachable ||
	    !(s->locks || s->alone) ||
	    !gw_has_level(s, CL_FEATURE_DROP_FENCES) ||
	    mutate("partition_drop_unfenced"))
		return out;
	for (uint32_t i = 0; i < claims->n; i++) {
		const struct cl_object *o = claims->items[i].after;
		const struct cl_table *t = cl_catalog_table(ch->stored, o->id);
		bool leaves;

		if (!o->deleted || o->kind != CL_TABLE || !t ||
		    t->partitioning.strategy)
			continue;
		leaves = leaves_ancestor(ch, claims, t);
		if (!leaves && !needs_fence(ch, t))
			continue;
		/* TRUNCATE and rewrites leave a table with the same OID. */
		after = after ? after : cl_ddl_outcome(ch->ddl);
		if (cl_relation_by_oid(after, cl_table_oid(t)))
			continue;
		out.ids =
		    arena_more(ch->own, out.ids, out.n, &cap, sizeof *out.ids);
		out.ids[out.n++] = t->id;
		out.drains |= leaves;
	}
	return out;
}

static bool
all_informed(const struct fence *f, uint32_t table)
{
	const struct cl_catalog *c =
	    gw_catalog_now(f->ch->stmt->worker->catalog);
	const struct cl_table *t = cl_catalog_table(c, table);
	const struct cl_placement *p =
	    t ? cl_catalog_placement(c, t->placement) : NULL;

	for (uint32_t i = 0; p && i < p->n_slots; i++)
		if (count_uninformed(f, &p->slots[i]))
			return false;
	return true;
}

/* A node whose catalog has the hold refuses the table's old schema version.
 * Groups with any other replica have to log the new one. */
static struct err *
fence_holds(struct gw_change *ch, struct gw_fenced_drops drops)
{
	struct fence f = {.ch = ch};
	uint32_t n = 0;

	if (!drops.drains)
		ask_nodes(&f, gw_catalog_version(ch->stmt->worker->catalog));
	for (uint32_t i = 0; i < drops.n; i++)
		if (drops.drains || !all_informed(&f, drops.ids[i]))
			drops.ids[n++] = drops.ids[i];
	for (uint32_t at = 0; at < n; at += MARKS_MAX) {
		gw_stmt_progress(ch->stmt);
		TRY(gw_await_writes_of(ch->stmt, ch->arena, drops.ids + at,
		    n - at < MARKS_MAX ? n - at : MARKS_MAX));
	}
	return NULL;
}

struct err *
gw_fence_before_drop(
    struct gw_change *ch, struct gw_fenced_drops drops, struct err *staged)
{
	struct err *e = staged ? staged : fence_holds(ch, drops);

	if (!err_is(e, ERRCODE_CANNOT_CONNECT_NOW))
		return e;
	return err_hint(e, "If the replicas are lost for good, use SET "
			   "skaidb.drop_unreachable = on.");
}
