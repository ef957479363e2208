/* The parts of a join condition that lead from a row to its partners.
 *
 * A *term* compares an expression over the outer side with one over the inner
 * side. An *arm* is a conjunction of terms and of conditions on one side. Every
 * pair of rows that satisfies the join condition satisfies one of its arms. The
 * converse does not hold, so the join still tests the condition. */
#ifndef SQL_PLAN_JOIN_TERMS_H
#define SQL_PLAN_JOIN_TERMS_H

#include "expr/inverted/nearness.h"
#include "sql/plan/condition.h"

/* The partners of a batch of SQL_TERM_SEARCH are tested with all its rows. */
#define SQL_SEARCH_BATCH 16u

enum sql_join_side { SQL_OUTER, SQL_INNER };

enum sql_term_kind {
	SQL_TERM_EQUAL,
	SQL_TERM_BELOW,    /* inner <= outer */
	SQL_TERM_ABOVE,    /* inner >= outer */
	SQL_TERM_SPANS,    /* ranges, or a range and a value, intersect */
	SQL_TERM_ELEMENTS, /* arrays, or an array and a value, intersect */
	SQL_TERM_NEAR,     /* the rectangles of spatial values intersect */
	SQL_TERM_SEARCH    /* only an inverted index can evaluate it */
};

/* What one side of SPANS or ELEMENTS is. An empty set is contained in every
 * set, although it intersects none. */
enum sql_term_role {
	SQL_ROLE_VALUE,
	SQL_ROLE_SET,
	SQL_ROLE_CONTAINER,
	SQL_ROLE_CONTAINED
};

/* The arrays are indexed by enum sql_join_side. */
struct sql_join_term {
	enum sql_term_kind kind;
	struct expr *cond;
	uint32_t outer_arg;       /* in cond->args, or in near.call->args */
	struct expr *written[2];  /* those two arguments */
	struct expr *compared[2]; /* converted to a common type */
	enum sql_term_role role[2];
	/* Of NEAR. The widened side is the one that the distance reads, or else
	 * the outer one. */
	struct ex_nearness near;
	enum sql_join_side widened;
	bool listed; /* a lookup can express it as `inner IN (values)` */
	bool sought; /* a lookup passes it to the inner side */
};

/* How a lookup expresses an arm for a batch of outer rows. */
enum sql_lookup_form {
	SQL_FORM_LISTS,     /* one IN list for each term */
	SQL_FORM_PRODUCT,   /* the same, but all combinations may be read */
	SQL_FORM_COMPOSITE, /* tuples if the lists have many more combinations
			     */
	SQL_FORM_TUPLES     /* an OR with one conjunction for each outer row */
};

struct sql_join_arm {
	struct sql_join_term *terms;
	uint32_t n_terms, cap;
	struct sql_conjs own[2]; /* conditions on one side, which cannot fail */
	enum sql_lookup_form form;
};

/* Returns the arm's only term of the kind NEAR, or NULL. */
const struct sql_join_term *sql_near_term(const struct sql_join_arm *arm);

struct sql_join_arms {
	struct sql_join_arm *items;
	uint32_t n;
};

struct sql_path;

/* Returns the arms of a join whose inner side is this path; none if the
 * condition has no term. `keys_only` restricts them to the hash keys. */
struct sql_join_arms sql_join_arms(struct sql_exec *x,
    const struct sql_query *q, const struct sql_conjs *on,
    const struct sql_path *inner, bool keys_only);
/* Whether e is a column or an expression of an index of the path's table, and
 * the index has all rows of the path. */
bool sql_index_serves(struct sql_exec *x, const struct sql_path *table,
    const struct cl_index *index, const struct expr *e);
/* Whether e is a term; then sets *out. */
bool sql_join_term(struct sql_exec *x, const struct sql_query *q,
    struct expr *e, uint64_t inner, struct sql_join_term *out);
/* Returns the term as a condition on the inner side, for one outer value. */
struct expr *sql_term_for(
    struct arena *a, const struct sql_join_term *t, struct expr *value);
/* The same for a term of NEAR whose distance reads the outer side. */
struct expr *sql_near_term_for(struct arena *a, const struct sql_join_term *t,
    struct expr *value, struct expr *distance);
/* The same with unknown values, for an estimate. */
struct expr *sql_sample_term(struct sql_exec *x, const struct sql_join_term *t);
/* Whether the gateway would have to test some term on all pairs of rows. */
bool sql_arms_need_index(const struct sql_join_arms *arms);
/* Returns a condition like that of a lookup, with unknown values; NULL if it
 * would ask for all rows. */
struct expr *sql_arms_sample(
    struct sql_exec *x, const struct sql_join_arms *arms);
/* Returns the inner side of an equality of two types, in a form of which no
 * outer value equals two distinct values; else NULL. That may be a conversion,
 * which fails with 22008 for a value that equals no outer one. */
struct expr *sql_distinct_side(struct sql_exec *x, const struct sql_query *q,
    struct expr *e, uint64_t inner);

#endif
