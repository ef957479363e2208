/* Shares the slots or shards of a scan out to feeds, one for each node that
 * serves some of them: at its start, and again when leaders change, groups
 * split or shards move. */
#include "base/mutate.h"
#include "cluster/chunk.h"
#include "cluster/feature.h"
#include "cluster/page_history.h"
#include "cluster/scan_hints.h"
#include "cluster/shape.h"
#include "expr/table.h"
#include "gateway/kv/scan_int.h"

/* The first page of a scan that will probably stop early. */
#define FEW_PAGE_BYTES 2048u

static void
scan_add(struct sql_scan *sc, struct feed *st)
{
	if (sc->n == sc->cap) {
		size_t cap = sc->cap ? 2 * sc->cap : 8;

		sc->feeds = arena_grow(sc->arena, sc->feeds,
		    sc->cap * sizeof *sc->feeds, cap * sizeof *sc->feeds);
		sc->heap = arena_grow(sc->arena, sc->heap,
		    sc->cap * sizeof *sc->heap, cap * sizeof *sc->heap);
		sc->cap = cap;
	}
	sc->feeds[sc->n++] = st;
}

/* The keys that some slots have left, and the feeds that may take such slots.
 */
struct share {
	size_t first; /* that feed, and those after it */
	struct str start, end, after;
};

/* Without a snapshot an index keeps the full page, because rows may move in it
 * between two pages. SKIP LOCKED does not promise to find every row. */
static bool
may_start_small(const struct sql_scan *sc)
{
	const struct sql_scan_req *what = sc->what;

	return !what->index || what->skips_locked ||
	       (what->ordered && what->in_snapshot && sc->src->stmt->snapshot);
}

static struct feed *
feed_new(struct sql_scan *sc, uint32_t leader, const struct share *keys)
{
	const struct sql_scan_req *what = sc->what;
	struct feed *st = NEW(sc->arena, struct feed);
	uint32_t first_page =
	    FEW_PAGE_BYTES + what->hints / CL_HINT_PAGE_UNIT * 1024;

	st->scan = sc;
	st->leader = leader;
	st->program = sc->program.len && !sc->local_filter;
	buf_init(&st->resume, sc->arena);
	buf_init(&st->last, sc->arena);
	st->msg.table = what->table->id;
	st->msg.consistency =
	    (uint8_t)gw_read_consistency(sc->src->stmt, &sc->what->read);
	st->msg.start = keys->start;
	st->msg.end = keys->end;
	st->msg.after = keys->after;
	st->msg.flags = gw_scan_flags(sc);
	st->msg.filter = sc->local_filter ? STR_NONE : sc->filter;
	st->msg.limit = sc->local_filter ? 0 : what->limit;
	if (st->msg.limit > sc->emitted)
		st->msg.limit -= sc->emitted;
	st->msg.bytes = (uint32_t)sc->src->stmt->worker->conf->page_bytes;
	/* Older nodes refuse a request that has these fields. */
	if (gw_has_level(sc->src->stmt, CL_FEATURE_SCAN_OPTIONS)) {
		st->msg.hints = what->hints % CL_HINT_PAGE_UNIT;
		st->msg.skip = sc->local_filter ? 0 : what->skip;
	}
	if (what->few && may_start_small(sc) && !st->msg.limit &&
	    st->msg.bytes > first_page)
		st->msg.bytes = first_page;
	if (what->few && what->eager && st->msg.bytes > FEW_PAGE_BYTES)
		st->msg.bytes = FEW_PAGE_BYTES;
	st->msg.columns =
	    NEW_N(sc->arena, struct cl_column_ref, what->n_columns + 1);
	st->msg.n_columns = what->n_columns;
	for (uint32_t i = 0; i < what->n_columns; i++)
		st->msg.columns[i].id = what->columns[i];
	scan_add(sc, st);
	return st;
}

uint32_t
gw_scan_placement(const struct sql_scan *sc)
{
	return gw_route_placement(
	    gw_catalog_now(sc->src->stmt->worker->catalog), sc->what->table);
}

static const struct cl_placement *
scan_groups(const struct sql_scan *sc)
{
	return cl_catalog_placement(
	    gw_catalog_now(sc->src->stmt->worker->catalog),
	    gw_scan_placement(sc));
}

