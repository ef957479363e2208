/* Log entries and their encoding.  Format 1 (golden vectors in t/entry_test.c;
 * once released it never changes meaning):
 *
 *   format 1 | kind 1 | round 8 | member 4 | incarnation 4 | index 8 | stamp 8
 *   proposal: session 16 | sequence | answered | outcome 1 | count |
 *             { kind 1 | key | value }; from CL_FEATURE_COMPACT_LOG on, an
 * outcome with ST_OUTCOME_REPLY is followed by the reply, with its length
 *   schema:   table 4 | version 4
 *   forget:   floor 8 | count | { key | stamp 8 }
 *   prepare:  txn 22 | part | age 8 | coordinator's ballot 16 | group that
 *             decides 10 | deadline 8 | count | { key to share } | count |
 *             { kind 1 | key | value }; in a parallel commit also the byte 1 |
 *             count | { group 10 } | unless that count is 0: session 16,
 *             sequence, answered, outcome 1
 *   decide:   txn 22 | outcome 1 | deadline 8 | flags 1 | flag 1: session 16,
 *             sequence, answered, outcome 1 | count | { group 10 } | flag 2:
 *             { parts of each }, else one | count | { kind 1 | key | value }
 *   resolve:  txn 22 | outcome 1 | deadline 8
 *   settled:  count | { txn 22 }
 *   resolve some: txn 22 | outcome 1 | deadline 8 | index 8 of the last Prepare
 *             that it resolves
 *   members:  count | { member 4 }
 *   leave:    placement 4 | count | { table 4 | version 4 }
 *   split:    groups 4
 *   adopt:    number 4 | floor 8 | placement 4 | count |
 *             { table 4 | version 4 } | ranges, if it lists them
 *   freeze:   number 4 | ranges (passed.h), with their length. Without ranges
 *             it is a schema entry for CL_MARK_FROZEN.
 *
 * little-endian; counts and sequences are varints, keys and values have a
 * varint length; groups and transactions are as in keys (ids.h).  A row's value
 * carries the entry's stamp already; one that is prepared gets that of the
 * entry by which it is resolved.
 *
 * From CL_FEATURE_SNAPSHOTS on, a committing decide or resolve has the outcome
 * with ST_OUTCOME_STAMPED, and after the deadline the commit stamp (8). The
 * prepared rows get that stamp instead.
 *
 * Parallel commits (txn/parallel.h) need level 9. So does a resolve
 * with the outcome CL_UNDECIDED, which only rejects later Prepares.
 *
 * From CL_FEATURE_RIDERS on, the kind may have the flag ST_ENTRY_CARRIES. The
 * stamp is then followed by count | { kind 1 | decide or resolve }.
 *
 * From CL_FEATURE_WRITE_BLOCKS on, the kind of a proposal or prepare may have
 * the flag ST_ENTRY_BLOCK. A write block (cluster/write_block.h) with its
 * length then comes right after the stamp, and the entry's own list of writes
 * is empty. The block's rows get the entry's stamp when they are decoded. */
#ifndef STORAGE_STATE_ENTRY_H
#define STORAGE_STATE_ENTRY_H

#include "cluster/catalog.h"
#include "cluster/msg.h"
#include "cluster/token.h"
#include "storage/state/ids.h"

#define ST_ENTRY_FORMAT  1
#define ST_ENTRY_CARRIES 0x80u
/* Another flag of the kind: a hash (8) of all earlier bytes ends the entry.
 * From CL_FEATURE_ROW_CHECKSUMS on, entries with writes have it. */
#define ST_ENTRY_SUMMED 0x40u
#define ST_ENTRY_BLOCK  0x20u
#define ST_RIDERS_MAX   256u

enum st_entry_kind {           /* on disk */
	ST_ENTRY_EMPTY = 1,    /* a leader's first; or one that only brings a
				* stamp, for results to be forgotten by */
	ST_ENTRY_PROPOSAL = 2, /* a gateway's operation with its outcome */
	ST_ENTRY_SCHEMA = 3,   /* table at this schema version from here on */
	ST_ENTRY_FORGET = 4,   /* drops tombstones, raises the floor */
	/* Of transactions over several groups (CONSENSUS 5). */
	ST_ENTRY_PREPARE = 5, /* a part: holds locks, changes no row */
	ST_ENTRY_DECIDE = 6,  /* the first one of a transaction counts */
	ST_ENTRY_RESOLVE = 7, /* what became of it: writes the rows, or not */
	ST_ENTRY_SETTLED = 8, /* every participant has resolved these */
	ST_ENTRY_RESOLVE_SOME = 9, /* the first parts of a large one */
	ST_ENTRY_MEMBERS = 10,     /* who the group's members are (config.h) */
	ST_ENTRY_LEAVE = 11,       /* tables that are another group's from here
				    * on (leave.h) */
	/* The upper half of its slots is a new group's (split.h). `version` is
	   the number of groups from here on. */
	ST_ENTRY_SPLIT = 12,
	/* The group takes over the frozen rows of a table or of shards
	 * (adopt.h). `version` is the adoption's number. */
	ST_ENTRY_ADOPT = 13,
	ST_ENTRY_OUTCOMES = 14, /* has nothing but riders */
	/* Freezes the departing shards of the transfer number `version`. */
	ST_ENTRY_FREEZE = 15,
};

static inline bool
st_entry_of_txn(enum st_entry_kind kind)
{
	return kind >= ST_ENTRY_PREPARE && kind <= ST_ENTRY_RESOLVE_SOME;
}

