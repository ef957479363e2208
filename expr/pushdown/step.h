/* A step: what a node computes from some buckets of repartitioned rows
 * (doc/internals/exchange.md).
 *
 * Format 1 (golden vector in expr/t/step_test.c), with varints for numbers. The
 * programs and expressions have a length, and are empty if absent:
 *
 *   format (1) kind join n_keys width input input condition filter output
 *   limit n_order { value order (desc | nulls_first << 1) }
 */
#ifndef EXPR_PUSHDOWN_STEP_H
#define EXPR_PUSHDOWN_STEP_H

#include "expr/pushdown/block.h"

/* Each kind makes rows of `width` values, which `filter` and `output` read. */
enum ex_step_kind { /* numbers travel */
	/* The values of the input, in their order. */
	EX_STEP_COPY = 1,
	/* Joins two inputs by their first n_keys values. A value whose
	 * expression is a column takes that position in the row. */
	EX_STEP_JOIN = 2,
	/* Combines partial groups: the finished aggregates, then the keys. */
	EX_STEP_COMBINE = 3
};

struct ex_step_order {
	uint32_t value; /* of the output */
	struct cl_key_order order;
};

struct ex_step {
	enum ex_step_kind kind;
	/* The programs that have computed the inputs. Only a join has two. */
	const struct ex_program *inputs[2];
	enum ex_side_kind join; /* what becomes of the rows of the first */
	uint32_t n_keys, width;
	struct expr *cond;   /* what else a match satisfies; or NULL */
	struct expr *filter; /* or NULL */
	const struct ex_program *output; /* ROWS or GROUP, without joins */
	/* If the step sorts, it writes *runs*. Each is one bucket, whose rows
	 * are in order and begin with a sort key and its varint length. */
	struct ex_step_order *order;
	uint32_t n_order;
	uint32_t limit; /* of the rows in a run; 0: none */
};

/* Whether the step is well-formed, and nodes can evaluate all of it. */
bool ex_step_can_travel(struct arena *a, const struct ex_step *s);
void ex_step_encode(struct buf *b, const struct ex_step *s);
/* Safe on any bytes: 0A000 or 08P01, as for programs. */
struct err *ex_step_decode(
    struct arena *a, struct str bytes, struct ex_step **out);
/* Returns ex_untrusted_calls of all that the step evaluates. */
uint64_t ex_step_untrusted_calls(struct arena *a, const struct ex_step *s);

/* ---- step_run.c ---- */

/* What a running step needs before it can go on. */
enum ex_step_need {
	EX_NEEDS_NOTHING, /* it has paused, so that the caller can stop it */
	EX_NEEDS_INPUT,   /* ex_step_feed */
	EX_NEEDS_STORING, /* of `block` */
	EX_NEEDS_NO_MORE
};

struct ex_step_state {
	enum ex_step_need need;
	uint32_t input;
	bool rewind;           /* the input is to be read from its start */
	struct ex_block block; /* valid until the next call */
	uint64_t rows;         /* in all blocks so far */
};

struct ex_step_limits {
	size_t memory; /* for hash tables and sorts, about */
	size_t block_bytes;
	uint32_t n_keys, n_buckets; /* as in ex_block_writer_init */
};

struct ex_step_run;

struct err *ex_step_begin(struct arena *a, const struct ex_env *env,
    const struct ex_step *s, const struct ex_step_limits *limits,
    struct ex_step_run **out);
/* Computes for a bounded number of rows, in a guard. Errors live as long as the
 * run, which they end. */
struct err *ex_step_advance(struct ex_step_run *r, struct ex_step_state *out);
/* Copies the next piece of the input that the step needs. */
void ex_step_feed(struct ex_step_run *r, struct str records, bool last);

#endif
