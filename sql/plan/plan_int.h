/* What the files that look for the access to a table share.
 *
 * A key is what rows are ordered by: the primary key, or the columns of an
 * index.  Conditions are noted against each key there is; of the keys that they
 * bound, one is chosen, and becomes points or ranges. */
#ifndef SQL_PLAN_PLAN_INT_H
#define SQL_PLAN_PLAN_INT_H

#include "sql/plan/estimate.h"
#include "sql/plan/selectivity.h"

/* The path to a table with up to so many rows is chosen without statistics. */
#define SQL_TABLE_TINY 200.0
/* With up to so many rows it is read by a key wherever conditions bound one. */
#define SQL_TABLE_SMALL 1000.0

/* A column of a key and what is known of it. */
struct sql_key_col {
	const struct cl_column *col; /* NULL: an expression */
	const struct expr *tree;     /* that, over the base row; NULL: the query
				      * cannot have it */
	uint32_t type;
	struct cl_key_order order;
	/* The index has it in the order of this ICU locale, or else of bytes.
	 * The values below are plain ones in both cases, but a bound of type
	 * bytea is then the beginning of an order key. */
	struct str order_locale;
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
	bool looked_up; /* a lookup will bound it; there are no values yet */
};

/* Estimates of what lies within the bounds of a key. */
struct sql_key_size {
	double rows, ranges;
	double postings;       /* that an inverted index passes */
	double entry_fraction; /* that pass the conditions on index columns */
	bool guessed;          /* no current statistics support `rows` */
	bool counted;          /* the nodes have been asked */
	bool unknown;          /* some bounds only stand in for values */
	bool looked_up;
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
	bool arms_exact;  /* their ranges hold only rows that satisfy the OR */
	bool long_list;   /* one list may make ranges for several requests */
	bool combines;    /* so may the combinations of several lists */
	bool by_ranges;   /* also where points would do */
	bool skips_first; /* the ranges omit the first column */
	const struct ex_term_query *terms; /* that bound an inverted index */
	bool divided; /* they are an OR, of which a request takes one part */
	struct sql_key_size size;
};

struct sql_ranges {
	struct cl_key_range *items;
	uint32_t n, cap;
};

/* An access path: one way to read a table. */
struct sql_access_path {
	struct sql_access_path *next;
	struct sql_key *key;    /* that the scan follows */
	struct sql_key **parts; /* the keys that name candidates */
	uint32_t n_parts;
	const struct sql_key *inverted; /* or this one does */
	uint32_t hints;                 /* cluster/scan_hints.h */
	bool sorted;                    /* in the query's order */
	double rows;                    /* that reach the filter */
	enum sql_access_kind kind;
	double startup, cost; /* of the wanted rows in the wanted order */
	double disabled;      /* the cost of methods that are turned off */
	double handicap;      /* counts only against other paths */
};

/* ---- plan_index.c ---- */
/* The choice of a key to read a table by. */
struct sql_choice {
	const struct sql_query *query; /* for its order; may be NULL */
	const struct sql_rel *rel;
	struct sql_conj *conjs;
	uint32_t n;
	/* For each condition that sql_choose_key has taken a guard from, its
	 * guarded form. NULL if there is none. */
	struct expr **guarded;
	const struct sql_lookup *lookup; /* for estimates only; may be NULL */
	double wanted;    /* rows after which the reader stops; 0: all */
	double omitted;   /* the first of these, for OFFSET */
	bool wants_order; /* a path in another order pays for a sort */
	bool needs_order; /* such a path is the last resort */
	/* From sql_choose_key. `best` has the highest rank. */
	struct sql_key **keys; /* all that were considered */
	uint32_t n_keys, keys_cap;
	struct sql_key **inverted; /* the inverted indexes that have the rows */
	uint32_t n_inverted, inverted_cap;
	/* The best index with an outdated order that can name candidates, or
	 * NULL. It is not among `keys`. */
	struct sql_key *outdated;
	struct sql_key *pkey, *best;
	struct sql_key *sorted; /* the best in the query's order; or NULL */
	/* For and from sql_choose_path. */
	struct sql_profile profile;
	struct sql_network net;
	double *test_costs;        /* of each condition, for one row */
	struct sql_key *unbounded; /* pkey without its bounds; may be NULL */
	struct sql_access_path *paths, *last_path, *chosen;
	double matches; /* rows that satisfy all conditions */
};
/* Notes the conditions against each key. It needs no estimates. It removes
 * their guards (rewrite/leakproof.h), so c->conjs must not be tested after it.
 */
