/* Table locks and advisory locks: the modes and message values that
 * gateways and nodes share.  See doc/internals/locking.md. */
#ifndef CLUSTER_LOCKS_H
#define CLUSTER_LOCKS_H

#include "cluster/catalog.h"
#include "cluster/marks.h"
#include "cluster/msg.h"

/* Table and advisory locks of one session; each mode counts separately. */
#define CL_SESSION_LOCKS_MAX 20000u

/* In the catalog's Raft group: see storage/txn/lock_log.h. */
#define CL_TABLE_LOCK_LOG 6u

/* These bits of a row lock's token are zero. CL_COND_LOCKED has the lock's
 * strength there. */
#define CL_TOKEN_STRENGTH UINT64_C(3)

/* The lock manager names a node as just started for this long. */
#define CL_LOCK_STARTED_US 5000000u

/* For approximate sets of nodes, in which several may share a bit. */
static inline uint64_t
cl_member_bit(uint32_t member)
{
	return UINT64_C(1) << (member % 64);
}

enum cl_object_lock_kind {
	CL_LOCK_ON_TABLE = 1,
	CL_LOCK_ON_BIGINT = 2, /* advisory, with one key */
	CL_LOCK_ON_PAIR = 3,   /* advisory, with two 32-bit keys */
	CL_LOCK_ON_ROW = 4     /* only in LOCK_LIST; id is the row's table */
};

/* PostgreSQL's modes.  Advisory locks use SHARE and EXCLUSIVE. */
enum cl_table_mode {
	CL_ACCESS_SHARE = 1,
	CL_ROW_SHARE_MODE = 2,
	CL_ROW_EXCLUSIVE = 3,
	CL_SHARE_UPDATE_EXCLUSIVE = 4,
	CL_SHARE = 5,
	CL_SHARE_ROW_EXCLUSIVE = 6,
	CL_EXCLUSIVE = 7,
	CL_ACCESS_EXCLUSIVE = 8,
	/* For schema changes: conflicts like ACCESS EXCLUSIVE, but does not
	 * block plain reads.  Losing it does not end the session. */
	CL_SCHEMA_CHANGE = 9,
	/* For VACUUM and online schema changes, from level 9 on:
	 * conflicts like SHARE UPDATE EXCLUSIVE, and may be lost too. */
	CL_MAINTENANCE = 10,
	/* The rest exist only at the lock manager, from CL_FEATURE_LOCK_RULES
	 * on, and may be lost too. */
	CL_DEFINITION_READ = 11, /* conflicts like ACCESS SHARE */
	CL_NEW_INDEX = 12,       /* like SHARE */
	CL_WRITE_RULE = 13       /* like SHARE ROW EXCLUSIVE */
};
#define CL_MODE_MAX       CL_WRITE_RULE
#define CL_MODE_BIT(mode) (1u << (mode))

/* Returns the mode of PostgreSQL that has the same conflicts. */
static inline enum cl_table_mode
cl_mode_in_postgres(enum cl_table_mode mode)
{
	static const enum cl_table_mode same[] = {CL_ACCESS_EXCLUSIVE,
	    CL_SHARE_UPDATE_EXCLUSIVE, CL_ACCESS_SHARE, CL_SHARE,
	    CL_SHARE_ROW_EXCLUSIVE};

	return mode < CL_SCHEMA_CHANGE ? mode : same[mode - CL_SCHEMA_CHANGE];
}

/* Returns the modes that conflict with `mode`, as a set of CL_MODE_BITs. */
static inline uint32_t
cl_mode_conflicts(enum cl_table_mode mode)
{
	static const uint16_t sets[] = {
	    0, 0x300, 0x380, 0x33e0, 0x37f0, 0x27d8, 0x37f8, 0x37fc, 0x3ffe};

	return sets[cl_mode_in_postgres(mode)];
}

/* Whether a session that may have lost a lock of this mode must end. */
static inline bool
cl_mode_is_leased(enum cl_table_mode mode)
{
	return mode < CL_SCHEMA_CHANGE;
}

