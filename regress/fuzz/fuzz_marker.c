/* The markers of a NOTIFY batch. What decodes must encode to the same bytes. */
#include "gateway/relay/marker.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct cl_notification item = {.payload = str_of(data, size)};
	struct gw_marker m = gw_marker_of(&item);
	struct arena *a = arena_new(NULL, "fuzz");

	ASSERT(!m.kind || str_eq(gw_marker_item(a, m).payload, item.payload));
	arena_free(a);
	return 0;
}
