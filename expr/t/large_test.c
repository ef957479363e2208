#include "expr/large.h"

#include "base/map.h"
#include "expr/table.h"
#include "regress/lib/cu.h"

static const struct cl_column columns[] = {
    {.id = 1, .type = EX_INT4, .typmod = -1},
    {.id = 2, .type = EX_BYTEA, .typmod = -1},
    {.id = 3, .type = EX_BYTEA, .typmod = -1},
};
static const uint32_t ids[] = {1, 2, 3};
static const struct cl_table table = {.id = 20000,
    .name = {"t", 1},
    .n_columns = 3,
    .columns = columns,
    .n_pkey = 1,
    .pkey = ids};
#define PK STR("\x40\x81\x01")

/* The chunks of one row. */
struct store {
	struct arena *arena;
	struct map *chunks;
	uint64_t next_id;
	size_t row_max, written;
	struct str row;
};

static struct store
store_new(void)
{
	struct arena *a = arena_new(NULL, "test");

	return (struct store){a, map_new(a), .row_max = 1u << 20};
}

static uint64_t
new_id(void *arg)
{
	return ++((struct store *)arg)->next_id;
}

static struct err *
write_chunk(void *arg, struct str pk, struct str row)
{
	struct store *s = arg;
	struct str *bytes = NEW(s->arena, struct str);

	MUST(cl_is_chunk(pk) && str_eq(cl_chunk_owner(pk), PK));
	if (!row.len) {
		CHECK(map_get(s->chunks, pk) != NULL);
		(void)map_del(s->chunks, pk);
		return NULL;
	}
	MUST(cl_chunk_bytes(arena_str(s->arena, row), bytes));
	map_put(s->chunks, pk, bytes);
	s->written++;
	return NULL;
}

static struct str *
chunk_of(struct store *s, uint64_t id, uint32_t n)
{
	struct buf key;

	buf_init(&key, s->arena);
	cl_chunk_key(&key, PK, id, n);
	return map_get(s->chunks, buf_view(&key));
}

static struct err *
read_chunks(void *arg, struct str pk, const struct ex_large *v, struct buf *out,
    bool *whole)
{
	CHECK(str_eq(pk, PK));
	for (uint32_t i = 0; *whole && i < ex_large_chunks(v); i++) {
		const struct str *bytes = chunk_of(arg, v->id, i);

		*whole = bytes != NULL;
		if (bytes)
			buf_str(out, *bytes);
	}
	return NULL;
}

static struct err *
pack(struct store *s, struct str row)
{
	struct ex_packing p = {
	    s->arena, &table, s->row_max, PK, s->row, new_id, write_chunk, s};

	return ex_large_pack(&p, row, &s->row);
}

static struct err *
put(struct store *s, struct str x, struct str y)
{
	struct val vals[] = {
	    val_int(EX_INT4, 1), val_str(EX_BYTEA, x), val_str(EX_BYTEA, y)};
	struct buf row;

	buf_init(&row, s->arena);
	TRY(ex_table_row(s->arena, &table, vals, SIZE_MAX, &row));
	return pack(s, buf_view(&row));
}

static struct err *
fill(struct store *s, struct str *row)
{
	return ex_large_fill(s->arena,
	    &(struct ex_chunk_reader){read_chunks, s}, PK, s->row, ids, 3, row);
}

static bool
has(struct store *s, struct str x, struct str y)
{
	struct val vals[2];
	struct str row;

	return !fill(s, &row) &&
	       !ex_table_read(s->arena, &table, PK, row, ids + 1, 2, vals) &&
	       str_eq(vals[0].u.s, x) && str_eq(vals[1].u.s, y);
}

/* Random bytes that repeat after `period`. */
static struct str
noise(struct store *s, size_t size, size_t period)
{
	uint8_t *p = arena_alloc(s->arena, size + 1);
	uint64_t x = cu_seed() + size;

	for (size_t i = 0; i < size; i++) {
		x = x * 6364136223846793005u + 1442695040888963407u;
		p[i] = i < period ? (uint8_t)(x >> 56) : p[i - period];
	}
	return str_of(p, size);
}

