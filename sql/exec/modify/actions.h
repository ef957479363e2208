/* The actions of a change (sql/bind/change.h) while it runs: what changes to
 * tables and changes through INSTEAD OF triggers have in common. */
#ifndef SQL_EXEC_MODIFY_ACTIONS_H
#define SQL_EXEC_MODIFY_ACTIONS_H

#include "sql/bind/change.h"
#include "sql/trigger/fire.h"

/* The events, in the order in which BEFORE STATEMENT triggers fire. */
#define SQL_N_EVENTS 3
extern const uint32_t sql_events[SQL_N_EVENTS];

/* An action with its expressions folded. */
struct sql_ready_action {
	const struct sql_action *bound;
	struct expr *condition;
	struct expr **set;
	const struct sql_change *change;
	struct sql_triggers *triggers;
};

/* Describes a change without joins as one with a single action. */
const struct sql_joining *sql_one_action(
    struct arena *a, const struct sql_change *ch);
/* Returns the j->n_actions actions, without their triggers. */
struct sql_ready_action *sql_ready_actions(
    struct sql_exec *x, const struct sql_joining *j);
/* Opens the triggers of an event, and gives them to the actions that cause it.
 * Leaves *out alone if there is no such action. */
struct err *sql_open_action_triggers(struct sql_exec *x,
    const struct sql_joining *j, struct sql_ready_action *actions,
    uint32_t event, struct sql_triggers **out);
/* Sets *out to the first action that applies to the joined row of ctx. It is
 * NULL if none does, or if that one is DO NOTHING. */
struct err *sql_choose_action(const struct ex_ctx *ctx,
    const struct sql_joining *j, const struct sql_ready_action *actions,
    bool has_target, const struct sql_ready_action **out);
/* Puts the value of merge_action() into a joined row, if RETURNING reads it. */
void sql_place_action(
    const struct sql_joining *j, const struct sql_action *a, struct val *row);

#endif
