/* The type citext with its comparisons, casts and aggregates. */
#include "expr/extension/citext/citext.h"

#include "expr/agg/agg_int.h"
#include "expr/cast_int.h"
#include "expr/inverted/opclass.h"
#include "expr/text/text_int.h"
#include "expr/type_impl.h"

enum { FN_HASHTEXT = 400, FN_HASHTEXT_EXTENDED = 448 };

struct str
ex_citext_fold(struct arena *a, struct str s)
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
	       ex_citext_fold(a, v->u.s).p == v->u.s.p;
}

static bool
citext_row_dec(struct arena *a, struct str bytes, struct val *v)
{
	return ex_type_def_text.row_dec(a, bytes, v);
}

static const struct ex_type type = {
    .oid = EX_CITEXT,
    .name = "citext",
    .sql_name = "citext",
    .len = -1,
    .category = 'S',
    .array = EX_CITEXT + 1,
    .tag = CL_TAG_TEXT,
    .in = citext_in,
    .out = ex_out_bytes,
    .recv = citext_recv,
    .send = ex_send_bytes,
    .cmp = citext_cmp,
    .key_enc = citext_key_enc,
    .key_dec = citext_key_dec,
    .row_enc = ex_row_enc_bytes,
    .row_dec = citext_row_dec,
};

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
	    val_str(EX_TEXT, ex_citext_fold(ctx->arena, args[0].u.s)),
	    args[n - 1]};

	return ex_func(n == 1 ? FN_HASHTEXT : FN_HASHTEXT_EXTENDED)
	    ->fn(ctx, folded, n, out);
}

BODY(smaller)
{
	UNUSED(ctx);
	UNUSED(n);
	*out = args[citext_cmp(args[0], args[1]) >= 0];
	return NULL;
}

BODY(larger)
{
	UNUSED(ctx);
	UNUSED(n);
	*out = args[citext_cmp(args[0], args[1]) <= 0];
	return NULL;
}

#define CI EX_CITEXT

static const struct ex_func funcs[] = {
    EX_TYPE_IO("citext.citext", CI),
    ORDER_FUNCS("citext.citext_", CI, 2020000, 2020001, 2020002, 2020003,
	2020004, 2020005),
    FN(2020006, "citext.citext_cmp", ex_order_cmp, EX_INT4, CI, CI),
    FN(2020007, "citext.citext_pattern_lt", ex_order_lt, EX_BOOL, CI, CI),
    FN(2020008, "citext.citext_pattern_le", ex_order_le, EX_BOOL, CI, CI),
    FN(2020009, "citext.citext_pattern_gt", ex_order_gt, EX_BOOL, CI, CI),
    FN(2020010, "citext.citext_pattern_ge", ex_order_ge, EX_BOOL, CI, CI),
    FN(2020011, "citext.citext_pattern_cmp", ex_order_cmp, EX_INT4, CI, CI),
    FN(2020012, "citext.citext_hash", hash, EX_INT4, CI),
    FN(2020013, "citext.citext_hash_extended", hash, EX_INT8, CI, EX_INT8),
    FN(2020014, "citext.citext_smaller", smaller, CI, CI, CI),
    FN(2020015, "citext.citext_larger", larger, CI, CI, CI),
    FN(2020016, "citext.citext", as_text, CI, EX_BPCHAR),
    FN(2020017, "citext.citext", as_text, CI, EX_BOOL),
    FN(2020018, "citext.citext", as_text, CI, EX_INET),
    /* The casts from all other types, which every string type needs. */
    FN(EX_FN_OUT + CI, "skaidb.out_citext", ex_io_output, CI, EX_ANY),
    FN_STABLE(EX_FN_OUT_STABLE + CI, "skaidb.out_stable_citext", ex_io_output,
	CI, EX_ANY),
};

static const struct ex_op ops[] = {
    ORDER_OPS(CI, 2020000, 2020001, 2020002, 2020003, 2020004, 2020005),
    {"~<~", CI, CI, 2020007},
    {"~<=~", CI, CI, 2020008},
    {"~>~", CI, CI, 2020009},
    {"~>=~", CI, CI, 2020010},
};

static const struct ex_cast casts[] = {
    {CI, EX_TEXT, EX_IMPLICIT, 0},
    {CI, EX_VARCHAR, EX_IMPLICIT, 0},
    {CI, EX_BPCHAR, EX_ASSIGNMENT, 0},
    {EX_TEXT, CI, EX_ASSIGNMENT, 0},
    {EX_VARCHAR, CI, EX_ASSIGNMENT, 0},
    {EX_BPCHAR, CI, EX_ASSIGNMENT, 2020016},
    {EX_BOOL, CI, EX_ASSIGNMENT, 2020017},
    {EX_INET, CI, EX_ASSIGNMENT, 2020018},
};

static const struct ex_type *const types[] = {&type};
static EX_AREA(area, EX_WITH(ops), EX_WITH(casts), EX_WITH(types));

static const struct ex_agg aggs[] = {
    AGG(2020020, "citext.min", ex_agg_extremes, EX_MIN, CI, CI),
    AGG(2020021, "citext.max", ex_agg_extremes, EX_MAX, CI, CI),
};

static const struct ex_opclass opclasses[] = {
    {2020030, "citext_ops", EX_BTREE, CI, .is_default = true},
    {2020031, "citext_ops", EX_HASH, CI, .is_default = true},
    {2020032, "citext_pattern_ops", EX_BTREE, CI, .is_default = false},
};

static const struct ex_funcs *const areas[] = {&area, &ex_funcs_citext_match};

EX_EXTENSION(citext, .name = "citext", .version = "1.6",
    .comment = "text that compares without regard to case", EX_WITH(areas),
    EX_WITH(aggs), EX_WITH(opclasses));
