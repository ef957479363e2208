#include "expr/table.h"

#include "cluster/msg.h"
#include "cluster/row.h"
#include "expr/expr.h"
#include "expr/load_key.h"
#include "expr/pushdown/reader.h"
#include "regress/lib/cu.h"

#define COL(i, n, ty, fl)                                                      \
	{                                                                      \
		.id = (i), .name = {"" n, sizeof(n) - 1}, .type = (ty),        \
		.typmod = -1, .flags = (fl)                                    \
	}

static const struct cl_column two_cols[] = {
    COL(1, "tenant", EX_INT4, CL_COL_NOT_NULL),
    COL(2, "id", EX_TEXT, CL_COL_NOT_NULL),
    COL(3, "n", EX_NUMERIC, 0),
    COL(5, "b", EX_BOOL, 0),
};
static const uint32_t two_key[] = {1, 2};
static const struct cl_table two = {.id = 20000,
    .name = {"two", 3},
    .n_columns = 4,
    .columns = two_cols,
    .n_pkey = 2,
    .pkey = two_key,
    .n_distribute = 1};

static const struct cl_column hidden_cols[] = {
    COL(1, "__block", EX_INT8, CL_COL_NOT_NULL | CL_COL_HIDDEN),
    COL(2, "__row", EX_INT4, CL_COL_NOT_NULL | CL_COL_HIDDEN),
    COL(3, "v", EX_TEXT, 0),
};
static const struct cl_table hidden = {.id = 20001,
    .name = {"hidden", 6},
    .n_columns = 3,
    .columns = hidden_cols,
    .n_pkey = 2,
    .pkey = two_key};

static const struct cl_column open_cols[] = {
    COL(1, "id", EX_INT8, 0),
    COL(2, "v", EX_TEXT, CL_COL_SEEN | CL_COL_MIXED),
};
static const uint32_t one_key[] = {1};
static const struct cl_table open_table = {.id = 20002,
    .name = {"o", 1},
    .open = true,
    .n_columns = 2,
    .columns = open_cols,
    .n_pkey = 1,
    .pkey = one_key};

static struct val
text(const char *s)
{
	return val_str(EX_TEXT, str_c(s));
}

static struct val
num(struct arena *a, const char *s)
{
	struct val v;

	MUST(!ex_in(a, &ex_env_default, EX_NUMERIC, -1, str_c(s), &v));
	return v;
}

static struct str
key_of(struct arena *a, const struct cl_table *t, const struct val *pk)
{
	struct buf b;

	buf_init(&b, a);
	MUST(!ex_table_key(a, t, pk, &b));
	return buf_view(&b);
}

static void
a_row_reads_back_what_was_written(void)
{
	struct arena *a = arena_new(NULL, "test");
	struct val in[4] = {
	    val_int(EX_INT4, -7), text("k"), num(a, "1.50"), val_bool(true)};
	static const uint32_t all[] = {1, 2, 3, 5}, some[] = {5, 1, 5},
			      twice[] = {5, 3, 5};
	struct str key = key_of(a, &two, in);
	struct val out[4];
	struct buf row, t;

	buf_init(&row, a);
	MUST(!ex_table_row(a, &two, in, 54000, &row));
	MUST(!ex_table_read(a, &two, key, buf_view(&row), all, 4, out));
	CHECK(out[0].type == EX_INT4 && out[0].u.i == -7);
	CHECK(out[1].type == EX_TEXT && str_eq(out[1].u.s, STR("k")));
	buf_init(&t, a);
	ex_out(&t, &ex_env_default, out[2]);
	CHECK_STR(buf_cstr(&t), "1.50");
	CHECK(out[3].type == EX_BOOL && out[3].u.b);
	MUST(!ex_table_read(a, &two, key, buf_view(&row), some, 3, out));
	CHECK(out[0].u.b && out[1].u.i == -7 && out[2].u.b);
	MUST(!ex_table_read(a, &two, key, buf_view(&row), twice, 3, out));
	CHECK(!out[0].null && out[0].u.b && !out[1].null && out[2].u.b);
	arena_free(a);
}

