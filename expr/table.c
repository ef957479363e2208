#include "expr/table.h"

#include "cluster/level.h"
#include "cluster/msg.h"
#include "cluster/row.h"
#include "cluster/shape.h"
#include "expr/datetime/infinity.h"
#include "expr/expr_int.h"
#include "expr/extension/extension.h"
#include "expr/large.h"
#include "expr/level.h"
#include "expr/load_key.h"
#include "expr/record/stored.h"
#include "expr/scalar/integer.h"
#include "expr/scalar/tid.h"
#include "expr/table_missing.h"
#include "expr/type_impl.h"

static const struct cl_column *
pkey_column(const struct cl_table *t, uint32_t i)
{
	const struct cl_column *c = cl_table_column_id(t, t->pkey[i]);

	ASSERT(c != NULL);
	return c;
}

/* Open tables tag their keys, so that 1 and 1.0 are two; the hidden key of a
 * table without one has fixed types. */
static bool
is_tagged(const struct cl_table *t, const struct cl_column *c)
{
	return t->open && !(c->flags & CL_COL_HIDDEN);
}

static void
put_key_column(
    struct buf *out, const struct cl_table *t, uint32_t i, struct val v)
{
	const struct cl_column *c = pkey_column(t, i);
	enum cl_tag tag = CL_TAG_NONE;

	if (c->flags & CL_COL_HIDDEN && ex_is_key_counter(t, i) && !v.null &&
	    v.u.i == EX_NO_COUNTER)
		return;
	if (is_tagged(t, c) && !v.null) {
		const struct ex_type *type = ex_type(v.type);

		ASSERT(type != NULL);
		tag = type->tag;
	}
	ex_key_put(out, tag, CL_KEY_ASC, v);
}

static struct err *
key_null_error(
    struct arena *a, const struct cl_table *t, const struct cl_column *c)
{
	struct err *e = ERR(a, ERRCODE_NOT_NULL_VIOLATION,
	    "null value in column \"%.*s\" of relation \"%.*s\" violates "
	    "not-null constraint",
	    STR_FMT(c->name), STR_FMT(t->name));

	e->table = arena_cstr(a, t->name);
	e->column = arena_cstr(a, c->name);
	return e;
}

struct err *
ex_table_check_open_key(
    struct arena *a, const struct cl_table *t, uint32_t type)
{
	enum cl_tag tag = ex_type(type)->tag;

	if (!t->open ||
	    (tag != CL_TAG_ARRAY && tag != CL_TAG_RECORD &&
		tag != CL_TAG_ENUM && tag != CL_TAG_RANGE &&
		tag != CL_TAG_MULTIRANGE && !ex_is_extension_type(type) &&
		!cl_is_late_type(type)))
		return NULL;
	return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
	    "a value of type %s cannot be in a key or index of open table "
	    "\"%.*s\"",
	    ex_type_format(a, type, -1), STR_FMT(t->name));
}

struct err *
ex_table_key(struct arena *a, const struct cl_table *t, const struct val *pk,
    struct buf *out)
{
	size_t before = out->len;

	for (uint32_t i = 0; i < t->n_pkey; i++) {
		if (pk[i].null)
			return key_null_error(a, t, pkey_column(t, i));
		if (t->open && !ex_type(pk[i].type)->key_enc)
			return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
			    "a value of type %s has no order and cannot be in "
			    "a primary key",
			    ex_type(pk[i].type)->sql_name);
		TRY(ex_table_check_open_key(a, t, pk[i].type));
		put_key_column(out, t, i, pk[i]);
	}
	if (out->len - before > CL_KEY_MAX) {
		struct err *e = ERR(a, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
		    "primary key of %zu bytes exceeds the maximum of %u bytes "
		    "of table \"%.*s\"",
		    out->len - before, CL_KEY_MAX, STR_FMT(t->name));

		e->table = arena_cstr(a, t->name);
		return e;
	}
	return NULL;
}

