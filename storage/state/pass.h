/* How far a resync has come, as kept on disk ('R') while a copy is incomplete,
 * and which entries change it (CONSENSUS 6).  Pure.
 *
 * Rows up to some key are installed, in ranges that follow each other; each is
 * the source's content as of an index. */
#ifndef STORAGE_STATE_PASS_H
#define STORAGE_STATE_PASS_H

#include "cluster/stamp.h"
#include "storage/state/ids.h"

#define ST_RANGES_MAX 64u
/* Above every row key: the end of the last range. */
#define ST_PASS_END STR("\377\377\377\377\377\377\377\377")

struct st_range {
	struct str upto; /* its last key; it begins behind the one before */
	uint64_t index;  /* of its content; 0: below what is applied here */
};

/* What becomes of the replica's own data. A later mode keeps more of it. */
enum st_pass_mode {
	ST_PASS_FULL, /* all of it is replaced */
	/* Rows that equal the sender's stay. They are counted again, their
	 * index entries are checked, and the history is replaced. */
	ST_PASS_CHECKED,
	/* Counters, indexes and history are known to fit the stored rows, and
	 * change only with those. */
	ST_PASS_TRUSTED
};

/* Format 2: format, ballot, index, count (varint), each: key (text), index
 * (varint); then ballot and index of `given`. Format 3 has the same fields,
 * and stands for `lacks_history`. Format 4 is for the modes other than
 * ST_PASS_FULL, and adds `lacks_history` 1, `mode` 1 and `since` 8. */
struct st_pass {
	struct raft_term ballot; /* of the entry up to which */
	uint64_t begun;          /* the state was that it began with */
	uint32_t n;
	struct st_range ranges[ST_RANGES_MAX];
	/* The last entry that a page came with: nobody else who is alive may
	 * know that it is committed. */
	struct raft_position given;
	/* Some rows came without raising a horizon, so their history must be
	 * fetched before the replica is complete. */
	bool lacks_history;
	enum st_pass_mode mode;
	cl_stamp since; /* the replica has kept its history up to here */
};
void st_pass_put(struct buf *b, const struct st_pass *p);
/* Keys are views into the bytes. */
bool st_pass_get(struct str bytes, struct st_pass *p);

/* Does an entry of that index change that key here? Not when the range has it
 * already, nor when it is still to come. */
bool st_pass_takes(const struct st_pass *p, struct str key, uint64_t index);
/* Behind which key to go on; empty: from the start. */
struct str st_pass_end(const struct st_pass *p);
/* Highest index of a range that is told apart; 0: none. */
uint64_t st_pass_index(const struct st_pass *p);
/* The next range, as of entry `at`; what is below `applied` is told apart no
 * more. False: too many are above it. */
bool st_pass_add(struct st_pass *p, struct str upto, struct raft_position at,
    uint64_t applied);

#endif
