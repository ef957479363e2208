/* Paths: the priced plan of a FROM clause, before it has executor nodes. */
#ifndef SQL_PLAN_PATH_H
#define SQL_PLAN_PATH_H

#include "sql/plan/condition.h"

/* The FROM clause that is being planned. */
struct sql_planning {
	struct sql_exec *x;
	const struct sql_query *q;
	struct val *flat; /* the base row */
	/* How many enclosing plans are only being priced for a lookup. */
	unsigned trials;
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
	/* Joins: */
	struct sql_path *outer, *inner;
	enum sql_join_kind join; /* INNER, LEFT, SEMI or ANTI */
	bool keeps_inner;
	struct sql_conjs on;
	/* Lookup joins: the inner side, to be planned for each batch,. */
	const struct sql_part *part;
	double lookups_max;
};

/* ---- join_order.c ---- */
/* Chooses the order and the methods of the joins of a part. */
struct err *sql_best_path(const struct sql_planning *p,
    const struct sql_part *part, struct sql_path **out);
/* Returns a path that starts with table r and keeps the order of its rows, if
 * that is cheaper than `best` when only `wanted` rows are read; else NULL. */
struct err *sql_ordered_path(const struct sql_planning *p,
    const struct sql_part *part, const struct sql_rel *r, double wanted,
    const struct sql_path *best, struct sql_path **out);
/* Whether c is a hashable equality between the relations `inner` and others.
 * Then sides[1] is over `inner`, and sides[0] over the others. */
bool sql_join_key(const struct sql_query *q, const struct sql_conj *c,
    uint64_t inner, struct expr *sides[2]);

/* ---- join_cost.c ---- */
/* The cost of looking up n values in one batch is fixed + n * per_value. */
struct sql_lookup_cost {
	uint64_t rels; /* whose keys serve; 0: no lookup is possible */
	double fixed, per_value;
};
uint64_t sql_tree_rels(
    const struct sql_query *q, const struct sql_join_node *j);
/* Prices one relation under path->filter. */
struct err *sql_price_rel(const struct sql_planning *p, struct sql_path *path);
/* Prices lookups in a part by the equalities among `on`. */
struct err *sql_price_lookup(const struct sql_planning *p,
    const struct sql_part *part, const struct sql_path *whole,
    const struct sql_conjs *on, struct sql_lookup_cost *out);
/* Returns the fraction of the pairs of rows that satisfy `on`. */
double sql_join_selectivity(const struct sql_planning *p,
    const struct sql_conjs *on, const struct sql_path *outer,
    const struct sql_path *inner);

/* ---- table_copy.c ---- */
/* Sets *out to a node that reads table r from a copy in memory, if nested runs
 * have read it often enough; else to NULL. The node tests no condition. */
struct err *sql_copy_node(const struct sql_planning *p, struct sql_rel *r,
    const struct sql_conjs *conjs, struct sql_node **out);

#endif
