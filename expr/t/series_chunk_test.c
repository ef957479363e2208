/* The chunks of time-series tables: their bytes, and what they give back. */
#include "expr/series/chunk.h"

#include <math.h>

#include "expr/type_impl.h"
#include "regress/lib/cu.h"

static uint64_t state;

static uint64_t
draw(uint64_t below)
{
	state = state * UINT64_C(6364136223846793005) + 1442695040888963407u;
	return below ? (state >> 24) % below : state ^ state >> 29;
}

static void
add_value(struct buf *row, uint32_t id, struct val v)
{
	struct buf b;

	buf_init(&b, row->arena);
	ex_type(v.type)->row_enc(&b, v);
	cl_row_col(row, id, ex_type(v.type)->tag, buf_view(&b));
}

/* Returns the stored row; *n becomes the number of samples in it. */
static struct str
chunk_of(struct arena *a, const struct ex_sample *s, uint32_t *n, cl_stamp at)
{
	struct buf chunk, row;

	buf_init(&chunk, a);
	*n = ex_chunk_encode(&chunk, s, *n, at);
	buf_init(&row, a);
	cl_row_begin(&row, 0);
	cl_row_col(&row, EX_CHUNK_COLUMN, CL_TAG_BYTEA, buf_view(&chunk));
	cl_row_set_stamp(row.p, 5);
	return buf_view(&row);
}

static bool
gives_back(
    struct arena *a, struct str row, const struct ex_sample *s, uint32_t n)
{
	struct ex_chunk c;
	struct buf b;

	if (!ex_chunk_decode(a, row, NULL, &c) || c.head.count != n ||
	    ex_chunk_weight(row) != n)
		return false;
	buf_init(&b, a);
	for (uint32_t i = 0; i < n; i++) {
		b.len = 0;
		ex_chunk_row(&b, &c, i);
		if (c.times[i] != s[i].time ||
		    !str_eq(
			str_skip(buf_view(&b), CL_ROW_HEADER), s[i].columns))
			return false;
	}
	return true;
}

static struct str
golden_row(struct arena *a, struct ex_sample s[3])
{
	uint32_t n = 3;

	for (uint32_t i = 0; i < n; i++) {
		struct buf b;

		buf_init(&b, a);
		add_value(&b, 3, val_double(EX_FLOAT8, 20.5 - i * i * 0.25));
		add_value(&b, 4, val_int(EX_INT8, 100 + 10 * i));
		if (i != 1)
			add_value(&b, 6, val_str(EX_TEXT, STR("ok")));
		add_value(&b, 7, val_double(EX_FLOAT4, INFINITY));
		s[i] = (struct ex_sample){1000 * (int64_t)i, buf_view(&b)};
	}
	return chunk_of(a, s, &n, 9);
}

static void
a_chunk_keeps_its_bytes(void)
{
	struct arena *a = arena_new(NULL, "test");
	struct ex_sample s[3];
	struct str row = golden_row(a, s);
	struct ex_chunk_head head;
	struct buf hex;

	buf_init(&hex, a);
	for (size_t i = CL_ROW_HEADER; i < row.len; i++)
		buf_printf(&hex, "%02x", (unsigned)(uint8_t)row.p[i]);
	CHECK_STR(buf_cstr(&hex),
	    "c10c08420103090000000000000000d00f0500e807020004"
	    "03040500068420190502020402020005c8010a0200060600"
	    "010506026f6b026f6b0703020008808080f80f010000");
	CHECK(gives_back(a, row, s, 3));
	MUST(ex_chunk_head(row, &head));
	CHECK(head.stamp == 9 && head.first == 0 && head.last == 2000);
	arena_free(a);
}

static struct val
random_value(uint64_t kind, uint32_t i)
{
	static const double odd[] = {-0.0, NAN, INFINITY, 1e308, 5e-324, 0.1};
	static const char text[] = "abababababababababababababababababababab";

	switch (kind) {
	case 0:
		return val_int(EX_INT8, (int64_t)draw(0));
	case 1:
		return val_int(EX_INT8, draw(2) ? INT64_MIN : INT64_MAX);
	case 2:
		return val_int(EX_INT4, (int64_t)(1000 * (i + draw(3))));
	case 3:
		return val_double(EX_FLOAT8, ((double)draw(9000) - 4000) / 100);
	case 4:
		return val_double(EX_FLOAT4, (double)((float)draw(9000) / 10));
	case 5:
		return val_double(EX_FLOAT8, odd[draw(6)]);
	case 6:
		return val_double(EX_FLOAT8, sin(i));
	case 7:
		return val_int(EX_TIMESTAMPTZ, (int64_t)draw(1u << 30));
	case 8:
		return val_bool(draw(2));
	default:
		return val_str(EX_TEXT, str_of(text, draw(sizeof text)));
	}
}

