/* The table source: what the executor reads from and writes to, without
 * knowing where it is.  The gateway implements it over the cluster; tests over
 * memory.  Calls may wait (they run in fibers); every one may fail. */
#ifndef SQL_SOURCE_H
#define SQL_SOURCE_H

#include "cluster/catalog.h"
#include "cluster/msg.h"
#include "expr/expr.h"

/* A transaction may insert a key that another one has freed since its snapshot.
 * Its own row then *shadows* the snapshot's, and a query sees both. The older
 * one has this stamp, and can be neither locked nor changed. A read that has
 * not asked for such rows fails at them with 40001 and ERR_REASON_KEY_REUSED.
 */
#define SQL_STAMP_SHADOWED UINT64_MAX
/* What a get returns for such a key. */
enum sql_reused_key { SQL_REUSED_FAILS, SQL_REUSED_OWN, SQL_REUSED_SHADOWED };

/* A row as the executor sees it: values by position in the columns asked for.
 */
struct sql_row {
	struct str key;   /* primary-key bytes */
	struct str order; /* of a scan: the key that it goes by */
	cl_stamp stamp;
	struct val *vals; /* of the columns' types */
	/* Of the types that they were written with, which keys and entries are
	 * made of. Only in open tables may that be another array than vals. */
	struct val *stored;
	/* The scan's program made the row: it has only `vals`, as
	 * ex_program_get_row returns them. */
	bool computed;
	bool after_snapshot; /* a lock has returned a version newer than that */
	/* Of such a key, since the snapshot or sql_lock_req.read. A lock is not
	 * kept for CL_OCCUPANT_OTHER. */
	enum cl_occupant occupant;
};

/* In a transaction block, get can lock the rows that it reads. Of two that are
 * asked for, the later one counts. */
enum sql_row_lock {
	SQL_ROW_FREE,
	/* As cl_row_lock, in that order: each excludes more than the last. */
	SQL_ROW_KEY_SHARE,
	SQL_ROW_SHARE,
	SQL_ROW_NO_KEY_UPDATE,
	SQL_ROW_UPDATE
};
enum sql_row_wait {
	SQL_ROW_WAIT,
	SQL_ROW_SKIP,   /* what others have locked is not found */
	SQL_ROW_NOWAIT, /* 55P03 */
	SQL_ROW_THERE,  /* but not for one that is not there, or not yet */
	SQL_ROW_PEEK,   /* as SKIP, and nothing is locked */
	/* These two lock nothing either, and need CL_FEATURE_ROW_HOLDERS. */
	SQL_ROW_AWAIT,  /* waits for the present holder of a conflicting lock */
	SQL_ROW_WRITERS /* the same, but only if that one has written the row */
};

/* How the locks of several rows are taken (sql/constraint/lock_order.h). */
enum sql_lock_order {
	SQL_IN_KEY_ORDER,   /* table by table */
	SQL_IN_GIVEN_ORDER, /* row by row */
	SQL_BACKING_OFF     /* none is held during a wait */
};

struct ex_program;
struct ex_term_query;

/* What gets and scans have in common.
 *
 * columns      The ids of the wanted columns, in this order.
 * filter       Over the positions of `columns`. NULL, or one that can travel.
 * carried      Ids of columns that are only written back, to the same row. The
 *              source may return EX_CARRIED (expr/large.h) for their values.
 * in_snapshot  The statement's snapshot is read, unless rows are locked.
 * fresh        The read sees what the statement itself has written.
 * anywhere     The read is for a foreign key, which also holds among the rows
 *              that the statement may not reach.
 * rewrites     The rows will be written back. One with a column or a type that
 *              an open `table` does not have yet is an error (40001). */
#define SQL_READ_FIELDS                                                        \
	const struct cl_table *table;                                          \
	const uint32_t *columns, *carried;                                     \
	uint32_t n_columns, n_carried;                                         \
	const struct expr *filter;                                             \
	bool in_snapshot, fresh, anywhere, rewrites;

struct sql_read {
	SQL_READ_FIELDS
};

/* Gives a request those fields, both by their own names and as `read`. An
 * initializer must not use both forms. */
#define SQL_READ_MEMBERS                                                       \
	union {                                                                \
		struct {                                                       \
			SQL_READ_FIELDS                                        \
		};                                                             \
		struct sql_read read;                                          \
	}

/* A moment in the statement, from which on its row locks can be released. */
struct sql_lock_mark {
	uint32_t savepoint; /* 0: the source takes no such locks */
	const void *state;  /* the source's own */
};

