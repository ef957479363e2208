/* Changing jsonb. A change at a path replaces one stretch of the text, and
 * ex_json_result then makes the whole canonical again. */
#include "base/guard.h"
#include "expr/array/array.h"
#include "expr/array/syntax.h"
#include "expr/func_int.h"
#include "expr/json/json_int.h"

static struct err *
invalid(const struct ex_ctx *ctx, const char *what)
{
	return ERR(ctx->arena, ERRCODE_INVALID_PARAMETER_VALUE, "%s", what);
}

/* The parts of a container without its brackets. */
static struct str
inside(struct str v)
{
	v = json_trim(v);
	return v.len < 2 ? STR("") : json_trim(str_of(v.p + 1, v.len - 2));
}

/* Appends a part to the container that b ends with. `key` is quoted, or empty
 * in an array. */
static void
put_part(struct buf *b, struct str key, struct str part)
{
	if (!part.len)
		return;
	if (b->p[b->len - 1] != '{' && b->p[b->len - 1] != '[')
		buf_u8(b, ',');
	if (key.len) {
		buf_str(b, key);
		buf_u8(b, ':');
	}
	buf_str(b, part);
}

BODY(concat)
{
	bool objects = json_kind(args[0].u.s) == JSON_OBJECT &&
		       json_kind(args[1].u.s) == JSON_OBJECT;
	struct buf b;

	buf_init(&b, ctx->arena);
	buf_u8(&b, objects ? '{' : '[');
	for (uint32_t i = 0; i < n; i++) {
		struct str v = args[i].u.s;

		put_part(&b, STR(""),
		    objects || json_kind(v) == JSON_ARRAY ? inside(v) : v);
	}
	buf_u8(&b, objects ? '}' : ']');
	return ex_json_result(ctx, &b, out);
}

/* Deletes the keys, or the string elements, that equal one of `names`. */
static struct err *
delete_names(const struct ex_ctx *ctx, struct str v,
    const struct json_path *names, struct val *out)
{
	struct json_iter it = json_iter(v);
	struct str key = STR(""), part, text;
	struct ex_work work = {0};
	struct buf b;

	if (!ex_json_is_container(v))
		return invalid(ctx, "cannot delete from scalar");
	buf_init(&b, ctx->arena);
	buf_u8(&b, it.object ? '{' : '[');
	while (json_next(&it, &key, &part)) {
		bool gone = false;

		if (json_unquote(ctx->arena, it.object ? key : part, &text))
			for (uint32_t i = 0; i < names->n && !gone; i++)
				gone = names->step[i].p &&
				       str_eq(names->step[i], text);
		if (!gone)
			put_part(&b, key, part);
		if (names->n > JSON_LONG_LOOP)
			TRY(ex_work_check(ctx, &work, "jsonb_delete"));
	}
	buf_u8(&b, it.object ? '}' : ']');
	return ex_json_result(ctx, &b, out);
}

BODY(delete_keys)
{
	struct json_path names = ex_json_steps(ctx->arena, args + 1, n - 1);

	return delete_names(ctx, args[0].u.s, &names, out);
}

BODY(delete_key_array)
{
	struct json_path names;

	UNUSED(n);
	TRY(ex_json_path_of(ctx->arena, args[1], true, &names));
	return delete_names(ctx, args[0].u.s, &names, out);
}

/* ---- changes at a path ---- */

enum edit_mode {
	DELETE,
	REPLACE,
	SET, /* replaces, or adds the last step */
	INSERT_BEFORE,
	INSERT_AFTER,
	ASSIGN /* as SET, and adds all steps and the array elements before them
		*/
};

struct edit {
	const struct ex_ctx *ctx;
	enum edit_mode mode;
	struct json_path path;
	struct str value;
	uint32_t level;
};

/* Where the step at e->level leads in a container. */
struct place {
	int64_t index;   /* of the part; may be below 0 or beyond the end */
	int64_t length;  /* of the container */
	struct str part; /* p is NULL if there is none */
};

static struct err *
locate(const struct edit *e, struct str v, struct place *out)
{
	struct str step = e->path.step[e->level], key, part, text;
	struct json_iter it = json_iter(v);
	struct arena *a = e->ctx->arena;

	*out = (struct place){0, ex_json_length(v), STR_NONE};
	if (it.object)
		out->index = out->length;
	else if (!ex_json_subscript(step, &out->index))
		return ERR(a, ERRCODE_INVALID_TEXT_REPRESENTATION,
		    "path element at position %u is not an integer: \"%.*s\"",
		    e->level + 1, STR_FMT(step));
	if (e->mode == ASSIGN && out->index < -out->length)
		return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
		    "path element at position %u is out of range: %d",
		    e->level + 1, (int)out->index);
	if (out->index < 0)
		out->index += out->length;
	for (int64_t i = 0; !out->part.p && json_next(&it, &key, &part); i++) {
		if (it.object)
			TRY(ex_json_unquote(a, key, &text));
		if (it.object ? str_eq(text, step) : i == out->index)
			*out = (struct place){i, out->length, part};
	}
	return NULL;
}

