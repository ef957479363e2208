/* A *goal* says what the steps above FROM and WHERE need of the base rows:
 * which order saves them work, how many rows they will read, and which they
 * discard. See doc/internals/ordering.md. */
#ifndef SQL_PLAN_GOAL_H
#define SQL_PLAN_GOAL_H

#include "sql/plan/demand.h"
#include "sql/plan/driver.h"

#define SQL_COST_GROUP_ROW 1.0  /* adding a row to its group */
#define SQL_PAGE_ROW_BYTES 36.0 /* of a row in a page, without its columns */
/* Fewer rows of one table are not worth the search for a better plan. */
#define SQL_GOAL_ROWS_MIN 200.0
/* A smaller OFFSET is not worth a second scan. */
#define SQL_OFFSET_BY_KEYS_MIN 500u

/* A sort key over the base row. */
struct sql_term {
	struct expr *e;
	bool desc, nulls_first;
};

struct sql_goal {
	struct sql_term *terms;
	uint32_t n_terms;
	bool exact; /* an order by only some of the terms is of no use */
	/* A plan that avoids a full sort must return its rows through a buffer.
	 */
	bool buffered;
	/* Without a snapshot, an ordered scan may miss a row that moves. That
	 * is accepted only where the query asks for the order of single rows.
	 */
	bool needs_snapshot;
	/* Each run of so many terms is read to its end; 0: none is. */
	uint32_t n_blocking;
	/* Of GROUP BY, DISTINCT, DISTINCT ON or a window with a bounded rank.
	 */
	struct expr **groups;
	uint32_t n_groups;
	bool aggregates; /* the groups are complete only at the end of a run */
	double wanted;   /* groups, or else rows, probably; 0: all */
	double share;    /* as in sql_demand */
	/* Only so many first rows of each group matter, or of all rows if there
	 * are no groups; with `ties` also those that equal the last. 0: all. */
	uint64_t first;
	enum ex_ties ties;
	uint64_t offset; /* so many of these rows are only counted */
	/* The query needs so many such inputs in place of its plain one. */
	uint32_t n_inputs;
};

/* The cheapest plan for the base rows so far. */
struct sql_input {
	struct sql_plan_node *node; /* NULL: the plain plan */
	double cost;                /* 0: not priced yet */
	/* Its order: the first terms of the goal, and after all of these maybe
	 * some of its groups. */
	const struct sql_term *terms;
	uint32_t n_sorted;
	bool offset_done;
	bool streams; /* that order needs no sort, and no rows are skipped */
};

/* ---- goal.c ---- */
/* Whether the select list cannot fail, so that it need not be computed for the
 * rows that OFFSET omits. */
bool sql_may_skip_outputs(const struct sql_query *q);
/* Derives the goal of a plain query. LIMIT reads `limit` rows, 0 if unknown,
 * and discards `offset` of them. Returns false if no plan can gain from a goal.
 */
bool sql_goal_of(struct sql_exec *x, const struct sql_query *q,
    const struct sql_demand *demand, uint64_t limit, uint64_t offset,
    struct sql_goal *out);
/* Returns the pending window to run next, or n_specs. NULL: all are pending. */
uint32_t sql_next_window(const struct sql_windows *w, const bool *pending);
/* Returns how many rows after the current one, apart from its peers, the calls
 * over a window may read. */
uint64_t sql_window_reach(
    struct sql_exec *x, const struct sql_windows *all, uint32_t window);
/* Returns how many leading keys two windows have in common. */
uint32_t sql_shared_window_keys(
    const struct sql_window_spec *s, const struct sql_window_spec *t);
/* Returns how many keys of ORDER BY the order of a window satisfies. */
uint32_t sql_window_presorts(
    const struct sql_query *q, const struct sql_window_spec *s);
/* Returns an output of q over its base row; NULL if it depends on an aggregate
 * or on a window function. */
struct expr *sql_base_output(
    struct sql_exec *x, const struct sql_query *q, uint32_t out);
/* Whether the select list returns sets, and only needs its input sorted. */
bool sql_sets_follow_sort(const struct sql_query *q);
bool sql_has_volatile_output(const struct sql_query *q);
bool sql_is_among(const struct expr *e, struct expr *const *es, uint32_t n);

