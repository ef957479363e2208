#include "storage/raft/adopted.h"

#include "base/log.h"
#include "base/mutate.h"
#include "cluster/adoption.h"
#include "storage/raft/catalog.h"
#include "storage/raft/elect.h"
#include "storage/rows/index.h"

#define OPEN_US 1000000u
/* The other groups of the frame wait meanwhile. */
#define CATALOG_US 50000u

static const struct cl_placement *
placement_of(const struct cl_catalog *c, const struct st_group *g)
{
	return g->gid.placement == CL_PLACEMENT_CATALOG
		   ? NULL
		   : cl_catalog_placement(c, g->gid.placement);
}

uint32_t
st_table_row_ids(struct arena *a, const struct cl_catalog *c,
    const struct cl_table *t, struct st_schema **out)
{
	const struct cl_index *i;
	uint32_t n = 0, cap = 0;
	size_t at = 0;

	*out = arena_more(a, NULL, n, &cap, sizeof **out);
	(*out)[n++] = (struct st_schema){t->id, t->version};
	while ((i = cl_index_each(c, t->id, &at))) {
		if (!i->entries)
			continue;
		*out = arena_more(a, *out, n, &cap, sizeof **out);
		(*out)[n++] = (struct st_schema){i->id, i->entries->version};
	}
	return n;
}

/* ---- the source groups on this node ---- */

/* Iterates over the source groups that a group of the target contains. */
struct sources {
	const struct cl_catalog *catalog;
	const struct cl_table *table;
	const struct cl_placement *target, *source;
	uint16_t group; /* of the target */
	uint32_t next;
};

/* False if the catalog has no adoption in progress for the group. */
static bool
sources_open(
    struct sources *s, const struct cl_catalog *c, const struct st_group *g)
{
	*s = (struct sources){.catalog = c,
	    .target = placement_of(c, g),
	    .group = g->gid.slot,
	    .next = g->gid.slot};
	s->table = s->target ? cl_adoption_table(c, s->target) : NULL;
	s->source =
	    s->table ? cl_catalog_placement(c, s->table->placement) : NULL;
	return s->source != NULL;
}

static bool
sources_next(struct sources *s, struct st_gid *gid)
{
	while (s->next < s->source->n_slots) {
		uint16_t i = (uint16_t)s->next++;

		if (cl_adopting_group(s->target, s->source, i) != s->group)
			continue;
		*gid = (struct st_gid){
		    s->source->id, i, s->source->slots[i].epoch};
		return true;
	}
	return false;
}

static bool
is_frozen(const struct sources *s, const struct st_group *source)
{
	const struct cl_index *i;
	size_t at = 0;

	if (!source || !st_group_loaded(source) || !st_group_complete(source) ||
	    source->resync.deaf || st_adopted_has_old_fence(source) ||
	    !st_group_left(source, s->table->id))
		return false;
	while ((i = cl_index_each(s->catalog, s->table->id, &at)))
		if (i->entries && !st_group_left(source, i->id))
			return false;
	return true;
}

/* The entries before a Leave may write the table as it was at that time. They
 * are skipped only while the catalog places the table elsewhere. */
static bool
has_unapplied_leave(const struct st_group *g)
{
	for (uint64_t i = g->applied + 1; i <= g->last; i++)
		if (st_group_pending(g, i)->entry.kind == ST_ENTRY_LEAVE)
			return true;
	return false;
}

bool
st_adopted_holds(struct st_group *g)
{
	struct sources s;
	struct st_gid gid;

	if (!g->node->catalog.followed ||
	    !sources_open(&s, g->node->catalog.snap, g) ||
	    (g->incomplete && !mutate("adopted_while_incomplete")) ||
	    (has_unapplied_leave(g) && !mutate("adopted_before_leave")))
		return false;
	while (sources_next(&s, &gid))
		if (!is_frozen(&s, st_group_exactly(g->node, gid)) &&
		    !mutate("adopted_without_rows"))
			return false;
	return true;
}

void
st_adopted_stamps(struct st_group *g, cl_stamp *stamp, cl_stamp *floor)
{
	struct sources s;
	struct st_gid gid;

	if (!sources_open(&s, g->node->catalog.snap, g))
		return;
	while (sources_next(&s, &gid)) {
		const struct st_group *source = st_group_exactly(g->node, gid);

		if (source && source->applied_stamp > *stamp)
			*stamp = source->applied_stamp;
		if (source && source->floor > *floor)
			*floor = source->floor;
	}
}

struct index_job {
	struct arena *arena; /* a root */
	struct sources sources;
	bool filled;
};

