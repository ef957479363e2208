/* The plan tree: what the planner produces, and what the executor builds its
 * nodes from (exec/build.c). A plan holds no state of an execution, so the
 * planner may inspect, amend and discard plans freely.
 *
 * A `width` is the number of values in the rows of the child. `flat` is the
 * base row, which the relations of one FROM clause fill in together. A *run* of
 * rows is a sequence of adjacent rows that agree in the presorted keys. */
#ifndef SQL_PLAN_TREE_H
#define SQL_PLAN_TREE_H

#include "expr/pushdown/program.h"
#include "sql/plan/plan.h"

#define SQL_WHOLE_PARTITION UINT64_MAX

/* Each comment begins with the member of sql_plan_node.u that the kind uses. */
enum sql_plan_kind {
	SQL_PLAN_ONCE,        /* one row without columns */
	SQL_PLAN_VALUES,      /* the rows of `query` */
	SQL_PLAN_SCAN,        /* scan */
	SQL_PLAN_APPEND,      /* append: the partitions of a table */
	SQL_PLAN_RELATION,    /* rel: any other item of FROM */
	SQL_PLAN_SUPPLIED,    /* supplied: rows from sql_services */
	SQL_PLAN_MARK,        /* rel: sets its mark in each row */
	SQL_PLAN_FILTER,      /* filter: over the base row */
	SQL_PLAN_HAVING,      /* filter: over the group row */
	SQL_PLAN_JOIN,        /* join: by hashing or by lookups */
	SQL_PLAN_LATERAL,     /* join */
	SQL_PLAN_UNIQUE_KEYS, /* join: one row for each value of inner.keys */
	SQL_PLAN_COLOCATED,   /* colocated */
	SQL_PLAN_BROADCAST,   /* broadcast */
	SQL_PLAN_EXCHANGE,    /* exchange */
	SQL_PLAN_COUNT,       /* the source counts the rows of the scan below */
	SQL_PLAN_PARTIAL,     /* partial */
	SQL_PLAN_AGG,         /* agg */
	SQL_PLAN_WINDOW,      /* window */
	SQL_PLAN_SELECT,      /* select */
	SQL_PLAN_KEYED,       /* select: and the primary key of a scan's row */
	SQL_PLAN_LATE_FETCH,  /* rel: by the key in the child's last column */
	SQL_PLAN_SCATTER,     /* scatter */
	SQL_PLAN_RESERVE,     /* select: draws its sequence values in batches */
	SQL_PLAN_SORT,        /* sort */
	SQL_PLAN_DISTINCT,    /* n_distinct: `keys` are the child's order */
	SQL_PLAN_RUN_LIMIT,   /* limit: `count` rows of each run of `keys` */
	SQL_PLAN_LIMIT,       /* limit: with the ties in `keys` */
	SQL_PLAN_BUFFER,      /* limit: reads `count` rows at once; 0: all */
	SQL_PLAN_LOCK,        /* locks rows in the order of `keys`, if any */
	SQL_PLAN_STAGED,      /* limit: `left` has the first rows of `right` */
	SQL_PLAN_RINGS,       /* rings: a table in the order of a distance */
	SQL_PLAN_UNION,       /* inputs: in turn */
	SQL_PLAN_MERGE,       /* inputs: merged by `keys` */
	SQL_PLAN_SETOP,       /* INTERSECT or EXCEPT */
	SQL_PLAN_RECURSION    /* `left` is the first term */
};

/* What only EXPLAIN needs to know of a plan node. */
struct sql_plan_notes {
	/* If the node completes a path: its estimate, without the startup cost
	 * of the outer side of a join. */
	struct sql_node_estimate path;
	bool joins;
	/* If `grouped` is set, the node returns one row for each value of the
	 * groups, which are over its base row. NULL has no statistics. */
	const struct sql_query *grouped;
	struct expr *const *groups;
	uint32_t n_groups;
	bool streams;
	/* The expressions that `keys` index, and the query that names them. */
	struct expr *const *sort_exprs;
	const struct sql_query *sort_query;
};

