/* Pattern matching and string functions for citext. Each calls a function of
 * text in a way that ignores case. */
#include "expr/array/array.h"
#include "expr/extension/citext/citext.h"
#include "expr/text/utf8_ctype.h"

enum text_function {
	STRPOS = 868,
	UPPER = 871,
	TRANSLATE = 878,
	ILIKE = 1633,
	NOT_ILIKE = 1634,
	REGEXP_MATCHES = 2764,
	SPLIT_TO_TABLE = 2766,
	SPLIT_TO_ARRAY = 2768,
	REGEXP_MATCH = 3397,
	MATCHES = 1420006,
	NOT_MATCHES = 1420009,
	REGEXP_REPLACE = 1420019
};

/* A call of a text function in place of the running one. */
struct delegate {
	const struct ex_func *f;
	struct ex_ctx ctx;
	struct expr call;
	struct val args[4];
};

static void
delegate(struct delegate *d, const struct ex_ctx *ctx, enum text_function id,
    const struct val *args, uint32_t n)
{
	*d = (struct delegate){ex_func(id), *ctx, .call = *ctx->call};
	if (ctx->call->u.func->args[0] != EX_CITEXT)
		d->f = ex_utf8_variant(d->f);
	ASSERT(n <= d->f->n_args);
	d->call.u.func = d->f;
	d->ctx.call = &d->call;
	for (uint32_t i = 0; i < d->f->n_args; i++)
		d->args[i] = val_str(EX_TEXT, i < n ? args[i].u.s : STR(""));
	if (ctx->call->u.func->args[0] == EX_CITEXT_TURKIC &&
	    (id == ILIKE || id == NOT_ILIKE || id == UPPER))
		for (uint32_t i = 0; i < n; i++) {
			struct buf b;

			/* The function's own mapping then changes nothing. */
			buf_init(&b, ctx->arena);
			ex_utf8_map(&b, args[i].u.s,
			    id == UPPER ? ex_turkic_upper : ex_turkic_lower);
			d->args[i].u.s = buf_view(&b);
		}
}

static struct err *
run(const struct delegate *d, struct val *out)
{
	*out = val_null(d->f->ret);
	return d->f->fn(&d->ctx, d->args, d->f->n_args, out);
}

/* The flags are the last argument. The flag c asks for case sensitivity. */
static void
ignore_case(struct delegate *d)
{
	struct str *flags = &d->args[d->f->n_args - 1].u.s;

	if (!flags->len)
		*flags = STR("i");
	else if (!memchr(flags->p, 'c', flags->len))
		*flags =
		    str_c(arena_printf(d->ctx.arena, "%.*si", STR_FMT(*flags)));
}

#define DELEGATE(name, id, has_flags)                                          \
	BODY(name)                                                             \
	{                                                                      \
		struct delegate d;                                             \
		delegate(&d, ctx, id, args, n);                                \
		if (has_flags)                                                 \
			ignore_case(&d);                                       \
		return run(&d, out);                                           \
	}
DELEGATE(like, ILIKE, false)
DELEGATE(not_like, NOT_ILIKE, false)
DELEGATE(matches, MATCHES, false)
DELEGATE(not_matches, NOT_MATCHES, false)
DELEGATE(regexp_match, REGEXP_MATCH, true)
DELEGATE(regexp_replace, REGEXP_REPLACE, true)
DELEGATE(split_to_array, SPLIT_TO_ARRAY, true)

struct rows {
	struct delegate d;
	void *state;
};

SET_OPEN(open_rows)
{
	struct rows *r = *state = NEW(ctx->arena, struct rows);

	delegate(&r->d, ctx,
	    ctx->call->type == EX_TEXT ? SPLIT_TO_TABLE : REGEXP_MATCHES, args,
	    n);
	ignore_case(&r->d);
	ASSERT(!r->d.f->set->close);
	return r->d.f->set->open(
	    &r->d.ctx, r->d.args, r->d.f->n_args, &r->state);
}

SET_NEXT(next_row)
{
	const struct rows *r = state;
	struct ex_ctx own = *ctx;

	own.call = &r->d.call;
	return r->d.f->set->next(&own, r->state, out, done);
}

BODY(position)
{
	struct delegate d;

	delegate(&d, ctx, STRPOS, args, n);
	for (uint32_t i = 0; i < n; i++)
		d.args[i].u.s = ex_citext_fold(ctx->arena, args[i]);
	return run(&d, out);
}

/* As in PostgreSQL, backslashes in the replacement are those of regexp_replace.
 */
BODY(replace)
{
	struct delegate d;

	delegate(&d, ctx, REGEXP_REPLACE, args, n);
	d.args[3].u.s = STR("giq");
	return run(&d, out);
}

/* Unlike for text, a part that does not exist is NULL. */
BODY(split_part)
{
	struct delegate d;
	struct ex_array parts;
	struct val all;

	delegate(&d, ctx, SPLIT_TO_ARRAY, args, n - 1);
	d.args[2].u.s = STR("iq");
	TRY(run(&d, &all));
	parts = ex_array_open(all);
	if (args[2].u.i < 1 || args[2].u.i > parts.n)
		return NULL;
	ex_array_skip(&parts, (uint32_t)args[2].u.i - 1);
	(void)ex_array_next(&parts, out);
	return NULL;
}

