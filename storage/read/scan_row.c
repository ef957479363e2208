#include "storage/read/scan_int.h"

#include "base/mutate.h"
#include "cluster/key.h"
#include "cluster/msg.h"
#include "cluster/row.h"
#include "cluster/scan_hints.h"
#include "expr/table.h"
#include "storage/read/scan_entry.h"
#include "storage/rows/chunks.h"
#include "storage/rows/folded.h"

#define IN_PLACE_MAX 128u
/* A scan may run on the event loop. The gateway evaluates larger values. */
#define LARGE_MAX (4u << 20)

static bool
is_wanted(const struct st_scan_wanted *w, uint32_t id)
{
	return id <= CL_COLUMN_LAST && (w->bits[id / 64] >> (id % 64) & 1);
}

/* Columns are copied as they are encoded. */
static struct str
project(const struct st_scan *s, struct arena *a, struct str value)
{
	struct cl_row_cur it = cl_row_columns(value);
	const uint8_t *from = it.c.p;
	size_t len = CL_ROW_HEADER;
	struct cl_row_col col;
	uint8_t *out;

	if (s->whole_rows)
		return arena_str(a, value);
	/* A large row may leave little. */
	out = arena_alloc_raw(value.len > IN_PLACE_MAX ? s->row : a, value.len);
	memcpy(out, value.p, len);
	for (; it.last_id < s->wanted.last_id && cl_row_step(&it, &col);
	     from = it.c.p) {
		if (!is_wanted(&s->wanted, col.id))
			continue;
		memcpy(out + len, from, (size_t)(it.c.p - from));
		len += (size_t)(it.c.p - from);
	}
	return value.len > IN_PLACE_MAX ? arena_str(a, str_of(out, len))
					: str_of(out, len);
}

/* Whether a column of an open table is read as text is for the filter to say: a
 * block knows of its own new types before the catalog does. */
static struct err *
decode_open(struct st_scan *s, const struct st_scan_found *f)
{
	const struct st_scan_wanted *w = &s->wanted;

	TRY(ex_table_read_stored(
	    s->row, s->table, f->pk, f->value, w->ids, w->n, s->vals));
	for (uint32_t i = 0; i < w->n; i++)
		if (w->types[i] == EX_TEXT)
			TRY(ex_table_as_text(s->row, &s->vals[i]));
	return NULL;
}

static struct err *
left_to_gateway(struct st_scan *s)
{
	return ERR(s->row, ERRCODE_FEATURE_NOT_SUPPORTED,
	    "a large value cannot be evaluated on this storage node");
}

/* Replaces the pointers that expressions read by their values. */
static struct err *
fill_large(struct st_scan *s, struct kv *kv, struct st_scan_found *f)
{
	const struct st_scan_wanted *w = &s->wanted;
	uint32_t *ids = NEW_N(s->row, uint32_t, w->n + 1), n = 0;
	size_t size;

	for (uint32_t i = 0; i < w->n; i++)
		if (w->types[i])
			ids[n++] = w->ids[i];
	size = ex_large_filled_size(f->value, ids, n);
	if (size > LARGE_MAX)
		return left_to_gateway(s);
	if (size > f->value.len)
		TRY(s->env->breathe(s->env->arg, s->row));
	TRY(st_chunks_fill(kv, s->row, s->m->table, cl_key_slot_of(f->key),
	    &(struct cl_row){f->pk, f->value}, ids, n, &f->value));
	return f->value.len ? NULL : left_to_gateway(s);
}

/* Fills s->vals, or sets s->mismatch. */
static inline struct err *
decode(struct st_scan *s, struct kv *kv, const struct st_scan_found *f)
{
	const struct st_scan_wanted *w = &s->wanted;
	struct st_scan_found filled;

	if (cl_row_is_large(f->value)) {
		filled = *f;
		f = &filled;
		TRY(fill_large(s, kv, &filled));
	}
	TRY(s->table->open
		? decode_open(s, f)
		: ex_reader_read(s->reader, s->row, f->pk, f->value, s->vals));
	for (uint32_t i = 0; s->check_types && i < w->n; i++) {
		if (ex_is_plain_text(w->types[i]) &&
		    ex_is_plain_text(s->vals[i].type))
			s->vals[i].type = w->types[i];
		s->mismatch |= w->types[i] && !s->vals[i].null &&
			       s->vals[i].type != w->types[i];
	}
	return NULL;
}

