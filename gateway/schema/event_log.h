/* How a statement gets into the event log (doc/internals/event-log.md). The
 * session describes it in gw_stmt.event, and gw_change_run does the rest. */
#ifndef GATEWAY_SCHEMA_EVENT_LOG_H
#define GATEWAY_SCHEMA_EVENT_LOG_H

#include "cluster/event_log.h"
#include "gateway/schema/change.h"

/* A statement has at most one event, and none unless it changes the catalog. */
struct gw_command_event {
	/* Without `objects`, and with the statement as the client wrote it. */
	struct cl_logged_event what;
	int64_t number;   /* of the event once it is in the log, or 0 */
	uint32_t changes; /* that have been committed one by one */
	bool queued;      /* the commit of the transaction writes it */
	uint32_t place;   /* in the queue, if it is queued */
};

/* ---- changes that take effect at once ---- */

/* Adds the statement's event to `d`, which is about to be proposed for the
 * change, and returns its number. Returns 0 if there is none to add. */
int64_t gw_event_attach(struct gw_change *ch, struct cl_ddl *d);
/* Notes that the change was applied with that event, which may be 0. */
void gw_event_applied(struct gw_change *ch, int64_t number);
/* The change undoes the statement's last one. If that was its only one, the
 * change also deletes the event. */
void gw_event_withdraw(struct gw_change *ch);
/* Writes the event of a statement that has succeeded without a catalog change.
 */
struct err *gw_event_write(const struct gw_stmt *s, struct arena *a);

/* ---- changes of a transaction ---- */

/* Keeps the statement's event for the commit. The change is stored as holds,
 * which a cut to `mark` would undo. */
void gw_event_queue(struct gw_change *ch, uint32_t mark);
/* Forgets the events whose changes a cut to `mark` has undone. */
void gw_events_cut(struct gw_pending *p, uint32_t mark);
/* Before the commit: writes the oldest events by changes of their own, until
 * the others fit the commit's log entry. After an error it must not commit. */
struct err *gw_events_write_excess(struct gw_pending *p, struct arena *a);
/* Tries to delete these events again, once the transaction has been undone. */
void gw_events_withdraw_excess(const struct gw_pending *p, struct arena *a);
/* Returns the list of the events that gw_events_write_excess has left. */
struct str gw_events_encode(const struct gw_pending *p, struct arena *a);
/* Adds such a list to the change that publishes the transaction. `committed` is
 * as in cl_logged_event. */
void gw_events_publish(struct cl_ddl *d, struct str list, cl_stamp committed);

#endif
