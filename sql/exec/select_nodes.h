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
/* Whether all aggregates of q can be computed from partial states. */
bool sql_agg_is_partial(const struct sql_query *q);
/* Turns partial results into group rows. A row of the child has the values of
 * q->groups, then one bytea from ex_agg_encode for each of q->aggs. A group may
 * occur in any number of rows. The child has applied each FILTER. */
struct sql_node *sql_agg_combine_node(
    struct sql_exec *x, const struct sql_query *q, struct sql_node *child);

/* ---- exec_sort.c ---- */
/* A stable sort. If `top` is not 0, at most that many rows are pulled. */
struct sql_node *sql_sort_node(struct sql_exec *x, struct sql_node *child,
    uint32_t width, const struct sql_sort_key *keys, uint32_t n, uint64_t top);
/* Returns the first of the rows that agree in their first n values. Rows keep
 * their order unless the node spills. */
struct sql_node *sql_distinct_node(
    struct sql_exec *x, struct sql_node *child, uint32_t width, uint32_t n);
/* Makes a DISTINCT node keep the order of a child that is sorted by the keys.
 */
void sql_distinct_keep_order(
    struct sql_node *n, const struct sql_sort_key *keys, uint32_t n_keys);
/* Returns the first of adjacent rows that agree in these keys. */
struct sql_node *sql_unique_node(struct sql_exec *x, struct sql_node *child,
    const struct sql_sort_key *keys, uint32_t n);
/* OFFSET and LIMIT. Rows beyond `count` that agree with the last one in the
 * n_ties keys are returned too. */
struct sql_node *sql_limit_node(struct sql_exec *x, struct sql_node *child,
    uint64_t skip, uint64_t count, const struct sql_sort_key *ties,
    uint32_t n_ties);
/* Adds "Sort Key" to a node in EXPLAIN. The keys index `es`, which are over the
 * group row if q is grouped. */
void sql_explain_sort(struct sql_node *n, const struct sql_query *q,
    struct expr *const *es, const struct sql_sort_key *keys, uint32_t n_keys);

/* ---- exec_select.c ---- */
/* Computes n folded expressions, which may call set-returning functions. The
 * node keeps and changes the array. */
struct sql_node *sql_select_node(struct sql_exec *x, struct sql_node *child,
    uint32_t width, struct expr **es, uint32_t n);
/* Puts nodes above *child that append the values of the set-returning calls in
 * `es` to its rows. Replaces these calls by columns and raises *width. */
void sql_expand_sets(struct sql_exec *x, struct sql_node **child,
    uint32_t *width, struct expr **es, uint32_t n);

/* ---- exec_reserve.c ---- */
/* Whether computing the rows below q's select list may call a volatile
 * function, which could notice that they are read ahead. */
bool sql_input_is_volatile(const struct sql_query *q);
/* Returns a node that reads the child's rows in batches, and reserves for each
 * batch the values that `es` will draw from sequences; or the child itself if
 * they draw none. The caller must evaluate `es` for every row, or for the first
 * `limit` rows if that is not 0. `to_client` says that the rows go to a client,
 * which may stop early. */
struct sql_node *sql_reserve_node(struct sql_exec *x, struct sql_node *child,
    uint32_t width, struct expr *const *es, uint32_t n, uint64_t limit,
    bool to_client);

/* ---- exec_window.c ---- */
/* Fills in the results of the calls over one window. The child returns window
 * rows, sorted by the window's keys. */
struct sql_node *sql_window_node(struct sql_exec *x,
    const struct sql_windows *all, uint32_t window, struct sql_node *child);

#endif
