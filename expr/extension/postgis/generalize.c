/* The generalization of lines and rings: Visvalingam and Whyatt's
 * simplification, and Chaikin's smoothing. */
#include "expr/extension/postgis/planar.h"

#define SMOOTHINGS_MAX 5

/* ---- simplification ---- */

/* The vertices that are left form a list. A tournament tree finds the one whose
 * triangle with its neighbours is smallest; the first wins a tie. */
struct vertices {
	const struct geo *line;
	struct vertex {
		uint32_t before, after;
		double area; /* infinite at the ends, and once it is removed */
	} * at;
	uint32_t *winners; /* node k has the children 2k and 2k + 1 */
};

static double
triangle_area(struct geo_point p, struct geo_point q, struct geo_point r)
{
	double xy = ex_geo_cross(p, q, r);
	double yz = (q.y - p.y) * (r.z - p.z) - (q.z - p.z) * (r.y - p.y);
	double zx = (q.z - p.z) * (r.x - p.x) - (q.x - p.x) * (r.z - p.z);

	return (yz == 0 && zx == 0 ? fabs(xy)
				   : sqrt(xy * xy + yz * yz + zx * zx)) /
	       2;
}

static void
set_area(struct vertices *v, uint32_t i, double area)
{
	v->at[i].area = isnan(area) ? (double)INFINITY : area;
	v->winners[v->line->n + i] = i;
	for (uint32_t k = (v->line->n + i) / 2; k; k /= 2) {
		uint32_t x = v->winners[2 * k], y = v->winners[2 * k + 1];
		int order = ex_geo_order_of(v->at[x].area, v->at[y].area);

		v->winners[k] = order < 0 || (order == 0 && x < y) ? x : y;
	}
}

static void
weigh(struct vertices *v, uint32_t i)
{
	const struct geo_point *p = v->line->points;

	set_area(v, i,
	    i == 0 || i == v->line->n - 1
		? (double)INFINITY
		: triangle_area(p[v->at[i].before], p[i], p[v->at[i].after]));
}

static void
thin_line(struct arena *a, struct geo *line, double least, uint32_t keep)
{
	struct vertices v = {line, NEW_N(a, struct vertex, line->n),
	    NEW_N(a, uint32_t, 2 * (size_t)line->n)};
	uint32_t left = line->n;

	if (left <= keep)
		return;
	for (uint32_t i = 0; i < line->n; i++, guard_poll()) {
		v.at[i] = (struct vertex){i - 1, i + 1, 0};
		weigh(&v, i);
	}
	for (; left > keep && v.at[v.winners[1]].area < least; left--) {
		struct vertex gone = v.at[v.winners[1]];

		guard_poll();
		set_area(&v, v.winners[1], INFINITY);
		v.at[gone.before].after = gone.after;
		v.at[gone.after].before = gone.before;
		weigh(&v, gone.before);
		weigh(&v, gone.after);
	}
	for (uint32_t i = 0, to = 0; to < left; i = v.at[i].after)
		line->points[to++] = line->points[i];
	line->n = left;
}

/* An outer ring keeps four points. A ring with fewer is dropped. */
static void
thin(struct arena *a, struct geo *g, double least)
{
	uint32_t kept = 0;

	guard_poll();
	if (ex_geo_is_leaf(g->kind)) {
		thin_line(a, g, least, 2);
		return;
	}
	for (uint32_t i = 0; i < g->n; i++) {
		if (g->kind == GEO_POLYGON)
			thin_line(a, g->parts[i], least, i ? 2 : 4);
		else
			thin(a, g->parts[i], least);
		if (g->kind != GEO_POLYGON || g->parts[i]->n >= 4)
			g->parts[kept++] = g->parts[i];
		else if (i == 0)
			break;
	}
	g->n = kept;
}

BODY(simplify_vw)
{
	struct geo *g;

	UNUSED(n);
	TRY(ex_geo_decode_linear(ctx->arena, args[0], "ST_SimplifyVW", &g));
	thin(ctx->arena, g, args[1].u.d);
	return ex_geo_encode(ctx->arena, g, out);
}

/* ---- smoothing ---- */

/* Replaces each corner by two points, a quarter of the way along its edges. */
static void
cut_corners(struct arena *a, struct geo *line, bool keeps_ends)
{
	const struct geo_point *p = line->points;
	uint32_t n = line->n, to = 0;
	struct geo_point *cut;

	if (n < 3)
		return;
	cut = NEW_N(a, struct geo_point, 2 * (size_t)n);
	cut[to++] = keeps_ends ? p[0] : ex_geo_between(p[0], p[1], 0.25);
	for (uint32_t i = 1; i + 1 < n; i++, guard_poll()) {
		cut[to++] = ex_geo_between(p[i], p[i - 1], 0.25);
		cut[to++] = ex_geo_between(p[i], p[i + 1], 0.25);
	}
	if (!keeps_ends)
		cut[to++] = ex_geo_between(p[n - 1], p[n - 2], 0.25);
	cut[to++] = keeps_ends ? p[n - 1] : cut[0];
	line->points = cut;
	line->n = to;
	line->room = 0;
}

static void
smooth(struct arena *a, struct geo *g, bool rings_keep_ends)
{
	guard_poll();
	if (ex_geo_is_leaf(g->kind))
		cut_corners(a, g, true);
	else
		for (uint32_t i = 0; i < g->n; i++)
			if (g->kind == GEO_POLYGON)
				cut_corners(a, g->parts[i], rings_keep_ends);
			else
				smooth(a, g->parts[i], rings_keep_ends);
}

BODY(chaikin)
{
	static const char function[] = "ST_ChaikinSmoothing";
	int64_t times = args[1].u.i;
	struct geo *g;

	UNUSED(n);
	TRY(ex_geo_decode_linear(ctx->arena, args[0], function, &g));
	*out = args[0];
	if (ex_geo_multi_kind(g->kind) == GEO_MULTIPOINT)
		return NULL;
	if (times < 1 || times > SMOOTHINGS_MAX)
		return GEO_INVALID(ctx->arena,
		    "the number of iterations must be between 1 and %d",
		    SMOOTHINGS_MAX);
	while (times--) {
		if (ex_geo_count_points(g) > GEO_POINTS_MAX / 2)
			return ex_geo_too_many_points(ctx->arena, function);
		smooth(ctx->arena, g, args[2].u.b);
	}
	return ex_geo_encode(ctx->arena, g, out);
}

static const struct ex_func funcs[] = {
    {GEO_FN(
	0, 2201710, "st_simplifyvw", simplify_vw, GEOMETRY, GEOMETRY, FLOAT8)},
    {GEO_FN(0, 2201711, "st_chaikinsmoothing", chaikin, GEOMETRY, GEOMETRY,
	 EX_INT4, EX_BOOL),
	FN_DEFAULTS("1", "false")},
};
GEO_AREA(generalize);
