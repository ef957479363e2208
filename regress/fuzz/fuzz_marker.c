/* The markers of a NOTIFY batch. What decodes must encode to the same bytes.
 * The input is also read as an encrypted text of the server log. */
#include "gateway/relay/marker.h"
#include "gateway/session/log_cipher.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct cl_notification item = {.payload = str_of(data, size)};
	struct gw_marker m = gw_marker_of(&item);
	struct arena *a = arena_new(NULL, "fuzz");
	struct str text;

	ASSERT(!m.kind || str_eq(gw_marker_item(a, m).payload, item.payload));
	if (!gw_log_decrypt(a, STR("secret"), item.payload, &text))
		ASSERT(text.len < size);
	arena_free(a);
	return 0;
}
