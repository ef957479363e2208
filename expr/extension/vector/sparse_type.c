/* The text, binary and key forms of sparsevec. */
#include <math.h>
#include <stdlib.h>

#include "base/float_bits.h"
#include "base/guard.h"
#include "expr/extension/vector/sparse.h"

#define NAME          "sparsevec"
#define HEAD_BYTES    4u
#define ELEMENT_BYTES 8u
#define SIGN          (1u << 31)

/* ---- elements ---- */

static uint32_t
word_at(struct str s, size_t at)
{
	struct cur c = cur_of(str_skip(s, at));

	return cur_le32(&c);
}

uint32_t
ex_sparse_dims(struct val v)
{
	return word_at(v.u.s, 0);
}

uint32_t
ex_sparse_count(struct val v)
{
	return (uint32_t)(v.u.s.len / ELEMENT_BYTES);
}

struct ex_sparse_element
ex_sparse_get(struct val v, uint32_t i)
{
	size_t at = HEAD_BYTES + (size_t)i * ELEMENT_BYTES;

	return (struct ex_sparse_element){
	    word_at(v.u.s, at), float_of_bits(word_at(v.u.s, at + 4))};
}

static struct err *
check_count(struct arena *a, int64_t n)
{
	return n <= EX_VEC_DIMS_MAX
		   ? NULL
		   : ERR(a, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
			 NAME " cannot have more than %u non-zero elements",
			 EX_VEC_DIMS_MAX);
}

struct err *
ex_sparse_append(struct buf *b, struct ex_sparse_element e)
{
	if (e.x == 0)
		return NULL;
	TRY(check_count(b->arena, (int64_t)(b->len / ELEMENT_BYTES) + 1));
	buf_le32(b, e.at);
	return ex_vec_append(b, EX_SPARSEVEC, e.x);
}

struct err *
ex_sparse_make(
    struct arena *a, const float *elements, uint32_t n, struct val *out)
{
	struct buf b;

	buf_init(&b, a);
	buf_le32(&b, n);
	for (uint32_t i = 0; i < n; i++) {
		guard_poll();
		TRY(ex_sparse_append(
		    &b, (struct ex_sparse_element){i, elements[i]}));
	}
	ex_set_str(out, buf_view(&b));
	return NULL;
}

static struct err *
bad_data(struct arena *a, const char *message)
{
	return ERR(a, ERRCODE_DATA_EXCEPTION, "%s", message);
}

/* `previous` is -1 for the first element. */
static struct err *
check_position(struct arena *a, int64_t previous, int64_t at, int64_t dims)
{
	if (at < 0 || at >= dims)
		return bad_data(a, NAME " index out of bounds");
	if (at < previous)
		return bad_data(a, NAME " indices must be in ascending order");
	return at == previous
		   ? bad_data(a, NAME " indices must not contain duplicates")
		   : NULL;
}

static struct err *
check_typmod(struct arena *a, int32_t typmod, uint32_t dims)
{
	return typmod < 0 ? NULL
			  : ex_vec_check_expected(a, (uint32_t)typmod, dims);
}

static struct err *
apply_typmod(struct arena *a, struct val v, int32_t typmod, bool is_explicit,
    struct val *out)
{
	UNUSED(is_explicit);
	*out = v;
	return check_typmod(a, typmod, ex_sparse_dims(v));
}

static struct err *
typmod_in(struct arena *a, const int32_t *args, size_t n, int32_t *out)
{
	return ex_vec_typmod_in(a, EX_SPARSEVEC, args, n, out);
}

/* ---- text: {position:number,...}/dimensions, with positions from 1 ---- */

/* Reads a number at *at, and the white space around it. */
static bool
read_integer(const char **at, int64_t *out)
{
	const char *start = *at;
	char *end;

	*out = strtoll(start, &end, 10);
	*at = end + strspn(end, EX_VEC_SPACES);
	return end != start;
}

/* Passes the character, if it is next, and the white space after it. */
static bool
passes(const char **at, char c)
{
	if (**at != c)
		return false;
	*at += 1 + strspn(*at + 1, EX_VEC_SPACES);
	return true;
}

/* Appends the pairs as they come, zeros included. */
static struct err *
read_pairs(struct buf *b, struct str text, const char **at)
{
	int64_t n = 0, position;

	do {
		TRY(check_count(b->arena, ++n));
		if (!read_integer(at, &position) || !passes(at, ':'))
			return ex_bad_text(b->arena, NAME, text);
		buf_le32(b, position > 0 && position <= EX_SPARSE_DIMS_MAX
				? (uint32_t)position - 1
				: UINT32_MAX);
		TRY(ex_vec_read_element(b, EX_SPARSEVEC, text, at));
	} while (passes(at, ','));
	return passes(at, '}') ? NULL : ex_bad_text(b->arena, NAME, text);
}

