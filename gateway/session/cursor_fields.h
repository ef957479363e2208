/* Cursors whose session changes the fields of a composite type. Records list
 * their fields by position, so the query goes on with the fields of its plan.
 * A value is converted when it leaves the query, in a row or as an argument. */
#ifndef GATEWAY_SESSION_CURSOR_FIELDS_H
#define GATEWAY_SESSION_CURSOR_FIELDS_H

#include "gateway/session/portal.h"

/* Sets `follows_fields` of the open cursors, after such a change. */
void gw_cursors_follow_fields(struct gw_session *s);
/* sql_next for such a cursor. */
struct err *gw_fields_next(
    struct gw_portal *p, struct arena *row, struct val **vals);
/* Returns the cursor whose own query is running in that call, or NULL. */
const struct gw_portal *gw_fields_cursor(const struct gw_session *s);
/* Copies n values of the cursor's query, with the present fields. */
struct err *gw_fields_convert(const struct gw_portal *p, struct arena *a,
    const struct val *vals, uint32_t n, struct val **out);
/* Returns whether the type has lost a field that the cursor's plan knows. */
bool gw_fields_moved(const struct gw_portal *p, uint32_t type);
/* 0A000 if a routine's result has a value of such a type. */
struct err *gw_fields_check_result(
    const struct gw_portal *p, struct arena *a, struct val v);

#endif