/* How a get locks its rows, and what COMMIT then checks. */
struct sql_lock_req {
	enum sql_row_lock strength;
	enum sql_row_wait wait;
	bool always; /* the lock is also wanted outside of transaction blocks */
	bool relies; /* likewise, and the rows must be unchanged at COMMIT */
	/* The rows must still exist at COMMIT. Without a strength, COMMIT does
	 * not wait for their locks either (CL_FEATURE_KEPT_PARENTS). */
	bool stays;
	/* With NOWAIT: a table lock is waited for, and only rows fail. */
	bool awaits_table;
	/* With `stays` or no lock: a row counts even if the snapshot lacks it.
	 */
	bool admits_newer;
	/* The snapshot should precede a wait for one of several keys. */
	bool early_snapshot;
	bool unrecorded; /* the rows do not enter the transaction's read set */
	/* With `busy`: any other transaction's lock counts, because the caller
	 * may need a stronger one, and must not hold this one while it waits.
	 */
	bool if_alone;
	/* The transaction fails if a row is newer than its snapshot. */
	bool unchanged;
	/* If not NULL, the get sets *busy and fails where it would wait for a
	 * lock, or reject a row that is newer than the snapshot. The caller
	 * then releases the locks that it has taken. */
	bool *busy;
	uint64_t holder; /* SQL_ROW_AWAIT: its transaction's age; 0: any */
	/* The newest of the versions in which the rows were read, or 0. The get
	 * may then report the occupants of the keys since that version. */
	cl_stamp read;
};

struct sql_get_req {
	SQL_READ_MEMBERS;
	struct sql_lock_req lock;
	/* The rows were read before, so the key of one that has gone need not
	 * be locked. With `fresh`, a row that the transaction has written since
	 * the statement began is not found. */
	bool untouched;
	/* On the entries of an exclusion constraint: finds for each key another
	 * entry that conflicts with it, and returns only its key. */
	bool conflicts;
	enum sql_reused_key
	    reused; /* SQL_REUSED_SHADOWED finds no other rows */
};

struct sql_scan_req {
	SQL_READ_MEMBERS;
	/* NULL: by primary key. Otherwise start, end and order are of its keys
	 * (its columns, then the primary key), and rows that it leaves out are
	 * not found. */
	const struct cl_index *index;
	struct str start, end; /* as in cl_key_range */
	/* Only what is in one of these is wanted. They are in order,
	 * apart from each other, and within start and end. None: all is. */
	const struct cl_key_range *among;
	uint32_t n_among; /* CL_RANGES_MAX at most */
	/* The rows wanted lie where these values of the distribution columns
	 * place them (ex_table_placement_key). For an ordered table they are
	 * prefixes of the primary key. None: anywhere. */
	const struct str *places;
	uint32_t n_places;
	/* A hint for an unordered scan by primary key: every wanted row has a
	 * key in one of these ranges, so that the source may omit other rows.
	 * The ranges of one index are consecutive, in order and disjoint.
	 * `hints` can ask for a key in the ranges of every index instead, or
	 * apply the ranges after the first column. For an inverted index,
	 * `start` is a term request. */
	const struct cl_index_range *candidates;
	uint32_t n_candidates; /* CL_RANGES_MAX at most */
	uint32_t hints;        /* cluster/scan_hints.h */
	/* Another such hint: every wanted row satisfies `terms` in this
	 * inverted index. NULL: none. */
	const struct cl_index *inverted;
	const struct ex_term_query *terms;
	/* For an unordered scan without a limit, if runs_programs allows it; or
	 * NULL. The source may still return any row as it is, in place of what
	 * the program would make of it. */
	const struct ex_program *program;
	uint64_t limit; /* 0 = none; a promise not to want more */
	double rows;    /* a hint: it reads about so many; 0: unknown */
	/* A hint for an ordered scan without a limit: only the first rows of
	 * each key prefix are wanted (cluster/skip.h). 0: all are. */
	uint64_t skip;
	bool few;     /* a hint: the reader will probably stop early */
	bool ordered; /* by key */
	bool reverse;
	/* A hint: scan_open is to request the first rows without waiting for
	 * them, because the reader opens several scans before it reads one. */
	bool eager;
	bool count_only;   /* rows have no values; one row per match is not
			    * sent: see scan_count */
	bool skips_locked; /* for SKIP LOCKED, which need not find every row */
	/* Bit i: only `filter` reads columns[i], so that the source may return
	 * any value of its type for it. */
	uint64_t unsent;
	bool counted; /* its rows count as read (sql/access/usage.h) */
	/* All shards are asked side by side, in spite of `limit` or `few`. */
	bool all_at_once;
	bool with_shadowed; /* SQL_STAMP_SHADOWED */
	bool with_chunks;   /* of a raw scan (gateway/kv/source_versions.h) */
};

