/* The plan of a join. Both sides write their columns into one base row.
 *
 * The outer side streams. The inner side is hashed whole, or looked up for a
 * batch of outer rows at a time, or planned again for each outer row.
 *
 * A hash join may read its inner side first, and plan the outer side with a
 * *key filter*, `key IN (the hashed keys)`, so that the nodes send only
 * matching rows. */
#ifndef SQL_PLAN_JOIN_H
#define SQL_PLAN_JOIN_H

#include "sql/plan/join_terms.h"
#include "sql/plan/path.h"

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
	const struct sql_path *path;
	const struct sql_path_context *context; /* for planning the sides */
	/* For lookups and `by_terms`; none if the join uses neither. */
	struct sql_join_arms arms;
	/* The arms find the candidates of a row (join_index.h), and `key_cond`
	 * then compares their keys. */
	bool by_terms;
	struct expr *key_cond;
	/* The plan is a lookup join. A hash join that has `may_look_up` also
	 * looks up its partners, if the outer side ends within the first batch.
	 */
	bool looks_up, may_look_up;
	bool scans; /* no index serves the lookup */
	uint32_t first_batch;
	double expected_rows; /* of the outer side */
	/* Once the lookups would cost more, the inner side is read whole. */
	double budget;
	bool filters_outer;       /* the outer side waits for its key filters */
	const double *filter_max; /* by key: the most values of its filter */
};

/* Whether a join discards the outer rows that have no match. */
static inline bool
sql_drops_outer(enum sql_join_kind kind, bool keeps_inner)
{
	return kind != SQL_FROM_LEFT && (kind != SQL_FROM_ANTI || keeps_inner);
}

/* Lists the positions of the base row that these relations fill in. */
struct sql_side sql_side_of(
    struct arena *a, const struct sql_query *q, uint64_t rels);

/* A join that learns values while it runs has its sides planned for them. */

/* Plans the inner side in `run`, under one more condition unless that is NULL.
 */
struct err *sql_plan_inner(const struct sql_join_spec *s, struct sql_exec *run,
    struct expr *cond, struct sql_plan_node **out);
/* Plans the outer side under n key filters. */
struct err *sql_plan_outer(const struct sql_join_spec *s,
    struct expr *const *conds, uint32_t n, struct sql_plan_node **out);
/* Returns the cost of looking up a batch with n values. */
struct err *sql_price_batch(const struct sql_join_spec *s, struct sql_exec *run,
    uint32_t n, double *cost);

#endif
