/* A *run* is one execution of a statement, or of a part of it: its parameters,
 * its memory and its table source. The planner and the executor share it. The
 * types of the executor's own members are incomplete for the planner. */
#ifndef SQL_PLAN_RUN_H
#define SQL_PLAN_RUN_H

#include "sql/bind/bind_int.h"

#define SQL_MEMORY_DEFAULT   (256u << 20)
#define SQL_WORK_MEM_DEFAULT (4u << 20)
#define SQL_WORK_MEM_MIN     (64u << 10)

struct sql_conjs;
struct sql_plan_node;
struct sql_planning;

/* One run of a statement. */
struct sql_exec {
	struct arena *arena; /* of the run */
	struct arena *work;  /* sorts, groups, joins: limited */
	const struct sql_env *env;
	const struct sql_plan *plan;
	struct sql_source *src;
	struct val *params; /* the client's, then the slots (from.h) */
	uint32_t n_params;
	struct sql_changed *changed;     /* tables that it changes */
	struct sql_table_checks *checks; /* exec_check.c */
	struct sql_family *family;       /* exec_foreign.c */
	struct sql_firing *firing;       /* trigger/fire.h */
	struct sql_routing *routing;     /* exec/partition/route.c */
	bool no_ties;                    /* foreign keys are somebody else's */
	bool alone;     /* in a transaction of a part of its rows */
	uint32_t ahead; /* levels of sql_cascade_ahead */
	uint64_t asked; /* see sql_ask */
	bool is_cursor; /* it lasts while other statements run */
	uint32_t ticks;
	struct sql_temp *temp;   /* sql_temp_of */
	bool explain;            /* plan only: subqueries do not run */
	struct sql_exec *parent; /* of a nested run (nested.h) */
	const struct sql_boundary
	    *boundary;                 /* whose slots this run has fixed */
	struct sql_states *states;     /* of subqueries and WITH queries */
	struct sql_node *nodes;        /* all, newest first, for closing */
	struct sql_rankings *rankings; /* plan_match.c */
	/* Set in a trial run, which reads no table (batch/prefetch.h). */
	struct sql_prefetch *trial;
	struct sql_concealment *concealed; /* conceal.h; or NULL */
	const struct sql_need *needs;      /* set if this is sql_source.run */
	/* The ids of the tables whose foreign key actions have run ahead of the
	 * AFTER triggers (trigger/order.c), or NULL. */
	struct map *cascaded;
	bool batched; /* an inserted row has waited for later ones */
	const struct sql_services *services;
	uint8_t *traits; /* traits.c; only in the outermost run */
	struct sql_sample_trials *sample_trials; /* likewise */
	struct sql_meter *meter; /* exec/meter.h; NULL without ANALYZE */
	/* What pruning has left of the only table of the plan's query; or NULL.
	 */
	const struct sql_leaves *leaves;
	bool exchange_lost; /* so no further one is planned (repartition.h) */
	/* The catalog of the plan, if the run has adopted another; else NULL.
	 */
	const struct cl_catalog *planned;
};

/* All that the planner can ask of the executor. A plan fits the values of its
 * run, and some of these are results of execution. */
struct sql_services {
	/* Replaces the uncorrelated subqueries that a folded condition compares
	 * with by their values. The second also looks under ORs. */
	struct expr *(*run_ahead)(struct sql_exec *x, struct expr *e);
	struct expr *(*run_arms_ahead)(
	    struct sql_exec *x, const struct sql_query *q, struct expr *e);
	/* The first records that a plan of this cost joins a subquery. The
	 * second sums these costs; it returns infinity once the rows are
	 * stored. */
	void (*note_joined)(
	    struct sql_exec *x, const struct sql_sub *sub, double cost);
	double (*cost_of_joins)(struct sql_exec *x, const struct sql_sub *sub);
	/* Returns the size of the working table r of a recursion. */
	uint64_t (*working_rows)(struct sql_exec *x, const struct sql_rel *r);
	/* In a trial run, supplies the base rows of q, or its group rows. LIMIT
	 * reads `wanted` of them; 0: all. */
	struct err *(*trial_rows)(struct sql_exec *x, const struct sql_query *q,
	    uint64_t wanted, struct sql_plan_node **out);
};

struct ex_ctx sql_ctx(const struct sql_exec *x, struct arena *a,
    const struct val *row, uint32_t n);
/* e for this run: parameters and stable functions as constants. */
struct expr *sql_fold(struct sql_exec *x, struct expr *e);
/* The same for a condition that may select a key range. Its stable calls stay
 * only if the statement's own calls may set a parameter. */
struct expr *sql_fold_condition(struct sql_exec *x, struct expr *e);
/* Whether sql_fold_condition leaves stable calls to sql_compute_early. */
bool sql_filters_vary(const struct sql_plan *p);
/* Folds e with the present values of the parameters. */
struct expr *sql_fold_now(struct sql_exec *x, struct expr *e);
/* Cancel and deadline, looked at every so many calls. */
struct err *sql_tick(struct sql_exec *x);
/* Return the bytes that a statement, and that one sort or hash table, may use.
 */
size_t sql_memory_limit(const struct sql_env *env);
size_t sql_work_mem(const struct sql_env *env);

/* Starts a run inside x. If `boundary` is not NULL, its slots take `values`,
 * one for each capture. */
struct sql_exec *sql_nested_open(struct sql_exec *x,
    const struct sql_boundary *boundary, const struct val *values);
/* Frees a nested run that has no executor nodes. Returns a copy of e in the
 * parent's arena, or NULL if e is. */
struct err *sql_nested_free(struct sql_exec *run, struct err *e);
/* Returns the run of `needs` that encloses x; the outermost one for NULL. */
struct sql_exec *sql_home(struct sql_exec *x, const struct sql_boundary *needs);
/* Returns a constant that stands for a value which is not known yet, so that a
 * plan can be priced or shown. EXPLAIN shows it as $number, or as ? for 0. */
struct expr *sql_sample(struct sql_exec *x, uint32_t type, uint32_t number);
/* Returns e with a sample in place of each slot. */
struct expr *sql_sample_slots(struct sql_exec *x, struct expr *e);

#endif
