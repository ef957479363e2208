#include "storage/serving/adopted.h"

#include "base/mutate.h"
#include "cluster/entry_table.h"
#include "cluster/transfer.h"
#include "storage/raft/elect.h"
#include "storage/rows/folded.h"
#include "storage/rows/index.h"
#include "storage/runtime/catalog.h"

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
	const struct cl_table *rows;
	uint32_t n = 0, cap = 0;
	size_t at = 0;

	*out = arena_more(a, NULL, n, &cap, sizeof **out);
	(*out)[n++] = (struct st_schema){t->id, t->version};
	while ((rows = cl_entries_each(c, t->id, &at))) {
		*out = arena_more(a, *out, n, &cap, sizeof **out);
		(*out)[n++] = (struct st_schema){rows->id, rows->version};
	}
	return n;
}

/* ---- the source groups on this node ---- */

/* Iterates over the source groups whose rows a group of the target adopts. */
struct sources {
	const struct cl_catalog *catalog;
	const struct cl_table *table; /* NULL: it is a transfer of shards */
	const struct cl_placement *target, *source;
	uint16_t group; /* of the target */
	uint32_t next;
};

/* False if the catalog has no adoption in progress for the group. */
static bool
sources_open(
    struct sources *s, const struct cl_catalog *c, const struct st_group *g)
{
	*s = (struct sources){
	    .catalog = c, .target = placement_of(c, g), .group = g->gid.slot};
	if (s->target && cl_transfer_in_progress(s->target)) {
		s->source = s->target;
		return true;
	}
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

		if (s->table
			? cl_adopting_group(s->target, s->source, i) != s->group
			: i != cl_transfer_source(s->source))
			continue;
		*gid = (struct st_gid){
		    s->source->id, i, s->source->slots[i].epoch};
		return true;
	}
	return false;
}

uint32_t
st_adopted_sources(
    const struct st_group *g, struct arena *a, struct st_gid **out)
{
	struct sources s;
	uint32_t n = 0;

	*out = NULL;
	if (!sources_open(&s, g->node->catalog.snap, g))
		return 0;
	*out = NEW_N(a, struct st_gid, s.source->n_slots + 1);
	while (sources_next(&s, &(*out)[n]))
		n++;
	return n;
}

static bool
has_all_rows(const struct st_group *source)
{
	return source && st_group_loaded(source) && st_group_complete(source) &&
	       !source->resync.deaf && !st_adopted_has_old_fence(source);
}

static bool
is_frozen(const struct sources *s, const struct st_group *source)
{
	const struct cl_table *rows;
	size_t at = 0;

	if (!has_all_rows(source))
		return false;
	if (!s->table)
		return source->owned.frozen == s->source->adoptions.begun ||
		       mutate("adopted_before_freeze");
	if (!st_group_left(source, s->table->id))
		return false;
	while ((rows = cl_entries_each(s->catalog, s->table->id, &at)))
		if (!st_group_left(source, rows->id))
			return false;
	return true;
}

/* The entries before a Leave or a Freeze may write the rows as they were at
 * that time. They are skipped only while the catalog places the rows elsewhere.
 */
static bool
has_unapplied_leave(const struct st_group *g)
{
	for (uint64_t i = g->raft->applied + 1; i <= g->raft->last; i++) {
		const struct st_entry *e = &st_group_pending(g, i)->entry;

		if (e->kind == ST_ENTRY_LEAVE ||
		    (st_entry_is_freeze(e) &&
			!mutate("returned_before_freeze")))
			return true;
	}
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

		if (source && source->applied_stamp > *stamp &&
		    !mutate("adopted_below_source"))
			*stamp = source->applied_stamp;
		if (source && source->floor > *floor)
			*floor = source->floor;
	}
}

struct index_job {
	struct arena *arena; /* a root */
	struct sources sources;
	bool frozen; /* false: the job only reads */
	bool awaits_unfolding;
	bool filled;
};

/* The state of an index is stored by group number. The target's record comes to
 * stand for those of its sources, so each must be final, and a failure in any
 * of them must show there. */
static bool
merge_index(
    struct kv *kv, const struct index_job *j, const struct cl_index *index)
{
	struct sources s = j->sources;
	struct st_index_record r;
	struct st_gid gid;