struct err *
st_scan_decode(struct st_scan *s, struct kv *kv, const struct st_scan_found *f)
{
	return decode(s, kv, f);
}

/* The key of a row that was found by an index is its key there, and behind that
 * how long the primary key at its end is. */
struct cl_row
st_scan_page_row(
    const struct st_scan *s, struct arena *a, const struct st_scan_found *f)
{
	size_t len = f->key.len + (s->index ? 2 : 0);
	uint8_t *key = arena_alloc_raw(a, len);

	memcpy(key, f->key.p, f->key.len);
	if (s->index) {
		key[len - 2] = (uint8_t)(f->pk.len >> 8);
		key[len - 1] = (uint8_t)f->pk.len;
	}
	return (struct cl_row){str_of(key, len), project(s, a, f->value)};
}

/* The reverse, for a scan by an index. */
static struct st_scan_found
found_of(struct cl_row row)
{
	struct str key = str_of(row.key.p, row.key.len - 2);
	struct cur tail = cur_of(str_skip(row.key, key.len));

	return (struct st_scan_found){
	    key, str_skip(key, key.len - cur_be16(&tail)), row.value};
}

void
st_scan_add(struct st_scan *s, struct cl_row row)
{
	if (s->n_rows == s->cap_rows) {
		uint32_t cap = s->cap_rows ? s->cap_rows * 2 : 64;

		s->rows = arena_grow(s->job, s->rows,
		    s->cap_rows * sizeof *s->rows, cap * sizeof *s->rows);
		s->cap_rows = cap;
	}
	s->rows[s->n_rows++] = row;
	s->bytes += row.key.len + row.value.len + 8;
	s->full |= s->bytes >= s->bytes_max || s->n_rows >= ST_SCAN_ROWS_FULL;
}

void
st_scan_confirm(
    struct st_scan *s, struct kv *kv, uint32_t first, uint64_t bytes)
{
	uint32_t n = s->n_rows - first;
	struct cl_row *rows =
	    n ? arena_dup(s->job, s->rows + first, n * sizeof *rows) : NULL;

	s->tentative = false;
	s->n_rows = first;
	s->bytes = bytes;
	for (uint32_t i = 0; i < n && !s->err; i++) {
		struct st_scan_found f = found_of(rows[i]);

		if (s->program_calls & s->sandboxed) {
			st_scan_enqueue(s, kv, &f, true);
			continue;
		}
		arena_reset(s->row);
		s->err = decode(s, kv, &f);
		if (!s->err)
			s->err = st_scan_program_take(s, kv, &f);
		if (s->err)
			s->err = err_copy(s->job, s->err);
	}
	st_scan_drain(s);
}

static struct err *
malformed(struct st_scan *s, const char *what)
{
	return ERR(s->job, ERRCODE_DATA_CORRUPTED,
	    "%s of table %u is malformed", what, s->m->table);
}

struct err *
st_scan_accept(struct st_scan *s, struct kv *kv, const struct st_scan_found *f)
{
	struct cl_row_head h;

	s->at.returned++;
	if (s->program && !s->tentative)
		return st_scan_program_take(s, kv, f);
	if (!(s->m->flags & CL_SCAN_COUNT))
		st_scan_add(s, st_scan_page_row(s, s->job, f));
	else if (s->m->flags & CL_SCAN_DIGEST && cl_row_head(f->value, &h))
		s->count += cl_row_digest(f->pk, 0, h.stamp);
	else
		s->count++;
	s->end |= s->m->limit && s->at.returned >= s->m->limit;
	return NULL;
}

struct err *
st_scan_test(struct st_scan *s, bool *passes)
{
	struct ex_ctx ctx = {.arena = s->row,
	    .env = s->env,
	    .row = s->vals,
	    .n_row = s->wanted.n};

	*passes = true;
	return s->filter ? ex_filter_test(s->filter, &ctx, passes) : NULL;
}

static inline struct err *
test_row(
    struct st_scan *s, struct kv *kv, const struct st_scan_found *f, bool *yes)
{
	*yes = true;
	if (s->reader)
		TRY(decode(s, kv, f));
	if (s->filter && !s->mismatch) {
		TRY(st_scan_test(s, yes));
		s->removed += !*yes;
	}
	*yes &= !s->mismatch;
	return NULL;
}

