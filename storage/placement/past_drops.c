#include "storage/placement/past_drops.h"

#include "cluster/key.h"
#include "storage/raft/apply.h"
#include "storage/raft/config.h"
#include "storage/raft/link.h"
#include "storage/rows/view.h"
#include "storage/runtime/catalog.h"
#include "storage/runtime/dropped.h"
#include "storage/runtime/holds.h"
#include "storage/runtime/peer.h"

#define CALL_US 6000000u
#define WAIT_US 1000000u

/* ---- at a replica of the catalog ---- */

struct listing {
	struct arena *arena; /* a root */
	struct arena *objects;
	cl_stamp since;
	struct st_as_of at;
	struct kv *view;
	struct cl_past_drops out;
	uint32_t cap;
};

static bool
read_object(
    struct listing *l, enum cl_kind kind, uint32_t id, struct cl_object *o)
{
	struct buf key;
	struct str row;

	buf_init(&key, l->objects);
	cl_object_key(&key, kind, id);
	return kv_get(l->view, KV_ROWS, buf_view(&key), &row) &&
	       !cl_object_row_read(
		   l->objects, buf_view(&key), arena_str(l->objects, row), o) &&
	       !o->deleted;
}

/* As cl_catalog_rows_of, for the catalog as of that stamp. */
static bool
had_rows(struct listing *l, enum cl_kind kind, cl_stamp stamp,
    struct cl_past_drop *d)
{
	struct cl_object o;

	l->at.stamp = stamp;
	if (!read_object(l, kind, d->table, &o))
		return false;
	if (kind == CL_INDEX &&
	    (!cl_index_has_entries(&o.u.index) ||
		o.u.index.state == CL_INDEX_FAILED ||
		!read_object(l, CL_TABLE, o.u.index.table, &o)))
		return false;
	d->placement =
	    kind == CL_SEQUENCE ? CL_PLACEMENT_DEFAULT : o.u.table.placement;
	return true;
}

static bool
list_change(void *arg, uint16_t slot, struct str pk, cl_stamp stamp)
{
	struct listing *l = arg;
	struct cl_past_drops *out = &l->out;
	struct cl_past_drop d = {.stamp = stamp};
	enum cl_kind kind;
	struct str key;

	arena_reset(l->objects);
	key = st_key_of(l->objects, CL_TABLE_OBJECTS, slot, pk);
	if (!cl_object_key_read(key, &kind, &d.table) ||
	    (kind != CL_TABLE && kind != CL_INDEX && kind != CL_SEQUENCE) ||
	    had_rows(l, kind, stamp, &d) || !had_rows(l, kind, stamp - 1, &d))
		return true;
	out->drops =
	    arena_more(l->arena, out->drops, out->n_drops, &l->cap, sizeof d);
	out->drops[out->n_drops++] = d;
	return out->n_drops < CL_PAGE_ROWS_MAX;
}

/* Returns false if the replica is missing or incomplete. */
static bool
read_state(struct kv *kv, struct arena *a, struct st_group_record *r)
{
	struct buf pass, group;
	struct str v;

	buf_init(&pass, a);
	buf_init(&group, a);
	st_key_pass(&pass, st_catalog_gid);
	st_key_group(&group, st_catalog_gid);
	return !kv_get(kv, KV_META, buf_view(&pass), &v) &&
	       kv_get(kv, KV_META, buf_view(&group), &v) &&
	       st_group_record_get(v, r);
}

static void
list_job(struct kv *kv, void *arg)
{
	struct listing *l = arg;
	struct cl_past_drops *out = &l->out;
	cl_stamp since =
	    st_history_horizon(l->at.history, kv, CL_TABLE_OBJECTS);
	struct st_group_record r;

	*out = (struct cl_past_drops){.catalog = 0};
	l->cap = 0;
	l->at.why = CL_REFUSE_NONE;
	if (!read_state(kv, l->arena, &r))
		return;
	out->catalog = r.catalog_version;
	out->since = out->until = r.stamp;
	since = since > r.floor ? since : r.floor;
	since = since > l->since ? since : l->since;
	if (since >= r.stamp)
		return;
	l->view = st_history_view(kv, l->arena, &l->at, CL_TABLE_OBJECTS);
	st_history_changes(
	    kv, l->arena, CL_TABLE_OBJECTS, since, list_change, l);
	if (l->at.why || out->n_drops == CL_PAGE_ROWS_MAX)
		out->n_drops = 0;
	else
		out->since = since;
}

