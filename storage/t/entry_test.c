/* Log entries: golden vectors, round trips, damaged bytes. */
#include "storage/state/entry.h"

#include <stdio.h>

#include "cluster/catalog.h"
#include "cluster/row.h"
#include "cluster/write_block.h"
#include "regress/lib/cu.h"

static struct arena *arena;

static void
hex(const struct buf *b, char *out)
{
	for (size_t i = 0; i < b->len; i++)
		sprintf(out + 2 * i, "%02x", b->p[i]);
	out[2 * b->len] = 0;
}

static struct st_entry
base(enum st_entry_kind kind)
{
	return (struct st_entry){.kind = kind,
	    .ballot = {0x0102030405060708u, 3, 4},
	    .index = 9,
	    .stamp = 0x1122334455667788u};
}

static struct st_entry
proposal(struct cl_write *w, uint8_t *row)
{
	struct st_entry e = base(ST_ENTRY_PROPOSAL);

	memset(row, 0, CL_ROW_HEADER);
	row[0] = CL_ROW_FORMAT;
	w[0] = (struct cl_write){
	    CL_WRITE_PUT, STR("key"), str_of(row, CL_ROW_HEADER)};
	w[1] = (struct cl_write){CL_WRITE_DELETE, STR("k2"), STR_NONE};
	memset(e.op.session, 0xaa, 16);
	e.op.sequence = 300;
	e.op.answered = 7;
	e.op.outcome = CL_APPLIED;
	e.writes = w;
	e.n_writes = 2;
	return e;
}

static void
check_golden(const struct st_entry *e, const char *want)
{
	static char text[1024];
	struct buf b;

	buf_init(&b, arena);
	st_entry_encode(&b, e);
	hex(&b, text);
	CHECK_STR(text, want);
}

static const struct st_txn txn = {{1, 2, 3}, 0x0102030405060708u, 4};

static struct st_entry
prepare(struct cl_write *w, uint8_t *row)
{
	static const struct str shared[] = {{"s1", 2}, {"s2", 2}};
	struct st_entry e = proposal(w, row);

	e.kind = ST_ENTRY_PREPARE;
	e.txn = txn;
	e.part = 2;
	e.age = 5;
	e.coordinator = (struct raft_term){6, 7, 8};
	e.decides = (struct st_gid){9, 10, 11};
	e.deadline = 12;
	e.shared = shared;
	e.n_shared = 2;
	return e;
}

static const uint32_t several[] = {1, 300};

static struct st_entry
decide(struct cl_write *w, uint8_t *row)
{
	static const struct st_gid gids[] = {{1, 5, 3}, {2, 6, 4}};
	struct st_entry e = proposal(w, row);

	e.kind = ST_ENTRY_DECIDE;
	e.txn = txn;
	e.outcome = CL_COMMIT;
	e.deadline = 12;
	e.with_op = true;
	e.participants = gids;
	e.n_participants = 2;
	return e;
}

#define HEAD                                                                   \
	"080706050403020103000000040000000900000000000000"                     \
	"8877665544332211"

/* The result of the operation, and two groups. */
#define DECIDED                                                                \
	"aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaac02070102"                           \
	"0000000100050000000300000002000600000004"

static void
encodings_are_what_they_were(void)
{
	struct st_forget f = {STR("kk"), 0x0807060504030201u};
	struct cl_write w[2];
	uint8_t row[CL_ROW_HEADER];
	struct st_entry e;

	arena = arena_new(NULL, "entry");
	e = base(ST_ENTRY_EMPTY);
	check_golden(&e, "0101" HEAD);
	e = base(ST_ENTRY_SCHEMA);
	e.table = 16384;
	e.version = 2;
	check_golden(&e, "0103" HEAD "0040000002000000");
	e = base(ST_ENTRY_FORGET);
	e.floor = 5;
	e.forget = &f;
	e.n_forget = 1;
	check_golden(&e, "0104" HEAD "0500000000000000"
			 "01"
			 "026b6b"
			 "0102030405060708");
	e = base(ST_ENTRY_MEMBERS);
	e.members = &(struct st_members){.n = 2, .ids = {3, 1}};
	check_golden(&e, "010a" HEAD "02"
			 "03000000"
			 "01000000");
	e = proposal(w, row);
	e.n_writes = 0;
	e.op.reply = STR("row");
	check_golden(&e, "0102" HEAD "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"
			 "ac02"
			 "07"
			 "81"
			 "03726f77"
			 "00");
	e = proposal(w, row);
	/* The row's stamp is the entry's. */
	check_golden(&e, "0102" HEAD "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"
			 "ac02"
			 "07"
			 "01"
			 "02"
			 "01"
			 "036b6579"
			 "0a"
			 "0100"
			 "8877665544332211"
			 "02"
			 "026b32"
			 "00");
	arena_free(arena);
}

