#include "storage/raft/demand.h"

void
st_demand_note(struct st_group *g, struct str key)
{
	struct cl_span span;

	if (!cl_key_is_interleaved(key)) {
		g->load.wide++;
		return;
	}
	span = st_group_span(g);
	g->load.single++;
	g->load.halves[cl_key_slot_of(key) > (span.first + span.last) / 2]++;
}

void
st_demand_note_writes(
    struct st_group *g, const struct cl_write *writes, uint32_t n)
{
	uint32_t same = 1;

	if (!n)
		return;
	while (same < n && cl_key_slot_of(writes[same].key) ==
			       cl_key_slot_of(writes[0].key))
		same++;
	st_demand_note(g, same == n ? writes[0].key : STR_NONE);
}
