/* This node's replica of a Raft group: one log for the ordered shards and hash
 * slots that the group owns (doc/internals/raft.md).
 *
 *              load             asked to lead         a majority's votes
 *   CLOSED ---> LOADING ---> FOLLOWING <---> CAMPAIGNING ---> ELECTED
 *      ^           |            ^  ^                             |
 *      +-----------+            |  +-----------------------------+
 *        damaged                |     a higher ballot            | own first
 *                               +----------- LEADING <-----------+ entry
 * applied
 *
 * The protocol's state is in raft/, and driver.h performs its actions. A group
 * serves linearizable reads and proposals only while LEADING. Its entries pass
 * append, flush, commit and apply in turn. It is loaded by the first message
 * for it and costs nothing before; an idle one costs no message.
 *
 * This file has the entries in memory and the state machine's data. */
#ifndef STORAGE_RAFT_GROUP_H
#define STORAGE_RAFT_GROUP_H

#include "cluster/shape.h"
#include "storage/raft/log.h"
#include "storage/runtime/node_int.h"
#include "storage/state/entry.h"
#include "storage/state/locks.h"
#include "storage/state/owned.h"
#include "storage/state/results.h"
#include "storage/state/timeline.h"

#define ST_GROUP_MAGIC   0x53544752u
#define ST_PROPOSALS_MAX 8192u /* queued or under way in one group */

enum st_group_state {
	ST_GROUP_CLOSED,
	ST_GROUP_LOADING,
	ST_GROUP_FOLLOWING,
	ST_GROUP_CAMPAIGNING,
	ST_GROUP_ELECTED,
	ST_GROUP_LEADING
};

enum st_fate {
	ST_UNDER_WAY,
	ST_APPLIED,
	ST_LOST /* this member lost the group before it was applied: it may
		 * still happen */
};

/* An entry that is in the log and not applied yet. Counted references: the
 * pipeline's, the log's while it is written, its proposer's. */
struct st_pending {
	struct st_log_item item;
	struct arena *arena; /* its own */
	uint32_t refs;
	struct st_group *group;
	struct st_entry entry;
	struct str bytes;
	enum st_fate fate;
	struct cond waiter;
};
void st_pending_unref(struct st_pending *p);

#define ST_GROUP_WRITES 16u

/* The driver's data on a follower, in the same slot as Raft's progress. */
struct st_progress {
	const struct raft_follower *raft;
	struct st_group *group;
	struct st_link *link;
	uint32_t member;
	bool witness;       /* a learner that never gets a vote (witness.h) */
	uint64_t behind;    /* a committed index that it has not applied, ... */
	uint64_t behind_us; /* ... committed then; 0: it lacks none */
	uint64_t current_us; /* it has all entries that were appended by then */
	struct list dirty;   /* link.dirty: there is something to send */
	struct list news;    /* link.news: the commit index moved */
};

/* A copy that is made equal to the group's again (resync.h). */
struct st_resync {
	struct list link; /* node.resyncs */
	bool damaged;     /* it differs from the others: answers no read, does
			   * not lead; its log is right */
	bool begun;       /* the pass is on disk */
	bool again;       /* entries between copy and log are gone: once more */
	bool deaf;        /* its log is about to be replaced */
	bool running;
	bool away; /* incomplete, and not to be completed here: not counted */
	struct raft_position
	    place;        /* begun: nothing above it was acknowledged */
	uint64_t behind;  /* the leader has no entries up to here */
	uint32_t asked;   /* how many members, to ask another one each time */
	uint32_t hint;    /* who leads, as another member said; 0: nobody did */
	uint32_t refused; /* who did not give, last */
	/* For how long, at least, no other replica has agreed to send. */
	uint64_t sourceless_us;
	bool sheds; /* its rows are to be removed first (repair/shed.h) */
	uint64_t rows, bytes; /* moved to or from this copy, ever */

	uint32_t history_from; /* tables with lower ids have their history */

	/* It is corrupt, but serves because no replica is sound (corrupt.h). */
	bool last_resort;
	struct buf
	    bad_key; /* of a row that has failed its checksum; or empty */
	uint64_t unsound_us; /* since when no replica is sound; or 0 */
	uint64_t poll_us;    /* when to ask the other replicas again */
};

