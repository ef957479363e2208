#include "expr/series/chunk.h"

#include "base/float_bits.h"

#include <lz4.h>
#include <math.h>

#include "cluster/msg.h"
#include "expr/series/packing.h"
#include "expr/type_impl.h"

#define FORMAT    1u
#define SCALE_MAX 9u
#define LZ4_MIN   64u /* bytes that are worth compressing */
/* Each value takes three bytes or more of its row. */
#define VALUES_MAX   (EX_CHUNK_BYTES / 3)
#define UNPACKED_MAX (2 * CL_VALUE_MAX)

enum form { FORM_PLAIN, FORM_LZ4, FORM_NUMBERS, FORM_DECIMAL };

static const double powers[SCALE_MAX + 1] = {
    1, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9};

static bool
is_float(enum cl_tag tag)
{
	return tag == CL_TAG_REAL || tag == CL_TAG_DOUBLE;
}

static bool
is_number(enum cl_tag tag)
{
	return is_float(tag) || tag == CL_TAG_INT || tag == CL_TAG_TIMESTAMP ||
	       tag == CL_TAG_TIMESTAMPTZ;
}

static int64_t
decimal_bits(enum cl_tag tag, int64_t digits, unsigned scale)
{
	double d = (double)digits / powers[scale];

	return tag == CL_TAG_REAL ? float_bits((float)d)
				  : (int64_t)double_bits(d);
}

/* ---- encoding ---- */

/* The values of one id and tag. */
struct values {
	enum cl_tag tag;
	uint8_t *bitmap;
	struct str *bytes;
	int64_t *numbers, *digits;
	uint32_t n;
};

static bool
read_numbers(struct values *v)
{
	for (uint32_t i = 0; i < v->n; i++) {
		struct cur c = cur_of(v->bytes[i]);

		v->numbers[i] = v->tag == CL_TAG_INT
				    ? ex_unzigzag(cur_varint(&c))
				: v->tag == CL_TAG_REAL ? cur_le32(&c)
							: (int64_t)cur_le64(&c);
		if (!cur_done(&c))
			return false;
	}
	return true;
}

/* Fills v->digits, if they reproduce every float exactly. */
static bool
read_decimals(struct values *v, unsigned scale)
{
	for (uint32_t i = 0; i < v->n; i++) {
		double x =
		    ex_chunk_float(v->tag, v->numbers[i]) * powers[scale];

		if (!(fabs(x) < 0x1p53))
			return false;
		v->digits[i] = (int64_t)(x + copysign(0.5, x));
		if (decimal_bits(v->tag, v->digits[i], scale) != v->numbers[i])
			return false;
	}
	return true;
}

static unsigned
put_bytes(struct buf *out, const struct values *v)
{
	struct buf plain;
	int size;

	buf_init(&plain, out->arena);
	for (uint32_t i = 0; i < v->n; i++)
		buf_lenstr(&plain, v->bytes[i]);
	if (plain.len >= LZ4_MIN) {
		void *state = arena_alloc_raw(out->arena, LZ4_sizeofState());

		buf_varint(out, plain.len);
		size = LZ4_compress_fast_extState(state, (const char *)plain.p,
		    buf_reserve(out, plain.len), (int)plain.len,
		    (int)(plain.len - out->len), 1);
		out->len += (size_t)size;
		if (size > 0)
			return FORM_LZ4;
	}
	*out = plain;
	return FORM_PLAIN;
}

/* Fills the empty buffer, and returns the form. */
static unsigned
put_values(struct buf *out, struct values *v)
{
	if (!is_number(v->tag) || !read_numbers(v))
		return put_bytes(out, v);
	for (unsigned k = 0; is_float(v->tag) && k <= SCALE_MAX; k++) {
		if (!read_decimals(v, k))
			continue;
		ex_pack_integers(out, v->digits, v->n);
		return FORM_DECIMAL + k;
	}
	ex_pack_integers(out, v->numbers, v->n);
	return FORM_NUMBERS;
}

