/* base/sorter.h for packed rows, with its runs in the temporary space. */
#include "sql/exec/spill/sorter.h"

#include "base/arena_room.h"
#include "base/sorter.h"
#include "sql/exec/exec_int.h"
#include "sql/exec/row_key.h"
#include "sql/exec/spill/store.h"

#define MERGE_MIN  6u /* runs merged at once */
#define MERGE_MAX  500u
#define RUN_BUFFER 32768u /* memory for reading one run */

struct sql_sorter {
	struct sql_exec *x;
	struct sql_temp *temp;
	struct arena *arena;
	struct sorter *sorter;
	uint32_t width;
	uint64_t count;
	struct buf packed;
	size_t longest; /* record */
	bool reading;
	struct val *row;
};

struct run {
	struct sql_sorter *owner;
	struct sql_store *store;
	struct sql_reader *reader;
};

struct err *
sql_sort_key_put(struct buf *b, const struct sql_sort_key *keys, uint32_t n,
    const struct val *row)
{
	for (const struct sql_sort_key *k = keys; k < keys + n; k++)
		TRY(sql_key_put(b,
		    (struct cl_key_order){k->desc, k->nulls_first},
		    &row[k->out]));
	return NULL;
}

/* ---- runs ---- */

static void *
op_begin(void *owner, struct arena *a)
{
	struct run *r = NEW(a, struct run);

	r->owner = owner;
	r->store = sql_store_on_disk(r->owner->temp, a, 0);
	return r;
}

static struct err *
op_write(void *run, struct str record)
{
	return sql_store_add_bytes(((struct run *)run)->store, record);
}

static struct err *
op_finish(void *run)
{
	return sql_store_flush(((struct run *)run)->store);
}

static struct err *
op_read(void *run, struct str *record)
{
	struct run *r = run;
	bool first = !r->reader;

	if (first)
		r->reader = sql_reader_new(r->store);
	TRY(sql_reader_bytes(r->reader, record));
	if (!record->p)
		sql_store_free(r->store);
	return first ? sql_temp_check(r->owner->temp, r->owner->arena) : NULL;
}

static struct err *
op_corrupt(void *owner)
{
	return sql_temp_corrupt(((struct sql_sorter *)owner)->temp);
}

static struct err *
op_tick(void *owner)
{
	return sql_tick(((struct sql_sorter *)owner)->x);
}

static const struct sorter_ops ops = {
    op_begin, op_write, op_finish, op_read, op_corrupt, op_tick};

static uint32_t
fan_in(const struct sql_sorter *s)
{
	size_t buffer = s->longest > RUN_BUFFER ? s->longest : RUN_BUFFER;
	size_t n = 4 * sql_temp_work_mem(s->temp) / buffer;

	return n < MERGE_MIN   ? MERGE_MIN
	       : n > MERGE_MAX ? MERGE_MAX
			       : (uint32_t)n;
}

/* ---- the interface ---- */

struct sql_sorter *
sql_sorter_new(struct sql_exec *x, uint32_t width, uint64_t top)
{
	struct arena *a = arena_new(x->work, "sort");
	struct sql_sorter *s = NEW(a, struct sql_sorter);

	s->x = x;
	s->temp = sql_temp_of(x);
	s->arena = a;
	s->sorter =
	    sorter_new(a, &ops, s, top <= UINT32_MAX ? (uint32_t)top : 0);
	s->width = width;
	s->row = NEW_N(a, struct val, width + 1);
	buf_init(&s->packed, a);
	return s;
}

struct sql_sorter *
sql_sorter_standalone(struct arena *a, const struct sql_env *env,
    struct sql_source *src, uint32_t width)
{
	struct sql_exec *x = NEW(a, struct sql_exec);

	*x = (struct sql_exec){
	    .arena = a, .work = arena_new(a, "sort"), .env = env, .src = src};
	return sql_sorter_new(x, width, 0);
}

void
sql_sorter_free(struct sql_sorter *s)
{
	if (s)
		arena_free(s->arena);
}

void
sql_sorter_reset(struct sql_sorter *s)
{
	sorter_reset(s->sorter);
	s->count = 0;
	s->longest = 0;
	s->reading = false;
}

/* Counts a row, and returns whether it may be among the top k. */
static bool
admits(struct sql_sorter *s, struct str key)
{
	ASSERT(!s->reading);
	s->count++;
	return sorter_admits(s->sorter, key);
}

static struct err *
add_record(struct sql_sorter *s, struct str key, struct str row)
{
	size_t len = key.len + row.len;

	TRY(arena_room(s->arena, len));
	if (len > SORTER_RECORD_MAX)
		return ERR(s->x->arena, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
		    "row is too large to sort");
	if (len > s->longest)
		s->longest = len;
	TRY(sorter_add(s->sorter, key, row));
	if (sql_temp_should_spill(s->temp, sorter_memory(s->sorter)))
		return sorter_spill(s->sorter);
	return sql_temp_check(s->temp, s->arena);
}

struct err *
sql_sorter_add(struct sql_sorter *s, struct str key, const struct val *row)
{
	if (!admits(s, key))
		return NULL;
	TRY(arena_room(s->arena, key.len + sql_row_bytes(row, s->width)));
	s->packed.len = 0;
	sql_row_pack(&s->packed, row, s->width);
	return add_record(s, key, buf_view(&s->packed));
}

struct err *
sql_sorter_add_packed(struct sql_sorter *s, struct str key, struct str row)
{
	return admits(s, key) ? add_record(s, key, row) : NULL;
}

uint64_t
sql_sorter_count(const struct sql_sorter *s)
{
	return s->count;
}

struct err *
sql_sorter_next(struct sql_sorter *s, struct str *key, struct val **row)
{
	struct str next, packed;

	*row = NULL;
	if (!s->reading) {
		s->reading = true;
		TRY(sorter_finish(s->sorter, fan_in(s)));
	}
	TRY(sorter_next(s->sorter, &next, &packed));
	if (!next.p)
		return NULL;
	*key = next;
	if (!sql_row_unpack(packed, s->row, s->width))
		return sql_temp_corrupt(s->temp);
	*row = s->row;
	return NULL;
}
