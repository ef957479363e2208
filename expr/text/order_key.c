#include "expr/text/order_key.h"

#include <unicode/utf16.h>
#include <unicode/utf8.h>

#include "base/guard.h"
#include "cluster/locale.h"
#include "cluster/msg.h"
#include "expr/array/array.h"
#include "expr/extension/citext/citext.h"
#include "expr/func_define.h"
#include "expr/json/jsonb.h"
#include "expr/record/record.h"
#include "expr/text/collation.h"
#include "expr/text/libc_order.h"
#include "expr/text/text_int.h"
#include "expr/text/utf8_ctype.h"

#define KEY_END        '\1' /* between the sort key and the text */
#define NAME_MARK      64 /* zeros before a key that replaces a name in a record */
#define QUICK_TEXT     1024 /* bytes whose key takes too little time to poll */
#define SHORT_SORT_KEY 4096
#define CHARACTER_MAX  3 /* bytes that stand for one of a sort key */

/* ---- keys of texts ---- */

/* The character that stands for the byte 0 of a sort key. The key of a citext
 * must have no letters with case, which it would fold. */
static uint32_t
first_character(uint32_t type)
{
	return type == EX_CITEXT_UTF8 || type == EX_CITEXT_TURKIC ? 0x4e00
	       : type == EX_CITEXT                                ? 'z' + 1
								  : KEY_END;
}

struct val
ex_without_padding(struct val v)
{
	while (
	    v.type == EX_BPCHAR && v.u.s.len && v.u.s.p[v.u.s.len - 1] == ' ')
		v.u.s.len--;
	return v;
}

static uint32_t
ascii_lower(uint32_t c)
{
	return c < 0x80 ? ex_utf8_lower(c) : c;
}

typedef uint32_t fold_fn(uint32_t c);

/* How a type maps characters before it compares them; NULL if it does not. */
static fold_fn *
fold_of(uint32_t type)
{
	return type == EX_CITEXT_UTF8     ? ex_utf8_lower
	       : type == EX_CITEXT_TURKIC ? ex_turkic_lower
	       : type == EX_CITEXT        ? ascii_lower
					  : NULL;
}

/* Converts the text as its type compares it. Returns the number of units. */
static int32_t
to_utf16(struct val v, uint16_t *out)
{
	const uint8_t *p = (const uint8_t *)v.u.s.p;
	int32_t len = (int32_t)ex_without_padding(v).u.s.len, n = 0;
	fold_fn *fold = fold_of(v.type);

	for (int32_t i = 0; i < len;) {
		UChar32 c;

		U8_NEXT_OR_FFFD(p, i, len, c);
		if (fold)
			c = (UChar32)fold((uint32_t)c);
		U16_APPEND_UNSAFE(out, n, c);
	}
	return n;
}

/* These two make the sort key of a text that an index can hold. *key has room
 * for SHORT_SORT_KEY bytes, and they replace it if they need more. They return
 * the key's length plus 1, or 0 if there is none. */
static size_t
icu_sort_key(struct arena *a, struct str locale, struct val v, uint8_t **key)
{
	static _Thread_local uint16_t shared_text[CL_KEY_MAX];
	size_t room = SHORT_SORT_KEY, n;
	uint16_t *text = shared_text;
	struct arena *offload = NULL;
	int32_t units;

	ex_await_collator(val_str(EX_TEXT, locale));
	/* Other fibers use the thread's buffers during an offloaded call. */
	if (ex_has_more_marks(v.u.s, EX_USUAL_MARKS)) {
		offload = a;
		text = arena_alloc_raw(a, v.u.s.len * sizeof *text);
	}
	units = to_utf16(v, text);
	if (offload) {
		room = 2 * v.u.s.len;
		*key = arena_alloc_raw(a, room);
	}
	n = ex_sort_key_into(offload, locale, text, units, *key, room);
	if (n > CL_SCAN_KEY_MAX)
		return 0;
	if (n > room) {
		*key = arena_alloc_raw(a, n);
		(void)ex_sort_key_into(offload, locale, text, units, *key, n);
	}
	return n;
}

static size_t
built_in_sort_key(struct arena *a, struct val v, uint8_t **key)
{
	struct str text = ex_without_padding(v).u.s;
	size_t n =
	    ex_libc_sort_key(text, fold_of(v.type), *key, SHORT_SORT_KEY);

	if (n > SHORT_SORT_KEY) {
		*key = arena_alloc_raw(a, n);
		(void)ex_libc_sort_key(text, fold_of(v.type), *key, n);
	}
	return n + 1;
}

