/* The event log records who has changed the catalog, and when
 * (doc/internals/event-log.md). An event is a row of the catalog's Raft group,
 * and is written by the log entry that commits its change. No catalog snapshot
 * holds it. */
#ifndef CLUSTER_EVENT_LOG_H
#define CLUSTER_EVENT_LOG_H

#include "base/buf.h"
#include "cluster/stamp.h"

struct cl_ddl;
struct world;

/* Its key is the event's number, from 1. */
#define CL_TABLE_EVENTS 8u
/* Writing event n deletes event n - CL_EVENTS_KEPT. */
#define CL_EVENTS_KEPT 10000u
/* Bytes of each text of an event. */
#define CL_EVENT_TEXT_MAX 2048u

enum cl_event_category { /* numbers are on disk */
	CL_EVENT_DDL = 1,
	CL_EVENT_ROLE = 2,
	CL_EVENT_PRIVILEGE = 3,
	CL_EVENT_SETTING = 4,
	CL_EVENT_MEMBERSHIP = 5,
	CL_EVENT_JOB = 6
};

/* The texts are UTF-8 without secrets, and may be empty. */
struct cl_logged_event {
	enum cl_event_category category;
	uint32_t pid; /* 0: no session has caused it */
	/* A timestamp at or before the commit, if that precedes the log entry
	 * which writes the event; otherwise 0. */
	cl_stamp committed;
	struct str command, objects, statement;
	struct str user, role, database, client, application;
};

const char *cl_event_category_name(enum cl_event_category category);

/* Appends the encoding. A list of events is their concatenation. */
void cl_event_put(struct buf *b, const struct cl_logged_event *e);
/* Reads the next event, whose texts point into the input. Returns false if it
 * is malformed. */
bool cl_event_read(struct cur *c, struct cl_logged_event *out);

void cl_event_key(struct buf *b, int64_t number);
void cl_event_row(struct buf *b, const struct cl_logged_event *e);
/* Also returns the timestamp of the row. */
bool cl_event_row_read(
    struct str row, struct cl_logged_event *out, cl_stamp *written);
/* The last Unix microsecond at which the event had not happened. */
uint64_t cl_event_before_us(const struct cl_logged_event *e, cl_stamp written);
/* Returns the floor of the event's timestamp at which cl_event_before_us is
 * still at or after `earlier`. */
cl_stamp cl_event_floor(cl_stamp earlier);

/* Copies a committed write to the server log, if its key is that of an event.
 * It never waits. */
void cl_event_row_to_log(struct world *w, struct str key, struct str row);

/* Adds an event to a catalog change, which then takes its turn, and returns the
 * event's number. Returns 0 below CL_FEATURE_EVENT_LOG. */
int64_t cl_ddl_log(struct cl_ddl *d, const struct cl_logged_event *e);
/* Makes the change delete an event. */
void cl_ddl_unlog(struct cl_ddl *d, int64_t number);
/* Adds an event for each node that the change adds, removes, declares dead or
 * takes back. */
void cl_ddl_log_members(struct cl_ddl *d);

#endif
