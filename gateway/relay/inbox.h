/* Notifications that have reached a worker. They are kept once, in the order of
 * their commits, until every listener that wants one of them has read it. */
#ifndef GATEWAY_RELAY_INBOX_H
#define GATEWAY_RELAY_INBOX_H

#include "gateway/relay/relay.h"

/* Above this, the listeners that are farthest behind are dropped. */
#define GW_INBOX_BYTES (128u << 20)

struct gw_inbox;

/* The caller sets the functions, none of which may wait. */
struct gw_listener {
	/* An empty channel stands for any channel. */
	bool (*wants)(
	    struct gw_listener *l, uint32_t database, struct str channel);
	/* It has something to read now. */
	void (*wake)(struct gw_listener *l);
	/* It was removed because it may have missed notifications. `why` is a
	 * literal sentence. */
	void (*dropped)(struct gw_listener *l, const char *why);

	struct list link;
	struct gw_batch *next; /* the first one it has not read, or NULL */
};

struct gw_inbox *gw_inbox_new(struct world *w);
size_t gw_inbox_bytes(const struct gw_inbox *in);
void gw_inbox_add(struct gw_inbox *in, struct gw_listener *l);
/* After gw_inbox_add: learns of the commits that were announced before the
 * worker had a listener. Returns false at the deadline or after a cancel. */
bool gw_inbox_survey(struct gw_inbox *in, struct gw_relay *r, struct arena *a,
    uint64_t deadline_us);
/* Does nothing for a listener that is not in the inbox. */
void gw_inbox_remove(struct gw_inbox *in, struct gw_listener *l);
/* Passes what the listener wants of its next batch to `take`, which must not
 * wait. Returns false if there is no such batch. */
bool gw_inbox_read(struct gw_inbox *in, struct gw_listener *l,
    void (*take)(struct gw_listener *l, const struct cl_notification *n));
/* Waits briefly for the transactions that have arrived, but are held back
 * behind a commit in progress: those that `l` wants, or all if it is NULL. */
void gw_inbox_await_held(struct gw_inbox *in, struct gw_listener *l);

/* The relay's events. */
void gw_inbox_receive(struct gw_inbox *in, const struct cl_notify *m);
void gw_inbox_missed(struct gw_inbox *in);
void gw_inbox_roster(struct gw_inbox *in, const struct gw_relay *r);

#endif
