/* The SQL functions of planar and spatial distances. */
#include "expr/extension/postgis/distance.h"
#include "expr/extension/postgis/outline.h"
#include "expr/extension/postgis/planar.h"

/* A call site does not cache the prepared form of a shorter value. */
#define KEPT_BYTES_MIN 512u

/* A call site keeps the outline of each large argument until another value
 * comes, so a constant or the outer row of a join is prepared once. */
struct site {
	bool busy; /* another fiber may run this site while a search yields */
	struct kept {
		struct arena *arena;
		struct str bytes;
		struct geo_outline *outline;
	} kept[2];
};

struct operands {
	struct site *site; /* NULL if nothing is kept */
	struct arena *site_arena;
	struct geo_outline *x, *y;
};

static struct err *
outline_of(const struct ex_ctx *ctx, const struct operands *o, int which,
    struct val v, const char *function, struct geo_outline **out)
{
	struct kept *k = o->site && v.u.s.len >= KEPT_BYTES_MIN
			     ? &o->site->kept[which]
			     : NULL;
	struct arena *a = ctx->arena;
	const struct geo *g;

	if (k && k->outline && str_eq(k->bytes, v.u.s)) {
		*out = k->outline;
		return NULL;
	}
	if (k) {
		if (!k->arena)
			k->arena = arena_new(o->site_arena, "outline");
		k->outline = NULL;
		arena_reset(a = k->arena);
		k->bytes = arena_str(a, v.u.s);
	}
	g = ex_geo_decode(a, v);
	TRY(ex_geo_need_linear(ctx->arena, g, function));
	*out = ex_geo_outline(a, g);
	if (k)
		k->outline = *out;
	return NULL;
}

enum measure { LEAST, WITHIN, NEAREST, FARTHEST, LEAST_3D };

static struct geo_link
search(struct arena *a, const struct operands *o, enum measure m, double limit)
{
	struct geo_link link = {.distance = NAN};

	if (m == NEAREST)
		return ex_geo_nearest(a, o->x, o->y);
	if (m == FARTHEST)
		return ex_geo_farthest(o->x, o->y);
	if (m == LEAST_3D && o->x->g->has_z && o->y->g->has_z)
		link.distance = ex_geo_least_distance_3d(a, o->x, o->y);
	else if (m != WITHIN)
		link.distance = ex_geo_least_distance(o->x, o->y);
	else if (ex_geo_come_within(o->x, o->y, limit))
		link.distance = limit;
	return link;
}

/* With WITHIN, the distance tells only whether it exceeds `limit`. */
static struct err *
measure(const struct ex_ctx *ctx, struct val x, struct val y, enum measure m,
    double limit, const char *function, struct geo_link *out)
{
	struct geo_head p = ex_geo_head(x), q = ex_geo_head(y);
	struct operands o = {.site = NULL};
	struct err *e;

	out->distance = NAN;
	TRY(ex_geo_need_same_srid(ctx->arena, p.srid, q.srid));
	if (!p.has_box || !q.has_box)
		return NULL;
	if (p.kind == GEO_POINT && q.kind == GEO_POINT && m != LEAST_3D) {
		out->from = (struct geo_point){p.box.xmin, p.box.ymin, 0, 0};
		out->to = (struct geo_point){q.box.xmin, q.box.ymin, 0, 0};
		out->distance = ex_geo_gap(out->from, out->to);
		if (isinf(out->distance) && m != FARTHEST)
			out->distance = NAN;
		return NULL;
	}
	if (m == WITHIN && ex_geo_box_gap(&p.box, &q.box) > limit)
		return NULL;
	if (ctx->call && ctx->call->site) {
		o.site = ex_site_state(ctx, sizeof *o.site, &o.site_arena);
		if (o.site->busy)
			o.site = NULL;
		else
			o.site->busy = true;
	}
	e = outline_of(ctx, &o, 0, x, function, &o.x);
	e = e ? e : outline_of(ctx, &o, 1, y, function, &o.y);
	if (!e)
		*out = search(ctx->arena, &o, m, limit);
	if (o.site)
		o.site->busy = false;
	return e;
}

struct err *
ex_geo_distance(
    const struct ex_ctx *ctx, struct val x, struct val y, double *out)
{
	struct geo_link link;

	TRY(measure(ctx, x, y, LEAST, 0, "ST_Distance", &link));
	*out = link.distance;
	return NULL;
}

struct err *
ex_geo_is_within(const struct ex_ctx *ctx, struct val x, struct val y,
    double limit, bool *out)
{
	struct geo_link link;

	TRY(measure(ctx, x, y, WITHIN, limit, "ST_DWithin", &link));
	*out = link.distance <= limit;
	return NULL;
}

