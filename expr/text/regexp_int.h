/* What the SQL functions on regular expressions share. */
#ifndef EXPR_TEXT_REGEXP_INT_H
#define EXPR_TEXT_REGEXP_INT_H

#include "expr/func_int.h"
#include "expr/text/are.h"

/* A function whose result depends on the collation has two table lines in a
 * row: the one that SQL names, and its variant for the collations that use
 * ICU's classes. The binder chooses between them (ex_unicode_variant). The
 * second serves pg_unicode_fast under its id plus EX_UTF8_VARIANTS. */
#define EX_UNICODE_PREFIX "skaidb_unicode_"
#define EX_UNICODE_ID     1420100u /* the variants are numbered from here */
#define EX_UNICODE_IDS    100u
#define FN_PAIR_WITH(is, names_, id, number, name, field, ret, ...)            \
	{FN_HEAD(id, name, ret, __VA_ARGS__), field, .strict = true,           \
	    .wants_call = true, .names = names_,                               \
	    .properties = (is) | EX_BY_COLLATION},                             \
	{                                                                      \
		FN_HEAD(EX_UNICODE_ID + (number), EX_UNICODE_PREFIX name, ret, \
		    __VA_ARGS__),                                              \
		    field, .strict = true, .wants_call = true,                 \
			   .names = names_, .properties = is                   \
	}
#define FN_PAIR_IS(is, ...) FN_PAIR_WITH(is, NULL, __VA_ARGS__)
#define FN_PAIR(...)        FN_PAIR_IS(0, __VA_ARGS__)
#define FN_NAMED_PAIR(...)  FN_PAIR_WITH(0, __VA_ARGS__)

/* Whether the running call is the Unicode variant of a pair. */
static inline bool
ex_is_unicode_call(const struct ex_ctx *ctx)
{
	return ex_plain_id(ctx->call->u.func) - EX_UNICODE_ID < EX_UNICODE_IDS;
}

/* The flags for the classes of characters that a function's variant has. */
static inline unsigned
ex_regexp_classes(const struct ex_func *f)
{
	if (ex_plain_id(f) - EX_UNICODE_ID >= EX_UNICODE_IDS)
		return ex_is_utf8_variant(f) ? EX_ARE_UTF8 : 0;
	return EX_ARE_UNICODE | (ex_is_utf8_variant(f) ? EX_ARE_PROPERTIES : 0);
}

/* Reads option letters; 22023 for an unknown one. If `global` is NULL the
 * letter g is refused in the name of the running function. */
struct err *ex_regexp_options(const struct ex_ctx *ctx, struct str letters,
    unsigned *flags, bool *global);

/* A walk over the successive matches in a text. */
struct ex_regexp_walk {
	struct str text, pattern;
	unsigned flags;
	size_t from; /* where to start; beyond the text there is no match */
	bool groups; /* whether `visit` needs the capturing groups */
	bool done;   /* set by `visit` to end the walk */
	uint32_t n_groups;
	int64_t count; /* matches so far, the visited one included */
	struct err *(*visit)(const struct ex_ctx *ctx, struct ex_regexp_walk *w,
	    const struct ex_span *match);
	void *arg;
};
struct err *ex_regexp_walk(const struct ex_ctx *ctx, struct ex_regexp_walk *w);

static inline struct str
ex_span_of(struct str text, struct ex_span span)
{
	return span.to > span.from
		   ? str_of(text.p + span.from, span.to - span.from)
		   : STR("");
}

#endif
