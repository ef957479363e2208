/* The two routes by which the web UI gets a token from an identity provider.
 * They need no login, and keep no state. */
#ifndef GATEWAY_ADMIN_SIGN_IN_H
#define GATEWAY_ADMIN_SIGN_IN_H

#include "gateway/admin/call.h"

/* Returns the provider's URL, to which the browser adds its own parameters. */
struct err *gw_admin_sign_in_start(struct gw_admin_call *c);
/* Exchanges the code, because the UI's pages may not call another origin. */
struct err *gw_admin_sign_in_finish(struct gw_admin_call *c);

#endif
