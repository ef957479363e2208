/* Makes a row small for storing: its largest values are compressed, and moved
 * to chunks if that is not enough. */
#include "cluster/row.h"
#include "expr/large.h"

#include <stdlib.h>

#include "base/arena_room.h"
#include "base/mutate.h"
#include "cluster/msg.h"

/* A pointer would save nothing on a value of this size. */
#define VALUE_MIN 64u
/* A value below this share of the target stays, unless the row is too big. */
#define TARGET_SHARE      8u
#define TARGETS_PER_CHUNK 8u

struct packer {
	const struct ex_packing *p;
	struct cl_row_col *cols;
	uint32_t n, cap;
	size_t size; /* of the row, as the columns are now */
	size_t target;
	struct buf key, chunk;
};

static void
replace(struct packer *k, struct cl_row_col *col, struct str bytes)
{
	k->size = k->size - col->v.len + bytes.len;
	col->tag = CL_TAG_LARGE;
	col->v = bytes;
}

static void
replace_by(struct packer *k, struct cl_row_col *col, const struct ex_large *v)
{
	struct buf b;

	buf_init(&b, k->p->arena);
	ex_large_put(&b, v);
	replace(k, col, buf_view(&b));
}

/* Deletes the chunks if `stored` is empty. */
static struct err *
write_chunks(struct packer *k, const struct ex_large *v, struct str stored)
{
	for (uint32_t i = 0; i < ex_large_chunks(v); i++) {
		size_t n = stored.len < v->chunk ? stored.len : v->chunk;

		k->key.len = k->chunk.len = 0;
		cl_chunk_key(&k->key, k->p->pk, v->id, i);
		if (n) {
			cl_chunk_row(&k->chunk, str_of(stored.p, n));
			stored = str_skip(stored, n);
		}
		TRY(k->p->write(
		    k->p->arg, buf_view(&k->key), buf_view(&k->chunk)));
	}
	return NULL;
}

/* A value that is written again as it was keeps its chunks. */
static bool
reuse_old(struct packer *k, struct cl_row_col *col)
{
	struct cl_row_cur it;
	struct cl_row_col old;
	struct ex_large v;

	if (!cl_row_is_large(k->p->old))
		return false;
	for (it = cl_row_columns(k->p->old); cl_row_next(&it, &old);)
		if (old.id == col->id && ex_large_pointer(&old, &v) &&
		    v.tag == col->tag && ex_large_matches(&v, col->v)) {
			replace(k, col, old.v);
			return true;
		}
	return false;
}

static struct err *
move_out(struct packer *k, struct cl_row_col *col, struct ex_large *v)
{
	struct str stored = v->compressed ? v->data : col->v;
	size_t chunk = TARGETS_PER_CHUNK * k->target;

	v->stored = (uint32_t)stored.len;
	v->chunk =
	    (uint32_t)(chunk < EX_LARGE_CHUNK_MAX ? chunk : EX_LARGE_CHUNK_MAX);
	v->id = k->p->new_id(k->p->arg);
	ex_large_sign(v, col->v);
	replace_by(k, col, v);
	return write_chunks(k, v, stored);
}

/* Makes one value smaller, as far as its column's STORAGE allows while the row
 * is to get below `goal`. */
static struct err *
shrink(struct packer *k, struct cl_row_col *col, size_t goal)
{
	const struct cl_column *c = cl_table_column_id(k->p->table, col->id);
	uint32_t storage = c ? c->storage : 0;
	bool must = goal == k->p->row_max;
	bool moves =
	    (must || (storage != 'p' && storage != 'm')) &&
	    CL_KEY_PREFIX + CL_CHUNK_KEY_EXTRA + k->p->pk.len <= CL_KEY_MAX;
	struct ex_large v = {.tag = col->tag, .size = (uint32_t)col->v.len};
	size_t rest = k->size - col->v.len;

	if (reuse_old(k, col))
		return NULL;
	if (storage != 'p' && storage != 'e') {
		TRY(arena_room(k->p->arena, col->v.len));
		v.data = ex_large_compress(k->p->arena, col->v);
	}
	v.compressed = v.data.len > 0;
	if (v.compressed && rest + v.data.len + VALUE_MIN <= goal) {
		replace_by(k, col, &v);
		return NULL;
	}
	if (moves)
		return move_out(k, col, &v);
	if (v.compressed && rest + v.data.len + VALUE_MIN <= k->p->row_max)
		replace_by(k, col, &v);
	return NULL;
}

