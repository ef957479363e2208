/* The other members as this node sees them: are they alive, what is there to
 * send to them, and what their heartbeats said.  What leases mean is in
 * lease.h.
 *
 * One heartbeat per node pair and beat, on a connection of its own, carries
 * leases and the commit indexes of groups with news (CONSENSUS 1, 4): an idle
 * group costs no message.  Members that share no group, and ask each other
 * nothing, only look now and then whether the other is there; how long one may
 * be silent follows from how often it is asked. */
#ifndef STORAGE_RAFT_LINK_H
#define STORAGE_RAFT_LINK_H

#include "storage/raft/group.h"
#include "storage/runtime/liveness.h"

/* Members that have nothing to do with each other beat so many times slower. */
#define ST_FAR_TIMES 10u

/* Heartbeats and senders to all members of the catalog, those to come
 * included. */
void st_links_start(struct st_node *n);
void st_links_wake(struct st_node *n);
/* In the drain fiber, with no group led any more: tells the others, so that
 * they need not wait for leases to end. */
void st_links_leave(struct st_node *n);
/* It is relied on for a while: its end is to be noticed soon. */
void st_link_use(struct st_node *n, uint32_t member);
/* Whether another node is alive, and fit to lead the group. */
bool st_link_leads(const struct st_group *g, uint32_t member);
/* Has a majority answered this member's heartbeats of late? One that is cut off
 * can neither lead nor be elected. */
bool st_group_heard(const struct st_group *g);
/* Its process, as an answer of it says: a new one has forgotten what it
 * acknowledged. */
void st_link_incarnation(struct st_link *l, uint32_t incarnation);

/* Whether no heartbeat has been missed since that time of world_watch_us. */
bool st_link_is_recent(const struct st_node *n, uint64_t at_us);

struct err *st_beat_serve(struct st_node *n, struct arena *a, uint32_t from,
    const struct cl_beat *m, struct cl_beaten *out);

#endif
