/* sum and avg of vectors. A partial state is the number of rows and, unless
 * that is 0, the number of dimensions (both varints) and a double for each. */
#include <math.h>

#include "expr/agg/agg_int.h"
#include "expr/extension/vector/vector.h"

struct state {
	int64_t rows;
	uint32_t dims;
	double *sums;
};

static struct err *
begin_rows(
    const struct ex_agg_ctx *c, struct state *s, uint32_t dims, int64_t rows)
{
	struct arena *a = c->ex.arena;

	if (!s->rows) {
		s->sums = NEW_N(c->keep, double, dims);
		s->dims = dims;
		for (uint32_t i = 0; i < dims; i++)
			s->sums[i] = -0.0; /* adding it changes no number */
	}
	TRY(c->agg->variant == EX_SUM
		? ex_vec_check_same(a, c->type, s->dims, dims)
		: ex_vec_check_expected(a, s->dims, dims));
	s->rows += rows;
	return NULL;
}

/* As in pgvector, sum has only the precision of its type. */
static struct err *
add_number(const struct ex_agg_ctx *c, double *sum, double x)
{
	*sum += x;
	if (c->agg->variant == EX_SUM)
		*sum = (double)ex_vec_round(c->type, (float)*sum);
	return isinf(*sum) ? ex_vec_overflow(c->ex.arena) : NULL;
}

AGG_ADD(add)
{
	struct state *s = state;

	TRY(begin_rows(c, s, ex_vec_dims(args[0]), 1));
	for (uint32_t i = 0; i < s->dims; i++)
		TRY(add_number(c, &s->sums[i], (double)ex_vec_get(args[0], i)));
	return NULL;
}

AGG_ENCODE(encode)
{
	const struct state *s = state;

	UNUSED(c);
	buf_varint(b, (uint64_t)s->rows);
	if (s->rows)
		buf_varint(b, s->dims);
	for (uint32_t i = 0; i < s->dims; i++)
		buf_double(b, s->sums[i]);
	return NULL;
}

AGG_COMBINE(combine)
{
	struct state *s = state;
	int64_t rows = ex_agg_read_count(in, s->rows);
	uint64_t dims = rows ? cur_varint(in) : 0;

	in->bad |= rows && (!dims || dims > EX_VEC_DIMS_MAX);
	if (!rows || !cur_ok(in))
		return NULL;
	TRY(begin_rows(c, s, (uint32_t)dims, rows));
	for (uint32_t i = 0; i < s->dims && cur_ok(in); i++) {
		double x = cur_double(in);

		in->bad |= !isfinite(x);
		if (cur_ok(in))
			TRY(add_number(c, &s->sums[i], x));
	}
	return NULL;
}

AGG_FINISH(finish)
{
	const struct state *s = state;
	double divisor = c->agg->variant == EX_AVG ? (double)s->rows : 1;
	float *elements;

	if (!s->rows)
		return NULL;
	elements = NEW_N(c->ex.arena, float, s->dims);
	for (uint32_t i = 0; i < s->dims; i++)
		elements[i] = (float)(s->sums[i] / divisor);
	return ex_vec_make(c->ex.arena, elements, s->dims, out);
}

static const struct ex_agg_ops ops = {sizeof(struct state), .strict = 1,
    .add = add, .encode = encode, .combine = combine, .finish = finish};

#define AGGS(t)                                                                \
	AGG(EX_VEC_FN(t, 40), "vector.sum", ops, EX_SUM, t, t),                \
	    AGG(EX_VEC_FN(t, 41), "vector.avg", ops, EX_AVG, t, t)

const struct ex_agg ex_vec_aggs[] = {AGGS(EX_VECTOR), AGGS(EX_HALFVEC)};
