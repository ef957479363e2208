/* JSON_OBJECT, JSON_ARRAY, JSON_SCALAR, IS JSON, and the test for unique keys.
 */
#include "base/map.h"
#include "expr/func_int.h"
#include "expr/json/json_int.h"
#include "expr/json/json_lex.h"
#include "expr/json/sql_json.h"

static struct err *
duplicate_key(struct arena *a, struct str quoted)
{
	return ERR(a, ERRCODE_DUPLICATE_JSON_OBJECT_KEY_VALUE,
	    "duplicate JSON object key value%s%.*s", quoted.len ? ": " : "",
	    STR_FMT(quoted));
}

/* The binder gives the call one of the two types. */
static struct err *
check_call(const struct ex_ctx *ctx, const struct val *args, bool fits,
    const struct val *out)
{
	if (fits && !args[0].null &&
	    (out->type == EX_JSON || out->type == EX_JSONB))
		return NULL;
	return ERR(ctx->arena, ERRCODE_INVALID_PARAMETER_VALUE,
	    "malformed call of an SQL/JSON constructor");
}

BODY(make_object)
{
	bool jsonb = out->type == EX_JSONB;
	struct map *seen = NULL;
	struct buf b;

	TRY(check_call(ctx, args, n % 2, out));
	if (args[0].u.i & EX_JSON_UNIQUE_KEYS)
		seen = map_new(ctx->arena);
	buf_init(&b, ctx->arena);
	buf_u8(&b, '{');
	for (uint32_t i = 1; i < n; i += 2) {
		bool absent =
		    args[i + 1].null && args[0].u.i & EX_JSON_ABSENT_ON_NULL;
		size_t end = b.len;
		struct str key;

		if (args[i].null && jsonb)
			return ERR(ctx->arena, ERRCODE_INVALID_PARAMETER_VALUE,
			    "argument %u: key must not be null", i);
		if (absent && !seen)
			continue;
		if (args[i].null)
			return ERR(ctx->arena, ERRCODE_NULL_VALUE_NOT_ALLOWED,
			    "null value not allowed for object key");
		buf_str(&b, end > 1 ? STR(", ") : STR(""));
		TRY(ex_json_put_key(ctx, &b, args[i]));
		key = str_skip(buf_view(&b), end > 1 ? end + 2 : end);
		if (seen && map_get(seen, key))
			return duplicate_key(ctx->arena, jsonb ? STR("") : key);
		if (seen)
			map_put(seen, key, seen);
		if (absent) {
			b.len = end;
			continue;
		}
		buf_str(&b, STR(" : "));
		TRY(ex_json_put(ctx, &b, args[i + 1]));
	}
	buf_u8(&b, '}');
	return ex_json_result(ctx, &b, out);
}

BODY(make_array)
{
	struct buf b;

	TRY(check_call(ctx, args, true, out));
	buf_init(&b, ctx->arena);
	buf_u8(&b, '[');
	for (uint32_t i = 1; i < n; i++) {
		if (args[i].null && args[0].u.i & EX_JSON_ABSENT_ON_NULL)
			continue;
		buf_str(&b, b.len > 1 ? STR(", ") : STR(""));
		TRY(ex_json_put(ctx, &b, args[i]));
	}
	buf_u8(&b, ']');
	return ex_json_result(ctx, &b, out);
}

BODY(make_scalar)
{
	struct buf b;

	UNUSED(n);
	buf_init(&b, ctx->arena);
	TRY(ex_json_put(ctx, &b, args[0]));
	return ex_json_result(ctx, &b, out);
}

/* ---- tests ---- */

/* Each key is noted after the number of its object. */
struct keys {
	struct arena *arena;
	struct map *seen;
	uint64_t *open, n_opened;
	uint32_t depth, cap;
	struct buf entry;
	bool repeated;
};

static void
keys_open(void *arg, bool object)
{
	struct keys *k = arg;

	UNUSED(object);
	k->open =
	    arena_more(k->arena, k->open, k->depth, &k->cap, sizeof *k->open);
	k->open[k->depth++] = k->n_opened++;
}

static void
keys_close(void *arg)
{
	((struct keys *)arg)->depth--;
}

static void
keys_note(void *arg, struct str key)
{
	struct keys *k = arg;

	k->entry.len = 0;
	buf_varint(&k->entry, k->open[k->depth - 1]);
	buf_str(&k->entry, key);
	k->repeated |= map_get(k->seen, buf_view(&k->entry)) != NULL;
	map_put(k->seen, buf_view(&k->entry), k);
}

static struct err *
check_unique(struct arena *a, struct str text)
{
	struct keys k = {.arena = a, .seen = map_new(a)};
	struct js_sink sink = {keys_open, keys_close, keys_note, NULL, &k};

	buf_init(&k.entry, a);
	TRY(js_parse(a, text, true, &sink));
	return k.repeated ? duplicate_key(a, STR("")) : NULL;
}

BODY(with_unique_keys)
{
	UNUSED(n);
	ex_set_str(out, args[0].u.s);
	return check_unique(ctx->arena, args[0].u.s);
}

BODY(is_json)
{
	enum json_kind kind = json_kind(args[0].u.s);
	int64_t options = args[1].u.i;
	struct err *e;

	UNUSED(n);
	ex_set_bool(out, false);
	if (!(options & (kind == JSON_OBJECT     ? EX_JSON_IS_OBJECT
			    : kind == JSON_ARRAY ? EX_JSON_IS_ARRAY
						 : EX_JSON_IS_SCALAR)))
		return NULL;
	e = options & EX_JSON_UNIQUE_KEYS
		? check_unique(ctx->arena, args[0].u.s)
		: js_parse(
		      ctx->arena, args[0].u.s, false, &(struct js_sink){0});
	ex_set_bool(out, !e);
	return e && strncmp(e->sqlstate, "22", 2) == 0 ? NULL : e;
}

static const struct ex_func funcs[] = {
    FN_VARIADIC(EX_FN_JSON_OBJECT, "skaidb.json_object", make_object,
	EX_IMMUTABLE, EX_ANY, EX_INT4, EX_ANY),
    FN_VARIADIC(EX_FN_JSON_OBJECT + 1, "skaidb.json_object_stable", make_object,
	EX_STABLE, EX_ANY, EX_INT4, EX_ANY),
    FN_VARIADIC(EX_FN_JSON_ARRAY, "skaidb.json_array", make_array, EX_IMMUTABLE,
	EX_ANY, EX_INT4, EX_ANY),
    FN_VARIADIC(EX_FN_JSON_ARRAY + 1, "skaidb.json_array_stable", make_array,
	EX_STABLE, EX_ANY, EX_INT4, EX_ANY),
    FN(EX_FN_JSON_SCALAR, "skaidb.json_scalar", make_scalar, EX_JSON, EX_ANY),
    FN_STABLE(EX_FN_JSON_SCALAR + 1, "skaidb.json_scalar_stable", make_scalar,
	EX_JSON, EX_ANY),
    FN(EX_FN_JSON_IS, "skaidb.is_json", is_json, EX_BOOL, EX_TEXT, EX_INT4),
    FN(EX_FN_JSON_UNIQUE, "skaidb.json_unique", with_unique_keys, EX_JSON,
	EX_TEXT),
};
EX_FUNCS(ex_funcs_sql_json_make);
