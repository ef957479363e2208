/* Raw scans (CL_SCAN_VERSIONS) for backups and the archive; see
 * doc/internals/backup.md.
 *
 * Without `since`, a raw scan is a snapshot scan of whole rows, and only the
 * choice of tables is made here. With it, a page has all versions in (since,
 * snapshot] of consecutive primary keys. The keys come from the change lists,
 * or from the rows themselves where the lists are incomplete or too long. */
#include "base/mutate.h"
#include "cluster/chunk.h"
#include "cluster/scan_hints.h"
#include "storage/raft/apply.h"
#include "storage/read/scan_int.h"
#include "storage/rows/history.h"
#include "storage/rows/slice.h"
#include "storage/runtime/dropped.h"
#include "storage/state/txns.h"

#define SLICE_KEYS 16000u
/* A page that finds nothing ends after this, so that its sender can look up. */
#define PAGE_US 200000u
/* Keys that one pass over the change lists collects. */
#define LIST_KEYS (1u << 18)
/* Costs of reading one key: in a change list, by a cursor, and by a search. */
#define COST_LISTED   1u
#define COST_WALKED   8u
#define COST_SEARCHED 32u
/* So few changes are cheap to pass for each slot of a plain placement. */
#define CHANGES_FEW 1024u

struct st_scan_versions {
	cl_stamp horizon; /* as of the present slice */
	cl_stamp exact_from;
	uint64_t changes;   /* in the last pass over the change lists */
	struct buf version; /* the old one that is being read */
	bool too_old;       /* a key's version as of the snapshot is gone */
};

/* ---- the request ---- */

struct err *
st_scan_raw_check(const struct st_scan *s, uint32_t index)
{
	const struct cl_scan *m = s->m;

	if (!(m->flags & CL_SCAN_VERSIONS))
		return NULL;
	if (m->flags != CL_SCAN_VERSIONS || index || m->filter.len ||
	    m->n_columns || m->limit || (m->end.len && m->since) ||
	    m->after.len || s->n_among || s->n_candidates || s->program)
		return st_scan_malformed(
		    s->arena, "row versions cannot be ordered or filtered");
	if (m->snapshot <= CL_SNAPSHOT_NEW || m->strict ||
	    m->since >= m->snapshot || m->consistency == CL_ONE)
		return st_scan_malformed(
		    s->arena, "row versions need a fixed interval of time");
	return NULL;
}

/* The removal of a placement does not wait for the parts in retired groups. */
static bool
has_orphaned_part(const struct st_group *g)
{
	const struct cl_catalog *c = g->node->catalog.snap;

	if (!g->txns || !cl_placement_retired(c, g->gid.placement))
		return false;
	LIST_FOREACH(at, st_txns_parts(g->txns))
	{
		const struct st_part *p = LIST_ENTRY(at, struct st_part, link);

		if (cl_placement_gone(c, p->e.txn.gid.placement) ||
		    !st_dropped_keeps_placement(g->node, g->gid.placement))
			return true;
	}
	return false;
}

/* A table that has left its groups may have newer rows elsewhere, unless its
 * last placement is certain. */
static bool
has_dropped_rows(const struct st_scan *s)
{
	bool listed = st_dropped_is_listed(s->node, s->m->table);

	for (uint32_t i = 0; i < s->m->n_slots; i++) {
		const struct st_group *g =
		    st_group_exactly(s->node, s->gids[i]);

		if (g && ((!listed && st_group_left(g, s->m->table)) ||
			     has_orphaned_part(g)))
			return false;
		if (!st_dropped_is_complete(s->node, s->m->table,
			s->m->placement, st_scan_span(s, i)))
			return false;
	}
	return true;
}

enum cl_refusal
st_scan_raw_table(const struct st_scan *s)
{
	uint32_t placement;

	switch (
	    st_slice_owner(s->node->catalog.snap, s->m->table, &placement)) {
	case ST_OWNER_KNOWN:
		return placement == s->m->placement ? CL_REFUSE_NONE
						    : CL_REFUSE_EPOCH;
	case ST_OWNER_GONE:
		if (has_dropped_rows(s))
			return CL_REFUSE_NONE;
		return st_dropped_covers(s->node, UINT64_MAX)
			   ? CL_REFUSE_DROPPED
			   : CL_REFUSE_BUSY;
	case ST_OWNER_UNKNOWN:
		break;
	}
	return CL_REFUSE_CATALOG;
}

/* ---- one key ---- */

static void
fail(struct st_scan *s, const char *sqlstate, const char *what)
{
	s->err = ERR(
	    s->job, sqlstate, "a row of table %u has %s", s->m->table, what);
}

