#include "expr/enum.h"

#include "base/order.h"
#include "expr/array/array.h"
#include "expr/func_int.h"
#include "expr/type_impl.h"

/* ---- ranks ---- */

/* Digits of base 255, each written as one more so that none is zero. */
struct str
ex_enum_rank(struct arena *a, uint32_t i, uint32_t n)
{
	size_t width = 1;
	uint8_t *digits;

	ASSERT(i < n);
	for (uint32_t rest = n / 255; rest; rest /= 255)
		width++;
	digits = NEW_N(a, uint8_t, width);
	for (size_t k = width; k-- > 0; i /= 255)
		digits[k] = (uint8_t)(i % 255 + 1);
	return str_of(digits, width);
}

static unsigned
byte_at(struct str s, size_t i)
{
	return i < s.len ? (uint8_t)s.p[i] : 0;
}

/* Labels are mostly appended, so at the end the smallest step is taken. */
struct str
ex_enum_rank_between(struct arena *a, struct str low, struct str high)
{
	bool bounded = high.len > 0;
	struct buf b;

	ASSERT(!bounded || (str_cmp(low, high) < 0 && high.p[high.len - 1]));
	buf_init(&b, a);
	for (size_t i = 0;; i++) {
		unsigned from = byte_at(low, i);
		unsigned to = bounded ? byte_at(high, i) : 256;

		if (to - from > 1) {
			buf_u8(&b,
			    (uint8_t)(high.len ? (from + to) / 2 : from + 1));
			return buf_view(&b);
		}
		buf_u8(&b, (uint8_t)from);
		bounded = bounded && to == from;
	}
}

/* ---- labels ---- */

static const struct cl_type *
definition(uint32_t oid, bool newest)
{
	const struct ex_user_types *hook = ex_user_types();

	return hook && hook->enum_type ? hook->enum_type(hook->arg, oid, newest)
				       : NULL;
}

static const struct cl_type *
in_catalog_ev(void *arg, uint32_t oid, bool newest)
{
	const struct cl_object *o = cl_find(arg, CL_TYPE, ex_user_type_id(oid));

	(void)newest;
	return o ? &o->u.type : NULL;
}

struct ex_user_types
ex_enum_labels_of(const struct cl_catalog *c)
{
	return (struct ex_user_types){
	    .enum_type = in_catalog_ev, .arg = (void *)(uintptr_t)c};
}

static const struct cl_label *
by_name(const struct cl_type *t, struct str name)
{
	for (uint32_t i = 0; t && i < t->n_labels; i++)
		if (str_eq(t->labels[i].name, name))
			return &t->labels[i];
	return NULL;
}

static const struct cl_label *
by_rank(const struct cl_type *t, struct str rank)
{
	uint32_t n = t ? t->n_labels : 0, at;

	BISECT(at, n, str_cmp(t->labels[at].rank, rank) < 0);
	return at < n && str_eq(t->labels[at].rank, rank) ? &t->labels[at]
							  : NULL;
}

/* Empty if there is no such label. */
static struct str
rank_of(const struct ex_env *env, uint32_t type, struct str text, bool newest)
{
	const struct cl_label *label = by_name(definition(type, newest), text);
	struct str rank = label ? label->rank : STR_NONE;

	return env && env->label_rank
		   ? env->label_rank(env->label_arg, type, text, rank)
		   : rank;
}

/* Here and in enum_send, another gateway may just have added the label. */
static struct err *
enum_in(struct arena *a, const struct ex_env *env, struct str text,
    int32_t typmod, struct val *out)
{
	struct str rank = rank_of(env, out->type, text, false);

	(void)typmod;
	if (!rank.len)
		rank = rank_of(env, out->type, text, true);
	if (!rank.len)
		return ERR(a, ERRCODE_INVALID_TEXT_REPRESENTATION,
		    "invalid input value for enum %s: \"%.*s\"",
		    ex_type_format(a, out->type, -1), STR_FMT(text));
	ex_set_str(out, arena_str(a, rank));
	return NULL;
}

static struct err *
enum_recv(struct arena *a, struct str bytes, int32_t typmod, struct val *out)
{
	TRY(ex_check_utf8(a, bytes));
	return enum_in(a, NULL, bytes, typmod, out);
}

/* If there is no label to be had, the rank stands for it.
 */
static void
enum_send(struct buf *b, struct val v)
{
	const struct ex_user_types *hook = ex_user_types();
	const struct cl_label *label =
	    by_rank(definition(v.type, false), v.u.s);

	if (!label)
		label = by_rank(definition(v.type, true), v.u.s);
	if (label) {
		buf_str(b, label->name);
		return;
	}
	buf_u8(b, '#');
	for (size_t i = 0; i < v.u.s.len; i++)
		buf_printf(b, "%02x", byte_at(v.u.s, i));
	if (hook && hook->label_lost)
		hook->label_lost(hook->arg, v.type);
}

static void
enum_out(struct buf *b, const struct ex_env *env, struct val v)
{
	(void)env;
	enum_send(b, v);
}

