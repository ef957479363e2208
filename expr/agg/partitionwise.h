/* Window functions of extensions, which compute the results of a whole
 * partition at once. The executor passes each row to `add`, and `finish`
 * returns an array with one element for each row. */
#ifndef EXPR_AGG_PARTITIONWISE_H
#define EXPR_AGG_PARTITIONWISE_H

#include "expr/agg/agg.h"

struct ex_partitionwise {
	struct ex_agg_ops ops;
	const char *names[EX_AGG_ARGS_MAX]; /* of the arguments; "" for none */
};

/* The table line. Like ntile, the function needs the whole partition and no
 * frame, so it has that variant for the planner. */
#define EX_PARTITIONWISE(id, name, function, ...)                              \
	AGG_OF(EX_AGG_WINDOW, id, name, &(function).ops, EX_NTILE, __VA_ARGS__)

/* NULL unless g is such a function. */
static inline const struct ex_partitionwise *
ex_partitionwise(const struct ex_agg *g)
{
	return g->kind == EX_AGG_WINDOW ? (const void *)g->ops : NULL;
}

#endif
