/* The registry, the NULL-aware wrappers, and what type families share. */
#include "expr/type.h"

#include <ctype.h>
#include <stdio.h>

#include "base/guard_copy.h"
#include "cluster/msg.h"
#include "expr/array/array.h"
#include "expr/datetime/datetime.h"
#include "expr/extension/extension.h"
#include "expr/func_int.h"
#include "expr/record/record.h"
#include "expr/register.h"
#include "expr/type_impl.h"

const struct ex_env ex_env_default = {
    .timezone = "UTC",
    .extra_float_digits = 1,
};

/* ---- registry ---- */

static const struct ex_type *const core[] = {
    &ex_type_def_bool,
    &ex_type_def_bytea,
    &ex_type_def_char,
    &ex_type_def_name,
    &ex_type_def_int8,
    &ex_type_def_int2,
    &ex_type_def_int4,
    &ex_type_def_text,
    &ex_type_def_oid,
    &ex_type_def_json,
    &ex_type_def_float4,
    &ex_type_def_float8,
    &ex_type_def_unknown,
    &ex_type_def_bpchar,
    &ex_type_def_varchar,
    &ex_type_def_date,
    &ex_type_def_time,
    &ex_type_def_timestamp,
    &ex_type_def_timestamptz,
    &ex_type_def_interval,
    &ex_type_def_numeric,
    &ex_type_def_regclass,
    &ex_type_def_record,
    &ex_type_def_composite,
    &ex_type_def_table_row,
    &ex_type_def_void,
    &ex_type_def_uuid,
    &ex_type_def_jsonb,
};

/* The core types and those of all areas: written before main, then only read.
 */
#define TYPES_MAX 255
#define OID_END   8192u /* built-in types have smaller OIDs */

static const struct ex_type *types[TYPES_MAX];
static uint8_t n_types;
static const struct ex_type *by_oid[OID_END];
static const struct ex_type
    *by_extension_oid[EX_EXTENSION_TYPE(EX_EXTENSION_TYPES_MAX) -
		      EX_EXTENSION_TYPE(0)];

/* The entries of user types, by the top five bits of the OID. */
#define USER_SHIFT 27
static const struct ex_type *user_types[2 * EX_KINDS];

static struct array_entry {
	struct ex_type type;
	char name[32], sql_name[40];
} arrays[TYPES_MAX / 2];
static size_t n_arrays;

static void
add_entry(const struct ex_type *t)
{
	if (ex_type_kind(t->oid) != EX_KIND_BUILTIN) {
		user_types[t->oid >> USER_SHIFT] = t;
		return;
	}
	ASSERT(n_types < TYPES_MAX && !ex_type(t->oid));
	ASSERT(t->oid < OID_END || ex_is_extension_type(t->oid));
	types[n_types++] = t;
	if (t->oid < OID_END)
		by_oid[t->oid] = t;
	else
		by_extension_oid[t->oid - EX_EXTENSION_TYPE(0)] = t;
}

static void
add_type(const struct ex_type *t)
{
	struct array_entry *e = &arrays[n_arrays];

	add_entry(t);
	if (!ex_type_array(t->oid))
		return;
	ASSERT(n_arrays < sizeof arrays / sizeof *arrays);
	n_arrays++;
	(void)snprintf(e->name, sizeof e->name, "_%s", t->name);
	(void)snprintf(e->sql_name, sizeof e->sql_name, "%s[]", t->sql_name);
	e->type = ex_array_entry(t);
	e->type.oid = ex_type_array(t->oid);
	e->type.name = e->name;
	e->type.sql_name = e->sql_name;
	add_entry(&e->type);
}

__attribute__((constructor(EX_TYPES_READY - 1))) static void
index_types(void)
{
	const struct ex_funcs *area;

	for (size_t i = 0; i < sizeof core / sizeof *core; i++)
		add_type(core[i]);
	for (size_t i = 0; (area = ex_area_at(i)) != NULL; i++)
		for (size_t j = 0; j < area->n_types; j++)
			add_type(area->types[j]);
}

