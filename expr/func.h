/* Functions, operators, casts and aggregates: const tables, one line each.  A
 * new function is a new line and its C body; ids are never reused. */
#ifndef EXPR_FUNC_H
#define EXPR_FUNC_H

#include "expr/expr.h"

enum ex_volatility { EX_IMMUTABLE, EX_STABLE, EX_VOLATILE };

#define EX_ARGS_MAX 13
/* Pseudo-type of an argument that takes any type as it is; an unknown literal
 * becomes text. */
#define EX_ANY 2276u

/* A set-returning function; set.h drives it. */
struct ex_set {
	/* Starts a call. The arguments and what is allocated in ctx->arena stay
	 * valid until close. */
	struct err *(*open)(const struct ex_ctx *ctx, const struct val *args,
	    uint32_t n, void **state);
	/* Writes one row or sets *done. `out` has one value for each output
	 * column (one without columns), each NULL and typed on entry.
	 * ctx->arena lasts for this row only. */
	struct err *(*next)(
	    const struct ex_ctx *ctx, void *state, struct val *out, bool *done);
	/* Called once after a successful open; may be NULL. */
	void (*close)(void *state);
};

struct ex_func {
	uint32_t id;      /* travels; never reused: pg_proc's OID where
			   * PostgreSQL has the function, else from 1000000 */
	const char *name; /* lower case */
	uint32_t ret;     /* EX_ANY: the binder sets the type of the call */
	uint8_t n_args;
	/* The last argument may repeat. The array of a call with VARIADIC is
	 * spread, so the body always sees single values. */
	bool variadic;
	bool strict; /* NULL in, NULL out (or no rows): fn never sees one */
	enum ex_volatility volatility;
	uint32_t args[EX_ARGS_MAX];
	/* *out comes in as NULL of the call's result type; the type is set
	 * again after. Every argument, NULL or not, carries its type. */
	struct err *(*fn)(const struct ex_ctx *ctx, const struct val *args,
	    uint32_t n, struct val *out);
	uint8_t n_opt;   /* trailing arguments that a call may leave out */
	bool wants_call; /* the body reads ctx->call or uses ex_site_state */
	/* Bit i: an unknown literal as argument i never selects this function,
	 * because another of the same name is meant. */
	uint8_t typed_args;
	const struct ex_set *set; /* instead of fn */
	/* Output columns. With one, `ret` is its type and only the name counts;
	 * with several, `ret` is EX_RECORD. */
	struct ex_shape columns;
	const char *const *names; /* n_args argument names, or NULL */
	/* The text forms of the n_opt defaults (a NULL entry is SQL NULL). The
	 * binder fills them in. Without them the body gets fewer arguments. */
	const char *const *defaults;
	/* A stored routine (sql/routine/call.h). It never travels, and ex_fold
	 * runs it only if `early` is set. */
	bool stored, early;
	unsigned properties; /* a set of ex_property (property.h) */
	/* For a stable function: returns an immutable call that has the current
	 * settings as arguments, so that it can travel; or else `call`. */
	struct expr *(*specialize)(const struct ex_ctx *ctx, struct expr *call);
	/* The body of its ex_utf8_variant. If it is NULL, both have the same
	 * body, which asks ex_call_is_utf8. */
	struct err *(*utf8)(const struct ex_ctx *ctx, const struct val *args,
	    uint32_t n, struct val *out);
};

const struct ex_func *ex_func(uint32_t id);

/* A function with EX_BY_COLLATION or EX_BY_LOCALE follows the locale C. Its
 * variant follows C.UTF-8. The variant has the same name and its own id, so
 * nodes and indexes need no locale. Only the binder selects it. Returns f if
 * there is none. */
const struct ex_func *ex_utf8_variant(const struct ex_func *f);
#define EX_UTF8_VARIANTS 200000000u /* is added to the id */
/* A function with EX_BY_LOCALE also has a variant in which text search takes I
 * as the capital of the dotless i. It counts as a variant for C.UTF-8 too. */
const struct ex_func *ex_turkic_variant(const struct ex_func *f);
#define EX_TURKIC_VARIANTS 300000000u

static inline bool
ex_is_turkic_variant(const struct ex_func *f)
{
	return !f->stored && f->id >= EX_TURKIC_VARIANTS;
}

static inline bool
ex_is_utf8_variant(const struct ex_func *f)
{
	return !f->stored && f->id >= EX_UTF8_VARIANTS;
}

/* The id of the function that SQL names. */
static inline uint32_t
ex_plain_id(const struct ex_func *f)
{
	if (ex_is_turkic_variant(f))
		return f->id - EX_TURKIC_VARIANTS;
	return ex_is_utf8_variant(f) ? f->id - EX_UTF8_VARIANTS : f->id;
}

static inline bool
ex_call_is_utf8(const struct ex_ctx *ctx)
{
	return ctx->call && ex_is_utf8_variant(ctx->call->u.func);
}