static struct err *
put_nulls(const struct edit *e, struct buf *b, int64_t n)
{
	if (n > 0)
		TRY(ex_room(e->ctx, b->len + (size_t)n * 6));
	while (n-- > 0) {
		guard_poll();
		buf_str(b, STR("null,"));
	}
	return NULL;
}

/* The text of a part that the container lacks, inside new containers for the
 * remaining steps. */
static struct err *
new_part(const struct edit *e, bool object, int64_t gap, struct buf *b)
{
	struct buf closers;

	buf_init(&closers, b->arena);
	for (uint32_t i = e->level; i < e->path.n; i++) {
		guard_poll();
		if (i > e->level) {
			object = !ex_json_subscript(e->path.step[i], &gap);
			buf_u8(b, object ? '{' : '[');
			buf_u8(&closers, object ? '}' : ']');
		}
		if (object) {
			json_quote(b, e->path.step[i]);
			buf_u8(b, ':');
		} else if (e->mode == ASSIGN) {
			TRY(put_nulls(e, b, gap));
		}
	}
	buf_str(b, e->value);
	while (closers.len)
		buf_u8(b, closers.p[--closers.len]);
	return NULL;
}

/* Appends the container v with the change made at `at`. */
static struct err *
put_edited(
    const struct edit *e, struct str v, const struct place *at, struct buf *b)
{
	struct json_iter it = json_iter(v);
	struct str key = STR(""), part;
	struct buf added;

	if (it.object && at->part.p &&
	    (e->mode == INSERT_BEFORE || e->mode == INSERT_AFTER))
		return err_hint(invalid(e->ctx, "cannot replace existing key"),
		    "Try using the function jsonb_set to replace key value.");
	buf_init(&added, b->arena);
	if (!at->part.p && e->mode >= SET)
		TRY(new_part(e, it.object, at->index - at->length, &added));
	buf_u8(b, it.object ? '{' : '[');
	if (at->index < 0)
		put_part(b, STR(""), buf_view(&added));
	for (int64_t i = 0; json_next(&it, &key, &part); i++) {
		if (i != at->index || e->mode == INSERT_AFTER)
			put_part(b, key, part);
		if (i == at->index && e->mode != DELETE)
			put_part(b, key, e->value);
		if (i == at->index && e->mode == INSERT_BEFORE)
			put_part(b, key, part);
	}
	if (at->index >= 0)
		put_part(b, STR(""), buf_view(&added));
	buf_u8(b, it.object ? '}' : ']');
	return NULL;
}

/* Follows the path to the container to change; v->p is NULL if there is none.
 */
static struct err *
descend(struct edit *e, struct str *v, struct place *at)
{
	for (; v->p; e->level++) {
		if (!e->path.step[e->level].p)
			return ERR(e->ctx->arena,
			    ERRCODE_NULL_VALUE_NOT_ALLOWED,
			    "path element at position %u is null",
			    e->level + 1);
		if (!ex_json_is_container(*v)) {
			*v = STR_NONE;
			if (e->mode != ASSIGN)
				break;
			return err_detail(
			    invalid(e->ctx, "cannot replace existing key"),
			    "The path assumes key is a composite object, but "
			    "it "
			    "is a scalar value.");
		}
		TRY(locate(e, *v, at));
		if (e->level + 1 == e->path.n ||
		    (!at->part.p && e->mode == ASSIGN))
			break;
		*v = at->part;
	}
	return NULL;
}

static struct err *
edit(struct edit *e, struct str whole, struct val *out)
{
	struct str v = whole;
	struct place at = {0};
	struct buf b;

	if (!ex_json_is_container(whole) && e->mode != ASSIGN)
		return invalid(e->ctx, e->mode == DELETE
					   ? "cannot delete path in scalar"
					   : "cannot set path in scalar");
	ex_set_str(out, whole);
	if (!e->path.n || (e->mode < SET && !inside(whole).len))
		return NULL;
	TRY(descend(e, &v, &at));
	if (!v.p)
		return NULL;
	buf_init(&b, e->ctx->arena);
	buf_put(&b, whole.p, (size_t)(v.p - whole.p));
	TRY(put_edited(e, v, &at, &b));
	buf_str(&b, str_skip(whole, (size_t)(v.p - whole.p) + v.len));
	return ex_json_result(e->ctx, &b, out);
}

/* (target, path [, value, ...]) */
static struct err *
edit_call(const struct ex_ctx *ctx, const struct val *args, enum edit_mode mode,
    struct val *out)
{
	struct edit e = {.ctx = ctx, .mode = mode, .value = STR("null")};

	if (mode != DELETE && !args[2].null)
		e.value = args[2].u.s;
	TRY(ex_json_path_of(ctx->arena, args[1], true, &e.path));
	return edit(&e, args[0].u.s, out);
}

BODY(delete_path)
{
	UNUSED(n);
	return edit_call(ctx, args, DELETE, out);
}

