#include "storage/rows/unapplied.h"

#include <stdlib.h>

#include "base/mutate.h"
#include "base/order.h"
#include "cluster/chunk.h"
#include "cluster/key.h"
#include "cluster/row.h"
#include "cluster/system_column.h"
#include "storage/engine/kv.h"
#include "storage/rows/chunks.h"
#include "storage/rows/index.h"
#include "storage/rows/part_record.h"
#include "storage/state/entry.h"

/* Of the parts that a job keeps decoded, beside those under its cursors. */
#define LOADED_BYTES (16u << 20)

/* ---- sorted writes ---- */

struct cl_write
st_sorted_write(const struct st_sorted_writes *s, uint32_t i)
{
	struct cur c =
	    cur_of(str_of(s->bytes + s->at[i], s->at[i + 1] - s->at[i]));
	struct cl_write w = {.kind = cur_u8(&c)};

	w.key = cur_lenstr(&c);
	w.value = str_of(w.key.p + w.key.len, c.left);
	return w;
}

static int
by_key(const void *x, const void *y)
{
	return cl_key_cmp(((const struct cl_write *)x)->key,
	    ((const struct cl_write *)y)->key);
}

/* Sorts the list, and copies it to `a`. */
static struct st_sorted_writes
pack(struct arena *a, struct cl_write *list, uint32_t n)
{
	uint32_t *at = NEW_N(a, uint32_t, n + 1);
	bool sorted = true;
	size_t bytes = 1;
	struct buf b;

	for (uint32_t i = 0; i < n; i++) {
		/* The kind, and a key's length of up to three bytes. */
		bytes += 4 + list[i].key.len + list[i].value.len;
		sorted = sorted && (!i || by_key(&list[i - 1], &list[i]) < 0);
	}
	if (!sorted)
		qsort(list, n, sizeof *list, by_key);
	b = (struct buf){
	    .arena = a, .p = arena_alloc_raw(a, bytes), .cap = bytes};
	for (uint32_t i = 0; i < n; i++) {
		buf_u8(&b, list[i].kind);
		buf_lenstr(&b, list[i].key);
		buf_str(&b, list[i].value);
		at[i + 1] = (uint32_t)b.len;
	}
	return (struct st_sorted_writes){(const char *)b.p, at, n};
}

/* Returns the position of the first key at or above that one, or s->n. */
static uint32_t
position_of(const struct st_sorted_writes *s, struct str key)
{
	uint32_t at;

	BISECT(at, s->n, cl_key_cmp(st_sorted_write(s, at).key, key) < 0);
	return at;
}

/* ---- parts ---- */

static int
by_first(const void *x, const void *y)
{
	const struct st_unapplied_part *p = x, *q = y;
	int order = cl_key_cmp(p->first, q->first);

	return order ? order : str_cmp(p->record, q->record);
}

void
st_unapplied_finish(struct st_unapplied *u)
{
	qsort(u->parts, u->n_parts, sizeof *u->parts, by_first);
	u->n_keys = 0;
	for (uint32_t i = 0; i < u->n_parts; i++) {
		struct st_unapplied_part *p = &u->parts[i];

		p->reach = i && cl_key_cmp(p[-1].reach, p->last) > 0
			       ? p[-1].reach
			       : p->last;
		u->n_keys += p->n_keys;
	}
}

/* Lists the writes that change a row, in `a`; none once the part is applied. */
static uint32_t
read_writes(const struct st_unapplied_part *p, struct kv *kv, struct arena *a,
    struct cl_write **out)
{
	struct st_entry e = {.n_writes = 0};
	struct str record;
	uint32_t n = 0;

	if (st_part_record_read(kv, a, p->record, &record)) {
		struct err *bad = st_entry_decode(a, record, &e);

		ASSERT(!bad);
	}
	*out = NEW_N(a, struct cl_write, e.n_writes + 1);
	for (uint32_t i = 0; i < e.n_writes; i++) {
		const struct cl_write *w = &e.writes[i];

		if (w->kind == CL_WRITE_PUT)
			cl_row_set_stamp(
			    (uint8_t *)(uintptr_t)w->value.p, p->committed);
		if (w->kind != CL_WRITE_LOCK)
			(*out)[n++] = *w;
	}
	return n;
}

