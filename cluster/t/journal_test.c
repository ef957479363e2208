/* The stored forms of the journal. */
#include "cluster/feature.h"
#include "cluster/journal.h"
#include "cluster/row.h"
#include "cluster/t/vec.h"

static struct buf
encoded(struct arena *a, const struct cl_journal_entry *e)
{
	struct str parts[CL_JOURNAL_PARTS];
	struct buf b;

	buf_init(&b, a);
	cl_journal_entry_parts(a, e, parts);
	for (uint32_t i = 0; i < CL_JOURNAL_PARTS; i++)
		buf_str(&b, parts[i]);
	return b;
}

static void
read_entry(struct str bytes)
{
	struct cur in = cur_of(bytes);
	struct cl_journal_entry e;

	if (cl_journal_entry_get(&in, &e)) {
		CHECK(e.key.len + e.row.len + e.old_row.len + in.left <
		      bytes.len);
	} else {
		CHECK(in.bad || in.left == bytes.len);
	}
}

static void
keys_and_heads_match_their_vectors(void)
{
	struct arena *a = vec_arena();
	struct cl_journal_head h;
	struct cl_journal_key k;
	struct cur in;
	struct buf b;

	buf_init(&b, a);
	cl_journal_key_put(&b, &(struct cl_journal_key){5, 6, 7, 8, 10, 9});
	GOLDEN(&b,
	    "fe 00000005 0000000000000006 0000000000000007 00000008 000a 0009");
	CHECK(b.len == CL_JOURNAL_KEY_BYTES);
	CHECK(cl_journal_key_get(buf_view(&b), &k) && k.database == 5 &&
	      k.time == 6 && k.writer == 7 && k.number == 8 && k.size == 10 &&
	      k.nonce == 9);
	CHECK(str_has_prefix(buf_view(&b), cl_journal_bound(a, 5, 6)));
	CHECK(!cl_journal_key_get(cl_journal_bound(a, 5, 6), &k));
	b.len = 0;
	cl_journal_head_put(
	    &b, &(struct cl_journal_head){true, 300, 1, 9, STR("o")});
	GOLDEN(&b, "01 01 ac02 01 09 016f");
	in = cur_of(buf_view(&b));
	CHECK(cl_journal_head_get(&in, &h) && cur_done(&in) && h.standalone &&
	      h.xid == 300 && h.bytes == 9 && str_eq(h.origin, STR("o")));
	in = cur_of(vec_unhex("02 00 00 01 09 00"));
	CHECK(!cl_journal_head_get(&in, &h));
}

static void
read_piece(struct str row)
{
	struct arena *a = arena_new(NULL, "piece");
	struct str bytes;
	struct err *e = cl_journal_piece_get(a, row, &bytes);

	CHECK(e ? err_is(e, ERRCODE_DATA_CORRUPTED)
		: bytes.len <= CL_JOURNAL_PIECE_MAX);
	arena_free(a);
}

/* Returns the size of the piece's row. */
static size_t
store_and_read(struct arena *a, struct str piece)
{
	struct str bytes;
	struct buf b;

	buf_init(&b, a);
	cl_journal_piece_put(&b, piece);
	CHECK(!cl_journal_piece_get(a, buf_view(&b), &bytes) &&
	      str_eq(bytes, piece));
	return b.len;
}

static void
large_pieces_are_compressed_if_that_saves_space(void)
{
	enum { SIZE = 32768 };
	struct arena *a = vec_arena();
	char *piece = arena_alloc(a, SIZE);

	CHECK(store_and_read(a, STR("xy")) > 2);
	CHECK(store_and_read(a, str_of(piece, 4096)) > 4096);
	CHECK(store_and_read(a, str_of(piece, SIZE)) < 100);
	for (size_t i = 0; i < SIZE; i++)
		piece[i] = (char)vec_u64();
	CHECK(store_and_read(a, str_of(piece, SIZE)) > SIZE);
}

static struct str
row_with_frame(struct arena *a, const char *hex)
{
	struct buf b;

	buf_init(&b, a);
	cl_row_begin(&b, 0);
	cl_row_col(&b, 4, CL_TAG_BYTEA, vec_unhex(hex));
	return buf_view(&b);
}

/* Another version of zstd may write other bytes, so the vectors are only read.
 * Each frame has one block that repeats the letter x. */
static void
compressed_pieces_match_their_vectors_and_are_bounded(void)
{
	struct arena *a = vec_arena();
	struct str row = row_with_frame(a, "28b52ffd 20 05 2b0000 78"), bytes;

	CHECK(!cl_journal_piece_get(a, row, &bytes) &&
	      str_eq(bytes, STR("xxxxx")));
	vec_hostile(row, read_piece);
	row = row_with_frame(a, "28b52ffd a0 ffff0000 fbff07 78");
	CHECK(!cl_journal_piece_get(a, row, &bytes) &&
	      bytes.len == CL_JOURNAL_PIECE_MAX);
	row = row_with_frame(a, "28b52ffd a0 00000100 030008 78");
	CHECK(cl_journal_piece_get(a, row, &bytes) != NULL);
	row = row_with_frame(a, "28b52ffd 20 06 2b0000 78");
	CHECK(cl_journal_piece_get(a, row, &bytes) != NULL);
}

