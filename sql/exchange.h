/* An exchange: rows that nodes hold for one statement, and the steps that they
 * run over them (doc/internals/exchange.md). A table source provides it.
 *
 *   stream = ops->stream(x, ...);   scans and ops->put fill it
 *   ops->run(x, a, step, inputs, out);
 *   ops->next(out, a, &row);
 *
 * An error comes from the statement, such as a cancel, unless `lost` is set. */
#ifndef SQL_EXCHANGE_H
#define SQL_EXCHANGE_H

#include "expr/pushdown/step.h"

/* What has been stored in a stream. */
struct ex_stream {
	uint64_t rows, bytes;
};

struct sql_exchange {
	const struct sql_exchange_ops *ops;
	uint32_t n_nodes;
	/* Why the nodes cannot finish the work, or NULL. The gateway may then
	 * do all of it itself. */
	const char *lost;
};

struct sql_exchange_ops {
	/* Returns an empty stream for the computed rows of `p`. Their first
	 * n_keys values choose the node that reads them; without keys, rows
	 * stay where they are. */
	struct ex_stream *(*stream)(struct sql_exchange *x,
	    const struct ex_program *p, uint32_t n_keys);
	/* Adds a row that the gateway has computed. NULL ends the stream. */
	struct err *(*put)(
	    struct ex_stream *s, struct arena *a, const struct val *row);
	/* Runs a step over complete streams, and drops them. */
	struct err *(*run)(struct sql_exchange *x, struct arena *a,
	    const struct ex_step *step, struct ex_stream *const inputs[2],
	    struct ex_stream *out);
	/* Reads the output of a step, in its order if it sorts. The values are
	 * in `a`, or valid until the next call. */
	struct err *(*next)(
	    struct ex_stream *s, struct arena *a, struct val *row, bool *more);
	/* Lets the nodes free everything. It does not wait. */
	void (*close)(struct sql_exchange *x);
};

#endif
