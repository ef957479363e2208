/* Cursors: the named portals of a session, as routines use them. */
#ifndef GATEWAY_SESSION_CURSOR_H
#define GATEWAY_SESSION_CURSOR_H

#include "gateway/session/portal.h"

/* Whether a cursor can move backward. */
enum gw_scroll {
	GW_SCROLL_NEVER,
	GW_SCROLL_IF_SMALL, /* declared with neither SCROLL nor NO SCROLL */
	GW_SCROLL_ALWAYS
};

/* Returns NULL if no cursor has that name. */
struct gw_portal *gw_cursor_find(const struct gw_session *s, struct str name);
/* Fails with 42P03 if the name is taken, or 53200 if there are too many. */
struct err *gw_cursor_may_add(
    const struct gw_session *s, struct arena *a, struct str name);
/* A cursor for a planned query. It has no name yet and is not open. */
struct gw_portal *gw_cursor_new(
    struct gw_session *s, struct gw_statement *st, enum gw_scroll scroll);
/* Opens c inside the running statement. With `keep`, reads all rows now. */
struct err *gw_cursor_open(struct gw_portal *c, struct arena *a, bool keep);
/* Names c, which adds a reference. A FOR loop gets a second one, and its cursor
 * keeps its rows over COMMIT. */
void gw_cursor_add(struct gw_portal *c, struct str name, bool for_loop);
/* Drops the name and its reference, if c still has that name. */
void gw_cursor_remove(struct gw_portal *c, struct str name);
/* Computes one row and no more; *vals is NULL at the end. */
struct err *gw_cursor_next(
    struct gw_portal *c, struct arena *a, struct val **vals);

/* The text that pg_cursors and pg_prepared_statements show. */
static inline struct str
gw_statement_source(const struct gw_statement *st)
{
	return st->source.len ? st->source
	       : st->stmt     ? st->stmt->text
			      : STR("");
}

#endif
