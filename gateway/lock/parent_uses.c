#include "gateway/lock/parent_uses.h"

#include "base/mutate.h"
#include "cluster/hierarchy.h"
#include "cluster/oid.h"
#include "cluster/parent_name.h"
#include "gateway/lock/uses_int.h"
#include "gateway/worker/view.h"

/* Returns NULL if the statement's writes of t state no names. */
static struct gw_uses *
uses_for(const struct gw_stmt *s, const struct cl_table *t)
{
	return s->view && (t->partitioning.parent || t->n_parents) &&
		       !cl_id_is_temp(t->id) &&
		       gw_has_level(s, CL_FEATURE_LOCK_RULES)
		   ? s->view->uses
		   : NULL;
}

void
gw_parent_enter(const struct gw_stmt *s, const struct cl_table *parent)
{
	struct gw_uses *u = s->view ? s->view->uses : NULL;

	if (u && !cl_id_is_temp(parent->id))
		gw_use_of(u, cl_table_oid(parent))->entered_statement =
		    u->statement;
}

/* Whether the running statement begins at the parent, or above it. */
static bool
passes_through(const struct gw_stmt *s, const struct cl_ancestors *above,
    const struct cl_table *parent)
{
	struct gw_uses *u = s->view->uses;

	for (uint32_t i = 0; i < above->n; i++) {
		const struct use *x =
		    gw_use_of(u, cl_table_oid(above->items[i]));

		if ((x->change.last_statement == u->statement ||
			x->entered_statement == u->statement) &&
		    cl_descends_from(s->catalog, parent, above->items[i]))
			return true;
	}
	return false;
}

struct err *
gw_parent_may_write(
    struct gw_stmt *s, struct arena *a, const struct cl_table *t)
{
	struct gw_uses *u = uses_for(s, t);
	struct cl_ancestors above = {0};

	if (u)
		cl_ancestors_add(a, s->catalog, t, &above);
	for (uint32_t i = 0; i < above.n; i++) {
		const struct cl_table *parent = above.items[i];
		struct use *x;

		if (!passes_through(s, &above, parent))
			continue;
		x = gw_use_of(u, cl_table_oid(parent));
		if (cl_table_renamer(
			gw_catalog_now(s->worker->catalog), parent->id))
			TRY(gw_view_may_write(s, a, parent));
		/* A restart may have found the table under another name. */
		if (gw_use_note(u, &x->through)->first_statement ==
		    u->statement)
			x->name = cl_table_name_hash(parent);
	}
	return NULL;
}

/* No other transaction can then rename the table, and this one may have. */
static bool
is_own(const struct gw_stmt *s, const struct cl_table *t)
{
	return s->view->txn &&
	       cl_blocker_at(gw_catalog_now(s->worker->catalog), t->id).txn ==
		   s->view->txn;
}

static void
add_once(struct arena *a, struct cl_cond c, struct gw_parent_names *to)
{
	for (uint32_t i = 0; i < to->n; i++)
		if (str_eq(to->conds[i].key, c.key))
			return;
	to->conds = arena_more(a, to->conds, to->n, &to->cap, sizeof c);
	to->conds[to->n++] = c;
}

void
gw_parent_names_add(const struct gw_stmt *s, struct arena *a,
    const struct cl_table *t, struct gw_parent_names *to)
{
	struct gw_uses *u = uses_for(s, t);
	struct cl_ancestors above = {0};

	if (u && !mutate("parent_name_unstated"))
		cl_ancestors_add(a, gw_view_now(s->view, s->worker), t, &above);
	for (uint32_t i = 0; i < above.n; i++) {
		const struct use *x =
		    gw_use_of(u, cl_table_oid(above.items[i]));

		/* A program of release 0.4.0 commits after a rename. */
		if (x->through.first_portal && !is_own(s, above.items[i]) &&
		    (x->name == cl_table_name_hash(above.items[i]) ||
			u->session->expects_waits(u->arg)))
			add_once(a, cl_name_cond(a, x->oid, x->name), to);
	}
}
