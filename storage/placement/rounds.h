/* Work on all slots of a placement that the leader of the catalog's group sees
 * to: it asks the leaders of the slots, again and again, until each says that
 * it is done.  It keeps nothing that another could not find out: who leads the
 * catalog next goes on. */
#ifndef STORAGE_PLACEMENT_ROUNDS_H
#define STORAGE_PLACEMENT_ROUNDS_H

#include "storage/raft/group.h"

/* A question to one member about slots that it may lead. */
struct st_question {
	uint32_t member;
	struct cl_slot_ref *slots;
	uint32_t n;
	uint64_t wait_us; /* the answer may take so long */
};

struct st_rounds {
	struct st_node *node;
	struct arena *arena;
	const struct cl_placement *placement; /* of a pinned catalog */
	void *arg;
	/* Is it still to be done? NULL: it is. */
	bool (*wanted)(const struct st_rounds *r);
	/* Nothing begins before the leaders of all slots have answered. */
	bool together;
	/* Some slot waits for a node that is down: others are to have their
	 * turn as soon as nothing gets done. */
	bool waits;
	const bool *only; /* by group: whether to ask it; NULL: ask all */
	/* In a fiber: the answer, in the order of the slots; NULL: none came.
	 * `a` is freed once it is taken. */
	const struct cl_progress *(*ask)(
	    struct st_rounds *r, struct arena *a, const struct st_question *q);

	uint64_t slots_version; /* of the catalog when it began */
	struct st_round_slot *slots;
	uint32_t left, heard;
	uint32_t hints; /* who leads, as others said: to be asked next */
	bool failed;
};

enum st_rounds_end {
	ST_ROUNDS_DONE,
	ST_ROUNDS_FAILED, /* some leader said so */
	/* Not wanted any more, or another one's to do, or to be begun anew; or
	 * nothing got done for a while, and others are to have their turn. */
	ST_ROUNDS_OVER
};

/* Returns `only` for a single group. */
bool *st_rounds_only(
    struct arena *a, const struct cl_placement *p, uint16_t group);
/* In a fiber. */
enum st_rounds_end st_rounds_run(struct st_rounds *r);
/* After a run: whether every group that was asked has reported success. */
bool st_rounds_are_done(const struct st_rounds *r);

/* What a member says to such a question. */
typedef void st_slots_serve(struct st_node *n, struct arena *a, const void *msg,
    uint64_t catalog, uint64_t deadline_us, struct cl_progress *out);
/* The groups of these slots, in `a`. */
struct st_gid *st_rounds_gids(struct arena *a, uint32_t placement,
    const struct cl_slot_ref *slots, uint32_t n);
/* Of all these slots nothing is known yet. */
void st_rounds_unknown(struct arena *a, const struct cl_slot_ref *slots,
    uint32_t n, struct cl_progress *out);
/* For `ask`: sends `msg`; `serve` answers for this member. NULL: no answer, or
 * not one to the question. */
const struct cl_progress *st_rounds_ask(struct st_rounds *r, struct arena *a,
    const struct st_question *q, enum cl_msg_kind kind, const void *msg,
    st_slots_serve *serve);

bool st_leads_catalog(struct st_node *n);

/* Starts a fiber that looks for such work as long as the node serves. `next`:
 * the first thing to do whose id is above `after`, by the catalog; 0: there is
 * none. `work` does it, or some of it. */
struct st_rounds_work {
	uint32_t (*next)(const struct cl_catalog *c, uint32_t after);
	void (*work)(struct st_node *n, uint32_t id);
};
void st_rounds_start(
    struct st_node *n, const char *name, const struct st_rounds_work *w);

#endif
