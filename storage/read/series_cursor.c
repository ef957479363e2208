#include "storage/read/series_cursor.h"

#include <stdlib.h>

#include "base/mutate.h"
#include "base/order.h"
#include "cluster/system_column.h"
#include "storage/engine/kv.h"

/* Deleted loose rows that one call passes before it shows one of them. */
#define TOMBSTONES_MAX 4096u

/* A chunk of the present window. */
struct entry {
	struct str key;
	struct ex_chunk_head head;
	uint32_t rank;       /* by key */
	int64_t near, far;   /* its ends, in the cursor's direction */
	struct arena *arena; /* of `chunk`; NULL: it is not decoded */
	struct ex_chunk chunk;
	uint32_t at; /* its next sample, while it is active */
};

/* The next loose row of the present window. */
struct loose {
	bool there, live;
	int64_t time;
	cl_stamp stamp;
	struct buf value;
};

struct cursor {
	struct kv_cur base;
	struct st_series_view *view;
	struct kv_cur *raw;
	struct arena *arena, *window_arena, *scratch;
	bool reverse;
	struct buf series; /* with the table's prefix */
	struct ex_times window;
	bool listed;           /* `entries` is that of the series and window */
	struct entry *entries; /* in order of `near` */
	uint32_t n_entries, next_entry;
	struct entry **active; /* those that the merge has reached */
	uint32_t n_active;
	struct loose loose;
	int64_t from, stop; /* the times that are left to merge */
	/* What the cursor shows. */
	int64_t time;
	bool skipped;         /* a tombstone for the times up to `time` */
	struct entry *winner; /* or the loose row, if NULL */
	struct buf key, value;
	struct buf probe, target;
};

static struct cursor *
cursor_of(struct kv_cur *cur)
{
	return CONTAINER(cur, struct cursor, base);
}

/* Whether the cursor reaches x before y. */
static inline bool
before(const struct cursor *c, int64_t x, int64_t y)
{
	return c->reverse ? x > y : x < y;
}

static bool
corrupt(struct cursor *c)
{
	c->view->corrupt |= !kv_failed(c->base.kv);
	return false;
}

static bool
has_failed(const struct cursor *c)
{
	return c->view->corrupt || kv_failed(c->base.kv);
}

static struct str
key_of(struct cursor *c, struct buf *b, int64_t time)
{
	b->len = 0;
	buf_str(b, buf_view(&c->series));
	ex_series_put_time(b, c->view->table, time);
	return buf_view(b);
}

/* The key of a time and one more byte: 0 precedes the time's chunks, and 0xff
 * follows them. */
static struct str
key_past(struct cursor *c, int64_t time, uint8_t byte)
{
	key_of(c, &c->probe, time);
	buf_u8(&c->probe, byte);
	return buf_view(&c->probe);
}

/* Whether a stored key is of the present series and window. */
static bool
in_window(struct cursor *c, struct str key, struct ex_series_key *k)
{
	k->series = buf_view(&c->series);
	if (!str_has_prefix(key, k->series))
		return false;
	if (!ex_series_split_time(key, k))
		return corrupt(c);
	return k->time >= c->window.first && k->time <= c->window.last;
}

/* Returns the index of the first of a chunk's times that is above `time`. */
static uint32_t
first_above(const struct ex_chunk *chunk, int64_t time)
{
	uint32_t at;

	BISECT(at, chunk->head.count, chunk->times[at] <= time);
	return at;
}

/* ---- loose rows ---- */

static bool
raw_step(struct cursor *c, struct str *k, struct str *v)
{
	return c->reverse ? kv_prev(c->raw, k, v) : kv_next(c->raw, k, v);
}

/* Goes on from the stored row (k, v) to the next loose row. */
static void
loose_settle(struct cursor *c, bool more, struct str k, struct str v)
{
	struct loose *l = &c->loose;
	struct ex_series_key key;
	struct cl_row_head head;
	unsigned passed = 0;

	l->there = false;
	while (more && in_window(c, k, &key)) {
		if (key.is_chunk) {
			more = c->reverse
				   ? kv_seek_before(c->raw,
					 key_past(c, key.time, 0), &k, &v)
				   : kv_seek(c->raw,
					 key_past(c, key.time, 0xff), &k, &v);
			continue;
		}
		if (!cl_row_head(v, &head)) {
			corrupt(c);
			return;
		}
		head.stamp = cl_row_first_stamp(v, head.stamp);
		l->live = !(head.flags & CL_ROW_TOMBSTONE) &&
			  head.stamp <= c->view->upto;
		if (l->live || ++passed == TOMBSTONES_MAX) {
			l->there = true;
			l->time = key.time;
			l->stamp = head.stamp;
			buf_set(&l->value, v);
			return;
		}
		more = raw_step(c, &k, &v);
	}
}