static struct err *
set_distance(const struct ex_ctx *ctx, const struct val *args, enum measure m,
    const char *function, struct val *out)
{
	struct geo_link link;

	TRY(measure(ctx, args[0], args[1], m, 0, function, &link));
	if (!isnan(link.distance))
		ex_set_double(out, link.distance);
	return NULL;
}

static struct err *
set_within(const struct ex_ctx *ctx, const struct val *args, enum measure m,
    const char *function, struct val *out)
{
	struct geo_link link;

	if (args[2].u.d < 0)
		return GEO_INVALID(
		    ctx->arena, "Tolerance cannot be less than zero");
	TRY(measure(ctx, args[0], args[1], m, args[2].u.d, function, &link));
	ex_set_bool(out, link.distance <= args[2].u.d);
	return NULL;
}

/* Makes a point of the link's start, or a line of both ends. */
static struct err *
set_link(const struct ex_ctx *ctx, const struct val *args, enum measure m,
    enum geo_kind kind, const char *function, struct val *out)
{
	struct geo_link link;

	TRY(measure(ctx, args[0], args[1], m, 0, function, &link));
	if (isnan(link.distance))
		return NULL;
	return ex_geo_encode(ctx->arena,
	    &(struct geo){kind, .srid = ex_geo_head(args[0]).srid,
		.n = kind == GEO_POINT ? 1 : 2,
		.points = (struct geo_point[]){link.from, link.to}},
	    out);
}

#define MEASURING(name, setter, ...)                                           \
	BODY(name)                                                             \
	{                                                                      \
		UNUSED(n);                                                     \
		return setter(ctx, args, __VA_ARGS__, out);                    \
	}
MEASURING(distance, set_distance, LEAST, "ST_Distance")
MEASURING(max_distance, set_distance, FARTHEST, "ST_MaxDistance")
MEASURING(distance_3d, set_distance, LEAST_3D, "ST_3DDistance")
MEASURING(within, set_within, WITHIN, "ST_DWithin")
MEASURING(within_3d, set_within, LEAST_3D, "ST_3DDWithin")
MEASURING(closest_point, set_link, NEAREST, GEO_POINT, "ST_ClosestPoint")
MEASURING(shortest_line, set_link, NEAREST, GEO_LINESTRING, "ST_ShortestLine")
MEASURING(longest_line, set_link, FARTHEST, GEO_LINESTRING, "ST_LongestLine")

BODY(intersects_3d)
{
	UNUSED(n);
	return within_3d(ctx,
	    (struct val[]){args[0], args[1], val_double(FLOAT8, 0)}, 3, out);
}

GEO_TEXT_FORM(distance, 2)
GEO_TEXT_FORM(within, 2)
GEO_TEXT_FORM(closest_point, 2)
GEO_TEXT_FORM(shortest_line, 2)

#define OF_TWO(id, name, body, ret)                                            \
	{                                                                      \
		GEO_FN(EX_ROBUST, id, name, body, ret, GEOMETRY, GEOMETRY),    \
		    FN_NAMES("geom1", "geom2"), .wants_call = true             \
	}
#define TEST(id, name, body)                                                   \
	{                                                                      \
		GEO_FN(EX_ROBUST, id, name, body, EX_BOOL, GEOMETRY, GEOMETRY, \
		    FLOAT8),                                                   \
		    FN_NAMES("geom1", "geom2", ""), .wants_call = true         \
	}
#define OF_TEXTS(id, name, body, ret, ...)                                     \
	{                                                                      \
		GEO_FN(0, id, name, body, ret, EX_TEXT, __VA_ARGS__),          \
		    .wants_call = true                                         \
	}

static const struct ex_func funcs[] = {
    OF_TWO(2201150, "st_distance", distance, FLOAT8),
    TEST(2201151, "st_dwithin", within),
    OF_TWO(2201152, "st_maxdistance", max_distance, FLOAT8),
    OF_TWO(2201154, "st_3ddistance", distance_3d, FLOAT8),
    TEST(2201155, "st_3ddwithin", within_3d),
    OF_TWO(2201156, "st_closestpoint", closest_point, GEOMETRY),
    OF_TWO(2201157, "st_shortestline", shortest_line, GEOMETRY),
    OF_TWO(2201158, "st_longestline", longest_line, GEOMETRY),
    OF_TEXTS(2201159, "st_distance", distance_of_text, FLOAT8, EX_TEXT),
    OF_TEXTS(2201160, "st_dwithin", within_of_text, EX_BOOL, EX_TEXT, FLOAT8),
    OF_TEXTS(
	2201161, "st_closestpoint", closest_point_of_text, GEOMETRY, EX_TEXT),
    OF_TEXTS(
	2201162, "st_shortestline", shortest_line_of_text, GEOMETRY, EX_TEXT),
    OF_TWO(2201163, "st_3dintersects", intersects_3d, EX_BOOL),
};
GEO_AREA(distance);