bool
gw_scan_route(const struct sql_scan *sc, uint16_t range, struct gw_route *to)
{
	const struct cl_placement *p = scan_groups(sc);

	return p && p->n_slots && p->ranged == sc->ranged &&
	       gw_route_slot(gw_catalog_now(sc->src->stmt->worker->catalog),
		   p->id,
		   sc->sharded ? range
			       : cl_slot_group(p, cl_range_span(range).first),
		   to);
}

/* Whether the range belongs to several groups by now. */
static bool
is_divided(const struct sql_scan *sc, uint16_t range)
{
	const struct cl_placement *p =
	    sc->ranged && !sc->sharded ? scan_groups(sc) : NULL;
	struct cl_span span = cl_range_span(range);

	return p && p->ranged && p->n_slots &&
	       !cl_span_covers(
		   cl_group_span(p, cl_slot_group(p, span.first)), span);
}

/* The node to ask for a range now; 0, with *to empty, when the catalog does not
 * know. */
static uint32_t
scan_whom(
    struct sql_scan *sc, uint16_t range, struct whom *whom, struct gw_route *to)
{
	*to = (struct gw_route){.epoch = 0};
	if (!gw_scan_route(sc, range, to))
		return 0;
	return gw_aim_at(&whom->aim, sc->src->stmt->worker->leaders, to);
}

/* During a move only the group's log says which replicas vote. */
static bool
have_same_replicas(const struct sql_scan *sc, uint16_t range, uint16_t other)
{
	const struct cl_placement *p = scan_groups(sc);
	struct gw_route x, y;
	uint32_t common = 0;

	if (!gw_scan_route(sc, range, &x) || !gw_scan_route(sc, other, &y) ||
	    x.slot == y.slot)
		return true;
	for (uint32_t i = 0; i < x.n; i++)
		for (uint32_t k = 0; k < y.n; k++)
			common += x.members[i] == y.members[k];
	return common == x.n && common == y.n && !p->slots[x.slot].to &&
	       !p->slots[y.slot].to;
}

bool
gw_feed_needs_division(struct feed *st, const struct cl_page *in)
{
	struct sql_scan *sc = st->scan;

	if (!cl_page_lacks_history(in) || mutate("history_scan_undivided") ||
	    !gw_has_level(sc->src->stmt, CL_FEATURE_FOLLOWER_HISTORY))
		return false;
	for (uint32_t i = 1; i < st->msg.n_slots; i++)
		if (!have_same_replicas(
			sc, st->msg.slots[0].slot, st->msg.slots[i].slot)) {
			sc->by_replicas = true;
			return true;
		}
	return false;
}

/* A feed that may take more slots that `leader` serves. */
static struct feed *
feed_open(const struct sql_scan *sc, size_t first, uint32_t leader, bool paused,
    uint16_t range)
{
	for (size_t i = first; i < sc->n; i++) {
		struct feed *st = sc->feeds[i];

		if (st->leader == leader && st->failed == paused &&
		    st->msg.n_shards < CL_RANGES_MAX &&
		    st->shard_bytes < CL_SHARD_REFS_BYTES &&
		    (!sc->by_replicas ||
			have_same_replicas(sc, st->msg.slots[0].slot, range)))
			return st;
	}
	return NULL;
}

/* Returns n_slots if the feed does not name the group. */
static uint32_t
group_position(const struct feed *st, uint16_t group)
{
	uint32_t i = 0;

	while (i < st->msg.n_slots && st->msg.slots[i].slot != group)
		i++;
	return i;
}

/* Gives a range or a group to a feed to the node that serves it now. Returns
 * NULL if a raw scan skips it. */
static struct feed *
share_whole(struct sql_scan *sc, const struct share *keys, uint16_t range,
    struct whom whom)
{
	struct gw_route to;
	/* Unknown: a feed of its own that asks again. */
	uint32_t leader = scan_whom(sc, range, &whom, &to), n;
	struct feed *st =
	    feed_open(sc, keys->first, leader, whom.paused, range);

