/* The text form, binary form and order of cubes. */
#include <math.h>
#include <stdlib.h>

#include "base/float_bits.h"
#include "expr/extension/cube/cube.h"

#define POINT_FLAG 0x80000000u
#define SIGN_BIT   (UINT64_C(1) << 63)

static uint32_t
header_of(struct val v)
{
	struct cur c = cur_of(v.u.s);

	return cur_be32(&c);
}

uint32_t
ex_cube_dims(struct val v)
{
	return header_of(v) & ~POINT_FLAG;
}

bool
ex_cube_is_point(struct val v)
{
	return header_of(v) & POINT_FLAG;
}

static double
number_at(struct val v, size_t i)
{
	struct cur c = cur_of(str_skip(v.u.s, 4 + 8 * i));

	return double_of_bits(cur_be64(&c));
}

struct cube_side
ex_cube_side(struct val v, uint32_t i)
{
	uint32_t n = ex_cube_dims(v);

	if (i >= n)
		return (struct cube_side){0, 0};
	return (struct cube_side){
	    number_at(v, i), number_at(v, ex_cube_is_point(v) ? i : n + i)};
}

uint64_t
ex_cube_rank(double d)
{
	uint64_t bits;

	if (isnan(d) || d == 0)
		return d == 0 ? SIGN_BIT : UINT64_MAX;
	bits = double_bits(d);
	return bits & SIGN_BIT ? ~bits : bits | SIGN_BIT;
}

struct cube_side
ex_cube_extent(struct val v, uint32_t i)
{
	struct cube_side s = ex_cube_side(v, i);

	return s.from > s.to || isnan(s.from) ? (struct cube_side){s.to, s.from}
					      : s;
}

void
ex_cube_make(
    struct arena *a, const struct cube_side *sides, uint32_t n, struct val *out)
{
	bool point = true;
	struct buf b;

	ASSERT(n <= CUBE_DIMS_MAX);
	for (uint32_t i = 0; i < n; i++)
		point &=
		    ex_cube_rank(sides[i].from) == ex_cube_rank(sides[i].to);
	buf_init(&b, a);
	buf_be32(&b, point ? n | POINT_FLAG : n);
	for (uint32_t i = 0; i < (point ? n : 2 * n); i++)
		ex_send(&b, val_double(EX_FLOAT8,
				i < n ? sides[i].from : sides[i - n].to));
	ex_set_str(out, buf_view(&b));
}

struct err *
ex_cube_too_large(struct err *e)
{
	return err_detail(
	    e, "A cube cannot have more than %u dimensions.", CUBE_DIMS_MAX);
}

/* ---- text ---- */

struct reader {
	struct arena *arena;
	const char *at;
};

struct corner {
	double x[CUBE_DIMS_MAX];
	uint32_t n;
	struct buf text; /* for messages */
};

/* Skips white space, and returns the decimal number that follows, if any. */
static struct str
next_number(struct reader *r)
{
	char *end;
	size_t len = 0;

	r->at += strspn(r->at, " \t\n\r\f\v");
	(void)strtod(r->at, &end);
	while (r->at + len < end && !strchr("xX(", r->at[len]))
		len++;
	return str_of(r->at, len);
}

static bool
accept_char(struct reader *r, char c)
{
	if (next_number(r).len || *r->at != c)
		return false;
	r->at++;
	return true;
}

static struct err *
invalid(const struct reader *r)
{
	return ERR(r->arena, ERRCODE_INVALID_TEXT_REPRESENTATION,
	    "invalid input syntax for cube");
}

static struct err *
unexpected(struct reader *r)
{
	struct str token = next_number(r);

	if (!*r->at)
		return err_detail(invalid(r), "syntax error at end of input");
	while (!token.len || (token.p[token.len] & 0xc0) == 0x80)
		token.len++;
	return err_detail(
	    invalid(r), "syntax error at or near \"%.*s\"", STR_FMT(token));
}

static struct err *
expect_char(struct reader *r, char c)
{
	return accept_char(r, c) ? NULL : unexpected(r);
}

static struct err *
read_corner(struct reader *r, bool enclosed, struct corner *c)
{
	buf_init(&c->text, r->arena);
	c->n = 0;
	if (enclosed && accept_char(r, ')'))
		return NULL;
	do {
		struct str number = next_number(r);
		struct val v;

		if (!number.len)
			return unexpected(r);
		if (c->n == CUBE_DIMS_MAX)
			return ex_cube_too_large(invalid(r));
		TRY(ex_in(
		    r->arena, &ex_env_default, EX_FLOAT8, -1, number, &v));
		buf_printf(
		    &c->text, "%s%.*s", c->n ? "," : "", STR_FMT(number));
		c->x[c->n++] = v.u.d;
		r->at += number.len;
	} while (accept_char(r, ','));
	return enclosed ? expect_char(r, ')') : NULL;
}

/* "x,y", "(x,y)", "(x,y),(x,y)" or "[(x,y),(x,y)]" */
struct err *
ex_cube_in(struct arena *a, const struct ex_env *env, struct str text,
    int32_t typmod, struct val *out)
{
	struct reader r = {a, arena_cstr(a, text)};
	bool brackets = accept_char(&r, '['), enclosed = accept_char(&r, '(');
	struct cube_side sides[CUBE_DIMS_MAX];
	struct corner from, to;

	UNUSED(env);
	UNUSED(typmod);
	TRY(brackets && !enclosed ? unexpected(&r) : NULL);
	TRY(read_corner(&r, enclosed, &from));
	to = from;
	if (accept_char(&r, ',')) {
		TRY(expect_char(&r, '('));
		TRY(read_corner(&r, true, &to));
		TRY(brackets ? expect_char(&r, ']') : NULL);
	} else if (brackets) {
		return unexpected(&r);
	}
	if (from.n != to.n)
		return err_detail(invalid(&r),
		    "Different point dimensions in (%s) and (%s).",
		    buf_cstr(&from.text), buf_cstr(&to.text));
	TRY(expect_char(&r, '\0'));
	for (uint32_t i = 0; i < from.n; i++)
		sides[i] = (struct cube_side){from.x[i], to.x[i]};
	ex_cube_make(a, sides, from.n, out);
	return NULL;
}

