/* The type citext with its comparisons, casts and aggregates. */
#include "expr/extension/citext/citext.h"

#include "cluster/feature.h"
#include "expr/agg/agg_int.h"
#include "expr/cast_int.h"
#include "expr/inverted/opclass.h"
#include "expr/text/text_int.h"
#include "expr/text/utf8_ctype.h"
#include "expr/type_impl.h"

enum { FN_HASHTEXT = 400, FN_HASHTEXT_EXTENDED = 448 };

static struct str
fold_ascii(struct arena *a, struct str s)
{
	size_t i = 0;
	char *folded;

	while (i < s.len && ex_lower(s.p[i]) == s.p[i])
		i++;
	if (i == s.len)
		return s;
	folded = arena_alloc_raw(a, s.len);
	for (i = 0; i < s.len; i++)
		folded[i] = ex_lower(s.p[i]);
	return str_of(folded, s.len);
}

struct str
ex_citext_fold(struct arena *a, struct val v)
{
	struct buf b;

	if (v.type != EX_CITEXT_TURKIC &&
	    (v.type != EX_CITEXT_UTF8 || ex_is_ascii(v.u.s)))
		return fold_ascii(a, v.u.s);
	buf_init(&b, a);
	ex_utf8_map(&b, v.u.s,
	    v.type == EX_CITEXT_TURKIC ? ex_turkic_lower : ex_utf8_lower);
	return buf_view(&b);
}

/* ---- with the case of ASCII ---- */

static struct err *
citext_recv(struct arena *a, struct str bytes, int32_t typmod, struct val *out)
{
	TRY(ex_type_def_text.recv(a, bytes, typmod, out));
	out->type = EX_CITEXT;
	return NULL;
}

static struct err *
citext_in(struct arena *a, const struct ex_env *env, struct str text,
    int32_t typmod, struct val *out)
{
	UNUSED(env);
	return citext_recv(a, text, typmod, out);
}

static int
citext_cmp(struct val left, struct val right)
{
	struct str x = left.u.s, y = right.u.s;

	for (size_t i = 0; i < x.len && i < y.len; i++) {
		uint8_t p = (uint8_t)ex_lower(x.p[i]),
			q = (uint8_t)ex_lower(y.p[i]);

		if (p != q)
			return p < q ? -1 : 1;
	}
	return (x.len > y.len) - (x.len < y.len);
}

/* Callers reuse one buffer for many keys, so its arena must not grow. */
static void
citext_key_enc(
    struct buf *b, enum cl_tag tag, struct cl_key_order o, struct val v)
{
	size_t body = b->len + 1;
	uint8_t mask = o.desc ? 0xff : 0;

	/* Text has no zero byte to escape, and the terminator is not a letter.
	 */
	cl_key_bytes(b, tag, o, v.u.s);
	for (size_t i = body; i < b->len; i++)
		b->p[i] = (uint8_t)ex_lower((char)(b->p[i] ^ mask)) ^ mask;
}

static bool
citext_key_dec(
    struct cur *c, struct cl_key_order o, struct arena *a, struct val *v)
{
	return ex_type_def_text.key_dec(c, o, a, v) &&
	       fold_ascii(a, v->u.s).p == v->u.s.p;
}

static bool
citext_row_dec(struct arena *a, struct str bytes, struct val *v)
{
	return ex_type_def_text.row_dec(a, bytes, v);
}

/* ---- with the case of C.UTF-8 ---- */

static struct err *
utf8_recv(struct arena *a, struct str bytes, int32_t typmod, struct val *out)
{
	TRY(citext_recv(a, bytes, typmod, out));
	out->type = EX_CITEXT_UTF8;
	return NULL;
}

static struct err *
utf8_in(struct arena *a, const struct ex_env *env, struct str text,
    int32_t typmod, struct val *out)
{
	UNUSED(env);
	return utf8_recv(a, text, typmod, out);
}

static int
compare_folded(struct str x, struct str y, ex_case_fn *lower)
{

	while (x.len && y.len) {
		uint8_t p[4], q[4];
		size_t n = ex_utf8_map_next(&x, lower, p),
		       m = ex_utf8_map_next(&y, lower, q);
		int order = str_cmp(str_of(p, n), str_of(q, m));

		if (order)
			return order < 0 ? -1 : 1;
	}
	return (x.len > 0) - (y.len > 0);
}

/* The folded text goes between the mark and the terminator of an empty key. */
static void
encode_folded(struct buf *b, enum cl_tag tag, struct cl_key_order o,
    struct val v, ex_case_fn *lower)
{
	size_t body = b->len + 1;
	uint8_t end[2], mask = o.desc ? 0xff : 0;

