/* The statements about roles. gw_util_role runs CREATE ROLE and ALTER ROLE. */
#ifndef GATEWAY_COMMANDS_ACCESS_ROLE_COMMANDS_H
#define GATEWAY_COMMANDS_ACCESS_ROLE_COMMANDS_H

#include "gateway/session/session_int.h"

struct err *gw_util_rename_role(struct gw_portal *p);
struct err *gw_util_drop_role(struct gw_portal *p);
/* GRANT role TO role, and REVOKE role FROM role. */
struct err *gw_util_grant_role(struct gw_session *s, struct gw_portal *p);
/* REASSIGN OWNED and DROP OWNED. */
struct err *gw_util_owned(struct gw_session *s, struct gw_portal *p);

#endif
