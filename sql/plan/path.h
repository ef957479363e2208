/* Paths: the priced plan of a FROM clause, before it has plan nodes. */
#ifndef SQL_PLAN_PATH_H
#define SQL_PLAN_PATH_H

#include "sql/plan/condition.h"

/* Costs at the gateway, in the units of estimate.h. */
#define SQL_COST_HASH_ROW   (0.5 * SQL_COST_ROW_SENT) /* adding it to a table */
#define SQL_COST_HASH_PROBE (0.2 * SQL_COST_ROW_SENT)

struct sql_join_arms;

/* The FROM clause that is being planned. */
struct sql_planning {
	struct sql_exec *x;
	const struct sql_query *q;
	struct val *flat; /* the base row */
	/* How many enclosing plans are only being priced for a lookup. */
	unsigned trials;
	/* The columns that scans have to return (push_choice.h); NULL: all. */
	const struct expr **sent;
};

/* A part of FROM with the conditions that its rows must satisfy. */
struct sql_part {
	const struct sql_join_node *tree;
	struct sql_conjs conjs;
};

enum sql_path_kind {
	SQL_PATH_REL,
	SQL_PATH_UNIQUE, /* one row of `outer` for each value of the keys */
	SQL_PATH_HASH,
	SQL_PATH_LOOKUP,
	SQL_PATH_LATERAL
};

struct sql_path {
	enum sql_path_kind kind;
	uint64_t rels;
	double rows, cost;
	struct sql_rel *rel;
	struct sql_conjs filter; /* of the rows that result */
	uint32_t columns;        /* that it fills in */
	/* The relation whose rows stream through all its joins, or NULL; and
	 * the part of the cost that is proportional to these rows. */
	const struct sql_path *stream;
	double stream_cost;
	/* Joins: */
	struct sql_path *outer, *inner;
	/* As `kind` and `keeps_inner` of sql_join_spec. */
	enum sql_join_kind join;
	bool keeps_inner;
	struct sql_conjs on;
	bool by_terms; /* more than the keys lead to partners (join_terms.h) */
	double partners; /* inner rows that are tested for each outer row */
	bool scans; /* its one lookup has no index, and only filters a scan */
	bool filters_outer; /* the cost assumes a key filter (join.h) */
	/* The inner side, to be planned for each batch of lookups; or NULL. */
	const struct sql_part *part;
};

/* ---- join_order.c, join_graph.c ---- */
/* Chooses the order and the methods of the joins of a part. */
struct err *sql_best_path(const struct sql_planning *p,
    const struct sql_part *part, struct sql_path **out);
/* Returns a path that starts with table r and keeps the order of its rows, if
 * that is cheaper than `best` when only `wanted` rows are read; else NULL. */
struct err *sql_ordered_path(const struct sql_planning *p,
    const struct sql_part *part, const struct sql_rel *r, double wanted,
    const struct sql_path *best, struct sql_path **out);
/* Returns the path of a part that is one relation. */
struct err *sql_rel_path(const struct sql_planning *p,
    const struct sql_part *part, bool priced, struct sql_path **out);
/* Whether c is a hashable equality between the relations `inner` and others.
 * Then sides[1] is over `inner`, and sides[0] over the others. */
bool sql_join_key(const struct sql_query *q, const struct sql_conj *c,
    uint64_t inner, struct expr *sides[2]);

/* ---- join_cost.c ---- */
uint64_t sql_tree_rels(
    const struct sql_query *q, const struct sql_join_node *j);
/* Prices one relation under path->filter. */
struct err *sql_price_rel(const struct sql_planning *p, struct sql_path *path);
/* Sets the rows and the cost of a whole query, without running any part of it.
 */
struct err *sql_price_subquery(const struct sql_planning *p,
    const struct sql_query *q, struct sql_path *out);
/* Prices one batch of lookups in a part, for so many distinct outer values.
 * `whole` is the part's path. The cost is infinite if no key or index serves.
 */
struct err *sql_price_lookup(const struct sql_planning *p,
    const struct sql_part *part, const struct sql_path *whole,
    const struct sql_join_arms *arms, uint32_t n_values, double *cost);

/* ---- join_selectivity.c ---- */
/* Returns the number of distinct values in the table column that e comes from,
 * also through subqueries; `otherwise` if there is no such column. */
double sql_domain_size(
    const struct sql_planning *p, const struct expr *e, double otherwise);

/* ---- join_method.c ---- */
/* Whether a side is small enough for a join that keeps order, and cannot spill.
 */
bool sql_may_hash_in_order(const struct sql_path *inner);
/* Returns the relation in `path` whose scan can apply a key filter on `key`, an
 * expression over `rels`; or NULL. */
const struct sql_path *sql_filter_target(const struct sql_query *q,
    const struct sql_path *path, const struct expr *key, uint64_t rels);
/* Returns the largest number of keys for which such a filter pays, if the key
 * has so many distinct values. */
double sql_filter_keys_max(const struct sql_path *target, double distinct);

/* ---- join_semi.c ---- */
/* Lets the node of the right side of a semi or anti join omit rows that cannot
 * change the result. It may replace the node by one with its own base row. */
struct err *sql_thin_out(const struct sql_planning *p,
    const struct sql_path *side, const struct sql_conjs *on,
    struct sql_plan_node **node);

#endif
