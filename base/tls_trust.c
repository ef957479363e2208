#include "base/tls_trust.h"

#include <openssl/err.h>
#include <openssl/x509v3.h>
#include <pthread.h>
#include <stdatomic.h>

#include "base/buf.h"
#include "base/list.h"
#include "base/tls_int.h"

#define CERTIFICATE "certificate"
#define AUTHORITY   "authority"
/* Of a longer chain, the authorities next to the root are counted. */
#define CHAIN_MAX 4

struct tls_peer {
	struct list link;
	SSL *ssl; /* only for the connection's thread */
	bool accepted;
	uint64_t own; /* the certificate that this process presented */
	uint64_t authorities[CHAIN_MAX]; /* from the root on; the rest is 0 */
};

static struct {
	_Atomic uint64_t generation;
	atomic_bool trusts_itself;
	uint64_t digest; /* of the files; the main thread's */
	pthread_mutex_t lock;
	struct list peers; /* the lock's */
} trust = {
    .lock = PTHREAD_MUTEX_INITIALIZER, .peers = {&trust.peers, &trust.peers}};

/* ---- verifying ---- */

/* Verifies a certificate against the files with which `with` was made. */
static int
verify(SSL *with, X509 *cert, STACK_OF(X509) * chain, int purpose,
    unsigned long flags)
{
	X509_STORE *store = SSL_CTX_get_cert_store(SSL_get_SSL_CTX(with));
	X509_STORE_CTX *check = X509_STORE_CTX_new();
	int result = X509_V_OK;

	ASSERT(check && X509_STORE_CTX_init(check, store, cert, chain));
	X509_STORE_CTX_set_purpose(check, purpose);
	X509_STORE_CTX_set_flags(check, flags);
	if (X509_verify_cert(check) != 1)
		result = X509_STORE_CTX_get_error(check);
	X509_STORE_CTX_free(check);
	ERR_clear_error();
	return result;
}

static const char *
verdict_text(int result)
{
	return result == X509_V_OK ? NULL
				   : X509_verify_cert_error_string(result);
}

const char *
tls_context_self_check(struct tls_context *ctx)
{
	SSL *ssl = tls_ssl_new(ctx, NULL);
	X509 *cert = SSL_get_certificate(ssl);
	STACK_OF(X509) *chain = NULL;
	int result;

	SSL_get0_chain_certs(ssl, &chain);
	result = verify(ssl, cert, chain, X509_PURPOSE_SSL_SERVER, 0);
	if (result == X509_V_OK)
		result = verify(ssl, cert, chain, X509_PURPOSE_SSL_CLIENT, 0);
	SSL_free(ssl);
	return verdict_text(result);
}

const char *
tls_peer_check(const struct tls_peer *p, struct tls_context *ctx)
{
	SSL *fresh;
	int result;

	/* Files that refuse the process itself are probably a mistake. */
	if (!atomic_load(&trust.trusts_itself))
		return NULL;
	fresh = tls_ssl_new(ctx, NULL);
	result = verify(fresh, SSL_get0_peer_certificate(p->ssl),
	    SSL_get_peer_cert_chain(p->ssl),
	    p->accepted ? X509_PURPOSE_SSL_CLIENT : X509_PURPOSE_SSL_SERVER,
	    X509_V_FLAG_NO_CHECK_TIME);
	SSL_free(fresh);
	return verdict_text(result);
}

/* ---- open connections ---- */

/* Takes a certificate, or else a revocation list. */
static uint64_t
fingerprint(const X509 *cert, const X509_CRL *crl)
{
	unsigned char hash[EVP_MAX_MD_SIZE];
	struct cur c = cur_of(str_of(hash, sizeof hash));

	ASSERT(cert ? X509_digest(cert, EVP_sha256(), hash, NULL)
		    : X509_CRL_digest(crl, EVP_sha256(), hash, NULL));
	return cur_be64(&c);
}

static void
forget_peer(void *arg)
{
	struct tls_peer *p = arg;

	pthread_mutex_lock(&trust.lock);
	list_del(&p->link);
	pthread_mutex_unlock(&trust.lock);
}

struct tls_peer *
tls_peer_new(struct arena *a, SSL *ssl)
{
	STACK_OF(X509) *chain = SSL_get0_verified_chain(ssl);
	struct tls_peer *p = NEW(a, struct tls_peer);
	int n = sk_X509_num(chain);

	p->ssl = ssl;
	p->accepted = SSL_is_server(ssl);
	if (SSL_get_certificate(ssl))
		p->own = fingerprint(SSL_get_certificate(ssl), NULL);
	for (int i = 0; i < n && i < CHAIN_MAX; i++)
		p->authorities[i] =
		    fingerprint(sk_X509_value(chain, n - 1 - i), NULL);
	pthread_mutex_lock(&trust.lock);
	list_push(&trust.peers, &p->link);
	pthread_mutex_unlock(&trust.lock);
	arena_cleanup(a, forget_peer, p);
	return p;
}

/* ---- the list of items ---- */

