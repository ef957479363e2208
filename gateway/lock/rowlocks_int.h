/* A transaction's locks, for rowlocks.c and held_tables.c. */
#ifndef GATEWAY_LOCK_ROWLOCKS_INT_H
#define GATEWAY_LOCK_ROWLOCKS_INT_H

#include "gateway/lock/rowlocks.h"
#include "gateway/worker/renewal.h"

#define GW_PREFIXES 4u

struct gw_known_prefix {
	uint32_t table; /* 0: unused */
	enum gw_prefix state;
	struct buf key;
};

struct gw_rowlocks {
	struct gw_worker *worker;
	struct arena *arena;
	uint8_t session[16];
	cl_stamp age;
	uint32_t savepoint; /* the last one */
	uint32_t asked;     /* the last one before nodes were asked for rows */
	struct map *rows;   /* struct row, by table and key */
	struct buf *name;   /* scratch for its keys */
	/* The changes of `rows` under savepoints, newest first. */
	struct change *changes;
	/* The first tokens of the rows that are not in `rows`; or NULL. */
	struct cl_key_set *further;
	uint32_t further_locks; /* a bit for each enum sql_row_lock in it */
	size_t value_bytes;
	uint32_t *members;
	uint32_t n, cap;
	struct gw_held_table *tables;
	uint32_t n_tables, cap_tables;
	/* By id, the position of its newest entry; NULL while they are few. */
	struct map *table_index;
	bool blocks_reads;
	bool had_barrier, barriers_in_doubt;
	struct gw_object_locks *objects; /* NULL: the transaction has none */
	struct cl_point *watched;
	uint32_t n_watched, cap_watched;
	struct cl_commit_notice *commits;
	uint32_t n_commits;
	bool over;
	/* The session waits in gw_rowlocks_end until `released` is set. */
	bool awaited, released;
	struct cond answered;
	bool tried_commit;         /* see gw_rowlocks_forget_tokens */
	struct gw_renewal renewal; /* it also sends the last UNLOCK */
	unsigned turns;            /* renewals so far */
	struct cond noted;         /* no fiber waits for these answers */
	/* Tables of gw_rowlocks_note_later; a node knows the first n_noted. */
	uint32_t *unlocked;
	uint32_t n_unlocked, cap_unlocked, n_noted;
	struct list link; /* gw_worker.unlocked_writers, if `listed` */
	bool listed;
	bool has_reported;  /* a write to all nodes */
	bool write_awaited; /* see gw_rowlocks_note_waiter */
	struct gw_known_prefix prefixes[GW_PREFIXES];
	uint32_t n_prefixes; /* ever noted */
};

struct gw_held_table {
	uint32_t id;
	uint32_t older; /* position of the same id, from 1; 0: none */
	enum cl_table_mode mode;
	uint32_t savepoint;
	bool implied; /* only by row locks */
	bool barrier;
	bool lock_only; /* implied by a row lock with CL_LOCK_ONLY */
	/* Not 0 for a write of such rows that has asked no node, and for the
	 * notes that have followed. */
	uint32_t oid;
	bool reported;              /* those notes have been sent */
	const struct gw_call *note; /* if set, its answer confirms the entry */
	uint32_t noted_at;          /* the node that got it */
};

/* Sends the notes for all writes that have asked no node, if the worker may be
 * missing letters. May yield. */
void gw_rowlocks_report_if_cut_off(struct gw_rowlocks *l);
/* Removes the entries of the savepoint and of later ones. */
void gw_rowlocks_forget_tables(struct gw_rowlocks *l, uint32_t savepoint);

#endif
