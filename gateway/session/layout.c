#include "gateway/session/layout.h"

#include "gateway/session/session_int.h"
#include "sql/access/need.h"

/* ---- scopes ---- */

void
gw_layout_enter(struct gw_session *s, struct gw_layout_scope *scope)
{
	scope->routine = s->nesting.routine;
	scope->outer = s->layout;
	s->layout = scope;
}

void
gw_layout_leave(struct gw_session *s)
{
	s->layout = s->layout->outer;
}

struct cl_catalog *
gw_plan_layout(const struct gw_plan *plan)
{
	return plan->prepared->as_of ? NULL : plan->catalog;
}

const struct cl_catalog *
gw_running_layout(const struct gw_session *s)
{
	return s->layout && s->layout->routine == s->nesting.routine
		   ? s->layout->catalog
		   : NULL;
}

/* ---- following a change ---- */

/* Keys must not change once a sort or hash table has some. */
static void
follow(struct gw_portal *p, struct cl_catalog *now)
{
	if (p && p->run->owns_inner)
		p = p->inner;
	if (!p || !p->run->opened || !p->plan)
		return;
	p->run->follows_fields = true;
	if (!p->run->cursor || p->run->taken || p->run->stepping)
		return;
	p->run->key_layout = now;
	cl_catalog_keep(cl_catalog_ref(now), p->arena);
}

void
gw_layouts_follow(struct gw_session *s)
{
	struct cl_catalog *now = gw_txn_catalog(s);
	struct gw_portal *p;
	struct str name;
	void *named;

	for (size_t at = 0; map_next(s->portals, &at, &name, &named);)
		follow(named, now);
	for (p = s->nesting.suspended; p; p = p->run->next_suspended)
		follow(p, now);
	for (p = s->nesting.portal; p; p = p->run->outer)
		follow(p, now);
	follow(s->unnamed_portal, now);
}

/* A cursor reads a table as it was, since new columns need not be NULL. */
static bool
reads_ev(const void *portal, uint32_t relation)
{
	const struct gw_portal *p = portal;

	for (const struct sql_need *n = p->plan->prepared->needs; n;
	     n = n->next)
		if ((n->kind == CL_TABLE || n->kind == CL_VIEW) && !n->system &&
		    n->id == relation)
			return true;
	return false;
}

void
gw_layout_to_present(struct gw_session *s, bool for_keys, struct ex_refit *out)
{
	const struct cl_catalog *planned = gw_running_layout(s);
	const struct gw_portal *p = planned ? s->layout->portal : NULL;

	if (!planned || (p && !p->run->follows_fields))
		return;
	*out = (struct ex_refit){
	    .from = planned, .exempt = p ? reads_ev : NULL, .arg = p};
	if (!for_keys)
		out->to = gw_txn_catalog(s);
	else if (p)
		out->to = p->run->key_layout;
}

bool
gw_layout_is_kept(struct gw_session *s, uint32_t type)
{
	const struct ex_refit r = {
	    .from = gw_running_layout(s), .to = gw_txn_catalog(s)};

	return ex_refit_changes(&r, type) && !ex_record_is_outdated(type);
}

/* ---- values that enter or leave ---- */

/* A trigger's value for a new column must not vanish silently. */
struct err *
gw_layout_fit_result(const struct gw_session *s, struct arena *a,
    const struct cl_catalog *own, const struct cl_catalog *caller,
    struct val *v)
{
	const struct gw_activation *routine = s->nesting.routine;
	const struct gw_layout_scope *scope = s->layout;
	struct ex_refit r = {own, caller, .extends = true};

	if (own == caller)
		return NULL;
	if (scope && scope->portal && scope->routine == routine->outer &&
	    !routine->trigger)
		r.extends = scope->portal->run->follows_fields;
	return ex_refit(a, &r, v);
}

void
gw_layout_of_params(struct gw_portal *p, const struct cl_catalog *c, bool raw)
{
	p->run->params_layout = c;
	p->run->raw_rows = raw;
	p->run->follows_fields = true;
}

static bool
has_record_params(const struct gw_portal *p)
{
	for (uint32_t i = 0; i < p->n_params; i++)
		if (ex_may_hold_records(p->params[i].type))
			return true;
	return false;
}

struct err *
gw_layout_fit_params(struct gw_portal *p)
{
	struct cl_catalog *planned = gw_plan_layout(p->plan);
	const struct ex_refit r = {
	    .from = p->run->params_layout, .to = planned};

	if (!planned || planned == r.from || !has_record_params(p))
		return NULL;
	cl_catalog_keep(cl_catalog_ref(planned), p->arena);
	p->run->params_layout = planned;
	return ex_refit_row(p->arena, &r, p->n_params, &p->params);
}

/* A routine binds its statements to the present fields, also after another
 * session has changed them. A dump shows those of its snapshot. */
struct err *
gw_layout_fit_row(const struct gw_portal *p, struct arena *a, struct val **vals)
{
	const struct ex_refit r = {.from = gw_plan_layout(p->plan),
	    .to = p->run->dumping && p->run->definitions
		      ? p->run->definitions
		      : gw_txn_catalog(p->session),
	    .exempt = p->session->nesting.routine ? NULL : reads_ev,
	    .arg = p};

	return ex_refit_row(a, &r, p->plan->n_columns, vals);
}