/* SQL spellings beyond pg_type.typname and format_type's. */
static const struct {
	struct str name;
	const struct ex_type *type;
} aliases[] = {
    {STR("int"), &ex_type_def_int4},
    {STR("dec"), &ex_type_def_numeric},
    {STR("decimal"), &ex_type_def_numeric},
    {STR("float"), &ex_type_def_float8},
    {STR("char"), &ex_type_def_bpchar},
    {STR("timestamp"), &ex_type_def_timestamp},
    {STR("time"), &ex_type_def_time},
    {STR("char varying"), &ex_type_def_varchar},
};

const struct ex_type *
ex_type_at(size_t n)
{
	return n < n_types ? types[n] : NULL;
}

const struct ex_type *
ex_type(uint32_t oid)
{
	if (oid < OID_END)
		return by_oid[oid];
	if (ex_is_extension_type(oid))
		return by_extension_oid[oid - EX_EXTENSION_TYPE(0)];
	return user_types[oid >> USER_SHIFT];
}

static bool
has_tag(uint32_t oid, enum cl_tag tag)
{
	const struct ex_type *t = ex_type(oid);

	return t && t->tag == tag;
}

static uint32_t
builtin_elem(uint32_t oid)
{
	const struct ex_type *t = ex_type(oid);

	return t ? t->elem : 0;
}

uint32_t
ex_type_elem(uint32_t oid)
{
	if (ex_type_kind(oid) != EX_KIND_BUILTIN)
		return oid & EX_USER_ARRAY ? oid & ~EX_USER_ARRAY : 0;
	return has_tag(oid, CL_TAG_ARRAY) ? builtin_elem(oid) : 0;
}

uint32_t
ex_type_array(uint32_t oid)
{
	if (ex_type_kind(oid) != EX_KIND_BUILTIN)
		return oid & EX_USER_ARRAY ? 0 : oid | EX_USER_ARRAY;
	return ex_type(oid) && oid != EX_UNKNOWN ? ex_type(oid)->array : 0;
}

bool
ex_type_is_record(uint32_t oid)
{
	return has_tag(oid, CL_TAG_RECORD);
}

bool
ex_type_passes_as(uint32_t oid, uint32_t declared)
{
	if (declared == EX_RECORD_ARRAY)
		return ex_type_is_record(ex_type_elem(oid));
	return declared == EX_RECORD && ex_type_is_record(oid);
}

uint32_t
ex_range_subtype(struct arena *a, uint32_t oid)
{
	struct ex_user_type t;

	if (!has_tag(oid, CL_TAG_RANGE))
		return 0;
	if (ex_type_kind(oid) == EX_KIND_BUILTIN)
		return builtin_elem(oid);
	return a && ex_user_type(a, oid, &t) ? t.base : 0;
}

uint32_t
ex_range_multirange(uint32_t oid)
{
	if (!has_tag(oid, CL_TAG_RANGE))
		return 0;
	if (ex_type_kind(oid) != EX_KIND_BUILTIN)
		return EX_USER_TYPE(EX_KIND_MULTIRANGE, ex_user_type_id(oid));
	for (size_t i = 0; i < n_types; i++)
		if (types[i]->tag == CL_TAG_MULTIRANGE && types[i]->elem == oid)
			return types[i]->oid;
	return 0;
}

uint32_t
ex_multirange_range(uint32_t oid)
{
	if (!has_tag(oid, CL_TAG_MULTIRANGE))
		return 0;
	if (ex_type_kind(oid) == EX_KIND_BUILTIN)
		return builtin_elem(oid);
	return EX_USER_TYPE(EX_KIND_RANGE, ex_user_type_id(oid));
}

const struct ex_type *
ex_type_by_name(struct str name)
{
	for (size_t i = 0; i < n_types; i++)
		if (types[i] != &ex_type_def_char && types[i]->oid < OID_END &&
		    (str_eq(name, str_c(types[i]->name)) ||
			str_eq(name, str_c(types[i]->sql_name))))
			return types[i];
	for (size_t i = 0; i < sizeof(aliases) / sizeof(aliases[0]); i++)
		if (str_eq(name, aliases[i].name))
			return aliases[i].type;
	return str_eq(name, STR("\"char\"")) ? &ex_type_def_char : NULL;
}

