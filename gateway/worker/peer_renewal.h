/* The secrets that a worker's links use. */
#ifndef GATEWAY_WORKER_PEER_RENEWAL_H
#define GATEWAY_WORKER_PEER_RENEWAL_H

#include "cluster/keyring.h"

struct gw_peers;

struct cl_keyring *gw_peers_keyring(const struct gw_peers *ps);

#endif
