/* The bounding volume hierarchy (bvh.h). */
#include <math.h>

#include "base/guard.h"
#include "expr/extension/postgis/bvh.h"

/* Deeper nodes are split in half, which bounds the recursion. */
#define SPATIAL_DEPTH_MAX 40u
/* Exceeds the relative rounding error of a distance. */
#define SLACK 1e-12

static double
larger(double x, double y)
{
	return x > y ? x : y;
}

static struct geo_box
bounds_of(const struct geo_bvh *leaves, uint32_t n)
{
	struct geo_box all = {INFINITY, INFINITY, -INFINITY, -INFINITY};

	for (uint32_t i = 0; i < n; i++) {
		const struct geo_box *b = &leaves[i].box;

		all.xmin = b->xmin < all.xmin ? b->xmin : all.xmin;
		all.ymin = b->ymin < all.ymin ? b->ymin : all.ymin;
		all.xmax = larger(b->xmax, all.xmax);
		all.ymax = larger(b->ymax, all.ymax);
	}
	return all;
}

static double
middle(const struct geo_bvh *leaf, bool by_x)
{
	return by_x ? leaf->box.xmin + leaf->box.xmax
		    : leaf->box.ymin + leaf->box.ymax;
}

/* Moves the leaves below the mean of the longer side to the front, and returns
 * their number. */
static uint32_t
partition(struct geo_bvh *leaves, uint32_t n, const struct geo_box *all)
{
	bool by_x = all->xmax - all->xmin > all->ymax - all->ymin;
	uint32_t below = 0;
	double mean = 0;

	for (uint32_t i = 0; i < n; i++)
		mean += middle(&leaves[i], by_x);
	mean /= n;
	for (uint32_t i = 0; i < n; i++) {
		struct geo_bvh leaf = leaves[i];

		if (middle(&leaf, by_x) < mean) {
			leaves[i] = leaves[below];
			leaves[below++] = leaf;
		}
	}
	return below;
}

static void
build(struct geo_bvh *node, struct geo_bvh *leaves, uint32_t n, unsigned depth)
{
	uint32_t first = 0;

	guard_poll();
	if (n == 1) {
		*node = *leaves;
		return;
	}
	node->box = bounds_of(leaves, n);
	if (n > 2 && depth < SPATIAL_DEPTH_MAX)
		first = partition(leaves, n, &node->box);
	if (first == 0 || first == n)
		first = n / 2;
	node->second = 2 * first;
	build(node + 1, leaves, first, depth + 1);
	build(node + node->second, leaves + first, n - first, depth + 1);
}

const struct geo_bvh *
ex_geo_bvh_build(struct arena *a, struct geo_bvh *leaves, uint32_t n)
{
	struct geo_bvh *nodes = NEW_N(a, struct geo_bvh, 2 * (size_t)n - 1);

	build(nodes, leaves, n, 0);
	return nodes;
}

double
ex_geo_box_gap(const struct geo_box *p, const struct geo_box *q)
{
	double dx = larger(larger(p->xmin - q->xmax, q->xmin - p->xmax), 0);
	double dy = larger(larger(p->ymin - q->ymax, q->ymin - p->ymax), 0);

	return sqrt(dx * dx + dy * dy) * (1 - SLACK);
}

/* The best that a pair of items below the two nodes can achieve. */
static double
promise(const struct geo_bvh_search *s, const struct geo_bvh *x,
    const struct geo_bvh *y)
{
	const struct geo_box *p = &x->box, *q = &y->box;
	double dx, dy;

	if (!s->farthest)
		return ex_geo_box_gap(p, q);
	dx = larger(p->xmax - q->xmin, q->xmax - p->xmin);
	dy = larger(p->ymax - q->ymin, q->ymax - p->ymin);
	return sqrt(dx * dx + dy * dy) * (1 + SLACK);
}

static double
girth(const struct geo_bvh *node)
{
	return node->box.xmax - node->box.xmin + node->box.ymax -
	       node->box.ymin;
}

static void
descend(struct geo_bvh_search *s, const struct geo_bvh *x,
    const struct geo_bvh *y, double best)
{
	const struct geo_bvh *xs[2] = {x, x}, *ys[2] = {y, y};
	double promises[2];
	bool first;

	if (s->done || (s->farthest ? best < s->bound : best > s->bound))
		return;
	guard_poll();
	if (!x->second && !y->second) {
		s->visit(s, x->item, y->item);
		return;
	}
	if (!y->second || (x->second && girth(x) > girth(y))) {
		xs[0] = x + 1;
		xs[1] = x + x->second;
	} else {
		ys[0] = y + 1;
		ys[1] = y + y->second;
	}
	for (int i = 0; i < 2; i++)
		promises[i] = promise(s, xs[i], ys[i]);
	first =
	    s->farthest ? promises[1] > promises[0] : promises[1] < promises[0];
	descend(s, xs[first], ys[first], promises[first]);
	descend(s, xs[!first], ys[!first], promises[!first]);
}

void
ex_geo_bvh_search(
    struct geo_bvh_search *s, const struct geo_bvh *x, const struct geo_bvh *y)
{
	descend(s, x, y, promise(s, x, y));
}
