/* Shared by guess.c, which answers statements, and guess_check.c, which sends
 * the requests. */
#ifndef GATEWAY_TXN_GUESS_INT_H
#define GATEWAY_TXN_GUESS_INT_H

#include "base/map.h"
#include "gateway/kv/source_points.h"
#include "gateway/txn/guess.h"

/* What one pass has told its statements about a row. */
struct gw_row_use {
	uint32_t pass;
	bool absent, present;
	bool read;   /* by more than a foreign key check */
	bool guess;  /* it was unknown, and more than a lock depends on it */
	bool newest; /* not only as of the fixed snapshot */
	bool exact;  /* its version matters; otherwise only these columns: */
	uint64_t columns; /* bits by id */
	enum sql_row_lock lock;
	bool writes; /* the lock is more than that of a locking clause */
};

struct gw_guess_row {
	const struct cl_table *table;
	struct str key;
	bool known;
	struct str value; /* as stored; empty: there is no row */
	struct gw_row_use use;
};

struct gw_scanned_row {
	struct str order, key, value;
};

struct gw_guess_range {
	const struct cl_table *table;
	const struct cl_index *index; /* NULL: the primary key */
	struct cl_key_range keys;
	bool known;
	const struct gw_scanned_row *rows; /* none while it is unknown */
	uint32_t n_rows;
	uint32_t pass; /* that used it last */
	bool guess, newest;
};

struct gw_lock_change {
	struct gw_guess_row *row;
	enum sql_row_lock was;
};

struct gw_guesses {
	struct arena *arena;
	const struct gw_stmt *outer;
	const struct cl_catalog *catalog;
	struct gw_snapshot *fixed; /* known rows are as of this, if set */
	/* Otherwise they are as of this, if set, which began at that time. */
	struct gw_snapshot *own;
	uint64_t own_us;
	struct map *rows, *ranges;
	struct buf *name; /* scratch for their keys */
	size_t key_bytes, value_bytes;

	/* Of the current pass. */
	uint32_t pass, fetches;
	uint64_t until_us;
	struct gw_guess_state state;
	struct gw_guess_row **used_rows;
	uint32_t n_used_rows, cap_used_rows;
	struct gw_guess_range **used_ranges;
	uint32_t n_used_ranges, cap_used_ranges;
	struct gw_lock_change *changes;
	uint32_t n_changes, cap_changes;
	struct gw_point *locked; /* by gw_guesses_confirm */
	uint32_t n_locked;
};

/* Finds or adds the entry of a row. `t` is of g->catalog. */
struct gw_guess_row *gw_guess_row(
    struct gw_guesses *g, const struct cl_table *t, struct str key);
/* Makes unknown rows or ranges known. Returns false on any failure. Yields. */
bool gw_guess_fetch_rows(
    struct gw_guesses *g, struct gw_guess_row **rows, uint32_t n);
bool gw_guess_fetch_ranges(
    struct gw_guesses *g, struct gw_guess_range **ranges, uint32_t n);

#endif
