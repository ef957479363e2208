#include "expr/large.h"

#include "base/ascii.h"
#include "cluster/publication.h"

#include <lz4.h>
#include <xxhash.h>

#include "base/arena_room.h"
#include "base/guard_offload.h"
#include "cluster/options.h"

#define LARGE_FORMAT 1
#define METHOD_LZ4   1
/* The engine keeps values up to about this size in its pages. */
#define TARGET_DEFAULT 8000u
#define LZ4_RATIO_MAX  255u
/* Whether a longer value compresses is judged by so many bytes of it. */
#define SAMPLE_BYTES (16u << 10)
/* LZ4 takes up to about 20 ms for a value of this size, and cannot poll. */
#define OFFLOAD_MIN (4u << 20)

bool
ex_large_get(struct str bytes, struct ex_large *out)
{
	struct cur c = cur_of(bytes);
	unsigned format = cur_u8(&c), tag = cur_u8(&c), method = cur_u8(&c);
	uint64_t size = cur_varint(&c), chunk = cur_varint(&c);
	uint64_t stored = chunk ? cur_varint(&c) : c.left;

	*out = (struct ex_large){.tag = (enum cl_tag)(tag & CL_TAG_MAX),
	    .compressed = method == METHOD_LZ4,
	    .size = (uint32_t)size,
	    .stored = (uint32_t)stored,
	    .chunk = (uint32_t)chunk};
	if (chunk) {
		out->id = cur_le64(&c);
		out->sum[0] = cur_le64(&c);
		out->sum[1] = cur_le64(&c);
	} else {
		out->data = cur_bytes(&c, c.left);
	}
	if (!cur_done(&c) || format != LARGE_FORMAT || tag == CL_TAG_NONE ||
	    tag >= CL_TAG_LARGE || method > METHOD_LZ4 || size > EX_LARGE_MAX ||
	    chunk > EX_LARGE_CHUNK_MAX || !stored || stored > size)
		return false;
	return method ? size <= stored * LZ4_RATIO_MAX
		      : chunk && stored == size;
}

void
ex_large_put(struct buf *b, const struct ex_large *v)
{
	buf_u8(b, LARGE_FORMAT);
	buf_u8(b, (uint8_t)v->tag);
	buf_u8(b, v->compressed ? METHOD_LZ4 : 0);
	buf_varint(b, v->size);
	buf_varint(b, v->chunk);
	if (!v->chunk) {
		buf_str(b, v->data);
		return;
	}
	buf_varint(b, v->stored);
	buf_le64(b, v->id);
	buf_le64(b, v->sum[0]);
	buf_le64(b, v->sum[1]);
}

bool
ex_large_pointer(const struct cl_row_col *col, struct ex_large *out)
{
	return col->tag == CL_TAG_LARGE && ex_large_get(col->v, out) &&
	       out->chunk;
}

uint32_t
ex_large_chunks(const struct ex_large *v)
{
	return (v->stored + v->chunk - 1) / v->chunk;
}

void
ex_large_sign(struct ex_large *v, struct str value)
{
	XXH128_hash_t sum = XXH3_128bits_withSeed(value.p, value.len, v->id);

	v->sum[0] = sum.low64;
	v->sum[1] = sum.high64;
}

bool
ex_large_matches(const struct ex_large *v, struct str value)
{
	struct ex_large other = *v;

	if (value.len != v->size)
		return false;
	ex_large_sign(&other, value);
	return other.sum[0] == v->sum[0] && other.sum[1] == v->sum[1];
}

struct lz4_call {
	int (*fn)(const char *from, char *to, int len, int room);
	struct str from;
	char *to;
	size_t room;
	int result;
};

static void
call_lz4(void *arg)
{
	struct lz4_call *c = arg;

	c->result = c->fn(c->from.p, c->to, (int)c->from.len, (int)c->room);
}

/* Yields for a long value, unless `a` is NULL. */
static int
run_lz4(struct arena *a, struct lz4_call c)
{
	if (a && c.room >= OFFLOAD_MIN)
		guard_offload(a, call_lz4, &c);
	else
		call_lz4(&c);
	return c.result;
}

/* Less than an eighth is not worth the time of each read. */
static struct str
compress(struct arena *a, struct str value)
{
	size_t room = value.len - value.len / 8;
	char *out = arena_alloc_raw(a, room);
	int n = run_lz4(
	    a, (struct lz4_call){LZ4_compress_default, value, out, room, 0});

	return n > 0 ? str_of(out, (size_t)n) : STR_NONE;
}

struct str
ex_large_compress(struct arena *a, struct str value)
{
	size_t last = value.len - SAMPLE_BYTES;

	ASSERT(value.len <= EX_LARGE_MAX);
	if (value.len < 4 * (size_t)SAMPLE_BYTES)
		return compress(a, value);
	for (size_t i = 0; i <= 2; i++)
		if (compress(a, str_of(value.p + last / 2 * i, SAMPLE_BYTES))
			.len)
			return compress(a, value);
	return STR_NONE;
}

/* ---- limits ---- */

