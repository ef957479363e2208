/* Checks a password at the LDAP servers of a rule. */
#ifndef GATEWAY_AUTH_LDAP_LOGIN_H
#define GATEWAY_AUTH_LDAP_LOGIN_H

#include "gateway/auth/auth.h"

enum gw_ldap_client { GW_LDAP_SQL, GW_LDAP_ADMIN_API, GW_LDAP_MONITORING };

struct gw_ldap_login {
	const struct gw_ldap *options;
	enum gw_ldap_client client;
	struct str user, password; /* without zero bytes */
	uint64_t deadline_us;

	const char *identity; /* after success: the name of the bind */
	const char *reason; /* of a failure: for the log, not for the client */
};

/* Runs in a fiber, and waits until the deadline or a cancel at most. Fails with
 * 28P01 for an empty password, with 53300 if too many logins are waiting, and
 * otherwise with 28000. If no server answers, HTTP clients get 08001 instead,
 * so that they keep their password. */
struct err *gw_ldap_log_in(struct gw_auth *auth, struct world *w,
    struct arena *a, struct gw_ldap_login *l);

#endif
