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

struct arena;
struct cl_catalog;

/* To these members, which it sorts. */
void cl_placement_pin(struct cl_placement *p, uint32_t *pins, uint32_t n);
/* Hands the slots of a placement to members by ring or pins: fills n_slots and
 * slots, all epoch 1. */
void cl_placement_assign(
    struct arena *a, const struct cl_catalog *c, struct cl_placement *p);
/* Lets slots move, or turn, that have other members, or are on their way to
 * others, than the placement wants by the members and settings of `c`; one
 * without tables is retired. False: there is none, or they
 * have to wait: while a table leaves its groups they keep their members, and
 * one slot lists CL_COPIES_MAX at most, old and new. */
bool cl_placement_follow(
    struct arena *a, const struct cl_catalog *c, struct cl_placement *p);
/* Whether some of its groups are moving or splitting. */
bool cl_placement_moves(const struct cl_placement *p);
/* Returns a placement with the options of `p`, and without an id or groups. */
struct cl_placement cl_placement_options(const struct cl_placement *p);
bool cl_placement_same_wish(
    const struct cl_placement *x, const struct cl_placement *y);
/* It is to do as `want` does from now on, and moves there.  Unless it is there
 * already it remembers, until it is, what it wanted before. */
void cl_placement_send(struct arena *a, const struct cl_catalog *c,
    struct cl_placement *p, const struct cl_placement *want);
/* It wants again what it did before it was sent away (p->former is there). */
void cl_placement_call_back(
    struct arena *a, const struct cl_catalog *c, struct cl_placement *p);
/* Of one that moves: it cannot be called back any more. */
void cl_placement_finalize(struct cl_placement *p);
/* Was there a placement of that id, which has been removed? */
bool cl_placement_gone(const struct cl_catalog *c, uint32_t id);
/* That, or it is about to be. */
bool cl_placement_retired(const struct cl_catalog *c, uint32_t id);
/* How many tables are in a placement, or on their way there. */
uint32_t cl_placement_tables(const struct cl_catalog *c, uint32_t placement);
/* Gives a placement without slots its layout and its first groups. */
void cl_placement_create(
    struct arena *a, const struct cl_catalog *c, struct cl_placement *p);
/* The fewest groups of a ranged placement, whatever its size and load. */
uint32_t cl_placement_groups_needed(
    const struct cl_catalog *c, const struct cl_placement *p);
/* The groups with which it spreads its rows evenly over the nodes that it may
 * use: 1 if each of them has every row. */
uint32_t cl_placement_groups_to_spread(
    const struct cl_catalog *c, const struct cl_placement *p);
/* The groups with which so many nodes can have even shares. */
uint32_t cl_groups_for_nodes(uint32_t nodes);
/* The group has at least so many voters, also at each step of a move. */
uint32_t cl_placement_fewest_voters(
    const struct cl_placement *p, uint32_t slot);
/* Sets splits_to, if the placement has fewer groups and can split now. */
bool cl_placement_want_groups(
    const struct cl_catalog *c, struct cl_placement *p, uint32_t groups);
/* After a split: begins the move that has waited for the last one. */
void cl_placement_go_on(
    struct arena *a, const struct cl_catalog *c, struct cl_placement *p);
/* Adds the group that has split off. */
void cl_placement_split(struct arena *a, struct cl_placement *p);
/* Its groups are to go on with a table of others. */
void cl_placement_continue(struct arena *a, struct cl_placement *p);
/* They do, and may move now. */
void cl_placement_arrive(struct cl_placement *p);
/* The move is over: only those are listed that were to have copies. */
void cl_placement_settle(struct arena *a, struct cl_placement *p);
/* Is it listed: has it a copy, or is it to get one? */
bool cl_slot_has(const struct cl_slot_map *s, uint32_t member);
/* In any of its slots. */
bool cl_placement_has(const struct cl_placement *p, uint32_t member);
/* Who had copies when the slot's move began, and who is to have them; all, when
 * it does not move. `out` has room for CL_COPIES_MAX; returns how many. */
uint32_t cl_slot_from(const struct cl_slot_map *s, uint32_t *out);
uint32_t cl_slot_to(const struct cl_slot_map *s, uint32_t *out);
/* Does a count of rows go by the member's copy of that slot? Not by one that a
 * move is still making. */
bool cl_placement_counts(
    const struct cl_placement *p, uint32_t slot, uint32_t member);
/* The slot's preferred leader. During a move it is a node that had a replica
 * before the move. A new replica may be empty or stale, so that requests to it
 * would only wait. */
uint32_t cl_slot_leader(const struct cl_slot_map *s);

#endif
