/* The functions from which clients learn the version. */
#include "expr/extension/postgis/postgis.h"

BODY(lib_version)
{
	UNUSED(ctx), UNUSED(args), UNUSED(n);
	ex_set_str(out, STR(GEO_VERSION));
	return NULL;
}

static const struct ex_func funcs[] = {
    FN(2205000, "postgis.postgis_lib_version", lib_version, EX_TEXT),
};
GEO_AREA(version);