bool
ex_index_order_key(
    struct arena *a, struct str locale, struct val v, struct val *out)
{
	static _Thread_local uint8_t short_sort_key[SHORT_SORT_KEY],
	    short_key[CHARACTER_MAX * SHORT_SORT_KEY + CL_KEY_MAX];
	uint8_t *sort_key = short_sort_key, *key = short_key;
	uint32_t first = first_character(v.type);
	size_t n, len = 0;

	*out = v;
	if (v.null)
		return true;
	if (v.u.s.len >= CL_KEY_MAX)
		return false;
	n = cl_order_is_built_in(locale)
		? built_in_sort_key(a, v, &sort_key)
		: icu_sort_key(a, locale, v, &sort_key);
	if (!n)
		return false;
	if (n > SHORT_SORT_KEY)
		key = arena_alloc_raw(a, CHARACTER_MAX * n + v.u.s.len);
	for (size_t i = 0; i + 1 < n; i++)
		U8_APPEND_UNSAFE(key, len, sort_key[i] + first);
	key[len++] = KEY_END;
	if (v.u.s.len)
		memcpy(key + len, v.u.s.p, v.u.s.len);
	out->u.s = str_of(key, len + v.u.s.len);
	return true;
}

/* A sort key begins with the primary weights of all characters. Those of a
 * prefix stay the same in a longer text, unless its end combines with what
 * follows. */
bool
ex_order_key_range(struct arena *a, struct str locale, struct str prefix,
    struct str *from, struct str *to)
{
	const uint32_t level_end = first_character(EX_TEXT) + 1;
	struct val key;
	struct buf b;
	size_t last;

	ex_await_collator(val_str(EX_TEXT, locale));
	prefix = ex_stable_prefix(locale, prefix);
	if (!ex_index_order_key(a, locale, val_str(EX_TEXT, prefix), &key))
		return false;
	*from = str_of(key.u.s.p, 0);
	while ((uint8_t)from->p[from->len] > level_end)
		from->len++;
	if (!from->len)
		return false;
	*from = arena_str(a, *from);
	/* The last byte of a character in UTF-8 is below 0xff. */
	buf_init(&b, a);
	buf_str(&b, *from);
	last = b.len - 1;
	b.p[last]++;
	*to = buf_view(&b);
	return true;
}

static struct err *
make_key(const struct ex_ctx *ctx, struct val collation, struct val *v)
{
	uint32_t first = first_character(v->type);
	struct val compared = *v;
	struct buf key, b;

	if (collation.type == EX_TEXT && v->u.s.len <= QUICK_TEXT &&
	    ex_index_order_key(ctx->arena, collation.u.s, *v, &compared)) {
		v->u.s = arena_str(ctx->arena, compared.u.s);
		return NULL;
	}
	if (ex_is_citext(v->type))
		compared.u.s = ex_citext_fold(ctx->arena, *v);
	TRY(ex_sort_key(ctx, collation, compared, &key));
	buf_init(&b, ctx->arena);
	for (size_t i = 0; i < key.len; i++) {
		guard_poll();
		ex_char_put(&b, key.p[i] + first);
	}
	buf_u8(&b, KEY_END);
	buf_str(&b, v->u.s);
	v->u.s = buf_view(&b);
	return NULL;
}

struct str
ex_order_key_text(struct str key)
{
	const char *end = key.len ? memchr(key.p, KEY_END, key.len) : NULL;

	return end ? str_skip(key, (size_t)(end - key.p) + 1) : key;
}

bool
ex_order_key_suits(uint32_t type)
{
	return ex_type_is_collatable(type) && type != EX_NAME &&
	       !ex_type_elem(type);
}

/* ---- keys of jsonb ---- */

struct json_order {
	const struct ex_ctx *ctx;
	struct val collation;
};

static struct err *
key_of_string(void *arg, struct arena *a, struct str *s)
{
	const struct json_order *o = arg;
	struct val v = val_str(EX_TEXT, *s);
	struct ex_ctx ctx = *o->ctx;

	ctx.arena = a;
	TRY(make_key(&ctx, o->collation, &v));
	*s = v.u.s;
	return NULL;
}

