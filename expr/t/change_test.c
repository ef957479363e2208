/* Row changes: their encoding, and what they make of a row. */
#include "expr/func.h"
#include "expr/property.h"
#include "expr/pushdown/change.h"

#include "expr/pushdown/conversion.h"
#include "expr/t/calc.h"
#include "expr/table.h"
#include "regress/lib/cu.h"

static const struct cl_column columns[] = {
    {.id = 1, .type = EX_INT4, .typmod = -1},
    {.id = 2, .type = EX_INT4, .typmod = -1, .flags = CL_COL_NOT_NULL}};
static const uint32_t key_columns[] = {1};
static const struct cl_table table = {
    .n_columns = 2, .columns = columns, .n_pkey = 1, .pkey = key_columns};

/* The second column, the operator, and a constant. */
static struct expr *
n_op(const char *op, const char *constant)
{
	struct expr **args = NEW_N(calc_arena(), struct expr *, 2), *e = NULL;

	args[0] = ex_column(calc_arena(), 1, EX_INT4, -1);
	args[1] = calc_arg(constant);
	MUST(!calc_bind(op, args, 2, &e));
	return e;
}

/* SET n = n - 1 WHERE n <> 5, with CHECK (n >= 0) and RETURNING n. */
static struct ex_change
decrement(void)
{
	struct arena *a = calc_arena();
	struct ex_change c = {.row_max = 300,
	    .where = n_op("<>", "int4:5"),
	    .sets = NEW(a, struct ex_change_set),
	    .n_sets = 1,
	    .checks = NEW(a, struct expr *),
	    .n_checks = 1,
	    .returned = NEW(a, uint32_t),
	    .n_returned = 1};

	c.sets[0] = (struct ex_change_set){1, false, n_op("-", "int4:1")};
	c.checks[0] = n_op(">=", "int4:0");
	c.returned[0] = 1;
	return c;
}

static struct str
encoded(const struct ex_change *c)
{
	struct buf b;

	buf_init(&b, calc_arena());
	CHECK(ex_change_encode(&b, c));
	return buf_view(&b);
}

static void
a_change_keeps_its_bytes(void)
{
	struct ex_change c = decrement(), *back;
	struct str bytes = encoded(&c);
	struct buf hex;

	buf_init(&hex, calc_arena());
	for (size_t i = 0; i < bytes.len; i++)
		buf_printf(&hex, "%02x", (uint8_t)bytes.p[i]);
	CHECK_STR(buf_cstr(&hex),
	    "0100ac0211010410009001020217000101170000010a010100110104"
	    "1700b501020217000101170000010201110104100096010202170001"
	    "011700000100010100");
	MUST(!ex_change_decode(calc_arena(), bytes, &back));
	CHECK(str_eq(encoded(back), bytes));
	for (size_t n = 0; n < bytes.len; n++)
		CHECK(ex_change_decode(
			  calc_arena(), str_of(bytes.p, n), &back) != NULL);
	c.where = n_op("+", "int4:1");
	CHECK(ex_change_decode(calc_arena(), encoded(&c), &back) != NULL);
	calc_fini();
}

static struct str
row_of(int32_t n)
{
	struct val vals[] = {val_int(EX_INT4, 7), val_int(EX_INT4, n)};
	struct buf b;

	buf_init(&b, calc_arena());
	CHECK(!ex_table_row(calc_arena(), &table, vals, SIZE_MAX, &b));
	return buf_view(&b);
}

static enum ex_change_result
run(const struct ex_change *c, struct str old, struct ex_changed *out)
{
	struct ex_ctx ctx = {.arena = calc_arena(), .env = &ex_env_default};
	struct val id = val_int(EX_INT4, 7);
	struct buf pk;

	buf_init(&pk, calc_arena());
	CHECK(!ex_table_key(calc_arena(), &table, &id, &pk));
	return ex_change_run(&ctx, c, &table, buf_view(&pk), old, out);
}

static void
a_change_updates_inserts_or_deletes(void)
{
	struct ex_change c = decrement();
	struct ex_changed to;

	CHECK(run(&c, row_of(3), &to) == EX_CHANGE_WRITES);
	CHECK(str_eq(to.row, row_of(2)) && str_eq(to.returned, row_of(2)));
	CHECK(run(&c, row_of(5), &to) == EX_CHANGE_NO_ROW);
	CHECK(run(&c, STR_NONE, &to) == EX_CHANGE_NO_ROW);
	c.inserted = row_of(5);
	CHECK(run(&c, STR_NONE, &to) == EX_CHANGE_WRITES);
	CHECK(str_eq(to.row, row_of(5)) && str_eq(to.returned, row_of(5)));
	c.inserted = STR_NONE;
	c.deletes = true;
	CHECK(run(&c, row_of(3), &to) == EX_CHANGE_WRITES);
	CHECK(!to.row.len && str_eq(to.returned, row_of(3)));
	calc_fini();
}

