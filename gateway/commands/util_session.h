/* Utilities that concern sessions: notifications and stored settings. */
#ifndef GATEWAY_COMMANDS_UTIL_SESSION_H
#define GATEWAY_COMMANDS_UTIL_SESSION_H

#include "gateway/session/session_int.h"

struct err *gw_util_notify(struct gw_session *s, struct gw_portal *p);
struct err *gw_util_set_default(struct gw_session *s, struct gw_portal *p);
/* For SET ... FROM CURRENT: a copy of the parameter's value, or 42704. */
struct err *gw_util_current_value(struct gw_session *s, struct arena *a,
    const char *name, const char **value);

#endif
