/* The type modifiers of the columns of CREATE TABLE AS.
 *
 * PostgreSQL takes them from the plan, unless the table gets no data. By then
 * it has inlined functions, flattened subqueries and removed the dead branches
 * of CASE and COALESCE, which can uncover a modifier. skaidb's own rewrites
 * differ, so the modifiers are derived from the bound query. */
#ifndef SQL_BIND_SIMPLIFIED_TYPE_H
#define SQL_BIND_SIMPLIFIED_TYPE_H

#include "sql/bind/bind_int.h"

/* Records the modifier, or -1, that e has in PostgreSQL's plan. */
void sql_set_simplified_typmod(struct expr *e, int32_t typmod);
/* Does so for `shown`, which stands for a call. `body` is the function's body
 * over its parameters, and `inlined` the same over the arguments. */
void sql_note_inlined_typmod(struct sql_bind *b, const struct expr *call,
    const struct expr *body, struct expr *inlined, struct expr *shown);
/* Returns one for each visible column. q must not have been rewritten yet. */
const int32_t *sql_table_typmods(struct sql_bind *b, const struct sql_query *q);

#endif
