/* Sub-commands of ALTER TABLE that change when, or whether, foreign keys are
 * enforced. */
#ifndef GATEWAY_COMMANDS_TABLE_DDL_ENFORCE_H
#define GATEWAY_COMMANDS_TABLE_DDL_ENFORCE_H

#include "gateway/schema/ddl.h"

/* ALTER CONSTRAINT.  42704, or 42809 for one that is no foreign key. */
struct gw_deferral {
	struct str name;
	bool deferrable, initially_deferred;
};
extern const struct gw_alter_op gw_alter_deferral;

/* ENABLE and DISABLE TRIGGER ALL, for the triggers by which
 * PostgreSQL enforces its foreign keys, on the side of the child and of the
 * parent.  Only superusers may switch these (42501). */
struct gw_triggers {
	bool disable;
	bool only; /* the partitions keep their state */
};
extern const struct gw_alter_op gw_alter_triggers;

struct gw_alter_run;
struct sql_alter_cmd;
/* Appends the sub-commands for ALTER CONSTRAINT ... [NOT] ENFORCED. A key whose
 * enforcement changes is defined again, which tells all writers and validates.
 */
struct err *gw_enforcement_translate(
    struct gw_alter_run *x, const struct sql_alter_cmd *cmd);

#endif
