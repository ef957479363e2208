#include "storage/index/fill.h"

#include "base/arena_sized.h"
#include "base/log.h"
#include "base/metrics.h"
#include "base/mutate.h"
#include "base/priority.h"
#include "cluster/catalog_link.h"
#include "cluster/key.h"
#include "expr/extension/vector/code.h"
#include "storage/index/announce.h"
#include "storage/index/fill_slice.h"
#include "storage/index/fold_build.h"
#include "storage/index/folding.h"
#include "storage/index/index_health.h"
#include "storage/index/old_entries.h"
#include "storage/raft/elect.h"
#include "storage/raft/pace.h"
#include "storage/rows/derive.h"
#include "storage/rows/folded.h"
#include "storage/rows/history.h"
#include "storage/rows/index_cost.h"
#include "storage/rows/remains.h"
#include "storage/rows/slice.h"
#include "storage/runtime/catalog.h"
#include "storage/runtime/merger.h"
#include "storage/runtime/yield.h"

#define SLICE_ROWS 500u
/* Of a page or a window of a sorted round, without and with active clients. */
#define QUIET_ROWS    8192u
#define YIELDING_ROWS 1024u
#define OPEN_US       1000000u
/* The slices of a computed index start small, and grow while they are short. */
#define FIRST_ROWS    8u
#define LONG_SLICE_US 200000u

enum slot_state {
	SLOT_UNSEEN,
	SLOT_ROWS, /* it has rows, or a backfill has begun */
	SLOT_DONE  /* backfilled, or failed */
};

/* What is known of an index here: which slots need not be looked at. It has no
 * arena, since every index has one. */
struct st_seen {
	uint8_t *slots; /* enum slot_state */
	uint32_t n_slots;
	bool whole; /* all slots that this member had at ... */
	uint64_t slots_version;
	/* Later writes were applied with the index, earlier ones perhaps not.
	 */
	cl_stamp since;
	bool *derived; /* by slot: the history has the entries of those too */
	uint32_t slice_rows; /* of a computed index */
	uint64_t begun_us;
	uint64_t retry_us, retry_pause_us; /* of retry_index */
	struct st_fill_sort *round;        /* or NULL */
	bool unsortable;                   /* a temporary file has failed */
	/* The last round has left rows, so the next slices must get ahead. */
	bool fell_short;
	/* A pass goes over the slots once, and then finishes the round. */
	bool in_pass, only_led;
	uint32_t next_slot;
	atomic_bool dropped; /* during the current page */
};

/* Their rounds end with the node's arena. */
static void
free_all_seen(void *map)
{
	struct str key;
	size_t at = 0;
	void *v;

	while (map_next(map, &at, &key, &v))
		arena_loose_free(v);
}

void
st_fill_init(struct st_node *n)
{
	n->fill.seen = map_new(n->arena);
	arena_cleanup(n->arena, free_all_seen, n->fill.seen);
	cond_init(&n->fill.done, n->world);
}

/* A node runs one page at a time, and one row may take a minute. So the page of
 * a dropped index must end, or all other backfills would wait for it. */
static void
abandon_dropped(struct st_node *n)
{
	const struct cl_object *o;
	size_t at = 0;

	while (map_count(n->fill.seen) &&
	       (o = cl_catalog_next_change(n->catalog.snap, CL_INDEX,
		    n->fill.surveyed_version, &at))) {
		struct st_seen *s = map_get(n->fill.seen, MAP_KEY(&o->id));

		if (s && o->deleted)
			s->dropped = true;
	}
}

void
st_fill_wake(struct st_node *n)
{
	abandon_dropped(n);
	st_residents_wake(n, ST_LOCAL_BACKFILL);
	st_residents_wake(n, ST_ENTRY_BACKFILL);
}

bool
st_fill_wait(struct st_node *n, uint64_t deadline_us)
{
	return cond_wait(&n->fill.done, deadline_us) == WAKE_EVENT;
}

/* ---- records ---- */

static void
load_seen(struct st_node *n, uint32_t index, struct st_seen *s)
{
	struct arena *a = arena_new(n->arena, "states");
	enum st_index_state *states =
	    NEW_N(a, enum st_index_state, s->n_slots + 1);
	struct str text;

	st_fill_states(n, a, index, states, s->n_slots, &text);
	for (uint32_t i = 0; i < s->n_slots; i++)
		if (s->slots[i] == SLOT_UNSEEN && states[i] != ST_INDEX_NONE)
			s->slots[i] =
			    states[i] >= ST_INDEX_WHOLE ? SLOT_DONE : SLOT_ROWS;
	arena_free(a);
}

static void
end_round(struct st_seen *s)
{
	if (!s || !s->round)
		return;
	s->fell_short = s->round->phase != ST_SORT_ENDED;
	for (uint32_t i = 0; i < s->round->n; i++)
		s->fell_short |= s->round->parts[i].left ||
				 s->round->parts[i].end.state != ST_INDEX_WHOLE;
	arena_free(s->round->arena);
	s->round = NULL;
	s->in_pass = false;
}

