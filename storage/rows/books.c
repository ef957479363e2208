#include "storage/rows/books.h"

#include "cluster/row.h"

/* After so many ascending new keys, one seek replaces the lookups of the rest.
 */
#define ASCENT_MIN 16u

bool
st_count_get(struct str bytes, struct st_count *n)
{
	struct cur c = cur_of(bytes);

	n->rows = (int64_t)cur_le64(&c);
	n->bytes = (int64_t)cur_le64(&c);
	n->digest = cur_le64(&c);
	return cur_done(&c);
}

void
st_count_put(struct buf *b, const struct st_count *n)
{
	buf_le64(b, (uint64_t)n->rows);
	buf_le64(b, (uint64_t)n->bytes);
	buf_le64(b, n->digest);
}

void
st_books_open(struct st_books *b, struct kv *kv, struct arena *a,
    const struct cl_catalog *c, struct st_gid gid, struct st_gaps *gaps)
{
	*b = (struct st_books){
	    .kv = kv, .arena = a, .catalog = c, .gid = gid, .gaps = gaps};
}

static struct st_delta *
delta_of(struct st_books *b, struct str key)
{
	struct st_delta *d;
	uint32_t table;
	uint16_t slot;
	struct str rest;

	if (!cl_key_split(key, &table, &slot, &rest) || slot != b->gid.slot)
		return NULL; /* refused long before */
	for (uint32_t i = 0; i < b->n; i++)
		if (b->deltas[i].table == table)
			return &b->deltas[i];
	if (b->n == b->cap) {
		uint32_t cap = b->cap ? b->cap * 2 : 4;

		b->deltas = arena_grow(b->arena, b->deltas,
		    b->cap * sizeof *b->deltas, cap * sizeof *b->deltas);
		b->cap = cap;
	}
	d = &b->deltas[b->n++];
	*d = (struct st_delta){.table = table};
	buf_init(&d->ascent.last, b->arena);
	st_indexes_open(&d->indexes, b->arena, b->catalog, table, slot);
	return d;
}

static void
tombstone_key(struct st_books *b, struct buf *k, cl_stamp s, struct str key)
{
	buf_init(k, b->arena);
	st_key_tombstone(k, b->gid, s, key);
}

/* Takes the old row, live or tombstone, out of the books; is there one? *live
 * is it as long as no other row is read, empty for a tombstone. */
static bool
take_out(
    struct st_books *b, struct str key, struct st_count *n, struct str *live)
{
	struct cl_row_head h;
	struct str old;
	struct buf k;

	*live = STR_NONE;
	if (!kv_get(b->kv, KV_ROWS, key, &old))
		return false;
	if (!cl_row_head(old, &h))
		return true;
	n->digest -= cl_row_digest(key, h.flags, h.stamp);
	if (h.flags & CL_ROW_TOMBSTONE) {
		tombstone_key(b, &k, h.stamp, key);
		kv_del(b->kv, KV_META, buf_view(&k));
		return true;
	}
	n->rows--;
	n->bytes -= (int64_t)(key.len + old.len);
	*live = old;
	return true;
}

/* The first stored key from `key` on; above all row keys if there is none. */
static struct str
next_stored(struct st_books *b, struct str key)
{
	struct kv_cur *c = kv_open(b->kv, KV_ROWS);
	struct str next = STR("\xff"), k, v;

	if (kv_seek(c, key, &k, &v))
		next = arena_str(b->arena, k);
	kv_close(c);
	return next;
}

/* As take_out, before the key is written. Only this group writes the keys of
 * its table and slot, so none lies between the last and the next of a run. */
static void
make_room(
    struct st_books *b, struct st_delta *d, struct str key, struct str *live)
{
	struct st_ascent *run = &d->ascent;

	if (str_cmp(key, buf_view(&run->last)) <= 0)
		run->n = 0;
	if (run->n == ASCENT_MIN)
		run->next = next_stored(b, key);
	*live = STR_NONE;
	if (run->n >= ASCENT_MIN && str_cmp(key, run->next) < 0)
		run->n = ASCENT_MIN + 1;
	else if (take_out(b, key, &d->n, live) || run->n >= ASCENT_MIN)
		run->n = 0;
	else
		run->n++;
	run->last.len = 0;
	buf_str(&run->last, key);
}

void
st_books_put(struct st_books *b, struct str key, struct str value)
{
	struct st_delta *d = delta_of(b, key);
	struct cl_row_head h;
	struct str was;
	struct buf k;
	bool dead;

	if (!d || !cl_row_head(value, &h))
		return;
	dead = h.flags & CL_ROW_TOMBSTONE;
	make_room(b, d, key, &was);
	if (!dead && !was.len)
		st_gaps_insert(b->gaps, key);
	st_indexes_change(
	    &d->indexes, b->kv, key, was, dead ? STR_NONE : value);
	kv_put(b->kv, KV_ROWS, key, value);
	d->n.digest += cl_row_digest(key, h.flags, h.stamp);
	if (dead) {
		kv_freed(b->kv);
		tombstone_key(b, &k, h.stamp, key);
		kv_put(b->kv, KV_META, buf_view(&k), STR_NONE);
		return;
	}
	d->n.rows++;
	d->n.bytes += (int64_t)(key.len + value.len);
}

void
st_books_delete(struct st_books *b, struct str key, cl_stamp stamp)
{
	struct buf row;

	buf_init(&row, b->arena);
	cl_row_begin(&row, CL_ROW_TOMBSTONE);
	cl_row_set_stamp(row.p, stamp);
	st_books_put(b, key, buf_view(&row));
}

void
st_books_touch(struct st_books *b, struct str key, cl_stamp stamp)
{
	struct cl_row_head h;
	struct str row;

	if (!kv_get(b->kv, KV_ROWS, key, &row) || !cl_row_head(row, &h) ||
	    (h.flags & CL_ROW_TOMBSTONE))
		return;
	row = arena_str(b->arena, row);
	cl_row_set_stamp((uint8_t *)(uintptr_t)row.p, stamp);
	st_books_put(b, key, row);
}

void
st_books_drop(struct st_books *b, struct str key)
{
	struct st_delta *d = delta_of(b, key);
	struct str was;

	if (!d || !take_out(b, key, &d->n, &was))
		return;
	st_indexes_change(&d->indexes, b->kv, key, was, STR_NONE);
	kv_del(b->kv, KV_ROWS, key);
	kv_freed(b->kv);
}

void
st_books_close(struct st_books *b)
{
	for (uint32_t i = 0; i < b->n && !kv_failed(b->kv); i++) {
		const struct st_count *d = &b->deltas[i].n;
		struct st_count n = {0, 0, 0};
		struct buf key, value;
		struct str old;

		if (!d->rows && !d->bytes && !d->digest)
			continue;
		buf_init(&key, b->arena);
		buf_init(&value, b->arena);
		st_key_count(&key, b->deltas[i].table, b->gid.slot);
		if (kv_get(b->kv, KV_META, buf_view(&key), &old))
			st_count_get(old, &n);
		n.rows += d->rows;
		n.bytes += d->bytes;
		n.digest += d->digest;
		st_count_put(&value, &n);
		kv_put(b->kv, KV_META, buf_view(&key), buf_view(&value));
	}
}
