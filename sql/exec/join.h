/* Join nodes. Both sides write their columns into one base row.
 *
 * The outer side streams. The inner side is hashed whole, or looked up for a
 * batch of outer rows at a time, or planned again for each outer row.
 *
 * A hash join may read its inner side first, and plan the outer side with a
 * *key filter*, `key IN (the hashed keys)`, so that the nodes send only
 * matching rows.
 */
#ifndef SQL_EXEC_JOIN_H
#define SQL_EXEC_JOIN_H

#include "sql/exec/nested.h"
#include "sql/plan/join_terms.h"

#define SQL_LOOKUP_BATCH 1000u /* outer rows */
/* A hash table may take this many times work_mem. */
#define SQL_HASH_MEM_FACTOR 2u

/* The positions of the base row that one side fills in. */
struct sql_side {
	const uint32_t *cols;
	uint32_t n;
	struct expr **keys; /* equal to those of the other side, pairwise */
};

struct sql_join_spec {
	const struct sql_query *query;
	struct val *flat;
	/* INNER, LEFT, SEMI or ANTI: what becomes of the outer rows. */
	enum sql_join_kind kind;
	/* Inner rows without a match are returned too. SEMI and ANTI then apply
	 * to the inner rows instead of the outer ones. */
	bool keeps_inner;
	bool in_order; /* rows must stay in the order of the outer side */
	bool
	    any_order; /* with in_order: but only so that the reader can stop */
	struct sql_side outer, inner;
	uint32_t n_keys;
	struct expr *cond; /* beyond the keys; or NULL */
	/* Plans the inner side in `run`, under n more conditions. */
	struct err *(*plan_inner)(const void *arg, struct sql_exec *run,
	    struct expr *const *conds, uint32_t n, struct sql_node **out);
	const void *arg;
	/* For lookups and `by_terms`; none if the join uses neither. */
	struct sql_join_arms arms;
	/* The arms find the candidates of a row (join_index.h), and `key_cond`
	 * then compares their keys. */
	bool by_terms;
	struct expr *key_cond;
	/* The plan is a lookup join. A hash join that has `price_lookup` also
	 * looks up its partners, if the outer side ends within the first batch.
	 */
	bool looks_up;
	bool scans; /* no index serves the lookup */
	uint32_t first_batch;
	double expected_rows; /* of the outer side */
	/* Returns the cost of a batch with n values. May be NULL. */
	struct err *(*price_lookup)(const void *arg, struct sql_exec *run,
	    const struct sql_join_arms *arms, uint32_t n, double *cost);
	/* Once the lookups would cost more, the inner side is read whole. */
	double budget;
	/* For key filters, or NULL: plans the outer side under n more
	 * conditions. */
	struct err *(*plan_outer)(const void *arg, struct expr *const *conds,
	    uint32_t n, struct sql_node **out);
	const double *filter_max; /* by key: the most values of its filter */
};

/* Whether a join discards the outer rows that have no match. */
static inline bool
sql_drops_outer(enum sql_join_kind kind, bool keeps_inner)
{
	return kind != SQL_FROM_LEFT && (kind != SQL_FROM_ANTI || keeps_inner);
}

/* Hash join or lookup join; a nested loop if there are no keys and no arms.
 * With spec->plan_outer, `outer` is only for EXPLAIN and may be NULL. */
struct err *sql_hash_join_node(struct sql_exec *x, struct sql_node *outer,
    const struct sql_join_spec *spec, struct sql_node **out);
/* Passes on one row of `child` for each distinct value of side->keys. */
struct sql_node *sql_unique_keys_node(struct sql_exec *x,
    struct sql_node *child, const struct sql_join_spec *spec);

/* ---- shared by these nodes ---- */
/* Pulls a node, and has its columns in the base row. */
struct err *sql_pull_side(const struct sql_join_spec *spec,
    const struct sql_side *side, struct sql_node *n, bool *more);
/* Copies the columns of a side out of the base row, and back into it. `row`
 * NULL sets them to NULL. */
void sql_side_save(
    const struct sql_side *side, const struct val *flat, struct val *row);
void sql_side_load(
    const struct sql_side *side, const struct val *row, struct val *flat);
/* Computes the key of a side into b; *null if a value is NULL. */
struct err *sql_side_key(const struct sql_join_spec *spec,
    const struct sql_side *side, const struct sql_node *n, struct buf *b,
    bool *null);
/* Whether an error is about the values of a row, unlike a cancel or a limit. */
bool sql_is_data_error(const struct err *e);
/* Sets the title and the conditions that EXPLAIN shows. */
void sql_explain_join(struct sql_node *n, const struct sql_join_spec *spec);

#endif
