/* Reading the parts of json and jsonb values. */
#include "expr/func_int.h"
#include "expr/json/json_int.h"
#include "expr/json/json_lex.h"
#include "expr/json/jsonb.h"

const char *
ex_json_kind_name(enum json_kind kind)
{
	static const char *const names[] = {
	    "value", "object", "array", "string", "number", "boolean", "null"};

	return names[kind];
}

bool
ex_json_is_container(struct str v)
{
	enum json_kind k = json_kind(v);

	return k == JSON_OBJECT || k == JSON_ARRAY;
}

int64_t
ex_json_length(struct str v)
{
	struct json_iter it = json_iter(v);
	struct str key, part;
	int64_t n = 0;

	while (json_next(&it, &key, &part))
		n++;
	return n;
}

static struct err *
malformed(struct arena *a)
{
	return ERR(a, ERRCODE_DATA_CORRUPTED, "malformed JSON value");
}

struct err *
ex_json_unquote(struct arena *a, struct str raw, struct str *out)
{
	static const struct js_sink nothing;

	if (json_unquote(a, raw, out))
		return NULL;
	/* The type json admits escapes that text cannot hold. */
	TRY(js_parse(a, raw, true, &nothing));
	return malformed(a);
}

struct err *
ex_json_member(struct arena *a, struct str v, struct str name, struct str *out)
{
	struct json_iter it = json_iter(v);
	struct str key, part, text;

	*out = STR_NONE;
	while (it.object && json_next(&it, &key, &part)) {
		TRY(ex_json_unquote(a, key, &text));
		if (str_eq(text, name))
			*out = part;
	}
	return it.bad ? malformed(a) : NULL;
}

struct err *
ex_json_part(struct arena *a, struct str part, struct val *out)
{
	enum json_kind kind = json_kind(part);

	if (!part.p || (out->type == EX_TEXT && kind == JSON_NULL))
		return NULL;
	ex_set_str(out, part);
	if (out->type == EX_TEXT && kind == JSON_STRING)
		return ex_json_unquote(a, part, &out->u.s);
	return NULL;
}

struct err *
ex_json_result(const struct ex_ctx *ctx, const struct buf *b, struct val *out)
{
	TRY(ex_room(ctx, b->len));
	ex_set_str(out, buf_view(b));
	return out->type == EX_JSONB
		   ? jsonb_parse(ctx->arena, buf_view(b), &out->u.s)
		   : NULL;
}
