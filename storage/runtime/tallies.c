#include "storage/runtime/tallies.h"

#include "cluster/tally.h"

struct job {
	struct arena *arena; /* a root */
	const struct cl_counters_put *put;
	struct cl_counters out;
};

static struct str
update(struct kv *kv, struct arena *a, const struct cl_counter_set *in)
{
	struct cl_tally totals = cl_tally_decode(in->totals);
	struct cl_tally added = cl_tally_decode(in->added), own = {0};
	struct str value;
	struct buf key;
	bool changed;

	buf_init(&key, a);
	buf_u8(&key, ST_TALLY_RECORD);
	buf_be32(&key, in->id);
	if (kv_get(kv, KV_META, buf_view(&key), &value))
		own = cl_tally_decode(value);
	changed = cl_tally_merge(&own, &totals) || in->added.len;
	cl_tally_add(&own, &added);
	value = cl_tally_encode(a, &own);
	if (changed)
		kv_put(kv, KV_META, buf_view(&key), value);
	return value;
}

static void
update_job(struct kv *kv, void *arg)
{
	struct job *j = arg;

	for (uint32_t i = 0; i < j->put->n_items; i++) {
		j->out.items[i].id = j->put->items[i].id;
		j->out.items[i].totals =
		    update(kv, j->arena, &j->put->items[i]);
	}
}

struct err *
st_tallies_put(struct st_request *r, void *msg)
{
	enum engine_result result = ENGINE_FULL;
	struct st_node *n = r->node;
	struct job j = {.put = msg};
	struct st_scratch *scratch;
	bool writes = false;

	if (n->state != ST_NODE_SERVING)
		return ERR(r->arena, ERRCODE_CANNOT_CONNECT_NOW,
		    "the node is not serving");
	for (uint32_t i = 0; i < j.put->n_items; i++)
		writes |=
		    j.put->items[i].totals.len || j.put->items[i].added.len;
	scratch = st_scratch_new(n, "counters");
	j.arena = scratch->arena;
	j.out.n_items = j.put->n_items;
	j.out.items = NEW_N(j.arena, struct cl_counter_set, j.out.n_items + 1);
	if (!writes || engine_writable(n->engine))
		result = engine_run(n->engine,
		    writes ? ST_LANE_META : ENGINE_LANE_ANY,
		    writes ? ENGINE_WRITE : ENGINE_READ, update_job, &j);
	if (result == ENGINE_OK)
		st_reply(r, CL_MSG_COUNTERS, &j.out);
	st_scratch_free(scratch);
	return result == ENGINE_OK
		   ? NULL
		   : ERR(r->arena, ERRCODE_DISK_FULL,
			 "the node has no disk space for statistics");
}
