/* The type jsonpath, and the functions and operators that evaluate paths. */
#include "base/guard.h"
#include "expr/func_int.h"
#include "expr/json/json_int.h"
#include "expr/json/jsonpath.h"
#include "expr/level.h"
#include "expr/type_impl.h"

#define WIRE_VERSION 1

static struct err *
path_in(struct arena *a, const struct ex_env *env, struct str text,
    int32_t typmod, struct val *out)
{
	struct jp_path path;

	UNUSED(env);
	UNUSED(typmod);
	TRY(ex_check_utf8(a, text));
	TRY(ex_jsonpath_parse(a, text, &path));
	if (path.newer)
		TRY(ex_values_need(
		    a, CL_FEATURE_NEWER_FUNCTIONS, "this jsonpath"));
	*out = val_str(EX_JSONPATH, arena_str(a, text));
	return NULL;
}

static void
path_out(struct buf *b, const struct ex_env *env, struct val v)
{
	struct arena *a = guard_arena("jsonpath");
	struct jp_path path;

	UNUSED(env);
	if (ex_jsonpath_parse(a, v.u.s, &path))
		buf_str(b, v.u.s);
	else
		ex_jsonpath_print(b, &path);
	arena_free(a);
}

static struct err *
path_recv(struct arena *a, struct str bytes, int32_t typmod, struct val *out)
{
	struct cur c = cur_of(bytes);
	uint8_t version = cur_u8(&c);

	if (!cur_ok(&c))
		return ex_recv_end(a, &c);
	if (version != WIRE_VERSION)
		return ERR(a, ERRCODE_INVALID_BINARY_REPRESENTATION,
		    "unsupported jsonpath version number: %d", version);
	return path_in(a, NULL, cur_bytes(&c, c.left), typmod, out);
}

static void
path_send(struct buf *b, struct val v)
{
	buf_u8(b, WIRE_VERSION);
	path_out(b, NULL, v);
}

static const struct ex_type type = {
    .oid = EX_JSONPATH,
    .name = "jsonpath",
    .sql_name = "jsonpath",
    .len = -1,
    .category = 'U',
    .array = 4073,
    .tag = CL_TAG_TEXT,
    .in = path_in,
    .out = path_out,
    .recv = path_recv,
    .send = path_send,
    .row_enc = ex_row_enc_bytes,
    .row_dec = ex_row_dec_utf8,
};

struct err *
ex_jsonpath_of_call(
    const struct ex_ctx *ctx, struct str text, const struct jp_path **out)
{
	struct arena *a = ctx->arena;
	struct jp_path parsed, *path;
	struct err *err;

	path = ctx->call->args[1]->node == EX_CONST
		   ? ex_site_state(ctx, sizeof *path, &a)
		   : NEW(a, struct jp_path);
	*out = path;
	if (path->root)
		return NULL;
	err = ex_jsonpath_parse(a, arena_str(a, text), &parsed);
	if (err)
		return err_copy(ctx->arena, err);
	*path = parsed;
	return NULL;
}

/* (target, path [, vars, silent]). The operators pass two arguments and are
 * silent. The stable functions are those that may use the time zone. */
static struct err *
run(const struct ex_ctx *ctx, const struct val *args, uint32_t n,
    struct jp_query *q)
{
	q->target = args[0].u.s;
	q->variables = n > 2 ? args[2].u.s : STR("{}");
	q->silent = n < 4 || args[3].u.b;
	q->uses_zone = ctx->call->u.func->volatility == EX_STABLE;
	TRY(ex_jsonpath_of_call(ctx, args[1].u.s, &q->path));
	return ex_jsonpath_run(ctx, q);
}

BODY(path_exists)
{
	struct jp_query q = {.any = true};

	TRY(run(ctx, args, n, &q));
	if (!q.failed)
		ex_set_bool(out, q.found.n > 0);
	return NULL;
}

