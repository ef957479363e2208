/* The operators <->, <<->> and |=|. The distance of an empty value is NULL. */
#include <math.h>

#include "expr/extension/postgis/distance.h"
#include "expr/extension/postgis/geography.h"
#include "expr/extension/postgis/outline.h"
#include "expr/extension/postgis/planar.h"

BODY(in_plane)
{
	double d;

	UNUSED(n);
	TRY(ex_geo_distance(ctx, args[0], args[1], &d));
	ex_set_double(out, d);
	out->null = !isfinite(d);
	return NULL;
}

BODY(on_sphere)
{
	double d;

	UNUSED(n);
	TRY(ex_geo_sphere_distance(ctx->arena, args[0], args[1], &d));
	ex_set_double(out, d);
	out->null = d < 0;
	return NULL;
}

/* M at the place of an outline that is nearest to p in the plane. */
static double
measure_near(const struct geo_outline *o, struct geo_point p)
{
	double least = INFINITY, m = 0;

	for (const struct geo_run *r = o->runs; r < o->runs + o->n_runs;
	     r++, guard_poll())
		for (uint32_t i = 0; i < ex_geo_run_segments(r); i++) {
			struct geo_point from = r->points[i],
					 to = ex_geo_run_end(r, i);
			struct geo_point at = ex_geo_nearest_on(from, to, p);
			double gone = ex_geo_gap(from, at);

			if (!(ex_geo_gap(at, p) < least))
				continue;
			least = ex_geo_gap(at, p);
			m = gone > 0 ? ex_geo_between(from, to,
					   gone / ex_geo_gap(from, to))
					   .m
				     : from.m;
		}
	return m;
}

/* Z and M count if both values have them. M is that of the nearest points. */
BODY(in_all_dimensions)
{
	struct arena *a = ctx->arena;
	struct geo_outline *o[2];
	struct geo_link link;
	struct geo *g[2];
	bool in_space;
	double d, m = 0;

	UNUSED(n);
	for (int i = 0; i < 2; i++) {
		TRY(ex_geo_decode_linear(a, args[i], "<<->>", &g[i]));
		if (!ex_geo_head(args[i]).has_box)
			return NULL;
		o[i] = ex_geo_outline(a, g[i]);
	}
	in_space = g[0]->has_z && g[1]->has_z;
	d = in_space ? ex_geo_least_distance_3d(a, o[0], o[1])
		     : ex_geo_least_distance(o[0], o[1]);
	if (g[0]->has_m && g[1]->has_m) {
		if (in_space &&
		    (g[0]->kind != GEO_POINT || g[1]->kind != GEO_POINT))
			return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
			    "<<->> with both Z and M is supported only for "
			    "points");
		link = ex_geo_nearest(a, o[0], o[1]);
		m = measure_near(o[0], link.from) - measure_near(o[1], link.to);
	}
	ex_set_double(out, sqrt(d * d + m * m));
	out->null = !isfinite(out->u.d);
	return NULL;
}

BODY(of_trajectories)
{
	UNUSED(args), UNUSED(n), UNUSED(out);
	return ERR(ctx->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
	    "the operator |=| is not supported");
}

static const struct ex_func funcs[] = {
    {FN_HEAD(2204040, "postgis.geometry_distance_centroid", EX_FLOAT8,
	 EX_GEOMETRY, EX_GEOMETRY),
	.fn = in_plane, .strict = true, .wants_call = true,
	.properties = EX_ROBUST, FN_NAMES("geom1", "geom2")},
    FN_IS(EX_ROBUST | EX_BY_HOST, 2204042, "postgis.geography_distance_knn",
	on_sphere, EX_FLOAT8, EX_GEOGRAPHY, EX_GEOGRAPHY),
    FN(2204044, "postgis.geometry_distance_centroid_nd", in_all_dimensions,
	FLOAT8, GEOMETRY, GEOMETRY),
    FN(2204045, "postgis.geometry_distance_cpa", of_trajectories, FLOAT8,
	GEOMETRY, GEOMETRY),
};

static const struct ex_op ops[] = {
    {"<->", EX_GEOMETRY, EX_GEOMETRY, 2204040},
    {"<->", EX_GEOGRAPHY, EX_GEOGRAPHY, 2204042},
    {"<<->>", GEOMETRY, GEOMETRY, 2204044},
    {"|=|", GEOMETRY, GEOMETRY, 2204045},
};

GEO_AREA(distance_operators, EX_WITH(ops));
