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

#define ST_RC_STEPS 3u

/* A pass over a table, which all new nodes make together. Its first step visits
 * the rows. A visitor can touch only keys of its own Raft group. For any other
 * key it sends a message, which the next step visits on that key's nodes.
 *
 * Visitors run in engine jobs. A job may run twice, so a visitor keeps counts
 * only in `found`. All replicas of a group get its messages in one order. */
struct st_rc_walk {
	struct st_rc_check *check;
	const struct cl_table *table;
	/* Each takes a key, and its row or the message. */
	struct err *(*steps[ST_RC_STEPS])(
	    struct st_rc_walk *w, struct str key, struct str value);
	void *arg;
	bool once;    /* every node visits without a row, instead of the pass */
	bool repairs; /* the first step writes, and so runs on all replicas */
	bool samples; /* it visits a time series as series_cursor.h shows it */

	/* Of all nodes, after the walk: */
	struct st_rc_found {
		uint64_t repaired, violations;
		int64_t lowest, highest; /* by st_rc_note; none if inverted */
	} found;
	struct buf examples; /* of violations, a line each */
	struct buf problem; /* the first error of a visitor; the walk goes on */

	/* During a visit: */
	struct kv *kv;
	struct arena *arena;
	uint32_t step;
	bool counts;          /* this is the first replica of the key's group */
	struct buf *outboxes; /* by node and step; NULL if it is alone */
};

/* ---- walk.c ---- */

struct err *st_rc_walk(struct st_rc_walk *w);
/* The rest is for visitors. */

/* Sends a message to the first replica of the key's group, for a lookup. Only a
 * first replica sends. */
struct err *st_rc_ask(struct st_rc_walk *w, struct str key, struct str message);
/* The same to all replicas, for a write. */
struct err *st_rc_tell(
    struct st_rc_walk *w, struct str key, struct str message);
/* Whether this node has a replica of the key's group. */
bool st_rc_is_here(const struct st_rc_walk *w, struct str key);
void st_rc_note(struct st_rc_walk *w, int64_t value);

/* ---- row.c ---- */

struct str st_rc_row_key(
    struct st_rc_walk *w, const struct cl_table *t, struct str pk);
/* Returns a copy of the row, or an empty string. */
struct str st_rc_get(struct st_rc_walk *w, struct str key);
/* Stores a row, or removes it if `row` is empty, unless it belongs elsewhere.
 */
void st_rc_put(struct st_rc_walk *w, struct str key, struct str row);
struct err *st_rc_put_values(struct st_rc_walk *w, const struct cl_table *t,
    struct str key, const struct val *vals);
/* Reads columns of a row of w->table, including large values. */
struct err *st_rc_read(struct st_rc_walk *w, struct str key, struct str row,
    const uint32_t *ids, uint32_t n, struct val *vals);
/* Counts a violation, and lists the first ones as "(a, b)=(1, 2)". */
void st_rc_violation(struct st_rc_walk *w, const struct cl_table *t,
    const uint32_t *ids, const struct val *vals, uint32_t n);

/* ---- check.c ---- */

/* Runs the walk, and reports its problem. */
struct err *st_rc_run(struct st_rc_walk *w, const char *subject);
/* Counts a row as a violation, by its primary key. */
struct err *st_rc_list_row(
    struct st_rc_walk *w, struct str key, struct str row);
void st_rc_report_violations(struct st_rc_walk *w, const char *subject,
    const char *problem, const char *remedy);
/* Changes the stored catalog, but not c->catalog. */
struct err *st_rc_replace_object(struct st_rc_check *c, struct cl_object *o);

/* ---- values.c ---- */

struct err *st_rc_check_values(struct st_rc_check *c);

/* ---- in this order ---- */

struct err *st_rc_check_constraints(struct st_rc_check *c);
struct err *st_rc_advance_sequences(struct st_rc_check *c, uint64_t gap);

#endif