void
ex_cube_out(struct buf *b, const struct ex_env *env, struct val v)
{
	uint32_t n = ex_cube_dims(v);

	buf_u8(b, '(');
	for (uint32_t i = 0; i < (ex_cube_is_point(v) ? n : 2 * n); i++) {
		if (i)
			buf_str(b, i == n ? STR("),(") : STR(", "));
		ex_out(b, env, val_double(EX_FLOAT8, number_at(v, i)));
	}
	buf_u8(b, ')');
}

/* ---- rows and the binary protocol ---- */

struct err *
ex_cube_recv(struct arena *a, struct str bytes, int32_t typmod, struct val *out)
{
	struct val sent = val_str(EX_CUBE, bytes);
	struct cube_side sides[CUBE_DIMS_MAX];
	struct cur c = cur_of(bytes);
	uint32_t n = cur_be32(&c) & ~POINT_FLAG;

	UNUSED(typmod);
	if (n > CUBE_DIMS_MAX)
		return ex_cube_too_large(ERR(a, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
		    "cube dimension is too large"));
	(void)cur_bytes(&c, (size_t)n * (ex_cube_is_point(sent) ? 8 : 16));
	TRY(ex_recv_end(a, &c));
	for (uint32_t i = 0; i < n; i++)
		sides[i] = ex_cube_side(sent, i);
	ex_cube_make(a, sides, n, out);
	return NULL;
}

bool
ex_cube_row_dec(struct arena *a, struct str bytes, struct val *v)
{
	struct val stored = val_str(EX_CUBE, bytes);
	uint32_t n = ex_cube_dims(stored);
	bool valid = ex_cube_is_point(stored);

	if (n > CUBE_DIMS_MAX || bytes.len != 4 + n * (valid ? 8 : 16))
		return false;
	for (uint32_t i = 0; i < n && !valid; i++)
		valid = ex_cube_rank(number_at(stored, i)) !=
			ex_cube_rank(number_at(stored, n + i));
	return valid && ex_row_dec_bytes(a, bytes, v);
}

/* ---- order ----
 *
 * Cubes sort by their lower bounds, then by their upper bounds, and then by
 * their number of dimensions. Missing bounds are 0. PostgreSQL compares the
 * common dimensions first, which is not transitive, so no key can follow it. */

static uint64_t
bound_rank(struct val v, uint32_t i, bool upper)
{
	struct cube_side s = ex_cube_extent(v, i);

	return ex_cube_rank(upper ? s.to : s.from);
}

int
ex_cube_cmp(struct val x, struct val y)
{
	uint32_t nx = ex_cube_dims(x), ny = ex_cube_dims(y);

	for (int upper = 0; upper < 2; upper++)
		for (uint32_t i = 0; i < nx || i < ny; i++) {
			uint64_t rx = bound_rank(x, i, upper),
				 ry = bound_rank(y, i, upper);

			if (rx != ry)
				return rx < ry ? -1 : 1;
		}
	return (nx > ny) - (nx < ny);
}

/* A key lists only the bounds that are not 0, each as a byte for its dimension
 * and its rank. That byte is below this one for a negative bound, and above it
 * for a positive one. */
#define END_OF_BOUNDS 127u

static struct str
key_of(struct arena *a, struct val v)
{
	struct buf b;

	buf_init(&b, a);
	for (int upper = 0; upper < 2; upper++) {
		for (uint32_t i = 0; i < ex_cube_dims(v); i++) {
			uint64_t rank = bound_rank(v, i, upper);

			if (rank == SIGN_BIT)
				continue;
			buf_u8(
			    &b, (uint8_t)(rank < SIGN_BIT ? i : UINT8_MAX - i));
			buf_be64(&b, rank);
		}
		buf_u8(&b, END_OF_BOUNDS);
	}
	buf_u8(&b, (uint8_t)ex_cube_dims(v));
	return buf_view(&b);
}

void
ex_cube_key_enc(
    struct buf *b, enum cl_tag tag, struct cl_key_order o, struct val v)
{
	cl_key_bytes(b, tag, o, key_of(b->arena, v));
}

bool
ex_cube_key_dec(
    struct cur *c, struct cl_key_order o, struct arena *a, struct val *v)
{
	struct cube_side sides[END_OF_BOUNDS + 1] = {{0, 0}};
	struct str key;
	struct cur bounds;
	uint32_t i;

	if (!ex_key_dec_bytes(c, o, a, v))
		return false;
	key = v->u.s;
	bounds = cur_of(key);
	for (int upper = 0; upper < 2; upper++)
		while (
		    (i = cur_u8(&bounds)) != END_OF_BOUNDS && cur_ok(&bounds)) {
			struct cube_side *s =
			    &sides[i < END_OF_BOUNDS ? i : UINT8_MAX - i];
			uint64_t rank = cur_be64(&bounds);

			*(upper ? &s->to : &s->from) = double_of_bits(
			    rank & SIGN_BIT ? rank ^ SIGN_BIT : ~rank);
		}
	i = cur_u8(&bounds);
	if (i > CUBE_DIMS_MAX)
		return false;
	ex_cube_make(a, sides, i, v);
	return str_eq(key, key_of(a, *v));
}
