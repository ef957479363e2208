/* TLS settings and contexts, on OpenSSL.  A context holds a certificate, its
 * key and the trusted certificate authorities.  Any thread may use a context
 * while another reloads it; a connection keeps what it was opened with.  Real
 * world only. */
#ifndef BASE_TLS_H
#define BASE_TLS_H

#include "base/conf.h"

struct bufferevent;
struct event_base;
struct tls_context;

enum tls_mode { TLS_OFF, TLS_OPTIONAL, TLS_REQUIRED };

/* The name of PostgreSQL's protocol in ALPN. */
#define TLS_POSTGRESQL "postgresql"
/* The first byte of a handshake. */
#define TLS_FIRST_BYTE 0x16

/* An established TLS connection. */
struct tls_info {
	const char *version; /* "TLSv1.3" */
	const char *cipher;
	int bits;
	bool protocol_agreed; /* both ends have named tls_files.protocol */
	/* The peer's verified certificate; all NULL if it presented none.
	 * peer_cn is also NULL unless the subject has exactly one common name
	 * without a zero byte. */
	const char *peer_cn;
	const char *peer_dn;         /* "/O=Example/CN=alice" */
	const char *peer_dn_rfc2253; /* "CN=alice,O=Example" */
	const char *peer_serial;     /* decimal */
	const char *issuer_dn;       /* in the form of peer_dn */
	/* Channel binding data of type tls-server-end-point (RFC 5929); empty
	 * if the certificate's signature algorithm defines none. */
	struct str end_point_hash;
};

/* ---- the contexts of the process ---- */

/* A context is NULL when its kind of connection does not use TLS. */
struct tls_process {
	struct tls_context *clients; /* SQL clients */
	enum tls_mode clients_mode;
	bool client_ca; /* tls.client_ca_file is set */
	struct tls_context *http;
	struct tls_context *cluster; /* between nodes and gateways */
	enum tls_mode cluster_mode;
};

/* Never NULL.  program_main fills it in before it starts the program; in other
 * processes, such as the simulator, TLS is off. */
const struct tls_process *tls_process(void);
/* Reads the settings below and loads the files, before any thread starts.
 * `serves_clients`: the settings include TLS_CLIENT_CONF_ITEMS. */
struct err *tls_process_setup(
    struct arena *a, const struct conf *c, bool serves_clients);
/* For a node, before threads start: fails, as later reloads do, unless the
 * certificate is valid for the first of `addrs`, where peers will connect. */
struct err *tls_process_advertise(struct arena *a, const char *addrs);
/* Loads the files of all contexts again.  After an error none has changed. */
struct err *tls_process_reload(struct arena *a);
/* Replaces the whole; for tests. */
void tls_process_set(const struct tls_process *p);

/* Settings of all programs. */
#define TLS_CONF_ITEMS                                                         \
	{"tls.cert_file", CONF_TEXT, "", 0, 0, "FILE",                         \
	    "PEM file with this server's TLS certificate, followed by any "    \
	    "intermediate certificates. SIGHUP reloads all TLS files."},       \
	    {"tls.key_file", CONF_TEXT, "", 0, 0, "FILE",                      \
		"PEM file with the private key for tls.cert_file, without a "  \
		"passphrase. Its mode must be 0600, or 0640 if root owns "     \
		"it."},                                                        \
	    {"tls.ca_file", CONF_TEXT, "", 0, 0, "FILE",                       \
		"PEM file with the certificate authorities that sign the "     \
		"certificates of this cluster's nodes and gateways."},         \
	    {"tls.crl_file", CONF_TEXT, "", 0, 0, "FILE",                      \
		"PEM file with a certificate revocation list of every "        \
		"trusted certificate authority; empty: revocation is not "     \
		"checked."},                                                   \
	    {"tls.cluster", CONF_TEXT, "off", 0, 0, "MODE",                    \
		"Mutual TLS between nodes and gateways: off, optional (used "  \
		"with peers that support it) or required."},                   \
	{                                                                      \
		"tls.http", CONF_BOOL, "off", 0, 0, NULL,                      \
		    "Serve HTTPS instead of HTTP on http_listen."              \
	}

/* Further settings of the programs that serve SQL clients. */
#define TLS_CLIENT_CONF_ITEMS                                                  \
	{"tls.clients", CONF_TEXT, "", 0, 0, "MODE",                           \
	    "TLS for SQL clients that connect over TCP: off, optional or "     \
	    "required; empty: optional if tls.cert_file is set, otherwise "    \
	    "off."},                                                           \
	    {"tls.client_min_version", CONF_TEXT, "TLSv1.2", 0, 0, "VERSION",  \
		"Oldest protocol version that SQL clients may use: TLSv1.2 "   \
		"or TLSv1.3."},                                                \
	{                                                                      \
		"tls.client_ca_file", CONF_TEXT, "", 0, 0, "FILE",             \
		    "PEM file with the certificate authorities that sign the " \
		    "certificates of SQL clients; empty: clients are not "     \
		    "asked for a certificate."                                 \
	}

/* ---- single contexts ---- */

/* Paths; NULL or "" for none. */
struct tls_files {
	const char *cert;
	const char *key;
	const char *ca; /* with it, peers are asked for a certificate */
	const char *crl;
	bool mutual;          /* a peer without a certificate is refused */
	bool only_13;         /* so is one that lacks TLS 1.3 */
	const char *protocol; /* for ALPN; NULL for none */
};

/* The context lives until `a` is freed, and the paths must live as long. */
struct err *tls_context_new(
    struct arena *a, const struct tls_files *files, struct tls_context **out);
/* A context for connecting to another server. All files are optional. Without
 * `ca` the server's certificate is not verified at all, and without
 * `checks_host` its names are not. */
struct err *tls_context_outgoing(struct arena *a, const struct tls_files *files,
    bool checks_host, struct tls_context **out);

/* A bufferevent without a socket yet that accepts TLS.  It has the signature
 * that evhttp_set_bevcb wants; `ctx` is a struct tls_context. */
struct bufferevent *tls_bufferevent_accept(struct event_base *base, void *ctx);

#endif
