/* Where the functions of skaidb's postgis and of PostGIS differ. A dump names
 * each function whose privileges have changed, and must restore in both. */
#ifndef EXPR_EXTENSION_POSTGIS_MEMBERS_H
#define EXPR_EXTENSION_POSTGIS_MEMBERS_H

#include "base/err.h"

/* Whether PostGIS lacks the signature of this member. */
bool ex_geo_is_private_member(struct str name);
/* A window function has no defaults, so ST_ClusterKMeans has a short form. It
 * shares the privileges of the long one, which is all that PostGIS has. */
#define GEO_FN_KMEANS_SHORT 2201908u
#define GEO_FN_KMEANS       2201909u
/* Whether PostGIS has a function of this name that skaidb lacks. */
bool ex_geo_is_absent_member(struct str name);

#endif
