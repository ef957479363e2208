/* What a function promises about its errors and effects (ex_func.properties).
 * A function without properties may fail for any value. If it is volatile, it
 * may also act in a way that no rollback undoes. */
#ifndef EXPR_PROPERTY_H
#define EXPR_PROPERTY_H

#include "expr/expr.h"

enum ex_property {
	/* When a call can fail, apart from limits on memory and time. A
	 * function has at most one of these. t/property_test.c tests the first
	 * two; the others only guide the planner. */
	EX_INFALLIBLE = 1 << 0,
	EX_LENGTH_LIMIT = 1 << 1, /* only for very long values */
	EX_DIGIT_LIMIT = 1 << 2,  /* only beyond the range of numeric */
	EX_ROBUST = 1 << 3,       /* only for unusual values */
	EX_OVERFLOWS = 1 << 4,    /* only by integer overflow */

	/* The call may run on rows that a policy hides: it has no effect, and
	 * no error that reveals a value. No other property implies this one. */
	EX_LEAKPROOF = 1 << 5,

	/* The call is robust if this argument is a constant, because a bad
	 * constant fails for every row. */
	EX_CHECKS_FIRST = 1 << 6,
	EX_CHECKS_LAST = 1 << 7,
	/* It is infallible if its last argument is a valid constant pattern. */
	EX_CHECKS_LIKE = 1 << 8,

	EX_NO_EFFECT = 1 << 9, /* it is volatile only in its result */
	EX_UNDOABLE = 1 << 10, /* speculation can take the call back */
	EX_DRAWS = 1 << 11,    /* from a sequence */
	EX_USES_SEQUENCE_STATE = 1 << 12,
	EX_SETS_CONFIG = 1 << 13,
	EX_SEES_WRITES = 1 << 14, /* those of the calling statement */
	EX_RUNS_STATEMENTS = 1 << 15,

	/* It is stable here, but immutable in PostgreSQL (fold.h). */
	EX_NEARLY_IMMUTABLE = 1 << 16,

	/* Its result can differ between installations, because a library or
	 * trigonometry computes it. No replica may derive stored data from it.
	 */
	EX_BY_HOST = 1 << 17,
	/* It calls a library that runs only in the sandbox. Such a function is
	 * EX_BY_HOST too. */
	EX_SANDBOXED = 1 << 18,

	/* The result depends on which characters are letters or have case: by
	 * the collation of the arguments, or by the locale of the database.
	 * Such a function has a variant (ex_utf8_variant). */
	EX_BY_COLLATION = 1 << 24,
	EX_BY_LOCALE = 1 << 25,

	/* The body evaluates these arguments of ctx->call itself, if it needs
	 * them. They are not passed to it. */
	EX_LAZY_AFTER_FIRST = 1 << 28, /* of a set-returning function */
	EX_LAZY_LAST_TWO = 1 << 29     /* of any other function */
};

#define EX_SAFE (EX_INFALLIBLE | EX_LEAKPROOF)
/* With any of these, ordinary values do not make a call fail. */
#define EX_RARELY_FAILS                                                        \
	(EX_INFALLIBLE | EX_LENGTH_LIMIT | EX_DIGIT_LIMIT | EX_ROBUST)
/* A function with both runs a query that its caller chooses. */
#define EX_RUNS_QUERY (EX_RUNS_STATEMENTS | EX_SEES_WRITES)

/* These two answer for the properties up to EX_LEAKPROOF: whether the top node
 * of e, or each of its nodes, has at least one of `wanted`. */
bool ex_node_is(const struct expr *e, unsigned wanted);
bool ex_tree_is(const struct expr *e, unsigned wanted);

/* The union of the properties of the built-in functions with this name. */
unsigned ex_properties_named(struct str name);

/* Whether `fn` holds for any node of e. It takes bounded C stack. */
bool ex_any_node(const struct expr *e,
    bool (*fn)(const struct expr *e, void *arg), void *arg);

#endif
