#include "base/cidr.h"

#include <arpa/inet.h>

#define V4_OFFSET 12u
#define V4_BITS   (8 * V4_OFFSET)

static const uint8_t v4_prefix[V4_OFFSET] = {[10] = 0xff, [11] = 0xff};

static bool
is_v4(const struct cidr *c)
{
	return c->bits >= V4_BITS && memcmp(c->addr, v4_prefix, V4_OFFSET) == 0;
}

static bool
parse_address(struct str text, struct cidr *out, bool *v4)
{
	char copy[INET6_ADDRSTRLEN];

	if (!text.len || text.len >= sizeof copy || memchr(text.p, 0, text.len))
		return false;
	memcpy(copy, text.p, text.len);
	copy[text.len] = '\0';
	out->bits = 128;
	memcpy(out->addr, v4_prefix, V4_OFFSET);
	*v4 = inet_pton(AF_INET, copy, out->addr + V4_OFFSET) == 1;
	return *v4 || inet_pton(AF_INET6, copy, out->addr) == 1;
}

bool
cidr_parse(struct str text, struct cidr *out)
{
	const char *slash = text.len ? memchr(text.p, '/', text.len) : NULL;
	size_t len = slash ? (size_t)(slash - text.p) : text.len;
	uint64_t bits;
	bool v4;

	if (!parse_address(str_of(text.p, len), out, &v4))
		return false;
	if (!slash)
		return true;
	if (!str_u64(str_skip(text, len + 1), &bits) ||
	    bits > (v4 ? 32u : 128u))
		return false;
	out->bits = (uint8_t)(v4 ? V4_BITS + bits : bits);
	return true;
}

bool
cidr_of_endpoint(const char *endpoint, struct cidr *out)
{
	const char *host = endpoint + (*endpoint == '[');
	bool v4;

	/* A link-local address ends with % and its interface. */
	return parse_address(
	    str_of(host, strcspn(host, host == endpoint ? ":" : "%]")), out,
	    &v4);
}

bool
cidr_contains(const struct cidr *network, const struct cidr *address)
{
	size_t whole = network->bits / 8;
	unsigned rest = network->bits % 8;

	if (is_v4(network) != is_v4(address) ||
	    memcmp(network->addr, address->addr, whole) != 0)
		return false;
	return !rest ||
	       (network->addr[whole] ^ address->addr[whole]) >> (8 - rest) == 0;
}

bool
cidr_is_loopback(const struct cidr *address)
{
	static const uint8_t v6_loopback[16] = {[15] = 1};

	if (is_v4(address))
		return address->addr[V4_OFFSET] == 127;
	return memcmp(address->addr, v6_loopback, sizeof v6_loopback) == 0;
}
