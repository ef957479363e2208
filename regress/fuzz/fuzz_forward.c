/* Forwarding records: a valid one survives encoding and decoding. */
#include "gateway/kv/forward.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct arena *a = arena_new(NULL, "fuzz");
	struct gw_forward f = gw_forward_decode(str_of(data, size));
	struct gw_forward again = gw_forward_decode(gw_forward_encode(a, &f));

	ASSERT(f.fate != SQL_FATE_STAYED && f.key.len <= size);
	ASSERT(f.fate == again.fate && f.origin == again.origin);
	ASSERT(f.version == again.version && str_eq(f.key, again.key));
	arena_free(a);
	return 0;
}
