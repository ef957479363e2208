/* What a group knows of transactions over several groups (CONSENSUS 5): parts
 * that are prepared here, decisions that this group made, and transactions that
 * were resolved here, so that a late Prepare is told from a new one.
 *
 * State of the group: changed only by applying entries, the same on every
 * member; persisted by the caller in the engine transaction of the apply.  In
 * between what is appended and not applied is known at the leader, which looks
 * here right before each append.
 *
 *   part       none --Prepare--> prepared --Resolve--> none
 *   decision   none --Decide--> made --Settled--> settled --by stamp--> none
 *   resolved   none --Resolve--> known --stamp above deadline--> none
 *
 * The coordinator's part of a parallel commit is resolved by the Decide.
 *
 * The parts of a large transaction are resolved by several entries, the oldest
 * first; the first of them makes it known.
 *
 * At the leader prepared parts hold their keys in the group's locks, from the
 * append until Resolve is applied.  No fiber, no clock. */
#ifndef STORAGE_STATE_TXNS_H
#define STORAGE_STATE_TXNS_H

#include "storage/state/part.h"

struct st_txns;

/* A transaction that this group decided. */
struct st_decision {
	struct list link; /* of all, by stamp */
	struct arena *arena;
	struct st_txn id;
	uint64_t index; /* of the entry */
	cl_stamp stamp;
	uint8_t outcome;
	cl_stamp deadline;
	cl_stamp committed; /* as in the entry */
	bool settled;
	struct st_gid *participants;
	uint32_t n_participants;
	/* The leader's memory. */
	bool *told;    /* who has resolved it, as far as heard */
	bool *telling; /* who is being told */
	uint64_t told_us;
	bool patient; /* as its commit record was */
};

/* One transaction, all that is known of it. */
struct st_tx {
	struct st_txn id;
	struct list chain; /* in its bucket */
	struct list parts; /* st_part.mate */
	struct st_decision *decision;
	uint64_t resolved; /* index of the first Resolve; 0: none */
	uint64_t newest;   /* of the last one, as far as known here */
	uint64_t upto;     /* parts up to this entry have one in the log */
	cl_stamp until;    /* resolved: when to forget that */
	struct list known; /* resolved: of all */
	bool asking;       /* a fiber asks what became of it */
	/* What a leader has heard from the coordinator, for readers. */
	struct st_tx_learned {
		uint8_t outcome; /* CL_UNDECIDED: not known */
		cl_stamp committed;
		cl_stamp above;     /* it cannot commit at or below this */
		uint64_t pushed_us; /* it was undecided after this time */
	} learned;
};

struct st_txns_conf {
	struct st_locks *locks;
	cl_stamp retention; /* of decisions */
	cl_stamp grain;   /* resolved ids go when stamps pass a multiple of it:
			   * that takes a look at all of them */
	size_t small;     /* rows of a larger part do not stay in memory */
	uint64_t *memory; /* what all parts take, of several of these */
	/* Beyond this much of it, new large parts keep no fingerprints; 0: no
	 * limit. */
	uint64_t fingerprint_memory;
};
struct st_txns *st_txns_new(
    struct arena *parent, const struct st_txns_conf *conf);
/* No locks are held. */
void st_txns_free(struct st_txns *t);

/* `t` may be NULL, as in a group that has seen no transaction. */
struct st_tx *st_txns_find(const struct st_txns *t, const struct st_txn *id);
/* One that is prepared, or will be when its entry is applied. */
struct st_part *st_txns_part(
    const struct st_txns *t, const struct st_txn *id, uint32_t part);
/* The coordinator's part of a parallel commit, until its Decide is applied;
 * NULL: there is none. `t` may be NULL. */
struct st_part *st_txns_commit_record(
    const struct st_txns *t, const struct st_txn *id);
/* All parts (st_part.link), and decisions (st_decision.link), oldest first. */
const struct list *st_txns_parts(const struct st_txns *t);
const struct list *st_txns_decisions(const struct st_txns *t);
/* How many are committed, and not known to be resolved everywhere. */
size_t st_txns_n_unsettled(const struct st_txns *t);
/* A decision after `d` (NULL: the first) that is not settled: committed, and
 * not known to be resolved everywhere. *id is its transaction. */
