#include "storage/rows/history_chain.h"

#include "base/mutate.h"
#include "base/probe.h"
#include "cluster/catalog.h"
#include "cluster/feature.h"
#include "cluster/key.h"
#include "storage/engine/kv.h"
#include "storage/rows/history_delta.h"
#include "storage/rows/history_int.h"
#include "storage/state/ids.h"

#define ID_BYTES 4u
#define EPOCH    ((cl_stamp)1 << ST_EPOCH_SHIFT)
/* A boundary gets a milestone if it is so many times wider than the distance of
 * the stamps. That is the inverse of the share of writes that leave one. For a
 * wide row each costs a whole copy. */
#define SPACING      16u
#define WIDE_SPACING 64u
#define DISTANCE_MAX ((cl_stamp)1 << 50)
/* A reader searches after its first steps, and again at this interval. */
#define FIRST_STEPS  3u
#define SEARCH_STEPS 8u

static const uint8_t tombstone[CL_ROW_HEADER] = {
    CL_ROW_FORMAT, CL_ROW_TOMBSTONE};

static struct str
milestone_key(struct buf *b, struct str key, cl_stamp boundary)
{
	st_history_head(b, cl_key_table(key), st_history_epoch(boundary),
	    ST_HISTORY_MILESTONE);
	buf_be32(b, (uint32_t)(boundary % EPOCH));
	buf_str(b, str_skip(key, ID_BYTES));
	return buf_view(b);
}

/* Returns the widest boundary in (after, upto], which must not be empty. */
static cl_stamp
widest_boundary(cl_stamp after, cl_stamp upto, cl_stamp *width)
{
	*width = (cl_stamp)1 << (63 - __builtin_clzll(after ^ upto));
	return upto / *width * *width;
}

/* ---- writing ---- */

bool
st_chain_allowed(const struct cl_catalog *c, uint32_t placement)
{
	return cl_has_level(c, CL_FEATURE_HISTORY_CHAINS) &&
	       placement != CL_PLACEMENT_CATALOG;
}

/* A reader passes all whole versions of a period in one step, so narrow rows
 * need no milestones within an epoch. */
bool
st_chain_mark(const struct st_history *h, struct kv *kv, struct buf *scratch,
    const struct cl_row *old, cl_stamp stamp)
{
	bool wide = old->value.len >= ST_WIDE_ROW;
	struct cl_row_head head;
	cl_stamp boundary, width;
	size_t len;

	if (!cl_row_head(old->value, &head) || head.stamp >= stamp ||
	    stamp - head.stamp > DISTANCE_MAX || mutate("no_milestones"))
		return false;
	boundary = widest_boundary(head.stamp, stamp, &width);
	if (width < (stamp - head.stamp) * (wide ? WIDE_SPACING : SPACING) ||
	    (!wide && width < EPOCH) || !st_history_epoch(boundary) ||
	    boundary <= st_history_horizon(h, kv, cl_key_table(old->key)))
		return false;
	len = milestone_key(scratch, old->key, boundary).len;
	buf_be64(scratch, stamp);
	kv_put(kv, KV_HISTORY, str_of(scratch->p, len),
	    str_skip(buf_view(scratch), len));
	return true;
}

void
st_chain_detach(struct kv *kv, const struct cl_row *row)
{
	struct cl_row_head h;
	struct st_chain c;
	struct str old;
	bool is_delta;

	if (row->value.len < ST_WIDE_ROW / 2 || !cl_row_head(row->value, &h) ||
	    mutate("delta_outlives_base"))
		return;
	st_chain_open(&c, kv, kv_scratch(kv));
	is_delta = st_history_find(c.cursor, &c.scratch, row->key, h.stamp - 1,
		       h.stamp, &old) &&
		   st_delta_apply(&c.spare, old, row->value);
	kv_close(c.cursor);
	if (is_delta)
		st_history_put_row(
		    kv, &c.scratch, row->key, buf_view(&c.spare), h.stamp);
}

/* ---- reading ---- */

void
st_chain_open(struct st_chain *c, struct kv *kv, struct arena *a)
{
	c->cursor = kv_open(kv, KV_HISTORY);
	buf_init(&c->scratch, a);
	buf_init(&c->spare, a);
}

/* Returns the lowest stamp below `below` that a milestone above `after` names,
 * as far as a binary search finds; or 0. */
static cl_stamp
search(struct st_chain *c, struct str key, cl_stamp after, cl_stamp below,
    cl_stamp width_min)
{
	cl_stamp upto = below - 1, found = 0;

	while (after < upto) {
		cl_stamp width, boundary = widest_boundary(after, upto, &width);
		cl_stamp stamp = 0;
		struct str value;

		if (width < width_min)
			break;
		if (kv_get(c->cursor->kv, KV_HISTORY,
			milestone_key(&c->scratch, key, boundary), &value)) {
			struct cur v = cur_of(value);

			stamp = cur_be64(&v);
		}
		if (stamp >= boundary && stamp < below) {
			below = found = stamp;
			upto = boundary - 1;
		} else {
			after = boundary;
		}
	}
	return found;
}

static bool
find_exactly(
    struct st_chain *c, struct str key, cl_stamp stamp, struct str *version)
{
	return st_history_find(
	    c->cursor, &c->scratch, key, stamp - 1, stamp, version);
}

/* Makes a stored version the row's value, in `room`. A delta must be that of
 * the present value. */
