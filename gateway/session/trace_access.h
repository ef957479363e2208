/* Keeps skaidb.trace from revealing data that the client cannot read. The
 * client's own role counts, also inside a SECURITY DEFINER routine. */
#ifndef GATEWAY_SESSION_TRACE_ACCESS_H
#define GATEWAY_SESSION_TRACE_ACCESS_H

struct gw_portal;
struct sql_need;

/* Restricts the portal's trace, if it has one, before a query with these needs
 * runs. The decision depends on the catalog only, and on no row. */
void gw_trace_authorize(struct gw_portal *p, const struct sql_need *needs);

#endif