static void
free_seen(struct st_seen *s)
{
	end_round(s);
	arena_loose_free(s);
}

static struct st_seen *
seen_of(struct st_node *n, uint32_t index, uint32_t n_slots)
{
	struct st_seen *s = map_get(n->fill.seen, MAP_KEY(&index));
	struct st_fill_sort *round = s ? s->round : NULL;
	size_t size =
	    sizeof *s + (n_slots + 1) * (sizeof *s->derived + sizeof *s->slots);

	if (s && s->n_slots == n_slots)
		return s;
	arena_loose_free(s);
	s = arena_loose_new(size);
	s->derived = (bool *)(s + 1);
	s->slots = (uint8_t *)(s->derived + n_slots + 1);
	s->round = round;
	s->n_slots = n_slots;
	s->since = n->newest_write;
	s->slice_rows = FIRST_ROWS;
	s->begun_us = world_mono_us(n->world);
	map_put(n->fill.seen, MAP_KEY(&index), s);
	load_seen(n, index, s);
	return s;
}

bool
st_fill_is_urgent(const struct st_node *n, const struct cl_index *def)
{
	return cl_find(n->catalog.snap, CL_HOLD, def->table) != NULL;
}

static void
forget_dropped(struct st_node *n)
{
	struct str key;
	size_t at = 0;
	void *v;

	while (map_next(n->fill.seen, &at, &key, &v)) {
		struct st_seen *s = v;
		uint32_t index;

		memcpy(&index, key.p, sizeof index);
		if (cl_catalog_index(n->catalog.snap, index))
			continue;
		map_del(n->fill.seen, key);
		free_seen(s);
	}
}

/* ---- a slot ---- */

/* One page of one index: a slice of `slot`, or else a step of its round. */
struct step {
	struct st_node *node;
	struct st_task_page *page;
	const struct cl_placement *placement;
	const struct cl_index *def;
	struct st_seen *seen;
	uint32_t slot;
	struct err *error; /* of the last job that did not commit */
};

static enum st_index_state
note_uncommitted(struct step *t, bool disk_full)
{
	t->error = ERR(t->page->arena,
	    disk_full ? ERRCODE_DISK_FULL : ERRCODE_CANNOT_CONNECT_NOW,
	    "could not write index entries");
	return ST_INDEX_NONE;
}

/* By what is known now, since a wait may have changed all of it. */
static bool
may_fill(const struct st_group *g, uint32_t index)
{
	const struct st_node *n = g->node;
	const struct cl_index *def = cl_catalog_index(n->catalog.snap, index);

	return n->state == ST_NODE_SERVING && def &&
	       def->state != CL_INDEX_FAILED && st_group_complete(g) &&
	       (st_group_applied_schema(g, def->table) >= def->version ||
		   st_group_owns_nothing(g, def->table) ||
		   mutate("index_fill_unfenced"));
}

static void
note_end(struct st_group *g, const struct st_fill_slice *s)
{
	struct st_node *n = g->node;

	if (s->r.state == ST_INDEX_FAILED)
		LOG(n->world, LOG_WARN, "index", "failed",
		    "index=%u placement=%u slot=%u why=\"%.*s\"", s->index,
		    g->gid.placement, g->gid.slot, STR_FMT(s->r.text));
	else
		LOG(n->world, LOG_TRACE, "index", "filled",
		    "index=%u placement=%u slot=%u", s->index, g->gid.placement,
		    g->gid.slot);
	cond_broadcast(&n->fill.done);
}

static void
size_slices(struct st_seen *seen, uint64_t last_us)
{
	if (last_us > LONG_SLICE_US)
		seen->slice_rows = seen->slice_rows / 4 + 1;
	else if ((seen->slice_rows *= last_us < LONG_SLICE_US / 8 ? 4 : 2) >
		 SLICE_ROWS)
		seen->slice_rows = SLICE_ROWS;
}

static enum engine_result
run_computed(struct st_group *g, uint64_t lane, struct st_fill_slice *s,
    struct st_seen *seen)
{
	struct st_node *n = g->node;
	uint64_t begun_us = world_mono_us(n->world), took_us;

	/* The sandbox has the limit. This arena holds a large row twice. */
	arena_limit(s->arena, 0);
	if (s->part && !s->costly && !(s->round->inverted && s->part->rows))
		return engine_run_slow(
		    n->engine, lane, ENGINE_WRITE, st_fill_slice_job, s);
	s->known = map_new(s->arena);
	s->rows_max = seen->slice_rows;
	s->dropped = &seen->dropped;
	engine_run_slow(n->engine, ENGINE_LANE_POOL, ENGINE_READ,
	    st_fill_look_ahead_job, s);
	took_us = world_mono_us(n->world) - begun_us;
	s->skips &= took_us <= LONG_SLICE_US;
	if (!s->part)
		size_slices(seen, took_us);
	if (seen->dropped || !st_gid_eq(g->gid, s->gid) ||
	    !st_catalog_is_member(n, s->gid) || !may_fill(g, s->index))
		return ENGINE_ABORT;
	s->catalog = st_catalog_pin(n, s->arena);
	return engine_run_slow(
	    n->engine, lane, ENGINE_WRITE, st_fill_slice_job, s);
}

