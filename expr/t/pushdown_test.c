/* Scan programs, and the prepared forms of rows and conditions. */
#include <stdio.h>

#include "base/map.h"
#include "cluster/row.h"
#include "expr/pushdown/filter.h"
#include "expr/pushdown/groups.h"
#include "expr/pushdown/keymap.h"
#include "expr/pushdown/reader.h"
#include "expr/pushdown/sandboxed.h"
#include "expr/pushdown/sides.h"
#include "expr/pushdown/top.h"
#include "expr/pushdown/vector.h"
#include "expr/t/calc.h"
#include "regress/lib/cu.h"

#define AGG_SUM_INT4 2108u

static uint64_t state;

static uint32_t
below(uint32_t n)
{
	state = state * 6364136223846793005u + 1442695040888963407u;
	return (uint32_t)(state >> 33) % n;
}

static const char *
hex(struct str s)
{
	struct buf b;

	buf_init(&b, calc_arena());
	for (size_t i = 0; i < s.len; i++)
		buf_printf(&b, "%02x", (uint8_t)s.p[i]);
	return buf_cstr(&b);
}

static struct expr *
column(uint32_t i, uint32_t type)
{
	return ex_column(calc_arena(), i, type, -1);
}

static struct ex_ctx
context(const struct val *row, uint32_t n)
{
	return (struct ex_ctx){.arena = calc_arena(),
	    .env = &ex_env_default,
	    .row = row,
	    .n_row = n};
}

static struct str
encoded(const struct ex_program *p)
{
	struct buf b;

	buf_init(&b, calc_arena());
	ex_program_encode(&b, p);
	return buf_view(&b);
}

/* SELECT $0, count(*), sum($1) GROUP BY $0 */
static struct ex_program
grouping(uint32_t key_type)
{
	struct ex_program p = {
	    .kind = EX_PROGRAM_GROUP, .n_keys = 1, .n_aggs = 2};

	p.keys = NEW(calc_arena(), struct ex_program_key);
	p.keys->e = column(0, key_type);
	p.aggs = NEW_N(calc_arena(), struct ex_program_agg, 2);
	p.aggs[0] = (struct ex_program_agg){
	    .agg = ex_agg(EX_AGG_COUNT_STAR), .type = EX_INT8};
	p.aggs[1] = (struct ex_program_agg){.agg = ex_agg(AGG_SUM_INT4),
	    .type = EX_INT8,
	    .args = {column(1, EX_INT4)},
	    .n_args = 1};
	return p;
}

static struct ex_program
first_rows(uint32_t limit, struct cl_key_order order)
{
	struct ex_program p = {
	    .kind = EX_PROGRAM_TOP, .limit = limit, .n_keys = 2};

	p.keys = NEW_N(calc_arena(), struct ex_program_key, 2);
	p.keys[0] = (struct ex_program_key){column(0, EX_INT4), order};
	p.keys[1] = (struct ex_program_key){column(1, EX_INT4), CL_KEY_ASC};
	return p;
}

static struct ex_program
joining(void)
{
	static uint32_t ids[] = {3};
	struct ex_program p = grouping(EX_INT4);

	p.kind = EX_PROGRAM_ROWS;
	p.n_aggs = 0;
	p.join = (struct ex_program_join){.table = 16385,
	    .columns = ids,
	    .n_columns = 1,
	    .prefix = &p.keys->e,
	    .n_prefix = 1,
	    .cond = column(1, EX_BOOL),
	    .left = true};
	return p;
}

static void
check_golden(struct ex_program p, const char *golden)
{
	struct str bytes = encoded(&p);
	struct ex_program *back;

	if (strcmp(hex(bytes), golden) != 0)
		printf("%s\n", hex(bytes));
	CHECK_STR(hex(bytes), golden);
	CHECK(ex_program_can_travel(calc_arena(), &p));
	MUST(!ex_program_decode(calc_arena(), bytes, &back));
	CHECK(str_eq(encoded(back), bytes));
	for (size_t n = 0; n < bytes.len; n++)
		CHECK(ex_program_decode(
			  calc_arena(), str_of(bytes.p, n), &back) != NULL);
}

