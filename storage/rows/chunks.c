#include "storage/rows/chunks.h"

#include "base/mutate.h"
#include "expr/series/chunk.h"
#include "storage/rows/derive_cache.h"

int64_t
st_row_weight(struct str key, struct str value)
{
	return cl_key_is_chunk(key) ? 0 : ex_chunk_weight(value);
}

struct reader {
	struct kv *kv;
	uint32_t table;
	uint16_t slot;
	struct buf key;
	const struct map *pending; /* or NULL */
};

static bool
get_chunk(struct reader *r, struct str pk, const struct ex_large *v, uint32_t n,
    struct str *bytes)
{
	const struct cl_write *w;
	struct str row;

	r->key.len = 0;
	cl_key_prefix(&r->key, r->table, r->slot);
	cl_chunk_key(&r->key, pk, v->id, n);
	w = r->pending ? map_get(r->pending, buf_view(&r->key)) : NULL;
	if (w)
		return w->value.len && cl_chunk_bytes(w->value, bytes);
	return kv_get(r->kv, KV_ROWS, buf_view(&r->key), &row) &&
	       cl_chunk_bytes(row, bytes);
}

static struct err *
read_chunks(void *arg, struct str pk, const struct ex_large *v, struct buf *out,
    bool *whole)
{
	struct str bytes;

	for (uint32_t i = 0; *whole && i < ex_large_chunks(v); i++) {
		*whole = get_chunk(arg, pk, v, i, &bytes);
		if (*whole)
			buf_str(out, bytes);
	}
	return NULL;
}

/* Chunks come and go in the order of their keys, so this tells quickly that a
 * value is incomplete. */
static bool
has_ends(
    struct reader *r, const struct cl_row *row, const uint32_t *ids, uint32_t n)
{
	struct cl_row_cur it = cl_row_columns(row->value);
	struct cl_row_col col;
	struct ex_large v;
	struct str bytes;

	while (cl_row_next(&it, &col))
		for (uint32_t i = 0; i < n; i++)
			if (ids[i] == col.id && ex_large_pointer(&col, &v) &&
			    !(get_chunk(r, row->key, &v,
				  ex_large_chunks(&v) - 1, &bytes) &&
				get_chunk(r, row->key, &v, 0, &bytes)))
				return false;
	return true;
}

static struct err *
fill_from(struct reader r, struct arena *a, const struct cl_row *row,
    const uint32_t *ids, uint32_t n, struct str *out)
{
	*out = STR_NONE;
	buf_init(&r.key, a);
	if (!has_ends(&r, row, ids, n))
		return NULL;
	return ex_large_fill(a, &(struct ex_chunk_reader){read_chunks, &r},
	    row->key, row->value, ids, n, out);
}

struct err *
st_chunks_fill(struct kv *kv, struct arena *a, uint32_t table, uint16_t slot,
    const struct cl_row *row, const uint32_t *ids, uint32_t n, struct str *out)
{
	return fill_from((struct reader){kv, table, slot, .pending = NULL}, a,
	    row, ids, n, out);
}

/* ---- indexes ---- */

struct err *
st_chunks_for_index(struct kv *kv, struct arena *a,
    const struct cl_index *index, uint16_t slot, const struct cl_row *row,
    struct str *out)
{
	return st_chunks_for_index_after(kv, NULL, a, index, slot, row, out);
}

struct err *
st_chunks_for_index_after(struct kv *kv, const struct map *pending,
    struct arena *a, const struct cl_index *index, uint16_t slot,
    const struct cl_row *row, struct str *out)
{
	uint32_t ids[EX_INDEX_IDS_MAX];

	*out = row->value;
	if (!cl_row_is_large(row->value))
		return NULL;
	return fill_from(
	    (struct reader){kv, index->table, slot, .pending = pending}, a,
	    &(struct cl_row){arena_str(a, row->key), arena_str(a, row->value)},
	    ids, ex_large_index_ids(index, ids), out);
}

/* Returns a column with id 0 if the row has none with that id. */
static struct cl_row_col
column_of(struct str row, uint32_t id)
{
	struct cl_row_cur it = cl_row_columns(row);
	struct cl_row_col col;

	while (cl_row_next(&it, &col) && col.id != id)
		;
	return cl_row_ok(&it) ? col : (struct cl_row_col){.id = 0};
}

/* Whether the index reads a pointer: any, or the one with that value id. */
static bool
reads_pointer(const struct cl_index *index, struct str row, const uint64_t *id)
{
	uint32_t ids[EX_INDEX_IDS_MAX], n = ex_large_index_ids(index, ids);
	struct ex_large v;

	for (uint32_t i = 0; i < n; i++) {
		struct cl_row_col col = column_of(row, ids[i]);

		if (ex_large_pointer(&col, &v) && (!id || v.id == *id))
			return true;
	}
	return false;
}

bool
st_chunks_indexed(const struct cl_index *index, struct str row)
{
	return cl_row_is_large(row) && reads_pointer(index, row, NULL);
}