static enum engine_result
run_jobs(const struct step *t, struct st_group *g, struct st_fill_slice *s)
{
	uint64_t lane = mutate("index_fill_out_of_lane")
			    ? ST_LANE_META
			    : st_group_lane(g->gid);
	struct engine *engine = g->node->engine;
	enum engine_result r;

	if (engine_room(engine) == ENGINE_ROOM_TIGHT)
		return ENGINE_FULL;
	if (st_index_is_computed(t->def))
		return run_computed(g, lane, s, t->seen);
	r = engine_run(engine, lane, ENGINE_WRITE, st_fill_slice_job, s);
	return r == ENGINE_ABORT && s->costly
		   ? run_computed(g, lane, s, t->seen)
		   : r;
}

/* The codes of vectors follow the order of the rows anyway. */
static bool
gains_by_sorting(const struct step *t)
{
	const struct cl_index *def = t->def;
	enum ex_vec_metric metric;

	return !t->seen->unsortable &&
	       (!def->inverted ||
		   (!ex_code_metric(def, &metric) &&
		       ex_inverted_is_current(t->page->arena, def)));
}

/* A costly expression takes longer than its entries, and keeps its slices
 * short. */
static bool
is_sortable(const struct step *t)
{
	return gains_by_sorting(t) && (!st_index_is_computed(t->def) ||
					  t->seen->slice_rows == SLICE_ROWS);
}

/* No snapshot below the index's catalog row uses the index. */
static cl_stamp
history_start(
    const struct st_node *n, uint32_t index, const struct st_seen *seen)
{
	const struct cl_object *o = cl_find(n->catalog.snap, CL_INDEX, index);

	return o && o->stamp < seen->since ? o->stamp : seen->since;
}

static void
note_slice(
    const struct step *t, struct st_group *g, const struct st_fill_slice *s)
{
	if (!s->part)
		metric_add(M_NODE_INDEX_ROWS, s->rows);
	else if (s->stays && s->round->phase == ST_SORT_JOINING)
		s->part->after = arena_str(s->round->arena, s->r.upto);
	*st_resident_progress(t->page->unit, s->gid.slot) +=
	    s->part ? s->rows : 2 * s->rows;
	if (s->r.state < ST_INDEX_WHOLE)
		return;
	t->seen->slots[s->gid.slot] = SLOT_DONE;
	note_end(g, s);
}

static enum st_index_state
run_slice(struct step *t, struct st_group *g, struct st_fill_part *part)
{
	const struct cl_index *def = t->def;
	struct st_seen *seen = t->seen;
	struct st_node *n = g->node;
	struct st_scratch *scratch = st_scratch_new(n, "fill");
	struct st_fill_slice s = {.arena = scratch->arena,
	    .catalog = st_catalog_pin(n, scratch->arena),
	    .gid = g->gid,
	    .table = def->table,
	    .index = def->id,
	    .since = history_start(n, def->id, seen),
	    .round = seen->round,
	    .part = part,
	    .sorts = !seen->fell_short && gains_by_sorting(t),
	    .rows_max = SLICE_ROWS,
	    .bytes_max = n->conf.resync_page};
	enum engine_result r = run_jobs(t, g, &s);

	if (r == ENGINE_OK)
		note_slice(t, g, &s);
	if (part)
		part->left = r != ENGINE_OK || !s.stays;
	st_scratch_free(scratch);
	return r == ENGINE_OK ? s.r.state
			      : note_uncommitted(t, r == ENGINE_FULL);
}

static void
compile_rules_job(struct kv *kv, void *arg)
{
	const struct step *t = arg;

	(void)kv;
	st_index_compile_rules(t->def);
}

/* Returns the group's state afterwards, or ST_INDEX_NONE if nothing was done.
 */
static enum st_index_state
one_slice(struct step *t, struct st_group *g, struct st_fill_part *part)
{
	const struct cl_index *def = t->def;
	struct st_seen *seen = t->seen;
	struct st_node *n = g->node;
	struct st_gid gid = g->gid;

	/* The slice would compile them in the group's lane. */
	if (!st_index_is_computed(def) && st_index_lacks_rules(def)) {
		if (part)
			part->left = true;
		engine_run_slow(n->engine, ENGINE_LANE_POOL, ENGINE_READ,
		    compile_rules_job, t);
		return ST_INDEX_NONE;
	}
	if (seen->derived[gid.slot] ||
	    history_start(n, def->id, seen) == seen->since)
		return run_slice(t, g, part);
	if (part)
		part->left = true; /* unless the slice runs */
	if (!st_old_entries_derive(g, def->id, seen->since))
		return note_uncommitted(t, true);
	seen->derived[gid.slot] = true;
	return st_gid_eq(g->gid, gid) && st_catalog_is_member(n, gid) &&
		       may_fill(g, def->id)
		   ? run_slice(t, g, part)
		   : ST_INDEX_NONE;
}

