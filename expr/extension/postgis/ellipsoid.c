/* Spatial reference systems and their ellipsoids. */
#include <stdlib.h>
#include <string.h>

#include "expr/extension/postgis/ellipsoid.h"
#include "expr/extension/postgis/geography.h"
#include "expr/extension/postgis/postgis.h"
#include "expr/extension/postgis/reference_system.h"
#include "expr/extension/postgis/typmod.h"

static _Thread_local geo_system_reader *system_reader;

void
ex_geo_use_system_reader(geo_system_reader *reader)
{
	system_reader = reader;
}

struct err *
ex_geo_no_session(struct arena *a, int32_t srid, struct str name)
{
	return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
	    "%s cannot be looked up in spatial_ref_sys in this context",
	    name.len ? arena_cstr(a, name) : arena_printf(a, "SRID %d", srid));
}

struct err *
ex_geo_system(struct arena *a, int32_t srid, struct geo_system *out)
{
	*out = (struct geo_system){
	    .exists = srid == GEO_SRID_WGS84 || srid == GEO_SRID_WEB_MERCATOR,
	    .srid = srid};
	if (out->exists) {
		out->texts[GEO_BY_AUTHORITY] = srid == GEO_SRID_WGS84
						   ? STR("EPSG:4326")
						   : STR("EPSG:3857");
		return NULL;
	}
	return system_reader ? system_reader(a, srid, STR(""), out)
			     : ex_geo_no_session(a, srid, STR(""));
}

struct err *
ex_geo_system_named(struct arena *a, struct str name, struct geo_system *out)
{
	return system_reader ? system_reader(a, 0, name, out)
			     : ex_geo_no_session(a, 0, name);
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
ex_geo_is_standard_system(int32_t srid)
{
	return range_of(srid) != NULL;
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
	struct geo_system s;

	if (ex_geo_known_ellipsoid(srid, out))
		return NULL;
	TRY(ex_geo_need_geographic(a, srid));
	TRY(ex_geo_system(a, srid, &s));
	if (ex_geo_described_ellipsoid(a, &s, out))
		return NULL;
	return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
	    "the ellipsoid of SRID %d is unknown or not supported", srid);
}

static bool
is_user_defined(int64_t srid)
{
	return srid > 0 && srid <= GEO_SRID_MAX && !range_of((int32_t)srid);
}

static bool
is_spatial(uint32_t type)
{
	return type == EX_GEOMETRY || type == EX_GEOGRAPHY;
}

/* Whether a constant, a modifier or an argument in e gives a user's SRID. */
static bool
shows_user_system(const struct expr *e)
{
	const struct expr *last = e->n_args ? e->args[e->n_args - 1] : NULL;

	if (!is_spatial(e->type))
		return false;
	if (e->node == EX_CONST)
		return !e->u.con.null &&
		       is_user_defined(ex_geo_head(e->u.con).srid);
	if (e->typmod > 0 &&
	    is_user_defined(ex_geo_typmod_parts(e->typmod).srid))
		return true;
	if (e->node == EX_CALL && last && last->node == EX_CONST &&
	    last->type == EX_INT4 && !last->u.con.null &&
	    (strcmp(e->u.func->name, "postgis.st_setsrid") == 0 ||
		strcmp(e->u.func->name, "postgis.st_point") == 0))
		return is_user_defined(last->u.con.u.i);
	for (uint32_t i = 0; i < e->n_args; i++)
		if (shows_user_system(e->args[i]))
			return true;
	return false;
}

bool
ex_geo_measure_reads_systems(const struct expr *e)
{
	if (e->node != EX_CALL || !(e->u.func->properties & EX_BY_HOST) ||
	    !e->n_args ||
	    (e->type != EX_GEOGRAPHY && e->args[0]->type != EX_GEOGRAPHY &&
		e->u.func->id != GEO_FN_DISTANCE_SPHERE))
		return false;
	for (uint32_t i = 0; i < e->n_args; i++)
		if (shows_user_system(e->args[i]))
			return true;
	return false;
}
