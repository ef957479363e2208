/* Inlining of set-returning SQL functions in FROM (inline.c). */
#ifndef SQL_ROUTINE_INLINE_SET_H
#define SQL_ROUTINE_INLINE_SET_H

#include "sql/bind/bind_int.h"

/* Binds the body of the function that r calls as r->query, if possible. r stays
 * a function for names and FOR UPDATE, and becomes a subquery when the
 * statement is rewritten. */
void sql_inline_set(struct sql_bind *b, struct sql_scope *s, struct sql_rel *r);
/* Returns what parameter n stands for in the body that is being inlined so. */
struct expr *sql_inlined_argument(struct sql_bind *b, uint32_t n);

#endif
