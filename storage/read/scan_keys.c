/* The rows of one slot that an index has in a scan's ranges, in the order of
 * their primary keys.  Between two slices a row may get another place in the
 * index, before or behind where the scan stands, but it keeps its primary key:
 * so it is met once (S29).
 *
 * One engine transaction walks all of the ranges and lists the lowest keys that
 * are left. Where that costs too much, the slot's rows are read instead, and
 * asked for their places. */
#include "base/order.h"
#include "cluster/key.h"
#include "cluster/scan_hints.h"
#include "storage/read/scan_int.h"

#define STEP_BYTES 128u /* of a key that is kept: one step more */
/* So many rows are read, one after the other, for what a row by its key costs.
 */
#define ROWS_A_STEP 8u
/* So many lists have all of the longest walk. In a plain placement a list does
 * not outlive its page. */
#define LISTS_PLAIN  32u
#define LISTS_RANGED 2u

struct lowest {
	struct buf
	    value; /* the columns of the last entry, if it was of no use */
	uint64_t steps, steps_max;
};

/* Entries of one value are in the order of primary keys: on to the first of
 * them that is not done, or to the next value. */
static void
skip_value(struct st_scan *s, struct st_scan_range *r, const struct lowest *l,
    bool all)
{
	struct buf to;

	arena_reset(s->row);
	buf_init(&to, s->row);
	buf_put(&to, r->lo.p, CL_KEY_PREFIX);
	buf_str(&to, buf_view(&l->value));
	if (!all)
		buf_str(&to, s->list->done);
	st_scan_range_seek(s, r,
	    (all ? cl_key_after_prefix : cl_key_after)(s->row, buf_view(&to)));
}

/* False: there are too many entries, or one is malformed. A seek costs many
 * steps, so it is for a value that has a second entry of no use. */
static bool
gather(struct st_scan *s, struct st_scan_range *r, struct lowest *l)
{
	while (r->live) {
		struct str value, pk;
		size_t columns;
		int use;

		if (l->steps > l->steps_max)
			return false;
		if (st_scan_pass_filler(s, r->key, r->value)) {
			l->steps++;
			st_scan_range_next(s, r);
			continue;
		}
		if (!st_scan_columns(s, r->key, r->value, &columns))
			return false;
		value = str_of(r->key.p + CL_KEY_PREFIX, columns);
		pk = str_skip(r->key, CL_KEY_PREFIX + columns);
		use = st_scan_list_offer_entry(
		    s, &(struct cl_row){r->key, r->value}, pk);
		l->steps +=
		    1 +
		    (use ? 0
			 : (pk.len +
			       (s->list->stamp
				       ? r->key.len +
					     st_index_value_projection(r->value)
						 .len
				       : 0)) /
				STEP_BYTES);
		if (use && value.len && str_eq(value, buf_view(&l->value))) {
			l->steps += ROWS_A_STEP;
			skip_value(s, r, l, use > 0);
			continue;
		}
		buf_set(&l->value, use ? value : STR_NONE);
		st_scan_range_next(s, r);
	}
	return true;
}

static bool
list_lowest(struct kv *kv, struct st_scan_slice *sl)
{
	struct st_scan *s = sl->scan;
	struct st_scan_range r = {.slot = s->at.slot};
	struct lowest l = {.steps_max = u64_min(
			       st_scan_slot_rows(sl, kv, r.slot) /
				   (s->ranged ? CL_LISTED_SHARE : ROWS_A_STEP),
			       CL_LISTED_MAX)};
	bool found;

	buf_init(&l.value, sl->arena);
	st_scan_list_begin(s,
	    (uint32_t)(sl->rows_max +
		       l.steps_max / (s->ranged ? LISTS_RANGED : LISTS_PLAIN)));
	st_scan_range_open(kv, sl, &r, NULL, false);
	found = gather(s, &r, &l);
	kv_close(r.cur);
	sl->until_us = world_mono_us(s->node->world) + ST_SCAN_SLICE_US;
	return found;
}

static bool
take_all(struct kv *kv, struct st_scan_slice *sl, const struct ex_index *keys)
{
	struct st_scan *s = sl->scan;
	struct kv_cur *c = kv_open(kv, KV_ROWS);
	uint64_t looked = 0;
	struct str k, v;
	struct buf from;
	bool more;

	buf_init(&from, sl->arena);
	cl_key_prefix(&from, s->m->table, st_scan_walk_slot(s, s->at.slot));
	if (s->at.begun) {
		buf_str(&from, s->at.key);
		buf_u8(&from, 0);
	}
	more = kv_seek(c, buf_view(&from), &k, &v);
	while ((more = more && st_scan_seek_owned(s, c, &k, &v) &&
		       st_scan_same_walk(s, k, buf_view(&from)))) {
		st_scan_take_if(s, kv, keys, k, v);
		if (st_scan_slice_ends(sl, ++looked)) {
			st_scan_stand_at(s, s->at.slot, k);
			break;
		}
		more = kv_next(c, &k, &v);
	}
	kv_close(c);
	return !more;
}

bool
st_scan_by_keys(struct kv *kv, struct st_scan_slice *sl)
{
	struct st_scan *s = sl->scan;
	uint64_t looked = 0;
	struct ex_index *keys;
	struct err *e = ex_index_open(sl->arena, s->table, s->index, &keys);

	if (e) {
		s->err = err_copy(s->job, e);
		return false;
	}
	if (!s->at.by_rows && (st_scan_list_goes_on(s) || list_lowest(kv, sl)))
		return st_scan_list_take(kv, sl, keys, &looked);
	s->at.by_rows = true;
	return !s->err && take_all(kv, sl, keys);
}
