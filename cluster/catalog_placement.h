/* The catalog object of a placement: its options and its Raft groups. */
#ifndef CLUSTER_CATALOG_PLACEMENT_H
#define CLUSTER_CATALOG_PLACEMENT_H

#include "cluster/token.h"

enum cl_placement_kind {
	CL_PLACE_CLUSTER = 1,     /* the cluster's default replication */
	CL_PLACE_REPLICATION = 2, /* n copies on the ring */
	CL_PLACE_PINS = 3
};

/* Groups of this epoch went on with tables of others (storage/leave.h): one of
 * their members that has nothing yet must not be taken for a copy. */
#define CL_EPOCH_CONTINUED 2u
/* This epoch and later ones replace a group that lost its quorum (loss.h). They
 * begin with rows too. */
#define CL_EPOCH_FOUNDED 3u

struct cl_slot_map {
	uint32_t epoch; /* of others: 1 */
	uint8_t n;
	uint32_t members[CL_COPIES_MAX]; /* preference to lead first */
	/* While it moves, by place in `members`: who had a copy when that
	 * began, and who is to have one; neither: was to have one, and may.
	 * Both 0: it does not move. */
	uint16_t from, to;
	/* The latest finished transfers of shards out of and into this group.
	 */
	uint32_t sent, received;
	/* A carrier keeps to the nodes of this group number minus 1. 0: none.
	 */
	uint32_t follows;
	/* From CL_EPOCH_FOUNDED on: the node that starts this epoch, and the
	 * epoch of the replica that it continues, or 0 if it has none. */
	uint32_t founder, continues;
};

/* The tables that a placement's groups take over from other groups, one at a
 * time (adoption.h). Adoptions are numbered from 1. */
struct cl_adoptions {
	uint32_t begun;  /* the number of the latest one */
	uint32_t table;  /* the table of that one */
	uint32_t done;   /* the latest whose table has arrived ... */
	uint32_t groups; /* ... and the number of groups at that time */
	uint32_t source; /* of a transfer in progress: its group plus 1 */
};

struct cl_placement {
	uint32_t id;
	enum cl_placement_kind kind;
	uint32_t replication;
	uint32_t n_pins;
	const uint32_t *pins; /* sorted member ids */
	uint32_t n_slots;     /* 0: no table yet, slots not handed out */
	const struct cl_slot_map *slots;
	/* The table that it is for has yet to come (cl_table.goes_to): nobody
	 * opens its groups. */
	bool waits;
	/* While it moves because somebody asked for that: what it wanted
	 * before, without id and slots. NULL: nothing can be called off. */
	const struct cl_placement *former;
	/* It moves, and does not wait for new owners that are down: they get a
	 * vote without a copy. */
	bool finalized;
	/* Its last table is gone, and none comes any more (storage/retire.h).
	 */
	bool retired;
	/* Its groups own ranges of slots, and n_slots counts the groups
	 * (shape.h). */
	bool ranged;
	bool superseded;    /* its tables pass to fewer groups (merge.h) */
	uint32_t splits_to; /* above n_slots, or 0: groups it is to have */
	struct cl_adoptions adoptions;
	/* While it moves: the fewest replicas of a target that was given up for
	 * a larger one, which a group may have reached. 0: there was none. */
	uint32_t fewest;
	/* The zones that its replicas are confined to (zones.h), and the zone
	 * that it prefers for its leaders. Empty: any. */
	struct str zones, leader_zone;
	/* The groups that own only shards of ordered tables, ascending. */
	uint32_t n_slotless;
	const uint32_t *slotless;
	bool paused;     /* a statement waits for its carriers to rest */
	struct str lost; /* the marks of lost rows (loss.h) */
};

#endif