static void
nulls_and_key_columns_take_no_room_in_the_row(void)
{
	struct arena *a = arena_new(NULL, "test");
	struct val in[4] = {val_int(EX_INT4, 1), text("k"),
	    val_null(EX_NUMERIC), val_null(EX_BOOL)};
	static const uint32_t all[] = {3, 5};
	struct val out[2];
	struct buf row;

	buf_init(&row, a);
	MUST(!ex_table_row(a, &two, in, 54000, &row));
	CHECK(row.len == CL_ROW_HEADER);
	MUST(!ex_table_read(
	    a, &two, key_of(a, &two, in), buf_view(&row), all, 2, out));
	CHECK(out[0].null && out[0].type == EX_NUMERIC);
	CHECK(out[1].null && out[1].type == EX_BOOL);
	arena_free(a);
}

static void
a_null_key_is_refused_and_names_the_column(void)
{
	struct arena *a = arena_new(NULL, "test");
	struct val pk[2] = {val_int(EX_INT4, 1), val_null(EX_TEXT)};
	struct buf b;
	struct err *e;

	buf_init(&b, a);
	e = ex_table_key(a, &two, pk, &b);
	MUST(e != NULL);
	CHECK(err_is(e, ERRCODE_NOT_NULL_VIOLATION));
	CHECK_STR(e->message, "null value in column \"id\" of relation "
			      "\"two\" violates not-null constraint");
	CHECK_STR(e->column, "id");
	arena_free(a);
}

static void
a_key_above_the_limit_is_refused(void)
{
	struct arena *a = arena_new(NULL, "test");
	char *big = arena_alloc(a, CL_KEY_MAX + 1);
	struct val pk[2] = {val_int(EX_INT4, 1)};
	struct buf b;
	struct err *e;

	memset(big, 'x', CL_KEY_MAX);
	pk[1] = text(big);
	buf_init(&b, a);
	e = ex_table_key(a, &two, pk, &b);
	MUST(e != NULL);
	CHECK(err_is(e, ERRCODE_PROGRAM_LIMIT_EXCEEDED));
	arena_free(a);
}

static void
a_row_above_the_limit_names_column_and_limit(void)
{
	struct arena *a = arena_new(NULL, "test");
	struct val in[3] = {val_int(EX_INT8, 1), val_int(EX_INT4, 1)};
	char *big = arena_alloc(a, 101);
	struct buf row;
	struct err *e;

	memset(big, 'x', 100);
	in[2] = text(big);
	buf_init(&row, a);
	e = ex_table_row(a, &hidden, in, 100, &row);
	MUST(e != NULL);
	CHECK(err_is(e, ERRCODE_PROGRAM_LIMIT_EXCEEDED));
	CHECK_STR(e->column, "v");
	CHECK(strstr(e->message, "maximum size 100") != NULL);
	row.len = 0;
	CHECK(!ex_table_row(a, &hidden, in, 200, &row));
	arena_free(a);
}

static void
the_placement_key_is_the_distribute_by_prefix(void)
{
	struct arena *a = arena_new(NULL, "test");
	struct val x[2] = {val_int(EX_INT4, 9), text("a")};
	struct val y[2] = {val_int(EX_INT4, 9), text("zz")};
	struct val z[2] = {val_int(EX_INT4, 8), text("a")};
	struct str kx = key_of(a, &two, x), ky = key_of(a, &two, y);
	struct str kz = key_of(a, &two, z), p;
	struct buf prefix;

	p = ex_table_placement_key(a, &two, kx);
	CHECK(str_eq(p, ex_table_placement_key(a, &two, ky)));
	CHECK(!str_eq(p, ex_table_placement_key(a, &two, kz)));
	CHECK(ex_table_slot(&two, 256, kx) == ex_table_slot(&two, 256, ky));
	buf_init(&prefix, a);
	ex_table_key_prefix(&prefix, &two, x, 1);
	CHECK(str_eq(p, buf_view(&prefix)));
	arena_free(a);
}

static void
the_placement_key_of_a_hidden_key_is_its_block(void)
{
	struct arena *a = arena_new(NULL, "test");
	struct val x[2] = {val_int(EX_INT8, 77), val_int(EX_INT4, 1)};
	struct val y[2] = {val_int(EX_INT8, 77), val_int(EX_INT4, 2)};
	struct str kx = key_of(a, &hidden, x), ky = key_of(a, &hidden, y);

	CHECK(!str_eq(kx, ky));
	CHECK(str_eq(ex_table_placement_key(a, &hidden, kx),
	    ex_table_placement_key(a, &hidden, ky)));
	arena_free(a);
}

/* Both readers must return the three columns of a table with a load column. */
static void
check_load_row(struct arena *a, const struct cl_table *t, struct str key,
    struct str row, const struct val *wanted)
{
	static const uint32_t ids[] = {1, 2, 3};
	struct val slow[3], fast[3];

