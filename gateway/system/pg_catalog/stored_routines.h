/* Stored routines as the system relations and pg_get_function* show them. */
#ifndef GATEWAY_SYSTEM_PG_CATALOG_STORED_ROUTINES_H
#define GATEWAY_SYSTEM_PG_CATALOG_STORED_ROUTINES_H

#include "gateway/system/objects.h"

#define GW_INTERNAL_LANGUAGE 12u
#define GW_SQL_LANGUAGE      14u

/* The routine of the current database with this OID; NULL if there is none. */
const struct cl_routine *gw_stored_routine(
    const struct sql_env *env, uint32_t oid);
/* The next routine of the current database; *at from 0. */
const struct cl_object *gw_each_stored_routine(
    const struct sql_env *env, size_t *at);
/* Emits its row of pg_proc. */
struct err *gw_emit_stored_routine(
    struct gw_fill *f, const struct cl_routine *r);
/* The name of a type as it appears in a signature. */
const char *gw_routine_type_name(struct arena *a, uint32_t type);

enum gw_routine_text {
	GW_ROUTINE_ARGUMENTS,
	GW_ROUTINE_IDENTITY, /* the arguments without their defaults */
	GW_ROUTINE_DEFAULTS, /* the defaults alone */
	GW_ROUTINE_RESULT,
	GW_ROUTINE_BODY, /* a standard body */
	GW_ROUTINE_DEFINITION
};
/* Leaves *out NULL if there is no such routine, or it has no such part. */
struct err *gw_routine_text(const struct ex_ctx *ctx, uint32_t oid,
    enum gw_routine_text what, struct val *out);
/* The same for the default of the argument with this number, from 1. */
struct err *gw_routine_default(
    const struct ex_ctx *ctx, uint32_t oid, int64_t number, struct val *out);

#endif
