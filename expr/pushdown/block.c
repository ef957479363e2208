#include "expr/pushdown/block.h"

#include <xxhash.h>

#include "base/mutate.h"
#include "expr/pushdown/filter.h"
#include "expr/pushdown/keymap.h"

#define MULTIPLIER UINT64_C(0x9e3779b97f4a7c15)

uint64_t
ex_keys_hash(struct buf *scratch, const struct val *keys, uint32_t n)
{
	uint64_t hash = 0;

	for (const struct val *v = keys; v < keys + n; v++) {
		uint64_t word;

		if (v->null) {
			word = MULTIPLIER;
		} else if (ex_is_int_ordered(v->type)) {
			word = (uint64_t)v->u.i;
		} else if (ex_is_bytewise(v->type)) {
			word = XXH3_64bits(v->u.s.p, v->u.s.len);
		} else {
			scratch->len = 0;
			ex_key_put(scratch, CL_TAG_NONE, CL_KEY_ASC, *v);
			word = XXH3_64bits(scratch->p, scratch->len);
		}
		/* It must differ from the hash of keymap.c, or the keys of one
		 * bucket would crowd together there. */
		hash = (hash ^ word) + MULTIPLIER;
		hash = (hash ^ hash >> 30) * UINT64_C(0xbf58476d1ce4e5b9);
		hash = (hash ^ hash >> 27) * UINT64_C(0x94d049bb133111eb);
		hash ^= hash >> 31;
	}
	return hash;
}

/* ---- writing ---- */

struct err *
ex_block_writer_init(struct ex_block_writer *w, struct arena *a,
    const struct ex_program *p, uint32_t n_keys, uint32_t n_buckets)
{
	bool sound = p->kind != EX_PROGRAM_TOP && n_keys <= p->n_keys &&
		     n_buckets && n_buckets <= EX_BUCKETS_MAX;

	for (uint32_t i = 0; sound && i < n_keys; i++)
		sound = ex_type(p->keys[i].e->type)->key_enc != NULL;
	if (!sound)
		return ERR(a, ERRCODE_PROTOCOL_VIOLATION,
		    "malformed target of repartitioned rows");
	*w = (struct ex_block_writer){
	    p, n_keys, n_buckets, 0, {.arena = a}, {.arena = a}, {.arena = a}};
	return NULL;
}

static struct err *
choose_bucket(struct ex_block_writer *w, struct arena *scratch, struct str row,
    uint16_t *out)
{
	struct val *keys = NEW_N(scratch, struct val, w->n_keys);
	struct cur c = cur_of(row);
	uint64_t hash;

	TRY(ex_program_get_keys(scratch, w->program, w->n_keys, &c, keys));
	hash = ex_keys_hash(&w->scratch, keys, w->n_keys);
	*out = (uint16_t)((hash >> 32) * w->n_buckets >> 32);
	/* A NULL in a join key matches nothing, so such rows are spread. */
	if (w->program->kind == EX_PROGRAM_GROUP &&
	    !mutate("null_group_spread"))
		return NULL;
	for (uint32_t i = 0; i < w->n_keys; i++)
		if (keys[i].null)
			*out = (uint16_t)(w->n_rows * 389u % w->n_buckets);
	return NULL;
}

struct err *
ex_block_add(struct ex_block_writer *w, struct arena *scratch, struct str row)
{
	uint16_t bucket = 0;

	if (w->records.len + row.len > INT32_MAX)
		return ERR(scratch, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
		    "a row is too large to be repartitioned");
	if (w->n_keys)
		TRY(choose_bucket(w, scratch, row, &bucket));
	buf_le16(&w->buckets, bucket);
	buf_lenstr(&w->records, row);
	w->n_rows++;
	return NULL;
}

/* Returns the next record with its length, and its bucket. */
static struct str
next_record(struct cur *records, struct cur *buckets, uint16_t *bucket)
{
	const uint8_t *start = records->p;

	*bucket = cur_le16(buckets);
	(void)cur_lenstr(records);
	return str_of(start, (size_t)(records->p - start));
}

/* A counting sort. */
struct ex_block
ex_block_finish(struct ex_block_writer *w, struct arena *a)
{
	size_t head = (w->n_buckets + 1) * sizeof(uint32_t);
	uint32_t *offsets = arena_alloc_raw(a, head + w->records.len);
	struct ex_block block = {
	    0, w->n_buckets, str_of(offsets, head + w->records.len)};
	struct cur records = cur_of(buf_view(&w->records));
	struct cur buckets = cur_of(buf_view(&w->buckets));
	uint32_t at = (uint32_t)head;
	uint16_t bucket;

	memset(offsets, 0, head);
	while (records.left) {
		struct str r = next_record(&records, &buckets, &bucket);

		offsets[bucket + 1] += (uint32_t)r.len;
	}
	/* Entry i + 1 moves from the start of bucket i to its end. */
	for (uint32_t i = 0; i <= w->n_buckets; i++) {
		uint32_t size = offsets[i];

		offsets[i] = at;
		at += size;
	}
	records = cur_of(buf_view(&w->records));
	buckets = cur_of(buf_view(&w->buckets));
	while (records.left) {
		struct str r = next_record(&records, &buckets, &bucket);

		memcpy((char *)offsets + offsets[bucket + 1], r.p, r.len);
		offsets[bucket + 1] += (uint32_t)r.len;
	}
	w->records.len = w->buckets.len = w->n_rows = 0;
	return block;
}

/* ---- reading ---- */

void
ex_records_add(struct ex_records *r, struct str piece)
{
	if (r->at) {
		r->bytes.len -= r->at;
		memmove(r->bytes.p, r->bytes.p + r->at, r->bytes.len);
		r->at = 0;
	}
	buf_str(&r->bytes, piece);
}

bool
ex_records_next(struct ex_records *r, struct str *row)
{
	struct cur c;

	if (r->at == r->bytes.len)
		return false;
	c = cur_of(str_of(r->bytes.p + r->at, r->bytes.len - r->at));
	*row = cur_lenstr(&c);
	if (cur_ok(&c))
		r->at = r->bytes.len - c.left;
	return cur_ok(&c);
}

struct err *
ex_records_end(const struct ex_records *r, struct arena *a)
{
	return r->at == r->bytes.len
		   ? NULL
		   : ERR(a, ERRCODE_PROTOCOL_VIOLATION,
			 "repartitioned rows end within a record");
}
