#include "storage/read/read.h"

#include "base/metrics.h"
#include "base/mutate.h"
#include "cluster/locks.h"
#include "cluster/object_ids.h"
#include "cluster/row.h"
#include "storage/engine/checksums.h"
#include "storage/engine/kv.h"
#include "storage/engine/prefetch.h"
#include "storage/read/occupant.h"
#include "storage/read/scan_follower.h"
#include "storage/read/snapshot.h"
#include "storage/rows/books.h"
#include "storage/runtime/catalog.h"
#include "storage/serving/demand.h"
#include "storage/serving/lost_rows.h"
#include "storage/serving/ownership.h"
#include "storage/txn/known.h"
#include "storage/txn/settle.h"

#define ROWS_BYTES (NET_FRAME_MAX - CL_VALUE_MAX - (64u << 10))
/* After so many stored keys in ascending order, a read tries a cursor. */
#define ASCENT_MIN 16u

struct read_job {
	struct arena *arena; /* a root */
	const struct cl_point *points;
	uint32_t n;
	struct cl_row *rows;
	uint32_t n_rows;
	struct st_as_of as_of;
	struct st_known_row *known; /* by point; or NULL */
	struct st_probe probe;
	uint32_t ascent; /* of the first keys; 0 once it has ended */
};

/* As kv_get, for the next point. A cursor passes each removed key on its way,
 * which a search does not. So the first absent or descending key ends its use.
 */
static bool
read_stored(struct kv *kv, struct read_job *j, struct str key, struct str *row)
{
	bool ascends =
	    !j->n_rows ||
	    (j->ascent && cl_key_cmp(j->points[j->n_rows - 1].key, key) < 0);
	bool found;

	if (ascends && j->ascent == ASCENT_MIN && cl_key_is_interleaved(key))
		st_probe_open(&j->probe, kv, j->n - j->n_rows);
	if (ascends && j->probe.cursor && cl_key_is_interleaved(key))
		found = st_segments_get(&kv->cached, key, row) ||
			st_probe_get(&j->probe, key, row);
	else
		found = kv_get(kv, KV_ROWS, key, row);
	j->ascent = ascends && found ? j->ascent + 1 : 0;
	return found;
}

/* Reads through a view only if a row is newer than the snapshot, or may be
 * unapplied. */
static bool
read_live(struct kv *kv, struct read_job *j, struct kv **view, struct str key,
    struct str *row)
{
	struct cl_row_head h;

	if (j->known && st_known_is_newest(kv, key, &j->known[j->n_rows])) {
		*row = j->known[j->n_rows].value;
		j->ascent = 0;
		return row->len > 0;
	}
	if (!j->as_of.unapplied &&
	    (!read_stored(kv, j, key, row) || !cl_row_head(*row, &h)))
		return false;
	if (j->as_of.unapplied ||
	    (j->as_of.stamp && h.stamp > j->as_of.stamp)) {
		if (!*view)
			*view = st_history_view(kv, j->arena, &j->as_of, 0);
		if (!kv_get(*view, KV_ROWS, key, row) || !cl_row_head(*row, &h))
			return false;
	}
	return !(h.flags & CL_ROW_TOMBSTONE);
}

/* Runs on an engine thread. */
static void
read_job(struct kv *kv, void *arg)
{
	struct read_job *j = arg;
	struct kv *view = NULL;
	size_t bytes = 0;
	uint32_t ahead = 0;

	kv->cached.serves_gets = j->n > 1;
	j->n_rows = j->ascent = 0;
	j->probe.cursor = NULL;
	j->as_of.why = CL_REFUSE_NONE;
	while (j->n_rows < j->n && !kv_failed(kv)) {
		struct str key = j->points[j->n_rows].key, row;
		bool live;

		while (kv_look_ahead(kv, &ahead, j->n_rows, j->n))
			kv_prefetch(kv, KV_ROWS, j->points[ahead].key);
		live = read_live(kv, j, &view, key, &row);
		bytes += key.len + 8 + (live ? row.len : 0);
		if (j->n_rows && bytes > ROWS_BYTES)
			break;
		j->rows[j->n_rows++] = (struct cl_row){
		    key, live ? arena_str(j->arena, row) : STR_NONE};
	}
}

