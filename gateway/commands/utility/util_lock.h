/* LOCK TABLE. */
#ifndef GATEWAY_COMMANDS_UTILITY_UTIL_LOCK_H
#define GATEWAY_COMMANDS_UTILITY_UTIL_LOCK_H

#include "gateway/session/session_int.h"

struct err *gw_util_lock(struct gw_session *s, struct gw_portal *p);

#endif