/* Returns the group if its backfill may run now, or NULL. */
static struct st_group *
open_slot(struct st_node *n, const struct cl_placement *p, uint32_t slot,
    uint32_t index)
{
	struct st_gid gid = {p->id, (uint16_t)slot, p->slots[slot].epoch};
	enum cl_refusal why;
	struct st_group *g;

	if (n->state != ST_NODE_SERVING || !st_catalog_is_member(n, gid))
		return NULL;
	g = st_group_open(n, gid, 0, world_mono_us(n->world) + OPEN_US, &why);
	if (!g) {
		const struct st_group *slow = st_group_find(n, p->id, gid.slot);

		/* The end of a load wakes nobody. */
		if (slow && slow->state == ST_GROUP_LOADING)
			st_residents_wake(n, ST_LOCAL_BACKFILL);
	}
	return g && may_fill(g, index) ? g : NULL;
}

/* ---- slots without rows ----
 * One job finishes all of them. It is not ordered with the groups' lanes, so it
 * leaves out each group that is applying entries, possibly by an older catalog.
 * All later jobs know the index. */

struct empties {
	struct arena *arena; /* a root */
	const struct cl_placement *placement;
	uint32_t table, index;
	uint16_t *slots;
	bool *empty;
	uint32_t n;
};

static void
empties_job(struct kv *kv, void *arg)
{
	const struct st_index_record whole = {.state = ST_INDEX_WHOLE};
	struct empties *e = arg;
	struct kv_cur *c = kv_open(kv, KV_ROWS);
	struct buf prefix;
	struct str k = STR_NONE, v;
	bool more = true;

	buf_init(&prefix, e->arena);
	for (uint32_t i = 0; i < e->n; i++) {
		struct st_index_record r;

		prefix.len = 0;
		cl_key_prefix(&prefix, e->table,
		    st_span_prefix(cl_group_span(e->placement, e->slots[i])));
		if (more && (!i || cl_key_cmp(k, buf_view(&prefix)) < 0))
			more = kv_seek(c, buf_view(&prefix), &k, &v);
		e->empty[i] = !more || !cl_key_is_under(k, buf_view(&prefix));
		if (!e->empty[i])
			continue;
		st_index_read(kv, e->arena, e->index, e->slots[i], &r);
		e->empty[i] = r.state == ST_INDEX_NONE;
		if (e->empty[i])
			st_index_write(
			    kv, e->arena, e->index, e->slots[i], &whole);
	}
	kv_close(c);
}

static void
fill_empty_slots(struct st_node *n, const struct cl_placement *p,
    const struct cl_index *def, struct st_seen *s)
{
	struct st_scratch *scratch = st_scratch_new(n, "fill");
	struct empties e = {scratch->arena, p, def->table, def->id,
	    NEW_N(scratch->arena, uint16_t, p->n_slots),
	    NEW_N(scratch->arena, bool, p->n_slots), 0};
	struct st_group **groups =
	    NEW_N(scratch->arena, struct st_group *, p->n_slots);

	for (uint32_t i = 0; i < p->n_slots; i++)
		if (s->slots[i] == SLOT_UNSEEN)
			groups[i] = open_slot(n, p, i, def->id);
	/* There is no wait between these checks and the job's submission. */
	for (uint32_t i = 0; i < p->n_slots; i++) {
		if (!groups[i] || !may_fill(groups[i], def->id))
			continue;
		s->slots[i] = SLOT_ROWS;
		if (!groups[i]->applying ||
		    mutate("index_empty_while_applying"))
			e.slots[e.n++] = (uint16_t)i;
	}
	if (e.n && engine_run(n->engine, ST_LANE_META, ENGINE_WRITE,
		       empties_job, &e) == ENGINE_OK) {
		for (uint32_t i = 0; i < e.n; i++)
			if (e.empty[i])
				s->slots[e.slots[i]] = SLOT_DONE;
		cond_broadcast(&n->fill.done);
	}
	st_scratch_free(scratch);
}

/* ---- pages ---- */

static bool
leads(struct st_node *n, const struct cl_placement *p, uint32_t slot)
{
	return st_group_is_leading(st_group_find(n, p->id, (uint16_t)slot));
}

/* Scans wait for a leader's public index. */
static bool
may_yield(const struct step *t, uint32_t slot)
{
	return !st_fill_is_urgent(t->node, t->def) &&
	       !(t->def->state == CL_INDEX_PUBLIC &&
		   leads(t->node, t->placement, slot));
}

static void
join_round(struct step *t)
{
	struct st_group *g =
	    open_slot(t->node, t->placement, t->slot, t->def->id);
	struct st_seen *s = t->seen;

	if (!g)
		return;
	if (!s->round)
		s->round = st_fill_sort_new(t->node, t->def);
	(void)one_slice(
	    t, g, st_fill_sort_join(s->round, t->node->catalog.snap, g->gid));
}

