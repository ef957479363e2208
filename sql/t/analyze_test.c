#include <math.h>

#include "cluster/t/vec.h"
#include "expr/sample/sample.h"
#include "expr/table.h"
#include "sql/analyze/analyze.h"

/* ---- the stored form ---- */

#define ZERO  "0000000000000000"
#define HALF  "000000000000e03f"
#define TWO   "0000000000000040"
#define WORDS "19 00 02" HALF TWO ZERO "01 0261 0000803e 02 0261 0262"

static const char golden[] =
    "01 09 04 03"
    "01 02" WORDS "03 0261 0262 00"
    "01 15" HALF "01 00 01" TWO "01 0174 0000803e" HALF TWO
    "01 16 01 01 00 0165" WORDS "19 0261 0000803e 0000803e"
    "01 02 01" TWO TWO "01 01 00" HALF;

static void
decode_any(struct str bytes)
{
	struct arena *a = arena_new(NULL, "hostile");
	const struct sql_statistics *s = sql_statistics_decode(a, bytes);

	if (s)
		CHECK(sql_statistics_decode(a, sql_statistics_encode(a, s)) !=
		      NULL);
	arena_free(a);
}

static void
statistics_match_their_vector(void)
{
	struct arena *a = vec_arena();
	const struct val v[] = {val_str(EX_TEXT, STR("a")),
	    val_str(EX_TEXT, STR("b")), val_null(EX_TEXT)};
	const float quarter = 0.25f;
	const double two[] = {2, 2};
	const struct str term = STR("t");
	const struct sql_distribution *plain = NULL;
	const struct sql_column_statistics column = {2,
	    {EX_TEXT, 0, 2, 0.5, 2, 0, 1, v, &quarter, .n_bounds = 2,
		.bounds = v},
	    v};
	const struct sql_index_statistics index = {
	    21, 0.5, 1, &plain, two, 1, &term, &quarter, 0.5, 2};
	const struct sql_extended_statistics extended = {22, 1,
	    &(struct sql_extended_key){0, STR("e"), &column.values}, 1,
	    &column.column, two, 1, &(struct sql_dependency){1, 0, 0.5}, 1, v,
	    &quarter, &quarter};
	const struct sql_statistics s = {9, 4, 3, 1, 1, 1, &column, &index,
					&extended},
				    *back;
	struct buf b;

	buf_init(&b, a);
	buf_str(&b, sql_statistics_encode(a, &s));
	GOLDEN(&b, golden);
	back = sql_statistics_decode(a, buf_view(&b));
	CHECK(back && str_eq(sql_statistics_encode(a, back), buf_view(&b)));
	vec_hostile(buf_view(&b), decode_any);
	b.p[0]++;
	CHECK(!sql_statistics_decode(a, buf_view(&b)));
}

/* ---- estimates ---- */

#define ROWS 40000u

static const struct cl_column columns[] = {
    {1, STR("id"), EX_INT4, .typmod = -1},
    {2, STR("clustered"), EX_INT4, .typmod = -1},
    {3, STR("skewed"), EX_INT4, .typmod = -1}};
static const struct cl_table table = {.id = CL_ID_FIRST,
    .n_columns = 3,
    .columns = columns,
    .n_pkey = 1,
    .pkey = &columns[0].id};

static struct ex_row_sample *
sample_of(
    struct arena *a, const struct cl_catalog *c, uint32_t from, uint32_t to)
{
	struct ex_row_sample *s = ex_sample_new(a, c, &table, 3000, SIZE_MAX);
	struct buf key, row;

	buf_init(&key, a);
	buf_init(&row, a);
	for (uint32_t i = from; i < to; i++) {
		struct val v[] = {val_int(EX_INT4, i), val_int(EX_INT4, i / 20),
		    val_int(EX_INT4, i % 4 ? 0 : i)};

		v[2].null = i % 4 == 1;
		key.len = row.len = 0;
		CHECK(!ex_table_key(a, &table, v, &key) &&
		      !ex_table_row(a, &table, v, SIZE_MAX, &row));
		ex_sample_visit(s, buf_view(&key), buf_view(&row), 1);
	}
	return s;
}

static struct err *
proceed(void *arg, struct arena *a)
{
	(void)arg, (void)a;
	return NULL;
}

static bool
is_near(double got, double wanted)
{
	return fabs(got / wanted - 1) < 0.1;
}

/* The parts differ in size, so they are sampled at different rates. */
static void
merged_samples_describe_the_whole(void)
{
	struct arena *a = vec_arena();
	struct cl_catalog *c = cl_catalog_new();
	struct ex_row_sample *sample = sample_of(a, c, 0, ROWS / 10);
	const struct sql_distribution *id, *skewed;
	const struct sql_statistics *s;
	struct str stored;

	cl_catalog_keep(c, a);
	ex_sample_add_partition(sample, sample_of(a, c, ROWS / 10, ROWS));
	MUST(!sql_analyze(a, &(struct sql_analyze){c, 10, .check = proceed},
	    sample, &stored));
	s = sql_statistics_decode(a, stored);
	MUST(s && s->n_columns == 3);
	CHECK(s->rows == ROWS && s->sampled > 2000 && s->sampled <= 3000);
	id = &s->columns[0].values;
	CHECK(id->distinct == -1 && id->correlation == 1 && !id->n_common);
	CHECK(id->n_bounds == 11 &&
	      is_near((double)id->bounds[5].u.i, ROWS / 2.0));
	CHECK(is_near(s->columns[1].values.distinct, ROWS / 20.0));
	skewed = &s->columns[2].values;
	CHECK(is_near(skewed->nulls, 0.25) && is_near(skewed->distinct, -0.25));
	CHECK(skewed->n_common == 1 && is_near(skewed->frequencies[0], 0.5));
	for (uint32_t i = 0; i < s->n_sample; i++)
		CHECK(s->columns[1].sample[i].u.i ==
		      s->columns[0].sample[i].u.i / 20);
}

CU_MAIN("analyze",
    {"statistics_match_their_vector", statistics_match_their_vector},
    {"merged_samples_describe_the_whole", merged_samples_describe_the_whole})
