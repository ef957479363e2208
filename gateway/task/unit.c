/* The routing of units. A unit of rows names keys or slots and not groups, so
 * it keeps its meaning when groups split, merge or pass shards on. */
#include "base/map.h"
#include "base/mutate.h"
#include "cluster/chunk.h"
#include "cluster/resume.h"
#include "cluster/scan_hints.h"
#include "cluster/shard_walk.h"
#include "gateway/task/phase_int.h"

/* The most that a node puts into the page of a scan. */
#define SCAN_BYTES (768u << 10)

static const struct cl_catalog *
catalog_of(const struct gw_phase *p)
{
	return gw_catalog_now(p->worker->catalog);
}

/* ---- adding ---- */

static struct unit *
add(struct gw_phase *p, const struct unit *like)
{
	struct unit *u = arena_dup(p->arena, like, sizeof *u);

	u->link = (struct list){NULL, NULL};
	buf_init(&u->position, p->arena);
	list_push(&p->fresh, &u->link);
	p->task->info.units++;
	return u;
}

struct gw_unit *
gw_phase_add_node(struct gw_phase *p, uint32_t member)
{
	return &add(p, &(struct unit){.shown.member = member,
			   .kind = member ? UNIT_NODE : UNIT_ANY_NODE})
		    ->shown;
}

struct gw_unit *
gw_phase_add_group(struct gw_phase *p, uint32_t placement, uint16_t group)
{
	return &add(p, &(struct unit){.kind = UNIT_GROUP,
			   .group = group,
			   .rows.table.placement = placement})
		    ->shown;
}

struct gw_unit *
gw_phase_add_rows(struct gw_phase *p, const struct gw_raw_request *rows)
{
	ASSERT(rows->until > CL_SNAPSHOT_NEW && rows->since <= rows->until);
	return &add(p, &(struct unit){.shown.table = rows->table.id,
			   .kind = UNIT_ROWS,
			   .rows = *rows})
		    ->shown;
}

/* ---- saving; the bytes are part of a backup's file PROGRESS ---- */

void
gw_unit_save(const struct unit *u, struct buf *out)
{
	ASSERT(u->kind == UNIT_ROWS && !u->rows.since && !u->rows.end.len);
	buf_le32(out, u->rows.table.id);
	buf_le32(out, u->rows.table.placement);
	buf_u8(out, u->placed);
	buf_lenstr(out, u->rows.start);
	buf_lenstr(out, u->shown.position);
	buf_lenstr(out, u->keys.start);
	buf_lenstr(out, u->keys.end);
	buf_le16(out, (uint16_t)u->n_ranges);
	for (uint32_t i = 0; i < u->n_ranges; i++)
		buf_le16(out, u->ranges[i]);
}

struct gw_unit *
gw_phase_add_saved(struct gw_phase *p, struct cur *saved, cl_stamp until)
{
	struct unit u = {
	    .kind = UNIT_ROWS, .rows.until = until, .repeated = true};

	u.shown.table = u.rows.table.id = cur_le32(saved);
	u.rows.table.placement = cur_le32(saved);
	u.placed = cur_u8(saved);
	u.rows.start = cur_lenstr(saved);
	u.shown.position = cur_lenstr(saved);
	u.keys.start = cur_lenstr(saved);
	u.keys.end = cur_lenstr(saved);
	u.n_ranges = cur_le16(saved);
	u.ordered = u.placed && !u.n_ranges;
	if (u.n_ranges > CL_SLOTS_MAX || u.rows.start.len > CL_SCAN_KEY_MAX ||
	    u.shown.position.len > 2 * CL_SCAN_KEY_MAX ||
	    u.keys.start.len > CL_KEY_MAX || u.keys.end.len > CL_KEY_MAX)
		return NULL;
	u.ranges = NEW_N(p->arena, uint16_t, u.n_ranges + 1);
	for (uint32_t i = 0; i < u.n_ranges; i++) {
		struct cl_span span =
		    cl_range_span(u.ranges[i] = cur_le16(saved));

		saved->bad |= span.first > span.last;
	}
	return cur_ok(saved) ? &add(p, &u)->shown : NULL;
}

/* ---- dividing ---- */

/* Returns a new unit with the same rows left. A resume key may name a list that
 * a node has collected for the whole unit, so only its key is kept. */