void
st_unapplied_keys(const struct st_unapplied *u, struct kv *kv, struct arena *a,
    uint32_t table,
    bool (*each)(void *arg, uint16_t slot, struct str pk, cl_stamp stamp),
    void *arg)
{
	struct arena *own = arena_new(a, "unapplied part");
	bool more = true;

	for (uint32_t i = 0; more && i < u->n_parts; i++) {
		struct cl_write *w;
		uint32_t n = read_writes(&u->parts[i], kv, own, &w);

		for (; more && n; n--, w++)
			more = cl_key_table(w->key) != table ||
			       each(arg, cl_key_slot_of(w->key),
				   str_skip(w->key, CL_KEY_PREFIX),
				   u->parts[i].committed);
		arena_reset(own);
	}
	arena_free(own);
}

/* ---- index entries ---- */

/* Keeps the writes that store a row of the table. Returns their number, or
 * UINT32_MAX if the index reads a large value of one. */
static uint32_t
keep_rows(const struct cl_index *x, struct cl_write *list, uint32_t n_writes)
{
	uint32_t n = 0;

	for (const struct cl_write *w = list; w != list + n_writes; w++) {
		struct cl_row_head h;

		if (w->kind != CL_WRITE_PUT ||
		    cl_key_table(w->key) != x->table ||
		    cl_key_is_chunk(w->key) || !cl_row_head(w->value, &h) ||
		    h.flags & CL_ROW_TOMBSTONE)
			continue;
		if (st_chunks_indexed(x, w->value))
			return UINT32_MAX;
		list[n++] = *w;
	}
	return n;
}

static struct st_derived *
derive_in_sandbox(struct arena *a, const struct cl_table *t,
    const struct cl_index *x, const struct cl_write *list, uint32_t n)
{
	struct st_derived *rows = NEW_N(a, struct st_derived, n + 1);

	for (uint32_t i = 0; i < n; i++) {
		rows[i].pk = str_skip(list[i].key, CL_KEY_PREFIX);
		rows[i].row = list[i].value;
	}
	for (uint32_t i = 0; i < n; i++) {
		st_derive(a, t, x, rows + i, n - i);
		if (rows[i].error)
			return NULL;
	}
	return rows;
}

/* Replaces the rows by their entries. Returns their number, or UINT32_MAX. */
static uint32_t
make_entries(struct arena *a, const struct cl_table *t,
    const struct cl_index *x, struct cl_write *list, uint32_t n_rows)
{
	struct arena *scratch = arena_new(a, "index row");
	const struct st_derived *derived = NULL;
	struct ex_index *keys = NULL;
	uint32_t n = 0;
	struct buf b;

	if (st_index_is_computed(x)
		? !(derived = derive_in_sandbox(a, t, x, list, n_rows))
		: ex_index_open(a, t, x, &keys) != NULL)
		return UINT32_MAX;
	buf_init(&b, a);
	for (uint32_t i = 0; i < n_rows; i++) {
		struct str pk = str_skip(list[i].key, CL_KEY_PREFIX), entry;
		size_t len;
		bool in;

		arena_reset(scratch);
		b.len = 0;
		cl_key_prefix(&b, x->id, cl_key_slot_of(list[i].key));
		if (derived)
			buf_str(&b, derived[i].key);
		else if (ex_index_row_key(
			     scratch, keys, pk, list[i].value, &b, &in))
			return UINT32_MAX;
		len = b.len;
		if (derived ? !derived[i].key.len : !in)
			continue;
		st_index_value_put(&b, len - CL_KEY_PREFIX - pk.len);
		entry = arena_str(a, buf_view(&b));
		list[n++] = (struct cl_write){
		    CL_WRITE_PUT, str_of(entry.p, len), str_skip(entry, len)};
	}
	return n;
}

