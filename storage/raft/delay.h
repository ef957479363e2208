/* Measures the delay that this node adds to a request, whatever its cause
 * (doc/internals/sick-nodes.md). The probes do not depend on the load, so a
 * node that leads nothing still learns whether it has recovered. */
#ifndef STORAGE_RAFT_DELAY_H
#define STORAGE_RAFT_DELAY_H

#include "storage/raft/link.h"
#include "storage/runtime/conn.h"

/* The delay of a node whose data does not reach most of its peers. */
#define ST_DELAY_ENDLESS_US 60000000u

/* Once for each heartbeat interval: starts the probes that are due. */
void st_delay_review(struct st_node *n);
/* A heartbeat that was sent at `sent_us` has just ended. */
void st_delay_note_beat(struct st_link *l, uint64_t sent_us, bool answered);
struct err *st_delay_serve_probe(struct st_request *r, void *msg);

/* The delay during most of the last seconds; 0 if it is not measured. */
uint64_t st_delay_us(const struct st_node *n);
/* Whether this link is among those by which the node is judged. */
bool st_delay_is_measured(const struct st_link *l);
/* The parts of the delay, as fields of a log line. */
const char *st_delay_describe(const struct st_node *n, struct arena *a);
/* Discards all samples. */
void st_delay_forget(struct st_node *n);

#endif
