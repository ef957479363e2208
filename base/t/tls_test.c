/* TLS contexts, streams and frames.  The client of a stream is OpenSSL itself,
 * blocking, on a thread of its own. */
#include "base/tls.h"

#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <stdatomic.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/log.h"
#include "base/metrics.h"
#include "base/net.h"
#include "base/stream.h"
#include "base/tls_int.h"
#include "base/world_real.h"
#include "regress/lib/cu.h"

#define DAY    86400
#define BIG    (3u << 20)
#define BUDGET 65536u

/* On the client's thread, where CUnit must not be used. */
#define SURE(cond) ASSERT(cond)

static struct arena *a;
static struct world *w;
static uint64_t until_us;
static char dir[32];
static struct tls_files files;
static struct tls_context *ctx;

/* ---- certificates: each signs itself, and is its own authority ---- */

static const char *
path(const char *name)
{
	return arena_printf(a, "%s/%s", dir, name);
}

/* It is valid for the two days that end in `seconds` from now. */
static void
make_certificate(const char *cn, long serial, long seconds)
{
	EVP_PKEY *key = EVP_PKEY_Q_keygen(NULL, NULL, "EC", "P-256");
	X509 *x = X509_new();
	X509_NAME *name = X509_get_subject_name(x);
	X509_EXTENSION *hosts = X509V3_EXT_conf_nid(
	    NULL, NULL, NID_subject_alt_name, "IP:127.0.0.1");
	FILE *crt = fopen(files.cert, "w"), *pem = fopen(files.key, "w");

	MUST(key && hosts && crt && pem);
	X509_set_version(x, X509_VERSION_3);
	ASN1_INTEGER_set(X509_get_serialNumber(x), serial);
	X509_gmtime_adj(X509_getm_notBefore(x), seconds - 2L * DAY);
	X509_gmtime_adj(X509_getm_notAfter(x), seconds);
	X509_NAME_add_entry_by_txt(
	    name, "O", MBSTRING_UTF8, (const uint8_t *)"Test", -1, -1, 0);
	X509_NAME_add_entry_by_txt(
	    name, "CN", MBSTRING_UTF8, (const uint8_t *)cn, -1, -1, 0);
	X509_set_issuer_name(x, name);
	X509_set_pubkey(x, key);
	X509_add_ext(x, hosts, -1);
	MUST(X509_sign(x, key, EVP_sha256()) > 0);
	MUST(PEM_write_X509(crt, x));
	MUST(PEM_write_PrivateKey(pem, key, NULL, NULL, 0, NULL, NULL));
	MUST(fclose(crt) == 0 && fclose(pem) == 0);
	MUST(chmod(files.key, 0600) == 0);
	X509_EXTENSION_free(hosts);
	X509_free(x);
	EVP_PKEY_free(key);
}

static void
begin(void)
{
	a = arena_new(NULL, "test");
	w = world_real_new("tls", NULL);
	until_us = world_mono_us(w) + 60000000;
	log_set_level(LOG_ERROR);
	snprintf(dir, sizeof dir, "/tmp/skaidb-tls.XXXXXX");
	MUST(mkdtemp(dir));
	files = (struct tls_files){
	    .cert = path("crt"), .key = path("key"), .ca = path("crt")};
	make_certificate("alice", 1, DAY);
	MUST(tls_context_new(a, &files, &ctx) == NULL);
}

static void
end(void)
{
	world_real_free(w);
	tls_process_set(&(struct tls_process){0});
	CHECK(unlink(files.cert) == 0 && unlink(files.key) == 0);
	CHECK(rmdir(dir) == 0);
	arena_free(a);
}

/* ---- a stream and its client ---- */

static struct stream *server;
static int client_fd;
static struct client {
	bool with_certificate;
	int max_version;
	SSL *ssl;
	long serial; /* of the server's certificate */
	uint8_t hash[32];
} client;
static void (*server_fn)(void), (*client_fn)(void);
static atomic_bool go;

static void
server_main(void *arg)
{
	(void)arg;
	server_fn();
	stream_close(server);
}

static void
stop_ev(void *arg)
{
	(void)arg;
	world_real_stop(w);
}

/* Ends once the server has closed, so that the loop outlives the fiber. */
static void
client_main(void *arg)
{
	char rest[256];

	(void)arg;
	client_fn();
	while (read(client_fd, rest, sizeof rest) > 0)
		continue;
	SSL_free(client.ssl);
	close(client_fd);
	world_real_call(w, stop_ev, NULL);
}

