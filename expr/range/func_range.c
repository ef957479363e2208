/* Functions and operators of ranges and multiranges.  Each body works on lists
 * of spans, so it serves both kinds in any combination. */
#include "expr/range/range.h"
#include "expr/scalar/ordering.h"

/* ---- bounds ---- */

/* The smallest span that contains v; false if v is empty. */
static bool
extent(struct val v, struct ex_span *out)
{
	struct ex_span_reader r = ex_span_open(v);
	struct ex_span later;

	if (!ex_span_next(&r, out))
		return false;
	while (ex_span_next(&r, &later))
		out->upper = later.upper;
	return true;
}

#define BOUND(fname, side)                                                     \
	BODY(fname)                                                            \
	{                                                                      \
		struct ex_span x;                                              \
                                                                               \
		UNUSED(ctx);                                                   \
		UNUSED(n);                                                     \
		if (extent(args[0], &x) && x.side.v.type == out->type)         \
			*out = x.side.v;                                       \
		return NULL;                                                   \
	}
BOUND(lower_bound, lower)
BOUND(upper_bound, upper)

/* A test of the extents x and y of the first and the last argument.  It is
 * false if one of them is empty. */
#define TEST(fname, test)                                                      \
	BODY(fname)                                                            \
	{                                                                      \
		struct ex_span x, y;                                           \
                                                                               \
		UNUSED(ctx);                                                   \
		ex_set_bool(out,                                               \
		    extent(args[0], &x) && extent(args[n - 1], &y) && (test)); \
		return NULL;                                                   \
	}
TEST(lower_inc, x.lower.inclusive)
TEST(upper_inc, x.upper.inclusive)
TEST(lower_inf, x.lower.v.null)
TEST(upper_inf, x.upper.v.null)
TEST(before, ex_bound_cmp(&x.upper, &y.lower) <= 0)
TEST(after, ex_bound_cmp(&x.lower, &y.upper) >= 0)
TEST(overleft, ex_bound_cmp(&x.upper, &y.upper) <= 0)
TEST(overright, ex_bound_cmp(&x.lower, &y.lower) >= 0)
TEST(adjacent, ex_span_touches(&x, &y) || ex_span_touches(&y, &x))

/* ---- containment ---- */

static bool
is_empty(struct val v)
{
	return !ex_span_open(v).rest.left;
}

/* Advances r and *at to the first span that ends after the bound; false if
 * there is none. */
static bool
seek(struct ex_span_reader *r, struct ex_span *at, const struct ex_bound *bound)
{
	while (ex_bound_cmp(&at->upper, bound) <= 0)
		if (!ex_span_next(r, at))
			return false;
	return true;
}

static bool
includes(struct val x, struct val y)
{
	struct ex_span_reader outer = ex_span_open(x), inner = ex_span_open(y);
	struct ex_span at, part;
	bool any = ex_span_next(&outer, &at);

	while (ex_span_next(&inner, &part))
		if (!any || !seek(&outer, &at, &part.lower) ||
		    ex_bound_cmp(&at.lower, &part.lower) > 0 ||
		    ex_bound_cmp(&at.upper, &part.upper) < 0)
			return false;
	return true;
}

static bool
has_element(struct val x, struct val element)
{
	struct ex_bound point = {.v = element, .inclusive = true};
	struct ex_span_reader r = ex_span_open(x);
	struct ex_span at;

	return ex_span_next(&r, &at) && seek(&r, &at, &point) &&
	       ex_bound_cmp(&at.lower, &point) <= 0;
}

static bool
intersects(struct val x, struct val y)
{
	struct ex_span_reader p = ex_span_open(x), q = ex_span_open(y);
	struct ex_span at, part;

	if (!ex_span_next(&p, &at))
		return false;
	while (ex_span_next(&q, &part) && seek(&p, &at, &part.lower))
		if (ex_bound_cmp(&at.lower, &part.upper) < 0)
			return true;
	return false;
}

#define PREDICATE(fname, test)                                                 \
	BODY(fname)                                                            \
	{                                                                      \
		UNUSED(ctx);                                                   \
		UNUSED(n);                                                     \
		ex_set_bool(out, test);                                        \
		return NULL;                                                   \
	}
PREDICATE(isempty, is_empty(args[0]))
PREDICATE(contains, includes(args[0], args[1]))
PREDICATE(contained_by, includes(args[1], args[0]))
PREDICATE(contains_element, has_element(args[0], args[1]))
PREDICATE(element_of, has_element(args[1], args[0]))
PREDICATE(overlaps, intersects(args[0], args[1]))