/* What a leader waits for before it freezes shards (txn/drain.h). */
enum st_drain_phase { ST_DRAIN_NONE, ST_DRAIN_ROW_LOCKS, ST_DRAIN_PARTS };

struct st_drain {
	enum st_drain_phase phase;
	/* The first and the last attempt that row locks have prevented. */
	uint64_t blocked_us, tried_us;
};

/* The commits that wait for the leader's next entry (riders.h). */
struct st_riders {
	cl_stamp highest; /* of their commit timestamps; 0: none waits */
	bool with_frame;  /* the next frame takes them in any case */
	uint64_t due_us;  /* of the timer; 0: not set */
	struct timer timer;
	uint64_t written_us, gap_us; /* the last write, and the average gap */
	uint64_t contended_until_us;
	/* Called when a Decide that was a rider is applied. */
	void (*decided)(struct st_group *g, const struct st_txn *txn);
};

struct st_group {
	uint32_t magic;
	enum st_group_state state;
	struct st_node *node;
	struct arena *arena; /* of the loaded group; NULL while closed */
	struct st_gid gid;
	struct cond changed; /* state, leader, or what confirms a leader */

	struct raft *core; /* only storage/raft/ reports events to it */
	/* Its members are in the order of preference to lead. */
	const struct raft_status *raft;

	/* The members as of the applied entries, if these ever changed them. */
	struct st_members changed_to;
	uint64_t
	    moved_at; /* no later entry changes members, or lets tables go */
	bool moving;  /* its members are being changed from here */
	uint64_t offered; /* slots' version by which another was to lead */
	uint32_t offers;  /* in vain, since it handed over last */
	/* Rises before and after a scrub has replicas rebuilt (scrub.c). */
	uint32_t verdicts;
	bool born;         /* it has state of its own here, be it empty */
	bool incomplete;   /* a resync is under way: rows are not the group's */
	bool ended;        /* its placement is gone: st_group_end */
	uint64_t again_us; /* no campaign before, whoever asks */
	uint64_t closed_until_us; /* no new work until then; 0: none waits */
	struct st_resync resync;

	/* The last leader that handed over to this member, and the highest
	 * snapshot that it had served. */
	struct raft_term handed_by;
	cl_stamp served;

	uint64_t led_us; /* since when this member leads it */
	cl_stamp last_stamp;
	uint64_t durable; /* applied and flushed */
	uint64_t
	    erased; /* compacted on disk too, where parts may need entries */
	uint64_t log_bytes; /* of entries that are not compacted, about */
	cl_stamp applied_stamp;
	cl_stamp floor;
	uint64_t catalog_version; /* last entry that changed the catalog */
	/* Every member has applied past entries of this stamp; and the next
	 * pair that will say so. */
	cl_stamp all_applied;
	uint64_t sample_index;
	cl_stamp sample_stamp;

	/* Entries applied + 1 .. last, a ring by index. */
	struct st_pending **ring;
	uint32_t ring_size; /* a power of two */
	bool applying;
	uint32_t holds;   /* nothing is applied meanwhile */
	uint64_t stop_at; /* nothing above it is applied; 0: no bound */
	struct arena *state_arena; /* of results, schemas and ring, when they
				    * came by a resync */
	struct st_locks locks;
	struct st_tenure *tenure; /* txn/tenure.h; NULL until it is needed */
	struct st_results *results;
	struct st_txns *txns; /* NULL: no transaction over several groups since
			       * it was loaded, nor any trace of one */
	struct cond settled;  /* prepared keys went; a transaction ended here */
	struct list operations; /* that end by a Decide here: operation.h */
	/* Applied writes since it was loaded, by table id: several may share
	 * one.
	 */
	uint32_t writes[ST_GROUP_WRITES];
	struct st_owned owned;     /* as of the applied entries */
	struct st_schema *schemas; /* as of the applied entries; by table */
	uint32_t n_schemas;
	uint32_t cap_schemas;
	uint32_t n_schemas_ahead; /* in entries not applied yet */
	uint32_t n_proposals;
	/* A split is waiting for the prepared parts to end: new Prepares wait
	 * until then. */
	uint64_t split_until_us;
	/* Requests served as leader since the last look (placement/hot.c). */
	struct st_load {
		uint64_t single;    /* within one slot */
		uint64_t wide;      /* a split would make these dearer */
		uint64_t halves[2]; /* of `single`, by half of its range */
		uint64_t ordered;   /* for ordered tables; not in the others */
	} load;
	/* For the decision to merge (demand.h). */
	struct st_idle {
		uint64_t since_us; /* 0: this replica does not lead */
		uint64_t index;    /* the end of the log at the last look */
		double excess;     /* recent requests above the idle rate */
	} idle;