static void
encodings_of_ownership_are_what_they_were(void)
{
	struct st_entry e;

	arena = arena_new(NULL, "test");
	e = base(ST_ENTRY_LEAVE);
	e.goes_to = 7;
	e.leaves = &(struct st_schema){16384, 5};
	e.n_leaves = 1;
	check_golden(&e, "010b" HEAD "07000000"
			 "01"
			 "00400000"
			 "05000000");
	e = base(ST_ENTRY_SPLIT);
	e.version = 3;
	check_golden(&e, "010c" HEAD "03000000");
	e = base(ST_ENTRY_ADOPT);
	e.version = 2;
	e.floor = 9;
	e.comes_from = 7;
	e.adopted = &(struct st_schema){16384, 5};
	e.n_adopted = 1;
	check_golden(&e, "010d" HEAD "02000000"
			 "0900000000000000"
			 "07000000"
			 "01"
			 "00400000"
			 "05000000");
	e.ranges = STR("\0\100\0\0\1b\0");
	check_golden(&e, "010d" HEAD "02000000090000000000000007000000"
			 "010040000005000000"
			 "0700400000016200");
	e.kind = ST_ENTRY_FREEZE;
	check_golden(&e, "010f" HEAD "02000000"
			 "0700400000016200");
	e.ranges = STR_NONE;
	check_golden(&e, "0103" HEAD "07000000"
			 "02000000");
	arena_free(arena);
}

#define TXN                                                                    \
	"000000010002000000030102030405060708"                                 \
	"00000004"
#define PUTS                                                                   \
	"02"                                                                   \
	"01"                                                                   \
	"036b6579"                                                             \
	"0a"                                                                   \
	"0100"                                                                 \
	"8877665544332211"                                                     \
	"02"                                                                   \
	"026b32"                                                               \
	"00"
#define PREPARED                                                               \
	"0105" HEAD TXN "02"                                                   \
	"0500000000000000"                                                     \
	"06000000000000000700000008000000"                                     \
	"00000009000a0000000b"                                                 \
	"0c00000000000000"                                                     \
	"02"                                                                   \
	"027331"                                                               \
	"027332" PUTS

static void
encodings_of_transactions_are_what_they_were(void)
{
	struct st_txn both[] = {txn, txn};
	struct cl_write w[2];
	uint8_t row[CL_ROW_HEADER];
	struct st_entry e;

	arena = arena_new(NULL, "entry");
	both[1].member = 5;
	e = prepare(w, row);
	check_golden(&e, PREPARED);
	e.parallel = true;
	check_golden(&e, PREPARED "0100");
	e.participants = &txn.gid;
	e.n_participants = 1;
	check_golden(&e, PREPARED "0101"
				  "00000001000200000003"
				  "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaac020701");
	e = decide(w, row);
	check_golden(&e, "0106" HEAD TXN "01"
			 "0c00000000000000"
			 "01" DECIDED PUTS);
	e.parts = several;
	check_golden(&e, "0106" HEAD TXN "01"
			 "0c00000000000000"
			 "03" DECIDED "01ac02" PUTS);
	e = base(ST_ENTRY_DECIDE);
	e.txn = txn;
	e.outcome = CL_ABORT;
	e.deadline = 12;
	check_golden(&e, "0106" HEAD TXN "02"
			 "0c00000000000000"
			 "000000");
	e = base(ST_ENTRY_RESOLVE);
	e.txn = txn;
	e.deadline = 12;
	check_golden(&e, "0107" HEAD TXN "00"
			 "0c00000000000000");
	e.outcome = CL_COMMIT;
	check_golden(&e, "0107" HEAD TXN "01"
			 "0c00000000000000");
	e.committed = 14;
	check_golden(&e, "0107" HEAD TXN "41"
			 "0c00000000000000"
			 "0e00000000000000");
	e = base(ST_ENTRY_SETTLED);
	e.txns = both;
	e.n_txns = 2;
	check_golden(&e, "0108" HEAD "02" TXN
			 "00000001000200000003010203040506070800000005");
	e = base(ST_ENTRY_RESOLVE_SOME);
	e.txn = txn;
	e.outcome = CL_COMMIT;
	e.deadline = 12;
	e.upto = 13;
	check_golden(&e, "0109" HEAD TXN "01"
			 "0c00000000000000"
			 "0d00000000000000");
	arena_free(arena);
}

