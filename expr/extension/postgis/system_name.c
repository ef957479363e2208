/* Names of spatial reference systems (system_name.h). */
#include "expr/extension/postgis/system_name.h"

#include "base/ascii.h"
#include "expr/extension/postgis/geography.h"
#include "expr/extension/postgis/reference_system.h"
#include "expr/extension/postgis/typmod.h"
#include "expr/func.h"

static const char *
authority_of(int64_t srid)
{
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

int32_t
ex_geo_srid_named(struct str name)
{
	const char *authority;
	size_t at = name.len;
	int64_t code;

	while (at && ascii_is_digit(name.p[at - 1]))
		at--;
	if (!str_i64(str_skip(name, at), &code) ||
	    !(authority = authority_of(code)))
		return 0;
	for (size_t i = 0, len = strlen(authority); i + len < at; i++)
		if (str_ieq(str_of(name.p + i, len), str_c(authority)))
			return (int32_t)code;
	return 0;
}

bool
ex_geo_writer_reads_systems(const struct expr *e)
{
	int32_t srid;

	if (e->node != EX_CALL || e->u.func->id < GEO_FN_FIRST_NAMING ||
	    e->u.func->id > GEO_FN_LAST_KML)
		return false;
	/* The version of GML comes first. */
	srid = ex_geo_declared_srid(e->args[e->args[0]->type == EX_INT4]);
	return e->u.func->id >= GEO_FN_FIRST_KML ? srid != GEO_SRID_WGS84
						 : !authority_of(srid);
}
