/* The differences from PostGIS's list of functions (members.h). */
#include "expr/extension/postgis/members.h"

#include <fnmatch.h>
#include <string.h>

#include "expr/extension/extension.h"

#define NAME_MAX_BYTES 63u

/* Each list has patterns for fnmatch. */
static const char *const private[] = {"_postgis_*", "box[23]d_recv",
    "box[23]d_send", "spheroid_recv", "spheroid_send", "geography_in",
    "geography_recv", "geography_ne", NULL};

static const char *const absent[] = {
    /* Internal functions, and the support of indexes and aggregates. */
    "_postgis_*", "_st_*", "pgis_*fn", "geometry_gist_*", "geography_gist_*",
    "geometry_spgist_*", "geography_spgist_*", "geog_brin_*",
    "geom[234]d_brin_*", "gserialized_gist_*", "geometry_analyze",
    "geography_analyze", "geometry_sortsupport", "postgis_index_supportfn",
    "box2df_in", "box2df_out", "gidx_in", "gidx_out", "contains_2d",
    "is_contained_2d", "overlaps_[2n]d", "overlaps_geog",
    /* Functions of other versions than 3.5. */
    "addauth", "checkauth", "checkauthtrigger", "disablelongtransactions",
    "enablelongtransactions", "gettransactionid", "lockrow",
    "longtransactionsenabled", "unlockrows", "st_coverageclean",
    /* Functions with further signatures. */
    "geography_in", "geography_recv", "geometry", "geometrytype", "path",
    "postgis_extensions_upgrade", "st_asgeojson", NULL};

static bool
matches(const char *const *patterns, struct str name)
{
	char text[NAME_MAX_BYTES + 1] = "";

	if (name.len > NAME_MAX_BYTES)
		return false;
	memcpy(text, name.p, name.len);
	while (*patterns && fnmatch(*patterns, text, 0) != 0)
		patterns++;
	return *patterns != NULL;
}

bool
ex_geo_is_private_member(struct str name)
{
	return matches(private, name);
}

bool
ex_geo_is_absent_member(struct str name)
{
	const struct ex_extension *x = ex_extension_named(STR("postgis"));

	for (size_t i = 0; i < x->n_unsupported; i++)
		if (str_eq(name, str_c(x->unsupported[i])))
			return true;
	return matches(absent, name);
}