static void
programs_keep_their_bytes(void)
{
	check_golden(grouping(EX_INT4),
	    "010100010501021700000002f315140000bc1014010501021700010000");
	check_golden(first_rows(300, CL_KEY_DESC),
	    "0102ac020205010217000003050102170001000000");
	check_golden(joining(),
	    "01030001050102170000000081800101030105010217000005010210000101");
}

static bool
is_refused(struct ex_program p, const char *sqlstate)
{
	struct ex_program *back;
	struct err *e = ex_program_decode(calc_arena(), encoded(&p), &back);

	return e && err_is(e, sqlstate);
}

static void
unsound_programs_are_refused(void)
{
	static const struct ex_agg unknown = {.id = 999999};
	struct ex_program p = grouping(EX_INT4);

	p.aggs[1].args[0] = column(1, EX_TEXT);
	CHECK(is_refused(p, ERRCODE_PROTOCOL_VIOLATION));
	p.aggs[1].agg = &unknown;
	CHECK(is_refused(p, ERRCODE_FEATURE_NOT_SUPPORTED));
	CHECK(is_refused(grouping(EX_JSON), ERRCODE_PROTOCOL_VIOLATION));
	CHECK(
	    is_refused(first_rows(0, CL_KEY_ASC), ERRCODE_PROTOCOL_VIOLATION));
	CHECK(is_refused(first_rows(EX_PROGRAM_LIMIT_MAX + 1, CL_KEY_ASC),
	    ERRCODE_PROTOCOL_VIOLATION));
}

static int64_t
finished(const struct ex_program_agg *call, struct str partial)
{
	struct ex_agg_ctx c = {
	    call->agg, call->type, calc_arena(), context(NULL, 0)};
	void *sum = arena_alloc(calc_arena(), ex_agg_size(call->agg));
	struct val v;

	MUST(!ex_agg_combine(&c, sum, partial) && !ex_agg_finish(&c, sum, &v));
	return v.u.i;
}

/* Key k stands for NULL if it is 0. */
static void
check_groups(uint32_t key_type)
{
	enum { KEYS = 300 };
	struct ex_program p = grouping(key_type);
	struct ex_groups *g = ex_groups_new(calc_arena(), &p);
	int64_t counts[KEYS] = {0}, sums[KEYS] = {0};
	struct val row[3];
	struct ex_ctx ctx = context(row, 2);

	for (uint32_t i = 0; i < 10 * KEYS; i++) {
		uint32_t k = i < KEYS ? i : below(KEYS);

		row[0] = key_type == EX_INT4 ? val_int(EX_INT4, k)
					     : val_double(EX_FLOAT8, k);
		row[0].null = !k;
		row[1] = val_int(EX_INT4, below(1000));
		counts[k]++;
		sums[k] += row[1].u.i;
		MUST(!ex_groups_add(g, &ctx));
	}
	MUST(ex_groups_count(g) == KEYS);
	for (uint32_t k = 0; k < KEYS; k++) {
		struct buf b;

		buf_init(&b, calc_arena());
		MUST(!ex_groups_put(g, k, &b));
		MUST(!ex_program_get_row(calc_arena(), &p, buf_view(&b), row));
		CHECK(row[0].null == !k);
		CHECK(finished(&p.aggs[0], row[1].u.s) == counts[k]);
		CHECK(finished(&p.aggs[1], row[2].u.s) == sums[k]);
	}
}

static void
groups_add_up(void)
{
	state = cu_seed();
	check_groups(EX_INT4);
	check_groups(EX_FLOAT8);
}

static void
computed_rows_keep_their_bytes(void)
{
	struct ex_program p = first_rows(1, CL_KEY_ASC);
	struct val keys[] = {val_int(EX_INT4, -3), val_null(EX_INT4)};
	struct buf b;

	buf_init(&b, calc_arena());
	ex_program_put_keys(&b, &p, keys);
	CHECK_STR(hex(buf_view(&b)), "020000000500000000");
	CHECK(ex_program_get_row(
		  calc_arena(), &p, str_of(b.p, b.len - 1), keys) != NULL);
}

static int
by_bytes(const void *x, const void *y)
{
	return str_cmp(*(const struct str *)x, *(const struct str *)y);
}