void
ex_table_key_prefix(
    struct buf *out, const struct cl_table *t, const struct val *pk, uint32_t n)
{
	ASSERT(n <= t->n_pkey);
	for (uint32_t i = 0; i < n; i++)
		put_key_column(out, t, i, pk[i]);
}

/* A replica may apply writes that precede ADD PRIMARY KEY with the definition
 * that follows it. Their keys can have a block that the load column cannot
 * hold, and the row's value then replaces it. */
static uint32_t
type_in_key(const struct cl_table *t, const struct cl_column *c)
{
	return c->id == t->load_key && ex_is_integer(c->type) ? EX_INT8
							      : c->type;
}

/* Steps over (or reads) one key column. */
static bool
get_key_column(struct cur *c, struct arena *a, const struct cl_table *t,
    uint32_t i, struct val *v)
{
	const struct cl_column *col = pkey_column(t, i);
	uint32_t type = is_tagged(t, col) ? 0 : col->type;

	if (!c->left && ex_is_key_counter(t, i))
		*v = val_int(type, EX_NO_COUNTER);
	else if (!ex_key_get(
		     c, CL_KEY_ASC, a, type ? type_in_key(t, col) : 0, v))
		return false;
	/* The key knows only the family: any integer reads as int8. */
	if (type && !v->null)
		v->type = type;
	return true;
}

/* How many leading key columns decide the slot. */
static uint32_t
placing(const struct cl_table *t)
{
	/* A hidden key is (block, row): a block's rows stay together. */
	if (t->n_pkey > 0 && pkey_column(t, 0)->flags & CL_COL_HIDDEN)
		return 1;
	return cl_table_placing(t);
}

struct str
ex_table_placement_key(struct arena *a, const struct cl_table *t, struct str pk)
{
	uint32_t n = placing(t);
	struct cur c = cur_of(pk);
	struct buf out;

	buf_init(&out, a);
	for (uint32_t i = 0; i < n; i++) {
		struct str from = str_skip(pk, pk.len - c.left);
		struct val v;

		/* Malformed bytes belong nowhere; any slot is as good as
		 * another. */
		if (!get_key_column(&c, a, t, i, &v))
			return pk;
		cl_key_untagged(&out, str_of(from.p, from.len - c.left));
	}
	return buf_view(&out);
}

uint16_t
ex_table_slot(const struct cl_table *t, uint32_t slots, struct str pk)
{
	struct arena *scratch;
	uint64_t token;

	if (cl_is_chunk(pk))
		pk = cl_chunk_owner(pk);
	/* Most keys are their own placement key, and need not be read. */
	if (!t->open && placing(t) == t->n_pkey)
		return cl_slot(cl_token(pk), slots);
	scratch = arena_new(NULL, "placement key");
	token = cl_token(ex_table_placement_key(scratch, t, pk));
	arena_free(scratch);
	return cl_slot(token, slots);
}

uint16_t
ex_table_key_slot(const struct cl_table *t, const struct cl_placement *p,
    uint32_t slots, struct str pk)
{
	return t->ordered ? CL_SLOT_ORDERED
			  : cl_key_slot(p, ex_table_slot(t, slots, pk), slots);
}

void
ex_table_row_key(
    struct buf *out, const struct cl_table *t, uint16_t slot, struct str pk)
{
	cl_key_prefix(out, t->id, slot);
	buf_str(out, pk);
}

/* Whether the key alone gives the value back. Rows keep a load column, so that
 * they read the same with and without the primary key. */
static bool
is_key_exact(const struct cl_table *t, const struct cl_column *c, uint32_t type)
{
	return cl_table_in_key(t, c->id) && ex_type(type)->key_exact &&
	       c->id != t->load_key;
}

static struct err *
row_size_error(struct arena *a, const struct cl_table *t,
    const struct cl_column *largest, size_t size, size_t row_max)
{
	struct err *e = ERR(a, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
	    "row is too big: size %zu, maximum size %zu", size, row_max);

	err_detail(e, "The largest value is that of column \"%.*s\".",
	    STR_FMT(largest->name));
	err_hint(e, "The limit is row_size_max.");
	e->table = arena_cstr(a, t->name);
	e->column = arena_cstr(a, largest->name);
	return e;
}

