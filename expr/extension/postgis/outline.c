/* Nearest and farthest points in the plane (outline.h). */
#include "expr/extension/postgis/outline.h"
#include "expr/extension/postgis/planar.h"

#define RUN_SEGMENTS 8u

struct builder {
	struct geo_outline *o;
	uint32_t parts_room, runs_room;
	uint32_t position; /* among the points of the current part */
};

static void
add_runs(struct builder *b, const struct geo *leaf, bool in_hole)
{
	struct geo_outline *o = b->o;

	for (uint32_t i = 0; i + (leaf->n > 1) < leaf->n; i += RUN_SEGMENTS) {
		uint32_t left = leaf->n - i;

		guard_poll();
		o->runs = arena_more(o->arena, o->runs, o->n_runs,
		    &b->runs_room, sizeof *o->runs);
		o->runs[o->n_runs++] = (struct geo_run){leaf->points + i,
		    left > RUN_SEGMENTS ? RUN_SEGMENTS + 1 : left,
		    o->n_parts - 1, b->position + i, in_hole};
	}
	b->position += leaf->n;
}

static void
add_parts(struct builder *b, const struct geo *g)
{
	struct geo_outline *o = b->o;

	if (ex_geo_is_collection(g->kind)) {
		for (uint32_t i = 0; i < g->n; i++)
			add_parts(b, g->parts[i]);
		return;
	}
	if (ex_geo_is_empty(g))
		return;
	o->parts = arena_more(o->arena, o->parts, o->n_parts, &b->parts_room,
	    sizeof(struct geo *));
	o->parts[o->n_parts++] = g;
	b->position = 0;
	if (g->kind != GEO_POLYGON) {
		add_runs(b, g, false);
		return;
	}
	o->has_area = true;
	for (uint32_t i = 0; i < g->n; i++)
		add_runs(b, g->parts[i], i > 0);
}

struct geo_outline *
ex_geo_outline(struct arena *a, const struct geo *g)
{
	struct geo_outline *o = NEW(a, struct geo_outline);
	struct geo_bvh *leaves;

	o->arena = a;
	o->g = g;
	add_parts(&(struct builder){.o = o}, g);
	leaves = NEW_N(a, struct geo_bvh, o->n_runs);
	for (uint32_t i = 0; i < o->n_runs; i++) {
		const struct geo run = {GEO_LINESTRING, .n = o->runs[i].n,
		    .points = o->runs[i].points};

		(void)ex_geo_bounds(&run, &leaves[i].box);
		leaves[i].item = i;
	}
	o->tree =
	    o->n_runs > 1 ? ex_geo_bvh_build(a, leaves, o->n_runs) : leaves;
	return o;
}

struct search {
	struct geo_bvh_search pairs;
	const struct geo_outline *x, *y;
	double enough; /* a distance that ends the search */
	struct geo_link best;
	/* The parts and positions of the best and the current pair. */
	uint64_t best_order[2], order[2];
};

/* Ties go to the earlier segment of the part with the lower dimension. */
static void
set_order(struct search *s, const struct geo_run *p, uint32_t i,
    const struct geo_run *q, uint32_t j)
{
	uint64_t u = p->first + i, v = q->first + j;

	s->order[0] = (uint64_t)p->part << 32 | q->part;
	s->order[1] = s->x->parts[p->part]->kind <= s->y->parts[q->part]->kind
			  ? u << 32 | v
			  : v << 32 | u;
}

static void
consider(struct search *s, struct geo_point from, struct geo_point to)
{
	double d = ex_geo_gap(from, to);
	bool better =
	    s->pairs.farthest ? d > s->pairs.bound : d < s->pairs.bound;

	if (d == s->pairs.bound)
		better = isnan(s->best.distance) ||
			 s->order[0] < s->best_order[0] ||
			 (s->order[0] == s->best_order[0] &&
			     s->order[1] < s->best_order[1]);
	if (!better)
		return;
	s->best = (struct geo_link){from, to, d};
	s->best_order[0] = s->order[0];
	s->best_order[1] = s->order[1];
	s->pairs.bound = d;
	s->pairs.done = d <= s->enough;
}

/* A point that both segments share, preferably an end. */
static bool
find_crossing(const struct geo_point p[2], const struct geo_point q[2],
    struct geo_point *out)
{
	double before, after;

	if (!ex_geo_segments_meet(p, q))
		return false;
	for (int i = 0; i < 2; i++) {
		*out = p[i];
		if (ex_geo_segments_meet((struct geo_point[]){p[i], p[i]}, q))
			return true;
	}
	for (int i = 0; i < 2; i++) {
		*out = q[i];
		if (ex_geo_segments_meet((struct geo_point[]){q[i], q[i]}, p))
			return true;
	}
	before = ex_geo_cross(q[0], q[1], p[0]);
	after = ex_geo_cross(q[0], q[1], p[1]);
	*out = ex_geo_between(p[0], p[1], before / (before - after));
	return isfinite(out->x) && isfinite(out->y);
}

