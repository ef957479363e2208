/* How the files of expr/agg write their tables. */
#ifndef EXPR_AGG_AGG_INT_H
#define EXPR_AGG_AGG_INT_H

#include "expr/agg/agg.h"
#include "expr/func_int.h"

struct ex_aggs {
	const struct ex_agg *p;
	size_t n;
};
#define EX_AGGS(name)                                                          \
	const struct ex_aggs name = {aggs, sizeof aggs / sizeof *aggs}

extern const struct ex_aggs ex_aggs_collect, ex_aggs_exact, ex_aggs_float,
    ex_aggs_ordered, ex_aggs_series, ex_aggs_value;

/* The operations of min and max, for any type with an order. */
extern const struct ex_agg_ops ex_agg_extremes;
extern const struct ex_agg_ops ex_agg_any_value;

#define AGG_OF(kind, id, name, ops, variant, ret, ...)                         \
	{                                                                      \
		id, name, kind, ops, variant, ret, EX_N_ARGS(__VA_ARGS__),     \
		{                                                              \
			__VA_ARGS__                                            \
		}                                                              \
	}
#define AGG(id, name, ops, ...)                                                \
	AGG_OF(EX_AGG_PLAIN, id, name, &ops, __VA_ARGS__)

/* The heads of the operations. */
#define AGG_ADD(name)                                                          \
	static struct err *name(                                               \
	    const struct ex_agg_ctx *c, void *state, const struct val *args)
#define AGG_REMOVE(name)                                                       \
	static struct err *name(const struct ex_agg_ctx *c, void *state,       \
	    const struct val *args, bool *done)
#define AGG_ENCODE(name)                                                       \
	static struct err *name(                                               \
	    const struct ex_agg_ctx *c, const void *state, struct buf *b)
#define AGG_COMBINE(name)                                                      \
	static struct err *name(                                               \
	    const struct ex_agg_ctx *c, void *state, struct cur *in)
#define AGG_FINISH(name)                                                       \
	static struct err *name(                                               \
	    const struct ex_agg_ctx *c, const void *state, struct val *out)

/* The variants of sums and of the statistics of one variable. */
enum ex_statistic {
	EX_SUM,
	EX_AVG,
	EX_VAR_POP,
	EX_VAR_SAMP,
	EX_STDDEV_POP,
	EX_STDDEV_SAMP
};

/* Copies the bytes of *v, if it has any, into a buffer that a state reuses. */
static inline void
keep_bytes(const struct ex_agg_ctx *c, struct val *v, void **bytes, size_t *cap)
{
	if (!val_has_bytes(v->type))
		return;
	if (v->u.s.len >= *cap) {
		*cap = *cap ? 2 * v->u.s.len : v->u.s.len + 1;
		*bytes = arena_alloc_raw(c->keep, *cap);
	}
	if (v->u.s.len)
		memcpy(*bytes, v->u.s.p, v->u.s.len);
	v->u.s.p = *bytes;
}

/* Reads a row count that can be added to `have` without overflow. */
int64_t ex_agg_read_count(struct cur *in, int64_t have);

#endif