static struct err *
value_size_error(struct arena *a, const struct cl_table *t,
    const struct cl_column *c, size_t size)
{
	struct err *e = ERR(a, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
	    "value of column \"%.*s\" is too big: size %zu, maximum size %u",
	    STR_FMT(c->name), size, EX_LARGE_MAX);

	e->table = arena_cstr(a, t->name);
	e->column = arena_cstr(a, c->name);
	return e;
}

/* Appends a column that is not NULL. *bytes is the stored form of its value. */
static struct err *
put_column(const struct cl_table *t, const struct cl_column *c, struct val v,
    struct buf *body, struct buf *out, struct str *bytes)
{
	const struct ex_type *type = ex_type(v.type);

	/* Nodes could not show it as text if the column became mixed. */
	if (t->open &&
	    (ex_type_kind(v.type) != EX_KIND_BUILTIN ||
		ex_is_extension_type(v.type) || cl_is_late_type(v.type)))
		return ERR(body->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "a value of user-defined type %s cannot be stored in open "
		    "table \"%.*s\"",
		    ex_type_format(body->arena, v.type, -1), STR_FMT(t->name));
	if (c->layouts.len)
		TRY(ex_records_store(body->arena, c->layouts, &v));
	if (type->row_enc == ex_row_enc_bytes) {
		*bytes = v.u.s;
	} else {
		body->len = 0;
		type->row_enc(body, v);
		*bytes = buf_view(body);
	}
	if (bytes->len > EX_LARGE_MAX)
		return value_size_error(body->arena, t, c, bytes->len);
	cl_row_col(out, c->id, type->tag, *bytes);
	return NULL;
}

struct err *
ex_table_row(struct arena *a, const struct cl_table *t, const struct val *vals,
    size_t row_max, struct buf *out)
{
	const struct cl_column *largest = NULL;
	size_t before = out->len, most = 0;
	bool finite_only = !ex_has_level(CL_FEATURE_INFINITE_INTERVALS);
	struct buf body;

	buf_init(&body, a);
	cl_row_begin(out, 0);
	for (uint32_t i = 0; i < t->n_columns; i++) {
		const struct cl_column *c = &t->columns[i];
		struct str bytes = STR_NONE;

		if (vals[i].null && c->missing.len)
			cl_row_col(out, c->id, CL_TAG_NONE, STR_NONE);
		if (vals[i].null || is_key_exact(t, c, vals[i].type))
			continue;
		if (vals[i].type == EX_CARRIED) {
			cl_row_col(out, c->id, CL_TAG_LARGE, vals[i].u.s);
			out->p[before + 1] |= CL_ROW_LARGE;
			continue;
		}
		/* A node may have computed it without knowing the level. */
		if (finite_only && dt_has_infinite_interval(vals[i]))
			TRY(dt_infinity_check(a));
		TRY(put_column(t, c, vals[i], &body, out, &bytes));
		if (!largest || bytes.len > most) {
			largest = c;
			most = bytes.len;
		}
	}
	if (largest && out->len - before > row_max)
		return row_size_error(
		    a, t, largest, out->len - before, row_max);
	return NULL;
}

struct str
ex_table_missing(struct arena *a, struct val v)
{
	struct buf b;

	if (v.null)
		return STR_NONE;
	buf_init(&b, a);
	buf_u8(&b, (uint8_t)ex_type(v.type)->tag);
	ex_type(v.type)->row_enc(&b, v);
	return buf_view(&b);
}

void
ex_table_absent(const struct cl_column *c, struct cl_row_col *out)
{
	*out = (struct cl_row_col){c->id, CL_TAG_NONE, STR_NONE};
	if (!c->missing.len)
		return;
	out->tag = (enum cl_tag)c->missing.p[0];
	out->v = str_skip(c->missing, 1);
}

