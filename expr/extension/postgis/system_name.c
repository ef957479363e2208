/* Names of spatial reference systems (system_name.h). */
#include "expr/extension/postgis/system_name.h"

#include "base/ascii.h"
#include "base/order.h"
#include "expr/extension/postgis/ellipsoid.h"
#include "expr/extension/postgis/geography.h"
#include "expr/extension/postgis/reference_system.h"
#include "expr/extension/postgis/typmod.h"
#include "expr/func.h"

/* Returns NULL for a system that only spatial_ref_sys can name. */
static const char *
authority_of(int64_t srid)
{
	size_t at;

	BISECT(
	    at, ex_geo_n_system_ranges, ex_geo_system_ranges[at].last < srid);
	if (at == ex_geo_n_system_ranges ||
	    ex_geo_system_ranges[at].first > srid)
		return NULL;
	if (srid >= 2000 && srid <= 32767)
		return "EPSG";
	return srid > 37000 && srid < 105000 ? "ESRI" : NULL;
}

struct err *
ex_geo_system_name(struct arena *a, int32_t srid, bool urn, const char **name)
{
	const char *authority = authority_of(srid), *colon;
	struct geo_system s = {0};

	if (srid && !authority)
		TRY(ex_geo_system(a, srid, &s));
	*name = authority ? arena_printf(a, "%s:%d", authority, srid)
			  : arena_cstr(a, s.texts[GEO_BY_AUTHORITY]);
	if (!(colon = strrchr(*name, ':')))
		*name = NULL;
	else if (urn)
		*name = arena_printf(a, "urn:ogc:def:crs:%.*s:%s",
		    (int)(colon - *name), *name, colon);
	return NULL;
}

/* Returns "ACME" for "ACME:" and for "urn:ogc:def:crs:ACME:version:". */
static struct str
authority_in(struct str prefix)
{
	const struct str urn = STR("urn:ogc:def:crs:");
	size_t len = 0;

	if (str_has_prefix(prefix, urn))
		prefix = str_skip(prefix, urn.len);
	while (len < prefix.len && prefix.p[len] != ':')
		len++;
	return str_of(prefix.p, len);
}

struct err *
ex_geo_srid_named(struct arena *a, struct str name, bool in_gml, int32_t *srid)
{
	const char *authority;
	size_t at = name.len;
	struct geo_system s;
	int64_t code;

	*srid = 0;
	while (at && ascii_is_digit(name.p[at - 1]))
		at--;
	if (!at || !str_i64(str_skip(name, at), &code))
		return NULL;
	authority = authority_of(code);
	for (size_t i = 0; authority && i + strlen(authority) < at; i++)
		if (str_ieq(str_of(name.p + i, strlen(authority)),
			str_c(authority))) {
			*srid = (int32_t)code;
			return NULL;
		}
	if (name.p[at - 1] != ':')
		return NULL;
	name = authority_in(str_of(name.p, at));
	TRY(ex_geo_system_named(a,
	    str_c(arena_printf(a, "%.*s:%lld", STR_FMT(name), (long long)code)),
	    &s));
	if (!s.exists && in_gml && code <= GEO_SRID_MAX &&
	    str_ieq(name, STR("EPSG")))
		TRY(ex_geo_system(a, (int32_t)code, &s));
	*srid = s.exists ? s.srid : 0;
	return NULL;
}

bool
ex_geo_format_reads_systems(const struct expr *e)
{
	const uint32_t id = e->node == EX_CALL ? e->u.func->id : 0;
	int32_t srid;

	if ((id >= GEO_FN_FIRST_FROM_JSON && id <= GEO_FN_LAST_FROM_JSON) ||
	    (id >= GEO_FN_FIRST_FROM_GML && id <= GEO_FN_LAST_FROM_GML))
		return true;
	if (id < GEO_FN_FIRST_NAMING || id > GEO_FN_LAST_KML)
		return false;
	/* The version of GML comes first. */
	srid = ex_geo_declared_srid(e->args[e->args[0]->type == EX_INT4]);
	return id >= GEO_FN_FIRST_KML ? srid != GEO_SRID_WGS84
				      : !authority_of(srid);
}