/* The state of an index is stored by group number, and a target group has the
 * number of its first source group. That record comes to stand for all of them,
 * so each must be final, and a failure in any of them must show there. */
static bool
merge_index(struct kv *kv, const struct index_job *j, uint32_t index)
{
	struct sources s = j->sources;
	struct st_index_record r;
	struct st_gid gid;

	while (sources_next(&s, &gid)) {
		st_index_read(kv, j->arena, index, gid.slot, &r);
		if (r.state == ST_INDEX_FAILED)
			st_index_write(kv, j->arena, index, s.group, &r);
		else if (r.state != ST_INDEX_WHOLE)
			return false;
	}
	return true;
}

static void
index_job(struct kv *kv, void *arg)
{
	struct index_job *j = arg;
	const struct cl_index *i;
	size_t at = 0;

	j->filled = true;
	while (j->filled && (i = cl_index_each(j->sources.catalog,
				 j->sources.table->id, &at)))
		if (i->state != CL_INDEX_FAILED)
			j->filled = merge_index(kv, j, i->id);
}

static bool
check(struct st_group *g, struct arena *a)
{
	struct st_node *n = g->node;
	struct index_job j = {.arena = a};
	struct sources s;
	struct st_gid gid;
	enum cl_refusal why;

	if (!sources_open(&s, st_catalog_pin(n, a), g))
		return false;
	j.sources = s;
	while (sources_next(&s, &gid))
		st_group_open(
		    n, gid, 0, world_mono_us(n->world) + OPEN_US, &why);
	if (!st_adopted_holds(g) ||
	    engine_run(n->engine, ST_LANE_META, ENGINE_WRITE, index_job, &j) !=
		ENGINE_OK ||
	    !j.filled)
		return false;
	engine_sync(n->engine);
	return true;
}

bool
st_adopted_check(struct st_group *g)
{
	struct st_scratch *s = st_scratch_new(g->node, "adoption");
	bool holds = check(g, s->arena);

	st_scratch_free(s);
	return holds;
}

/* ---- the log and the catalog ---- */

uint32_t
st_adopted_number(const struct st_group *g, uint64_t index)
{
	for (uint64_t i = index < g->last ? index : g->last; i > g->applied;
	     i--)
		if (st_group_pending(g, i)->entry.kind == ST_ENTRY_ADOPT)
			return st_group_pending(g, i)->entry.version;
	return st_group_applied_schema(g, CL_TABLE_ADOPTIONS);
}

/* A group that split off later began with the table's rows. */
bool
st_adopted_is_behind(const struct st_group *g)
{
	const struct cl_placement *p = placement_of(g->node->catalog.snap, g);

	return p && g->gid.slot < p->adoptions.groups &&
	       st_adopted_number(g, g->applied) < p->adoptions.done;
}

bool
st_adopted_has_old_fence(const struct st_group *g)
{
	return st_adopted_is_behind(g) && !mutate("fence_before_return");
}

bool
st_adopted_is_ahead(
    const struct st_group *g, const struct cl_catalog *c, uint64_t index)
{
	const struct cl_placement *p = placement_of(c, g);
	uint32_t number = p ? st_adopted_number(g, index) : 0;

	return number &&
	       (number > p->adoptions.begun ||
		   (number == p->adoptions.begun && cl_adoption_table(c, p)));
}

const struct st_entry *
st_adopted_pending(const struct st_group *g)
{
	const struct cl_placement *p = placement_of(g->node->catalog.snap, g);

	if (!st_adopted_is_behind(g))
		return NULL;
	for (uint64_t i = g->applied + 1; i <= g->last; i++) {
		const struct st_entry *e = &st_group_pending(g, i)->entry;

		if (e->kind == ST_ENTRY_ADOPT &&
		    e->version == p->adoptions.done)
			return e;
	}
	return NULL;
}

/* The answer "the table has left" covers all attempts of an operation. So an
 * attempt from before the table's return must not apply after it, and a leader
 * that does not know of the return must not give that answer to a gateway that
 * does. */
bool
st_adopted_refuses(const struct st_group *g, uint64_t catalog)
{
	const struct cl_object *o =
	    cl_find(g->node->catalog.snap, CL_PLACEMENT, g->gid.placement);

	return o && o->u.placement.adoptions.done &&
	       (st_adopted_is_behind(g) ||
		   (catalog && catalog < o->version &&
		       !mutate("attempt_before_return")));
}

/* ---- a follower ---- */

static bool
is_adopt(struct str entry)
{
	return entry.len > 1 && entry.p[1] == ST_ENTRY_ADOPT;
}

