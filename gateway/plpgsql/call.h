/* Runs stored routines that are written in PL/pgSQL. */
#ifndef GATEWAY_PLPGSQL_CALL_H
#define GATEWAY_PLPGSQL_CALL_H

#include "gateway/session/portal.h"

struct sql_trigger_data;

/* One call. The interpreter copies what it keeps of the routine before it can
 * yield. Privileges, STRICT, SECURITY DEFINER and SET are the caller's job. */
struct gw_pl_call {
	const struct cl_routine *routine;
	/* The resolved type of each of routine->args; NULL: as declared. */
	const uint32_t *types;
	uint32_t returns;       /* resolved; 0: as declared */
	uint32_t collation;     /* as in sql_callable */
	const struct val *args; /* the input arguments only */
	/* The layout of arguments and results (gateway/session/layout.h). */
	const struct cl_catalog *layout;
	/* The column definition list for a result of type record; or NULL. */
	const struct ex_shape *columns;
	const struct sql_trigger_data *trigger; /* or NULL */
	bool for_event;           /* `args` are TG_EVENT and TG_TAG */
	const struct ex_env *env; /* the caller's, for now(); may be NULL */
	/* Called at most once, before the first nested statement or
	 * subtransaction; not at all if only simple expressions run. Afterwards
	 * gw_portal_run_nested and gw_subtxn_begin must be usable. */
	struct err *(*enter)(void *arg, struct arena *a);
	/* COMMIT or ROLLBACK, called after `enter` and with none of the
	 * interpreter's subtransactions open; it starts the next transaction.
	 * NULL: they fail with 2D000. */
	struct err *(*end_transaction)(
	    void *arg, struct arena *a, bool commit, bool chain);
	/* Receives each result of a set-returning function as one value, which
	 * is a record if there are several columns. It must copy the value. */
	struct err *(*emit)(void *arg, struct arena *a, struct val v);
	void *arg;
};

/* Runs the call. Unless the function returns a set, *out is its result, in `a`:
 * a record for several OUT arguments, and for a procedure with any; for a
 * trigger, a row of the table's type or NULL. */
struct err *gw_pl_call(struct gw_session *s, struct arena *a,
    const struct gw_pl_call *call, struct val *out);
/* Checks the argument types, the result type and the syntax of the body. */
struct err *gw_pl_check(
    struct gw_session *s, struct arena *a, const struct cl_routine *routine);
/* Checks that the types of its variables exist under the present settings. */
struct err *gw_pl_check_types(
    struct gw_session *s, struct arena *a, const struct cl_routine *routine);
gw_command gw_pl_do;
/* For ex_outline_of: finds the bytes in a variable of a running routine. */
struct ex_outline *gw_pl_outline(struct gw_session *s, struct str bytes);
/* Whether RAISE or ASSERT has made the error, so that a routine may have chosen
 * its texts. */
bool gw_pl_has_raised(const struct err *e);

#endif
