/* Values of foreign keys.  A key is of the parent's types, whatever the child's
 * are: a value goes from one side to the other by a cast, and refers to what it
 * becomes there, if that is equal.
 *
 * The values of an open table each have their own type, and its keys include
 * that type's tag.  So where either table is open, a value refers only to a key
 * with the same tag. */
#include "expr/exclusion/footprint.h"
#include "expr/extension/extension.h"
#include "expr/index_libraries.h"
#include "expr/table.h"
#include "expr/text/equality.h"
#include "sql/constraint/foreign.h"
#include "sql/constraint/foreign_locale.h"
#include "sql/constraint/foreign_period.h"
#include "sql/value.h"

/* ---- types ---- */

/* Types that indexes compare with each other as they are. */
static int
family(uint32_t type)
{
	switch (type) {
	case EX_INT2:
	case EX_INT4:
	case EX_INT8:
		return 1;
	case EX_FLOAT4:
	case EX_FLOAT8:
		return 2;
	case EX_DATE:
	case EX_TIMESTAMP:
	case EX_TIMESTAMPTZ:
		return 3;
	default:
		return 0;
	}
}

/* Some types have the keys of another one. */
static uint32_t
key_type(uint32_t type)
{
	return type == EX_VARCHAR    ? EX_TEXT
	       : type == EX_REGCLASS ? EX_OID
				     : type;
}

/* PostgreSQL's rule: if no index compares the two, the child's values are cast
 * to the parent's type, and it has to be an implicit cast. */
enum sql_comparable
sql_foreign_types(uint32_t child, uint32_t parent)
{
	const struct ex_func *f;

	if (child == parent)
		return SQL_ONE_TO_ONE;
	/* A clock that is put forward leaves an hour out. */
	if (child == EX_TIMESTAMP && parent == EX_TIMESTAMPTZ)
		return SQL_MANY_TO_ONE;
	if (family(child) && family(child) == family(parent))
		return SQL_ONE_TO_ONE;
	if (!ex_find_cast(child, key_type(parent), EX_IMPLICIT, &f))
		return SQL_INCOMPARABLE;
	/* The child's index would also find other spellings of the key. */
	if (ex_is_citext(child))
		return SQL_MANY_TO_ONE;
	/* Blanks at the end, and digits, that the parent's type forgets. */
	return parent == EX_BPCHAR || family(parent) == 2 ? SQL_MANY_TO_ONE
							  : SQL_ONE_TO_ONE;
}

/* v as the other side has it; false: nothing there equals it. */
static bool
convert(
    const struct sql_foreign *k, struct arena *a, uint32_t type, struct val *v)
{
	struct val given = *v, back;

	if (given.type == type)
		return true;
	if (!sql_cast(a, k->ex, given, key_type(type), v))
		return false;
	if (sql_foreign_types(given.type, type) != SQL_MANY_TO_ONE &&
	    (!sql_cast(a, k->ex, *v, given.type, &back) ||
		ex_type(given.type)->cmp(given, back) != 0))
		return false;
	v->type = type;
	return true;
}

bool
sql_foreign_same_tag(uint32_t x, uint32_t y)
{
	return ex_type(x)->tag == ex_type(y)->tag;
}

/* v as the column at that position of `t` has it. */
static bool
carry(const struct sql_foreign *k, struct arena *a, const struct cl_table *t,
    uint32_t at, struct val *v)
{
	uint32_t type = t->columns[at].type;

	if (t->open)
		return true;
	if (sql_foreign_is_open(k) && !sql_foreign_same_tag(v->type, type))
		return false;
	return convert(k, a, type, v);
}

/* ---- keys ---- */

enum sql_refers
sql_foreign_refers(const struct sql_foreign *k, const struct val *row)
{
	uint32_t nulls = 0;

	for (uint32_t i = 0; i < k->f->n_columns; i++)
		nulls += row[k->at[i]].null;
	if (!nulls)
		return SQL_REFERS;
	return k->f->full && nulls < k->f->n_columns ? SQL_REFERS_IN_PART
						     : SQL_REFERS_NOT;
}

/* 0: the key says it. */
static uint32_t
parent_type(const struct sql_foreign *k, uint32_t pair)
{
	return k->parent->open ? 0 : k->parent->columns[k->ref_at[pair]].type;
}

/* `at`: where a row has the columns, by pair; NULL if it has only those. */
static struct err *
key_of(struct arena *a, const struct sql_foreign *k, const struct val *row,
    const uint32_t *at, struct str *out)
{
	struct val vals[CL_KEY_COLUMNS_MAX];
	struct buf b;

	*out = STR_NONE;
	for (uint32_t i = 0; i < k->f->n_columns; i++) {
		uint32_t p = k->pair[i];

		vals[i] = row[at ? at[p] : p];
		if (vals[i].null ||
		    !carry(k, a, k->parent, k->ref_at[p], &vals[i]))
			return NULL;
		TRY(ex_equality_key(a, sql_foreign_locale(k, p), &vals[i]));
	}
	if (k->f->period) {
		sql_period_key(a, k, vals, out);
		return NULL;
	}
	if (sql_foreign_has_locale(k))
		TRY(ex_index_check_libraries(a, k->key->index));
	buf_init(&b, a);
	TRY(ex_table_key(a, k->key, vals, &b));
	*out = buf_view(&b);
	return NULL;
}

struct err *
sql_foreign_of_child(struct arena *a, const struct sql_foreign *k,
    const struct val *row, struct str *out)
{
	return key_of(a, k, row, k->at, out);
}

struct err *
sql_foreign_of_parent(struct arena *a, const struct sql_foreign *k,
    const struct val *row, struct str *out)
{
	return key_of(a, k, row, k->ref_at, out);
}

struct err *
sql_foreign_of_values(struct arena *a, const struct sql_foreign *k,
    const struct val *vals, struct str *out)
{
	return key_of(a, k, vals, NULL, out);
}

struct err *
sql_foreign_spelling(struct arena *a, const struct sql_foreign *k,
    const struct val *row, const uint32_t *at, struct buf *out)
{
	for (uint32_t i = 0; i < k->f->n_columns; i++) {
		struct val v = row[at[i]];

		if (v.null || !carry(k, a, k->parent, k->ref_at[i], &v))
			break;
		TRY(ex_equality_key(a, k->equality[i], &v));
		ex_key_put(out, CL_TAG_NONE, CL_KEY_ASC, v);
	}
	return NULL;
}

struct err *
sql_foreign_values(struct arena *a, const struct sql_foreign *k, struct str key,
    struct val *vals)
{
	struct val ordered[CL_KEY_COLUMNS_MAX];
	struct cur c = cur_of(key);
	bool ok = !k->f->period ||
		  ex_footprint_values(a, k->key->index, key, ordered);

	for (uint32_t i = 0; ok && i < k->f->n_columns; i++) {
		uint32_t p = k->pair[i];

		if (k->f->period)
			vals[p] = ordered[i];
		else
			ok = ex_key_get(
			    &c, CL_KEY_ASC, a, parent_type(k, p), &vals[p]);
	}
	return ok ? NULL
		  : ERR(a, ERRCODE_DATA_CORRUPTED,
			"a key of table \"%.*s\" is malformed",
			STR_FMT(k->parent->name));
}

bool
sql_foreign_as_child(
    struct arena *a, const struct sql_foreign *k, uint32_t pair, struct val *v)
{
	return sql_children_locale(k, pair).len ||
	       carry(k, a, k->child, k->at[pair], v);
}
