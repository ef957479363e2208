/* The balancer's treatment of a family (family.h) as one table.
 *
 * The shards of that table are *bands* of tenants. A band begins at each tenant
 * at or within which some member has a bound. Bands are not stored: each plan
 * derives them, chooses their targets, and cuts the members where those differ.
 */
#include "base/order.h"
#include "cluster/balancer_int.h"

#include <stdlib.h>

#include "base/map.h"
#include "cluster/family.h"
#include "cluster/privilege.h"
#include "cluster/roles.h"

/* ---- members ---- */

/* skaidb.split() spreads a table even if it has too few tenants for that. */
static bool
lacks_tenants(const struct plan *p, const struct plan_table *t,
    const struct plan_table *root)
{
	uint32_t wanted = t->n_kept < p->nodes ? t->n_kept : p->nodes, seen = 1;

	for (uint32_t i = 1; i < t->n && seen < wanted; i++)
		seen += !str_eq(cl_tenant_of(root->def, t->shards[i].is.start),
		    cl_tenant_of(root->def, t->shards[i - 1].is.start));
	return seen < wanted || (!root->frozen && root->rows < wanted);
}

/* A member is cut at keys of the root, and keeps these bounds after it has left
 * the family. Its owner sees them, and so must be able to read the root. */
static bool
may_take_bounds(const struct cl_catalog *c, const struct cl_table *t,
    const struct cl_table *root)
{
	const uint32_t owner =
	    t->index ? cl_catalog_table(c, t->index->table)->owner : t->owner;

	return owner == root->owner || cl_role_is_superuser(c, owner) ||
	       cl_role_has_privileges_in(
		   c, root->database, owner, root->owner) ||
	       (!root->row_security &&
		   cl_may(c, owner, CL_TABLE, root->id, CL_SELECT) &&
		   cl_may(c, owner, CL_SCHEMA, root->schema, CL_USAGE));
}

static int
by_id(const void *id, const void *table)
{
	uint32_t a = *(const uint32_t *)id,
		 b = ((const struct plan_table *)table)->def->id;

	return (a > b) - (a < b);
}

static void
find_members(struct plan *p)
{
	struct map *by_root = map_new(p->arena);

	p->families = NULL;
	for (struct plan_table *t = p->tables; t < p->tables + p->n_tables;
	     t++) {
		const struct cl_table *def = cl_family_root(p->catalog, t->def);
		const struct plan_table *root =
		    def ? bsearch(&def->id, p->tables, p->n_tables, sizeof *t,
			      by_id)
			: NULL;
		struct plan_family *f;

		t->family = NULL;
		for (uint32_t i = 0; i < t->n; i++)
			t->shards[i].follows = false;
		if (!root || !may_take_bounds(p->catalog, t->def, def) ||
		    lacks_tenants(p, t, root))
			continue;
		f = map_get(by_root, MAP_KEY(&def->id));
		if (!f) {
			f = NEW(p->arena, struct plan_family);
			f->bands.def = def;
			f->next = p->families;
			p->families = f;
			map_put(by_root, MAP_KEY(&def->id), f);
		}
		t->family = f;
		t->next_member = f->members;
		f->members = t;
		f->bands.frozen |= t->frozen;
		f->bands.dealt |= t->dealt;
	}
}

static uint32_t
width(const struct plan *p, const struct plan_table *t)
{
	uint32_t runs = 1;

	if (t->family->bands.dealt)
		return t->n_kept < p->n_homes ? t->n_kept : p->n_homes;
	for (uint32_t i = 1; i < t->n; i++)
		runs += t->shards[i].is.target != t->shards[i - 1].is.target;
	return runs;
}

/* The member whose targets count where the members disagree. It is the most
 * widely spread, so that a new or rewritten table goes to the others. */
static struct plan_table *
guide_of(const struct plan *p, const struct plan_family *f)
{
	struct plan_table *best = f->members;
	uint32_t most = 0;

	ASSERT(best);
	for (struct plan_table *t = f->members; t; t = t->next_member) {
		uint32_t w = width(p, t);

		if (w > most || (w == most && t->bytes > best->bytes)) {
			best = t;
			most = w;
		}
	}
	return best;
}

/* ---- bands ---- */

static void
list_bands(const struct plan *p, struct plan_family *f)
{
	struct plan_table *bands = &f->bands;
	struct str *starts;
	size_t n = 0;

	for (const struct plan_table *t = f->members; t; t = t->next_member)
		n += t->n;
	starts = NEW_N(p->arena, struct str, n);
	n = 0;
	for (const struct plan_table *t = f->members; t; t = t->next_member)
		for (uint32_t i = 0; i < t->n; i++)
			starts[n++] =
			    cl_tenant_of(bands->def, t->shards[i].is.start);
	bands->n =
	    (uint32_t)order_distinct(starts, n, sizeof *starts, order_str);
	bands->shards = NEW_N(p->arena, struct plan_shard, bands->n);
	for (uint32_t i = 0; i < bands->n; i++)
		bands->shards[i] = (struct plan_shard){
		    .is.start = starts[i], .fact.idle_us = UINT64_MAX};
}

/* After a deal, a band goes where the middle one of its shards was dealt. */
static void
take_targets(const struct plan *p, struct plan_family *f)
{
	struct plan_table *guide = guide_of(p, f), *bands = &f->bands;

	bands->stored = guide->stored;
	if (bands->dealt)
		cl_plan_deal(p, guide);
	for (uint32_t i = 0; i < bands->n; i++) {
		struct plan_span in =
		    cl_plan_overlap(guide, plan_keys(bands, i));
		struct cl_shard *band = &bands->shards[i].is;

		band->group = band->target =
		    guide
			->shards[bands->dealt ? (in.first + in.end) / 2
					      : in.first]
			.is.target;
	}
}

