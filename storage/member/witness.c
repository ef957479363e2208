#include "storage/member/witness.h"

#include "base/mutate.h"
#include "cluster/adoption.h"
#include "cluster/object_ids.h"
#include "storage/member/mirrored.h"
#include "storage/runtime/catalog.h"
#include "storage/runtime/record.h"
#include "storage/serving/adopted.h"
#include "storage/state/txns.h"

/* ---- at leaders ---- */

bool
st_witness_is_there(const struct cl_catalog *c)
{
	const struct cl_object *o;
	size_t at = 0;

	while ((o = cl_each(c, CL_MEMBER, &at)))
		if (o->u.member.witness)
			return true;
	return false;
}

/* ---- the catalog at a witness ---- */

static bool
is_mirrored(const struct st_node *n, const struct cl_catalog *c,
    const struct cl_table *t)
{
	const struct cl_object *database = cl_find(c, CL_DATABASE, t->database);
	struct str list = str_c(n->conf.witness_databases), one;

	if (t->unmirrored)
		return false;
	if (!list.len || !database)
		return true;
	while ((one = str_next_item(&list)).len)
		if (str_eq(one, database->u.database.name))
			return true;
	return false;
}

/* Tables up to the returned version were in the previous view already. */
static uint64_t
viewed_version(const struct cl_catalog *previous, const struct cl_catalog *c)
{
	uint64_t version = previous ? cl_catalog_version(previous) : 0;
	size_t at = 0;

	return version < cl_catalog_floor(c) ||
		       cl_catalog_next_change(c, CL_DATABASE, version, &at)
		   ? 0
		   : version;
}

struct cl_catalog *
st_witness_view(const struct st_node *n, const struct cl_catalog *previous,
    struct cl_catalog *c)
{
	struct arena *a = arena_new(n->arena, "witness");
	const struct cl_object **list = NULL, *o;
	struct cl_catalog *view = c;
	uint64_t since = viewed_version(previous, c);
	uint32_t count = 0, cap = 0;
	size_t at = 0;

	while ((o = cl_catalog_next_change(c, CL_TABLE, since, &at))) {
		struct cl_object *x;

		if (o->deleted ||
		    o->u.table.placement == CL_PLACEMENT_NOWHERE ||
		    is_mirrored(n, c, &o->u.table))
			continue;
		x = arena_dup(a, o, sizeof *o);
		x->u.table.placement = CL_PLACEMENT_NOWHERE;
		x->u.table.goes_to = 0;
		list = arena_more(a, list, count, &cap, sizeof *list);
		list[count++] = x;
	}
	if (count) {
		view = cl_catalog_apply(c, cl_catalog_version(c), list, count);
		cl_catalog_unref(c);
	}
	arena_free(a);
	return view;
}

void
st_placement_alone(struct arena *a, struct cl_placement *p, uint32_t member)
{
	struct cl_slot_map *slots = NEW_N(a, struct cl_slot_map, p->n_slots);

	for (uint32_t i = 0; i < p->n_slots; i++)
		slots[i] = (struct cl_slot_map){.epoch = p->slots[i].epoch,
		    .n = 1,
		    .members = {member},
		    .follows = p->slots[i].follows};
	p->slots = slots;
	p->former = NULL; /* nothing moves */
	p->finalized = false;
	p->fewest = 0;
}

struct cl_catalog *
st_witness_alone(struct st_node *n, struct arena *a)
{
	struct cl_catalog *c = st_catalog_pin(n, a);
	const struct cl_object **list = NEW_N(a, const struct cl_object *,
	    cl_kind_count(c, CL_MEMBER) + cl_kind_count(c, CL_PLACEMENT) + 1);
	const struct cl_object *o;
	size_t at = 0, count = 0;

	while ((o = cl_each(c, CL_MEMBER, &at))) {
		struct cl_object *x;

		if (o->id == n->id.member)
			continue;
		x = NEW(a, struct cl_object);
		*x = (struct cl_object){.kind = CL_MEMBER,
		    .id = o->id,
		    .version = o->version,
		    .stamp = o->stamp,
		    .deleted = true};
		list[count++] = x;
	}
	at = 0;
	while ((o = cl_each(c, CL_PLACEMENT, &at))) {
		struct cl_object *x = arena_dup(a, o, sizeof *o);

		st_placement_alone(a, &x->u.placement, n->id.member);
		list[count++] = x;
	}
	c = cl_catalog_apply(c, cl_catalog_version(c), list, count);
	cl_catalog_keep(c, a);
	return c;
}

