#include "gateway/session/session_proxy.h"

#include "base/cidr.h"
#include "wire/proxy.h"

#define NETWORKS_MAX 64

struct gw_proxies {
	struct cidr networks[NETWORKS_MAX];
	size_t n;
	bool unix_sockets;
};

struct err *
gw_proxies_parse(
    struct arena *a, const char *list, const struct gw_proxies **out)
{
	struct gw_proxies *p = NEW(a, struct gw_proxies);
	struct str rest = str_c(list), item;

	*out = NULL;
	while ((item = str_next_item(&rest)).len) {
		if (p->n == NETWORKS_MAX)
			return ERR(a, ERRCODE_CONFIG_FILE_ERROR,
			    "proxy_from lists more than %d addresses",
			    NETWORKS_MAX);
		if (str_eq(item, STR("unix")))
			p->unix_sockets = true;
		else if (!cidr_parse(item, &p->networks[p->n++]))
			return err_hint(ERR(a, ERRCODE_CONFIG_FILE_ERROR,
					    "invalid address \"%.*s\" in "
					    "proxy_from",
					    STR_FMT(item)),
			    "List IP addresses, networks such as 10.0.0.0/24, "
			    "or the word unix, separated by commas.");
		*out = p;
	}
	return NULL;
}

static bool
is_listed(const struct gw_proxies *p, const char *peer)
{
	struct cidr address;

	if (!p)
		return false;
	if (!cidr_of_endpoint(peer, &address))
		return p->unix_sockets &&
		       str_has_prefix(str_c(peer), STR("unix"));
	for (size_t i = 0; i < p->n; i++) {
		if (cidr_contains(&p->networks[i], &address))
			return true;
	}
	return false;
}

static void
take_addresses(struct stream *s, const struct wire_proxy *header)
{
	struct cidr client;

	if (!cidr_of_endpoint(header->source, &client))
		return;
	/* The loopback of another machine is not ours, and must not gain our
	 * trust. Such a client keeps the address of the load balancer. */
	if (!cidr_is_loopback(&client) || stream_peer_is_local(s))
		stream_set_peer(s, header->source, header->destination);
}

static bool
read_header(
    struct stream *s, struct arena *a, uint64_t deadline_us, struct err **e)
{
	struct wire_proxy header = {.len = 1};

	while (!header.complete) {
		struct str data;

		if (stream_peek(s, header.len, deadline_us, &data) != STREAM_OK)
			return false;
		*e = wire_proxy_read(a, data, &header);
		if (*e)
			return false;
	}
	stream_consume(s, header.len);
	take_addresses(s, &header);
	return true;
}

bool
gw_proxy_accept(const struct gw_proxies *proxies, struct stream *s,
    struct arena *a, uint64_t deadline_us, struct err **e)
{
	struct str data;

	*e = NULL;
	if (is_listed(proxies, stream_peer(s)))
		return read_header(s, a, deadline_us, e);
	if (stream_peek(s, 4, deadline_us, &data) != STREAM_OK)
		return false;
	if (wire_proxy_begins(data))
		*e = err_hint(
		    ERR(a, ERRCODE_PROTOCOL_VIOLATION,
			"PROXY protocol header from %s, which is not a "
			"configured load balancer",
			stream_peer(s)),
		    "Add the load balancer's address to the gateway's setting "
		    "proxy_from.");
	return !*e;
}
