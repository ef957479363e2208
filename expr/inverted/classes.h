/* The built-in operator classes of gist, spgist and brin that only an index
 * with cl_index.all_classes has.
 *
 *   shape     its envelope (window.h)
 *   network   the interval of its addresses (box.h)
 *   tsvector  each lexeme */
#ifndef EXPR_INVERTED_CLASSES_H
#define EXPR_INVERTED_CLASSES_H

#include "expr/extension/extension.h"
#include "expr/geometry/shape.h"
#include "expr/inverted/opclass.h"

/* Whether the terms of the type's values are rectangles. */
static inline bool
ex_is_spatial(uint32_t type)
{
	return ex_is_shape(type) || type == EX_GEOMETRY || type == EX_GEOGRAPHY;
}

/* Returns NULL if the column has none of them. */
const struct ex_opclass *ex_built_in_class(
    const struct cl_index *x, uint32_t column);

/* Returns a rectangle that meets the envelope of each built-in shape within
 * `distance` of v. */
struct ex_rect ex_shape_surroundings(struct val v, double distance);

/* Whether e is a call of <-> or <#> on spatial values. */
bool ex_is_spatial_distance(const struct expr *e);
/* If e is the distance between an expression and a spatial constant, returns
 * the expression and sets *from. Otherwise returns NULL. */
const struct expr *ex_distance_operand(const struct expr *e, struct val *from);
/* Returns the term query of a call that limits the distance of `indexed`, which
 * is the index's column; EX_TERM_ANY for any other call. */
struct ex_term_query ex_distance_query(struct arena *a, const struct expr *call,
    const struct expr *indexed, uint32_t column);

#endif
