/* A row change: what an UPDATE, DELETE or INSERT ON CONFLICT does to one row,
 * in the form that the row's leader evaluates
 * (doc/internals/leader-evaluation.md).
 *
 * Expressions and lists refer to columns by their position in the table.
 * Format 1 (golden vector in expr/t/change_test.c), with varints for numbers,
 * and ex_encode with a length for expressions:
 *
 *   format (1) deletes (1) row_max where (empty: none)
 *   n_sets { column generated (1) expression }
 *   n_checks { expression } n_returned { column } inserted (with its length)
 */
#ifndef EXPR_PUSHDOWN_CHANGE_H
#define EXPR_PUSHDOWN_CHANGE_H

#include "cluster/catalog.h"
#include "expr/expr.h"

struct ex_change_set {
	uint32_t column;
	bool generated; /* `e` is over the row as the earlier sets leave it */
	struct expr *e;
};

struct ex_change {
	bool deletes;
	uint64_t row_max;   /* bytes */
	struct expr *where; /* NULL: any row matches */
	struct ex_change_set *sets;
	uint32_t n_sets;
	struct expr **checks; /* over the new row; none may be false */
	uint32_t n_checks;
	uint32_t *returned; /* of the new row, or of the deleted one */
	uint32_t n_returned;
	/* The row value to write if there is no row, which the gateway has
	 * checked; empty: none. */
	struct str inserted;
};

enum ex_change_result { /* numbers travel */
	/* The gateway has to evaluate it, and will report any error. */
	EX_CHANGE_DECLINED = 0,
	EX_CHANGE_NO_ROW = 1, /* there is no row, or `where` rejects it */
	EX_CHANGE_WRITES = 2,
	/* An expression crashed in the sandbox, so the statement fails. */
	EX_CHANGE_CRASHED = 3
};

struct ex_changed {
	struct str row;      /* the new row value; empty: it is deleted */
	struct val *vals;    /* the same by column, or the deleted row */
	struct str returned; /* a row value; empty if n_returned is 0 */
};

/* Appends an expression, which may be NULL, with its length. Returns false if
 * it cannot travel, or needs the sandbox. */
bool ex_change_put_expr(struct buf *b, const struct expr *e);
/* Also returns false if a generated column depends on the host. */
bool ex_change_encode(struct buf *b, const struct ex_change *c);
/* Safe on any bytes. Fails as ex_decode does. */
struct err *ex_change_decode(
    struct arena *a, struct str bytes, struct ex_change **out);

/* Evaluates the change on the live row `old` of t (empty: there is none), with
 * the arena and environment of `ctx`. Fills *out with EX_CHANGE_WRITES. Every
 * error and violated constraint gives EX_CHANGE_DECLINED. */
enum ex_change_result ex_change_run(const struct ex_ctx *ctx,
    const struct ex_change *c, const struct cl_table *t, struct str pk,
    struct str old, struct ex_changed *out);

#endif
