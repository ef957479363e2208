/* The status of a backup or a stream, as a node returns it in the note of a
 * hold. What decodes must encode to the start of the same bytes. */
#include "gateway/replication/progress.h"
#include "gateway/replication/status.h"
#include "gateway/system/skaidb/backup_status.h"
#include "gateway/txn/site_position.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void
read_replication(struct str in)
{
	struct gw_stream_status status;
	struct gw_progress progress;
	struct buf again;

	buf_init(&again, arena_new(NULL, "fuzz"));
	if (gw_stream_status_decode(in, &status)) {
		gw_stream_status_encode(&again, &status);
		ASSERT(again.len <= in.len);
	}
	if (in.len && gw_progress_decode(again.arena, in, &progress))
		ASSERT(
		    gw_progress_encode(again.arena, &progress).len <= in.len);
	arena_free(again.arena);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct gw_backup_status status;
	struct buf again;

	read_replication(str_of(data, size));
	(void)gw_site_position_get(
	    str_of(data, size), &(struct gw_site_position){0});
	if (!gw_backup_status_decode(str_of(data, size), &status))
		return 0;
	buf_init(&again, arena_new(NULL, "fuzz"));
	gw_backup_status_encode(&again, &status);
	ASSERT(str_has_prefix(str_of(data, size), buf_view(&again)));
	arena_free(again.arena);
	return 0;
}