/* Entries after the arrival write the table, and a replica would skip those
 * writes while its catalog places the table in the source. */
static bool
needs_catalog(const struct st_group *g, bool adopt, uint64_t version)
{
	const struct cl_catalog *c = g->node->catalog.snap;

	return cl_catalog_version(c) < version &&
	       (adopt || (st_adopted_is_ahead(g, c, g->last) &&
			     !mutate("adopted_by_old_catalog")));
}

struct st_adopted_frame
st_adopted_prepare(struct st_group *g, const struct cl_append_entry *entries,
    uint32_t n, uint64_t catalog)
{
	struct st_adopted_frame f = {.catalog = catalog};
	bool adopt = false;

	for (uint32_t i = 0; i < n; i++)
		adopt |= is_adopt(entries[i].bytes);
	if (n && needs_catalog(g, adopt, catalog))
		st_catalog_wait(g->node, catalog,
		    world_mono_us(g->node->world) + CATALOG_US);
	f.checked = adopt && st_adopted_check(g);
	return f;
}

static uint32_t
number_of(struct st_node *n, struct str entry)
{
	struct arena *a = arena_new(n->arena, "adopt entry");
	struct st_entry e;
	uint32_t number = st_entry_decode(a, entry, &e) ? 0 : e.version;

	arena_free(a);
	return number;
}

enum st_adopted_verdict
st_adopted_follow(
    struct st_group *g, const struct st_adopted_frame *f, struct str entry)
{
	const struct cl_catalog *c = g->node->catalog.snap;
	const struct cl_placement *p;
	uint32_t number;

	if (needs_catalog(g, is_adopt(entry), f->catalog))
		return ST_ADOPTED_LATER;
	p = is_adopt(entry) ? placement_of(c, g) : NULL;
	number = p ? number_of(g->node, entry) : 0;
	if (!number) /* st_group_take reports a malformed entry */
		return ST_ADOPTED_TAKE;
	if (number <= p->adoptions.done)
		return mutate("adopted_late") ? ST_ADOPTED_TAKE
					      : ST_ADOPTED_SNAPSHOT;
	if (number > p->adoptions.begun || !g->node->catalog.followed)
		return ST_ADOPTED_LATER;
	/* The table was dropped, or this witness does not mirror it. */
	if (number < p->adoptions.begun || !cl_adoption_table(c, p))
		return ST_ADOPTED_TAKE;
	return f->checked && st_adopted_holds(g) ? ST_ADOPTED_TAKE
						 : ST_ADOPTED_LATER;
}

/* ---- applying the entry ---- */

void
st_adopted_applied(struct st_group *g, const struct st_entry *e)
{
	LOG(g->node->world, LOG_TRACE, "group", "adopted",
	    "placement=%u slot=%u table=%u from=%u", g->gid.placement,
	    g->gid.slot, e->adopted[0].table, e->comes_from);
	st_group_set_schema(g, CL_TABLE_ADOPTIONS, e->version);
	for (uint32_t i = 0; i < e->n_adopted; i++) {
		st_group_set_schema(
		    g, e->adopted[i].table, e->adopted[i].version);
		/* The table may have changed since it left. */
		g->writes[e->adopted[i].table % ST_GROUP_WRITES]++;
	}
}

/* ---- a replica of the source ---- */

static bool
relies_on(struct st_group *source, const struct cl_catalog *c,
    const struct cl_placement *p)
{
	const struct cl_placement *own = placement_of(c, source);
	const struct cl_table *t = cl_adoption_table(c, p);
	struct st_node *n = source->node;
	enum cl_refusal why;
	struct st_group *g;
	struct st_gid gid;

	if (!own || !t || t->placement != own->id ||
	    !st_catalog_is_member(n, source->gid))
		return false;
	gid.placement = p->id;
	gid.slot = cl_adopting_group(p, own, source->gid.slot);
	gid.epoch = p->slots[gid.slot].epoch;
	g = st_group_open(n, gid, 0, world_mono_us(n->world) + OPEN_US, &why);
	return !g || st_adopted_number(g, g->last) >= p->adoptions.begun;
}

bool
st_adopted_relies_on(struct st_group *source)
{
	struct arena *a = arena_new(source->node->arena, "adoption");
	const struct cl_catalog *c = st_catalog_pin(source->node, a);
	const struct cl_object *o;
	bool relies = false;
	size_t at = 0;

	while (!relies && (o = cl_each(c, CL_PLACEMENT, &at)))
		relies = relies_on(source, c, &o->u.placement);
	arena_free(a);
	return relies && !mutate("adopted_rows_cleared");
}