static struct err *
malformed(struct arena *a, const struct cl_table *t)
{
	struct err *e = ERR(a, ERRCODE_DATA_CORRUPTED,
	    "malformed row in table \"%.*s\"", STR_FMT(t->name));

	e->table = arena_cstr(a, t->name);
	return e;
}

struct err *
ex_table_as_text(struct arena *a, struct val *v)
{
	struct ex_ctx ctx = {.arena = a};

	if (!v->null && v->type != EX_TEXT)
		TRY(ex_cast_text(&ctx, *v, &v->u.s));
	v->type = EX_TEXT;
	return NULL;
}

/* The value as the column promises it.  A column seen with several types is
 * text.  Another type in a column said to have one means that the catalog is
 * behind what writers know; a value that has no form in the column's type is
 * refused rather than shown as something else. */
static struct err *
present(struct arena *a, const struct cl_table *t, const struct cl_column *c,
    struct val *v)
{
	/* A key column that nobody had written has no type of its own yet. */
	uint32_t type = c->flags & CL_COL_MIXED || c->type == EX_UNKNOWN
			    ? EX_TEXT
			    : c->type;
	struct val stored = *v;
	struct err *e;

	if (v->null || v->type == type) {
		v->type = type;
		return NULL;
	}
	TRY(ex_table_as_text(a, v));
	if (!ex_in(a, &ex_env_default, type, -1, v->u.s, v))
		return NULL;
	e = ERR(a, ERRCODE_SERIALIZATION_FAILURE,
	    "column \"%.*s\" holds a value of type %s that the cached "
	    "definition of the table does not have yet",
	    STR_FMT(c->name), ex_type(stored.type)->sql_name);
	e->table = arena_cstr(a, t->name);
	e->column = arena_cstr(a, c->name);
	return err_hint(e, "Retry the statement.");
}

struct err *
ex_table_present(struct arena *a, const struct cl_table *t, const uint32_t *ids,
    uint32_t n, struct val *stored, struct val **out)
{
	*out = stored;
	for (uint32_t i = 0; i < n; i++) {
		const struct cl_column *c =
		    ids ? cl_table_column_id(t, ids[i]) : &t->columns[i];

		if (stored[i].null || stored[i].type == c->type)
			continue;
		if (*out == stored)
			*out = arena_dup(a, stored, n * sizeof *stored);
		TRY(present(a, t, c, &(*out)[i]));
	}
	return NULL;
}

/* The next position at or (cyclically) after `hint` that wants `id`; n when
 * none does.  Both sides usually rise, so this is one step. */
static uint32_t
wanted(const uint32_t *ids, uint32_t n, uint32_t hint, uint32_t id)
{
	for (uint32_t k = 0; k < n; k++) {
		uint32_t at = hint + k < n ? hint + k : hint + k - n;

		if (ids[at] == id)
			return at;
	}
	return n;
}

/* Who reads a row: which columns, where to, and whether as the table promises
 * them or as they were stored. */
struct reading {
	struct arena *a;
	const struct cl_table *t;
	const uint32_t *ids;
	uint32_t n;
	struct val *vals;
	bool stored;
};

static struct err *
read_key(const struct reading *r, struct str pk)
{
	const struct cl_table *t = r->t;
	struct cur c = cur_of(pk);
	uint32_t last = 0;

	/* Nothing behind the last key column that is asked for is read. */
	for (uint32_t i = 0; i < t->n_pkey; i++)
		if (wanted(r->ids, r->n, 0, t->pkey[i]) < r->n)
			last = i + 1;
	for (uint32_t i = 0; i < last; i++) {
		const struct cl_column *col = pkey_column(t, i);
		struct val v;

		if (!get_key_column(&c, r->a, t, i, &v))
			return malformed(r->a, t);
		if (wanted(r->ids, r->n, 0, col->id) == r->n)
			continue;
		if (!r->stored)
			TRY(present(r->a, t, col, &v));
		for (uint32_t k = 0; k < r->n; k++)
			if (r->ids[k] == col->id)
				r->vals[k] = v;
	}
	return NULL;
}

