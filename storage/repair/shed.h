/* A follower without room for rows cannot reach the deletions that follow them
 * in the log. So if the group's other replicas have become smaller than its
 * own, it *sheds* its rows: it installs a Raft snapshot, which removes them all
 * before the first page. It does so only if a quorum of complete replicas
 * remains. */
#ifndef STORAGE_REPAIR_SHED_H
#define STORAGE_REPAIR_SHED_H

#include "storage/runtime/conn.h"

/* In a fiber, periodically. */
void st_shed_sweep(struct st_node *n, struct arena *a);
/* The handler of REPLICA_SIZE_GET. */
struct err *st_shed_serve_size(struct st_request *r, void *msg);

#endif
