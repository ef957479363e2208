#include "storage/runtime/history_record.h"

#include "cluster/publication.h"
#include "storage/runtime/record.h"

#define COMPLETE STR("K")
#define FORMAT   STR("\x02") /* its value: the format of the history */

bool
st_history_is_complete(struct st_node *n, struct arena *a)
{
	struct str v;

	return st_record_get(n, COMPLETE, a, &v) && str_eq(v, FORMAT);
}

void
st_history_note_complete(struct st_node *n, struct arena *a)
{
	if (cl_has_level(n->catalog.snap, CL_FEATURE_SNAPSHOTS) &&
	    !st_history_is_complete(n, a))
		(void)st_record_put(n, COMPLETE, FORMAT);
}

void
st_history_keep_for_slots(struct st_node *n)
{
	struct arena *a;

	if (n->witness || cl_slots_lowest(n->catalog.snap) == UINT64_MAX)
		return;
	a = arena_new(n->arena, "history record");
	st_history_note_complete(n, a);
	arena_free(a);
}