static void
talk(void (*serves)(void), void (*asks)(void), struct client how)
{
	void *thread;
	int fd[2];

	MUST(socketpair(AF_UNIX, SOCK_STREAM, 0, fd) == 0);
	server = stream_of_fd(w, fd[0]);
	client_fd = fd[1];
	client = how;
	server_fn = serves;
	client_fn = asks;
	atomic_store(&go, false);
	fiber_spawn(w, "server", FIBER_STACK_GATEWAY, server_main, NULL);
	world_real_thread("client", client_main, NULL, &thread);
	world_real_run(w);
	world_real_join(thread);
}

static void
await_invitation(void)
{
	char c;

	SURE(read(client_fd, &c, 1) == 1 && c == 'S');
}

static bool
try_handshake(void)
{
	SSL_CTX *c = SSL_CTX_new(TLS_client_method());
	X509 *cert;

	SSL_CTX_set_security_level(c, 0);
	SSL_CTX_set_min_proto_version(c, TLS1_VERSION);
	SSL_CTX_set_max_proto_version(c, client.max_version);
	if (client.with_certificate) {
		SSL_CTX_use_certificate_chain_file(c, files.cert);
		SSL_CTX_use_PrivateKey_file(c, files.key, SSL_FILETYPE_PEM);
	}
	client.ssl = SSL_new(c);
	SSL_CTX_free(c);
	SSL_set_fd(client.ssl, client_fd);
	await_invitation();
	if (SSL_connect(client.ssl) != 1)
		return false;
	cert = SSL_get0_peer_certificate(client.ssl);
	client.serial = ASN1_INTEGER_get(X509_get0_serialNumber(cert));
	return X509_digest(cert, EVP_sha256(), client.hash, NULL);
}

static void
handshake(void)
{
	SURE(try_handshake());
}

static enum stream_status
invite(size_t budget, uint64_t deadline_us)
{
	stream_write(server, STR("S"));
	return stream_start_tls(server, ctx, &budget, deadline_us);
}

static void
accept_tls(void)
{
	MUST(invite(BUDGET, until_us) == STREAM_OK);
}

static uint8_t
byte_at(size_t i)
{
	return (uint8_t)(i ^ i >> 8 ^ i >> 16);
}

static void
client_reads(size_t total)
{
	uint8_t got[4096];
	int n;

	for (size_t at = 0; at < total; at += (size_t)n) {
		n = SSL_read(client.ssl, got, sizeof got);
		SURE(n > 0);
		for (int i = 0; i < n; i++)
			SURE(got[i] == byte_at(at + (size_t)i));
	}
}

static void
server_writes(size_t from, size_t total)
{
	for (size_t i = from; i < from + total; i++) {
		uint8_t b = byte_at(i);

		stream_write(server, str_of(&b, 1));
	}
}

/* ---- what a stream tells of its connection ---- */

static uint8_t servers_hash[32];

static void
describes(void)
{
	const struct tls_info *info;
	size_t budget = BUDGET;

	CHECK(stream_tls(server) == NULL);
	stream_write(server, STR("S"));
	MUST(stream_start_tls(server, ctx, &budget, until_us) == STREAM_OK);
	CHECK(budget < BUDGET - 100 && budget > BUDGET - 8000);
	info = stream_tls(server);
	MUST(info && info->end_point_hash.len == sizeof servers_hash);
	memcpy(servers_hash, info->end_point_hash.p, sizeof servers_hash);
	CHECK_STR(info->version, client.max_version ? "TLSv1.2" : "TLSv1.3");
	CHECK(info->bits >= 128 && *info->cipher);
	if (!client.with_certificate) {
		CHECK(!info->peer_cn && !info->peer_dn);
		return;
	}
	MUST(info->peer_cn);
	CHECK_STR(info->peer_cn, "alice");
	CHECK_STR(info->peer_dn, "/O=Test/CN=alice");
	CHECK_STR(info->peer_dn_rfc2253, "CN=alice,O=Test");
	CHECK_STR(info->issuer_dn, "/O=Test/CN=alice");
	CHECK_STR(info->peer_serial, "1");
}

static void
a_stream_describes_its_connection(void)
{
	begin();
	for (int i = 0; i < 4; i++) {
		talk(describes, handshake,
		    (struct client){.with_certificate = i & 1,
			.max_version = i & 2 ? TLS1_2_VERSION : 0});
		CHECK(memcmp(servers_hash, client.hash, 32) == 0);
	}
	end();
}