uint32_t
ex_type_of_tag(enum cl_tag tag)
{
	static const uint32_t of[] = {
	    [CL_TAG_BOOL] = EX_BOOL,
	    [CL_TAG_INT] = EX_INT8,
	    [CL_TAG_REAL] = EX_FLOAT4,
	    [CL_TAG_DOUBLE] = EX_FLOAT8,
	    [CL_TAG_NUMERIC] = EX_NUMERIC,
	    [CL_TAG_TEXT] = EX_TEXT,
	    [CL_TAG_BPCHAR] = EX_BPCHAR,
	    [CL_TAG_BYTEA] = EX_BYTEA,
	    [CL_TAG_UUID] = EX_UUID,
	    [CL_TAG_DATE] = EX_DATE,
	    [CL_TAG_TIME] = EX_TIME,
	    [CL_TAG_TIMESTAMP] = EX_TIMESTAMP,
	    [CL_TAG_TIMESTAMPTZ] = EX_TIMESTAMPTZ,
	    [CL_TAG_INTERVAL] = EX_INTERVAL,
	    [CL_TAG_JSON] = EX_JSON,
	    [CL_TAG_JSONB] = EX_JSONB,
	    [CL_TAG_TIMETZ] = EX_TIMETZ,
	    [CL_TAG_INET] = EX_INET,
	    [CL_TAG_BITS] = EX_VARBIT,
	    [CL_TAG_RANGE] = EX_USER_TYPE(EX_KIND_RANGE, 0),
	    [CL_TAG_MULTIRANGE] = EX_USER_TYPE(EX_KIND_MULTIRANGE, 0),
	    [CL_TAG_MACADDR] = EX_MACADDR,
	    [CL_TAG_MACADDR8] = EX_MACADDR8,
	    [CL_TAG_MONEY] = EX_MONEY,
	    [CL_TAG_POINT] = EX_POINT,
	};

	if ((size_t)tag < sizeof(of) / sizeof(of[0]) && of[tag])
		return of[tag];
	if (tag == CL_TAG_ARRAY)
		return EX_ANYARRAY;
	/* A later tag stands for the first type that has it. */
	for (size_t i = 0; i < n_types; i++)
		if (tag != CL_TAG_NONE && types[i]->tag == tag)
			return types[i]->oid;
	return 0;
}

/* ---- wrappers ---- */

void
ex_out(struct buf *b, const struct ex_env *env, struct val v)
{
	const struct ex_type *t = ex_type(v.type);

	ASSERT(t);
	if (!v.null)
		t->out(b, env, v);
}

void
ex_send(struct buf *b, struct val v)
{
	const struct ex_type *t = ex_type(v.type);

	ASSERT(t);
	if (!v.null)
		t->send(b, v);
}

void
ex_key_put(struct buf *b, enum cl_tag tag, struct cl_key_order o, struct val v)
{
	const struct ex_type *t = ex_type(v.type);

	if (v.null) {
		cl_key_null(b, o);
		return;
	}
	ASSERT(t && t->key_enc);
	t->key_enc(b, tag, o, v);
}

bool
ex_key_get(struct cur *c, struct cl_key_order o, struct arena *a, uint32_t type,
    struct val *v)
{
	const struct ex_type *t;
	struct cl_key_head head;

	*v = val_null(type);
	if (!cl_key_read_head(c, o, &head))
		return false;
	if (head.null)
		return true;
	if ((head.tag == CL_TAG_NONE) != (type != 0))
		return false;
	t = ex_type(type ? type : ex_type_of_tag(head.tag));
	if (!t || !t->key_dec)
		return false;
	v->type = type ? type : t->oid;
	v->null = false;
	return t->key_dec(c, o, a, v);
}

/* ---- shared by the families ---- */

struct err *
ex_bad_text(struct arena *a, const char *type, struct str text)
{
	return ERR(a, ERRCODE_INVALID_TEXT_REPRESENTATION,
	    "invalid input syntax for type %s: \"%.*s\"", type, STR_FMT(text));
}

struct err *
ex_bad_range(struct arena *a, const char *type, struct str text)
{
	return ERR(a, ERRCODE_NUMERIC_VALUE_OUT_OF_RANGE,
	    "value \"%.*s\" is out of range for type %s", STR_FMT(text), type);
}

