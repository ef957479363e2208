/* Keeps the binding of another role's SQL from running that role's routines.
 *
 * Reading a literal of a composite type tests the domains of its fields, whose
 * constraints may call routines. REINDEX and pg_dump bind stored SQL, often as
 * a superuser. So a literal in stored SQL, which was tested when it was stored,
 * is not tested again, and a function with such a literal is not inlined. */
#ifndef SQL_ROUTINE_LITERAL_INPUT_H
#define SQL_ROUTINE_LITERAL_INPUT_H

#include "sql/bind/bind_int.h"

/* As ex_coerce and ex_in, under these rules. */
struct err *sql_literal_coerce(const struct sql_bind *b, struct expr *e,
    uint32_t type, int32_t typmod, enum ex_coercion c, struct expr **out);
struct err *sql_literal_read(const struct sql_bind *b, uint32_t type,
    int32_t typmod, struct str text, struct val *out);

#endif