/* A sample's next column that has not been encoded yet. */
struct pending {
	struct cl_row_cur it;
	struct cl_row_col col;
	uint64_t rank; /* by id and tag; UINT64_MAX: there is none */
};

static void
pending_next(struct pending *p)
{
	p->rank = cl_row_step(&p->it, &p->col)
		      ? (uint64_t)p->col.id << 8 | p->col.tag
		      : UINT64_MAX;
	ASSERT(!p->it.c.bad);
}

/* Moves the lowest pending column into v; returns its id, or 0 at the end. */
static uint32_t
gather(struct pending *rows, uint32_t n, struct values *v)
{
	uint64_t rank = UINT64_MAX;

	for (uint32_t i = 0; i < n; i++)
		if (rows[i].rank < rank)
			rank = rows[i].rank;
	if (rank == UINT64_MAX)
		return 0;
	v->tag = (enum cl_tag)(rank & 0xff);
	v->n = 0;
	memset(v->bitmap, 0, (n + 7) / 8);
	for (uint32_t i = 0; i < n; i++) {
		if (rows[i].rank != rank)
			continue;
		v->bitmap[i / 8] |= (uint8_t)(1u << i % 8);
		v->bytes[v->n++] = rows[i].col.v;
		pending_next(&rows[i]);
	}
	return (uint32_t)(rank >> 8);
}

static void
put_columns(
    struct buf *out, struct arena *a, const struct ex_sample *s, uint32_t n)
{
	struct pending *rows = arena_alloc_raw(a, n * sizeof *rows);
	struct values v = {.bitmap = arena_alloc_raw(a, (n + 7) / 8),
	    .bytes = arena_alloc_raw(a, n * sizeof *v.bytes),
	    .numbers = arena_alloc_raw(a, n * sizeof *v.numbers),
	    .digits = arena_alloc_raw(a, n * sizeof *v.digits)};
	struct arena *each = arena_new(a, "chunk column");
	uint32_t n_columns = 0, id;
	struct buf all, data;

	for (uint32_t i = 0; i < n; i++) {
		rows[i].it = (struct cl_row_cur){.c = cur_of(s[i].columns)};
		pending_next(&rows[i]);
	}
	buf_init(&all, a);
	for (; (id = gather(rows, n, &v)); n_columns++) {
		arena_reset(each);
		buf_init(&data, each);
		buf_varint(&all, id);
		buf_u8(&all, (uint8_t)v.tag);
		buf_u8(&all, (uint8_t)put_values(&data, &v));
		buf_lenstr(&all, str_of(v.bitmap, v.n < n ? (n + 7) / 8 : 0));
		buf_lenstr(&all, buf_view(&data));
	}
	buf_varint(out, n_columns);
	buf_str(out, buf_view(&all));
}

/* Spreads the samples evenly, so that the last chunk is not a small rest. */
static uint32_t
fitting(const struct ex_sample *s, uint32_t n)
{
	uint32_t chunks = (n - 1) / EX_CHUNK_SAMPLES + 1;
	uint32_t most = (n - 1) / chunks + 1, i = 1;
	size_t bytes = s[0].columns.len;

	while (i < most && (bytes += s[i].columns.len) <= EX_CHUNK_BYTES)
		i++;
	return i;
}

uint32_t
ex_chunk_encode(
    struct buf *out, const struct ex_sample *s, uint32_t n, cl_stamp stamp)
{
	struct arena *a = arena_new(out->arena, "chunk");
	int64_t *times;
	struct buf packed;

	ASSERT(n > 0);
	n = fitting(s, n);
	times = arena_alloc_raw(a, n * sizeof *times);
	for (uint32_t i = 0; i < n; i++) {
		ASSERT(!i || s[i].time > s[i - 1].time);
		times[i] = s[i].time;
	}
	buf_init(&packed, a);
	ex_pack_integers(&packed, times, n);
	buf_u8(out, FORMAT);
	buf_varint(out, n);
	buf_varint(out, stamp);
	buf_le64(out, (uint64_t)s[0].time);
	buf_varint(out, (uint64_t)s[n - 1].time - (uint64_t)s[0].time);
	buf_lenstr(out, buf_view(&packed));
	put_columns(out, a, s, n);
	arena_free(a);
	return n;
}

