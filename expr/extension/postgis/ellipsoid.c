/* Spatial reference systems and their ellipsoids. */
#include <stdlib.h>
#include <string.h>

#include "expr/extension/postgis/ellipsoid.h"
#include "expr/extension/postgis/geography.h"
#include "expr/extension/postgis/reference_system.h"

static _Thread_local geo_system_reader *system_reader;

void
ex_geo_use_system_reader(geo_system_reader *reader)
{
	system_reader = reader;
}

struct err *
ex_geo_no_session(struct arena *a, int32_t srid)
{
	return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
	    "SRID %d cannot be looked up in spatial_ref_sys in this context",
	    srid);
}

struct err *
ex_geo_system(struct arena *a, int32_t srid, struct geo_system *out)
{
	*out = (struct geo_system){
	    .exists = srid == GEO_SRID_WGS84 || srid == GEO_SRID_WEB_MERCATOR};
	if (out->exists) {
		out->texts[GEO_BY_AUTHORITY] = srid == GEO_SRID_WGS84
						   ? STR("EPSG:4326")
						   : STR("EPSG:3857");
		return NULL;
	}
	return system_reader ? system_reader(a, srid, out)
			     : ex_geo_no_session(a, srid);
}

struct err *
ex_geo_no_such_system(struct arena *a, int32_t srid)
{
	return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
	    "Cannot find SRID (%d) in spatial_ref_sys", srid);
}

static int
compare_with_range(const void *key, const void *item)
{
	const struct geo_system_range *range = item;
	int32_t srid = *(const int32_t *)key;

	return (srid > range->last) - (srid < range->first);
}

static const struct geo_system_range *
range_of(int32_t srid)
{
	return bsearch(&srid, ex_geo_system_ranges, ex_geo_n_system_ranges,
	    sizeof *ex_geo_system_ranges, compare_with_range);
}

bool
ex_geo_known_ellipsoid(int32_t srid, struct geo_ellipsoid *out)
{
	const struct geo_system_range *range;

	*out = GEO_WGS84;
	if (srid == GEO_SRID_WGS84 || srid == 0)
		return true;
	if (!(range = range_of(srid)) || range->ellipsoid.major == 0)
		return false;
	*out = range->ellipsoid;
	return true;
}

static bool
mentions(struct str text, const char *word)
{
	return text.len && memmem(text.p, text.len, word, strlen(word));
}

static bool
describes_geographic(const struct geo_system *s)
{
	struct str wkt = s->texts[GEO_BY_WKT];
	struct str text = s->texts[GEO_BY_PROJ_TEXT];

	if (text.len)
		return mentions(text, "proj=lon") || mentions(text, "proj=lat");
	return (mentions(wkt, "GEOGCS") || mentions(wkt, "GEOGCRS")) &&
	       !mentions(wkt, "PROJCS") && !mentions(wkt, "PROJCRS");
}

struct err *
ex_geo_need_geographic(struct arena *a, int32_t srid)
{
	struct geo_ellipsoid e;
	struct geo_system s;

	if (ex_geo_known_ellipsoid(srid, &e))
		return NULL;
	if (!range_of(srid)) {
		TRY(ex_geo_system(a, srid, &s));
		if (!s.exists)
			return ex_geo_no_such_system(a, srid);
		if (describes_geographic(&s))
			return NULL;
	}
	return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
	    "Only lon/lat coordinate systems are supported in geography.");
}

struct err *
ex_geo_ellipsoid(struct arena *a, int32_t srid, struct geo_ellipsoid *out)
{
	if (ex_geo_known_ellipsoid(srid, out))
		return NULL;
	TRY(ex_geo_need_geographic(a, srid));
	return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
	    "measuring a geography in the user-defined system %d is not "
	    "supported",
	    srid);
}
