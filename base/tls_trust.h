/* Which certificates a process and its open cluster connections rely on, so
 * that a reload also affects those connections (doc/internals/transport.md). */
#ifndef BASE_TLS_TRUST_H
#define BASE_TLS_TRUST_H

#include "base/arena.h"

struct ssl_st;
struct tls_context;

/* Grows whenever a reload changes the files of cluster connections. */
uint64_t tls_generation(void);
/* Call after each load of the cluster's context. `trusts_itself`: the process's
 * own certificate passes the check that its peers get. */
void tls_trust_loaded(struct tls_context *cluster, bool trusts_itself);

/* The other end of an established cluster connection. It lives in `a`, and
 * belongs to one thread. */
struct tls_peer;
struct tls_peer *tls_peer_new(struct arena *a, struct ssl_st *ssl);
/* NULL, or why the context's present files would refuse the peer. An expired
 * certificate is no reason, so that a reload cannot cause an outage. */
const char *tls_peer_check(const struct tls_peer *p, struct tls_context *ctx);

/* A certificate or revocation list of the process. */
struct tls_item {
	const char *kind;  /* "certificate", "authority", ... */
	const char *state; /* "current"; "removed" if only connections use it */
	const char *subject;  /* NULL if it was removed */
	uint64_t fingerprint; /* the first bytes of its SHA-256 hash */
	bool counted;         /* `connections` applies */
	/* Open cluster connections. A certificate has those that the process
	 * opened with it. A current authority has those that its holders
	 * opened, and a removed one all that still depend on it. */
	uint32_t connections;
};
struct tls_items {
	struct tls_item *v;
	uint32_t n, cap;
};
struct tls_items tls_process_items(struct arena *a);

#endif