BODY(delete_index)
{
	struct str step =
	    str_c(arena_printf(ctx->arena, "%d", (int)args[1].u.i));
	struct edit e = {.ctx = ctx, .mode = DELETE, .path = {&step, 1}};

	UNUSED(n);
	if (json_kind(args[0].u.s) == JSON_ARRAY)
		return edit(&e, args[0].u.s, out);
	return invalid(
	    ctx, json_kind(args[0].u.s) == JSON_OBJECT
		     ? "cannot delete from object using integer index"
		     : "cannot delete from scalar");
}

BODY(set)
{
	return edit_call(ctx, args, n < 4 || args[3].u.b ? SET : REPLACE, out);
}

BODY(insert)
{
	UNUSED(n);
	return edit_call(
	    ctx, args, args[3].u.b ? INSERT_AFTER : INSERT_BEFORE, out);
}

BODY(set_lax)
{
	struct str how = args[4].null ? STR("") : args[4].u.s;

	if (args[0].null || args[1].null || args[3].null)
		return NULL;
	if ((!args[2].null && !args[4].null) ||
	    str_eq(how, STR("use_json_null")))
		return set(ctx, args, n, out);
	if (str_eq(how, STR("delete_key")))
		return delete_path(ctx, args, n, out);
	if (str_eq(how, STR("return_target"))) {
		*out = args[0];
		return NULL;
	}
	if (!str_eq(how, STR("raise_exception")))
		return invalid(ctx,
		    "null_value_treatment must be \"delete_key\", "
		    "\"return_target\", \"use_json_null\", or "
		    "\"raise_exception\"");
	return err_hint(
	    err_detail(ERR(ctx->arena, ERRCODE_NULL_VALUE_NOT_ALLOWED,
			   "JSON value must not be null"),
		"Exception was raised because null_value_treatment is "
		"\"raise_exception\"."),
	    "To avoid, either change the null_value_treatment argument or "
	    "ensure that an SQL NULL is not passed.");
}

/* SET target[subscript]... = value, as (target, value, subscript, ...). */
BODY(assign)
{
	struct edit e = {.ctx = ctx,
	    .mode = ASSIGN,
	    .path = ex_json_steps(ctx->arena, args + 2, n - 2),
	    .value = args[1].null ? STR("null") : args[1].u.s};

	for (uint32_t i = 2; i < n; i++)
		if (args[i].null)
			return ERR(ctx->arena, ERRCODE_NULL_VALUE_NOT_ALLOWED,
			    "jsonb subscript in assignment must not be null");
	if (args[0].null)
		return edit(
		    &e, args[2].type == EX_INT4 ? STR("[]") : STR("{}"), out);
	return edit(&e, args[0].u.s, out);
}

#define JB   EX_JSONB
#define TXT  EX_TEXT
#define TXTS EX_TEXT_ARRAY

static const struct ex_func funcs[] = {
    FN_ROBUST(3301, "jsonb_concat", concat, JB, JB, JB),
    FN(3302, "jsonb_delete", delete_keys, JB, JB, TXT),
    FN(3303, "jsonb_delete", delete_index, JB, JB, EX_INT4),
    FN(3343, "jsonb_delete", delete_key_array, JB, JB, TXTS),
    FN(3304, "jsonb_delete_path", delete_path, JB, JB, TXTS),
    {FN_HEAD(3305, "jsonb_set", JB, JB, TXTS, JB, EX_BOOL), .fn = set,
	.strict = true,
	FN_NAMES("jsonb_in", "path", "replacement", "create_if_missing"),
	FN_DEFAULTS("true")},
    {FN_HEAD(5054, "jsonb_set_lax", JB, JB, TXTS, JB, EX_BOOL, TXT),
	.fn = set_lax,
	FN_NAMES("jsonb_in", "path", "replacement", "create_if_missing",
	    "null_value_treatment"),
	FN_DEFAULTS("true", "use_json_null")},
    {FN_HEAD(3579, "jsonb_insert", JB, JB, TXTS, JB, EX_BOOL), .fn = insert,
	.strict = true,
	FN_NAMES("jsonb_in", "path", "replacement", "insert_after"),
	FN_DEFAULTS("false")},
    FN_VARIADIC(EX_FN_JSONB_SET_ELEMENT, "skaidb_jsonb_assign", assign,
	EX_IMMUTABLE, JB, JB, JB, EX_ANY),
    /* With the path as text, in the form of an array. */
    {FN_HEAD(1000005, "skaidb_jsonb_delete_path", JB, JB, TXT),
	.fn = delete_path, .strict = true, .typed_args = 2},
    {FN_HEAD(1000006, "jsonb_set", JB, JB, TXT, JB, EX_BOOL), .fn = set,
	.strict = true, .n_opt = 1, .typed_args = 2},
};
static const struct ex_op ops[] = {
    {"-", JB, TXTS, 3343},
    {"#-", JB, TXTS, 3304},
};
EX_AREA(ex_funcs_jsonb_edit, EX_WITH(ops));
