/* IP addresses and networks in one form: IPv4 is stored as IPv4-mapped IPv6. */
#ifndef BASE_CIDR_H
#define BASE_CIDR_H

#include "base/str.h"

struct cidr {
	uint8_t addr[16];
	uint8_t bits; /* of the prefix; 128 is a single address */
};

/* "10.0.0.1", "10.0.0.0/8", "::1" or "fd00::/8". */
bool cidr_parse(struct str text, struct cidr *out);
/* The address in "10.0.0.1:5" or "[::1]:5"; false for any other text. */
bool cidr_of_endpoint(const char *endpoint, struct cidr *out);
/* An IPv6 network never contains an IPv4 address, not even ::/0. */
bool cidr_contains(const struct cidr *network, const struct cidr *address);
bool cidr_is_loopback(const struct cidr *address);

#endif