bool
st_unapplied_entries(const struct st_unapplied_part *p, struct kv *kv,
    struct arena *a, const struct cl_table *t, const struct cl_index *x,
    struct st_sorted_writes *out)
{
	struct arena *own = arena_new(a, "unapplied part");
	struct cl_write *list;
	uint32_t n = read_writes(p, kv, own, &list);
	bool applied = !n;

	n = keep_rows(x, list, n);
	if (n != UINT32_MAX)
		n = make_entries(own, t, x, list, n);
	*out = n == UINT32_MAX || applied ? (struct st_sorted_writes){.n = 0}
					  : pack(a, list, n);
	arena_free(own);
	return n != UINT32_MAX;
}

/* ---- the view ---- */

struct loaded {
	struct arena *arena; /* NULL: the part is not loaded */
	struct st_sorted_writes writes;
	uint32_t pins;
};

struct view {
	struct kv base;
	struct kv *below;
	struct arena *arena;
	struct st_as_of *at;
	const struct st_unapplied *all;
	struct loaded *loaded; /* by part */
	size_t loaded_bytes;   /* since the last eviction */
	struct buf row;
};

/* A cursor's position in one part, or in one list of entries. */
struct head {
	uint32_t source;
	/* NULL: the part is not open yet, and w.key only bounds its next key.
	 */
	const struct st_sorted_writes *writes;
	uint32_t at;
	struct cl_write w;
};

struct view_cur {
	struct kv_cur base;
	struct view *view;
	enum kv_file file;
	struct kv_cur *below;
	bool live, reverse;
	struct str key, value; /* of `below`, if it is live */
	struct head *heap;
	uint32_t n;
	bool took_head, took_below; /* for the key that was returned last */
	struct buf from, row;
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

/* Passes on `result`, and whether the transaction below has failed. */
static bool
done(struct view *v, bool result)
{
	v->base.failed = kv_failed(st_view_below(v->below));
	return result;
}

static void
evict(struct view *v)
{
	for (struct loaded *l = v->loaded; l != v->loaded + v->all->n_parts;
	     l++) {
		if (l->pins || !l->arena)
			continue;
		arena_free(l->arena);
		l->arena = NULL;
	}
	v->loaded_bytes = 0;
}

/* Unless the part is pinned, the result is valid until the next load. */
static const struct st_sorted_writes *
load(struct view *v, uint32_t part)
{
	struct loaded *l = &v->loaded[part];
	struct cl_write *list;
	struct arena *own;
	uint32_t n;

	if (l->arena)
		return &l->writes;
	if (v->loaded_bytes > LOADED_BYTES)
		evict(v);
	l->arena = arena_new(v->arena, "unapplied rows");
	own = arena_new(l->arena, "unapplied part");
	n = read_writes(
	    &v->all->parts[part], st_view_below(v->below), own, &list);
	l->writes = pack(l->arena, list, n);
	arena_free(own);
	v->loaded_bytes += arena_bytes(l->arena);
	return &l->writes;
}

/* Returns the row that a write of that part leaves, as st_apply would store it.
 * `old` is the row below, or empty. */
static struct str
row_after(struct view *v, uint32_t part, const struct cl_write *w,
    struct str old, struct buf *room)
{
	cl_stamp stamp = v->all->parts[part].committed;
	struct cl_row_head h;

