/* Searches for the nearest rows by a vector index (doc/internals/vectors.md).
 */
#ifndef SQL_PLAN_PLAN_VECTOR_H
#define SQL_PLAN_PLAN_VECTOR_H

#include "sql/plan/scan.h"

struct sql_choice;
struct sql_path;

/* Whether a scan of the choice's table by its primary key would get a TOP
 * program that a vector index serves. */
bool sql_will_use_vector_index(struct sql_exec *x, const struct sql_choice *c);
/* Whether an index serves e, a distance from one vector, for these rows. */
bool sql_has_vector_index(
    struct sql_exec *x, const struct sql_path *table, struct expr *e);
/* Call this when a scan gets a program, which is over the base row. If that
 * keeps the rows nearest to a constant, an index lets the nodes skip the
 * others.
 */
void sql_use_vector_index(struct sql_scan_spec *s, const struct ex_program *p);
/* Folds a key of a TOP program. In a distance it also runs the subqueries that
 * supply the other vector, so that the key can travel. */
struct expr *sql_fold_top_key(struct sql_exec *x, struct expr *e);
/* Whether e is a distance between vectors with the same known dimensions. */
bool sql_distance_never_fails(struct sql_exec *x, struct expr *e);
/* For n expressions that are computed for every base row of *node: if only
 * their results are needed of the table's vectors, lets the nodes compute
 * these. It then replaces *node, *width and *es. */
void sql_keep_vectors_at_nodes(const struct sql_query *q,
    struct sql_plan_node **node, uint32_t *width, struct expr ***es,
    uint32_t n);

/* Whether the goal first orders by a vector distance, and a policy applies to
 * the table. */
struct sql_goal;
bool sql_is_secured_vector_goal(
    const struct sql_goal *g, const struct sql_rel *r);

#endif
