/* TLS contexts: loading and checking the files, and replacing them. */
#include "base/tls_int.h"

#include <errno.h>
#include <event2/bufferevent.h>
#include <event2/bufferevent_ssl.h>
#include <openssl/err.h>
#include <openssl/x509v3.h>
#include <pthread.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "base/metrics.h"
#include "base/text_file.h"

#define TLS_MAGIC 0x544c5343u
/* For TLS 1.2: forward secrecy and authenticated encryption, which all
 * ciphers of TLS 1.3 have. */
#define CIPHERS "ECDHE+AESGCM:ECDHE+CHACHA20"

#define HOST_FLAGS X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS

#define BAD_FILE(a, ...) ERR((a), ERRCODE_CONFIG_FILE_ERROR, __VA_ARGS__)

struct tls_context {
	uint32_t magic;
	struct tls_files files;
	const char *host;     /* that the certificate must name, or NULL */
	bool any_host;        /* a server may have any name */
	pthread_mutex_t lock; /* of `current` */
	SSL_CTX *current;     /* each connection holds a reference of its own */
};

const char *
tls_error_text(unsigned long code)
{
	const char *text;

	if (ERR_SYSTEM_ERROR(code))
		return strerror(ERR_GET_REASON(code));
	text = ERR_reason_error_string(code);
	return text ? text : "unknown TLS error";
}

/* The first error is the cause; later ones only name the callers. */
static const char *
file_error(const char *path)
{
	unsigned long code = ERR_get_error();
	const char *problem = text_pem_problem(path);

	ERR_clear_error();
	if (problem)
		return problem;
	if (!ERR_SYSTEM_ERROR(code) && ERR_GET_LIB(code) == ERR_LIB_PEM &&
	    ERR_GET_REASON(code) == PEM_R_NO_START_LINE)
		return "the file is not in PEM format";
	return tls_error_text(code);
}

static bool
given(const char *path)
{
	return path && *path;
}

/* ---- the certificate and its key ---- */

static const char *
time_text(struct arena *a, const ASN1_TIME *t)
{
	char text[32];
	struct tm tm;

	if (!ASN1_TIME_to_tm(t, &tm) ||
	    !strftime(text, sizeof text, "%Y-%m-%d %H:%M:%S UTC", &tm))
		return "an invalid date";
	return arena_strdup(a, text);
}

static struct err *
load_certificate(struct arena *a, SSL_CTX *c, const char *path)
{
	const ASN1_TIME *from, *until;

	if (SSL_CTX_use_certificate_chain_file(c, path) != 1)
		return BAD_FILE(a,
		    "could not load server certificate file \"%s\": %s", path,
		    file_error(path));
	from = X509_get0_notBefore(SSL_CTX_get0_certificate(c));
	until = X509_get0_notAfter(SSL_CTX_get0_certificate(c));
	if (X509_cmp_current_time(until) <= 0)
		return err_hint(
		    BAD_FILE(a, "server certificate \"%s\" expired on %s", path,
			time_text(a, until)),
		    "Replace the file that tls.cert_file names.");
	if (X509_cmp_current_time(from) >= 0)
		return err_hint(
		    BAD_FILE(a,
			"server certificate \"%s\" is not valid before %s",
			path, time_text(a, from)),
		    "Check the clock of this machine.");
	return NULL;
}

static struct err *
check_host(struct arena *a, SSL_CTX *c, const char *path, const char *host)
{
	X509 *cert = SSL_CTX_get0_certificate(c);
	int fits = X509_check_ip_asc(cert, host, 0);

	/* -2: it is not an IP address. */
	if (fits == -2)
		fits = X509_check_host(cert, host, 0, HOST_FLAGS, NULL);
	if (fits == 1)
		return NULL;
	return err_hint(
	    BAD_FILE(a,
		"server certificate \"%s\" is not valid for \"%s\", the "
		"address that this node advertises",
		path, host),
	    "Add the address to the certificate's subject alternative names, "
	    "or advertise an address that they list.");
}

