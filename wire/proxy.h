/* The header of the PROXY protocol, versions 1 and 2. A load balancer sends it
 * first on a connection, to pass on the addresses of its client. */
#ifndef WIRE_PROXY_H
#define WIRE_PROXY_H

#include "base/err.h"

/* The longest header accepted, with the extensions of version 2. */
#define WIRE_PROXY_MAX 4096u
/* Room for "[IPv6 address]:port". */
#define WIRE_PROXY_ENDPOINT 56

struct wire_proxy {
	bool complete;
	/* If complete, the length of the header. Otherwise the number of bytes
	 * to have before the next call; it never reaches past the header. */
	size_t len;
	/* As "host:port" or "[host]:port". Both are empty if the header names
	 * no TCP client, as in a health check. */
	char source[WIRE_PROXY_ENDPOINT];
	char destination[WIRE_PROXY_ENDPOINT];
};

/* Whether the first four bytes of a connection begin a header. */
bool wire_proxy_begins(struct str data);
/* Parses the first bytes of a connection. Errors are 08P01. */
struct err *wire_proxy_read(
    struct arena *a, struct str data, struct wire_proxy *out);

#endif