	cl_key_bytes(b, tag, o, STR_NONE);
	ASSERT(b->len == body + sizeof end);
	memcpy(end, b->p + body, sizeof end);
	b->len = body;
	while (v.u.s.len) {
		uint8_t *to = buf_reserve(b, 4);

		b->len += ex_utf8_map_next(&v.u.s, lower, to);
	}
	for (size_t i = body; i < b->len; i++)
		b->p[i] ^= mask;
	buf_put(b, end, sizeof end);
}

static int
utf8_cmp(struct val left, struct val right)
{
	return compare_folded(left.u.s, right.u.s, ex_utf8_lower);
}

static void
utf8_key_enc(
    struct buf *b, enum cl_tag tag, struct cl_key_order o, struct val v)
{
	if (ex_is_ascii(v.u.s))
		citext_key_enc(b, tag, o, v);
	else
		encode_folded(b, tag, o, v, ex_utf8_lower);
}

static bool
utf8_key_dec(
    struct cur *c, struct cl_key_order o, struct arena *a, struct val *v)
{
	return ex_type_def_text.key_dec(c, o, a, v) &&
	       str_eq(
		   ex_citext_fold(a, val_str(EX_CITEXT_UTF8, v->u.s)), v->u.s);
}

/* ---- with the case of Turkish and Azerbaijani ---- */

static struct err *
turkic_recv(struct arena *a, struct str bytes, int32_t typmod, struct val *out)
{
	TRY(citext_recv(a, bytes, typmod, out));
	out->type = EX_CITEXT_TURKIC;
	return NULL;
}

static struct err *
turkic_in(struct arena *a, const struct ex_env *env, struct str text,
    int32_t typmod, struct val *out)
{
	UNUSED(env);
	return turkic_recv(a, text, typmod, out);
}

static int
turkic_cmp(struct val left, struct val right)
{
	return compare_folded(left.u.s, right.u.s, ex_turkic_lower);
}

static void
turkic_key_enc(
    struct buf *b, enum cl_tag tag, struct cl_key_order o, struct val v)
{
	encode_folded(b, tag, o, v, ex_turkic_lower);
}

/* The same texts are in lower case under both rules. */
#define turkic_key_dec utf8_key_dec

/* ---- all variants ---- */

BODY(as_text)
{
	const struct ex_func *cast;
	bool found = ex_find_cast(args[0].type, EX_TEXT, EX_ASSIGNMENT, &cast);

	ASSERT(found && cast);
	return cast->fn(ctx, args, n, out);
}

BODY(hash)
{
	const struct val folded[2] = {
	    val_str(EX_TEXT, ex_citext_fold(ctx->arena, args[0])), args[n - 1]};

	return ex_func(n == 1 ? FN_HASHTEXT : FN_HASHTEXT_EXTENDED)
	    ->fn(ctx, folded, n, out);
}

BODY(smaller)
{
	UNUSED(ctx);
	UNUSED(n);
	*out = args[ex_type(args[0].type)->cmp(args[0], args[1]) >= 0];
	return NULL;
}

BODY(larger)
{
	UNUSED(ctx);
	UNUSED(n);
	*out = args[ex_type(args[0].type)->cmp(args[0], args[1]) <= 0];
	return NULL;
}

extern const struct ex_extension ex_extension_citext, ex_extension_citext_utf8,
    ex_extension_citext_turkic;

#define CI          EX_CITEXT
#define ID(n)       (2020000u + (n))
#define NAME        "citext"
#define OWN(symbol) citext_##symbol
#define MATCH       ex_funcs_citext_match
#include "expr/extension/citext/citext_members.def"
EX_EXTENSION(citext, .utf8_variant = &ex_extension_citext_utf8,
    .turkic_variant = &ex_extension_citext_turkic, MEMBERS);
#undef CI
#undef ID
#undef NAME
#undef OWN
#undef MATCH

#define CI          EX_CITEXT_UTF8
#define ID(n)       (2020000u + EX_CITEXT_UTF8_IDS + (n))
#define NAME        "citext_utf8"
#define OWN(symbol) utf8_##symbol
#define MATCH       ex_funcs_citext_utf8_match
#include "expr/extension/citext/citext_members.def"
EX_EXTENSION(citext_utf8, .variant_of = &ex_extension_citext, MEMBERS);
#undef CI
#undef ID
#undef NAME
#undef OWN
#undef MATCH

#define CI          EX_CITEXT_TURKIC
#define ID(n)       (2020000u + EX_CITEXT_TURKIC_IDS + (n))
#define NAME        "citext_turkic"
#define OWN(symbol) turkic_##symbol
#define MATCH       ex_funcs_citext_turkic_match
#include "expr/extension/citext/citext_members.def"
EX_EXTENSION(citext_turkic, .level = CL_FEATURE_TURKIC_CASE,
    .variant_of = &ex_extension_citext, MEMBERS);
