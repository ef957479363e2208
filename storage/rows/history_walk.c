#include "storage/rows/history_walk.h"

#include "base/mutate.h"
#include "cluster/key.h"
#include "storage/engine/kv.h"

/* A job ends after reading this many bytes; a step counts as STEP_COST more. */
#define JOB_COST  (2u << 20)
#define STEP_COST 256u

void
st_history_walk_open(struct st_history_walk *w, struct kv *kv,
    struct st_history_range *range, struct str from)
{
	*w = (struct st_history_walk){
	    .range = range, .cursor = kv_open(kv, KV_HISTORY), .seeks = true};
	buf_init(&w->seek, range->arena);
	buf_init(&w->row_key, range->arena);
	buf_init(&w->scratch, range->arena);
	buf_init(&w->row, range->arena);
	buf_str(&w->seek, from.len ? from : STR("\0\0\0\1"));
	range->next = STR_NONE;
}

/* The next step seeks to the present key's first `len` bytes, followed by
 * `tail`. Returns false, for "the record is not wanted". */
static bool
skip_to(struct st_history_walk *w, size_t len, uint16_t tail)
{
	w->seek.len = 0;
	buf_put(&w->seek, w->key.p, len);
	buf_be16(&w->seek, tail);
	w->seeks = str_cmp(buf_view(&w->seek), w->key) > 0;
	return false;
}

/* Whether a record of an ordered table may have keys of the group. Otherwise
 * the walk seeks to the group's next shard. `tail` follows the slot field. */
static bool
reaches_shards(struct st_history_walk *w, struct str tail)
{
	size_t before_slot = w->key.len - tail.len - sizeof w->slot;
	struct str first = tail;

	if (w->kind == ST_HISTORY_PACK) {
		struct cur pack = w->items;

		first = cur_lenstr(&pack);
	}
	if ((str_cmp(first, w->run.start) < 0 ||
		str_cmp(first, w->run.end) >= 0) &&
	    !st_extent_next(&w->extent, w->range->arena, first, &w->run))
		return skip_to(w, before_slot, UINT16_MAX);
	if (str_cmp(w->run.start, tail) <= 0)
		return true;
	(void)skip_to(w, before_slot, CL_SLOT_ORDERED);
	buf_str(&w->seek, w->run.start);
	w->seeks = true;
	return false;
}

/* `key` stands after the kind of a row record or a pack. */
static bool
open_versions(struct st_history_walk *w, struct cur key)
{
	bool packed = w->kind == ST_HISTORY_PACK;
	struct cl_span span = w->extent.slots;
	size_t before_slot;

	if (w->epoch > st_history_epoch(w->range->upto))
		return skip_to(w, ST_HISTORY_HEAD - 1, UINT16_MAX);
	if (packed)
		w->stamp = cur_be64(&key);
	else
		(void)cur_u8(&key);
	before_slot = w->key.len - key.left;
	w->slot = cur_be16(&key);
	if (!cur_ok(&key))
		return false;
	if (w->slot != CL_SLOT_ORDERED && !cl_span_has(span, w->slot))
		return skip_to(w, before_slot,
		    w->slot < span.first ? span.first : UINT16_MAX);
	if (!packed)
		w->items = key;
	if (packed ? cur_u8(&w->items) != ST_HISTORY_FORMAT
		   : key.left < sizeof w->stamp)
		return false;
	return w->slot != CL_SLOT_ORDERED ||
	       reaches_shards(w, cur_bytes(&key, key.left));
}

/* Returns false if the group has no rows of the table. */
static bool
enter_table(struct st_history_walk *w, uint32_t table)
{
	const struct st_history_range *r = w->range;

	w->extent = st_extent_of(r->catalog, r->gid, table);
	w->run = (struct cl_key_range){STR_NONE, STR_NONE};
	return st_slice_has(r->catalog, r->gid, table) &&
	       !st_extent_is_empty(&w->extent);
}

static bool
skip_to_epoch(struct st_history_walk *w, uint32_t epoch)
{
	w->seek.len = 0;
	buf_be32(&w->seek, w->table);
	buf_be32(&w->seek, epoch);
	w->seeks = true;
	return false;
}

