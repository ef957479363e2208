/* Keeps a snapshot of the past from restoring access that a role has lost.
 *
 * A policy, a filtering view or a SECURITY DEFINER routine decides by stored
 * data which rows a role gets, and a snapshot shows it the old data. So the
 * read is allowed only if the data that decides is still the same. */
#ifndef GATEWAY_SESSION_TXN_PAST_ACCESS_H
#define GATEWAY_SESSION_TXN_PAST_ACCESS_H

#include "gateway/session/session_int.h"

/* Returns 42501 if that data differs between p->run->snapshot and the present.
 * It scans the deciding tables, once for each snapshot, and yields. */
struct err *gw_past_access_check(
    struct gw_portal *p, const struct sql_prepared *query);

#endif
