/* The choice of the application protocol (ALPN), and handshakes whose first
 * bytes have already been read from the socket. */
#include "base/tls_int.h"

#include <event2/buffer.h>
#include <pthread.h>

#include "base/buf.h"

/* A filter that returns the bytes of its evbuffer, and then the socket's. */
static BIO_METHOD *replay_method;
static int replay_type;
static pthread_once_t replay_once = PTHREAD_ONCE_INIT;

static int
replay_read(BIO *b, char *to, int n)
{
	int got = evbuffer_remove(BIO_get_data(b), to, (size_t)n);

	BIO_clear_retry_flags(b);
	if (got > 0)
		return got;
	got = BIO_read(BIO_next(b), to, n);
	BIO_copy_next_retry(b);
	return got;
}

static long
replay_control(BIO *b, int command, long number, void *p)
{
	return BIO_next(b) ? BIO_ctrl(BIO_next(b), command, number, p) : 0;
}

static int
replay_destroy(BIO *b)
{
	evbuffer_free(BIO_get_data(b));
	return 1;
}

static void
define_replay(void)
{
	replay_type = BIO_get_new_index() | BIO_TYPE_FILTER;
	replay_method = BIO_meth_new(replay_type, "replay");
	ASSERT(replay_method && BIO_meth_set_read(replay_method, replay_read) &&
	       BIO_meth_set_ctrl(replay_method, replay_control) &&
	       BIO_meth_set_destroy(replay_method, replay_destroy));
}

void
tls_replay(SSL *ssl, struct evbuffer *received)
{
	BIO *rest = BIO_new_socket(SSL_get_fd(ssl), BIO_NOCLOSE), *filter;
	struct evbuffer *kept = evbuffer_new();

	pthread_once(&replay_once, define_replay);
	filter = BIO_new(replay_method);
	ASSERT(rest && filter && kept);
	ASSERT(evbuffer_add_buffer(kept, received) == 0);
	BIO_set_data(filter, kept);
	SSL_set0_rbio(ssl, BIO_push(filter, rest));
}

/* A peer that has asked for TLS in plaintext has shown which protocol it
 * speaks, so it may offer other names. */
static int
select_protocol(SSL *ssl, const unsigned char **out, unsigned char *out_len,
    const unsigned char *offered, unsigned len, void *protocol)
{
	struct cur in = cur_of(str_of(offered, len));

	while (cur_ok(&in) && in.left) {
		struct str name = cur_bytes(&in, cur_u8(&in));

		if (!str_eq(name, str_c(protocol)))
			continue;
		*out = (const unsigned char *)name.p;
		*out_len = (unsigned char)name.len;
		return SSL_TLSEXT_ERR_OK;
	}
	pthread_once(&replay_once, define_replay);
	return BIO_method_type(SSL_get_rbio(ssl)) == replay_type
		   ? SSL_TLSEXT_ERR_ALERT_FATAL
		   : SSL_TLSEXT_ERR_NOACK;
}

void
tls_use_protocol(SSL_CTX *c, const char *protocol)
{
	unsigned char list[1 + UINT8_MAX];
	size_t n = strlen(protocol);

	ASSERT(n > 0 && n <= UINT8_MAX);
	list[0] = (unsigned char)n;
	memcpy(list + 1, protocol, n);
	ASSERT(SSL_CTX_set_alpn_protos(c, list, (unsigned)n + 1) == 0);
	SSL_CTX_set_alpn_select_cb(
	    c, select_protocol, (void *)(uintptr_t)protocol);
}
