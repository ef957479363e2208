/* A record of the Raft log, and the entries in it. */
#include "storage/state/entry.h"
#include "storage/state/logrun.h"

#define LAST 1000u

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct str record = str_of(data, size), bytes;
	struct st_entry e;
	struct st_run run;
	struct arena *a;
	struct buf again;

	if (!st_run_open(&run, LAST, record))
		return 0;
	a = arena_new(NULL, "fuzz");
	buf_init(&again, a);
	if (!run.single)
		st_run_begin(&again, run.left);
	while (st_run_next(&run, &bytes)) {
		(void)st_entry_decode(a, bytes, &e);
		st_run_add(&again, bytes);
	}
	ASSERT(run.index == LAST + 1);
	ASSERT(run.single || str_eq(buf_view(&again), record));
	arena_free(a);
	return 0;
}
