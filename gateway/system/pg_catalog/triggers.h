/* Triggers as the system catalogs show them. */
#ifndef GATEWAY_SYSTEM_PG_CATALOG_TRIGGERS_H
#define GATEWAY_SYSTEM_PG_CATALOG_TRIGGERS_H

#include "gateway/system/relation.h"

#define GW_PG_TRIGGER 2620u

/* The OID of a constraint trigger's row in pg_constraint, or 0. */
static inline uint32_t
gw_trigger_constraint_oid(const struct cl_trigger *t)
{
	return t->constraint ? t->id + 1 : 0;
}

/* pg_get_constraintdef; NULL unless the OID is that of a constraint trigger. */
const char *gw_trigger_constraint_text(
    const struct cl_catalog *c, uint32_t oid);

#endif
