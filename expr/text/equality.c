#include "expr/text/equality.h"

#include "base/guard.h"
#include "expr/array/array.h"
#include "expr/array/item.h"
#include "expr/extension/extension.h"
#include "expr/func_define.h"
#include "expr/record/record.h"
#include "expr/text/collation.h"
#include "expr/type_impl.h"

/* ---- keys ---- */

/* Writes six bits per character, which keeps the order and avoids blanks. */
static struct str
as_text(struct arena *a, struct str key)
{
	char *text = arena_alloc_raw(a, key.len / 3 * 4 + 4);
	unsigned bits = 0, n_bits = 0;
	size_t len = 0;

	for (size_t i = 0; i < key.len; i++) {
		guard_poll();
		bits = (bits & 63) << 8 | (uint8_t)key.p[i];
		for (n_bits += 8; n_bits >= 6; n_bits -= 6)
			text[len++] = (char)('0' + (bits >> (n_bits - 6) & 63));
	}
	if (n_bits)
		text[len++] = (char)('0' + (bits << (6 - n_bits) & 63));
	return str_of(text, len);
}

static struct err *
convert(const struct ex_ctx *ctx, struct str locale, struct val *v)
{
	struct ex_array_builder b;
	struct ex_array array;
	struct val element;
	struct buf key;

	if (v->null)
		return NULL;
	if (ex_is_citext(v->type))
		return ERR(ctx->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "nondeterministic collations are not supported for citext");
	TRY(ex_check_collatable(ctx->arena, v->type));
	if (!ex_type_elem(v->type)) {
		TRY(ex_sort_key(ctx, val_str(EX_TEXT, locale), *v, &key));
		v->u.s = as_text(ctx->arena, buf_view(&key));
		return NULL;
	}
	array = ex_array_open(*v);
	ex_array_begin(&b, ctx->arena, array.elem);
	while (ex_array_next(&array, &element)) {
		TRY(convert(ctx, locale, &element));
		TRY(ex_array_add(&b, element));
	}
	return ex_array_finish(&b, ctx->arena, &array.dims, v);
}

struct conversion {
	struct ex_ctx ctx;
	struct str locale;
	struct val *value;
};

static struct err *
convert_guarded(void *arg)
{
	struct conversion *c = arg;

	return convert(&c->ctx, c->locale, c->value);
}

struct err *
ex_equality_key(struct arena *a, struct str locale, struct val *v)
{
	if (!locale.len)
		return NULL;
	return guard_run_ambient(a, convert_guarded,
	    &(struct conversion){
		{.arena = a, .env = &ex_env_default}, locale, v});
}

/* Whether e is a cast between string types that leaves the key unchanged. */
static bool
is_cast_to_text(const struct expr *e)
{
	const struct ex_func *cast;

	if (e->type != EX_TEXT || e->n_args != 1 ||
	    ex_is_citext(e->args[0]->type) || ex_type_elem(e->args[0]->type) ||
	    !ex_type_is_collatable(e->args[0]->type))
		return false;
	return e->node == EX_TYPMOD || (e->node == EX_CALL &&
					   ex_find_cast(e->args[0]->type,
					       EX_TEXT, EX_IMPLICIT, &cast) &&
					   cast == e->u.func);
}

struct expr *
ex_equality_key_of(struct arena *a, struct expr *e, struct str locale)
{
	struct expr **args = NEW_N(a, struct expr *, 3), *key;
	bool array = ex_type_elem(e->type);

	args[0] = is_cast_to_text(e) ? e->args[0] : e;
	args[1] = ex_const(a, val_str(EX_TEXT, arena_str(a, locale)));
	args[2] = ex_const(a, val_int(EX_INT4, ex_icu_version()));
	key = ex_call(a,
	    ex_func(array ? EX_FN_EQUALITY_KEYS : EX_FN_EQUALITY_KEY), args, 3);
	key->type = array ? e->type : EX_TEXT;
	key->position = e->position;
	return key;
}

BODY(equality_key)
{
	UNUSED(n);
	if (args[2].u.i != ex_icu_version())
		return err_hint(
		    ERR(ctx->arena, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
			"a nondeterministic comparison needs ICU %d, and this "
			"server has ICU %d",
			(int)args[2].u.i, ex_icu_version()),
		    "Install the same version of ICU on all machines, and run "
		    "REINDEX.");
	if (ex_type_elem(args[0].type) != ex_type_elem(out->type))
		return ERR(ctx->arena, ERRCODE_DATATYPE_MISMATCH,
		    "argument must not be an array");
	*out = args[0];
	return convert(ctx, args[1].u.s, out);
}

