/* A compressed page. Its output ends where the buffer does, so that a sanitizer
 * sees any byte too many. */
#include "base/buf.h"
#include "storage/engine/unsnappy.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static char page[4096];
	struct cur header = cur_of(str_of(data, size));
	size_t room = cur_varint(&header) % (sizeof page + 1);

	(void)st_unsnappy(
	    (const char *)data, size, page + sizeof page - room, &room);
	return 0;
}