void sql_choose_key(struct sql_exec *x, struct sql_choice *c);
struct sql_key *sql_key_of_table(struct sql_exec *x, const struct sql_rel *r);
/* Returns the key of a partial index that is not among c->keys, if it has all
 * rows that satisfy one arm of an OR; else NULL. */
struct sql_key *sql_partial_key(const struct sql_choice *c,
    const struct cl_index *index, const struct sql_conjs *arm);
/* Whether q, a query of this table alone, gets its rows sorted by the key. */
bool sql_key_sorts(const struct sql_key *k, const struct sql_query *q);
/* Decodes a stored expression as one over the base row. Returns NULL if the
 * query does not refer to all its columns, or this build cannot read it. */
struct expr *sql_placed_tree(struct sql_exec *x, const struct sql_rel *r,
    struct str tree, const uint32_t *inputs, uint32_t n_inputs);

/* ---- plan_choice.c ---- */
/* Whether c->best names so few rows that no other key needs a look. */
bool sql_choice_is_final(const struct sql_choice *c);
/* Whether any path competes with c->best. */
bool sql_choice_is_open(const struct sql_choice *c);
/* Sets c->chosen, once c->profile is open. Unless `wants_rows` is set, it
 * estimates c->matches only if the choice depends on that. */
void sql_choose_path(struct sql_choice *c, bool wants_rows);
/* May ask the nodes to count, and then choose another path. */
struct err *sql_verify_path(struct sql_choice *c);
struct sql_access_path *sql_access_add(struct sql_choice *c, struct sql_key *k);

/* ---- plan_or.c ---- */
/* Gives the key arms if the condition is an OR all of whose arms bound it. Call
 * it after all conditions have been noted. */
void sql_key_note_or(struct sql_key *k, struct sql_conj *conj);
/* Sorts the ranges, and merges those that touch. */
void sql_ranges_merge(struct sql_ranges *r);
/* Returns for each arm of an OR the key that it bounds best, sized; NULL if an
 * arm bounds none. */
struct sql_key **sql_keys_of_arms(
    struct sql_choice *c, const struct sql_conj *conj, uint32_t *n);

/* ---- plan_candidates.c ---- */
void sql_list_candidates(struct sql_choice *c);
/* Whether conditions bound the key's second column, and do not pin the first.
 */
bool sql_key_may_skip(const struct sql_key *k);
/* Updates a->rows from its parts, if it is an intersection. */
void sql_size_intersection(
    const struct sql_choice *c, struct sql_access_path *a);
/* Sets the candidates of `out` from c->chosen, if requests can carry them. */
void sql_plan_candidates(const struct sql_choice *c, struct sql_reach *out);

/* ---- plan_inverted.c ---- */
void sql_list_inverted(struct sql_choice *c);
/* Returns a sized copy of an inverted index with the terms that n conditions
 * ask for, or NULL if there are none. */
struct sql_key *sql_key_with_terms(struct sql_choice *c,
    const struct sql_key *k, const struct sql_conj *conjs, uint32_t n);
/* Sets the terms of `out` from the key of an inverted index. */
void sql_plan_terms(const struct sql_key *k, struct sql_reach *out);
/* As sql_key_passing, for the rows that a path's terms find. */
double sql_inverted_passing(
    struct sql_choice *c, const struct sql_access_path *a);

