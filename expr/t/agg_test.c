#include "expr/t/calc.h"

#include <stdio.h>

#include "expr/agg/agg.h"
#include "regress/lib/cu.h"

static struct ex_agg_ctx
context(const struct ex_agg *g)
{
	return (struct ex_agg_ctx){g, g->ret, calc_arena(),
	    {.arena = calc_arena(), .env = &ex_env_default}};
}

static void *
new_state(const struct ex_agg *g)
{
	return arena_alloc(calc_arena(), ex_agg_size(g));
}

static const char *
error_text(const struct err *e)
{
	return arena_printf(calc_arena(), "!%s %s", e->sqlstate, e->message);
}

static const char *
result_text(const struct ex_agg_ctx *c, const void *state)
{
	struct val r;
	struct err *err = ex_agg_finish(c, state, &r);
	struct buf b;

	if (err)
		return error_text(err);
	CHECK(r.type == c->type);
	if (r.null)
		return "NULL";
	buf_init(&b, calc_arena());
	buf_printf(&b, "%s:", ex_type(r.type)->name);
	ex_out(&b, &ex_env_default, r);
	return buf_cstr(&b);
}

static struct val
value_as(const char *text, uint32_t type)
{
	struct ex_ctx ctx = {.arena = calc_arena(), .env = &ex_env_default};
	struct expr *e;
	struct val v;

	MUST(!ex_coerce(
	    ctx.arena, ctx.env, calc_arg(text), type, -1, EX_IMPLICIT, &e));
	MUST(!ex_eval(&ctx, e, &v));
	return v;
}

/* The state of the aggregate over one row, encoded. */
static struct str
encoded(const struct ex_agg_ctx *c, const struct val *args)
{
	void *state = new_state(c->agg);
	struct buf b;

	buf_init(&b, calc_arena());
	MUST(!ex_agg_add(c, state, args));
	MUST(!ex_agg_encode(c, state, &b));
	return buf_view(&b);
}

/* The aggregate over the values, "type:text" with NULL at the end. Combining
 * one partial state per value must give the same result. */
static const char *
agg(const char *name, const char *const *values)
{
	uint32_t types[2] = {calc_arg(values[0])->type, EX_TEXT};
	uint32_t n = strcmp(name, "string_agg") == 0 ? 2 : 1;
	struct val v[2] = {[1] = val_str(EX_TEXT, STR(", "))};
	const struct ex_agg *g;
	struct ex_agg_ctx c;
	void *whole, *combined;
	struct err *err =
	    calc_find_agg(calc_arena(), str_c(name), types, n, &g);

	if (err)
		return error_text(err);
	c = context(g);
	whole = new_state(g);
	combined = new_state(g);
	for (size_t i = 0; values[i]; i++) {
		v[0] = value_as(
		    values[i], g->args[0] == EX_ANY ? types[0] : g->args[0]);
		err = ex_agg_add(&c, whole, v);
		if (err)
			return error_text(err);
		if (ex_agg_is_partial(g))
			MUST(!ex_agg_combine(&c, combined, encoded(&c, v)));
	}
	if (ex_agg_is_partial(g))
		CHECK_STR(result_text(&c, combined), result_text(&c, whole));
	return result_text(&c, whole);
}
#define AGG(name, ...) agg((name), (const char *const[]){__VA_ARGS__, NULL})

static void
sums_have_postgresql_types(void)
{
	CHECK_STR(AGG("sum", "int4:2147483647", "int4:1"), "int8:2147483648");
	CHECK_STR(AGG("sum", "int2:1", "int2:NULL"), "int8:1");
	CHECK_STR(AGG("sum", "int8:9223372036854775807", "int8:1"),
	    "numeric:9223372036854775808");
	CHECK_STR(AGG("sum", "numeric:1.10", "numeric:2.205"), "numeric:3.305");
	CHECK_STR(AGG("sum", "float8:1.5", "float8:2"), "float8:3.5");
	CHECK_STR(AGG("sum", "float4:1.5", "float4:2"), "float4:3.5");
	CHECK_STR(AGG("sum", "float8:1e308", "float8:1e308"),
	    "!22003 value out of range: overflow");
	CHECK_STR(AGG("sum", "interval:1 day", "interval:1 month"),
	    "interval:1 mon 1 day");
	CHECK_STR(AGG("sum", "int4:NULL"), "NULL");
	calc_fini();
}

