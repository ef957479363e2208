/* The calls of libldap that block. They run by blocking_run (base/blocking.h),
 * and all that their arguments point to is in their own arena. */
#ifndef GATEWAY_AUTH_LDAP_REQUEST_H
#define GATEWAY_AUTH_LDAP_REQUEST_H

#include "base/arena.h"

enum gw_ldap_verdict {
	GW_LDAP_UNAVAILABLE, /* another server may be able to answer */
	GW_LDAP_REFUSED,
	GW_LDAP_ACCEPTED
};

struct gw_ldap_request {
	struct arena *arena;
	const char *address;
	bool ldaps, start_tls;
	/* Without `dn`, a search finds it. */
	const char *base_dn, *filter, *search_dn, *search_password;
	int scope;
	const char *dn, *password;

	enum gw_ldap_verdict verdict;
	const char *why; /* unless accepted; may hold any text of the server */
};

/* Checks the password of a struct gw_ldap_request at one server. */
void gw_ldap_ask(void *request);

struct gw_ldap_discovery {
	struct arena *arena;
	const char *base_dn;
	const char *servers; /* "host:port", separated by blanks; NULL: none */
};

/* Looks up the DNS SRV records for a struct gw_ldap_discovery. */
void gw_ldap_discover(void *discovery);

#endif