static struct unit *
divide(struct gw_phase *p, struct unit *u)
{
	struct cl_resume at;
	struct unit *part;

	if (cl_resume_get(u->shown.position, 1, &at) && at.begun &&
	    !mutate("task_part_from_start"))
		u->rows.start = cl_key_after(p->arena, at.key);
	u->shown.position = STR_NONE;
	part = add(p, u);
	part->aim = (struct gw_aim){.any = false};
	return part;
}

static void
split_off_ranges(struct gw_phase *p, struct unit *u, uint32_t kept)
{
	struct unit *part = divide(p, u);

	part->ranges += kept;
	part->n_ranges -= kept;
	u->n_ranges = kept;
}

bool
gw_unit_scatter(struct gw_phase *p, struct unit *u)
{
	bool several = u->n_ranges > 1;

	while (u->n_ranges > 1)
		split_off_ranges(p, u, u->n_ranges - 1);
	return several;
}

static uint16_t
group_of_range(const struct cl_placement *place, uint16_t range)
{
	return cl_slot_group(place, cl_range_span(range).first);
}

static bool
is_split(const struct cl_placement *place, uint16_t range)
{
	return place->ranged &&
	       !cl_span_covers(
		   cl_group_span(place, group_of_range(place, range)),
		   cl_range_span(range));
}

static void
halve_ranges(
    struct gw_phase *p, struct unit *u, const struct cl_placement *place)
{
	uint32_t cap = u->n_ranges;

	for (uint32_t i = 0; i < u->n_ranges; i++)
		while (is_split(place, u->ranges[i])) {
			/* Other units share the array. */
			if (cap == u->n_ranges) {
				uint16_t *was = u->ranges;

				cap *= 2;
				u->ranges = NEW_N(p->arena, uint16_t, cap);
				memcpy(
				    u->ranges, was, u->n_ranges * sizeof *was);
			}
			u->ranges[u->n_ranges++] =
			    cl_range_half(u->ranges[i], true);
			u->ranges[i] = cl_range_half(u->ranges[i], false);
		}
}

bool
gw_unit_skips(const struct gw_phase *p, const struct unit *u, uint16_t group)
{
	return p->def->skipped &&
	       cl_group_set_has(
		   p->def->skipped(p->def->arg, u->shown.table), group);
}

static void
drop_skipped_ranges(
    const struct gw_phase *p, struct unit *u, const struct cl_placement *place)
{
	uint32_t kept = 0;

	for (uint32_t i = 0; i < u->n_ranges; i++)
		if (!gw_unit_skips(p, u, group_of_range(place, u->ranges[i])))
			u->ranges[kept++] = u->ranges[i];
	/* A unit without ranges would be saved as an ordered one. */
	u->n_ranges = kept ? kept : 1;
}

static uint32_t
leader_of_range(
    const struct gw_phase *p, const struct cl_placement *place, uint16_t range)
{
	struct gw_route to;

	return gw_route_slot(
		   catalog_of(p), place->id, group_of_range(place, range), &to)
		   ? gw_leaders_find(p->worker->leaders, &to)
		   : 0;
}

/* The slots of a ranged placement are interleaved on disk, so a node reads all
 * that it leads in one pass. */
static void
keep_ranges_of_leader(
    struct gw_phase *p, struct unit *u, const struct cl_placement *place)
{
	uint32_t kept = 1;

	for (uint32_t i = 1; place->ranged && i < u->n_ranges; i++) {
		uint16_t range = u->ranges[i];

		if (leader_of_range(p, place, range) != u->shown.member)
			continue;
		u->ranges[i] = u->ranges[kept];
		u->ranges[kept++] = range;
	}
	if (kept < u->n_ranges)
		split_off_ranges(p, u, kept);
}

/* A unit is not divided where its shard has split within one group. */
static void
keep_first_shard(struct gw_phase *p, struct unit *u, bool begun)
{
	const struct cl_shards *m =
	    cl_shards_of(catalog_of(p), u->rows.table.id);
	struct cl_shard_walk walk = {.shards = m, .left = u->keys};
	struct cl_shard_run run;

	u->group = cl_shards_group(m, u->keys.start);
	if (!cl_shard_walk_next(&walk, begun ? UINT32_MAX : 1, &run) ||
	    str_eq(run.keys.end, u->keys.end))
		return;
	run.keys.end = arena_str(p->arena, run.keys.end);
	if (!mutate("task_rest_dropped") || !begun)
		divide(p, u)->keys.start = run.keys.end;
	u->keys.end = run.keys.end;
}

