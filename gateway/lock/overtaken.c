#include "gateway/lock/overtaken.h"

#include "base/mutate.h"
#include "cluster/catalog_kind.h"
#include "cluster/oid.h"
#include "gateway/lock/uses_int.h"
#include "gateway/worker/view.h"
#include "sql/access/need.h"

/* The bit for `*`. A column has the bit of its id, modulo the others. */
#define ALL_COLUMNS ((uint64_t)1 << 63)

/* A relation that has changed since the transaction read it. */
struct gw_outdated {
	struct gw_outdated *next;
	uint32_t oid, schema;
	struct str name; /* of that time */
};

static uint64_t
bit_of(uint32_t column)
{
	return (uint64_t)1 << column % 63;
}

void
gw_overtaken_note(struct gw_uses *u, uint32_t oid, const struct sql_need *n)
{
	struct use *x = gw_use_of(u, oid);

	if (x->columns_portal != u->portal) {
		x->columns |= x->last_columns;
		x->last_columns = 0;
		x->columns_portal = u->portal;
	}
	for (uint32_t i = 1; i < n->n_columns; i++)
		if (n->columns[i] & CL_SELECT)
			x->last_columns |= bit_of(i);
	if (n->star)
		x->last_columns |= ALL_COLUMNS;
}

/* ---- comparing definitions ---- */

static bool
is_visible(const struct cl_column *c)
{
	return !(c->flags & (CL_COL_DROPPED | CL_COL_HIDDEN));
}

static const struct cl_column *
visible_column(const struct cl_object *o, uint32_t id)
{
	uint32_t n;
	const struct cl_column *all = cl_object_columns(o, &n);

	for (uint32_t i = 0; i < n; i++)
		if (all[i].id == id && is_visible(&all[i]))
			return &all[i];
	return NULL;
}

/* The writers of an open table add columns at any time. */
static bool
keeps_columns(
    const struct cl_object *was, const struct cl_object *is, uint64_t read)
{
	uint32_t n;
	const struct cl_column *all = cl_object_columns(was, &n);

	for (const struct cl_column *c = all; c < all + n; c++) {
		const struct cl_column *now;

		if (!is_visible(c) || !(read & bit_of(c->id)))
			continue;
		now = visible_column(is, c->id);
		if (!now || now->type != c->type || !str_eq(now->name, c->name))
			return false;
	}
	if (!(read & ALL_COLUMNS) || (is->kind == CL_TABLE && is->u.table.open))
		return true;
	all = cl_object_columns(is, &n);
	for (uint32_t i = 0; i < n; i++)
		if (is_visible(&all[i]) && !visible_column(was, all[i].id))
			return false;
	return true;
}

/* The same text can name other tables at another time. */
static bool
is_same_sql(const struct cl_stored_sql *x, const struct cl_stored_sql *y)
{
	return x && y ? str_eq(x->text, y->text) && x->now_us == y->now_us
		      : x == y;
}

static const struct cl_policy *
next_read_policy(const struct cl_catalog *c, uint32_t oid, size_t *at)
{
	const struct cl_policy *p;

	while ((p = cl_policy_each(c, oid, at)) && !p->visible)
		continue;
	return p;
}

static bool
keeps_policies(
    const struct cl_catalog *from, const struct cl_catalog *to, uint32_t oid)
{
	for (size_t i = 0, k = 0;;) {
		const struct cl_policy *was = next_read_policy(from, oid, &i);
		const struct cl_policy *is = next_read_policy(to, oid, &k);

		if (!was || !is)
			return !was && !is;
		if (was->id != is->id || was->n_roles != is->n_roles ||
		    !is_same_sql(was->visible, is->visible))
			return false;
		for (uint32_t r = 0; r < is->n_roles; r++)
			if (was->roles[r] != is->roles[r])
				return false;
	}
}

static bool
has_name(const struct cl_object *o, uint32_t schema, struct str name)
{
	uint32_t parent;
	struct str own;

	return cl_object_name(o, &parent, &own) && parent == schema &&
	       str_eq(own, name);
}

/* Whether the reads would have had the same results under the new definition.
 */
static bool
reads_alike(const struct cl_catalog *from, const struct cl_catalog *to,
    const struct cl_object *was, const struct cl_object *is, uint64_t read)
{
	const struct cl_table *x = &was->u.table, *y = &is->u.table;

	if (!keeps_columns(was, is, read))
		return false;
	if (was->kind == CL_VIEW)
		return is_same_sql(
		    &was->u.view.definition, &is->u.view.definition);
	return x->row_security == y->row_security &&
	       (!x->row_security ||
		   (x->force_row_security == y->force_row_security &&
		       keeps_policies(from, to, cl_table_oid(x))));
}

/* ---- the transaction ---- */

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
	uint64_t read =
	    x->columns | (x->columns_portal == u->portal ? 0 : x->last_columns);
	struct gw_outdated o = {.next = u->outdated, .oid = x->oid};

	if (!was || (was->kind != CL_TABLE && was->kind != CL_VIEW) ||
	    !cl_object_name(was, &o.schema, &o.name) ||
	    (is && has_name(is, o.schema, o.name) &&
		reads_alike(u->committed, now, was, is, read)))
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
			    "relation \"%.*s\" was changed after the "
			    "transaction read it",
			    STR_FMT(o->name)),
	    "Retry the transaction. A migration that begins with LOCK TABLE "
	    "makes its readers wait.");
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
		    !n->system && (n->kind == CL_TABLE || n->kind == CL_VIEW)
			? cl_find(c, n->kind, n->id)
			: NULL;

		for (const struct gw_outdated *o = u->outdated; named && o;
		     o = o->next)
			if (cl_object_oid(named) == o->oid ||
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
