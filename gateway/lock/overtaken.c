#include "gateway/lock/overtaken.h"

#include "base/mutate.h"
#include "cluster/catalog_kind.h"
#include "cluster/oid.h"
#include "gateway/lock/uses_int.h"
#include "gateway/worker/view.h"
#include "sql/access/need.h"

/* A relation that has lost its name since the transaction used it. */
struct gw_outdated {
	struct gw_outdated *next;
	uint32_t oid, schema;
	struct str name; /* of that time */
};

static bool
has_name(const struct cl_object *o, uint32_t schema, struct str name)
{
	uint32_t parent;
	struct str own;

	return cl_object_name(o, &parent, &own) && parent == schema &&
	       str_eq(own, name);
}

/* A statement that restarts has no results yet. */
static bool
has_results(const struct gw_uses *u, const struct use *x)
{
	return gw_use_is_earlier(u, &x->read) ||
	       gw_use_is_earlier(u, &x->write);
}

static void
compare(struct gw_uses *u, const struct use *x, const struct cl_catalog *now)
{
	const struct cl_object *was = cl_relation_by_oid(u->committed, x->oid);
	const struct cl_object *is = cl_relation_by_oid(now, x->oid);
	struct gw_outdated o = {.next = u->outdated, .oid = x->oid};

	if (!was || (was->kind != CL_TABLE && was->kind != CL_VIEW) ||
	    !cl_object_name(was, &o.schema, &o.name) ||
	    (is && has_name(is, o.schema, o.name)))
		return;
	if (!u->outdated_arena)
		u->outdated_arena = arena_new(u->arena, "outdated relations");
	o.name = arena_str(u->outdated_arena, o.name);
	u->outdated = arena_dup(u->outdated_arena, &o, sizeof o);
}

/* The committed view lacks the transaction's own changes. */
static void
follow_catalog(struct gw_uses *u)
{
	struct cl_catalog *now = gw_view_now(u->worker->view, u->worker);

	/* ROLLBACK TO ends a use, as it releases a lock in PostgreSQL. */
	for (struct gw_outdated **at = &u->outdated; *at;)
		if (has_results(u, gw_use_of(u, (*at)->oid)))
			at = &(*at)->next;
		else
			*at = (*at)->next;
	if (u->committed == now)
		return;
	for (uint32_t i = 0; u->committed && i < u->n; i++)
		if (has_results(u, &u->items[i]))
			compare(u, &u->items[i], now);
	cl_catalog_unref(u->committed);
	u->committed = cl_catalog_ref(now);
}

static struct err *
outdated_error(struct arena *a, const struct gw_outdated *o)
{
	return err_hint(ERR(a, ERRCODE_SERIALIZATION_FAILURE,
			    "relation \"%.*s\" was replaced after the "
			    "transaction read it",
			    STR_FMT(o->name)),
	    "Retry the transaction. A migration that begins with LOCK TABLE "
	    "makes its readers wait.");
}

/* A query gets 72000 from its snapshot instead. */
static bool
writes(const struct sql_need *n)
{
	return !n->system && (n->kind == CL_TABLE || n->kind == CL_VIEW) &&
	       n->privileges & (CL_INSERT | CL_UPDATE | CL_DELETE);
}

struct err *
gw_overtaken_check(struct gw_uses *u, struct arena *a,
    const struct cl_catalog *c, const struct sql_need *needs)
{
	if (mutate("second_definition_used"))
		return NULL;
	follow_catalog(u);
	for (const struct sql_need *n = needs; n && u->outdated; n = n->next) {
		const struct cl_object *named =
		    writes(n) ? cl_find(c, n->kind, n->id) : NULL;

		for (const struct gw_outdated *o = u->outdated; named && o;
		     o = o->next)
			if (cl_object_oid(named) != o->oid &&
			    has_name(named, o->schema, o->name))
				return outdated_error(a, o);
	}
	return NULL;
}

void
gw_overtaken_forget(struct gw_uses *u)
{
	cl_catalog_unref(u->committed);
	if (u->outdated_arena)
		arena_free(u->outdated_arena);
	u->committed = NULL;
	u->outdated_arena = NULL;
	u->outdated = NULL;
}
