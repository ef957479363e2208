#include "gateway/kv/forward.h"

#include "expr/outcome_row.h"
#include "regress/lib/cu.h"

static void
a_record_has_its_golden_bytes(void)
{
	const struct gw_forward f = {SQL_FATE_REKEYED, 2, 3, STR("new")};
	struct str golden = STR("\1\0\0\0\0\0\0\0\0\0\3\10\25"
				"\1\1\2\0\0\0\0\0\0\0\3\0\0\0\0\0\0\0new");
	struct gw_forward got = gw_forward_decode(golden);
	struct arena *a = arena_new(NULL, "test");

	CHECK(str_eq(gw_forward_encode(a, &f), golden));
	CHECK(got.fate == f.fate && got.origin == 2 && got.version == 3);
	CHECK(str_eq(got.key, f.key));
	while (golden.len-- > 0)
		CHECK(gw_forward_decode(golden).fate == SQL_FATE_UNKNOWN);
	arena_free(a);
}

static void
a_key_has_its_golden_bucket(void)
{
	const uint8_t id[16] = {0xff, [13] = 0x3, 0xbd, 0xc5};
	uint64_t origin = gw_forward_origin(20, STR("old"));
	struct arena *a = arena_new(NULL, "test");
	struct str key;

	CHECK(origin == UINT64_C(0xc7984f3444b3bdc5));
	CHECK(!ex_outcome_key(a, id, &key));
	CHECK(str_eq(gw_forward_key(a, GW_FORWARD_ROW, origin), key));
	CHECK(str_eq(gw_forward_mark(a, STR("old")),
	    STR("\377old\0\0\0\0\0\0\0\0\377\377\377\377")));
	arena_free(a);
}

CU_MAIN("forward",
    {"a_record_has_its_golden_bytes", a_record_has_its_golden_bytes},
    {"a_key_has_its_golden_bucket", a_key_has_its_golden_bucket})
