#include "storage/rows/view.h"

#include "base/mutate.h"
#include "cluster/key.h"
#include "cluster/row.h"
#include "storage/engine/kv.h"
#include "storage/rows/folded.h"
#include "storage/rows/history_int.h"
#include "storage/rows/unapplied.h"

#define ID_BYTES 4u
/* The slot and the stamp before the value of a removed entry. */
#define ENTRY_HEAD 10u
/* Entries that were removed before the view's stamp are skipped, but only so
 * many in one step. The caller rejects the others by their rows. */
#define SKIPS_MAX 64u

struct view {
	struct kv base;
	struct kv *below;
	struct arena *arena;
	struct st_as_of *at;
	uint32_t table;
	struct kv_cur *history; /* NULL until it is needed */
	struct buf scratch, row;
	uint32_t horizon_of; /* the id whose horizon was read last */
	cl_stamp horizon;
};

/* The next removed entry of one epoch. */
struct head {
	uint32_t epoch;
	bool live;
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
	if (!v->history)
		v->history = kv_open(v->below, KV_HISTORY);
	return v->history;
}

static cl_stamp
horizon_of(struct view *v, uint32_t id)
{
	if (v->horizon_of != id)
		v->horizon = st_history_horizon(v->at->history, v->below, id);
	v->horizon_of = id;
	return v->horizon;
}

static void
set_bytes(struct buf *b, struct str s)
{
	b->len = 0;
	buf_str(b, s);
}

/* Passes on `result`, and whether the transaction below has failed. */
static bool
done(struct view *v, bool result)
{
	v->base.failed = kv_failed(v->below);
	return result;
}

/* ---- rows ---- */

/* Each step goes back to the row's oldest change of one period. An old version
 * is copied to `room`. */
static struct str
version_at(struct view *v, struct str key, struct str row, cl_stamp stamp,
    struct buf *room)
{
	struct st_as_of *at = v->at;
	struct cur id = cur_of(key);
	struct cl_row_head h;
	cl_stamp above = UINT64_MAX, horizon;

	if (!cl_row_head(row, &h) || h.stamp <= stamp ||
	    mutate("view_of_newest"))
		return row;
	horizon = horizon_of(v, cur_be32(&id));
	while (!at->why) {
		if (h.stamp <= horizon || h.stamp >= above) {
			at->why = CL_REFUSE_TOO_OLD;
			break;
		}
		above = h.stamp;
		if (!st_history_find(
			history_of(v), &v->scratch, key, stamp, h.stamp, &row))
			break;
		if (!cl_row_head(row, &h) || h.stamp <= stamp) {
			set_bytes(room, row);
			return buf_view(room);
		}
	}
	return str_of(tombstone, sizeof tombstone);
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
 * With `after` that key itself is passed. */
static void
place_head(struct view_cur *c, struct head *h, struct str key, bool after)
{
	struct view *v = c->view;
	struct buf *b = &v->scratch;
	struct cur id = cur_of(key), value;
	struct str k, val;
	uint16_t slot;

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
	h->live = (c->reverse ? kv_seek_before : kv_seek)(
	    history_of(v), buf_view(b), &k, &val);
	for (unsigned skips = 0;; skips++) {
		h->live = h->live && val.len >= ENTRY_HEAD &&
			  k.len >= ST_HISTORY_HEAD + sizeof slot &&
			  memcmp(k.p, b->p, ST_HISTORY_HEAD) == 0;
		if (!h->live)
			return;
		value = cur_of(val);
		slot = cur_be16(&value);
		if (cur_be64(&value) > v->at->stamp || skips == SKIPS_MAX)
			break;
		h->live = history_step(c, &k, &val);
	}
	h->key.len = 0;
	cl_key_prefix(&h->key, c->index, slot);
	buf_str(&h->key, str_skip(k, ST_HISTORY_HEAD + sizeof slot));
	set_bytes(&h->value, str_skip(val, ENTRY_HEAD));
}

/* One head for each epoch from the view's stamp on. */
static void
make_heads(struct view_cur *c, uint32_t index)
{
	struct view *v = c->view;

	c->index = index;
	c->n_heads = 0;
	if (horizon_of(v, v->table) > v->at->stamp ||
	    st_history_entries_horizon(v->at->history, v->below, index) >
		v->at->stamp)
		v->at->why = CL_REFUSE_TOO_OLD;
	if (v->at->why || mutate("removed_entries_unseen"))
		return;
	for (uint32_t epoch = st_history_epoch(v->at->stamp);
	     (epoch = st_history_next_epoch(
		  history_of(v), &v->scratch, index, epoch)) != UINT32_MAX;
	     epoch++) {
		struct head *h;

		c->heads = arena_more(v->arena, c->heads, c->n_heads,
		    &c->cap_heads, sizeof *c->heads);
		h = &c->heads[c->n_heads++];
		h->epoch = epoch;
		buf_init(&h->key, v->arena);
		buf_init(&h->value, v->arena);
	}
}

/* Returns the first of the current entry and the heads. */
static bool
first_entry(struct view_cur *c, struct str *k, struct str *v)
{
	bool found = c->live;

	*k = c->key;
	*v = c->value;
	for (const struct head *h = c->heads; h != c->heads + c->n_heads; h++) {
		int order;

		if (!h->live)
			continue;
		order = found ? cl_key_cmp(buf_view(&h->key), *k) : 0;
		if (found && (c->reverse ? order <= 0 : order >= 0))
			continue;
		*k = buf_view(&h->key);
		*v = buf_view(&h->value);
		found = true;
	}
	if (found)
		set_bytes(&c->last, *k);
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

/* A key that is the index's id alone lies behind the previous index. */
static bool
seek_entry(struct view_cur *c, struct str key, struct str *k, struct str *v)
{
	struct cur id = cur_of(key);
	uint32_t index = cur_be32(&id) - (c->reverse && key.len <= ID_BYTES);

	if (key.len < ID_BYTES) {
		uint8_t padded[ID_BYTES] = {0};

		memcpy(padded, key.p, key.len);
		id = cur_of(str_of(padded, sizeof padded));
		index = cur_be32(&id) - c->reverse;
	}
	set_bytes(&c->last, STR_NONE);
	if (key.len > ID_BYTES)
		buf_str(&c->last, key);
	else
		buf_be32(&c->last, index + c->reverse);
	if (index != c->index)
		enter_index(c, index);
	for (uint32_t i = 0; i < c->n_heads; i++)
		place_head(c, &c->heads[i], buf_view(&c->last), false);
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
	for (struct head *h = c->heads; h != c->heads + c->n_heads; h++)
		if (h->live && cl_key_cmp(buf_view(&h->key), last) == 0)
			place_head(c, h, last, true);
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
