/* The entry points of the planner, and what most of its files share.
 *
 * A statement is planned each time it runs, with its parameters known: folding
 * and looking at keys costs microseconds, and the plan fits the values. */
#ifndef SQL_PLAN_PLAN_H
#define SQL_PLAN_PLAN_H

#include "sql/plan/run.h"

#define SQL_POINTS_MAX  65536u        /* keys that several lists make */
#define SQL_RANGES_MAX  CL_RANGES_MAX /* ranges of one scan */
#define SQL_AMONG_BYTES (1u << 20)    /* of the ranges of one call */
#define SQL_GET_BATCH   256u          /* keys per call of the source */
#define SQL_PLACES_MAX  64u           /* partitions that are told apart */

struct ex_program;

/* The planner's estimates for one run of a node, in the units of estimate.h.
 * EXPLAIN derives them from the children where `total` is 0. */
struct sql_node_estimate {
	double startup, total; /* cost of the first row, and of all */
	double rows;
	uint32_t width; /* bytes of a row */
};

/* ---- plan_cond.c ---- */
/* WHERE or ON (NULL: none), folded, for a row that it has found and that others
 * have changed since. */
struct expr *sql_retest(
    struct sql_exec *x, const struct sql_query *q, struct expr *e);

/* ---- plan.c ---- */
/* Conditions joined by AND; `taken` ones are somebody's already. */
struct sql_conj {
	struct expr *e;
	uint64_t rels; /* which relations of the query it looks at */
	bool taken;
	bool of_policy; /* how often it is tested does not matter */
};
struct sql_conjs {
	struct sql_conj *items;
	uint32_t n, cap;
};
/* FROM and WHERE of a plain query: a node that returns its base rows. */
struct err *sql_plan_from(
    struct sql_exec *x, const struct sql_query *q, struct sql_plan_node **out);
/* The rows of a set operation, before DISTINCT, ORDER BY and LIMIT. */
struct err *sql_plan_setop(
    struct sql_exec *x, const struct sql_query *q, struct sql_plan_node **out);
void sql_split_and(struct sql_exec *x, const struct sql_query *q,
    struct expr *e, struct sql_conjs *out);
struct expr *sql_join_and(
    struct sql_exec *x, struct expr *const *es, uint32_t n);

/* ---- plan_query.c ---- */
struct err *sql_plan_query(
    struct sql_exec *x, const struct sql_query *q, struct sql_plan_node **out);

/* ---- plan_target.c ---- */
struct err *sql_plan_target(struct sql_exec *x, const struct sql_change *ch,
    struct sql_plan_node **out);

/* ---- plan_index.c ---- */
/* Some values of a unique or global index are looked for, and rows lie on
 * several nodes: who has them is told by entries. */
struct sql_probe {
	const struct cl_table *entries;
	struct str *values; /* how their keys begin; in order, each once */
	uint32_t n_values;
	struct expr *where; /* what else rows with an entry have, or NULL */
};
/* The hints of one of several scans that find the rows together. The fields are
 * those of sql_scan_req. */
struct sql_pass {
	const struct cl_index_range *candidates;
	uint32_t n_candidates;
	const struct ex_term_query *terms;
};
/* How to reach the rows of a table. */
struct sql_key; /* plan_int.h */
struct sql_reach {
	const struct sql_key *key;
	const struct cl_index *index; /* NULL: by the primary key */
	bool empty;                   /* nothing can match */
	bool points;                  /* keys, in key order */
	uint32_t n_keys;
	struct str *keys;
	uint32_t n_ranges; /* in key order; without points */
	struct cl_key_range *ranges;
	struct str *places; /* as in sql_scan_req */
	uint32_t n_places;
	uint32_t n_pinned;        /* leading key columns of one value each */
	struct expr **index_cond; /* for EXPLAIN */
	uint32_t n_index_cond;
	const struct cl_index_range *candidates; /* as in sql_scan_req */
	uint32_t n_candidates;
	const struct cl_index *inverted; /* this and the next: likewise */
	const struct ex_term_query *terms;
	/* If the candidates or terms are too many for one request, the fields
	 * above have those of the first pass, and these are the others. */
	const struct sql_pass *passes;
	uint32_t n_passes;
	double rows; /* that the scan is expected to read; 0: unknown */
	const struct sql_probe *probe; /* tried before the ranges; or NULL */
	uint32_t hints;                /* as in sql_scan_req */
	struct sql_node_estimate estimate; /* only for EXPLAIN */
};
/* Sorts them, and keeps each once; how many that is. */
uint32_t sql_distinct_keys(struct str *keys, size_t n);
/* Where the base row of ctx, with this primary key, stands in the index of a
 * probe. Not of open tables. */
struct err *sql_key_of_row(const struct sql_key *k, const struct ex_ctx *ctx,
    struct str pk, struct str *out);
/* Of open tables: has the base row, as stored, one of the probe's values? These
 * may be more than the conditions accept. */
bool sql_probe_has(
    const struct sql_reach *r, struct arena *a, const struct val *row);
/* Marks the conditions that the access alone satisfies as taken. */
struct err *sql_plan_access(struct sql_exec *x, const struct sql_query *q,
    const struct sql_rel *r, struct sql_conj *conjs, uint32_t n,
    struct sql_reach *out);
/* Whether rows in the order of the key, the first n_pinned columns of which
 * have one value each, are in the order that q sorts by; *reverse: read
 * backwards. */
bool sql_key_order(const struct sql_key *k, uint32_t n_pinned,
    const struct sql_query *q, bool *reverse);
/* Tells the source what the conditions leave of the table, by primary key:
 * whatever the access is going to be. */
struct err *sql_tell_reach(struct sql_exec *x, const struct sql_rel *r,
    const struct sql_conj *conjs, uint32_t n);
/* The comparison a call is: "=", "<", ...; NULL for other functions. */
const char *sql_op_name(const struct ex_func *f);

#endif
