#include "expr/pushdown/import.h"

#include "base/mutate.h"
#include "cluster/msg.h"
#include "cluster/token.h"
#include "expr/large.h"
#include "expr/table.h"

/* With one bit set for each key, fewer than 1 % of the others pass. */
#define BYTES_PER_KEY 16u

/* ---- the filter ---- */

static uint64_t
hash_of(struct str key)
{
	struct str pk = str_skip(key, CL_KEY_PREFIX);

	if (cl_is_chunk(pk) && !mutate("chunk_filtered_alone"))
		pk = cl_chunk_owner(pk);
	return cl_token(pk) ^ cl_token(str_of(key.p, sizeof(uint32_t)));
}

void
ex_changes_add(uint8_t *filter, size_t size, struct str key)
{
	uint64_t hash = hash_of(key);

	filter[hash / 8 & (size - 1)] |= (uint8_t)(1u << hash % 8);
}

bool
ex_changes_have(struct str filter, struct str key)
{
	uint64_t hash;

	if (!filter.len)
		return false;
	hash = hash_of(key);
	return (uint8_t)filter.p[hash / 8 & (filter.len - 1)] >> hash % 8 & 1;
}

size_t
ex_changes_fold(uint8_t *filter, size_t size, uint64_t keys)
{
	while (keys && size / 2 >= keys * BYTES_PER_KEY) {
		size /= 2;
		for (size_t i = 0; i < size; i++)
			filter[i] |= filter[size + i];
	}
	return keys ? size : 0;
}

/* ---- rows ---- */

static bool
can_fail(const struct cl_index *x)
{
	bool computes = x->where.len > 0;

	for (uint32_t i = 0; i < x->n_columns; i++)
		computes |= x->columns[i].expr.len > 0;
	return computes;
}

struct err *
ex_import_open(struct arena *a, const struct cl_catalog *c,
    const struct cl_table *t, struct ex_import *x)
{
	const struct cl_index *index;
	uint32_t cap = 0;

	x->table = t;
	x->indexes = NULL;
	x->n_indexes = 0;
	for (size_t at = 0; (index = cl_index_each(c, t->id, &at));) {
		if (!index->entries && !can_fail(index))
			continue;
		x->indexes = arena_more(a, x->indexes, x->n_indexes, &cap,
		    sizeof(struct ex_index *));
		TRY(ex_index_open(a, t, index, &x->indexes[x->n_indexes++]));
	}
	return NULL;
}

bool
ex_import_reads(const struct ex_import *x, uint32_t column)
{
	for (uint32_t i = 0; i < x->n_indexes; i++) {
		uint32_t n;
		const uint32_t *ids = ex_index_inputs(x->indexes[i], &n);

		while (ex_index_definition(x->indexes[i])->entries && n--)
			if (ids[n] == column)
				return true;
	}
	return false;
}

/* Returns false if the row is malformed. */
static bool
inspect(const struct ex_import *x, struct str row, bool *needs_chunks)
{
	struct cl_row_cur it;
	struct cl_row_col col;
	struct ex_large large;

	if (!cl_row_open(row, &it))
		return false;
	while (cl_row_step(&it, &col))
		*needs_chunks |= col.tag == CL_TAG_LARGE &&
				 ex_large_pointer(&col, &large) &&
				 ex_import_reads(x, col.id);
	return cl_row_ok(&it);
}

static struct err *
put_entry(const struct ex_import *x, struct arena *a, uint32_t i,
    const struct ex_entry *entry)
{
	const struct cl_table *t = ex_index_definition(x->indexes[i])->entries;
	struct buf value;

	if (!entry->in)
		return NULL;
	buf_init(&value, a);
	TRY(ex_table_row(a, t, entry->vals, CL_VALUE_MAX, &value));
	return x->put(x->arg, t, entry->key, buf_view(&value));
}

/* Replicas derive the local indexes. An expression that had a value in the old
 * cluster may lack one here, and they would only mark the index as failed. */
static struct err *
index_row(
    const struct ex_import *x, struct arena *a, uint32_t i, struct cl_row row)
{
	const struct ex_index *index = x->indexes[i];
	struct ex_entry entry;
	struct buf key;

	if (ex_index_definition(index)->entries) {
		TRY(ex_index_row_entry(a, index, row.key, row.value, &entry));
		return put_entry(x, a, i, &entry);
	}
	buf_init(&key, a);
	return cl_row_is_large(row.value) ? NULL
					  : ex_index_row_key(a, index, row.key,
						row.value, &key, &entry.in);
}

struct err *
ex_import_row(
    const struct ex_import *x, struct arena *a, struct str pk, struct str value)
{
	bool needs_chunks = false;

	if (pk.len > CL_KEY_MAX || value.len > CL_VALUE_MAX ||
	    !inspect(x, value, &needs_chunks))
		return ERR(a, ERRCODE_DATA_CORRUPTED,
		    "the backup has a malformed row of \"%.*s\"",
		    STR_FMT(x->table->name));
	cl_row_set_newcomer(value, false);
	cl_row_set_stamp((void *)(uintptr_t)value.p, 0);
	TRY(x->put(x->arg, x->table, pk, value));
	if (cl_is_chunk(pk))
		return NULL;
	if (needs_chunks)
		return x->postpone(x->arg, pk);
	for (uint32_t i = 0; i < x->n_indexes; i++)
		TRY(index_row(x, a, i, (struct cl_row){pk, value}));
	return NULL;
}

struct err *
ex_import_entries(const struct ex_import *x, struct arena *a, struct str pk,
    const struct val *row)
{
	struct ex_entry entry;

	for (uint32_t i = 0; i < x->n_indexes; i++) {
		if (!ex_index_definition(x->indexes[i])->entries)
			continue;
		TRY(ex_index_entry(a, x->indexes[i], row, pk, &entry));
		TRY(put_entry(x, a, i, &entry));
	}
	return NULL;
}

struct err *
ex_import_duplicate(struct arena *a)
{
	return err_detail(
	    ERR(a, ERRCODE_UNIQUE_VIOLATION,
		"the restored rows violate a primary key or unique index"),
	    "Keys that differed in the backup are equal in this cluster.");
}
