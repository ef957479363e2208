/* Keeps a statement from reading a partitioned table by other partitions than
 * those that hold its snapshot's rows (doc/internals/partitioning.md). */
#include "base/map.h"
#include "base/mutate.h"
#include "cluster/catalog_link.h"
#include "cluster/catalog_stamp.h"
#include "cluster/oid.h"
#include "cluster/pending.h"
#include "gateway/kv/snapshot_catalog.h"
#include "gateway/schema/pending.h"
#include "gateway/session/session_int.h"
#include "gateway/session/txn/txn_route.h"
#include "gateway/session/txn/txn_snapshot.h"
#include "gateway/worker/view.h"
#include "sql/access/need.h"
#include "sql/partition/tree.h"

/* After this time the catalog's replicas are asked instead of its leader. */
#define LEADER_US 250000u

/* A partitioned table, and then all tables below it. */
struct tree {
	const struct cl_table **tables;
	uint32_t n;
};

static struct tree
tree_of(struct arena *a, const struct cl_catalog *c, const struct cl_table *t)
{
	struct tree tree;

	tree.tables = cl_descendants(a, c, t, &tree.n);
	return tree;
}

/* Returns the table of this need if it is partitioned or has had inheritance
 * children, and may be scanned. */
static const struct cl_table *
partitioned_table(const struct gw_portal *p, const struct sql_need *n)
{
	const struct cl_table *t;

	if (n->kind != CL_TABLE || n->system || n->privileges == CL_INSERT)
		return NULL;
	/* RETURNING and ON CONFLICT need more privileges, but scan nothing. */
	if (n->privileges & CL_INSERT && p->st->stmt->kind == SQL_STMT_INSERT &&
	    !p->plan->prepared->indivisible)
		return NULL;
	t = cl_catalog_table(p->env.catalog, n->id);
	return t && (t->partitioning.strategy || t->was_inherited) &&
		       !cl_id_is_temp(t->id)
		   ? t
		   : NULL;
}

/* The transaction that holds the table, or 0. */
static uint32_t
holder_of(struct gw_portal *p, uint32_t table)
{
	const struct cl_catalog *c = gw_catalog_now(p->session->w->catalog);
	struct cl_hold hold;

	return cl_pending_any(c) &&
		       cl_hold_read(p->arena, cl_find(c, CL_HOLD, table), &hold)
		   ? hold.txn
		   : 0;
}

static uint32_t
other_holder_of(struct gw_portal *p, uint32_t table)
{
	uint32_t txn = holder_of(p, table);

	return txn == gw_pending_view(p->session->pending)->txn ? 0 : txn;
}

static bool
is_own(struct gw_portal *p, uint32_t table)
{
	return holder_of(p, table) && !other_holder_of(p, table);
}

/* Whether `holds` may have a hold on t or on a table below it in the
 * statement's catalog. It goes through the holds or the partitions, whichever
 * are fewer. */
static bool
is_held_in(struct gw_portal *p, const struct cl_catalog *holds,
    const struct cl_table *t)
{
	const struct cl_catalog *c = p->env.catalog;
	const struct cl_object *o;
	struct tree tree;

	if (!cl_pending_any(holds))
		return false;
	if (cl_kind_count(holds, CL_HOLD) <
	    cl_linked_count(c, CL_LINK_PARTITIONS, cl_table_oid(t))) {
		for (size_t at = 0; (o = cl_each(holds, CL_HOLD, &at));)
			if ((o = cl_find(c, CL_TABLE, o->id)) &&
			    cl_descends_from(c, &o->u.table, t))
				return true;
		return false;
	}
	tree = tree_of(p->arena, c, t);
	for (uint32_t i = 0; i < tree.n; i++)
		if (cl_find(holds, CL_HOLD, tree.tables[i]->id))
			return true;
	return false;
}

static bool
has_holds(struct gw_portal *p, const struct cl_table *t)
{
	return is_held_in(p, gw_catalog_now(p->session->w->catalog), t);
}

/* A quick test of whether the other catalog has the same tree as the
 * statement's, and no transaction is changing that. */