/* ---- decoding ---- */

/* Leaves `c` after the head. */
static bool
read_head(struct str row, struct cur *c, struct ex_chunk_head *out)
{
	struct cl_row_head head;
	struct cl_row_cur it;
	struct cl_row_col col;
	uint64_t count;

	if (!cl_row_head(row, &head) || !cl_row_open(row, &it) ||
	    !cl_row_next(&it, &col) || col.id != EX_CHUNK_COLUMN ||
	    col.tag != CL_TAG_BYTEA)
		return false;
	*c = cur_of(col.v);
	if (cur_u8(c) != FORMAT)
		return false;
	count = cur_varint(c);
	out->count = (uint32_t)count;
	out->stamp = cur_varint(c);
	if (!out->stamp)
		out->stamp = head.stamp;
	out->first = (int64_t)cur_le64(c);
	return !__builtin_add_overflow(out->first, cur_varint(c), &out->last) &&
	       cur_ok(c) && count > 0 && count <= EX_CHUNK_SAMPLES;
}

bool
ex_chunk_head(struct str row, struct ex_chunk_head *out)
{
	struct cur c;

	return read_head(row, &c, out);
}

struct str
ex_chunk_with_own_stamp(struct arena *a, struct str row)
{
	struct ex_chunk_head head;
	struct buf value, out;
	struct cur rest;

	if (!read_head(row, &rest, &head))
		return STR_NONE;
	buf_init(&value, a);
	buf_u8(&value, FORMAT);
	buf_varint(&value, head.count);
	buf_varint(&value, head.stamp);
	buf_le64(&value, (uint64_t)head.first);
	buf_varint(&value, (uint64_t)head.last - (uint64_t)head.first);
	buf_put(&value, rest.p, rest.left);
	buf_init(&out, a);
	buf_put(&out, row.p, CL_ROW_HEADER);
	cl_row_col(&out, EX_CHUNK_COLUMN, CL_TAG_BYTEA, buf_view(&value));
	return buf_view(&out);
}

/* What a chunk's remaining columns may take. */
struct budget {
	size_t values, bytes;
};

static bool
get_bytes(struct arena *a, struct ex_chunk_column *col, struct str data,
    unsigned form, uint32_t n, struct budget *left)
{
	struct cur c = cur_of(data);

	if (form == FORM_LZ4) {
		uint64_t size = cur_varint(&c);
		char *plain;

		if (!cur_ok(&c) || !size || size > left->bytes)
			return false;
		left->bytes -= size;
		plain = arena_alloc_raw(a, size);
		if (LZ4_decompress_safe((const char *)c.p, plain, (int)c.left,
			(int)size) != (int)size)
			return false;
		c = cur_of(str_of(plain, size));
	}
	col->bytes = arena_alloc_raw(a, n * sizeof *col->bytes);
	for (uint32_t i = 0; i < n; i++)
		col->bytes[i] = cur_lenstr(&c);
	return cur_done(&c);
}

static bool
get_numbers(struct arena *a, struct ex_chunk_column *col, struct str data,
    unsigned form, uint32_t n)
{
	if (form == FORM_NUMBERS
		? !is_number(col->tag)
		: !is_float(col->tag) || form > FORM_DECIMAL + SCALE_MAX)
		return false;
	col->numbers = arena_alloc_raw(a, n * sizeof *col->numbers);
	if (!ex_unpack_integers(data, col->numbers, n))
		return false;
	for (uint32_t i = 0; form != FORM_NUMBERS && i < n; i++)
		col->numbers[i] = decimal_bits(
		    col->tag, col->numbers[i], form - FORM_DECIMAL);
	return true;
}