static void
averages_have_postgresql_scales(void)
{
	CHECK_STR(AGG("avg", "int4:1", "int4:2"), "numeric:1.5000000000000000");
	CHECK_STR(AGG("avg", "int8:1", "int8:2", "int8:2"),
	    "numeric:1.6666666666666667");
	CHECK_STR(AGG("avg", "int4:100000", "int4:200001"),
	    "numeric:150000.500000000000");
	CHECK_STR(AGG("avg", "numeric:1.5", "numeric:NULL", "numeric:2"),
	    "numeric:1.7500000000000000");
	CHECK_STR(AGG("avg", "float4:1", "float4:2"), "float8:1.5");
	CHECK_STR(AGG("avg", "interval:1 day", "interval:2 days"),
	    "interval:1 day 12:00:00");
	CHECK_STR(AGG("avg", "int4:NULL"), "NULL");
	calc_fini();
}

static void
extremes_work_for_ordered_types(void)
{
	CHECK_STR(AGG("min", "int4:3", "int4:NULL", "int4:1"), "int4:1");
	CHECK_STR(AGG("max", "text:abc", "text:b", "text:NULL"), "text:b");
	CHECK_STR(AGG("max", "varchar:abc", "varchar:b"), "text:b");
	CHECK_STR(
	    AGG("min", "date:2020-01-01", "date:-infinity"), "date:-infinity");
	CHECK_STR(AGG("max", "float8:1", "float8:NaN"), "float8:NaN");
	CHECK_STR(
	    AGG("max", "numeric:1", "numeric:1e10"), "numeric:10000000000");
	CHECK_STR(AGG("max", "bool:t"),
	    "!42883 function max(boolean) does not exist");
	CHECK_STR(
	    AGG("sum", "text:t"), "!42883 function sum(text) does not exist");
	CHECK_STR(AGG("sum", "unknown:1"),
	    "!42725 function sum(unknown) is not unique");
	calc_fini();
}

static void
counts_and_bools_and_strings(void)
{
	CHECK_STR(AGG("count", "int4:3", "int4:NULL", "int4:1"), "int8:2");
	CHECK_STR(AGG("count", "json:3"), "int8:1");
	CHECK_STR(AGG("bool_and", "bool:t", "bool:NULL"), "bool:t");
	CHECK_STR(AGG("every", "bool:t", "bool:f"), "bool:f");
	CHECK_STR(AGG("bool_or", "bool:f", "bool:t"), "bool:t");
	CHECK_STR(AGG("bool_or", "bool:NULL"), "NULL");
	CHECK_STR(
	    AGG("string_agg", "text:a", "text:NULL", "text:b"), "text:a, b");
	CHECK_STR(AGG("string_agg", "text:NULL"), "NULL");
	calc_fini();
}

static void
statistics_are_exact(void)
{
	CHECK_STR(AGG("var_pop", "int4:1", "int4:2", "int4:6"),
	    "numeric:4.6666666666666667");
	CHECK_STR(AGG("stddev", "numeric:1.5", "numeric:2.25", "numeric:1e30"),
	    "numeric:577350269189625764509148780500.8749");
	CHECK_STR(
	    AGG("var_samp", "float8:1", "float8:2", "float8:6"), "float8:7");
	CHECK_STR(AGG("var_samp", "float8:1"), "NULL");
	CHECK_STR(
	    AGG("var_pop", "numeric:1", "numeric:Infinity"), "numeric:NaN");
	CHECK_STR(AGG("bit_xor", "int2:-1", "int2:5"), "int2:-6");
	calc_fini();
}

