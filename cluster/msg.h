/* Frames and messages between gateways and nodes.  Format 4:
 *
 *   length 4 | kind 2 | format 1 | flags 1 | request 8 | catalog 8 | slots 8 |
 *   stamp 8 | body | checksum 8 (XXH3 of all before it)
 *
 * little-endian.  `catalog` and `slots` are the sender's catalog and slot-map
 * versions, `stamp` its clock.  Messages are described in msg.def. */
#ifndef CLUSTER_MSG_H
#define CLUSTER_MSG_H

#include "base/buf.h"
#include "base/err.h"
#include "base/net.h"
#include "cluster/stamp.h"
#include "cluster/token.h"

#define CL_FORMAT        4
#define CL_FRAME_HEADER  40
#define CL_FRAME_TRAILER 8
#define CL_FEATURE_LEVEL 12

#define CL_KEY_MAX   8192u
#define CL_VALUE_MAX (3u << 20)
/* A key in a scan. Only those of an index in a language's order are longer than
 * CL_KEY_MAX (expr/index.h). */
#define CL_SCAN_KEY_MAX (384u << 10)
#define CL_ENTRY_MAX    (NET_FRAME_MAX - (64u << 10)) /* of a group's log */
/* What a transaction does in one group, as one entry: it is a value, too, when
 * a copy is made anew. */
#define CL_PART_MAX      (CL_VALUE_MAX - (64u << 10))
#define CL_TEXT_MAX      8192u
#define CL_NAME_MAX      255u
#define CL_MINUTES_KEPT  1440u
#define CL_EXPR_MAX      (1u << 20)
#define CL_LIFE          16u /* bytes of a process' random id */
#define CL_LINEAGE_MAX   64u
#define CL_OBJECTS_MAX   4096u
#define CL_CONDS_MAX     65536u
#define CL_BATCH_MAX     512u       /* requests */
#define CL_BATCH_BYTES   (3u << 20) /* of all requests in one */
#define CL_PARTS_MAX     4096u      /* groups of one transaction */
#define CL_WRITES_MAX    65536u
#define CL_POINTS_MAX    65536u
#define CL_LINKS_MAX     4096u
#define CL_RANGES_MAX    1024u /* of one scan */
#define CL_PROJECT_MAX   1664u
#define CL_PAGE_ROWS_MAX 65536u
#define CL_ROW_RUNS_MAX  128u /* of one RESYNC_GET */
#define CL_RUN_ROWS_MAX  64u  /* the bits of a run_match */

#define CL_SHARD_STATS_MAX 1024u /* of one message, as is the next */
#define CL_SHARD_CUTS_MAX  128u

#define CL_NOTE_MAX  8192u /* bytes of a hold's note */
#define CL_NOTES_MAX 256u  /* holds with a note, on one node */

#define CL_OPTION_MAX  1024u /* bytes of one text about an option */
#define CL_OPTIONS_MAX 1024u /* options of one program */
/* In place of a snapshot's stamp: the leader of the one group chooses it. */
#define CL_SNAPSHOT_NEW 1u
/* A read's `strict` from this value on adds the snapshot's age in microseconds.
 */
#define CL_STRICT_AGE 2u
#define CL_AGES_MAX   512u /* in a NEWEST_GET */

/* A set of placements. Several share each bit, which only widens the set. */
typedef uint64_t cl_scope;
#define CL_SCOPE_ALL UINT64_MAX

static inline cl_scope
cl_scope_of(uint32_t placement)
{
	return UINT64_C(1) << placement % 64;
}

#define CL_RELAY_BODY_MAX    (1u << 20)
#define CL_RELAY_WORKERS_MAX 4096u
#define CL_RELAY_NUMBERS     16384u /* worker numbers are below this */

/* The limits of USERS_GET and USERS, which must fit a letter. */
#define CL_RELATIONS_MAX 150000u
#define CL_USERS_MAX     50000u
#define CL_PIDS_BYTES    (128u << 10)

#define CL_PROBE_BYTES 9216u /* fills the largest jumbo frame */

#define CL_FLAG_REPLY 1u
/* In a reply to a gateway: the node is overloaded. */
#define CL_FLAG_BUSY 2u
#define CL_FLAGS     3u /* all of them; others are refused */

/* How a node joins. */
#define CL_JOIN_INVITED  1u /* by INVITE */
#define CL_JOIN_WITNESS  2u
#define CL_JOIN_REPLACES 4u /* the member with its address; from level 10 */

enum cl_peer_role {
	CL_PEER_MEMBER = 1,
	CL_PEER_GATEWAY = 2,
	CL_PEER_JOINER = 3
};