static inline bool
cl_row_lock_excludes(enum cl_row_lock a, enum cl_row_lock b)
{
	enum { PASS, WAIT };
	static const bool cells[][CL_ROW_UPDATE + 1] = {
#define ROW_LOCK(mode, key_share, share, no_key_update, update, text)          \
	[CL_ROW_##mode] = {key_share, share, no_key_update, update},
#include "cluster/row_locks.def"
#undef ROW_LOCK
	};

	return cells[a][b];
}

/* Whether a change of the index's columns conflicts with FOR KEY SHARE. */
static inline bool
cl_index_is_key(const struct cl_index *x)
{
	return x->temporal ||
	       (x->unique && !x->exclusion && !x->n_inputs && !x->where.len);
}

/* A *strength*, as in LOCK, LOCK_ALL and lock_copy, is an enum cl_row_lock with
 * this flag if the transaction tells the nodes before it writes the row. From
 * CL_FEATURE_LOCKING_CLAUSES on. */
#define CL_LOCK_ONLY 0x40u

static inline enum cl_row_lock
cl_row_lock_of(unsigned strength)
{
	return (enum cl_row_lock)(strength & ~CL_LOCK_ONLY);
}

/* Returns the table lock that a row lock of this strength implies. */
static inline enum cl_table_mode
cl_mode_of_row_lock(unsigned strength)
{
	return strength >= CL_ROW_NO_KEY_UPDATE && !(strength & CL_LOCK_ONLY)
		   ? CL_ROW_EXCLUSIVE
		   : CL_ROW_SHARE_MODE;
}

/* From CL_FEATURE_OBJECT_LOCKS on, lock.mode has flags above its enum
 * cl_lock_mode. */
#define CL_LOCK_MODE_MASK 0x07u
#define CL_LOCK_EVERY_ROW 0x08u /* fail instead of leaving rows unlocked */
/* The request may pass table locks of this mode (SHARE or stronger), which are
 * still waiting for the requester's transaction. */
static inline uint8_t
cl_lock_passes(enum cl_table_mode mode)
{
	if (mode == CL_SCHEMA_CHANGE)
		mode = CL_ACCESS_EXCLUSIVE;
	return (uint8_t)(0x10u << (mode - CL_SHARE));
}

/* The table lock that a statement implies if it changes or locks rows. Its
 * reads carry it from CL_FEATURE_IMPLIED_LOCKS on, so that the statement waits
 * for a conflicting table lock even if it finds no row. */
struct cl_intent {
	uint32_t table;          /* 0: there is no intent */
	enum cl_table_mode mode; /* ROW SHARE or ROW EXCLUSIVE */
	uint8_t passes;          /* cl_lock_passes */
};

static inline uint64_t
cl_intent_pack(struct cl_intent i)
{
	return (uint64_t)i.table << 8 | i.passes | i.mode;
}

/* Every number gives a valid intent. */
static inline struct cl_intent
cl_intent_unpack(uint64_t packed)
{
	return (struct cl_intent){(uint32_t)(packed >> 8),
	    (packed & 0x0f) == CL_ROW_EXCLUSIVE ? CL_ROW_EXCLUSIVE
						: CL_ROW_SHARE_MODE,
	    (uint8_t)(packed & 0xf0)};
}

/* In `failed` of the answer to a COMMIT or PROPOSE that was applied: the
 * transaction has no locks left at the node, so it needs no UNLOCK there. */
#define CL_COMMIT_UNLOCKED UINT32_MAX

/* In `unsettled` of the answer to LOCK, from level 9 on: the request
 * has waited for a table lock. */
#define CL_ROWS_AFTER_BARRIER 2u
/* Otherwise, from CL_FEATURE_KNOWN_COMMITS on: it has waited for a row. */
#define CL_ROWS_AFTER_WAIT 4u

enum cl_lock_state {
	CL_LOCKS_OK = 0,         /* renewed, and the wanted lock is granted */
	CL_LOCKS_WAITING = 1,    /* renewed; the wanted lock is not granted */
	CL_LOCKS_DEADLOCK = 2,   /* renewed; the requester is the victim */
	CL_LOCKS_RESEND = 3,     /* not renewed: send the complete list */
	CL_LOCKS_LOST = 4,       /* the lease has expired */
	CL_LOCKS_FULL = 5,       /* renewed; the lock table is at its limit */
	CL_LOCKS_RECOVERING = 6, /* renewed; other holders may still report */
	/* Renewed. The requester ends a cycle if it removes the barriers of
	   this request. */
	CL_LOCKS_STEP_BACK = 7,
	/* As CL_LOCKS_WAITING, but only writes in flight delay the barrier. */
	CL_LOCKS_IN_FLIGHT = 8
};

enum cl_table_step {
	CL_BLOCK_WRITERS = 0, /* and wait for those in progress */
	CL_BLOCK_READERS = 1, /* the lock is granted: block reads too */
	CL_AWAIT_READ = 2,    /* only wait until the table can be read */
	/* The transaction has inserted rows without locking them.  Later
	 * barriers wait for it, unless a barrier is already there. From
	 * level 9 on, the request waits `wait_us` for that one. With an intent,
	 * the transaction writes rows that it has locked with CL_LOCK_ONLY. */
	CL_NOTE_INSERT = 3,
	/* From level 9 on: wait for the writers in progress, and let
	 * new ones pass until CL_BLOCK_WRITERS follows. */
	CL_AWAIT_WRITERS = 4,
	/* From level 9 on: has the barrier stood since it was granted?
	 */
	CL_CONFIRM_BARRIER = 5
};

/* The last four bytes of a client session's id are its backend pid. */
#define CL_SESSION_PID_AT 12

static inline uint32_t
cl_session_pid(const uint8_t *session)
{
	struct cur c = cur_of(str_of(session + CL_SESSION_PID_AT, 4));

	return cur_be32(&c);
}

/* A flag beside a strength of LOCK_ALL: the leader refuses the request if the
 * key has a row. From CL_FEATURE_PREDICTED_KEYS on. */
#define CL_LOCK_IF_ABSENT 0x80u

#endif
