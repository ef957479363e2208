#include "storage/read/scan_unapplied.h"

#include "cluster/key.h"
#include "cluster/scan_hints.h"
#include "storage/read/scan_postings.h"
#include "storage/rows/index_cost.h"
#include "storage/rows/unapplied.h"
#include "storage/runtime/catalog.h"
#include "storage/state/txns.h"

#define KEPT_US 5000000u
/* Between two passes that derive entries ahead. */
#define AHEAD_PAUSE_US 50000u
/* The entries may take this part of storage.lock_memory. */
#define MEMORY_SHARE 2u

/* The entries of one part in one index. */
struct st_kept_entries {
	struct st_scratch *memory; /* of `entries`; NULL: they are not kept */
	struct st_sorted_writes entries;
	size_t bytes; /* of that memory; 0: they were never derived */
	/* Without their prefix; empty: there is none. These outlast `entries`.
	 */
	struct str lowest, highest;
	bool deriving, failed;
	uint32_t users;
	uint64_t used_us;
};

struct st_part_entries {
	struct map *kept; /* by record key and index id */
	struct arena *arena;
	size_t bytes;
	struct cond derived;
	uint64_t ahead_us; /* when the next pass may begin */
};

struct job {
	struct arena *arena;
	const struct st_unapplied_part *part;
	const struct cl_table *table;
	const struct cl_index *index;
	struct st_sorted_writes entries;
	bool ok;
};

static struct st_part_entries *
cache_of(struct st_node *n)
{
	struct st_part_entries *c = n->part_entries;
	struct arena *a;

	if (c)
		return c;
	a = arena_new(n->arena, "entries of parts");
	c = n->part_entries = NEW(a, struct st_part_entries);
	c->arena = a;
	c->kept = map_new(a);
	cond_init(&c->derived, n->world);
	return c;
}

static void
drop_entries(struct st_part_entries *c, struct st_kept_entries *k)
{
	if (!k->memory)
		return;
	st_scratch_free(k->memory);
	k->memory = NULL;
	c->bytes -= k->bytes;
}

/* The bounds go all at once, when most of them are out of use. */
void
st_scan_unapplied_expire(struct st_node *n)
{
	struct st_part_entries *c = n->part_entries;
	uint64_t now = world_mono_us(n->world);
	size_t recent = 0, users = 0;
	void *v;

	for (size_t at = 0; c && map_next(c->kept, &at, NULL, &v);) {
		struct st_kept_entries *k = v;

		users += k->users;
		if (k->users || now - k->used_us < KEPT_US)
			recent++;
		else
			drop_entries(c, k);
	}
	if (!c || users || 2 * recent > map_count(c->kept))
		return;
	for (size_t at = 0; map_next(c->kept, &at, NULL, &v);)
		drop_entries(c, v);
	arena_free(c->arena);
	n->part_entries = NULL;
}

/* Returns whether the cache is within its limit. */
static bool
make_room(struct st_node *n, struct st_part_entries *c)
{
	size_t most = n->conf.lock_memory / MEMORY_SHARE;
	void *v;

	for (size_t at = 0;
	     c->bytes > most && map_next(c->kept, &at, NULL, &v);)
		if (!((struct st_kept_entries *)v)->users)
			drop_entries(c, v);
	return c->bytes <= most;
}

static void
derive_job(struct kv *kv, void *arg)
{
	struct job *j = arg;

	arena_reset(j->arena);
	j->ok = st_unapplied_entries(
	    j->part, kv, j->arena, j->table, j->index, &j->entries);
}

static struct str
bound_at(struct st_part_entries *c, const struct st_kept_entries *k, uint32_t i)
{
	return arena_str(c->arena,
	    str_skip(st_sorted_write(&k->entries, i).key, CL_KEY_PREFIX));
}

/* The caller counts among the users. A part that is resolved by now leaves no
 * trace. */
