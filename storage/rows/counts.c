#include "storage/rows/counts.h"

#include "base/mutate.h"
#include "storage/engine/kv.h"
#include "storage/rows/chunks.h"

#define LETTER 'C'
/* In place of a slot: above the plain ones, and below the interleaved ones. */
#define SHARED        0x7fffu
#define SHARED_FORMAT 1u
#define TABLE_END     5u /* in a key */
#define SLOT_END      7u
#define KEY_MAX       9u

/* ---- records ---- */

static struct st_count
read_count(struct cur *c)
{
	struct st_count n;

	n.rows = (int64_t)cur_le64(c);
	n.bytes = (int64_t)cur_le64(c);
	n.digest = cur_le64(c);
	return n;
}

bool
st_count_get(struct str bytes, struct st_count *n)
{
	struct cur c = cur_of(bytes);

	*n = read_count(&c);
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
st_count_add(struct st_count *to, const struct st_count *n)
{
	to->rows = (int64_t)((uint64_t)to->rows + (uint64_t)n->rows);
	to->bytes = (int64_t)((uint64_t)to->bytes + (uint64_t)n->bytes);
	to->digest += n->digest;
}

/* As st_key_count, in the caller's memory. */
static struct str
count_key(uint8_t *out, uint32_t table, uint16_t slot)
{
	out[0] = LETTER;
	for (int i = 0; i < 4; i++)
		out[1 + i] = (uint8_t)(table >> (24 - 8 * i));
	out[TABLE_END] = (uint8_t)(slot >> 8);
	out[TABLE_END + 1] = (uint8_t)slot;
	return str_of(out, SLOT_END);
}

static struct str
shared_key(uint8_t *out, uint32_t table, uint16_t group)
{
	(void)count_key(out, table, SHARED);
	out[SLOT_END] = (uint8_t)(group >> 8);
	out[SLOT_END + 1] = (uint8_t)group;
	return str_of(out, KEY_MAX);
}

void
st_count_open(struct st_count_record *r, struct cur key, struct str value)
{
	r->table = cur_be32(&key);
	r->slot = cur_be16(&key);
	r->terms = cur_of(value);
	if (!cur_ok(&key) || !value.len ||
	    (r->slot == SHARED && cur_u8(&r->terms) != SHARED_FORMAT))
		r->terms.bad = true;
}

static struct st_count
count_of_sums(const uint64_t *sums)
{
	return (struct st_count){(int64_t)sums[ST_SUM_ROWS],
	    (int64_t)sums[ST_SUM_BYTES], sums[ST_SUM_DIGEST]};
}

static struct st_count
read_bucket(struct cur *c)
{
	uint64_t sums[ST_ROW_SUMS];

	if (!st_bucket_decode(cur_bytes(c, c->left), sums, ST_ROW_SUMS))
		c->bad = true;
	return count_of_sums(sums);
}

bool
st_count_next(struct st_count_record *r, struct st_count_term *t)
{
	if (!r->terms.left || !cur_ok(&r->terms))
		return false;
	t->table = r->table;
	t->slot = r->slot == SHARED ? cur_be16(&r->terms) : r->slot;
	t->n = r->slot == CL_SLOT_ORDERED ? read_bucket(&r->terms)
					  : read_count(&r->terms);
	if (r->slot != SHARED && r->terms.left)
		r->terms.bad = true;
	return cur_ok(&r->terms);
}

/* ---- reading ---- */

struct visitor {
	void (*visit)(void *arg, const struct st_count_term *t);
	void *arg;
};

static bool
visit_record(const struct visitor *v, struct str key, struct str value)
{
	struct st_count_record r;
	struct st_count_term t;

	st_count_open(&r, cur_of(str_skip(key, 1)), value);
	while (st_count_next(&r, &t))
		v->visit(v->arg, &t);
	return cur_ok(&r.terms);
}

/* The records from `first` to `last`, both included. */
static bool
visit_records(
    struct kv *kv, struct str first, struct str last, const struct visitor *v)
{
	struct kv_cur *c = kv_open(kv, KV_META);
	struct str key, value;
	bool sound = true;

	for (bool more = kv_seek(c, first, &key, &value);
	     more && str_cmp(key, last) <= 0; more = kv_next(c, &key, &value))
		sound &= visit_record(v, key, value);
	kv_close(c);
	return sound;
}

bool
st_count_each(struct kv *kv, uint32_t first, uint32_t last,
    void (*visit)(void *arg, const struct st_count_term *t), void *arg)
{
	uint8_t from[KEY_MAX], to[KEY_MAX];

	return visit_records(kv, count_key(from, first, 0),
	    count_key(to, last, UINT16_MAX), &(struct visitor){visit, arg});
}

void
st_count_each_shared(struct kv *kv, uint32_t table, uint16_t group,
    void (*visit)(void *arg, const struct st_count_term *t), void *arg)
{
	uint8_t room[KEY_MAX];
	struct str key = shared_key(room, table, group), value;

	if (kv_get(kv, KV_META, key, &value))
		(void)visit_record(&(struct visitor){visit, arg}, key, value);
}

struct sum {
	struct cl_span span;
	struct st_count n;
	bool has_hashed;
};

static void
sum_ev(void *arg, const struct st_count_term *t)
{
	struct sum *s = arg;

	if (!cl_span_has(s->span, t->slot))
		return;
	st_count_add(&s->n, &t->n);
	s->has_hashed |= t->slot != CL_SLOT_ORDERED;
}

/* After a split, the parent's record still has terms of the new group. */
static struct sum
sum_terms(struct kv *kv, uint32_t table, struct cl_span span)
{
	uint8_t from[KEY_MAX], to[KEY_MAX];
	struct sum s = {.span = span};
	const struct visitor v = {sum_ev, &s};

	(void)visit_records(kv, count_key(from, table, span.first),
	    count_key(to, table, span.last), &v);
	if (span.first > SHARED)
		(void)visit_records(kv, shared_key(from, table, 0),
		    shared_key(to, table, UINT16_MAX), &v);
	return s;
}

struct st_count
st_count_sum(struct kv *kv, uint32_t table, struct cl_span span)
{
	return sum_terms(kv, table, span).n;
}

/* Whether one of those hash slots has a term, even one of zeros. */
static bool
st_count_has_terms(struct kv *kv, uint32_t table, struct cl_span span)
{
	return !st_span_is_empty(span) && sum_terms(kv, table, span).has_hashed;
}

/* ---- writing ---- */

void
st_count_change(
    struct kv *kv, struct buf *scratch, const struct st_count_term *t)
{
	uint8_t room[KEY_MAX];
	struct str key = count_key(room, t->table, t->slot), old;
	struct st_count n = {0, 0, 0};

	if (!t->n.rows && !t->n.bytes && !t->n.digest)
		return;
	if (kv_get(kv, KV_META, key, &old))
		st_count_get(old, &n);
	st_count_add(&n, &t->n);
	scratch->len = 0;
	st_count_put(scratch, &n);
	kv_put(kv, KV_META, key, buf_view(scratch));
}

void
st_count_share(struct buf *value, const struct st_count_term *t)
{
	ASSERT(t->slot > SHARED);
	if (!value->len)
		buf_u8(value, SHARED_FORMAT);
	buf_be16(value, t->slot);
	st_count_put(value, &t->n);
}

void
st_count_store_shared(
    struct kv *kv, uint32_t table, uint16_t group, const struct buf *value)
{
	uint8_t room[KEY_MAX];

	if (value->len)
		kv_put(kv, KV_META, shared_key(room, table, group),
		    buf_view(value));
	else
		kv_del(kv, KV_META, shared_key(room, table, group));
}

struct forgetting {
	struct cl_span span;
	struct buf rest;
	bool found;
};

static void
forget_ev(void *arg, const struct st_count_term *t)
{
	struct forgetting *f = arg;

	if (cl_span_has(f->span, t->slot))
		f->found = true;
	else if (t->slot > SHARED)
		st_count_share(&f->rest, t);
}

static void
forget_shared(struct kv *kv, uint32_t table, struct cl_span span)
{
	uint8_t room[KEY_MAX];
	struct str prefix = count_key(room, table, SHARED), key, value;
	struct kv_cur *c = kv_open(kv, KV_META);
	struct forgetting f = {.span = span};

	buf_init(&f.rest, kv_scratch(kv));
	for (bool more = kv_seek(c, prefix, &key, &value);
	     more && str_has_prefix(key, prefix);
	     more = kv_next(c, &key, &value)) {
		struct cur group = cur_of(str_skip(key, SLOT_END));

		f.rest.len = 0;
		f.found = false;
		if (!visit_record(
			&(struct visitor){forget_ev, &f}, key, value) ||
		    f.found)
			st_count_store_shared(
			    kv, table, cur_be16(&group), &f.rest);
	}
	kv_close(c);
}

static void
forget_slots(struct kv *kv, uint32_t table, uint16_t first, uint16_t last)
{
	uint8_t from[KEY_MAX], behind[KEY_MAX] = {0};

	(void)count_key(behind, table, last);
	kv_del_range(kv, KV_META, count_key(from, table, first),
	    str_of(behind, SLOT_END + 1));
}

void
st_count_forget(struct kv *kv, uint32_t table, struct cl_span span)
{
	if (cl_span_has(span, CL_SLOT_ORDERED)) {
		forget_slots(kv, table, span.first, CL_SLOT_ORDERED - 1);
		forget_slots(kv, table, CL_SLOT_ORDERED + 1, span.last);
	} else {
		forget_slots(kv, table, span.first, span.last);
	}
	if (span.first > SHARED && !mutate("shared_counts_kept"))
		forget_shared(kv, table, span);
}

void
st_count_reset(struct kv *kv, uint32_t table, struct cl_span span)
{
	static const struct st_count zeros;
	bool had_terms = st_count_has_terms(kv, table, span);
	uint8_t key[KEY_MAX];

	st_count_forget(kv, table, span);
	if (had_terms)
		kv_put(kv, KV_META, count_key(key, table, span.first),
		    str_of(&zeros, sizeof zeros));
}

/* ---- ordered tables ---- */

static void
measure_row(uint64_t *sums, struct str key, struct str row)
{
	struct cl_row_head h;

	if (!cl_key_is_ordered(key) || !cl_row_head(row, &h))
		return;
	sums[ST_SUM_KEYS]++;
	sums[ST_SUM_DIGEST] += cl_row_digest(key, h.flags, h.stamp);
	if (h.flags & CL_ROW_TOMBSTONE)
		return;
	sums[ST_SUM_BYTES] += key.len + row.len;
	sums[ST_SUM_ROWS] += (uint64_t)st_row_weight(key, row);
}

struct st_buckets
st_count_buckets(struct kv *kv, struct arena *a, uint32_t table,
    const struct cl_shards *shards)
{
	static const struct st_bucket_kind rows = {
	    KV_ROWS, KV_META, true, measure_row};
	struct str prefix =
	    count_key(arena_alloc(a, KEY_MAX), table, CL_SLOT_ORDERED);

	ASSERT(!kv->is_view);
	return (struct st_buckets){kv, a, &rows, str_skip(prefix, 1), prefix,
	    ST_ROW_SUMS, shards, ST_BUCKET_WEIGHT};
}

bool
st_count_has_buckets(struct kv *kv, uint32_t table)
{
	uint8_t room[KEY_MAX];
	struct str prefix = count_key(room, table, CL_SLOT_ORDERED), k, v;
	struct kv_cur *c = kv_open(kv, KV_META);
	bool found = kv_seek(c, prefix, &k, &v) && str_has_prefix(k, prefix);

	kv_close(c);
	return found;
}

struct st_count
st_count_range(
    struct kv *kv, struct arena *a, uint32_t table, struct cl_key_range rows)
{
	struct st_buckets b = st_count_buckets(kv, a, table, NULL);
	uint64_t sums[ST_ROW_SUMS] = {0};

	if (str_cmp(rows.end, CL_CHUNKS_FROM) >= 0)
		rows.end = STR_NONE;
	st_buckets_sum(&b, st_stored_range(b.arena, rows, false), sums);
	st_buckets_sum(&b, st_stored_range(b.arena, rows, true), sums);
	return count_of_sums(sums);
}

struct st_count
st_count_extent(
    struct kv *kv, struct arena *a, uint32_t table, const struct cl_extent *e)
{
	struct st_count total = {0, 0, 0};
	struct cl_key_range run;

	if (!st_span_is_empty(e->slots))
		return st_count_sum(kv, table, e->slots);
	for (uint32_t at = 0;
	     cl_shards_next_run(e->shards, e->group, &at, &run);) {
		struct st_count n = st_count_range(kv, a, table, run);

		st_count_add(&total, &n);
	}
	return total;
}
