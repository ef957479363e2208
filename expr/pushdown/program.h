/* A program: what a storage node computes from the rows that pass a scan's
 * filter, one page at a time.
 *
 * Its expressions refer to the scan's columns, followed by those of the joined
 * table if there is one. Format 1 (golden vectors in expr/t/pushdown_test.c),
 * with varints for numbers and ex_encode with a length for expressions:
 *
 *   format (1) kind (1) limit
 *   n_keys { expression order (1: desc | nulls_first << 1 |
 *            group key << 2 | ties << 3) }
 *   n_aggs { id result_type n_args { expression } filter (empty: none) }
 *   joined table (0: none, and the end)
 *   n_columns { id } n_prefix { expression } condition (empty: none) left (1)
 *
 * Format 2, from CL_FEATURE_SCAN_OPTIONS on, is for programs that need what it
 * appends:
 *
 *   n_plain { length key }
 *   n_sides { kind n_keys { expression } n_columns { type }
 *             condition filter n_rows length { value: length + 1 or 0, bytes }
 * }
 *
 * From CL_FEATURE_POSTGIS on, 4 is added to the kind of a spatial side.
 */
#ifndef EXPR_PUSHDOWN_PROGRAM_H
#define EXPR_PUSHDOWN_PROGRAM_H

#include "expr/agg/agg.h"

#define EX_PROGRAM_LIST_MAX    1664u
#define EX_PROGRAM_LIMIT_MAX   10000u
#define EX_PROGRAM_BYTES_MAX   (256u << 10) /* apart from the next two */
#define EX_PROGRAM_SIDE_BYTES  (640u << 10) /* the rows of all sides */
#define EX_PROGRAM_PLAIN_BYTES (120u << 10) /* the keys, with their lengths */
#define EX_PROGRAM_SIDES_MAX   16u
#define EX_PROGRAM_DENSE_MAX   100u /* the limit with EX_TIES_DENSE */

/* How a limit treats rows with equal keys. */
enum ex_ties {
	EX_TIES_NONE, /* each row counts, as in row_number() */
	EX_TIES_LAST, /* rows that equal the last one stay too, as in rank() */
	EX_TIES_DENSE /* equal rows count once; from CL_FEATURE_DENSE_RANK on */
};

enum ex_program_kind { /* numbers travel */
	/* One computed row per group: the keys, then partial states. */
	EX_PROGRAM_GROUP = 1,
	/* The first `limit` table rows in the order of the keys. No join. */
	EX_PROGRAM_TOP = 2,
	/* One computed row per joined row: the keys. */
	EX_PROGRAM_ROWS = 3
};

struct ex_program_key {
	struct expr *e;
	struct cl_key_order order; /* TOP */
};

struct ex_program_agg {
	const struct ex_agg *agg;
	uint32_t type; /* of the result */
	struct expr *args[EX_AGG_ARGS_MAX];
	uint32_t n_args;
	struct expr *filter; /* or NULL */
};

/* Joins each row to the rows of a table in the same slot whose primary key
 * begins with the values of `prefix`. */
struct ex_program_join {
	uint32_t table; /* 0: no join */
	uint32_t *columns;
	uint32_t n_columns;
	struct expr **prefix; /* over the scan's columns only */
	uint32_t n_prefix;
	struct expr *cond; /* or NULL */
	bool left;         /* a row without a match is joined to NULLs */
};

enum ex_side_kind { /* numbers travel */
	EX_SIDE_INNER,
	EX_SIDE_LEFT,
	EX_SIDE_SEMI,
	EX_SIDE_ANTI
};

/* Rows from the gateway, to which each row is joined by equal keys. Their
 * columns follow those of the scan and of the earlier sides. */
struct ex_program_side {
	enum ex_side_kind kind;
	/* The only key is a spatial value instead, which must meet a rectangle
	 * of the side's row (ex_side_put_rects). `cond` then decides. */
	bool spatial;
	struct expr **keys; /* over those earlier columns */
	uint32_t n_keys;
	uint32_t *types; /* of the columns */
	uint32_t n_columns;
	/* At the gateway: where the columns are in the base row. Else NULL. */
	uint32_t *positions;
	struct expr *cond;   /* what else a match satisfies; or NULL */
	struct expr *filter; /* of the rows that result; or NULL */
	struct str rows;     /* each has its key values, then its columns */
	uint32_t n_rows;
};

