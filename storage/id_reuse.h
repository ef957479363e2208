/* Prepares the ids of dropped objects for reuse (doc/internals/ids.md). The
 * catalog leader takes a lap through its states, and asks every node before the
 * steps that rely on it. It keeps nothing that its successor would need. */
#ifndef STORAGE_ID_REUSE_H
#define STORAGE_ID_REUSE_H

#include "storage/runtime/conn.h"

/* Why a node does not agree to the next step. The numbers are on the wire. */
enum st_lap_obstacle {
	ST_LAP_AGREED = 0,
	ST_LAP_UNREACHED = 1,
	ST_LAP_CATALOG = 2, /* its catalog has another state */
	ST_LAP_HISTORY = 3, /* a request or a hold may still need the old ids */
	ST_LAP_GROUP = 4,   /* a replica's log or state may have them */
	ST_LAP_DATA = 5,    /* it has yet to purge their data */
	ST_LAP_DISK = 6,    /* its disk is full */
	ST_LAP_OBSTACLES
};

void st_id_reuse_start(struct st_node *n);
/* Answers LAP_CHECK. */
struct err *st_lap_check_serve(struct st_request *r, void *msg);
/* Refuses a gateway whose catalog may have the former owners of reused ids. */
struct err *st_id_reuse_admit(struct st_request *r);

#endif
