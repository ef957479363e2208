#include "expr/pushdown/reader.h"

#include <endian.h>

#include "cluster/row.h"
#include "expr/extension/vector/vector.h"
#include "expr/load_key.h"
#include "expr/numeric/numeric.h"
#include "expr/scalar/tid.h"

struct column {
	const struct ex_type *type; /* NULL: the column is not wanted */
	uint32_t oid;
	uint32_t at; /* in the result */
	uint8_t tag;
	bool is_text;
	uint8_t key_zero[2]; /* of a number in the key: 0 in its key form */
	/* Numbers within these bounds are stored as zigzag varints and need no
	 * other check. Both are 0 for other types. */
	int64_t min, max;
};

struct preset {
	uint32_t at;
	struct val value;
};

struct ex_reader {
	const struct cl_table *table;
	const uint32_t *ids;
	uint32_t n;
	bool direct;           /* the map applies */
	struct column *by_id;  /* up to last_id */
	uint32_t last_id;      /* of the wanted columns in the row value */
	uint64_t unwanted;     /* bits of the ids below both last_id and 64 */
	struct column *wanted; /* all of them */
	uint32_t n_wanted;
	struct column *key; /* key columns up to the last wanted one */
	uint32_t n_key;
	struct preset *missing; /* of the wanted columns that have one */
	uint32_t n_missing;
	bool system; /* a system column is wanted */
};

/* Well within the valid dates. */
#define DATE_SAFE 2000000

static struct column
column_of(const struct cl_column *c, uint32_t at)
{
	struct column out = {
	    .type = ex_type(c->type), .oid = c->type, .at = at};

	out.tag = out.type ? (uint8_t)out.type->tag : 0;
	out.max = c->type == EX_INT8   ? INT64_MAX
		  : c->type == EX_INT4 ? INT32_MAX
		  : c->type == EX_INT2 ? INT16_MAX
		  : c->type == EX_DATE ? DATE_SAFE
				       : 0;
	out.is_text = c->type == EX_TEXT || c->type == EX_VARCHAR;
	out.min = -out.max;
	return out;
}

static void
map_key(struct ex_reader *r, struct arena *a)
{
	const struct cl_table *t = r->table;
	struct buf zero = {.arena = a};

	r->key = NEW_N(a, struct column, t->n_pkey + 1);
	for (uint32_t i = 0; i < t->n_pkey; i++) {
		r->key[i].oid = cl_table_column_id(t, t->pkey[i])->type;
		if (t->pkey[i] > r->last_id || !r->by_id[t->pkey[i]].type)
			continue;
		r->key[i] = r->by_id[t->pkey[i]];
		r->n_key = i + 1;
		if (!r->key[i].max)
			continue;
		zero.len = 0;
		ex_key_put(
		    &zero, CL_TAG_NONE, CL_KEY_ASC, val_int(r->key[i].oid, 0));
		ASSERT(zero.len == sizeof r->key[i].key_zero);
		memcpy(r->key[i].key_zero, zero.p, zero.len);
	}
}

/* Returns false if the missing value is not one of the column's type. */
static bool
map_missing(struct ex_reader *r, struct arena *a, const struct cl_column *c,
    uint32_t at)
{
	const struct ex_type *type = ex_type(c->type);
	struct cl_row_col absent;
	struct preset *p;

	ex_table_absent(c, &absent);
	if (absent.tag == CL_TAG_NONE)
		return true;
	if (!r->missing)
		r->missing = NEW_N(a, struct preset, r->n);
	p = &r->missing[r->n_missing++];
	*p = (struct preset){at, {.type = c->type}};
	return absent.tag == type->tag && type->row_dec(a, absent.v, &p->value);
}

