/* The choice between a join at the gateway and the plans that move some of its
 * work to the nodes. Each kind of plan makes an offer, and the cheapest offer
 * is built. */
#ifndef SQL_PLAN_PUSH_CHOICE_H
#define SQL_PLAN_PUSH_CHOICE_H

#include "sql/plan/driver.h"
#include "sql/plan/estimate.h"
#include "sql/plan/pushdown.h"

/* For one row: looking it up in a hash table at a node, and grouping it at the
 * gateway. */
#define SQL_COST_NODE_HASH     (0.1 * SQL_COST_ROW_SENT)
#define SQL_COST_GATEWAY_GROUP (0.4 * SQL_COST_ROW_SENT)

/* The result of FROM and WHERE. Exactly one of the nodes is set. */
struct sql_pushed {
	struct sql_plan_node *base; /* returns base rows */
	struct sql_plan_node
	    *partial; /* returns the computed rows of `groups` */
};

struct sql_push_choice {
	struct sql_planning planning;
	struct sql_part part;
	struct sql_path *path; /* of the best join at the gateway */
	/* The GROUP program that may be applied to the joined rows, or NULL. */
	const struct ex_program *groups;
	/* The best offer so far, with the cost of grouping. */
	double cost;
	struct err *(*build)(void *plan, struct sql_pushed *out);
	void *plan;
};

/* ---- plan_push.c ---- */
/* Returns the cost of grouping so many rows of a scan of r at the nodes by the
 * keys of p, and of sending the groups. *sent is their number. */
double sql_node_grouping_cost(struct sql_exec *x, const struct sql_query *q,
    const struct sql_rel *r, const struct ex_program *p, double rows,
    double *sent);
/* Returns the cost of bringing the result of a join at the nodes of table r to
 * the gateway, and of grouping it. */
double sql_pushed_result_cost(
    const struct sql_push_choice *c, const struct sql_rel *r);
double sql_nodes_of(struct sql_exec *x, const struct sql_rel *r);

/* ---- plan_colocated.c, plan_eager.c, plan_broadcast.c ---- */
/* Each replaces the offer in c if it has a cheaper one. `build` may find that
 * nodes cannot run the plan, and then sets no node. */
void sql_offer_colocated(struct sql_push_choice *c);
struct err *sql_offer_eager(struct sql_push_choice *c);
void sql_offer_broadcast(struct sql_push_choice *c);
/* Turns the rows and cost of the only scan of q into those of its partial
 * groups. */
void sql_price_partial(
    struct sql_exec *x, const struct sql_query *q, struct sql_path *path);

/* ---- plan_columns.c ---- */
/* Columns of the base row: for each position a reference to it, or NULL. */
typedef const struct expr **sql_columns;
/* Sets the base row to NULLs, for a plan that leaves some columns out. */
void sql_clear_row(const struct sql_planning *p);
/* `e` may be NULL. */
void sql_note_columns(sql_columns read, const struct expr *e);
/* Returns those that q reads of the result of FROM and WHERE. */
sql_columns sql_columns_above(struct sql_exec *x, const struct sql_query *q);
/* Returns those that are read after the scans of a path, or NULL if they are
 * not known. */
sql_columns sql_columns_sent(const struct sql_planning *p,
    const struct sql_part *part, const struct sql_path *path);

/* ---- plan_distinct_agg.c ---- */
/* For a query with DISTINCT aggregates: returns a GROUP program that has their
 * arguments as further keys, or NULL if the aggregates allow none. */
struct ex_program *sql_distinct_program(
    struct sql_exec *x, const struct sql_query *q);
/* Turns the computed rows of that program into the group rows of q. */
struct sql_plan_node *sql_distinct_finish(struct sql_exec *x,
    const struct sql_query *q, const struct ex_program *p,
    struct sql_plan_node *partial);

#endif
