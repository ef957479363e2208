/* OLD and NEW in RETURNING: the target row before and after its change.
 *
 * A reference is bound as the same reference to the target, inside a marker. So
 * privileges and the choice of columns to read need no further rule. The
 * executor replaces the markers (sql/exec/modify/returning.c). */
#ifndef SQL_BIND_ROW_SIDES_H
#define SQL_BIND_ROW_SIDES_H

#include "sql/bind/bind_int.h"

/* Adds the two items to q, where their names are free. */
struct err *sql_add_row_sides(struct sql_bind *b, struct sql_query *q,
    const struct sql_item *target, const struct sql_targets *returning);
/* Marks *e, which is over the target row, if the item is one of these. */
struct err *sql_mark_row_side(
    struct sql_bind *b, const struct sql_item *it, struct expr **e);
/* Returns the side of a marker, whose only argument is the value. */
enum sql_row_side sql_row_side_of(const struct expr *e);
/* Whether a variable of a routine hides the item. */
bool sql_row_side_yields(const struct sql_bind *b, const struct sql_item *it);

#endif