/* The key is an array of a string that decides the order, and the value. */
static struct err *
make_json_key(const struct ex_ctx *ctx, struct val collation, struct val *v)
{
	static const char digits[] = "0123456789abcdef";
	struct buf order, b;

	buf_init(&order, ctx->arena);
	TRY(jsonb_to_mapped_key(&order, v->u.s, key_of_string,
	    &(struct json_order){ctx, collation}));
	TRY(ex_room(ctx, 2 * order.len + v->u.s.len));
	buf_init(&b, ctx->arena);
	buf_str(&b, STR("[\""));
	for (size_t i = 0; i < order.len; i++) {
		guard_poll();
		buf_u8(&b, (uint8_t)digits[order.p[i] >> 4]);
		buf_u8(&b, (uint8_t)digits[order.p[i] & 15]);
	}
	buf_str(&b, STR("\", "));
	buf_str(&b, v->u.s);
	buf_u8(&b, ']');
	v->u.s = buf_view(&b);
	return NULL;
}

/* SQL can pass any value as a key. */
static struct err *
json_of_key(const struct ex_ctx *ctx, struct val *v)
{
	struct str s = v->u.s;
	size_t at = ex_find(s, STR("\", "), 0);

	s = at + 4 < s.len ? str_of(s.p + at + 3, s.len - at - 4) : STR("");
	return jsonb_parse(ctx->arena, s, &v->u.s);
}

/* ---- keys of arrays and records ---- */

static struct err *convert(const struct ex_ctx *ctx,
    const struct val *collation, struct str layout, struct val *v);

static bool
starts_with(struct str layout, char c)
{
	return layout.len && layout.p[0] == c;
}

/* Takes the first item off a layout, and returns it. */
static struct str
ex_layout_next(struct str *layout)
{
	struct str item = str_of(layout->p, 0);
	int depth = 0;

	while (item.len < layout->len && (!item.len || depth > 0)) {
		depth += (item.p[item.len] == EX_LAYOUT_OPEN) -
			 (item.p[item.len] == EX_LAYOUT_CLOSE);
		item.len++;
	}
	*layout = str_skip(*layout, item.len);
	return item;
}

static uint32_t
element_or_self(uint32_t type)
{
	return ex_type_elem(type) ? ex_type_elem(type) : type;
}

/* The key of a name in a record is marked by a length that no name has, so that
 * the record can be read back. */
static struct err *
convert_name(const struct ex_ctx *ctx, const struct val *collation,
    struct str layout, struct val *v)
{
	if (!collation && v->u.s.len > NAME_MARK)
		v->u.s = ex_order_key_text(v->u.s);
	if (!starts_with(layout, EX_LAYOUT_LOCALE) || !collation)
		return NULL;
	TRY(make_key(ctx, *collation, v));
	v->u.s = str_c(arena_printf(
	    ctx->arena, "%0*d%.*s", NAME_MARK, 0, STR_FMT(v->u.s)));
	return NULL;
}

/* A layout that is no list applies to all fields. */
static struct err *
convert_record(const struct ex_ctx *ctx, const struct val *collation,
    struct str layout, struct val *v)
{
	static const char bytes = EX_LAYOUT_BYTES;
	bool listed = starts_with(layout, EX_LAYOUT_OPEN);
	struct str rest = listed ? str_skip(layout, 1) : layout;
	struct ex_shape names = {0};
	uint32_t n;
	struct val *fields = ex_record_values(ctx->arena, *v, &n);
	bool named = ex_record_open(*v).named;

	for (uint32_t i = 0; i < n; i++) {
		uint32_t type = element_or_self(fields[i].type);
		struct str own = listed ? ex_layout_next(&rest) : layout;

		if (!own.len)
			own = str_of(&bytes, 1);
		if (ex_type_is_collatable(type) || type == EX_JSONB ||
		    ex_type_is_record(type))
			TRY(convert(ctx, collation, own, &fields[i]));
	}
	if (named)
		names = ex_record_shape(ctx->arena, *v);
	return ex_record_make(
	    ctx->arena, v->type, named ? &names : NULL, fields, n, v);
}

/* Makes a key with a collation, and takes one apart without. Values have a
 * limited depth. Outside a record there is no layout, and a name is a text. */
static struct err *
convert(const struct ex_ctx *ctx, const struct val *collation,
    struct str layout, struct val *v)
{
	struct ex_array_builder b;
	struct ex_array array;
	struct val element;

