/* Waiting for a table that a later step needs, before the first step takes
 * anything. */
#ifndef GATEWAY_SCHEMA_AWAIT_CHANGE_H
#define GATEWAY_SCHEMA_AWAIT_CHANGE_H

#include "gateway/worker/stmt.h"

/* Waits for the transactions whose schema changes or locks are in the way of a
 * change that lets the table's writers continue. It keeps nothing, so another
 * transaction can be in the way again at once. */
struct err *gw_await_table(
    struct gw_stmt *s, struct arena *a, const struct cl_table *t);
/* Sets *busy if a rewrite would now have to wait for a schema change, a lock or
 * a user of the table. It waits for none of them, and keeps nothing. */
struct err *gw_table_is_busy(
    struct gw_stmt *s, struct arena *a, const struct cl_table *t, bool *busy);

#endif
