/* The casts of CREATE CAST. Only the binder sees them: it turns each into
 * ordinary calls. Stored SQL sees only the casts that it used when it was
 * stored, so a new cast never changes its meaning. */
#ifndef SQL_BIND_USER_CAST_H
#define SQL_BIND_USER_CAST_H

#include "expr/resolve_parts.h"
#include "sql/sql.h"

struct sql_bind;

/* Returns the cast between two types, or between the elements of two array
 * types. Returns NULL if the built-in rules apply in this context. */
const struct cl_cast *sql_user_cast(const struct sql_env *env, uint32_t from,
    uint32_t to, enum ex_coercion how);
/* As ex_find_cast, with the casts of users. */
bool sql_can_cast(const struct sql_env *env, uint32_t from, uint32_t to,
    enum ex_coercion how);
struct ex_user_casts sql_user_casts(const struct sql_env *env);
/* Applies a user's cast to *e, or does nothing if there is none. The caller
 * applies the typmod. 42846 if the context does not allow the cast. */
struct err *sql_apply_user_cast(struct sql_bind *b, struct expr **e,
    uint32_t type, int32_t typmod, enum ex_coercion how);

/* Whether WITHOUT FUNCTION can give the result that it gives in PostgreSQL. */
bool sql_cast_keeps_bytes(uint32_t from, uint32_t to);
/* Returns the name of any type, which need not be in the session's catalog. */
const char *sql_type_name_in(
    struct arena *a, const struct sql_env *env, uint32_t type);

#endif