/* Returns the number of values, or 0 if the bitmap is malformed. */
static uint32_t
get_bitmap(struct arena *a, struct ex_chunk_column *col, struct str bitmap,
    uint32_t count)
{
	uint32_t n = 0;

	if (!bitmap.len)
		return count;
	if (bitmap.len != (count + 7) / 8)
		return 0;
	col->bitmap = (const uint8_t *)bitmap.p;
	col->before = NEW_N(a, uint16_t, bitmap.len);
	for (size_t i = 0; i < bitmap.len; i++) {
		col->before[i] = (uint16_t)n;
		n += (uint32_t)__builtin_popcount(col->bitmap[i]);
	}
	return n;
}

static bool
get_columns(struct arena *a, struct cur *c, const uint64_t *wanted,
    struct ex_chunk *out)
{
	struct budget left = {VALUES_MAX, UNPACKED_MAX};
	uint64_t total = cur_varint(c), last = CL_TAG_MAX;

	if (total > c->left || total > VALUES_MAX)
		return false;
	out->columns = NEW_N(a, struct ex_chunk_column, total + 1);
	for (uint64_t i = 0; i < total; i++) {
		struct ex_chunk_column *col = &out->columns[out->n_columns];
		uint64_t id = cur_varint(c);
		unsigned tag = cur_u8(c), form = cur_u8(c);
		struct str bitmap = cur_lenstr(c), data = cur_lenstr(c);
		uint32_t n;

		if (!cur_ok(c) || id > CL_COLUMNS_MAX || tag > CL_TAG_MAX ||
		    (id << 8 | tag) <= last)
			return false;
		last = id << 8 | tag;
		if (wanted && !(wanted[id / 64] >> id % 64 & 1))
			continue;
		col->id = (uint32_t)id;
		col->tag = (enum cl_tag)tag;
		n = get_bitmap(a, col, bitmap, out->head.count);
		if (!n || n > left.values ||
		    !(form < FORM_NUMBERS
			    ? get_bytes(a, col, data, form, n, &left)
			    : get_numbers(a, col, data, form, n)))
			return false;
		left.values -= n;
		out->n_columns++;
	}
	return cur_done(c);
}

bool
ex_chunk_decode(struct arena *a, struct str row, const uint64_t *wanted,
    struct ex_chunk *out)
{
	bool rising = true;
	struct cur c;
	uint32_t n;

	*out = (struct ex_chunk){.times = NULL};
	if (!read_head(row, &c, &out->head))
		return false;
	n = out->head.count;
	out->times = arena_alloc_raw(a, n * sizeof *out->times);
	if (!ex_unpack_integers(cur_lenstr(&c), out->times, n))
		return false;
	for (uint32_t i = 1; i < n; i++)
		rising &= out->times[i] > out->times[i - 1];
	return rising && out->times[0] == out->head.first &&
	       out->times[n - 1] == out->head.last &&
	       get_columns(a, &c, wanted, out);
}

static void
put_number(struct buf *out, enum cl_tag tag, int64_t number)
{
	size_t length_at = out->len;

	buf_u8(out, 0);
	if (tag == CL_TAG_INT)
		buf_varint(out, ex_zigzag(number));
	else if (tag == CL_TAG_REAL)
		buf_le32(out, (uint32_t)number);
	else
		buf_le64(out, (uint64_t)number);
	out->p[length_at] = (uint8_t)(out->len - length_at - 1);
}

void
ex_chunk_row(struct buf *out, const struct ex_chunk *c, uint32_t i)
{
	size_t begin = out->len;
	uint32_t last_id = 0, at;

	cl_row_begin(out, 0);
	cl_row_set_stamp(out->p + begin, c->head.stamp);
	for (uint32_t k = 0; k < c->n_columns; k++) {
		const struct ex_chunk_column *col = &c->columns[k];

		if (col->id == last_id || !ex_chunk_find(col, i, &at))
			continue;
		last_id = col->id;
		buf_varint(out, col->id);
		buf_u8(out, (uint8_t)col->tag);
		if (col->numbers)
			put_number(out, col->tag, col->numbers[at]);
		else
			buf_lenstr(out, col->bytes[at]);
	}
}
