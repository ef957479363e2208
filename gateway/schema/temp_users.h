/* The catalog does not know temporary tables. So a change that would make their
 * values unreadable asks all workers, from CL_FEATURE_TEMP_TYPE_USERS on. It
 * misses a table that is created before the change commits, or on a silent
 * gateway. */
#ifndef GATEWAY_SCHEMA_TEMP_USERS_H
#define GATEWAY_SCHEMA_TEMP_USERS_H

#include "gateway/worker/stmt.h"
#include "sql/sql.h"

#define GW_TEMP_USER_DETAIL                                                    \
	"A temporary table of another session stores values of the type."

/* Sets *found if a temporary table of another session stores one of these
 * types, or the row type of one of these relations. Other objects are ignored.
 * Yields, and fails with 57P03 without a relay. */
struct err *gw_temp_users_find(struct gw_stmt *s, struct arena *a,
    const struct sql_env *env, const struct cl_object *const *objects,
    uint32_t n, bool *found);
/* In that case, refuses to give a field of `o` another type (0A000). */
struct err *gw_temp_users_check_retype(struct gw_stmt *s, struct arena *a,
    const struct sql_env *env, const struct cl_object *o);

#endif