enum cl_cond_kind {
	CL_COND_ABSENT = 1,
	CL_COND_PRESENT = 2,
	CL_COND_STAMP = 3,   /* the key's live row has this stamp */
	CL_COND_SCHEMA = 4,  /* table at this schema version */
	CL_COND_WATCHED = 5, /* no write has relied on the key since a WATCH */
	/* The key is absent, and was not deleted above this stamp. From
	 * level 9 on. */
	CL_COND_VACANT = 6,
	/* The key is an entry of an exclusion constraint, and at most this many
	 * other entries conflict with it. From level 9 on. */
	CL_COND_EXCLUDES = 7,
	/* The key is a read set (read_set.h), which no write above this stamp
	 * has affected. Only as the last condition of a commit in one group,
	 * from level 9 on. */
	CL_COND_UNCHANGED = 8,
	/* The entry's stamp is at most this, at which a key lease ends. The key
	 * is that of a write. Only as the last condition of a part, from
	 * level 9 on. */
	CL_COND_LEASED = 9,
	/* Always true. The write of this key changes a unique value, so it
	 * waits for KEY SHARE locks too. From CL_FEATURE_IMPLIED_LOCKS on. */
	CL_COND_UNSHARED = 10,
	/* No other transaction has been let past the sender's lock on this row.
	 * The argument is the lock's token plus its enum cl_row_lock. It
	 * follows another condition on the key. From CL_FEATURE_LOCK_TRANSFER
	 * on. */
	CL_COND_LOCKED = 11,
	/* The rows are marked as lost, and these writes restore them. The key
	 * is that of a write. All conditions of a proposal or none, from
	 * CL_FEATURE_LOST_GROUPS on. */
	CL_COND_LOST = 14,
	CL_COND_BLOCK = 15 /* write_block.h; only between processes */
};

/* As the argument of CL_COND_PRESENT: the condition ignores row locks and table
 * locks, and only orders its commit with a removal of the key. */
#define CL_PRESENT_UNLOCKED 1u

/* The kind of letter that follows a catalog change. Its body is irrelevant: the
 * frame that carries it has the relay's catalog version. */
#define CL_LETTER_CATALOG CL_MSG_PING

/* How CONFLICTS_GET treats the open transactions of other sessions. */
enum cl_conflict_mode {
	CL_CONFLICTS_READ = 0, /* it ignores them */
	CL_CONFLICTS_WAIT = 1, /* it is refused if the answer depends on one */
	CL_CONFLICTS_CLAIM = 2 /* the same, and they wait for its keys */
};

enum cl_write_kind {
	CL_WRITE_PUT = 1,
	CL_WRITE_DELETE = 2,
	/* The key is locked as for a write, and stays as it is: readers do not
	 * wait for it. */
	CL_WRITE_LOCK = 3,
	CL_WRITE_TOUCH = 4,   /* the row stays as it is, with a new stamp */
	CL_WRITE_RESTAMP = 5, /* also keeps its xmin; from level 9 */
	CL_WRITE_BLOCK = 6    /* write_block.h; only between processes */
};

enum cl_outcome {
	CL_APPLIED = 1,
	CL_FALSE = 2,   /* a condition is false; nothing was done */
	CL_REFUSED = 3, /* this send was not proposed; says nothing of others */
	CL_UNKNOWN = 4  /* proposed, but the member lost the group meanwhile */
};

/* What became of a transaction (CONSENSUS 5). */
enum cl_decision {
	CL_UNDECIDED = 0, /* not yet: ask again */
	CL_COMMIT = 1,
	CL_ABORT = 2
};

/* A transaction, as somebody who knows it sees it. */
enum cl_txn_state {
	CL_TXN_OPEN = 1,      /* a block that has locked rows */
	CL_TXN_WAITING = 2,   /* a block that waits for one */
	CL_TXN_PREPARED = 3,  /* a part of it is */
	CL_TXN_COMMITTED = 4, /* not known to be written everywhere */
	CL_TXN_SETTLED = 5,   /* committed, and written everywhere */
	CL_TXN_ABORTED = 6
};

/* Which copies a read asks (CONSENSUS 4). */
enum cl_consistency {
	CL_QUORUM = 0, /* the leader, exactly */
	CL_ONE = 1,    /* any member, may be behind */
	CL_ALL = 2     /* as QUORUM, and every member has applied it */
};

/* Instead of beat.deaf_us: the sender leads nothing, ... */
#define CL_BEAT_LEAVES UINT64_MAX       /* ... and goes */
#define CL_BEAT_RESTS  (UINT64_MAX - 1) /* ... as long as it says so */