static void
derive(struct st_node *n, struct job j, struct st_kept_entries *k)
{
	struct st_part_entries *c = n->part_entries;
	struct st_scratch *memory = st_scratch_new(n, "entries of a part");

	j.arena = arena_new(memory->arena, "entries");
	k->deriving = true;
	(st_index_is_slow(j.index) ? engine_run_slow : engine_run)(
	    n->engine, ENGINE_LANE_POOL, ENGINE_READ, derive_job, &j);
	k->deriving = false;
	cond_broadcast(&c->derived);
	k->failed = !j.ok;
	if (k->failed || !j.entries.bytes) {
		st_scratch_free(memory);
		return;
	}
	k->memory = memory;
	k->entries = j.entries;
	if (!k->bytes && k->entries.n) {
		k->lowest = bound_at(c, k, 0);
		k->highest = bound_at(c, k, k->entries.n - 1);
	}
	k->bytes = arena_bytes(memory->arena);
	c->bytes += k->bytes;
}

static struct st_kept_entries *
kept_of(struct st_node *n, struct arena *a, const struct job *j)
{
	struct st_part_entries *c = cache_of(n);
	struct st_kept_entries *k;
	struct buf key;

	buf_init(&key, a);
	buf_str(&key, j->part->record);
	buf_be32(&key, j->index->id);
	k = map_get(c->kept, buf_view(&key));
	if (!k) {
		k = NEW(c->arena, struct st_kept_entries);
		map_put(c->kept, buf_view(&key), k);
	}
	k->used_us = world_mono_us(n->world);
	return k;
}

static bool
may_be_read(const struct st_kept_entries *k, struct cl_key_range keys)
{
	return !k->bytes ||
	       (k->lowest.len && str_cmp(k->highest, keys.start) >= 0 &&
		   (!keys.end.len || str_cmp(k->lowest, keys.end) < 0));
}

static bool
add_part(struct st_scan *s, struct st_unapplied *u, uint32_t part,
    const struct cl_index *x, struct cl_key_range keys)
{
	struct job j = {.part = &u->parts[part], .table = s->table, .index = x};
	struct st_kept_entries *k = kept_of(s->node, s->arena, &j);
	struct st_part_entries *c = s->node->part_entries;
	struct st_scan_pins *pins = &s->pins;

	k->users++;
	while (k->deriving)
		cond_wait_hard(&c->derived);
	if (!k->memory && !k->failed && may_be_read(k, keys))
		derive(s->node, j, k);
	if (!k->memory || !may_be_read(k, keys)) {
		k->users--;
		(void)make_room(s->node, c);
		return !k->failed;
	}
	pins->list = arena_more(s->arena, pins->list, pins->n, &pins->cap,
	    sizeof(struct st_kept_entries *));
	pins->list[pins->n++] = k;
	u->entries = arena_more(s->arena, u->entries, u->n_entries,
	    &u->cap_entries, sizeof *u->entries);
	u->entries[u->n_entries++] = k->entries;
	return make_room(s->node, c);
}

static bool
add_index(struct st_scan *s, struct st_unapplied *u, const struct cl_index *x,
    struct cl_key_range keys)
{
	for (uint32_t i = 0; i < u->n_parts; i++)
		if (!add_part(s, u, i, x, keys) ||
		    s->node->state > ST_NODE_SERVING)
			return false;
	return true;
}

/* Returns the smallest range with all of the scan's ranges in that index. */
static struct cl_key_range
candidate_keys(const struct st_scan *s, const struct cl_index_range *first)
{
	struct cl_key_range all = {first->start, first->end};

	if (s->m->hints & CL_HINT_SKIP_FIRST)
		return (struct cl_key_range){STR_NONE, STR_NONE};
	for (const struct cl_index_range *r = first;
	     r != s->candidates + s->n_candidates; r++) {
		if (r->index != first->index)
			continue;
		if (str_cmp(r->start, all.start) < 0)
			all.start = r->start;
		if (all.end.len &&
		    (!r->end.len || str_cmp(r->end, all.end) > 0))
			all.end = r->end;
	}
	return all;
}

bool
st_scan_unapplied(struct st_scan *s, struct st_unapplied *u)
{
	struct map *seen = map_new(s->arena);

	/* The statistics of a search index would lack the parts' rows. */
	if (s->terms && s->terms->request.kind != EX_TERM_CANDIDATES)
		return false;
	if (s->index && !add_index(s, u, s->index,
			    (struct cl_key_range){s->m->start, s->m->end}))
		return false;
	for (uint32_t i = 0; i < s->n_candidates; i++) {
		const struct cl_index_range *r = &s->candidates[i];
		const struct cl_index *x =
		    r->index ? cl_catalog_index(s->catalog, r->index) : NULL;

		if (!x || x->inverted || map_get(seen, MAP_KEY(&r->index)))
			continue;
		map_put(seen, MAP_KEY(&r->index), s);
		if (!add_index(s, u, x, candidate_keys(s, r)))
			return false;
	}
	return true;
}