struct err *
ex_recv_end(struct arena *a, const struct cur *c)
{
	if (!cur_ok(c))
		return ERR(a, ERRCODE_PROTOCOL_VIOLATION,
		    "insufficient data left in message");
	if (!cur_done(c))
		return ERR(a, ERRCODE_INVALID_BINARY_REPRESENTATION,
		    "incorrect binary data format");
	return NULL;
}

static size_t
utf8_claimed_len(unsigned char c)
{
	return c < 0xc0 ? 1 : c < 0xe0 ? 2 : c < 0xf0 ? 3 : c < 0xf8 ? 4 : 1;
}

struct err *
ex_check_utf8(struct arena *a, struct str s)
{
	struct buf b;
	size_t bad, n;

	if (str_utf8(s, &bad))
		return NULL;
	n = utf8_claimed_len((unsigned char)s.p[bad]);
	buf_init(&b, a);
	for (size_t i = bad; i < s.len && i < bad + n; i++)
		buf_printf(&b, "%s0x%02x", i > bad ? " " : "",
		    (unsigned)(unsigned char)s.p[i]);
	return ERR(a, ERRCODE_CHARACTER_NOT_IN_REPERTOIRE,
	    "invalid byte sequence for encoding \"UTF8\": %s", buf_cstr(&b));
}

struct str
ex_trim(struct str s)
{
	while (s.len && isspace((unsigned char)s.p[0]))
		s = str_skip(s, 1);
	while (s.len && isspace((unsigned char)s.p[s.len - 1]))
		s.len--;
	return s;
}

uint64_t
ex_zigzag(int64_t v)
{
	return ((uint64_t)v << 1) ^ (v < 0 ? UINT64_MAX : 0);
}

int64_t
ex_unzigzag(uint64_t v)
{
	return (int64_t)((v >> 1) ^ (v & 1 ? UINT64_MAX : 0));
}

int
ex_cmp_bytes(struct val x, struct val y)
{
	return str_cmp(x.u.s, y.u.s);
}

void
ex_key_enc_bytes(
    struct buf *b, enum cl_tag tag, struct cl_key_order o, struct val v)
{
	cl_key_bytes(b, tag, o, v.u.s);
}

bool
ex_key_dec_bytes(
    struct cur *c, struct cl_key_order o, struct arena *a, struct val *v)
{
	return cl_key_read_bytes(c, o, a, &v->u.s);
}

void
ex_row_enc_bytes(struct buf *b, struct val v)
{
	guard_append(b, v.u.s);
}

bool
ex_row_dec_bytes(struct arena *a, struct str bytes, struct val *v)
{
	/* A value that no stored row can hold was assembled for the reader. */
	v->u.s = bytes.len > CL_VALUE_MAX ? bytes : arena_str(a, bytes);
	return true;
}

bool
ex_row_dec_utf8(struct arena *a, struct str bytes, struct val *v)
{
	return str_utf8(bytes, NULL) && ex_row_dec_bytes(a, bytes, v);
}

void
ex_send_bytes(struct buf *b, struct val v)
{
	guard_append(b, v.u.s);
}

void
ex_out_bytes(struct buf *b, const struct ex_env *env, struct val v)
{
	(void)env;
	guard_append(b, v.u.s);
}

int
ex_cmp_int(struct val x, struct val y)
{
	return x.u.i < y.u.i ? -1 : x.u.i > y.u.i;
}

void
ex_key_enc_int(
    struct buf *b, enum cl_tag tag, struct cl_key_order o, struct val v)
{
	cl_key_int(b, tag, o, v.u.i);
}

bool
ex_key_dec_int(
    struct cur *c, struct cl_key_order o, struct arena *a, struct val *v)
{
	(void)a;
	return cl_key_read_int(c, o, &v->u.i);
}

void
ex_send_be64(struct buf *b, struct val v)
{
	buf_be64(b, (uint64_t)v.u.i);
}

void
ex_send_be32(struct buf *b, struct val v)
{
	buf_be32(b, (uint32_t)v.u.i);
}

void
ex_row_enc_int(struct buf *b, struct val v)
{
	buf_varint(b, ex_zigzag(v.u.i));
}

bool
ex_row_dec_int8(struct arena *a, struct str bytes, struct val *v)
{
	struct val n = val_int(EX_INT8, 0);
	bool ok = ex_type_def_int8.row_dec(a, bytes, &n);

	v->u.i = n.u.i;
	return ok;
}
