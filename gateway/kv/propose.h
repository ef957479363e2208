/* One group's proposal, from its first send to its outcome (CONSENSUS 3.5).
 * The decisions are the pure function gw_propose_step; gw_propose_run is the
 * fiber that waits between them, for many groups at once. */
#ifndef GATEWAY_KV_PROPOSE_H
#define GATEWAY_KV_PROPOSE_H

#include "gateway/worker/leaders.h"
#include "gateway/worker/peer.h"
#include "gateway/worker/stmt.h"

/* ---- deciding ---- */

/* What is known of an operation's sends: each that left either was surely not
 * proposed (refused), or has an unknown fate. */
struct gw_op {
	uint32_t sends;   /* that left; the next one is number sends + 1 */
	uint32_t refused; /* of these, surely not proposed */
	bool stage;       /* of a transaction that something else decides: what
			   * is out when it ends does nothing */
};

enum gw_event_kind {
	GW_EVENT_START,    /* nothing happened yet, or the pause is over */
	GW_EVENT_NOT_SENT, /* the send did not leave */
	GW_EVENT_LOST,     /* it left, and its answer never comes */
	GW_EVENT_UNKNOWN, /* it was proposed, and its fate is not known there */
	GW_EVENT_APPLIED,
	GW_EVENT_FALSE,
	GW_EVENT_REFUSED,  /* reason */
	GW_EVENT_FAIL,     /* proposed says whether it may have been */
	GW_EVENT_DEADLINE, /* while pausing: no send is out */
	GW_EVENT_CANCEL    /* while pausing: no send is out */
};

struct gw_event {
	enum gw_event_kind kind;
	enum cl_refusal reason;
	bool proposed;
	bool stale; /* the newest catalog no longer has the table at the version
		     * the proposal names; NOT_SENT: nor its placement */
};

enum gw_action {
	GW_DO_SEND,     /* now, with number sends + 1: tell by gw_op_sent */
	GW_DO_PAUSE,    /* until it is worth another send, maybe not at all;
			 * then GW_EVENT_START */
	GW_END_APPLIED, /* the rest are ends */
	GW_END_FALSE,
	GW_END_FAILED, /* surely not applied */
	GW_END_STALE,  /* surely not applied, and never will be as it is */
	GW_END_LOST    /* nobody here knows: 40003 */
};

enum gw_action gw_propose_step(struct gw_op *op, const struct gw_event *ev);
/* A send left (or was handed to the link, whose GW_NOT_SENT takes it back). */
void gw_op_sent(struct gw_op *op);
const char *gw_refusal_text(enum cl_refusal r);

/* ---- running ---- */

/* What is sent in a proposal's place, to the leader of its group, and followed
 * up in the same way. */
struct gw_errand {
	uint16_t kind;    /* enum cl_msg_kind */
	const char *what; /* what it carries out, for errors */
	/* The message of the next send, with ids and deadline as in `p`; NULL:
	 * the catalog lacks a group that it names. */
	const void *(*message)(struct gw_errand *e, const struct cl_propose *p,
	    const struct cl_catalog *now);
	/* Its answer as one to a proposal, NULL if it is none; without this it
	 * must be one. */
	const struct cl_proposed *(*answer)(
	    struct arena *a, const struct gw_call *c);
	/* Does it name a group for a row that lies in another one by now? NULL:
	 * its rows are the proposal's. */
	bool (*moved)(struct gw_errand *e, const struct cl_catalog *now);
	/* The i-th group that it reaches beside the proposal's own; false:
	 * there are no more. NULL: none. */
	bool (*group)(struct gw_errand *e, uint32_t i, uint32_t *placement,
	    uint16_t *slot);
	/* As gw_op.stage. It is no operation, and has no id; it ends when it
	 * would have to wait for others, and when one beside it has not ended
	 * as GW_END_APPLIED. */
	bool stage;
	/* Changes the later messages into ones that only fail a precondition.
	 * NULL: such a proposal is sent in their place. */
	void (*withdraw)(struct gw_errand *e, struct arena *a);
};

struct gw_proposal {
	/* Group, conditions and writes, by the caller; the epoch follows the
	 * slot map, the operation id and deadline are filled in. */
	struct cl_propose msg;
	struct gw_errand *errand;     /* NULL: msg itself is sent */
	const char *unknown_sqlstate; /* NULL: a statement's */
	enum gw_action outcome;       /* GW_END_APPLIED .. GW_END_LOST */
	const struct cl_proposed
	    *answer;     /* with GW_END_APPLIED, GW_END_FALSE; else that to the
			  * last send, or NULL */
	struct err *err; /* with the others */

	/* By the caller: it asks for the outcome of an earlier request to
	 * msg.epoch, which counts as a send without an answer. */
	bool in_doubt;

	/* While it runs. */
	struct gw_op op;
	struct gw_aim aim; /* at which member of the group */
	struct gw_peer *peer;
	struct gw_call *call;    /* of the last send */
	struct gw_call *earlier; /* only what a mutation still listens to */
	uint64_t sent_us;
	enum gw_action doing;
	uint64_t until_us; /* end of the pause, or of waiting for the answer */
	const char *why;   /* the last thing that went wrong */
	const char *sqlstate, *fail_hint;
	bool away; /* a group of it has no majority */
	/* Set while the operation is withdrawn: the refusal that names a locked
	 * row, and the proposal that is sent instead, if any. */
	const struct cl_proposed *held;
	struct cl_propose *withdrawal;
};

/* Carries out n proposals side by side, in the calling fiber, to their ends;
 * each is a new operation. Conditions and writes must be within one frame.
 * After a cancel, sends that left are still followed for a short while. */
void gw_propose_run(
    struct gw_stmt *s, struct arena *a, struct gw_proposal *ps, size_t n);
/* It failed since another session has locked a row: the refusal that says which
 * one, to be waited for (gw_rowlocks_await) before it is proposed again. Or
 * NULL. */
const struct cl_proposed *gw_proposal_held(const struct gw_proposal *p);
/* Returns a precondition that is never true, on a key of the proposal. */
struct cl_cond gw_propose_false_cond(const struct cl_propose *m);
/* Returns the error for an unknown outcome. */
struct err *gw_propose_lost(struct arena *a, const struct gw_proposal *p);
/* Marks the statement as stale, and returns the error that says so. */
struct err *gw_propose_stale(struct gw_stmt *s, struct arena *a);

#endif
