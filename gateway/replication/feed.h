/* The change feed: it reads an interval of stamps from the journal, sorts it
 * into transactions, and passes these to an output plugin. Before a slot has a
 * journal, it reconstructs them from row versions
 * (doc/internals/logical-replication.md). */
#ifndef GATEWAY_REPLICATION_FEED_H
#define GATEWAY_REPLICATION_FEED_H

#include "gateway/replication/output.h"
#include "gateway/replication/slot.h"

struct gw_feed {
	/* The consumer has been given all commits up to this stamp. */
	cl_stamp position;
	/* The consumer may lower this to get no commit with a higher LSN. */
	cl_stamp last;
	/* A part of the next one has been sent, so an error ends the feed. */
	bool in_transaction;
	/* The consumer sets this to stop after the present transaction. */
	bool enough;
	/* The slot's job, which reports u->status until gw_feed_close. */
	struct gw_job *job;
	struct gw_output output;
};

/* Opens a feed from the slot's confirmed position, in the slot's arena. The
 * caller has set charset, emit, warn and arg in `output`. */
struct err *gw_feed_open(struct gw_slot_use *u, struct arena *a,
    const struct gw_output *output, const struct wire_param_pair *options,
    uint32_t n_options, struct gw_feed **out);
/* Returns the position after the newest commit. With `fresh`, it has also
 * reached the cluster's time, and every acknowledged commit for certain. */
struct err *gw_feed_target(
    struct gw_feed *f, struct arena *a, bool fresh, cl_stamp *out);
/* Skips the commits that end at or before the LSN. 22023 if it is in the
 * future, where it would hide commits that are yet to come. */
struct err *gw_feed_skip_to(struct gw_feed *f, struct arena *a, uint64_t lsn);
/* Advances by one interval towards `target`. It may only adapt the length of
 * the next one. If history is missing, it invalidates the slot. */
struct err *gw_feed_advance(
    struct gw_feed *f, struct arena *a, cl_stamp target);
void gw_feed_close(struct gw_feed *f);

#endif
