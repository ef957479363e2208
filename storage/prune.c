#include "storage/prune.h"

#include "storage/raft/apply.h"
#include "storage/rows/history.h"
#include "storage/rows/range_delete.h"
#include "storage/rows/slice.h"
#include "storage/runtime/dropped.h"
#include "storage/runtime/history_record.h"
#include "storage/runtime/holds.h"
#include "storage/state/logrun.h"
#include "storage/state/pass.h"

/* The sweeper has other work too. */
#define PRUNE_US 2000000u

/* ---- the start ---- */

struct start {
	struct arena *arena; /* a root */
	struct st_history *history;
	bool complete;
	cl_stamp newest;
	bool has_rows;
};

static void
note_stamp(struct start *s, cl_stamp stamp)
{
	if (stamp > s->newest)
		s->newest = stamp;
}

/* Whether this is a replica of tables that does not await its first rows. */
static bool
may_have_rows(struct kv *kv, struct arena *a, struct str group_key)
{
	struct cur c = cur_of(str_skip(group_key, 1));
	struct st_pass pass;
	struct st_gid gid;
	struct buf key;
	struct str v;

	if (!st_gid_get(&c, &gid) || gid.placement == CL_PLACEMENT_CATALOG)
		return false;
	buf_init(&key, a);
	st_key_pass(&key, gid);
	return !kv_get(kv, KV_META, buf_view(&key), &v) ||
	       !st_pass_get(v, &pass) || pass.n || pass.mode == ST_PASS_TRUSTED;
}

static void
read_applied(struct kv *kv, struct start *s)
{
	struct kv_cur *c = kv_open(kv, KV_META);
	struct st_group_record r;
	struct str k, v;

	for (bool more = kv_seek(c, STR("G"), &k, &v); more && k.p[0] == 'G';
	     more = kv_next(c, &k, &v)) {
		if (st_group_record_get(v, &r))
			note_stamp(s, r.stamp);
		s->has_rows = s->has_rows || may_have_rows(kv, s->arena, k);
	}
	kv_close(c);
}

/* The last record of each group's log, from the last group to the first. */
static void
read_logs(struct kv *kv, struct start *s)
{
	struct kv_cur *c = kv_open(kv, KV_LOG);
	struct str before = STR("\xff\xff\xff\xff\xff"), k, v, bytes;

	while (kv_seek_before(c, before, &k, &v) && k.len > ST_GID_LEN) {
		struct cur index = cur_of(str_skip(k, ST_GID_LEN));
		struct st_entry e;
		struct st_run run;

		arena_reset(s->arena);
		if (st_run_open(&run, cur_be64(&index), v))
			while (st_run_next(&run, &bytes))
				if (!st_entry_decode(s->arena, bytes, &e))
					note_stamp(s, e.stamp);
		before = arena_str(s->arena, str_of(k.p, ST_GID_LEN));
	}
	kv_close(c);
}

static void
start_job(struct kv *kv, void *arg)
{
	struct start *s = arg;

	read_applied(kv, s);
	read_logs(kv, s);
	st_history_start(s->history, kv, s->newest, s->complete);
}

struct err *
st_prune_start(struct st_node *n, struct arena *a)
{
	struct st_scratch *scratch = st_scratch_new(n, "history");
	struct start s = {
	    arena_new(scratch->arena, "entries"), n->history, false, 0, false};
	enum engine_result r;
	bool keeps_dropped;

	s.complete = st_history_is_complete(n, a);
	r = engine_run(n->engine, ST_LANE_META,
	    s.complete ? ENGINE_READ : ENGINE_WRITE, start_job, &s);
	st_scratch_free(scratch);
	if (r != ENGINE_OK)
		return ERR(
		    a, ERRCODE_DISK_FULL, "the data directory's disk is full");
	if (s.newest > n->newest_write)
		n->newest_write = s.newest;
	st_holds_load(n, a);
	keeps_dropped = st_dropped_load(n, a, !s.has_rows);
	if (s.complete)
		st_holds_restarted(n, keeps_dropped);
	return NULL;
}

/* ---- pruning ---- */

struct pruning {
	struct arena *arena; /* a root */
	uint32_t id;
	cl_stamp cut;
	bool more;
	uint32_t next; /* the id after it; 0: there is none */
};

static void
prune_job(struct kv *kv, void *arg)
{
	struct pruning *p = arg;

	p->more = p->id && st_history_prune(kv, p->arena, p->id, p->cut);
	p->next = p->more ? p->id : st_history_next_id(kv, p->id + 1);
}

struct range_pruning {
	struct arena *arena; /* a root */
	const struct st_history *history;
	struct str from, next;
};

static void
ranges_job(struct kv *kv, void *arg)
{
	struct range_pruning *p = arg;

	p->next = p->from;
	/* An idle node writes nothing. */
	if (!st_range_delete_prune(p->history, kv, p->arena, &p->next))
		kv_abort(kv);
}

static void
prune_ranges(struct st_node *n)
{
	struct st_scratch *s = st_scratch_new(n, "ranges");
	struct range_pruning p = {
	    arena_new(s->arena, "records"), n->history, STR_NONE, STR_NONE};

	while (engine_run(n->engine, ST_LANE_META, ENGINE_WRITE, ranges_job,
		   &p) != ENGINE_FULL &&
	       p.next.len && n->state == ST_NODE_SERVING) {
		p.from = arena_str(s->arena, p.next);
		arena_reset(p.arena);
	}
	st_scratch_free(s);
}

static bool
is_dropped(struct st_node *n, uint32_t id)
{
	const struct cl_catalog *c = n->catalog.snap;
	uint32_t placement;

	return n->catalog.followed && id >= CL_ID_FIRST &&
	       !cl_catalog_index(c, id) && !st_dropped_is_kept(n, id) &&
	       st_slice_owner(c, id, &placement) == ST_OWNER_GONE;
}

static cl_stamp
cut_of(struct st_node *n, uint32_t id)
{
	if (id == CL_TABLE_OBJECTS || id == CL_TABLE_NAMES)
		return cl_stamp_min(st_holds_cut(n), st_holds_of_catalog(n));
	return is_dropped(n, id) ? UINT64_MAX : st_holds_cut(n);
}

void
st_prune_prepare(struct st_node *n, struct arena *a)
{
	st_history_note_complete(n, a);
	st_dropped_store(n);
	st_holds_store(n, a);
	st_holds_poll(n);
}

void
st_prune(struct st_node *n)
{
	uint64_t until = world_mono_us(n->world) + PRUNE_US;
	uint32_t id = n->prune_next;

	do {
		struct st_scratch *s = st_scratch_new(n, "prune");
		struct pruning p = {
		    .arena = s->arena, .id = id, .cut = cut_of(n, id)};
		enum engine_result r = engine_run(
		    n->engine, ST_LANE_META, ENGINE_WRITE, prune_job, &p);

		st_scratch_free(s);
		id = r == ENGINE_OK ? p.next : 0;
	} while (id && n->state == ST_NODE_SERVING &&
		 world_mono_us(n->world) < until);
	n->prune_next = id;
	prune_ranges(n);
}
