/* What this node knows of each other member, and whether that one is alive.
 * The heartbeats of raft/link.h keep it current. */
#ifndef STORAGE_RUNTIME_LIVENESS_H
#define STORAGE_RUNTIME_LIVENESS_H

#include "cluster/sickness.h"
#include "storage/runtime/node_int.h"

#define ST_LINK_MAGIC 0x53544c4bu
/* A member that has been silent for so many heartbeats is not alive. */
#define ST_ALIVE_BEATS 4u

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
	uint32_t frames; /* in flight */
	uint64_t pause_until_us;
	uint64_t pause_us;
	enum st_urgency urgency;
	size_t waiting_bytes;    /* of entries appended since the last frame */
	uint64_t sent_us;        /* the last frame */
	uint64_t waits_since_us; /* for a reply to the frames in flight */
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

struct st_link *st_link_get(struct st_node *n, uint32_t member);
/* Heard of within a few beats? */
bool st_link_alive(struct st_node *n, uint32_t member);
/* Whether st_link_alive holds for every other replica of a group. */
bool st_link_all_alive(struct st_node *n, const struct cl_slot_map *group);
/* Whether every other node is alive, except witnesses and dead nodes. */
bool st_links_all_alive(struct st_node *n);

/* Tells a node that has fallen silent from one that was never heard, which all
 * nodes are just after a start. */
static inline bool
st_link_silenced(struct st_node *n, uint32_t member)
{
	return st_link_get(n, member)->heard_us && !st_link_alive(n, member);
}

#endif
