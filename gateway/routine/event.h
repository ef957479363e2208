/* Fires event triggers (doc/internals/routines.md). */
#ifndef GATEWAY_ROUTINE_EVENT_H
#define GATEWAY_ROUTINE_EVENT_H

#include "gateway/session/portal.h"

#define GW_DDL_COMMAND_TYPE 32u /* pg_ddl_command */

/* The bits of pg_event_trigger_table_rewrite_reason(). */
#define GW_REWRITE_FOR_DEFAULT 2u
#define GW_REWRITE_FOR_TYPE    4u

struct gw_row_list;

/* What the functions of a running trigger can ask for. */
struct gw_ddl_event {
	enum cl_event event;
	const struct gw_row_list *commands, *dropped; /* each may be NULL */
	uint32_t table, reasons;                      /* of table_rewrite */
};

/* Whether the portal's command may fire a trigger. */
bool gw_events_apply(const struct gw_portal *p);

/* The following functions need a transaction block, and can yield. */

struct err *gw_events_start(struct gw_portal *p);
/* Fires sql_drop and ddl_command_end for the changes in the sorted journal.
 * p->env has the catalog after them. */
struct err *gw_events_end(struct gw_portal *p, struct gw_journal *j);
/* Fires table_rewrite. 55006 if a trigger changes the table's definition. */
struct err *gw_events_rewrite(
    struct gw_portal *p, const struct cl_table *t, uint32_t reasons);

/* ---- event_rows.c ---- */

/* Before the command, notes the object that it names, since it may rename that
 * object or leave it unchanged. */
void gw_event_find_subject(struct gw_portal *p);
/* Return the rows of pg_event_trigger_ddl_commands() and
 * pg_event_trigger_dropped_objects(). p->env has the catalog after the command.
 */
struct err *gw_event_commands(struct gw_portal *p, const struct gw_journal *j,
    const struct gw_row_list **out);
struct err *gw_event_drops(struct gw_portal *p, const struct gw_journal *j,
    const struct gw_row_list **out);

#endif
