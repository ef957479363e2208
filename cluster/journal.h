/* The journal of logical replication (doc/internals/logical-replication.md).
 * Pure functions; t/journal_test.c has the golden vectors of format 1.
 *
 * A transaction's *record* is a head and its entries, cut into *pieces* at any
 * byte. Each piece is a row of CL_TABLE_OUTCOMES, above all other rows:
 *
 *   key    0xfe | database 4 | time 8 | writer 8 | number 4 | size 2 | nonce 2
 *   row    column 3: the piece; or column 4: the piece as a zstd frame
 *   head   format 1 | flags 1 | xid | changes | bytes of the entries | origin
 *   entry  size | kind 1 | flags 1 | id | four strings | unchanged
 *
 * Keys are big-endian. The other numbers are varints, and strings have a varint
 * length. */
#ifndef CLUSTER_JOURNAL_H
#define CLUSTER_JOURNAL_H

#include "cluster/catalog.h"
#include "cluster/msg.h"

/* ---- which databases have one ---- */

/* Whether the database's writers record their changes. */
bool cl_journal_is_on(const struct cl_catalog *c, uint32_t database);
/* Whether this table's writers do. */
bool cl_journal_covers(const struct cl_catalog *c, const struct cl_table *t);
/* The id that a commit in the database must know of, which proves that it has
 * recorded its changes; or 0. Only ids below `below` count. */
uint32_t cl_journal_fence(
    const struct cl_catalog *c, uint32_t database, uint32_t below);
/* The same for the writers of one table. */
uint32_t cl_journal_fence_of(
    const struct cl_catalog *c, uint32_t table, uint32_t below);
/* The fence of the slots without a journal, or 0. It binds only the writers
 * that name an id in their schema condition. A commit that such a slot could
 * not send therefore names at least CL_FENCE_LOWEST. */
uint32_t cl_net_fence_of(
    const struct cl_catalog *c, uint32_t table, uint32_t below);
#define CL_FENCE_LOWEST 1u
/* Whether a slot may have to reconstruct the database's next commits from row
 * versions. A slot that is being created without the journal counts from its
 * fence on, or with `soon` at once. */
bool cl_journal_is_missing(
    const struct cl_catalog *c, uint32_t database, bool soon);
/* Whether the slot omits every unchanged value that PostgreSQL would. One that
 * may date from level 9 sends at least the values that it sent then. */
bool cl_slot_omits_values(uint32_t id, const struct cl_replication_slot *s);
/* Whether such an older slot may need every value of the table's updates. */
bool cl_journal_needs_values(
    const struct cl_catalog *c, const struct cl_table *t);
/* Whether a slot reads the table's changes, with or without the journal. */
bool cl_slots_cover(const struct cl_catalog *c, const struct cl_table *t);

/* ---- pieces ---- */

#define CL_JOURNAL_FROM      STR("\xfe") /* the lowest key */
#define CL_JOURNAL_KEY_BYTES 29u

struct cl_journal_key {
	uint32_t database;
	cl_stamp time;   /* below the commit's stamp, and usually just below */
	uint64_t writer; /* random */
	uint32_t number;
	uint16_t size; /* of its entries, so that keys suffice to measure lag */
	uint16_t nonce; /* chooses the Raft group */
};
void cl_journal_key_put(struct buf *b, const struct cl_journal_key *k);
bool cl_journal_key_get(struct str pk, struct cl_journal_key *out);
/* The lowest key of the database's pieces from that time on. */
struct str cl_journal_bound(struct arena *a, uint32_t database, cl_stamp time);

#define CL_JOURNAL_PIECE_MAX 65535u /* bytes, before compression */
/* Small transactions do not pay for a compressor. */
#define CL_JOURNAL_COMPRESS_MIN 8192u
/* A piece's row has one of these columns. */
#define CL_JOURNAL_PLAIN_COLUMN      3u
#define CL_JOURNAL_COMPRESSED_COLUMN 4u

/* Compresses a large piece, with scratch memory from the row's arena. */
void cl_journal_piece_put(struct buf *row, struct str bytes);
/* The bytes are in `row` or in `a`. A tombstone counts as malformed. */
struct err *cl_journal_piece_get(
    struct arena *a, struct str row, struct str *bytes);
struct err *cl_journal_malformed(struct arena *a);

/* ---- records ---- */

struct cl_journal_head {
	bool standalone; /* it is a message outside any transaction */
	uint64_t xid;    /* 0: it follows from the commit's stamp */
	uint64_t changes, bytes;
	struct str origin;
};
void cl_journal_head_put(struct buf *b, const struct cl_journal_head *h);
bool cl_journal_head_get(struct cur *in, struct cl_journal_head *out);

/* The numbers are on disk. */
enum cl_journal_kind {
	CL_JOURNAL_INSERT = 1,
	CL_JOURNAL_UPDATE = 2,
	CL_JOURNAL_DELETE = 3,
	CL_JOURNAL_TRUNCATE = 4,
	CL_JOURNAL_MESSAGE = 5,
	/* An object as the transaction's own DDL has left it. It holds for the
	 * later entries, and is the only kind that is no change. */
	CL_JOURNAL_DEFINITION = 6
};
/* A flag of a delete or an insert: it is one half of an update. */
#define CL_JOURNAL_HALF 1u

struct cl_journal_entry {
	enum cl_journal_kind kind;
	uint8_t flags; /* of a TRUNCATE; the enum cl_kind of a definition */
	uint32_t id;   /* of the table or the object */
	union {
		struct str key;
		struct str prefix;
	};
	union {
		struct str row; /* a pointer in it is an unchanged value */
		struct str content;
		struct str oids;   /* big-endian, of the truncated tables */
		struct str object; /* encoded; empty if it was dropped */
	};
	/* With at least the replica identity. An update that surely keeps it
	 * has neither. */
	struct str old_key, old_row;
	/* Of an update: the big-endian ids of the columns whose values are in
	 * `row`, but are unchanged and too large to be sent again. */
	struct str unchanged;
};
/* The size of an entry is limited by two rows of large values. */
#define CL_JOURNAL_ENTRY_MAX (UINT64_C(1) << 32)
#define CL_JOURNAL_PARTS     9u
/* Lists the strings whose concatenation is the entry, so that large rows need
 * no copy. The short ones are in `a`. */
void cl_journal_entry_parts(struct arena *a, const struct cl_journal_entry *e,
    struct str out[CL_JOURNAL_PARTS]);
/* Takes the next entry. Returns false if it is incomplete, and then consumes
 * nothing, or if it is malformed, and then sets in->bad. */
bool cl_journal_entry_get(struct cur *in, struct cl_journal_entry *out);

#endif
