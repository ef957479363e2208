#include "wire/proxy.h"

#include <arpa/inet.h>
#include <stdio.h>

#include "base/buf.h"

#define V1_SIGNATURE STR("PROXY ")
#define V1_MAX       107u
#define V2_SIGNATURE STR("\r\n\r\n\0\r\nQUIT\n")
#define V2_FIXED     16u

/* Version 2: the version and command byte, and the family and protocol byte. */
enum { V2_LOCAL = 0x20, V2_PROXY = 0x21 };
enum { V2_UNSPEC = 0x00, V2_TCP4 = 0x11, V2_TCP6 = 0x21, V2_UNIX = 0x31 };

static struct err *
invalid(struct arena *a, const char *reason)
{
	return ERR(a, ERRCODE_PROTOCOL_VIOLATION,
	    "invalid PROXY protocol header: %s", reason);
}

/* Whether `data` agrees with the signature as far as both go. */
static bool
may_be(struct str data, struct str signature)
{
	return str_has_prefix(data, signature) ||
	       str_has_prefix(signature, data);
}

static void
print_endpoint(char *out, int family, const void *address, unsigned port)
{
	char host[INET6_ADDRSTRLEN];

	ASSERT(inet_ntop(family, address, host, sizeof host));
	(void)snprintf(out, WIRE_PROXY_ENDPOINT,
	    family == AF_INET ? "%s:%u" : "[%s]:%u", host, port);
}

/* ---- version 1: a line of text ---- */

static struct str
next_field(struct str *line)
{
	size_t n = 0;
	struct str field;

	while (n < line->len && line->p[n] != ' ')
		n++;
	field = str_of(line->p, n);
	*line = str_skip(*line, n + 1);
	return field;
}

static bool
v1_endpoint(char *out, int family, struct str host, struct str port)
{
	char text[INET6_ADDRSTRLEN];
	uint8_t address[16];
	uint64_t number;

	if (host.len >= sizeof text || memchr(host.p, 0, host.len) ||
	    !str_u64(port, &number) || number > UINT16_MAX)
		return false;
	memcpy(text, host.p, host.len);
	text[host.len] = '\0';
	if (inet_pton(family, text, address) != 1)
		return false;
	print_endpoint(out, family, address, (unsigned)number);
	return true;
}

static struct err *
v1_fields(struct arena *a, struct str line, struct wire_proxy *out)
{
	struct str protocol = next_field(&line);
	struct str source = next_field(&line), destination = next_field(&line);
	struct str source_port = next_field(&line);
	int family = str_eq(protocol, STR("TCP4")) ? AF_INET : AF_INET6;

	if (str_eq(protocol, STR("UNKNOWN")))
		return NULL;
	if (family == AF_INET6 && !str_eq(protocol, STR("TCP6")))
		return invalid(a, "the protocol is not TCP4, TCP6 or UNKNOWN");
	if (!v1_endpoint(out->source, family, source, source_port) ||
	    !v1_endpoint(out->destination, family, destination, line))
		return invalid(a, "an address or port is malformed");
	return NULL;
}

static struct err *
v1_read(struct arena *a, struct str data, struct wire_proxy *out)
{
	size_t n = data.len < V1_MAX ? data.len : V1_MAX;
	const char *end = memchr(data.p, '\n', n);

	if (!end) {
		out->len = n + 1;
		return n < V1_MAX ? NULL : invalid(a, "the line is too long");
	}
	n = (size_t)(end - data.p);
	if (n <= V1_SIGNATURE.len || data.p[n - 1] != '\r')
		return invalid(a, "the line does not end with CR LF");
	out->len = n + 1;
	out->complete = true;
	return v1_fields(
	    a, str_skip(str_of(data.p, n - 1), V1_SIGNATURE.len), out);
}

/* ---- version 2: binary ---- */

/* Extensions may follow the addresses; they are skipped. */
static struct err *
v2_addresses(
    struct arena *a, struct str body, int family, struct wire_proxy *out)
{
	size_t size = family == AF_INET ? 4 : 16;
	struct cur ports = cur_of(str_skip(body, 2 * size));

	if (body.len < 2 * size + 4)
		return invalid(a, "the addresses are truncated");
	print_endpoint(out->source, family, body.p, cur_be16(&ports));
	print_endpoint(
	    out->destination, family, body.p + size, cur_be16(&ports));
	return NULL;
}

static struct err *
v2_read(struct arena *a, struct str data, struct wire_proxy *out)
{
	struct cur c = cur_of(str_skip(data, V2_SIGNATURE.len));
	uint8_t command = cur_u8(&c), protocol = cur_u8(&c);
	size_t body = cur_be16(&c);

	out->len = V2_FIXED;
	if (data.len < V2_FIXED)
		return NULL;
	if (command != V2_LOCAL && command != V2_PROXY)
		return invalid(a, "unknown version or command");
	out->len += body;
	if (out->len > WIRE_PROXY_MAX)
		return invalid(a, "the header is too long");
	out->complete = data.len >= out->len;
	if (!out->complete || command == V2_LOCAL || protocol == V2_UNSPEC ||
	    protocol == V2_UNIX)
		return NULL;
	if (protocol != V2_TCP4 && protocol != V2_TCP6)
		return invalid(a, "the protocol is not TCP");
	return v2_addresses(a, str_of(data.p + V2_FIXED, body),
	    protocol == V2_TCP4 ? AF_INET : AF_INET6, out);
}

bool
wire_proxy_begins(struct str data)
{
	struct str first = str_of(data.p, 4);

	return data.len >= 4 &&
	       (may_be(first, V1_SIGNATURE) || may_be(first, V2_SIGNATURE));
}

struct err *
wire_proxy_read(struct arena *a, struct str data, struct wire_proxy *out)
{
	*out = (struct wire_proxy){.len = 1};
	if (!data.len)
		return NULL;
	if (may_be(data, V1_SIGNATURE))
		return v1_read(a, data, out);
	if (may_be(data, V2_SIGNATURE))
		return v2_read(a, data, out);
	return err_hint(ERR(a, ERRCODE_PROTOCOL_VIOLATION,
			    "the connection did not begin with a PROXY "
			    "protocol header"),
	    "This client's address is listed in the gateway's setting "
	    "proxy_from. Connect through the load balancer, and configure it "
	    "to "
	    "send the header.");
}