/* ---- routing ---- */

static void
place_rows(struct gw_phase *p, struct unit *u, const struct cl_placement *place)
{
	u->placed = true;
	u->ordered = cl_rows_are_ordered(catalog_of(p), u->rows.table.id);
	u->keys = (struct cl_key_range){u->rows.start, u->rows.end};
	if (u->ordered)
		return;
	u->n_ranges = cl_hash_groups(place);
	u->ranges = NEW_N(p->arena, uint16_t, u->n_ranges);
	for (uint32_t i = 0; i < u->n_ranges; i++)
		u->ranges[i] =
		    cl_range_id(place, cl_group_at(place, (uint16_t)i));
}

/* A part of a unit may lie wholly before the position. */
static bool
is_passed(struct gw_phase *p, const struct unit *u)
{
	struct str end = u->rows.end;

	if (u->ordered && end.len)
		end = u->keys.end;
	else if (u->ordered && cl_is_chunk(u->rows.start))
		end = cl_shard_chunks(p->arena, u->keys).end;
	return cl_range_is_empty((struct cl_key_range){u->rows.start, end});
}

static bool
group_route(const struct gw_phase *p, const struct unit *u, struct gw_route *to)
{
	return gw_route_slot(
	    catalog_of(p), u->rows.table.placement, u->group, to);
}

static enum unit_route
route_group(struct gw_phase *p, struct unit *u)
{
	struct gw_route to;

	if (!group_route(p, u, &to))
		return UNIT_UNKNOWN;
	u->shown.member = gw_aim_at(&u->aim, p->worker->leaders, &to);
	return UNIT_ROUTED;
}

static enum unit_route
route_rows(struct gw_phase *p, struct unit *u)
{
	const struct cl_placement *place;
	uint32_t placement;

	if (cl_catalog_rows_of(catalog_of(p), u->rows.table.id, &placement))
		u->rows.table.placement = placement;
	place = cl_catalog_placement(catalog_of(p), u->rows.table.placement);
	if (!place)
		return UNIT_UNKNOWN;
	/* The default placement has no groups before its first table. */
	if (!place->n_slots || u->rows.since == u->rows.until)
		return UNIT_EMPTY;
	if (!u->placed)
		place_rows(p, u, place);
	if (u->ordered) {
		keep_first_shard(p, u, u->shown.position.len > 0);
	} else {
		halve_ranges(p, u, place);
		drop_skipped_ranges(p, u, place);
		u->group = group_of_range(place, u->ranges[0]);
	}
	if (is_passed(p, u) || gw_unit_skips(p, u, u->group))
		return UNIT_EMPTY;
	if (route_group(p, u) != UNIT_ROUTED)
		return UNIT_UNKNOWN;
	keep_ranges_of_leader(p, u, place);
	return UNIT_ROUTED;
}

static bool
takes_units(const struct gw_phase *p, const struct cl_object *o)
{
	return o && !o->u.member.witness && !o->u.member.dead &&
	       !map_get(p->shunned, MAP_KEY(&o->id));
}

bool
gw_phase_shun(struct gw_phase *p, uint32_t member)
{
	const struct cl_object *o;
	uint32_t left = 0;

	map_put(p->shunned, MAP_KEY(&member), p);
	for (size_t at = 0; (o = cl_each(catalog_of(p), CL_MEMBER, &at));)
		left += takes_units(p, o);
	return left > map_count(p->shunned);
}

/* Takes the nodes in turn. */
static uint32_t
next_node(struct gw_phase *p)
{
	for (int pass = 0; pass < 2; pass++) {
		size_t at = pass ? 0 : p->next_node + 1;
		const struct cl_object *o;

		while ((o = cl_each(catalog_of(p), CL_MEMBER, &at)))
			if (takes_units(p, o))
				return p->next_node = o->id;
	}
	return 0;
}