	MUST(!ex_table_read(a, t, key, row, ids, 3, slow));
	MUST(!ex_reader_read(
	    ex_reader_new(a, t, ids, 3, NULL), a, key, row, fast));
	for (uint32_t i = cl_table_has_key(t) ? 2 : 0; i < 3; i++) {
		CHECK(ex_equal(ex_const(a, slow[i]), ex_const(a, wanted[i])));
		CHECK(ex_equal(ex_const(a, fast[i]), ex_const(a, wanted[i])));
	}
}

static void
check_load_key(struct val v, struct str bytes, struct str ordinary_bytes)
{
	static const uint32_t third[] = {3};
	struct arena *a = arena_new(NULL, "test");
	struct cl_column columns[] = {hidden_cols[0], hidden_cols[1],
	    COL(3, "id", v.type, CL_COL_NOT_NULL)};
	struct cl_table keyless = hidden, keyed;
	struct val row[3] = {v, val_int(EX_INT4, EX_NO_COUNTER), v};
	struct buf before = {.arena = a}, after = {.arena = a};
	struct str ordinary;

	row[0].type = columns[0].type = ex_block_type(columns, 3);
	keyless.columns = columns;
	keyless.load_key = 3;
	keyed = keyless;
	keyed.pkey = third;
	keyed.n_pkey = 1;
	CHECK(str_eq(key_of(a, &keyless, row), bytes));
	CHECK(str_eq(key_of(a, &keyed, &v), bytes));
	MUST(!ex_table_row(a, &keyless, row, 100, &before));
	check_load_row(a, &keyless, bytes, buf_view(&before), row);
	row[0].null = row[1].null = true;
	MUST(!ex_table_row(a, &keyed, row, 100, &after));
	CHECK(str_eq(buf_view(&before), buf_view(&after)));
	row[0] = ex_block_value(a, columns[0].type, EX_FIRST_BLOCK);
	row[1] = val_int(EX_INT4, 0);
	CHECK(ex_is_load_value(v) && !ex_is_load_value(row[0]));
	ordinary = key_of(a, &keyless, row);
	CHECK(str_eq(ordinary, ordinary_bytes));
	check_load_row(a, &keyless, ordinary, buf_view(&before), row);
	check_load_row(a, &keyed, ordinary, buf_view(&before), row);
	arena_free(a);
}

static void
a_load_key_has_the_bytes_of_the_primary_key(void)
{
	static const uint32_t integers[] = {EX_INT2, EX_INT4, EX_INT8};

	for (size_t i = 0; i < sizeof integers / sizeof *integers; i++)
		check_load_key(val_int(integers[i], 300),
		    STR("\x40\x82\x01\x2c"),
		    STR("\x40\x88\x20\0\0\0\0\0\0\0\x40\x80"));
	check_load_key(val_str(EX_UUID, STR("0123456789abcdef")),
	    STR("\x40"
		"0123456789abcdef\0\x01"),
	    STR("\x40\xff\xff\xff\xff\xff\xff\xff\xff\x20"
		"\0\xff\0\xff\0\xff\0\xff\0\xff\0\xff\0\xff\0\x01\x40\x80"));
}

/* Of both kinds, by the whole key and by its first column. */
static void
check_placed_alike(struct arena *a, struct val v)
{
	struct cl_column cols[] = {
	    COL(1, "a", v.type, 0), COL(2, "b", EX_INT8, 0)};
	struct val pk[] = {v, val_int(EX_INT8, 7)};

	for (uint32_t n = 0; n < 2; n++) {
		struct cl_table declared = {.n_columns = 2,
		    .columns = cols,
		    .n_pkey = 2,
		    .pkey = two_key,
		    .n_distribute = n};
		struct cl_table open = declared;
		struct buf plain, tagged, want;

		open.open = true;
		buf_init(&plain, a);
		buf_init(&tagged, a);
		buf_init(&want, a);
		ex_table_key_prefix(&plain, &declared, pk, 2);
		ex_table_key_prefix(&tagged, &open, pk, 2);
		ex_table_key_prefix(&want, &declared, pk, n ? n : 2);
		CHECK(!str_eq(buf_view(&plain), buf_view(&tagged)));
		CHECK(str_eq(buf_view(&want),
		    ex_table_placement_key(a, &open, buf_view(&tagged))));
		CHECK(ex_table_slot(&open, 4096, buf_view(&tagged)) ==
		      ex_table_slot(&declared, 4096, buf_view(&plain)));
	}
}

