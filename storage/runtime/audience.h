/* Tracks for how long a node has revealed commits to only one gateway process.
 * If all nodes say so, that process has heard of every commit that any client
 * knows (doc/internals/snapshots.md, "Ceilings"). */
#ifndef STORAGE_RUNTIME_AUDIENCE_H
#define STORAGE_RUNTIME_AUDIENCE_H

#include "cluster/msg.h"
#include "cluster/stamp.h"

#define ST_GATEWAY_ID 16u

/* Times are monotonic. Both begin at the node's start. */
struct st_audience {
	uint8_t gateway[ST_GATEWAY_ID]; /* that got the last reply */
	uint64_t last_us;
	uint64_t others_us; /* of the last reply to any other */
	/* The newest write at the last reply whose timestamp was below it. */
	cl_stamp understated;
};

/* Whether a client may learn of a commit from a reply of this kind. */
bool st_reply_reveals(enum cl_msg_kind kind);
/* Notes such a reply. With `gateway` NULL, it counts against all gateways. */
void st_audience_note(
    struct st_audience *x, const uint8_t *gateway, uint64_t now_us);
/* Returns the time of the last such reply to another gateway than this one. */
uint64_t st_audience_others_us(
    const struct st_audience *x, const uint8_t *gateway);

#endif