/* ---- sets ---- */

static struct ex_spans
empty_result(struct val like, const struct val *out)
{
	return (struct ex_spans){
	    .type = out->type, .subtype = ex_span_open(like).subtype};
}

static struct err *
finish(const struct ex_ctx *ctx, const struct ex_spans *s,
    const char *operation, struct val *out)
{
	if (s->n > 1 && !ex_is_multirange(s->type))
		return ERR(ctx->arena, ERRCODE_DATA_EXCEPTION,
		    "result of range %s would not be contiguous", operation);
	return ex_spans_finish(ctx->arena, s, out);
}

/* Of two equal bounds (1.0 and 1.00), a range takes that of the last argument.
 */
static struct ex_spans
merged(
    struct arena *a, const struct val *args, uint32_t n, const struct val *out)
{
	struct ex_spans s = empty_result(args[0], out);

	while (n > 0)
		ex_spans_add_all(a, &s, args[--n]);
	ex_spans_merge(&s);
	return s;
}

/* With one argument, converts a range to a multirange. */
BODY(set_union)
{
	struct ex_spans s = merged(ctx->arena, args, n, out);

	return finish(ctx, &s, "union", out);
}

BODY(hull)
{
	struct ex_spans s = merged(ctx->arena, args, n, out);

	if (s.n > 1) {
		s.p[0].upper = s.p[s.n - 1].upper;
		s.n = 1;
	}
	return ex_spans_finish(ctx->arena, &s, out);
}

static void
intersect(struct arena *a, const struct ex_spans *x, const struct ex_spans *y,
    struct ex_spans *out)
{
	for (uint32_t i = 0, j = 0; i < x->n && j < y->n;) {
		struct ex_span p = x->p[i], q = y->p[j];

		if (ex_bound_cmp(&p.lower, &q.lower) < 0)
			p.lower = q.lower;
		if (ex_bound_cmp(&p.upper, &q.upper) > 0) {
			p.upper = q.upper;
			j++;
		} else {
			i++;
		}
		ex_spans_add(a, out, p);
	}
}

BODY(intersection)
{
	struct ex_spans x = ex_spans_of(ctx->arena, args[0]);
	struct ex_spans y = ex_spans_of(ctx->arena, args[1]);
	struct ex_spans s = empty_result(args[0], out);

	UNUSED(n);
	intersect(ctx->arena, &x, &y, &s);
	return finish(ctx, &s, "intersection", out);
}

/* The gaps before, between and after the spans of v. */
static struct ex_spans
complement(struct arena *a, struct val v)
{
	struct ex_span_reader r = ex_span_open(v);
	struct ex_bound infinite = {.v = val_null(r.subtype)};
	struct ex_span gap = {infinite, infinite}, at;
	struct ex_spans s = {0};

	while (ex_span_next(&r, &at)) {
		gap.upper =
		    (struct ex_bound){at.lower.v, !at.lower.inclusive, true};
		if (!at.lower.v.null)
			ex_spans_add(a, &s, gap);
		if (at.upper.v.null)
			return s;
		gap.lower =
		    (struct ex_bound){at.upper.v, !at.upper.inclusive, false};
	}
	gap.upper = infinite;
	ex_spans_add(a, &s, gap);
	return s;
}

BODY(difference)
{
	struct ex_spans x = ex_spans_of(ctx->arena, args[0]);
	struct ex_spans gaps = complement(ctx->arena, args[1]);
	struct ex_spans s = empty_result(args[0], out);

	UNUSED(n);
	intersect(ctx->arena, &x, &gaps, &s);
	return finish(ctx, &s, "difference", out);
}

SET_OPEN(unnest_open)
{
	struct ex_span_reader *r = NEW(ctx->arena, struct ex_span_reader);

	UNUSED(n);
	*r = ex_span_open(args[0]);
	*state = r;
	return NULL;
}

SET_NEXT(unnest_next)
{
	struct ex_span_reader *r = state;
	struct ex_span span;
	struct ex_spans one = {out->type, r->subtype, &span, 1, 1};

	*done = !ex_span_next(r, &span);
	return *done ? NULL : ex_spans_finish(ctx->arena, &one, out);
}

static const struct ex_set unnest = {unnest_open, unnest_next, NULL};

#define R  EX_ANYRANGE
#define MR EX_ANYMULTIRANGE
#define E  EX_ANYELEMENT