enum cl_append_result {
	CL_APPEND_OK = 1,
	CL_APPEND_GAP = 2,     /* the entry before is not here: go back */
	CL_APPEND_BALLOT = 3,  /* a higher ballot is known here */
	CL_APPEND_REFUSED = 4, /* no such group here (yet), or not now */
	CL_APPEND_RESYNC = 5   /* stored, but this copy is incomplete */
};

enum cl_resync_what {
	CL_RESYNC_STATE = 1, /* results, schemas, ...: all that is not rows */
	CL_RESYNC_ROWS = 2,
	/* From CL_FEATURE_COMPARED_RESYNC on. The page has no rows, and covers
	 * the leading runs that are equal, which may be none. */
	CL_RESYNC_PROBE = 3,
	CL_RESYNC_COUNTERS = 4 /* one run, whose sum is that of the counters */
};

enum cl_refusal {
	CL_REFUSE_NONE = 0,
	CL_REFUSE_EPOCH = 1,   /* another epoch, or no such group here */
	CL_REFUSE_LEADER = 2,  /* not the leader, or not ready to serve */
	CL_REFUSE_CATALOG = 3, /* the sender's catalog is too old */
	CL_REFUSE_DEADLINE = 4,
	CL_REFUSE_CLOCK = 5,
	CL_REFUSE_FULL = 6, /* disk space */
	CL_REFUSE_BUSY = 7, /* a queue is at its limit */
	CL_REFUSE_STOPPING = 8,
	CL_REFUSE_ANSWERED = 9,  /* the session said it needs no answer */
	CL_REFUSE_DROPPED = 10,  /* the table is gone */
	CL_REFUSE_INDEX = 11,    /* the index is not filled in here yet */
	CL_REFUSE_LOCKED = 12,   /* a row is locked, and the wait is over; of
				  * writes: `rows` has its key */
	CL_REFUSE_DEADLOCK = 13, /* this transaction has to go */
	CL_REFUSE_MEMORY = 14,   /* too many locked keys, or index `failed` */
	CL_REFUSE_OLDER = 15,    /* an older transaction has it prepared */
	/* The table goes to another group, or is there. No earlier send was
	 * applied here either, and none will be. */
	CL_REFUSE_LEFT = 16,
	/* A strict snapshot read has met a later version. */
	CL_REFUSE_UNCERTAIN = 17,
	/* A row fails its checksum, and no replica is sound. */
	CL_REFUSE_CORRUPT = 27,
	/* The versions that the snapshot needs are gone. */
	CL_REFUSE_TOO_OLD = 18,
	/* The rows are marked as lost (loss.h). */
	CL_REFUSE_LOST = 24,
	CL_REFUSE_MISPREDICTED = 25, /* by an attached draw */
	CL_REFUSE_READ_ONLY = 28,    /* the cluster is no primary (site.h) */
	CL_REFUSE_UNARCHIVED = 29    /* archive_max_lag has passed */
};

/* What a lock on a row is good for, as in PostgreSQL (its manual, "Row-Level
 * Locks"): their conflicts are in row_locks.def. */
enum cl_row_lock {
	CL_ROW_KEY_SHARE = 0, /* to rely on its key, as a foreign key does */
	CL_ROW_SHARE = 1,     /* to rely on all of it */
	CL_ROW_NO_KEY_UPDATE = 2, /* to change it, but no unique key of it */
	CL_ROW_UPDATE = 3         /* to do anything */
};

/* What a key has now, compared with an earlier time. */
enum cl_occupant {
	CL_OCCUPANT_UNKNOWN = 0, /* not requested, or the history is lost */
	CL_OCCUPANT_SAME = 1,    /* there have been only updates */
	CL_OCCUPANT_OTHER = 2    /* there has been a delete or an insert */
};

enum cl_lock_mode {
	CL_LOCK_WAIT = 0,
	/* Rows that are locked are as if they were not there. */
	CL_LOCK_SKIP = 1,
	/* Rows that are not there are not locked, nor waited for. */
	CL_LOCK_THERE = 2,
	/* As SKIP, but nothing is locked. */
	CL_LOCK_PEEK = 3,
	/* Nothing is locked. Waits until the present holders of conflicting
	 * locks have released them. From CL_FEATURE_ROW_HOLDERS on. */
	CL_LOCK_AWAIT = 4
};

/* Instead of leave.wait_us: has the group that goes on begun at the receiver?
 * FAILED: no, and it never will. */
#define CL_LEAVE_BEGUN UINT64_MAX