static void
loose_seek(struct cursor *c)
{
	struct str k = STR_NONE, v = STR_NONE;
	bool more =
	    c->reverse ? kv_seek_before(c->raw, key_past(c, c->from, 0), &k, &v)
		       : kv_seek(c->raw, key_of(c, &c->probe, c->from), &k, &v);

	loose_settle(c, more, k, v);
}

static void
loose_next(struct cursor *c)
{
	struct str k = STR_NONE, v = STR_NONE;
	bool more = raw_step(c, &k, &v);

	loose_settle(c, more, k, v);
}

/* ---- chunks ---- */

static int
by_near_end(const void *left, const void *right)
{
	const struct entry *x = left, *y = right;

	if (x->near != y->near)
		return x->near < y->near ? -1 : 1;
	return (x->rank > y->rank) - (x->rank < y->rank);
}

static int
by_near_end_reversed(const void *left, const void *right)
{
	return by_near_end(right, left);
}

/* Reads the heads of the window's chunks. */
static void
list_chunks(struct cursor *c)
{
	struct ex_series_key key;
	struct ex_chunk_head head;
	struct cl_row_head row;
	struct str k, v;
	uint32_t cap = 0;

	arena_reset(c->window_arena);
	c->entries = NULL;
	c->n_entries = 0;
	for (bool more =
		 kv_seek(c->raw, key_past(c, c->window.first, 0), &k, &v);
	     more && in_window(c, k, &key) && key.is_chunk;
	     more = kv_next(c->raw, &k, &v)) {
		if (cl_row_head(v, &row) && row.flags & CL_ROW_TOMBSTONE)
			continue;
		if (!ex_chunk_head(v, &head) || head.first < c->window.first ||
		    head.last > c->window.last) {
			corrupt(c);
			break;
		}
		if (head.stamp > c->view->upto)
			continue;
		c->entries = arena_more(c->window_arena, c->entries,
		    c->n_entries, &cap, sizeof *c->entries);
		c->entries[c->n_entries] =
		    (struct entry){.key = arena_str(c->window_arena, k),
			.head = head,
			.rank = c->n_entries,
			.near = c->reverse ? head.last : head.first,
			.far = c->reverse ? head.first : head.last};
		c->n_entries++;
	}
	if (c->n_entries > 1)
		qsort(c->entries, c->n_entries, sizeof *c->entries,
		    c->reverse ? by_near_end_reversed : by_near_end);
	c->active = NEW_N(c->window_arena, struct entry *, c->n_entries + 1);
	c->listed = true;
}

static void
release(struct entry *e)
{
	arena_free(e->arena);
	e->arena = NULL;
}

/* Makes a chunk take part in the merge, unless it lies before c->from. */
static bool
activate(struct cursor *c, struct entry *e)
{
	struct str row;

	if (before(c, e->far, c->from)) {
		release(e);
		return true;
	}
	if (!e->arena) {
		e->arena = arena_new(c->window_arena, "chunk");
		if (!kv_get(c->base.kv, KV_ROWS, e->key, &row) ||
		    !ex_chunk_decode(e->arena, arena_str(e->arena, row),
			c->view->wanted, &e->chunk)) {
			release(e);
			return corrupt(c);
		}
	}
	e->at = first_above(&e->chunk, c->from);
	if (c->reverse || (e->at && e->chunk.times[e->at - 1] == c->from))
		e->at--;
	c->active[c->n_active++] = e;
	return true;
}

/* ---- the merge ---- */

static inline int64_t
next_time(const struct entry *e)
{
	return e->chunk.times[e->at];
}

static bool
replaces(const struct entry *x, const struct entry *y)
{
	if (x->head.stamp != y->head.stamp)
		return x->head.stamp > y->head.stamp;
	return (x->rank > y->rank) != mutate("series_first_chunk_wins");
}

/* Finds the next time and the write that counts for it. Returns false at the
 * end of the window. */
static bool
choose(struct cursor *c)
{
	const struct loose *l = &c->loose;
	struct entry *best = NULL;
	int64_t time = c->stop;

	if (l->there && before(c, l->time, time))
		time = l->time;
	for (uint32_t i = 0;; i++) {
		while (i == c->n_active && c->next_entry < c->n_entries &&
		       !before(c, time, c->entries[c->next_entry].near))
			if (!activate(c, &c->entries[c->next_entry++]))
				return false;
		if (i == c->n_active)
			break;
		if (before(c, next_time(c->active[i]), time) ||
		    (next_time(c->active[i]) == time &&
			(!best || replaces(c->active[i], best)))) {
			best = c->active[i];
			time = next_time(best);
		}
	}
	c->time = time;
	c->winner = best;
	if (!l->there || l->time != time)
		return best != NULL;
	if (best && l->live && l->stamp > best->head.stamp)
		c->winner = NULL;
	return true;
}