	if (stamp > v->at->stamp)
		v->at->why = CL_REFUSE_UNCERTAIN;
	if (w->kind == CL_WRITE_PUT)
		return w->value;
	if (w->kind == CL_WRITE_DELETE || !cl_row_head(old, &h) ||
	    h.flags & CL_ROW_TOMBSTONE)
		return str_of(tombstone, sizeof tombstone);
	if (w->kind == CL_WRITE_RESTAMP)
		old = cl_row_with_xmin(v->arena, old, cl_row_xmin(old));
	buf_set(room, old);
	cl_row_set_stamp(room->p, stamp);
	cl_row_set_newcomer(buf_view(room), false);
	return buf_view(room);
}

/* Returns the number of parts whose first key is at or below that one. */
static uint32_t
parts_up_to(const struct st_unapplied *u, struct str key)
{
	uint32_t at;

	BISECT(at, u->n_parts, cl_key_cmp(u->parts[at].first, key) <= 0);
	return at;
}

static bool
find_write(struct view *v, struct str key, uint32_t *part, struct cl_write *w)
{
	const struct st_unapplied_part *parts = v->all->parts;

	for (uint32_t i = parts_up_to(v->all, key);
	     i-- > 0 && cl_key_cmp(parts[i].reach, key) >= 0;) {
		const struct st_sorted_writes *s;
		uint32_t at;

		if (cl_key_cmp(parts[i].last, key) < 0)
			continue;
		s = load(v, i);
		at = position_of(s, key);
		if (at == s->n)
			continue;
		*w = st_sorted_write(s, at);
		*part = i;
		if (cl_key_cmp(w->key, key) == 0)
			return true;
	}
	return false;
}

static bool
view_get(struct kv *kv, enum kv_file f, struct str key, struct str *val)
{
	struct view *v = view_of(kv);
	struct cl_write w;
	uint32_t part;

	if (f != KV_ROWS || !find_write(v, key, &part, &w))
		return done(v, kv_get(v->below, f, key, val));
	if (w.kind == CL_WRITE_PUT) {
		buf_set(&v->row, w.value);
		w.value = buf_view(&v->row);
	} else if (w.kind != CL_WRITE_DELETE) {
		(void)kv_get(v->below, f, key, val);
	}
	*val = row_after(v, part, &w, *val, &v->row);
	return done(v, true);
}

/* ---- cursors: a k-way merge, which opens a part when it comes to it ---- */

/* Negative if `a` comes first in the cursor's direction. */
static int
order_of(const struct view_cur *c, struct str a, struct str b)
{
	return c->reverse ? cl_key_cmp(b, a) : cl_key_cmp(a, b);
}

static void
sift_down(struct view_cur *c, uint32_t at)
{
	struct head h = c->heap[at];

	for (uint32_t kid; (kid = 2 * at + 1) < c->n; at = kid) {
		if (kid + 1 < c->n &&
		    order_of(c, c->heap[kid + 1].w.key, c->heap[kid].w.key) < 0)
			kid++;
		if (order_of(c, c->heap[kid].w.key, h.w.key) >= 0)
			break;
		c->heap[at] = c->heap[kid];
	}
	c->heap[at] = h;
}

static void
unpin(struct view_cur *c, const struct head *h)
{
	if (h->writes && c->file == KV_ROWS)
		c->view->loaded[h->source].pins--;
}

/* Moves the first head to that position, which may lie beyond either end. */
static void
move_first(struct view_cur *c, uint32_t at)
{
	struct head *h = c->heap;

	h->at = at;
	if (at < h->writes->n) {
		h->w = st_sorted_write(h->writes, at);
	} else {
		unpin(c, h);
		*h = c->heap[--c->n];
	}
	if (c->n)
		sift_down(c, 0);
}

static void
open_first(struct view_cur *c)
{
	struct view *v = c->view;
	struct head *h = c->heap;

	if (c->file == KV_ROWS) {
		h->writes = load(v, h->source);
		v->loaded[h->source].pins++;
	} else {
		h->writes = &v->all->entries[h->source];
	}
	move_first(c, position_of(h->writes, buf_view(&c->from)) - c->reverse);
}

static void
drop_heads(struct view_cur *c)
{
	while (c->n)
		unpin(c, &c->heap[--c->n]);
}

static void
add_head(struct view_cur *c, uint32_t source, struct str first, struct str last)
{
	struct str from = buf_view(&c->from), near = c->reverse ? last : first;

	if (order_of(c, c->reverse ? first : last, from) >= 0)
		c->heap[c->n++] = (struct head){.source = source,
		    .w.key = order_of(c, near, from) > 0 ? near : from};
}

static void
make_heads(struct view_cur *c)
{
	const struct st_unapplied *u = c->view->all;

	for (uint32_t i = 0; c->file == KV_ROWS && i < u->n_parts; i++)
		add_head(c, i, u->parts[i].first, u->parts[i].last);
	for (uint32_t i = 0; c->file == KV_INDEX && i < u->n_entries; i++) {
		const struct st_sorted_writes *s = &u->entries[i];

		if (s->n && !mutate("unapplied_entries_unseen"))
			add_head(c, i, st_sorted_write(s, 0).key,
			    st_sorted_write(s, s->n - 1).key);
	}
	for (uint32_t i = c->n / 2; i-- > 0;)
		sift_down(c, i);
}

static bool
arrive(struct view_cur *c, struct str *k, struct str *v)
{
	const struct head *h = c->heap;
	int order;

	for (;;) {
		order = !c->n     ? 1
			: c->live ? order_of(c, h->w.key, c->key)
				  : -1;
		if (order > 0 || h->writes)
			break;
		open_first(c);
	}
	c->took_head = order <= 0;
	c->took_below = order >= 0 && c->live;
	*k = c->took_head ? h->w.key : c->key;
	*v = c->took_head ? h->w.value : c->value;
	/* A corrupt row stays so, whatever is written over it. */
	if (c->took_below && c->file == KV_ROWS && !c->value.len)
		*v = c->value;
	else if (c->took_head && c->file == KV_ROWS)
		*v = row_after(c->view, h->source, &h->w,
		    c->took_below ? c->value : STR_NONE, &c->row);
	return done(c->view, c->took_head || c->took_below);
}

static bool
seek(struct view_cur *c, bool reverse, struct str key, struct str *k,
    struct str *v)
{
	/* The key may be one that this cursor has returned. */
	buf_set(&c->row, key);
	drop_heads(c);
	c->reverse = reverse;
	buf_set(&c->from, buf_view(&c->row));
	make_heads(c);
	c->live = (reverse ? kv_seek_before : kv_seek)(
	    c->below, buf_view(&c->from), &c->key, &c->value);
	return arrive(c, k, v);
}

static bool
step(struct view_cur *c, bool reverse, struct str *k, struct str *v)
{
	if (reverse != c->reverse) {
		struct str at = c->took_head ? c->heap->w.key : c->key;

		return seek(c, reverse,
		    reverse ? at : cl_key_after(c->view->arena, at), k, v);
	}
	if (c->took_head)
		move_first(c, reverse ? c->heap->at - 1 : c->heap->at + 1);
	if (c->took_below)
		c->live =
		    (reverse ? kv_prev : kv_next)(c->below, &c->key, &c->value);
	return arrive(c, k, v);
}

static struct kv_cur *
view_open(struct kv *kv, enum kv_file f)
{
	struct view *v = view_of(kv);
	struct view_cur *c = NEW(v->arena, struct view_cur);
	uint32_t sources = f == KV_ROWS    ? v->all->n_parts
			   : f == KV_INDEX ? v->all->n_entries
					   : 0;

	c->base.ops = kv->ops;
	c->view = v;
	c->file = f;
	c->below = kv_open(v->below, f);
	c->heap = NEW_N(v->arena, struct head, sources + 1);
	buf_init(&c->from, v->arena);
	buf_init(&c->row, v->arena);
	return &c->base;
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
	drop_heads(cursor_of(c));
	kv_close(cursor_of(c)->below);
}

static const struct kv_ops view_ops = {.get = view_get,
    .open = view_open,
    .seek = view_seek,
    .seek_before = view_seek_before,
    .next = view_next,
    .prev = view_prev,
    .close = view_close};

struct kv *
st_unapplied_below(struct kv *kv)
{
	return kv->ops == &view_ops ? view_of(kv)->below : kv;
}

struct kv *
st_unapplied_view(struct kv *below, struct arena *a, struct st_as_of *at)
{
	struct view *v = NEW(a, struct view);

	*v = (struct view){
	    .base = {.ops = &view_ops, .world = below->world, .is_view = true},
	    .below = below,
	    .arena = a,
	    .at = at,
	    .all = at->unapplied,
	    .loaded = NEW_N(a, struct loaded, at->unapplied->n_parts + 1)};
	buf_init(&v->row, a);
	return &v->base;
}
