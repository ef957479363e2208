/* TLS on frame connections: recognizing what a peer speaks, timing its
 * handshake, and explaining a refusal in the log.  net_real.c has the states.
 */
#include <openssl/err.h>
#include <stdatomic.h>
#include <xxhash.h>

#include "base/log.h"
#include "base/metrics.h"
#include "base/order.h"
#include "base/real_int.h"
#include "base/tls_int.h"

/* A refused peer retries, so the same refusal is logged once in this time. */
#define QUIET_US    10000000u
#define QUIET_SLOTS 64

/* Read as a frame's length, both prefixes would announce more than 64 KiB.  No
 * connection begins with such a frame. */
enum net_opening
net_opening_of(const uint8_t *p, size_t n)
{
	bool hello = n > 0 && p[0] == SSL3_RT_HANDSHAKE;
	bool alert = n > 0 && p[0] == SSL3_RT_ALERT;

	if (n > 0 && !hello && !alert)
		return NET_OPENS_FRAME;
	if (n > 1 && p[1] != SSL3_VERSION_MAJOR)
		return NET_OPENS_FRAME;
	if (n < NET_OPENING_BYTES)
		return NET_OPENS_UNKNOWN;
	if (p[2] < 1 || p[2] > 4)
		return NET_OPENS_FRAME;
	return hello ? NET_OPENS_TLS_HELLO : NET_OPENS_TLS_ALERT;
}

void
net_tls_demand(int fd)
{
	/* A record with the fatal alert insufficient_security. */
	static const uint8_t alert[] = {SSL3_RT_ALERT, 3, 3, 0, 2,
	    SSL3_AL_FATAL, TLS1_AD_INSUFFICIENT_SECURITY};
	char unread[1024];

	/* Closing with unread input would reset the connection. */
	(void)recv(fd, unread, sizeof unread, MSG_DONTWAIT);
	(void)send(fd, alert, sizeof alert, MSG_DONTWAIT | MSG_NOSIGNAL);
}

/* ---- explanations ---- */

static const struct {
	const char *why;
	const char *hint;
} texts[] = {
    [NET_PEER_LACKS_TLS] = {"the peer does not use TLS, but tls.cluster is "
			    "required here",
	"set tls.cluster to optional or required on the peer, or to optional "
	"here"},
    [NET_PEER_WANTS_TLS] = {"the peer uses TLS, but tls.cluster is off here",
	"set tls.cluster to optional or required here; until then only peers "
	"with tls.cluster off or optional can connect"},
    [NET_PEER_DEMANDS_TLS] = {"the peer requires TLS, but this connection is "
			      "not encrypted",
	"set tls.cluster to optional or required here, or to optional on the "
	"peer"},
    [NET_PEER_HUNG_UP] = {"the peer closed the connection instead of "
			  "starting TLS",
	"check that tls.cluster is optional or required on the peer, or set it "
	"to optional here"},
    [NET_PEER_MISNAMED] = {"the peer's TLS certificate is not valid for its "
			   "address",
	"add this host name or IP address to the subject alternative names of "
	"the peer's tls.cert_file, or connect to an address that they list"},
    [NET_PEER_OUTDATED] = {"the peer's TLS certificate has expired or is not "
			   "valid yet",
	"renew the peer's tls.cert_file and its authority's certificate, and "
	"check both clocks"},
    [NET_PEER_UNTRUSTED] = {"the peer's TLS certificate is not trusted",
	"the peer's tls.cert_file must be signed, for both server and client "
	"use, by an authority in tls.ca_file here, and not be revoked"},
    [NET_PEER_DISTRUSTS] = {"the peer refused this program's TLS certificate",
	"tls.cert_file here must be current, be signed by an authority in the "
	"peer's tls.ca_file and, on a node, list the address that peers "
	"connect to; the peer's log has the reason"},
    [NET_TLS_FAILED] = {"the TLS handshake failed",
	"check that the peer is a running skaidb node or gateway with "
	"tls.cert_file set"},
};

static bool
about_certificate(int alert)
{
	return (alert >= SSL_AD_BAD_CERTIFICATE &&
		   alert <= SSL_AD_CERTIFICATE_UNKNOWN) ||
	       alert == SSL_AD_UNKNOWN_CA || alert == SSL_AD_DECRYPT_ERROR;
}

enum net_refusal
net_tls_diagnose(const struct sock *s)
{
	long verdict = SSL_get_verify_result(s->ssl);

	if (verdict == X509_V_ERR_HOSTNAME_MISMATCH ||
	    verdict == X509_V_ERR_IP_ADDRESS_MISMATCH)
		return NET_PEER_MISNAMED;
	if (verdict == X509_V_ERR_CERT_HAS_EXPIRED ||
	    verdict == X509_V_ERR_CERT_NOT_YET_VALID)
		return NET_PEER_OUTDATED;
	if (verdict != X509_V_OK)
		return NET_PEER_UNTRUSTED;
	if (about_certificate(
		ERR_GET_REASON(s->tls_error) - SSL_AD_REASON_OFFSET))
		return NET_PEER_DISTRUSTS;
	if (BIO_number_read(SSL_get_rbio(s->ssl)) == 0)
		return NET_PEER_HUNG_UP;
	return NET_TLS_FAILED;
}

/* Refusals that share a slot share its quiet time; the metric counts all. */
static bool
may_log(struct world *w, struct str peer, enum net_refusal kind)
{
	static _Atomic uint64_t
	    quiet_until[sizeof texts / sizeof *texts][QUIET_SLOTS];
	_Atomic uint64_t *slot =
	    &quiet_until[kind][XXH3_64bits(peer.p, peer.len) % QUIET_SLOTS];
	uint64_t now_us = world_mono_us(w), until_us = atomic_load(slot);

	return now_us >= until_us && atomic_compare_exchange_strong(
					 slot, &until_us, now_us + QUIET_US);
}

const char *
net_tls_refused(struct world *w, const char *peer, bool accepted,
    enum net_refusal kind, const char *detail)
{
	const char *colon = strrchr(peer, ':');
	struct str who = str_c(peer);

	/* The port of a peer that connects is new each time. */
	if (accepted && colon)
		who.len = (size_t)(colon - peer);
	metric_inc(M_TLS_HANDSHAKES_FAILED);
	if (may_log(w, who, kind))
		LOG(w, LOG_WARN, "tls", "peer_refused",
		    "%s=%s why=\"%s%s%s\" hint=\"%s\"",
		    accepted ? "from" : "to", peer, texts[kind].why,
		    detail ? ": " : "", detail ? detail : "", texts[kind].hint);
	return texts[kind].why;
}

/* ---- the time for a handshake ---- */

/* Handshakes that time out and are repeated keep a slow machine too busy to
 * complete any. So the limit is twice the time of the last one. It starts low,
 * because a link that drops large packets must soon get a detour. Addresses
 * with the same hash share a limit. */
#define PACES 256u

static _Atomic uint64_t last_took_us[PACES];

static _Atomic uint64_t *
pace_of(const char *peer)
{
	return &last_took_us[XXH3_64bits(peer, strlen(peer)) % PACES];
}

uint64_t
net_tls_limit_us(const char *peer)
{
	uint64_t us = 2 * atomic_load(pace_of(peer));

	return u64_min(u64_max(us, NET_CONNECT_US), NET_CONNECT_MAX_US);
}

void
net_tls_took(const char *peer, uint64_t took_us)
{
	atomic_store(pace_of(peer), took_us);
}
