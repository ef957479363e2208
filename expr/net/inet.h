/* inet and cidr: an IPv4 or IPv6 address with the length of its network prefix.
 * A cidr has no bits set after the prefix.
 *
 *   value, row  IP version (4 or 6), prefix length, address (4 or 16 bytes)
 *   key         bytes: version, network address, prefix length, address
 */
#ifndef EXPR_NET_INET_H
#define EXPR_NET_INET_H

#include "expr/type.h"

struct ex_inet {
	unsigned size; /* of the address: 4 or 16 bytes */
	unsigned bits; /* of the prefix */
	uint8_t addr[16];
};

extern const struct ex_type ex_type_def_inet, ex_type_def_cidr;

struct ex_inet ex_inet_of(struct val v);
struct str ex_inet_pack(struct arena *a, const struct ex_inet *x);
/* Byte i of the netmask of a prefix length. */
uint8_t ex_inet_mask(unsigned bits, unsigned i);
/* x with the bits after its prefix cleared. */
struct ex_inet ex_inet_network(struct ex_inet x);
/* Writes the address, and "/bits" if with_bits. */
void ex_inet_put(struct buf *b, const struct ex_inet *x, bool with_bits);

#endif