static struct tls_item *
add_item(struct arena *a, struct tls_items *all, struct tls_item item)
{
	all->v = arena_more(a, all->v, all->n, &all->cap, sizeof *all->v);
	all->v[all->n] = item;
	return &all->v[all->n++];
}

static struct tls_item *
find_item(const struct tls_items *all, const char *kind, uint64_t id)
{
	for (uint32_t i = 0; i < all->n; i++)
		if (all->v[i].fingerprint == id &&
		    strcmp(all->v[i].kind, kind) == 0)
			return &all->v[i];
	return NULL;
}

static void
add_current(struct arena *a, struct tls_items *all, const char *kind,
    const X509 *cert, const X509_CRL *crl)
{
	uint64_t id = fingerprint(cert, crl);
	const X509_NAME *name =
	    cert ? X509_get_subject_name(cert) : X509_CRL_get_issuer(crl);

	if (!find_item(all, kind, id))
		(void)add_item(a, all,
		    (struct tls_item){.kind = kind,
			.state = "current",
			.subject = tls_name_text(a, name, false),
			.fingerprint = id});
}

/* `authority` is the kind of the certificates that the context trusts. */
static void
add_context(struct arena *a, struct tls_items *all, struct tls_context *ctx,
    const char *authority)
{
	SSL *ssl = tls_ssl_new(ctx, NULL);
	X509_STORE *store = SSL_CTX_get_cert_store(SSL_get_SSL_CTX(ssl));
	STACK_OF(X509_OBJECT) *objects = X509_STORE_get0_objects(store);
	STACK_OF(X509) *chain = NULL;

	add_current(a, all, CERTIFICATE, SSL_get_certificate(ssl), NULL);
	SSL_get0_chain_certs(ssl, &chain);
	for (int i = 0; i < sk_X509_num(chain); i++)
		add_current(a, all, "intermediate certificate",
		    sk_X509_value(chain, i), NULL);
	/* A handshake on another thread may sort the objects. */
	ASSERT(X509_STORE_lock(store));
	for (int i = 0; i < sk_X509_OBJECT_num(objects); i++) {
		const X509_OBJECT *o = sk_X509_OBJECT_value(objects, i);
		const X509 *cert = X509_OBJECT_get0_X509(o);

		add_current(a, all, cert ? authority : "revocation list", cert,
		    X509_OBJECT_get0_X509_CRL(o));
	}
	X509_STORE_unlock(store);
	SSL_free(ssl);
}

static struct tls_item *
find_or_removed(
    struct arena *a, struct tls_items *all, const char *kind, uint64_t id)
{
	struct tls_item *item = find_item(all, kind, id);

	return item ? item
		    : add_item(a, all,
			  (struct tls_item){.kind = kind,
			      .state = "removed",
			      .fingerprint = id,
			      .counted = true});
}

static void
count_peer(struct arena *a, struct tls_items *all, const struct tls_peer *p)
{
	struct tls_item *root =
	    find_or_removed(a, all, AUTHORITY, p->authorities[0]);

	root->connections += p->accepted || !root->subject;
	for (int i = 1; p->accepted && i < CHAIN_MAX; i++) {
		struct tls_item *item =
		    find_item(all, AUTHORITY, p->authorities[i]);

		if (item)
			item->connections++;
	}
	if (!p->accepted)
		find_or_removed(a, all, CERTIFICATE, p->own)->connections++;
}

struct tls_items
tls_process_items(struct arena *a)
{
	const struct tls_process *process = tls_process();
	struct tls_items all = {0};

	if (process->cluster)
		add_context(a, &all, process->cluster, AUTHORITY);
	for (uint32_t i = 0; i < all.n; i++)
		all.v[i].counted =
		    i == 0 || strcmp(all.v[i].kind, AUTHORITY) == 0;
	if (process->clients)
		add_context(a, &all, process->clients, "client authority");
	if (process->http)
		add_context(a, &all, process->http, AUTHORITY);
	pthread_mutex_lock(&trust.lock);
	LIST_FOREACH(at, &trust.peers)
	{
		count_peer(a, &all, LIST_ENTRY(at, struct tls_peer, link));
	}
	pthread_mutex_unlock(&trust.lock);
	return all;
}

/* ---- reloads ---- */

uint64_t
tls_generation(void)
{
	return atomic_load(&trust.generation);
}

/* The new files are in use before the generation grows, so a connection that
 * has noted this generation was opened with them. */
void
tls_trust_loaded(struct tls_context *cluster, bool trusts_itself)
{
	struct arena *a = arena_new(NULL, "certificates");
	struct tls_items all = {0};
	uint64_t digest = trusts_itself;

	add_context(a, &all, cluster, AUTHORITY);
	for (uint32_t i = 0; i < all.n; i++)
		digest += all.v[i].fingerprint;
	arena_free(a);
	atomic_store(&trust.trusts_itself, trusts_itself);
	if (digest != trust.digest)
		atomic_fetch_add(&trust.generation, 1);
	trust.digest = digest;
}