/* ---- transfers ---- */

/* In records of every size; many small ones arrive in one read. */
static void
sends_much(void)
{
	static uint8_t data[BIG];
	size_t n = 1;

	handshake();
	for (size_t i = 0; i < BIG; i++)
		data[i] = byte_at(i);
	for (size_t at = 0; at < BIG; at += n) {
		n = at < 50000 ? at % 97 + 1 : at % 40009 + 1;
		n = n < BIG - at ? n : BIG - at;
		SURE(SSL_write(client.ssl, data + at, (int)n) == (int)n);
	}
	client_reads(BIG);
}

static void
reads_slowly_then_answers(void)
{
	struct str got;
	bool same = true;
	size_t most = 0;

	accept_tls();
	for (size_t at = 0; at < BIG; at += 8192) {
		if (at % (512u << 10) == 0)
			fiber_sleep(w, world_mono_us(w) + 5000);
		MUST(stream_peek(server, 8192, until_us, &got) == STREAM_OK);
		most = got.len > most ? got.len : most;
		for (size_t i = 0; i < 8192; i++)
			same &= (uint8_t)got.p[i] == byte_at(at + i);
		stream_consume(server, 8192);
	}
	CHECK(same);
	CHECK(most <= 160u << 10);
	for (size_t at = 0; at < BIG; at += 65536) {
		server_writes(at, 65536);
		MUST(stream_flush(server, until_us) == STREAM_OK);
	}
}

static void
large_transfers_pass_with_bounded_buffers(void)
{
	begin();
	talk(reads_slowly_then_answers, sends_much, (struct client){0});
	end();
}

static void
writes_to_a_stalled_client(void)
{
	accept_tls();
	server_writes(0, BIG);
	CHECK(
	    stream_flush(server, world_mono_us(w) + 20000) == STREAM_DEADLINE);
	atomic_store(&go, true);
	CHECK(stream_flush(server, until_us) == STREAM_OK);
}

static void
stalls_then_reads(void)
{
	char c;

	handshake();
	while (!atomic_load(&go))
		usleep(1000);
	client_reads(BIG);
	SURE(SSL_read(client.ssl, &c, 1) == 0);
	SURE(SSL_get_shutdown(client.ssl) & SSL_RECEIVED_SHUTDOWN);
}

static void
a_flush_waits_and_a_close_sends_the_rest(void)
{
	begin();
	talk(writes_to_a_stalled_client, stalls_then_reads, (struct client){0});
	end();
}

static void
answers_after_the_end(void)
{
	char got[3];

	accept_tls();
	server_writes(0, BIG);
	(void)stream_flush(server, world_mono_us(w) + 1000);
	atomic_store(&go, true);
	CHECK(stream_read(server, got, 3, until_us) == STREAM_OK);
	CHECK(memcmp(got, "bye", 3) == 0);
	CHECK(stream_read(server, got, 1, until_us) == STREAM_EOF);
	CHECK(stream_flush(server, until_us) == STREAM_OK);
}

static void
ends_without_close_notify(void)
{
	handshake();
	while (!atomic_load(&go))
		usleep(1000);
	SURE(SSL_write(client.ssl, "bye", 3) == 3);
	shutdown(client_fd, SHUT_WR);
	client_reads(BIG);
}

static void
a_half_closed_client_is_still_answered(void)
{
	begin();
	talk(answers_after_the_end, ends_without_close_notify,
	    (struct client){0});
	end();
}

/* ---- clients that are refused ---- */

static struct {
	size_t budget;
	uint64_t wait_us;
	enum stream_status status;
	const char *why;
} expected;

static void
refuses(void)
{
	uint64_t failed = metric_total(M_TLS_HANDSHAKES_FAILED);
	struct str got;

	CHECK(invite(expected.budget, world_mono_us(w) + expected.wait_us) ==
	      expected.status);
	CHECK(strstr(stream_tls_error(server), expected.why) != NULL);
	CHECK(stream_tls(server) == NULL);
	CHECK(stream_peek(server, 1, until_us, &got) == STREAM_ERROR);
	CHECK(metric_total(M_TLS_HANDSHAKES_FAILED) == failed + 1);
}

static void
sends_garbage(void)
{
	await_invitation();
	SURE(write(client_fd, "this is no TLS record", 21) == 21);
}

static void
fails(void)
{
	SURE(!try_handshake());
}

static void
sends_early(void)
{
	SURE(write(client_fd, "early", 5) == 5);
}