static bool
is_untouched(struct gw_portal *p, const struct cl_catalog *other,
    const struct cl_table *t)
{
	return t->partitioning.strategy &&
	       cl_catalog_table(other, t->id) == t &&
	       cl_partitions_stamp(other, t->id) ==
		   cl_partitions_stamp(p->env.catalog, t->id) &&
	       !has_holds(p, t) && !is_held_in(p, p->env.catalog, t) &&
	       !is_held_in(p, other, t);
}

/* ---- a plan that is older than its snapshot ---- */

/* One request will do if the catalog's leader answers, as a lease suggests. */
static bool
leader_confirms(struct gw_portal *p)
{
	struct gw_worker *w = p->session->w;
	struct gw_sent sent = gw_sent_now(w);

	return gw_catalog_is_leased(w) &&
	       gw_catalog_confirm(w->catalog, sent.us + LEADER_US) &&
	       gw_snapshot_fence_catalog(&p->stmt, p->arena, sent);
}

/* Makes the gateway's catalog at least as new as the snapshot. A round that
 * took the snapshot has usually shown that already. */
static struct err *
confirm_catalog(struct gw_portal *p)
{
	struct gw_snapshot *snap = p->run->snapshot;

	if (snap->confirmed == snap->kept.stamp ||
	    mutate("partitions_unconfirmed"))
		return NULL;
	if (!leader_confirms(p) &&
	    !gw_snapshot_confirm_catalog(&p->stmt, p->arena))
		return gw_stmt_unreached(&p->stmt, p->arena,
		    "The catalog's replicas did not confirm the table's "
		    "partitions.");
	snap->confirmed = snap->kept.stamp;
	return NULL;
}

/* Whether another transaction has changed the table and is committing, perhaps
 * below the snapshot. The statement then waits for it before it is retried. */
static bool
meets_commit(struct gw_portal *p, const struct cl_table *t)
{
	const struct cl_catalog *c = gw_catalog_now(p->session->w->catalog);
	uint32_t txn = other_holder_of(p, t->id);
	struct cl_pending record;

	if (!txn || !cl_pending_read(cl_find(c, CL_PENDING, txn), &record) ||
	    !record.committing)
		return false;
	gw_pending_view(p->session->pending)->blocker =
	    (struct cl_blocker){.txn = txn};
	return true;
}

static bool
has_same_partitions(struct gw_portal *p, const struct cl_table *t)
{
	const struct cl_catalog *now = gw_txn_catalog(p->session);
	const struct cl_table *top = cl_catalog_table(now, t->id);
	struct tree was, is;

	if (!top)
		return false;
	if (is_untouched(p, now, t))
		return true;
	was = tree_of(p->arena, p->env.catalog, t);
	is = tree_of(p->arena, now, top);
	if (was.n != is.n)
		return false;
	for (uint32_t i = 0; i < is.n; i++)
		if (was.tables[i]->id != is.tables[i]->id ||
		    was.tables[i]->version != is.tables[i]->version ||
		    sql_part_is_leaving(
			p->arena, p->env.catalog, was.tables[i]) !=
			sql_part_is_leaving(p->arena, now, is.tables[i]) ||
		    meets_commit(p, is.tables[i]))
			return false;
	return true;
}

/* A statement that restarts at no cost may rely on the catalog lease. A child
 * by inheritance can be dropped without a hold. */
static bool
lease_confirms(struct gw_portal *p, const struct cl_table *t)
{
	struct gw_snapshot *snap = p->run->snapshot;
	struct gw_worker *w = p->session->w;

	if (!snap->open || snap->lasting || p->plan->prepared->calls_volatile ||
	    p->session->ops.guesses || !t->partitioning.strategy ||
	    !gw_catalog_is_leased(w) || has_holds(p, t))
		return false;
	if (!snap->leased)
		snap->leased = gw_catalog_version(w->catalog);
	return true;
}

/* One transaction may move rows between tables and attach or detach them. A
 * plan from before its commit would miss these rows, or read them twice, in a
 * snapshot from after it. */
static struct err *
check_plan(struct gw_portal *p, const struct cl_table *t)
{
	struct gw_session *s = p->session;

	TRY(gw_snapshot_choose(&p->stmt, p->arena));
	if (!lease_confirms(p, t))
		TRY(confirm_catalog(p));
	if (gw_txn_catalog(s) == p->env.catalog &&
	    !cl_pending_any(gw_catalog_now(s->w->catalog)))
		return NULL;
	if (mutate("old_partitions_read") || has_same_partitions(p, t))
		return NULL;
	p->stmt.stale = true;
	return err_hint(ERR(p->arena, ERRCODE_SERIALIZATION_FAILURE,
			    "the partitions of table \"%.*s\" were changed "
			    "while the statement ran",
			    STR_FMT(t->name)),
	    "Retry the statement.");
}