static int
by_position(const void *x, const void *y)
{
	uint32_t a = word_at(str_of(x, ELEMENT_BYTES), 0);
	uint32_t b = word_at(str_of(y, ELEMENT_BYTES), 0);

	return (a > b) - (a < b);
}

/* `read` has the pairs after room for the dimensions. */
static struct err *
sort_pairs(struct buf *read, uint32_t dims, struct val *out)
{
	struct val all = val_str(EX_SPARSEVEC, buf_view(read));
	int64_t previous = -1;
	struct buf b;

	qsort(read->p + HEAD_BYTES, ex_sparse_count(all), ELEMENT_BYTES,
	    by_position);
	buf_init(&b, read->arena);
	buf_le32(&b, dims);
	for (uint32_t i = 0; i < ex_sparse_count(all); i++) {
		struct ex_sparse_element e = ex_sparse_get(all, i);

		if (e.x == 0)
			continue;
		TRY(check_position(b.arena, previous, e.at, dims));
		TRY(ex_sparse_append(&b, e));
		previous = e.at;
	}
	ex_set_str(out, buf_view(&b));
	return NULL;
}

static struct err *
text_in(struct arena *a, const struct ex_env *env, struct str text,
    int32_t typmod, struct val *out)
{
	const char *at = arena_cstr(a, text);
	int64_t dims;
	struct buf b;

	UNUSED(env);
	buf_init(&b, a);
	buf_le32(&b, 0);
	at += strspn(at, EX_VEC_SPACES);
	if (!passes(&at, '{'))
		return err_detail(ex_bad_text(a, NAME, text),
		    "Vector contents must start with \"{\".");
	if (!passes(&at, '}'))
		TRY(read_pairs(&b, text, &at));
	if (!passes(&at, '/'))
		return err_detail(
		    ex_bad_text(a, NAME, text), "Unexpected end of input.");
	if (!read_integer(&at, &dims))
		return ex_bad_text(a, NAME, text);
	if (*at)
		return err_detail(
		    ex_bad_text(a, NAME, text), "Junk after closing.");
	TRY(ex_vec_check_dims(a, EX_SPARSEVEC, dims));
	TRY(check_typmod(a, typmod, (uint32_t)dims));
	return sort_pairs(&b, (uint32_t)dims, out);
}

static void
text_out(struct buf *b, const struct ex_env *env, struct val v)
{
	UNUSED(env);
	buf_u8(b, '{');
	for (uint32_t i = 0; i < ex_sparse_count(v); i++) {
		struct ex_sparse_element e = ex_sparse_get(v, i);

		buf_printf(b, "%s%u:", i ? "," : "", e.at + 1);
		ex_type_def_float4.out(
		    b, &ex_env_default, val_double(EX_FLOAT4, (double)e.x));
	}
	buf_printf(b, "}/%u", ex_sparse_dims(v));
}

/* ---- binary: dimensions, count, zero, positions, numbers (4 each) ---- */

static struct err *
check_head(struct arena *a, int32_t dims, int32_t n, int32_t typmod)
{
	TRY(ex_vec_check_dims(a, EX_SPARSEVEC, dims));
	if (n < 0)
		return bad_data(
		    a, NAME " cannot have negative number of elements");
	TRY(check_count(a, n));
	if (n > dims)
		return ERR(a, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
		    NAME " cannot have more elements than dimensions");
	return check_typmod(a, typmod, (uint32_t)dims);
}

static struct err *
binary_in(struct arena *a, struct str bytes, int32_t typmod, struct val *out)
{
	struct cur c = cur_of(bytes), positions;
	int32_t dims = (int32_t)cur_be32(&c), n = (int32_t)cur_be32(&c);
	int32_t unused = (int32_t)cur_be32(&c);
	int64_t previous = -1;
	struct buf b;

	if (!cur_ok(&c))
		return ex_recv_end(a, &c);
	TRY(check_head(a, dims, n, typmod));
	if (unused)
		return ERR(a, ERRCODE_DATA_EXCEPTION,
		    "expected unused to be 0, not %d", unused);
	positions = c;
	for (int32_t i = 0; i < n; i++)
		(void)cur_be32(&c);
	buf_init(&b, a);
	buf_le32(&b, (uint32_t)dims);
	for (int32_t i = 0; i < n; i++) {
		uint32_t at = cur_be32(&positions);
		float x = float_of_bits(cur_be32(&c));

		if (!cur_ok(&c))
			break;
		TRY(check_position(a, previous, at, dims));
		if (x == 0)
			return bad_data(a, "binary representation of " NAME
					   " cannot contain zero values");
		TRY(ex_sparse_append(&b, (struct ex_sparse_element){at, x}));
		previous = at;
	}
	ex_set_str(out, buf_view(&b));
	return ex_recv_end(a, &c);
}

