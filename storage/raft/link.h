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

#include "cluster/sickness.h"
#include "storage/raft/group.h"

#define ST_LINK_MAGIC 0x53544c4bu
/* Members that have nothing to do with each other beat so many times slower. */
#define ST_FAR_TIMES 10u

/* How soon what waits for a link is to be sent (pace.h). */
enum st_urgency {
	ST_SEND_NOTHING,
	ST_SEND_SPARE,  /* a quorum is expected without this member */
	ST_SEND_NEEDED, /* a commit waits for it */
	ST_SEND_NOW
};

struct st_link {
	uint32_t magic;
	struct st_node *node;
	uint32_t member;
	struct list link;           /* node.links */
	bool running;               /* its fibers */
	bool rests;                 /* it leads nothing, as it says */
	bool shares;                /* groups with this member */
	uint64_t used_us;           /* st_link_use */
	uint64_t beat_us;           /* between two heartbeats to it */
	struct cond turn;           /* that may have changed */
	uint64_t heard_us;          /* it answered a heartbeat, or sent one */
	uint64_t up_us;             /* since when it is heard of all the time */
	uint64_t since_us;          /* when the first heartbeat went to it */
	uint64_t answered_us;       /* it answered one */
	uint32_t incarnation;       /* of its process; 0: not known */
	struct cl_clock_read clock; /* as its last answer says */
	/* The clocks in that answer (time_sync.h); 0: not reported. */
	uint64_t system_us, calendar_us;

	/* How long it has not answered, or has answered without a break. Only
	 * time in which this node could have heard it counts. */
	uint64_t silent_us, steady_us;

	/* To send (replicate.c). */
	struct list dirty; /* struct st_progress */
	struct list news;
	struct cond work;
	uint32_t frames; /* under way */
	uint64_t pause_until_us;
	uint64_t pause_us;
	enum st_urgency urgency;
	size_t waiting_bytes;    /* of entries appended since the last frame */
	uint64_t sent_us;        /* the last frame */
	uint64_t waits_since_us; /* for an answer, while frames are under way */
	uint64_t wanted_us;      /* since when something waits to be sent */
	bool hedged; /* the answer is late, and other followers were hurried */
	uint64_t round_trip_us; /* of frames, as a moving average */

	/* Leases that it grants. */
	uint64_t grant_sent_us; /* when the heartbeat left that it answered */
	uint64_t grant_until_us;
	uint64_t lost_seen;

	/* Leases given to it. */
	uint64_t given_until_us;
	uint32_t given_incarnation;
	/* Groups in which this node left its ballot for another, until it says
	 * that it knows; numbered. */
	struct st_lost {
		struct st_gid gid;
		struct raft_term ballot;
		uint64_t number;
	} * lost;
	uint32_t n_lost, cap_lost;
	uint64_t lost_number;

	/* Its last report (sickness.h). The times, by world_watch_us, are those
	 * of that report, of its last heartbeat and of its last reply. */
	struct cl_condition condition;
	uint64_t reported_us, inbound_us, outbound_us;
	bool beat_failed;            /* the last heartbeat got no reply */
	struct st_link_delay *delay; /* delay.h; may be NULL */
	uint64_t
	    connect_failed_us; /* of a detour to it; 0: the last one opened */

	/* read_bound.h: what it has granted, in reply to the heartbeat of which
	 * time; and the most that it was granted. */
	cl_stamp read_bound;
	uint64_t read_bound_sent_us;
	cl_stamp read_bound_given;
};

/* Heartbeats and senders to all members of the catalog, those to come
 * included. */
void st_links_start(struct st_node *n);
void st_links_wake(struct st_node *n);
/* In the drain fiber, with no group led any more: tells the others, so that
 * they need not wait for leases to end. */
void st_links_leave(struct st_node *n);
struct st_link *st_link_get(struct st_node *n, uint32_t member);
/* "" when the catalog does not know it. */
struct str st_link_addr(const struct st_node *n, uint32_t member);
/* It is relied on for a while: its end is to be noticed soon. */
void st_link_use(struct st_node *n, uint32_t member);
/* Heard of within a few beats? */
bool st_link_alive(struct st_node *n, uint32_t member);
/* Whether every other node is alive, except witnesses and dead nodes. */
bool st_links_all_alive(struct st_node *n);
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
