/* Blocks of repartitioned rows, and the steps that read them. */
#include "expr/pushdown/step.h"
#include "expr/t/calc.h"
#include "regress/lib/cu.h"

#define ROWS 3000u

static const char *
hex(struct str s)
{
	struct buf b = {.arena = calc_arena()};

	for (size_t i = 0; i < s.len; i++)
		buf_printf(&b, "%02x", (uint8_t)s.p[i]);
	return buf_cstr(&b);
}

/* Returns a program of n bigint columns, from position `first` on. */
static struct ex_program *
columns(enum ex_program_kind kind, uint32_t first, uint32_t n)
{
	struct ex_program *p = NEW(calc_arena(), struct ex_program);

	*p = (struct ex_program){.kind = kind,
	    .keys = NEW_N(calc_arena(), struct ex_program_key, n),
	    .n_keys = n};
	for (uint32_t i = 0; i < n; i++)
		p->keys[i].e = ex_column(calc_arena(), first + i, EX_INT8, -1);
	return p;
}

/* Returns the records of the values i % modulus, with NULL in place of 0. */
static struct str
records(uint32_t n, uint32_t modulus)
{
	const struct ex_program *p = columns(EX_PROGRAM_ROWS, 0, 1);
	struct buf all = {.arena = calc_arena()}, row = all;

	for (uint32_t i = 0; i < n; i++) {
		struct val v = i % modulus ? val_int(EX_INT8, i % modulus)
					   : val_null(EX_INT8);

		row.len = 0;
		ex_program_put_keys(&row, p, &v);
		buf_lenstr(&all, buf_view(&row));
	}
	return buf_view(&all);
}

static struct ex_step
join_of(enum ex_side_kind kind)
{
	return (struct ex_step){.kind = EX_STEP_JOIN,
	    .inputs = {columns(EX_PROGRAM_ROWS, 0, 1),
		columns(EX_PROGRAM_ROWS, 1, 1)},
	    .join = kind,
	    .n_keys = 1,
	    .width = 2,
	    .output = columns(EX_PROGRAM_ROWS, 0, 1)};
}

struct result {
	uint64_t rows, passes, runs;
	size_t peak;
};

/* Feeds the inputs in pieces that end within records. */
static struct result
run(const struct ex_step *s, struct str first, struct str second, size_t memory)
{
	struct arena *a = arena_new(calc_arena(), "step");
	struct ex_step_limits limits = {memory, 1000, 0, 1};
	struct str inputs[] = {first, second}, left[2];
	struct ex_step_state state = {0};
	struct result out = {0};
	struct ex_step_run *r;

	MUST(ex_step_can_travel(calc_arena(), s));
	MUST(!ex_step_begin(a, &ex_env_default, s, &limits, &r));
	while (state.need != EX_NEEDS_NO_MORE) {
		struct str *in, piece;

		MUST(!ex_step_advance(r, &state));
		out.peak =
		    arena_bytes(a) > out.peak ? arena_bytes(a) : out.peak;
		if (state.need == EX_NEEDS_STORING)
			out.runs = state.block.first + 1;
		if (state.need != EX_NEEDS_INPUT)
			continue;
		in = &left[state.input];
		if (state.rewind)
			*in = inputs[state.input];
		out.passes += state.rewind;
		piece = str_of(in->p, in->len < 997 ? in->len : 997);
		*in = str_skip(*in, piece.len);
		ex_step_feed(r, piece, !in->len);
	}
	out.rows = state.rows;
	arena_free(a);
	return out;
}

static void
joins_do_not_depend_on_their_memory(void)
{
	/* The keys 1 to 9 have 30 rows on the left, and 5 on the right. */
	static const uint64_t rows[] = {[EX_SIDE_INNER] = 9 * 30 * 5,
	    [EX_SIDE_LEFT] = 9 * 30 * 5 + 91 * 30,
	    [EX_SIDE_SEMI] = 9 * 30,
	    [EX_SIDE_ANTI] = 91 * 30};

	for (enum ex_side_kind k = EX_SIDE_INNER; k <= EX_SIDE_ANTI; k++) {
		struct ex_step s = join_of(k);
		struct result whole =
		    run(&s, records(ROWS, 100), records(50, 10), 1 << 20);
		struct result parts =
		    run(&s, records(ROWS, 100), records(50, 10), 16 << 10);

		MUST(whole.rows == rows[k] && whole.passes == 2);
		MUST(parts.rows == rows[k] && parts.passes > 5);
		MUST(parts.peak < whole.peak / 2);
	}
}

