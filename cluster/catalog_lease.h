/* The lease under which a gateway worker uses its cached catalog; see
 * doc/internals/gateway-relay.md. */
#ifndef CLUSTER_CATALOG_LEASE_H
#define CLUSTER_CATALOG_LEASE_H

#include "cluster/msg.h"

/* A lease has ended this long after the relay granted it. */
#define CL_CATALOG_LEASE_US 1000000u
/* A worker trusts it for this long after it sent the poll that was answered.
 * The difference covers clock drift. */
#define CL_CATALOG_TRUST_US 950000u
/* The kind of letter that follows a catalog change. Its body is irrelevant: the
 * frame that carries it has the relay's catalog version. */
#define CL_LETTER_CATALOG CL_MSG_PING

#endif