	struct st_progress peers[RAFT_FOLLOWERS_MAX];
	uint32_t n_peers; /* of the others, learners included */
	uint64_t
	    quiet_us; /* leader with work: since when no majority answers */

	struct list held; /* node.held: an entry waits for another group */
	uint64_t mark;    /* a committed index: node.mirrored */
	struct list applied_link;   /* log.applied */
	struct list trim_link;      /* log.trims */
	uint64_t durable_next;      /* what the running flush makes durable */
	struct st_pace *pace;       /* pace.c; NULL until it is needed */
	struct st_journal *journal; /* journal.h; usually NULL */
	/* No entry of an earlier leader, or of a group whose tables this one
	 * has adopted, is above this stamp (txn/key_leases.h). */
	cl_stamp inherited_stamp;
	/* While this node is sick (sickness.c): since when requests have found
	 * no leader, and until when this node may lead it anyway. */
	uint64_t leaderless_us, last_resort_until_us;
	struct st_drain drain;
	uint64_t
	    adopted_at; /* the last Adopt entry that this process applied */
	uint64_t adopted_us; /* when it did */
	/* The last arrival that a write has seen, and a catalog version that
	 * has it (st_adopted_refuses). */
	uint32_t arrival;
	uint64_t arrival_version;
	struct st_timeline timeline; /* of this leader's term */
	struct st_riders riders;
	/* When this replica was first found to have applied the fence of a lap,
	 * and its applied index then (id_reuse.c). A snapshot clears it. */
	struct st_fenced {
		uint32_t fence;
		uint64_t index, seen_us;
	} fenced;
};

uint64_t st_group_lane(struct st_gid gid);
struct st_group *st_group_find(
    struct st_node *n, uint32_t placement, uint16_t slot);
/* Just that one, of that epoch, in memory; or NULL. */
struct st_group *st_group_exactly(struct st_node *n, struct st_gid gid);
struct st_group *st_group_make(struct st_node *n, struct st_gid gid);
/* Replaces the ended replica of an earlier epoch. Pointers to that stay valid.
 */
void st_group_renew(struct st_node *n, struct st_gid gid);
/* All that are known, loaded or not, one by one; *at from 0. */
struct st_group *st_group_next(const struct st_node *n, size_t *at);
/* In a fiber: waits for the jobs in the lanes of all ranged placements. */
void st_groups_await_writers(struct st_node *n, struct arena *a);
void st_group_move(struct st_group *g, enum st_group_state to);
/* A number that is another one when something was written to the table since it
 * was asked last, or may be, or when another member leads. */
uint64_t st_group_changes(const struct st_group *g, uint32_t table);
/* In memory: not CLOSED, not LOADING. */
bool st_group_loaded(const struct st_group *g);
/* This member leads it, be it not serving yet. */
bool st_group_is_leader(const struct st_group *g);
/* It leads and serves. False for NULL. */
bool st_group_is_leading(const struct st_group *g);
/* After a wait: still leading in that ballot? */
bool st_group_leads(const struct st_group *g, const struct raft_term *b);
/* Rank in the order of members; n_members when it is none. */
uint32_t st_group_rank(const struct st_group *g, uint32_t member);
struct raft_position st_group_log(const struct st_group *g);
struct raft_position st_group_acknowledged(const struct st_group *g);

/* Gives the entry its index and ballot, and starts it on its way; the caller
 * has a reference and waits with st_pending_wait, or drops it. The stamp is
 * set, above g->last_stamp. Does not wait. */
