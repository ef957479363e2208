/* The options of a rule with the method ldap, as in PostgreSQL 17. */
#ifndef GATEWAY_AUTH_LDAP_OPTIONS_H
#define GATEWAY_AUTH_LDAP_OPTIONS_H

#include "base/err.h"

#define GW_LDAP_SERVERS_MAX 16u

/* In the order of pg_hba_file_rules. ldapurl sets several of them. */
enum gw_ldap_option {
	GW_LDAP_SERVER,
	GW_LDAP_PORT,
	GW_LDAP_SCHEME,
	GW_LDAP_TLS,
	GW_LDAP_PREFIX,
	GW_LDAP_SUFFIX,
	GW_LDAP_BASE_DN,
	GW_LDAP_BIND_DN,
	GW_LDAP_BIND_PASSWORD,
	GW_LDAP_ATTRIBUTE,
	GW_LDAP_FILTER,
	GW_LDAP_OPTIONS
};

struct gw_ldap_servers {
	const char *addresses[GW_LDAP_SERVERS_MAX]; /* "host:port" */
	uint32_t n;
};

struct gw_ldap {
	const char *values[GW_LDAP_OPTIONS]; /* NULL: not given */
	int scope;                           /* libldap's LDAP_SCOPE_* */
	bool scope_given;
	/* Set by gw_ldap_complete. Without servers, DNS names them. */
	struct gw_ldap_servers servers;
	bool ldaps;
};

/* No error of these functions quotes a value. */
struct gw_ldap *gw_ldap_new(struct arena *a);
bool gw_ldap_is_option(struct str name);
struct err *gw_ldap_set(
    struct arena *a, struct gw_ldap *l, struct str name, struct str value);
/* After the last option: checks that they fit together. */
struct err *gw_ldap_complete(struct arena *a, struct gw_ldap *l);
/* Reads "host" or "host:port", separated by blanks. */
struct err *gw_ldap_read_servers(struct arena *a, const char *list,
    const char *default_port, struct gw_ldap_servers *out);

/* Writes "name=value" for each option, with the password masked, and returns
 * their number. */
#define GW_LDAP_SHOWN_MAX (GW_LDAP_OPTIONS + 1)
uint32_t gw_ldap_show(
    struct arena *a, const struct gw_ldap *l, struct str *out);

/* The name for a simple bind, and the filter for a search. No character of
 * `user` has a meaning in their syntax. */
const char *gw_ldap_bind_name(
    struct arena *a, const struct gw_ldap *l, struct str user);
const char *gw_ldap_filter(
    struct arena *a, const struct gw_ldap *l, struct str user);

#endif