static inline struct err *
take_live(struct st_scan *s, struct kv *kv, const struct st_scan_found *f)
{
	bool yes;

	TRY(test_row(s, kv, f, &yes));
	return yes ? st_scan_accept(s, kv, f) : NULL;
}

bool
st_scan_first_key(struct st_scan *s, struct kv *kv, struct str key,
    struct str value, struct val *out)
{
	struct st_scan_found f = {key, str_skip(key, CL_KEY_PREFIX), value};
	struct ex_ctx ctx = {.arena = s->row,
	    .env = s->env,
	    .row = s->vals,
	    .n_row = s->wanted.n};
	struct cl_row_head h;
	struct err *e;
	bool yes;

	s->scanned++;
	if (!cl_row_head(value, &h))
		s->err = malformed(s, "a row");
	if (s->err || h.flags & CL_ROW_TOMBSTONE || cl_is_chunk(f.pk) ||
	    (s->program->n_plain && ex_program_leaves_plain(s->program, f.pk)))
		return false;
	arena_reset(s->row);
	if (h.flags & CL_ROW_LARGE)
		f.value = arena_str(s->row, value);
	e = test_row(s, kv, &f, &yes);
	if (!e && yes)
		e = ex_program_eval(&ctx, s->program->keys[0].e, out);
	if (e)
		s->err = err_copy(s->job, e);
	return !e && yes;
}

/* `key` is the row's own, or that of the entry by which it was found; `pk` is
 * its primary key. */
static inline void
take_row(struct st_scan *s, struct kv *kv, struct str key, struct str pk,
    struct str value)
{
	struct st_scan_found f = {key, pk, value};
	struct cl_row_head h;
	struct err *e;

	if (!cl_row_head(value, &h)) {
		s->err = malformed(s, "a row");
		return;
	}
	if (h.flags & CL_ROW_TOMBSTONE) {
		s->passed += !s->versions;
		s->astray += s->index && !s->differs;
		return;
	}
	if (cl_is_chunk(pk) && !(s->m->flags & CL_SCAN_VERSIONS))
		return;
	if (s->queue) {
		st_scan_enqueue(s, kv, &f, false);
		return;
	}
	/* Reading its chunks ends the engine's view of the row. */
	if (h.flags & CL_ROW_LARGE)
		f.value = arena_str(s->row, value);
	e = take_live(s, kv, &f);
	if (e)
		s->err = err_copy(s->job, e);
	st_scan_check_full(s);
}

bool
st_scan_columns(
    struct st_scan *s, struct str key, struct str value, size_t *columns)
{
	if (st_index_value_get(key, value, columns))
		return true;
	s->err = malformed(s, "an index entry");
	return false;
}

/* Returns the row with the large values that the index reads. One that lacks a
 * chunk has no entries, and is returned empty. */
static struct str
indexed_row(struct st_scan *s, struct kv *kv, struct str key, struct str pk,
    struct str row)
{
	struct err *e = st_chunks_for_index(kv, s->row, s->index,
	    cl_key_slot_of(key), &(struct cl_row){pk, row}, &row);

	if (e)
		s->err = err_copy(s->job, e);
	return row;
}

/* In a view, an entry may be that of another version of the row. */
static bool
is_entry_of(struct st_scan *s, struct kv *kv, struct str key, struct str pk,
    struct str row)
{
	struct buf entry;
	struct err *e;
	bool in;

	if (!s->index_keys || st_scan_is_tombstone(row) ||
	    mutate("entry_unchecked"))
		return true;
	row = indexed_row(s, kv, key, pk, row);
	if (!row.len)
		return false;
	buf_init(&entry, s->row);
	e = ex_index_row_key(s->row, s->index_keys, pk, row, &entry, &in);
	if (e && st_is_fault(str_c(e->sqlstate)))
		s->err = err_copy(s->job, e);
	return !e && in &&
	       str_eq(buf_view(&entry), str_skip(key, CL_KEY_PREFIX));
}

