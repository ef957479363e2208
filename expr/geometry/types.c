/* The text and binary formats of shapes. */
#include "base/guard.h"
#include "expr/func_int.h"
#include "expr/geometry/shape.h"
#include "expr/type_impl.h"

#define BOX_BYTES    32
#define CIRCLE_BYTES 24

/* ---- text input ---- */

struct reader {
	struct arena *arena;
	const struct ex_env *env;
	uint32_t type;
	struct str whole, rest;
	struct buf value;
};

static struct err *
malformed(const struct reader *r)
{
	return ex_bad_text(r->arena, ex_type(r->type)->name, r->whole);
}

static bool
take(struct str *text, char c)
{
	if (!text->len || text->p[0] != c)
		return false;
	*text = ex_trim(str_skip(*text, 1));
	return true;
}

static struct err *
expect(struct reader *r, char c)
{
	return take(&r->rest, c) ? NULL : malformed(r);
}

static struct err *
read_number(struct reader *r)
{
	struct str word = str_of(r->rest.p, 0);
	struct err *e;
	struct val v;

	while (word.len < r->rest.len &&
	       !strchr(",()> \t\n\v\f\r", word.p[word.len])) {
		guard_poll();
		word.len++;
	}
	e = ex_in(r->arena, r->env, EX_FLOAT8, -1, word, &v);
	if (e)
		return err_is(e, ERRCODE_INVALID_TEXT_REPRESENTATION)
			   ? malformed(r)
			   : e;
	r->rest = ex_trim(str_skip(r->rest, word.len));
	ex_send(&r->value, v);
	return NULL;
}

/* Reads "(x,y)" or "x,y". */
static struct err *
read_point(struct reader *r)
{
	bool enclosed = take(&r->rest, '(');

	TRY(read_number(r));
	TRY(expect(r, ','));
	TRY(read_number(r));
	return enclosed ? expect(r, ')') : NULL;
}

/* Takes a parenthesis that encloses the whole value, not just its first point.
 */
static bool
take_outer(struct reader *r)
{
	struct str inner = r->rest;

	return take(&inner, '(') && inner.len &&
	       (inner.p[0] == '(' || (r->type != EX_CIRCLE &&
					 !memchr(inner.p, '(', inner.len))) &&
	       take(&r->rest, '(');
}

static struct err *
read_points(struct reader *r, size_t n)
{
	bool enclosed = take_outer(r);

	for (size_t i = 0; i < n; i++) {
		TRY(read_point(r));
		(void)take(&r->rest, ',');
	}
	return enclosed ? expect(r, ')') : NULL;
}

static struct err *
read_polygon(struct reader *r)
{
	size_t numbers = 1;

	for (size_t i = 0; i < r->rest.len; i++)
		numbers += r->rest.p[i] == ',';
	if (numbers % 2)
		return malformed(r);
	TRY(ex_room(
	    &(struct ex_ctx){.arena = r->arena}, numbers * sizeof(double)));
	buf_be32(&r->value, (uint32_t)(numbers / 2));
	return read_points(r, numbers / 2);
}

static struct err *
read_circle(struct reader *r)
{
	bool enclosed = take(&r->rest, '<') || take_outer(r);

	TRY(read_point(r));
	(void)take(&r->rest, ',');
	TRY(read_number(r));
	return enclosed && !take(&r->rest, '>') ? expect(r, ')') : NULL;
}

/* Orders the corners of a box. Returns false for a negative radius. */
static bool
normalize(struct arena *a, struct val *v)
{
	struct ex_shape_view s = ex_shape_open(*v);

	if (s.type == EX_BOX)
		*v =
		    ex_box_val(a, ex_shape_point(&s, 0), ex_shape_point(&s, 1));
	return !(s.radius < 0);
}

static struct err *
shape_in(struct arena *a, const struct ex_env *env, struct str text,
    int32_t typmod, struct val *out)
{
	struct reader r = {a, env, out->type, text, .rest = ex_trim(text)};

	UNUSED(typmod);
	buf_init(&r.value, a);
	TRY(r.type == EX_POINT    ? read_point(&r)
	    : r.type == EX_BOX    ? read_points(&r, 2)
	    : r.type == EX_CIRCLE ? read_circle(&r)
				  : read_polygon(&r));
	*out = val_str(r.type, buf_view(&r.value));
	return r.rest.len || !normalize(a, out) ? malformed(&r) : NULL;
}

