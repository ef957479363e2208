/* point: two coordinates, without an order.  The value, the wire form and the
 * row form hold x and y as big-endian doubles. */
#include <math.h>

#include "expr/func_int.h"
#include "expr/type_impl.h"

#define POINT_SIZE 16

static struct val
coordinate(struct val point, size_t i)
{
	struct cur c = cur_of(str_skip(point.u.s, i * 8));
	uint64_t bits = cur_be64(&c);
	double d;

	memcpy(&d, &bits, sizeof d);
	return val_double(EX_FLOAT8, d);
}

static struct val
point_of(struct arena *a, const struct val *xy)
{
	struct buf b;

	buf_init(&b, a);
	ex_send(&b, xy[0]);
	ex_send(&b, xy[1]);
	return val_str(EX_POINT, buf_view(&b));
}

/* "(x,y)" or "x,y" */
static struct err *
point_in(struct arena *a, const struct ex_env *env, struct str text,
    int32_t typmod, struct val *out)
{
	struct str s = ex_trim(text);
	const char *comma;
	struct val xy[2];
	struct err *e;
	size_t n;

	UNUSED(typmod);
	if (s.len > 1 && s.p[0] == '(' && s.p[s.len - 1] == ')')
		s = str_of(s.p + 1, s.len - 2);
	comma = s.len ? memchr(s.p, ',', s.len) : NULL;
	if (!comma)
		return ex_bad_text(a, "point", text);
	n = (size_t)(comma - s.p);
	e = ex_in(a, env, EX_FLOAT8, -1, ex_trim(str_of(s.p, n)), &xy[0]);
	if (!e)
		e = ex_in(
		    a, env, EX_FLOAT8, -1, ex_trim(str_skip(s, n + 1)), &xy[1]);
	if (e)
		return err_is(e, ERRCODE_INVALID_TEXT_REPRESENTATION)
			   ? ex_bad_text(a, "point", text)
			   : e;
	*out = point_of(a, xy);
	return NULL;
}

static void
point_out(struct buf *b, const struct ex_env *env, struct val v)
{
	for (size_t i = 0; i < 2; i++) {
		buf_u8(b, i ? ',' : '(');
		ex_out(b, env, coordinate(v, i));
	}
	buf_u8(b, ')');
}

static struct err *
point_recv(struct arena *a, struct str bytes, int32_t typmod, struct val *out)
{
	struct cur c = cur_of(bytes);

	UNUSED(typmod);
	(void)cur_bytes(&c, POINT_SIZE);
	TRY(ex_recv_end(a, &c));
	*out = val_str(EX_POINT, arena_str(a, bytes));
	return NULL;
}

static bool
point_row_dec(struct arena *a, struct str bytes, struct val *v)
{
	return bytes.len == POINT_SIZE && ex_row_dec_bytes(a, bytes, v);
}

static const struct ex_type point_type = {
    .oid = EX_POINT,
    .name = "point",
    .sql_name = "point",
    .len = POINT_SIZE,
    .category = 'G',
    .array = 1017,
    .tag = CL_TAG_POINT,
    .in = point_in,
    .out = point_out,
    .recv = point_recv,
    .send = ex_send_bytes,
    .row_enc = ex_row_enc_bytes,
    .row_dec = point_row_dec,
};

BODY(construct)
{
	UNUSED(n);
	*out = point_of(ctx->arena, args);
	return NULL;
}

/* Not hypot(), whose last digit differs from PostgreSQL's. */
static double
length_of(double x, double y)
{
	double ratio = x > y ? y / x : x / y;

	if (!isfinite(x) || !isfinite(y) || x == 0 || y == 0)
		return hypot(x, y);
	return fmax(x, y) * sqrt(1 + ratio * ratio);
}

BODY(distance)
{
	double d[2];
	bool finite = true;

	UNUSED(n);
	for (size_t i = 0; i < 2; i++) {
		double from = coordinate(args[0], i).u.d,
		       to = coordinate(args[1], i).u.d;

		finite = finite && isfinite(from) && isfinite(to);
		d[i] = to - from;
	}
	ex_set_double(out, length_of(fabs(d[0]), fabs(d[1])));
	if (finite && isinf(out->u.d))
		return ERR(ctx->arena, ERRCODE_NUMERIC_VALUE_OUT_OF_RANGE,
		    "value out of range: overflow");
	return NULL;
}

static const struct ex_func funcs[] = {
    FN(1440, "point", construct, EX_POINT, EX_FLOAT8, EX_FLOAT8),
    FN(991, "point_distance", distance, EX_FLOAT8, EX_POINT, EX_POINT),
};
static const struct ex_op ops[] = {{"<->", EX_POINT, EX_POINT, 991}};
static const struct ex_type *const types[] = {&point_type};
EX_AREA(ex_funcs_point, EX_WITH(ops), EX_WITH(types));
