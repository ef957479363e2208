/* ST_Transform. Web Mercator is computed here, so it needs neither PROJ nor
 * spatial_ref_sys, and nodes can evaluate it. */
#include "expr/extension/postgis/geodetic.h"
#include "expr/extension/postgis/projection.h"
#include "expr/extension/postgis/system_name.h"
#include "expr/extension/postgis/typmod.h"

#define FN_TO_SRID      2203500u
#define FN_TO_TEXT      2203501u
#define FN_TEXT_TO_SRID 2203502u
/* The limits of PROJ, in radians: for rounding errors, and for longitudes. */
#define ROUNDING      1e-12
#define LONGITUDE_MAX 10

static double
wrapped(double longitude)
{
	if (!(fabs(longitude) >= M_PI + ROUNDING))
		return longitude;
	longitude += M_PI;
	return longitude - 2 * M_PI * floor(longitude / (2 * M_PI)) - M_PI;
}

static void
to_mercator(struct geo *leaf, void *is_invalid)
{
	for (struct geo_point *p = leaf->points; p < leaf->points + leaf->n;
	     p++) {
		double lon = p->x * GEO_DEGREE, lat = p->y * GEO_DEGREE;

		guard_poll();
		if (fabs(lon) > LONGITUDE_MAX || fabs(lat) > M_PI_2 + ROUNDING)
			*(bool *)is_invalid = true;
		if (fabs(lat) > M_PI_2)
			lat = copysign(M_PI_2, lat);
		p->x = GEO_WGS84.major * wrapped(lon);
		p->y = GEO_WGS84.major * asinh(tan(lat));
	}
}

static void
from_mercator(struct geo *leaf, void *is_invalid)
{
	const double scale = 1 / GEO_WGS84.major;

	for (struct geo_point *p = leaf->points; p < leaf->points + leaf->n;
	     p++) {
		guard_poll();
		if (p->x == INFINITY || p->y == INFINITY)
			*(bool *)is_invalid = true;
		p->x = wrapped(p->x * scale) * (1 / GEO_DEGREE);
		p->y = atan(sinh(p->y * scale)) * (1 / GEO_DEGREE);
	}
}

static bool
is_built_in(int64_t srid)
{
	return srid == GEO_SRID_WGS84 || srid == GEO_SRID_WEB_MERCATOR;
}

bool
ex_geo_call_reads_systems(const struct expr *e)
{
	if (e->node != EX_CALL || e->u.func->id < FN_TO_SRID ||
	    e->u.func->id > FN_TEXT_TO_SRID)
		return ex_geo_format_reads_systems(e) ||
		       ex_geo_measure_reads_systems(e);
	return e->u.func->id != FN_TO_SRID || e->args[1]->node != EX_CONST ||
	       e->args[1]->u.con.null || !is_built_in(e->args[1]->u.con.u.i) ||
	       !is_built_in(ex_geo_declared_srid(e->args[0]));
}

static struct err *
apply(const struct ex_ctx *ctx, struct str recipe, struct val v, int32_t srid,
    struct val *out)
{
	struct geo *g = ex_geo_decode(ctx->arena, v);
	struct arena *lasting;
	struct geo_shortcut *known =
	    ex_site_state(ctx, sizeof *known, &lasting);

	if (!known->recipe.arena)
		buf_init(&known->recipe, lasting);
	TRY(ex_geo_reproject(ctx->arena, recipe, known, g));
	g->srid = srid;
	return ex_geo_encode(ctx->arena, g, out);
}

static struct err *
recipe_for(struct arena *a, int32_t from, int32_t to, struct str *out)
{
	const int32_t srids[] = {from, to};
	struct geo_system systems[2];

	for (int i = 0; i < 2; i++) {
		TRY(ex_geo_system(a, srids[i], &systems[i]));
		if (!systems[i].exists)
			return ex_geo_no_such_system(a, srids[i]);
	}
	*out = ex_geo_recipe_between(a, &systems[0], &systems[1]);
	return NULL;
}

