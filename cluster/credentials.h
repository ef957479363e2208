/* The secrets with which a caller opened a connection to a node, and when it
 * must replace or close that connection (doc/internals/transport.md). */
#ifndef CLUSTER_CREDENTIALS_H
#define CLUSTER_CREDENTIALS_H

#include "base/world.h"
#include "cluster/keyring.h"

struct cl_credentials {
	const struct cl_cluster_key *key; /* NULL before the WELCOME */
	const struct cl_cluster_key
	    *via_key; /* of a forwarding node, or NULL */
	uint64_t tls_generation;
	/* From a change of the secrets to the first attempt at a renewal. It is
	 * random with TLS, so that the handshakes do not all come at once. */
	uint64_t renewal_delay_us;
};

/* For a connection that is about to be opened. */
struct cl_credentials cl_credentials_begin(struct world *w);
/* Whether a key has left the keyring. The connection must then be closed. */
bool cl_credentials_revoked(
    const struct cl_credentials *c, const struct cl_keyring *r);

/* Paces the attempts to replace a connection. Zeroed at first. */
struct cl_renewal {
	uint64_t generation; /* of the secrets at the last attempt */
	uint64_t pause_us, due_us;
};

/* Whether the caller should now try to replace an open connection, because it
 * does not use the current key or TLS files. A true result counts as an
 * attempt. Attempts are repeated, since the node may not have the key yet. */
bool cl_renewal_begin(struct cl_renewal *x, const struct cl_credentials *c,
    const struct cl_keyring *r, uint64_t now_us);

#endif