/* The n-th function, for pg_proc; NULL past the end. */
const struct ex_func *ex_func_at(size_t n);
/* Declared type of argument i of a call, variadic ones included: what the
 * binder coerces the argument to (EX_ANY: leave it). */
uint32_t ex_func_arg(const struct ex_func *f, uint32_t i);

/* Whether a call with these argument types may resolve to f (`typed_args`). */
bool ex_func_admits(const struct ex_func *f, const uint32_t *types, uint32_t n);

/* Appends a name, in quotes if it needs them or if `always`. */
void ex_quote_ident(struct buf *b, struct str s, bool always);
/* Appends a name as the calling fiber's session shows it. Text that is stored
 * must not depend on the session, and uses ex_quote_ident. */
void ex_put_ident(struct buf *b, struct str s);
/* The sequence that e draws one value of whenever it is evaluated: a call of
 * nextval() with a constant, perhaps with something done to it. 0: no such
 * thing, or not so simple. */
uint32_t ex_draws(const struct expr *e);
/* Whether a call draws for an identity column, which needs no privilege. */
bool ex_draws_identity(const struct expr *e);

/* Overload resolution by PostgreSQL's rules (exact, then implicit casts and
 * preferred types; unknown literals last). types may hold EX_UNKNOWN. On
 * success *out; 42883 (with PostgreSQL's message and hint) or 42725. */
struct err *ex_find_func(struct arena *a, struct str name,
    const uint32_t *types, uint32_t n, const struct ex_func **out);
/* A call as it is written. */
struct ex_call_form {
	struct str name;
	const uint32_t *types;
	uint32_t n;
	const char *const *names; /* NULL, or each argument's name or NULL */
	bool variadic;            /* VARIADIC before the last argument */
};
/* As ex_find_func, for any form of call. */
struct err *ex_find_call(
    struct arena *a, const struct ex_call_form *c, const struct ex_func **out);
/* The position of a named argument; f->n_args if there is none. */
uint32_t ex_func_arg_named(const struct ex_func *f, const char *name);
/* Whether arguments of the `actual` types fit the polymorphic ones among the
 * `declared` types. */
bool ex_polymorphic_fits(struct arena *a, const uint32_t *declared,
    const uint32_t *actual, uint32_t n);
/* Replaces the pseudo-types in `declared` and *ret (but not EX_ANY) by the
 * types that they stand for. The caller then coerces each argument to
 * declared[i]. 42804 if unknown literals leave a type open. */
struct err *ex_polymorphic_resolve(struct arena *a, uint32_t *declared,
    const uint32_t *actual, uint32_t n, uint32_t *ret);
/* Whether name(x) is a cast in function notation, as int4('1') is: *type is
 * what to coerce x to (EX_EXPLICIT). Ask before ex_find_func. */
bool ex_func_is_cast(struct str name, uint32_t arg, uint32_t *type);
/* Operators "+", "=", "||", "->>", "~~"(LIKE)...; for a prefix operator left
 * is 0. 42883 "operator does not exist: integer + boolean". */
struct err *ex_find_op(struct arena *a, struct str op, uint32_t left,
    uint32_t right, const struct ex_func **out);
/* The n-th operator, for pg_operator; false past the end. */
struct ex_op {
	const char *name;
	uint32_t left, right; /* left 0: prefix */
	uint32_t func;
};
const struct ex_op *ex_op_at(size_t n);

enum ex_coercion { EX_IMPLICIT, EX_ASSIGNMENT, EX_EXPLICIT };
struct ex_cast {
	uint32_t from, to;
	enum ex_coercion least; /* the weakest context that applies it */
	uint32_t func;          /* 0: the bytes stay the same */
};
/* Whether it is a cast between integers and bytea, which version 18 has added.
 * Users may define these, and their casts come first. */
static inline bool
ex_cast_is_recent(const struct ex_cast *k)
{
	return k->func >= 6367 && k->func <= 6372;
}
/* Ids of the casts of arrays and records, to the type of the call. */
#define EX_FN_CAST_ARRAY        1400002u
#define EX_FN_CAST_ARRAY_STABLE 1400003u
#define EX_FN_CAST_RECORD       1400004u
/* Whether and how `from` becomes `to`: *func NULL when the bytes stay the same
 * (binary compatible). False: no such cast in that context. */
bool ex_find_cast(uint32_t from, uint32_t to, enum ex_coercion c,
    const struct ex_func **func);
/* Wraps e so that it has type and typmod; unknown constants are parsed with
 * the type's input. 42846/42804 where impossible. */
struct err *ex_coerce(struct arena *a, const struct ex_env *env, struct expr *e,
    uint32_t type, int32_t typmod, enum ex_coercion c, struct expr **out);
/* The common type of several (UNION, CASE, IN, VALUES); 42804. */
struct err *ex_common_type(struct arena *a, const uint32_t *types, uint32_t n,
    const char *context, uint32_t *out);

#endif
