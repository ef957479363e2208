#include "storage/index/progress.h"

#include "base/order.h"
#include "cluster/entry_table.h"
#include "storage/raft/group.h"
#include "storage/rows/counts.h"
#include "storage/rows/index.h"
#include "storage/runtime/catalog.h"
#include "storage/task/resident.h"

struct progress {
	struct arena *arena; /* a root */
	const struct cl_catalog *catalog;
	const struct cl_index *def;
	struct led {
		struct st_gid gid;
		uint64_t local, entries; /* rows that are done */
	} * groups;
	uint32_t n;
	struct cl_backfill out;
};

static void
count_job(struct kv *kv, void *arg)
{
	struct progress *p = arg;

	p->out = (struct cl_backfill){0, 0};
	for (const struct led *g = p->groups; g < p->groups + p->n; g++) {
		struct cl_extent e =
		    st_extent_of(p->catalog, g->gid, p->def->table);
		int64_t rows =
		    st_count_extent(kv, p->arena, p->def->table, &e).rows;
		uint64_t total = rows > 0 ? (uint64_t)rows : 0;
		struct st_index_record r;
		bool awaits_load; /* fold_build.h */

		st_index_read(kv, p->arena, p->def->id, g->gid.slot, &r);
		awaits_load = r.state == ST_INDEX_NONE && g->entries < total;
		p->out.total += total;
		p->out.done += u64_min(u64_min(total, g->entries),
		    p->def->ordered || r.state == ST_INDEX_WHOLE || awaits_load
			? total
			: g->local);
	}
}

static void
find_groups(struct st_node *n, struct progress *p)
{
	const struct cl_index *def = p->def;
	const struct cl_table *t = cl_catalog_table(p->catalog, def->table);
	const struct cl_placement *place =
	    t ? cl_catalog_placement(p->catalog, t->placement) : NULL;

	if (!place)
		return;
	p->groups = NEW_N(p->arena, struct led, place->n_slots + 1);
	for (uint32_t i = 0; i < place->n_slots; i++) {
		const struct st_group *g =
		    st_group_find(n, place->id, (uint16_t)i);

		if (g && g->state == ST_GROUP_LEADING)
			p->groups[p->n++] = (struct led){g->gid,
			    st_resident_rows(
				n, ST_LOCAL_BACKFILL, def->id, g->gid.slot),
			    def->entries && !def->entries_supplied
				? st_resident_rows(n, ST_ENTRY_BACKFILL,
				      def->id, g->gid.slot)
				: UINT64_MAX};
	}
}

struct err *
st_backfill_serve(struct st_request *r, void *msg)
{
	const struct cl_backfill_get *m = msg;
	struct st_node *n = r->node;
	struct st_scratch *s;
	struct progress p;

	if (n->state != ST_NODE_SERVING)
		return ERR(r->arena, ERRCODE_CANNOT_CONNECT_NOW,
		    "the node is starting or stopping");
	s = st_scratch_new(n, "backfill progress");
	p = (struct progress){s->arena, .catalog = st_catalog_pin(n, s->arena)};
	p.def = cl_catalog_index(p.catalog, m->index);
	if (!p.def)
		p.def = cl_backfill_of(p.catalog, m->index);
	if (p.def)
		find_groups(n, &p);
	if (p.n)
		engine_run(
		    n->engine, ENGINE_LANE_POOL, ENGINE_READ, count_job, &p);
	st_scratch_free(s);
	st_reply(r, CL_MSG_BACKFILL, &p.out);
	return NULL;
}
