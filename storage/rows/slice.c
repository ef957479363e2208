#include "storage/rows/slice.h"

#include "base/mutate.h"
#include "cluster/chunk.h"
#include "cluster/event_log.h"
#include "cluster/key.h"
#include "cluster/locks.h"
#include "cluster/object_ids.h"
#include "cluster/shards.h"

enum st_owner
st_slice_owner(const struct cl_catalog *c, uint32_t table, uint32_t *placement)
{
	*placement = CL_PLACEMENT_CATALOG;
	if (table == CL_TABLE_OBJECTS || table == CL_TABLE_NAMES ||
	    table == CL_TABLE_LOCK_LOG || table == CL_TABLE_EVENTS)
		return ST_OWNER_KNOWN;
	if (cl_catalog_rows_of(c, table, placement))
		return ST_OWNER_KNOWN;
	*placement = CL_PLACEMENT_CATALOG;
	return cl_id_is_assigned(c, table) ? ST_OWNER_GONE : ST_OWNER_UNKNOWN;
}

bool
st_slice_has(const struct cl_catalog *c, struct st_gid gid, uint32_t table)
{
	uint32_t placement;

	return st_slice_owner(c, table, &placement) == ST_OWNER_KNOWN &&
	       placement == gid.placement;
}

struct cl_span
st_slice_span(const struct cl_catalog *c, struct st_gid gid)
{
	const struct cl_placement *p = cl_catalog_placement(c, gid.placement);

	if (!p || !p->ranged)
		return (struct cl_span){gid.slot, gid.slot};
	return gid.slot < p->n_slots ? cl_group_span(p, gid.slot)
				     : CL_SPAN_NONE;
}

bool
st_slice_group_of(
    const struct cl_catalog *c, struct str key, struct st_gid *gid)
{
	const struct cl_placement *p;
	uint32_t table, placement;
	uint16_t slot;
	struct str rest;

	if (!cl_key_split(key, &table, &slot, &rest) ||
	    st_slice_owner(c, table, &placement) != ST_OWNER_KNOWN)
		return false;
	p = cl_catalog_placement(c, placement);
	if (!p || !p->n_slots)
		return false;
	slot = cl_key_group(c, p, key);
	if (slot >= p->n_slots)
		return false;
	*gid = (struct st_gid){placement, slot, p->slots[slot].epoch};
	return true;
}

bool
st_slice_each(
    const struct cl_catalog *c, struct st_gid gid, size_t *at, uint32_t *table)
{
	uint32_t placement;

	if (gid.placement == CL_PLACEMENT_CATALOG) {
		static const uint32_t own[] = {CL_TABLE_OBJECTS, CL_TABLE_NAMES,
		    CL_TABLE_LOCK_LOG, CL_TABLE_EVENTS};

		if (*at >= sizeof own / sizeof *own)
			return false;
		*table = own[(*at)++];
		return true;
	}
	/* *at is the last one's id: they come in its order. */
	for (*table = (uint32_t)*at; cl_catalog_rows_next(c, table, &placement);
	     *at = *table)
		if (placement == gid.placement) {
			*at = *table;
			return true;
		}
	return false;
}

void
st_slice_open(struct st_slice *s, struct kv *kv, struct arena *a,
    const struct cl_catalog *c, struct st_gid gid)
{
	*s = (struct st_slice){.cur = kv_open(kv, KV_ROWS),
	    .arena = a,
	    .catalog = c,
	    .gid = gid,
	    .span = st_slice_span(c, gid),
	    .skips_left = UINT64_MAX};
}

static struct str
row_key(struct st_slice *s, uint32_t table, struct str pk)
{
	return st_key_of(s->arena, table, st_span_prefix(s->span), pk);
}

static bool
seek_table(struct st_slice *s, uint32_t table, struct str *k, struct str *v)
{
	return kv_seek(s->cur, row_key(s, table, STR_NONE), k, v);
}

static void
enter_table(struct st_slice *s, uint32_t table)
{
	s->table = table;
	s->extent = st_extent_of(s->catalog, s->gid, table);
	s->run_end = STR_NONE;
}