/* ---- text output ---- */

static void
put_number(struct buf *b, const struct ex_env *env, char before, double d)
{
	buf_u8(b, (uint8_t)before);
	ex_out(b, env, val_double(EX_FLOAT8, d));
}

static void
shape_out(struct buf *b, const struct ex_env *env, struct val v)
{
	struct ex_shape_view s = ex_shape_open(v);
	bool circle = s.type == EX_CIRCLE;
	bool enclosed = circle || s.type == EX_POLYGON;

	if (enclosed)
		buf_u8(b, circle ? '<' : '(');
	for (uint32_t i = 0; i < s.n; i++) {
		struct ex_point p = ex_shape_point(&s, i);

		guard_poll();
		if (i)
			buf_u8(b, ',');
		put_number(b, env, '(', p.x);
		put_number(b, env, ',', p.y);
		buf_u8(b, ')');
	}
	if (circle)
		put_number(b, env, ',', s.radius);
	if (enclosed)
		buf_u8(b, circle ? '>' : ')');
}

/* ---- binary input ---- */

/* Passes over one value. Returns false for a bad number of vertices. */
static bool
skip_value(struct cur *c, uint32_t type)
{
	size_t size = type == EX_POINT ? EX_POINT_BYTES
		      : type == EX_BOX ? BOX_BYTES
		      : type == EX_CIRCLE
			  ? CIRCLE_BYTES
			  : (size_t)cur_be32(c) * EX_POINT_BYTES;

	if (cur_ok(c) && (!size || size > INT32_MAX))
		return false;
	(void)cur_bytes(c, size);
	return true;
}

static struct err *
shape_recv(struct arena *a, struct str bytes, int32_t typmod, struct val *out)
{
	struct cur c = cur_of(bytes);

	UNUSED(typmod);
	if (!skip_value(&c, out->type))
		return ERR(a, ERRCODE_INVALID_BINARY_REPRESENTATION,
		    "invalid number of points in external \"polygon\" value");
	TRY(ex_recv_end(a, &c));
	*out = val_str(out->type, arena_str(a, bytes));
	if (!normalize(a, out))
		return ERR(a, ERRCODE_INVALID_BINARY_REPRESENTATION,
		    "invalid radius in external \"circle\" value");
	return NULL;
}

static bool
shape_row_dec(struct arena *a, struct str bytes, struct val *v)
{
	struct cur c = cur_of(bytes);

	return skip_value(&c, v->type) && cur_done(&c) &&
	       ex_row_dec_bytes(a, bytes, v);
}

#define SHAPE(name_, oid_, array_, len_, tag_)                                 \
	static const struct ex_type name_ = {.oid = (oid_),                    \
	    .name = #name_,                                                    \
	    .sql_name = #name_,                                                \
	    .len = (len_),                                                     \
	    .category = 'G',                                                   \
	    .array = (array_),                                                 \
	    .tag = (tag_),                                                     \
	    .in = shape_in,                                                    \
	    .out = shape_out,                                                  \
	    .recv = shape_recv,                                                \
	    .send = ex_send_bytes,                                             \
	    .row_enc = ex_row_enc_bytes,                                       \
	    .row_dec = shape_row_dec}
SHAPE(point, EX_POINT, 1017, EX_POINT_BYTES, CL_TAG_POINT);
SHAPE(box, EX_BOX, 1020, BOX_BYTES, CL_TAG_BYTEA);
SHAPE(polygon, EX_POLYGON, 1027, -1, CL_TAG_BYTEA);
SHAPE(circle, EX_CIRCLE, 719, CIRCLE_BYTES, CL_TAG_BYTEA);

static const struct ex_type *const types[] = {&point, &box, &polygon, &circle};
const struct ex_funcs ex_funcs_shape_types = {EX_WITH(types)};