static void
whatever_is_wrong_is_declined(void)
{
	struct ex_change c = decrement();
	struct ex_changed to;

	CHECK(run(&c, row_of(0), &to) == EX_CHANGE_DECLINED);
	CHECK(run(&c, row_of(INT32_MIN), &to) == EX_CHANGE_DECLINED);
	CHECK(run(&c, STR("no row"), &to) == EX_CHANGE_DECLINED);
	c.row_max = 1;
	CHECK(run(&c, row_of(3), &to) == EX_CHANGE_DECLINED);
	c = decrement();
	c.returned[0] = 2;
	CHECK(run(&c, row_of(3), &to) == EX_CHANGE_DECLINED);
	c = decrement();
	for (c.sets[0].column = 0; c.sets[0].column < 4; c.sets[0].column += 2)
		CHECK(run(&c, row_of(3), &to) == EX_CHANGE_DECLINED);
	c.sets[0] = (struct ex_change_set){1, false, calc_arg("int4:NULL")};
	CHECK(run(&c, row_of(3), &to) == EX_CHANGE_DECLINED);
	c.sets[0].e = calc_arg("text:1");
	CHECK(run(&c, row_of(3), &to) == EX_CHANGE_DECLINED);
	calc_fini();
}

/* Whether the change is sent, and whether its SET is as a conversion. */
static void
check_sent(unsigned properties, bool generated, bool change, bool conversion)
{
	struct ex_change c = decrement();
	struct expr call = *c.sets[0].e;
	struct ex_func f = *call.u.func;
	struct ex_new_column column = {2, EX_INT4, .e = &call};
	struct buf b;

	f.properties |= properties;
	call.u.func = &f;
	c.sets[0] = (struct ex_change_set){1, generated, &call};
	buf_init(&b, calc_arena());
	CHECK(ex_change_encode(&b, &c) == change);
	CHECK(
	    ex_conversion_encode(&b, &(struct ex_conversion){.columns = &column,
					 .n_columns = 1}) == conversion);
}

static void
results_that_depend_on_the_host_stay_at_the_gateway(void)
{
	check_sent(0, true, true, true);
	check_sent(EX_BY_HOST, false, true, false);
	check_sent(EX_BY_HOST, true, false, false);
	check_sent(EX_BY_HOST | EX_SANDBOXED, false, false, false);
	calc_fini();
}

static void
a_conversion_keeps_its_bytes(void)
{
	struct arena *a = calc_arena();
	struct ex_new_column new[] = {{1, EX_INT4, 0, NULL, false},
	    {2, EX_INT4, 0, n_op("-", "int4:1"), true}};
	const struct expr *checks[] = {NULL, n_op(">=", "int4:0")};
	struct ex_conversion c = {7, 8, 300, new, 2, checks, 2}, *back;
	struct buf b, again, hex;

	buf_init(&b, a);
	buf_init(&again, a);
	buf_init(&hex, a);
	CHECK(ex_conversion_encode(&b, &c));
	for (size_t i = 0; i < b.len; i++)
		buf_printf(&hex, "%02x", (uint8_t)b.p[i]);
	CHECK_STR(buf_cstr(&hex),
	    "010708ac0202011700000217011101041700b50102021700010117000001020200"
	    "110104100096010202170001011700000100");
	MUST(!ex_conversion_decode(a, buf_view(&b), &back));
	CHECK(ex_conversion_encode(&again, back));
	CHECK(str_eq(buf_view(&again), buf_view(&b)));
	for (size_t n = 0; n < b.len; n++)
		CHECK(ex_conversion_decode(a, str_of(b.p, n), &back) != NULL);
	new[1].domain = 16384;
	CHECK(!ex_conversion_encode(&b, &c));
	calc_fini();
}

CU_MAIN("expr/change",
    {"a_conversion_keeps_its_bytes", a_conversion_keeps_its_bytes},
    {"a_change_keeps_its_bytes", a_change_keeps_its_bytes},
    {"a_change_updates_inserts_or_deletes",
	a_change_updates_inserts_or_deletes},
    {"results_that_depend_on_the_host_stay_at_the_gateway",
	results_that_depend_on_the_host_stay_at_the_gateway},
    {"whatever_is_wrong_is_declined", whatever_is_wrong_is_declined})
