/* A part of a transaction that is prepared here (CONSENSUS 5): its entry, and
 * the locks that it holds at the leader.
 *
 * Its record on disk has its rows, too.  Those of a large part are only there
 * once that is written, and its locks are escalated (key_runs.h): a transaction
 * may be larger than what a node can spare.  No fiber, no clock. */
#ifndef STORAGE_STATE_PART_H
#define STORAGE_STATE_PART_H

#include "base/list.h"
#include "cluster/attempt.h"
#include "cluster/catalog.h"
#include "storage/state/entry.h"
#include "storage/state/locks.h"

struct st_part {
	struct list link; /* of all, in the order of their entries */
	struct list mate; /* of its transaction, in the same order */
	struct arena *arena;
	struct st_entry e;  /* the Prepare; no lists without `rows` */
	struct arena *rows; /* of these; NULL: they are in the record only */
	struct str bytes;   /* the record; as `rows` */
	size_t size;        /* of the record */
	size_t deletions;   /* cl_chunk_deletions of its writes */
	bool large;         /* its rows do not stay in memory */
	uint32_t n_keys;    /* that it locks */
	size_t memory;      /* what it takes when that is written, about */
	uint64_t gone;      /* the entry by which it is resolved; 0: none */
	uint64_t since_us;  /* by the caller: when somebody waited first */
	bool recovering;    /* by the caller: a fiber asks the participants */
	bool precomputing, precomputed; /* by storage/txn/precompute.c */
	struct st_lock_req locks;
	cl_stamp committed; /* with `gone`: of its rows; 0 after an abort */
	/* At the leader (raft/riders.h): a commit that waits for a carrier; and
	 * whether the coordinator may let the Decide wait for one. */
	struct st_rider {
		cl_stamp committed, deadline; /* committed 0: none */
	} rider;
	bool patient;
	bool
	    awaited; /* a session has locked one of its rows since the commit */
	/* Of a commit record: until then, its gateway is expected to report. */
	uint64_t driven_until_us;
	bool in_log; /* its record may be a reference to its entry */
};

/* What stays in memory of a part whose record is written. */
enum st_part_form {
	ST_PART_WHOLE,        /* its rows and a lock for each key */
	ST_PART_FINGERPRINTS, /* runs with fingerprints */
	ST_PART_RANGES        /* runs without */
};

static inline bool
st_part_is_pushable(const struct st_part *p)
{
	return p->e.part & CL_PART_PUSHABLE;
}

/* A record that refers to the part's entry in the log, in place of a copy:
 *
 *   ST_PART_REFERENCE 1 | index 8, little-endian */
#define ST_PART_REFERENCE 0x82u
void st_part_reference_put(struct buf *b, uint64_t index);
/* Returns false if the record is no reference. */
bool st_part_reference_get(struct str record, uint64_t *index);

/* Returns the size of the keys and values of a Prepare entry. */
size_t st_part_bytes(const struct st_entry *e);
/* A copy of its own of the entry; locks are wanted, not taken. */
struct st_part *st_part_new(
    struct arena *parent, const struct st_entry *e, enum st_part_form form);
/* Its record is on disk. */
void st_part_written(struct st_part *p);
/* Does it keep a key locked that a foreign key refers to, and that it does not
 * write? */
bool st_part_guards(const struct st_part *p, const struct cl_catalog *c);
/* Does it write a key in [from, to)? `to` empty: no bound. Interleaved bounds
 * of one table give the first and the last slot, and the range of primary keys
 * in each; there, a `to` without a primary key is no bound. A large part is
 * taken to write every key in the ranges of its runs. */
bool st_part_writes(const struct st_part *p, struct str from, struct str to);

#endif