static void
waits_then_refuses(void)
{
	struct str got;

	MUST(stream_peek(server, 5, until_us, &got) == STREAM_OK);
	refuses();
}

static void
bad_handshakes_fail(void)
{
	begin();
	expected.budget = BUDGET;
	expected.wait_us = 60000000;
	expected.status = STREAM_ERROR;
	expected.why = "wrong version number";
	talk(refuses, sends_garbage, (struct client){0});
	expected.why = "unsupported protocol";
	talk(refuses, fails, (struct client){.max_version = TLS1_1_VERSION});
	expected.why = "unencrypted data";
	talk(waits_then_refuses, sends_early, (struct client){0});
	expected.budget = 100;
	expected.why = "too large";
	talk(refuses, fails, (struct client){0});
	expected.wait_us = 10000;
	expected.status = STREAM_DEADLINE;
	expected.why = "timed out";
	talk(refuses, await_invitation, (struct client){0});
	end();
}

static void
reads_an_error(void)
{
	char c;

	accept_tls();
	CHECK(stream_read(server, &c, 1, until_us) == STREAM_ERROR);
}

static void
corrupts_a_record(void)
{
	static const uint8_t record[37] = {23, 3, 3, 0, 32};

	handshake();
	SURE(write(client_fd, record, sizeof record) == sizeof record);
}

/* The client answers the refusal with a fatal alert. The stream ends with an
 * error under OpenSSL 3.0, and with EOF under 3.5. */
static void
reads_the_end(void)
{
	enum stream_status status;
	char c;

	accept_tls();
	status = stream_read(server, &c, 1, until_us);
	CHECK(status == STREAM_ERROR || status == STREAM_EOF);
}

static void
renegotiates(void)
{
	handshake();
	SURE(SSL_renegotiate(client.ssl) == 1);
	SURE(SSL_do_handshake(client.ssl) != 1);
}

static void
corruption_and_renegotiation_end_the_stream(void)
{
	begin();
	talk(reads_an_error, corrupts_a_record, (struct client){0});
	talk(reads_the_end, renegotiates,
	    (struct client){.max_version = TLS1_2_VERSION});
	end();
}

/* ---- reloading ---- */

static void
reloads_while_connected(void)
{
	accept_tls();
	make_certificate("bob", 2, DAY);
	CHECK(tls_contexts_reload(a, &ctx, 1) == NULL);
	server_writes(0, 100);
}

static void
reads_a_little(void)
{
	handshake();
	client_reads(100);
}

static void
a_reload_affects_only_new_connections(void)
{
	struct err *e;

	begin();
	talk(reloads_while_connected, reads_a_little, (struct client){0});
	CHECK(client.serial == 1);
	talk(accept_tls, handshake, (struct client){0});
	CHECK(client.serial == 2);
	make_certificate("carol", 3, -DAY);
	e = tls_contexts_reload(a, &ctx, 1);
	CHECK(e && strstr(e->message, "expired on"));
	make_certificate("dave", 4, 3L * DAY);
	e = tls_contexts_reload(a, &ctx, 1);
	CHECK(e && strstr(e->message, "not valid before"));
	talk(accept_tls, handshake, (struct client){0});
	CHECK(client.serial == 2);
	end();
}

/* ---- frames ---- */

static struct end {
	struct net_conn *conn;
	uint32_t frames;
	const char *why;
} dialer, acceptor;
static uint32_t frames_wanted;

static void
opened_ev(void *arg)
{
	CHECK(arg == &dialer);
}

/* The acceptor echoes. */
static void
frame_ev(void *arg, struct str frame)
{
	struct end *e = arg;
	struct cur c = cur_of(frame);

	CHECK(cur_le32(&c) == frame.len && cur_le32(&c) == e->frames);
	if (e == &acceptor)
		net_send(w, e->conn, frame);
	if (++e->frames == frames_wanted && e == &dialer) {
		net_close(w, e->conn);
		e->why = "done";
	}
}

static void
closed_ev(void *arg, const char *why)
{
	((struct end *)arg)->why = why;
}

static const struct net_events events = {
    .opened = opened_ev, .frame = frame_ev, .closed = closed_ev};

static void
accept_ev(void *arg, struct net_conn *c)
{
	acceptor = (struct end){.conn = c};
	net_adopt(w, c, &events, arg);
}

static void
waits_for_both(void *arg)
{
	(void)arg;
	while (!(dialer.why && acceptor.why) && world_mono_us(w) < until_us)
		fiber_sleep(w, world_mono_us(w) + 1000);
	world_real_stop(w);
}

