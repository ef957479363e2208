/* Records of the journal: a valid entry survives encoding and decoding. */
#include "cluster/journal.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void
check_entry(struct arena *a, const struct cl_journal_entry *e)
{
	struct str parts[CL_JOURNAL_PARTS];
	struct cl_journal_entry again;
	struct cur in;
	struct buf b;
	bool valid;

	buf_init(&b, a);
	cl_journal_entry_parts(a, e, parts);
	for (uint32_t i = 0; i < CL_JOURNAL_PARTS; i++)
		buf_str(&b, parts[i]);
	in = cur_of(buf_view(&b));
	valid = cl_journal_entry_get(&in, &again);
	ASSERT(valid && cur_done(&in));
	ASSERT(e->kind == again.kind && e->id == again.id);
	ASSERT(str_eq(e->row, again.row) && str_eq(e->old_key, again.old_key));
	ASSERT(str_eq(e->unchanged, again.unchanged));
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct arena *a = arena_new(NULL, "fuzz");
	struct str bytes = str_of(data, size);
	struct cur in = cur_of(bytes);
	struct cl_journal_entry e;
	struct cl_journal_head head;
	struct cl_journal_key key;

	(void)cl_journal_key_get(bytes, &key);
	(void)cl_journal_piece_get(a, bytes, &bytes);
	if (cl_journal_head_get(&in, &head))
		while (cl_journal_entry_get(&in, &e))
			check_entry(a, &e);
	arena_free(a);
	return 0;
}
