/* The size of the journal, and the disk space that is left beside it. */
#include <jansson.h>

#include "gateway/replication/journal.h"
#include "gateway/system/skaidb/counts.h"
#include "gateway/system/skaidb/facts.h"

#define TIGHT_BYTES (UINT64_C(2) << 30)

static uint64_t
number_of(const json_t *disk, const char *name)
{
	json_int_t n = json_integer_value(json_object_get(disk, name));

	return n > 0 ? (uint64_t)n : 0;
}

uint64_t
gw_journal_bytes(struct gw_owner *o, struct arena *a)
{
	struct gw_table_count *counts;
	uint32_t n, missing = 0;

	if (gw_counts_for(
		gw_owner_stmt(o), a, CL_TABLE_OUTCOMES, &counts, &n, &missing))
		return 0;
	for (uint32_t i = 0; i < n; i++)
		if (counts[i].table == CL_TABLE_OUTCOMES)
			return counts[i].bytes;
	return 0;
}

/* Removing the journal takes space and time too, so it may have only two thirds
 * of the room. A full node resumes at a tenth above its reserve, and a smaller
 * journal is not worth a slot. */
static enum gw_journal_room
room_of(struct str status, uint64_t journal)
{
	json_t *all = json_loadb(status.p, status.len, 0, NULL);
	const json_t *disk = json_object_get(all, "disk");
	uint64_t reserve = number_of(disk, "reserve_bytes");
	uint64_t unused = number_of(disk, "free_bytes");
	uint64_t room = unused > reserve ? unused - reserve : 0;
	bool known = number_of(disk, "total_bytes") > 0;

	json_decref(all);
	if (known && journal / 2 > room && journal > reserve / 10)
		return GW_ROOM_SHORT;
	return known && room < TIGHT_BYTES ? GW_ROOM_TIGHT : GW_ROOM_AMPLE;
}

static uint64_t
bytes_at(const struct gw_asked *asked, uint32_t n, const struct gw_question *q,
    uint32_t member)
{
	for (uint32_t i = 0; i < n; i++) {
		const struct cl_counts *reply = asked[i].call.reply;

		if (asked[i].member != member ||
		    !gw_facts_answered(&asked[i], q))
			continue;
		for (uint32_t k = 0; k < reply->n_tables; k++)
			if (reply->tables[k].table == CL_TABLE_OUTCOMES)
				return reply->tables[k].bytes;
	}
	return 0;
}

enum gw_journal_room
gw_journal_room(struct gw_owner *o, struct arena *a)
{
	const struct cl_counts_get get = {.table = CL_TABLE_OUTCOMES};
	const struct gw_question q = {CL_MSG_COUNTS_GET, CL_MSG_COUNTS, &get,
	    gw_facts_deadline(gw_owner_stmt(o))};
	enum gw_journal_room worst = GW_ROOM_AMPLE;
	struct gw_member_fact *facts;
	uint32_t n_asked, n;
	const struct gw_asked *asked = gw_facts_ask(o->worker, a, &q, &n_asked);

	gw_facts_members(
	    o->worker, a, gw_facts_deadline(gw_owner_stmt(o)), &facts, &n);
	for (const struct gw_member_fact *f = facts; f < facts + n; f++) {
		const struct cl_object *m =
		    cl_find(o->stmt.catalog, CL_MEMBER, f->member);
		enum gw_journal_room room;

		if (!f->up || !m || m->u.member.witness)
			continue;
		room =
		    room_of(f->json, bytes_at(asked, n_asked, &q, f->member));
		if (room > worst)
			worst = room;
	}
	return worst;
}
