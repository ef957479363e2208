/* Conditions that hold only for spatial values that are near each other, and an
 * index in memory that finds the candidates for them. Joins use both.
 *
 * One value is *widened* by the condition's distance and tolerance. If the
 * condition holds, a rectangle of that value meets one of the other value. */
#ifndef EXPR_INVERTED_NEARNESS_H
#define EXPR_INVERTED_NEARNESS_H

#include "expr/expr.h"
#include "expr/geometry/shape.h"

struct ex_nearness {
	const struct expr *call; /* its first two arguments are the values */
	struct expr *distance;   /* a float8, or NULL */
};

/* No edge is NaN. */
struct ex_rects {
	struct ex_rect items[2];
	uint32_t n; /* 0: the value is near nothing */
};

/* Recognizes predicates, box operators, and limits such as a <-> b < 3. Each is
 * strict in the two values and the distance. */
bool ex_nearness_of(const struct expr *cond, struct ex_nearness *out);
/* These rectangles are the same on all hosts. */
struct ex_rects ex_rects_of(struct val v);
/* Evaluates the distance, and widens v, which is one of the two values. */
struct err *ex_rects_around(const struct ex_ctx *ctx,
    const struct ex_nearness *near, struct val v, struct ex_rects *out);

/* Items are numbered from 0, in the order in which they are added. */
struct ex_rect_index;
struct ex_rect_hits {
	struct arena *arena;
	uint32_t *items;
	uint32_t n, cap;
};

struct ex_rect_index *ex_rect_index_new(struct arena *a);
void ex_rect_index_add(struct ex_rect_index *x, const struct ex_rects *item);
/* After this call no item may be added, and any thread may search. */
void ex_rect_index_finish(struct ex_rect_index *x);
/* Replaces the hits by the items that meet `probe`, each of them once. */
void ex_rect_index_find(const struct ex_rect_index *x,
    const struct ex_rects *probe, struct ex_rect_hits *hits);

#endif
