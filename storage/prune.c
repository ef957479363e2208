#include "storage/prune.h"

#include "base/mutate.h"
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
/* The ids that take their turn in one sweep, whether or not they are due. */
#define TURNS 128u
/* A job may leave history that is this much older than its cut. */
#define ROUNDING CL_STAMP_OF_MS(5000)

struct st_pruner {
	uint32_t next_turn, next_due; /* the ids at which pruning goes on */
	/* The newest stamp at the start, until the history from before it,
	 * which n->changed does not know, has been pruned; then 0. */
	cl_stamp inherited;
	bool hurries; /* the turns are at that history, and have no limit */
};

/* ---- the start ---- */

struct start {
	struct arena *arena; /* a root */
	struct st_history *history;
	bool complete;
	cl_stamp newest;
	bool has_rows;
	bool has_pass; /* a Raft snapshot was being installed */
};

static void
note_stamp(struct start *s, cl_stamp stamp)
{
	if (stamp > s->newest)
		s->newest = stamp;
}

/* A replica of tables may have rows, unless it awaits its first ones. */
static void
note_replica(struct kv *kv, struct start *s, struct str group_key)
{
	struct cur c = cur_of(str_skip(group_key, 1));
	struct st_pass pass;
	struct st_gid gid;
	struct buf key;
	struct str v;
	bool has_pass;

	if (!st_gid_get(&c, &gid) || gid.placement == CL_PLACEMENT_CATALOG)
		return;
	buf_init(&key, s->arena);
	st_key_pass(&key, gid);
	has_pass = kv_get(kv, KV_META, buf_view(&key), &v);
	s->has_pass |= has_pass;
	s->has_rows |= !has_pass || !st_pass_get(v, &pass) || pass.n ||
		       pass.mode == ST_PASS_TRUSTED;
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
		note_replica(kv, s, k);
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
	    arena_new(scratch->arena, "entries"), .history = n->history};
	enum engine_result r;
	bool keeps_dropped;

	s.complete = st_history_is_complete(n, a);
	r = engine_run(n->engine, ST_LANE_META,
	    s.complete ? ENGINE_READ : ENGINE_WRITE, start_job, &s);
	st_scratch_free(scratch);
	if (r != ENGINE_OK)
		return ERR(
		    a, ERRCODE_DISK_FULL, "the data directory's disk is full");
	st_changed_start(n->changed, s.newest, s.has_pass);
	n->pruner = NEW(n->arena, struct st_pruner);
	n->pruner->inherited = s.newest;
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

static bool
has_time(const struct st_node *n, uint64_t until_us)
{
	return n->state == ST_NODE_SERVING &&
	       world_mono_us(n->world) < until_us;
}

/* Runs one job. Returns false if it has failed. */
static bool
prune_some(struct st_node *n, uint32_t id, struct pruning *p)
{
	struct st_scratch *s = st_scratch_new(n, "prune");
	enum engine_result r;

	*p =
	    (struct pruning){.arena = s->arena, .id = id, .cut = cut_of(n, id)};
	r = engine_run(n->engine, ST_LANE_META, ENGINE_WRITE, prune_job, p);
	st_scratch_free(s);
	return r == ENGINE_OK;
}

/* Returns false if work is left. */
static bool
prune_id(struct st_node *n, uint32_t id, uint64_t until_us)
{
	struct pruning p = {.more = true};

	while (p.more)
		if (!has_time(n, until_us) || !prune_some(n, id, &p))
			return false;
	return true;
}

/* The history of a local index changes with its table. */
static bool
prune_table(struct st_node *n, uint32_t table, uint64_t until_us)
{
	const struct cl_index *x;

	for (size_t at = 0; (x = cl_index_each(n->catalog.snap, table, &at));)
		if (!prune_id(n, x->id, until_us))
			return false;
	return prune_id(n, table, until_us);
}

static void
prune_due(struct st_node *n, cl_stamp before, uint64_t until_us)
{
	struct st_id_set due = {.arena = arena_new(n->arena, "due tables")};
	uint32_t first;

	/* These have a cut of their own. */
	st_id_set_add(&due, CL_TABLE_OBJECTS);
	st_id_set_add(&due, CL_TABLE_NAMES);
	if (!mutate("due_tables_unpruned"))
		st_changed_due(n->changed, before, &due);
	st_id_set_sort(&due);
	first = st_id_set_position(&due, n->pruner->next_due);
	for (uint32_t i = 0; i < due.n; i++) {
		uint32_t id = due.ids[(first + i) % due.n];
		bool dropped = is_dropped(n, id);

		/* A table that takes the whole time must not starve others. */
		n->pruner->next_due = id + 1;
		if (!prune_table(n, id, until_us))
			break;
		st_changed_pruned(n->changed, id, before, dropped);
	}
	arena_free(due.arena);
}

/* All ids take turns, for the history of which n->changed does not know. */
static void
prune_in_turn(struct st_node *n, cl_stamp before, uint64_t until_us)
{
	struct st_pruner *x = n->pruner;
	bool needs_room = engine_room(n->engine) != ENGINE_ROOM_OK;
	uint32_t turns = 0;
	struct pruning p;

	if (x->inherited && x->inherited < before && !x->hurries) {
		x->hurries = true;
		x->next_turn = 0;
	}
	do {
		if (!prune_some(n, x->next_turn, &p)) {
			x->next_turn = 0;
			return;
		}
		x->next_turn = p.next;
		turns += !p.more;
	} while (p.next && has_time(n, until_us) &&
		 (turns < TURNS || x->hurries || needs_room));
	if (!p.next && x->hurries) {
		x->hurries = false;
		x->inherited = 0;
	}
}

void
st_prune(struct st_node *n)
{
	uint64_t now = world_mono_us(n->world);
	cl_stamp cut = st_holds_cut(n);
	cl_stamp before = cut > ROUNDING ? cut - ROUNDING : 0;

	prune_in_turn(n, before, now + PRUNE_US / 2);
	prune_due(n, before, now + PRUNE_US);
	prune_ranges(n);
}