/* ---- transactions, whole ---- */

/* Has the group gone past all that could still come of it there? */
static bool
is_past(const struct st_group *g, cl_stamp stamp)
{
	return g->applied_stamp > stamp;
}

/* NULL: nothing of it is here yet. */
static const struct st_group *
group_of(struct st_node *n, struct st_gid gid)
{
	const struct st_group *g = st_group_find(n, gid.placement, gid.slot);

	return g && st_group_loaded(g) ? g : NULL;
}

/* Its parts are of no table. */
static bool
is_retired(struct st_node *n, struct st_gid gid)
{
	return cl_placement_retired(n->catalog.snap, gid.placement) &&
	       st_witness_has_catalog(n);
}

/* Nothing comes of it any more. That it went has raised a doubt, which lasts
 * until all that had to do with it is applied. */
static bool
is_gone(struct st_node *n, struct st_gid gid)
{
	return cl_placement_gone(n->catalog.snap, gid.placement) &&
	       st_witness_has_catalog(n);
}

/* Are all parts of the transaction applied that participant i of it has? */
static bool
has_parts(struct st_node *n, const struct st_entry *e, uint32_t i)
{
	uint32_t parts =
	    e->parts && !mutate("witness_one_part") ? e->parts[i] : 1;
	const struct st_group *g = group_of(n, e->participants[i]);
	const struct st_tx *x;

	if (is_retired(n, e->participants[i]))
		return true;
	if (!g || is_past(g, e->deadline))
		return g;
	x = g->txns ? st_txns_find(g->txns, &e->txn) : NULL;
	if (!x || x->resolved)
		return x;
	LIST_FOREACH(at, &x->parts)
	if (parts && st_txns_is_applied(g->txns,
			 LIST_ENTRY(at, struct st_part, mate)->e.index))
		parts--;
	return !parts;
}

/* Is it applied that the transaction commits? */
static bool
has_decision(struct st_node *n, const struct st_entry *e)
{
	const struct st_txn *txn = &e->txn;
	const struct st_group *g = group_of(n, txn->gid);
	const struct st_tx *x =
	    g && g->txns ? st_txns_find(g->txns, txn) : NULL;

	return (x && x->decision &&
		   st_txns_is_applied(g->txns, x->decision->index)) ||
	       (g && is_past(g, e->deadline)) || is_gone(n, txn->gid);
}

/* Has the group carried out its part of the transaction here? */
static bool
has_resolved(struct st_node *n, struct st_gid gid, const struct st_txn *txn)
{
	const struct st_group *g = group_of(n, gid);
	const struct st_tx *x =
	    g && g->txns ? st_txns_find(g->txns, txn) : NULL;

	return (g && (!x || list_empty(&x->parts))) || is_retired(n, gid);
}

/* Are all parts of the transactions carried out here? If not, their decisions
 * are still needed. */
static bool
are_settled(const struct st_group *g, const struct st_entry *e)
{
	for (uint32_t i = 0; i < e->n_txns; i++) {
		const struct st_tx *x =
		    g->txns ? st_txns_find(g->txns, &e->txns[i]) : NULL;
		const struct st_decision *d = x ? x->decision : NULL;

		for (uint32_t k = 0; d && k < d->n_participants; k++)
			if (!has_resolved(
				g->node, d->participants[k], &e->txns[i]))
				return false;
	}
	return true;
}

/* ---- logs and the catalog ---- */

bool
st_witness_has_catalog(struct st_node *n)
{
	const struct st_group *own = st_group_find(n, CL_PLACEMENT_CATALOG, 0);

	return own &&
	       own->catalog_version >= cl_catalog_version(n->catalog.snap);
}

