#include "storage/engine/gap_walk.h"

#include "base/mutate.h"
#include "cluster/key.h"
#include "storage/engine/kv.h"

#define ID_BYTES 4u
/* A shorter run is not worth a gap. */
#define STEPS_MIN 24u
#define PAUSE_MAX 7u
/* So many lookups find only gaps that are too new before a retry pays. */
#define TOO_NEW_MAX 16u
/* A snapshot cannot use a gap with a later tombstone, and most snapshots are
 * younger than RECENT. So a recent tombstone shares a gap only with its
 * *cohort*, the tombstones of the same 130 ms. All older ones are one cohort.
 */
#define RECENT       CL_STAMP_OF_MS(260)
#define COHORT_SHIFT 23u

static uint64_t
cohort_of(const struct st_gap_walk *w, cl_stamp stamp)
{
	uint64_t cohort = stamp >> COHORT_SHIFT;

	return w->now != UINT64_MAX && w->now > RECENT &&
		       cohort >= (w->now - RECENT) >> COHORT_SHIFT
		   ? cohort
		   : 0;
}

void
st_gap_walk_end(struct st_gap_walk *w)
{
	if (w->in_run && (w->steps >= STEPS_MIN || w->gaps > 1) &&
	    !kv_failed(w->stored->kv))
		st_gaps_add(&w->stored->kv->gaps, &w->run, w->steps);
	w->in_run = false;
}

/* Adds the keys from `from` to `to`, whose tombstones are at most `stamp`. */
static void
extend(struct st_gap_walk *w, const struct st_gap_key *from,
    const struct st_gap_key *to, cl_stamp stamp)
{
	uint64_t cohort = cohort_of(w, stamp);

	if (cohort != w->cohort)
		st_gap_walk_end(w);
	if (!w->in_run) {
		*(w->reverse ? &w->run.high : &w->run.low) = *from;
		w->run.newest = 0;
		w->steps = w->gaps = 0;
		w->cohort = cohort;
		w->in_run = true;
	}
	*(w->reverse ? &w->run.low : &w->run.high) = *to;
	w->run.newest = cl_stamp_max(w->run.newest, stamp);
}

static bool
is_in_snapshot(const struct st_gap_walk *w, cl_stamp stamp)
{
	return !w->snapshot || stamp <= w->snapshot ||
	       mutate("gap_above_snapshot");
}

/* Rows that begin with a shortened bound are outside the gap. */
static enum st_gap_step
leave_gap(struct st_gap_walk *w, struct kv_cur *c, const struct st_gap_key *end,
    struct str *k, struct str *v)
{
	uint8_t to[CL_KEY_PREFIX + ST_GAP_KEY_MAX];
	size_t len = CL_KEY_PREFIX + end->len - ID_BYTES;
	bool found;

	memcpy(to, k->p, CL_KEY_PREFIX);
	memcpy(to + CL_KEY_PREFIX, end->bytes + ID_BYTES, end->len - ID_BYTES);
	if (w->reverse && end->len < ST_GAP_KEY_MAX) {
		to[len++] = 0;
	} else if (w->reverse) {
		/* The gap's other bound is higher, so one byte is not 0xff. */
		while (to[len - 1] == UINT8_MAX)
			len--;
		to[len - 1]++;
	}
	found =
	    (w->reverse ? kv_seek_before : kv_seek)(c, str_of(to, len), k, v);
	w->moves = w->stored->moves;
	w->misses = w->pause = 0;
	return found ? ST_GAP_MOVED : ST_GAP_ENDED;
}

/* A range tombstone without live rows is as good as a gap. It may hold newer
 * tombstones than its own, so a snapshot has to look at each. */
static bool
find_range(struct st_gap_walk *w, struct str key, const struct st_gap_key *at,
    struct st_gap *out)
{
	struct st_range_tombstone range;

	if (w->snapshot || !w->stored->covered ||
	    !st_range_vacant(w->stored->kv, key, &range))
		return false;
	st_gap_key_set(&out->low, key, range.start);
	st_gap_key_set(&out->high, key, range.end);
	out->newest = w->newest;
	return !str_eq(st_gap_key_view(at),
	    st_gap_key_view(w->reverse ? &out->low : &out->high));
}

enum st_gap_step
st_gap_walk_pass(
    struct st_gap_walk *w, struct kv_cur *c, struct str *k, struct str *v)
{
	const struct kv_cur *s = w->stored;
	const struct st_gap_key *end;
	enum st_gap_answer answer;
	struct cl_row_head h;
	struct st_gap_key at;
	struct st_gap gap;
	bool is_range;

	if (s->moves != w->moves)
		st_gap_walk_end(w);
	/* A view also returns tombstones for rows that are live now. */
	if (!cl_row_head(
		s->covered ? str_of(s->tombstone, CL_ROW_HEADER) : s->stored,
		&h) ||
	    !(h.flags & CL_ROW_TOMBSTONE) || !is_in_snapshot(w, h.stamp)) {
		st_gap_walk_end(w);
		return ST_GAP_STEP;
	}
	w->moves = s->moves + 1;
	st_gap_key_set(&at, *k, str_skip(*k, CL_KEY_PREFIX));
	extend(w, &at, &at, h.stamp);
	w->steps++;
	if (w->pause) {
		w->pause--;
		return ST_GAP_STEP;
	}
	answer = st_gaps_find(&s->kv->gaps, &at, w->reverse, &gap);
	is_range = answer != ST_GAP_FOUND && find_range(w, *k, &at, &gap);
	if (!is_range &&
	    (answer != ST_GAP_FOUND || !is_in_snapshot(w, gap.newest))) {
		w->pause = w->misses < PAUSE_MAX ? w->misses++ : PAUSE_MAX;
		return answer == ST_GAP_TOO_NEW && ++w->too_new > TOO_NEW_MAX
			   ? ST_GAP_RETRY
			   : ST_GAP_STEP;
	}
	end = w->reverse ? &gap.low : &gap.high;
	extend(w, &at, end, gap.newest);
	w->gaps++;
	w->steps += is_range ? STEPS_MIN : 0;
	w->skipped = cl_stamp_max(w->skipped, gap.newest);
	return leave_gap(w, c, end, k, v);
}
