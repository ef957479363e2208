#include "storage/read/changed_tables.h"

#include "base/mutate.h"
#include "storage/raft/apply.h"
#include "storage/read/snapshot.h"
#include "storage/runtime/catalog.h"
#include "storage/state/txns.h"

static void
add_table_of(struct st_id_set *tables, struct str key)
{
	struct cur c = cur_of(key);
	uint32_t table = cur_be32(&c);

	if (!tables->n || tables->ids[tables->n - 1] != table)
		st_id_set_add(tables, table);
}

/* A prepared part may yet commit at or below `until`. The scans of its tables
 * wait for it, so one transaction in doubt holds up no others. */
static void
add_prepared(const struct st_group *g, cl_stamp until, struct st_id_set *tables)
{
	if (!g->txns || mutate("prepared_tables_unlisted"))
		return;
	LIST_FOREACH(at, st_txns_parts(g->txns))
	{
		const struct st_part *p = LIST_ENTRY(at, struct st_part, link);

		if (p->e.stamp > until)
			continue;
		for (uint32_t i = 0; i < p->locks.n_runs; i++)
			if (p->locks.runs[i].holds & ST_RUN_WRITES)
				add_table_of(tables, p->locks.runs[i].first);
		for (uint32_t i = 0; i < p->locks.n; i++)
			if (p->locks.wants[i].writes)
				add_table_of(tables, p->locks.wants[i].key);
	}
}

/* Does not yield, so a part that is being resolved is either still prepared or
 * already in n->changed. */
static void
list_tables(const struct st_serving *on, const struct cl_changed_get *m,
    struct cl_changed *out)
{
	struct st_id_set tables = {.arena = on->arena};
	bool complete = st_changed_since(on->node->changed, m->since, &tables);

	for (size_t i = 0; i < on->n; i++) {
		/* A Raft snapshot has no trace of a dropped tombstone. */
		complete &= st_apply_floor(on->groups[i]) <= m->since;
		add_prepared(on->groups[i], m->until, &tables);
	}
	st_id_set_sort(&tables);
	if (!complete || tables.n > CL_PAGE_ROWS_MAX)
		return;
	out->complete = true;
	out->tables = NEW_N(on->arena, struct cl_changed_table, tables.n + 1);
	for (; out->n_tables < tables.n; out->n_tables++)
		out->tables[out->n_tables].id = tables.ids[out->n_tables];
}

/* Whether the log passes keys to a group that the catalog may lack, and that
 * the sender has therefore not asked. */
static bool
is_ahead_of_catalog(const struct st_group *g)
{
	const struct cl_placement *p =
	    cl_catalog_placement(g->node->catalog.snap, g->gid.placement);
	struct st_owned logged = st_group_logged(g);

	return !p || (p->ranged && (logged.groups > cl_hash_groups(p) ||
				       logged.frozen > p->adoptions.begun));
}

static enum cl_refusal
answer(struct st_serving *on, const struct cl_changed_get *m, uint64_t catalog,
    struct cl_changed *out)
{
	if (!st_catalog_await(on->node, catalog, on->deadline_us))
		return CL_REFUSE_EPOCH;
	if (!st_serving_begin(on, catalog) ||
	    !(mutate("changed_tables_unfenced") ||
		st_snapshot_fence(on, m->until, 0)))
		return on->why;
	list_tables(on, m, out);
	if (!st_serving_end(on))
		return on->why;
	for (size_t i = 0; i < on->n; i++)
		if (is_ahead_of_catalog(on->groups[i]))
			return CL_REFUSE_LEFT;
	return CL_REFUSE_NONE;
}

struct err *
st_changed_tables_serve(struct st_request *r, void *msg)
{
	const struct cl_changed_get *m = msg;
	struct st_gid *gids = NEW_N(r->arena, struct st_gid, m->n_slots + 1);
	struct st_serving on = {.node = r->node,
	    .arena = r->arena,
	    .consistency = CL_QUORUM,
	    .gids = gids,
	    .n = m->n_slots,
	    .deadline_us = r->deadline_us};
	struct cl_changed out = {.complete = false};
	enum cl_refusal why;

	if (!m->n_slots || m->until <= CL_SNAPSHOT_NEW || m->since >= m->until)
		return ERR(r->arena, ERRCODE_PROTOCOL_VIOLATION,
		    "malformed request for changed tables");
	for (uint32_t i = 0; i < m->n_slots; i++)
		gids[i] = (struct st_gid){
		    m->placement, m->slots[i].slot, m->slots[i].epoch};
	why = answer(&on, m, r->frame.catalog, &out);
	if (why)
		out = (struct cl_changed){.reason = (uint8_t)why,
		    .elsewhere = on.elsewhere,
		    .n_elsewhere = on.n_elsewhere};
	st_reply(r, CL_MSG_CHANGED, &out);
	return NULL;
}