/* A replica appends an Adopt only when the source has applied its Freeze. So
 * the rows are complete, and a rebuild can do without the entry. */
static bool
misses_arrival(struct st_node *n, const struct cl_placement *next)
{
	const struct cl_placement *p =
	    cl_catalog_placement(n->catalog.snap, next->id);

	if (next->adoptions.done > (p ? p->adoptions.done : 0))
		return true;
	for (uint16_t i = 0; i < next->n_slots; i++) {
		const uint32_t number = next->slots[i].received;
		const struct st_group *g;

		if (number <= (p ? cl_adoption_last(p, i) : 0))
			continue;
		g = group_of(
		    n, (struct st_gid){next->id, i, next->slots[i].epoch});
		if (!g || st_group_logged(g).adopted < number ||
		    mutate("witness_doubts_arrivals"))
			return true;
	}
	return false;
}

bool
st_witness_misses_arrival(struct st_node *n, const struct cl_catalog *next)
{
	const struct cl_object *o;

	for (size_t at = 0; (o = cl_each(next, CL_PLACEMENT, &at));)
		if (misses_arrival(n, &o->u.placement))
			return true;
	return false;
}

/* The same for a placement's new row. */
static bool
records_arrival(struct st_node *n, const struct cl_write *w)
{
	struct arena *a = arena_new(n->arena, "placement");
	struct cl_object o = {0};
	const bool arrives = !cl_object_row_read(a, w->key, w->value, &o) &&
			     misses_arrival(n, &o.u.placement);

	arena_free(a);
	return arrives;
}

/* Whether a catalog entry is unsafe while other groups lag. A removed placement
 * takes its commit decisions with it. After a missed arrival, the target lacks
 * rows. */
static bool
overtakes_groups(const struct st_group *g, const struct st_entry *e)
{
	enum cl_kind kind;
	uint32_t id;

	if (g->gid.placement != CL_PLACEMENT_CATALOG)
		return false;
	for (uint32_t i = 0; i < e->n_writes; i++) {
		const struct cl_write *w = &e->writes[i];

		if (!cl_object_key_read(w->key, &kind, &id) ||
		    kind != CL_PLACEMENT)
			continue;
		if (w->kind == CL_WRITE_DELETE ||
		    (w->kind == CL_WRITE_PUT && records_arrival(g->node, w)))
			return true;
	}
	return false;
}

/* Is it so by the catalog that the group's table is about to leave it, or has?
 */
static bool
leaves(const struct st_group *g, const struct cl_table *t)
{
	return t->goes_to || t->placement != g->gid.placement;
}

/* Does this witness' own copy of the catalog have what the entry tells of a
 * table? What this node has heard of it by other ways is on no disk here. */
static bool
is_in_catalog(const struct st_group *g, const struct st_entry *e)
{
	const struct cl_catalog *c = g->node->catalog.snap;
	const struct cl_table *t;

	/* The catalog's replica would wait for itself. */
	if (g->gid.placement == CL_PLACEMENT_CATALOG)
		return true;
	if (!st_witness_has_catalog(g->node) || !cl_find(c, CL_COUNTER, 0))
		return false;
	if (e->kind == ST_ENTRY_ADOPT || st_entry_is_freeze(e)) {
		const struct cl_placement *p =
		    cl_catalog_placement(c, g->gid.placement);

		return !p || p->adoptions.begun >= e->version;
	}
	if (e->kind == ST_ENTRY_SPLIT) {
		const struct cl_placement *p =
		    cl_catalog_placement(c, g->gid.placement);

		return !p || p->retired || cl_split_is_known(p, e->version);
	}
	for (uint32_t i = 0; i < e->n_leaves; i++) {
		t = cl_catalog_table(c, e->leaves[i].table);
		if (t && !leaves(g, t))
			return false;
	}
	if (e->kind == ST_ENTRY_LEAVE)
		return true;
	t = cl_catalog_table(c, e->table);
	if (!t)
		return cl_id_is_assigned(c, e->table); /* dropped */
	return st_table_state_of(e->version) == ST_TABLE_OWNED
		   ? e->version <= t->version
		   : leaves(g, t);
}

