/* Statements that outlast a change of a row type's fields. Each one goes on
 * with the layout of its plan (expr/record/layout.h). Values are converted
 * where they enter or leave it: as parameters, rows, and arguments and results
 * of routines.
 */
#ifndef GATEWAY_SESSION_LAYOUT_H
#define GATEWAY_SESSION_LAYOUT_H

#include "expr/record/layout.h"
#include "gateway/session/portal.h"

/* An evaluation of expressions. It excludes the routines that these call. */
struct gw_layout_scope {
	const struct cl_catalog *catalog; /* NULL: the present layout */
	const struct gw_portal *portal;   /* or NULL */
	/* Set by gw_layout_enter. */
	const struct gw_activation *routine;
	const struct gw_layout_scope *outer;
};

void gw_layout_enter(struct gw_session *s, struct gw_layout_scope *scope);
void gw_layout_leave(struct gw_session *s);
/* Both return NULL if no conversion applies. */
struct cl_catalog *gw_plan_layout(const struct gw_plan *plan);
const struct cl_catalog *gw_running_layout(const struct gw_session *s);

/* Lets the open statements show the present fields, after the session has
 * changed some, or has read a value of a new one. Only held cursors and the
 * statements of routines always follow the changes of other sessions. */
void gw_layouts_follow(struct gw_session *s);
/* ex_user_types.to_present. */
void gw_layout_to_present(
    struct gw_session *s, bool for_keys, struct ex_refit *out);
/* Whether the running expression ignores a change of the type's fields. */
bool gw_layout_is_kept(struct gw_session *s, uint32_t type);

/* Gives the layout of a routine's parameters for p, which may be planned again.
 * The catalog must last until p is open. With `raw`, p's rows keep its plan's
 * layout. */
void gw_layout_of_params(
    struct gw_portal *p, const struct cl_catalog *c, bool raw);
/* Convert the parameters for p's plan, and a row for p's reader. */
struct err *gw_layout_fit_params(struct gw_portal *p);
struct err *gw_layout_fit_row(
    const struct gw_portal *p, struct arena *a, struct val **vals);
/* Converts a result of the innermost routine for its caller. */
struct err *gw_layout_fit_result(const struct gw_session *s, struct arena *a,
    const struct cl_catalog *own, const struct cl_catalog *caller,
    struct val *v);

#endif