/* Adds a version to the page, which had `rows` rows and that many bytes before
 * the key. Any page has room for a key within these limits. */
static void
add_version(struct st_scan *s, struct str key, struct str value, uint32_t rows,
    uint64_t bytes)
{
	if (s->n_rows > rows &&
	    (s->n_rows - rows >= CL_PAGE_ROWS_MAX - ST_SCAN_ROWS_FULL ||
		s->bytes - bytes + key.len + value.len >
		    ST_SCAN_BYTES_MAX - s->bytes_max)) {
		fail(s, ERRCODE_CARDINALITY_VIOLATION,
		    "too many versions for one page");
		return;
	}
	key = s->n_rows > rows ? s->rows[rows].key : arena_str(s->job, key);
	st_scan_add(s, (struct cl_row){key, arena_str(s->job, value)});
}

/* Replaces *value by the version before it, and frees the later ones. */
static bool
step_back(struct st_scan *s, struct kv *kv, struct str key, struct str *value)
{
	struct buf *kept = &s->versions->version;
	bool found;

	arena_reset(s->row);
	found = st_history_previous(kv, s->row, key, value);
	buf_set(kept, *value);
	*value = buf_view(kept);
	return found;
}

void
st_scan_take_versions(
    struct st_scan *s, struct kv *kv, struct str key, struct str value)
{
	struct st_scan_versions *v = s->versions;
	uint32_t rows = s->n_rows;
	uint64_t bytes = s->bytes;
	cl_stamp later = UINT64_MAX;
	bool changes = s->m->hints & CL_HINT_CHANGES;
	struct cl_row_head h;

	if (changes && cl_key_is_chunk(key))
		return;
	do {
		if (!cl_row_head(value, &h) || h.stamp >= later) {
			fail(s, ERRCODE_DATA_CORRUPTED, "a malformed version");
			return;
		}
		if (h.stamp <= s->m->since) {
			if (changes && s->n_rows > rows &&
			    !(h.flags & CL_ROW_TOMBSTONE))
				add_version(s, key, value, rows, bytes);
			return;
		}
		if (h.stamp <= s->m->snapshot)
			add_version(s, key, value, rows, bytes);
		if (h.stamp <= v->horizon) {
			if (h.stamp > s->m->snapshot)
				s->end = v->too_old =
				    !mutate("versions_below_horizon");
			else if (h.stamp > v->exact_from &&
				 !mutate("versions_always_exact"))
				v->exact_from = h.stamp;
			return;
		}
		later = h.stamp;
	} while (!s->err && step_back(s, kv, key, &value));
}

/* ---- the keys of a walk ---- */

static struct str
key_of(struct st_scan_slice *sl, struct str pk)
{
	const struct st_scan *s = sl->scan;

	return st_key_of(
	    sl->arena, s->m->table, st_scan_walk_slot(s, s->at.slot), pk);
}

/* Reads every row and tombstone. Returns true when the walk is done. */
static bool
walk_rows(struct kv *kv, struct st_scan_slice *sl, uint64_t *looked)
{
	struct st_scan *s = sl->scan;
	struct str first = key_of(
	    sl, s->at.begun ? cl_key_after(sl->arena, s->at.key) : s->m->start);
	struct kv_cur *c = kv_open(kv, KV_ROWS);
	struct str k, v;
	bool more = kv_seek(c, first, &k, &v), ends = false;

	while (more && st_scan_seek_owned(s, c, &k, &v) &&
	       st_scan_same_walk(s, k, first)) {
		st_scan_take(s, kv, k, v);
		ends = st_scan_slice_ends(sl, ++*looked);
		if (ends) {
			st_scan_stand_at(s, s->at.slot, k);
			break;
		}
		more = kv_next(c, &k, &v);
	}
	kv_close(c);
	return !ends;
}

struct pass {
	struct st_scan *scan;
	uint64_t changes;
	uint64_t wanted; /* of those, in this walk and still to be read */
};

static bool
offer(void *arg, uint16_t slot, struct str pk, cl_stamp stamp)
{
	struct pass *p = arg;
	struct st_scan *s = p->scan;

	p->changes++;
	if (stamp <= s->m->snapshot &&
	    (s->ranged ? st_scan_asks_for(s, slot) && st_scan_owns(s, pk)
		       : slot == st_scan_walk_slot(s, s->at.slot)) &&
	    str_cmp(pk, s->m->start) >= 0)
		p->wanted += st_scan_list_offer(s, slot, pk) >= 0;
	return true;
}

static bool
walking_is_cheaper(struct kv *kv, struct st_scan_slice *sl, uint64_t cost)
{
	return st_scan_slot_rows(sl, kv, sl->scan->at.slot) <
	       cost / COST_WALKED;
}