static const struct ex_func funcs[] = {
    {FN_HEAD(1293, "unnest", R, MR), .set = &unnest, .strict = true,
	.properties = EX_ROBUST},
    FN_IS(EX_INFALLIBLE, 3848, "lower", lower_bound, E, R),
    FN_IS(EX_INFALLIBLE, 3849, "upper", upper_bound, E, R),
    FN(3850, "isempty", isempty, EX_BOOL, R),
    FN(3851, "lower_inc", lower_inc, EX_BOOL, R),
    FN(3852, "upper_inc", upper_inc, EX_BOOL, R),
    FN(3853, "lower_inf", lower_inf, EX_BOOL, R),
    FN(3854, "upper_inf", upper_inf, EX_BOOL, R),
    FN_SAFE(3855, "range_eq", ex_order_eq, EX_BOOL, R, R),
    FN_SAFE(3856, "range_ne", ex_order_ne, EX_BOOL, R, R),
    FN_SAFE(3857, "range_overlaps", overlaps, EX_BOOL, R, R),
    FN_SAFE(3858, "range_contains_elem", contains_element, EX_BOOL, R, E),
    FN_SAFE(3859, "range_contains", contains, EX_BOOL, R, R),
    FN_SAFE(3860, "elem_contained_by_range", element_of, EX_BOOL, E, R),
    FN_SAFE(3861, "range_contained_by", contained_by, EX_BOOL, R, R),
    FN(3862, "range_adjacent", adjacent, EX_BOOL, R, R),
    FN_ROBUST(3863, "range_before", before, EX_BOOL, R, R),
    FN_ROBUST(3864, "range_after", after, EX_BOOL, R, R),
    FN(3865, "range_overleft", overleft, EX_BOOL, R, R),
    FN(3866, "range_overright", overright, EX_BOOL, R, R),
    FN_ROBUST(3867, "range_union", set_union, R, R, R),
    FN_ROBUST(3868, "range_intersect", intersection, R, R, R),
    FN_ROBUST(3869, "range_minus", difference, R, R, R),
    FN(3870, "range_cmp", ex_order_cmp, EX_INT4, R, R),
    FN_SAFE(3871, "range_lt", ex_order_lt, EX_BOOL, R, R),
    FN_SAFE(3872, "range_le", ex_order_le, EX_BOOL, R, R),
    FN_SAFE(3873, "range_ge", ex_order_ge, EX_BOOL, R, R),
    FN_SAFE(3874, "range_gt", ex_order_gt, EX_BOOL, R, R),
    FN(4057, "range_merge", hull, R, R, R),
    FN(4228, "range_merge", hull, R, MR),
    FN_IS(EX_INFALLIBLE, 4235, "lower", lower_bound, E, MR),
    FN_IS(EX_INFALLIBLE, 4236, "upper", upper_bound, E, MR),
    FN(4237, "isempty", isempty, EX_BOOL, MR),
    FN(4238, "lower_inc", lower_inc, EX_BOOL, MR),
    FN(4239, "upper_inc", upper_inc, EX_BOOL, MR),
    FN(4240, "lower_inf", lower_inf, EX_BOOL, MR),
    FN(4241, "upper_inf", upper_inf, EX_BOOL, MR),
    FN_SAFE(4244, "multirange_eq", ex_order_eq, EX_BOOL, MR, MR),
    FN_SAFE(4245, "multirange_ne", ex_order_ne, EX_BOOL, MR, MR),
    FN_SAFE(4246, "range_overlaps_multirange", overlaps, EX_BOOL, R, MR),
    FN_SAFE(4247, "multirange_overlaps_range", overlaps, EX_BOOL, MR, R),
    FN_SAFE(4248, "multirange_overlaps_multirange", overlaps, EX_BOOL, MR, MR),
    FN_SAFE(4249, "multirange_contains_elem", contains_element, EX_BOOL, MR, E),
    FN_SAFE(4250, "multirange_contains_range", contains, EX_BOOL, MR, R),
    FN_SAFE(4251, "multirange_contains_multirange", contains, EX_BOOL, MR, MR),
    FN_SAFE(4252, "elem_contained_by_multirange", element_of, EX_BOOL, E, MR),
    FN_SAFE(
	4253, "range_contained_by_multirange", contained_by, EX_BOOL, R, MR),
    FN_SAFE(4254, "multirange_contained_by_multirange", contained_by, EX_BOOL,
	MR, MR),
    FN(4255, "range_adjacent_multirange", adjacent, EX_BOOL, R, MR),
    FN(4256, "multirange_adjacent_multirange", adjacent, EX_BOOL, MR, MR),
    FN(4257, "multirange_adjacent_range", adjacent, EX_BOOL, MR, R),
    FN_ROBUST(4258, "range_before_multirange", before, EX_BOOL, R, MR),
    FN_ROBUST(4259, "multirange_before_range", before, EX_BOOL, MR, R),
    FN_ROBUST(4260, "multirange_before_multirange", before, EX_BOOL, MR, MR),
    FN_ROBUST(4261, "range_after_multirange", after, EX_BOOL, R, MR),
    FN_ROBUST(4262, "multirange_after_range", after, EX_BOOL, MR, R),
    FN_ROBUST(4263, "multirange_after_multirange", after, EX_BOOL, MR, MR),
    FN(4264, "range_overleft_multirange", overleft, EX_BOOL, R, MR),
    FN(4265, "multirange_overleft_range", overleft, EX_BOOL, MR, R),
    FN(4266, "multirange_overleft_multirange", overleft, EX_BOOL, MR, MR),
    FN(4267, "range_overright_multirange", overright, EX_BOOL, R, MR),
    FN(4268, "multirange_overright_range", overright, EX_BOOL, MR, R),
    FN(4269, "multirange_overright_multirange", overright, EX_BOOL, MR, MR),
    FN_ROBUST(4270, "multirange_union", set_union, MR, MR, MR),
    FN_ROBUST(4271, "multirange_minus", difference, MR, MR, MR),
    FN_ROBUST(4272, "multirange_intersect", intersection, MR, MR, MR),
    FN(4273, "multirange_cmp", ex_order_cmp, EX_INT4, MR, MR),
    FN_SAFE(4274, "multirange_lt", ex_order_lt, EX_BOOL, MR, MR),
    FN_SAFE(4275, "multirange_le", ex_order_le, EX_BOOL, MR, MR),
    FN_SAFE(4276, "multirange_ge", ex_order_ge, EX_BOOL, MR, MR),
    FN_SAFE(4277, "multirange_gt", ex_order_gt, EX_BOOL, MR, MR),
    FN(EX_FN_MULTIRANGE, "multirange", set_union, MR, R),
    FN_SAFE(4541, "range_contains_multirange", contains, EX_BOOL, R, MR),
    FN_SAFE(
	4542, "multirange_contained_by_range", contained_by, EX_BOOL, MR, R),
};
static const struct ex_op ops[] = {
    {"=", R, R, 3855},
    {"<>", R, R, 3856},
    {"&&", R, R, 3857},
    {"@>", R, E, 3858},
    {"@>", R, R, 3859},
    {"<@", E, R, 3860},
    {"<@", R, R, 3861},
    {"-|-", R, R, 3862},
    {"<<", R, R, 3863},
    {">>", R, R, 3864},
    {"&<", R, R, 3865},
    {"&>", R, R, 3866},
    {"+", R, R, 3867},
    {"*", R, R, 3868},
    {"-", R, R, 3869},
    {"<", R, R, 3871},
    {"<=", R, R, 3872},
    {">=", R, R, 3873},
    {">", R, R, 3874},
    {"=", MR, MR, 4244},
    {"<>", MR, MR, 4245},
    {"&&", R, MR, 4246},
    {"&&", MR, R, 4247},
    {"&&", MR, MR, 4248},
    {"@>", MR, E, 4249},
    {"@>", MR, R, 4250},
    {"@>", MR, MR, 4251},
    {"<@", E, MR, 4252},
    {"<@", R, MR, 4253},
    {"<@", MR, MR, 4254},
    {"-|-", R, MR, 4255},
    {"-|-", MR, MR, 4256},
    {"-|-", MR, R, 4257},
    {"<<", R, MR, 4258},
    {"<<", MR, R, 4259},
    {"<<", MR, MR, 4260},
    {">>", R, MR, 4261},
    {">>", MR, R, 4262},
    {">>", MR, MR, 4263},
    {"&<", R, MR, 4264},
    {"&<", MR, R, 4265},
    {"&<", MR, MR, 4266},
    {"&>", R, MR, 4267},
    {"&>", MR, R, 4268},
    {"&>", MR, MR, 4269},
    {"+", MR, MR, 4270},
    {"-", MR, MR, 4271},
    {"*", MR, MR, 4272},
    {"<", MR, MR, 4274},
    {"<=", MR, MR, 4275},
    {">=", MR, MR, 4276},
    {">", MR, MR, 4277},
    {"@>", R, MR, 4541},
    {"<@", MR, R, 4542},
};
EX_AREA(ex_funcs_range, EX_WITH(ops));