	if (sc->raw && to.n && gw_raw_skips(sc->raw, to.slot))
		return NULL;
	if (!st) {
		st = feed_new(sc, leader, keys);
		if (whom.paused) {
			st->failed = true;
			st->retry_us = gw_stmt_retry_at(
			    sc->src->stmt, gw_aim_pace(&whom.aim));
		}
	}
	if (sc->sharded && group_position(st, range) < st->msg.n_slots)
		return st;
	whom.paused = false;
	st->missed |= whom.aim.tried || whom.aim.rounds;
	st->others |= to.n > 1;
	n = st->msg.n_slots++;
	st->msg.slots = arena_more(
	    sc->arena, st->msg.slots, n, &st->cap_slots, sizeof *st->msg.slots);
	st->whom =
	    arena_more(sc->arena, st->whom, n, &st->cap_whom, sizeof *st->whom);
	st->msg.slots[n] = (struct cl_slot_ref){range, to.epoch};
	st->whom[n] = whom;
	return st;
}

/* The same for each part of a range that was split. A range can be halved
 * twelve times at most. */
static void
share_range(struct sql_scan *sc, const struct share *keys, uint16_t range,
    struct whom whom)
{
	struct whom anew = {
	    .aim = {.any = whom.aim.any, .spread = whom.aim.spread}};

	if (!is_divided(sc, range)) {
		share_whole(sc, keys, range, whom);
		return;
	}
	share_range(sc, keys, cl_range_half(range, false), anew);
	share_range(sc, keys, cl_range_half(range, true), anew);
}

static const struct cl_shards *
scan_shards(const struct sql_scan *sc)
{
	return cl_shards_of(gw_catalog_now(sc->src->stmt->worker->catalog),
	    sc->what->table->id);
}

/* Gives the wanted shards among `rows` to feeds. Callers pass rising keys. A
 * group of the feed `old`, which may be NULL, keeps its state of retries. */
static void
share_shards(struct sql_scan *sc, const struct share *keys,
    struct cl_key_range rows, struct whom anew, const struct feed *old)
{
	struct cl_shard_walk w = {
	    scan_shards(sc), rows, sc->waves.wanted, sc->waves.n_wanted, false};
	struct arena *a = sc->arena;
	struct cl_shard_run run;

	while (cl_shard_walk_next(&w, UINT32_MAX, &run)) {
		uint32_t at = old ? group_position(old, run.group) : 0;
		struct feed *st = share_whole(sc, keys, run.group,
		    old && at < old->msg.n_slots ? old->whom[at] : anew);
		struct cl_scan *m;

		if (!st)
			continue;
		m = &st->msg;
		m->shards = arena_more(a, m->shards, m->n_shards,
		    &st->cap_shards, sizeof *m->shards);
		m->shards[m->n_shards++] = (struct cl_shard_ref){
		    (uint16_t)group_position(st, run.group),
		    arena_str(a, run.keys.start), arena_str(a, run.keys.end)};
		st->shard_bytes += run.keys.start.len + run.keys.end.len;
	}
}

bool
gw_feed_has(const struct feed *st, uint16_t slot, struct str pk)
{
	const struct cl_scan *m = &st->msg;

	if (cl_is_chunk(pk))
		pk = str_skip(pk, CL_CHUNKS_FROM.len);
	for (uint32_t i = 0; i < m->n_shards; i++)
		if (!m->shards[i].end.len || str_cmp(pk, m->shards[i].end) < 0)
			return slot == CL_SLOT_ORDERED &&
			       str_cmp(m->shards[i].start, pk) <= 0;
	for (uint32_t i = 0; !m->n_shards && i < m->n_slots; i++)
		if (cl_span_has(cl_range_span(m->slots[i].slot), slot))
			return true;
	return false;
}

bool
gw_feed_moved(const struct feed *st)
{
	struct gw_route to;

	for (uint32_t i = 0; i < st->msg.n_shards; i++) {
		const struct cl_shard_ref *r = &st->msg.shards[i];

		if (!cl_shards_cover(scan_shards(st->scan),
			st->msg.slots[r->owner].slot, cl_shard_ref_keys(r)))
			return true;
	}
	for (uint32_t i = 0; i < st->msg.n_slots; i++) {
		uint16_t range = st->msg.slots[i].slot;
		uint32_t leader = scan_whom(st->scan, range, &st->whom[i], &to);

		if (leader && (leader != st->leader ||
				  to.epoch != st->msg.slots[i].epoch ||
				  is_divided(st->scan, range)))
			return true;
	}
	return false;
}