struct st_decision *st_txns_unsettled(
    const struct st_txns *t, struct st_decision *d, struct st_txn *id);
/* The leader is about to send the decision to the participants. */
void st_txns_telling(
    const struct st_txns *t, struct st_decision *d, uint64_t now_us);
/* A prepared write in [from, to), not by the transaction `but` (may be NULL);
 * NULL: none. Unless `upto` is 0, it must be able to commit at or below that.
 */
struct st_part *st_txns_in_range(const struct st_txns *t, struct str from,
    struct str to, const struct st_txn *but, cl_stamp upto);
/* Has it a part here that no Resolve in the log is for? */
bool st_txns_is_open(const struct st_tx *x);
/* The stamp of its last part here, which its commit stamp is not below; 0: it
 * has none. x may be NULL. */
cl_stamp st_txns_prepared_at(const struct st_tx *x);
/* Returns the latest of `deadline` and those of its parts here. x may be NULL.
 */
cl_stamp st_txns_deadline(const struct st_tx *x, cl_stamp deadline);
/* At the leader: the parts that one more Resolve should be for, so that it is
 * not too much at once: up to this entry; 0: all that are left. A key counts as
 * ST_KEY_WEIGHT bytes beside its size. */
#define ST_KEY_WEIGHT 96u
uint64_t st_txns_step(const struct st_tx *x, size_t bytes);

/* Notes an outcome that the coordinator has reported. x may be NULL. */
void st_txns_learn(struct st_tx *x, uint8_t outcome, cl_stamp committed);
/* Returns the oldest part that needs its entry in the log, or NULL. `t` may be
 * NULL. */
struct st_part *st_txns_oldest_in_log(const struct st_txns *t);

/* A fiber asks what became of it, or does so no more. */
void st_txns_asking(struct st_txns *t, const struct st_txn *id, bool asking);

/* At the leader, right after the append of an entry of a transaction. A Prepare
 * or a Decide must be the first for its part or transaction. */
void st_txns_begin(struct st_txns *t, const struct st_entry *e);
/* The part that was just begun takes over the places of `from` in the locks. */
void st_txns_hold(
    struct st_part *p, struct st_locks *l, struct st_lock_req *from);

/* Rows that an entry writes, with its stamp. */
struct st_effect_rows {
	const struct cl_write *writes;
	uint32_t n_writes;
	struct str record; /* or those of the Prepare that is under this key of
			    * KV_META */
	size_t bytes;
};

/* What one entry does, beside what it does to this structure. */
struct st_effect {
	bool counts; /* the operation's result and own writes of a Decide do */
	/* Of a commit, in this order. */
	struct st_effect_rows *rows;
	uint32_t n_rows, cap_rows;
	/* Records to write or delete, by key of KV_META. */
	struct st_meta_op {
		struct str key, value;
		bool del;
		bool undoes; /* it deletes what the same batch has created */
	} * ops;
	uint32_t n_ops, cap_ops;
};
/* At apply, before the engine transaction, of every entry in log order; memory
 * of the effect in `a`. `gid` is the group. */
void st_txns_take(struct st_txns *t, struct arena *a, struct st_gid gid,
    const struct st_entry *e, struct st_effect *out);
/* After it: entries up to `index` are applied. True when parts went, whose keys
 * are free now. */
bool st_txns_applied(struct st_txns *t, uint64_t index);
/* Is that entry applied? */
bool st_txns_is_applied(const struct st_txns *t, uint64_t index);

/* This member is to lead, and has applied all that it has: prepared parts lock
 * their keys. */
void st_txns_lock(struct st_txns *t);
/* It leads no more: what was only appended is forgotten, nothing is locked. */
void st_txns_abandon(struct st_txns *t);

/* At open: records by their key without the group; the applied index at the
 * end. */
struct err *st_txns_load(
    struct arena *a, struct st_txns *t, struct str key, struct str value);
void st_txns_loaded(struct st_txns *t, uint64_t applied);
/* Is it a key of these records? */
bool st_txns_owns(struct str key);

/* When something can be forgotten, by an entry of this stamp; 0: nothing. */
cl_stamp st_txns_next_forget(const struct st_txns *t);

#endif
