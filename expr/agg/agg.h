/* Aggregates and window functions: constant table entries, found by name and
 * argument types or by id.
 *
 * The caller owns the state of an aggregate: ex_agg_size bytes, aligned to 16
 * and initially zero. Storage nodes compute partial states, encode them, and
 * the gateway combines them into its own state. */
#ifndef EXPR_AGG_AGG_H
#define EXPR_AGG_AGG_H

#include "expr/func.h"

enum ex_agg_kind {
	EX_AGG_PLAIN,
	EX_AGG_ORDERED,      /* ordered-set: f(direct) WITHIN GROUP (...) */
	EX_AGG_HYPOTHETICAL, /* one direct argument per sort key */
	EX_AGG_WINDOW,       /* the executor computes it; see ex_window_func */
	EX_AGG_GROUPING      /* GROUPING(); the executor computes it */
};

/* The `variant` of window functions and hypothetical-set aggregates. */
enum ex_window_func {
	EX_ROW_NUMBER,
	EX_RANK,
	EX_DENSE_RANK,
	EX_PERCENT_RANK,
	EX_CUME_DIST,
	EX_NTILE,
	EX_LAG,
	EX_LEAD,
	EX_FIRST_VALUE,
	EX_LAST_VALUE,
	EX_NTH_VALUE
};

/* The `variant` of min and max. */
enum ex_extreme { EX_MIN = -1, EX_MAX = 1 };

#define EX_AGG_ARGS_MAX   5
#define EX_AGG_COUNT_STAR 2803u /* the id of count(*) */

struct ex_agg_ops;

struct ex_agg {
	uint32_t id; /* travels; pg_proc's OID */
	const char *name;
	enum ex_agg_kind kind;
	const struct ex_agg_ops *ops;
	int variant; /* tells apart the entries that share ops */
	uint32_t ret;
	uint8_t n_args;                 /* direct ones first */
	uint32_t args[EX_AGG_ARGS_MAX]; /* may be pseudo-types */
};

/* One call of an aggregate. */
struct ex_agg_ctx {
	const struct ex_agg *agg;
	uint32_t type;      /* of the result, with pseudo-types resolved */
	struct arena *keep; /* for what a state points to */
	struct ex_ctx ex;   /* its arena takes errors, results and garbage */
};

/* The sorted input of an ordered-set or hypothetical-set aggregate. */
struct ex_agg_input {
	const struct val *direct;
	uint64_t n_rows; /* ordered-set: rows with NULL are left out */
	/* Advances to the next of the n_rows rows, and sets the rest. */
	struct err *(*next)(struct ex_agg_input *in);
	struct val value; /* the first sort key; valid until the next row */
	bool peer;        /* equal to the previous row */
	int order;        /* hypothetical-set: the row compared with `direct` */
};

struct ex_agg_ops {
	size_t size;
	uint8_t strict; /* a NULL in these leading arguments skips the row */
	struct err *(*add)(
	    const struct ex_agg_ctx *c, void *state, const struct val *args);
	/* Undoes the oldest add, for moving frames. If it clears *done, the
	 * state is unusable and the caller starts over. May be NULL. */
	struct err *(*remove)(const struct ex_agg_ctx *c, void *state,
	    const struct val *args, bool *done);
	/* NULL if the result depends on the order of the rows. */
	struct err *(*encode)(
	    const struct ex_agg_ctx *c, const void *state, struct buf *b);
	/* Marks `in` as bad if it is malformed. */
	struct err *(*combine)(
	    const struct ex_agg_ctx *c, void *state, struct cur *in);
	/* *out comes in as NULL of the result type. */
	struct err *(*finish)(
	    const struct ex_agg_ctx *c, const void *state, struct val *out);
	/* Ordered-set and hypothetical-set aggregates have only this. */
	struct err *(*finish_sorted)(const struct ex_agg_ctx *c,
	    struct ex_agg_input *in, struct val *out);
};

/* NULL if this build does not know the id. */
const struct ex_agg *ex_agg(uint32_t id);
/* The n-th entry, for pg_proc; NULL past the end. */
const struct ex_agg *ex_agg_at(size_t n);
/* The pseudo-aggregate GROUPING(). */
extern const struct ex_agg ex_agg_grouping;
/* Whether an aggregate or a window function has this name. */
bool ex_agg_exists(struct str name);
/* EX_MIN or EX_MAX if g is min or max, else 0. */
int ex_agg_extreme(const struct ex_agg *g);

static inline size_t
ex_agg_size(const struct ex_agg *g)
{
	return g->ops ? (g->ops->size + 15) / 16 * 16 : 0;
}

static inline bool
ex_agg_skips(const struct ex_agg *g, const struct val *args)
{
	for (uint32_t i = 0; i < g->ops->strict; i++)
		if (args[i].null)
			return true;
	return false;
}

/* ex_agg_add for a row that is not skipped. */
struct err *ex_agg_add_row(
    const struct ex_agg_ctx *c, void *state, const struct val *args);

/* Adds one row of agg->n_args values. The state copies what it keeps. */
static inline struct err *
ex_agg_add(const struct ex_agg_ctx *c, void *state, const struct val *args)
{
	return ex_agg_skips(c->agg, args) ? NULL
					  : ex_agg_add_row(c, state, args);
}

/* Undoes the oldest ex_agg_add. If *done is false, the caller must zero the
 * state and add the remaining rows again. */
struct err *ex_agg_remove(const struct ex_agg_ctx *c, void *state,
    const struct val *args, bool *done);
/* The result so far, in c->ex.arena. More rows may be added afterwards. */
struct err *ex_agg_finish(
    const struct ex_agg_ctx *c, const void *state, struct val *out);
/* The result of an ordered-set or hypothetical-set aggregate. */
struct err *ex_agg_finish_sorted(
    const struct ex_agg_ctx *c, struct ex_agg_input *in, struct val *out);

/* Whether partial states of the aggregate can be encoded and combined. */
bool ex_agg_is_partial(const struct ex_agg *g);
/* Whether a call that arrived in a message is safe to run: g is partial, takes
 * arguments of these types, and returns `type`. */
bool ex_agg_accepts(
    const struct ex_agg *g, const uint32_t *types, uint32_t n, uint32_t type);
/* Appends the state in format 1 (golden vectors in expr/t/agg_test.c). */
struct err *ex_agg_encode(
    const struct ex_agg_ctx *c, const void *state, struct buf *b);
/* Decodes a state and merges it into `state`. Safe on any bytes: 08P01. */
struct err *ex_agg_combine(
    const struct ex_agg_ctx *c, void *state, struct str bytes);

#endif
