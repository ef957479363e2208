#include "storage/serving/lost_rows.h"

#include "base/mutate.h"
#include "cluster/entry_table.h"
#include "cluster/key.h"
#include "cluster/loss.h"
#include "storage/runtime/catalog.h"

bool
st_is_lost(const struct st_node *n, struct st_gid gid, uint32_t id)
{
	return cl_is_lost(
	    cl_catalog_placement(n->catalog.snap, gid.placement), id, gid.slot);
}

struct err *
st_loss_check_read(
    const struct st_serving *on, size_t at, uint32_t id, uint64_t catalog)
{
	struct st_node *n = on->node;

	if (!st_is_lost(n, on->gids[at], id))
		return NULL;
	(void)st_catalog_await(n, catalog, on->deadline_us);
	return st_is_lost(n, on->gids[at], id) &&
		       cl_rows_are_lost(n->catalog.snap, id)
		   ? cl_loss_error(on->arena, n->catalog.snap, id)
		   : NULL;
}

/* The empty key of an announcement is no row's. Writers go on maintaining an
 * entry table until it is retired. */
static bool
key_is_lost(const struct cl_catalog *c, const struct cl_placement *p,
    uint16_t group, struct str key)
{
	struct cur in = cur_of(key);
	uint32_t id = cur_be32(&in);

	return key.len > CL_KEY_PREFIX && cl_is_lost(p, id, group) &&
	       !cl_entry_table_find(c, id);
}

/* A precondition on a row's version passes, because it concludes nothing from a
 * missing row. Backfills and withdrawals need that. */
bool
st_loss_refuses(const struct st_node *n, const struct cl_propose *m)
{
	const struct cl_catalog *c = n->catalog.snap;
	const struct cl_placement *p = cl_catalog_placement(c, m->placement);
	bool restores = m->n_conds && m->conds[0].kind == CL_COND_LOST;

	if (!p || !p->lost.len)
		return restores;
	for (uint32_t i = 0; i < m->n_conds && !restores; i++)
		if (m->conds[i].kind != CL_COND_STAMP &&
		    key_is_lost(c, p, m->slot, m->conds[i].key))
			return !mutate("lost_rows_written");
	for (uint32_t i = 0; i < m->n_writes; i++)
		if (key_is_lost(c, p, m->slot, m->writes[i].key) != restores)
			return !mutate("lost_rows_written");
	return false;
}
