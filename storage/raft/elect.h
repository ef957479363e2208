/* Who leads a group: campaigns, votes, and what a request for the group finds
 * (CONSENSUS 1, 4; Raft 5.2).  Nothing ticks: a group elects a leader when a
 * request, a sweep or a move needs one. */
#ifndef STORAGE_RAFT_ELECT_H
#define STORAGE_RAFT_ELECT_H

#include "storage/raft/group.h"

/* Why a group is not led here, and by whom, as far as known (0: not). */
struct st_refusal {
	enum cl_refusal why;
	uint32_t leader;
};

/* In a fiber: the group, loaded; NULL with the reason when this node is no
 * member. Waits a little for a catalog that the sender has seen (`catalog`) and
 * this node not yet. */
struct st_group *st_group_open(struct st_node *n, struct st_gid gid,
    uint64_t catalog, uint64_t deadline_us, enum cl_refusal *why);
/* In a fiber: the group, led by this member and serving; campaigns if no other
 * leads it and it is this one's turn. */
struct st_group *st_group_lead(struct st_node *n, struct st_gid gid,
    uint64_t catalog, uint64_t deadline_us, struct st_refusal *why);
/* The same, without the wait for the term's first commit. That may need the
 * replica which the caller is about to rebuild. */
void st_group_elect(struct st_node *n, struct st_gid gid, uint64_t catalog,
    uint64_t deadline_us, struct st_refusal *why);
/* st_group_lead for many at once: they are opened side by side, sharing their
 * flushes. True when all serve; else who[i] says for each. */
bool st_groups_lead(struct st_node *n, const struct st_gid *gids, size_t count,
    uint64_t catalog, uint64_t deadline_us, struct st_refusal *who);

/* The member's turn to lead it when nobody does? (For housekeeping.) */
bool st_group_turn(struct st_group *g);

/* Who leads it, as far as this member knows; 0: nobody. */
uint32_t st_group_follows(struct st_group *g);

/* Nobody is known to lead it, and enough members are there to elect one. */
bool st_group_headless(struct st_group *g);

/* For a replica that has refused a candidate with a shorter log: starts its own
 * election in the background, if it can. The requests that need a leader wait
 * at the candidate, so none would start it. */
void st_group_stand_in(struct st_group *g);

/* That node has stepped down everywhere. Its groups elect leaders in the
 * background, so that no statement waits for one election after another. */
void st_groups_succeed(struct st_node *n, uint32_t leader);
/* Whether other nodes can take over all that this node serves. */
bool st_groups_have_successors(struct st_node *n);

/* For a corrupt replica that has found no leader to send it a snapshot. If the
 * corrupt replicas are a majority, every sound one may lack an entry of theirs,
 * and then cannot be elected. So after a while this starts an election in the
 * background. The winner only replicates its log, which is correct, and steps
 * down. It serves no request and sends no snapshot. */
void st_group_relay_log(struct st_group *g);

/* ---- campaign.c ---- */

/* In a fiber: one attempt. The group is FOLLOWING before, and LEADING, or not,
 * after. */
void st_group_campaign(struct st_group *g);
/* Nothing keeps this member from one now (elect.c). */
bool st_group_may_stand(struct st_group *g);
/* In a fiber of the leader: another member, which keeps up, is to lead instead.
 * If it does not come to that, whoever is asked next stands. */
void st_group_hand_over(struct st_group *g, uint32_t member);
/* LEAD; false: not now, it is to be said again. */
bool st_lead_serve(struct st_node *n, uint32_t from, const struct cl_lead *m);

/* For a replica that is being rebuilt: takes over a ballot that a leader has
 * handed to it, so that it can release that leader from its promise. */
void st_group_decline(struct st_group *g);

/* `canvass`: only what it would say. */
struct err *st_vote_serve(struct st_node *n, struct arena *a, uint32_t from,
    const struct cl_vote *m, bool canvass, struct cl_voted *out);

/* The first entry of a new term is stamped above this, which no snapshot that
 * an earlier leader has served exceeds. `read_bound` is the highest that the
 * voters have reported. */
cl_stamp st_group_term_floor(const struct st_group *g, cl_stamp read_bound);

#endif
