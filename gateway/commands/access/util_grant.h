/* GRANT and REVOKE on objects, and ALTER DEFAULT PRIVILEGES. */
#ifndef GATEWAY_COMMANDS_ACCESS_UTIL_GRANT_H
#define GATEWAY_COMMANDS_ACCESS_UTIL_GRANT_H

#include "gateway/session/session_int.h"

struct err *gw_util_grant(struct gw_session *s, struct gw_portal *p);

#endif