/* All that a statement may reach of a table: primary keys, and ranges of them.
 * A table that it only inserts into has none. */
struct sql_bounds {
	const struct cl_table *table;
	const struct str *keys;
	uint32_t n_keys;
	const struct cl_key_range *ranges;
	uint32_t n_ranges;
};

enum sql_write_kind {
	SQL_INSERT, /* the key must be absent */
	SQL_UPDATE, /* the row must still have `stamp` */
	SQL_DELETE, /* the same */
	SQL_UPSERT  /* no condition */
};

enum sql_write_result {
	SQL_WRITE_DONE,   /* or will be, with the rest of the transaction */
	SQL_WRITE_EXISTS, /* INSERT: the key is taken */
	/* Not done: the row was changed or is gone, or another one of the call
	 * was, and it is all or nothing. */
	SQL_WRITE_CHANGED
};

struct sql_write {
	enum sql_write_kind kind;
	const struct cl_table *table;
	struct str key;         /* primary-key bytes */
	const struct val *vals; /* by position in table->columns; not DELETE */
	cl_stamp stamp;         /* DELETE: 0 = whatever is there, if anything */
	bool upsert; /* INSERT: a row that is there would be updated */
	/* INSERT: the key was looked up, so finding it taken is a lost race and
	 * no duplicate. DELETE: only a precondition (sql_unique_is_guard). */
	bool looked;
	bool key_stays; /* UPDATE: and so do the values of its unique keys */
	bool distinct;  /* surely the only one of its call with that key */
	bool tied;      /* of no use without the others of the call */
	/* Of no use without the rest of the statement, even if that is to be
	 * applied bit by bit. */
	bool whole;
	/* DELETE, as half of an update: the row goes to another partition, or
	 * the same call inserts it under this primary key. */
	bool leaves;
	/* With `looked`: if the key is taken, no write of the call is done, and
	 * the row that has the key does not stay locked. */
	bool yields;
	/* Of the call's locks, by `edit`. That of its first write counts. */
	enum sql_lock_order order;
	struct str moves_to;
	enum sql_write_result result; /* out */
	/* The number of the row's change within the call. Its index entries and
	 * both halves of a key change have the same. */
	uint32_t edit;
	/* Out, with SQL_WRITE_EXISTS for an entry of an exclusion constraint:
	 * the key of the entry that conflicts with it. */
	const struct str *conflict;
	const struct val
	    *old; /* UPDATE: the replaced row, as `vals`; or NULL */
};

/* What became of a row. Forwarding records store these numbers. */
enum sql_fate {
	SQL_FATE_STAYED,  /* it has its key, or was deleted under it */
	SQL_FATE_REKEYED, /* it got another primary key */
	SQL_FATE_DELETED, /* whichever row has its key now */
	SQL_FATE_LEFT,    /* it moved to another partition */
	SQL_FATE_UNKNOWN
};

/* A row that was read, and whose key has no row or another version by now. */
struct sql_row_trace {
	const struct cl_table *table;
	/* As read; stamp 0 is unknown. SQL_FATE_REKEYED replaces both. */
	struct str key;
	cl_stamp stamp;
	bool occupied;      /* the key has a row */
	enum sql_fate fate; /* out; at first SQL_FATE_STAYED */
};

struct sql_ahead;
/* A change of one row that the source evaluates where the row is stored. */
struct sql_row_change {
	const struct cl_table *table;
	struct str key;     /* primary-key bytes */
	struct str program; /* expr/pushdown/change.h */
	/* Out. */
	bool declined;       /* nothing was done: read and write the row */
	bool done;           /* a row was written or deleted */
	struct str returned; /* done: a row value with the columns asked for */
};

/* A chain of rows, in which `column` of each row is the last primary key column
 * of the next. The other key columns stay the same. */
struct sql_links {
	const struct cl_table *table;
	uint32_t column;
	const struct str *from; /* primary keys, each the start of a chain */
	uint32_t n_from;
	uint32_t most;
	struct str *keys; /* out: the later ones; has room for `most` */
	uint32_t n_keys;
};

