/* Notifications that a worker's sessions have committed. One fiber sends them
 * in numbered batches, one batch at a time, and retries each until the relay
 * confirms it. */
#ifndef GATEWAY_RELAY_OUTBOX_H
#define GATEWAY_RELAY_OUTBOX_H

#include "gateway/relay/channels.h"
#include "gateway/relay/relay.h"

/* A transaction may commit no notifications while this much is unsent. */
#define GW_OUTBOX_BYTES (64u << 20)

struct gw_outbox;

struct gw_outbox *gw_outbox_new(struct world *w, struct gw_relay *r);
void gw_outbox_stop(struct gw_outbox *o);
size_t gw_outbox_bytes(const struct gw_outbox *o);
/* What a notification counts toward the limits. */
size_t gw_notification_bytes(const struct cl_notification *n);

/* A commit between gw_outbox_open and gw_outbox_close. */
struct gw_opening {
	struct list link;
	uint64_t number;             /* 0: it is not open */
	struct gw_channels channels; /* the caller adds them */
};

/* Beyond so many channels, a commit counts as notifying its whole database. */
#define GW_COMMIT_CHANNELS_MAX 1024u

/* Before a commit: tells listening workers that notifications may follow, so
 * that they hold later ones back, and notice if this worker dies first.
 * gw_outbox_close ends that, after the notifications were added. */
uint64_t gw_outbox_open(struct gw_outbox *o, struct gw_opening *commit);
/* Tells them of the channels that an open commit has gained. */
uint64_t gw_outbox_announce(struct gw_outbox *o);
void gw_outbox_close(struct gw_outbox *o, struct gw_opening *commit);
/* Queues copies of the items of a transaction that committed at `stamp`. */
uint64_t gw_outbox_add(struct gw_outbox *o, const struct gw_opening *commit,
    cl_stamp stamp, const struct cl_notification *items, uint32_t n);
/* Waits until every listening worker has what one of these functions
 * returned `ticket` for. False at the deadline or after a cancel; the outbox
 * keeps trying. */
bool gw_outbox_wait(struct gw_outbox *o, uint64_t ticket, uint64_t deadline_us);

/* Answers GW_LETTER_SURVEY. */
void gw_outbox_report(struct gw_outbox *o, struct buf *answer);

#endif
