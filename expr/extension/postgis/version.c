/* The functions from which clients learn the version. Those that name a library
 * are stable, so that they describe the session's gateway. The extension's
 * script has postgis_full_version. */
#define GEOS_USE_ONLY_R_API
#include <geos_c.h>
#include <libxml/xmlversion.h>
#include <proj.h>

#include "expr/extension/postgis/postgis.h"

#define TEXT_OF(number) #number
#define DOTTED(x, y, z) TEXT_OF(x) "." TEXT_OF(y) "." TEXT_OF(z)
#define CONSTANT(name, text)                                                   \
	BODY(name)                                                             \
	{                                                                      \
		UNUSED(ctx), UNUSED(args), UNUSED(n);                          \
		ex_set_str(out, str_c(text));                                  \
		return NULL;                                                   \
	}

CONSTANT(lib_version, GEO_VERSION)
CONSTANT(geos_version, GEOSversion())
CONSTANT(geos_compiled_version, GEOS_VERSION)
CONSTANT(proj_version, proj_info().version)
CONSTANT(proj_compiled_version,
    DOTTED(PROJ_VERSION_MAJOR, PROJ_VERSION_MINOR, PROJ_VERSION_PATCH))
CONSTANT(libxml_version, LIBXML_DOTTED_VERSION)
/* Clients take NULL to mean that GeoJSON or vector tiles are missing. */
CONSTANT(own_code, "built-in")

/* The version without its last part, and the features. */
BODY(version)
{
	static const char full[] = GEO_VERSION;

	UNUSED(args), UNUSED(n);
	ex_set_str(out, str_c(arena_printf(ctx->arena,
			    "%.*s USE_GEOS=1 USE_PROJ=1 USE_STATS=1",
			    (int)(strrchr(full, '.') - full), full)));
	return NULL;
}

/* A release has no revision. */
BODY(revision)
{
	UNUSED(ctx), UNUSED(args), UNUSED(n);
	*out = val_null(EX_TEXT);
	return NULL;
}

static const struct ex_func funcs[] = {
    FN(2205000, "postgis.postgis_lib_version", lib_version, EX_TEXT),
    FN(2205001, "postgis.postgis_version", version, EX_TEXT),
    FN(2205002, "postgis.postgis_scripts_installed", lib_version, EX_TEXT),
    FN(2205003, "postgis.postgis_scripts_released", lib_version, EX_TEXT),
    FN(2205004, "postgis.postgis_liblwgeom_version", lib_version, EX_TEXT),
    FN(2205005, "postgis.postgis_lib_revision", revision, EX_TEXT),
    FN(2205006, "postgis.postgis_svn_version", revision, EX_TEXT),
    FN(2205007, "postgis.postgis_libjson_version", own_code, EX_TEXT),
    FN(2205008, "postgis.postgis_libprotobuf_version", own_code, EX_TEXT),
    FN(2205009, "postgis.postgis_wagyu_version", own_code, EX_TEXT),
    FN_STABLE(2205010, "postgis.postgis_geos_version", geos_version, EX_TEXT),
    FN_STABLE(2205011, "postgis.postgis_geos_compiled_version",
	geos_compiled_version, EX_TEXT),
    FN_STABLE(2205012, "postgis.postgis_proj_version", proj_version, EX_TEXT),
    FN_STABLE(2205013, "postgis.postgis_proj_compiled_version",
	proj_compiled_version, EX_TEXT),
    FN_STABLE(
	2205014, "postgis.postgis_libxml_version", libxml_version, EX_TEXT),
};
GEO_AREA(version);