static struct err *
check_key_file(struct arena *a, const char *path)
{
	struct stat st;

	if (stat(path, &st) != 0)
		return BAD_FILE(a,
		    "could not access private key file \"%s\": %s", path,
		    strerror(errno));
	if (!S_ISREG(st.st_mode))
		return BAD_FILE(
		    a, "private key file \"%s\" is not a regular file", path);
	if (st.st_uid != geteuid() && st.st_uid != 0)
		return BAD_FILE(a,
		    "private key file \"%s\" must be owned by root or by "
		    "the user that runs the program",
		    path);
	if (st.st_mode & (st.st_uid == 0 ? 0037 : 0077))
		return err_hint(
		    BAD_FILE(a,
			"private key file \"%s\" has group or world access",
			path),
		    "Set its mode to 0600, or to 0640 if root owns it.");
	return NULL;
}

/* Without this OpenSSL would prompt on the terminal. */
static int
no_passphrase(char *buf, int size, int writing, void *asked)
{
	(void)writing;
	if (size > 0)
		buf[0] = '\0';
	*(bool *)asked = true;
	return -1;
}

static const char *
why_no_key(const char *path, bool needs_passphrase)
{
	const char *problem = text_pem_problem(path);

	if (needs_passphrase)
		return "keys with a passphrase are not supported";
	return problem ? problem
		       : "the file holds no private key in PEM format";
}

static struct err *
load_key(struct arena *a, SSL_CTX *c, const struct tls_files *f)
{
	bool asked = false, fits;
	EVP_PKEY *key;
	BIO *in;

	TRY(check_key_file(a, f->key));
	in = BIO_new_file(f->key, "re");
	if (!in)
		return BAD_FILE(a, "could not load private key file \"%s\": %s",
		    f->key, file_error(f->key));
	key = PEM_read_bio_PrivateKey(in, NULL, no_passphrase, &asked);
	BIO_free(in);
	if (!key)
		return BAD_FILE(a, "could not load private key file \"%s\": %s",
		    f->key, why_no_key(f->key, asked));
	fits = X509_check_private_key(SSL_CTX_get0_certificate(c), key) == 1 &&
	       SSL_CTX_use_PrivateKey(c, key) == 1;
	EVP_PKEY_free(key);
	if (!fits)
		return BAD_FILE(a,
		    "private key file \"%s\" does not match certificate \"%s\"",
		    f->key, f->cert);
	return NULL;
}

/* ---- whom to trust ---- */

static struct err *
load_revocations(struct arena *a, SSL_CTX *c, const char *path)
{
	X509_STORE *store = SSL_CTX_get_cert_store(c);
	X509_LOOKUP *file = X509_STORE_add_lookup(store, X509_LOOKUP_file());

	ASSERT(file);
	if (X509_load_crl_file(file, path, X509_FILETYPE_PEM) <= 0)
		return BAD_FILE(a,
		    "could not load certificate revocation list file \"%s\": "
		    "%s",
		    path, file_error(path));
	X509_STORE_set_flags(
	    store, X509_V_FLAG_CRL_CHECK | X509_V_FLAG_CRL_CHECK_ALL);
	return NULL;
}

static struct err *
load_authorities(struct arena *a, SSL_CTX *c, const struct tls_files *f)
{
	STACK_OF(X509_NAME) *names = NULL;

	if (SSL_CTX_load_verify_file(c, f->ca) == 1)
		names = SSL_load_client_CA_file(f->ca);
	if (!names)
		return BAD_FILE(a,
		    "could not load root certificate file \"%s\": %s", f->ca,
		    file_error(f->ca));
	/* Clients with several certificates choose by these names. */
	SSL_CTX_set_client_CA_list(c, names);
	SSL_CTX_set_verify(c,
	    SSL_VERIFY_PEER | (f->mutual ? SSL_VERIFY_FAIL_IF_NO_PEER_CERT : 0),
	    NULL);
	return given(f->crl) ? load_revocations(a, c, f->crl) : NULL;
}

