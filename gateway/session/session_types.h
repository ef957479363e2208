/* A session's view of user-defined types (expr/user_type.h). */
#ifndef GATEWAY_SESSION_SESSION_TYPES_H
#define GATEWAY_SESSION_SESSION_TYPES_H

#include "base/err.h"

struct gw_session;
struct gw_types;

/* Installs the hook for the calling fiber; lives as long as the session. */
struct gw_types *gw_types_new(struct gw_session *s);
/* Output functions cannot fail.  This returns the error of one that found no
 * label for an enum value since the last call. */
struct err *gw_types_check(struct gw_types *t, struct arena *a);

#endif
