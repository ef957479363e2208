/* The arithmetic of window frames with RANGE and an offset. */
#ifndef EXPR_AGG_IN_RANGE_H
#define EXPR_AGG_IN_RANGE_H

#include "expr/expr.h"

/* The type that an offset takes when the window is ordered by a value of type
 * `key`. 0 if such a window can have no offset. */
uint32_t ex_offset_type(uint32_t key, uint32_t offset);
/* Compares v with base + offset, or with base - offset, without overflow where
 * the type allows. No value is NULL. 22013 if the offset is negative or NaN. */
struct err *ex_compare_to_offset(const struct ex_ctx *ctx, struct val v,
    struct val base, struct val offset, bool subtract, int *order);

#endif
