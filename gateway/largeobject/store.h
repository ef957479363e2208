/* The nested statements that read and write large objects. */
#ifndef GATEWAY_LARGEOBJECT_STORE_H
#define GATEWAY_LARGEOBJECT_STORE_H

#include "gateway/largeobject/tables.h"
#include "gateway/session/nested.h"

/* One function call or command. */
struct gw_lo {
	struct gw_session *session;
	struct arena *arena; /* of errors and temporary values */
	/* Its reads_as is the read view of the next statements, or NULL. */
	struct gw_activation act;
	struct gw_portal *caller; /* the calling query, or NULL */
};

/* Runs `action` in the session's transaction block, which begins if necessary.
 * Errors are copied to `a`. */
struct err *gw_lo_run(struct gw_session *s, struct arena *a,
    struct err *(*action)(struct gw_lo *x, void *arg), void *arg);

/* Runs a statement, and keeps its plan. `sql` is a string literal, whose
 * parameters always have the same types. `visit` may be NULL. */
struct err *gw_lo_execute(struct gw_lo *x, const char *sql,
    const struct val *params, uint32_t n, gw_lo_visit *visit, void *arg);
#define GW_LO_PARAMS(...)                                                      \
	(const struct val[]){__VA_ARGS__},                                     \
	    sizeof((const struct val[]){__VA_ARGS__}) / sizeof(struct val)

#endif
