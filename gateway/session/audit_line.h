/* Numbers, formats and writes the lines of the audit log.
 *
 * A line is written before its statement runs. A restart would repeat it, so
 * each line of an undone attempt stands in for one equal line of the next. */
#ifndef GATEWAY_SESSION_AUDIT_LINE_H
#define GATEWAY_SESSION_AUDIT_LINE_H

#include "gateway/session/portal.h"
#include "gateway/settings/audit_settings.h"

/* One execution of a statement, which may give several lines. */
struct gw_audited {
	struct gw_session *session;
	struct arena *arena; /* of errors, and of the texts below */
	/* The portal whose substatement number and text the lines have; NULL
	 * for a replication command or a foreign key's action. */
	const struct gw_portal *portal;
	struct str text;
	const struct gw_portal *bound; /* has the parameters; may be NULL */
	bool counts_rows;              /* pgaudit.log_rows applies */

	/* Set by the first line. */
	uint64_t number;
	struct str shown; /* the fields of the text and the parameters */
};

struct gw_audit_line {
	bool of_object; /* its type is OBJECT, and not SESSION */
	enum gw_audit_class class;
	const char *command;
	const char *type, *name; /* of the object; each may be NULL */
};

struct err *gw_audit_write(struct gw_audited *x, struct gw_audit_line line);
/* Returns true once for each routine that the portal calls, and for each action
 * of a foreign key that it takes. `id` is that of the routine or key. */
bool gw_audit_first_use(const struct gw_portal *p, uint32_t id, bool on_update);

/* The session's lines so far. */
struct gw_audit_mark {
	uint32_t written, delayed;
};
struct gw_audit_mark gw_audit_mark(const struct gw_session *s);
/* What has run since the mark is undone, and will run again. */
void gw_audit_rewind(struct gw_session *s, struct gw_audit_mark m);
/* Writes the lines since the mark that have waited for the portal's row count.
 * If it has `failed`, a cancel does not end the wait. */
struct err *gw_audit_flush(
    struct gw_portal *p, struct gw_audit_mark m, bool failed);
/* Sends the notices of pgaudit.log_client, once no restart can take them back.
 */
void gw_audit_send_notices(struct gw_session *s);
/* The client's statement has ended. */
void gw_audit_end(struct gw_session *s);

#endif