/* The row of an entry, as of the same moment. */
static void
take_entry(struct st_scan *s, struct kv *kv, struct str key, struct str value)
{
	uint32_t index;
	uint16_t slot;
	struct str rest, row;
	struct str row_key;
	size_t columns;

	if (!st_scan_columns(s, key, value, &columns) ||
	    !cl_key_split(key, &index, &slot, &rest))
		return;
	if (s->entries) {
		enum st_entry_use use = st_entry_read(s, key, value, &row);

		if (use == ST_ENTRY_ROW)
			take_row(s, kv, key, str_skip(rest, columns), row);
		s->removed += use == ST_ENTRY_REJECTED;
		if (use != ST_ENTRY_FETCH)
			return;
	}
	row_key = st_key_of(s->row, s->m->table, slot, str_skip(rest, columns));
	rest = str_skip(row_key, CL_KEY_PREFIX);
	if (!kv_get(kv, KV_ROWS, row_key, &row)) {
		s->astray += !kv_failed(kv) && !s->differs;
		return;
	}
	if (cl_row_is_large(row))
		row = arena_str(s->row, row);
	if (is_entry_of(s, kv, key, rest, row))
		take_row(s, kv, key, rest, row);
}

/* An entry has its row (rows/index.h). */
static void
count_entry(struct st_scan *s)
{
	s->count++;
	s->at.returned++;
	s->end |= s->m->limit && s->at.returned >= s->m->limit;
}

static bool
owns_entry(struct st_scan *s, struct str key, struct str value)
{
	size_t columns;

	return st_scan_columns(s, key, value, &columns) &&
	       (st_scan_owns(s, str_skip(key, CL_KEY_PREFIX + columns)) ||
		   mutate("entries_of_other_shards"));
}

bool
st_scan_pass_filler(struct st_scan *s, struct str key, struct str value)
{
	struct cur id = cur_of(key);

	if (!st_entry_is_filler(value))
		return false;
	s->fillers++;
	s->filler_index = cur_be32(&id);
	return true;
}

void
st_scan_take(struct st_scan *s, struct kv *kv, struct str key, struct str value)
{
	s->scanned++;
	if (value.len == 1 && s->index) {
		if (!st_scan_pass_filler(s, key, value))
			s->err = malformed(s, "an index entry");
		s->passed++;
		return;
	}
	if (!st_scan_asks_for(s, cl_key_slot_of(key)) ||
	    (s->n_owned && s->index && !owns_entry(s, key, value))) {
		uint32_t most = cl_hints_passes(s->m->hints);

		s->passed++;
		s->full |=
		    most && s->passed >= most && s->m->flags & CL_SCAN_ORDERED;
		return;
	}
	arena_reset(s->row);
	if (s->entries_only && !s->differs)
		count_entry(s);
	else if (s->versions)
		st_scan_take_versions(s, kv, key, value);
	else if (s->index)
		take_entry(s, kv, key, value);
	else
		take_row(s, kv, key, str_skip(key, CL_KEY_PREFIX), value);
}

bool
st_scan_in_ranges(const struct st_scan *s, struct str key)
{
	return str_cmp(key, s->m->start) >= 0 &&
	       (!s->m->end.len || str_cmp(key, s->m->end) < 0) &&
	       cl_ranges_have(s->among, s->n_among, key);
}

void
st_scan_take_if(struct st_scan *s, struct kv *kv, const struct ex_index *keys,
    struct str key, struct str value)
{
	struct cl_row_head h;
	struct buf entry;
	struct str pk, row;
	struct err *e;
	uint32_t table;
	uint16_t slot;
	bool in;

	s->scanned++;
	if (!st_scan_asks_for(s, cl_key_slot_of(key))) {
		s->passed++;
		return;
	}
	if (!cl_key_split(key, &table, &slot, &pk) || !cl_row_head(value, &h)) {
		s->err = malformed(s, "a row");
		return;
	}
	if (h.flags & CL_ROW_TOMBSTONE || cl_is_chunk(pk))
		return;
	arena_reset(s->row);
	if (h.flags & CL_ROW_LARGE)
		value = arena_str(s->row, value);
	row = indexed_row(s, kv, key, pk, value);
	if (!row.len)
		return;
	buf_init(&entry, s->row);
	cl_key_prefix(&entry, s->index->id, slot);
	e = ex_index_row_key(s->row, keys, pk, row, &entry, &in);
	if (e)
		s->err = err_copy(s->job, e);
	else if (in && st_scan_in_ranges(
			   s, str_skip(buf_view(&entry), CL_KEY_PREFIX)))
		take_row(s, kv, buf_view(&entry), pk, value);
}
