/* The target of a change in the standard body of a routine.
 *
 * The change writes to the current table, but its text has the names from the
 * time when it was stored. Outside stored SQL, these functions change nothing.
 */
#ifndef SQL_REWRITE_STORED_TARGET_H
#define SQL_REWRITE_STORED_TARGET_H

#include "sql/bind/bind_int.h"

/* Returns the id of the table or view that the change names. */
uint32_t sql_named_target(const struct sql_change *ch);
/* Gives an item over the relation its stored names, and hides later columns. */
void sql_stored_target_item(
    struct sql_bind *b, uint32_t relation, struct sql_item *it);
/* Returns the current name of a column that the text assigns. */
const char *sql_stored_target_column(
    struct sql_bind *b, uint32_t relation, const char *written);
/* False while a body is only defined or printed. The index for its ON CONFLICT
 * may not exist then, because a restore creates indexes after routines. */
bool sql_needs_arbiter(const struct sql_env *env);
/* False while a body is only traced. A column may have become an identity
 * since, and a restore creates INSTEAD OF triggers after routines. */
bool sql_needs_writable(const struct sql_env *env);

#endif
