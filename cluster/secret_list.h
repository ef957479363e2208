/* Describes the keys and certificates that this process uses, for
 * skaidb.secrets. The list reveals none of them. */
#ifndef CLUSTER_SECRET_LIST_H
#define CLUSTER_SECRET_LIST_H

#include "cluster/keyring.h"
#include "cluster/msg.h"

struct cl_secret_list {
	struct arena *arena;
	struct cl_secrets msg;
	uint32_t cap;
};

/* `listens`: the process is a node, and counts its connections next. */
void cl_secret_list_init(struct cl_secret_list *list, struct arena *a,
    const struct cl_keyring *keyring, bool listens);
/* Counts a connection that a peer has opened with this key. */
void cl_secret_list_count(
    struct cl_secret_list *list, const struct cl_cluster_key *key);

#endif