static void
top_keeps_what_a_sort_puts_first(void)
{
	enum { ROWS = 400, LIMIT = 25 };

	state = cu_seed();
	for (unsigned o = 0; o < 4; o++) {
		struct ex_program p =
		    first_rows(LIMIT, (struct cl_key_order){o & 1, o >> 1});
		struct ex_top *top = ex_top_new(calc_arena(), &p);
		struct str *all = NEW_N(calc_arena(), struct str, ROWS),
			   kept[LIMIT];
		/* Large enough for replaced rows to be collected. */
		struct str value =
		    str_of(arena_alloc(calc_arena(), 9000), 9000);
		struct val row[2];
		struct ex_ctx ctx = context(row, 2);

		for (uint32_t i = 0; i < ROWS; i++) {
			struct buf b;
			bool admitted;

			row[0] = below(30) ? val_int(EX_INT4, below(40))
					   : val_null(EX_INT4);
			row[1] = val_int(EX_INT4, ROWS - i);
			buf_init(&b, calc_arena());
			for (int k = 0; k < 2; k++)
				ex_key_put(
				    &b, CL_TAG_NONE, p.keys[k].order, row[k]);
			all[i] = buf_view(&b);
			MUST(!ex_top_admits(top, &ctx, &admitted));
			if (admitted)
				ex_top_keep(
				    top, (struct cl_row){all[i], value});
		}
		MUST(ex_top_count(top) == LIMIT);
		for (uint32_t i = 0; i < LIMIT; i++)
			kept[i] = ex_top_row(top, i).key;
		qsort(all, ROWS, sizeof *all, by_bytes);
		qsort(kept, LIMIT, sizeof *kept, by_bytes);
		for (uint32_t i = 0; i < LIMIT; i++)
			CHECK(str_eq(kept[i], all[i]));
	}
}

static void
check_top_of_groups(const struct ex_program *p)
{
	enum { ROWS = 300 };
	struct ex_top *top = ex_top_new(calc_arena(), p);
	uint32_t groups[ROWS], keys[ROWS], kept = 0;

	for (uint32_t i = 0; i < ROWS; i++) {
		struct val row[2];
		struct ex_ctx ctx = context(row, 2);
		bool admitted;

		row[0] = val_int(EX_INT4, groups[i] = below(1 + below(20)));
		row[1] = val_int(EX_INT4, keys[i] = below(12));
		MUST(!ex_top_admits(top, &ctx, &admitted));
		if (admitted)
			ex_top_keep(top, (struct cl_row){str_of(&i, sizeof i),
					     str_of(keys, i)});
	}
	ex_top_finish(top);
	for (uint32_t i = 0; i < ROWS; i++) {
		uint32_t before = 0, lower_keys = 0;

		for (uint32_t k = 0; k < ROWS; k++)
			if (groups[k] == groups[i] &&
			    keys[k] < keys[i] + (k < i && !p->ties)) {
				before++;
				lower_keys |= 1u << keys[k];
			}
		if (p->ties == EX_TIES_DENSE)
			before = (uint32_t)__builtin_popcount(lower_keys);
		if (before >= p->limit)
			continue;
		MUST(kept < ex_top_count(top));
		CHECK(
		    str_eq(ex_top_row(top, kept++).key, str_of(&i, sizeof i)));
	}
	CHECK(kept == ex_top_count(top));
}

static void
top_keeps_the_first_rows_of_each_group(void)
{
	struct ex_program p = first_rows(1, CL_KEY_ASC);

	state = cu_seed();
	p.n_group_keys = 1;
	for (uint32_t i = 0; i < 15; i++) {
		p.limit = 1 + i / 3;
		p.ties = (enum ex_ties)(i % 3);
		check_top_of_groups(&p);
	}
	check_golden(p, "0102050205010217000014050102170001100000");
	p.ties = EX_TIES_LAST;
	check_golden(p, "010205020501021700000c050102170001080000");
}

static const int64_t edges[] = {INT64_MIN, INT64_MIN + 1, INT32_MIN, -65, -1, 0,
    1, 64, INT32_MAX, INT64_MAX};
#define N_EDGES (sizeof edges / sizeof *edges)

