/* Regular expressions, SQL/JSON paths and the patterns of ltree. An input is a
 * pattern, a newline and a text; it is tried in all these languages. Both
 * parts also go through the built-in order. */
#include "expr/extension/ltree/ltree.h"
#include "expr/extension/pg_trgm/trigram.h"
#include "expr/inverted/request.h"
#include "expr/json/jsonb.h"
#include "expr/json/jsonpath.h"
#include "expr/text/are.h"
#include "expr/text/libc_order.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

#define CHECKS_MAX 50 /* then the call counts as cancelled */

/* ILIKE, ~, ~* with Unicode, and the two of ltree. */
static const uint32_t indexed[] = {1633, 1420000, 1420106,
    LT_ID(LT_LQUERY, LT_PATH), LT_ID(LT_LTXTQUERY, LT_PATH)};

static struct err *
breathe(void *arg, struct arena *a)
{
	int *checks = arg;

	return ++*checks > CHECKS_MAX ? ERR(a, ERRCODE_QUERY_CANCELED, "enough")
				      : NULL;
}

static bool
satisfies(const struct ex_term_set *s, const struct ex_term_query *q)
{
	uint32_t n = 0;

	for (uint32_t i = 0; i < q->n_args; i++)
		n += satisfies(s, &q->args[i]);
	for (uint32_t i = 0; q->term.len && i < s->n; i++)
		n += q->op == EX_TERM_IS
			 ? str_eq(s->list[i].bytes, q->term)
			 : str_has_prefix(s->list[i].bytes, q->term);
	return q->op == EX_TERM_ANY ||
	       n >= (q->op == EX_TERM_AND ? q->n_args : 1);
}

/* An index must find every value that matches. */
static void
try_index(const struct ex_ctx *ctx, uint32_t func, struct str pattern,
    struct str text)
{
	const struct ex_func *f = ex_func(func);
	bool is_text = f->args[0] == EX_TEXT, found;
	struct arena *a = ctx->arena;
	struct ex_term_set terms = ex_term_set_new(a);
	struct ex_term_condition c = {.side = 0};
	struct ex_term_query q;
	struct expr *args[2];
	struct val v;

	if (ex_in(a, ctx->env, f->args[1], -1, pattern, &c.value))
		return;
	ASSERT(!ex_in(a, ctx->env, f->args[1], -1, c.value.u.s, &v) &&
	       str_eq(v.u.s, c.value.u.s));
	if (ex_in(a, ctx->env, f->args[0], -1, text, &v))
		return;
	args[0] = ex_const(a, v);
	args[1] = ex_const(a, c.value);
	c.call = ex_call(a, f, args, 2);
	(is_text ? ex_trigram_terms : ex_ltree_terms)(&terms, v);
	q = (is_text ? ex_trigram_query : ex_ltree_query)(a, &c);
	q = ex_term_limit(a, &q);
	if (!ex_test(ctx, c.call, &found) && found)
		ASSERT(satisfies(&terms, &q));
}

/* Testing, finding and dividing a match must agree. */
static void
try_regex(const struct ex_ctx *ctx, struct str pattern, struct str text)
{
	unsigned flags = text.len % 2 ? EX_ARE_UNICODE : 0;
	const struct ex_span *m;
	struct ex_are *re;
	bool found;

	if (ex_are_test(ctx, pattern, flags, text, &found))
		return;
	ASSERT(!ex_are_open(ctx, pattern, flags, text, &re));
	if (!ex_are_find(re, 0, true, &m))
		ASSERT(found == (m != NULL));
	for (uint32_t g = 0; m && g <= ex_are_groups(re); g++)
		ASSERT((g && m[g].from == SIZE_MAX) ||
		       (m[0].from <= m[g].from && m[g].from <= m[g].to &&
			   m[g].to <= m[0].to && m[0].to <= text.len));
	ex_are_close(re);
}

/* The normalized form of a path is its own, and results are canonical. */
static void
try_path(const struct ex_ctx *ctx, struct str pattern, struct str text)
{
	struct jp_path path, again;
	struct jp_query q = {.path = &path,
	    .variables = STR("{\"x\": [1, \"a\"]}"),
	    .silent = true,
	    .uses_zone = true};
	struct buf first, second;
	struct str canonical;
	struct err *err;

	if (ex_jsonpath_parse(ctx->arena, pattern, &path))
		return;
	buf_init(&first, ctx->arena);
	buf_init(&second, ctx->arena);
	ex_jsonpath_print(&first, &path);
	err = ex_jsonpath_parse(ctx->arena, buf_view(&first), &again);
	ASSERT(!err || err_is(err, ERRCODE_STATEMENT_TOO_COMPLEX));
	if (!err) {
		ex_jsonpath_print(&second, &again);
		ASSERT(str_eq(buf_view(&first), buf_view(&second)));
	}
	if (jsonb_parse(ctx->arena, text, &q.target) ||
	    ex_jsonpath_run(ctx, &q))
		return;
	for (uint32_t i = 0; i < q.found.n && i < 16; i++) {
		ASSERT(!jsonb_parse(ctx->arena, q.found.p[i].json, &canonical));
		ASSERT(str_eq(canonical, q.found.p[i].json));
	}
}

static struct str
sort_key(struct arena *a, struct str text)
{
	size_t n = ex_libc_sort_key(text, NULL, NULL, 0);
	uint8_t *key = arena_alloc(a, n);

	ASSERT(ex_libc_sort_key(text, NULL, key, n) == n && !memchr(key, 0, n));
	return str_of(key, n);
}

/* The shortcuts must agree with the keys, whose first level ends with 1. */
static void
try_order(struct arena *a, struct str x, struct str y)
{
	const int letters = ex_libc_compare_letters(x, y);
	struct str start = sort_key(a, ex_libc_stable_prefix(x));
	struct buf both;

	ASSERT(!letters ||
	       (letters < 0) == (str_cmp(sort_key(a, x), sort_key(a, y)) < 0));
	start.len =
	    (size_t)((const char *)memchr(start.p, 1, start.len) - start.p);
	buf_init(&both, a);
	buf_str(&both, x);
	buf_str(&both, y);
	ASSERT(str_has_prefix(sort_key(a, buf_view(&both)), start));
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const uint8_t *end = size ? memchr(data, '\n', size) : NULL;
	struct ex_env env = ex_env_default;
	struct ex_ctx ctx = {.env = &env};
	struct str pattern, text;
	int checks = 0;

	if (!end || !str_utf8(str_of(data, size), NULL))
		return 0;
	pattern = str_of(data, (size_t)(end - data));
	text = str_skip(str_of(data, size), pattern.len + 1);
	env.breathe = breathe;
	env.arg = &checks;
	ctx.arena = arena_new(NULL, "fuzz");
	try_regex(&ctx, pattern, text);
	checks = 0;
	try_path(&ctx, pattern, text);
	checks = 0;
	for (size_t i = 0; i < sizeof indexed / sizeof *indexed; i++)
		try_index(&ctx, indexed[i], pattern, text);
	try_order(ctx.arena, pattern, text);
	arena_free(ctx.arena);
	return 0;
}
