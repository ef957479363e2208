/* What the visitors of a walk do with rows. */
#include "expr/guarded.h"
#include "storage/recover/check.h"
#include "storage/rows/books.h"
#include "storage/rows/chunks.h"
#include "storage/rows/slice.h"

#define EXAMPLE_MAX 200u

struct str
st_rc_row_key(struct st_rc_walk *w, const struct cl_table *t, struct str pk)
{
	const uint32_t slots = w->check->recovery->slots;
	struct buf key;

	buf_init(&key, w->arena);
	ex_table_row_key(&key, t,
	    ex_table_key_slot(t,
		cl_catalog_placement(w->check->catalog, t->placement), slots,
		pk),
	    pk);
	return buf_view(&key);
}

struct str
st_rc_get(struct st_rc_walk *w, struct str key)
{
	struct str row;

	return kv_get(w->kv, KV_ROWS, key, &row) ? arena_str(w->arena, row)
						 : STR_NONE;
}

void
st_rc_put(struct st_rc_walk *w, struct str key, struct str row)
{
	const struct st_rc_check *c = w->check;
	struct st_books books;
	struct st_gid gid;

	if (!st_rc_is_here(w, key) || !st_slice_group_of(c->catalog, key, &gid))
		return;
	st_books_open(&books, w->kv, w->arena, c->catalog, gid);
	if (row.len) {
		void *copy = arena_dup(w->arena, row.p, row.len);

		cl_row_set_stamp(copy, c->recovery->newest);
		st_books_put(&books, key, str_of(copy, row.len));
	} else {
		st_books_drop(&books, key);
	}
	st_books_close(&books);
	w->found.repaired += w->counts;
}

struct err *
st_rc_put_values(struct st_rc_walk *w, const struct cl_table *t, struct str key,
    const struct val *vals)
{
	struct buf row;

	buf_init(&row, w->arena);
	TRY(ex_table_row(w->arena, t, vals, CL_VALUE_MAX, &row));
	st_rc_put(w, key, buf_view(&row));
	return NULL;
}

struct err *
st_rc_read(struct st_rc_walk *w, struct str key, struct str row,
    const uint32_t *ids, uint32_t n, struct val *vals)
{
	const struct cl_row in = {str_skip(key, CL_KEY_PREFIX), row};

	if (cl_row_is_large(row))
		TRY(st_chunks_fill(w->kv, w->arena, w->table->id,
		    cl_key_slot_of(key), &in, ids, n, &row));
	return (w->table->open ? ex_table_read_stored : ex_table_read)(
	    w->arena, w->table, in.key, row, ids, n, vals);
}

void
st_rc_violation(struct st_rc_walk *w, const struct cl_table *t,
    const uint32_t *ids, const struct val *vals, uint32_t n)
{
	struct buf line;

	if (!w->counts || ++w->found.violations > ST_RC_LISTED_MAX)
		return;
	buf_init(&line, w->arena);
	for (uint32_t i = 0; i < n; i++)
		buf_printf(&line, "%s%.*s", i ? ", " : "(",
		    STR_FMT(cl_table_column_id(t, ids[i])->name));
	for (uint32_t i = 0; i < n; i++) {
		buf_str(&line, i ? STR(", ") : STR(")=("));
		if (vals[i].null)
			buf_str(&line, STR("null"));
		else
			ex_out_in_message(&line, &ex_env_default, vals[i]);
	}
	buf_str(&w->examples, STR("      "));
	/* A long line ends between two characters. */
	for (size_t i = 0;
	     i < line.len && (i < EXAMPLE_MAX || (line.p[i] & 0xc0) == 0x80);
	     i++)
		buf_u8(&w->examples, line.p[i] < ' ' ? '?' : line.p[i]);
	buf_printf(&w->examples, "%s)\n", line.len > EXAMPLE_MAX ? "..." : "");
}
