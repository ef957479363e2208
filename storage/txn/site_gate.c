#include "storage/txn/site_gate.h"

#include "base/mutate.h"
#include "cluster/site.h"
#include "storage/runtime/clock.h"
#include "storage/runtime/holds.h"

bool
st_site_is_unarchived(struct st_node *n)
{
	const struct cl_site *site = cl_site_of(n->catalog.snap);

	return site->max_lag_ms && site->role == CL_SITE_PRIMARY &&
	       st_now(n) > st_holds_writes_until(n) &&
	       !mutate("archive_lag_ignored");
}

static bool
changes_definition(const struct st_prop *p, const struct cl_write *w)
{
	struct cl_object o = {.deleted = true};

	if (!cl_object_key_read(w->key, &o.kind, &o.id))
		return false;
	if (w->kind == CL_WRITE_PUT) {
		o.deleted = false;
		if (cl_object_row_read(p->arena, w->key, w->value, &o))
			return true;
	}
	return cl_site_differs(
	    p->arena, &o, cl_find(p->node->catalog.snap, o.kind, o.id));
}

/* Whether the proposal changes anything that both sites share. */
static bool
changes_shared(const struct st_prop *p)
{
	if (p->m->placement != CL_PLACEMENT_CATALOG)
		return p->m->n_writes > 0;
	for (uint32_t i = 0; i < p->m->n_writes; i++)
		if (changes_definition(p, &p->m->writes[i]))
			return true;
	return false;
}

enum cl_refusal
st_site_refusal(const struct st_prop *p)
{
	const struct cl_site *site = cl_site_of(p->node->catalog.snap);
	const struct cl_cond *own = cl_propose_site_cond(p->m);

	if (site->era < st_group_schema(p->group, CL_MARK_SITE))
		return CL_REFUSE_CATALOG;
	if (own)
		return own->arg > site->era   ? CL_REFUSE_CATALOG
		       : own->arg < site->era ? CL_REFUSE_READ_ONLY
					      : CL_REFUSE_NONE;
	if (site->role == CL_SITE_PRIMARY)
		return st_site_is_unarchived(p->node) && changes_shared(p)
			   ? CL_REFUSE_UNARCHIVED
			   : CL_REFUSE_NONE;
	if (!changes_shared(p) || mutate("standby_accepts_writes"))
		return CL_REFUSE_NONE;
	/* The sender may know of a promotion. */
	return cl_catalog_version(p->node->catalog.snap) < p->catalog
		   ? CL_REFUSE_CATALOG
		   : CL_REFUSE_READ_ONLY;
}