struct sql_plan_node {
	enum sql_plan_kind kind;
	uint32_t width;
	struct sql_exec *x; /* the run that has made it */
	struct sql_plan_node *left, *right;
	const struct sql_query *query;
	struct val *flat;
	const struct sql_sort_key *keys;
	uint32_t n_keys;
	bool sorted; /* the base rows come in the order of ORDER BY */
	struct sql_node_estimate estimate;
	struct sql_plan_notes *notes; /* may be NULL */
	union {
		struct sql_scan_spec *scan;
		struct sql_append_spec *append;
		struct sql_join_spec *join;
		struct sql_colocated *colocated;
		struct sql_broadcast *broadcast;
		struct sql_repartition *exchange;
		const struct sql_rings *rings;
		void *supplied;
		uint32_t n_distinct; /* leading values that are compared */
		struct {
			const struct sql_rel *rel;
			/* A subquery with the conditions that it takes. */
			const struct sql_query *query;
			struct sql_conjs conjs; /* may select virtual rows */
		} rel;
		struct {
			struct expr *cond;
			uint64_t
			    rels; /* with `flat`: that the child fills in */
		} filter;
		struct {
			const struct ex_program *program;
			bool at_nodes; /* the child may return computed rows */
		} partial;
		struct {
			/* A row of the child has the values of the groups, then
			 * one bytea from ex_agg_encode for each aggregate. */
			bool combines;
			bool complete; /* each run is one group */
			uint32_t n_run_keys;
			struct expr **run_keys;        /* over the base row */
			const struct sql_query *named; /* for EXPLAIN */
		} agg;
		struct {
			uint32_t number;
			uint64_t reach; /* rows that it may read ahead */
		} window;
		struct {
			struct expr **es; /* folded */
			uint32_t n;
			bool to_client; /* the reader may stop early */
			uint64_t limit; /* rows that are evaluated; 0: all */
		} select;
		struct {
			const uint32_t *positions; /* in `flat`, by column */
		} scatter;
		struct {
			uint64_t top;       /* rows that are pulled; 0: all */
			uint32_t presorted; /* leading keys */
			uint32_t n_group; /* these three: sql_sort_per_group */
			uint64_t per_group;
			enum ex_ties ties;
		} sort;
		struct {
			uint64_t skip, count;
		} limit;
		struct {
			struct sql_plan_node **items;
			uint32_t n;
		} inputs;
	} u;
};

/* Returns a copy of `node` that belongs to x. */
struct sql_plan_node *sql_plan_new(
    struct sql_exec *x, const struct sql_plan_node *node);
#define SQL_PLAN(x, name, ...)                                                 \
	sql_plan_new(                                                          \
	    x, &(struct sql_plan_node){.kind = SQL_PLAN_##name, __VA_ARGS__})

static inline bool
sql_is_scan_plan(const struct sql_plan_node *n)
{
	return n->kind == SQL_PLAN_SCAN;
}

static inline bool
sql_is_append_plan(const struct sql_plan_node *n)
{
	return n->kind == SQL_PLAN_APPEND;
}

struct sql_plan_node *sql_filter_plan(struct sql_exec *x,
    const struct sql_query *q, struct sql_plan_node *child, struct expr *cond,
    uint32_t width);
/* The expressions may call set-returning functions. */
struct sql_plan_node *sql_select_plan(struct sql_exec *x,
    struct sql_plan_node *child, uint32_t width, struct expr **es, uint32_t n);
/* Turns base rows into group rows. */
struct sql_plan_node *sql_agg_plan(
    struct sql_exec *x, const struct sql_query *q, struct sql_plan_node *child);
/* Returns the computed rows of a GROUP program over the base rows of q, or of a
 * ROWS program without joins. */
struct sql_plan_node *sql_partial_plan(struct sql_plan_node *child,
    const struct sql_query *q, const struct ex_program *p, bool at_nodes);
/* A stable sort. */
struct sql_plan_node *sql_sort_plan(struct sql_exec *x,
    struct sql_plan_node *child, uint32_t width,
    const struct sql_sort_key *keys, uint32_t n, uint64_t top);
/* Lets a sort discard all but the first `rows` rows of each value of its first
 * n keys. `ties` says how equal rows count. */
void sql_sort_per_group(
    struct sql_plan_node *sort, uint32_t n, uint64_t rows, enum ex_ties ties);
struct sql_plan_node *sql_limit_plan(struct sql_exec *x,
    struct sql_plan_node *child, uint64_t skip, uint64_t count,
    const struct sql_sort_key *ties, uint32_t n_ties);
/* Plans the rows of `query`, which is r's or a variant of it. A LATERAL one
 * gets no child, because its plan depends on the outer row. */
struct err *sql_subquery_plan(struct sql_exec *x, const struct sql_query *q,
    const struct sql_rel *r, const struct sql_query *query, struct val *flat,
    struct sql_plan_node **out);

/* Returns the notes of n, and creates them at first. */
struct sql_plan_notes *sql_notes_of(struct sql_plan_node *n);
/* These fill in the notes, if the statement is an EXPLAIN. */
void sql_note_sort(
    struct sql_plan_node *n, const struct sql_query *q, struct expr *const *es);
void sql_note_groups(struct sql_plan_node *n, const struct sql_query *q,
    struct expr *const *es, uint32_t count, bool streams);

#endif