static void
groups_and_sorts_are_divided_to_fit(void)
{
	struct ex_step s = {.kind = EX_STEP_COMBINE,
	    .inputs = {columns(EX_PROGRAM_GROUP, 0, 1)},
	    .n_keys = 1,
	    .width = 1,
	    .output = columns(EX_PROGRAM_ROWS, 0, 1)};
	struct str input = records(2 * ROWS, ROWS);
	struct result r = run(&s, input, STR_NONE, 32 << 10);

	MUST(r.rows == ROWS && r.passes > 4);
	s.kind = EX_STEP_COPY;
	s.inputs[0] = s.output;
	s.n_keys = 0;
	s.order = &(struct ex_step_order){0};
	s.n_order = 1;
	r = run(&s, input, STR_NONE, 32 << 10);
	MUST(r.rows == 2 * ROWS && r.runs > 4);
	s.limit = 10;
	MUST(run(&s, input, STR_NONE, 1 << 20).rows == 10);
}

static uint64_t
hash_of(const char *literal)
{
	struct buf scratch = {.arena = calc_arena()};

	return ex_keys_hash(&scratch, &calc_arg(literal)->u.con, 1);
}

static void
hashes_stay_the_same(void)
{
	MUST(hash_of("int2:-7") == hash_of("int8:-7"));
	MUST(hash_of("numeric:1.50") == hash_of("numeric:1.5"));
	MUST(hash_of("float8:-0") == hash_of("float8:0"));
	CHECK_STR(arena_printf(calc_arena(), "%llx %llx %llx %llx",
		      (unsigned long long)hash_of("int4:1"),
		      (unsigned long long)hash_of("text:a"),
		      (unsigned long long)hash_of("numeric:1.5"),
		      (unsigned long long)hash_of("int4:NULL")),
	    "910a2dec89025cc1 dbac1e875f4d0340 e864ef4b29b505b8 "
	    "6e789e6aa1b965f4");
}

static void
blocks_keep_each_key_in_one_bucket(void)
{
	struct ex_records in = {.bytes.arena = calc_arena()};
	uint32_t offsets[5], seen = 0;
	struct ex_block_writer w;
	struct ex_block b;
	struct str row;

	MUST(!ex_block_writer_init(
	    &w, calc_arena(), columns(EX_PROGRAM_GROUP, 0, 1), 1, 4));
	ex_records_add(&in, records(400, 2));
	while (ex_records_next(&in, &row))
		MUST(!ex_block_add(&w, calc_arena(), row));
	MUST(ex_block_add(&w, calc_arena(), STR("\x09")));
	b = ex_block_finish(&w, calc_arena());
	memcpy(offsets, b.bytes.p, sizeof offsets);
	MUST(offsets[0] == sizeof offsets && offsets[4] == b.bytes.len);
	for (int i = 0; i < 4; i++) {
		uint32_t n = 0;

		ex_records_add(&in, str_of(b.bytes.p + offsets[i],
					offsets[i + 1] - offsets[i]));
		while (ex_records_next(&in, &row))
			n++;
		MUST(n % 200 == 0 && !ex_records_end(&in, calc_arena()));
		seen += n;
	}
	MUST(seen == 400);
	ex_records_add(&in, STR("\x05xy"));
	MUST(!ex_records_next(&in, &row) && ex_records_end(&in, calc_arena()));
}

static bool
decodes(const struct ex_step *s)
{
	struct buf b = {.arena = calc_arena()};
	struct ex_step *back;

	ex_step_encode(&b, s);
	return !ex_step_decode(calc_arena(), buf_view(&b), &back);
}

static void
steps_keep_their_bytes(void)
{
	struct buf b = {.arena = calc_arena()};
	struct ex_step s = join_of(EX_SIDE_LEFT), *back;

	s.order = &(struct ex_step_order){0, {true, false}};
	s.n_order = 1;
	s.limit = 5;
	ex_step_encode(&b, &s);
	CHECK_STR(hex(buf_view(&b)),
	    "01020101020d010300010501021400000000000d010300010501021400010000"
	    "0000000d0103000105010214000000000005010001");
	for (size_t n = 0; n <= b.len; n++)
		MUST(!ex_step_decode(calc_arena(), str_of(b.p, n), &back) ==
		     (n == b.len));
	s.order->value = 1;
	MUST(!decodes(&s));
	s.n_order = 0;
	MUST(decodes(&s));
	s.output->keys->e->type = EX_TEXT;
	MUST(!decodes(&s));
	s.output = columns(EX_PROGRAM_ROWS, 2, 1);
	MUST(!decodes(&s));
}

CU_MAIN("step",
    {"joins do not depend on their memory",
	joins_do_not_depend_on_their_memory},
    {"groups and sorts are divided to fit",
	groups_and_sorts_are_divided_to_fit},
    {"hashes stay the same", hashes_stay_the_same},
    {"blocks keep each key in one bucket", blocks_keep_each_key_in_one_bucket},
    {"steps keep their bytes", steps_keep_their_bytes})
