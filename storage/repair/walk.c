#include "storage/repair/walk.h"

#include <xxhash.h>

#include "cluster/shard_walk.h"
#include "storage/engine/kv.h"
#include "storage/raft/elect.h"
#include "storage/rows/counts.h"
#include "storage/rows/slice.h"
#include "storage/serving/adopted.h"

#define OPEN_US  1000000u
#define SLICE_US 50000u

bool
st_check_open(struct st_check *x, uint32_t table, const struct st_gid *only)
{
	const struct cl_placement *p = NULL;
	const uint32_t *shares = NULL;
	uint32_t placement;
	bool any = false;

	if (st_slice_owner(x->catalog, table, &placement) == ST_OWNER_KNOWN)
		p = cl_catalog_placement(x->catalog, placement);
	if (!p || !p->n_slots || (only && only->placement != placement))
		return false;
	x->table = table;
	x->placement = p;
	x->shards = cl_rows_are_ordered(x->catalog, table)
			? cl_shards_of(x->catalog, table)
			: NULL;
	if (x->shards)
		shares = cl_owners_by_group(
		    x->arena, (struct cl_owners){p, x->shards, x->shards->n});
	x->wanted = NEW_N(x->arena, bool, p->n_slots);
	x->wrong = NEW_N(x->arena, bool, p->n_slots);
	for (uint32_t i = 0; i < p->n_slots; i++) {
		x->wanted[i] = (!only || only->slot == i) &&
			       cl_slot_has(&p->slots[i], x->node->id.member) &&
			       (shares ? shares[i] > 0
				       : !st_span_is_empty(st_slice_span(
					     x->catalog, st_check_gid(x, i))));
		any |= x->wanted[i];
	}
	return any;
}

/* A table can have as many steps as groups, so this reads the few marks that
 * exist, and does not look up that of each group. */
static void
leave_out_incomplete(struct st_check *x, struct kv *kv)
{
	struct kv_cur *c = kv_open(kv, KV_META);
	struct st_gid gid = {.placement = x->placement->id};
	struct buf first;
	struct str k, v;

	buf_init(&first, x->arena);
	st_key_pass(&first, gid);
	for (bool more = kv_seek(c, buf_view(&first), &k, &v); more;
	     more = kv_next(c, &k, &v)) {
		struct cur key = cur_of(k);

		if (cur_u8(&key) != first.p[0] || !st_gid_get(&key, &gid) ||
		    gid.placement != x->placement->id)
			break;
		if (gid.slot < x->placement->n_slots &&
		    st_gid_eq(gid, st_check_gid(x, gid.slot)))
			x->wanted[gid.slot] = false;
	}
	kv_close(c);
}

void
st_check_begin(struct st_check *x, struct kv *kv)
{
	kv->inspects = !x->background;
	x->rows = x->bytes = 0;
	x->until_us = world_mono_us(x->node->world) + SLICE_US;
	memset(x->wrong, false, x->placement->n_slots);
	leave_out_incomplete(x, kv);
}

bool
st_check_spend(struct st_check *x, struct str key, struct str value)
{
	x->rows++;
	x->bytes += key.len + value.len;
	return x->bytes >= x->node->conf.resync_page ||
	       (x->rows % 16 == 0 &&
		   world_mono_us(x->node->world) >= x->until_us);
}

struct st_gid
st_check_gid(const struct st_check *x, uint32_t group)
{
	return (struct st_gid){x->placement->id, (uint16_t)group,
	    x->placement->slots[group].epoch};
}

int
st_check_group(const struct st_check *x, struct str key)
{
	uint16_t group;

	if (cl_key_is_interleaved(key) != x->placement->ranged ||
	    (x->shards &&
		str_cmp(str_skip(key, CL_KEY_PREFIX), ST_CHUNKS_END) >= 0))
		return -1;
	group = x->shards
		    ? cl_shards_group(x->shards, str_skip(key, CL_KEY_PREFIX))
		    : cl_slot_group(x->placement, cl_key_slot_of(key));
	return group < x->placement->n_slots && x->wanted[group] ? group : -1;
}

struct str
st_check_first_key(const struct st_check *x, uint32_t id)
{
	return st_key_of(x->arena, id,
	    x->placement->ranged ? CL_SLOT_INTERLEAVED : 0, STR_NONE);
}

bool
st_check_within(struct str key, uint32_t id)
{
	return key.len >= CL_KEY_PREFIX && cl_key_table(key) == id;
}

bool
st_check_skip(
    const struct st_check *x, struct kv_cur *c, struct str *k, struct str *v)
{
	struct str pk = str_skip(*k, CL_KEY_PREFIX), to;
	uint16_t slot = cl_key_slot_of(*k);

	if (!cl_key_is_interleaved(*k))
		to = st_key_of(x->arena, x->table, slot + 1, STR_NONE);
	else if (x->shards && str_cmp(pk, ST_CHUNKS_END) < 0)
		to = st_key_of(x->arena, x->table, slot,
		    st_stored_shard(x->arena, x->shards, pk).end);
	else
		return kv_next(c, k, v);
	return kv_seek(c, to, k, v);
}

uint64_t
st_check_fingerprint(const struct st_check *x, struct kv *kv)
{
	struct st_count n =
	    st_count_sum(kv, x->table, (struct cl_span){0, UINT16_MAX});
	uint64_t sum = XXH3_64bits(&n, sizeof n);

	for (uint32_t i = 0; i < x->placement->n_slots; i++) {
		const uint32_t group[] = {x->placement->id, i,
		    st_extent_version(x->catalog, st_check_gid(x, i))};

		if (x->wanted[i])
			sum += XXH3_64bits(group, sizeof group);
	}
	return sum;
}

/* The catalog can give a group rows just before its replica applies their
 * adoption. Returns whether that was so, and the replica has them now. */
static bool
awaits_adoption(struct st_group *g)
{
	uint64_t until = world_mono_us(g->node->world) + OPEN_US;
	bool waited = false;

	for (; st_group_complete(g) && st_adopted_is_behind(g); waited = true)
		if (cond_wait(&g->changed, until) != WAKE_EVENT)
			return false;
	return waited;
}

bool
st_check_is_outdated(const struct st_check *x, uint32_t group)
{
	struct st_gid gid = st_check_gid(x, group);

	return st_extent_version(x->catalog, gid) !=
	       st_extent_version(x->node->catalog.snap, gid);
}

enum st_suspicion
st_check_confirm(struct st_check *x, uint32_t group, struct st_group **out)
{
	struct st_gid gid = st_check_gid(x, group);
	struct st_node *n = x->node;
	enum cl_refusal why;
	struct st_group *g = *out =
	    st_group_open(n, gid, 0, world_mono_us(n->world) + OPEN_US, &why);

	if ((g && awaits_adoption(g)) || st_check_is_outdated(x, group))
		return ST_SUSPICION_OUTDATED;
	if (g && st_group_complete(g) && st_adopted_is_behind(g)) {
		x->postponed = true;
		return ST_SUSPICION_OUTDATED;
	}
	return g && st_group_complete(g) &&
		       st_slice_has(n->catalog.snap, gid, x->table)
		   ? ST_SUSPICION_HOLDS
		   : ST_SUSPICION_MOOT;
}
