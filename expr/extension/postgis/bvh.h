/* A bounding volume hierarchy: a binary tree of boxes over numbered items, for
 * searches by distance. */
#ifndef EXPR_EXTENSION_POSTGIS_BVH_H
#define EXPR_EXTENSION_POSTGIS_BVH_H

#include "expr/extension/postgis/geom.h"

/* The nodes lie in preorder, so the first child follows its parent. */
struct geo_bvh {
	struct geo_box box;
	uint32_t item;   /* of a leaf */
	uint32_t second; /* the offset of the second child; 0 in a leaf */
};

/* Builds a tree over n leaves, which it reorders. n is not 0. */
const struct geo_bvh *ex_geo_bvh_build(
    struct arena *a, struct geo_bvh *leaves, uint32_t n);

/* A branch and bound search over pairs of items. */
struct geo_bvh_search {
	/* Pairs are skipped if their boxes are farther apart than `bound`, or,
	 * with `farthest`, if all their points are closer. */
	double bound;
	bool farthest;
	bool done;
	/* It may tighten the bound, or set `done`. */
	void (*visit)(struct geo_bvh_search *s, uint32_t x, uint32_t y);
};

/* Visits the most promising pairs first. A single leaf is a tree too. */
void ex_geo_bvh_search(
    struct geo_bvh_search *s, const struct geo_bvh *x, const struct geo_bvh *y);

/* The least distance between two boxes, which errs on the low side. */
double ex_geo_box_gap(const struct geo_box *p, const struct geo_box *q);

#endif
