/* Expressions that make values of user-defined types (user_type.c). */
#ifndef SQL_BIND_USER_VALUE_H
#define SQL_BIND_USER_VALUE_H

#include "sql/bind/bind_int.h"

/* Casts e to a type as it was declared, testing the constraints of a domain. */
struct err *sql_cast_declared(struct sql_bind *b, struct expr *e,
    const struct sql_declared *to, struct expr **out);
/* A call of a user type's name: a constructor of a range or multirange, or a
 * cast.  *out stays NULL if the call is none of these. */
struct err *sql_bind_type_call(struct sql_bind *b, const struct sql_expr *call,
    struct expr **args, uint32_t n, struct expr **out);

#endif