static void
go_to(struct st_chain *c, struct cl_row *row, struct str version,
    struct buf *room)
{
	struct buf made = c->spare;

	made.len = 0;
	if (!st_is_delta(version)) {
		buf_str(&made, version);
	} else if (!st_delta_apply(&made, version, row->value)) {
		made.len = 0;
		st_history_corrupt(c->cursor->kv, row->key);
		kv_need_row(c->cursor->kv, STR_NONE);
	}
	c->spare = *room;
	*room = made;
	row->value = buf_view(room);
}

struct descent {
	cl_stamp target, horizon;
	uint32_t steps;
	cl_stamp from; /* the stamp at which these steps began */
	bool has_deltas;
};

/* Finds a whole version far below the one with that stamp. The pace of the last
 * steps tells which boundaries are too narrow for milestones. */
static bool
leap(struct st_chain *c, struct descent *d, struct str key, cl_stamp stamp,
    struct str *version)
{
	cl_stamp to;

	if (d->steps % SEARCH_STEPS != FIRST_STEPS)
		return false;
	to = search(c, key, cl_stamp_max(d->target, d->horizon), stamp,
	    (d->from - stamp) /
		(d->steps == FIRST_STEPS ? FIRST_STEPS : SEARCH_STEPS - 1) *
		(SPACING / 2));
	return to && find_exactly(c, key, to, version) &&
	       !st_is_delta(*version);
}

/* Finds the version before the row's oldest change in the period of `stamp`.
 * Among deltas it has to be the one right before `stamp`. */
static bool
step(struct st_chain *c, struct descent *d, struct str key, cl_stamp stamp,
    struct str *version)
{
	if (!d->has_deltas) {
		if (!st_history_find(
			c->cursor, &c->scratch, key, d->target, stamp, version))
			return false;
		if (!st_is_delta(*version) || mutate("deltas_skipped"))
			return true;
		d->has_deltas = true;
	}
	return find_exactly(c, key, stamp, version);
}

bool
st_chain_version_at(struct st_chain *c, struct cl_row *row, cl_stamp stamp,
    cl_stamp horizon, struct buf *room)
{
	struct descent d = {.target = stamp, .horizon = horizon};
	cl_stamp above = UINT64_MAX;
	struct cl_row_head h;

	for (; cl_row_head(row->value, &h) && h.stamp > stamp; d.steps++) {
		struct str version;

		if (h.stamp <= horizon || h.stamp >= above)
			return false;
		above = h.stamp;
		if (!d.steps || d.steps % SEARCH_STEPS == FIRST_STEPS + 1)
			d.from = h.stamp;
		if (leap(c, &d, row->key, h.stamp, &version)) {
			CODE_PROBE("milestone_followed", true);
		} else if (!step(c, &d, row->key, h.stamp, &version)) {
			row->value = str_of(tombstone, sizeof tombstone);
			break;
		}
		go_to(c, row, version, room);
	}
	return true;
}

/* ---- single steps ---- */

bool
st_history_previous(
    struct kv *kv, struct arena *a, struct str key, struct str *version)
{
	struct cl_row row = {key, *version};
	struct cl_row_head h;
	struct st_chain c;
	struct buf room;
	bool found;

	st_chain_open(&c, kv, a);
	buf_init(&room, a);
	found = cl_row_head(row.value, &h) &&
		find_exactly(&c, key, h.stamp, version);
	if (found)
		go_to(&c, &row, *version, &room);
	*version = found ? row.value : STR_NONE;
	kv_close(c.cursor);
	return found;
}

bool
st_history_head_before(struct kv *kv, struct arena *a, struct str key,
    cl_stamp stamp, struct cl_row_head *h)
{
	struct str version;
	struct st_chain c;
	bool found;

	st_chain_open(&c, kv, a);
	found = find_exactly(&c, key, stamp, &version);
	if (found && !st_version_head(version, h))
		*h = (struct cl_row_head){.stamp = UINT64_MAX};
	kv_close(c.cursor);
	return found;
}

/* Only a descent from the stored row reaches the version that a delta needs. */
static struct str
resolve(struct st_chain *c, struct str key, cl_stamp stamp, struct arena *a)
{
	struct kv_cur *rows = kv_open(c->cursor->kv, KV_ROWS);
	struct cl_row row = {.key = key};
	struct cl_row_head h;
	struct buf room;
	struct str k, version = STR_NONE;

	buf_init(&room, a);
	if (kv_seek(rows, key, &k, &row.value) && cl_key_cmp(k, key) == 0 &&
	    st_chain_version_at(c, &row, stamp, 0, &room) &&
	    cl_row_head(row.value, &h) && h.stamp == stamp &&
	    find_exactly(c, key, stamp, &version)) {
		go_to(c, &row, version, &room);
		version = row.value;
	} else {
		version = STR_NONE;
	}
	kv_close(rows);
	return version;
}

bool
st_history_before(struct kv *kv, struct arena *a, struct str key,
    cl_stamp stamp, struct str *row)
{
	struct st_chain c;
	bool found;

	st_chain_open(&c, kv, a);
	found = find_exactly(&c, key, stamp, row);
	if (!found)
		*row = STR_NONE;
	else if (st_is_delta(*row))
		*row = resolve(&c, key, stamp, a);
	else
		*row = arena_str(a, *row);
	kv_close(c.cursor);
	return found;
}