struct ex_reader *
ex_reader_new(struct arena *a, const struct cl_table *t, const uint32_t *ids,
    uint32_t n, const uint32_t *used)
{
	struct ex_reader *r = NEW(a, struct ex_reader);

	*r = (struct ex_reader){.table = t, .ids = ids, .n = n};
	if (t->open)
		return r;
	for (uint32_t i = 0; i < n; i++)
		if ((!used || used[i]) && ids[i] > r->last_id &&
		    !cl_is_system_column(ids[i]))
			r->last_id = ids[i];
	r->by_id = NEW_N(a, struct column, r->last_id + 1);
	r->wanted = NEW_N(a, struct column, n + 1);
	for (uint32_t i = 0; i < n; i++) {
		const struct cl_column *c = cl_table_column_id(t, ids[i]);

		if (used && !used[i])
			continue;
		if (cl_is_system_column(ids[i])) {
			r->system = true;
			continue;
		}
		if (!c || r->by_id[ids[i]].type || !ex_type(c->type) ||
		    c->layouts.len || !map_missing(r, a, c, i))
			return r;
		r->wanted[r->n_wanted++] = r->by_id[ids[i]] = column_of(c, i);
	}
	map_key(r, a);
	/* The value has no column that the key reproduces. */
	while (r->last_id && (!r->by_id[r->last_id].type ||
				 (cl_table_in_key(t, r->last_id) &&
				     r->last_id != t->load_key &&
				     r->by_id[r->last_id].type->key_exact)))
		r->last_id--;
	for (uint32_t id = 1; id < r->last_id && id < 64; id++)
		r->unwanted |= (uint64_t)!r->by_id[id].type << id;
	r->direct = true;
	return r;
}

/* Reads a number from 1 to 2^56 - 1: a marker, a byte that rises with the
 * length, and the bytes. */
static inline bool
read_key_number(const struct column *col, struct cur *c, struct val *v)
{
	size_t len;
	int64_t n = 0;

	if (!col->key_zero[0] || c->left < 3 || c->p[0] != col->key_zero[0])
		return false;
	len = (size_t)(c->p[1] - col->key_zero[1]);
	if (len - 1 >= sizeof n - 1 || len > c->left - 2 || !c->p[2])
		return false;
	for (size_t i = 0; i < len; i++)
		n = n << 8 | c->p[2 + i];
	if (n > col->max)
		return false;
	v->null = false;
	v->u.i = n;
	c->p += 2 + len;
	c->left -= 2 + len;
	return true;
}

static bool
read_key(
    const struct ex_reader *r, struct arena *a, struct str pk, struct val *vals)
{
	struct cur c = cur_of(pk);

	for (uint32_t i = 0; i < r->n_key; i++) {
		const struct column *col = &r->key[i];
		struct val skipped, *v = col->type ? &vals[col->at] : &skipped;

		if (!c.left && ex_is_key_counter(r->table, i))
			*v = val_int(col->oid, EX_NO_COUNTER);
		else if (!read_key_number(col, &c, v) &&
			 !ex_key_get(&c, CL_KEY_ASC, a, col->oid, v))
			return false;
		v->type = col->oid;
	}
	return true;
}

/* Reads a varint of at most eight bytes in its minimal form, without a branch
 * on its length. The header of the row precedes it, so that the eight bytes up
 * to its end can be loaded. */
static inline bool
read_number(const struct column *col, struct str bytes, int64_t *out)
{
	const uint64_t more = UINT64_C(0x8080808080808080);
	unsigned unused = 8 * (8 - (unsigned)bytes.len);
	uint64_t u;

	_Static_assert(CL_ROW_HEADER >= sizeof u, "the load stays in the row");
	if (bytes.len - 1 >= sizeof u)
		return false;
	memcpy(&u, bytes.p + bytes.len - sizeof u, sizeof u);
	u = le64toh(u);
	if ((!(u >> 56) & (bytes.len > 1)) |
	    (((u ^ more >> 8) & more) >> unused != 0))
		return false;
	u = (u & ~more) >> unused;
	u = (u & UINT64_C(0x007f007f007f007f)) |
	    (u & UINT64_C(0x7f007f007f007f00)) >> 1;
	u = (u & UINT64_C(0x00003fff00003fff)) |
	    (u & UINT64_C(0x3fff00003fff0000)) >> 2;
	u = (u & UINT64_C(0x000000000fffffff)) |
	    (u & UINT64_C(0x0fffffff00000000)) >> 4;
	*out = (int64_t)(u >> 1 ^ (0 - (u & 1)));
	return *out >= col->min && *out <= col->max;
}