static uint32_t
parts_of(const struct st_entry *e, uint32_t i)
{
	return e->parts ? e->parts[i] : 1;
}

static void
check_damaged(const struct st_entry *e)
{
	struct st_entry out;
	struct buf b;

	buf_init(&b, arena);
	st_entry_encode(&b, e);
	CHECK(st_entry_decode(arena, buf_view(&b), &out) == NULL);
	CHECK(st_txn_eq(&out.txn, &e->txn) && out.deadline == e->deadline);
	CHECK(out.n_writes == e->n_writes && out.part == e->part);
	CHECK(out.n_shared == e->n_shared && out.with_op == e->with_op);
	CHECK(out.n_participants == e->n_participants);
	for (uint32_t i = 0; i < e->n_participants; i++)
		CHECK(parts_of(&out, i) == parts_of(e, i));
	for (size_t n = 0; n < b.len; n++)
		CHECK(st_entry_decode(arena, str_of(b.p, n), &out) != NULL);
	buf_u8(&b, 0);
	CHECK(st_entry_decode(arena, buf_view(&b), &out) != NULL);
}

static void
entries_of_transactions_come_back_or_are_errors(void)
{
	struct cl_write w[2];
	uint8_t row[CL_ROW_HEADER];
	struct st_entry e;

	arena = arena_new(NULL, "entry");
	e = prepare(w, row);
	check_damaged(&e);
	e = decide(w, row);
	check_damaged(&e);
	e.parts = several;
	check_damaged(&e);
	e = base(ST_ENTRY_RESOLVE);
	e.txn = txn;
	e.outcome = CL_ABORT;
	check_damaged(&e);
	e.kind = ST_ENTRY_RESOLVE_SOME;
	e.upto = 7;
	check_damaged(&e);
	arena_free(arena);
}

static void
what_is_encoded_is_decoded(void)
{
	struct cl_write w[2];
	uint8_t row[CL_ROW_HEADER];
	struct st_entry e, out;
	struct cl_row_head h;
	struct buf b;

	arena = arena_new(NULL, "entry");
	e = proposal(w, row);
	buf_init(&b, arena);
	st_entry_encode(&b, &e);
	CHECK(st_entry_decode(arena, buf_view(&b), &out) == NULL);
	CHECK(out.kind == e.kind && out.index == 9 && out.stamp == e.stamp);
	CHECK(raft_term_cmp(&out.ballot, &e.ballot) == 0);
	CHECK(out.op.sequence == 300 && out.op.answered == 7);
	CHECK(out.n_writes == 2 && str_eq(out.writes[1].key, STR("k2")));
	CHECK(cl_row_head(out.writes[0].value, &h) && h.stamp == e.stamp);
	arena_free(arena);
}

