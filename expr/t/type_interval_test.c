#include "expr/datetime/infinity.h"
#include "expr/t/type_case.h"
#include "expr/type_impl.h"
#include "regress/lib/cu.h"

static const struct type_case texts[] = {
#include "expr/t/type_interval_cases.def"
};

static void
texts_wire_rows_and_keys_are_postgresql_s(void)
{
	CHECK(case_run(texts, sizeof(texts) / sizeof(texts[0])) == 0);
}

static const struct case_rank ranks[] = {
#include "expr/t/interval_order.def"
};

static void
order_is_postgresql_s_and_keys_have_it(void)
{
	CHECK(case_order(
		  EX_INTERVAL, ranks, sizeof(ranks) / sizeof(ranks[0])) == 0);
}

/* INTERVAL '...' DAY TO MINUTE and the like. */
static const struct {
	const char *text;
	int32_t typmod;
	const char *out;
} fields[] = {
    {"1", 327679, "1 year"},
    {"1-2", 458751, "1 year 2 mons"},
    {"1 day 2:03:04", 201916415, "1 day 02:03:00"},
    {"1:02", 402718719, "00:01:02"},
    {"400 days 5:06:07.891", 67174399, "400 days 05:00:00"},
    {"1 year 2 months 3 days", 327679, "1 year"},
    {"10", 134283263, "00:10:00"},
    {"5", 67698687, "05:00:00"},
    {"1 2", 67698687, "1 day 02:00:00"},
    {"1:2:3.456", 469762049, "01:02:03.5"},
    {"13 months", 196607, "1 year 1 mon"},
    {"1 2:3", 470351871, "1 day 02:03:00"},
};

static void
fields_of_a_typmod_give_units_and_cut(void)
{
	struct arena *a = arena_new(NULL, "test");

	for (size_t i = 0; i < sizeof(fields) / sizeof(fields[0]); i++) {
		struct val v;
		struct buf b;

		buf_init(&b, a);
		MUST(!ex_in(a, &ex_env_default, EX_INTERVAL, fields[i].typmod,
		    str_c(fields[i].text), &v));
		ex_out(&b, &ex_env_default, v);
		CHECK_STR(buf_cstr(&b), fields[i].out);
	}
	arena_free(a);
}

static const char *
text_of_row(struct arena *a, struct str row)
{
	struct val v = {.type = EX_INTERVAL};
	struct buf b;

	if (!ex_type(EX_INTERVAL)->row_dec(a, row, &v))
		return "malformed";
	buf_init(&b, a);
	ex_out(&b, &ex_env_default, v);
	return buf_cstr(&b);
}

/* The released row form of these fields. */
static struct str
finite_row(struct arena *a, int64_t us, int32_t days_and_months)
{
	struct buf b;

	buf_init(&b, a);
	buf_varint(&b, ex_zigzag(us));
	for (int i = 0; i < 2; i++)
		buf_varint(&b, ex_zigzag(days_and_months));
	return buf_view(&b);
}

static void
infinities_have_forms_of_their_own(void)
{
	struct arena *a = arena_new(NULL, "test");
	struct val v = {.type = EX_INTERVAL, .u.iv = dt_infinity(1)};
	struct buf key, wanted;

	CHECK_STR(text_of_row(a, STR("\1")), "-infinity");
	CHECK_STR(text_of_row(a, STR("\2")), "infinity");
	CHECK_STR(text_of_row(a, STR("\3")), "malformed");
	CHECK_STR(text_of_row(a, finite_row(a, INT64_MAX, INT32_MAX)),
	    "178956970 years 7 mons 2147483647 days 2562047788:00:54.775807");
	CHECK_STR(text_of_row(a, finite_row(a, -DT_INFINITY_US, INT32_MIN)),
	    "-178956970 years -8 mons -2147483647 days "
	    "-2500000024:00:00.000001");
	buf_init(&key, a);
	buf_init(&wanted, a);
	ex_key_put(&key, CL_TAG_NONE, CL_KEY_ASC, v);
	cl_key_int128(&wanted, CL_TAG_NONE, CL_KEY_ASC, 0x10000, 0);
	CHECK(str_eq(buf_view(&key), buf_view(&wanted)));
	arena_free(a);
}

CU_MAIN("type_interval",
    {"infinities_have_forms_of_their_own", infinities_have_forms_of_their_own},
    {"texts_wire_rows_and_keys_are_postgresql_s",
	texts_wire_rows_and_keys_are_postgresql_s},
    {"order_is_postgresql_s_and_keys_have_it",
	order_is_postgresql_s_and_keys_have_it},
    {"fields_of_a_typmod_give_units_and_cut",
	fields_of_a_typmod_give_units_and_cut})