/* A plain slice comes before each round. It completes a small table, and finds
 * the error of a row that has ended the previous round. */
static void
slice_step(struct step *t)
{
	struct st_group *g =
	    open_slot(t->node, t->placement, t->slot, t->def->id);

	if (g && one_slice(t, g, NULL) == ST_INDEX_FILL && is_sortable(t))
		join_round(t);
}

/* Returns the part's group, or NULL if it has left the round. */
static struct st_group *
open_part(const struct step *t, struct st_fill_part *p)
{
	struct st_group *g = NULL;

	if (!p->left && p->gid.placement == t->placement->id &&
	    p->gid.slot < t->placement->n_slots)
		g = open_slot(t->node, t->placement, p->gid.slot, t->def->id);
	p->left = !g || !st_gid_eq(g->gid, p->gid);
	return p->left ? NULL : g;
}

static void
read_page(const struct step *t, uint32_t rows)
{
	struct st_fill_sort *r = t->seen->round;

	st_fill_sort_read(t->node, r,
	    st_index_is_computed(t->def) ? SLICE_ROWS : rows,
	    &t->seen->dropped);
	for (const struct st_fill_part *p = r->parts; p < r->parts + r->n;
	     p++) {
		metric_add(M_NODE_INDEX_ROWS, p->read);
		if (!p->left)
			*st_resident_progress(t->page->unit, p->gid.slot) +=
			    p->read;
	}
}

/* Holds the groups that have entries in the window and are not applying any.
 * Returns how many they are. */
static uint32_t
hold_groups(const struct step *t, struct st_group **held)
{
	struct st_fill_sort *r = t->seen->round;
	uint32_t n = 0;

	for (struct st_fill_part *p = r->parts; p < r->parts + r->n; p++) {
		struct st_group *g = st_group_exactly(t->node, p->gid);

		p->joint = p->n && !p->left && g && may_fill(g, r->index) &&
			   !g->holds && !g->applying;
		if (!p->joint)
			continue;
		st_group_hold(g);
		held[n++] = g;
	}
	return n;
}

static void
write_jointly(const struct step *t, struct arena *a)
{
	struct st_fill_sort *r = t->seen->round;
	struct st_fill_joint j = {a, st_catalog_pin(t->node, a), t->def, r};
	struct st_group **held = NEW_N(a, struct st_group *, r->n);
	uint32_t n = hold_groups(t, held);
	bool written =
	    n > 1 && engine_run(t->node->engine, st_group_lane(held[0]->gid),
			 ENGINE_WRITE, st_fill_joint_job, &j) == ENGINE_OK;

	while (n)
		st_group_release(held[--n]);
	for (struct st_fill_part *p = r->parts; p < r->parts + r->n; p++) {
		if (!written && p->n_written)
			p->left = true;
		if (!written || p->n_written < p->n)
			continue;
		*st_resident_progress(t->page->unit, p->gid.slot) += p->rows;
		p->n = p->n_written = p->rows = 0;
	}
}

static void
write_window(struct step *t, uint32_t rows)
{
	struct st_scratch *scratch = st_scratch_new(t->node, "window");
	struct st_fill_sort *r = t->seen->round;

	st_fill_sort_window(t->node, r, scratch->arena, rows);
	if (r->n > 1 && t->placement->ranged && !r->sorting->error &&
	    engine_room(t->node->engine) < ENGINE_ROOM_TIGHT)
		write_jointly(t, scratch->arena);
	for (struct st_fill_part *p = r->parts;
	     p < r->parts + r->n && !r->sorting->error; p++) {
		struct st_group *g =
		    p->n || r->phase == ST_SORT_ENDED ? open_part(t, p) : NULL;

		if (g)
			(void)one_slice(t, g, p);
	}
	st_scratch_free(scratch);
}

static void
round_step(struct step *t)
{
	struct st_fill_sort *r = t->seen->round;
	uint32_t rows =
	    st_yield_is_wanted(t->node) ? YIELDING_ROWS : QUIET_ROWS;

	if (r->phase < ST_SORT_WRITING)
		read_page(t, rows);
	else
		write_window(t, rows);
	t->seen->unsortable = st_sorting_failed(r->sorting, t->node, r->index);
	if (t->seen->unsortable || r->phase == ST_SORT_ENDED)
		end_round(t->seen);
}

struct err *
st_fill_page(struct st_task_page *p)
{
	struct step *t = p->arg;

	if (t->slot < t->placement->n_slots)
		slice_step(t);
	else
		round_step(t);
	st_merger_wake(t->node);
	return t->error;
}

/* ---- choosing the next page ---- */

/* Followers postpone their work in the first second of a build. The statement
 * waits only for leaders, which may share their processors with followers. */
