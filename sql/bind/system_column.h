/* tableoid, xmin and their like, and the origins of result columns. */
#ifndef SQL_BIND_SYSTEM_COLUMN_H
#define SQL_BIND_SYSTEM_COLUMN_H

#include "cluster/system_column.h"
#include "sql/bind/bind_int.h"

/* r may be NULL. */
bool sql_has_system_column(const struct sql_rel *r, const char *name);
/* Returns the column's constant value; 0A000 if the relation has none. */
struct err *sql_system_column(struct sql_bind *b, const struct sql_rel *r,
    const char *name, int position, struct expr **out);
/* Sets o->table and o->attnum to what pg_attribute has for a column of r. */
void sql_note_origin(
    const struct sql_rel *r, const struct sql_rel_col *col, struct sql_out *o);

/* ---- system_column.c ---- */

/* Returns the column's id if scans of r supply it, or else 0. */
uint32_t sql_system_column_id(const struct sql_rel *r, const char *name);
/* Binds such a column. */
struct err *sql_system_expr(struct sql_bind *b, struct sql_query *q,
    struct sql_rel *r, uint32_t id, int position, struct expr **out);
/* Returns it as the base row has it, where xmin is an xid8. */
struct expr *sql_system_slot(
    struct sql_bind *b, struct sql_query *q, struct sql_rel *r, uint32_t id);
/* For a query from sql_query_of_table: puts all of them behind the table's
 * columns, in the order of their ids. */
void sql_system_reserve(struct sql_bind *b, struct sql_query *q);

struct sql_system_places {
	uint32_t width;                  /* of the base row */
	uint32_t pos[CL_SYSTEM_COLUMNS]; /* as sql_rel_col.pos */
};
/* Describes the first relation of q. NULL: it has no system columns. */
const struct sql_system_places *sql_system_places_of(
    struct sql_bind *b, const struct sql_query *q);
/* e may be NULL. */
bool sql_reads_position(const struct expr *e, uint32_t pos);

#endif
