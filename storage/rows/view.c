#include "storage/rows/view.h"

#include "base/heap.h"
#include "base/mutate.h"
#include "cluster/key.h"
#include "cluster/row.h"
#include "storage/engine/kv.h"
#include "storage/rows/folded.h"
#include "storage/rows/history_chain.h"
#include "storage/rows/history_int.h"
#include "storage/rows/unapplied.h"

#define ID_BYTES 4u
/* The slot and the stamp before the value of a removed entry. */
#define ENTRY_HEAD 10u
/* Entries that were removed before the view's stamp are skipped, but only so
 * many in one step. The caller rejects the others by their rows. */
#define SKIPS_MAX 64u
/* Merging leaves fewer runs of removed entries than this. */
#define RUNS_MAX 40u

struct view {
	struct kv base;
	struct kv *below;
	struct arena *arena;
	struct st_as_of *at;
	uint32_t table;
	struct st_chain chain; /* without a cursor until it is needed */
	struct buf scratch, row;
	uint32_t horizon_of; /* the id whose horizon was read last */
	cl_stamp horizon;
};

/* The next removed entry of one run. */
struct head {
	uint32_t epoch;
	bool reverse;
	struct buf key, value;
};

struct view_cur {
	struct kv_cur base;
	struct view *view;
	enum kv_file file;
	struct kv_cur *below;
	struct buf row;

	/* An index cursor merges the current entries with the heads. */
	uint32_t index;
	struct head *heads;
	uint32_t n_heads, cap_heads;
	struct heap next; /* the heads that have an entry */
	bool placed;      /* none has passed an entry beyond `last` */
	bool live, reverse;
	struct str key, value; /* of `below`, if it is live */
	struct buf last;       /* the key that was returned last */
};

static const uint8_t tombstone[CL_ROW_HEADER] = {
    CL_ROW_FORMAT, CL_ROW_TOMBSTONE};

static struct view *
view_of(struct kv *kv)
{
	return CONTAINER(kv, struct view, base);
}

static struct view_cur *
cursor_of(struct kv_cur *c)
{
	return CONTAINER(c, struct view_cur, base);
}

static struct kv_cur *
history_of(struct view *v)
{
	if (!v->chain.cursor)
		st_chain_open(&v->chain, v->below, v->arena);
	return v->chain.cursor;
}

static cl_stamp
horizon_of(struct view *v, uint32_t id)
{
	if (v->horizon_of != id)
		v->horizon = st_history_horizon(v->at->history, v->below, id);
	v->horizon_of = id;
	return v->horizon;
}

/* Passes on `result`, and whether the transaction below has failed. */
static bool
done(struct view *v, bool result)
{
	v->base.failed = kv_failed(v->below);
	return result;
}

/* ---- rows ---- */

/* An old version is copied to `room`. */
static struct str
version_at(struct view *v, struct str key, struct str row, cl_stamp stamp,
    struct buf *room)
{
	struct cl_row version = {key, row};
	struct cur id = cur_of(key);
	struct cl_row_head h;

	if (!cl_row_head(row, &h) || h.stamp <= stamp ||
	    mutate("view_of_newest"))
		return row;
	(void)history_of(v);
	if (!v->at->why && !st_chain_version_at(&v->chain, &version, stamp,
			       horizon_of(v, cur_be32(&id)), room))
		v->at->why = CL_REFUSE_TOO_OLD;
	return v->at->why ? str_of(tombstone, sizeof tombstone) : version.value;
}

/* A row is certain if it is the same at both ends of the uncertain interval. */
static struct str
row_as_of(struct view *v, struct str key, struct str row, struct buf *room)
{
	struct st_as_of *at = v->at;
	struct cl_row_head h;

	if (at->uncertain <= at->stamp || mutate("newer_is_certain"))
		return version_at(v, key, row, at->stamp, room);
	row = version_at(v, key, row, at->uncertain, room);
	if (!cl_row_head(row, &h) || h.stamp <= at->stamp)
		return row;
	at->why = CL_REFUSE_UNCERTAIN;
	return str_of(tombstone, sizeof tombstone);
}

static bool
view_get(struct kv *kv, enum kv_file f, struct str key, struct str *val)
{
	struct view *v = view_of(kv);
	bool found = kv_get(v->below, f, key, val);

	ASSERT(f != KV_INDEX);
	if (found && f == KV_ROWS)
		*val = row_as_of(v, key, *val, &v->row);
	return done(v, found);
}

/* ---- removed index entries ---- */

static bool
history_step(struct view_cur *c, struct str *k, struct str *v)
{
	return (c->reverse ? kv_prev : kv_next)(history_of(c->view), k, v);
}

/* Places the head at the first entry from `key` on or, in reverse, before it.
 * With `after` that key itself is passed. Returns false if there is none. */
