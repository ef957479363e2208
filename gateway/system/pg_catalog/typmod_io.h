/* The functions that pg_type names as typmodin and typmodout. */
#ifndef GATEWAY_SYSTEM_PG_CATALOG_TYPMOD_IO_H
#define GATEWAY_SYSTEM_PG_CATALOG_TYPMOD_IO_H

#include "gateway/system/relation.h"

/* Sets both columns of a row of pg_type, if the type takes modifiers. */
void gw_set_typmod_functions(struct gw_fill *f, uint32_t type);

#endif
