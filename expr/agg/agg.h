/* Aggregates. */
#ifndef EXPR_AGG_AGG_H
#define EXPR_AGG_AGG_H

#include "expr/func.h"

enum ex_agg_kind { /* numbers travel */
	EX_AGG_COUNT_STAR = 1,
	EX_AGG_COUNT = 2,
	EX_AGG_SUM = 3,
	EX_AGG_MIN = 4,
	EX_AGG_MAX = 5,
	EX_AGG_AVG = 6,
	EX_AGG_BOOL_AND = 7,
	EX_AGG_BOOL_OR = 8,
	EX_AGG_STRING_AGG = 9
};
struct ex_agg {
	enum ex_agg_kind kind;
	const char *name;
	uint32_t arg; /* after implicit cast; 0 for count(*) */
	uint32_t ret;
};
/* The aggregate that travels as these two numbers; NULL if unknown. */
const struct ex_agg *ex_agg(uint32_t kind, uint32_t arg);
struct ex_agg_state;
/* NULL and no error when the name is no aggregate at all. */
struct err *ex_find_agg(struct arena *a, struct str name, const uint32_t *types,
    uint32_t n, bool star, const struct ex_agg **out);
/* State lives in `a`, which must outlive it; values added are copied. */
struct ex_agg_state *ex_agg_new(struct arena *a, const struct ex_agg *g);
struct err *ex_agg_add(struct arena *errs, struct ex_agg_state *s,
    const struct val *args, uint32_t n);
struct err *ex_agg_result(
    struct arena *a, struct ex_agg_state *s, struct val *out);

#endif