/* ---- a snapshot that is older than its plan ---- */

static struct err *
too_old(struct arena *a, const struct cl_table *t)
{
	return err_hint(err_detail(ERR(a, ERRCODE_SNAPSHOT_TOO_OLD,
				       "snapshot too old for table \"%.*s\"",
				       STR_FMT(t->name)),
			    "The table or its set of partitions was changed "
			    "after the time of the snapshot."),
	    "Retry the transaction, or read as of a later time.");
}

/* ATTACH, DETACH and DROP write the catalog row of the parent. */
static struct err *
check_past(struct gw_portal *p, const struct cl_table *t)
{
	struct tree tree = tree_of(p->arena, p->env.catalog, t);

	for (uint32_t i = 0; i < tree.n; i++)
		if ((tree.tables[i]->partitioning.strategy ||
			tree.tables[i]->was_inherited) &&
		    cl_find(p->env.catalog, CL_TABLE, tree.tables[i]->id)
			    ->stamp > p->run->snapshot->kept.stamp)
			return too_old(p->arena, t);
	return NULL;
}

/* A partition as a block has first read it. */
struct place {
	uint32_t id, oid, parent;
	uint64_t version;
	struct str bound;
	bool hidden; /* by DETACH CONCURRENTLY */
};

struct places {
	struct place *items;
	uint32_t n;
	uint32_t committed; /* see committed_size */
	/* If no transaction held the tree, the items are listed only once it
	 * has changed. Until then this is the catalog of the first read. */
	const struct cl_catalog *unlisted;
	uint32_t root;   /* its id there */
	uint64_t portal; /* of the first read */
};

/* Returns t without the transaction's own changes, which ROLLBACK TO may undo.
 * NULL if the transaction has put it below the root. */
static const struct cl_table *
as_committed(
    struct gw_portal *p, const struct cl_table *root, const struct cl_table *t)
{
	struct gw_worker *w = p->session->w;
	const struct cl_catalog *committed;
	const struct cl_object *was, *top;

	if (!is_own(p, t->id))
		return t;
	committed = gw_view_now(w->view, w);
	was = cl_relation_by_oid(committed, cl_table_oid(t));
	top = cl_relation_by_oid(committed, cl_table_oid(root));
	return was && top &&
		       cl_descends_from(committed, &was->u.table, &top->u.table)
		   ? &was->u.table
		   : NULL;
}

/* The size of the tree without the transaction's own changes. */
static uint32_t
committed_size(struct gw_portal *p, struct tree tree)
{
	struct gw_worker *w = p->session->w;
	const struct cl_catalog *committed;
	const struct cl_object *root;
	uint32_t i = 0;

	while (i < tree.n && !is_own(p, tree.tables[i]->id))
		i++;
	if (i == tree.n)
		return tree.n;
	committed = gw_view_now(w->view, w);
	root = cl_relation_by_oid(committed, cl_table_oid(tree.tables[0]));
	return root ? tree_of(p->arena, committed, &root->u.table).n : 0;
}

static struct place
place_of(struct arena *a, const struct cl_table *t, const struct cl_table *was)
{
	return (struct place){t->id, cl_table_oid(t), was->partitioning.parent,
	    t->version,
	    was->n_parents ? STR_NONE
			   : arena_str(a, was->partitioning.bound->text),
	    false};
}

static struct places *
places_of(struct gw_portal *p, struct arena *a, struct tree tree)
{
	struct places *all = NEW(a, struct places);

	all->items = NEW_N(a, struct place, tree.n);
	all->committed = committed_size(p, tree);
	for (uint32_t i = 1; i < tree.n; i++) {
		const struct cl_table *t = tree.tables[i];
		const struct cl_table *was = as_committed(p, tree.tables[0], t);

		if (!was)
			continue;
		all->items[all->n] = place_of(a, t, was);
		all->items[all->n++].hidden = gw_txn_hides_partition(
		    &p->env, p->arena, tree.tables[0], t);
	}
	return all;
}

