#include "gateway/txn/xid.h"

#include "expr/outcome_row.h"
#include "expr/scalar/tid.h"
#include "regress/lib/cu.h"

static void
a_stored_xmin_has_its_golden_bytes(void)
{
	const struct str plain = STR("\1\0\0\0\0\x20\0\0\0\0");
	const struct str golden =
	    STR("\1\0\0\0\0\x20\0\0\0\0\xc2\x0c\10\10\2\1\0\0\0\0\0\0");
	const struct str revised =
	    STR("\1\0\0\0\0\x20\0\0\0\0\xc2\x0c\10\14\2\1\0\0\0\0\0\0\3\0\0\0");
	struct arena *a = arena_new(NULL, "test");

	CHECK(cl_row_xmin(plain) == UINT64_C(0x200000002));
	CHECK(str_eq(cl_row_with_xmin(a, plain, 0x102), golden));
	CHECK(str_eq(cl_row_with_xmin(a, golden, 7), golden));
	CHECK(cl_row_xmin(golden) == 0x102 && cl_row_revision(golden) == 0);
	CHECK(str_eq(cl_row_with_revision(a, plain, 0x102, 3), revised));
	CHECK(cl_row_xmin(revised) == 0x102 && cl_row_revision(revised) == 3);
	arena_free(a);
}

static void
a_row_id_has_its_golden_bytes(void)
{
	const struct cl_table t = {.id = 5};
	struct arena *a = arena_new(NULL, "test");
	struct val v = ex_system_value(a, &t, CL_COLUMN_CTID, STR("key"), 7, 3);
	struct ex_row_id id;

	CHECK(str_eq(
	    v.u.s, STR("\0\0\0\0\0\1\0\0\0\0\0\0\0\7\0\0\0\3\0\0\0\5key")));
	CHECK(ex_tid_row(v, &id) && id.xmin == 7 && id.revision == 3 &&
	      id.table == 5);
	CHECK(str_eq(id.key, STR("key")));
	arena_free(a);
}

static void
a_commit_record_has_its_golden_key(void)
{
	const uint64_t xid = UINT64_C(0x123456789abcdef0);
	const uint8_t golden[16] = {
	    0x01, 0x23, 0x45, 0x67, 0x89, 0xab, 0x80, 0xbc, 0xde, 0xf0};
	struct arena *a = arena_new(NULL, "test");
	struct str encoded;
	uint8_t key[16];

	gw_xid_commit_key(1, xid, key);
	CHECK(memcmp(key, golden, sizeof key) == 0);
	gw_xid_commit_key(CL_SLOTS_MAX, xid, key);
	CHECK(!ex_outcome_key(a, key, &encoded));
	CHECK(ex_table_slot(&ex_outcomes, CL_SLOTS_MAX, encoded) == 0);
	arena_free(a);
}

CU_MAIN("xid",
    {"a_stored_xmin_has_its_golden_bytes", a_stored_xmin_has_its_golden_bytes},
    {"a_row_id_has_its_golden_bytes", a_row_id_has_its_golden_bytes},
    {"a_commit_record_has_its_golden_key", a_commit_record_has_its_golden_key})
