/* The entries, casts and lookup functions of the reg* types. */
#include "base/ascii.h"
#include "cluster/catalog.h"
#include "expr/fts/config.h"
#include "expr/name_settings.h"
#include "expr/routines.h"
#include "expr/scalar/ordering.h"
#include "expr/scalar/reg.h"
#include "expr/scalar/system_types.h"
#include "expr/text/collation.h"
#include "expr/type_impl.h"

/* The first collations have PostgreSQL's OIDs.  The OID of any other is its
 * number with the highest bit set. */
#define OTHER_COLLATION 0x80000000u
static const uint32_t collations[] = {100, 950, 951};
#define N_COLLATIONS (sizeof collations / sizeof *collations)

uint32_t
ex_collation_oid(uint32_t number)
{
	if (cl_collation_id(number))
		return cl_collation_id(number);
	return number < N_COLLATIONS ? collations[number]
				     : number | OTHER_COLLATION;
}

bool
ex_builtin_collation(uint32_t oid, uint32_t *number)
{
	for (*number = 0; *number < N_COLLATIONS; ++*number)
		if (collations[*number] == oid)
			return true;
	*number = oid & ~OTHER_COLLATION;
	return oid & OTHER_COLLATION;
}

static bool
is_operator(uint32_t reg)
{
	return reg == EX_REGOPER || reg == EX_REGOPERATOR;
}

static bool
is_routine(uint32_t reg)
{
	return reg == EX_REGPROC || reg == EX_REGPROCEDURE || is_operator(reg);
}

static bool
is_text_search(uint32_t reg)
{
	return reg == EX_REGCONFIG || reg == EX_REGDICTIONARY;
}

static bool
is_number(struct str s)
{
	for (size_t i = 0; i < s.len; i++)
		if (!ascii_is_digit(s.p[i]))
			return false;
	return s.len > 0;
}

bool
ex_type_exists(struct arena *a, uint32_t oid)
{
	struct ex_user_type user;

	if (ex_type_kind(oid) == EX_KIND_BUILTIN)
		return ex_type(oid) != NULL;
	return ex_user_type(a, oid & ~EX_USER_ARRAY, &user);
}

/* PostgreSQL's types, and array types, that have only a name here. */
static const struct {
	uint32_t oid, array;
	const char *name;
} named_only[] = {{22, 1006, "int2vector"}, {30, 1013, "oidvector"},
    {269, 0, "table_am_handler"}, {325, 0, "index_am_handler"},
    {601, 1018, "lseg"}, {602, 1019, "path"}, {628, 629, "line"},
    {2275, 1263, "cstring"}, {3115, 0, "fdw_handler"}, {3310, 0, "tsm_handler"},
    {3642, 3644, "gtsvector"}, {4600, 0, "pg_brin_bloom_summary"},
    {4601, 0, "pg_brin_minmax_multi_summary"}};
#define N_NAMED_ONLY (sizeof named_only / sizeof *named_only)

/* The element type if the name of the type ends with brackets, or else 0. */
static uint32_t
shown_element(uint32_t oid)
{
	for (size_t i = 0; oid && i < N_NAMED_ONLY; i++)
		if (named_only[i].array == oid)
			return named_only[i].oid;
	return ex_type_is_vector(oid) ? 0 : ex_type_elem(oid);
}

/* Appends a type with any modifier, also one that the type cannot have. */
static void
put_modified(struct buf *b, uint32_t oid, int32_t typmod)
{
	const char *bare = ex_type_format(b->arena, oid, -1), *full;

	switch (oid) {
	case EX_BOOL:
	case EX_INT2:
	case EX_INT4:
	case EX_INT8:
	case EX_FLOAT4:
	case EX_FLOAT8:
		typmod = -1;
		break;
	case EX_BPCHAR:
	case EX_VARCHAR:
	case EX_NUMERIC:
		/* Their modifiers include a header of four bytes. */
		if (typmod < (oid == EX_NUMERIC ? 4 : 5))
			typmod = -1;
		break;
	default:
		break;
	}
	full = typmod < 0 ? bare : ex_type_format(b->arena, oid, typmod);
	buf_str(b, str_c(full));
	if (typmod >= 0 && oid != EX_INTERVAL && strcmp(full, bare) == 0 &&
	    !(ex_type(oid) && ex_type(oid)->typmod_out))
		buf_printf(b, "(%d)", typmod);
}

/* Appends nothing for an unknown OID. With `exact`, a negative typmod means
 * that there is none; "character" and "bit" would imply a length of 1. */