/* Whether it has one to eight bytes from 1 to 127; loaded as in read_number. */
static inline bool
is_short_ascii(struct str bytes)
{
	const uint64_t ones = UINT64_C(0x0101010101010101);
	unsigned unused = 8 * (8 - (unsigned)bytes.len);
	uint64_t u;

	if (bytes.len - 1 >= sizeof u)
		return false;
	memcpy(&u, bytes.p + bytes.len - sizeof u, sizeof u);
	u = le64toh(u) >> unused;
	return !((u | (u - (ones >> unused))) & ones << 7);
}

/* Whether the bytes are a valid value as they are, and so need no copy. */
static inline bool
is_in_place(const struct column *col, struct str bytes)
{
	if (col->is_text)
		return is_short_ascii(bytes) || str_utf8(bytes, NULL);
	if (col->oid == EX_UUID)
		return bytes.len == (size_t)col->type->len;
	if (col->oid == EX_VECTOR || col->oid == EX_HALFVEC)
		return ex_vec_is_valid(col->oid, bytes);
	return col->oid == EX_NUMERIC && num_check(bytes);
}

/* Passes short columns that are not wanted, with the checks of cl_row_step. */
static inline void
pass_unwanted(struct cl_row_cur *it, uint64_t unwanted)
{
	const uint8_t *p = it->c.p;
	size_t left = it->c.left;
	uint32_t id = it->last_id;

	while (left >= 3 && p[0] < 64 && unwanted >> p[0] & 1 && p[0] > id &&
	       p[1] <= CL_TAG_MAX && p[2] < 0x80 && p[2] <= left - 3) {
		id = p[0];
		left -= 3u + p[2];
		p += 3u + p[2];
	}
	it->c.p = p;
	it->c.left = left;
	it->last_id = id;
}

static bool
read_value(const struct ex_reader *r, struct arena *a, struct str value,
    struct val *vals)
{
	struct cl_row_cur it = cl_row_columns(value);
	const struct column *by_id = r->by_id;
	uint32_t last_id = r->last_id;
	struct cl_row_col rc;

	while (it.last_id < last_id) {
		const struct column *col;
		struct val *v;

		pass_unwanted(&it, r->unwanted);
		if (!cl_row_step(&it, &rc))
			break;
		if (rc.id > last_id || !(col = &by_id[rc.id])->type)
			continue;
		v = &vals[col->at];
		if (rc.tag != col->tag) {
			if (rc.tag != CL_TAG_NONE || rc.v.len)
				return false;
			*v = val_null(col->oid);
			continue;
		}
		v->null = false;
		if (col->max && read_number(col, rc.v, &v->u.i))
			continue;
		if (is_in_place(col, rc.v))
			v->u.s = rc.v;
		else if (!col->type->row_dec(a, rc.v, v))
			return false;
	}
	return !it.c.bad;
}

struct err *
ex_reader_read(const struct ex_reader *r, struct arena *a, struct str pk,
    struct str value, struct val *vals)
{
	/* Assigning val_null() would build the value on the stack and load it
	 * back at once, which stalls for longer than the decoding takes. */
	for (uint32_t i = 0; i < r->n_wanted; i++) {
		struct val *v = &vals[r->wanted[i].at];

		v->type = r->wanted[i].oid;
		v->null = true;
		memset(&v->u, 0, sizeof v->u);
	}
	for (uint32_t i = 0; i < r->n_missing; i++)
		vals[r->missing[i].at] = r->missing[i].value;
	for (uint32_t i = 0; r->system && i < r->n; i++)
		if (cl_is_system_column(r->ids[i]))
			vals[i] = ex_system_value(a, r->table, r->ids[i], pk,
			    cl_row_xmin(value), cl_row_revision(value));
	/* A value that the key cannot reproduce is in the row too, and wins. */
	if (r->direct && (!r->n_key || read_key(r, a, pk, vals)) &&
	    read_value(r, a, value, vals))
		return NULL;
	return ex_table_read(a, r->table, pk, value, r->ids, r->n, vals);
}
