/* The join graph of one part of FROM, which the join search works on.
 *
 * The tree of joins is flattened into *operands*. Inner operands may be joined
 * in any order. The right side of a left, semi or anti join is one operand with
 * its own conditions, and follows the operands that these read. An *edge* is a
 * condition that no single operand can test. */
#ifndef SQL_PLAN_JOIN_GRAPH_H
#define SQL_PLAN_JOIN_GRAPH_H

#include "sql/plan/path.h"

struct sql_operand {
	enum sql_join_kind join; /* INNER, LEFT, SEMI or ANTI */
	struct sql_part part;
	struct sql_conjs on;     /* unless INNER */
	struct sql_conjs checks; /* that its join tests last (fallible.h) */
	uint64_t rels;
	uint64_t lateral;  /* other relations that its rows depend on */
	uint64_t required; /* those, and the ones that `on` reads */
	struct sql_path *path;
	/* The distinct keys of a semi join on equalities alone, or NULL. An
	 * inner join with them has the same result, so they may be the outer
	 * side. */
	struct sql_path *unique;
	struct sql_lookup_price *prices; /* a cache of join_method.c */
};

struct sql_edge {
	struct sql_conj conj;
	uint64_t rels;
	/* The operand whose `on` has it; NULL for WHERE and inner joins. */
	const struct sql_operand *owner;
	double selectivity;
	bool narrows;     /* it is no hash key, but has terms (join_terms.h) */
	bool needs_index; /* as sql_arms_need_index */
	/* Of a hashable equality, by argument; else zero. */
	uint64_t sides[2];
	double distinct[2];
	bool pinned; /* both sides are restricted to the same constants */
	/* The bit of its equivalence class, or 0. A class has an edge for each
	 * pair of its columns, and a join tests only one of them. */
	uint64_t class;
	/* The equalities between these two tables keep this many times more
	 * pairs than independent ones would. */
	double correlation;
};

struct sql_join_graph {
	const struct sql_planning *p;
	uint64_t rels;
	struct sql_operand *operands;
	uint32_t n, cap;
	struct sql_conjs pool;       /* of WHERE and inner joins */
	struct sql_conjs checks;     /* that follow all joins (fallible.h) */
	struct sql_guarded *guarded; /* the joins that have guards */
	struct sql_edge *edges;
	uint32_t n_edges, edges_cap;
	const struct sql_edge **crossing; /* room for all edges */
	/* With join_collapse_limit = 1: the relations of each written join. */
	uint64_t *written;
	uint32_t n_written, written_cap;
	/* Recursive relations that only the reader's stopping may end. */
	uint64_t endless;
	/* Relations that may fail for rows that a lookup would leave out. */
	uint64_t raising;
	bool in_order; /* joins must keep the order of their outer rows */
};

/* ---- join_graph.c ---- */
/* Fills in a graph whose `p` and `in_order` are set, and prices its operands.
 */
struct err *sql_join_graph(
    struct sql_join_graph *g, const struct sql_part *part);
/* Returns the operand that has all these relations, or NULL. */
struct sql_operand *sql_operand_of(
    const struct sql_join_graph *g, uint64_t rels);

/* ---- join_selectivity.c ---- */
/* Completes the estimates of all edges, once the operands are priced. */
void sql_estimate_edges(struct sql_join_graph *g);

/* ---- join_method.c ---- */
/* Prices the cheapest way to join two paths. `o` is the operand whose path is
 * `right`, or NULL. `rows` is the size of the result, or 0 to estimate it. */
struct err *sql_join_paths(const struct sql_join_graph *g,
    struct sql_path *left, struct sql_path *right, struct sql_operand *o,
    double rows, struct sql_path *out);
/* Lists the conditions of each join in the chosen path. */
void sql_finish_path(const struct sql_join_graph *g, struct sql_path *path);
/* Whether a cost is clearly below another. Near ties go to the earlier
 * candidate, which is closer to the written order. */
bool sql_is_cheaper(double cost, double other);

#endif
