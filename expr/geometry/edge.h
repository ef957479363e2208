/* Line segments. Rounding and the tolerance show in the results, so both the
 * direction of an edge and the order of operands matter. */
#ifndef EXPR_GEOMETRY_EDGE_H
#define EXPR_GEOMETRY_EDGE_H

#include "expr/geometry/shape.h"

struct ex_edge {
	struct ex_point from, to;
};

/* Returns infinity for a vertical edge. */
double ex_edge_slope(struct ex_edge e);
/* Whether a detour through p lengthens the edge by at most the tolerance. */
bool ex_edge_has(struct ex_edge e, struct ex_point p);
/* Finds the common point. Parallel edges have none. */
bool ex_edges_meet(struct ex_edge e, struct ex_edge f, struct ex_point *at);
double ex_edge_distance(struct ex_edge e, struct ex_point p);
/* Returns the distance from p to r, and sets the point of r that has it. */
double ex_rect_distance(
    struct ex_rect r, struct ex_point p, struct ex_point *at);

#endif
