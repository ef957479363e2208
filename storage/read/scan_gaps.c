/* Runs of tombstones: a scan seeks past those that the node knows as gaps
 * (rows/gaps.h) or as ranges, and records long ones as gaps. */
#include "storage/read/scan_int.h"

#include "storage/engine/kv.h"

/* A scan looks for a gap after every so many tombstones in a row, */
#define LOOK_EVERY 8u
/* and records one after so many. */
#define RUN_MIN 256u
/* Recording waits for the node's writers, so a page does it rarely. */
#define RECORDS_MAX 2u
#define SLICE_KEYS  16000u
/* A snapshot that is older than this would not use the gap. */
#define RECORD_AGE CL_STAMP_OF_MS(1000)
#define RECORD_US  500000u

static bool
is_reverse(const struct st_scan *s)
{
	return s->m->flags & CL_SCAN_REVERSE;
}

/* Moves the cursor to the first key that the end of a gap does not exclude. */
static bool
seek_end(const struct st_scan *s, struct st_scan_range *r,
    const struct st_gap_key *end)
{
	struct buf to;

	if (!end->len)
		return false;
	buf_init(&to, s->row);
	cl_key_prefix(&to, s->m->table, st_scan_walk_slot(s, 0));
	buf_put(&to, end->bytes, end->len);
	if (!is_reverse(s))
		return kv_seek(r->cur, buf_view(&to), &r->key, &r->value);
	return kv_seek_before(r->cur,
	    (end->len < ST_GAP_KEY_MAX ? cl_key_after : cl_key_after_prefix)(
		s->row, buf_view(&to)),
	    &r->key, &r->value);
}

/* As leave_gap, for a range tombstone. The cursor of a snapshot's view has no
 * covered rows, since it may have to return them. */
static bool
leave_range(const struct st_scan *s, struct st_scan_range *r)
{
	struct st_range_tombstone range;
	struct buf to;

	if (!r->cur->covered || !st_range_vacant(r->cur->kv, r->key, &range))
		return false;
	buf_init(&to, s->row);
	buf_put(&to, r->key.p, CL_KEY_PREFIX);
	buf_str(&to, is_reverse(s) ? range.start : range.end);
	r->live = (is_reverse(s) ? kv_seek_before : kv_seek)(
	    r->cur, buf_view(&to), &r->key, &r->value);
	return true;
}

/* Returns whether the cursor stood in a gap, and has left it. */
static bool
leave_gap(const struct st_scan *s, struct st_scan_range *r)
{
	struct st_gap_key end;

	if (!st_gaps_find(s->node->gaps, s->gaps_version, s->as_of.stamp,
		s->m->table, str_skip(r->key, CL_KEY_PREFIX), is_reverse(s),
		&end))
		return leave_range(s, r);
	r->live = seek_end(s, r, &end);
	return true;
}

enum st_scan_passed
st_scan_pass_tombstone(struct st_scan *s, struct st_scan_range *r)
{
	struct st_scan_run *run = s->run;

	/* Unapplied rows may lie in a gap. */
	if (s->as_of.unapplied || ++s->tombstones % LOOK_EVERY)
		return ST_SCAN_STEP;
	if (s->tombstones == LOOK_EVERY)
		st_gap_key_set(&run->from, str_skip(r->key, CL_KEY_PREFIX));
	if (leave_gap(s, r))
		return ST_SCAN_MOVED;
	s->long_run = s->tombstones >= RUN_MIN && run->records < RECORDS_MAX &&
		      (!s->differs ||
			  s->as_of.stamp + RECORD_AGE >=
			      st_history_newest(s->node->history, s->m->table));
	return s->long_run ? ST_SCAN_PAUSE : ST_SCAN_STEP;
}

/* ---- recording ---- */

struct survey {
	const struct st_scan *scan;
	struct st_gap_key from, to; /* of this slice */
	bool over;
};

static bool
ends_run(const struct st_scan *s, const struct st_scan_range *r)
{
	struct str pk = str_skip(r->key, CL_KEY_PREFIX);

	if (!st_scan_is_tombstone(r->value))
		return true;
	return is_reverse(s) ? str_cmp(pk, s->m->start) < 0
			     : s->m->end.len && str_cmp(pk, s->m->end) >= 0;
}

static void
survey_job(struct kv *kv, void *arg)
{
	struct survey *v = arg;
	const struct st_scan *s = v->scan;
	struct st_scan_range r = {.cur = kv_open(kv, KV_ROWS)};
	struct buf table;

	arena_reset(s->row);
	buf_init(&table, s->row);
	cl_key_prefix(&table, s->m->table, st_scan_walk_slot(s, 0));
	r.live = seek_end(s, &r, &v->from);
	v->to.len = 0;
	v->over = true;
	for (uint32_t n = 1;
	     r.live && st_scan_same_walk(s, r.key, buf_view(&table)); n++) {
		v->over = ends_run(s, &r);
		if (v->over || n == SLICE_KEYS) {
			st_gap_key_set(&v->to, str_skip(r.key, CL_KEY_PREFIX));
			/* Long keys with one beginning: it cannot advance. */
			v->over |= !memcmp(&v->to, &v->from,
			    offsetof(struct st_gap_key, bytes) + v->to.len);
			return;
		}
		if (n % LOOK_EVERY || !leave_gap(s, &r))
			r.live = is_reverse(s)
				     ? kv_prev(r.cur, &r.key, &r.value)
				     : kv_next(r.cur, &r.key, &r.value);
	}
	v->over = true;
}

void
st_scan_record_gap(struct st_scan *s)
{
	struct st_node *n = s->node;
	struct st_gap *watch =
	    st_gaps_watch(n->gaps, s->m->table, &s->run->from, is_reverse(s));
	uint64_t until = world_mono_us(n->world) + RECORD_US;
	struct survey v = {.scan = s, .to = s->run->from};

	s->long_run = false;
	s->tombstones = 0;
	s->run->records++;
	if (!watch)
		return;
	st_groups_await_writers(n, s->arena);
	do {
		v.from = v.to;
		engine_run(
		    n->engine, ENGINE_LANE_ANY, ENGINE_READ, survey_job, &v);
	} while (!v.over && world_mono_us(n->world) < until);
	st_gaps_publish(
	    n->gaps, watch, &v.to, st_history_newest(n->history, s->m->table));
}
