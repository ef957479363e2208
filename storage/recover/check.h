/* Checks and repairs the recovered rows, before the new node first starts. */
#ifndef STORAGE_RECOVER_CHECK_H
#define STORAGE_RECOVER_CHECK_H

#include "expr/table.h"
#include "storage/recover/state.h"

struct st_rc_check {
	struct st_recovery *recovery;
	const struct st_restored *target;
	const struct cl_catalog *catalog; /* of the new cluster */
	struct buf *report;
	uint32_t unmended; /* findings that need the operator */
};

/* A pass over a table in engine jobs. A job may run twice, so a visitor keeps
 * counts only in `found`. */
struct st_rc_walk {
	struct st_rc_check *check;
	const struct cl_table *table;
	struct err *(*visit)(
	    struct st_rc_walk *w, struct str key, struct str row);
	void *arg;
	bool once; /* visit without a row, instead of the pass */

	struct st_rc_found {
		uint64_t repaired, violations;
	} found;
	struct buf examples; /* of violations, a line each */
	/* During a visit: */
	struct kv *kv;
	struct arena *arena;
};

/* ---- walk.c ---- */

struct err *st_rc_walk(struct st_rc_walk *w);
/* The rest is for visitors. */
struct str st_rc_row_key(
    struct st_rc_walk *w, const struct cl_table *t, struct str pk);
/* Returns a copy of the row, or an empty string. */
struct str st_rc_get(struct st_rc_walk *w, struct str key);
/* Stores a row, or removes it if `row` is empty. */
void st_rc_put(struct st_rc_walk *w, struct str key, struct str row);
struct err *st_rc_put_values(struct st_rc_walk *w, const struct cl_table *t,
    struct str key, const struct val *vals);
/* Reads columns of a row of w->table, including large values. */
struct err *st_rc_read(struct st_rc_walk *w, struct str key, struct str row,
    const uint32_t *ids, uint32_t n, struct val *vals);
/* Counts a violation, and lists the first ones as "(a, b)=(1, 2)". */
void st_rc_violation(struct st_rc_walk *w, const struct cl_table *t,
    const uint32_t *ids, const struct val *vals, uint32_t n);

/* ---- in this order ---- */

struct err *st_rc_check_constraints(struct st_rc_check *c);
struct err *st_rc_advance_sequences(struct st_rc_check *c, uint64_t gap);

#endif