void
st_past_drops_serve(struct st_node *n, struct arena *a, cl_stamp since,
    struct cl_past_drops *out)
{
	const struct st_group *g = st_group_exactly(n, st_catalog_gid);
	struct listing l = {.since = since, .at.history = n->history};
	struct st_scratch *s;

	*out = l.out;
	if (!g || !st_group_loaded(g) || !st_group_complete(g))
		return;
	s = st_scratch_new(n, "past drops");
	l.arena = s->arena;
	l.objects = arena_new(s->arena, "objects");
	engine_run(n->engine, ENGINE_LANE_POOL, ENGINE_READ, list_job, &l);
	*out = l.out;
	if (out->n_drops)
		out->drops =
		    arena_dup(a, out->drops, out->n_drops * sizeof *out->drops);
	st_scratch_free(s);
}

/* ---- at any node ---- */

static void
ask(struct st_node *n, struct arena *a, uint32_t member)
{
	struct cl_past_drops_get m = {st_dropped_listed_until(n)};
	struct st_reply_msg reply;
	struct cl_past_drops own;

	if (member == n->id.member) {
		st_past_drops_serve(n, a, m.since, &own);
		st_dropped_learn(n, &own);
	} else if (!st_member_call(n, a, member, CL_MSG_PAST_DROPS_GET, &m,
		       world_mono_us(n->world) + CALL_US, &reply) &&
		   reply.kind == CL_MSG_PAST_DROPS) {
		st_dropped_learn(n, reply.msg);
	}
}

static void
fetch_fiber(void *arg)
{
	struct st_node *n = TAKE(struct st_node, arg, ST_NODE_MAGIC);
	struct arena *a = arena_new(n->arena, "past drops");
	const struct cl_catalog *c = st_catalog_pin(n, a);
	const struct cl_slot_map *voters =
	    cl_catalog_placement(c, CL_PLACEMENT_CATALOG)->slots;
	struct st_drops_fetch *f = st_dropped_fetch(n);

	ask(n, a, n->id.member);
	for (uint32_t i = 0; i < voters->n && n->state <= ST_NODE_SERVING &&
			     st_dropped_needs_list(n, cl_catalog_version(c));
	     i++) {
		uint32_t member = voters->members[f->turn++ % voters->n];

		if (member != n->id.member && st_link_alive(n, member))
			ask(n, a, member);
	}
	f->running = false;
	cond_broadcast(&f->ended);
	arena_free(a);
	st_background_end(n);
}

bool
st_past_drops_learn(struct st_node *n, uint64_t version)
{
	struct st_drops_fetch *f = st_dropped_fetch(n);
	uint64_t until_us = world_mono_us(n->world) + WAIT_US;

	/* A fetch that is running may have begun before that version. */
	for (int i = 0; i < 2 && n->state <= ST_NODE_SERVING &&
			st_dropped_needs_list(n, version);
	     i++) {
		if (!f->running) {
			f->running = true;
			st_background(n, "past drops", fetch_fiber, n);
		}
		if (cond_wait(&f->ended, until_us) != WAKE_EVENT)
			break;
	}
	st_dropped_store(n);
	return st_dropped_covers(n, version);
}

bool
st_past_drops_settle(struct st_node *n, uint64_t version)
{
	if (st_past_drops_learn(n, version))
		return true;
	if (st_holds_may_keep_dropped(n))
		return false;
	st_dropped_give_up(n, ST_DROPS_ALL);
	st_dropped_store(n);
	return st_dropped_covers(n, version);
}
