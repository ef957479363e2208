#include "expr/agg/agg_series.h"
#include "expr/t/calc.h"
#include "regress/lib/cu.h"

#define SECOND 1000000

static struct ex_agg_ctx
context(const char *name)
{
	uint32_t types[] = {EX_FLOAT8, EX_TIMESTAMPTZ, EX_BYTEA};
	const struct ex_agg *g;

	if (calc_find_agg(calc_arena(), str_c(name), types, 3, &g))
		MUST(!calc_find_agg(calc_arena(), str_c(name), types, 2, &g));
	return (struct ex_agg_ctx){g, EX_FLOAT8, calc_arena(),
	    {.arena = calc_arena(), .env = &ex_env_default}};
}

struct sample {
	const char *series;
	int64_t seconds;
	double value;
};

/* Series a restarts twice, and series c has one sample. */
static const struct sample samples[] = {{"a", 0, 10}, {"a", 1, 14}, {"a", 2, 3},
    {"a", 3, 3}, {"a", 4, 1}, {"b", 0, 7}, {"b", 4, 9}, {"c", 2, 100}};
#define N_SAMPLES (sizeof samples / sizeof *samples)

static void
add(const struct ex_agg_ctx *c, void *state, const struct sample *s)
{
	struct val args[] = {{.type = EX_FLOAT8, .u.d = s->value},
	    val_int(EX_TIMESTAMPTZ, s->seconds * SECOND),
	    val_str(EX_BYTEA, str_c(s->series))};

	MUST(!ex_agg_add(c, state, args));
}

static void *
new_state(const struct ex_agg_ctx *c)
{
	return arena_alloc(calc_arena(), ex_agg_size(c->agg));
}

static struct str
encoded(const struct ex_agg_ctx *c, const void *state)
{
	struct buf b;

	buf_init(&b, calc_arena());
	MUST(!ex_agg_encode(c, state, &b));
	return buf_view(&b);
}

/* Bit i of `cuts` ends a page after sample i. */
static double
result_of_pages(const struct ex_agg_ctx *c, unsigned cuts, bool reversed)
{
	void *page = new_state(c), *total = new_state(c);
	struct str pages[N_SAMPLES];
	struct val result;
	size_t n = 0;

	for (size_t i = 0; i < N_SAMPLES; i++) {
		add(c, page, &samples[i]);
		if (cuts >> i & 1 || i + 1 == N_SAMPLES) {
			pages[n++] = encoded(c, page);
			page = new_state(c);
		}
	}
	for (size_t i = 0; i < n; i++)
		MUST(
		    !ex_agg_combine(c, total, pages[reversed ? n - 1 - i : i]));
	MUST(!ex_agg_finish(c, total, &result) && !result.null);
	return result.u.d;
}

static void
results_do_not_depend_on_pages(void)
{
	static const struct {
		const char *name;
		double result;
	} cases[] = {{"first", 7}, {"last", 9}, {"delta", -7}, {"increase", 10},
	    {"rate", 2.5}};

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		struct ex_agg_ctx c = context(cases[i].name);

		for (unsigned cuts = 0; cuts < 1u << N_SAMPLES; cuts++)
			CHECK(result_of_pages(&c, cuts >> 1, cuts & 1) ==
			      cases[i].result);
	}
	calc_fini();
}

static void
overlapping_runs_are_an_error(void)
{
	struct ex_agg_ctx c = context("increase");
	void *state = new_state(&c);
	struct val result;

	add(&c, state, &samples[0]);
	add(&c, state, &samples[2]);
	add(&c, state, &samples[1]);
	CHECK(
	    err_is(ex_agg_finish(&c, state, &result), ERRCODE_INTERNAL_ERROR));
	calc_fini();
}

static void
states_keep_their_format_and_are_checked(void)
{
	static const struct {
		const char *name;
		struct str bytes;
	} golden[] = {
	    {"last", STR("\1\1\0\0\0\0\0\36\204\200\0\0\0\0\0\0\10\100")},
	    {"rate", STR("\1\1\1a\0\0\0\0\0\17\102\100\0\0\0\0\0\0\54\100"
			 "\0\0\0\0\0\36\204\200\0\0\0\0\0\0\10\100"
			 "\0\0\0\0\0\0\54\100")},
	};

	for (size_t i = 0; i < sizeof golden / sizeof *golden; i++) {
		struct ex_agg_ctx c = context(golden[i].name);
		void *state = new_state(&c);

		add(&c, state, &samples[1]);
		add(&c, state, &samples[2]);
		CHECK(str_eq(encoded(&c, state), golden[i].bytes));
		for (size_t len = 0; len < golden[i].bytes.len; len++)
			CHECK(err_is(ex_agg_combine(&c, new_state(&c),
					 str_of(golden[i].bytes.p, len)),
			    ERRCODE_PROTOCOL_VIOLATION));
	}
	calc_fini();
}

CU_MAIN("agg_series",
    {"results_do_not_depend_on_pages", results_do_not_depend_on_pages},
    {"overlapping_runs_are_an_error", overlapping_runs_are_an_error},
    {"states_keep_their_format_and_are_checked",
	states_keep_their_format_and_are_checked})
