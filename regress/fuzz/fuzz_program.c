/* Scan programs as they come from the network: decoded, encoded again, and run
 * over a few rows. The same bytes also stand for a computed row and for a
 * stored row, which the column map must read as ex_table_read does, and for a
 * row change, a filter and a step. */
#include "cluster/row.h"
#include "expr/pushdown/change.h"
#include "expr/pushdown/conversion.h"
#include "expr/pushdown/filter.h"
#include "expr/pushdown/groups.h"
#include "expr/pushdown/reader.h"
#include "expr/pushdown/sides.h"
#include "expr/pushdown/step.h"
#include "expr/pushdown/top.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

#define COLUMNS 8

/* Returns false if a column is out of range or has two types, as a node would.
 */
static bool
note_types(const struct expr *e, uint32_t *types)
{
	if (e->node == EX_COLUMN) {
		if (e->u.col >= COLUMNS ||
		    (types[e->u.col] && types[e->u.col] != e->type))
			return false;
		types[e->u.col] = e->type;
	}
	for (uint32_t i = 0; i < e->n_args; i++)
		if (!note_types(e->args[i], types))
			return false;
	return true;
}

static void
make_row(
    struct arena *a, const uint32_t *types, const char *text, struct val *row)
{
	for (int i = 0; i < COLUMNS; i++)
		if (!ex_type(types[i]) || ex_in(a, &ex_env_default, types[i],
					      -1, str_c(text), &row[i]))
			row[i] = val_null(types[i]);
}

/* Decodes a computed row, and combines its states as a gateway does. */
static struct err *
take_computed(struct arena *a, const struct ex_program *p, struct str bytes)
{
	struct val *vals = NEW_N(a, struct val, p->n_keys + p->n_aggs + 1);

	TRY(ex_program_get_row(a, p, bytes, vals));
	for (uint32_t i = 0; i < p->n_aggs; i++) {
		struct ex_agg_ctx c = {.agg = p->aggs[i].agg,
		    .type = p->aggs[i].type,
		    .keep = a,
		    .ex = {.arena = a, .env = &ex_env_default}};

		TRY(ex_agg_combine(&c, arena_alloc(a, ex_agg_size(c.agg)),
		    vals[p->n_keys + i].u.s));
	}
	return NULL;
}

static void
run(struct arena *a, const struct ex_program *p, const uint32_t *types)
{
	static const char *const texts[] = {"1", "2024-02-29", "0", "1", "-7"};
	struct ex_groups *g =
	    p->kind == EX_PROGRAM_GROUP ? ex_groups_new(a, p) : NULL;
	struct ex_top *top =
	    p->kind == EX_PROGRAM_TOP ? ex_top_new(a, p) : NULL;
	struct val row[COLUMNS];
	struct ex_ctx ctx = {
	    .arena = a, .env = &ex_env_default, .row = row, .n_row = COLUMNS};

	for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
		bool admitted = false;

		make_row(a, types, texts[i], row);
		if ((g && ex_groups_add(g, &ctx)) ||
		    (top && ex_top_admits(top, &ctx, &admitted)))
			return;
		if (admitted)
			ex_top_keep(top, (struct cl_row){STR("k"), STR("v")});
	}
	ASSERT(!top || p->n_group_keys || p->ties ||
	       ex_top_count(top) <= p->limit);
	for (uint32_t i = 0; g && i < ex_groups_count(g); i++) {
		struct buf b;

		buf_init(&b, a);
		if (ex_groups_put(g, i, &b))
			return;
		(void)take_computed(a, p, buf_view(&b));
		b.p[b.len / 2] ^= 0x55;
		(void)take_computed(a, p, buf_view(&b));
	}
}

static void
try_program(struct arena *a, struct str bytes)
{
	uint32_t types[COLUMNS] = {0}, n;
	const struct expr **all;
	struct ex_program *p;
	struct ex_sides *sides;
	struct buf b;

	if (ex_program_decode(a, bytes, &p))
		return;
	ASSERT(ex_program_can_travel(a, p));
	buf_init(&b, a);
	ex_program_encode(&b, p);
	ASSERT(str_eq(buf_view(&b), bytes));
	if (p->kind != EX_PROGRAM_TOP)
		(void)take_computed(a, p, bytes);
	if (p->n_sides && ex_sides_new(a, p, 0, &sides))
		return;
	all = ex_program_exprs(a, p, &n);
	for (uint32_t i = 0; i < n; i++)
		if (!note_types(all[i], types))
			return;
	if (p->n_keys + p->n_aggs)
		run(a, p, types);
}