static struct err *
read_column(
    const struct reading *r, const struct cl_row_col *rc, struct val *out)
{
	const struct cl_column *col = cl_table_column_id(r->t, rc->id);
	uint32_t oid = col->type;
	const struct ex_type *type = ex_type(oid);

	/* Old rows keep the value of a dropped column, but its type is lost. */
	if ((rc->tag == CL_TAG_NONE && !rc->v.len) ||
	    col->flags & CL_COL_DROPPED) {
		*out = val_null(oid);
		return NULL;
	}
	if (!type || type->tag != rc->tag) {
		oid = ex_type_of_tag(rc->tag);
		type = ex_type(oid);
	}
	/* Decoders fill in the value alone. */
	*out = (struct val){0};
	if (!type)
		return malformed(r->a, r->t);
	*out = (struct val){.type = oid};
	if (!type->row_dec(r->a, rc->v, out)) {
		/* An open table may hold another type with the same tag. */
		*out = (struct val){.type = ex_type_of_tag(rc->tag)};
		type = r->t->open ? ex_type(out->type) : NULL;
		if (!type || !type->row_dec(r->a, rc->v, out))
			return malformed(r->a, r->t);
	}
	if (col->layouts.len)
		TRY(ex_records_load(r->a, col->layouts, out));
	return r->stored ? NULL : present(r->a, r->t, col, out);
}

static struct err *
read_value(const struct reading *r, struct str value)
{
	struct cl_row_cur it;
	struct cl_row_col rc;
	uint32_t hint = 0;

	if (!cl_row_open(value, &it))
		return malformed(r->a, r->t);
	while (cl_row_next(&it, &rc)) {
		uint32_t at = wanted(r->ids, r->n, hint, rc.id);

		if (at == r->n)
			continue;
		if (rc.tag == CL_TAG_LARGE)
			TRY(ex_large_expand(r->a, &rc));
		TRY(read_column(r, &rc, &r->vals[at]));
		/* Asked for twice; `at` may be the later of the two. */
		for (uint32_t k = 0; k < r->n; k++)
			if (k != at && r->ids[k] == rc.id)
				r->vals[k] = r->vals[at];
		hint = at;
	}
	return cl_row_ok(&it) ? NULL : malformed(r->a, r->t);
}

struct err *
ex_table_read_missing(struct arena *a, const struct cl_table *t,
    const struct cl_column *c, struct val *out)
{
	const struct reading r = {.a = a, .t = t};
	struct cl_row_col absent;

	ex_table_absent(c, &absent);
	return read_column(&r, &absent, out);
}

static struct err *
read_row(const struct reading *r, struct str pk, struct str value)
{
	for (uint32_t i = 0; i < r->n; i++) {
		const struct cl_column *c = cl_table_column_id(r->t, r->ids[i]);
		struct cl_row_col absent;

		ASSERT(c != NULL);
		r->vals[i] = val_null(c->type);
		if (cl_is_system_column(c->id))
			r->vals[i] = ex_system_value(r->a, r->t, c->id, pk,
			    cl_row_xmin(value), cl_row_revision(value));
		if (!c->missing.len)
			continue;
		ex_table_absent(c, &absent);
		TRY(read_column(r, &absent, &r->vals[i]));
	}
	if (r->n == 0)
		return NULL;
	TRY(read_key(r, pk));
	/* Values that the key cannot reproduce are in the row as well, and
	 * win. */
	return read_value(r, value);
}

struct err *
ex_table_read(struct arena *a, const struct cl_table *t, struct str pk,
    struct str value, const uint32_t *ids, uint32_t n, struct val *vals)
{
	struct reading r = {a, t, ids, n, vals, false};

	return read_row(&r, pk, value);
}

struct err *
ex_table_read_stored(struct arena *a, const struct cl_table *t, struct str pk,
    struct str value, const uint32_t *ids, uint32_t n, struct val *vals)
{
	struct reading r = {a, t, ids, n, vals, true};

	return read_row(&r, pk, value);
}
