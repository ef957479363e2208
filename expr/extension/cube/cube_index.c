/* The stored terms of a cube in a gist index: one for each of the first three
 * dimensions. A term is the dimension's number and the leading hexadecimal
 * digits of the coordinate's rank, so a few prefixes cover an interval. Where a
 * cube has no single coordinate, "*" replaces the digits, and every search
 * reads it. */
#include <math.h>

#include "expr/extension/cube/cube.h"
#include "expr/inverted/request.h"

#define INDEXED_DIMS    3u
#define DIGITS          8
#define EXPONENT_DIGITS 3
#define PREFIXES_MAX    32u

static uint32_t
prefix_of(double d, int digits)
{
	return (uint32_t)(ex_cube_rank(d) >> (64 - 4 * digits));
}

void
ex_cube_terms(struct ex_term_set *out, struct val v)
{
	for (uint32_t i = 0; i < INDEXED_DIMS; i++) {
		struct cube_side s = ex_cube_side(v, i);

		if (i < ex_cube_dims(v) && s.from == s.to)
			buf_printf(&out->term, "%u%0*x", i, DIGITS,
			    prefix_of(s.from, DIGITS));
		else
			buf_printf(&out->term, "%u*", i);
		ex_term_set_add(out);
	}
}

static struct ex_term_query
query_of_dimension(
    struct arena *a, const struct ex_term_condition *c, uint32_t i)
{
	struct cube_side s = ex_cube_extent(c->value, i);
	struct ex_term_query *args;
	int digits = DIGITS;
	uint32_t n = 0;

	while (
	    prefix_of(s.to, digits) - prefix_of(s.from, digits) >= PREFIXES_MAX)
		digits--;
	if (digits < EXPONENT_DIGITS || isnan(s.to))
		return (struct ex_term_query){.op = EX_TERM_ANY};
	args = NEW_N(a, struct ex_term_query, PREFIXES_MAX + 1);
	args[n++] = (struct ex_term_query){
	    EX_TERM_IS, c->column, .term = str_c(arena_printf(a, "%u*", i))};
	for (uint32_t p = prefix_of(s.from, digits);
	     p <= prefix_of(s.to, digits); p++)
		args[n++] = (struct ex_term_query){EX_TERM_PREFIX, c->column,
		    .term = str_c(arena_printf(a, "%u%0*x", i, digits, p))};
	return ex_term_combine(EX_TERM_OR, args, n);
}

/* Each of the operators implies an overlap in the common dimensions. */
struct ex_term_query
ex_cube_query(struct arena *a, const struct ex_term_condition *c)
{
	struct ex_term_query *args =
	    NEW_N(a, struct ex_term_query, INDEXED_DIMS);
	uint32_t id = c->call->u.func->id, n = 0;

	if (id >= CUBE_FN_OVERLAP && id <= CUBE_FN_EQUAL)
		for (; n < INDEXED_DIMS && n < ex_cube_dims(c->value); n++)
			args[n] = query_of_dimension(a, c, n);
	return ex_term_combine(EX_TERM_AND, args, n);
}