/* Fills the scan's list from the change lists. Returns false if the rows are to
 * be walked instead. */
static bool
collect(struct kv *kv, struct st_scan_slice *sl, uint64_t *looked)
{
	struct st_scan *s = sl->scan;
	struct st_scan_versions *v = s->versions;
	struct pass p = {.scan = s};

	if (s->m->since < v->horizon && !mutate("versions_from_pruned_lists"))
		return false;
	/* Each slot of a plain placement passes the changes of all slots. */
	if (!s->ranged && v->changes > CHANGES_FEW &&
	    walking_is_cheaper(kv, sl, v->changes * COST_LISTED))
		return false;
	st_scan_list_begin(s, LIST_KEYS);
	st_history_changes(kv, sl->arena, s->m->table, s->m->since, offer, &p);
	v->changes = p.changes;
	*looked += p.changes / COST_WALKED;
	return !s->list->partial ||
	       !walking_is_cheaper(kv, sl,
		   p.wanted * COST_SEARCHED +
		       p.wanted / LIST_KEYS * p.changes * COST_LISTED);
}

/* Returns true when the walk is done. */
static bool
walk(struct kv *kv, struct st_scan_slice *sl, uint64_t *looked)
{
	struct st_scan *s = sl->scan;

	if (!s->at.by_rows && !st_scan_list_goes_on(s))
		s->at.by_rows = !collect(kv, sl, looked);
	return s->at.by_rows ? walk_rows(kv, sl, looked)
			     : st_scan_list_take(kv, sl, NULL, looked);
}

/* ---- slices ---- */

/* A repeated attempt begins where the first one did. What that one has noted in
 * s->versions is still true. */
static void
begin_slice(struct kv *kv, struct st_scan_slice *sl)
{
	struct st_scan *s = sl->scan;

	sl->before.rows = s->rows; /* may have grown and moved */
	sl->before.cap_rows = s->cap_rows;
	*s = sl->before;
	if (sl->attempts++)
		st_scan_list_begin(s, LIST_KEYS);
	sl->finished = false;
	sl->counters = (struct st_scan_counters){.cur = NULL};
	sl->until_us = world_mono_us(s->node->world) + ST_SCAN_SLICE_US;
	arena_reset(sl->arena);
	s->versions->horizon =
	    st_history_horizon(s->node->history, kv, s->m->table);
}

static void
slice_job(struct kv *kv, void *arg)
{
	struct st_scan_slice *sl = arg;
	struct st_scan *s = sl->scan;
	uint64_t looked = 0;

	begin_slice(kv, sl);
	while (s->at.slot < s->n_walks) {
		if (!walk(kv, sl, &looked) || kv_failed(kv))
			return;
		s->at.slot++;
		s->at.begun = s->at.by_rows = false;
		if (s->at.slot < s->n_walks && looked >= sl->rows_max)
			return;
	}
	sl->finished = true;
}

/* Returns whether the scan is at its end. A pass over the change lists is one
 * job however long they are, so no slice runs on the node's loop. */
static bool
run_slice(struct st_scan *s)
{
	struct st_scan_slice sl = {
	    .scan = s, .arena = s->slice, .before = *s, .rows_max = SLICE_KEYS};

	engine_run(
	    s->node->engine, ENGINE_LANE_POOL, ENGINE_READ, slice_job, &sl);
	return sl.finished;
}

bool
st_scan_versions_run(struct st_scan *s)
{
	uint64_t until_us = world_mono_us(s->node->world) + PAGE_US;

	s->versions = NEW(s->job, struct st_scan_versions);
	buf_init(&s->versions->version, s->job);
	/* All versions up to the snapshot have been applied. */
	if (st_history_newest(s->node->history, s->m->table) <= s->m->since)
		return true;
	do {
		if (run_slice(s))
			return true;
	} while (
	    !st_scan_page_ends(s) && world_mono_us(s->node->world) < until_us);
	return false;
}

/* ---- the page ---- */

void
st_scan_versions_end(
    const struct st_scan *s, const struct st_serving *on, struct cl_page *out)
{
	const struct st_scan_versions *v = s->versions;

	for (size_t i = 0; i < on->n; i++) {
		cl_stamp floor = st_apply_floor(on->groups[i]);

		if (floor > s->m->since &&
		    !mutate("versions_without_tombstones")) {
			out->reason = CL_REFUSE_TOO_OLD;
			out->exact_from = floor;
			return;
		}
	}
	if (v->too_old)
		out->reason = CL_REFUSE_TOO_OLD;
	else
		out->exact_from = v->exact_from;
}
