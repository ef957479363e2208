#include "storage/txn/full.h"

#include "cluster/key.h"
#include "cluster/system_column.h"
#include "storage/raft/sickness.h"

/* True for a write that stores a row of a table or of a unique index. */
static bool
stores_row(const struct cl_catalog *c, const struct cl_write *w)
{
	struct cur key = cur_of(w->key);
	uint32_t table = cur_be32(&key);

	return w->kind == CL_WRITE_PUT && table >= CL_ID_FIRST &&
	       !cl_catalog_sequence(c, table);
}

static bool
starts_index_build(const struct st_prop *p, const struct cl_write *w)
{
	struct cl_object o;
	enum cl_kind kind;
	uint32_t id;

	return w->kind == CL_WRITE_PUT &&
	       cl_object_key_read(w->key, &kind, &id) && kind == CL_INDEX &&
	       !cl_catalog_index(p->node->catalog.snap, id) &&
	       !cl_object_row_read(p->arena, w->key, w->value, &o) &&
	       o.u.index.state == CL_INDEX_BUILDING;
}

/* A plain INSERT is refused before it takes locks or prepares anything. */
static bool
only_inserts(const struct cl_propose *m)
{
	for (uint32_t i = 0; i < m->n_conds; i++)
		if (m->conds[i].kind == CL_COND_STAMP ||
		    m->conds[i].kind == CL_COND_PRESENT)
			return false;
	return true;
}

bool
st_full_refuses(const struct st_prop *p)
{
	enum engine_room room = engine_room(p->node->engine);
	const struct cl_propose *m = p->m;
	bool inserts;

	if (room == ENGINE_ROOM_OK)
		return false;
	if (room == ENGINE_ROOM_NONE || p->grows)
		return true;
	inserts = only_inserts(m);
	for (uint32_t i = 0; i < m->n_writes; i++) {
		const struct cl_write *w = &m->writes[i];

		if (m->placement == CL_PLACEMENT_CATALOG
			? starts_index_build(p, w)
			: inserts && stores_row(p->node->catalog.snap, w))
			return true;
	}
	return false;
}

enum cl_refusal
st_full_refusal(const struct st_prop *p)
{
	return st_sickness_yields(p->group) ? CL_REFUSE_LEADER : CL_REFUSE_FULL;
}

struct comparison {
	const struct cl_write **rows;
	uint32_t n;
	bool grows;
};

static void
compare_job(struct kv *kv, void *arg)
{
	struct comparison *c = arg;
	struct str old;

	c->grows = false;
	for (uint32_t i = 0; i < c->n && !c->grows; i++)
		c->grows = !kv_get(kv, KV_ROWS, c->rows[i]->key, &old) ||
			   cl_row_data_bytes(c->rows[i]->value) >=
			       cl_row_data_bytes(old);
}

void
st_full_compare(struct st_prop *p)
{
	const struct cl_propose *m = p->m;
	struct comparison c = {.n = 0};

	p->grows = false;
	if (engine_writable(p->node->engine))
		return;
	c.rows = NEW_N(p->arena, const struct cl_write *, m->n_writes + 1);
	for (uint32_t i = 0; i < m->n_writes; i++)
		if (stores_row(p->node->catalog.snap, &m->writes[i]))
			c.rows[c.n++] = &m->writes[i];
	if (c.n)
		engine_run(p->node->engine, ENGINE_LANE_ANY, ENGINE_READ,
		    compare_job, &c);
	p->grows = c.grows;
}
