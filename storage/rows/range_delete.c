#include "storage/rows/range_delete.h"

#include "base/mutate.h"
#include "cluster/chunk.h"
#include "cluster/row.h"
#include "storage/engine/kv.h"
#include "storage/rows/extent.h"
#include "storage/rows/history_int.h"

/* So many adjacent rows get tombstones of their own before a range begins. That
 * bounds the number of short ranges, which cost more than they save. */
#define ADJACENT_MIN 16u
/* The records and rows that one job looks at. */
#define PRUNE_STEPS 4000u

/* ---- deleting ---- */

void
st_range_delete_init(struct st_range_delete *d, struct arena *a,
    struct st_probe *probe, struct cl_span span)
{
	*d = (struct st_range_delete){.probe = probe, .span = span};
	buf_init(&d->limit, a);
}

/* No other group's rows lie between those of a shard. */
static struct cl_span
span_for(const struct st_range_delete *d, struct str key)
{
	return cl_key_is_ordered(key)
		   ? (struct cl_span){CL_SLOT_INTERLEAVED, UINT16_MAX}
		   : d->span;
}

static void
store_range(struct st_range_delete *d)
{
	struct kv *kv = d->probe->kv;
	struct cur id = cur_of(d->first);

	if (!d->first.len)
		return;
	if (!mutate("range_hidden_from_cache"))
		st_segments_write(&kv->cached, d->first, d->last);
	st_range_put(kv,
	    &(struct st_range_tombstone){cur_be32(&id), span_for(d, d->first),
		str_skip(d->first, CL_KEY_PREFIX),
		cl_key_after(d->limit.arena, str_skip(d->last, CL_KEY_PREFIX)),
		d->stamp, false});
	d->first = STR_NONE;
}

void
st_range_delete_end(struct st_range_delete *d)
{
	store_range(d);
	d->adjacent = 0;
}

/* The indexes of a large value read its row and its chunks while they change.
 */
static bool
may_be_covered(struct str key, struct str row, cl_stamp stamp)
{
	struct cl_row_head h;

	return cl_row_head(row, &h) && !(h.flags & CL_ROW_TOMBSTONE) &&
	       h.stamp < stamp && !cl_row_is_large(row) &&
	       !cl_key_is_chunk(key);
}

/* A range ends with its shard. This job does not see a row that another lane is
 * storing in the next one. */
static bool
has_room(
    struct st_range_delete *d, const struct cl_shards *shards, struct str key)
{
	if (!d->first.len)
		return st_range_room(
		    d->probe->kv, span_for(d, key), key, &d->limit);
	if (shards->n > 1 && !st_same_stored_shard(shards, d->first, key) &&
	    !mutate("range_across_shards"))
		return false;
	return !d->limit.len || mutate("ranges_overlap") ||
	       str_cmp(str_skip(key, CL_KEY_PREFIX), buf_view(&d->limit)) < 0;
}

struct str
st_range_delete_add(struct st_range_delete *d, const struct cl_shards *shards,
    struct str key, cl_stamp stamp)
{
	struct str row;

	if (stamp != d->stamp || !cl_key_is_interleaved(key) ||
	    !st_probe_next(d->probe, span_for(d, key), key, &row)) {
		st_range_delete_end(d);
		d->stamp = stamp;
		return STR_NONE;
	}
	if (++d->adjacent < ADJACENT_MIN)
		return STR_NONE;
	if (!may_be_covered(key, row, stamp) || !has_room(d, shards, key)) {
		st_range_delete_end(d);
		return STR_NONE;
	}
	if (!d->first.len)
		d->first = key;
	d->last = key;
	st_probe_outdate(d->probe);
	return row;
}

/* ---- pruning ---- */

struct pruning {
	const struct st_history *history;
	struct kv *kv;
	struct buf scratch;
	uint32_t steps;
};

/* A change list finds the old versions of a range only through its record
 * (history_walk.h). A dropped table ends up with neither lists nor a horizon.
 */
static bool
is_in_history(struct pruning *p, const struct st_range_tombstone *r)
{
	struct kv_cur *c;
	bool has_lists;

	if (r->stamp <= st_history_horizon(p->history, p->kv, r->table))
		return false;
	c = kv_open(p->kv, KV_HISTORY);
	has_lists = st_history_next_epoch(c, &p->scratch, r->table,
			st_history_epoch(r->stamp)) != UINT32_MAX;
	kv_close(c);
	return has_lists;
}

/* Returns the first primary key from which the range may still cover rows, or
 * its end. */
static struct str
first_needed(struct pruning *p, const struct st_range_tombstone *r)
{
	struct kv_cur *c = kv_open(p->kv, KV_ROWS);
	struct str at = r->end, k, v;

	p->scratch.len = 0;
	cl_key_prefix(&p->scratch, r->table, r->span.first);
	buf_str(&p->scratch, r->start);
	for (bool more = kv_seek(c, buf_view(&p->scratch), &k, &v);
	     more && cl_key_is_under(k, buf_view(&p->scratch)) &&
	     str_cmp(str_skip(k, CL_KEY_PREFIX), r->end) < 0;
	     more = kv_next(c, &k, &v))
		if (++p->steps > PRUNE_STEPS ||
		    (c->covered && cl_span_has(r->span, cl_key_slot_of(k)) &&
			!mutate("range_pruned_early"))) {
			at = arena_str(
			    p->scratch.arena, str_skip(k, CL_KEY_PREFIX));
			break;
		}
	kv_close(c);
	return at;
}

/* Shortens or removes the range, and returns whether it did. */
static bool
prune_range(struct pruning *p, struct st_range_tombstone *r)
{
	struct str start = is_in_history(p, r) ? r->start : first_needed(p, r);

	if (str_eq(start, r->start))
		return false;
	r->start = start;
	(str_eq(start, r->end) ? st_range_del : st_range_put)(p->kv, r);
	return true;
}

bool
st_range_delete_prune(const struct st_history *h, struct kv *kv,
    struct arena *a, struct str *from)
{
	static const char letter = ST_RANGE_RECORD;
	struct pruning p = {.history = h, .kv = kv};
	struct kv_cur *c = kv_open(kv, KV_META);
	struct str k, v, first = from->len ? *from : str_of(&letter, 1);
	bool wrote = false;

	buf_init(&p.scratch, a);
	*from = STR_NONE;
	for (bool more = kv_seek(c, first, &k, &v); more && k.p[0] == letter;
	     more = kv_next(c, &k, &v)) {
		struct st_range_tombstone r;

		k = arena_str(a, k);
		if (st_range_decode(k, arena_str(a, v), &r))
			wrote |= prune_range(&p, &r);
		if (++p.steps > PRUNE_STEPS) {
			*from = k;
			break;
		}
	}
	kv_close(c);
	return wrote;
}
