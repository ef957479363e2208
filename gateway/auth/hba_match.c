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

/* If the interfaces cannot be listed, only a rule that rejects matches. */
static bool
interface_matches(const struct gw_hba_rule *r, const struct cidr *address)
{
	struct ifaddrs *all;
	bool found = false;

	if (getifaddrs(&all) != 0)
		return r->method == GW_HBA_REJECT;
	for (const struct ifaddrs *i = all; i && !found; i = i->ifa_next) {
		struct cidr own;

		if (!address_of(i->ifa_addr, &own))
			continue;
		if (r->hosts == GW_HBA_SAMENET)
			own.bits = prefix_length(i->ifa_netmask);
		found = cidr_contains(&own, address);
	}
	freeifaddrs(all);
	return found;
}

static bool
in_network(const char *network, const struct cidr *address)
{
	struct cidr c;

	return cidr_parse(str_c(network), &c) && cidr_contains(&c, address);
}

static bool
address_matches(const struct gw_hba_rule *r, const struct cidr *address)
{
	switch (r->hosts) {
	case GW_HBA_ALL:
		return true;
	case GW_HBA_SAMEHOST:
	case GW_HBA_SAMENET:
		return interface_matches(r, address);
	case GW_HBA_LOCALHOST:
		return in_network("127.0.0.1", address) ||
		       in_network("::1", address);
	case GW_HBA_NETWORK:
		return cidr_contains(&r->network, address);
	}
	UNREACHABLE();
}

static bool
database_matches(const struct gw_token *t, const struct gw_hba_client *c)
{
	if (gw_token_is(t, "sameuser"))
		return str_eq(c->database, c->user);
	if (gw_token_is(t, "samerole") || gw_token_is(t, "samegroup"))
		return c->in_role(c->arg, c->database);
	/* There are no physical replication connections. */
	if (gw_token_is(t, "replication"))
		return false;
	return gw_token_is(t, "all") || str_eq(t->text, c->database);
}

static bool
user_matches(const struct gw_token *t, const struct gw_hba_client *c)
{
	if (!t->quoted && str_has_prefix(t->text, STR("+")))
		return c->in_role(c->arg, str_skip(t->text, 1));
	return gw_token_is(t, "all") || str_eq(t->text, c->user);
}

static bool
any(const struct gw_field *f, const struct gw_hba_client *c,
    bool (*matches)(const struct gw_token *t, const struct gw_hba_client *c))
{
	for (uint32_t i = 0; i < f->n; i++)
		if (matches(&f->tokens[i], c))
			return true;
	return false;
}

const struct gw_hba_rule *
gw_hba_match(const struct gw_hba *hba, const struct gw_hba_client *c)
{
	for (uint32_t i = 0; i < hba->n; i++) {
		const struct gw_hba_rule *r = &hba->rules[i];

		ASSERT(!r->error);
		if (type_matches(r->type, c) &&
		    any(&r->databases, c, database_matches) &&
		    any(&r->users, c, user_matches) &&
		    (c->unix_socket || address_matches(r, &c->address)))
			return r;
	}
	return NULL;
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