static void
a_value_places_rows_alike_in_open_and_declared_tables(void)
{
	static const struct {
		uint32_t type;
		const char *text;
	} values[] = {{EX_BOOL, "t"}, {EX_INT2, "0"}, {EX_INT8, "-70000"},
	    {EX_FLOAT4, "0.1"}, {EX_FLOAT8, "-0"}, {EX_NUMERIC, "1.50"},
	    {EX_TEXT, ""}, {EX_VARCHAR, "ann"}, {EX_BPCHAR, "ann "},
	    {EX_BYTEA, "\\x4600"},
	    {EX_UUID, "a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11"},
	    {EX_DATE, "2024-05-06"}, {EX_TIME, "12:00"},
	    {EX_TIMESTAMP, "2024-05-06 12:00"},
	    {EX_TIMESTAMPTZ, "2024-05-06 12:00+02"}, {EX_INTERVAL, "1 month"},
	    {EX_JSONB, "{\"a\": [1, \"x\"]}"}};
	struct arena *a = arena_new(NULL, "test");

	for (size_t i = 0; i < sizeof values / sizeof *values; i++) {
		struct val v;

		MUST(!ex_in(a, &ex_env_default, values[i].type, -1,
		    str_c(values[i].text), &v));
		check_placed_alike(a, v);
	}
	/* Entries of a unique index may have one. */
	check_placed_alike(a, val_null(EX_TEXT));
	arena_free(a);
}

/* Rows on disk lie where these say. */
static void
placement_keys_have_their_vectors(void)
{
	struct arena *a = arena_new(NULL, "test");
	struct val ann = text("ann"), seven = val_int(EX_INT8, 7);
	struct val one = val_int(EX_INT8, 1), one_point_0 = num(a, "1.0");
	const struct cl_table *t = &open_table;

	CHECK(ex_table_slot(t, 256, key_of(a, t, &ann)) == 29);
	CHECK(ex_table_slot(t, 256, key_of(a, t, &seven)) == 208);
	CHECK(str_eq(ex_table_placement_key(a, t, key_of(a, t, &one)),
	    STR("\x40\x81\x01")));
	CHECK(str_eq(ex_table_placement_key(a, t, key_of(a, t, &one_point_0)),
	    STR("\x40\x40\x81\x01\x0b\x00")));
	arena_free(a);
}

static void
open_tables_keep_types_and_show_mixed_columns_as_text(void)
{
	struct arena *a = arena_new(NULL, "test");
	struct val one[2] = {val_int(EX_INT8, 1), val_int(EX_INT8, 42)};
	struct val dec[2] = {num(a, "1"), val_bool(true)};
	struct str k1 = key_of(a, &open_table, one);
	struct str k2 = key_of(a, &open_table, dec);
	static const uint32_t all[] = {1, 2};
	struct val out[2];
	struct buf row;

	CHECK(!str_eq(k1, k2));
	buf_init(&row, a);
	MUST(!ex_table_row(a, &open_table, one, 54000, &row));
	MUST(!ex_table_read(a, &open_table, k1, buf_view(&row), all, 2, out));
	CHECK(out[0].type == EX_INT8 && out[0].u.i == 1);
	CHECK(out[1].type == EX_TEXT && str_eq(out[1].u.s, STR("42")));
	row.len = 0;
	MUST(!ex_table_row(a, &open_table, dec, 54000, &row));
	MUST(!ex_table_read(a, &open_table, k2, buf_view(&row), all, 2, out));
	CHECK(out[0].type == EX_INT8 && out[0].u.i == 1);
	CHECK(out[1].type == EX_TEXT && !out[1].null);
	arena_free(a);
}

static void
malformed_bytes_are_reported_as_corruption(void)
{
	struct arena *a = arena_new(NULL, "test");
	static const uint32_t all[] = {1, 2, 3, 5};
	struct val in[4] = {
	    val_int(EX_INT4, 1), text("k"), num(a, "2"), val_bool(true)};
	struct str key = key_of(a, &two, in);
	struct val out[4];
	struct err *e;
	struct buf row;

	buf_init(&row, a);
	MUST(!ex_table_row(a, &two, in, 54000, &row));
	e = ex_table_read(
	    a, &two, key, str_of(row.p, row.len - 1), all, 4, out);
	CHECK(e && err_is(e, ERRCODE_DATA_CORRUPTED));
	e = ex_table_read(
	    a, &two, str_of(key.p, 2), buf_view(&row), all, 4, out);
	CHECK(e && err_is(e, ERRCODE_DATA_CORRUPTED));
	arena_free(a);
}