static void
try_filter(struct arena *a, struct str bytes)
{
	uint32_t types[COLUMNS] = {0};
	struct val row[COLUMNS];
	struct ex_ctx ctx = {
	    .arena = a, .env = &ex_env_default, .row = row, .n_row = COLUMNS};
	const struct ex_filter *f;
	struct expr *weaker;
	bool passes, may_pass;

	if (ex_filter_decode(a, bytes, &f, &weaker) ||
	    !note_types(weaker, types))
		return;
	make_row(a, types, "1", row);
	if (!ex_filter_test(f, &ctx, &passes) &&
	    !ex_test(&ctx, weaker, &may_pass))
		ASSERT(may_pass || !passes);
}

static void
try_row(struct arena *a, struct str bytes)
{
	static const struct cl_column columns[] = {{.id = 1, .type = EX_INT2},
	    {.id = 2, .type = EX_INT4}, {.id = 3, .type = EX_INT8},
	    {.id = 4, .type = EX_DATE}, {.id = 200, .type = EX_TEXT}};
	static const struct cl_table t = {.n_columns = 5, .columns = columns};
	static const uint32_t ids[] = {3, 1, 200, 2, 4};
	struct val mapped[5], plain[5];
	struct cl_row_head h;
	struct err *e;

	if (!cl_row_head(bytes, &h))
		return;
	e = ex_reader_read(
	    ex_reader_new(a, &t, ids, 5, NULL), a, STR_NONE, bytes, mapped);
	if (ex_table_read(a, &t, STR_NONE, bytes, ids, 5, plain))
		return;
	ASSERT(!e);
	for (int i = 0; i < 5; i++)
		ASSERT(
		    mapped[i].type == plain[i].type &&
		    mapped[i].null == plain[i].null &&
		    (plain[i].null ||
			ex_type(plain[i].type)->cmp(mapped[i], plain[i]) == 0));
}

static void
try_change(struct arena *a, struct str bytes)
{
	static const struct cl_column columns[] = {{.id = 1, .type = EX_TEXT},
	    {.id = 2, .type = EX_INT4}, {.id = 3, .type = EX_INT8}};
	static const struct cl_table t = {.n_columns = 3, .columns = columns};
	struct val vals[] = {
	    val_str(EX_TEXT, STR("a")), val_int(EX_INT4, 3), val_null(EX_INT8)};
	struct ex_ctx ctx = {.arena = a, .env = &ex_env_default};
	struct ex_changed to;
	struct ex_change *c;
	struct buf b;

	if (ex_change_decode(a, bytes, &c))
		return;
	buf_init(&b, a);
	ASSERT(ex_change_encode(&b, c));
	(void)ex_change_run(&ctx, c, &t, STR_NONE, STR_NONE, &to);
	b.len = 0;
	ASSERT(!ex_table_row(a, &t, vals, SIZE_MAX, &b));
	if (ex_change_run(&ctx, c, &t, STR_NONE, buf_view(&b), &to) ==
	    EX_CHANGE_WRITES)
		ASSERT(c->deletes == !to.row.len);
}

static void
try_conversion(struct arena *a, struct str bytes)
{
	struct ex_conversion *c;
	struct buf b;

	buf_init(&b, a);
	ASSERT(
	    ex_conversion_decode(a, bytes, &c) || ex_conversion_encode(&b, c));
}

/* The bytes have a step with its length, and then the records of its inputs. */
static void
try_step(struct arena *a, struct str bytes)
{
	struct ex_step_limits limits = {4096, 64, 1, 8};
	struct cur c = cur_of(bytes);
	struct ex_step_state state = {0};
	struct ex_step_run *run;
	struct ex_step *s;

	if (ex_step_decode(a, cur_lenstr(&c), &s) ||
	    ex_step_begin(a, &ex_env_default, s, &limits, &run))
		return;
	ASSERT(ex_step_can_travel(a, s));
	for (int i = 0; i < 64 && state.need != EX_NEEDS_NO_MORE; i++) {
		if (ex_step_advance(run, &state))
			return;
		if (state.need == EX_NEEDS_INPUT)
			ex_step_feed(run, str_of(c.p, c.left), true);
	}
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct arena *a = arena_new(NULL, "fuzz");

	if (size <= 1u << 14) {
		try_program(a, str_of(data, size));
		try_filter(a, str_of(data, size));
		try_row(a, str_of(data, size));
		try_change(a, str_of(data, size));
		try_conversion(a, str_of(data, size));
		try_step(a, str_of(data, size));
	}
	arena_free(a);
	return 0;
}
