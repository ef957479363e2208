/* How the files func_<area>.c write their tables, and what their bodies share.
 */
#ifndef EXPR_FUNC_DEFINE_H
#define EXPR_FUNC_DEFINE_H

#include "expr/expr.h"
#include "expr/func.h"

/* An area is what one file adds: functions, and optionally operators, casts and
 * types.  Each area has a line in areas.def.  A file with tables named funcs,
 * ops, casts and types ends with
 *
 *   EX_AREA(ex_funcs_inet, EX_WITH(ops), EX_WITH(casts), EX_WITH(types));
 *
 * The array type of each type that names one (`array`) is added with it. */
struct ex_funcs {
	const struct ex_func *p;
	size_t n;
	const struct ex_op *ops;
	size_t n_ops;
	const struct ex_cast *casts;
	size_t n_casts;
	const struct ex_type *const *types;
	size_t n_types;
};
#define EX_WITH(table) .table = table, .n_##table = sizeof table / sizeof *table
#define EX_AREA(name, ...)                                                     \
	const struct ex_funcs name = {                                         \
	    .p = funcs, .n = sizeof funcs / sizeof *funcs, __VA_ARGS__}
#define EX_FUNCS(name) EX_AREA(name, .ops = NULL)

#define AREA(name) extern const struct ex_funcs ex_funcs_##name;
#include "expr/areas.def"
#include "expr/property.h"
#undef AREA
/* The n-th area; NULL past the end. */
const struct ex_funcs *ex_area_at(size_t n);

