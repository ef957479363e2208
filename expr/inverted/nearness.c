#include "expr/inverted/nearness.h"

#include "base/guard.h"
#include "base/order.h"
#include "expr/extension/postgis/bvh.h"
#include "expr/extension/postgis/windows.h"
#include "expr/inverted/classes.h"
#include "expr/op.h"

/* ---- conditions ---- */

static bool
is_one_of(const struct expr *call, const char *x, const char *y)
{
	const struct ex_op *op = ex_op_of(call->u.func);

	return op && (strcmp(op->name, x) == 0 || strcmp(op->name, y) == 0);
}

bool
ex_nearness_of(const struct expr *cond, struct ex_nearness *out)
{
	const struct geo_test *t;
	bool flipped;

	*out = (struct ex_nearness){.call = cond};
	if (cond->node != EX_CALL || cond->n_args < 2)
		return false;
	if (ex_is_shape(cond->args[0]->type))
		return ex_is_shape(cond->args[1]->type) &&
		       (is_one_of(cond, "<@", "@>") ||
			   is_one_of(cond, "&&", "~="));
	if ((t = ex_geo_test_of(cond->u.func))) {
		out->distance = t->has_distance ? cond->args[2] : NULL;
		return ex_geo_test_is_local(t);
	}
	flipped = is_one_of(cond, ">", ">=");
	*out = (struct ex_nearness){cond->args[flipped], cond->args[!flipped]};
	return (flipped || is_one_of(cond, "<", "<=")) &&
	       out->distance->type == EX_FLOAT8 &&
	       ex_is_spatial_distance(out->call) &&
	       ex_is_spatial(out->call->args[1]->type);
}

static struct ex_rects
rects_of_boxes(struct geo_boxes all)
{
	struct ex_rects r = {.n = all.n};

	for (uint32_t i = 0; i < all.n; i++)
		r.items[i] =
		    (struct ex_rect){{all.items[i].xmin, all.items[i].ymin},
			{all.items[i].xmax, all.items[i].ymax}};
	return r;
}

struct ex_rects
ex_rects_of(struct val v)
{
	if (v.null)
		return (struct ex_rects){.n = 0};
	return ex_is_shape(v.type)
		   ? (struct ex_rects){{ex_shape_envelope(v)}, 1}
		   : rects_of_boxes(ex_geo_rectangles(v));
}

struct err *
ex_rects_around(const struct ex_ctx *ctx, const struct ex_nearness *near,
    struct val v, struct ex_rects *out)
{
	struct val distance = val_double(EX_FLOAT8, 0);
	const struct ex_func *f = near->call->u.func;
	const struct geo_test *t;

	out->n = 0;
	if (near->distance && !v.null)
		TRY(ex_eval(ctx, near->distance, &distance));
	if (v.null || distance.null)
		return NULL;
	if (ex_is_shape(v.type))
		*out = (struct ex_rects){
		    {ex_shape_surroundings(v, distance.u.d)}, 1};
	else if ((t = ex_geo_test_of(f)))
		*out = rects_of_boxes(ex_geo_windows(t, 0, v, distance.u.d));
	else
		*out =
		    rects_of_boxes(ex_geo_distance_windows(f, v, distance.u.d));
	return NULL;
}

/* ---- the index ---- */

/* A tree is divided at the mean of its rectangles, which an infinite one would
 * spoil. So those have a tree of their own. */
enum { FINITE, INFINITE, TREES };

struct ex_rect_index {
	struct arena *arena;
	struct tree {
		struct geo_bvh *leaves;
		uint32_t n, cap;
		const struct geo_bvh *root;
	} trees[TREES];
	uint32_t n_items;
	bool has_pairs; /* an item has two rectangles */
};

static struct geo_box
box_of(const struct ex_rect *r)
{
	return (struct geo_box){r->low.x, r->low.y, r->high.x, r->high.y};
}

struct ex_rect_index *
ex_rect_index_new(struct arena *a)
{
	struct ex_rect_index *x = NEW(a, struct ex_rect_index);

	x->arena = a;
	return x;
}

void
ex_rect_index_add(struct ex_rect_index *x, const struct ex_rects *item)
{
	for (uint32_t i = 0; i < item->n; i++) {
		struct geo_box b = box_of(&item->items[i]);
		struct tree *t =
		    &x->trees[isfinite(b.xmin + b.xmax + b.ymin + b.ymax)
				  ? FINITE
				  : INFINITE];

		ASSERT(!t->root);
		t->leaves = arena_more(
		    x->arena, t->leaves, t->n, &t->cap, sizeof *t->leaves);
		t->leaves[t->n++] = (struct geo_bvh){b, x->n_items, 0};
	}
	x->has_pairs |= item->n > 1;
	x->n_items++;
}

void
ex_rect_index_finish(struct ex_rect_index *x)
{
	for (struct tree *t = x->trees; t < x->trees + TREES; t++)
		if (t->n)
			t->root = ex_geo_bvh_build(x->arena, t->leaves, t->n);
}

static void
collect(const struct geo_bvh *node, const struct geo_box *probe,
    struct ex_rect_hits *hits)
{
	for (; ex_geo_boxes_meet(&node->box, probe); node += node->second) {
		guard_count(1);
		if (node->second) {
			collect(node + 1, probe, hits);
			continue;
		}
		hits->items = arena_more(hits->arena, hits->items, hits->n,
		    &hits->cap, sizeof *hits->items);
		hits->items[hits->n++] = node->item;
		return;
	}
}

void
ex_rect_index_find(const struct ex_rect_index *x, const struct ex_rects *probe,
    struct ex_rect_hits *hits)
{
	hits->n = 0;
	for (uint32_t i = 0; i < probe->n; i++) {
		struct geo_box box = box_of(&probe->items[i]);

		for (const struct tree *t = x->trees; t < x->trees + TREES; t++)
			if (t->n)
				collect(t->root, &box, hits);
	}
	if (probe->n > 1 || x->has_pairs)
		hits->n = (uint32_t)order_distinct(
		    hits->items, hits->n, sizeof *hits->items, order_u32);
}