/* ---- goal_scan.c ---- */
/* Describes the nodes of a relation; all is false unless it is a table. */
struct sql_network sql_rel_network(struct sql_exec *x, const struct sql_rel *r);
/* A quick test of whether any key of table r may contain e. */
bool sql_may_be_keyed(struct sql_exec *x, const struct sql_query *q,
    const struct sql_rel *r, const struct expr *e);
/* Returns a query of r alone, which forces its scan to be ordered by the terms.
 * The scan expects `wanted` rows to be read; 0: all. */
struct sql_query *sql_sorted_query(const struct sql_planning *p,
    struct sql_rel *r, const struct sql_term *terms, uint32_t n, double wanted);
/* Plans the scan of a table's path for such a query. The scan is not ordered
 * yet. */
struct err *sql_goal_scan(const struct sql_planning *p,
    const struct sql_path *table, const struct sql_query *sorted,
    struct sql_plan_node **out);
/* Estimates the distinct values of n expressions among so many rows that
 * satisfy the conditions. */
double sql_values_under(const struct sql_planning *p,
    const struct sql_conjs *conjs, struct expr *const *es, uint32_t n,
    double rows);
/* Returns the cost of meeting the goal by reading all rows of a priced path. */
double sql_plain_cost(const struct sql_planning *p, const struct sql_goal *g,
    const struct sql_path *path);

/* ---- first_rows.c ---- */
/* Replaces *in by a skip scan of q's only table, if that is cheaper. */
struct err *sql_try_skip_scan(struct sql_exec *x, const struct sql_query *q,
    const struct sql_goal *g, struct sql_input *in);
/* Ends a scan that has the order of `sorted` after so many rows and their ties.
 * Returns false if the nodes cannot do that. */
bool sql_end_after_ties(
    struct sql_plan_node *scan, const struct sql_query *sorted, uint64_t rows);
/* Lets the nodes select the goal's first rows from an unordered scan. Returns
 * false if they cannot, or if it would save little. */
bool sql_push_first_rows(struct sql_plan_node *scan, const struct sql_query *q,
    const struct sql_goal *g);

/* ---- driver.c ---- */
/* Replaces *in by a plan that streams one relation in order, if that is
 * cheaper. It may also set *in to the plain plan, which it has had to find. */
struct err *sql_try_driver(struct sql_exec *x, const struct sql_query *q,
    const struct sql_goal *g, struct sql_input *in);

/* ---- deep_page.c ---- */
bool sql_conditions_read(const struct sql_conjs *conjs, uint32_t position);
/* Returns a copy of the path's table that reads only the columns of its
 * conditions and of the terms. */
struct sql_rel *sql_narrowed_rel(struct sql_exec *x,
    const struct sql_path *table, const struct sql_term *terms, uint32_t n);
/* Sets *in to a plan that sorts narrow rows of q's only table, if that pays. */
struct err *sql_try_deep_page(struct sql_exec *x, const struct sql_query *q,
    const struct sql_goal *g, struct sql_input *in);

/* ---- goal_subquery.c ---- */
/* Returns a copy of q that is sorted by the first *n of the terms, which are
 * over its outputs, and lowers *n to those that it can sort by. The reader
 * pulls about `wanted` rows, and at most `limit` (0: unknown) if it gets the
 * whole order. Returns NULL if q must be planned as it is. */
struct sql_query *sql_demand_of(struct sql_exec *x, const struct sql_query *q,
    const struct sql_term *terms, uint32_t *n, double wanted, uint64_t limit);
/* Sets *in to a UNION whose branches stop early, if that is possible. */
struct err *sql_try_branches(struct sql_exec *x, const struct sql_query *q,
    double wanted, uint64_t limit, struct sql_input *in);

/* ---- plan_extreme.c ---- */
/* Sets *in to a plan for the few base rows that decide the groups of q and
 * their aggregates, if that is possible and cheaper. */
struct err *sql_try_deciding_rows(
    struct sql_exec *x, const struct sql_query *q, struct sql_input *in);

#endif