static void
check_filter(const struct expr *cond)
{
	struct ex_filter *f = ex_filter_new(calc_arena(), cond);

	for (size_t i = 0; i <= N_EDGES; i++) {
		struct val v = i < N_EDGES ? val_int(EX_INT8, edges[i])
					   : val_null(EX_INT8);
		struct ex_ctx ctx = context(&v, 1);
		bool prepared, plain;

		MUST(!ex_filter_test(f, &ctx, &prepared) &&
		     !ex_test(&ctx, cond, &plain));
		CHECK(prepared == plain);
	}
}

static void
filters_agree_with_evaluation(void)
{
	static const char *const ops[] = {"<", "<=", "=", ">=", ">", "<>"};
	struct expr *list[N_EDGES + 1] = {column(0, EX_INT8)}, *cond;

	for (size_t i = 0; i < N_EDGES; i++) {
		struct expr *args[] = {list[0],
		    ex_const(calc_arena(), val_int(EX_INT8, edges[i]))};

		for (size_t k = 0; k < sizeof ops / sizeof *ops; k++) {
			MUST(!calc_bind(ops[k], args, 2, &cond));
			check_filter(cond);
		}
		list[N_EDGES - i] =
		    i % 3 ? args[1] : ex_const(calc_arena(), val_null(EX_INT8));
	}
	check_filter(ex_op(calc_arena(), EX_IN, EX_BOOL, list, N_EDGES + 1));
}

static void
the_column_map_reads_what_was_written(void)
{
	static const struct cl_column columns[] = {{.id = 1, .type = EX_INT8},
	    {.id = 2, .type = EX_INT8}, {.id = 5, .type = EX_TEXT},
	    {.id = 300, .type = EX_INT8}};
	static const uint32_t pkey[] = {1}, ids[] = {300, 1, 5, 2};
	static const struct cl_table t = {
	    .n_columns = 4, .columns = columns, .n_pkey = 1, .pkey = pkey};
	struct arena *a = calc_arena();
	struct ex_reader *r = ex_reader_new(a, &t, ids, 4, NULL);
	char *text = memset(arena_alloc(a, 40 * N_EDGES), 'x', 40 * N_EDGES);

	for (size_t i = 0; i < N_EDGES; i++) {
		struct val in[] = {val_int(EX_INT8, edges[i]),
		    val_int(EX_INT8, ~edges[i]),
		    val_str(EX_TEXT, str_of(text, 40 * i)),
		    val_int(EX_INT8, edges[i] / 2)};
		struct val out[4];
		struct buf key, value;

		in[3].null = i % 2;
		buf_init(&key, a);
		buf_init(&value, a);
		MUST(!ex_table_key(a, &t, in, &key) &&
		     !ex_table_row(a, &t, in, 1000, &value));
		MUST(!ex_reader_read(
		    r, a, buf_view(&key), buf_view(&value), out));
		CHECK(out[1].u.i == in[0].u.i && out[3].u.i == in[1].u.i);
		CHECK(str_eq(out[2].u.s, in[2].u.s));
		CHECK(in[3].null ? out[0].null : out[0].u.i == in[3].u.i);
		CHECK(ex_reader_read(r, a, buf_view(&key),
			  str_of(value.p, value.len - 1), out) != NULL);
	}
}

static void
sides_and_plain_keys_keep_their_bytes(void)
{
	struct ex_program p = joining();
	struct str plain[] = {STR("a"), STR("b")};
	uint32_t type = EX_TEXT;
	struct ex_program_side side = {.kind = EX_SIDE_LEFT,
	    .keys = &p.keys->e,
	    .n_keys = 1,
	    .types = &type,
	    .n_columns = 1,
	    .n_rows = 1};
	struct buf rows = {.arena = calc_arena()}, scratch = rows;
	struct ex_sides *sides;

	ex_side_put(&rows, &scratch, val_int(EX_INT4, 7));
	ex_side_put(&rows, &scratch, val_null(EX_TEXT));
	side.rows = buf_view(&rows);
	p.sides = &side;
	p.n_sides = 1;
	CHECK(is_refused(p, ERRCODE_PROTOCOL_VIOLATION));
	p.join = (struct ex_program_join){0};
	p.plain = plain;
	p.n_plain = 2;
	check_golden(p, "020300010501021700000000000201610162"
			"010101050102170000011900000103020e00");
	CHECK(!ex_sides_new(calc_arena(), &p, 1, &sides));
	side.n_rows++;
	CHECK(ex_sides_new(calc_arena(), &p, 1, &sides) != NULL);
	plain[1] = plain[0];
	CHECK(is_refused(p, ERRCODE_PROTOCOL_VIOLATION));
}