static bool
open_record(struct st_history_walk *w)
{
	const struct st_history_range *r = w->range;
	struct cur key = cur_of(w->key);
	uint32_t table = cur_be32(&key), placement;

	w->epoch = cur_be32(&key);
	w->kind = (enum st_history_kind)cur_u8(&key);
	if (!cur_ok(&key))
		return false;
	if (table != w->table && !enter_table(w, table)) {
		w->unknown = r->gid.placement != CL_PLACEMENT_CATALOG &&
			     st_slice_owner(r->catalog, table, &placement) ==
				 ST_OWNER_UNKNOWN;
		return skip_to(w, sizeof table, UINT16_MAX);
	}
	w->table = table;
	if (w->epoch && w->epoch < st_history_epoch(w->since))
		return skip_to_epoch(w, st_history_epoch(w->since));
	w->items = cur_of(w->value);
	switch (w->kind) {
	case ST_HISTORY_CHANGES:
		st_key_reader_open(&w->changes, w->value, table, &w->row_key);
		return true;
	case ST_HISTORY_PACK:
	case ST_HISTORY_ROW:
		return open_versions(w, key);
	case ST_HISTORY_HORIZON:
		w->items = cur_of(STR_NONE);
		return true;
	case ST_HISTORY_MILESTONE: /* each node derives its own */
	case ST_HISTORY_ENTRY: /* a unique index has both entries and rows */
		break;
	}
	return skip_to(w, ST_HISTORY_HEAD, UINT16_MAX);
}

void
st_history_walk_pause(struct st_history_walk *w)
{
	w->range->next = arena_str(w->range->arena, w->key);
}

bool
st_history_walk_next(struct st_history_walk *w)
{
	while (!w->unknown && !w->range->next.len &&
	       (w->seeks ? kv_seek(w->cursor, buf_view(&w->seek), &w->key,
			       &w->value)
			 : kv_next(w->cursor, &w->key, &w->value))) {
		w->seeks = false;
		if (w->cost >= JOB_COST) {
			st_history_walk_pause(w);
			break;
		}
		w->cost += STEP_COST + w->value.len;
		if (open_record(w))
			return true;
	}
	return false;
}

bool
st_history_walk_item(struct st_history_walk *w, struct cl_old_version *v)
{
	struct cur *c = &w->items;
	struct str pk;

	if (w->kind == ST_HISTORY_CHANGES) {
		bool more = st_key_reader_next(&w->changes);

		*v = (struct cl_old_version){
		    .stamp = w->changes.stamp, .key = buf_view(&w->row_key)};
		return more;
	}
	if (!c->left)
		return false;
	*v = (struct cl_old_version){.stamp = w->stamp};
	if (w->kind == ST_HISTORY_PACK) {
		pk = cur_lenstr(c);
		v->row = cur_lenstr(c);
	} else {
		pk = cur_bytes(c, c->left - sizeof v->stamp);
		v->stamp = cur_be64(c);
		v->row = w->value;
	}
	w->row_key.len = 0;
	cl_key_prefix(&w->row_key, w->table, w->slot);
	buf_str(&w->row_key, pk);
	v->key = buf_view(&w->row_key);
	return cur_ok(c);
}

/* A write may have moved the version to a record that the walk has passed, so
 * this searches the records too. */
struct str
st_history_walk_covered(
    struct st_history_walk *w, const struct cl_old_version *v)
{
	struct kv *kv = w->cursor->kv;
	struct kv_cur *c;
	struct str row;

	if (!st_range_has(kv, v->key, v->stamp) ||
	    mutate("covered_versions_not_copied"))
		return STR_NONE;
	c = kv_open(kv, KV_HISTORY);
	w->row.len = 0;
	if (st_history_find(
		c, &w->scratch, v->key, v->stamp - 1, v->stamp, &row))
		buf_str(&w->row, row);
	kv_close(c);
	w->cost += STEP_COST;
	return buf_view(&w->row);
}
