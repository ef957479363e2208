/* Partial aggregation: the groups of a GROUP program over some rows. */
#ifndef EXPR_PUSHDOWN_GROUPS_H
#define EXPR_PUSHDOWN_GROUPS_H

#include "expr/pushdown/program.h"

struct ex_groups;
struct ex_numbers;
struct ex_selection;

struct ex_groups *ex_groups_new(struct arena *a, const struct ex_program *p);
/* Adds ctx->row to its group. ctx->env is the same for all rows. */
struct err *ex_groups_add(struct ex_groups *g, const struct ex_ctx *ctx);
/* The same for a row that has the keys of the row that was added last. */
struct err *ex_groups_add_again(struct ex_groups *g, const struct ex_ctx *ctx);
/* The same for many rows, given as one array for each aggregate. No aggregate
 * has a FILTER or several arguments. */
struct err *ex_groups_add_numbers(
    struct ex_groups *g, const struct ex_numbers *args);
/* Whether ex_groups_add_batch can compute the program's expressions. */
bool ex_groups_take_batches(struct ex_groups *g);
/* Adds rows of vectors, under the conditions of ex_batch_run. */
struct err *ex_groups_add_batch(struct ex_groups *g, const struct ex_ctx *ctx,
    const struct ex_selection *rows);
/* As ex_groups_add, but the row may wait for a batch to fill. The caller
 * flushes before it reads the results. */
struct err *ex_groups_queue(struct ex_groups *g, const struct ex_ctx *ctx);
struct err *ex_groups_flush(struct ex_groups *g, const struct ex_ctx *ctx);
/* Merges a decoded computed row of the same program into its group. */
struct err *ex_groups_combine(
    struct ex_groups *g, const struct ex_ctx *ctx, const struct val *row);
/* Returns the results of group i, and then its keys. They live in ctx->arena or
 * in the groups. */
struct err *ex_groups_finish(const struct ex_groups *g, uint32_t i,
    const struct ex_ctx *ctx, struct val *out);
/* Whether rows return to earlier groups, so that a larger table would help. */
bool ex_groups_recur(const struct ex_groups *g);
/* Returns about the most that the groups take as computed rows. */
size_t ex_groups_result_bytes(const struct ex_groups *g);
/* Returns the memory that the groups hold. */
size_t ex_groups_bytes(const struct ex_groups *g);
/* Without rows there is no group, even if the program has no keys. */
uint32_t ex_groups_count(const struct ex_groups *g);
/* Appends group i as a computed row (ex_program_get_row). Errors live in
 * the arena of `out`. */
struct err *ex_groups_put(
    const struct ex_groups *g, uint32_t i, struct buf *out);

#endif
