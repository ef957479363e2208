/* The steps of one group's operation, as propose.c goes them: shared with what
 * prepares a part of a transaction, and with its coordinator (CONSENSUS 3, 5).
 * All are asked of a group that this member leads. */
#ifndef STORAGE_TXN_PROPOSE_INT_H
#define STORAGE_TXN_PROPOSE_INT_H

#include "cluster/attempt.h"
#include "storage/raft/group.h"
#include "storage/txn/rowlocks.h"

/* One operation, or the part of one that is this group's. */
struct st_prop {
	struct st_node *node;
	struct arena *arena;
	const struct cl_propose *m;
	struct str
	    block; /* m's writes as they arrived (write_block.h), or empty */
	struct cl_proposed *out;
	uint64_t deadline_us;
	uint64_t catalog; /* the version by which it was routed or admitted */
	struct st_group *group;
	struct raft_term ballot;
	cl_stamp age;            /* of its transaction; 0: in none */
	struct st_txn txn;       /* it, when it may have more parts here */
	struct st_row_pass rows; /* past the row locks of sessions */
	struct st_lock_req locks;
	struct cond granted;
	struct st_new_entries *entries; /* exclusion_locks.c; or NULL */
	struct st_reads *reads;         /* unchanged.h; or NULL */
	cl_stamp stamp_max; /* of its entry, by key leases; 0: none */
	struct str reply;   /* the row that its answer has, also on a retry */
	bool grows;   /* it was found to add data to a full disk: full.h */
	bool corrupt; /* it has needed a row that fails its checksum */
	uint32_t unindexable; /* the index whose limits a row exceeds; or 0 */
	struct cl_attempt attempt;
	bool predicted; /* its keys may turn out to be those of other rows */
};

/* If the message has a write block, replaces `m` by its expanded form. */
struct err *st_prop_expand(struct st_prop *p);
/* Is the message well-formed? */
struct err *st_prop_message(struct arena *a, const struct cl_propose *m);
/* Checks the catalog rows among its writes. */
struct err *st_prop_objects(struct arena *a, const struct cl_propose *m);
/* Sets the answer. */
void st_prop_refuse(struct st_prop *p, enum cl_refusal why);
/* Do the tables belong to this group? */
enum cl_refusal st_prop_tables(const struct st_prop *p);
/* Are the rows of that table and those slots this group's to write? */
bool st_prop_has_rows(
    const struct st_prop *p, uint32_t table, struct cl_span slots);
/* Is this node still the leader, and does the group own the keys? */
enum cl_refusal st_prop_owns(const struct st_prop *p);
/* Everything that may have changed while it waited. */
enum cl_refusal st_prop_now(const struct st_prop *p);
/* Is `now`, or an entry's stamp, within its deadline? */
enum cl_refusal st_prop_deadline(const struct st_prop *p, cl_stamp now);
/* In a fiber: takes its locks. WAITS: its deadline came; BUSY: it would have
 * waited for an older transaction; HELD: for a session, for long. Whatever is
 * answered, the caller releases them. */
enum st_locked st_prop_lock(struct st_prop *p);
/* Refuses what was HELD: the answer has the row's key. */
void st_prop_held(struct st_prop *p);
/* `ended`: with this its session's transaction is over. */
void st_prop_unlock(struct st_prop *p, bool ended);
/* In a fiber: true when all conditions hold; else the answer has the rows. */
bool st_prop_conditions(struct st_prop *p);
/* Returns a stamp that its entry has to be above. */
cl_stamp st_prop_stamp_floor(const struct st_prop *p);
/* A stamp for the append, or a refusal; *stamp 0 and none: it waited, and
 * everything is to be looked at again. */
enum cl_refusal st_prop_stamp(struct st_prop *p, cl_stamp *stamp);
/* The schema versions that the group has not heard of come first. No wait.
 * False: *stamp is gone, look at everything again. */
bool st_prop_schemas(struct st_prop *p, cl_stamp *stamp);
/* What was done stays done, even if it could not be done any more: true, with
 * the answer, when an earlier send was. One that is in the log and not applied
 * yet may still be: then *why is no final one. */
bool st_prop_done(struct st_prop *p, enum cl_refusal *why);
/* An earlier send's result: true when it decides, and is the answer. *again: it
 * is under way. */
bool st_prop_result(struct st_prop *p, bool *again);

/* ---- whole steps; each returns false (or NULL) with the answer set ---- */

/* Is the deadline of the request acceptable now? */
bool st_prop_in_time(struct st_prop *p);
/* In a fiber: finds the group, led here, and sets `group` and `ballot`. */
bool st_prop_open(struct st_prop *p, uint64_t catalog);
/* As st_prop_open, for a request that another node may have sent. */
bool st_prop_find_group(struct st_prop *p, uint64_t catalog);
/* Checks st_prop_now. A refused retry gets the result of an earlier attempt, if
 * there is one. */
bool st_prop_may(struct st_prop *p);
/* Checks a request at its arrival, and counts it in the group's n_proposals.
 * The caller takes it off that count. */
bool st_prop_admit(struct st_prop *p);
/* In a fiber: st_prop_lock. The caller releases the locks in any case. */
bool st_prop_lock_or_refuse(struct st_prop *p);
/* Under the locks: checks everything again and appends the entry, without
 * yielding. NULL with p->out->outcome still 0: it has yielded instead, and is
 * to be called again. */
struct st_pending *st_prop_append(struct st_prop *p, bool applied);
/* In a fiber: waits for that entry's fate, and sets the answer. */
void st_prop_await(struct st_prop *p, struct st_pending *pending);
/* Answers that the outcome is unknown, because the term has ended. */
void st_prop_unknown(struct st_prop *p);
/* In a fiber: answers a false precondition without an entry, once the
 * leadership is verified. */
void st_prop_false(struct st_prop *p);
/* In a fiber: the applied row, in p->arena; empty if there is none. */
struct str st_prop_read(struct st_prop *p, struct str key);

#endif
