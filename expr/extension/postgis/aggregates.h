/* The aggregates and window functions of postgis. */
#ifndef EXPR_EXTENSION_POSTGIS_AGGREGATES_H
#define EXPR_EXTENSION_POSTGIS_AGGREGATES_H

#include "expr/agg/partitionwise.h"

/* The descriptor needs the length of the table as a constant. */
#define GEO_AGGREGATES 18
extern const struct ex_agg ex_geo_aggregates[];

/* The values that an aggregate has received. */
struct geo_gathered {
	struct val *values;
	uint32_t n, room;
};
/* Appends a copy of v. Fails if the state exceeds its memory. */
struct err *ex_geo_gather(
    const struct ex_agg_ctx *c, struct geo_gathered *s, struct val v) MUST_USE;

/* ST_ClusterDBSCAN (dbscan.c). */
extern const struct ex_partitionwise ex_geo_dbscan;
/* ST_ClusterWithin of values that are not NULL, or ST_ClusterIntersecting if
 * `distance` is NULL. It leaves *out alone if there are none (dbscan.c). */
struct err *ex_geo_cluster(struct arena *a, const struct geo_gathered *all,
    const double *distance, struct val *out) MUST_USE;
/* ST_ClusterKMeans (kmeans.c). */
extern const struct ex_partitionwise ex_geo_kmeans;
/* ST_AsMVT (mvt.c). */
extern const struct ex_agg_ops ex_geo_mvt;

#endif
