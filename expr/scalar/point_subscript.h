/* point[0] and point[1]. */
#ifndef EXPR_SCALAR_POINT_SUBSCRIPT_H
#define EXPR_SCALAR_POINT_SUBSCRIPT_H

#include "expr/extension/extension.h"

extern const struct ex_subscript ex_point_subscript;
/* i is 0 for x, and 1 for y. */
double ex_point_coordinate(struct val point, size_t i);

#endif
