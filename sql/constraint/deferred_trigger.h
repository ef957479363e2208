/* Calls of trigger functions, at once or from the queue of deferred checks. */
#ifndef SQL_CONSTRAINT_DEFERRED_TRIGGER_H
#define SQL_CONSTRAINT_DEFERRED_TRIGGER_H

#include "sql/ast/ast_trigger.h"
#include "sql/constraint/deferred.h"

/* The OIDs of the built-in trigger functions. */
#define SQL_SUPPRESS_REDUNDANT_UPDATES 1291u
#define SQL_TSVECTOR_UPDATE            3752u
#define SQL_TSVECTOR_UPDATE_COLUMN     3753u
/* Converts between their names and OIDs; NULL or 0 for other functions. */
const char *sql_builtin_trigger_name(uint32_t oid);
uint32_t sql_builtin_trigger_oid(const char *name);

/* The data of a call on this relation, without trigger and rows. */
struct sql_trigger_data sql_trigger_data_of(
    const struct cl_catalog *c, const struct cl_table *t, uint32_t event);
/* Calls a stored trigger function. A built-in one is 39P01, since those work
 * only as BEFORE ROW triggers, which the executor runs itself. */
struct err *sql_trigger_run(struct arena *a, const struct sql_env *env,
    const struct sql_trigger_data *data, struct val *out);

/* The id under which SET CONSTRAINTS knows a constraint trigger: that of the
 * trigger on the topmost partitioned table. */
uint32_t sql_trigger_constraint(
    const struct cl_catalog *c, const struct cl_trigger *t);
/* Whether the trigger's events are deferred at present. */
bool sql_trigger_waits(const struct sql_env *env, const struct cl_trigger *t);
struct err *sql_trigger_defer(struct arena *a, const struct sql_env *env,
    const struct sql_trigger_data *data);
/* Fires a queued SQL_CHECK_TRIGGER, unless the trigger has been dropped. */
struct err *sql_trigger_resume(struct arena *a, const struct sql_env *env,
    const struct sql_deferred *d, const struct sql_deferred_check *c);

#endif