BODY(path_match)
{
	struct jp_query q = {0};
	enum json_kind kind;

	TRY(run(ctx, args, n, &q));
	kind = q.found.n == 1 ? json_kind(q.found.p[0].json) : JSON_BAD;
	if (kind == JSON_BOOL)
		ex_set_bool(out, q.found.p[0].json.p[0] == 't');
	else if (kind != JSON_NULL && !q.silent)
		return ERR(ctx->arena, ERRCODE_SINGLETON_SQL_JSON_ITEM_REQUIRED,
		    "single boolean result is expected");
	return NULL;
}

BODY(path_first)
{
	struct jp_query q = {0};

	TRY(run(ctx, args, n, &q));
	if (q.found.n)
		ex_set_str(out, arena_str(ctx->arena, q.found.p[0].json));
	return NULL;
}

BODY(path_array)
{
	struct jp_query q = {0};
	struct buf b;

	TRY(run(ctx, args, n, &q));
	buf_init(&b, ctx->arena);
	buf_u8(&b, '[');
	for (uint32_t i = 0; i < q.found.n; i++) {
		buf_str(&b, i ? STR(", ") : STR(""));
		buf_str(&b, q.found.p[i].json);
		TRY(ex_room(ctx, b.len));
	}
	buf_u8(&b, ']');
	return ex_json_result(ctx, &b, out);
}

SET_OPEN(query_open)
{
	struct jp_query *q = NEW(ctx->arena, struct jp_query);

	*state = &q->found;
	return run(ctx, args, n, q);
}

SET_NEXT(query_next)
{
	struct jp_items *left = state;

	UNUSED(ctx);
	*done = !left->n;
	if (!*done) {
		ex_set_str(out, left->p++->json);
		left->n--;
	}
	return NULL;
}

static const struct ex_set query = {query_open, query_next, NULL};

#define JB EX_JSONB
#define PATH_FN(id, name, field, volatility_, ret)                             \
	{                                                                      \
		FN_HEAD(id, name, ret, JB, EX_JSONPATH, JB, EX_BOOL), field,   \
		    .strict = true, .wants_call = true,                        \
		    .volatility = volatility_, .properties = EX_BY_LOCALE,     \
		    FN_NAMES("target", "path", "vars", "silent"),              \
		    FN_DEFAULTS("{}", "false")                                 \
	}
#define PATH_FNS(id, id_tz, name, field, ret)                                  \
	PATH_FN(id, name, field, EX_IMMUTABLE, ret),                           \
	    PATH_FN(id_tz, name "_tz", field, EX_STABLE, ret)

static const struct ex_func funcs[] = {
    PATH_FNS(4005, 1177, "jsonb_path_exists", .fn = path_exists, EX_BOOL),
    PATH_FNS(4006, 1179, "jsonb_path_query", .set = &query, JB),
    PATH_FNS(4007, 1180, "jsonb_path_query_array", .fn = path_array, JB),
    PATH_FNS(4008, 2023, "jsonb_path_query_first", .fn = path_first, JB),
    PATH_FNS(4009, 2030, "jsonb_path_match", .fn = path_match, EX_BOOL),
    {FN_HEAD(4010, "jsonb_path_exists_opr", EX_BOOL, JB, EX_JSONPATH),
	.properties = EX_BY_LOCALE, .fn = path_exists, .strict = true,
	.wants_call = true},
    {FN_HEAD(4011, "jsonb_path_match_opr", EX_BOOL, JB, EX_JSONPATH),
	.properties = EX_ROBUST | EX_BY_LOCALE, .fn = path_match,
	.strict = true, .wants_call = true},
};
static const struct ex_op ops[] = {
    {"@?", JB, EX_JSONPATH, 4010},
    {"@@", JB, EX_JSONPATH, 4011},
};
static const struct ex_type *const types[] = {&type};
EX_AREA(ex_funcs_jsonpath, EX_WITH(ops), EX_WITH(types));
