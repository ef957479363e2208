/* The audit log, with the parameters and lines of pgAudit
 * (doc/internals/audit.md). These functions choose the lines of a statement,
 * and audit_line.h writes them.
 *
 * Those that return an error wait while the log's reader is behind. After an
 * error the statement must not go on. */
#ifndef GATEWAY_SESSION_AUDIT_H
#define GATEWAY_SESSION_AUDIT_H

#include "gateway/session/portal.h"

struct gw_journal;
struct sql_foreign_action;

/* The portal has its privileges and parameters, and has not yet had any effect.
 */
struct err *gw_audit_open(struct gw_portal *p);
/* Whether the command gets its lines from gw_audit_objects instead. It then
 * needs a block, so that it commits after that call. */
bool gw_audit_wants_objects(const struct gw_portal *p);
/* p->env has the catalog after the command, and the journal is sorted. */
struct err *gw_audit_objects(struct gw_portal *p, const struct gw_journal *j);
/* The command is about to run a query without a portal of its own. */
struct err *gw_audit_query(
    struct gw_portal *p, const struct sql_prepared *query);
/* COPY FROM is about to fill these columns. */
struct err *gw_audit_copy(struct gw_portal *p, const struct cl_table *t,
    const uint32_t *columns, uint32_t n);
/* The running statement is about to act on the children of a foreign key. */
struct err *gw_audit_action(struct gw_session *s, const struct cl_catalog *c,
    const struct sql_foreign_action *action);
/* A routine is about to run, other than as a trigger. */
struct err *gw_audit_call(
    struct gw_session *s, struct arena *a, const struct cl_routine *r);
/* A replication command is about to run. */
struct err *gw_audit_replication(
    struct gw_session *s, struct arena *a, struct str text, bool streams);

/* Whether queries and calls may get lines, so that they must run only once. */
bool gw_audits_queries(const struct gw_session *s);
/* From now on the session also has the lines that a session of that database
 * would have. That includes the line of a command that is running. */
struct err *gw_audit_visit(
    struct gw_session *s, struct arena *a, uint32_t database);

#endif