BODY(field_key)
{
	struct val *fields = NULL;

	if (ex_type_is_record(args[0].type))
		fields = ex_record_values(ctx->arena, args[0], &n);
	if (!fields || args[1].u.i < 0 || args[1].u.i >= n)
		return ERR(ctx->arena, ERRCODE_UNDEFINED_COLUMN,
		    "value has no field number %d", (int)args[1].u.i);
	TRY(convert(ctx, args[2].u.s, &fields[args[1].u.i]));
	return ex_record_make(ctx->arena, args[0].type, NULL, fields, n, out);
}

/* ---- keyed values ----
 * The bytes are the key form of the key, with its length, then the value as an
 * item. They last for one statement. */

static struct val
key_part(struct val keyed)
{
	struct cur c = cur_of(keyed.u.s);

	return val_str(EX_BYTEA, cur_lenstr(&c));
}

static int
keyed_cmp(struct val x, struct val y)
{
	return ex_cmp_bytes(key_part(x), key_part(y));
}

static void
keyed_key_enc(
    struct buf *b, enum cl_tag tag, struct cl_key_order o, struct val v)
{
	ex_key_enc_bytes(b, tag, o, key_part(v));
}

static bool
keyed_key_dec(
    struct cur *c, struct cl_key_order o, struct arena *a, struct val *v)
{
	struct buf b;

	if (!ex_key_dec_bytes(c, o, a, v))
		return false;
	buf_init(&b, a);
	buf_lenstr(&b, v->u.s);
	v->u.s = buf_view(&b);
	return true;
}

static void
keyed_out(struct buf *b, const struct ex_env *env, struct val v)
{
	ex_out(b, env, key_part(v));
}

BODY(keyed)
{
	struct buf key, b;

	UNUSED(n);
	buf_init(&key, ctx->arena);
	ex_item_key_put(&key, args[0]);
	TRY(ex_room(ctx, key.len * 2));
	buf_init(&b, ctx->arena);
	buf_lenstr(&b, buf_view(&key));
	ex_item_put(&b, args[1]);
	ex_set_str(out, buf_view(&b));
	return NULL;
}

BODY(keyed_value)
{
	struct cur c = cur_of(args[0].u.s);

	UNUSED(n);
	(void)cur_lenstr(&c);
	if (ex_item_type(out->type) &&
	    ex_item_check(&c, ctx->arena, out->type, out))
		return NULL;
	return ERR(ctx->arena, ERRCODE_DATATYPE_MISMATCH,
	    "keyed value does not have the expected type");
}

static const struct ex_type *const types[] = {
    &(const struct ex_type){.oid = EX_KEYED,
	.name = "skaidb_keyed",
	.sql_name = "skaidb_keyed",
	.len = -1,
	.category = 'P',
	.tag = CL_TAG_BYTEA,
	.in = ex_pseudo_in,
	.out = keyed_out,
	.recv = ex_pseudo_recv,
	.send = ex_send_bytes,
	.cmp = keyed_cmp,
	.key_enc = keyed_key_enc,
	.key_dec = keyed_key_dec,
	.row_enc = ex_row_enc_bytes,
	.row_dec = ex_row_dec_bytes}};
static const struct ex_func funcs[] = {
    FN_ROBUST(EX_FN_EQUALITY_KEY, "skaidb_equality_key", equality_key, EX_TEXT,
	EX_ANY, EX_TEXT, EX_INT4),
    FN(EX_FN_EQUALITY_KEYS, "skaidb_equality_keys", equality_key, EX_ANYARRAY,
	EX_ANYARRAY, EX_TEXT, EX_INT4),
    FN_STABLE(EX_FN_FIELD_KEY, "skaidb_field_key", field_key, EX_ANYELEMENT,
	EX_ANYELEMENT, EX_INT4, EX_TEXT),
    FN_STABLE(EX_FN_KEYED, "skaidb_keyed", keyed, EX_KEYED, EX_ANY, EX_ANY),
    FN_STABLE(
	EX_FN_KEYED_VALUE, "skaidb_keyed_value", keyed_value, EX_ANY, EX_KEYED),
};
EX_AREA(ex_funcs_equality, EX_WITH(types));