/* How far a slot is with what the leader of the catalog's group wants of it. */
enum cl_slot_state {
	CL_SLOT_ELSEWHERE = 0, /* not led here, or not serving */
	CL_SLOT_UNDER_WAY = 1,
	CL_SLOT_DONE = 2,
	CL_SLOT_FAILED = 3
};

/* What a member says of a group that it is asked about. */
enum cl_group_told_state {
	CL_TOLD_UNKNOWN = 0,
	CL_TOLD_COMMITTED = 1, /* it leads it, and has made sure of that */
	CL_TOLD_EMPTY = 2      /* it is a member, and has nothing of it */
};

#define CL_SCAN_ORDERED 1u /* by primary key over all slots asked for */
#define CL_SCAN_REVERSE 2u
#define CL_SCAN_COUNT   4u /* only count rows that pass the filter */
#define CL_SCAN_SOME    8u /* `columns` lists what is wanted; without it all */
/* With COUNT: `count` is the sum of the rows' cl_row_digest, by primary key. */
#define CL_SCAN_DIGEST 16u
/* With COUNT: no row is read. If `count` is the same twice, nothing was written
 * to the table in these slots between. */
#define CL_SCAN_CHANGES 32u
/* All versions above `since` up to `snapshot`, tombstones included. */
#define CL_SCAN_VERSIONS 64u

struct cl_frame {
	uint16_t kind;
	uint8_t flags;
	uint64_t request;
	uint64_t catalog;
	uint64_t slots;
	cl_stamp stamp;
	struct str body;
};

/* Checks length, format, flags, checksum (08P01). The body is a view into the
 * frame. */
struct err *cl_frame_read(
    struct arena *a, struct str bytes, struct cl_frame *f);
/* Two steps around the body: begin writes the header into an empty buffer, end
 * patches the length and appends the checksum. The whole frame is asserted to
 * be within NET_FRAME_MAX: see CL_BODY_MAX and cl_msg_size. */
#define CL_BODY_MAX (NET_FRAME_MAX - CL_FRAME_HEADER - CL_FRAME_TRAILER)
void cl_frame_begin(struct buf *b, const struct cl_frame *f);
void cl_frame_end(struct buf *b);
/* The same two steps in memory that has the length of the whole frame. */
void cl_frame_write_header(uint8_t *frame, const struct cl_frame *f);
void cl_frame_seal(uint8_t *frame, size_t len);

/* ---- structs from the table ---- */
#define U8(f)         uint8_t f;
#define U16(f)        uint16_t f;
#define U32(f)        uint32_t f;
#define U64(f)        uint64_t f;
#define OPT(f)        uint64_t f;
#define BYTES(f, max) struct str f;
#define LIST(f, rec, max)                                                      \
	struct cl_##rec *f;                                                    \
	uint32_t n_##f;
#define OPT_LIST LIST
#define RECORD(name, fields)                                                   \
	struct cl_##name {                                                     \
		fields                                                         \
	};
#define MSG(num, NAME, name, fields)                                           \
	struct cl_##name {                                                     \
		fields                                                         \
	};
#include "cluster/msg.def"
#undef RECORD
#undef MSG
#undef U8
#undef U16
#undef U32
#undef U64
#undef OPT
#undef BYTES
#undef LIST
#undef OPT_LIST

enum cl_msg_kind {
#define RECORD(name, fields)
#define MSG(num, NAME, name, fields) CL_MSG_##NAME = num,
#include "cluster/leases.h"
#include "cluster/msg.def"
#undef RECORD
#undef MSG
};

/* Encodes the struct of that kind (struct cl_propose for CL_MSG_PROPOSE...) as
 * a body. Asserts the limits: the caller keeps within them. */
void cl_msg_encode(struct buf *b, enum cl_msg_kind kind, const void *msg);
/* The same into memory of exactly cl_msg_size bytes. */
void cl_msg_write(
    uint8_t *to, size_t size, enum cl_msg_kind kind, const void *msg);
/* Decodes into a new struct in `a`; byte fields are views into `body`. Unknown
 * kinds, excess and trailing bytes are errors (08P01). */
struct err *cl_msg_decode(
    struct arena *a, uint16_t kind, struct str body, void **msg);
const char *cl_msg_name(uint16_t kind); /* "PROPOSE"; NULL if unknown */
/* One readable line, for traces. */
void cl_msg_print(struct buf *b, uint16_t kind, const void *msg);
/* Body size of an encoded message, for splitting before a frame overflows. */
size_t cl_msg_size(enum cl_msg_kind kind, const void *msg);

#endif
