/* What each file with SQL functions of postgis includes. */
#ifndef EXPR_EXTENSION_POSTGIS_POSTGIS_H
#define EXPR_EXTENSION_POSTGIS_POSTGIS_H

#include "base/guard.h"
#include "expr/extension/extension.h"
#include "expr/extension/postgis/value.h"
#include "expr/func_define.h"

#define GEO_VERSION "3.5.0"

/* Ends a file whose name is in areas.def, as EX_AREA does. */
#define GEO_AREA(name, ...)                                                    \
	extern const struct ex_funcs ex_geo_area_##name;                       \
	EX_AREA(ex_geo_area_##name, __VA_ARGS__)

#endif
