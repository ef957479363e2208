/* The status of a backup, as a node returns it in the note of a hold. What
 * decodes must encode to the start of the same bytes. */
#include "gateway/system/skaidb/backup_status.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct gw_backup_status status;
	struct buf again;

	if (!gw_backup_status_decode(str_of(data, size), &status))
		return 0;
	buf_init(&again, arena_new(NULL, "fuzz"));
	gw_backup_status_encode(&again, &status);
	ASSERT(str_has_prefix(str_of(data, size), buf_view(&again)));
	arena_free(again.arena);
	return 0;
}
