/* The commands on triggers. */
#ifndef GATEWAY_COMMANDS_ROUTINE_TRIGGER_H
#define GATEWAY_COMMANDS_ROUTINE_TRIGGER_H

#include "gateway/commands/command.h"
#include "gateway/schema/ddl.h"

struct gw_change;

/* ---- trigger_create.c ---- */
gw_command gw_util_create_trigger;

/* ---- trigger.c ---- */
/* Whether the statement is DROP, ALTER or COMMENT ON TRIGGER. */
bool gw_is_trigger_command(const struct sql_stmt *stmt);
gw_command gw_util_trigger;

/* Adds a trigger to a change, or with `replace` redefines the one of its name.
 * Partitions get copies of a row trigger. */
struct err *gw_trigger_store(
    struct gw_change *ch, const struct cl_trigger *t, bool replace);
/* Copies the row triggers of `parent` to a new partition and to the partitions
 * of that. The change must already have the partition. */
struct err *gw_triggers_inherit(struct gw_change *ch,
    const struct cl_table *parent, const struct cl_table *child);
/* Drops these copies, when the partition is detached. */
void gw_triggers_disinherit(struct gw_change *ch, const struct cl_table *child);

/* ENABLE and DISABLE TRIGGER, for the triggers that users have created. */
struct gw_trigger_switch {
	struct str name;  /* empty: all of them */
	uint32_t enabled; /* as in cl_trigger */
	bool only;        /* not on partitions */
};
extern const struct gw_alter_op gw_alter_trigger_switch;

#endif
