/* The PROXY protocol header. The result must not depend on how the bytes are
 * split, and the addresses that it reports must be well formed. */
#include "base/cidr.h"
#include "wire/proxy.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct arena *a = arena_new(NULL, "fuzz");
	struct wire_proxy whole, stepwise = {0};
	struct err *e = wire_proxy_read(a, str_of(data, size), &whole);
	struct err *step_error = NULL;
	struct cidr address;

	while (!step_error && !stepwise.complete && stepwise.len <= size) {
		size_t have = stepwise.len;

		/* A copy of the exact size shows a read past its end. */
		step_error = wire_proxy_read(
		    a, str_of(arena_dup(a, data, have), have), &stepwise);
		ASSERT(step_error || stepwise.complete || stepwise.len > have);
	}
	if (!e && whole.complete) {
		ASSERT(!step_error && stepwise.complete);
		ASSERT(
		    whole.len == stepwise.len && whole.len <= WIRE_PROXY_MAX);
		ASSERT(strcmp(whole.source, stepwise.source) == 0);
		ASSERT(!*whole.source ||
		       (cidr_of_endpoint(whole.source, &address) &&
			   cidr_of_endpoint(whole.destination, &address)));
	} else {
		ASSERT(step_error || !stepwise.complete);
	}
	arena_free(a);
	return 0;
}