static struct err *
transform(const struct ex_ctx *ctx, struct val v, int32_t to, struct val *out)
{
	struct arena *a = ctx->arena;
	int32_t from = ex_geo_head(v).srid;
	bool is_invalid = false;
	struct str recipe;
	struct geo *g;

	if (to == 0)
		return GEO_INVALID(
		    a, "ST_Transform: 0 is an invalid target SRID");
	if (from == 0)
		return GEO_INVALID(
		    a, "ST_Transform: Input geometry has unknown (0) SRID");
	if (from == to) {
		*out = v;
		return NULL;
	}
	if (!is_built_in(from) || !is_built_in(to)) {
		TRY(recipe_for(a, from, to, &recipe));
		return apply(ctx, recipe, v, to, out);
	}
	g = ex_geo_decode(a, v);
	ex_geo_each_leaf(g,
	    to == GEO_SRID_WEB_MERCATOR ? to_mercator : from_mercator,
	    &is_invalid);
	if (is_invalid)
		return GEO_INVALID(a, "transform: Invalid coordinate");
	g->srid = to;
	return ex_geo_encode(a, g, out);
}

struct err *
ex_geo_transform(struct arena *a, struct val v, int32_t to, struct val *out)
{
	return transform(&(struct ex_ctx){.arena = a}, v, to, out);
}

BODY(to_srid)
{
	UNUSED(n);
	return transform(ctx, args[0], (int32_t)args[1].u.i, out);
}

static struct err *
system_of(struct arena *a, struct val v, struct geo_system *out)
{
	if (v.type == EX_INT4)
		return ex_geo_system(a, (int32_t)v.u.i, out);
	*out = (struct geo_system){
	    .exists = true, .texts = {[GEO_BY_PROJ_TEXT] = v.u.s}};
	return NULL;
}

/* The forms in which a text stands for one system or both. As in PostGIS, the
 * result is NULL if the other one is unknown. */
BODY(with_text)
{
	struct val source =
	    n > 2 ? args[1] : val_int(EX_INT4, ex_geo_head(args[0]).srid);
	struct val last = args[n - 1];
	struct geo_system from, to;

	TRY(system_of(ctx->arena, source, &from));
	TRY(system_of(ctx->arena, args[n > 2 ? 2 : 1], &to));
	if (!from.exists || !to.exists)
		return NULL;
	return apply(ctx, ex_geo_recipe_between(ctx->arena, &from, &to),
	    args[0], last.type == EX_INT4 ? ex_geo_clamp_srid(last.u.i) : 0,
	    out);
}

static struct err *
run_pipeline(const struct ex_ctx *ctx, const struct val *args, bool forward,
    struct val *out)
{
	return apply(ctx,
	    ex_geo_recipe_of_pipeline(ctx->arena, args[1].u.s, forward),
	    args[0], ex_geo_clamp_srid(args[2].u.i), out);
}

BODY(pipeline)
{
	UNUSED(n);
	return run_pipeline(ctx, args, true, out);
}

BODY(inverse_pipeline)
{
	UNUSED(n);
	return run_pipeline(ctx, args, false, out);
}

#define TRANSFORM(id, name, body, ...)                                         \
	GEO_FN(EX_BY_HOST | EX_SANDBOXED, id, name, body, GEOMETRY, GEOMETRY,  \
	    __VA_ARGS__),                                                      \
	    .wants_call = true

static const struct ex_func funcs[] = {
    {TRANSFORM(FN_TO_SRID, "st_transform", to_srid, EX_INT4)},
    {TRANSFORM(FN_TO_TEXT, "st_transform", with_text, EX_TEXT),
	FN_NAMES("geom", "to_proj")},
    {TRANSFORM(FN_TEXT_TO_SRID, "st_transform", with_text, EX_TEXT, EX_INT4),
	FN_NAMES("geom", "from_proj", "to_srid")},
    {TRANSFORM(2203503, "st_transform", with_text, EX_TEXT, EX_TEXT),
	FN_NAMES("geom", "from_proj", "to_proj")},
    {TRANSFORM(2203504, "postgis_transform_geometry", with_text, EX_TEXT,
	 EX_TEXT, EX_INT4),
	FN_NAMES("geom", "", "", "")},
    {TRANSFORM(2203505, "st_transformpipeline", pipeline, EX_TEXT, EX_INT4),
	FN_NAMES("geom", "pipeline", "to_srid"), FN_DEFAULTS("0")},
    {TRANSFORM(2203506, "st_inversetransformpipeline", inverse_pipeline,
	 EX_TEXT, EX_INT4),
	FN_NAMES("geom", "pipeline", "to_srid"), FN_DEFAULTS("0")},
};
GEO_AREA(transform);
