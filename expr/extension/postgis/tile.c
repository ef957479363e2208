/* The bounds of map tiles, and geometries in the coordinates of a tile. */
#include "expr/extension/postgis/boxes.h"
#include "expr/extension/postgis/geos_job.h"
#include "expr/extension/postgis/locate.h"
#include "expr/extension/postgis/simplify.h"

#define ZOOM_MAX       31
#define DEFAULT_EXTENT 4096
#define DEFAULT_BUFFER 256
/* Up to this many points, comparing all edges of a ring costs less than a call
 * of the sandbox. */
#define SHORT_RING 200u

static struct err *
check_bounds(struct arena *a, const struct geo_box *box, const char *function)
{
	if (box->xmax > box->xmin && box->ymax > box->ymin)
		return NULL;
	return GEO_INVALID(a, "%s: Geometric bounds are too small", function);
}

BODY(envelope)
{
	struct arena *a = ctx->arena;
	int64_t zoom = args[0].u.i, x = args[1].u.i, y = args[2].u.i;
	struct geo_head world = ex_geo_head(args[3]);
	double margin = args[4].u.d, tiles, width, height;
	struct geo_box box = world.box;

	UNUSED(n);
	if (!(margin >= -0.5))
		return GEO_INVALID(
		    a, "ST_TileEnvelope: Margin must not be less than -50%%");
	TRY(check_bounds(a, &box, "ST_TileEnvelope"));
	if (zoom < 0 || zoom > ZOOM_MAX)
		return GEO_INVALID(a,
		    "ST_TileEnvelope: Invalid tile zoom value, %d", (int)zoom);
	if (x < 0 || x >> zoom || y < 0 || y >> zoom)
		return GEO_INVALID(a,
		    "ST_TileEnvelope: Invalid tile %s value, %d",
		    x < 0 || x >> zoom ? "x" : "y",
		    (int)(x < 0 || x >> zoom ? x : y));
	tiles = ldexp(1, (int)zoom);
	width = (box.xmax - box.xmin) / tiles;
	height = (box.ymax - box.ymin) / tiles;
	/* The world repeats to the east and west, but ends at the poles. */
	if (1 + 2 * margin <= tiles) {
		box.xmin = world.box.xmin + width * ((double)x - margin);
		box.xmax = world.box.xmin + width * ((double)x + 1 + margin);
	}
	box.ymin =
	    fmax(box.ymin, world.box.ymax - height * ((double)y + 1 + margin));
	box.ymax =
	    fmin(box.ymax, world.box.ymax - height * ((double)y - margin));
	return ex_geo_encode(a,
	    ex_geo_new_rectangle(a, &box, &(struct geo){.srid = world.srid}),
	    out);
}

/* ---- ST_AsMVTGeom ---- */

struct tile {
	struct arena *arena;
	double x_scale, y_scale, x_offset, y_offset;
	bool clips, has_nonfinite;
	struct geo_box clip; /* in pixels */
};

static void
to_pixels(struct geo *leaf, void *arg)
{
	struct tile *t = arg;

	for (uint32_t i = 0; i < leaf->n; i++) {
		struct geo_point *p = &leaf->points[i];

		guard_poll();
		p->x = rint(p->x * t->x_scale + t->x_offset) + 0.0;
		p->y = rint(p->y * t->y_scale + t->y_offset) + 0.0;
		/* Products of two coordinates must be finite too. */
		t->has_nonfinite |= !(fabs(p->x) + fabs(p->y) < 1e100);
	}
}

static void
drop_negative_zeros(struct geo *leaf, void *arg)
{
	UNUSED(arg);
	for (uint32_t i = 0; i < leaf->n; i++) {
		leaf->points[i].x += 0.0;
		leaf->points[i].y += 0.0;
	}
}

/* Appends the parts of g that `multi` can hold. */
static void
gather(struct arena *a, struct geo *multi, struct geo *g)
{
	guard_poll();
	if (ex_geo_is_empty(g))
		return;
	if (ex_geo_may_hold(multi->kind, g->kind))
		ex_geo_add_part(a, multi, g);
	else if (ex_geo_is_collection(g->kind))
		for (uint32_t i = 0; i < g->n; i++)
			gather(a, multi, g->parts[i]);
}