static void
damaged_bytes_are_errors(void)
{
	struct cl_write w[2];
	uint8_t row[CL_ROW_HEADER];
	struct st_entry e, out;
	struct buf b;

	arena = arena_new(NULL, "entry");
	e = proposal(w, row);
	buf_init(&b, arena);
	st_entry_encode(&b, &e);
	/* Each prefix, and one byte too many. */
	for (size_t n = 0; n < b.len; n++)
		CHECK(st_entry_decode(arena, str_of(b.p, n), &out) != NULL);
	buf_u8(&b, 0);
	CHECK(st_entry_decode(arena, buf_view(&b), &out) != NULL);
	b.len--;
	b.p[0] = 2;
	CHECK(err_is(st_entry_decode(arena, buf_view(&b), &out),
	    ERRCODE_FEATURE_NOT_SUPPORTED));
	b.p[0] = 1;
	b.p[1] = 99;
	CHECK(err_is(st_entry_decode(arena, buf_view(&b), &out),
	    ERRCODE_FEATURE_NOT_SUPPORTED));
	arena_free(arena);
}

static void
riders_precede_their_carrier(void)
{
	struct st_entry riders[2], e, back;
	uint8_t row[CL_ROW_HEADER];
	struct cl_write w[2];
	struct buf b;

	arena = arena_new(NULL, "test");
	e = prepare(w, row);
	e.participants = &txn.gid;
	e.n_participants = 1;
	riders[0] = riders[1] = st_entry_decide(&e, 14, 0);
	riders[1].kind = ST_ENTRY_RESOLVE;
	e = base(ST_ENTRY_OUTCOMES);
	e.riders = riders;
	e.n_riders = 2;
	check_golden(&e, "018e" HEAD "02"
			 "06" TXN "410c000000000000000e00000000000000"
			 "01aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaac020701"
			 "010000000100020000000300"
			 "07" TXN "410c000000000000000e00000000000000");
	e = proposal(w, row);
	e.riders = riders;
	e.n_riders = 2;
	buf_init(&b, arena);
	st_entry_encode(&b, &e);
	CHECK(!st_entry_decode(arena, buf_view(&b), &back));
	CHECK(back.kind == ST_ENTRY_PROPOSAL && back.n_writes == 2);
	CHECK(back.n_riders == 2 && back.riders[0].with_op);
	CHECK(
	    back.riders[1].index == e.index && back.riders[1].committed == 14);
	for (size_t len = 0; len < b.len; len++)
		CHECK(st_entry_decode(arena, str_of(b.p, len), &back) != NULL);
	riders[1].kind = ST_ENTRY_RESOLVE_SOME;
	buf_init(&b, arena);
	st_entry_encode(&b, &e);
	CHECK(st_entry_decode(arena, buf_view(&b), &back) != NULL);
	arena_free(arena);
}

static void
ballots_are_compared_as_a_whole(void)
{
	struct raft_term a = {5, 2, 1}, b = a;

	CHECK(raft_term_cmp(&a, &b) == 0);
	b.incarnation = 2;
	CHECK(raft_term_cmp(&a, &b) < 0);
	a.member = 3;
	CHECK(raft_term_cmp(&a, &b) > 0);
	b.round = 6;
	CHECK(raft_term_cmp(&a, &b) < 0);
}

static void
a_checksum_covers_every_bit(void)
{
	struct arena *a = arena_new(NULL, "entry");
	struct st_entry e = {.kind = ST_ENTRY_EMPTY, .summed = true};
	struct cur sum;
	struct buf b;

	buf_init(&b, a);
	st_entry_encode(&b, &e);
	sum = cur_of(str_skip(buf_view(&b), 34));
	CHECK(b.p[1] == 0x41 && cur_le64(&sum) == 0x96fbb157cd6f3de3u &&
	      cur_done(&sum));
	CHECK(!st_entry_decode(a, buf_view(&b), &e) && e.summed &&
	      e.kind == ST_ENTRY_EMPTY);
	for (size_t bit = 0; bit < 8 * b.len; bit++) {
		b.p[bit / 8] ^= (uint8_t)(1u << bit % 8);
		CHECK(st_entry_decode(a, buf_view(&b), &e) != NULL);
		b.p[bit / 8] ^= (uint8_t)(1u << bit % 8);
		CHECK(st_entry_decode(a, str_of(b.p, bit / 8), &e) != NULL);
	}
	arena_free(a);
}