	while (sources_next(&s, &gid)) {
		if (!s.table && j->frozen)
			return st_index_pass_on(
			    kv, j->arena, s.catalog, index, gid, s.group);
		st_index_read(kv, j->arena, index->id, gid.slot, &r);
		if (r.state < ST_INDEX_WHOLE)
			return false;
		if (r.state == ST_INDEX_FAILED && j->frozen)
			st_index_write(kv, j->arena, index->id, s.group, &r);
	}
	return true;
}

static bool
merge_indexes(struct kv *kv, const struct index_job *j, uint32_t table)
{
	const struct cl_catalog *c = j->sources.catalog;
	const struct cl_table *t = cl_catalog_table(c, table);
	const struct cl_index *i;
	size_t at = 0;

	/* The table was dropped, or this witness does not mirror it. */
	if (!t || t->placement != j->sources.source->id)
		return true;
	while ((i = cl_index_each(c, table, &at)))
		if (i->state != CL_INDEX_FAILED && !merge_index(kv, j, i))
			return false;
	return true;
}

static void
index_job(struct kv *kv, void *arg)
{
	struct index_job *j = arg;
	const struct sources *s = &j->sources;
	const struct cl_object *list;
	size_t at = 0;

	j->filled = !s->table || merge_indexes(kv, j, s->table->id);
	while (!s->table && j->filled &&
	       (list = cl_transfer_next(s->catalog, s->target, s->group, &at)))
		j->filled =
		    merge_indexes(kv, j, list->id) &&
		    !(j->awaits_unfolding &&
			st_fold_involves(kv, j->arena, s->catalog, list->id));
}

static bool
open_sources(struct st_node *n, struct sources s)
{
	struct st_gid gid;
	enum cl_refusal why;
	bool complete = true;

	while (sources_next(&s, &gid))
		complete &= has_all_rows(st_group_open(
		    n, gid, 0, world_mono_us(n->world) + OPEN_US, &why));
	return complete;
}

/* Returns the number of the adoption whose rows the node holds, or would hold
 * if they were frozen. 0: it does not. */
static uint32_t
check(struct st_group *g, bool frozen)
{
	struct st_node *n = g->node;
	struct st_scratch *s = st_scratch_new(n, "adoption");
	struct index_job j = {.arena = s->arena, .frozen = frozen};
	uint32_t number = 0;

	/* Groups that shared a folded index would write by turns. But a node
	 * without room to unfold it must still be able to shed shards. */
	j.awaits_unfolding = !frozen && engine_writable(n->engine);
	if (sources_open(&j.sources, st_catalog_pin(n, s->arena), g)) {
		bool complete = open_sources(n, j.sources);

		if ((frozen ? st_adopted_holds(g) : complete) &&
		    engine_run(n->engine, ST_LANE_META,
			frozen ? ENGINE_WRITE : ENGINE_READ, index_job,
			&j) == ENGINE_OK &&
		    j.filled)
			number = j.sources.target->adoptions.begun;
	}
	st_scratch_free(s);
	if (number && frozen)
		engine_sync(n->engine);
	return number;
}

bool
st_adopted_check(struct st_group *g)
{
	return check(g, true) != 0;
}

bool
st_adopted_could_hold(struct st_group *g)
{
	return g->node->catalog.followed && has_all_rows(g) &&
	       engine_writable(g->node->engine) && check(g, false);
}

/* ---- the log and the catalog ---- */

uint32_t
st_adopted_number(const struct st_group *g, uint64_t index)
{
	for (uint64_t i = index < g->raft->last ? index : g->raft->last;
	     i > g->raft->applied; i--)
		if (st_group_pending(g, i)->entry.kind == ST_ENTRY_ADOPT)
			return st_group_pending(g, i)->entry.version;
	return g->owned.adopted;
}

bool
st_adopted_is_behind(const struct st_group *g)
{
	const struct cl_placement *p = placement_of(g->node->catalog.snap, g);

	return p && p->adoptions.begun &&
	       st_adopted_number(g, g->raft->applied) <
		   cl_adoption_last(p, g->gid.slot);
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

	return number && (number > p->adoptions.begun ||
			     cl_adoption_is_open(c, p, number));
}

