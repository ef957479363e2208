#include <ifaddrs.h>
#include <netinet/in.h>

#include "gateway/auth/hba.h"

#define V4_BYTES 12u /* of the prefix that maps IPv4 into IPv6 */

static bool
type_matches(enum gw_hba_type type, const struct gw_hba_client *c)
{
	switch (type) {
	case GW_HBA_LOCAL:
		return c->unix_socket;
	case GW_HBA_HOST:
	case GW_HBA_HOSTNOGSSENC:
		return !c->unix_socket;
	case GW_HBA_HOSTSSL:
		return !c->unix_socket && c->encrypted;
	case GW_HBA_HOSTNOSSL:
		return !c->unix_socket && !c->encrypted;
	case GW_HBA_HOSTGSSENC:
		return false;
	}
	UNREACHABLE();
}

static bool
address_of(const struct sockaddr *sa, struct cidr *out)
{
	const struct sockaddr_in *v4 = (const void *)sa;
	const struct sockaddr_in6 *v6 = (const void *)sa;

	*out = (struct cidr){.addr = {[10] = 0xff, [11] = 0xff}, .bits = 128};
	if (sa && sa->sa_family == AF_INET)
		memcpy(
		    out->addr + V4_BYTES, &v4->sin_addr, sizeof v4->sin_addr);
	else if (sa && sa->sa_family == AF_INET6)
		memcpy(out->addr, &v6->sin6_addr, sizeof out->addr);
	else
		return false;
	return true;
}

static uint8_t
prefix_length(const struct sockaddr *netmask)
{
	struct cidr mask;
	size_t first;
	int bits;

	if (!address_of(netmask, &mask))
		return 128;
	first = netmask->sa_family == AF_INET ? V4_BYTES : 0;
	bits = (int)first * 8;
	for (size_t i = first; i < sizeof mask.addr; i++)
		bits += __builtin_popcount(mask.addr[i]);
	return (uint8_t)bits;
}

static enum gw_match
decided(bool matches)
{
	return matches ? GW_MATCHES : GW_DIFFERS;
}

static enum gw_match
interface_matches(const struct gw_hba_rule *r, const struct cidr *address)
{
	struct ifaddrs *all;
	bool found = false;

	if (getifaddrs(&all) != 0)
		return GW_UNDECIDED;
	for (const struct ifaddrs *i = all; i && !found; i = i->ifa_next) {
		struct cidr own;

		if (!address_of(i->ifa_addr, &own))
			continue;
		if (r->hosts == GW_HBA_SAMENET)
			own.bits = prefix_length(i->ifa_netmask);
		found = cidr_contains(&own, address);
	}
	freeifaddrs(all);
	return decided(found);
}

static bool
in_network(const char *network, const struct cidr *address)
{
	struct cidr c;

	return cidr_parse(str_c(network), &c) && cidr_contains(&c, address);
}

static enum gw_match
address_matches(const struct gw_hba_rule *r, const struct cidr *address)
{
	switch (r->hosts) {
	case GW_HBA_ALL:
		return GW_MATCHES;
	case GW_HBA_SAMEHOST:
	case GW_HBA_SAMENET:
		return interface_matches(r, address);
	case GW_HBA_LOCALHOST:
		return decided(in_network("127.0.0.1", address) ||
			       in_network("::1", address));
	case GW_HBA_NETWORK:
		return decided(cidr_contains(&r->network, address));
	}
	UNREACHABLE();
}

static enum gw_match
database_matches(
    struct arena *a, const struct gw_token *t, const struct gw_hba_client *c)
{
	if (gw_token_is(t, "sameuser"))
		return decided(str_eq(c->database, c->user.name));
	if (gw_token_is(t, "samerole") || gw_token_is(t, "samegroup"))
		return decided(c->user.in_role(c->user.arg, c->database));
	/* There are no physical replication connections. */
	if (gw_token_is(t, "replication"))
		return GW_DIFFERS;
	return gw_name_match(a, t, c->database);
}

static enum gw_match
rule_matches(
    struct arena *a, const struct gw_hba_rule *r, const struct gw_hba_client *c)
{
	enum gw_match m = GW_DIFFERS;

	if (!type_matches(r->type, c))
		return GW_DIFFERS;
	for (uint32_t i = 0; i < r->databases.n && m == GW_DIFFERS; i++)
		m = database_matches(a, &r->databases.tokens[i], c);
	if (m != GW_MATCHES)
		return m;
	m = GW_DIFFERS;
	for (uint32_t i = 0; i < r->users.n && m == GW_DIFFERS; i++)
		m = gw_user_match(a, &r->users.tokens[i], &c->user);
	return m != GW_MATCHES || c->unix_socket
		   ? m
		   : address_matches(r, &c->address);
}

const struct gw_hba_rule *
gw_hba_match(
    struct arena *a, const struct gw_hba *hba, const struct gw_hba_client *c)
{
	for (uint32_t i = 0; i < hba->n; i++) {
		const struct gw_hba_rule *r = &hba->rules[i];
		enum gw_match m;

		ASSERT(!r->error);
		m = rule_matches(a, r, c);
		if (m != GW_DIFFERS)
			return m == GW_MATCHES ? r : NULL;
	}
	return NULL;
}

bool
gw_hba_catches_all(const struct gw_hba_rule *r)
{
	return (r->type == GW_HBA_LOCAL ||
		   (r->type == GW_HBA_HOST && r->hosts == GW_HBA_ALL)) &&
	       gw_token_is(r->databases.tokens, "all") &&
	       gw_token_is(r->users.tokens, "all");
}

bool
gw_hba_trusts_loopback(const struct gw_hba_rule *r)
{
	struct cidr v4, v6;

	if (r->method != GW_HBA_TRUST || r->clientcert != GW_HBA_NO_CERT ||
	    r->type == GW_HBA_LOCAL || r->type == GW_HBA_HOSTGSSENC)
		return false;
	if (r->hosts != GW_HBA_NETWORK || cidr_is_loopback(&r->network))
		return true;
	return cidr_parse(STR("127.0.0.1"), &v4) &&
	       cidr_parse(STR("::1"), &v6) &&
	       (cidr_contains(&r->network, &v4) ||
		   cidr_contains(&r->network, &v6));
}
