/* The common aggregates are computed here for the whole array, and merged as a
 * partial state in the format of ex_agg_encode. */
#include "expr/series/aggregate.h"

#include <math.h>

#include "expr/series/chunk.h"

#define STATE_FORMAT 1u
#define SUM_FLOAT8   2111u
#define AVG_FLOAT8   2105u
#define COUNT_ANY    2147u
#define LANES        4u /* independent sums, which the processor overlaps */

static struct val
value_at(const struct ex_numbers *v, uint32_t i)
{
	if (v->type == EX_FLOAT4)
		return val_double(
		    v->type, ex_chunk_float(CL_TAG_REAL, v->p[i]));
	return val_int(v->type, v->p[i]); /* or the bits of a double */
}

static inline double
double_at(const struct ex_numbers *v, uint32_t i)
{
	return ex_chunk_float(CL_TAG_DOUBLE, v->p[i]);
}

/* Returns the sum of the values' distances from `origin`, or of their squares.
 */
static inline double
sum_from(const struct ex_numbers *v, double origin, bool squares)
{
	double lanes[LANES] = {-0.0, -0.0, -0.0, -0.0}, d;
	uint32_t i = 0;

	for (; i + LANES <= v->n; i += LANES) {
#pragma GCC unroll 4
		for (uint32_t k = 0; k < LANES; k++) {
			d = double_at(v, i + k) - origin;
			lanes[k] += squares ? d * d : d;
		}
	}
	for (; i < v->n; i++) {
		d = double_at(v, i) - origin;
		lanes[0] += squares ? d * d : d;
	}
	return lanes[0] + lanes[1] + lanes[2] + lanes[3];
}

/* Leaves the buffer empty if the values are to be added one by one. */
static void
put_state(struct buf *b, const struct ex_agg *g, const struct ex_numbers *v)
{
	double sum, squares;

	if (g->id == EX_AGG_COUNT_STAR || g->id == COUNT_ANY) {
		buf_u8(b, STATE_FORMAT);
		buf_varint(b, v->n);
		return;
	}
	if (g->id != SUM_FLOAT8 && g->id != AVG_FLOAT8)
		return;
	sum = sum_from(v, 0, false);
	squares = g->id == AVG_FLOAT8 ? sum_from(v, sum / v->n, true) : 0;
	if (!isfinite(sum) || !isfinite(squares))
		return;
	buf_u8(b, STATE_FORMAT);
	buf_varint(b, g->id == AVG_FLOAT8 ? v->n : 1);
	buf_double(b, sum);
	if (g->id == AVG_FLOAT8)
		buf_double(b, squares);
}

/* Adds only those doubles that are, or tie with, the extreme so far. */
static struct err *
add_extremes(const struct ex_agg_ctx *c, void *state,
    const struct ex_numbers *v, int sign)
{
	double best = double_at(v, 0) * sign;

	for (uint32_t i = 0; i < v->n; i++) {
		struct val x;

		if (double_at(v, i) * sign < best)
			continue;
		x = value_at(v, i);
		best = x.u.d * sign;
		TRY(ex_agg_add(c, state, &x));
	}
	return NULL;
}

struct err *
ex_agg_add_numbers(
    const struct ex_agg_ctx *c, void *state, const struct ex_numbers *v)
{
	struct buf partial;

	buf_init(&partial, c->ex.arena);
	put_state(&partial, c->agg, v);
	if (partial.len)
		return ex_agg_combine(c, state, buf_view(&partial));
	if (v->type == EX_FLOAT8 && ex_agg_extreme(c->agg))
		return add_extremes(c, state, v, ex_agg_extreme(c->agg));
	for (uint32_t i = 0; i < v->n; i++) {
		struct val x = value_at(v, i);

		TRY(ex_agg_add(c, state, &x));
	}
	return NULL;
}