static void
begin_pass(const struct step *t, uint64_t slots_version)
{
	struct st_seen *s = t->seen;
	struct st_node *n = t->node;

	s->in_pass = true;
	s->whole = false;
	s->slots_version = slots_version;
	s->next_slot = 0;
	fill_empty_slots(n, t->placement, t->def, s);
	s->only_led =
	    t->def->state == CL_INDEX_BUILDING && !n->witness &&
	    world_mono_us(n->world) < s->begun_us + ST_LEADERS_FIRST_US;
}

/* A group that becomes ready after a round has begun waits for the next one. */
static bool
wants_slice(const struct step *t, uint32_t slot)
{
	struct st_fill_sort *r = t->seen->round;

	return t->seen->slots[slot] == SLOT_ROWS &&
	       (!r || (r->phase == ST_SORT_JOINING &&
			  r->n < 2 * t->placement->n_slots &&
			  !st_fill_sort_find(r, slot))) &&
	       st_fold_build_admits(t->page->unit, t->def,
		   open_slot(t->node, t->placement, slot, t->def->id)) &&
	       (!t->seen->only_led || leads(t->node, t->placement, slot));
}

/* Returns false if no group is left in the round. */
static bool
plan_round(const struct step *t)
{
	struct st_fill_sort *r = t->seen->round;
	bool needed = false;

	for (struct st_fill_part *p = r->parts; p < r->parts + r->n; p++) {
		if (!open_part(t, p))
			continue;
		needed = true;
		t->page->urgent |= !may_yield(t, p->gid.slot);
	}
	return needed;
}

/* Returns false at the end of the pass. */
static bool
plan_step(struct step *t)
{
	struct st_seen *s = t->seen;

	while (s->next_slot < t->placement->n_slots &&
	       !wants_slice(t, s->next_slot))
		s->next_slot++;
	t->slot = s->next_slot;
	if (t->slot < t->placement->n_slots) {
		t->page->urgent = !may_yield(t, t->slot);
		return true;
	}
	if (s->round && plan_round(t))
		return true;
	if (s->round) {
		end_round(s);
		st_residents_wake(t->node, ST_LOCAL_BACKFILL);
	}
	return false;
}

static enum st_unit_plan
end_pass(const struct step *t)
{
	const struct cl_placement *p = t->placement;
	struct st_seen *s = t->seen;
	struct st_node *n = t->node;
	struct st_resident *u = t->page->unit;

	s->in_pass = false;
	s->whole = true;
	for (uint32_t i = 0; i < p->n_slots && s->whole; i++)
		s->whole =
		    s->slots[i] == SLOT_DONE ||
		    !st_catalog_is_member(n,
			(struct st_gid){p->id, (uint16_t)i, p->slots[i].epoch});
	st_index_health_note(n, t->def->id);
	if (s->whole) {
		st_index_health_recheck(n, t->def->id);
		return ST_UNIT_ENDED;
	}
	/* During a build, followers may be waiting for their time. */
	if (t->def->state == CL_INDEX_BUILDING && u->wake_us == WORLD_FOREVER)
		u->wake_us = world_mono_us(n->world) + ST_LEADERS_FIRST_US;
	return ST_UNIT_IDLE;
}

static bool
is_complete(const struct st_node *n, uint32_t index)
{
	const struct st_seen *s = map_get(n->fill.seen, MAP_KEY(&index));

	return s && s->whole && s->slots_version == n->catalog.slots_version;
}

/* Each turn begins a pass, since earlier slots may have become ready. */
static enum st_unit_plan
plan(struct st_task_page *p)
{
	struct st_node *n = p->node;
	const struct cl_catalog *c = st_catalog_pin(n, p->arena);
	uint64_t slots_version = n->catalog.slots_version;
	struct step *t = p->arg = NEW(p->arena, struct step);
	uint32_t index = p->unit->id;
	const struct cl_table *table;

	*t = (struct step){n, p, .def = cl_catalog_index(c, index)};
	if (!t->def || t->def->state == CL_INDEX_FAILED ||
	    is_complete(n, index)) {
		end_round(map_get(n->fill.seen, MAP_KEY(&index)));
		return ST_UNIT_ENDED;
	}
	table = cl_catalog_table(c, t->def->table);
	t->placement = table ? cl_catalog_placement(c, table->placement) : NULL;
	if (!t->placement || !t->placement->n_slots)
		return ST_UNIT_IDLE;
	t->seen = seen_of(n, index, t->placement->n_slots);
	t->seen->dropped = false;
	if (p->begins_turn || !t->seen->in_pass ||
	    t->seen->slots_version != slots_version)
		begin_pass(t, slots_version);
	return plan_step(t) ? ST_UNIT_PAGE : end_pass(t);
}

/* Looks only at the indexes that have changed since the last survey, unless the
 * slots have changed. An incomplete index keeps its unit. */