/* A feature has one kind, so the parts of the highest dimension are kept. */
static struct geo *
highest_parts(struct arena *a, struct geo *g)
{
	struct geo *multi = ex_geo_new(a, GEO_MULTIPOLYGON, g);

	gather(a, multi, g);
	while (multi->n == 0 && multi->kind > GEO_MULTIPOINT) {
		multi->kind--;
		gather(a, multi, g);
	}
	return multi;
}

/* How far a point is inside one of the four sides of the box. */
static double
depth(const struct geo_box *box, int side, struct geo_point p)
{
	return side == 0   ? p.x - box->xmin
	       : side == 1 ? box->xmax - p.x
	       : side == 2 ? p.y - box->ymin
			   : box->ymax - p.y;
}

static bool
is_within(const struct geo_box *box, struct geo_point p)
{
	return ex_geo_box_covers(box, &(struct geo_box){p.x, p.y, p.x, p.y});
}

/* The point of a side between p and q, which lie on either hand of it. */
static struct geo_point
crossing(
    const struct geo_box *box, int side, struct geo_point p, struct geo_point q)
{
	double from = depth(box, side, p), to = depth(box, side, q);
	struct geo_point at = fabs(from) < fabs(to)
				  ? ex_geo_between(p, q, from / (from - to))
				  : ex_geo_between(q, p, to / (to - from));

	if (side < 2)
		at.x = side ? box->xmax : box->xmin;
	else
		at.y = side == 3 ? box->ymax : box->ymin;
	return at;
}

/* Also sorts the points, and drops repeated ones. */
static void
clip_points(const struct tile *t, struct geo *multi)
{
	struct geo_point *kept = NEW_N(t->arena, struct geo_point, multi->n);
	uint32_t n = 0;

	for (uint32_t i = 0; i < multi->n; i++)
		if (!t->clips ||
		    is_within(&t->clip, multi->parts[i]->points[0]))
			kept[n++] = multi->parts[i]->points[0];
	guard_sort(kept, n, sizeof *kept, ex_geo_compare_points);
	multi->n = 0;
	for (uint32_t i = 0; i < n; i++)
		if (i == 0 || !ex_geo_same_place(kept[i - 1], kept[i]))
			multi->parts[multi->n++]->points[0] = kept[i];
}

/* Shortens an edge to its part in the box; false if there is none. */
static bool
clip_edge(const struct geo_box *box, struct geo_point ends[2])
{
	for (int side = 0; side < 4; side++) {
		bool first_is_out = depth(box, side, ends[0]) < 0;
		bool last_is_out = depth(box, side, ends[1]) < 0;

		if (first_is_out && last_is_out)
			return false;
		if (first_is_out || last_is_out)
			ends[last_is_out] =
			    crossing(box, side, ends[0], ends[1]);
	}
	return true;
}

static void
clip_line(const struct tile *t, const struct geo *line, struct geo *pieces)
{
	struct geo *piece = NULL;

	for (uint32_t i = 1; i < line->n; i++) {
		struct geo_point ends[] = {
		    line->points[i - 1], line->points[i]};

		guard_poll();
		if (!clip_edge(&t->clip, ends))
			continue;
		if (!piece || !is_within(&t->clip, line->points[i - 1])) {
			piece = ex_geo_new(t->arena, GEO_LINESTRING, line);
			ex_geo_add_part(t->arena, pieces, piece);
			ex_geo_add_point(t->arena, piece, ends[0]);
		}
		ex_geo_add_point(t->arena, piece, ends[1]);
	}
}

/* The algorithm of Sutherland and Hodgman. A ring that leaves the box twice
 * gets edges that overlap, which are repaired later. */
