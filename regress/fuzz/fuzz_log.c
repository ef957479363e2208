/* A record of the Raft log, and the entries in it. The same bytes are also read
 * as the index entries that the sandbox derives for a row. */
#include "storage/rows/derive.h"
#include "storage/state/entry.h"
#include "storage/state/logrun.h"

#define LAST 1000u

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void
read_as_derived(struct str bytes)
{
	struct arena *a = arena_new(NULL, "fuzz");
	struct st_derived d = {.pk = STR("key")};
	struct cur c = cur_of(bytes);

	if (st_derived_get(a, &c, &d))
		ASSERT(d.postings.n <= bytes.len &&
		       (!d.key.len || d.key.len >= d.pk.len));
	arena_free(a);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct str record = str_of(data, size), bytes;
	struct st_entry e;
	struct st_run run;
	struct arena *a;
	struct buf again;

	read_as_derived(record);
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