#define EX_N_ARGS(...)                                                         \
	((uint8_t)(sizeof((uint32_t[]){0, ##__VA_ARGS__}) / sizeof(uint32_t) - \
		   1))
/* The start of a table line that names its other fields itself:
 *
 *   {FN_HEAD(3305, "jsonb_set", EX_JSONB, EX_JSONB, EX_TEXT_ARRAY, EX_JSONB,
 *       EX_BOOL), .fn = jsonb_set, .strict = true,
 *       FN_NAMES("jsonb_in", "path", "replacement", "create_if_missing"),
 *       FN_DEFAULTS("true")}
 */
#define FN_HEAD(id_, name_, ret_, ...)                                         \
	.id = id_, .name = name_, .ret = ret_,                                 \
	.n_args = EX_N_ARGS(__VA_ARGS__), .args = {__VA_ARGS__}
#define FN_NAMES(...)                                                          \
	.names = (const char *const[])                                         \
	{                                                                      \
		__VA_ARGS__                                                    \
	}
#define FN_DEFAULTS(...)                                                       \
	.defaults = (const char *const[]){__VA_ARGS__},                        \
	.n_opt = sizeof((const char *[]){__VA_ARGS__}) / sizeof(char *)
/* FN_COLUMNS({"key", EX_TEXT, -1}, {"value", EX_JSON, -1}) */
#define FN_COLUMNS(...)                                                        \
	.columns = {sizeof((struct ex_field[]){__VA_ARGS__}) /                 \
			sizeof(struct ex_field),                               \
	    (const struct ex_field[]){__VA_ARGS__}, NULL}

/* Table lines: id, name, body, result, arguments. Strict and immutable, */
#define FN(id, name, body, ret, ...)                                           \
	{                                                                      \
		FN_HEAD(id, name, ret, ##__VA_ARGS__), .fn = body,             \
						       .strict = true          \
	}
/* stable, volatile, */
#define FN_STABLE(id, name, body, ret, ...)                                    \
	{                                                                      \
		FN_HEAD(id, name, ret, ##__VA_ARGS__),                         \
		    .fn = body, .strict = true, .volatility = EX_STABLE        \
	}
#define FN_VOLATILE(id, name, body, ret, ...)                                  \
	{                                                                      \
		FN_HEAD(id, name, ret, ##__VA_ARGS__),                         \
		    .fn = body, .strict = true, .volatility = EX_VOLATILE      \
	}
/* called on NULLs too with the last argument repeated, */
#define FN_VARIADIC(id, name, body, vol, ret, ...)                             \
	{                                                                      \
		FN_HEAD(id, name, ret, ##__VA_ARGS__),                         \
		    .fn = body, .variadic = true, .volatility = vol            \
	}
/* called on NULLs too, and with the last n_opt arguments optional. */
#define FN_NULLS(id, name, body, vol, ret, ...)                                \
	{                                                                      \
		FN_HEAD(id, name, ret, ##__VA_ARGS__), .fn = body,             \
						       .volatility = vol       \
	}
#define FN_OPT(id, name, body, opt, ret, ...)                                  \
	{                                                                      \
		FN_HEAD(id, name, ret, ##__VA_ARGS__),                         \
		    .fn = body, .strict = true, .n_opt = opt                   \
	}
/* A strict, immutable set-returning function. */
#define FN_SET(id, name, set_, ret, ...)                                       \
	{                                                                      \
		FN_HEAD(id, name, ret, ##__VA_ARGS__), .set = set_,            \
						       .strict = true          \
	}

/* Strict functions with properties (property.h). */
#define FN_WITH(properties_, vol, id, name, body, ret, ...)                    \
	{                                                                      \
		FN_HEAD(id, name, ret, ##__VA_ARGS__),                         \
		    .fn = body, .strict = true, .volatility = vol,             \
		    .properties = properties_                                  \
	}
#define FN_IS(properties, ...) FN_WITH(properties, EX_IMMUTABLE, __VA_ARGS__)
#define FN_STABLE_IS(properties, ...)                                          \
	FN_WITH(properties, EX_STABLE, __VA_ARGS__)
#define FN_VOLATILE_IS(properties, ...)                                        \
	FN_WITH(properties, EX_VOLATILE, __VA_ARGS__)
/* With a second body for the variant (ex_utf8_variant). */
#define FN_CASED(is, id, name, body, utf8_body, ret, ...)                      \
	{                                                                      \
		FN_HEAD(id, name, ret, __VA_ARGS__),                           \
		    .fn = body, .utf8 = utf8_body, .strict = true,             \
		    .properties = (is) | EX_BY_COLLATION                       \
	}
#define FN_SAFE(...)   FN_IS(EX_SAFE, __VA_ARGS__)
#define FN_ROBUST(...) FN_IS(EX_ROBUST, __VA_ARGS__)

/* The heads of a set-returning function's open and next. */
#define SET_OPEN(fname)                                                        \
	static struct err *fname(const struct ex_ctx *ctx,                     \
	    const struct val *args, uint32_t n, void **state)
#define SET_NEXT(fname)                                                        \
	static struct err *fname(const struct ex_ctx *ctx, void *state,        \
	    struct val *out, bool *done)

/* For a function with `wants_call`: `size` bytes that belong to this call site
 * and keep their contents from row to row; zeroed at the first use. *arena is
 * where to allocate what they point to. A call that was neither folded nor
 * decoded gets new bytes each time. */
void *ex_site_state(
    const struct ex_ctx *ctx, size_t size, struct arena **arena);

/* The head of every body. */
#define BODY(fname)                                                            \
	static struct err *fname(const struct ex_ctx *ctx,                     \
	    const struct val *args, uint32_t n, struct val *out)
#define UNUSED(x) ((void)(x))

/* The bodies kind_eq, kind_ne, kind_lt, kind_le, kind_gt, kind_ge and
 * kind_order (-1, 0, 1), made from a comparison that can fail:
 * compare(ctx, args, only equality matters, &order). */
#define EX_COMPARISON(name, compare, equality, result)                         \
	BODY(name)                                                             \
	{                                                                      \
		int c;                                                         \
		UNUSED(n);                                                     \
		TRY(compare(ctx, args, equality, &c));                         \
		*out = result;                                                 \
		return NULL;                                                   \
	}
#define EX_COMPARISONS(kind, compare)                                          \
	EX_COMPARISON(kind##_eq, compare, true, val_bool(c == 0))              \
	EX_COMPARISON(kind##_ne, compare, true, val_bool(c != 0))              \
	EX_COMPARISON(kind##_lt, compare, false, val_bool(c < 0))              \
	EX_COMPARISON(kind##_le, compare, false, val_bool(c <= 0))             \
	EX_COMPARISON(kind##_gt, compare, false, val_bool(c > 0))              \
	EX_COMPARISON(kind##_ge, compare, false, val_bool(c >= 0))             \
	EX_COMPARISON(                                                         \
	    kind##_order, compare, false, val_int(EX_INT4, (c > 0) - (c < 0)))

/* Longest value a function makes; more is 54000, as PostgreSQL's 1 GB is. */
#define EX_VALUE_MAX ((size_t)64 << 20)
/* Before making a value of `len` bytes: 54000, or 53200 from the arena. */
struct err *ex_room(const struct ex_ctx *ctx, size_t len);

static inline void
ex_set_bool(struct val *out, bool b)
{
	*out = val_bool(b);
}

static inline void
ex_set_int(struct val *out, int64_t i)
{
	out->null = false;
	out->u.i = i;
}

static inline void
ex_set_double(struct val *out, double d)
{
	out->null = false;
	out->u.d = d;
}

static inline void
ex_set_str(struct val *out, struct str s)
{
	out->null = false;
	out->u.s = s;
}

static inline void
ex_set_interval(struct val *out, struct ex_interval iv)
{
	out->null = false;
	out->u.iv = iv;
}

#endif