static void
binary_out(struct buf *b, struct val v)
{
	uint32_t n = ex_sparse_count(v);

	buf_be32(b, ex_sparse_dims(v));
	buf_be32(b, n);
	buf_be32(b, 0);
	for (uint32_t i = 0; i < n; i++)
		buf_be32(b, ex_sparse_get(v, i).at);
	for (uint32_t i = 0; i < n; i++)
		buf_be32(b, float_bits(ex_sparse_get(v, i).x));
}

/* ---- rows ---- */

static bool
row_dec(struct arena *a, struct str bytes, struct val *v)
{
	struct val all = val_str(EX_SPARSEVEC, bytes);
	uint32_t next = 0, dims;

	if (bytes.len % ELEMENT_BYTES != HEAD_BYTES ||
	    bytes.len / ELEMENT_BYTES > EX_VEC_DIMS_MAX)
		return false;
	dims = ex_sparse_dims(all);
	for (uint32_t i = 0; i < ex_sparse_count(all); i++) {
		struct ex_sparse_element e = ex_sparse_get(all, i);

		if (e.at < next || e.at >= dims || e.x == 0 || !isfinite(e.x))
			return false;
		next = e.at + 1;
	}
	return dims && dims <= EX_SPARSE_DIMS_MAX &&
	       ex_row_dec_bytes(a, bytes, v);
}

/* ---- order ---- */

/* Returns the rank of element i, or of the end if it is the last. The other
 * vector has a zero where the earlier of two ranks is. So the end and negative
 * numbers sort by their position, and after them positive numbers in reverse.
 */
static uint64_t
rank_at(struct val v, uint32_t i)
{
	struct ex_sparse_element e;

	if (i == ex_sparse_count(v))
		return (uint64_t)(2 * ex_sparse_dims(v)) << 32;
	e = ex_sparse_get(v, i);
	return e.x < 0 ? (uint64_t)(2 * e.at + 1) << 32 | ~float_bits(e.x)
		       : (uint64_t)~e.at << 32 | float_bits(e.x);
}

static int
compare(struct val x, struct val y)
{
	for (uint32_t i = 0; i <= ex_sparse_count(x); i++)
		if (rank_at(x, i) != rank_at(y, i))
			return rank_at(x, i) < rank_at(y, i) ? -1 : 1;
	return 0;
}

static void
key_enc(struct buf *b, enum cl_tag tag, struct cl_key_order o, struct val v)
{
	struct buf ranks;

	buf_init(&ranks, b->arena);
	for (uint32_t i = 0; i <= ex_sparse_count(v); i++)
		buf_be64(&ranks, rank_at(v, i));
	cl_key_bytes(b, tag, o, buf_view(&ranks));
}

static bool
key_dec(struct cur *c, struct cl_key_order o, struct arena *a, struct val *v)
{
	struct cur ranks, end;
	struct buf b;
	uint64_t last;

	if (!ex_key_dec_bytes(c, o, a, v) || !v->u.s.len ||
	    v->u.s.len % sizeof last)
		return false;
	ranks = cur_of(str_of(v->u.s.p, v->u.s.len - sizeof last));
	end = cur_of(str_skip(v->u.s, ranks.left));
	last = cur_be64(&end);
	buf_init(&b, a);
	buf_le32(&b, (uint32_t)(last >> 33));
	while (ranks.left) {
		uint32_t place = cur_be32(&ranks), bits = cur_be32(&ranks);

		if (bits & SIGN || !(place & (SIGN | 1)))
			return false;
		buf_le32(&b, place & SIGN ? ~place : place / 2);
		buf_le32(&b, place & SIGN ? bits : ~bits);
	}
	return last == last >> 33 << 33 && row_dec(a, buf_view(&b), v);
}

const struct ex_type ex_type_def_sparsevec = {.oid = EX_SPARSEVEC,
    .name = NAME,
    .sql_name = NAME,
    .len = -1,
    .category = 'U',
    .array = EX_SPARSEVEC + 1,
    .tag = CL_TAG_BYTEA,
    .in = text_in,
    .out = text_out,
    .recv = binary_in,
    .send = binary_out,
    .cmp = compare,
    .apply_typmod = apply_typmod,
    .key_enc = key_enc,
    .key_dec = key_dec,
    .row_enc = ex_row_enc_bytes,
    .row_dec = row_dec,
    .typmod_in = typmod_in};