static struct places *
first_places(struct gw_portal *p, struct arena *a, const struct cl_table *t)
{
	const struct cl_catalog *c = p->env.catalog;
	struct places *all;

	if (!is_untouched(p, c, t))
		return places_of(p, a, tree_of(p->arena, c, t));
	all = NEW(a, struct places);
	all->unlisted = c;
	all->root = t->id;
	cl_catalog_keep(cl_catalog_ref((struct cl_catalog *)(uintptr_t)c), a);
	return all;
}

static void
list_places(struct gw_portal *p, struct arena *a, struct places *all)
{
	struct tree tree = tree_of(
	    a, all->unlisted, cl_catalog_table(all->unlisted, all->root));
	struct sql_env then = p->env;

	then.catalog = all->unlisted;
	all->items = NEW_N(a, struct place, tree.n);
	all->committed = tree.n;
	for (uint32_t i = 1; i < tree.n; i++) {
		const struct cl_table *t = tree.tables[i];

		all->items[all->n] = place_of(a, t, t);
		all->items[all->n++].hidden =
		    gw_txn_hides_partition(&then, p->arena, tree.tables[0], t);
	}
	all->unlisted = NULL;
}

static bool
is_visible(
    struct gw_portal *p, const struct cl_table *root, const struct cl_table *t)
{
	const struct cl_table *above = t;

	while (above && above->id != root->id)
		above = sql_part_parent(p->env.catalog, above);
	return above && !gw_txn_hides_partition(&p->env, p->arena, root, t);
}

/* Whether a query of its root still finds the rows that a partition had. When
 * the tree has `grown`, a default partition has a new version, and is skipped
 * for the keys that it has lost. */
static bool
keeps_place(struct gw_portal *p, const struct cl_table *root,
    const struct place *was, bool grown)
{
	const struct cl_object *o =
	    cl_relation_by_oid(p->env.catalog, was->oid);
	const struct cl_table *t = o ? &o->u.table : NULL;

	if (!was->parent)
		return cl_id_is_temp(was->id) ||
		       cl_descends_from(p->env.catalog, t, root);
	if (was->hidden)
		return !is_visible(p, root, t);
	return t && !gw_txn_hides_partition(&p->env, p->arena, root, t) &&
	       t->partitioning.parent == was->parent &&
	       str_eq(t->partitioning.bound->text, was->bound) &&
	       (!grown || t->partitioning.strategy ||
		   t->version == was->version);
}

/* As in PostgreSQL, a block uses the partitions of its first read of the table.
 * No lock keeps others from changing them, so each later read compares them. */
static struct err *
check_repeatable(struct gw_portal *p, const struct cl_table *t)
{
	struct gw_snapshot *snap = p->run->snapshot;
	uint32_t oid = cl_table_oid(t);
	struct places *first;
	bool grown;

	if (!snap->trees)
		snap->trees = map_new(snap->arena);
	first = map_get(snap->trees, MAP_KEY(&oid));
	if (first && first->unlisted && is_untouched(p, first->unlisted, t))
		return NULL;
	/* A statement that has restarted has used no rows of its first attempt.
	 */
	if (!first || first->portal == p->run->number) {
		first = first_places(p, snap->arena, t);
		first->portal = p->run->number;
		map_put(snap->trees, MAP_KEY(&oid), first);
		return NULL;
	}
	if (first->unlisted)
		list_places(p, snap->arena, first);
	grown = committed_size(p, tree_of(p->arena, p->env.catalog, t)) >
		first->committed;
	for (uint32_t i = 0; i < first->n; i++)
		if (!keeps_place(p, t, &first->items[i], grown) &&
		    !is_own(p, first->items[i].id))
			return too_old(p->arena, t);
	return NULL;
}

struct err *
gw_txn_snapshot_partitions(
    struct gw_portal *p, const struct sql_prepared *query)
{
	const struct gw_snapshot *snap = p->run->snapshot;

	for (const struct sql_need *n = query->needs; snap && n; n = n->next) {
		const struct cl_table *t = partitioned_table(p, n);

		if (t)
			TRY(check_plan(p, t));
		if (t && snap->lasting)
			TRY((snap->travels ? check_past : check_repeatable)(
			    p, t));
	}
	return NULL;
}