static void
put_type(struct buf *b, const struct ex_env *env, uint32_t oid, int32_t typmod,
    bool exact)
{
	uint32_t element = shown_element(oid);
	struct str name = STR_NONE;

	if (element)
		oid = element;
	if (exact && typmod < 0 && (oid == EX_BPCHAR || oid == EX_BIT)) {
		ex_put_ident(b, str_c(ex_type(oid)->name));
	} else if (ex_type_exists(b->arena, oid)) {
		put_modified(b, oid, typmod);
	} else {
		/* It may be the row type of a system relation. */
		if (env->names)
			name = env->names->name(env->arg, EX_REGTYPE, oid);
		for (size_t i = 0; i < N_NAMED_ONLY; i++)
			if (named_only[i].oid == oid)
				name = str_c(named_only[i].name);
		if (!name.len)
			return;
		ex_put_ident(b, name);
		if (typmod >= 0)
			buf_printf(b, "(%d)", typmod);
	}
	if (element)
		buf_str(b, STR("[]"));
}

/* ---- text ---- */

static struct err *
find(
    struct arena *a, const struct ex_env *env, struct str text, struct val *out)
{
	uint32_t reg = out->type, id = 0;

	if (!env->names && !is_text_search(reg))
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "names of type %s cannot be looked up in this context",
		    ex_type(reg)->name);
	if (reg == EX_REGCLASS)
		TRY(env->relation_id(env->arg, a, text, &id));
	else if (reg == EX_REGCOLLATION)
		TRY(env->names->text_objects->find(env, a, reg, text, &id));
	else if (is_text_search(reg))
		TRY(ex_ts_find(a, env, reg, text, &id));
	else if (is_routine(reg))
		TRY(ex_routine_find(a, env, reg, text, &id));
	else
		TRY(env->names->find(env->arg, a, reg, text, &id));
	*out = val_int(reg, id);
	return NULL;
}

struct err *
ex_reg_error(struct arena *a, const struct ex_env *env, uint32_t reg,
    struct str text, struct err *e)
{
	if (!err_is(e, ERRCODE_INVALID_SCHEMA_NAME) ||
	    ex_rules_version(env) < 17)
		return e;
	if (reg == EX_REGCLASS)
		return ERR(a, ERRCODE_UNDEFINED_TABLE,
		    "relation \"%.*s\" does not exist", STR_FMT(text));
	if (is_routine(reg))
		return ERR(a, ERRCODE_UNDEFINED_FUNCTION,
		    is_operator(reg) ? "operator does not exist: %.*s"
				     : "function \"%.*s\" does not exist",
		    STR_FMT(text));
	return e;
}

/* Collations and text search objects have notes of their own in stored SQL. */
static struct err *
find_literal(
    struct arena *a, const struct ex_env *env, struct str text, struct val *out)
{
	uint32_t reg = out->type, id;

	if (!env->names || !env->label_arg || reg == EX_REGCOLLATION ||
	    is_text_search(reg))
		return find(a, env, text, out);
	if (env->names->recall(env->label_arg, reg, text, &id)) {
		*out = val_int(reg, id);
		return NULL;
	}
	TRY(find(a, env, text, out));
	env->names->remember(env->label_arg, reg, text, (uint32_t)out->u.i);
	return NULL;
}

static struct err *
reg_in(struct arena *a, const struct ex_env *env, struct str text,
    int32_t typmod, struct val *out)
{
	uint32_t reg = out->type;

	if (!is_operator(reg) && str_eq(text, STR("-")))
		text = STR("0");
	if (!is_number(text))
		return ex_reg_error(
		    a, env, reg, text, find_literal(a, env, text, out));
	TRY(ex_in(a, env, EX_OID, typmod, text, out));
	out->type = reg;
	return NULL;
}

static void
put_name(struct buf *b, const struct ex_env *env, uint32_t reg, uint32_t id)
{
	struct str name = STR_NONE, stored = STR_NONE;
	uint32_t number;

	if (is_routine(reg) && env->names)
		stored = str_c(
		    env->names->routine_name(env->arg, b->arena, reg, id));
	if (stored.len)
		buf_str(b, stored);
	else if (is_routine(reg))
		ex_routine_put(b, reg, id);
	if (reg == EX_REGTYPE)
		put_type(b, env, id, -1, false);
	if (env->names && (reg == EX_REGCOLLATION || is_text_search(reg)))
		buf_str(b, str_c(env->names->text_objects->name(
			       env, b->arena, reg, id)));
	else if (reg == EX_REGCOLLATION && ex_builtin_collation(id, &number))
		name = str_c(ex_collation_name(b->arena, number));
	else if (is_text_search(reg))
		name = str_c(ex_ts_name(b->arena, reg, id));
	if (env->names && (reg == EX_REGROLE || reg == EX_REGNAMESPACE))
		name = env->names->name(env->arg, reg, id);
	if (name.len)
		ex_put_ident(b, name);
}

