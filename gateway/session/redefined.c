#include "gateway/session/redefined.h"

#include "gateway/session/session_int.h"
#include "sql/exec/modify/adopt.h"

struct err *
gw_redefined_adopt(struct gw_session *s)
{
	struct gw_portal *p = s->nesting.portal;
	struct cl_catalog *now;
	uint64_t version;

	/* A routine that has called another one may yet roll the DDL back. */
	if (!p || !p->run->redefined ||
	    (s->nesting.routine && s->nesting.routine->stmt == s->stmt))
		return NULL;
	if (p->run->owns_inner)
		p = p->inner;
	version =
	    gw_catalog_version(s->w->catalog) + gw_session_names_version(s);
	if (s->stmt != &p->stmt || !p->source || !p->source->run ||
	    p->run->considered == version)
		return NULL;
	p->run->considered = version;
	now = gw_txn_catalog(s);
	if (!sql_run_should_adopt(p->source->run, &p->env, now))
		return NULL;
	cl_catalog_keep(cl_catalog_ref(now), p->arena);
	p->stmt.catalog = p->env.catalog = now;
	return sql_run_adopt(
	    (struct sql_exec *)(uintptr_t)p->source->run, p->plan->catalog);
}