size_t
ex_large_target(const struct cl_table *t)
{
	struct str list = t->options, name, value;

	while (list.len && cl_options_next(&list, &name, &value)) {
		size_t target = 0, i = 0;

		if (!str_eq(name, STR("toast_tuple_target")))
			continue;
		for (; i < value.len && ascii_is_digit(value.p[i]); i++)
			target = target * 10 + (size_t)(value.p[i] - '0');
		if (i == value.len && target)
			return target;
	}
	return TARGET_DEFAULT;
}

bool
ex_large_allowed(const struct cl_catalog *c, const struct cl_table *t)
{
	return cl_has_level(c, CL_FEATURE_LARGE_VALUES) && !t->index &&
	       !t->series.window_us;
}

/* ---- reading ---- */

static struct err *
corrupt(struct arena *a)
{
	return ERR(a, ERRCODE_DATA_CORRUPTED, "a large value is corrupt");
}

static bool
decompress(
    struct arena *a, const struct ex_large *v, struct str stored, char *to)
{
	return stored.len == v->stored &&
	       run_lz4(a, (struct lz4_call){LZ4_decompress_safe, stored, to,
			      v->size, 0}) == (int)v->size;
}

struct err *
ex_large_expand(struct arena *a, struct cl_row_col *col)
{
	struct ex_large v;
	char *value;

	if (!ex_large_get(col->v, &v))
		return corrupt(a);
	if (v.chunk)
		return err_hint(ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
				    "a large value that is stored in chunks "
				    "cannot be read here"),
		    "If this transaction has updated the value's row, create "
		    "the foreign key before the update, or in another "
		    "transaction.");
	TRY(arena_room(a, v.size));
	value = arena_alloc_raw(a, v.size);
	col->tag = v.tag;
	col->v = str_of(value, v.size);
	return decompress(NULL, &v, v.data, value) ? NULL : corrupt(a);
}

static struct err *
read_compressed(const struct ex_chunk_reader *r, struct str pk,
    const struct ex_large *v, struct buf *out, bool *whole)
{
	struct arena *own = arena_new(out->arena, "compressed value");
	struct buf stored;
	struct err *e;

	buf_init(&stored, own);
	(void)buf_reserve(&stored, v->stored);
	e = r->read(r->arg, pk, v, &stored, whole);
	if (e)
		e = err_copy(out->arena, e);
	else if (*whole && decompress(own, v, buf_view(&stored),
			       buf_reserve(out, v->size)))
		out->len += v->size;
	arena_free(own);
	return e;
}

/* Appends the value's bytes. */
static struct err *
read_value(const struct ex_chunk_reader *r, struct str pk,
    const struct ex_large *v, struct buf *out, bool *whole)
{
	size_t from = out->len;

	TRY(v->compressed ? read_compressed(r, pk, v, out, whole)
			  : r->read(r->arg, pk, v, out, whole));
	return !*whole || ex_large_matches(v, str_skip(buf_view(out), from))
		   ? NULL
		   : corrupt(out->arena);
}

size_t
ex_large_filled_size(struct str row, const uint32_t *ids, uint32_t n)
{
	struct cl_row_cur it = cl_row_columns(row);
	struct cl_row_col col;
	struct ex_large v;
	size_t size = row.len;

	while (cl_row_next(&it, &col))
		if (ex_large_pointer(&col, &v) && cl_ids_have(ids, n, col.id))
			size += v.size;
	return size;
}

uint32_t
ex_large_index_ids(const struct cl_index *index, uint32_t *ids)
{
	uint32_t n = 0;

	for (uint32_t i = 0; i < index->n_columns; i++)
		ids[n++] = index->columns[i].column;
	for (uint32_t i = 0; i < index->n_inputs && n < EX_INDEX_IDS_MAX; i++)
		ids[n++] = index->inputs[i];
	return n;
}

struct err *
ex_large_fill(struct arena *a, const struct ex_chunk_reader *r, struct str pk,
    struct str row, const uint32_t *ids, uint32_t n, struct str *out)
{
	struct cl_row_cur it;
	struct cl_row_col col;
	struct ex_large v;
	bool whole = true;
	size_t size;
	struct buf b;

	*out = STR_NONE;
	if (!cl_row_open(row, &it))
		return corrupt(a);
	buf_init(&b, a);
	size = ex_large_filled_size(row, ids, n);
	TRY(arena_room(a, size));
	(void)buf_reserve(&b, size);
	TRY(arena_check(a));
	buf_put(&b, row.p, CL_ROW_HEADER);
	if (cl_row_is_signed(row))
		cl_row_set_stamp(b.p, 0);
	b.p[1] &= (uint8_t)~CL_ROW_LARGE;
	while (whole && cl_row_next(&it, &col)) {
		if (!ex_large_pointer(&col, &v)) {
			cl_row_col(&b, col.id, col.tag, col.v);
		} else if (!cl_ids_have(ids, n, col.id)) {
			cl_row_col(&b, col.id, CL_TAG_NONE, STR_NONE);
		} else {
			buf_varint(&b, col.id);
			buf_u8(&b, (uint8_t)v.tag);
			buf_varint(&b, v.size);
			TRY(read_value(r, pk, &v, &b, &whole));
		}
	}
	if (whole)
		*out = buf_view(&b);
	return cl_row_ok(&it) ? NULL : corrupt(a);
}