/* Returns the number of joined rows, or -1 if the node declines. */
static int
count_near(struct ex_sides *sides, double x)
{
	struct val row[] = {
	    ex_point_val(calc_arena(), (struct ex_point){x, 1})};
	struct ex_ctx ctx = {.arena = calc_arena(), .row = row, .n_row = 1};
	bool found = true;
	int n = -1;

	for (ex_sides_begin(sides); found; n++)
		if (ex_sides_next(sides, &ctx, row, &found))
			return -1;
	return n;
}

static void
a_spatial_side_has_rectangles(void)
{
	struct expr *key = ex_column(calc_arena(), 0, EX_POINT, -1);
	struct ex_rects r = {{{{0, 1}, {2, 1}}, {{1, 1}, {4, 2}}}, 1};
	struct ex_program_side side = {
	    .spatial = true, .keys = &key, .n_keys = 1, .n_rows = 1};
	struct ex_program p = {
	    .kind = EX_PROGRAM_ROWS, .sides = &side, .n_sides = 1};
	struct buf rows = {.arena = calc_arena()};
	struct ex_sides *sides;

	ex_side_put_rects(&rows, &r);
	side.rows = buf_view(&rows);
	check_golden(p, "0203000000000001040106010"
			"2d804000000000001212100000000000000000000000000"
			"00f03f0000000000000040000000000000f03f");
	for (r.n = 2; side.n_rows <= EX_SIDES_FANOUT_MAX; side.n_rows++)
		ex_side_put_rects(&rows, &r);
	side.rows = buf_view(&rows);
	CHECK(!ex_sides_new(calc_arena(), &p, 1, &sides));
	CHECK(count_near(sides, 5) == 0);
	CHECK(count_near(sides, 3) == EX_SIDES_FANOUT_MAX);
	CHECK(count_near(sides, 1) == -1);
	side.rows.len--;
	CHECK(ex_sides_new(calc_arena(), &p, 1, &sides) != NULL);
	key->type = EX_INT4;
	CHECK(is_refused(p, ERRCODE_PROTOCOL_VIOLATION));
}

static void
packed_lists_keep_their_bytes(void)
{
	struct expr *args[17] = {column(0, EX_INT4)}, *weaker;
	struct buf b = {.arena = calc_arena()};
	const struct ex_filter *f;

	for (int i = 1; i < 17; i++)
		args[i] = ex_const(b.arena, val_int(EX_INT4, i % 16 * 2));
	ex_filter_encode(&b, ex_op(b.arena, EX_IN, EX_BOOL, args, 17));
	CHECK_STR(hex(buf_view(&b)), "810901091000010217000010"
				     "0404040404040404040404040404043b");
	b.len--;
	CHECK(ex_filter_decode(b.arena, buf_view(&b), &f, &weaker) != NULL);
}

static struct val
random_value(uint32_t type)
{
	static const char *const letters[] = {"a", "b", "%", "\xc3\xa4"};
	struct buf text = {.arena = calc_arena()};
	int64_t small = (int64_t)below(9) - 4;
	struct val v;

	if (!below(30))
		return val_null(type);
	if (type == EX_INT8)
		return val_int(type, below(8) ? small : edges[below(N_EDGES)]);
	if (type == EX_DATE)
		return val_int(type, below(20) ? small : EX_DATE_MAX);
	if (type == EX_TIMESTAMP)
		return val_int(type, small * INT64_C(43200000000));
	if (type == EX_NUMERIC)
		buf_printf(&text, "%.*f", (int)below(3), (double)small / 2);
	for (uint32_t n = below(below(3)   ? 7
				: below(3) ? 16
					   : 90);
	     type == EX_TEXT && n--;)
		buf_str(&text, str_c(letters[below(4)]));
	ASSERT(!ex_in(
	    text.arena, &ex_env_default, type, -1, str_c(buf_cstr(&text)), &v));
	return v;
}