/* The vector of cluster/t/write_block_test.c. */
#define BLOCK                                                                  \
	"010214a9805f23e40e75a3f00502026b31"                                   \
	"0001026b320a01000000000000000000"

static void
a_block_stands_for_the_writes(void)
{
	static const char block[] =
	    "\x01\x02\x14\xa9\x80\x5f\x23\xe4\x0e\x75\xa3"
	    "\xf0\x05\x02\x02\x6b\x31\x00\x01\x02\x6b\x32"
	    "\x0a\x01\x00\x00\x00\x00\x00\x00\x00\x00\x00";
	uint8_t row[CL_ROW_HEADER];
	struct cl_row_head h;
	struct cl_write w[2];
	struct st_entry e = proposal(w, row), got;
	struct buf b;

	arena = arena_new(NULL, "test");
	e.block = str_of(block, sizeof block - 1);
	check_golden(&e,
	    "0122" HEAD "21" BLOCK "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"
	    "ac02070100");
	for (int prepares = 0; prepares < 2; prepares++) {
		e = prepares ? prepare(w, row) : e;
		e.block = str_of(block, sizeof block - 1);
		e.summed = prepares;
		buf_init(&b, arena);
		st_entry_encode(&b, &e);
		MUST(!st_entry_decode(arena, buf_view(&b), &got));
		MUST(got.kind == e.kind && got.n_writes == 2 && !got.block.len);
		CHECK(
		    cl_row_head(got.writes[1].value, &h) && h.stamp == e.stamp);
		CHECK(st_entry_block_is_intact(&got));
		cl_row_set_stamp((void *)(uintptr_t)got.writes[1].value.p, 1);
		CHECK(!st_entry_block_is_intact(&got));
	}
	e = decide(w, row);
	e.block = str_of(block, sizeof block - 1);
	buf_init(&b, arena);
	st_entry_encode(&b, &e);
	CHECK(st_entry_decode(arena, buf_view(&b), &got) != NULL);
	arena_free(arena);
}

/* Limits count what the entry takes in memory. */
static void
the_size_of_an_entry_is_that_of_its_rows(void)
{
	enum { ROWS = 1000 };
	struct cl_write *w;
	uint8_t row[CL_ROW_HEADER];
	struct cl_write_set set = {.n_writes = ROWS};
	struct buf plain, packed;
	struct st_entry e;

	arena = arena_new(NULL, "test");
	set.writes = w = NEW_N(arena, struct cl_write, ROWS);
	e = proposal(w, row);
	for (e.n_writes = 1; e.n_writes < ROWS; e.n_writes++)
		w[e.n_writes] = w[0];
	buf_init(&plain, arena);
	st_entry_encode(&plain, &e);
	MUST(cl_block_make(arena, &set));
	e.block = set.writes->value;
	buf_init(&packed, arena);
	st_entry_encode(&packed, &e);
	CHECK(st_entry_size(buf_view(&plain)) == plain.len);
	CHECK(packed.len < plain.len / 10);
	CHECK(st_entry_size(buf_view(&packed)) + 2 >= plain.len &&
	      st_entry_size(buf_view(&packed)) <= plain.len + 2);
	arena_free(arena);
}

CU_MAIN("entry",
    {"a_block_stands_for_the_writes", a_block_stands_for_the_writes},
    {"the_size_of_an_entry_is_that_of_its_rows",
	the_size_of_an_entry_is_that_of_its_rows},
    {"a_checksum_covers_every_bit", a_checksum_covers_every_bit},
    {"encodings_are_what_they_were", encodings_are_what_they_were},
    {"encodings_of_transactions_are_what_they_were",
	encodings_of_transactions_are_what_they_were},
    {"entries_of_transactions_come_back_or_are_errors",
	entries_of_transactions_come_back_or_are_errors},
    {"encodings_of_ownership_are_what_they_were",
	encodings_of_ownership_are_what_they_were},
    {"what_is_encoded_is_decoded", what_is_encoded_is_decoded},
    {"riders_precede_their_carrier", riders_precede_their_carrier},
    {"damaged_bytes_are_errors", damaged_bytes_are_errors},
    {"ballots_are_compared_as_a_whole", ballots_are_compared_as_a_whole})