static void
formats_have_their_vectors(void)
{
	const struct str pointer =
	    STR("\x01\x06\x01\xac\x02\x40\x64"
		"\x07\0\0\0\0\0\0\0\x08\0\0\0\0\0\0\0\x09\0\0\0\0\0\0\0");
	struct cl_row_col col = {2, CL_TAG_LARGE,
	    STR("\x01\x06\x01\x14\x00\x1a"
		"a\x01\x00\x50"
		"bcdef")};
	struct store s = store_new();
	struct ex_large v;
	struct buf b;

	MUST(ex_large_get(pointer, &v));
	CHECK(v.tag == CL_TAG_TEXT && v.compressed && v.size == 300 &&
	      v.chunk == 64 && v.stored == 100 && v.id == 7 && v.sum[0] == 8 &&
	      v.sum[1] == 9 && ex_large_chunks(&v) == 2);
	buf_init(&b, s.arena);
	ex_large_put(&b, &v);
	CHECK(str_eq(buf_view(&b), pointer));
	for (size_t len = 0; len < pointer.len; len++)
		CHECK(!ex_large_get(str_of(pointer.p, len), &v));
	CHECK(!ex_large_expand(s.arena, &col) && col.tag == CL_TAG_TEXT &&
	      str_eq(col.v, STR("aaaaaaaaaaaaaaabcdef")));
	b.len = 0;
	cl_chunk_key(&b, PK, 7, 2);
	CHECK(str_eq(
	    buf_view(&b), STR("\xff\x40\x81\x01\0\0\0\0\0\0\0\x07\0\0\0\x02")));
	v.id = 0;
	ex_large_sign(&v, STR(""));
	CHECK(
	    v.sum[0] == 0x6001c324468d497fu && v.sum[1] == 0x99aa06d3014798d8u);
	arena_free(s.arena);
}

static void
values_of_all_sizes_come_back_and_leave_no_chunk(void)
{
	static const size_t sizes[] = {
	    0, 65, 7900, 8000, 63999, 64000, 64001, 300000};
	static const size_t periods[] = {1, 20000, SIZE_MAX};
	struct store s = store_new();

	for (size_t i = 0; i < sizeof sizes / sizeof *sizes; i++)
		for (size_t k = 0; k < 9; k++) {
			struct str x = noise(&s, sizes[i], periods[k / 3]);
			struct str y = noise(&s, 70000 + k, periods[k % 3]);

			CHECK(!put(&s, x, y) && has(&s, x, y));
			CHECK(s.row.len < 8100);
			CHECK(cl_row_is_large(s.row) ==
			      (map_count(s.chunks) > 0));
		}
	CHECK(!pack(&s, STR_NONE) && !s.row.len && !map_count(s.chunks));
	arena_free(s.arena);
}

static void
an_unchanged_value_keeps_its_chunks(void)
{
	struct store s = store_new();
	struct str x = noise(&s, 200000, SIZE_MAX);

	CHECK(!put(&s, x, STR("a")) && s.written == 4);
	CHECK(!put(&s, x, STR("b")) && s.written == 4 && has(&s, x, STR("b")));
	CHECK(!pack(&s, s.row) && s.written == 4 && has(&s, x, STR("b")));
	arena_free(s.arena);
}

static void
a_row_above_row_size_max_moves_its_values_out(void)
{
	struct store s = store_new();
	struct str x = noise(&s, 900, SIZE_MAX), y = noise(&s, 800, SIZE_MAX);

	s.row_max = 1024;
	CHECK(!put(&s, x, y) && s.written == 1 && has(&s, x, y));
	s.row_max = 50;
	CHECK(err_is(put(&s, x, y), ERRCODE_PROGRAM_LIMIT_EXCEEDED));
	arena_free(s.arena);
}

static void
missing_and_corrupt_chunks_are_told_apart(void)
{
	struct store s = store_new();
	struct val v;
	struct str row;

	MUST(!put(&s, noise(&s, 200000, SIZE_MAX), STR("")));
	CHECK(err_is(ex_table_read(s.arena, &table, PK, s.row, ids + 1, 1, &v),
	    ERRCODE_FEATURE_NOT_SUPPORTED));
	*chunk_of(&s, 1, 0) = *chunk_of(&s, 1, 1);
	CHECK(err_is(fill(&s, &row), ERRCODE_DATA_CORRUPTED));
	s.chunks = map_new(s.arena);
	CHECK(!fill(&s, &row) && !row.len);
	arena_free(s.arena);
}

CU_MAIN("large", {"formats_have_their_vectors", formats_have_their_vectors},
    {"values_of_all_sizes_come_back_and_leave_no_chunk",
	values_of_all_sizes_come_back_and_leave_no_chunk},
    {"an_unchanged_value_keeps_its_chunks",
	an_unchanged_value_keeps_its_chunks},
    {"a_row_above_row_size_max_moves_its_values_out",
	a_row_above_row_size_max_moves_its_values_out},
    {"missing_and_corrupt_chunks_are_told_apart",
	missing_and_corrupt_chunks_are_told_apart})