/* The keys that are left of the slots in which the feed stands. */
static struct share
keys_left(const struct feed *st)
{
	struct sql_scan *sc = st->scan;
	struct share keys = {sc->n, st->msg.start, st->msg.end, st->msg.after};
	struct str last = buf_view(&st->last);

	if (!st->advanced || !last.len ||
	    (sc->ranged && mutate("range_scanned_from_start")))
		return keys;
	if (sc->what->index && !sc->what->ordered)
		keys.after = arena_str(sc->arena, last);
	else if (sc->what->reverse)
		keys.end = arena_str(sc->arena, last);
	else
		keys.start = cl_key_after(sc->arena, last);
	return keys;
}

/* The feed keeps its count, which is that of the keys up to its position. */
static void
reroute_shards(const struct feed *st, const struct share *keys)
{
	const struct gw_aim *aim = &st->whom[0].aim;
	struct whom anew = {.aim = {.any = aim->any, .spread = aim->spread}};
	struct cl_key_range left = gw_scan_row_bounds(
	    st->scan, (struct cl_key_range){keys->start, keys->end});

	for (uint32_t i = 0; i < st->msg.n_shards; i++)
		share_shards(st->scan, keys,
		    cl_range_intersection(
			left, cl_shard_ref_keys(&st->msg.shards[i])),
		    anew, st);
}

void
gw_feed_reroute(struct feed *st)
{
	struct sql_scan *sc = st->scan;
	struct share keys = keys_left(st);
	uint32_t i = 0;

	st->done = true;
	if (sc->sharded) {
		reroute_shards(st, &keys);
		return;
	}
	st->count = 0;
	/* In no order, the slots of a plain placement come one by one: those
	 * after the present one have all their keys left. */
	if (st->advanced && !sc->what->ordered && !sc->ranged) {
		while (i < st->msg.n_slots && st->msg.slots[i].slot != st->slot)
			i++;
		ASSERT(i < st->msg.n_slots);
		share_range(sc, &keys, st->slot, st->whom[i++]);
		keys =
		    (struct share){sc->n, st->msg.start, st->msg.end, STR_NONE};
	}
	for (; i < st->msg.n_slots; i++)
		share_range(sc, &keys, st->msg.slots[i].slot, st->whom[i]);
}

/* With consistency ONE any member answers: scans are spread over them. */
static struct whom
first_whom(const struct gw_stmt *stmt, const struct sql_read *what)
{
	struct whom whom = {
	    .aim.any = gw_read_consistency(stmt, what) == CL_ONE};

	if (whom.aim.any)
		whom.aim.spread =
		    (uint32_t)world_random_below(stmt->worker->world, 1u << 16);
	return whom;
}

void
gw_scan_share_keys(struct sql_scan *sc, struct cl_key_range rows)
{
	struct share keys = {sc->n, sc->what->start, sc->what->end, STR_NONE};

	share_shards(
	    sc, &keys, rows, first_whom(sc->src->stmt, &sc->what->read), NULL);
}

void
gw_scan_share_all(struct sql_scan *sc, const struct cl_catalog *c,
    const struct cl_placement *p, uint32_t stride)
{
	const struct sql_scan_req *what = sc->what;
	struct share keys = {0, what->start, what->end, STR_NONE};
	struct whom whom = first_whom(sc->src->stmt, &sc->what->read);
	/* The placement as it would be with a group for each slot. */
	struct cl_placement fine = {.ranged = p->ranged,
	    .n_slots = p->ranged ? cl_catalog_cluster(c)->slots : p->n_slots};
	bool *wanted;

	if (!what->n_places) {
		for (uint32_t i = 0; i < cl_hash_groups(p); i += stride)
			share_whole(sc, &keys,
			    cl_range_id(p, cl_group_at(p, (uint16_t)i)), whom);
		return;
	}
	wanted = NEW_N(sc->arena, bool, fine.n_slots);
	for (uint32_t i = 0; i < what->n_places; i++) {
		uint16_t slot =
		    ex_table_slot(what->table, fine.n_slots, what->places[i]);

		wanted[cl_group_of(
		    cl_key_slot(p, slot, fine.n_slots), fine.n_slots)] = true;
	}
	for (uint32_t i = 0; i < fine.n_slots; i++)
		if (wanted[i])
			share_whole(
			    sc, &keys, cl_range_id(&fine, (uint16_t)i), whom);
}
