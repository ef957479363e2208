/* Rewrites the literals of a default or index so that every session reads them
 * alike.
 *
 * Both are stored as bare text, without the settings of their creator.  So
 * each literal whose meaning can depend on DateStyle, TimeZone, IntervalStyle
 * or the current time is replaced by the ISO form of its value. */
#ifndef SQL_BIND_LITERAL_H
#define SQL_BIND_LITERAL_H

#include "sql/bind/bind_int.h"

/* Notes in b->literals that `from` was coerced to `to`, if it is a literal. */
void sql_literal_note(
    struct sql_bind *b, const struct expr *from, const struct expr *to);
/* Rewrites in place the tree that `b` has bound. */
void sql_literals_normalize(struct sql_bind *b, struct sql_expr *root);

#endif
