/* Regular expressions and SQL/JSON paths. An input is a pattern, a newline and
 * a text; it is tried in both languages. */
#include "expr/json/jsonb.h"
#include "expr/json/jsonpath.h"
#include "expr/text/are.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

#define CHECKS_MAX 50 /* then the call counts as cancelled */

static struct err *
breathe(void *arg, struct arena *a)
{
	int *checks = arg;

	return ++*checks > CHECKS_MAX ? ERR(a, ERRCODE_QUERY_CANCELED, "enough")
				      : NULL;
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
	arena_free(ctx.arena);
	return 0;
}