/* Columns 2i and 2i + 1 can be compared. */
static const uint32_t mixed[] = {EX_INT8, EX_INT8, EX_DATE, EX_TIMESTAMP,
    EX_NUMERIC, EX_NUMERIC, EX_TEXT, EX_TEXT};
#define N_MIXED 8u

static struct expr *
random_condition(unsigned depth)
{
	static const char *const ops[] = {
	    "<", "<=", "=", ">=", ">", "<>", "~~", "!~~", "~~", "~~"};
	struct arena *a = calc_arena();
	uint32_t at = below(N_MIXED), kind = below(depth ? 10 : 6);
	uint32_t n = 2 + below(20), side = !below(4);
	struct expr **args = NEW_N(a, struct expr *, n), *e;

	args[0] = column(at, mixed[at]);
	if (kind >= 6) {
		args[0] = random_condition(depth - 1);
		args[1] = random_condition(depth - 1);
		return kind == 6 ? ex_op(a, EX_NOT, EX_BOOL, args, 1)
				 : ex_op(a, kind == 7 ? EX_OR : EX_AND, EX_BOOL,
				       args, 2);
	}
	if (kind == 0)
		return ex_op(
		    a, side ? EX_IS_NULL : EX_IS_NOT_NULL, EX_BOOL, args, 1);
	for (uint32_t i = 1; kind == 1 && i < n; i++)
		args[i] = ex_const(a, random_value(mixed[at]));
	if (kind == 1)
		return ex_op(a, EX_IN, EX_BOOL, args, n);
	args[side] = args[0];
	args[!side] = kind == 2
			  ? column(at ^ 1, mixed[at ^ 1])
			  : ex_const(a, random_value(mixed[at ^ below(2)]));
	ASSERT(
	    !calc_bind(ops[below(mixed[at] == EX_TEXT ? 10 : 6)], args, 2, &e));
	return e;
}

static void
vectors_agree_with_evaluation(void)
{
	enum { N = 600 };
	static struct val rows[N][N_MIXED], one[N];
	const struct ex_vector *columns[N_MIXED];
	uint16_t kept[N];
	uint32_t wrong = 0;

	state = 1;
	for (uint32_t c = 0; c < N_MIXED; c++) {
		for (uint32_t i = 0; i < N; i++)
			rows[i][c] = one[i] = c % 2 && i >= 40
						  ? one[below(40)]
						  : random_value(mixed[c]);
		columns[c] = ex_vector_new(calc_arena(), mixed[c], one, N);
	}
	CHECK(columns[6]->payloads && columns[7]->codes);
	for (int round = 0; round < 500; round++) {
		struct expr *cond = random_condition(2), *weaker;
		struct ex_selection s = {columns, kept, N};
		struct buf b = {.arena = calc_arena()};
		const struct ex_filter *f;

		ex_filter_encode(&b, cond);
		MUST(!ex_filter_decode(b.arena, buf_view(&b), &f, &weaker));
		for (uint32_t i = 0; i < N; i++)
			kept[i] = (uint16_t)i;
		ex_filter_select(f, b.arena, &s);
		for (uint32_t i = 0, next = 0; i < N; i++) {
			struct ex_ctx ctx = context(rows[i], N_MIXED);
			bool selected = next < s.n && kept[next] == i;
			bool plain, prepared, rest;

			next += selected;
			wrong += ex_test(&ctx, cond, &plain) ||
				 ex_filter_test(f, &ctx, &prepared) ||
				 ex_filter_test_rest(f, &ctx, &rest) ||
				 prepared != plain ||
				 (selected && rest) != plain;
		}
	}
	CHECK(wrong == 0);
}

static void
tuples_are_numbered_by_their_key_forms(void)
{
	static const uint32_t types[] = {EX_TEXT, EX_INT8, EX_NUMERIC};
	struct ex_keymap *m = ex_keymap_new(calc_arena(), types, 3, 0);
	struct map *numbers = map_new(calc_arena());

	state = 2;
	for (int i = 0; i < 20000; i++) {
		struct buf key = {.arena = calc_arena()};
		uint32_t next = (uint32_t)map_count(numbers), *known;
		struct val tuple[3];

		for (int k = 0; k < 3; k++)
			ex_key_put(&key, CL_TAG_NONE, CL_KEY_ASC,
			    tuple[k] = random_value(types[k]));
		known = map_get(numbers, buf_view(&key));
		MUST(ex_keymap_find(m, key.arena, tuple) ==
		     (known ? *known : EX_KEYMAP_NONE));
		MUST(ex_keymap_add(m, tuple) == (known ? *known : next));
		if (!known)
			map_put(numbers, buf_view(&key),
			    arena_dup(key.arena, &next, sizeof next));
	}
}