static void
clip_ring(struct geo *ring, void *arg)
{
	const struct tile *t = arg;

	for (int side = 0; side < 4 && ring->n; side++) {
		const struct geo_point *p = ring->points;
		uint32_t n = ring->n;

		ring->n = ring->room = 0;
		for (uint32_t i = 0; i < n; i++) {
			struct geo_point next = p[(i + 1) % n];
			bool is_in = depth(&t->clip, side, p[i]) >= 0;

			guard_poll();
			if (is_in)
				ex_geo_add_point(t->arena, ring, p[i]);
			if (is_in != (depth(&t->clip, side, next) >= 0))
				ex_geo_add_point(t->arena, ring,
				    crossing(&t->clip, side, p[i], next));
		}
	}
	if (ring->n)
		ex_geo_add_point(t->arena, ring, ring->points[0]);
}

static struct geo *
clip(struct tile *t, struct geo *multi)
{
	struct geo *pieces = ex_geo_new(t->arena, multi->kind, multi);
	struct geo_box box;

	if (!t->clips || !ex_geo_bounds(multi, &box))
		return multi;
	if (!ex_geo_boxes_meet(&t->clip, &box))
		return pieces;
	if (ex_geo_box_covers(&t->clip, &box))
		return multi;
	if (multi->kind == GEO_MULTIPOLYGON) {
		ex_geo_each_leaf(multi, clip_ring, t);
		return multi;
	}
	pieces->has_z = pieces->has_m = false;
	for (uint32_t i = 0; i < multi->n; i++)
		clip_line(t, multi->parts[i], pieces);
	return pieces;
}

/* Rounds to pixels, and drops the vertices and parts that add nothing. */
static struct geo *
tidy(struct arena *a, struct geo *multi)
{
	struct geo *kept = ex_geo_new(a, multi->kind, multi);

	ex_geo_snap_to_grid(multi, (struct geo_point){0, 0, 0, 0},
	    (struct geo_point){1, 1, 0, 0});
	ex_geo_simplify(a, multi, 0, false);
	gather(a, kept, multi);
	return kept;
}

static bool
is_plainly_valid(const struct geo *multi)
{
	const struct geo *ring = multi->parts[0]->parts[0];

	if (multi->n > 1 || multi->parts[0]->n > 1 || ring->n > SHORT_RING ||
	    ex_geo_ring_area(ring) == 0)
		return false;
	for (uint32_t i = 0; i + 3 < ring->n; i++)
		for (uint32_t k = i + 2; k + 1 + (i == 0) < ring->n; k++)
			if (ex_geo_segments_meet(
				ring->points + i, ring->points + k))
				return false;
	return true;
}

/* Repairing adds vertices where edges cross, so the result is rounded again, by
 * a method that keeps it valid. */
static void
repair_job(struct geo_job *j)
{
	GEOSGeometry *g = ex_geo_job_input(j, 0), *repaired;
	GEOSMakeValidParams *how;

	if (ex_geo_job_truth(j, GEOSisValid_r(j->geos, g))) {
		j->shape = j->shapes[0];
		return;
	}
	ex_geo_job_check(j, (how = GEOSMakeValidParams_create_r(j->geos)));
	GEOSMakeValidParams_setMethod_r(
	    j->geos, how, GEOS_MAKE_VALID_STRUCTURE);
	GEOSMakeValidParams_setKeepCollapsed_r(j->geos, how, false);
	repaired = GEOSMakeValidWithParams_r(j->geos, g, how);
	GEOSMakeValidParams_destroy_r(j->geos, how);
	GEO_RETURN(
	    j, GEOSGeom_setPrecision, ex_geo_job_hold(j, repaired), 1, 0);
}

/* The specification wants valid polygons, whose shells have a positive area. */
static struct err *
finish_polygons(struct arena *a, struct geo **multi)
{
	struct geo *valid;

	(*multi)->has_z = (*multi)->has_m = false;
	if (!is_plainly_valid(*multi)) {
		TRY(ex_geo_call_on_trees(a,
		    (struct geo_call){
			.job = repair_job, .function = "ST_AsMVTGeom"},
		    *multi, NULL, &valid));
		(*multi)->n = 0;
		gather(a, *multi, valid);
	}
	for (uint32_t i = 0; i < (*multi)->n; i++) {
		struct geo *polygon = (*multi)->parts[i];

		for (uint32_t k = 0; k < polygon->n; k++)
			if ((ex_geo_ring_area(polygon->parts[k]) > 0) !=
			    (k == 0))
				ex_geo_reverse_points(polygon->parts[k]);
	}
	return NULL;
}

