/* The constructors of ranges and multiranges. */
#include "expr/func_int.h"
#include "expr/range/range.h"

static struct err *
read_flags(struct arena *a, struct val flags, struct ex_span *span)
{
	struct str s = flags.u.s;

	if (flags.null)
		return ERR(a, ERRCODE_DATA_EXCEPTION,
		    "range constructor flags argument must not be null");
	if (s.len != 2 || (s.p[0] != '[' && s.p[0] != '(') ||
	    (s.p[1] != ']' && s.p[1] != ')'))
		return err_hint(
		    ERR(a, ERRCODE_SYNTAX_ERROR, "invalid range bound flags"),
		    "Valid values are \"[]\", \"[)\", \"(]\", and \"()\".");
	span->lower.inclusive = s.p[0] == '[';
	span->upper.inclusive = s.p[1] == ']';
	return NULL;
}

/* The generic constructors can be called with any types. */
static struct err *
wrong_types(const struct ex_ctx *ctx)
{
	return ERR(
	    ctx->arena, ERRCODE_DATATYPE_MISMATCH, "range types do not match");
}

BODY(make_range)
{
	struct ex_span span = {
	    {.v = args[0], .inclusive = true}, {.v = args[1]}};
	struct ex_spans s = {.type = out->type, .subtype = args[0].type};
	uint32_t declared = ex_range_subtype(ctx->arena, out->type);

	if (ex_type(out->type)->tag != CL_TAG_RANGE ||
	    args[1].type != s.subtype || (declared && declared != s.subtype) ||
	    !ex_type(s.subtype)->row_dec)
		return wrong_types(ctx);
	if (n > 2)
		TRY(read_flags(ctx->arena, args[2], &span));
	TRY(ex_spans_add_given(ctx->arena, &s, span));
	return ex_spans_finish(ctx->arena, &s, out);
}

BODY(make_multirange)
{
	struct ex_spans s;

	if (!ex_is_multirange(out->type))
		return wrong_types(ctx);
	if (n == 1 && args[0].null)
		return NULL;
	TRY(ex_spans_begin(ctx->arena, out->type, &s));
	for (uint32_t i = 0; i < n; i++) {
		if (args[i].type != ex_multirange_range(out->type))
			return wrong_types(ctx);
		if (args[i].null)
			return ERR(ctx->arena, ERRCODE_NULL_VALUE_NOT_ALLOWED,
			    "multirange values cannot contain null members");
		ex_spans_add_all(ctx->arena, &s, args[i]);
	}
	ex_spans_merge(&s);
	return ex_spans_finish(ctx->arena, &s, out);
}

#define RANGE(id, name, type, sub)                                             \
	FN_NULLS(id, name, make_range, EX_IMMUTABLE, type, sub, sub),          \
	    FN_NULLS((id) + 1, name, make_range, EX_IMMUTABLE, type, sub, sub, \
		EX_TEXT)
#define MULTIRANGE(id, name, type, range)                                      \
	FN(id, name, make_multirange, type),                                   \
	    FN_VARIADIC(                                                       \
		(id) + 2, name, make_multirange, EX_IMMUTABLE, type, range)

static const struct ex_func funcs[] = {
    RANGE(3840, "int4range", EX_INT4RANGE, EX_INT4),
    RANGE(3844, "numrange", EX_NUMRANGE, EX_NUMERIC),
    RANGE(3933, "tsrange", EX_TSRANGE, EX_TIMESTAMP),
    RANGE(3937, "tstzrange", EX_TSTZRANGE, EX_TIMESTAMPTZ),
    RANGE(3941, "daterange", EX_DATERANGE, EX_DATE),
    RANGE(3945, "int8range", EX_INT8RANGE, EX_INT8),
    MULTIRANGE(4280, "int4multirange", EX_INT4MULTIRANGE, EX_INT4RANGE),
    MULTIRANGE(4283, "nummultirange", EX_NUMMULTIRANGE, EX_NUMRANGE),
    MULTIRANGE(4286, "tsmultirange", EX_TSMULTIRANGE, EX_TSRANGE),
    MULTIRANGE(4289, "tstzmultirange", EX_TSTZMULTIRANGE, EX_TSTZRANGE),
    MULTIRANGE(4292, "datemultirange", EX_DATEMULTIRANGE, EX_DATERANGE),
    MULTIRANGE(4295, "int8multirange", EX_INT8MULTIRANGE, EX_INT8RANGE),
    {FN_HEAD(EX_FN_MAKE_RANGE, "skaidb_make_range", EX_ANY, EX_ANY, EX_ANY,
	 EX_TEXT),
	.fn = make_range, .n_opt = 1},
    {FN_HEAD(EX_FN_MAKE_MULTIRANGE, "skaidb_make_multirange", EX_ANY, EX_ANY),
	.fn = make_multirange, .variadic = true, .n_opt = 1,
	.volatility = EX_STABLE},
};
EX_FUNCS(ex_funcs_range_make);