	guard_poll();
	if (v->null)
		return NULL;
	if (ex_type_is_record(v->type))
		return convert_record(ctx, collation, layout, v);
	if (v->type == EX_NAME && layout.len)
		return convert_name(ctx, collation, layout, v);
	if (v->type == EX_JSONB)
		return collation ? make_json_key(ctx, *collation, v)
				 : json_of_key(ctx, v);
	if (!ex_type_elem(v->type)) {
		if (collation)
			return make_key(ctx, *collation, v);
		v->u.s = ex_order_key_text(v->u.s);
		return NULL;
	}
	array = ex_array_open(*v);
	ex_array_begin(&b, ctx->arena, array.elem);
	while (ex_array_next(&array, &element)) {
		TRY(convert(ctx, collation, layout, &element));
		TRY(ex_array_add(&b, element));
	}
	return ex_array_finish(&b, ctx->arena, &array.dims, v);
}

/* ---- expressions ---- */

static int
icu_version_for(struct str locale)
{
	return cl_order_is_built_in(locale) ? 0 : ex_icu_version();
}

struct expr *
ex_order_key_of(struct arena *a, struct expr *e, struct str locale)
{
	struct expr **args = NEW_N(a, struct expr *, 3), *key;

	args[0] = e;
	args[1] = ex_const(a, val_str(EX_TEXT, arena_str(a, locale)));
	args[2] = ex_const(a, val_int(EX_INT4, icu_version_for(locale)));
	key = ex_call(a, ex_func(EX_FN_ORDER_KEY), args, 3);
	key->type = e->type;
	key->position = e->position;
	return key;
}

static bool
is_value(const struct expr *e)
{
	return e->node == EX_CONST && !e->u.con.null;
}

struct expr *
ex_order_key_operand(const struct expr *e, struct str *locale)
{
	if (e->node != EX_CALL || e->u.func->id != EX_FN_ORDER_KEY ||
	    e->u.func->stored || !is_value(e->args[1]) ||
	    !is_value(e->args[2]) ||
	    e->args[2]->u.con.u.i != icu_version_for(e->args[1]->u.con.u.s))
		return NULL;
	*locale = e->args[1]->u.con.u.s;
	return e->args[0];
}

BODY(key_or_value)
{
	uint32_t type = element_or_self(args[0].type);

	if (!ex_type_is_record(type) && type != EX_JSONB)
		TRY(ex_check_collatable(ctx->arena, args[0].type));
	*out = args[0];
	return convert(ctx, n > 1 ? &args[1] : NULL, STR_NONE, out);
}

BODY(key_with_names)
{
	if (!ex_type_is_record(element_or_self(args[0].type)))
		return key_or_value(ctx, args, n, out);
	*out = args[0];
	return convert(ctx, &args[1], args[2].u.s, out);
}

BODY(order_key)
{
	if (args[2].u.i != icu_version_for(args[1].u.s))
		return err_hint(ERR(ctx->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
				    "a collated comparison needs ICU %d, and "
				    "this server has "
				    "ICU %d",
				    (int)args[2].u.i, ex_icu_version()),
		    "Install the same version of ICU on all machines, and run "
		    "REINDEX.");
	if (element_or_self(args[0].type) == EX_NAME)
		return ERR(ctx->arena, ERRCODE_DATATYPE_MISMATCH,
		    "a collation key does not fit type name");
	return key_or_value(ctx, args, n, out);
}

#define ANY EX_ANYELEMENT

static const struct ex_func funcs[] = {
    FN_ROBUST(EX_FN_ORDER_KEY, "skaidb_order_key", order_key, ANY, ANY, EX_TEXT,
	EX_INT4),
    FN(EX_FN_ORDER_VALUE, "skaidb_order_value", key_or_value, ANY, ANY),
    FN_STABLE_IS(EX_ROBUST, EX_FN_COLLATION_KEY, "skaidb_collation_key",
	key_or_value, ANY, ANY, EX_INT4),
    FN_STABLE(EX_FN_WITH_LOCALE(EX_FN_COLLATION_KEY), "skaidb_collation_key",
	key_or_value, ANY, ANY, EX_TEXT),
    FN_STABLE(EX_FN_KEY_WITH_NAMES, "skaidb.key_with_names", key_with_names,
	ANY, ANY, EX_TEXT, EX_TEXT),
    FN_STABLE(EX_FN_COLLATION_VALUE, "skaidb_collation_value", key_or_value,
	ANY, ANY),
};
EX_FUNCS(ex_funcs_order_key);