/* An object that does not exist is written as its number. */
static void
reg_out(struct buf *b, const struct ex_env *env, struct val v)
{
	size_t before = b->len;

	if (!v.u.i && !is_operator(v.type))
		buf_u8(b, '-');
	else
		put_name(b, env, v.type, (uint32_t)v.u.i);
	if (b->len == before)
		ex_out(b, env, val_int(EX_OID, v.u.i));
}

/* ---- the forms of oid ---- */

static struct err *
reg_recv(struct arena *a, struct str bytes, int32_t typmod, struct val *out)
{
	uint32_t reg = out->type;

	TRY(ex_recv(a, EX_OID, typmod, bytes, out));
	out->type = reg;
	return NULL;
}

static void
reg_send(struct buf *b, struct val v)
{
	ex_type_def_oid.send(b, v);
}

static bool
reg_key_dec(
    struct cur *c, struct cl_key_order o, struct arena *a, struct val *v)
{
	return ex_type_def_oid.key_dec(c, o, a, v);
}

static void
reg_row_enc(struct buf *b, struct val v)
{
	ex_type_def_oid.row_enc(b, v);
}

static bool
reg_row_dec(struct arena *a, struct str bytes, struct val *v)
{
	return ex_type_def_oid.row_dec(a, bytes, v);
}

/* ---- functions ---- */

/* to_regclass() and its like return NULL for a name that finds no object. */
BODY(to_reg)
{
	static const char *const absent[] = {ERRCODE_UNDEFINED_TABLE,
	    ERRCODE_UNDEFINED_OBJECT, ERRCODE_UNDEFINED_FUNCTION,
	    ERRCODE_AMBIGUOUS_FUNCTION, ERRCODE_INVALID_SCHEMA_NAME};
	struct err *e = find(ctx->arena, ex_env_of(ctx), args[0].u.s, out);
	const struct ex_env *env = ex_env_of(ctx);
	const char *schema, *name;

	UNUSED(n);
	/* A test for existence must not take a missing schema for a database.
	 */
	if (!e && out->type == EX_REGCLASS && out->u.i >= CL_ID_FIRST &&
	    env->names &&
	    !ex_setting_is(env, EX_DATABASE_QUALIFIERS, "always")) {
		e = env->names->split(
		    env->arg, ctx->arena, args[0].u.s, &schema, &name);
		out->null = e != NULL;
	}
	for (size_t i = 0; e && i < sizeof absent / sizeof *absent; i++)
		if (err_is(e, absent[i]))
			return NULL;
	return err_is(e, ERRCODE_INVALID_NAME) && ex_rules_version(env) >= 17
		   ? NULL
		   : e;
}

/* To and from smallint and bigint; a smallint wraps as an integer does. */
BODY(convert)
{
	int64_t i = args[0].u.i;

	UNUSED(n);
	if (args[0].type == EX_INT8 && (i < 0 || i > UINT32_MAX))
		return ERR(ctx->arena, ERRCODE_NUMERIC_VALUE_OUT_OF_RANGE,
		    "OID out of range");
	ex_set_int(out, (uint32_t)i);
	return NULL;
}

BODY(type_of)
{
	UNUSED(ctx);
	UNUSED(n);
	ex_set_int(out, args[0].type);
	return NULL;
}

BODY(format_type)
{
	uint32_t oid = (uint32_t)args[0].u.i;
	int32_t typmod = args[1].null ? -1 : (int32_t)args[1].u.i;
	const struct ex_names *names = ctx->env ? ctx->env->names : NULL;
	const char *name = NULL;
	struct buf b;

	UNUSED(n);
	if (args[0].null)
		return NULL;
	if (typmod < -1 && names && names->dumped_type)
		name = names->dumped_type(ctx->env->arg, ctx->arena, typmod);
	if (name) {
		ex_set_str(out, str_c(name));
		return NULL;
	}
	if (typmod >= 0 &&
	    (oid == EX_INTERVAL || ex_type_elem(oid) == EX_INTERVAL)) {
		int32_t fields = typmod >> 16, checked;

		if (ex_typmod_in(
			ctx->arena, ex_type(EX_INTERVAL), &fields, 1, &checked))
			return ERR(ctx->arena, ERRCODE_INVALID_PARAMETER_VALUE,
			    "invalid INTERVAL typmod: 0x%x", (unsigned)typmod);
	}
	buf_init(&b, ctx->arena);
	put_type(&b, ex_env_of(ctx), oid, typmod, !args[1].null);
	ex_set_str(out, b.len ? buf_view(&b) : str_c(oid ? "???" : "-"));
	return NULL;
}

/* The type, its name, its array type, the id of to_<name>() and the first of
 * three ids for casts. */
