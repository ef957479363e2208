#include "expr/guarded.h"
#include "storage/recover/check.h"
#include "storage/rows/books.h"
#include "storage/rows/chunks.h"
#include "storage/rows/slice.h"

#define JOB_ROWS    1024u
#define JOB_BYTES   (1u << 20)
#define EXAMPLE_MAX 200u

struct step {
	struct st_rc_walk *walk;
	struct arena *arena;
	struct buf from;
	struct st_rc_found found; /* before the job */
	size_t listed;
	struct str last; /* the job's last key; empty: it found no row */
	struct err *error;
};

/* The rows are copied first, because visitors write to the table. */
static struct cur
read_rows(struct kv *kv, const struct step *s)
{
	const struct str table = str_of(s->from.p, sizeof(uint32_t));
	struct kv_cur *c = kv_open(kv, KV_ROWS);
	struct buf rows;
	struct str k, v;
	bool more = kv_seek(c, buf_view(&s->from), &k, &v);

	buf_init(&rows, s->arena);
	for (uint32_t n = 0; more && str_has_prefix(k, table) && n < JOB_ROWS &&
			     rows.len < JOB_BYTES;
	     n++, more = kv_next(c, &k, &v)) {
		buf_lenstr(&rows, k);
		buf_lenstr(&rows, v);
	}
	kv_close(c);
	return cur_of(buf_view(&rows));
}

static void
step_job(struct kv *kv, void *arg)
{
	struct step *s = arg;
	struct st_rc_walk *w = s->walk;

	arena_reset(s->arena);
	w->kv = kv;
	w->arena = arena_new(s->arena, "row");
	w->found = s->found;
	w->examples.len = s->listed;
	s->last = STR_NONE;
	s->error = NULL;
	if (w->once) {
		s->error = w->visit(w, STR_NONE, STR_NONE);
		return;
	}
	for (struct cur rows = read_rows(kv, s);
	     rows.left && !s->error && !kv_failed(kv);) {
		arena_reset(w->arena);
		s->last = cur_lenstr(&rows);
		s->error = w->visit(w, s->last, cur_lenstr(&rows));
	}
}

struct err *
st_rc_walk(struct st_rc_walk *w)
{
	struct st_recovery *r = w->check->recovery;
	struct st_scratch *scratch = st_scratch_new(r->client, "check");
	struct step s = {.walk = w, .arena = arena_new(scratch->arena, "job")};
	struct str examples;

	arena_limit(scratch->arena, 0);
	buf_init(&w->examples, scratch->arena);
	buf_init(&s.from, scratch->arena);
	cl_key_prefix(&s.from, w->table->id, 0);
	do {
		if (engine_run_slow(w->check->target->engine, ST_LANE_META,
			ENGINE_WRITE, step_job, &s) != ENGINE_OK)
			s.error = ERR(s.arena, ERRCODE_DISK_FULL,
			    "not enough disk space for the recovery");
		s.found = w->found;
		s.listed = w->examples.len;
		s.from.len = 0;
		buf_str(&s.from, cl_key_after(s.arena, s.last));
	} while (s.last.len && !s.error);
	if (s.error)
		s.error = err_copy(r->arena, s.error);
	examples = buf_view(&w->examples);
	buf_init(&w->examples, r->arena);
	buf_str(&w->examples, examples);
	st_scratch_free(scratch);
	return s.error;
}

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

	if (!st_slice_group_of(c->catalog, key, &gid))
		return;
	st_books_open(
	    &books, w->kv, w->arena, c->catalog, gid, c->target->gaps);
	if (row.len) {
		void *copy = arena_dup(w->arena, row.p, row.len);

		cl_row_set_stamp(copy, c->recovery->newest);
		st_books_put(&books, key, str_of(copy, row.len));
	} else {
		st_books_drop(&books, key);
	}
	st_books_close(&books);
	w->found.repaired++;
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

	if (++w->found.violations > ST_RC_LISTED_MAX)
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