/* Moves all inputs past the time that the cursor shows. */
static void
advance(struct cursor *c)
{
	uint32_t kept = 0;

	for (uint32_t i = 0; i < c->n_active; i++) {
		struct entry *e = c->active[i];

		if (e->far == c->time) {
			release(e);
			continue;
		}
		if (next_time(e) == c->time)
			e->at = c->reverse ? e->at - 1 : e->at + 1;
		c->active[kept++] = e;
	}
	c->n_active = kept;
	if (c->loose.there && c->loose.time == c->time)
		loose_next(c);
}

static bool
show(struct cursor *c, struct str *k, struct str *v)
{
	*k = key_of(c, &c->key, c->time);
	c->value.len = 0;
	if (!c->skipped && c->winner)
		ex_chunk_row(&c->value, &c->winner->chunk, c->winner->at);
	else if (!c->skipped && c->loose.live)
		buf_str(&c->value, buf_view(&c->loose.value));
	else
		cl_row_begin(&c->value, CL_ROW_TOMBSTONE);
	*v = buf_view(&c->value);
	return !has_failed(c);
}

static void
skip_to(struct cursor *c, int64_t time)
{
	c->skipped = true;
	c->time = time;
}

/* Begins the merge of the present window at `from`. */
static void
enter(struct cursor *c, int64_t from)
{
	const struct st_series_view *view = c->view;
	int64_t near = c->reverse ? view->times.last : view->times.first;
	int64_t far = c->reverse ? view->times.first : view->times.last;
	int64_t end = c->reverse ? c->window.first : c->window.last;

	if (before(c, far, from) || before(c, far, near) ||
	    (view->wants_slot && !view->wants_slot(view->arg,
				     cl_key_slot_of(buf_view(&c->series))))) {
		skip_to(c, c->reverse ? INT64_MIN : INT64_MAX);
		return;
	}
	if (before(c, end, near)) {
		skip_to(c, c->reverse ? near + 1 : near - 1);
		return;
	}
	c->from = before(c, from, near) ? near : from;
	c->stop = before(c, far, end) ? far : end;
	if (!c->listed)
		list_chunks(c);
	c->n_active = c->next_entry = 0;
	c->skipped = false;
	loose_seek(c);
	if (!choose(c))
		skip_to(c, end);
}

/* ---- seeking ---- */

/* Makes the series and window of a stored key the present ones. Returns false
 * if the key is not of the table. */
static bool
adopt(struct cursor *c, struct str stored)
{
	struct ex_series_key k;
	struct str rest;
	uint32_t table;
	uint16_t slot;

	if (!cl_key_split(stored, &table, &slot, &rest) ||
	    table != c->view->table->id)
		return false;
	if (c->series.len && in_window(c, stored, &k))
		return true;
	arena_reset(c->scratch);
	if (!ex_series_split(c->scratch, c->view->table, rest, &k))
		return corrupt(c);
	c->series.len = 0;
	buf_put(&c->series, stored.p, CL_KEY_PREFIX + k.series.len);
	c->window = ex_series_window(c->view->table, k.time);
	c->listed = false;
	return true;
}

/* Whether a seek to c->target may end at this time of the present series. */
static bool
is_reached(struct cursor *c, int64_t time)
{
	return (cl_key_cmp(key_of(c, &c->probe, time), buf_view(&c->target)) <
		   0) == c->reverse;
}

/* Enters the present window at c->target, unless it lies wholly before that. */
static bool
enter_at_target(struct cursor *c)
{
	int64_t miss = c->reverse ? c->window.last : c->window.first;
	int64_t hit = c->reverse ? c->window.first : c->window.last;

	if (!is_reached(c, hit))
		return false;
	if (is_reached(c, miss))
		hit = miss;
	while ((hit - miss) / 2) {
		int64_t mid = miss + (hit - miss) / 2;

		*(is_reached(c, mid) ? &hit : &miss) = mid;
	}
	enter(c, hit);
	return true;
}

/* A window's stored rows may all lie on either side of the target. So unless
 * the target is between windows, both of its neighbours are looked at. */