static struct ex_sample *
random_samples(struct arena *a, uint32_t n)
{
	struct ex_sample *s = NEW_N(a, struct ex_sample, n);
	uint64_t kinds[] = {draw(11), draw(11), draw(11)}, nulls = draw(4);
	uint64_t jitter = UINT64_C(1) << draw(38);
	int64_t time = draw(8) ? (int64_t)draw(1u << 30) : INT64_MIN;

	for (uint32_t i = 0; i < n; i++) {
		struct buf b;

		buf_init(&b, a);
		for (uint32_t k = 0; k < 3; k++)
			if (k < nulls || draw(3))
				add_value(&b, 1 + 100 * k,
				    random_value(
					kinds[k] < 10 ? kinds[k] : draw(10),
					i));
		s[i] = (struct ex_sample){time, buf_view(&b)};
		time += 1 + (int64_t)draw(jitter);
	}
	return s;
}

static void
any_samples_come_back_exactly(void)
{
	struct arena *a = arena_new(NULL, "test");

	state = cu_seed();
	for (unsigned round = 0; round < 300; round++) {
		uint32_t n = 1 + (uint32_t)draw(round % 16 ? 300 : 6000);
		struct ex_sample *s = random_samples(a, n);
		struct str row = chunk_of(a, s, &n, 0);

		MUST(gives_back(a, row, s, n));
		arena_reset(a);
	}
	arena_free(a);
}

static void
a_gauge_takes_less_than_a_byte_per_sample(void)
{
	struct arena *a = arena_new(NULL, "test");
	uint32_t n = 1000;
	struct ex_sample *s = NEW_N(a, struct ex_sample, n);
	int64_t hundredths = 2000;

	state = cu_seed();
	for (uint32_t i = 0; i < n; i++) {
		struct buf b;

		hundredths += (int64_t)draw(41) - 20;
		buf_init(&b, a);
		add_value(
		    &b, 3, val_double(EX_FLOAT8, (double)hundredths / 100));
		s[i] = (struct ex_sample){(int64_t)i * 10000000, buf_view(&b)};
	}
	CHECK(chunk_of(a, s, &n, 0).len < 1000);
	CHECK(n == 1000);
	arena_free(a);
}

static void
a_damaged_chunk_is_refused_or_gives_rows(void)
{
	struct arena *a = arena_new(NULL, "test");
	struct ex_sample s[3];
	struct str row = golden_row(a, s);
	struct ex_chunk c;
	struct buf b;

	for (size_t len = 0; len < row.len; len++)
		CHECK(!ex_chunk_decode(a, str_of(row.p, len), NULL, &c));
	for (size_t bit = 0; bit < 8 * row.len; bit++) {
		uint8_t *bytes = arena_dup(a, row.p, row.len);
		struct cl_row_cur it;
		struct cl_row_col col;

		bytes[bit / 8] ^= (uint8_t)(1u << bit % 8);
		if (!ex_chunk_decode(a, str_of(bytes, row.len), NULL, &c))
			continue;
		buf_init(&b, a);
		ex_chunk_row(&b, &c, c.head.count - 1);
		MUST(cl_row_open(buf_view(&b), &it));
		while (cl_row_next(&it, &col))
			continue;
		CHECK(cl_row_ok(&it));
	}
	arena_free(a);
}

CU_MAIN("expr/series_chunk",
    {"a_chunk_keeps_its_bytes", a_chunk_keeps_its_bytes},
    {"any_samples_come_back_exactly", any_samples_come_back_exactly},
    {"a_gauge_takes_less_than_a_byte_per_sample",
	a_gauge_takes_less_than_a_byte_per_sample},
    {"a_damaged_chunk_is_refused_or_gives_rows",
	a_damaged_chunk_is_refused_or_gives_rows})