static bool
place_head(struct view_cur *c, struct head *h, struct str key, bool after)
{
	struct view *v = c->view;
	struct buf *b = &v->scratch;
	struct cur id = cur_of(key), value;
	struct str k, val;
	uint16_t slot;
	bool live;

	st_history_head(b, c->index, h->epoch, ST_HISTORY_ENTRY);
	if (cur_be32(&id) > c->index) {
		buf_u8(b, UINT8_MAX);
	} else if (cl_key_is_interleaved(key)) {
		buf_be16(b, CL_SLOT_INTERLEAVED);
		buf_str(b, str_skip(key, CL_KEY_PREFIX));
	} else {
		buf_str(b, str_skip(key, ID_BYTES));
	}
	if (after && !c->reverse)
		buf_u8(b, 0);
	live = (c->reverse ? kv_seek_before : kv_seek)(
	    history_of(v), buf_view(b), &k, &val);
	for (unsigned skips = 0;; skips++) {
		if (!live || val.len < ENTRY_HEAD ||
		    k.len < ST_HISTORY_HEAD + sizeof slot ||
		    memcmp(k.p, b->p, ST_HISTORY_HEAD) != 0)
			return false;
		value = cur_of(val);
		slot = cur_be16(&value);
		if (cur_be64(&value) > v->at->stamp || skips == SKIPS_MAX)
			break;
		live = history_step(c, &k, &val);
	}
	h->key.len = 0;
	cl_key_prefix(&h->key, c->index, slot);
	buf_str(&h->key, str_skip(k, ST_HISTORY_HEAD + sizeof slot));
	buf_set(&h->value, str_skip(val, ENTRY_HEAD));
	h->reverse = c->reverse;
	return true;
}

static bool
head_precedes(const void *left, const void *right)
{
	const struct head *a = left, *b = right;
	int order = cl_key_cmp(buf_view(&a->key), buf_view(&b->key));

	return a->reverse ? order > 0 : order < 0;
}

/* Moves the heads that lie before c->last or, with `after`, at it. The others
 * need no search, so a scan pays once for a run that it does not read. */
static void
advance_heads(struct view_cur *c, bool after)
{
	struct str last = buf_view(&c->last);
	struct head *h;

	while ((h = heap_top(&c->next))) {
		int order = cl_key_cmp(buf_view(&h->key), last);

		if (c->reverse ? order < 0 : order > 0 || (!order && !after))
			break;
		heap_replace_top(&c->next,
		    place_head(c, h, last, after) ? h : NULL, head_precedes);
	}
}

/* One head for each run from the view's stamp on. */
static void
make_heads(struct view_cur *c, uint32_t index)
{
	struct view *v = c->view;

	c->index = index;
	c->n_heads = 0;
	c->placed = false;
	if (horizon_of(v, v->table) > v->at->stamp ||
	    st_history_entries_horizon(v->at->history, v->below, index) >
		v->at->stamp)
		v->at->why = CL_REFUSE_TOO_OLD;
	if (v->at->why || mutate("removed_entries_unseen"))
		return;
	for (uint32_t epoch = st_history_epoch(v->at->stamp);
	     (epoch = st_history_next_run(history_of(v), &v->scratch, index,
		  epoch, UINT32_MAX)) != UINT32_MAX;
	     epoch++) {
		struct head *h;

		c->heads = arena_more(v->arena, c->heads, c->n_heads,
		    &c->cap_heads, sizeof *c->heads);
		h = &c->heads[c->n_heads++];
		h->epoch = epoch;
		buf_init(&h->key, v->arena);
		buf_init(&h->value, v->arena);
	}
	if (c->n_heads > c->next.cap)
		heap_init(&c->next, v->arena, c->n_heads);
	if (c->n_heads > RUNS_MAX)
		st_history_note_scattered(
		    v->at->history, index, c->heads->epoch);
}

/* Returns the first of the current entry and the heads. */
static bool
first_entry(struct view_cur *c, struct str *k, struct str *v)
{
	const struct head *h = heap_top(&c->next);
	bool found = c->live || h;
	int order = c->live && h ? cl_key_cmp(buf_view(&h->key), c->key) : 0;

	*k = c->key;
	*v = c->value;
	if (h && (!c->live || (c->reverse ? order > 0 : order < 0))) {
		*k = buf_view(&h->key);
		*v = buf_view(&h->value);
	}
	if (found)
		buf_set(&c->last, *k);
	return found;
}

/* Only a seek tells which index the cursor is for. */
static void
enter_index(struct view_cur *c, uint32_t index)
{
	struct kv *kv = c->view->below;
	struct kv_cur *folded = st_fold_cursor(kv, index);

	if (folded || c->index) {
		kv_close(c->below);
		c->below = folded ? folded : kv_open(kv, KV_INDEX);
	}
	make_heads(c, index);
}

/* Whether a seek to the key only goes on in the cursor's direction. */
static bool
goes_on(const struct view_cur *c, struct str key)
{
	struct str last = buf_view(&c->last);

	if (!c->placed || key.len < CL_KEY_PREFIX || last.len < CL_KEY_PREFIX ||
	    !cl_key_is_under(key, str_of(last.p, CL_KEY_PREFIX)))
		return false;
	return (cl_key_cmp(key, last) > 0) != c->reverse ||
	       mutate("heads_stay_on_seek_back");
}