#define EACH_TYPE(X)                                                           \
	X(EX_REGPROC, "regproc", 1008, 3494, 1410103)                          \
	X(EX_REGPROCEDURE, "regprocedure", 2207, 3479, 1410106)                \
	X(EX_REGOPER, "regoper", 2208, 3492, 1410109)                          \
	X(EX_REGOPERATOR, "regoperator", 2209, 3476, 1410112)                  \
	X(EX_REGTYPE, "regtype", 2211, 3493, 1410115)                          \
	X(EX_REGNAMESPACE, "regnamespace", 4090, 4086, 1410118)                \
	X(EX_REGROLE, "regrole", 4097, 4093, 1410121)                          \
	X(EX_REGCOLLATION, "regcollation", 4192, 4195, 1410124)
/* These have no to_<name>(). */
#define EACH_SEARCH_TYPE(X)                                                    \
	X(EX_REGCONFIG, "regconfig", 3735, 0, 1700001)                         \
	X(EX_REGDICTIONARY, "regdictionary", 3770, 0, 1700004)

#define TYPE(t, name_, array_, to_id, id)                                      \
	&(const struct ex_type){.oid = (t),                                    \
	    .name = (name_),                                                   \
	    .sql_name = (name_),                                               \
	    .len = 4,                                                          \
	    .category = 'N',                                                   \
	    .array = (array_),                                                 \
	    .tag = CL_TAG_INT,                                                 \
	    .by_value = true,                                                  \
	    .needs_session = true,                                             \
	    .in = reg_in,                                                      \
	    .out = reg_out,                                                    \
	    .recv = reg_recv,                                                  \
	    .send = reg_send,                                                  \
	    .cmp = ex_cmp_int,                                                 \
	    .key_enc = ex_key_enc_int,                                         \
	    .key_dec = reg_key_dec,                                            \
	    .key_exact = true,                                                 \
	    .row_enc = reg_row_enc,                                            \
	    .row_dec = reg_row_dec},
#define FUNCS(t, name, array, to_id, id)                                       \
	FN_STABLE(to_id, "to_" name, to_reg, t, EX_TEXT),                      \
	    WIDTH_FUNCS(t, name, array, to_id, id)
#define WIDTH_FUNCS(t, name, array, to_id, id)                                 \
	FN(id, "skaidb_int2_" name, convert, t, EX_INT2),                      \
	    FN((id) + 1, "skaidb_int8_" name, convert, t, EX_INT8),            \
	    FN((id) + 2, "skaidb_" name "_int8", convert, EX_INT8, t),
#define WIDTH_CASTS(t, id)                                                     \
	{EX_INT2, t, EX_IMPLICIT, id}, {EX_INT8, t, EX_IMPLICIT, (id) + 1},    \
	    {t, EX_INT8, EX_ASSIGNMENT, (id) + 2},
#define CASTS(t, name, array, to_id, id)                                       \
	{EX_OID, t, EX_IMPLICIT, 0}, {t, EX_OID, EX_IMPLICIT, 0},              \
	    {EX_INT4, t, EX_IMPLICIT, 0}, {t, EX_INT4, EX_ASSIGNMENT, 0},      \
	    WIDTH_CASTS(t, id)

static const struct ex_type *const types[] = {
    EACH_TYPE(TYPE) EACH_SEARCH_TYPE(TYPE)};
static const struct ex_func funcs[] = {
    FN_NULLS(1410020, "pg_typeof", type_of, EX_STABLE, EX_REGTYPE, EX_ANY),
    FN_NULLS(
	1081, "format_type", format_type, EX_STABLE, EX_TEXT, EX_OID, EX_INT4),
    FN_SAFE(1410021, "skaidb_regtype_eq", ex_order_eq, EX_BOOL, EX_REGTYPE,
	EX_REGTYPE),
    FN_SAFE(1410022, "skaidb_regtype_ne", ex_order_ne, EX_BOOL, EX_REGTYPE,
	EX_REGTYPE),
    FUNCS(EX_REGCLASS, "regclass", 2210, 3495, 1410100) EACH_TYPE(FUNCS)
	EACH_SEARCH_TYPE(WIDTH_FUNCS)};
/* These keep pg_typeof(x) = 'integer' working, from when it returned text. */
static const struct ex_op ops[] = {
    {"=", EX_REGTYPE, EX_REGTYPE, 1410021},
    {"<>", EX_REGTYPE, EX_REGTYPE, 1410022},
};
static const struct ex_cast casts[] = {
    {EX_REGPROC, EX_REGPROCEDURE, EX_IMPLICIT, 0},
    {EX_REGPROCEDURE, EX_REGPROC, EX_IMPLICIT, 0},
    {EX_REGOPER, EX_REGOPERATOR, EX_IMPLICIT, 0},
    {EX_REGOPERATOR, EX_REGOPER, EX_IMPLICIT, 0},
    WIDTH_CASTS(EX_REGCLASS, 1410100) EACH_TYPE(CASTS) EACH_SEARCH_TYPE(CASTS)};
EX_AREA(ex_funcs_reg, EX_WITH(ops), EX_WITH(casts), EX_WITH(types));
