/* Routines by name and argument types: finding them, and naming them in
 * messages. */
#ifndef SQL_ROUTINE_SIGNATURE_H
#define SQL_ROUTINE_SIGNATURE_H

#include "sql/ast/ast_routine.h"
#include "sql/sql.h"

/* A routine that needs a temporary object ends with the session, as it does in
 * PostgreSQL. It is kept in pg_temp, and this option has the id of the schema
 * in which it was created and where the session finds it. */
#define SQL_ROUTINE_HOME "home"
/* With this option, the parameters of a standard body have the collations of
 * their types, and not that of the call. Routines of earlier releases lack it,
 * because indexes and partitions may hold their results. */
#define SQL_ROUTINE_OWN_COLLATIONS "own_collations"
/* In the options of a routine with the rules of CL_FEATURE_EXACT_TYPES. Among
 * them, variadic arguments and those of domains take part in the collation of
 * the call. A replacement keeps the rules, as indexes may hold its results. */
#define SQL_ROUTINE_EXACT "exact_types"

/* As cl_routine_each, with the session's routines whose home the schema is.
 * `at` starts as zeros. */
const struct cl_routine *sql_routine_each(
    const struct cl_catalog *c, uint32_t schema, struct str name, size_t at[2]);
/* Whether its name without a schema means it. Temporary routines never are. */
bool sql_routine_is_visible(
    const struct sql_env *env, const struct cl_routine *f);
/* Whether pg_catalog has a function or aggregate of this name that does not
 * yield (bind/new_names.h). */
bool sql_built_in_holds_name(const struct sql_env *env, struct str name);
/* Whether the bare name of a built-in function or aggregate finds a stored
 * routine instead. With `by_name`, the name comes without argument types. */
bool sql_built_in_is_overridden(
    const struct sql_env *env, uint32_t id, bool by_name);
/* "f(integer,text)", qualified unless it is visible. env may be NULL. */
const char *sql_routine_name(struct arena *a, const struct cl_catalog *c,
    const struct sql_env *env, const struct cl_routine *f);
/* "function", "procedure", "routine" or "aggregate". */
const char *sql_routine_word(enum sql_routine_word word);

/* The OID of an argument or result type, which may be table.column%TYPE. */
struct err *sql_routine_type(struct arena *a, const struct sql_env *env,
    const struct sql_typename *t, uint32_t *oid);

/* The routine that a command names. If that is a built-in function, *out is
 * NULL and *built_in is its description. 42883 if there is none, 42725 if there
 * are several, 42809 if `word` does not fit it. */
struct err *sql_routine_find(struct arena *a, const struct sql_env *env,
    const struct sql_signature *sig, enum sql_routine_word word,
    const struct cl_routine **out, const char **built_in);

/* Counts the stored routines that a name means, with these input types unless
 * `types` is NULL. *id is set to that of one of them. */
unsigned sql_routine_count(const struct sql_env *env, const struct sql_name *n,
    const uint32_t *types, uint32_t n_types, uint32_t *id);

#endif