static void
use_mode(enum tls_mode mode)
{
	tls_process_set(&(struct tls_process){
	    .cluster = mode == TLS_OFF ? NULL : ctx, .cluster_mode = mode});
}

/* Sends n frames of growing size, and runs until both ends are closed. */
static void
exchange(enum tls_mode from, enum tls_mode to, const char *host, uint32_t n)
{
	struct net_listener *l;
	int port = 32100 + (int)getpid() % 600;
	struct buf b;

	dialer = acceptor = (struct end){0};
	frames_wanted = n;
	use_mode(to);
	while (net_listen(w, a, arena_printf(a, "%s:%d", host, port), accept_ev,
	    &acceptor, &l))
		MUST(++port < 32768);
	use_mode(from);
	MUST(!net_connect(w, a, arena_printf(a, "%s:%d", host, port), &events,
	    &dialer, &dialer.conn));
	for (uint32_t i = 0; i < n; i++) {
		uint32_t len = NET_FRAME_MIN + i * i % 30011;

		buf_init(&b, a);
		buf_le32(&b, len);
		buf_le32(&b, i);
		memset(buf_reserve(&b, len - 8), 'x', len - 8);
		b.len = len;
		net_send(w, dialer.conn, buf_view(&b));
	}
	fiber_spawn(w, "wait", FIBER_STACK_GATEWAY, waits_for_both, NULL);
	world_real_run(w);
	net_unlisten(w, l);
	MUST(dialer.why && acceptor.why);
}

static void
begin_mutual(void)
{
	begin();
	files.mutual = true;
	MUST(tls_context_new(a, &files, &ctx) == NULL);
}

static void
frames_pass_between_compatible_modes(void)
{
	begin_mutual();
	for (enum tls_mode from = TLS_OFF; from <= TLS_REQUIRED; from++)
		for (enum tls_mode to = TLS_OFF; to <= TLS_REQUIRED; to++) {
			bool fits = from == to || from == TLS_OPTIONAL ||
				    to == TLS_OPTIONAL;

			exchange(from, to, "127.0.0.1", fits ? 5 : 1);
			CHECK(dialer.frames == (fits ? 5 : 0));
			CHECK(acceptor.frames == dialer.frames);
			CHECK(fits || (strstr(dialer.why, "TLS") &&
					  strstr(acceptor.why, "tls.cluster")));
		}
	exchange(TLS_REQUIRED, TLS_REQUIRED, "127.0.0.1", 700);
	CHECK(dialer.frames == 700);
	end();
}

static void
no_frame_reaches_a_misnamed_peer(void)
{
	begin_mutual();
	exchange(TLS_OPTIONAL, TLS_OPTIONAL, "127.0.0.2", 1);
	CHECK(acceptor.frames == 0);
	CHECK(strstr(dialer.why, "not valid for its address") != NULL);
	CHECK(strstr(acceptor.why, "refused this program's") != NULL);
	end();
}

/* ---- addresses that a proxy reports ---- */

static void
a_proxied_peer_is_local_only_if_the_proxy_is(void)
{
	struct stream *s, *other;

	begin();
	stream_pair(w, &s, &other);
	stream_set_peer(s, "127.0.0.5:4000", "192.0.2.9:5432");
	CHECK(stream_peer_is_local(s));
	stream_set_peer(s, "[2001:db8::1]:4000", "192.0.2.9:5432");
	CHECK(!stream_peer_is_local(s));
	CHECK_STR(stream_peer(s), "[2001:db8::1]:4000");
	CHECK_STR(stream_own_addr(s), "192.0.2.9:5432");
	stream_set_peer(s, "127.0.0.1:4000", "127.0.0.1:5432");
	CHECK(!stream_peer_is_local(s));
	end();
}

#define CASE(fn)                                                               \
	{                                                                      \
#fn, fn                                                        \
	}

CU_MAIN("tls", CASE(a_stream_describes_its_connection),
    CASE(large_transfers_pass_with_bounded_buffers),
    CASE(a_flush_waits_and_a_close_sends_the_rest),
    CASE(a_half_closed_client_is_still_answered), CASE(bad_handshakes_fail),
    CASE(corruption_and_renegotiation_end_the_stream),
    CASE(a_reload_affects_only_new_connections),
    CASE(frames_pass_between_compatible_modes),
    CASE(no_frame_reaches_a_misnamed_peer),
    CASE(a_proxied_peer_is_local_only_if_the_proxy_is))