static void
the_row_key_splits_into_its_parts(void)
{
	struct arena *a = arena_new(NULL, "test");
	struct str rest;
	struct buf b;
	uint32_t table;
	uint16_t slot;

	buf_init(&b, a);
	ex_table_row_key(&b, &two, 17, STR("key"));
	MUST(cl_key_split(buf_view(&b), &table, &slot, &rest));
	CHECK(table == two.id && slot == 17 && str_eq(rest, STR("key")));
	arena_free(a);
}

/* Reads the last column of `t` by both decoders, which must agree. */
static struct val
last_column(
    struct arena *a, const struct cl_table *t, struct str key, struct buf *row)
{
	const uint32_t *id = &t->columns[t->n_columns - 1].id;
	struct val slow, fast;

	MUST(!ex_table_read(a, t, key, buf_view(row), id, 1, &slow));
	MUST(!ex_reader_read(
	    ex_reader_new(a, t, id, 1, NULL), a, key, buf_view(row), &fast));
	CHECK(slow.type == fast.type && slow.null == fast.null);
	CHECK(slow.null || slow.u.i == fast.u.i);
	return slow;
}

static void
an_added_column_has_its_missing_value_unless_null_was_written(void)
{
	struct arena *a = arena_new(NULL, "test");
	struct cl_column columns[5] = {[4] = COL(6, "added", EX_INT4, 0)};
	struct val in[5] = {val_int(EX_INT4, 1), text("k"),
	    val_null(EX_NUMERIC), val_null(EX_BOOL), val_null(EX_INT4)};
	struct str key = key_of(a, &two, in);
	struct cl_table wider = two;
	struct buf row;

	memcpy(columns, two_cols, sizeof two_cols);
	columns[4].missing = ex_table_missing(a, val_int(EX_INT4, 7));
	CHECK(str_eq(columns[4].missing, STR("\x02\x0e")));
	wider.columns = columns;
	wider.n_columns = 5;
	buf_init(&row, a);
	MUST(!ex_table_row(a, &two, in, 54000, &row));
	CHECK(last_column(a, &wider, key, &row).u.i == 7);
	row.len = 0;
	MUST(!ex_table_row(a, &wider, in, 54000, &row));
	CHECK(str_eq(
	    str_skip(buf_view(&row), CL_ROW_HEADER), STR("\x06\x00\x00")));
	CHECK(last_column(a, &wider, key, &row).null);
	row.len = 0;
	in[4] = val_int(EX_INT4, 8);
	MUST(!ex_table_row(a, &wider, in, 54000, &row));
	CHECK(last_column(a, &wider, key, &row).u.i == 8);
	arena_free(a);
}

CU_MAIN("table",
    {"an_added_column_has_its_missing_value_unless_null_was_written",
	an_added_column_has_its_missing_value_unless_null_was_written},
    {"a_row_reads_back_what_was_written", a_row_reads_back_what_was_written},
    {"nulls_and_key_columns_take_no_room_in_the_row",
	nulls_and_key_columns_take_no_room_in_the_row},
    {"a_null_key_is_refused_and_names_the_column",
	a_null_key_is_refused_and_names_the_column},
    {"a_key_above_the_limit_is_refused", a_key_above_the_limit_is_refused},
    {"a_row_above_the_limit_names_column_and_limit",
	a_row_above_the_limit_names_column_and_limit},
    {"the_placement_key_is_the_distribute_by_prefix",
	the_placement_key_is_the_distribute_by_prefix},
    {"a_load_key_has_the_bytes_of_the_primary_key",
	a_load_key_has_the_bytes_of_the_primary_key},
    {"the_placement_key_of_a_hidden_key_is_its_block",
	the_placement_key_of_a_hidden_key_is_its_block},
    {"a_value_places_rows_alike_in_open_and_declared_tables",
	a_value_places_rows_alike_in_open_and_declared_tables},
    {"placement_keys_have_their_vectors", placement_keys_have_their_vectors},
    {"open_tables_keep_types_and_show_mixed_columns_as_text",
	open_tables_keep_types_and_show_mixed_columns_as_text},
    {"malformed_bytes_are_reported_as_corruption",
	malformed_bytes_are_reported_as_corruption},
    {"the_row_key_splits_into_its_parts", the_row_key_splits_into_its_parts})