void
st_scan_unapplied_release(struct st_scan *s)
{
	while (s->pins.n)
		s->pins.list[--s->pins.n]->users--;
}

/* ---- deriving ahead ---- */

struct pass {
	struct st_node *node;
	struct arena *arena;
	const struct cl_catalog *catalog;
	uint32_t *indexes, n_indexes;
	struct st_unapplied list; /* the parts have only their records */
};

static void
derive_ahead(struct pass *p, struct job j)
{
	struct st_node *n = p->node;

	for (uint32_t i = 0; i < p->list.n_parts && n->state <= ST_NODE_SERVING;
	     i++) {
		struct st_kept_entries *k;

		j.part = &p->list.parts[i];
		k = kept_of(n, p->arena, &j);
		if (k->bytes || k->failed || k->deriving)
			continue;
		k->users++;
		derive(n, j, k);
		k->users--;
		(void)make_room(n, n->part_entries);
	}
}

static void
pass_fiber(void *arg)
{
	struct pass *p = arg;
	struct st_node *n = p->node;

	for (uint32_t i = 0; i < p->n_indexes; i++) {
		struct job j = {
		    .index = cl_catalog_index(p->catalog, p->indexes[i])};

		if (j.index && !j.index->inverted &&
		    (j.table = cl_catalog_table(p->catalog, j.index->table)))
			derive_ahead(p, j);
	}
	cache_of(n)->ahead_us = world_mono_us(n->world) + AHEAD_PAUSE_US;
	arena_free(p->arena);
	st_background_end(n);
}

static bool
locks_table(const struct st_part *p, uint32_t table)
{
	for (uint32_t i = 0; i < p->locks.n_runs; i++) {
		struct cur key = cur_of(p->locks.runs[i].first);

		if (cur_be32(&key) == table)
			return true;
	}
	return false;
}

/* Lists the pushable parts of the table, and gives the pass an arena for them.
 */
static void
list_parts(struct pass *p, const struct st_group *g, uint32_t table)
{
	struct st_unapplied *u = &p->list;

	LIST_FOREACH(at, st_txns_parts(g->txns))
	{
		const struct st_part *part =
		    LIST_ENTRY(at, struct st_part, link);
		struct buf key;

		if (!st_part_is_pushable(part) || !locks_table(part, table) ||
		    !st_txns_is_applied(g->txns, part->e.index) ||
		    st_txns_find(g->txns, &part->e.txn)->learned.outcome)
			continue;
		if (!p->arena)
			p->arena = arena_new(p->node->arena, "entries ahead");
		buf_init(&key, p->arena);
		st_key_part(&key, g->gid, &part->e.txn, part->e.part);
		u->parts = arena_more(p->arena, u->parts, u->n_parts,
		    &u->cap_parts, sizeof *u->parts);
		u->parts[u->n_parts++].record = buf_view(&key);
	}
}

void
st_scan_unapplied_ahead(const struct st_scan *s, const struct st_serving *on)
{
	struct st_node *n = s->node;
	struct pass p = {.node = n};

	if ((!s->index && !s->n_candidates) || !on->snapshot ||
	    n->state != ST_NODE_SERVING ||
	    (n->part_entries &&
		world_mono_us(n->world) < n->part_entries->ahead_us))
		return;
	for (size_t i = 0; i < on->n; i++)
		if (on->groups[i]->txns &&
		    (!i || on->groups[i] != on->groups[i - 1]))
			list_parts(&p, on->groups[i], s->m->table);
	if (!p.arena)
		return;
	p.catalog = st_catalog_pin(n, p.arena);
	p.indexes = NEW_N(p.arena, uint32_t, s->n_candidates + 1);
	if (s->index)
		p.indexes[p.n_indexes++] = s->index->id;
	for (uint32_t i = 0; i < s->n_candidates; i++)
		if (!i || s->candidates[i].index != s->candidates[i - 1].index)
			p.indexes[p.n_indexes++] = s->candidates[i].index;
	cache_of(n)->ahead_us = WORLD_FOREVER;
	st_background(
	    n, "derive entries", pass_fiber, arena_dup(p.arena, &p, sizeof p));
}
