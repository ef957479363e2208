/* The system columns of OLD and NEW. They cost a wider read and a stored xmin,
 * so a trigger gets only those that the text of its function names. */
#ifndef SQL_ROUTINE_TRIGGER_FIELDS_H
#define SQL_ROUTINE_TRIGGER_FIELDS_H

#include "cluster/system_column.h"

struct sql_env;

#define SQL_SYSTEM_FIELD(id) (1u << ((id)-CL_COLUMN_CTID))
/* These fields are computed from a row id. */
#define SQL_VERSION_FIELDS                                                     \
	(SQL_SYSTEM_FIELD(CL_COLUMN_CTID) | SQL_SYSTEM_FIELD(CL_COLUMN_XMIN))

/* Returns the fields that the trigger's function may read, except those that a
 * column of the table hides. */
uint32_t sql_trigger_fields(
    const struct cl_catalog *c, const struct cl_trigger *t);
/* Whether a trigger of t, or of a table below it, may read OLD's version. */
bool sql_triggers_need_xmin(
    struct arena *a, const struct sql_env *env, const struct cl_table *t);
/* Whether the trigger may compare a row's xmin with the transaction's id. */
bool sql_trigger_needs_xid(
    const struct cl_catalog *c, const struct cl_trigger *t);
/* Whether a trigger of t, or of a table below it, may do so with OLD. */
bool sql_triggers_need_xid(
    struct arena *a, const struct sql_env *env, const struct cl_table *t);

#endif
