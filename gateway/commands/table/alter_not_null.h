/* ALTER TABLE on NOT NULL constraints (gateway/schema/not_null.h). */
#ifndef GATEWAY_COMMANDS_TABLE_ALTER_NOT_NULL_H
#define GATEWAY_COMMANDS_TABLE_ALTER_NOT_NULL_H

#include "gateway/commands/table/alter.h"

/* Appends the sub-commands that carry out `cmd` on x->t. One about a NOT NULL
 * becomes SET NOT NULL, DROP NOT NULL or one about a check, whichever form the
 * constraint has. Any other is appended as it is. */
struct err *gw_not_null_translate(
    struct gw_alter_run *x, const struct sql_alter_cmd *cmd);

/* Names the NOT NULL that the statement has just given to the column. */
void gw_edit_name_not_null(struct gw_edit *e, struct cl_column *c);
/* Stores those derived names in the descendants of x->t that the statement
 * would change. */
struct err *gw_not_null_keep_below(struct gw_alter_run *x);

/* cmd->word of SET NOT NULL is the constraint's name, or NULL. With
 * cmd->constraint, the two only clear or set its NO INHERIT. */
gw_alter_binder gw_alter_set_not_null, gw_alter_drop_not_null;
/* 23502 if the column is NULL in some row. */
struct err *gw_alter_check_not_null(struct gw_alter_run *x, const char *column);
/* Renames the constraint, if x->t has a NOT NULL of that name that is no check.
 */
struct err *gw_not_null_rename(
    struct gw_alter_run *x, const struct sql_rename *r, bool *found);

#endif
