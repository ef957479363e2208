/* Nondeterministic collations. The binder rewrites each operation that tests
 * equality to use equality keys (expr/text/equality.h). An operation that also
 * returns the values, such as GROUP BY, works on keyed values instead. */
#ifndef SQL_BIND_EQUALITY_H
#define SQL_BIND_EQUALITY_H

#include "sql/bind/collate.h"

/* Whether e, or a field of it, has a nondeterministic collation. */
bool sql_needs_equality_key(struct sql_bind *b, const struct expr *e);
/* Replaces *e by its equality key if it needs one. */
struct err *sql_equality_key(struct sql_bind *b, struct expr **e);
/* The same for n strings or arrays, by their common collation. */
struct err *sql_equality_keys(struct sql_bind *b, struct expr **es, uint32_t n);
/* Makes a call of the operator or function `op` follow the nondeterministic
 * collation of its arguments; 0A000 if it cannot. */
struct err *sql_equality_call(
    struct sql_bind *b, const char *op, struct expr *call);

/* 0A000 for the type of an index column if a field of it needs a key. */
struct err *sql_check_key_fields(
    struct arena *a, const struct cl_catalog *c, uint32_t type);

/* Whether grouping by e has to use keyed values. */
bool sql_groups_by_key(struct sql_bind *b, const struct expr *e);
struct err *sql_keyed(struct sql_bind *b, struct expr **e);
/* Returns the value in a keyed column, with the properties of `like`. */
struct expr *sql_keyed_column(
    struct sql_bind *b, uint32_t column, const struct expr *like);
/* Makes the DISTINCT or set operation of a bound query follow the collations of
 * its columns. This may put another query above it. */
struct err *sql_key_query(struct sql_bind *b, struct sql_query **query);

#endif