static void
copy_rows(struct arena *a, const struct read_job *j, struct cl_rows *out)
{
	out->rows = NEW_N(a, struct cl_row, j->n_rows);
	out->n_rows = j->n_rows;
	for (uint32_t i = 0; i < j->n_rows; i++)
		out->rows[i] = (struct cl_row){
		    j->rows[i].key, arena_str(a, j->rows[i].value)};
}

/* Of a table that goes to another placement, or of slots or shards that have
 * left: another group may have newer rows. */
static bool
any_left(const struct st_serving *on, const struct cl_read *m)
{
	struct cl_span span = CL_SPAN_NONE;
	struct st_ownership shards = {.shards = NULL};
	uint32_t last = 0;

	for (uint32_t i = 0; i < m->n_points; i++) {
		struct cur key = cur_of(m->points[i].key);
		uint32_t table = cur_be32(&key);
		bool ordered = cl_key_is_ordered(m->points[i].key);

		if (!i || table != last || on->groups[i] != on->groups[i - 1]) {
			if (st_group_left(on->groups[i], table))
				return true;
			if (ordered)
				shards = st_ownership_of(on->groups[i], table);
			else
				span = st_group_span(on->groups[i]);
			last = table;
		}
		if (ordered && st_ownership_key(&shards, m->points[i].key) &&
		    !mutate("read_after_freeze"))
			return true;
		if (!ordered && !cl_span_has(span, cur_be16(&key)) &&
		    !mutate("read_after_split"))
			return true;
	}
	return false;
}

/* Transfers are frequent, and must not make a gateway forget the leader. */
static uint8_t
refusal_of_left(const struct st_serving *on, const struct cl_read *m)
{
	return on->consistency != CL_ONE && cl_key_is_ordered(m->points[0].key)
		   ? CL_REFUSE_CATALOG
		   : CL_REFUSE_EPOCH;
}

/* A table that the catalog had and has no more: its rows are being swept. */
static bool
any_dropped(struct st_node *n, const struct cl_read *m)
{
	uint32_t last = UINT32_MAX;

	for (uint32_t i = 0; i < m->n_points; i++) {
		uint32_t table, placement;
		uint16_t slot;
		struct str rest;

		if (m->points[i].placement == CL_PLACEMENT_CATALOG ||
		    !cl_key_split(m->points[i].key, &table, &slot, &rest) ||
		    table == last)
			continue;
		last = table;
		if (cl_id_is_assigned(n->catalog.snap, table) &&
		    !cl_catalog_rows_of(n->catalog.snap, table, &placement))
			return true;
	}
	return false;
}

static struct err *
check_losses(const struct st_serving *on, const struct st_read_ask *ask)
{
	for (uint32_t i = 0; i < ask->m->n_points; i++) {
		struct cur key = cur_of(ask->m->points[i].key);

		TRY(st_loss_check_read(on, i, cur_be32(&key), ask->catalog));
	}
	return NULL;
}

static bool
any_newer(const struct read_job *j, cl_stamp since)
{
	struct cl_row_head h;

	for (uint32_t i = 0; since && i < j->n_rows; i++)
		if (cl_row_head(j->rows[i].value, &h) && h.stamp > since)
			return true;
	return false;
}

/* The history lacks the versions of known commits. */
static void
add_occupants(const struct st_read_ask *ask, const struct read_job *j,
    cl_stamp since, struct cl_rows *out)
{
	out->occupants = st_occupants(ask, j->n_rows, since);
	out->n_occupants = j->n_rows;
	for (uint32_t i = 0; j->known && i < j->n_rows; i++)
		if (j->known[i].committed > since && j->known[i].displaces)
			out->occupants[i].occupant = CL_OCCUPANT_OTHER;
}

static struct err *
read_since(const struct st_read_ask *ask, const struct cl_lock *lock,
    struct cl_rows *out)
{
	cl_stamp since = lock ? lock->since : 0;
	struct st_node *n = ask->node;
	struct arena *a = ask->arena;
	const struct cl_read *m = ask->m;
	struct st_serving on = {.node = n,
	    .arena = a,
	    .as = ask->as,
	    .consistency = m->consistency,
	    .n = m->n_points,
	    .deadline_us = ask->deadline_us,
	    .ceiling = m->ceiling,
	    .locks_rows = lock != NULL,
	    .reads_parts = !m->n_since};
	struct st_scratch *s;
	enum engine_result result;
	struct read_job j;
	bool serves;

