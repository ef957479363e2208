/* What the files that look for the access to a table share.
 *
 * A key is what rows are ordered by: the primary key, or the columns of an
 * index.  Conditions are noted against each key there is; of the keys that they
 * bound, one is chosen, and becomes points or ranges. */
#ifndef SQL_PLAN_PLAN_INT_H
#define SQL_PLAN_PLAN_INT_H

#include "sql/plan/estimate.h"

/* A column of a key and what is known of it. */
struct sql_key_col {
	const struct cl_column *col; /* NULL: an expression */
	const struct expr *tree;     /* that, over the base row; NULL: the query
				      * cannot have it */
	uint32_t type;
	struct cl_key_order order;
	bool nullable;
	bool has_eq;
	struct val *eq; /* NULL is one: IS NULL */
	uint32_t n_eq;
	struct sql_conj *eq_conj;
	const struct expr *eq_expr; /* the column as the query names it */
	bool eq_loose; /* finds more than it should: remains a filter */
	bool has_lo, has_hi, lo_incl, hi_incl;
	struct val lo, hi;
	bool lo_loose, hi_loose; /* the condition remains a filter */
	bool not_null;           /* by IS NOT NULL, which remains a filter */
	struct sql_conj *lo_conj, *hi_conj;
};

struct sql_key {
	struct sql_exec *x;
	const struct sql_rel *rel;
	const struct cl_table *t;
	const struct cl_index *index; /* NULL: the primary key */
	uint32_t n;                   /* columns that may be bound; ... */
	uint32_t n_all;               /* ... rows stand in the order of all */
	struct sql_key_col *cols;
	bool empty;                /* nothing can match */
	struct expr *where;        /* a partial index', over the base row */
	struct sql_conj **implied; /* that a partial index answers alone */
	uint32_t n_implied;
	/* The key as each arm of an OR bounds it further; none: no OR does. */
	struct sql_key *arms;
	uint32_t n_arms;
	struct sql_conj *arms_conj;
};

struct sql_ranges {
	struct cl_key_range *items;
	uint32_t n, cap;
};

/* ---- plan_index.c ---- */
/* The choice of a key to read a table by. */
struct sql_choice {
	const struct sql_query *query; /* for its order; may be NULL */
	const struct sql_rel *rel;
	struct sql_conj *conjs;
	uint32_t n;
	const struct sql_lookup *lookup; /* for estimates only; may be NULL */
	/* Out. */
	struct sql_key **keys; /* all that were considered */
	uint32_t n_keys, keys_cap;
	struct sql_key **inverted; /* the inverted indexes that have the rows */
	uint32_t n_inverted, inverted_cap;
	struct sql_key *pkey, *best;
	struct sql_key *sorted; /* the best in the query's order; or NULL */
};
void sql_choose_key(struct sql_exec *x, struct sql_choice *c);

/* ---- plan_page.c ---- */
/* Makes the sorted key the best if that is cheaper under the query's LIMIT. May
 * ask the nodes. */
struct err *sql_choose_order(struct sql_exec *x, struct sql_choice *c);

/* ---- plan_or.c ---- */
/* Gives the key arms if the condition is an OR all of whose arms bound it. Call
 * it after all conditions have been noted. */
void sql_key_note_or(struct sql_key *k, struct sql_conj *conj);
/* Sorts the ranges, and merges those that touch. */
void sql_ranges_merge(struct sql_ranges *r);
/* Sets out->candidates if the arms of an OR bound different keys. */
void sql_plan_candidates(const struct sql_choice *c, struct sql_reach *out);

/* ---- plan_inverted.c ---- */
/* Sets out->inverted and out->terms, and makes the primary key the best, if an
 * inverted index serves the conditions. */
void sql_plan_inverted(struct sql_choice *c, struct sql_reach *out);

/* ---- estimate.c ---- */
/* Returns the number of nodes whose work adds up in a scan's cost. */
double sql_nodes_asked(const struct cl_catalog *c);
/* Returns the fraction of the rows within the key's bounds that pass the other
 * conditions. */
double sql_key_passing(const struct sql_key *k, const struct sql_choice *c);
/* Estimates the rows within the key's bounds, and the cost of reading them at
 * the nodes. `pkey` tells the partitions. */
void sql_key_estimate(const struct sql_key *k, const struct sql_key *pkey,
    struct sql_estimate *out);

/* ---- plan_fit.c ---- */
enum sql_fit {
	SQL_FIT_EXACT,
	SQL_FIT_BELOW, /* *out is the nearest value, below v */
	SQL_FIT_ABOVE, /* the same, above */
	SQL_FIT_NONE,  /* the type has no value near v */
	SQL_FIT_UNKNOWN
};
/* v as a value of that type. */
enum sql_fit sql_fit(
    struct sql_exec *x, struct val v, uint32_t type, struct val *out);
/* Every encoding under which a value equal to v may have been stored in a
 * column of an open table; at most SQL_PROBES_MAX. `any`: of what reads as the
 * text v, since the column holds values of several types. */
#define SQL_PROBES_MAX 32
uint32_t sql_probes(struct sql_exec *x, const struct cl_column *col,
    struct val v, bool any, struct val *eq);

/* ---- plan_cond.c ---- */
/* What a condition says of a key. */
void sql_key_note(struct sql_key *k, struct sql_conj *conj);
/* Marks the columns that a lookup will pin, without values. */
void sql_key_note_lookup(struct sql_key *k, const struct sql_lookup *lookup);
/* Whether e is that column of the key. */
bool sql_key_is(
    const struct sql_key *k, const struct sql_key_col *c, const struct expr *e);
/* The argument of a cast that keeps the order of values; NULL for other
 * expressions. */
const struct expr *sql_behind_cast(const struct expr *e);

/* ---- plan_imply.c ---- */
/* Whether `want` is true wherever all the conditions are; false: not seen. */
bool sql_implied(struct sql_exec *x, const struct expr *want,
    const struct sql_conj *conjs, uint32_t n);

/* ---- plan_key.c ---- */
/* How good an access the key is: more is better, 0 is all rows. */
uint32_t sql_key_rank(const struct sql_key *k);
/* Leading columns of one value each. */
uint32_t sql_key_pinned(const struct sql_key *k);
/* Whether the conditions name single rows by a unique key, or none at all. */
bool sql_key_is_exact(const struct sql_key *k);
/* Appends the key's ranges, in no order, without marking any condition. */
void sql_key_ranges(struct sql_key *k, struct sql_ranges *out);
/* Whether one request can carry these ranges. */
bool sql_ranges_fit(const struct cl_key_range *r, uint32_t n);
void sql_key_reach(struct sql_key *k, struct sql_reach *out);
/* Of a primary key: the partitions that its conditions leave, if they are few.
 */
void sql_key_places(struct sql_key *k, struct sql_reach *out);

#endif