static inline bool
st_entry_resolves(enum st_entry_kind kind)
{
	return kind == ST_ENTRY_RESOLVE || kind == ST_ENTRY_RESOLVE_SOME;
}

struct st_schema {
	uint32_t table; /* first, as the sort key */
	uint32_t version;
};

/* Of a group, in order of preference to lead. */
struct st_members {
	uint32_t n;
	uint32_t ids[CL_COPIES_MAX];
};
bool st_members_has(const struct st_members *m, uint32_t member);
void st_members_put(struct buf *b, const struct st_members *m);
/* False: none, too many, or one of them twice. */
bool st_members_get(struct cur *c, struct st_members *m);

#define ST_OUTCOME_REPLY   0x80u
#define ST_OUTCOME_STAMPED 0x40u
#define ST_REPLY_MAX       4096u

struct st_op {
	uint8_t session[16];
	uint64_t sequence;
	uint64_t answered; /* sequences below need no answer */
	uint8_t outcome;   /* CL_APPLIED or CL_FALSE */
	struct str reply;  /* the row that a retry gets back; may be empty */
};

/* The outcome and the reply, as entries and deduplication records have them.
 * False: the bytes are malformed. */
void st_outcome_put(struct buf *b, uint8_t outcome, struct str reply);
bool st_outcome_get(struct cur *c, uint8_t *outcome, struct str *reply);

struct st_forget {
	struct str key;
	cl_stamp stamp;
};

struct st_entry {
	bool summed; /* ST_ENTRY_SUMMED */
	enum st_entry_kind kind;
	struct raft_term ballot;
	uint64_t index;
	cl_stamp stamp;
	struct st_op op; /* proposal */
	const struct cl_write *writes;
	uint32_t n_writes;
	/* Only for encoding: the same writes as a block, or empty. */
	struct str block;
	/* Only after decoding a block: the bytes of the writes, and their hash.
	 */
	struct str expanded;
	uint64_t expanded_hash;
	uint32_t table; /* schema */
	uint32_t version;
	cl_stamp floor; /* forget */
	const struct st_forget *forget;
	uint32_t n_forget;

	struct st_txn txn; /* prepare, decide, resolve */
	uint8_t outcome;   /* CL_COMMIT or CL_ABORT */
	cl_stamp deadline; /* of its Prepares */
	/* decide, resolve: the stamp of its rows; 0: that of each entry */
	cl_stamp committed;
	uint32_t part; /* prepare */
	cl_stamp age;
	struct raft_term coordinator;
	struct st_gid decides;
	const struct str *shared; /* keys of conditions */
	uint32_t n_shared;
	/* prepare: of a parallel commit. The coordinator's own Prepare also has
	 * `participants` and `op`. */
	bool parallel;
	bool with_op; /* decide: `op` is the operation's result */
	const struct st_gid *participants;
	const uint32_t *parts; /* how many each has; NULL: one */
	uint32_t n_participants;
	uint64_t upto;             /* resolve some: index of a Prepare */
	const struct st_txn *txns; /* settled */
	uint32_t n_txns;
	const struct st_members *members;
	uint32_t goes_to; /* leave: the same slot of that placement */
	const struct st_schema *leaves;
	uint32_t n_leaves;
	uint32_t comes_from; /* adopt: the placement that had the rows */
	const struct st_schema *adopted;
	uint32_t n_adopted;
	struct str ranges; /* freeze, adopt: see passed.h; empty if unlisted */
	/* Commits without writes of their own (raft/riders.h). They have this
	 * entry's ballot, index and stamp, and are applied before it. */
	uint32_t n_riders;
	const struct st_entry *riders;
};

/* Whether it is the coordinator's Prepare of a parallel commit. */
static inline bool
st_entry_is_commit_record(const struct st_entry *e)
{
	return e->kind == ST_ENTRY_PREPARE && e->n_participants;
}

/* Whether it is a Resolve that rejects later Prepares and has no outcome. */
static inline bool
st_entry_is_veto(const struct st_entry *e)
{
	return e->kind == ST_ENTRY_RESOLVE && e->outcome == CL_UNDECIDED;
}

static inline bool
st_entry_is_freeze(const struct st_entry *e)
{
	return e->kind == ST_ENTRY_FREEZE;
}

/* Returns the Decide that commits a commit record, for the entry stamp `stamp`.
 * It shares the record's list of participants. */
struct st_entry st_entry_decide(
    const struct st_entry *record, cl_stamp committed, cl_stamp stamp);
/* The stamp of the rows that the entry writes. */
cl_stamp st_entry_row_stamp(const struct st_entry *e);
/* Puts the entry's stamp into every row value it carries. */
void st_entry_encode(struct buf *b, const struct st_entry *e);
/* Lists live in `a`, byte fields are views into `bytes`. XX001 on malformed
 * bytes, 0A000 on a format or kind of the future. */
struct err *st_entry_decode(
    struct arena *a, struct str bytes, struct st_entry *e);
/* Returns false if the encoded entry has a checksum that does not match. */
bool st_entry_is_intact(struct str bytes);
/* The same for the writes that were decoded from a block. */
bool st_entry_block_is_intact(const struct st_entry *e);
/* The length of the encoded entry if its writes were not compressed, about.
 * Limits on memory and on work count this. */
size_t st_entry_size(struct str bytes);

static inline bool
st_entry_is_fence(enum st_entry_kind kind)
{
	return kind == ST_ENTRY_LEAVE || kind == ST_ENTRY_SPLIT;
}

#endif
