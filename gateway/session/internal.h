/* Keeps other roles' code from running with the privileges of an internal
 * session (GW_INTERNAL_SESSION). */
#ifndef GATEWAY_SESSION_INTERNAL_H
#define GATEWAY_SESSION_INTERNAL_H

#include "gateway/session/portal.h"

/* As gw_session_serve_apply, for the upgrader. The session may also enter a
 * database that accepts no connections. */
void gw_session_serve_upgrade(struct gw_worker *w, struct stream *s);
bool gw_session_upgrades(const struct gw_session *s);

/* The role as which a subscription's session must run the code of a table that
 * belongs to `owner`. Returns 0 if the session may run it as itself. */
uint32_t gw_applying_role(
    const struct gw_session *s, const struct cl_catalog *c, uint32_t owner);
/* Called before a statement is bound. If it is a subscription's, the session
 * starts a security-restricted operation as the owner of the statement's table,
 * which lasts until the subscription's next statement. 42501 if a partition's
 * owner would gain privileges by that. */
struct err *gw_follow_applied_table(
    struct gw_session *s, struct arena *a, const struct gw_statement *st);
/* 42501 if an internal session would run the routine with its own privileges.
 */
struct err *gw_internal_check(
    struct gw_session *s, struct arena *a, const struct cl_routine *r);

#endif
