/* Connection strings in the two forms of libpq: keyword=value and URIs. No
 * error quotes a value or a fragment, because it might be the password. */
#ifndef WIRE_CONNINFO_H
#define WIRE_CONNINFO_H

#include "wire/msg.h"

#define WIRE_CONNINFO_MAX 8192u /* bytes */
#define WIRE_HOSTS_MAX    32u

enum wire_sslmode {
	WIRE_SSL_DISABLE,
	WIRE_SSL_ALLOW,
	WIRE_SSL_PREFER,
	WIRE_SSL_REQUIRE,
	WIRE_SSL_VERIFY_CA,
	WIRE_SSL_VERIFY_FULL
};

struct wire_host {
	const char *name;    /* for certificates and messages */
	const char *address; /* host:port or unix:/path */
	uint16_t port;
	bool is_unix;
};

/* A text that was not given is NULL. */
struct wire_conninfo {
	struct wire_host hosts[WIRE_HOSTS_MAX]; /* in the order to try them */
	uint32_t n_hosts;
	const char *user, *password, *dbname, *options, *application_name;
	const char *sslrootcert, *sslcert, *sslkey, *sslcrl;
	enum wire_sslmode sslmode;
	bool direct_tls;            /* by sslnegotiation */
	uint32_t connect_timeout_s; /* 0: the caller's default */
	bool wants_primary;         /* by target_session_attrs */
};

/* 42601 for a malformed string, and 0A000 for an unsupported option. */
struct err *wire_conninfo_read(
    struct arena *a, struct str text, struct wire_conninfo *out);

#endif
