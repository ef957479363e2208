/* Utilities that concern sessions: notifications and stored settings. */
#ifndef GATEWAY_COMMANDS_UTIL_SESSION_H
#define GATEWAY_COMMANDS_UTIL_SESSION_H

#include "gateway/session/session_int.h"

struct err *gw_util_notify(struct gw_session *s, struct gw_portal *p);

#endif
