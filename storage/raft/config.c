#include "storage/raft/config.h"

#include "base/log.h"
#include "cluster/voters.h"
#include "storage/raft/apply.h"
#include "storage/raft/driver.h"
#include "storage/raft/link.h"
#include "storage/raft/replicate.h"
#include "storage/runtime/catalog.h"

const struct st_gid st_catalog_gid = {CL_PLACEMENT_CATALOG, 0, 1};

/* NULL: this node knows of none. */
static const struct cl_slot_map *
slot_of(const struct st_group *g)
{
	const struct cl_placement *p =
	    cl_catalog_placement(g->node->catalog.snap, g->gid.placement);

	return p && g->gid.slot < p->n_slots ? &p->slots[g->gid.slot] : NULL;
}

/* Without a change of its own it is as it was before the slot moved. */
static struct st_members
members_at_first(const struct st_group *g)
{
	const struct st_node *n = g->node;
	const struct cl_slot_map *s = slot_of(g);
	struct st_members m = g->changed_to;

	if (n->id.rebuilds && g->gid.placement == CL_PLACEMENT_CATALOG)
		return (struct st_members){1, {n->id.member}};
	if (!m.n && s)
		m.n = cl_slot_from(s, m.ids);
	/* Before there is a catalog to say so, the founder holds it. */
	if (!m.n && !s && n->id.founder)
		m = (struct st_members){1, {n->id.member}};
	return m;
}

bool
st_config_votes(const struct st_group *g)
{
	return st_group_rank(g, g->node->id.member) < g->raft->n_members;
}

bool
st_config_comes(const struct st_group *g, uint32_t member)
{
	const struct cl_slot_map *s = slot_of(g);

	for (unsigned i = 0; s && i < s->n; i++)
		if (s->members[i] == member)
			return (s->to & ~s->from) >> i & 1;
	return false;
}

bool
st_config_may_lead(const struct st_group *g)
{
	struct st_members m;

	if (st_config_votes(g))
		return true;
	m = members_at_first(g);
	return g->raft->applied < g->raft->last &&
	       st_members_has(&m, g->node->id.member);
}

bool
st_config_alone(const struct st_group *g)
{
	return g->raft->n_members == 1 && st_config_votes(g);
}

/* The new voters of the catalog's group, when the entry changes them. */
static bool
read_voters(struct arena *a, const struct st_entry *e, struct st_members *out)
{
	if (e->kind != ST_ENTRY_PROPOSAL || e->op.outcome != CL_APPLIED)
		return false;
	for (uint32_t i = 0; i < e->n_writes; i++) {
		const struct cl_write *w = &e->writes[i];
		struct cl_object o;
		enum cl_kind kind;
		uint32_t id;

		if (w->kind != CL_WRITE_PUT ||
		    !cl_object_key_read(w->key, &kind, &id) ||
		    kind != CL_PLACEMENT || id != CL_PLACEMENT_CATALOG)
			continue;
		/* What does not decode was refused before it was appended. */
		if (cl_object_row_read(a, w->key, w->value, &o) ||
		    o.u.placement.n_slots != 1)
			return false;
		out->n = cl_slot_to(&o.u.placement.slots[0], out->ids);
		return true;
	}
	return false;
}

static bool
read_change(struct st_group *g, const struct st_entry *e, struct st_members *m)
{
	struct arena *a;
	bool changes;

	if (e->kind == ST_ENTRY_MEMBERS)
		*m = *e->members;
	if (g->gid.placement != CL_PLACEMENT_CATALOG)
		return e->kind == ST_ENTRY_MEMBERS;
	a = arena_new(g->node->arena, "config");
	changes = read_voters(a, e, m);
	arena_free(a);
	return changes;
}

void
st_config_appended(struct st_group *g, const struct st_entry *e)
{
	struct st_members m;

	if (!read_change(g, e, &m))
		return;
	raft_set_members(g->core, m.ids, m.n);
	if (g->gid.placement == CL_PLACEMENT_CATALOG)
		LOG(g->node->world, LOG_INFO, "catalog", "voters",
		    "n=%u newest=%u", m.n, m.ids[m.n - 1]);
	else
		LOG(g->node->world, LOG_TRACE, "group", "members",
		    "placement=%u slot=%u n=%u first=%u", g->gid.placement,
		    g->gid.slot, m.n, m.ids[0]);
	st_group_drive(g);
	cond_broadcast(&g->changed);
}

void
st_config_applied(struct st_group *g, const struct st_entry *e)
{
	if (e->kind == ST_ENTRY_MEMBERS)
		g->changed_to = *e->members;
}

void
st_config_load(struct st_group *g)
{
	struct st_members m = members_at_first(g);

	raft_set_members(g->core, m.ids, m.n);
	st_group_drive(g);
	for (uint64_t i = g->raft->applied + 1; i <= g->raft->last; i++)
		st_config_appended(g, &st_group_pending(g, i)->entry);
}

void
st_config_follow(struct st_node *n)
{
	size_t at = 0;
	void *v;

	while (map_next(n->groups, &at, NULL, &v)) {
		struct st_group *g = TAKE(struct st_group, v, ST_GROUP_MAGIC);
		const struct cl_slot_map *s = slot_of(g);

		if (!st_group_is_leader(g))
			continue;
		/* The catalog's learners are listed nowhere (move.c). */
		if (s && g->gid.placement != CL_PLACEMENT_CATALOG)
			st_replicate_keep(g, s->members, s->n);
		st_replicate_witnesses(g);
	}
}

/* ---- voters of the catalog ---- */

static enum cl_candidacy
candidacy(const void *arg, uint32_t member)
{
	const struct st_group *g = arg;
	bool votes = st_group_rank(g, member) < g->raft->n_members;

	if (member == g->node->id.member)
		return CL_VOTER_LEADS;
	if (st_link_alive(g->node, member))
		return votes ? CL_VOTER_UP : CL_NONVOTER_UP;
	return votes ? CL_VOTER_DOWN : CL_NONVOTER_DOWN;
}

/* Entries that change no object, such as locks, may never pause. */
static bool
has_unapplied_change(const struct st_group *g)
{
	uint64_t logged = st_logged_catalog(g->node);

	return g->raft->applied < (logged ? logged : g->raft->last);
}

static bool
has_members(const struct st_group *g, const struct cl_slot_map *s)
{
	for (uint32_t i = 0; i < g->raft->n_members; i++)
		if (!cl_slot_has(s, g->raft->members[i]))
			return false;
	return s->n == g->raft->n_members;
}

bool
st_config_voters(const struct st_group *g, struct st_members *out)
{
	struct st_node *n = g->node;
	const struct cl_placement *p =
	    cl_catalog_placement(n->catalog.snap, CL_PLACEMENT_CATALOG);

	memset(out, 0, sizeof *out);
	/* The change before must be applied. And a leader that stood still may
	 * hear of a newer catalog before it hears of who made that. */
	if (!p || !has_members(g, &p->slots[0]) || has_unapplied_change(g))
		return false;
	out->n = cl_voters_choose(
	    n->catalog.snap, candidacy, g, ST_CATALOG_VOTERS_MAX, out->ids);
	return out->n > 0;
}