static const struct ex_type enum_type = {
    .oid = EX_USER_TYPE(EX_KIND_ENUM, 0),
    .name = "enum",
    .sql_name = "enum",
    .len = 4,
    .category = 'E',
    .tag = CL_TAG_ENUM,
    .in = enum_in,
    .out = enum_out,
    .recv = enum_recv,
    .send = enum_send,
    .cmp = ex_cmp_bytes,
    .key_enc = ex_key_enc_bytes,
    .key_dec = ex_key_dec_bytes,
    .key_exact = true,
    .row_enc = ex_row_enc_bytes,
    .row_dec = ex_row_dec_bytes,
    .needs_session = true,
};

/* ---- functions ---- */

#define COMPARISON(name, result)                                               \
	BODY(name)                                                             \
	{                                                                      \
		int order = ex_cmp_bytes(args[0], args[1]);                    \
                                                                               \
		UNUSED(ctx), UNUSED(n);                                        \
		*out = (result);                                               \
		return NULL;                                                   \
	}
COMPARISON(enum_eq, val_bool(order == 0))
COMPARISON(enum_ne, val_bool(order != 0))
COMPARISON(enum_lt, val_bool(order < 0))
COMPARISON(enum_gt, val_bool(order > 0))
COMPARISON(enum_le, val_bool(order <= 0))
COMPARISON(enum_ge, val_bool(order >= 0))
COMPARISON(enum_cmp, val_int(EX_INT4, (order > 0) - (order < 0)))
COMPARISON(enum_smaller, args[order > 0])
COMPARISON(enum_larger, args[order < 0])

static struct err *
labels_of(struct arena *a, uint32_t oid, const struct cl_type **out)
{
	*out = definition(oid, false);
	return *out ? NULL
		    : ERR(a, ERRCODE_UNDEFINED_OBJECT,
			  "type with OID %u does not exist", oid);
}

static struct err *
outer_label(struct arena *a, bool last, struct val *out)
{
	const struct cl_type *t;

	TRY(labels_of(a, out->type, &t));
	ASSERT(t);
	if (!t->n_labels)
		return ERR(a, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
		    "enum %s contains no values",
		    ex_type_format(a, out->type, -1));
	ex_set_str(
	    out, arena_str(a, t->labels[last ? t->n_labels - 1 : 0].rank));
	return NULL;
}

BODY(enum_first)
{
	UNUSED(args), UNUSED(n);
	return outer_label(ctx->arena, false, out);
}

BODY(enum_last)
{
	UNUSED(args), UNUSED(n);
	return outer_label(ctx->arena, true, out);
}

/* With two arguments they are bounds; with one only its type counts. */
BODY(enum_range)
{
	uint32_t type = args[0].type;
	struct ex_array_builder list;
	const struct cl_type *t;

	TRY(labels_of(ctx->arena, type, &t));
	ASSERT(t);
	ex_array_begin(&list, ctx->arena, type);
	for (uint32_t i = 0; i < t->n_labels; i++) {
		struct val v = val_str(type, t->labels[i].rank);

		if (n == 1 ||
		    ((args[0].null || ex_cmp_bytes(args[0], v) <= 0) &&
			(args[1].null || ex_cmp_bytes(v, args[1]) <= 0)))
			TRY(ex_array_add(&list, v));
	}
	return ex_array_finish(&list, ctx->arena, NULL, out);
}

#define E EX_ANYENUM

static const struct ex_func funcs[] = {
    FN_SAFE(3508, "enum_eq", enum_eq, EX_BOOL, E, E),
    FN_SAFE(3509, "enum_ne", enum_ne, EX_BOOL, E, E),
    FN_SAFE(3510, "enum_lt", enum_lt, EX_BOOL, E, E),
    FN_SAFE(3511, "enum_gt", enum_gt, EX_BOOL, E, E),
    FN_SAFE(3512, "enum_le", enum_le, EX_BOOL, E, E),
    FN_SAFE(3513, "enum_ge", enum_ge, EX_BOOL, E, E),
    FN(3514, "enum_cmp", enum_cmp, EX_INT4, E, E),
    FN(3524, "enum_smaller", enum_smaller, E, E, E),
    FN(3525, "enum_larger", enum_larger, E, E, E),
    FN_NULLS(3528, "enum_first", enum_first, EX_STABLE, E, E),
    FN_NULLS(3529, "enum_last", enum_last, EX_STABLE, E, E),
    FN_NULLS(3530, "enum_range", enum_range, EX_STABLE, EX_ANYARRAY, E, E),
    FN_NULLS(3531, "enum_range", enum_range, EX_STABLE, EX_ANYARRAY, E),
};

static const struct ex_op ops[] = {
    {"=", E, E, 3508},
    {"<>", E, E, 3509},
    {"<", E, E, 3510},
    {">", E, E, 3511},
    {"<=", E, E, 3512},
    {">=", E, E, 3513},
};

static const struct ex_type *const types[] = {&enum_type};

EX_AREA(ex_funcs_enum, EX_WITH(ops), EX_WITH(types));