/* ---- access_cost.c ---- */
struct sql_network sql_network_of(struct sql_exec *x, const struct cl_table *t);
/* Returns the cost of one request to each of so many nodes. */
double sql_trip_cost(const struct sql_network *net, double nodes);
double sql_condition_cost(const struct expr *e);
/* The first sets k->size, and the second adds its entry_fraction. */
void sql_key_size(struct sql_choice *c, struct sql_key *k);
void sql_key_size_entries(struct sql_choice *c, struct sql_key *k);
/* Returns the fraction of the rows within the key's bounds that pass the other
 * conditions. With k NULL: of all rows. */
double sql_key_passing(struct sql_choice *c, const struct sql_key *k);
void sql_access_price(struct sql_choice *c, struct sql_access_path *a);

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
/* Where the clock changes, local times are not in the order of their instants.
 * Those before `first` are still below a given instant, and those after `last`
 * above it. */
#define SQL_LOCAL_TIMES_MAX 3
struct sql_local_times {
	struct val first, last;
	struct val equal[SQL_LOCAL_TIMES_MAX];
	uint32_t n_equal;
};
/* Returns false unless v is a timestamptz, and the type a date or timestamp. */
bool sql_local_times(struct sql_exec *x, struct val v, uint32_t type,
    struct sql_local_times *out);
/* Every encoding under which a value equal to v may have been stored in a
 * column of an open table; at most SQL_PROBES_MAX. A mixed column is compared
 * with a text, and unless `as_text` also finds the numbers that equal it. */
#define SQL_PROBES_MAX 32
uint32_t sql_probes(struct sql_exec *x, const struct cl_column *col,
    struct val v, bool as_text, struct val *eq);

/* ---- plan_cond.c ---- */
/* What a condition says of a key. */
void sql_key_note(struct sql_key *k, struct sql_conj *conj);
/* Whether ranges and ORs may bound the key. That holds for all but some keys of
 * open tables, whose columns may have several types. */
bool sql_key_has_single_types(const struct sql_key *k);
/* Marks the columns that a lookup will pin, without values. */
void sql_key_note_lookup(struct sql_key *k, const struct sql_lookup *lookup);
/* Whether the operator, which may be NULL, is one of = < <= > >=. */
bool sql_is_comparison(const char *op);
/* Finds the texts between which those lie that match a constant pattern. *hi is
 * excluded, and empty if there is no upper bound. */
bool sql_pattern_range(
    struct arena *a, const struct expr *call, struct val *lo, struct val *hi);
/* Whether e is that column of the key. */
bool sql_key_is(
    const struct sql_key *k, const struct sql_key_col *c, const struct expr *e);
/* Whether the key has that column in the order of e. For a column under a
 * collation, e must be its order key. */
bool sql_key_orders_by(
    const struct sql_key *k, const struct sql_key_col *c, const struct expr *e);
/* The argument of an implicit cast; NULL for other expressions. */
const struct expr *sql_behind_cast(const struct expr *e);
/* Returns e without a cast that changes neither the order nor the equality of
 * values. Casts to char(n), floats and timestamptz can change them. */
struct expr *sql_sorted_value(struct expr *e);

/* ---- plan_imply.c ---- */
/* Whether `want` is true wherever all the conditions are; false: not seen. */
bool sql_implied(struct sql_exec *x, const struct expr *want,
    const struct sql_conj *conjs, uint32_t n);

/* ---- plan_key.c ---- */
/* How far conditions bound the key: more is narrower, 0 is all rows. */
uint32_t sql_key_rank(const struct sql_key *k);
/* Returns how many leading columns its points or ranges pin, and in *count the
 * number of these. */
uint32_t sql_key_prefix(const struct sql_key *k, uint64_t *count);
/* Whether its bounds or its predicate rest on the condition. */
bool sql_key_uses(const struct sql_key *k, const struct sql_conj *conj);
/* Whether every row in its ranges satisfies the condition. */
bool sql_key_answers(const struct sql_key *k, const struct sql_conj *conj);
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
 * For an ordered table, only a scan by an index needs them. */
void sql_key_places(struct sql_key *k, bool by_index, struct sql_reach *out);

#endif