static struct expr *
call_on(const char *name, uint32_t type, const char *second)
{
	struct expr **args = NEW_N(calc_arena(), struct expr *, 2), *e;

	args[0] = column(0, type);
	args[1] = second ? calc_arg(second) : NULL;
	MUST(!calc_bind(name, args, second ? 2 : 1, &e));
	return e;
}

static bool
is_complex(const char *name, uint32_t type, const char *second)
{
	return ex_untrusted_calls(call_on(name, type, second)) &
	       EX_COMPLEX_CALLS;
}

static void
everyday_calls_are_simple(void)
{
	CHECK(!is_complex("*", EX_NUMERIC, "numeric:2"));
	CHECK(!is_complex("+", EX_DATE, "interval:1 day"));
	CHECK(!is_complex("~~*", EX_TEXT, "text:a_"));
	CHECK(!is_complex("->>", EX_JSONB, "text:a"));
	CHECK(!is_complex("@>", EX_JSONB, "jsonb:1"));
	CHECK(is_complex("->>", EX_JSON, "text:a"));
	CHECK(is_complex("~", EX_TEXT, "text:a"));
	CHECK(is_complex("regexp_like", EX_TEXT, "text:a"));
	CHECK(is_complex("substring", EX_TEXT, "text:a"));
	CHECK(is_complex("md5", EX_TEXT, NULL));
	CHECK(is_complex("sqrt", EX_NUMERIC, NULL));
}

/* The third row divides by zero. */
static void
divide_rows(void *arg)
{
	for (int i = -2; i < 3; i++) {
		struct val row = {EX_FLOAT8, .u.d = i}, v;
		struct ex_ctx ctx = context(&row, 1);
		struct err *e = ex_eval(&ctx, arg, &v);

		if (!ex_sandbox->dry)
			CHECK(i ? !e && (int)v.u.d == 8 / i
				: err_is(e, ERRCODE_DIVISION_BY_ZERO));
	}
}

static void
a_prefetch_keeps_values_and_errors(void)
{
	struct expr *args[] = {calc_arg("float8:8"), column(0, EX_FLOAT8)}, *e;

	MUST(!calc_bind("/", args, 2, &e));
	ex_sandbox = ex_sandbox_new(calc_arena(), EX_ALL_CALLS);
	divide_rows(e);
	CHECK(ex_sandbox_wants_prefetch());
	ex_sandbox_prefetch(divide_rows, e);
	divide_rows(e);
	CHECK(!ex_sandbox_wants_prefetch() && !ex_sandbox->failure);
	ex_sandbox = NULL;
}

CU_MAIN("pushdown", {"everyday calls are simple", everyday_calls_are_simple},
    {"a prefetch keeps values and errors", a_prefetch_keeps_values_and_errors},
    {"sides and plain keys keep their bytes",
	sides_and_plain_keys_keep_their_bytes},
    {"a spatial side has rectangles", a_spatial_side_has_rectangles},
    {"packed lists keep their bytes", packed_lists_keep_their_bytes},
    {"vectors agree with evaluation", vectors_agree_with_evaluation},
    {"tuples are numbered by their key forms",
	tuples_are_numbered_by_their_key_forms},
    {"programs keep their bytes", programs_keep_their_bytes},
    {"unsound programs are refused", unsound_programs_are_refused},
    {"groups add up", groups_add_up},
    {"computed rows keep their bytes", computed_rows_keep_their_bytes},
    {"top keeps what a sort puts first", top_keeps_what_a_sort_puts_first},
    {"top keeps the first rows of each group",
	top_keeps_the_first_rows_of_each_group},
    {"filters agree with evaluation", filters_agree_with_evaluation},
    {"the column map reads what was written",
	the_column_map_reads_what_was_written})
