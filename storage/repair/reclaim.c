#include "storage/repair/reclaim.h"

#include "base/log.h"
#include "base/mutate.h"
#include "cluster/key.h"
#include "storage/raft/link.h"
#include "storage/raft/load.h"
#include "storage/repair/resync.h"
#include "storage/rows/counts.h"
#include "storage/rows/slice.h"
#include "storage/runtime/catalog.h"

/* A table of which this node has rows that belong to a group elsewhere. That
 * group may never have had a replica here. */
struct leftover {
	uint32_t table;
	uint32_t group;
};

struct search {
	struct arena *arena; /* a root */
	const struct cl_catalog *catalog;
	uint32_t member;
	/* Reads interleaved rows one by one, and so finds uncounted ones too.
	 */
	bool thorough;
	struct leftover *items;
	uint32_t n, cap;
	struct str from; /* of the next job; empty after the last one */
	struct str next;
	uint32_t n_before; /* items of earlier jobs */
};

static bool
is_elsewhere(const struct cl_placement *p, uint32_t group, uint32_t member)
{
	/* A node that follows the catalog has its rows, voter or not. */
	return p && p->id != CL_PLACEMENT_CATALOG && group < p->n_slots &&
	       (!cl_slot_has(&p->slots[group], member) ||
		   (p->slots[group].to && mutate("reclaimed_while_moving")));
}

/* NULL for a dropped table, whose rows are purged. */
static const struct cl_placement *
placement_of(const struct cl_catalog *c, uint32_t table)
{
	uint32_t id;

	return cl_catalog_rows_of(c, table, &id) ? cl_catalog_placement(c, id)
						 : NULL;
}

static bool
has_all_groups(const struct cl_placement *p, uint32_t member)
{
	for (uint32_t i = 0; p && i < p->n_slots; i++)
		if (is_elsewhere(p, i, member))
			return false;
	return true;
}

/* The items of a table are adjacent. */
static void
add_group(struct search *s, uint32_t table, uint32_t group)
{
	if (!is_elsewhere(placement_of(s->catalog, table), group, s->member))
		return;
	for (uint32_t i = s->n; i-- > 0 && s->items[i].table == table;)
		if (s->items[i].group == group)
			return;
	s->items =
	    arena_more(s->arena, s->items, s->n, &s->cap, sizeof *s->items);
	s->items[s->n++] = (struct leftover){table, group};
}

static void
add_term_ev(void *arg, const struct st_count_term *t)
{
	struct search *s = arg;

	add_group(s, t->table,
	    cl_slot_group(placement_of(s->catalog, t->table), t->slot));
}

/* Notes the group of a stored key. Leaves the next key that may tell more in
 * `next`, or nothing if that is the following row. */
static void
visit(struct kv *kv, struct search *s, struct str key, struct buf *next)
{
	struct cur prefix = cur_of(key);
	uint32_t table = cur_be32(&prefix);
	uint16_t slot = cur_be16(&prefix);
	const struct cl_placement *p = placement_of(s->catalog, table);

	next->len = 0;
	if (has_all_groups(p, s->member)) {
		cl_key_prefix(next, table + 1, 0);
		return;
	}
	add_group(s, table, cl_key_group(s->catalog, p, key));
	if (slot == CL_SLOT_ORDERED) {
		cl_key_prefix(next, table, slot);
		buf_str(next,
		    st_stored_shard(s->arena, cl_shards_of(s->catalog, table),
			str_skip(key, CL_KEY_PREFIX))
			.end);
	} else if (!cl_key_is_interleaved(key)) {
		cl_key_prefix(next, table, (uint16_t)(slot + 1));
	} else if (!s->thorough) {
		(void)st_count_each(kv, table, table, add_term_ev, s);
		cl_key_prefix(next, table + 1, 0);
	}
}

static void
search_job(struct kv *kv, void *arg)
{
	struct search *s = arg;
	struct kv_cur *c = kv_open(kv, KV_ROWS);
	struct str k, v;
	bool more = kv_seek(c, s->from, &k, &v);
	struct buf next;

	s->n = s->n_before;
	buf_init(&next, s->arena);
	for (uint32_t steps = 0; more && steps < ST_SLICE_SKIPS; steps++) {
		if (k.len >= CL_KEY_PREFIX)
			visit(kv, s, k, &next);
		more = cl_key_cmp(buf_view(&next), k) > 0
			   ? kv_seek(c, buf_view(&next), &k, &v)
			   : kv_next(c, &k, &v);
	}
	s->next = more ? arena_str(s->arena, k) : STR_NONE;
	kv_close(c);
}

/* A catalog from before a restart may lack groups that have come here since. */
static struct search
find_leftovers(struct st_node *n, struct arena *root, bool thorough)
{
	struct search s = {.arena = root,
	    .catalog = st_catalog_pin(n, root),
	    .member = n->id.member,
	    .thorough = thorough};

	while (
	    !n->witness && n->catalog.followed && n->state == ST_NODE_SERVING) {
		s.n_before = s.n;
		engine_run(
		    n->engine, ENGINE_LANE_POOL, ENGINE_READ, search_job, &s);
		s.from = s.next;
		if (!s.from.len)
			break;
	}
	return s;
}

static struct st_group *
group_of(struct st_node *n, struct st_gid gid)
{
	struct st_group *g = st_group_make(n, gid);

	if (g->state == ST_GROUP_CLOSED)
		st_group_load(g);
	return st_group_loaded(g) && st_gid_eq(g->gid, gid) ? g : NULL;
}

