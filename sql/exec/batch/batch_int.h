/* What the files of batched execution share.
 *
 * An expression is *fixed* if it means the same in all trials of an operator,
 * and otherwise it *varies*. In a trial, FROM is a chain of nested loops, or
 * *steps*. A step over fixed relations is a *fetch*. The varying values in its
 * conditions are its *inputs*, and each list of input values is a *request*. */
#ifndef SQL_EXEC_BATCH_BATCH_INT_H
#define SQL_EXEC_BATCH_BATCH_INT_H

#include "sql/exec/batch/prefetch.h"
#include "sql/exec/join.h"
#include "sql/rewrite/operands.h"

/* Receiving so many rows costs about as much as a run with its own reads. */
#define SQL_ROWS_PER_RUN 256u

struct sql_prefetch {
	struct sql_exec *x;
	struct map *chains; /* struct sql_chain, by query */
	struct sql_batch_fetch *fetches;
	struct err *pending, *refused;
	uint32_t window;        /* the most rows of the next batch */
	uint32_t skip, backoff; /* rows that get no trial after a failure */
	/* Of the current batch: */
	uint64_t batch; /* unique in the statement */
	struct arena *arena;
	size_t bytes_max;
	bool full;     /* it has too many rows for its memory */
	uint32_t fuel; /* rows that the current trial may still generate */
};

enum sql_request_state {
	SQL_REQUEST_OPEN,
	SQL_REQUEST_SERVED,
	SQL_REQUEST_REFUSED /* its row is cheaper, or safer, to run alone */
};

struct sql_request {
	const struct val *inputs;
	uint32_t wanted; /* rows that LIMIT reads; 0: all */
	enum sql_request_state state;
	struct val **rows;
	uint32_t n, cap;
	bool exact;     /* all rows satisfy the varying conditions */
	bool sorted;    /* they are in the order of the fetch's query */
	bool truncated; /* more rows may follow */
	bool grouped;   /* they are group rows */
};

struct sql_requests {
	struct sql_request **items;
	uint32_t n, cap;
};

struct sql_batch_fetch {
	struct sql_prefetch *owner;
	struct sql_batch_fetch *next;
	/* The relations and the fixed conditions. Its outputs are the sort
	 * keys, if the order of the rows can save reading some. */
	struct sql_query query;
	struct sql_side side;
	struct sql_operands inputs;
	/* The varying conditions, in which input i is column query.width + i.
	 */
	struct sql_operands templates;
	struct expr *test; /* the same conditions, as they are written */
	/* The query that aggregates exactly these rows, or NULL. */
	const struct sql_query *grouping;
	/* If the rows are wanted by their distance from an input. */
	struct {
		struct expr *distance; /* a template; NULL: they are not */
		struct expr *operand;  /* its argument over the table */
		uint32_t origin;       /* the number of the input */
		bool has_more_keys;
	} nearest;
	bool tight; /* each of its rows gives LIMIT at least one */
	/* Methods that have failed. */
	bool no_ranges, no_summary, no_rows;
	/* Of the current batch: */
	struct map *requests;
	struct sql_requests open;
};

struct sql_step {
	enum sql_join_kind kind;
	struct sql_batch_fetch *fetch;
	struct sql_rel *rel; /* instead of a fetch */
	struct sql_side outer, inner;
	struct sql_side joined; /* both of them */
	struct expr *cond;      /* of the join */
	struct expr *filter;    /* of the joined rows */
};

struct sql_chain {
	struct sql_step *steps;
	uint32_t n;   /* 0: the query cannot run in a trial */
	bool limits;  /* the first fetch may stop early under a LIMIT */
	bool extreme; /* its first row decides the query's min or max */
};

/* ---- prefetch.c ---- */
/* Returns work_mem, or less if the statement's memory limit is close to it. */
size_t sql_batch_memory(struct sql_exec *x);
/* Whether the error concerns only the rows or the plan that raised it. */
bool sql_is_local_error(const struct err *e);
/* Sets and returns p->full. */
bool sql_batch_is_full(struct sql_prefetch *p);
void sql_requests_add(
    struct arena *a, struct sql_requests *l, struct sql_request *r);

/* ---- chain.c ---- */
const struct sql_chain *sql_chain_of(
    struct sql_prefetch *p, const struct sql_query *q);

/* ---- fetch.c ---- */
/* Serves or refuses the open requests, unless the batch becomes full. */
struct err *sql_fetch_serve(struct sql_batch_fetch *f);
/* Returns a template with the inputs of a request, folded. */
struct expr *sql_fetch_fill(struct sql_exec *run,
    const struct sql_batch_fetch *f, struct expr *template,
    const struct sql_request *r);
/* Returns how many first rows to read for each request; 0: all. */
uint32_t sql_fetch_limit(
    const struct sql_batch_fetch *f, const struct sql_requests *rs, bool exact);
/* Prices the fetch under its fixed conditions, and those of r if not NULL. */
struct sql_path;
struct err *sql_fetch_path(struct sql_exec *run,
    const struct sql_batch_fetch *f, const struct sql_request *r,
    struct sql_path **out);
/* Returns the only relation of the fetch if that is a table; else NULL. */
struct sql_rel *sql_fetch_table(const struct sql_batch_fetch *f);
void sql_request_add_row(
    struct arena *a, struct sql_request *r, struct val *row);
/* Removes the requests that are not open, and empties the others. */
void sql_keep_open(struct sql_requests *rs);
/* Ends the run of one read, and keeps its plan for EXPLAIN ANALYZE. Sets
 * *failed in place of returning a local error. */
struct err *sql_fetch_end(struct sql_exec *run, const struct sql_node *plan,
    struct err *e, bool *failed);

/* ---- fetch_values.c ---- */
/* Whether lists of values select just the rows that the requests need. */
bool sql_lists_suffice(
    const struct sql_batch_fetch *f, const struct sql_requests *rs);
/* Serves the requests by a query with a list of values for each equality, or
 * refuses them. */
struct err *sql_fetch_by_values(
    struct sql_batch_fetch *f, struct sql_requests rs);

/* ---- fetch_nearest.c ---- */
/* Serves the requests of a fetch with `nearest`, or refuses them. */
struct err *sql_fetch_nearest(
    struct sql_batch_fetch *f, struct sql_requests all);

/* ---- fetch_ranges.c ---- */
/* Serves the requests by one scan of their key ranges, or leaves them open.
 * With `only_sorted`, it needs a key that lets a LIMIT stop early. */
struct err *sql_fetch_by_ranges(
    struct sql_batch_fetch *f, const struct sql_requests *rs, bool only_sorted);

#endif
