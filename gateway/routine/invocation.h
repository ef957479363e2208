/* One call of a stored routine, in any language. */
#ifndef GATEWAY_ROUTINE_INVOCATION_H
#define GATEWAY_ROUTINE_INVOCATION_H

#include "gateway/session/nested.h"
#include "sql/routine/call.h"

struct gw_set_item {
	struct val value;
	struct gw_set_item *next;
};

/* The results of a set-returning function, in an arena that spills. */
struct gw_results {
	struct arena *arena;
	struct gw_set_item *first, *last;
	/* The open last query of an SQL function, or NULL. Each further
	 * gw_invoke adds one row of it. */
	struct gw_portal *rest;
};

struct gw_invocation {
	struct gw_session *session;
	const struct cl_routine *routine;
	const struct ex_env *env; /* the caller's; NULL for a trigger */
	const struct sql_callable *callable;    /* NULL for a trigger */
	const struct sql_trigger_data *trigger; /* else NULL */
	const struct val *args;                 /* the input arguments */
	struct gw_results *results;             /* NULL: it returns no set */
	/* Of an event trigger, whose `args` are TG_EVENT and TG_TAG; else NULL.
	 */
	const struct gw_ddl_event *event;
	/* Set by gw_invoke: the caller's layout, for arguments and results. */
	const struct cl_catalog *layout;
};

/* Runs the routine with its role and settings. Unless it returns a set, *out is
 * its result. The result and errors are in `a`. */
struct err *gw_invoke(
    struct gw_invocation *in, struct arena *a, struct val *out);
/* Appends a copy of v. */
struct err *gw_results_add(struct gw_results *r, struct arena *a, struct val v);

/* Runs a body in LANGUAGE sql, for gw_invoke. */
struct err *gw_sql_body_run(
    const struct gw_invocation *in, struct arena *a, struct val *out);
/* Closes r->rest, if it is open. */
void gw_sql_body_close(struct gw_results *r);

#endif