/* ---- contexts ---- */

static SSL_CTX *
ssl_ctx_new(void)
{
	SSL_CTX *c = SSL_CTX_new(TLS_method());

	ASSERT(c);
	if (SSL_CTX_get_min_proto_version(c) < TLS1_2_VERSION)
		ASSERT(SSL_CTX_set_min_proto_version(c, TLS1_2_VERSION) == 1);
	ASSERT(SSL_CTX_set_cipher_list(c, CIPHERS) == 1);
	/* Every protocol above carries its own lengths, so an end of file
	 * without close_notify cannot truncate a message unnoticed. */
	SSL_CTX_set_options(c, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_COMPRESSION |
				   SSL_OP_CIPHER_SERVER_PREFERENCE |
				   SSL_OP_IGNORE_UNEXPECTED_EOF |
				   SSL_OP_NO_TICKET);
	/* A resumed session would skip the check of the peer's certificate. */
	SSL_CTX_set_session_cache_mode(c, SSL_SESS_CACHE_OFF);
	SSL_CTX_set_num_tickets(c, 0);
	return c;
}

static struct err *
load(struct arena *a, const struct tls_files *f, SSL_CTX **out)
{
	SSL_CTX *c = ssl_ctx_new();
	struct err *e;

	ASSERT(given(f->cert) == given(f->key) && (given(f->ca) || !f->mutual));
	if (f->protocol)
		tls_use_protocol(c, f->protocol);
	if (f->only_13)
		ASSERT(SSL_CTX_set_min_proto_version(c, TLS1_3_VERSION) == 1);
	ERR_clear_error();
	e = given(f->cert) ? load_certificate(a, c, f->cert) : NULL;
	if (!e && given(f->key))
		e = load_key(a, c, f);
	if (!e && given(f->ca))
		e = load_authorities(a, c, f);
	ERR_clear_error();
	if (e)
		SSL_CTX_free(c);
	*out = e ? NULL : c;
	return e;
}

static void
release(void *arg)
{
	struct tls_context *ctx = TAKE(struct tls_context, arg, TLS_MAGIC);

	SSL_CTX_free(ctx->current);
	pthread_mutex_destroy(&ctx->lock);
	ctx->magic = 0;
}

struct err *
tls_context_new(
    struct arena *a, const struct tls_files *files, struct tls_context **out)
{
	struct tls_context *ctx = NEW(a, struct tls_context);

	TRY(load(a, files, &ctx->current));
	ctx->magic = TLS_MAGIC;
	ctx->files = *files;
	ASSERT(pthread_mutex_init(&ctx->lock, NULL) == 0);
	arena_cleanup(a, release, ctx);
	*out = ctx;
	return NULL;
}

struct err *
tls_context_outgoing(struct arena *a, const struct tls_files *files,
    bool checks_host, struct tls_context **out)
{
	ASSERT(given(files->ca) || !checks_host);
	TRY(tls_context_new(a, files, out));
	(*out)->any_host = !checks_host;
	return NULL;
}

/* Returns the one that it replaced. */
static SSL_CTX *
exchange(struct tls_context *ctx, SSL_CTX *fresh)
{
	SSL_CTX *old;

	pthread_mutex_lock(&ctx->lock);
	old = ctx->current;
	ctx->current = fresh;
	pthread_mutex_unlock(&ctx->lock);
	return old;
}

struct err *
tls_contexts_reload(struct arena *a, struct tls_context *const *v, int n)
{
	SSL_CTX *fresh[TLS_RELOAD_MAX] = {NULL};
	struct err *e = NULL;

	ASSERT(n <= TLS_RELOAD_MAX);
	for (int i = 0; i < n && !e; i++) {
		e = load(a, &v[i]->files, &fresh[i]);
		if (!e && v[i]->host)
			e = check_host(
			    a, fresh[i], v[i]->files.cert, v[i]->host);
	}
	for (int i = 0; i < n; i++)
		SSL_CTX_free(e ? fresh[i] : exchange(v[i], fresh[i]));
	return e;
}