/* ---- what waits ---- */

/* Would a transaction be seen in part, or a table that the catalog does not
 * know so, if nothing came after this entry? */
static bool
splits(const struct st_group *g, const struct st_entry *e)
{
	struct st_node *n = g->node;

	for (uint32_t i = 0; i < e->n_riders; i++)
		if (splits(g, &e->riders[i]) &&
		    !mutate("witness_ignores_riders"))
			return true;
	if (overtakes_groups(g, e))
		return true;
	if (e->kind == ST_ENTRY_SCHEMA || st_entry_changes_owner(e))
		return !is_in_catalog(g, e);
	/* What it settles may be in the entries right before it: they come
	 * first, and say who takes part. */
	if (e->kind == ST_ENTRY_SETTLED)
		return (e->index > g->raft->applied + 1 &&
			   !mutate("witness_settled_early")) ||
		       !are_settled(g, e);
	if (e->outcome != CL_COMMIT || mutate("witness_by_halves"))
		return false;
	if (st_entry_resolves(e->kind))
		return !st_gid_eq(e->txn.gid, g->gid) && !has_decision(n, e);
	if (e->kind != ST_ENTRY_DECIDE)
		return false;
	for (uint32_t i = 0; i < e->n_participants; i++)
		if (!st_gid_eq(e->participants[i], g->gid) &&
		    !has_parts(n, e, i))
			return true;
	return false;
}

/* Does it keep too many entries in memory, waiting with the very next one? */
static bool
waits_too_long(const struct st_group *g, uint64_t index)
{
	return index == g->raft->applied + 1 &&
	       g->raft->last - g->raft->applied > g->node->conf.held_entries;
}

/* A rebuild cancels a transfer whose arrival is not on this disk. The target's
 * prepared parts could then no longer write its keys. */
static bool
awaits_stored_arrival(struct st_group *g)
{
	const struct st_group *own =
	    st_group_find(g->node, CL_PLACEMENT_CATALOG, 0);

	return st_adopted_arrival(g) > (own ? own->catalog_version : 0) &&
	       !mutate("witness_ahead_of_arrival");
}

uint64_t
st_witness_may_apply(struct st_group *g, uint64_t upto)
{
	struct st_node *n = g->node;
	const bool waits = awaits_stored_arrival(g);

	for (uint64_t i = g->raft->applied + 1; i <= upto && n->mirrored.holds;
	     i++) {
		const struct st_entry *e = &st_group_pending(g, i)->entry;

		/* The catalog that has raised a doubt is in use already, so
		 * nothing is applied until the doubt is on disk. */
		if (!n->mirrored.writing && !waits && !splits(g, e))
			continue;
		if ((waits_too_long(g, i) || overtakes_groups(g, e)) &&
		    !n->mirrored.writing)
			st_mirrored_doubt_soon(n);
		if (!list_linked(&g->held))
			list_push(&n->held, &g->held);
		return i - 1;
	}
	return upto;
}

/* ---- at a start ---- */

struct err *
st_witness_check(struct st_node *n, struct arena *a)
{
	struct str now = str_c(n->conf.witness_databases), was, doubt;

	if (!n->witness)
		return NULL;
	if (!st_record_get(n, STR("W"), a, &was)) {
		/* It has nothing yet of what the others have. */
		st_mirrored_doubt(n);
		return st_record_put(n, STR("W"), now) == ENGINE_OK
			   ? NULL
			   : ERR(a, ERRCODE_DISK_FULL,
				 "the data directory's disk is full");
	}
	if (!st_record_get(n, STR("H"), a, &doubt))
		n->mirrored.whole = n->mirrored.holds = true;
	else if (doubt.len == sizeof n->mirrored.doubts)
		memcpy(&n->mirrored.doubts, doubt.p, doubt.len);
	if (str_eq(was, now))
		return NULL;
	return err_hint(ERR(a, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
			    "witness_databases differs from its value at this "
			    "witness's first start: \"%.*s\"",
			    STR_FMT(was)),
	    "Restore the setting, or remove the witness from the cluster, "
	    "empty its data directory, and let it join again.");
}
