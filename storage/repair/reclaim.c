#include "storage/repair/reclaim.h"

#include "base/log.h"
#include "base/mutate.h"
#include "cluster/key.h"
#include "storage/raft/catalog.h"
#include "storage/raft/link.h"
#include "storage/raft/load.h"
#include "storage/repair/resync.h"
#include "storage/rows/slice.h"

/* Slots of tables of which there are rows here. */
struct here {
	struct arena *arena; /* a root */
	struct slot_of {
		uint32_t table;
		uint16_t slot;
	} * items;
	uint32_t n, cap;
	const struct cl_catalog *catalog;
	uint32_t member;
	struct str from; /* of the next job; empty after the last one */
	struct str next;
	uint32_t n_before; /* items of earlier jobs */
};

/* Whether this node has, or is to get, every group of the key's table. */
static bool
keeps_all(const struct here *h, struct str key)
{
	const struct cl_placement *p;
	struct st_gid gid;

	if (!st_slice_group_of(h->catalog, key, &gid))
		return true;
	p = cl_catalog_placement(h->catalog, gid.placement);
	for (uint32_t i = 0; i < p->n_slots; i++)
		if (!cl_slot_has(&p->slots[i], h->member) || p->slots[i].to)
			return false;
	return true;
}

/* Returns whether the slot is new. The items of a table are adjacent. */
static bool
add_slot(struct here *h, struct slot_of x)
{
	for (uint32_t i = h->n; i-- > 0 && h->items[i].table == x.table;)
		if (h->items[i].slot == x.slot)
			return false;
	h->items =
	    arena_more(h->arena, h->items, h->n, &h->cap, sizeof *h->items);
	h->items[h->n++] = x;
	return true;
}

/* Goes by the rows, because the counters are removed first when a replica is
 * emptied. Interleaved rows have to be read one by one. */
static void
here_job(struct kv *kv, void *arg)
{
	struct here *h = arg;
	struct kv_cur *c = kv_open(kv, KV_ROWS);
	struct str k, v, rest;
	bool more = kv_seek(c, h->from, &k, &v);
	struct slot_of x;

	h->n = h->n_before;
	for (uint32_t steps = 0; more && steps < ST_SLICE_SKIPS &&
				 cl_key_split(k, &x.table, &x.slot, &rest);
	     steps++) {
		bool interleaved = cl_key_is_interleaved(k);
		bool is_new = add_slot(h, x);
		struct buf next;

		if (interleaved && !(is_new && keeps_all(h, k))) {
			more = kv_next(c, &k, &v);
			continue;
		}
		buf_init(&next, h->arena);
		cl_key_prefix(&next, x.table + interleaved,
		    interleaved ? 0 : (uint16_t)(x.slot + 1));
		more = kv_seek(c, buf_view(&next), &k, &v);
	}
	h->next =
	    more && k.len >= CL_KEY_PREFIX ? arena_str(h->arena, k) : STR_NONE;
	kv_close(c);
}

static void
find_slots(struct st_node *n, struct here *h)
{
	do {
		h->n_before = h->n;
		engine_run(n->engine, ST_LANE_META, ENGINE_READ, here_job, h);
		h->from = h->next;
	} while (h->from.len && n->state == ST_NODE_SERVING);
}

/* The group that a table's slot belongs to, if that is elsewhere; whether it is
 * there to stay. */
static const struct cl_slot_map *
elsewhere(const struct st_node *n, const struct cl_catalog *c,
    const struct slot_of *x, struct st_gid *gid)
{
	const struct cl_placement *p;
	uint32_t placement;
	uint16_t group;

	/* Who follows the catalog has a copy, be it a voter or not. */
	if (st_slice_owner(c, x->table, &placement) != ST_OWNER_KNOWN ||
	    placement == CL_PLACEMENT_CATALOG)
		return NULL;
	p = cl_catalog_placement(c, placement);
	if (!p || !p->n_slots)
		return NULL;
	group = cl_slot_group(p, x->slot);
	if (group >= p->n_slots ||
	    (st_catalog_has_copy(n, &p->slots[group]) &&
		!(p->slots[group].to && mutate("reclaimed_while_moving"))))
		return NULL;
	*gid = (struct st_gid){p->id, group, p->slots[group].epoch};
	return &p->slots[group];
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

void
st_reclaim(struct st_node *n, struct arena *a, const struct cl_reclaim *m,
    uint64_t deadline_us, struct cl_reclaimed *out)
{
	struct st_scratch *s = st_scratch_new(n, "reclaim");
	struct here h = {.arena = s->arena,
	    .catalog = st_catalog_pin(n, a),
	    .member = n->id.member};
	struct map *seen = map_new(a);

	find_slots(n, &h);
	for (uint32_t i = 0; i < h.n && n->state == ST_NODE_SERVING; i++) {
		struct arena *one = arena_new(a, "slot");
		struct cl_catalog *c = st_catalog_pin(n, one);
		const struct cl_slot_map *map;
		struct st_gid gid;
		struct buf key;

		buf_init(&key, a);
		map = elsewhere(n, c, &h.items[i], &gid);
		if (map)
			st_gid_put(&key, gid);
		/* All tables of a group go with it. */
		if (map && is_wanted(c, m, gid.placement) &&
		    !map_get(seen, buf_view(&key))) {
			map_put(seen, buf_view(&key), n);
			if (world_mono_us(n->world) < deadline_us &&
			    reclaim(n, map, gid, out))
				out->groups++;
			else
				out->kept++;
		}
		arena_free(one);
	}
	st_scratch_free(s);
	LOG(n->world, LOG_INFO, "reclaim", "done",
	    "groups=%u kept=%u rows=%llu", out->groups, out->kept,
	    (unsigned long long)out->rows);
}