/* A shard counts in equal parts for its bands. That error is at most one shard
 * for each member, and ends with the cut that a move of the band causes. */
static void
count_shard(struct plan_table *bands, struct plan_table *t, uint32_t at)
{
	struct plan_span in = cl_plan_overlap(bands, plan_keys(t, at));
	struct plan_shard *s = &t->shards[at];
	uint32_t parts = in.end - in.first;

	s->follows = true;
	bands->shards[in.first].is.kept |= s->is.kept;
	for (uint32_t i = in.first; i < in.end; i++) {
		struct plan_shard *band = &bands->shards[i];

		band->fact.bytes += s->fact.bytes / parts;
		band->fact.load += s->fact.load / parts;
		band->fact.wide += s->fact.wide / parts;
		band->fact.busy |= s->fact.busy;
		if (s->fact.idle_us < band->fact.idle_us)
			band->fact.idle_us = s->fact.idle_us;
		band->stays |= s->stays || t->parts;
		if (s->is.group != band->is.target)
			band->is.group = s->is.group;
		bands->bytes += s->fact.bytes / parts;
	}
}

/* Whether the shard lies within one tenant, and is worth a move of its own. */
static bool
is_separable(const struct plan *p, const struct plan_table *t, uint32_t at)
{
	const struct plan_table *bands = &t->family->bands;
	const struct plan_shard *s = &t->shards[at];
	struct cl_key_range keys = plan_keys(t, at);

	return !bands->dealt && cl_divides_tenant(bands->def, keys.start) &&
	       str_has_prefix(keys.end, cl_tenant_of(bands->def, keys.start)) &&
	       (s->fact.bytes > p->in->shard_bytes / 4 ||
		   (!s->is.kept && !plan_is_idle(p, s)));
}

/* A tenant with far more than a node's share cannot stay in one group. Its
 * inner shards are then balanced singly, and so are those that have left
 * before. */
static bool
goes_alone(const struct plan *p, const struct plan_table *bands,
    const struct plan_table *t, uint32_t at)
{
	uint32_t band = cl_plan_overlap(bands, plan_keys(t, at)).first;
	uint32_t first = cl_plan_overlap(t, plan_keys(bands, band)).first;
	const struct cl_shard_fact *all = &bands->shards[band].fact;

	return is_separable(p, t, at) &&
	       (t->shards[at].is.target != t->shards[first].is.target ||
		   all->bytes * 2 > p->bytes / p->nodes * 3 ||
		   all->load * 2 > p->load / p->nodes * 3);
}

static void
count_members(const struct plan *p, struct plan_family *f)
{
	struct plan_table *bands = &f->bands, all = *bands;

	all.shards =
	    arena_dup(p->arena, all.shards, all.n * sizeof *all.shards);
	for (struct plan_table *t = f->members; t; t = t->next_member)
		for (uint32_t i = 0; i < t->n; i++)
			count_shard(&all, t, i);
	for (struct plan_table *t = f->members; t; t = t->next_member)
		for (uint32_t i = 0; i < t->n; i++) {
			if (goes_alone(p, &all, t, i))
				t->shards[i].follows = false;
			else
				count_shard(bands, t, i);
		}
}

/* The busiest shard that a cut between tenants would divide gives the cut. */
static void
find_load_cuts(const struct plan *p, struct plan_family *f)
{
	uint64_t *most = NEW_N(p->arena, uint64_t, f->bands.n);

	for (const struct plan_table *t = f->members; t; t = t->next_member)
		for (uint32_t i = 0; i < t->n; i++) {
			const struct cl_shard_fact *x = &t->shards[i].fact;
			uint32_t at = cl_plan_overlap(&f->bands,
			    (struct cl_key_range){x->load_cut, STR_NONE})
					  .first;

			if (!x->load_cut.len || x->load <= most[at] ||
			    cl_divides_tenant(f->bands.def, x->load_cut))
				continue;
			most[at] = x->load;
			f->bands.shards[at].fact.load_cut = x->load_cut;
		}
}

void
cl_plan_families(struct plan *p)
{
	/* Shuffling is meant to separate rows that are used together. */
	if (p->in->shuffles)
		return;
	find_members(p);
	for (struct plan_family *f = p->families; f; f = f->next) {
		for (struct plan_table *t = f->members; t; t = t->next_member)
			t->frozen = f->bands.frozen;
		list_bands(p, f);
		take_targets(p, f);
		count_members(p, f);
		find_load_cuts(p, f);
	}
}

void
cl_plan_align(const struct plan *p, const struct plan_family *f)
{
	const struct plan_table *bands = &f->bands;
	struct str *cuts = NEW_N(p->arena, struct str, bands->n);
	uint32_t n = 0;

	for (uint32_t i = 1; i < bands->n; i++)
		if (bands->shards[i].is.target !=
		    bands->shards[i - 1].is.target)
			cuts[n++] = bands->shards[i].is.start;
	for (struct plan_table *t = f->members; t; t = t->next_member) {
		cl_plan_cut_at(p, t, cuts, n);
		for (uint32_t i = 0; i < t->n; i++) {
			uint32_t at =
			    cl_plan_overlap(bands, plan_keys(t, i)).first;

			if (t->shards[i].follows)
				t->shards[i].is.target =
				    bands->shards[at].is.target;
		}
	}
}