/* The lower-case letters are translated first, and then the upper-case ones. */
BODY(translate)
{
	struct delegate d, upper;

	delegate(&d, ctx, TRANSLATE, args, n);
	d.args[1].u.s = ex_citext_fold(ctx->arena, args[1]);
	TRY(run(&d, out));
	d.args[0] = *out;
	delegate(&upper, ctx, UPPER, args + 1, 1);
	TRY(run(&upper, &d.args[1]));
	return run(&d, out);
}

static const struct ex_set pieces = {open_rows, next_row, NULL};

#define TXT   EX_TEXT
#define TXTS  EX_TEXT_ARRAY
#define FIRST 2020100u
#define LAST  2020199u
#define LINE_IS(is, n, name, body, ...)                                        \
	{                                                                      \
		FN_HEAD(FIRST + IDS + (n), PREFIX name, __VA_ARGS__), body,    \
		    .strict = true, .wants_call = true, .properties = is       \
	}
#define LINE(...) LINE_IS(0, __VA_ARGS__)
#define OPERATOR_FUNCS(is, n, name, body)                                      \
	LINE_IS(is, n, name, .fn = body, EX_BOOL, CI, CI),                     \
	    LINE_IS(is, (n) + 1, name, .fn = body, EX_BOOL, CI, TXT)
#define WITH_FLAGS(n, name, body, ...)                                         \
	LINE(n, name, body, __VA_ARGS__),                                      \
	    LINE((n) + 1, name, body, __VA_ARGS__, TXT)
#define OPERATORS(n, name)                                                     \
	OPERATOR_LINE(name, CI, CI, FIRST + IDS + (n)),                        \
	    OPERATOR_LINE(name, CI, TXT, FIRST + IDS + (n) + 1)

/* clang-format off */
#define FUNCS \
    OPERATOR_FUNCS(EX_CHECKS_LIKE, 0, "texticlike", like), \
    OPERATOR_FUNCS(EX_CHECKS_LIKE, 2, "texticnlike", not_like), \
    OPERATOR_FUNCS(EX_CHECKS_LAST, 4, "texticregexeq", matches), \
    OPERATOR_FUNCS(EX_CHECKS_LAST, 6, "texticregexne", not_matches), \
    OPERATOR_FUNCS(EX_CHECKS_LIKE, 8, "citext_like", like), \
    OPERATOR_FUNCS(EX_CHECKS_LIKE, 10, "citext_nlike", not_like), \
    OPERATOR_FUNCS(EX_CHECKS_LAST, 12, "citext_regexeq", matches), \
    OPERATOR_FUNCS(EX_CHECKS_LAST, 14, "citext_regexne", not_matches), \
    WITH_FLAGS(16, "regexp_match", .fn = regexp_match, TXTS, CI, CI), \
    WITH_FLAGS(18, "regexp_matches", .set = &pieces, TXTS, CI, CI), \
    WITH_FLAGS(20, "regexp_replace", .fn = regexp_replace, TXT, CI, CI, TXT), \
    WITH_FLAGS(22, "regexp_split_to_array", .fn = split_to_array, TXTS, CI, CI), \
    WITH_FLAGS(24, "regexp_split_to_table", .set = &pieces, TXT, CI, CI), \
    LINE(26, "strpos", .fn = position, EX_INT4, CI, CI), \
    LINE(27, "replace", .fn = replace, TXT, CI, CI, CI), \
    LINE(28, "split_part", .fn = split_part, TXT, CI, CI, EX_INT4), \
    LINE(29, "translate", .fn = translate, TXT, CI, CI, TXT)
#define OPS \
    OPERATORS(0, "~~*"), \
    OPERATORS(2, "!~~*"), \
    OPERATORS(4, "~*"), \
    OPERATORS(6, "!~*"), \
    OPERATORS(8, "~~"), \
    OPERATORS(10, "!~~"), \
    OPERATORS(12, "~"), \
    OPERATORS(14, "!~")
/* clang-format on */
#define COUNT(array) (sizeof(array) / sizeof *(array))

#define CI     EX_CITEXT
#define IDS    0
#define PREFIX "citext."
static const struct ex_func funcs[] = {FUNCS};
static const struct ex_op ops[] = {OPS};
EX_AREA(ex_funcs_citext_match, EX_WITH(ops));
#undef CI
#undef IDS
#undef PREFIX

#define CI     EX_CITEXT_UTF8
#define IDS    EX_CITEXT_UTF8_IDS
#define PREFIX "citext_utf8."
static const struct ex_func utf8_funcs[] = {FUNCS};
static const struct ex_op utf8_ops[] = {OPS};
const struct ex_funcs ex_funcs_citext_utf8_match = {
    utf8_funcs, COUNT(utf8_funcs), .ops = utf8_ops, .n_ops = COUNT(utf8_ops)};
#undef CI
#undef IDS
#undef PREFIX

#define CI     EX_CITEXT_TURKIC
#define IDS    EX_CITEXT_TURKIC_IDS
#define PREFIX "citext_turkic."
static const struct ex_func turkic_funcs[] = {FUNCS};
static const struct ex_op turkic_ops[] = {OPS};
const struct ex_funcs ex_funcs_citext_turkic_match = {turkic_funcs,
    COUNT(turkic_funcs), .ops = turkic_ops, .n_ops = COUNT(turkic_ops)};

bool
ex_citext_is_match(const struct ex_func *f)
{
	return !f->stored && f->id >= FIRST && f->id <= LAST;
}
