/* Joins, groups and sorts that nodes compute by repartitioning rows among each
 * other. See doc/internals/exchange.md. */
#ifndef SQL_PLAN_REPARTITION_H
#define SQL_PLAN_REPARTITION_H

#include "sql/exchange.h"
#include "sql/plan/push_choice.h"

/* A stage fills one stream with the rows of step.output. */
struct sql_stage {
	struct ex_step step; /* a leaf has only the output */
	struct sql_stage *inputs[2];
	/* Of a leaf: returns those of its rows that no node has stored. */
	struct sql_plan_node *plan;
	struct ex_stream **outlet; /* that its scans' programs point to */
	double rows;
};

struct sql_repartition {
	struct sql_stage *root;
	const struct cl_table **tables; /* whose nodes take part */
	uint32_t n_tables, cap_tables;
	/* If set, the root's values are columns, and go into this base row. */
	struct val *flat;
	/* If the nodes fail, the gateway plans the base rows again, or the
	 * group rows. It then runs the steps that the stages have replaced.
	 * These form a chain of left children, which ends with NULL. */
	bool replans_groups;
	const struct sql_plan_node *replaced;
};

/* ---- repartition.c ---- */
/* Whether the statement and its settings allow such a plan for q. */
bool sql_may_repartition(struct sql_exec *x, const struct sql_query *q);
bool sql_always_repartitions(const struct sql_exec *x);
/* Adds the tables that a scan or an append reads. */
void sql_repartition_add_tables(
    struct sql_repartition *r, const struct sql_plan_node *scan);
/* Returns a leaf stage that computes `p` from the base rows of `input`. */
struct sql_stage *sql_leaf_stage(struct sql_plan_node *input,
    const struct sql_query *q, const struct ex_program *p, double rows);
/* Returns a copy of `p` that does not depend on the session's time zone. */
struct ex_program *sql_stage_program(
    struct sql_exec *x, const struct ex_program *p);
struct sql_plan_node *sql_repartition_plan(struct sql_exec *x,
    const struct sql_query *q, const struct sql_repartition *r, double cost);

/* Returns the GROUP program of q with an outlet, if the nodes might finish its
 * groups. Otherwise it returns `p`, which may be NULL. */
const struct ex_program *sql_with_outlet(
    struct sql_exec *x, const struct sql_query *q, const struct ex_program *p);
/* Returns a plan in which nodes finish the groups of `partial`, or NULL. */
struct sql_plan_node *sql_repartition_groups(const struct sql_query *q,
    const struct ex_program *p, struct sql_plan_node *partial);
/* `top` is HAVING, DISTINCT or the sort of q. Returns a plan in which the nodes
 * do that too, or else `top`. */
struct sql_plan_node *sql_repartition_above(
    const struct sql_query *q, struct sql_plan_node *top);

/* ---- repartition_join.c ---- */
/* As the offers of push_choice.h. */
void sql_offer_repartition(struct sql_push_choice *c);

#endif