const struct st_entry *
st_adopted_pending(const struct st_group *g)
{
	const struct cl_placement *p = placement_of(g->node->catalog.snap, g);

	if (!st_adopted_is_behind(g))
		return NULL;
	for (uint64_t i = g->raft->applied + 1; i <= g->raft->last; i++) {
		const struct st_entry *e = &st_group_pending(g, i)->entry;

		if (e->kind == ST_ENTRY_ADOPT &&
		    e->version == cl_adoption_last(p, g->gid.slot))
			return e;
	}
	return NULL;
}

/* The catalog does not record the version of an arrival, so the group keeps an
 * upper bound. */
uint64_t
st_adopted_arrival(struct st_group *g)
{
	const struct cl_object *o =
	    cl_find(g->node->catalog.snap, CL_PLACEMENT, g->gid.placement);
	uint32_t last;

	if (!o || !o->u.placement.adoptions.begun)
		return 0;
	last = cl_adoption_last(&o->u.placement, g->gid.slot);
	if (last < o->u.placement.adoptions.done)
		last = o->u.placement.adoptions.done;
	if (last != g->arrival) {
		g->arrival = last;
		g->arrival_version = o->version;
	}
	return g->arrival_version;
}

/* The answer "the key has left" covers all attempts of an operation. So an
 * attempt from before the key's return must not apply after it, and a leader
 * that does not know of the return must not give that answer to a gateway that
 * does. */
bool
st_adopted_refuses(struct st_group *g, uint64_t catalog)
{
	const uint64_t arrival = st_adopted_arrival(g);

	return st_adopted_is_behind(g) || (catalog && catalog < arrival &&
					      !mutate("attempt_before_return"));
}

void
st_adopted_await_catalog(struct st_group *g, uint64_t catalog)
{
	const struct cl_catalog *c = g->node->catalog.snap;

	if (cl_catalog_version(c) < catalog &&
	    st_adopted_is_ahead(g, c, g->raft->applied))
		st_catalog_wait(g->node, catalog,
		    world_mono_us(g->node->world) + CATALOG_US);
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
	       (adopt || (st_adopted_is_ahead(g, c, g->raft->last) &&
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
	f.checked = adopt ? check(g, true) : 0;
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
	if (number <= cl_adoption_last(p, g->gid.slot))
		return mutate("adopted_late") ? ST_ADOPTED_TAKE
					      : ST_ADOPTED_SNAPSHOT;
	if (number > p->adoptions.begun || !g->node->catalog.followed)
		return ST_ADOPTED_LATER;
	/* The transfer was cancelled, the table was dropped, or this witness
	 * does not mirror it. */
	if (!cl_adoption_is_open(c, p, number))
		return ST_ADOPTED_TAKE;
	return f->checked == number && st_adopted_holds(g) ? ST_ADOPTED_TAKE
							   : ST_ADOPTED_LATER;
}

/* ---- applying the entry ---- */

/* ---- a replica of the source ---- */

static bool
has_appended(struct st_node *n, const struct cl_placement *p, uint16_t target)
{
	struct st_gid gid = {p->id, target, p->slots[target].epoch};
	enum cl_refusal why;
	const struct st_group *g =
	    st_group_open(n, gid, 0, world_mono_us(n->world) + OPEN_US, &why);

	return !g || st_adopted_number(g, g->raft->last) >= p->adoptions.begun;
}

static bool
relies_on(struct arena *a, struct st_group *source, const struct cl_catalog *c,
    const struct cl_placement *p)
{
	const struct cl_placement *own = placement_of(c, source);
	const struct cl_table *t = cl_adoption_table(c, p);
	struct st_node *n = source->node;
	const bool *targets;

	if (!own || !st_catalog_is_member(n, source->gid))
		return false;
	if (t && t->placement == own->id) {
		uint16_t target = cl_adopting_group(p, own, source->gid.slot);

		return target != CL_NO_POSITION && has_appended(n, p, target);
	}
	if (p != own || !cl_transfer_in_progress(p) ||
	    cl_transfer_source(p) != source->gid.slot)
		return false;
	targets = cl_transfer_targets(a, c, p);
	for (uint32_t i = 0; i < p->n_slots; i++)
		if (targets[i] && has_appended(n, p, (uint16_t)i))
			return !mutate("transferred_rows_cleared");
	return false;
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
		relies = relies_on(a, source, c, &o->u.placement);
	arena_free(a);
	return relies && !mutate("adopted_rows_cleared");
}