struct err *
tls_context_require_host(
    struct arena *a, struct tls_context *ctx, const char *host)
{
	ctx->host = host;
	return check_host(a, ctx->current, ctx->files.cert, host);
}

/* ---- connections ---- */

static void
expect_host(SSL *ssl, const char *host)
{
	X509_VERIFY_PARAM *param = SSL_get0_param(ssl);

	if (X509_VERIFY_PARAM_set1_ip_asc(param, host) == 1)
		return;
	/* An empty name would switch the check off. */
	ASSERT(*host);
	X509_VERIFY_PARAM_set_hostflags(param, HOST_FLAGS);
	ASSERT(X509_VERIFY_PARAM_set1_host(param, host, 0) == 1);
}

/* Proxies route by this name (SNI), which must not be an IP address. */
static void
announce_host(SSL *ssl, const char *host)
{
	if (!strchr(host, ':') && host[strspn(host, "0123456789.")])
		(void)SSL_ctrl(ssl, SSL_CTRL_SET_TLSEXT_HOSTNAME,
		    TLSEXT_NAMETYPE_host_name, (void *)(uintptr_t)host);
}

SSL *
tls_ssl_new(struct tls_context *ctx, const char *host)
{
	SSL *ssl;

	ASSERT(ctx->magic == TLS_MAGIC);
	pthread_mutex_lock(&ctx->lock);
	ssl = SSL_new(ctx->current);
	pthread_mutex_unlock(&ctx->lock);
	ASSERT(ssl);
	if (host)
		announce_host(ssl, host);
	if (host && !ctx->any_host) {
		ASSERT(given(ctx->files.ca));
		expect_host(ssl, host);
	}
	return ssl;
}

static int64_t
expiry_of(const X509 *cert)
{
	struct tm tm;

	return ASN1_TIME_to_tm(X509_get0_notAfter(cert), &tm) ? timegm(&tm) : 0;
}

int64_t
tls_context_expiry(struct tls_context *ctx)
{
	SSL *ssl = tls_ssl_new(ctx, NULL);
	int64_t at = expiry_of(SSL_get_certificate(ssl));

	SSL_free(ssl);
	return at;
}

int64_t
tls_context_ca_expiry(struct tls_context *ctx)
{
	SSL *ssl = tls_ssl_new(ctx, NULL);
	STACK_OF(X509) *all = X509_STORE_get1_all_certs(
	    SSL_CTX_get_cert_store(SSL_get_SSL_CTX(ssl)));
	int64_t first = 0;

	for (int i = 0; i < sk_X509_num(all); i++) {
		int64_t at = expiry_of(sk_X509_value(all, i));

		if (i == 0 || at < first)
			first = at;
	}
	sk_X509_pop_free(all, X509_free);
	SSL_free(ssl);
	return first;
}

/* evhttp reports no failed handshakes, so OpenSSL is asked for them. */
static void
count_failure(const SSL *ssl, int where, int result)
{
	(void)ssl;
	if (where == SSL_CB_ACCEPT_EXIT && result <= 0 && ERR_peek_error())
		metric_inc(M_TLS_HANDSHAKES_FAILED);
}

struct bufferevent *
tls_bufferevent_accept(struct event_base *base, void *ctx)
{
	SSL *ssl = tls_ssl_new(ctx, NULL);
	struct bufferevent *bev;

	SSL_set_info_callback(ssl, count_failure);
	bev = bufferevent_openssl_socket_new(
	    base, -1, ssl, BUFFEREVENT_SSL_ACCEPTING, BEV_OPT_CLOSE_ON_FREE);
	/* evhttp would answer in plaintext if it were given NULL. */
	ASSERT(bev);
	bufferevent_openssl_set_allow_dirty_shutdown(bev, 1);
	return bev;
}