static struct err *
read_tile(struct arena *a, const struct val *args, struct tile *t)
{
	double extent = args[2].null ? DEFAULT_EXTENT : (double)args[2].u.i;
	double buffer = args[3].null ? DEFAULT_BUFFER : (double)args[3].u.i;
	struct geo_box bounds;

	if (args[1].null)
		return GEO_INVALID(
		    a, "ST_AsMVTGeom: Geometric bounds cannot be null");
	bounds = ex_geo_box2d_of(args[1]);
	TRY(check_bounds(a, &bounds, "ST_AsMVTGeom"));
	if (extent <= 0)
		return GEO_INVALID(
		    a, "ST_AsMVTGeom: Extent must be greater than 0");
	*t = (struct tile){.arena = a,
	    .x_scale = extent / (bounds.xmax - bounds.xmin),
	    .y_scale = -extent / (bounds.ymax - bounds.ymin),
	    .clips = (args[4].null || args[4].u.b) && buffer >= 0,
	    .clip = {-buffer, -buffer, extent + buffer, extent + buffer}};
	t->x_offset = -bounds.xmin * t->x_scale;
	t->y_offset = -bounds.ymax * t->y_scale;
	return NULL;
}

BODY(to_tile)
{
	struct arena *a = ctx->arena;
	struct geo_head head;
	struct tile t = {0};
	struct geo *g;

	UNUSED(n);
	if (args[0].null)
		return NULL;
	TRY(read_tile(a, args, &t));
	TRY(ex_geo_decode_linear(a, args[0], "ST_AsMVTGeom", &g));
	ex_geo_each_leaf(g, to_pixels, &t);
	if (t.has_nonfinite)
		return NULL;
	if (g->kind == GEO_POINT)
		return g->n && (!t.clips || is_within(&t.clip, g->points[0]))
			   ? ex_geo_encode(a, g, out)
			   : NULL;
	g = highest_parts(a, g);
	head = ex_geo_head(args[0]);
	if (g->kind == GEO_MULTIPOINT) {
		clip_points(&t, g);
	} else {
		/* What is smaller than half a pixel is not drawn. */
		if ((head.box.xmax - head.box.xmin) * t.x_scale < 0.5 &&
		    (head.box.ymin - head.box.ymax) * t.y_scale < 0.5)
			return NULL;
		g = tidy(a, clip(&t, g));
	}
	if (g->n && g->kind == GEO_MULTIPOLYGON)
		TRY(finish_polygons(a, &g));
	if (g->n == 0)
		return NULL;
	if (g->n == 1) {
		g->parts[0]->has_z = g->has_z;
		g->parts[0]->has_m = g->has_m;
		g = g->parts[0];
	}
	g->srid = head.srid;
	ex_geo_each_leaf(g, drop_negative_zeros, NULL);
	return ex_geo_encode(a, g, out);
}

/* Half the length of the equator in Web Mercator. */
#define HALF_WORLD "20037508.342789244"

static const struct ex_func funcs[] = {
    {GEO_FN(0, 2203600, "st_tileenvelope", envelope, GEOMETRY, EX_INT4, EX_INT4,
	 EX_INT4, GEOMETRY, FLOAT8),
	FN_NAMES("zoom", "x", "y", "bounds", "margin"),
	FN_DEFAULTS("SRID=3857;LINESTRING(-" HALF_WORLD " -" HALF_WORLD
		    "," HALF_WORLD " " HALF_WORLD ")",
	    "0.0")},
    {FN_HEAD(2203601, "postgis.st_asmvtgeom", GEOMETRY, GEOMETRY, EX_BOX2D,
	 EX_INT4, EX_INT4, EX_BOOL),
	.fn = to_tile, .properties = GEO_BY_GEOS,
	FN_NAMES("geom", "bounds", "extent", "buffer", "clip_geom"),
	FN_DEFAULTS("4096", "256", "true")},
};
GEO_AREA(tile);