bool
st_chunks_present(struct kv *kv, const struct map *pending, struct arena *a,
    const struct cl_index *index, uint16_t slot, const struct cl_row *row)
{
	uint32_t ids[EX_INDEX_IDS_MAX], n = ex_large_index_ids(index, ids);
	struct reader r = {kv, index->table, slot, .pending = pending};
	struct ex_large v;
	struct str bytes;

	buf_init(&r.key, a);
	if (!has_ends(&r, row, ids, n))
		return false;
	for (uint32_t i = 0; i < n; i++) {
		struct cl_row_col col = column_of(row->value, ids[i]);

		if (!ex_large_pointer(&col, &v))
			continue;
		for (uint32_t k = 1; k + 1 < ex_large_chunks(&v); k++)
			if (!get_chunk(&r, row->key, &v, k, &bytes))
				return false;
	}
	return true;
}

static bool
same_column(struct str was, struct str is, uint32_t id)
{
	struct cl_row_col x = column_of(was, id), y = column_of(is, id);

	return x.id == y.id && x.tag == y.tag && str_eq(x.v, y.v);
}

bool
st_chunks_unchanged(const struct cl_index *index, struct str was, struct str is)
{
	uint32_t ids[EX_INDEX_IDS_MAX], n = ex_large_index_ids(index, ids);

	if (!was.len || !is.len)
		return false;
	for (uint32_t i = 0; i < n; i++)
		if (!same_column(was, is, ids[i]))
			return false;
	for (uint32_t i = 0; index->covering && i < index->n_include; i++)
		if (!same_column(was, is, index->include[i]))
			return false;
	return true;
}

/* A corrupt value has no entries. A read of it reports the error. */
static struct str
filled(struct st_indexes *x, struct st_index *i, struct kv *kv, struct arena *a,
    struct str key, struct str row)
{
	struct cl_row in = {str_skip(key, CL_KEY_PREFIX), row};
	struct err *e =
	    st_chunks_for_index(kv, a, i->def, cl_key_slot_of(key), &in, &row);

	if (e && st_is_fault(str_c(e->sqlstate)))
		st_index_fail(x, i, kv, e);
	return e ? STR_NONE : row;
}

/* Returns true if *d has a precomputed result, for which only a projection
 * needs the values assembled. Otherwise it has the filled row. */
static bool
find_version(struct st_indexes *x, struct st_index *i, struct kv *kv,
    struct arena *a, const struct cl_row *row, struct st_derived *d)
{
	bool found = false;

	*d = (struct st_derived){
	    .pk = str_skip(row->key, CL_KEY_PREFIX), .row = row->value};
	if (x->precomputed && !i->broken && st_chunks_indexed(i->def, d->row)) {
		if (!st_chunks_present(kv, NULL, a, i->def,
			cl_key_slot_of(row->key),
			&(struct cl_row){d->pk, d->row}))
			d->row = STR_NONE;
		else
			found =
			    st_derive_cache_get(x->precomputed, a, i->def, d);
	}
	if (!found || i->def->covering)
		d->row = filled(x, i, kv, a, row->key, d->row);
	d->done = found || !d->row.len;
	return found;
}

static void
change_in(struct st_indexes *x, uint32_t i, struct kv *kv, struct str key,
    struct str was, struct str is)
{
	struct arena *a = arena_new(x->arena, "large values");
	struct st_index *list = x->list;
	uint32_t n = x->n;
	struct st_derived old, new;
	bool has_old =
	    find_version(x, &list[i], kv, a, &(struct cl_row){key, was}, &old);
	bool has_new =
	    find_version(x, &list[i], kv, a, &(struct cl_row){key, is}, &new);

	x->list = &list[i];
	x->n = 1;
	if (has_old || has_new)
		st_index_change_derived(x, x->list, kv, key, &old, &new);
	else if (old.row.len || new.row.len)
		st_indexes_change(x, kv, key, old.row, new.row);
	x->list = list;
	x->n = n;
	arena_free(a);
}

void
st_chunks_change_row(struct st_indexes *x, struct kv *kv, struct str key,
    struct str was, struct str is)
{
	if (!x->n || !(cl_row_is_large(was) || cl_row_is_large(is))) {
		st_indexes_change(x, kv, key, was, is);
		return;
	}
	if (was.len)
		was = arena_str(x->arena, was);
	for (uint32_t i = 0; i < x->n; i++)
		if (!st_chunks_unchanged(x->list[i].def, was, is))
			change_in(x, i, kv, key, was, is);
}

void
st_chunks_complete_row(
    struct st_indexes *x, struct kv *kv, struct str key, struct str row)
{
	for (uint32_t i = 0; i < x->n; i++)
		if (!st_index_has_row(x, &x->list[i], kv, key, row))
			change_in(x, i, kv, key, STR_NONE, row);
}

void
st_chunks_change_chunk(
    struct st_indexes *x, struct kv *kv, struct str key, bool comes)
{
	struct str pk = str_skip(key, CL_KEY_PREFIX), row;
	uint64_t id = cl_chunk_value_id(pk);
	struct arena *a;
	struct buf owner;

	if (!x->n || mutate("chunks_not_indexed"))
		return;
	a = arena_new(x->arena, "owner of a chunk");
	buf_init(&owner, a);
	buf_put(&owner, key.p, CL_KEY_PREFIX);
	buf_str(&owner, cl_chunk_owner(pk));
	if (kv_get(kv, KV_ROWS, buf_view(&owner), &row) &&
	    cl_row_is_large(row)) {
		row = arena_str(a, row);
		for (uint32_t i = 0; i < x->n; i++)
			if (reads_pointer(x->list[i].def, row, &id))
				change_in(x, i, kv, buf_view(&owner),
				    comes ? STR_NONE : row,
				    comes ? row : STR_NONE);
	}
	arena_free(a);
}