static void
entries_match_their_vectors_and_may_be_cut_anywhere(void)
{
	const struct {
		struct cl_journal_entry e;
		const char *hex;
	} samples[] = {{{CL_JOURNAL_INSERT, CL_JOURNAL_HALF, 20,
			    .key = STR("k"), .row = STR("r")},
			   "09 01 01 14 016b 0172 00 00"},
	    {{CL_JOURNAL_UPDATE, 0, 20, .key = STR("k"), .row = STR("r"),
		 .old_key = STR("j"), .old_row = STR("q")},
		"0b 02 00 14 016b 0172 016a 0171"},
	    {{CL_JOURNAL_UPDATE, 0, 20, .key = STR("k"), .row = STR("r"),
		 .unchanged = STR("\0\0\0\3")},
		"0d 02 00 14 016b 0172 00 00 00000003"},
	    {{CL_JOURNAL_DELETE, 0, 20, .old_key = STR("j"),
		 .old_row = STR("q")},
		"09 03 00 14 00 00 016a 0171"},
	    {{CL_JOURNAL_TRUNCATE, 3, .oids = STR("\0\0\0\x14")},
		"0b 04 03 00 00 0400000014 00 00"},
	    {{CL_JOURNAL_MESSAGE, .prefix = STR("p"), .content = STR("\xff")},
		"09 05 00 00 0170 01ff 00 00"},
	    {{CL_JOURNAL_DEFINITION, 30, 20, .object = STR("o")},
		"08 06 1e 14 00 016f 00 00"}};
	struct arena *a = vec_arena();

	for (size_t i = 0; i < sizeof samples / sizeof *samples; i++) {
		struct buf b = encoded(a, &samples[i].e), again;
		struct cur in = cur_of(buf_view(&b));
		struct cl_journal_entry e;

		GOLDEN(&b, samples[i].hex);
		MUST(cl_journal_entry_get(&in, &e) && cur_done(&in));
		again = encoded(a, &e);
		GOLDEN(&again, samples[i].hex);
		for (size_t n = 0; n < b.len; n++) {
			in = cur_of(str_of(b.p, n));
			CHECK(!cl_journal_entry_get(&in, &e) && !in.bad);
		}
		vec_hostile(buf_view(&b), read_entry);
	}
}

static void
a_slot_with_a_journal_needs_its_level(void)
{
	static const char hex[] =
	    "81 05 0173 0200000000000000 0170 00 09 00"
	    "cc01 00  cd01 00  ce01 00 14  cf01 00 10  00";
	struct cl_object o = {.kind = CL_REPLICATION_SLOT,
	    .u.slot = {5, STR("s"), 2, STR("p"), false, 9, STR(""), true, true,
		20, 8, false, 0}};
	struct arena *a = vec_arena();
	struct buf b;

	buf_init(&b, a);
	cl_object_encode(&b, &o);
	GOLDEN(&b, hex);
	MUST(!cl_object_decode(a, o.kind, 1, vec_unhex(hex), &o));
	CHECK(o.u.slot.journal_from == 8 && o.u.slot.fence == 20);
	CHECK(cl_object_level(&o) == CL_FEATURE_JOURNAL);
	CHECK(!cl_slot_omits_values(19, &o.u.slot));
	CHECK(cl_slot_omits_values(21, &o.u.slot));

	o.u.slot.omits_values = true;
	b.len = 0;
	cl_object_encode(&b, &o);
	GOLDEN(&b, "81 05 0173 0200000000000000 0170 00 09 00"
		   "cc01 00  cd01 00  ce01 00 14  cf01 00 10  d301 00  00");
	CHECK(cl_object_level(&o) == CL_FEATURE_SLOT_OMITS_VALUES);
	CHECK(cl_slot_omits_values(19, &o.u.slot));

	o.u.slot.omits_values = false;
	o.u.slot.net_fence = 21;
	b.len = 0;
	cl_object_encode(&b, &o);
	GOLDEN(&b, "81 05 0173 0200000000000000 0170 00 09 00"
		   "cc01 00  cd01 00  ce01 00 14  cf01 00 10  d401 00 15  00");
	CHECK(cl_object_level(&o) == CL_FEATURE_NET_SLOT_FENCES);
}

CU_MAIN("journal",
    {"a_slot_with_a_journal_needs_its_level",
	a_slot_with_a_journal_needs_its_level},
    {"keys_and_heads_match_their_vectors", keys_and_heads_match_their_vectors},
    {"large_pieces_are_compressed_if_that_saves_space",
	large_pieces_are_compressed_if_that_saves_space},
    {"compressed_pieces_match_their_vectors_and_are_bounded",
	compressed_pieces_match_their_vectors_and_are_bounded},
    {"entries_match_their_vectors_and_may_be_cut_anywhere",
	entries_match_their_vectors_and_may_be_cut_anywhere})
