/* Checks and repairs the recovered rows, before the new node first starts. */
#ifndef STORAGE_RECOVER_CHECK_H
#define STORAGE_RECOVER_CHECK_H

#include "expr/table.h"
#include "storage/recover/recover_int.h"

struct rc_check {
	struct st_recovery *recovery;
	const struct st_restored *target;
	const struct cl_catalog *catalog; /* of the new cluster */
	struct buf *report;
	uint32_t unmended; /* findings that need the operator */
};

/* A pass over a table in engine jobs. A job may run twice, so a visitor keeps
 * counts only in `found`. */
struct rc_walk {
	struct rc_check *check;
	const struct cl_table *table;
	struct err *(*visit)(struct rc_walk *w, struct str key, struct str row);
	void *arg;
	bool once; /* visit without a row, instead of the pass */

	struct rc_found {
		uint64_t repaired, violations;
	} found;
	struct buf examples; /* of violations, a line each */
	/* During a visit: */
	struct kv *kv;
	struct arena *arena;
};

/* ---- walk.c ---- */

struct err *rc_walk(struct rc_walk *w);
/* The rest is for visitors. */
struct str rc_row_key(
    struct rc_walk *w, const struct cl_table *t, struct str pk);
/* Returns a copy of the row, or an empty string. */
struct str rc_get(struct rc_walk *w, struct str key);
/* Stores a row, or removes it if `row` is empty. */
void rc_put(struct rc_walk *w, struct str key, struct str row);
struct err *rc_put_values(struct rc_walk *w, const struct cl_table *t,
    struct str key, const struct val *vals);
/* Reads columns of a row of w->table, including large values. */
struct err *rc_read(struct rc_walk *w, struct str key, struct str row,
    const uint32_t *ids, uint32_t n, struct val *vals);
/* Counts a violation, and lists the first ones as "(a, b)=(1, 2)". */
void rc_violation(struct rc_walk *w, const struct cl_table *t,
    const uint32_t *ids, const struct val *vals, uint32_t n);

/* ---- in this order ---- */

struct err *rc_check_constraints(struct rc_check *c);
struct err *rc_advance_sequences(struct rc_check *c, uint64_t gap);

#endif