static int
largest_first(const void *left, const void *right)
{
	const struct cl_row_col *const *x = left, *const *y = right;

	if ((*x)->v.len != (*y)->v.len)
		return (*x)->v.len > (*y)->v.len ? -1 : 1;
	return (*x)->id < (*y)->id ? -1 : 1;
}

static struct err *
shrink_to(struct packer *k, size_t goal, size_t least)
{
	struct cl_row_col **order =
	    NEW_N(k->p->arena, struct cl_row_col *, k->n + 1);
	uint32_t n = 0;

	for (uint32_t i = 0; i < k->n; i++)
		if (k->cols[i].tag != CL_TAG_LARGE &&
		    k->cols[i].v.len > least &&
		    !cl_table_in_key(k->p->table, k->cols[i].id))
			order[n++] = &k->cols[i];
	qsort(order, n, sizeof(struct cl_row_col *), largest_first);
	for (uint32_t i = 0; i < n && k->size > goal; i++)
		TRY(shrink(k, order[i], goal));
	return NULL;
}

static bool
keeps(const struct packer *k, uint64_t id)
{
	struct ex_large v;

	for (uint32_t i = 0; i < k->n; i++)
		if (ex_large_pointer(&k->cols[i], &v) && v.id == id)
			return !mutate("carried_chunks_deleted");
	return false;
}

static struct err *
delete_old(struct packer *k)
{
	struct cl_row_cur it;
	struct cl_row_col old;
	struct ex_large v;

	if (!cl_row_is_large(k->p->old) || mutate("old_chunks_kept"))
		return NULL;
	for (it = cl_row_columns(k->p->old); cl_row_next(&it, &old);)
		if (ex_large_pointer(&old, &v) && !keeps(k, v.id))
			TRY(write_chunks(k, &v, STR_NONE));
	return NULL;
}

static struct str
encode(const struct packer *k)
{
	struct ex_large v;
	uint8_t flags = 0;
	struct buf b;

	for (uint32_t i = 0; i < k->n; i++)
		if (ex_large_pointer(&k->cols[i], &v))
			flags = CL_ROW_LARGE;
	buf_init(&b, k->p->arena);
	cl_row_begin(&b, flags);
	for (uint32_t i = 0; i < k->n; i++)
		cl_row_col(&b, k->cols[i].id, k->cols[i].tag, k->cols[i].v);
	return buf_view(&b);
}

static struct err *
too_big(const struct ex_packing *p, size_t size)
{
	struct err *e = ERR(p->arena, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
	    "row is too big: size %zu, maximum size %zu", size, p->row_max);

	e->table = arena_cstr(p->arena, p->table->name);
	err_detail(e, "No further value of the row can be stored in chunks.");
	return err_hint(e, "The limit is row_size_max.");
}

struct err *
ex_large_pack(const struct ex_packing *p, struct str row, struct str *out)
{
	struct packer k = {
	    .p = p, .size = row.len, .target = ex_large_target(p->table)};
	size_t least = k.target / TARGET_SHARE;
	struct cl_row_cur it;
	struct cl_row_col col;

	*out = STR_NONE;
	buf_init(&k.key, p->arena);
	buf_init(&k.chunk, p->arena);
	if (!row.len)
		return delete_old(&k);
	for (it = cl_row_columns(row); cl_row_next(&it, &col);) {
		k.cols =
		    arena_more(p->arena, k.cols, k.n, &k.cap, sizeof *k.cols);
		k.cols[k.n++] = col;
	}
	ASSERT(cl_row_ok(&it));
	if (k.target < p->row_max)
		TRY(shrink_to(
		    &k, k.target, least > VALUE_MIN ? least : VALUE_MIN));
	if (k.size > p->row_max)
		TRY(shrink_to(&k, p->row_max, VALUE_MIN));
	*out = encode(&k);
	if (cl_row_is_signed(row))
		cl_row_sign(*out);
	if (!mutate("newcomer_lost_in_packing"))
		cl_row_set_newcomer(*out, cl_row_is_newcomer(row));
	return out->len > p->row_max ? too_big(p, out->len) : delete_old(&k);
}
