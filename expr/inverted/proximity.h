/* The search for the rows nearest to a spatial value, its *origin*, in an index
 * of rectangles (doc/internals/indexes.md).
 *
 * From CL_FEATURE_POSTGIS on, this is the term of an EX_TERM_NEAREST for such
 * an index. Numbers are big-endian; a golden vector is in expr/t/region_test.c.
 *
 *   term    format (1; it is 1), kind of metric (1), radius (8), column (1),
 *           rank (2), number of windows (1), windows, origins
 *   origin  the least x and y, then the greatest (8 each) */
#ifndef EXPR_INVERTED_PROXIMITY_H
#define EXPR_INVERTED_PROXIMITY_H

#include "expr/expr.h"
#include "expr/inverted/terms.h"
#include "expr/inverted/window.h"

#define EX_PROXIMITY_WINDOWS_MAX 4u
#define EX_PROXIMITY_ORIGINS_MAX 256u

enum ex_metric_kind { /* numbers travel */
	EX_IN_PLANE,
	EX_BETWEEN_FLOAT_BOXES,
	EX_ON_SPHERE /* x and y are degrees, and an origin may cross the date
			line */
};

struct ex_metric {
	enum ex_metric_kind kind;
	double radius; /* of the sphere; else 0 */
};

struct ex_proximity {
	struct ex_metric metric;
	uint32_t column; /* its position in the index */
	/* 0: the scan's TOP program orders by the distance from the only
	 * origin. Otherwise the scan has no program and no filter. For each
	 * origin it returns at least the `rank` rows with the least gaps. */
	uint32_t rank;
	/* If there are any, each row that passes the filter meets one. */
	struct ex_window windows[EX_PROXIMITY_WINDOWS_MAX];
	uint32_t n_windows;
	struct ex_rect *origins;
	uint32_t n_origins;
};

/* Takes the function of <-> or <#>, and an argument that is not NULL. Returns
 * false if no search can start there, as from an empty value. */
bool ex_origin_of(const struct ex_func *measure, struct val v,
    struct ex_metric *metric, struct ex_rect *origin);
/* Gaps tell nothing about distances from this one on. Those may overflow, or
 * stand for a value without a box. */
double ex_horizon(struct ex_metric m);
/* Returns the *gap*: a lower bound of the distance between the origin and any
 * value in r. If that exceeds `enough`, it may return a less exact bound that
 * does so too. */
double ex_gap(struct ex_metric m, const struct ex_rect *origin,
    const struct ex_rect *r, double enough);
/* Sets the rectangles that an index has for a spatial value, as a search sees
 * them, and returns their number. */
uint32_t ex_indexed_bounds(struct val v, struct ex_rect out[2]);

/* Adds the windows that the query implies for p->column. Returns false if there
 * are none, or too many. */
bool ex_proximity_confine(
    struct ex_proximity *p, const struct ex_term_query *q);
struct ex_term_query ex_proximity_query(
    struct arena *a, const struct ex_proximity *p);
/* Safe on any bytes. Returns NULL unless they are well formed. */
const struct ex_proximity *ex_proximity_decode(
    struct arena *a, struct str term);

#endif
