/* range_agg and range_intersect_agg. */
#include "expr/agg/agg_int.h"
#include "expr/range/range.h"

#define FN_RANGE_INTERSECT      3868
#define FN_MULTIRANGE_INTERSECT 4272
#define MERGE_MIN               4096

/* The inputs so far, each after its length.  They are merged into one whenever
 * their size has doubled, so the state stays proportional to the result. */
struct pending {
	struct buf values;
	size_t merged_len;
};

static struct err *
united(const struct ex_agg_ctx *c, const struct pending *p, struct val *out)
{
	struct cur in = cur_of(buf_view(&p->values));
	struct ex_spans s = {.type = c->type};

	while (in.left) {
		struct val v = val_str(c->type, cur_lenstr(&in));

		s.subtype = ex_span_open(v).subtype;
		ex_spans_add_all(c->ex.arena, &s, v);
	}
	ex_spans_merge(&s);
	return ex_spans_finish(c->ex.arena, &s, out);
}

AGG_ADD(union_add)
{
	struct pending *p = state;
	struct val all;

	p->values.arena = c->keep;
	buf_lenstr(&p->values, args[0].u.s);
	if (p->values.len < MERGE_MIN + 2 * p->merged_len)
		return NULL;
	TRY(united(c, p, &all));
	p->values.len = 0;
	buf_lenstr(&p->values, all.u.s);
	p->merged_len = p->values.len;
	return NULL;
}

AGG_FINISH(union_finish)
{
	const struct pending *p = state;

	return p->values.len ? united(c, p, out) : NULL;
}

/* The state is a buffer that holds the intersection so far. */
AGG_ADD(intersect_add)
{
	struct buf *b = state;
	struct val both[2] = {val_str(c->type, buf_view(b)), args[0]};
	struct val next = val_null(c->type);

	if (b->len)
		TRY(ex_func((uint32_t)c->agg->variant)
			->fn(&c->ex, both, 2, &next));
	else
		next = args[0];
	b->arena = c->keep;
	b->len = 0;
	buf_str(b, next.u.s);
	return NULL;
}

AGG_FINISH(intersect_finish)
{
	const struct buf *b = state;

	if (b->len)
		ex_set_str(out, arena_str(c->ex.arena, buf_view(b)));
	return NULL;
}

static const struct ex_agg_ops unite = {.size = sizeof(struct pending),
    .strict = 1,
    .add = union_add,
    .finish = union_finish};
static const struct ex_agg_ops intersect = {.size = sizeof(struct buf),
    .strict = 1,
    .add = intersect_add,
    .finish = intersect_finish};

#define R  EX_ANYRANGE
#define MR EX_ANYMULTIRANGE

static const struct ex_agg aggs[] = {
    AGG(4301, "range_agg", unite, 0, MR, R),
    AGG(6227, "range_agg", unite, 0, MR, MR),
    AGG(4450, "range_intersect_agg", intersect, FN_RANGE_INTERSECT, R, R),
    AGG(4389, "range_intersect_agg", intersect, FN_MULTIRANGE_INTERSECT, MR,
	MR),
};
EX_AGGS(ex_aggs_range);