static void
survey(struct st_node *n)
{
	struct cl_catalog *c = cl_catalog_ref(n->catalog.snap);
	uint64_t since = n->catalog.slots_version == n->fill.slots_version
			     ? n->fill.surveyed_version
			     : 0;
	const struct cl_object *o;
	size_t at = 0;

	n->fill.surveyed_version = cl_catalog_version(c);
	n->fill.slots_version = n->catalog.slots_version;
	while ((o = cl_catalog_next_change(c, CL_INDEX, since, &at))) {
		if (o->deleted)
			free_seen(map_del(n->fill.seen, MAP_KEY(&o->id)));
		else if (!is_complete(n, o->id))
			(void)st_resident_add(n, ST_LOCAL_BACKFILL, o->id,
			    o->u.index.state == CL_INDEX_BUILDING);
		(void)priority_poll(world_mono_us(n->world));
	}
	/* Below the floor, the catalog does not list deletions. */
	if (since < cl_catalog_floor(c) ||
	    map_count(n->fill.seen) > cl_kind_count(c, CL_INDEX))
		forget_dropped(n);
	cl_catalog_unref(c);
	st_folding_survey(n, since);
}

const struct st_resident_def st_fill_units = {"fill", survey, plan};

/* ---- anew ---- */

struct again {
	struct arena *arena;
	uint32_t index;
	uint16_t slot;
	cl_stamp since;      /* as of struct st_seen */
	uint16_t splits_off; /* the group that may be splitting off it; or 0 */
	const struct cl_catalog *catalog;
};

static void
again_job(struct kv *kv, void *arg)
{
	struct again *x = arg;
	const struct st_index_record r = {.state = ST_INDEX_CLEAR};
	const struct cl_index *def = cl_catalog_index(x->catalog, x->index);
	struct st_index_record was;

	if (def)
		st_fold_abandon(kv, x->arena, x->catalog, def, x->slot);
	/* A failed index has kept no history of its entries. */
	st_index_read(kv, x->arena, x->index, x->slot, &was);
	if (was.state == ST_INDEX_FAILED)
		st_history_lacks_entries(kv, x->catalog, x->index, x->since);
	st_index_note_strays(kv, x->arena, x->catalog, x->index);
	st_index_write(kv, x->arena, x->index, x->slot, &r);
	if (x->splits_off)
		st_index_write(kv, x->arena, x->index, x->splits_off, &r);
}

static void
resume(struct st_group *g, uint32_t index, bool awaited)
{
	struct st_seen *s = map_get(g->node->fill.seen, MAP_KEY(&index));

	if (s && g->gid.slot < s->n_slots) {
		s->slots[g->gid.slot] = SLOT_ROWS;
		s->whole = false;
	}
	st_index_health_note(g->node, index);
	(void)st_resident_add(g->node, ST_LOCAL_BACKFILL, index, awaited);
}

/* Resumes the backfill after a job of the group's lane has written the state
 * ST_INDEX_CLEAR. It does not yield. */
static void
note_cleared(struct st_group *g, uint32_t index)
{
	const struct cl_index *def =
	    cl_catalog_index(g->node->catalog.snap, index);

	resume(g, index, def && def->state == CL_INDEX_BUILDING);
}

void
st_fill_again(struct st_group *g, uint32_t index)
{
	struct st_node *n = g->node;
	struct st_scratch *scratch = st_scratch_new(n, "fill again");
	struct again x = {scratch->arena, index, g->gid.slot, n->newest_write,
	    0, st_catalog_pin(n, scratch->arena)};
	const struct cl_placement *p =
	    cl_catalog_placement(n->catalog.snap, g->gid.placement);

	if (p && p->splits_to && cl_next_split_parent(p) == x.slot)
		x.splits_off = (uint16_t)p->n_slots;
	engine_run(
	    n->engine, st_group_lane(g->gid), ENGINE_WRITE, again_job, &x);
	note_cleared(g, index);
	st_scratch_free(scratch);
}

bool
st_fill_is_in_transit(const struct st_node *n, uint32_t group, uint32_t table)
{
	const struct cl_table *t = cl_catalog_table(n->catalog.snap, table);
	const struct cl_shards *m = cl_shards_of(n->catalog.snap, table);

	if (!t || mutate("index_rebuilt_in_transit"))
		return false;
	for (const struct cl_shard *s = m->list; s < m->list + m->n; s++)
		if (s->goes_to != s->group &&
		    (s->group == group || s->goes_to == group))
			return true;
	return t->goes_to != 0;
}

/* Between two attempts. It doubles, for a row that never fits. */
#define RETRY_US 10000000u
/* The first wait for the end of a transfer. It doubles up to RETRY_US. */
#define TRANSIT_US 200000u

