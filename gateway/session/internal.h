/* Keeps other roles' code from running with the privileges of an internal
 * session (GW_INTERNAL_SESSION). */
#ifndef GATEWAY_SESSION_INTERNAL_H
#define GATEWAY_SESSION_INTERNAL_H

#include "expr/routines.h"
#include "gateway/session/portal.h"

/* As gw_session_serve_apply, for the upgrader. The session may also enter a
 * database that accepts no connections. */
void gw_session_serve_upgrade(struct gw_worker *w, struct stream *s);
/* The same, to continue a stored task (see struct gw_ops). It runs no routine.
 */
void gw_session_serve_task(
    struct gw_worker *w, struct stream *s, uint32_t task, uint32_t term);
/* Serves a scheduled job, whose session is an ordinary one that needs no
 * authentication, or else a session of the launcher. */
struct gw_term;
void gw_session_serve_cron(struct gw_worker *w, struct stream *s,
    const struct gw_term *term, bool launches);
bool gw_session_upgrades(const struct gw_session *s);

/* Whether the session is that of a subscription without run_as_owner. */
bool gw_applies_as_owners(const struct gw_session *s);
extern const struct ex_authors gw_authors;
/* Called before a statement is bound. If it is a subscription's, the session
 * starts a security-restricted operation as the owner of the statement's table,
 * which lasts until the subscription's next statement. */
void gw_follow_applied_table(
    struct gw_session *s, const struct gw_statement *st);
/* 42501 if an internal session would run the routine with its own privileges.
 */
struct err *gw_internal_check(
    struct gw_session *s, struct arena *a, const struct cl_routine *r);

#endif
