#include "gateway/relay/marker.h"

#include "regress/lib/cu.h"

static void
a_marker_has_its_golden_form(void)
{
	struct arena *a = arena_new(NULL, "test");
	struct cl_notification item =
	    gw_marker_item(a, (struct gw_marker){GW_MARKER_PROGRESS, 0x103, 4});
	struct gw_marker m = gw_marker_of(&item);

	CHECK(str_eq(item.payload, STR("\2\0\0\0\0\0\0\1\3\0\0\0\0\0\0\0\4")));
	CHECK(
	    m.kind == GW_MARKER_PROGRESS && m.number == 0x103 && m.value == 4);
	/* A user's payload is never a marker. */
	item.database = 1;
	CHECK(gw_marker_of(&item).kind == 0);
	item = gw_marker_item(a, (struct gw_marker){GW_MARKER_CHANNEL, 5, 0});
	CHECK(str_eq(item.payload, STR("\3\0\0\0\0\0\0\0\5\0\0\0\0\0\0\0\0")));
	arena_free(a);
}

CU_MAIN(
    "marker", {"a_marker_has_its_golden_form", a_marker_has_its_golden_form})