enum unit_route
gw_unit_route(struct gw_phase *p, struct unit *u)
{
	if (u->kind == UNIT_ROWS)
		return route_rows(p, u);
	if (u->kind == UNIT_GROUP)
		return route_group(p, u);
	if (u->kind == UNIT_ANY_NODE &&
	    !takes_units(p, cl_find(catalog_of(p), CL_MEMBER, u->shown.member)))
		u->shown.member = next_node(p);
	return cl_find(catalog_of(p), CL_MEMBER, u->shown.member)
		   ? UNIT_ROUTED
		   : UNIT_UNKNOWN;
}

struct str
gw_unit_scan(const struct gw_phase *p, struct arena *a, const struct unit *u)
{
	const struct cl_placement *place =
	    cl_catalog_placement(catalog_of(p), u->rows.table.placement);
	struct cl_shard_ref shard = {0, u->keys.start, u->keys.end};
	size_t bytes = 3 * p->worker->conf->page_bytes;
	struct cl_scan m = {.consistency = CL_QUORUM,
	    .placement = place->id,
	    .n_slots = u->ordered ? 1 : u->n_ranges,
	    .table = u->rows.table.id,
	    .start = u->rows.start,
	    .end = u->rows.end,
	    .flags = CL_SCAN_VERSIONS,
	    .bytes = (uint32_t)(bytes < SCAN_BYTES ? bytes : SCAN_BYTES),
	    .snapshot = u->rows.until,
	    .since = u->rows.since,
	    .hints = u->rows.changes ? CL_HINT_CHANGES : 0,
	    .shards = &shard,
	    .n_shards = u->ordered};
	struct buf b;

	m.slots = NEW_N(a, struct cl_slot_ref, m.n_slots);
	for (uint32_t i = 0; i < m.n_slots; i++) {
		uint16_t group =
		    u->ordered ? u->group : group_of_range(place, u->ranges[i]);

		m.slots[i] =
		    (struct cl_slot_ref){u->ordered ? group : u->ranges[i],
			place->slots[group].epoch};
	}
	buf_init(&b, a);
	cl_msg_encode(&b, CL_MSG_SCAN, &m);
	return buf_view(&b);
}

/* ---- replies ---- */

/* Returns whether the node has named only other groups of the unit, and a new
 * leader for one of them. */
static bool
learn_leaders(struct gw_phase *p, const struct unit *u,
    const struct cl_task_paged *page, uint32_t *hint)
{
	bool own = false, news = false;

	for (uint32_t i = 0; i < page->n_elsewhere; i++) {
		const struct cl_group_at *at = &page->elsewhere[i];
		struct gw_aim aim = {.asked = u->shown.member};
		struct gw_route to;

		if (at->slot == u->group) {
			own = true;
			*hint = at->leader;
		} else if (gw_route_slot(
			       catalog_of(p), at->placement, at->slot, &to)) {
			(void)gw_aim_refused(
			    &aim, p->worker->leaders, &to, at->leader);
			news |= gw_leaders_find(p->worker->leaders, &to) !=
				u->shown.member;
		}
	}
	return news && !own;
}

bool
gw_unit_missed(struct gw_phase *p, struct unit *u, bool gone)
{
	struct gw_route to;

	if (u->kind == UNIT_ANY_NODE)
		u->shown.member = 0;
	return u->kind >= UNIT_GROUP && group_route(p, u, &to) &&
	       gw_aim_missed(&u->aim, p->worker->leaders, &to, gone);
}

bool
gw_unit_heard(
    struct gw_phase *p, struct unit *u, const struct cl_task_paged *page)
{
	struct gw_leaders *leaders = p->worker->leaders;
	struct gw_route to;
	uint32_t hint = 0;

	if (u->kind == UNIT_ANY_NODE && page->reason)
		u->shown.member = 0;
	if (u->kind < UNIT_GROUP || !group_route(p, u, &to))
		return false;
	switch (page->reason) {
	case CL_REFUSE_NONE:
		gw_aim_served(&u->aim, leaders, &to);
		return true;
	case CL_REFUSE_LEADER:
	case CL_REFUSE_CLOCK:
	case CL_REFUSE_STOPPING:
	case CL_REFUSE_EPOCH:
		return learn_leaders(p, u, page, &hint) ||
		       gw_aim_refused(&u->aim, leaders, &to, hint);
	default:
		gw_aim_wait(&u->aim);
		return false;
	}
}
