/* A worker's end of the relay (doc/internals/gateway-relay.md): one fiber polls
 * the catalog leader for letters from other workers, and any fiber can send a
 * letter and collect the answers. */
#ifndef GATEWAY_RELAY_RELAY_H
#define GATEWAY_RELAY_RELAY_H

#include "gateway/worker/stmt.h"
#include "gateway/worker/worker.h"

struct gw_outage;
struct gw_relay;

/* Called by the polling fiber, or by a letter's sender. None of them may wait.
 */
struct gw_relay_events {
	/* Handles a letter, and may encode an answer into `answer`. A letter
	 * can arrive twice. `msg` lasts until the call returns. */
	void (*letter)(
	    void *arg, uint16_t kind, const void *msg, struct buf *answer);
	/* This worker may have missed notifications. */
	void (*missed)(void *arg);
	/* The roster is current; follows the letters of each poll. */
	void (*roster)(void *arg);
	void *arg;
};

/* Starts polling, and keeps w->number unique in the cluster. */
struct gw_relay *gw_relay_start(
    struct gw_worker *w, const struct gw_relay_events *events);
void gw_relay_stop(struct gw_relay *r);
uint64_t gw_relay_id(const struct gw_relay *r);
bool gw_relay_in_roster(const struct gw_relay *r, uint64_t worker);
/* Returns a number that rises whenever this worker learns of another roster, or
 * 0 before the first one; and the workers in that roster. */
uint64_t gw_relay_roster_number(const struct gw_relay *r);
uint32_t gw_relay_roster_size(const struct gw_relay *r);
/* False at feature level 2, whose nodes have no relay. */
bool gw_relay_possible(const struct gw_relay *r);
/* Waits briefly for the first attempt to attach, which settles w->number. */
void gw_relay_await_number(struct gw_relay *r);

/* Whether the cluster has catalog leases and ordered notifications. */
bool gw_relay_is_strict(const struct gw_relay *r);
/* Whether batches of notifications have GW_MARKER_CHANNEL. */
bool gw_relay_lists_channels(const struct gw_relay *r);
/* Waits until the worker's catalog has every change that was acknowledged
 * before this call, which takes no time under a lease. Returns false if that is
 * still uncertain at the deadline. With deadline 0, callers wait only during
 * the first moments of an outage. */
bool gw_relay_await_catalog(struct gw_relay *r, uint64_t deadline_us);
/* The same, but also returns true as soon as gw_outage_is_frozen. */
bool gw_relay_await_definitions(struct gw_relay *r, uint64_t deadline_us);
struct gw_outage *gw_relay_outage(const struct gw_relay *r);
/* After a catalog change: waits until every worker knows of it or has lost its
 * lease. A cancel does not end the wait. */
void gw_relay_announce_catalog(struct gw_relay *r);

/* Counts one more listener, and waits until the relay forwards notifications to
 * this worker. Returns false, with nothing counted, at the deadline or after a
 * cancel. */
bool gw_relay_listen(struct gw_relay *r, uint64_t deadline_us);
void gw_relay_unlisten(struct gw_relay *r);

struct gw_letter {
	uint64_t to; /* a worker; 0: all, including this one */
	uint16_t kind;
	const void *msg; /* at most CL_RELAY_BODY_MAX bytes when encoded */
	uint64_t deadline_us;
	/* This worker may handle it before the relay has ordered it among other
	 * letters, which saves a poll. Only with `to` 0. */
	bool unordered;
};
/* Sends a letter, retrying across relay changes, until all addressees have
 * answered or left the roster. Returns the answers in `a`; NULL at the deadline
 * or after a cancel, when some addressees may have received the letter. */
const struct cl_relay_sent *gw_relay_send(
    struct gw_relay *r, struct arena *a, const struct gw_letter *letter);
/* Sends a letter to all workers, and calls `take` with each answer, decoded in
 * `a` as a message of that kind. */
struct err *gw_relay_gather(struct gw_stmt *s, struct arena *a,
    struct gw_letter letter, uint16_t answer_kind,
    void (*take)(void *arg, void *msg), void *arg);
/* Makes one attempt to send it to the workers of a witness's gateways. */
const struct cl_relay_sent *gw_relay_send_to_witness(struct gw_relay *r,
    struct arena *a, uint32_t member, const struct gw_letter *letter);
/* The error of a statement for which one of these calls has failed. */
struct err *gw_relay_unreached(struct gw_stmt *s, struct arena *a);

#endif
