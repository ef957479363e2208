/* Bound expressions: trees over numeric type and function ids, evaluated by
 * gateways and nodes alike.
 *
 * The codec (format 1, golden vectors) is versioned, depth- and size-limited;
 * type and function ids never change meaning; a node that does not know an id
 * says so (0A000) and the gateway evaluates.  Only immutable functions travel:
 * the gateway folds now(), TimeZone and parameters first (ex_fold). */
#ifndef EXPR_EXPR_H
#define EXPR_EXPR_H

#include "expr/type.h"

#define EX_DEPTH_MAX      500 /* of what travels; a statement: EX_DEPTH_BIND_MAX */
#define EX_DEPTH_BIND_MAX 2000
#define EX_NODES_MAX      65536 /* of what travels */

enum ex_node { /* numbers travel */
	EX_CONST = 1,
	EX_COLUMN = 2, /* col: position in the row handed to eval */
	EX_PARAM = 3,  /* never travels */
	EX_CALL = 4,   /* function id over args */
	EX_AND = 5,
	EX_OR = 6,
	EX_NOT = 7,
	EX_IS_NULL = 8,
	EX_IS_NOT_NULL = 9,
	EX_CASE = 10, /* args: when, then, ..., [else if odd] */
	EX_COALESCE = 11,
	EX_IN = 12, /* args: x, list...: x = any of them */
	EX_IS_TRUE = 13,
	EX_IS_NOT_TRUE = 14,
	EX_IS_FALSE = 15,
	EX_IS_NOT_FALSE = 16,
	EX_DISTINCT = 17, /* IS DISTINCT FROM */
	EX_NOT_DISTINCT = 18,
	EX_NULLIF = 19,
	EX_TYPMOD = 20, /* args[0] coerced to typmod; explicit_cast */
	EX_GREATEST = 21,
	EX_LEAST = 22,
	/* An array as the last argument of a variadic call: each element is an
	 * argument. */
	EX_SPREAD = 23,
	/* args: values..., body. Each value is computed once, for the body. */
	EX_LET = 24,
	/* col: which value of the nearest enclosing body or test. */
	EX_BOUND = 25,
	/* args: x, array, test. In the test, value 0 is x and value 1 is each
	 * element in turn. */
	EX_ANY_OF = 26,
	EX_ALL_OF = 27
};

struct ex_func;
struct ex_site;

/* The collation that the binder derives for a node; zero is the default. It has
 * no effect on evaluation and does not travel. */
struct ex_collation {
	uint32_t id;    /* see text/collation.h */
	uint32_t rival; /* another implicit collation that conflicts with it */
	uint32_t of_field; /* a language's collation inside a record */
	int position;      /* of COLLATE, or of the rival */
	bool is_explicit;
	bool is_default; /* as cl_column.default_collation */
	/* How the names in a record are ordered (text/order_key.h), or NULL. */
	const char *names;
};

struct expr {
	enum ex_node node;
	uint32_t type;
	int32_t typmod;
	int position; /* 1-based character in the query; 0 = none */
	union {
		struct val con;
		uint32_t col;
		uint32_t param; /* from 1 */
		const struct ex_func *func;
		bool explicit_cast;
	} u;
	uint32_t n_args;
	/* Only the binder uses this (sql/bind/simplified_type.h). */
	uint32_t simplified;
	struct expr **args;
	/* The fields of an EX_RECORD (or of the elements of an array of them),
	 * where the binder knows them; else NULL. */
	const struct ex_shape *shape;
	/* The domain that the value was declared with, or 0. It only names the
	 * type; the constraints are tested by a call (domain.h). */
	uint32_t domain;
	struct ex_collation collation;
	struct ex_site *site; /* state of a call site; set by ex_fold */
};

struct ex_ctx {
	struct arena *arena; /* results and errors */
	const struct ex_env *env;
	const struct val *row;
	uint32_t n_row;
	const struct val *params;
	uint32_t n_params;
	/* The call being run, for set-returning functions and those with
	 * `wants_call`. */
	const struct expr *call;
	/* The executor that runs subqueries; NULL where none may run. */
	void *executor;
};

/* The context's environment, or the default one if it has none. */
static inline const struct ex_env *
ex_env_of(const struct ex_ctx *ctx)
{
	return ctx->env ? ctx->env : &ex_env_default;
}

/* A call whose work may grow with the square of its arguments asks now and
 * then. In a session this can yield and fails on cancel; on a node it is 54001
 * after EX_WORK_MAX_US. Zero at the start of the call. */
#define EX_WORK_MAX_US 2000000
struct ex_work {
	int64_t since_us;
	bool begun;
};
struct err *ex_work_check(
    const struct ex_ctx *ctx, struct ex_work *w, const char *what);

/* Evaluation.  Takes bounded C stack whatever the depth of e. Errors carry no
 * position, as PostgreSQL's at run time do not (ex_coerce's of a literal do).
 * 54001 beyond EX_DEPTH_BIND_MAX. A column or parameter whose value has
 * another type than the node says is XX000. */
struct err *ex_eval(
    const struct ex_ctx *ctx, const struct expr *e, struct val *out);
/* A condition: NULL counts as false. */
struct err *ex_test(const struct ex_ctx *ctx, const struct expr *e, bool *out);
/* Replaces parameters, stable functions and constant subtrees by constants.
 * Volatile calls stay. A subtree whose evaluation fails is left as it is (it
 * fails when and if it runs). e itself is not changed, so a prepared statement
 * can be folded again; unchanged parts are shared with the result. */
struct expr *ex_fold(const struct ex_ctx *ctx, struct expr *e);
/* True when e holds nothing but columns, constants and immutable calls, within
 * EX_DEPTH_MAX and EX_NODES_MAX. */
bool ex_can_travel(const struct expr *e);

/* Only what can travel. */
void ex_encode(struct buf *b, const struct expr *e);
/* Safe on any bytes: what comes back is well-typed and passes ex_can_travel.
 * 0A000 names an id that this build does not know, 08P01 anything else. */
struct err *ex_decode(struct arena *a, struct str bytes, struct expr **out);
/* The same with a length prefix, for an expression that may be NULL. */
void ex_encode_optional(struct buf *b, const struct expr *e);
struct err *ex_decode_optional(
    struct arena *a, struct cur *c, struct expr **out);

/* Constructors: position 0, typmod -1; args arrays are kept, not copied. */
struct expr *ex_const(struct arena *a, struct val v);
struct expr *ex_column(
    struct arena *a, uint32_t col, uint32_t type, int32_t typmod);
struct expr *ex_bound(
    struct arena *a, uint32_t i, uint32_t type, int32_t typmod);
struct expr *ex_call(
    struct arena *a, const struct ex_func *f, struct expr **args, uint32_t n);
struct expr *ex_op(struct arena *a, enum ex_node node, uint32_t type,
    struct expr **args, uint32_t n);
/* The same tree (1.0 and 1.00 differ). A typmod counts only where EX_TYPMOD
 * applies it; elsewhere it merely describes the result. Trees nested deeper
 * than EX_DEPTH_MAX are equal only to themselves. */
bool ex_equal(const struct expr *x, const struct expr *y);

#endif
