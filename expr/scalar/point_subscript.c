#include "expr/scalar/point_subscript.h"

enum { FN_FETCH = 2140000, FN_ASSIGN };

const struct ex_subscript ex_point_subscript = {EX_POINT, FN_FETCH, FN_ASSIGN};

double
ex_point_coordinate(struct val point, size_t i)
{
	struct cur c = cur_of(str_skip(point.u.s, i * sizeof(double)));
	union {
		uint64_t bits;
		double value;
	} number = {cur_be64(&c)};

	return number.value;
}

BODY(fetch)
{
	UNUSED(ctx);
	UNUSED(n);
	if (args[1].u.i == 0 || args[1].u.i == 1)
		ex_set_double(
		    out, ex_point_coordinate(args[0], (size_t)args[1].u.i));
	return NULL;
}

/* A coordinate cannot be NULL, so assigning NULL changes nothing. */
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
	for (size_t i = 0; i < 2; i++)
		ex_send(&b, i == (size_t)args[2].u.i
				? args[1]
				: val_double(EX_FLOAT8,
				      ex_point_coordinate(args[0], i)));
	ex_set_str(out, buf_view(&b));
	return NULL;
}

static const struct ex_func funcs[] = {
    FN(FN_FETCH, "skaidb.point_element", fetch, EX_FLOAT8, EX_POINT, EX_INT4),
    FN_NULLS(FN_ASSIGN, "skaidb.point_set_element", assign, EX_IMMUTABLE,
	EX_POINT, EX_POINT, EX_FLOAT8, EX_INT4),
};
EX_FUNCS(ex_funcs_point_subscript);