/* Returns false if it has left out a group whose rows are in transit. */
static bool
retry_index(struct st_node *n, struct arena *a, const struct cl_catalog *c,
    uint32_t index)
{
	const struct cl_index *def = cl_catalog_index(c, index);
	const struct cl_table *t = def ? cl_catalog_table(c, def->table) : NULL;
	const struct cl_placement *p =
	    t ? cl_catalog_placement(c, t->placement) : NULL;
	enum st_index_state *states;
	bool all = true;
	struct str why;

	if (!p)
		return true;
	states = NEW_N(a, enum st_index_state, p->n_slots + 1);
	st_fill_states(n, a, index, states, p->n_slots + 1, &why);
	/* A group that is splitting off is rebuilt with its parent. */
	if (p->splits_to && states[p->n_slots] == ST_INDEX_FAILED)
		states[cl_next_split_parent(p)] = ST_INDEX_FAILED;
	if (why.len)
		LOG(n->world, LOG_INFO, "index", "retried", "index=%u", index);
	for (uint32_t i = 0; i < p->n_slots; i++) {
		struct st_gid gid = {p->id, (uint16_t)i, p->slots[i].epoch};
		enum cl_refusal refusal;
		struct st_group *g;

		if (states[i] != ST_INDEX_FAILED ||
		    !st_catalog_is_member(n, gid))
			continue;
		g = st_group_open(
		    n, gid, 0, world_mono_us(n->world) + OPEN_US, &refusal);
		if (st_fill_is_in_transit(n, i, t->id) ||
		    st_extent_version(c, gid) !=
			st_extent_version(n->catalog.snap, gid))
			all = false;
		else if (g && st_group_complete(g))
			st_fill_again(g, index);
	}
	return all;
}

struct remains_job {
	uint32_t table;
	bool found;
};

static void
remains_job(struct kv *kv, void *arg)
{
	struct remains_job *j = arg;

	j->found = st_has_uncounted(kv, j->table);
}

/* Whether this node may still store a corrupt row of the index's table. */
static bool
has_corrupt_row(struct st_node *n, const struct cl_catalog *c, uint32_t index)
{
	const struct cl_index *def = cl_catalog_index(c, index);
	struct remains_job j = {def ? def->table : 0, false};
	const struct st_group *g;

	for (size_t at = 0; (g = st_group_next(n, &at));)
		if (g->resync.last_resort && st_slice_has(c, g->gid, j.table))
			return true;
	engine_run(n->engine, ENGINE_LANE_POOL, ENGINE_READ, remains_job, &j);
	return j.found;
}

/* A row that exceeded a limit may be gone by now. It may also fit, because the
 * limits are stretched once the index is public (derive.h). A corrupt row may
 * have been repaired, and st_fill_retry_failed interrupted. */
static bool
may_recover(struct st_node *n, const struct cl_catalog *c,
    const struct st_unusable_index *x)
{
	return st_names_limit(x->failure) ||
	       (str_has_prefix(x->failure, STR(ERRCODE_DATA_CORRUPTED)) &&
		   !mutate("passed_failure_kept") &&
		   !has_corrupt_row(n, c, x->index));
}

/* The list may be replaced meanwhile. The next pass finds what this one skips.
 */
static void
retry_indexes(struct st_node *n, struct arena *a, const struct cl_catalog *c)
{
	for (uint32_t i = 0; n->index_health && i < n->index_health->n; i++) {
		const struct st_unusable_index *x = &n->index_health->list[i];
		const uint32_t index = x->index;
		struct st_seen *s = map_get(n->fill.seen, MAP_KEY(&index));

		if (!s || world_mono_us(n->world) < s->retry_us ||
		    !may_recover(n, c, x) || !retry_index(n, a, c, index) ||
		    !(s = map_get(n->fill.seen, MAP_KEY(&index))))
			continue;
		s->retry_pause_us =
		    s->retry_pause_us ? 2 * s->retry_pause_us : RETRY_US;
		s->retry_us = world_mono_us(n->world) + s->retry_pause_us;
	}
}

void
st_fill_retry_failed(struct st_node *n, struct arena *a)
{
	uint32_t *failed, count = 0;

	if (mutate("passed_failure_kept"))
		return;
	st_index_health_check(n);
	failed = NEW_N(a, uint32_t, n->index_health->n + 1);
	for (uint32_t i = 0; i < n->index_health->n; i++)
		if (n->index_health->list[i].failure.len)
			failed[count++] = n->index_health->list[i].index;
	for (uint32_t i = 0; i < count; i++)
		for (uint64_t pause_us = TRANSIT_US;
		     pause_us < RETRY_US && n->state == ST_NODE_SERVING &&
		     !retry_index(n, a, st_catalog_pin(n, a), failed[i]);
		     pause_us *= 2)
			st_rest_until(n, world_mono_us(n->world) + pause_us);
}

void
st_fill_sweep(struct st_node *n, struct arena *a)
{
	const struct cl_catalog *c = st_catalog_pin(n, a);

	st_indexes_announce(n, c);
	retry_indexes(n, a, c);
}

void
st_fill_demand(struct st_group *g, const struct cl_index *def)
{
	if (def->state != CL_INDEX_PUBLIC || mutate("backfill_not_demanded"))
		return;
	resume(g, def->id, true);
	(void)st_index_announce(g, def);
}

void
st_fill_note_cleared(struct st_group *g, const uint32_t *indexes, uint32_t n)
{
	for (uint32_t i = 0; i < n; i++)
		note_cleared(g, indexes[i]);
	st_index_health_check(g->node);
}