struct ex_stream; /* of an exchange (sql/exchange.h) */

struct ex_program {
	enum ex_program_kind kind;
	uint32_t limit;
	/* TOP, from CL_FEATURE_SCAN_OPTIONS on: the limit holds for each value
	 * of so many leading keys, and rows that equal the last one are kept
	 * too. */
	uint32_t n_group_keys;
	enum ex_ties ties;
	struct ex_program_key *keys;
	uint32_t n_keys;
	struct ex_program_agg *aggs;
	uint32_t n_aggs;
	struct ex_program_join join;
	struct ex_program_side *sides; /* not with `join`, and not for TOP */
	uint32_t n_sides;
	/* The rows with these primary keys, which are in order, are returned as
	 * they are. The transaction has its own versions of them. */
	struct str *plain;
	uint32_t n_plain;
	/* Only at the gateway, and may be NULL. While it points to a stream,
	 * the source may put computed rows there in place of returning them. */
	struct ex_stream *const *outlet;
};

/* Whether the program is well-formed, within the limits, and made of nothing
 * but what nodes can evaluate. */
bool ex_program_can_travel(struct arena *a, const struct ex_program *p);
void ex_program_encode(struct buf *b, const struct ex_program *p);
/* Safe on any bytes. 0A000 names a format or an id that this build does not
 * know, 08P01 anything else. The caller checks the column references. */
struct err *ex_program_decode(
    struct arena *a, struct str bytes, struct ex_program **out);
/* Returns all expressions of the program, in `a`. */
const struct expr **ex_program_exprs(
    struct arena *a, const struct ex_program *p, uint32_t *n);

/* Returns a copy with fn(arg, e) in place of each expression, NULL included. */
struct ex_program *ex_program_rewrite(struct arena *a,
    const struct ex_program *p, struct expr *(*fn)(void *arg, struct expr *e),
    void *arg);
/* Returns the column that a position of the base row is at a node, where the
 * sides' columns begin at `first`; UINT32_MAX if no side has it. */
uint32_t ex_program_side_column(
    const struct ex_program *p, uint32_t first, uint32_t position);
/* Returns the number of columns that its joins add to the scan's. */
uint32_t ex_program_joined_columns(const struct ex_program *p);
/* Returns the index of the first of p->plain that is not below pk. */
uint32_t ex_program_plain_from(const struct ex_program *p, struct str pk);
bool ex_program_leaves_plain(const struct ex_program *p, struct str pk);

/* Appends the key values to a computed row. */
void ex_program_put_keys(
    struct buf *b, const struct ex_program *p, const struct val *keys);
/* Decodes a computed row into n_keys + n_aggs values, the states as bytea. They
 * may point into `bytes` or `a`. Safe on any bytes: 08P01. */
struct err *ex_program_get_row(struct arena *a, const struct ex_program *p,
    struct str bytes, struct val *out);
/* The same for only the first n keys, which it takes from `c`. */
struct err *ex_program_get_keys(struct arena *a, const struct ex_program *p,
    uint32_t n, struct cur *c, struct val *out);
/* Encodes the join's prefix for ctx->row. *null: no row can match. */
struct err *ex_program_prefix(const struct ex_program_join *j,
    const struct ex_ctx *ctx, struct buf *out, bool *null);

_Static_assert(sizeof(((struct val *)0)->u) == sizeof(struct str),
    "a string covers any value");

/* As ex_eval, with a shortcut for columns, whose types the caller has checked.
 */
static inline struct err *
ex_program_eval(const struct ex_ctx *ctx, const struct expr *e, struct val *out)
{
	if (e->node != EX_COLUMN)
		return ex_eval(ctx, e, out);
	/* Field by field, as the decoder has just stored them. */
	out->type = e->type;
	out->null = ctx->row[e->u.col].null;
	out->u.s.p = ctx->row[e->u.col].u.s.p;
	out->u.s.len = ctx->row[e->u.col].u.s.len;
	return NULL;
}

#endif
