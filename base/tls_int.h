/* What sockets need of TLS contexts. */
#ifndef BASE_TLS_INT_H
#define BASE_TLS_INT_H

#include <openssl/ssl.h>

#include "base/tls.h"

#define TLS_RELOAD_MAX 3

struct evbuffer;

/* A connection with the context's current files.  `host` is the name or IP
 * address that the peer's certificate must carry; NULL on the accepting
 * side. */
SSL *tls_ssl_new(struct tls_context *ctx, const char *host);
/* Offers this protocol by ALPN, or selects it. The name is not copied. */
void tls_use_protocol(SSL_CTX *c, const char *protocol);
/* Empties `received`, and lets the handshake read it before the socket. */
void tls_replay(SSL *ssl, struct evbuffer *received);
/* After the handshake. */
const struct tls_info *tls_describe(struct arena *a, SSL *ssl);
/* In one of the two forms of struct tls_info, with control characters
 * escaped. */
const char *tls_name_text(struct arena *a, const X509_NAME *name, bool rfc2253);
/* OpenSSL's error code in words; a static string. */
const char *tls_error_text(unsigned long code);
/* Reloads all of the n contexts, or none. */
struct err *tls_contexts_reload(
    struct arena *a, struct tls_context *const *v, int n);
/* From now on the certificate must be valid for `host`, which is not copied. */
struct err *tls_context_require_host(
    struct arena *a, struct tls_context *ctx, const char *host);
/* When the context's certificate expires, in seconds since 1970. */
int64_t tls_context_expiry(struct tls_context *ctx);
/* The same for the first of its authorities to expire; 0 without any. */
int64_t tls_context_ca_expiry(struct tls_context *ctx);
/* NULL, or why a peer with the same authorities would refuse the context's
 * own certificate, as a server's or as a client's. */
const char *tls_context_self_check(struct tls_context *ctx);

#endif
