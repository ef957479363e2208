/* The session's side of deferred constraint checks. */
#ifndef GATEWAY_SESSION_TXN_TXN_DEFERRED_H
#define GATEWAY_SESSION_TXN_TXN_DEFERRED_H

#include "gateway/session/portal.h"
#include "sql/constraint/deferred.h"

/* The queue of the open transaction; NULL outside of one. */
struct sql_deferred *gw_deferred_of(struct gw_session *s);
/* Runs the open checks of the constraint with this OID, or with 0 of all, as a
 * part of p's statement. */
struct err *gw_deferred_check(
    struct gw_session *s, struct gw_portal *p, uint32_t constraint);
/* 55006 if p's statement would alter, index, truncate or drop a table that has
 * open checks, or that a calling statement or an open cursor uses. */
struct err *gw_deferred_allow(struct gw_session *s, struct gw_portal *p);
/* The same for a table that the statement drops without naming it. */
struct err *gw_deferred_allow_drop(
    struct gw_portal *p, const struct cl_table *t);

#endif
