/* The parser cuts identifiers to 63 bytes, as PostgreSQL does, but its library
 * drops the notice. */
#ifndef GATEWAY_SESSION_CUT_NAMES_H
#define GATEWAY_SESSION_CUT_NAMES_H

#include "base/err.h"

struct gw_session;

/* Sends a notice for each such identifier in a client's text, up to a limit.
 * May yield, and fails only after a cancel. */
struct err *gw_report_cut_names(struct gw_session *s, struct str text);

#endif
