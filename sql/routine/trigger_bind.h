/* Binds what belongs to a trigger: its WHEN condition and transition tables. */
#ifndef SQL_ROUTINE_TRIGGER_BIND_H
#define SQL_ROUTINE_TRIGGER_BIND_H

#include "sql/ast/ast_trigger.h"
#include "sql/bind/bind_int.h"

/* A table as it is, or a view described as a table. */
const struct cl_table *sql_trigger_relation(
    struct arena *a, const struct cl_object *o);

/* The first reference of a stored condition lists the columns that it reads,
 * under the names that they have in its text. It names no object. */
static inline const struct cl_reference *
sql_when_columns(const struct cl_stored_sql *when)
{
	return &when->references[0];
}

/* Checks the condition of a new trigger of this type, and makes its stored
 * form. */
struct err *sql_when_define(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, uint32_t type, const struct sql_expr *e,
    struct cl_stored_sql *out);
/* The query in which a stored condition is bound. Its base row is OLD and then
 * NEW, each by position in t->columns. */
struct err *sql_when_query(struct sql_bind *b, const struct cl_table *t,
    const struct cl_stored_sql *when, struct sql_query **out);
struct err *sql_when_bind(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, const struct cl_stored_sql *when,
    struct expr **out);

/* The transition table of env->trigger that has this name, or NULL. It is a
 * virtual table without `fill`; the executor reads the trigger's store. */
const struct sql_virtual *sql_transition_table(
    struct arena *a, const struct sql_env *env, const struct sql_name *n);

static inline bool
sql_is_transition_table(const struct sql_virtual *v)
{
	return !v->fill && !v->query;
}

#endif