struct sql_network {
	uint32_t round_trip_us; /* measured; 0: not yet */
	uint32_t nodes;         /* that a scan of the whole table asks */
	uint32_t slots;         /* in each of which such a scan seeks */
	bool one_snapshot; /* all scans of the statement see the same rows */
	bool takes_candidates; /* this and the next: of struct sql_scan_req */
	bool takes_hints;
	uint8_t uncached;  /* percent of the table that the scan cache lacks */
	bool key_ranges;   /* each node has ranges of the primary key */
	bool entry_tables; /* a short scan by an index asks few nodes */
};

/* Running totals of the rows that a source has read and not returned. */
struct sql_unreturned {
	bool wanted;      /* set by EXPLAIN ANALYZE; else scans count nothing */
	uint64_t removed; /* by a request's filter */
	uint64_t absorbed; /* by a program, which has returned its results */
	uint64_t joined;   /* the rows that the joins of programs have made */
};

struct sql_term_statistics; /* of an inverted index, for ranking */
struct sql_statistics;      /* of a table, for planning */
struct sql_exchange;        /* sql/exchange.h */
struct sql_scan;
struct sql_source;

struct sql_source_ops {
	/* Rows by key, in the order of keys; found[i] says whether. */
	struct err *(*get)(struct sql_source *s, struct arena *a,
	    const struct sql_get_req *what, const struct str *keys, size_t n,
	    struct sql_row *rows, bool *found);
	/* Finds out what became of n > 0 rows. Above READ COMMITTED, returns
	 * 40001 if another transaction has changed one. May be NULL. */
	struct err *(*trace)(struct sql_source *s, struct arena *a,
	    struct sql_row_trace *rows, size_t n);
	/* Returns a mark for gets with `lock`, which lives as long as `a`. May
	 * be NULL, together with the next. */
	struct sql_lock_mark (*lock_mark)(struct sql_source *s, struct arena *a,
	    const struct sql_lock_req *lock);
	/* Undoes the locks of those gets. The mark stays valid. No row may have
	 * been written since. */
	void (*unlock_since)(struct sql_source *s, struct sql_lock_mark mark);
	/* Takes the locks of n > 0 writes that later calls will carry out.
	 * `busy` is as in sql_lock_req. Clears *all if a write yields. A write
	 * whose key is taken gets SQL_WRITE_EXISTS. May be NULL. */
	struct err *(*lock_writes)(struct sql_source *s, struct arena *a,
	    struct sql_write *w, size_t n, bool *busy, bool *all);
	struct err *(*scan_open)(struct sql_source *s, struct arena *a,
	    const struct sql_scan_req *what, struct sql_scan **out);
	/* The next row in `a`; *more false at the end. */
	struct err *(*scan_next)(struct sql_scan *sc, struct arena *a,
	    struct sql_row *row, bool *more);
	void (*scan_close)(struct sql_scan *sc);
	/* How many rows match (count_only). */
	struct err *(*scan_count)(struct sql_source *s, struct arena *a,
	    const struct sql_scan_req *what, uint64_t *count);
	/* For planning: estimates the committed rows in the ranges, and may
	 * stop once it has reached what->limit. It is no read of the
	 * transaction. May be NULL. */
	struct err *(*scan_sample)(struct sql_source *s, struct arena *a,
	    const struct sql_scan_req *what, uint64_t *count);
	/* Counts the committed rows of an inverted index, their words, and the
	 * rows that have each of some terms. May be NULL. */
	struct err *(*term_statistics)(struct sql_source *s, struct arena *a,
	    const struct sql_scan_req *what, struct sql_term_statistics *stats);
	/* Whether nodes may run a program over the table: the transaction has
	 * written few of its rows, and need not know which rows it reads. May
	 * be NULL: they may not. */
	bool (*runs_programs)(struct sql_source *s, const struct cl_table *t);
	/* Whether the statement sees uncommitted writes to the table, which a
	 * program therefore cannot join to. May be NULL: it sees none. */
	bool (*has_written)(struct sql_source *s, const struct cl_table *t);
	/* Whether the transaction has written this row. May be NULL: no. */
	bool (*wrote_row)(
	    struct sql_source *s, const struct cl_table *t, struct str key);
	/* Whether a write or a foreign key check in the table, or in one of its
	 * partitions, may have to wait for a schema change or a table lock. It
	 * is only a hint, and does not yield. May be NULL: no. */
	bool (*is_changing)(
	    struct sql_source *s, struct arena *a, const struct cl_table *t);
	/* A foreign key is about to write the partition `t` of its table `top`,
	 * or else to lock rows there. Does not yield. May be NULL. */
	void (*enter_partition)(struct sql_source *s,
	    const struct cl_table *top, const struct cl_table *t, bool writes);
	/* Another number than the last time if others have, or may have,
	 * written to the table in these places since. Not if the source lags.
	 */
	struct err *(*changes)(struct sql_source *s, struct arena *a,
	    const struct sql_scan_req *what, uint64_t *changes);
	/* Carries out the writes; each gets its result. An error means that
	 * some may have been done (what is known is said by its SQLSTATE). */
	struct err *(*write)(struct sql_source *s, struct arena *a,
	    struct sql_write *w, size_t n);
	/* Ends the writes of the statement, which commits it unless it is in a
	 * transaction block. Every statement that writes calls this. The n
	 * writes given, if any, are carried out as by `write`, in the same
	 * round trip; if one of them is not done, the statement has not ended.
	 */
	struct err *(*finish)(struct sql_source *s, struct arena *a,
	    struct sql_write *w, size_t n);
	/* A hint that names the next writes and the parents that they need, so
	 * that the source can lock all of them with one request. May be NULL.
	 */
	void (*ahead)(struct sql_source *s, struct arena *a,
	    const struct sql_ahead *next);
	/* Whether change_row may be called for the table. May be NULL: no. */
	bool (*changes_rows)(struct sql_source *s, const struct cl_table *t);
	/* Carries out the statement's only write and commits it, in place of
	 * `finish`, unless it declines. */
	struct err *(*change_row)(
	    struct sql_source *s, struct arena *a, struct sql_row_change *c);
	/* Fills the hidden key of a table without a primary key, for the i-th
	 * row of a statement. */
	void (*hidden_key)(struct sql_source *s, const struct cl_table *t,
	    uint64_t *block, uint32_t *counter);
	/* May be NULL. Told while the statement is planned, once per mention of
	 * a table and before anything is read of it for the result or written;
	 * an error refuses the statement. */
	struct err *(*reach)(struct sql_source *s, struct arena *a,
	    const struct sql_bounds *what);
	/* 57014 when the statement was cancelled or its deadline passed; the
	 * executor asks now and then in long loops. */
	struct err *(*check)(struct sql_source *s, struct arena *a);
	/* Estimates how many rows a table has, usually without a round trip.
	 * May be NULL. */
	uint64_t (*table_rows)(struct sql_source *s, const struct cl_table *t);
	/* Returns the table's statistics, which stay valid until the statement
	 * ends, or NULL if it has none. It may yield. May be NULL. */
	const struct sql_statistics *(*statistics)(
	    struct sql_source *s, const struct cl_table *t);
	/* Describes the nodes that serve a table's reads. May be NULL. */
	void (*network)(struct sql_source *s, const struct cl_table *t,
	    struct sql_network *out);
	/* Predicts the keys of the rows that a chain leads to. It is no read of
	 * the transaction, and may be wrong or find none. May be NULL. */
	void (*follow)(
	    struct sql_source *s, struct arena *a, struct sql_links *l);
	/* Opens an exchange among the nodes that store the n tables. It lasts
	 * until `a` is freed. May be NULL. */
	struct sql_exchange *(*exchange)(struct sql_source *s, struct arena *a,
	    const struct cl_table *const *tables, uint32_t n);
};

struct sql_source {
	const struct sql_source_ops *ops;
	/* The statement is applied bit by bit: what is `whole`, with the next
	 * call of `finish`, of which there may be several. */
	bool bit_by_bit;
	bool
	    lags; /* copies answer that may be behind, each by its own amount */
	/* Set in the middle of the statement: a volatile function has to see
	 * each row that was computed before, so rows are written one by one. */
	bool stepwise;
	bool repeatable;    /* the isolation level is above READ COMMITTED */
	bool locks_rows;    /* get takes a lock that is not `always`, too */
	bool ignores_reach; /* `reach` matters only for open tables */
	/* Counts the read requests sent to nodes so far. May be NULL. */
	uint64_t *round_trips;
	struct sql_unreturned *unreturned; /* may be NULL */
	struct sql_usage *usage;           /* sql/access/usage.h; may be NULL */
	/* The run of its statement (sql/exec/prediction.h), or NULL. */
	const struct sql_exec *run;
	bool wrote; /* the statement has changed a row */
};

#endif
