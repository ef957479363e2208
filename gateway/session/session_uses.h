/* Makes a session's statements users of their relations (gateway/lock/uses.h).
 */
#ifndef GATEWAY_SESSION_SESSION_USES_H
#define GATEWAY_SESSION_SESSION_USES_H

#include "gateway/session/portal.h"

void gw_session_uses_open(struct gw_session *s);

/* Waits at the gates of the relations among `needs`, which were bound with `c`,
 * and makes the portal their user. Sets *outdated if one of them may have
 * changed before that; the caller then binds again and repeats the call. Fails
 * with 55P03 or 57014. */
struct err *gw_portal_use(struct gw_portal *p, const struct cl_catalog *c,
    const struct sql_need *needs, bool *outdated);
/* As above, but notes each relation as read, whatever the statement would do.
 */
struct err *gw_portal_use_to_read(struct gw_portal *p,
    const struct cl_catalog *c, const struct sql_need *needs, bool *outdated);
/* The same for a sequence that the running statement is about to change. */
struct err *gw_session_use_sequence(
    struct gw_session *s, struct arena *a, uint32_t oid);
/* A write through a table that has children fails here, as gw_view_may_write,
 * if another transaction is changing that table. */
struct err *gw_portal_meet_parent_hold(
    struct gw_portal *p, const struct cl_table *t);
/* The same for all tables that the plan writes. One that could not restart at
 * its checks of foreign keys also fails if their other table is being replaced.
 * `had_snapshot`: a restart would keep the block's snapshot. */
struct err *gw_portal_meet_holds(struct gw_portal *p, bool had_snapshot);
/* Returns whether an open cursor of the portal's session reads the table. A
 * partitioned one has no rows to read, unless `with_partitions` is set. */
bool gw_session_has_cursor_on(
    struct gw_portal *p, const struct cl_table *t, bool with_partitions);
/* As gw_statement_plan, for Parse and Bind. It waits at gates, so that Execute
 * still finds the columns that the client was told. */
struct err *gw_statement_plan_for_client(
    struct gw_session *s, struct gw_statement *st, struct arena *a);

#endif
