/* Fires the triggers of a table or view for one data change.
 *
 * AFTER triggers are queued in the run of the statement. They fire when its
 * writes end (sql_end_writes), or at COMMIT if they are deferred. */
#ifndef SQL_TRIGGER_FIRE_H
#define SQL_TRIGGER_FIRE_H

#include "sql/exec/exec_int.h"

/* The enabled triggers of one relation and one event. Every function that takes
 * it accepts NULL, which stands for none. */
struct sql_triggers;

/* `event` is CL_TRIGGER_INSERT, _UPDATE, _DELETE or _TRUNCATE. For UPDATE,
 * `set` lists the assigned columns by their index in t->columns. A view is
 * passed as a cl_table with its id, schema, name and columns. */
struct err *sql_triggers_open(struct sql_exec *x, const struct cl_table *t,
    uint32_t event, const struct sql_set_col *set, uint32_t n_set,
    struct sql_triggers **out);

/* Fires BEFORE STATEMENT triggers, once for each relation and event. */
struct err *sql_fire_before_statement(struct sql_triggers *ts);
/* Queues AFTER STATEMENT triggers, once for each relation and event. */
struct err *sql_fire_after_statement(struct sql_triggers *ts);

/* Whether there are BEFORE ROW or INSTEAD OF triggers. */
bool sql_fires_before_row(const struct sql_triggers *ts);
/* Fires BEFORE ROW or INSTEAD OF triggers. Rows are by table column; `old` is
 * NULL for INSERT and `next` for DELETE. The triggers' changes are made in
 * `next`, with values in `a`. *keep is false if a trigger returned NULL. */
struct err *sql_fire_before_row(struct sql_triggers *ts, struct arena *a,
    const struct val *old, struct val *next, bool *keep);
/* Queues AFTER ROW triggers and fills transition tables for a written row. */
struct err *sql_fire_after_row(
    struct sql_triggers *ts, const struct val *old, const struct val *next);

#endif