static bool
owns(struct st_slice *s, uint16_t slot, struct str pk)
{
	struct cl_key_range run;

	/* A rebuild must also find an ordered row whose slot is corrupt. */
	if (slot != CL_SLOT_ORDERED && !st_extent_is_ordered(&s->extent))
		return cl_span_has(s->span, slot);
	if (str_cmp(pk, s->run_end) < 0)
		return true;
	if (!st_extent_next(&s->extent, s->arena, pk, &run) ||
	    str_cmp(run.start, pk) > 0)
		return false;
	s->run_end = run.end;
	return true;
}

/* Passes a row of another group, and all that are known to follow it. Damage
 * can give a row of a hashed table the slot of ordered keys. */
static bool
skip_rows(struct st_slice *s, struct str *k, struct str *v)
{
	bool ordered = cl_key_is_ordered(*k)
			   ? st_span_is_empty(s->extent.slots) ||
				 mutate("damaged_slot_ends_walk")
			   : st_extent_is_ordered(&s->extent);
	struct cl_key_range run;

	if (!s->skips_left--) {
		s->paused = arena_str(s->arena, *k);
		return false;
	}
	if (!ordered && !st_span_is_empty(s->span))
		return kv_next(s->cur, k, v);
	if (ordered && st_extent_next(&s->extent, s->arena,
			   str_skip(*k, CL_KEY_PREFIX), &run))
		return kv_seek(s->cur, row_key(s, s->table, run.start), k, v);
	return s->table < UINT32_MAX && seek_table(s, s->table + 1, k, v);
}

/* From where the cursor stands to the next row of the group. */
static bool
settle(struct st_slice *s, bool more, struct str *k, struct str *v)
{
	uint16_t first = st_span_prefix(s->span);
	bool ranged = first & CL_SLOT_INTERLEAVED;
	uint32_t table, placement;
	uint16_t slot;
	struct str rest;

	while (more && cl_key_split(*k, &table, &slot, &rest)) {
		bool here = ranged ? slot & CL_SLOT_INTERLEAVED : slot == first;
		enum st_owner owner;

		if (s->upto.len && cl_key_cmp(*k, s->upto) > 0)
			return false;
		if (here && table == s->table) {
			if (owns(s, slot, rest))
				return true;
			more = skip_rows(s, k, v);
			continue;
		}
		/* The catalog's own tables come before all others. */
		if (table >= CL_ID_FIRST &&
		    s->gid.placement == CL_PLACEMENT_CATALOG)
			return false;
		if (!here && slot < first) {
			more = seek_table(s, table, k, v);
			continue;
		}
		owner = st_slice_owner(s->catalog, table, &placement);
		if (here && owner == ST_OWNER_UNKNOWN) {
			s->unknown = true;
			return false;
		}
		if (here && owner == ST_OWNER_KNOWN &&
		    placement == s->gid.placement) {
			enter_table(s, table);
			continue;
		}
		if (table == UINT32_MAX)
			return false;
		more = seek_table(s, table + 1, k, v);
	}
	return false;
}

bool
st_slice_seek(
    struct st_slice *s, struct str after, struct str *k, struct str *v)
{
	struct buf b;

	if (!after.len)
		return settle(s, seek_table(s, 1, k, v), k, v);
	/* The smallest key behind it. */
	buf_init(&b, s->arena);
	buf_str(&b, after);
	buf_u8(&b, 0);
	return settle(s, kv_seek(s->cur, buf_view(&b), k, v), k, v);
}

bool
st_slice_seek_rows(struct st_slice *s, uint32_t table, struct str after,
    struct str *k, struct str *v)
{
	enter_table(s, table);
	s->upto = row_key(s, table, CL_CHUNKS_FROM);
	return after.len ? st_slice_seek(s, row_key(s, table, after), k, v)
			 : settle(s, seek_table(s, table, k, v), k, v);
}

bool
st_slice_next(struct st_slice *s, struct str *k, struct str *v)
{
	return settle(s, kv_next(s->cur, k, v), k, v);
}

void
st_slice_close(struct st_slice *s)
{
	kv_close(s->cur);
}
