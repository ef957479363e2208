/* Subscripts 0 and 1: the coordinates of a point, and the corners of a box. */
#include "expr/extension/extension.h"
#include "expr/geometry/shape.h"

enum { POINT_FETCH = 2140000, POINT_ASSIGN, BOX_FETCH, BOX_ASSIGN };

const struct ex_subscript ex_point_subscript = {
    EX_POINT, POINT_FETCH, POINT_ASSIGN};
const struct ex_subscript ex_box_subscript = {EX_BOX, BOX_FETCH, BOX_ASSIGN};

static struct str
half(struct val v, int64_t i)
{
	size_t size = v.u.s.len / 2;

	return str_of(v.u.s.p + (i ? size : 0), size);
}

BODY(fetch)
{
	UNUSED(n);
	if (args[1].u.i != 0 && args[1].u.i != 1)
		return NULL;
	return ex_recv(
	    ctx->arena, out->type, -1, half(args[0], args[1].u.i), out);
}

/* An element cannot be NULL, so assigning NULL changes nothing. */
BODY(assign)
{
	struct buf b;

	UNUSED(n);
	if (args[2].null)
		return ERR(ctx->arena, ERRCODE_NULL_VALUE_NOT_ALLOWED,
		    "array subscript in assignment must not be null");
	*out = args[0];
	if (args[0].null || args[1].null)
		return NULL;
	if (args[2].u.i != 0 && args[2].u.i != 1)
		return ERR(ctx->arena, ERRCODE_ARRAY_SUBSCRIPT_ERROR,
		    "array subscript out of range");
	buf_init(&b, ctx->arena);
	for (int64_t i = 0; i < 2; i++)
		if (i == args[2].u.i)
			ex_send(&b, args[1]);
		else
			buf_str(&b, half(args[0], i));
	ex_set_str(out, buf_view(&b));
	return NULL;
}

static const struct ex_func funcs[] = {
    FN(POINT_FETCH, "skaidb.point_element", fetch, EX_FLOAT8, EX_POINT,
	EX_INT4),
    FN_NULLS(POINT_ASSIGN, "skaidb.point_set_element", assign, EX_IMMUTABLE,
	EX_POINT, EX_POINT, EX_FLOAT8, EX_INT4),
    FN(BOX_FETCH, "skaidb.box_element", fetch, EX_POINT, EX_BOX, EX_INT4),
    FN_NULLS(BOX_ASSIGN, "skaidb.box_set_element", assign, EX_IMMUTABLE, EX_BOX,
	EX_BOX, EX_POINT, EX_INT4),
};
EX_FUNCS(ex_funcs_shape_subscript);