/* The first of its members that is there. */
static uint32_t
whom_to_ask(struct st_node *n, const struct cl_slot_map *s)
{
	for (unsigned i = 0; i < s->n; i++)
		if (st_link_alive(n, s->members[i]))
			return s->members[i];
	return 0;
}

static bool
reclaim(struct st_node *n, const struct cl_slot_map *s, struct st_gid gid,
    struct cl_reclaimed *out)
{
	struct st_emptied gone = {.rows = 0};
	struct st_group *g = group_of(n, gid);
	uint32_t ask = whom_to_ask(n, s);
	bool ok = g && (!s->to || mutate("reclaimed_while_moving")) && ask &&
		  st_resync_empty(g, ask, &gone);

	out->rows += gone.rows;
	out->bytes += gone.bytes;
	return ok;
}

static bool
is_wanted(const struct cl_catalog *c, const struct cl_reclaim *m, uint32_t of)
{
	const struct cl_table *t =
	    m->table ? cl_catalog_table(c, m->table) : NULL;

	return !m->table || (t && t->placement == of);
}

static void
reclaim_found(struct st_node *n, const struct search *s,
    const struct cl_reclaim *m, uint64_t deadline_us, struct cl_reclaimed *out)
{
	struct map *seen = map_new(s->arena);

	for (uint32_t i = 0; i < s->n && n->state == ST_NODE_SERVING; i++) {
		struct arena *one = arena_new(s->arena, "group");
		const struct cl_catalog *c = st_catalog_pin(n, one);
		const struct cl_placement *p =
		    placement_of(c, s->items[i].table);
		uint16_t group = (uint16_t)s->items[i].group;
		uint64_t id = p ? (uint64_t)p->id << 16 | group : 0;

		/* All tables of a group go with it. */
		if (is_elsewhere(p, group, n->id.member) &&
		    is_wanted(c, m, p->id) && !map_get(seen, MAP_KEY(&id))) {
			struct st_gid gid = {
			    p->id, group, p->slots[group].epoch};

			map_put(seen, MAP_KEY(&id), n);
			if (world_mono_us(n->world) < deadline_us &&
			    reclaim(n, &p->slots[group], gid, out))
				out->groups++;
			else
				out->kept++;
		}
		arena_free(one);
	}
	if (s->thorough || out->groups)
		LOG(n->world, LOG_INFO, "reclaim", "done",
		    "groups=%u kept=%u rows=%llu", out->groups, out->kept,
		    (unsigned long long)out->rows);
}

#define TURN_US 10000u

void
st_reclaim(struct st_node *n, const struct cl_reclaim *m, uint64_t deadline_us,
    struct cl_reclaimed *out)
{
	struct st_scratch *scratch = st_scratch_new(n, "reclaim");
	struct search s;

	/* A replica that the background pass is clearing would count as kept.
	 */
	while (n->reclaiming && n->state == ST_NODE_SERVING &&
	       world_mono_us(n->world) < deadline_us &&
	       fiber_sleep(n->world, world_mono_us(n->world) + TURN_US) !=
		   WAKE_CANCEL)
		continue;
	s = find_leftovers(n, scratch->arena, true);
	reclaim_found(n, &s, m, deadline_us, out);
	st_scratch_free(scratch);
}

/* ---- in the background ---- */

/* Reclaims what the previous pass has found too, since a replica that
 * returns soon needs no copy. Returns the set that this pass has found. */
static struct map *
reclaim_lasting(
    struct st_node *n, struct arena *root, const struct map *previous)
{
	struct search s = find_leftovers(n, root, false);
	struct cl_reclaimed out = {.groups = 0};
	struct map *found = map_new(root);
	uint32_t lasting = 0;

	for (uint32_t i = 0; i < s.n; i++) {
		map_put(found, MAP_KEY(&s.items[i]), n);
		if (map_get(previous, MAP_KEY(&s.items[i])))
			s.items[lasting++] = s.items[i];
	}
	s.n = lasting;
	reclaim_found(
	    n, &s, &(struct cl_reclaim){.table = 0}, WORLD_FOREVER, &out);
	return found;
}

static void
reclaim_fiber(void *arg)
{
	struct st_node *n = TAKE(struct st_node, arg, ST_NODE_MAGIC);
	struct st_scratch *scratch = st_scratch_new(n, "reclaim");
	struct map *found = map_new(scratch->arena);
	uint64_t searched = 0; /* by this version of the catalog */

	while (n->state <= ST_NODE_SERVING) {
		struct st_scratch *previous = scratch;
		uint64_t after_us = n->conf.reclaim_after_us;

		if (!st_rest_while(n,
			after_us ? world_mono_us(n->world) + after_us
				 : WORLD_FOREVER,
			&n->conf.reclaim_after_us, after_us) ||
		    !after_us || !n->catalog.followed ||
		    (!map_count(found) &&
			searched == cl_catalog_version(n->catalog.snap)))
			continue;
		searched = cl_catalog_version(n->catalog.snap);
		scratch = st_scratch_new(n, "reclaim");
		n->reclaiming = true;
		found = reclaim_lasting(n, scratch->arena, found);
		n->reclaiming = false;
		st_scratch_free(previous);
	}
	st_scratch_free(scratch);
	st_background_end(n);
}

void
st_reclaim_start(struct st_node *n)
{
	if (n->conf.reclaim_after_us || n->settings)
		st_background(n, "reclaim", reclaim_fiber, n);
}
