/* Retries of requests to nodes: the backoff, when to give up, and which replica
 * to ask next (doc/internals/retries.md). */
#ifndef GATEWAY_WORKER_RETRY_H
#define GATEWAY_WORKER_RETRY_H

#include "gateway/worker/stmt.h"
#include "gateway/worker/worker.h"

/* Pauses after failed attempt n (from 1), and returns NULL if another may
 * begin. After a cancel or the deadline it returns the statement's error, with
 * `why` as its detail. `why` is NULL if no node has failed. */
struct err *gw_retry(
    struct gw_stmt *s, struct arena *a, unsigned n, const char *why);
/* As gw_retry, for a request that skips the nodes whose connections have
 * failed, and only starts to connect to them. It gives up as soon as there has
 * been time to reconnect since the first attempt began at `begun_us`. */
struct err *gw_retry_briefly(struct gw_stmt *s, struct arena *a, unsigned n,
    uint64_t begun_us, const char *why);

/* One attempt of a request to the leader of the catalog's group. */
struct gw_attempt {
	struct gw_worker *worker;
	struct gw_aim *aim; /* kept from one attempt to the next */
	uint16_t kind;
	struct gw_peer *peer; /* NULL: gw_attempt_begin chooses it */
	struct gw_route to;
};

/* Returns whether to send to t->peer, which is skipped if known to be down. */
bool gw_attempt_begin(struct gw_attempt *t);
/* Records the reply's refusal (0: served) and the leader that it names. Returns
 * false if the next attempt must follow a pause. */
bool gw_attempt_end(
    struct gw_attempt *t, bool replied, uint8_t refusal, uint32_t leader);

/* A read at the catalog's leader. */
struct gw_catalog_read {
	struct str key;
	/* Several keys in place of `key`. The reply may have only the first
	 * ones. */
	const struct str *keys;
	uint32_t n_keys;
	cl_stamp snapshot;    /* 0: the newest version */
	uint64_t patience_us; /* with one replica, if there are others */
	struct gw_aim aim;
	const struct cl_rows *reply; /* the row, or CL_REFUSE_TOO_OLD */
	const char *why;             /* the last failure, unless ... */
	enum cl_refusal refusal;     /* ... that was a refusal */
};
/* Makes one attempt, which may set r->reply. Returns as gw_attempt_end. */
bool gw_attempt_read(struct gw_worker *w, struct arena *a,
    struct gw_catalog_read *r, uint64_t deadline_us);

#endif