	memset(out, 0, sizeof *out);
	if (m->consistency > CL_ALL)
		return ERR(a, ERRCODE_PROTOCOL_VIOLATION,
		    "malformed read: unknown consistency");
	TRY(st_read_groups(a, m->points, m->n_points, &on.gids));
	/* What is committed and not yet written is waited for before the
	 * read. */
	serves = st_serving_begin(&on, ask->catalog);
	if (ask->locked && (serves || !on.n_elsewhere)) {
		out->reason = CL_REFUSE_LOCKED;
		return NULL;
	}
	if (serves)
		TRY(check_losses(&on, ask));
	if (!serves || !st_snapshot_fence(&on, m->snapshot, m->strict) ||
	    !st_settle_points(&on, m->points, m->n_points)) {
		out->reason = (uint8_t)on.why;
		out->elsewhere = on.elsewhere;
		out->n_elsewhere = on.n_elsewhere;
		return NULL;
	}
	if (m->n_points)
		st_demand_note_points(on.groups[0], m->points, m->n_points);
	s = st_scratch_new(n, "read");
	j = (struct read_job){
	    .arena = s->arena, .points = m->points, .n = m->n_points};
	j.as_of =
	    st_snapshot_begin(&on, m->snapshot, m->strict, &out->unsettled);
	if (m->snapshot == CL_SNAPSHOT_NEW)
		out->snapshot = j.as_of.stamp;
	j.known = on.known;
	if (lock && on.known)
		out->unsettled = CL_ROWS_AFTER_WAIT;
	j.rows = NEW_N(s->arena, struct cl_row, m->n_points + 1);
	n->short_work_us = world_mono_us(n->world);
	result = engine_run(n->engine,
	    on.unapplied ? ENGINE_LANE_POOL : ENGINE_LANE_ANY, ENGINE_READ,
	    read_job, &j);
	if (!on.unapplied && (m->n_since || any_newer(&j, since)))
		add_occupants(ask, &j, since, out);
	if (!st_serving_end(&on))
		out->reason = (uint8_t)on.why;
	else if (any_dropped(n, m))
		out->reason = CL_REFUSE_DROPPED;
	else if (any_left(&on, m))
		out->reason = refusal_of_left(&on, m);
	else
		out->reason = (uint8_t)st_snapshot_end(&on, &j.as_of);
	if (!out->reason)
		copy_rows(a, &j, out);
	metric_add(M_NODE_ROWS_READ, j.n_rows);
	st_scratch_free(s);
	return result == ENGINE_CORRUPT && !out->reason
		   ? st_checksum_error(a)
		   : st_read_at_follower(ask, &on, &j.as_of, out);
}

struct err *
st_read(const struct st_read_ask *ask, struct cl_rows *out)
{
	if (ask->m->n_since && ask->m->n_since != ask->m->n_points)
		return ERR(ask->arena, ERRCODE_PROTOCOL_VIOLATION,
		    "malformed read: not one time for each key");
	st_known_take(ask->node, ask->m->commits, ask->m->n_commits);
	return read_since(ask, NULL, out);
}

struct err *
st_read_locked(struct st_node *n, struct arena *a, const struct cl_lock *m,
    uint64_t catalog, uint64_t deadline_us, struct cl_rows *out)
{
	struct cl_read read = {.consistency = CL_QUORUM,
	    .points = m->points,
	    .n_points = m->n_points};
	struct st_read_ask ask = {
	    n, a, &read, catalog, deadline_us, NULL, false};

	return read_since(&ask, m, out);
}

/* ---- counters ---- */

struct counts_job {
	uint32_t first, last; /* table ids */
	const struct cl_catalog *catalog;
	uint32_t member;
	bool witness;
	struct cl_table_count *list;
	uint32_t n;
	struct kv *kv;
	uint32_t sharded; /* the last table that was counted by shards */
};