/* A key that is the index's id alone lies behind the previous index. */
static bool
seek_entry(struct view_cur *c, struct str key, struct str *k, struct str *v)
{
	struct cur id = cur_of(key);
	uint32_t index = cur_be32(&id) - (c->reverse && key.len <= ID_BYTES);
	bool onward = goes_on(c, key);

	if (key.len < ID_BYTES) {
		uint8_t padded[ID_BYTES] = {0};

		memcpy(padded, key.p, key.len);
		id = cur_of(str_of(padded, sizeof padded));
		index = cur_be32(&id) - c->reverse;
	}
	buf_set(&c->last, STR_NONE);
	if (key.len > ID_BYTES)
		buf_str(&c->last, key);
	else
		buf_be32(&c->last, index + c->reverse);
	if (index != c->index)
		enter_index(c, index);
	if (onward && c->placed) {
		advance_heads(c, false);
	} else {
		c->next.n = 0;
		for (struct head *h = c->heads; h != c->heads + c->n_heads; h++)
			if (place_head(c, h, buf_view(&c->last), false))
				heap_push(&c->next, h, head_precedes);
	}
	c->placed = true;
	c->live = (c->reverse ? kv_seek_before : kv_seek)(
	    c->below, key, &c->key, &c->value);
	return first_entry(c, k, v);
}

static bool
next_entry(struct view_cur *c, struct str *k, struct str *v)
{
	struct str last = buf_view(&c->last);

	if (c->live && cl_key_cmp(c->key, last) == 0)
		c->live = (c->reverse ? kv_prev : kv_next)(
		    c->below, &c->key, &c->value);
	advance_heads(c, true);
	return first_entry(c, k, v);
}

/* ---- cursors ---- */

static struct kv_cur *
view_open(struct kv *kv, enum kv_file f)
{
	struct view *v = view_of(kv);
	struct view_cur *c = NEW(v->arena, struct view_cur);

	c->base.ops = kv->ops;
	c->view = v;
	c->file = f;
	c->below = kv_open(v->below, f);
	buf_init(&c->row, v->arena);
	buf_init(&c->last, v->arena);
	return &c->base;
}

static bool
arrived(struct view_cur *c, bool found, const struct str *k, struct str *v)
{
	if (found && c->file == KV_ROWS)
		*v = row_as_of(c->view, *k, *v, &c->row);
	return done(c->view, found);
}

static bool
seek(struct view_cur *c, bool reverse, struct str key, struct str *k,
    struct str *v)
{
	c->placed &= reverse == c->reverse;
	c->reverse = reverse;
	if (c->file == KV_INDEX)
		return done(c->view, seek_entry(c, key, k, v));
	return arrived(
	    c, (reverse ? kv_seek_before : kv_seek)(c->below, key, k, v), k, v);
}

static bool
step(struct view_cur *c, bool reverse, struct str *k, struct str *v)
{
	if (c->file != KV_INDEX)
		return arrived(
		    c, (reverse ? kv_prev : kv_next)(c->below, k, v), k, v);
	ASSERT(reverse == c->reverse);
	return done(c->view, next_entry(c, k, v));
}

static bool
view_seek(struct kv_cur *c, struct str key, struct str *k, struct str *v)
{
	return seek(cursor_of(c), false, key, k, v);
}

static bool
view_seek_before(struct kv_cur *c, struct str key, struct str *k, struct str *v)
{
	return seek(cursor_of(c), true, key, k, v);
}

static bool
view_next(struct kv_cur *c, struct str *k, struct str *v)
{
	return step(cursor_of(c), false, k, v);
}

static bool
view_prev(struct kv_cur *c, struct str *k, struct str *v)
{
	return step(cursor_of(c), true, k, v);
}

static void
view_close(struct kv_cur *c)
{
	kv_close(cursor_of(c)->below);
}

/* Nothing is written through a view. */
static const struct kv_ops view_ops = {.get = view_get,
    .open = view_open,
    .seek = view_seek,
    .seek_before = view_seek_before,
    .next = view_next,
    .prev = view_prev,
    .close = view_close};

struct kv *
st_view_below(struct kv *kv)
{
	kv = st_unapplied_below(kv);
	return kv->ops == &view_ops ? view_of(kv)->below : kv;
}

struct kv_cur *
st_view_cursor_below(struct kv_cur *c)
{
	return c->ops == &view_ops ? cursor_of(c)->below : c;
}

bool
st_as_of_differs(const struct st_as_of *at, uint32_t table)
{
	return at->unapplied ||
	       (at->stamp && st_history_newest(at->history, table) > at->stamp);
}

struct kv *
st_history_view(
    struct kv *kv, struct arena *a, struct st_as_of *at, uint32_t table)
{
	struct view *v = NEW(a, struct view);

	*v = (struct view){
	    .base = {.ops = &view_ops, .world = kv->world, .is_view = true},
	    .below = kv,
	    .arena = a,
	    .at = at,
	    .table = table};
	buf_init(&v->scratch, a);
	buf_init(&v->row, a);
	return at->unapplied ? st_unapplied_view(&v->base, a, at) : &v->base;
}
