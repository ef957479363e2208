/* The executor nodes above FROM and WHERE. Included by exec_int.h. A `width` is
 * the number of values in the rows of the child. */
#ifndef SQL_EXEC_SELECT_NODES_H
#define SQL_EXEC_SELECT_NODES_H

#include "sql/bind/bind_int.h"

struct sql_exec;
struct sql_node;

/* ---- exec_agg.c ---- */
/* Turns base rows into group rows. */
struct sql_node *sql_agg_node(
    struct sql_exec *x, const struct sql_query *q, struct sql_node *child);

/* ---- exec_sort.c ---- */
/* OFFSET and LIMIT. Rows beyond `count` that agree with the last one in the
 * n_ties keys are returned too. */
struct sql_node *sql_limit_node(struct sql_exec *x, struct sql_node *child,
    uint64_t skip, uint64_t count, const struct sql_sort_key *ties,
    uint32_t n_ties);

/* ---- exec_select.c ---- */
/* Computes n folded expressions, which may call set-returning functions. The
 * node keeps the array. */
struct sql_node *sql_select_node(struct sql_exec *x, struct sql_node *child,
    uint32_t width, struct expr **es, uint32_t n);
/* Puts nodes above *child that append the values of the set-returning calls in
 * `es` to its rows. Replaces these calls by columns and raises *width. */
void sql_expand_sets(struct sql_exec *x, struct sql_node **child,
    uint32_t *width, struct expr **es, uint32_t n);

#endif
