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
struct sql_action;

/* `event` is CL_TRIGGER_INSERT, _UPDATE, _DELETE or _TRUNCATE. For UPDATE,
 * `set` lists the assigned columns by their index in t->columns. A view is
 * passed as a cl_table with its id, schema, name and columns. The row triggers
 * of a partitioned table are left out: its partitions have copies of them. */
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
    const struct sql_edit *edit, bool *keep);
/* Queues AFTER ROW triggers and fills transition tables for a written row. */
struct err *sql_fire_after_row(
    struct sql_triggers *ts, const struct sql_edit *edit);
/* The same without filling transition tables. */
struct err *sql_queue_after_row(
    struct sql_triggers *ts, const struct sql_edit *edit);
/* Fills the transition tables of a partitioned table for a row that MERGE has
 * moved to another partition, which counts as deleted and inserted. */
struct err *sql_fire_after_move(struct sql_triggers *update,
    struct sql_triggers *del, struct sql_triggers *insert,
    const struct sql_edit *edit);
/* Before foreign key actions: fires the queued row triggers whose names sort
 * before those of the triggers that run these actions in PostgreSQL. */
struct err *sql_fire_early(struct sql_exec *x);
/* Whether a trigger could tell when the actions of the foreign keys that
 * reference these tables run. */
bool sql_triggers_observe_actions(
    struct sql_exec *x, const uint32_t *parents, uint32_t n);
/* The number of AFTER events that were queued, and of those that have fired. */
uint64_t sql_events_queued(const struct sql_exec *x);
uint64_t sql_events_fired(const struct sql_exec *x);
/* Fires those of the first n events that are still waiting. */
struct err *sql_fire_until(struct sql_exec *x, uint64_t n);
/* Fires the queued AFTER triggers, once foreign keys have been followed. */
struct err *sql_fire_queued(struct sql_exec *x);

/* Whether BEFORE ROW triggers may look at tables or have other effects. Each
 * row must then be locked before they fire, and written before the next. */
bool sql_fires_stepwise(const struct sql_triggers *ts);
/* Whether triggers see the rows, which therefore have to be read whole. */
bool sql_fires_on_rows(const struct sql_triggers *ts);
/* Whether written rows are kept for transition tables. */
bool sql_fills_transitions(const struct sql_triggers *ts);
/* Whether a trigger of the statement needs sql_edit.xmin. */
bool sql_triggers_read_versions(const struct sql_exec *x);
/* Returns ch, or a copy with key_set if triggers may change the key. */
const struct sql_change *sql_change_under(
    const struct sql_triggers *ts, const struct sql_change *ch);
/* Whether the table itself has any trigger, enabled or not. */
bool sql_has_triggers(const struct sql_exec *x, const struct cl_table *t);
/* The triggers that an action of the foreign key fires on its table. */
struct err *sql_triggers_of_action(struct sql_exec *x,
    const struct sql_foreign *k, bool update, struct sql_triggers **out);
/* Of an action on a partition: the triggers of the declaring table, or NULL. */
struct sql_triggers *sql_declaring_triggers(const struct sql_triggers *ts);
/* For rows that could not be written or locked as they were read: 27000 if a
 * trigger of this statement has changed one of them. */
struct err *sql_check_untriggered(struct sql_exec *x, const struct cl_table *t,
    struct arena *a, struct sql_edit *const *es, uint32_t n, bool deletes);

/* Whether a BEFORE ROW trigger has skipped an update or a delete of the
 * statement. Such a row stays locked. */
bool sql_triggers_skipped(const struct sql_exec *x);
bool sql_cursor_skipped(const struct sql_cursor *c);

/* Fires the BEFORE or the AFTER TRUNCATE triggers of a table. */
struct err *sql_fire_truncate(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, bool before);

/* The event of an action of a joining change; 0 for DO NOTHING. */
uint32_t sql_action_event(const struct sql_action *a);
/* Sets p->fires_triggers and p->triggers_run_sql from p->plan. */
void sql_note_triggers(
    struct arena *a, const struct sql_env *env, struct sql_prepared *p);

/* Reads a transition table of env->trigger. */
struct err *sql_transition_node(struct sql_exec *x, const struct sql_rel *r,
    struct val *flat, struct sql_node **out);

/* The table from which a partition inherits the key, or else the key's own. */
const struct cl_table *sql_declaring_table(
    const struct cl_catalog *c, const struct sql_foreign *k);

#endif
