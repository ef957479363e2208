#include "storage/txn/expire.h"

#include "cluster/journal.h"
#include "cluster/key.h"
#include "cluster/pending.h"
#include "cluster/publication.h"
#include "cluster/row.h"
#include "cluster/site.h"
#include "expr/outcome_row.h"
#include "storage/raft/group.h"
#include "storage/rows/extent.h"
#include "storage/runtime/clock.h"
#include "storage/txn/propose.h"

#define SLICE_ROWS 1000u

struct old {
	struct arena *arena; /* a root */
	struct str prefix, from;
	cl_stamp before;
	struct cl_catalog *catalog;
	struct cl_span span;
	struct cl_cond *conds; /* that they are still the same */
	uint32_t n, cap;
};

/* A node that is behind may not know a young subscription, but the row of such
 * a subscription is young too. An extension's row has a term
 * (gateway/txn/term.h). */
static bool
is_live_progress(const struct old *o, struct str key)
{
	uint8_t id[16];

	return ex_outcome_id(o->arena, str_skip(key, CL_KEY_PREFIX), id) &&
	       (cl_find(o->catalog, CL_SUBSCRIPTION, cl_progress_owner(id)) ||
		   cl_find(o->catalog, CL_EXTENSION, cl_progress_owner(id)));
}

/* Runs on an engine thread. Ids begin with the time: behind a young row there
 * are none that could not wait for it. */
static void
old_job(struct kv *kv, void *arg)
{
	struct old *o = arg;
	struct kv_cur *c = kv_open(kv, KV_ROWS);
	struct str k, v;
	bool more = kv_seek(c, o->from, &k, &v);

	for (o->n = 0; more && o->n < SLICE_ROWS; more = kv_next(c, &k, &v)) {
		struct cl_row_head h;

		/* The journal comes last, and gateways remove it. */
		if (!cl_key_is_under(k, o->prefix) ||
		    str_has_prefix(str_skip(k, CL_KEY_PREFIX), CL_JOURNAL_FROM))
			break;
		if (!cl_row_head(v, &h) || (h.flags & CL_ROW_TOMBSTONE) ||
		    is_live_progress(o, k))
			continue;
		if (h.stamp >= o->before)
			break;
		if (!cl_span_has(o->span, cl_key_slot_of(k)))
			continue;
		o->conds = arena_more(
		    o->arena, o->conds, o->n, &o->cap, sizeof *o->conds);
		o->conds[o->n++] = (struct cl_cond){
		    CL_COND_STAMP, arena_str(o->arena, k), h.stamp};
	}
	kv_close(c);
}

static bool
delete_old(struct st_group *g, const struct old *o)
{
	struct cl_propose m = {.placement = g->gid.placement,
	    .slot = g->gid.slot,
	    .epoch = g->gid.epoch,
	    .conds = o->conds,
	    .n_conds = o->n,
	    .writes = NEW_N(o->arena, struct cl_write, o->n),
	    .n_writes = o->n};
	struct cl_proposed out;

	for (uint32_t i = 0; i < o->n; i++)
		m.writes[i] = (struct cl_write){
		    CL_WRITE_DELETE, o->conds[i].key, STR_NONE};
	st_propose_own(g->node, o->arena, &m);
	return !st_propose(g->node, o->arena, &m, 0, &out) &&
	       out.outcome == CL_APPLIED;
}

/* What fails is tried again by the next sweep. */
static void
expire_group(struct st_group *g, struct arena *a, cl_stamp before)
{
	struct buf prefix;
	struct str from;

	buf_init(&prefix, a);
	cl_key_prefix(&prefix, CL_TABLE_OUTCOMES, st_group_span(g).first);
	from = buf_view(&prefix);
	while (from.len) {
		struct st_scratch *s = st_scratch_new(g->node, "outcomes");
		struct old o = {.arena = s->arena,
		    .prefix = buf_view(&prefix),
		    .from = from,
		    .before = before,
		    .catalog = cl_catalog_ref(g->node->catalog.snap),
		    .span = st_group_span(g)};

		cl_catalog_keep(o.catalog, s->arena);
		engine_run(
		    g->node->engine, ENGINE_LANE_ANY, ENGINE_READ, old_job, &o);
		from = o.n && delete_old(g, &o) && o.n == SLICE_ROWS
			   ? arena_str(a, o.conds[o.n - 1].key)
			   : STR_NONE;
		st_scratch_free(s);
	}
}

/* The first slot from *arg on that has any; CL_SLOTS_MAX: none has. */
static void
next_slot_job(struct kv *kv, void *arg)
{
	uint16_t *slot = arg;
	uint8_t from[] = {
	    0, 0, 0, CL_TABLE_OUTCOMES, (uint8_t)(*slot >> 8), (uint8_t)*slot};
	struct kv_cur *c = kv_open(kv, KV_ROWS);
	struct str k, v, rest;
	uint32_t table;

	if (!kv_seek(c, str_of(from, sizeof from), &k, &v) ||
	    !cl_key_split(k, &table, slot, &rest) || table != CL_TABLE_OUTCOMES)
		*slot = CL_SLOTS_MAX;
	kv_close(c);
}

static void
expire_ranges(
    struct st_node *n, struct arena *a, uint32_t groups, cl_stamp before)
{
	for (uint32_t i = 0; i < groups && n->state == ST_NODE_SERVING; i++) {
		struct st_group *g =
		    st_group_find(n, CL_PLACEMENT_DEFAULT, (uint16_t)i);

		if (g && g->state == ST_GROUP_LEADING &&
		    !st_span_is_empty(st_group_span(g)))
			expire_group(g, a, before);
	}
}

void
st_expire(struct st_node *n, struct arena *a)
{
	cl_stamp age = CL_STAMP_OF_MS(n->conf.txn_retention_us / 1000);
	cl_stamp now = st_expiry_now(n, n->conf.txn_retention_us);
	const struct cl_placement *p =
	    cl_catalog_placement(n->catalog.snap, CL_PLACEMENT_DEFAULT);

	/* Its outcome row decides a schema change, however long ago that was.
	 */
	if (cl_pending_any(n->catalog.snap) ||
	    cl_site_of(n->catalog.snap)->role != CL_SITE_PRIMARY)
		return;
	if (p && p->ranged && now > age) {
		expire_ranges(n, a, p->n_slots, now - age);
		return;
	}
	for (uint16_t slot = 0; now > age; slot++) {
		struct st_group *g;

		engine_run(n->engine, ENGINE_LANE_ANY, ENGINE_READ,
		    next_slot_job, &slot);
		if (slot >= CL_SLOTS_MAX || n->state != ST_NODE_SERVING)
			return;
		g = st_group_find(n, CL_PLACEMENT_DEFAULT, slot);
		if (g && g->state == ST_GROUP_LEADING)
			expire_group(g, a, now - age);
	}
}
