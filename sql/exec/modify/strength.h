/* Chooses the lock that a statement takes on a row before it writes the row.
 *
 * The lock must be as strong as the write's. Otherwise the statement holds it
 * while it waits for a holder of FOR KEY SHARE, who then cannot update the row.
 */
#ifndef SQL_EXEC_MODIFY_STRENGTH_H
#define SQL_EXEC_MODIFY_STRENGTH_H

#include "sql/exec/modify/actions.h"

/* Whether a foreign key could refer to the column with that id. */
bool sql_is_key_column(
    const struct cl_catalog *c, const struct cl_table *t, uint32_t id);
/* Whether SET names such a column, or makes it be generated again. */
bool sql_sets_key(struct sql_exec *x, const struct sql_change *ch);

/* The lock under which BEFORE ROW triggers see a delete, or an update that sets
 * a key. */
enum sql_row_lock sql_trigger_strength(struct sql_exec *x, struct arena *a);

/* The row of `edit`, which an action is to change. While its key is empty, it
 * gets the weakest lock that any row would. */
struct sql_acted_row {
	const struct sql_ready_action *action;
	const struct sql_edit *edit;
	bool made; /* the action has made the edit, and no trigger skips it */
	const struct ex_ctx *joined; /* the row that SET reads; may be NULL */
};
struct err *sql_action_strength(struct sql_exec *x, struct arena *a,
    const struct sql_acted_row *row, enum sql_row_lock *out);

/* As sql_recheck_edits, with strengths[i] in place of how->lock.strength. */
struct err *sql_recheck_by_strength(struct sql_exec *x,
    const struct cl_table *t, struct arena *a, struct sql_edit *const *es,
    const enum sql_row_lock *strengths, uint32_t n,
    const struct sql_get_req *how);

#endif