struct st_pending *st_group_append(
    struct st_group *g, const struct st_entry *e);
/* A follower's: an entry as its leader sent it, behind the newest here. */
struct err *st_group_take(
    struct st_group *g, struct arena *a, struct str bytes);
/* The same for one that was read from this member's own disk. */
struct err *st_group_restore(
    struct st_group *g, struct arena *a, struct str bytes);
/* Forgets the entries that Raft has truncated, up to `old_last`. */
void st_group_truncated(struct st_group *g, uint64_t old_last);
/* In a fiber, deaf to cancel: its fate. Drops the reference. */
enum st_fate st_pending_wait(struct st_pending *p);
/* One that is in the log and not applied. */
struct st_pending *st_group_pending(const struct st_group *g, uint64_t index);

/* Notes that other leaders have written the group's rows up to its last entry,
 * in an earlier term or before an adoption. */
void st_group_inherit(struct st_group *g);

/* The commit index may have moved: applies what it allows. */
void st_group_committed(struct st_group *g);
/* The node knows the newest catalog since its start: what waited for that is
 * applied. */
void st_groups_committed(struct st_node *n);
/* In a fiber: lets what is being applied end, and nothing begin until
 * st_group_release. */
void st_group_hold(struct st_group *g);
void st_group_release(struct st_group *g);
/* Held, and with all of its log written: everything in memory that is not the
 * promise becomes what a record of the group says; entries are gone. */
struct st_group_record;
void st_group_reset(struct st_group *g, const struct st_group_record *r);
/* May the copy be read, or lead? Not one that has nothing, of a group that went
 * on with what others had. */
bool st_group_complete(const struct st_group *g);
/* Ends this replica's term or campaign. */
void st_group_step_down(struct st_group *g);
/* Raft has ended it. Proposers learn that their outcomes are unknown. */
void st_group_stepped_down(struct st_group *g);
/* It is no more: nothing is applied, written or led from now on. False: it is
 * still at work; again later. The struct stays, for fibers that wait with it.
 */
bool st_group_end(struct st_group *g);

/* The schema version that the group's newest entry knows of; 0 = none. */
uint32_t st_group_schema(const struct st_group *g, uint32_t table);
/* The same of the entries that are applied. */
uint32_t st_group_applied_schema(const struct st_group *g, uint32_t table);
/* The group's ownership as of its newest entry. */
struct st_owned st_group_logged(const struct st_group *g);
enum st_table_state st_group_table(const struct st_group *g, uint32_t table);
enum st_table_state st_group_applied_table(
    const struct st_group *g, uint32_t table);
/* Whether the entry is a valid next step for that ownership. */
bool st_group_allows(const struct st_group *g, const struct st_entry *e);
/* Are rows of it another group's by now, by what is applied here? */
bool st_group_left(const struct st_group *g, uint32_t table);
/* The slots that it owns, by the catalog and the applied entries. */
struct cl_span st_group_span(const struct st_group *g);
/* Lists the tables whose versions the schema entry `by` removes, and returns
 * their number: older tables that are gone, such as TRUNCATE leaves behind. The
 * newest version stays (campaign.c, knows_tables). */
#define ST_SCHEMAS_SWEPT 8u
uint32_t st_group_obsolete_schemas(const struct st_group *g,
    const struct st_entry *by, uint32_t tables[ST_SCHEMAS_SWEPT]);
void st_group_forget_schemas(struct st_group *g, const struct st_entry *by);
/* Removes the versions of the ids in this list (object_ids.h) from memory. */
void st_group_forget_ids(struct st_group *g, struct str ranges);
/* Takes a version as it is stored, so it may belong to g->owned. */
void st_group_set_schema(struct st_group *g, uint32_t table, uint32_t version);

/* Its transactions, made if it had none. */
struct st_txns *st_group_txns(struct st_group *g);

/* Every group is idle: nothing appended is unapplied. */
bool st_groups_idle(const struct st_node *n);
void st_groups_close(struct st_node *n);
/* At a witness: lets the groups that wait for other groups try to apply. */
void st_groups_resume_held(struct st_node *n);

#endif
