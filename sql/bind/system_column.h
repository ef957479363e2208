/* tableoid, xmin and their like, and the origins of result columns. */
#ifndef SQL_BIND_SYSTEM_COLUMN_H
#define SQL_BIND_SYSTEM_COLUMN_H

#include "sql/bind/bind_int.h"

/* r may be NULL. */
bool sql_has_system_column(const struct sql_rel *r, const char *name);
/* Returns the column's constant value; 0A000 if the relation has none. */
struct err *sql_system_column(struct sql_bind *b, const struct sql_rel *r,
    const char *name, int position, struct expr **out);
/* Sets o->table and o->attnum to what pg_attribute has for a column of r. */
void sql_note_origin(
    const struct sql_rel *r, const struct sql_rel_col *col, struct sql_out *o);

#endif