static bool
seek_target(struct cursor *c, bool between, struct str *k, struct str *v)
{
	struct str target = buf_view(&c->target);
	bool more;

	if (!between &&
	    (c->reverse ? kv_seek : kv_seek_before)(c->raw, target, k, v) &&
	    adopt(c, *k) && enter_at_target(c))
		return show(c, k, v);
	more = (c->reverse ? kv_seek_before : kv_seek)(c->raw, target, k, v);
	for (; more && adopt(c, *k); more = raw_step(c, k, v))
		if (enter_at_target(c))
			return show(c, k, v);
	return false;
}

static bool
seek_key(struct cursor *c, bool reverse, struct str key, struct str *k,
    struct str *v)
{
	ASSERT(!c->series.len || c->reverse == reverse);
	c->reverse = reverse;
	buf_set(&c->target, key);
	return seek_target(c, false, k, v);
}

static bool
cursor_seek(struct kv_cur *cur, struct str key, struct str *k, struct str *v)
{
	return seek_key(cursor_of(cur), false, key, k, v);
}

static bool
cursor_seek_before(
    struct kv_cur *cur, struct str key, struct str *k, struct str *v)
{
	return seek_key(cursor_of(cur), true, key, k, v);
}

static bool
cursor_step(struct kv_cur *cur, struct str *k, struct str *v)
{
	struct cursor *c = cursor_of(cur);
	int64_t end = c->reverse ? c->window.first : c->window.last;

	if (!c->skipped) {
		advance(c);
		if (choose(c))
			return show(c, k, v);
		c->time = end;
	}
	key_of(c, &c->target, c->time);
	if (!c->reverse)
		buf_u8(&c->target, 0);
	return !has_failed(c) && seek_target(c, c->time == end, k, v);
}

static void
cursor_close(struct kv_cur *cur)
{
	kv_close(cursor_of(cur)->raw);
	arena_free(cursor_of(cur)->arena);
}

static const struct kv_ops cursor_ops = {.seek = cursor_seek,
    .seek_before = cursor_seek_before,
    .next = cursor_step,
    .prev = cursor_step,
    .close = cursor_close};

struct kv_cur *
st_series_open(struct kv *kv, struct arena *parent, struct st_series_view *view)
{
	struct arena *a = arena_new(parent, "series cursor");
	struct cursor *c = NEW(a, struct cursor);

	c->base = (struct kv_cur){.ops = &cursor_ops, .kv = kv};
	c->view = view;
	c->raw = kv_open(kv, KV_ROWS);
	c->arena = a;
	c->window_arena = arena_new(a, "window");
	c->scratch = arena_new(a, "series key");
	buf_init(&c->series, a);
	buf_init(&c->loose.value, a);
	buf_init(&c->key, a);
	buf_init(&c->value, a);
	buf_init(&c->probe, a);
	buf_init(&c->target, a);
	return &c->base;
}

/* ---- runs ---- */

static bool
is_below(struct cursor *c, int64_t time, struct str end)
{
	return !end.len ||
	       str_cmp(str_skip(key_of(c, &c->probe, time), CL_KEY_PREFIX),
		   end) < 0;
}

/* Lowers *last to just before the time of another input. */
static void
stop_before(const struct cursor *c, int64_t time, int64_t *last)
{
	if (time <= *last)
		*last = time > c->time ? time - 1 : c->time;
}

struct st_series_run
st_series_run(struct kv_cur *cur, struct str end)
{
	struct cursor *c = cursor_of(cur);
	const struct entry *e = c->winner;
	int64_t last = c->stop;
	uint32_t lo, hi;

	if (c->skipped || !e || c->reverse)
		return (struct st_series_run){.n = 0};
	for (uint32_t i = 0; i < c->n_active; i++)
		if (c->active[i] != e)
			stop_before(c, next_time(c->active[i]), &last);
	if (c->next_entry < c->n_entries)
		stop_before(c, c->entries[c->next_entry].near, &last);
	if (c->loose.there)
		stop_before(c, c->loose.time, &last);
	hi = first_above(&e->chunk, last);
	lo = is_below(c, e->chunk.times[hi - 1], end) ? hi : e->at + 1;
	while (lo < hi) {
		uint32_t mid = (lo + hi) / 2;

		if (is_below(c, e->chunk.times[mid], end))
			lo = mid + 1;
		else
			hi = mid;
	}
	return (struct st_series_run){&e->chunk, e->at, lo - e->at};
}

void
st_series_pass(
    struct kv_cur *cur, uint32_t n, struct str *key, struct str *value)
{
	struct cursor *c = cursor_of(cur);

	c->winner->at += n - 1;
	c->time = next_time(c->winner);
	show(c, key, value);
}

int64_t
st_series_time(struct kv_cur *cur)
{
	return cursor_of(cur)->time;
}