static void
consider_segments(
    struct search *s, const struct geo_point p[2], const struct geo_point q[2])
{
	struct geo_point crossing;

	if (ex_geo_same_place(p[0], p[1])) {
		consider(s, p[0], ex_geo_nearest_on(q[0], q[1], p[0]));
	} else if (ex_geo_same_place(q[0], q[1])) {
		consider(s, ex_geo_nearest_on(p[0], p[1], q[0]), q[0]);
	} else if (find_crossing(p, q, &crossing)) {
		consider(s, crossing, crossing);
	} else {
		for (int i = 0; i < 2; i++)
			consider(s, p[i], ex_geo_nearest_on(q[0], q[1], p[i]));
		for (int i = 0; i < 2; i++)
			consider(s, ex_geo_nearest_on(p[0], p[1], q[i]), q[i]);
	}
}

static void
visit_segments(struct geo_bvh_search *pairs, uint32_t x, uint32_t y)
{
	struct search *s = (struct search *)(void *)pairs;
	const struct geo_run *p = &s->x->runs[x], *q = &s->y->runs[y];

	for (uint32_t i = 0; i < ex_geo_run_segments(p); i++) {
		const struct geo_point u[] = {
		    p->points[i], ex_geo_run_end(p, i)};

		for (uint32_t j = 0; j < ex_geo_run_segments(q); j++) {
			set_order(s, p, i, q, j);
			consider_segments(s, u,
			    (struct geo_point[]){
				q->points[j], ex_geo_run_end(q, j)});
		}
	}
}

static void
visit_vertices(struct geo_bvh_search *pairs, uint32_t x, uint32_t y)
{
	struct search *s = (struct search *)(void *)pairs;
	const struct geo_run *p = &s->x->runs[x], *q = &s->y->runs[y];

	for (uint32_t i = 0; !p->in_hole && i < p->n; i++)
		for (uint32_t j = 0; !q->in_hole && j < q->n; j++) {
			set_order(s, p, i, q, j);
			consider(s, p->points[i], q->points[j]);
		}
}

/* A part that meets no ring lies wholly inside or outside each polygon, so its
 * first point stands for it. Returns the first such point of `other` that is
 * inside o, or NULL. */
static const struct geo_point *
start_inside(struct geo_outline *o, const struct geo_outline *other)
{
	for (uint32_t i = 0; o->has_area && i < other->n_parts; i++) {
		const struct geo *part = other->parts[i];
		const struct geo_point *p = part->kind == GEO_POLYGON
						? part->parts[0]->points
						: part->points;

		guard_poll();
		if (!ex_geo_box_covers(&o->tree->box,
			&(struct geo_box){p->x, p->y, p->x, p->y}))
			continue;
		if (!o->located)
			o->located = ex_geo_prepare(o->arena, o->g);
		if (ex_geo_locate_prepared(o->located, *p) != GEO_OUTSIDE)
			return p;
	}
	return NULL;
}

static struct geo_link
nearest(
    struct geo_outline *x, struct geo_outline *y, double bound, double enough)
{
	struct search s = {{.bound = bound, .visit = visit_segments}, x, y,
	    enough, .best.distance = NAN};
	const struct geo_point *inside = start_inside(y, x);

	inside = inside ? inside : start_inside(x, y);
	if (inside)
		return (struct geo_link){*inside, *inside, 0};
	ex_geo_bvh_search(&s.pairs, x->tree, y->tree);
	if (isinf(s.best.distance))
		s.best.distance = NAN;
	return s.best;
}

/* The outline of the first part of o that meets `other`. */
static struct geo_outline *
first_meeting(struct arena *a, struct geo_outline *o, struct geo_outline *other)
{
	for (uint32_t i = 0; o->n_parts > 1 && i < o->n_parts; i++) {
		struct geo_outline *part = ex_geo_outline(a, o->parts[i]);

		if (ex_geo_come_within(part, other, 0))
			return part;
	}
	return o;
}

struct geo_link
ex_geo_nearest(struct arena *a, struct geo_outline *x, struct geo_outline *y)
{
	struct geo_link link = nearest(x, y, INFINITY, -1);

	if (link.distance != 0 || x->n_parts + y->n_parts == 2)
		return link;
	x = first_meeting(a, x, y);
	return nearest(x, first_meeting(a, y, x), INFINITY, -1);
}

double
ex_geo_least_distance(struct geo_outline *x, struct geo_outline *y)
{
	return nearest(x, y, INFINITY, 0).distance;
}

bool
ex_geo_come_within(struct geo_outline *x, struct geo_outline *y, double limit)
{
	return limit >= 0 && nearest(x, y, limit, limit).distance <= limit;
}

struct geo_link
ex_geo_farthest(struct geo_outline *x, struct geo_outline *y)
{
	struct search s = {{.farthest = true, .visit = visit_vertices}, x, y,
	    -1, .best.distance = NAN};

	ex_geo_bvh_search(&s.pairs, x->tree, y->tree);
	return s.best;
}
