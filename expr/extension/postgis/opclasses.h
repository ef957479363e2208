/* The operator classes, for the extension's descriptor. */
#ifndef EXPR_EXTENSION_POSTGIS_OPCLASSES_H
#define EXPR_EXTENSION_POSTGIS_OPCLASSES_H

#include "expr/inverted/opclass.h"

#define GEO_OPCLASSES 14
extern const struct ex_opclass ex_geo_opclasses[GEO_OPCLASSES];

#endif
