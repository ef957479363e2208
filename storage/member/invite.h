/* A node that waits for a cluster to take it in: ALTER CLUSTER ADD NODE. */
#ifndef STORAGE_MEMBER_INVITE_H
#define STORAGE_MEMBER_INVITE_H

#include "storage/runtime/node_int.h"

/* In the start fiber, for a directory without identity: until it is a member of
 * who has invited it, or the node stops. */
struct err *st_invited(struct st_node *n, struct arena *a);
/* INVITE at the node that waits, and at a member, which asks it. 42710 when
 * that one is a member of this cluster already, 28000 of another. */
struct err *st_invite_serve(struct st_node *n, struct arena *a,
    const struct cl_invite *m, uint64_t deadline_us, struct cl_joined *out);

#endif
