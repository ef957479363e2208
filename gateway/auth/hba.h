/* The rule file, in the format of PostgreSQL's pg_hba.conf. The first rule that
 * matches a client decides how the client authenticates. */
#ifndef GATEWAY_AUTH_HBA_H
#define GATEWAY_AUTH_HBA_H

#include "base/cidr.h"
#include "gateway/auth/ldap_options.h"
#include "gateway/auth/names.h"
#include "gateway/auth/oauth_options.h"

enum gw_hba_type {
	GW_HBA_LOCAL,
	GW_HBA_HOST,
	GW_HBA_HOSTSSL,
	GW_HBA_HOSTNOSSL,
	GW_HBA_HOSTGSSENC,
	GW_HBA_HOSTNOGSSENC
};

enum gw_hba_hosts {
	GW_HBA_ALL,
	GW_HBA_SAMEHOST,
	GW_HBA_SAMENET,
	GW_HBA_LOCALHOST,
	GW_HBA_NETWORK
};

enum gw_hba_method {
	GW_HBA_REJECT,
	GW_HBA_TRUST,
	GW_HBA_SCRAM,
	GW_HBA_MD5, /* runs SCRAM */
	GW_HBA_PASSWORD,
	GW_HBA_CERT,
	GW_HBA_PEER,
	GW_HBA_LDAP,
	GW_HBA_OAUTH,
	GW_HBA_JWT /* takes the token as a password */
};

enum gw_hba_clientcert {
	GW_HBA_NO_CERT,
	GW_HBA_VERIFY_CA,
	GW_HBA_VERIFY_FULL /* the certificate must name the role */
};

struct gw_hba_rule {
	uint32_t line;
	const char *error; /* if set, the fields below mean nothing */
	enum gw_hba_type type;
	struct gw_field databases, users;
	enum gw_hba_hosts hosts;
	struct cidr network;
	bool ipv4; /* the network is written in IPv4 notation */
	enum gw_hba_method method;
	enum gw_hba_clientcert clientcert;
	bool by_dn;             /* clientname=DN */
	struct str map;         /* empty: names must be equal */
	struct gw_ldap *ldap;   /* only with GW_HBA_LDAP */
	struct gw_oauth *oauth; /* only with GW_HBA_OAUTH and GW_HBA_JWT */
};

struct gw_hba {
	struct gw_hba_rule *rules;
	uint32_t n;
};

/* Makes one rule of each line, also of a line with an error. */
void gw_hba_parse(
    struct arena *a, const struct gw_lines *lines, struct gw_hba *out);

/* The words of the file. */
const char *gw_hba_type_name(enum gw_hba_type type);
const char *gw_hba_hosts_name(enum gw_hba_hosts hosts);
const char *gw_hba_method_name(enum gw_hba_method method);

struct gw_hba_client {
	bool unix_socket, encrypted;
	struct cidr address; /* unless unix_socket */
	struct str database;
	struct gw_auth_user user;
};

/* Returns the first matching rule. Returns NULL if there is none, or if an
 * earlier one cannot be evaluated. No rule may have an error. */
const struct gw_hba_rule *gw_hba_match(struct arena *a,
    const struct gw_hba *hba, const struct gw_hba_client *client);
/* Whether the rule matches all clients on Unix sockets, or all on TCP. */
bool gw_hba_catches_all(const struct gw_hba_rule *r);
/* Whether the rule trusts some clients on a loopback address. */
bool gw_hba_trusts_loopback(const struct gw_hba_rule *r);

#endif
