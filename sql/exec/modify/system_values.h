/* The system columns of rows that a statement changes. Scans supply them like
 * any column, but an edit has only the table's own columns. */
#ifndef SQL_EXEC_MODIFY_SYSTEM_VALUES_H
#define SQL_EXEC_MODIFY_SYSTEM_VALUES_H

#include "sql/bind/system_column.h"
#include "sql/exec/exec_int.h"

/* Call this before the change writes: an xmin or ctid that it returns has to be
 * stored with the row. */
void sql_system_prepare(struct sql_exec *x, const struct sql_change *ch);
/* Gives the transaction its id. The id becomes the xmin of the transaction's
 * rows only if no statement has read that xmin yet. */
struct err *sql_system_assign_xid(struct sql_exec *x);
/* Sets e->xmin and e->revision from a base row, if a scan has put them there.
 */
void sql_system_read_version(
    const struct sql_change *ch, const struct val *row, struct sql_edit *e);

/* Both fill the system columns of a base row: with those of e->old, or with
 * what RETURNING shows. Without such columns they do nothing. */
void sql_system_fill_old(struct sql_exec *x, struct arena *a,
    const struct cl_table *t, const struct sql_system_places *p,
    const struct sql_edit *e, struct val *row);
void sql_system_fill_written(struct sql_exec *x, struct arena *a,
    const struct sql_change *ch, const struct sql_edit *e, struct val *row);

/* Returns a copy of the table's columns with room for those of ch->system. */
struct val *sql_system_widen(
    struct arena *a, const struct sql_change *ch, const struct val *row);

#endif