static bool
counts_group(
    const struct counts_job *j, const struct cl_placement *p, uint16_t group)
{
	return group < p->n_slots &&
	       (j->witness || cl_placement_counts(p, group, j->member));
}

/* Not one that it had before the slot moved away, and still keeps. */
static bool
is_copy(const struct counts_job *j, uint32_t table, uint16_t slot)
{
	const struct cl_placement *p;
	uint32_t id;

	if (!cl_catalog_rows_of(j->catalog, table, &id))
		return true; /* being purged */
	p = cl_catalog_placement(j->catalog, id);
	if (!p || !p->n_slots)
		return false;
	return counts_group(j, p, cl_slot_group(p, slot));
}

static void
add_count(struct counts_job *j, uint32_t table, struct st_count n)
{
	if (!j->n || j->list[j->n - 1].table != table) {
		if (j->n == CL_OBJECTS_MAX)
			return;
		j->list[j->n++] = (struct cl_table_count){.table = table};
	}
	j->list[j->n - 1].rows += (uint64_t)n.rows;
	j->list[j->n - 1].bytes += (uint64_t)n.bytes;
}

/* Adjacent shards on this node are counted as one range. */
static void
count_shards(struct counts_job *j, const struct cl_table *t)
{
	const struct cl_placement *p =
	    cl_catalog_placement(j->catalog, t->placement);
	const struct cl_shards *m = cl_shards_of(j->catalog, t->id);

	for (uint32_t i = 0; p && i < m->n; i++) {
		struct cl_key_range keys = cl_shard_keys(m, i);
		uint32_t first = i;

		while (i < m->n && counts_group(j, p, m->list[i].group))
			keys.end = cl_shard_keys(m, i++).end;
		if (i > first)
			add_count(j, t->id,
			    st_count_range(
				j->kv, kv_scratch(j->kv), t->id, keys));
	}
}

static void
count_ev(void *arg, const struct st_count_term *t)
{
	struct counts_job *j = arg;
	const struct cl_table *table;

	if (t->table == j->sharded)
		return;
	if (t->slot == CL_SLOT_ORDERED &&
	    cl_find(j->catalog, CL_SHARDS, t->table) &&
	    (table = cl_catalog_table(j->catalog, t->table))) {
		j->sharded = t->table;
		count_shards(j, table);
	} else if (is_copy(j, t->table, t->slot)) {
		add_count(j, t->table, t->n);
	}
}

static void
counts_job(struct kv *kv, void *arg)
{
	struct counts_job *j = arg;

	j->n = j->sharded = 0;
	j->kv = kv;
	(void)st_count_each(kv, j->first, j->last, count_ev, j);
	/* Only the sum of corrupt counters is negative. */
	for (struct cl_table_count *t = j->list; t != j->list + j->n; t++) {
		t->rows = t->rows > INT64_MAX ? 0 : t->rows;
		t->bytes = t->bytes > INT64_MAX ? 0 : t->bytes;
	}
}

struct err *
st_counts(struct st_node *n, struct arena *a, uint32_t table, uint32_t after,
    struct cl_counts *out)
{
	struct counts_job j = {.first = table ? table : after + 1,
	    .last = table ? table : UINT32_MAX,
	    .catalog = st_catalog_pin(n, a),
	    .member = n->id.member,
	    .witness = n->witness};

	j.list = NEW_N(a, struct cl_table_count, table ? 1 : CL_OBJECTS_MAX);
	engine_run(n->engine, ENGINE_LANE_POOL, ENGINE_READ, counts_job, &j);
	out->tables = j.list;
	out->n_tables = j.n;
	return NULL;
}

struct missing_job {
	const struct cl_table_count *table;
	uint32_t percent;
};

static void
missing_job(struct kv *kv, void *arg)
{
	struct missing_job *j = arg;

	j->percent = st_segments_missing(
	    &kv->cached, j->table->table, j->table->rows, j->table->bytes);
}

uint32_t
st_uncached_percent(struct st_node *n, const struct cl_table_count *t)
{
	struct missing_job j = {.table = t};

	engine_run(n->engine, ENGINE_LANE_ANY, ENGINE_READ, missing_job, &j);
	return j.percent;
}