/* Values added may die at once: states hold copies. */
static void
states_keep_copies(void)
{
	struct ex_agg_ctx c = context(ex_agg(2129)); /* max(text) */
	void *state = new_state(c.agg);
	char bytes[4] = "zzz";
	struct val v = val_str(EX_TEXT, str_of(bytes, 3));

	MUST(!ex_agg_add(&c, state, &v));
	memcpy(bytes, "aaa", 3);
	MUST(!ex_agg_add(&c, state, &v));
	CHECK_STR(result_text(&c, state), "text:zzz");
	calc_fini();
}

static const struct {
	uint32_t id;
	const char *value;
	struct str bytes;
} golden[] = {
    {EX_AGG_COUNT_STAR, "int4:0", STR("\1\1")},
    {2108, "int4:-2",
	STR("\1\1\376\377\377\377\377\377\377\377\377\377\377\377\377\377\377"
	    "\377")},
    {2114, "numeric:1.5", STR("\1\1\2\6\17")},
    {2723, "numeric:-3", STR("\1\1\2\5\3\2\4\11")},
    {2113, "interval:1 mon 2 days",
	STR("\1\1\0\0\0\0\0\0\0\0\2\0\0\0\1\0\0\0")},
    {2111, "float8:2", STR("\1\1\0\0\0\0\0\0\0\100")},
    {2105, "float8:2", STR("\1\1\0\0\0\0\0\0\0\100\0\0\0\0\0\0\0\0")},
    {2129, "text:ab", STR("\1\1ab")},
    {2129, "text:NULL", STR("\1\0")},
    {2517, "bool:t", STR("\1\0\1")},
    {2201901, "unknown:SRID=5;POINT(2 0 -2)",
	STR("\1\1\0\0\0\0\0\0\0\100\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\100"
	    "\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\300\0\0\0\0\0\0\0\300\5")},
};
#define N_GOLDEN (sizeof golden / sizeof *golden)

static void
partial_states_keep_their_format(void)
{
	for (size_t i = 0; i < N_GOLDEN; i++) {
		struct ex_agg_ctx c = context(ex_agg(golden[i].id));
		uint32_t type = calc_arg(golden[i].value)->type;
		struct val v = value_as(golden[i].value,
		    type == EX_UNKNOWN ? c.agg->args[0] : type);

		CHECK(str_eq(encoded(&c, &v), golden[i].bytes));
	}
	calc_fini();
}

/* Every aggregate gets every golden state, with each byte changed in turn. */
static void
malformed_states_are_errors(void)
{
	const struct ex_agg *g;
	struct err *e;

	for (size_t n = 0; (g = ex_agg_at(n / N_GOLDEN)); n++) {
		struct str good = golden[n % N_GOLDEN].bytes;
		struct ex_agg_ctx c = context(g);

		if (!ex_agg_accepts(g, g->args, g->n_args, g->ret))
			continue;
		e = ex_agg_combine(&c, new_state(g), str_of(good.p, 1));
		CHECK(err_is(e, ERRCODE_PROTOCOL_VIOLATION));
		for (size_t i = 0; i < good.len; i++) {
			char *bytes = arena_dup(calc_arena(), good.p, good.len);
			void *state = new_state(g);

			bytes[i] ^= 0x7f;
			e = ex_agg_combine(&c, state, str_of(bytes, good.len));
			CHECK(i > 0 || e);
			CHECK(e || *result_text(&c, state));
		}
		calc_fini();
	}
}

static void
ids_are_unique(void)
{
	const struct ex_agg *g;

	for (size_t i = 0; (g = ex_agg_at(i)); i++)
		CHECK(ex_agg(g->id) == g);
	CHECK(ex_agg(99) == NULL);
}

CU_MAIN("agg", {"sums_have_postgresql_types", sums_have_postgresql_types},
    {"averages_have_postgresql_scales", averages_have_postgresql_scales},
    {"extremes_work_for_ordered_types", extremes_work_for_ordered_types},
    {"counts_and_bools_and_strings", counts_and_bools_and_strings},
    {"statistics_are_exact", statistics_are_exact},
    {"partial_states_keep_their_format", partial_states_keep_their_format},
    {"malformed_states_are_errors", malformed_states_are_errors},
    {"ids_are_unique", ids_are_unique},

    {"states_keep_copies", states_keep_copies})
