/* The balancer's splits and merges. */
#include "cluster/balancer_int.h"

#include "base/mutate.h"
#include "cluster/chunk.h"
#include "cluster/family.h"
#include "cluster/transfer.h"

/* Of one table for its size, in one plan. */
#define CUTS_MAX 1024u
/* Load cuts the shards until each node could have so many of equal load. */
#define SHARDS_PER_NODE 3u
/* Shuffling cuts a table of fewer shards whatever its size. */
#define SHUFFLED_SHARDS 6u

uint32_t
cl_plan_random(const struct cl_balancing *b, uint32_t table, uint32_t salt)
{
	const uint64_t input[] = {b->shuffle_seed, salt};

	return (uint32_t)cl_shard_id(table,
	    (struct cl_key_range){str_of(input, sizeof input), STR_NONE});
}

/* The size at which a shard splits. Merges keep the mean above a quarter of it,
 * so a very large table fills at most four fifths of its list. */
static uint64_t
size_limit(const struct cl_balancing *b, const struct cl_shards *m,
    uint64_t table_bytes)
{
	uint64_t room = CL_SHARD_MAP_MAX / (cl_shards_size(m) / m->n + 1);
	uint64_t least =
	    table_bytes * 5 / (room < CL_SHARDS_MAX ? room : CL_SHARDS_MAX);

	if (!b->shard_bytes)
		return UINT64_MAX;
	return least > b->shard_bytes ? least : b->shard_bytes;
}

static uint32_t
shard_at(const struct plan_table *t, struct str key)
{
	uint32_t at = 0;

	for (uint32_t left = t->n; left > 1; left -= left / 2)
		if (str_cmp(t->shards[at + left / 2].is.start, key) <= 0)
			at += left / 2;
	return at;
}

struct plan_span
cl_plan_overlap(const struct plan_table *t, struct cl_key_range keys)
{
	uint32_t end = keys.end.len ? shard_at(t, keys.end) : t->n;

	if (end < t->n && !str_eq(t->shards[end].is.start, keys.end))
		end++;
	return (struct plan_span){shard_at(t, keys.start), end};
}

/* ---- where to cut ---- */

static uint64_t
quantile(uint64_t total, uint32_t k, uint32_t parts)
{
	return total / parts * k + total % parts * k / parts;
}

/* Asks for those cuts of `total` bytes into equal parts that lie in the shard,
 * which begins at `base`. Starts with cut number k, and returns the next. */
static uint32_t
want_cuts(struct arena *a, struct cl_shard_fact *f, uint64_t base,
    uint64_t total, uint32_t k, uint32_t parts)
{
	uint32_t cap = 0;

	f->cuts = NULL;
	f->n_cuts = 0;
	for (; k < parts && quantile(total, k, parts) < base + f->bytes; k++) {
		f->cuts =
		    arena_more(a, f->cuts, f->n_cuts, &cap, sizeof *f->cuts);
		f->cuts[f->n_cuts++].offset = quantile(total, k, parts) - base;
	}
	return k;
}

static uint32_t
parts_for_size(const struct cl_shard_fact *f, uint64_t limit, uint32_t most)
{
	uint64_t parts = f->bytes * 2 / limit;

	if (f->bytes <= limit || f->bytes == f->uncut_bytes)
		return 1;
	if (parts > f->rows)
		parts = f->rows;
	return parts < most ? (uint32_t)parts : most;
}

/* Adds a cut near the end of a shard that is cut into `parts`. What lies above
 * it can move at once, and takes the further rows of a load along. */
static void
want_tail(struct arena *a, struct cl_shard_fact *f, uint32_t parts)
{
	uint32_t cap = f->n_cuts;

	f->cuts = arena_more(a, f->cuts, f->n_cuts, &cap, sizeof *f->cuts);
	f->cuts[f->n_cuts++] = (struct cl_shard_cut){
	    .offset = f->bytes - f->bytes / parts / CL_CUT_SLACK_DIVISOR};
}

void
cl_balance_cuts(struct arena *a, const struct cl_balancing *b,
    const struct cl_catalog *c, uint32_t table)
{
	const struct cl_shards *m = cl_shards_of(c, table);
	uint64_t total = 0, base = 0, limit;
	uint32_t next = 1, left = CUTS_MAX;

	for (uint32_t i = 0; i < m->n; i++) {
		const struct cl_shard_fact *f =
		    cl_shard_fact(b->survey, table, cl_shard_keys(m, i));

		if (!f->member || m->is_cut || m->parts > CL_SPLIT_PARTS_MAX)
			return;
		total += f->bytes;
	}
	limit = size_limit(b, m, total);
	for (uint32_t i = 0; i < m->n; i++) {
		struct cl_shard_fact *f =
		    cl_shard_fact(b->survey, table, cl_shard_keys(m, i));
		uint32_t parts = parts_for_size(f, limit, left + 1);

		if (b->shuffle_seed && m->n < SHUFFLED_SHARDS && parts == 1 &&
		    left && f->rows > 1 &&
		    cl_plan_random(b, table, 0) % m->n == i)
			parts = 2;
		if (m->parts)
			next = want_cuts(a, f, base, total, next, m->parts);
		else
			left -= want_cuts(a, f, 0, f->bytes, 1, parts) - 1;
		if (!m->parts && parts > 1 && i + 1 == m->n &&
		    cl_table_is_loading(c, table))
			want_tail(a, f, parts);
		f->cut_for = m->parts;
		f->has_cuts = !f->n_cuts;
		base += f->bytes;
	}
}

/* ---- splits ---- */

/* A table's new shards, in key order. */
struct cutting {
	struct arena *arena;
	struct plan_shard *shards;
	uint32_t n, cap;
	uint32_t count; /* of the whole list, and so is the size */
	size_t size;
};

static void
append(struct cutting *x, struct plan_shard s)
{
	x->shards = arena_more(x->arena, x->shards, x->n, &x->cap, sizeof s);
	x->shards[x->n++] = s;
}

/* Cuts the newest shard, which ends at `end`, so that `upper` of its bytes lie
 * above the key. The key comes from another node, so it is checked. */
static bool
cut_last(struct cutting *x, struct str key, struct str end, uint64_t upper)
{
	struct plan_shard *low = &x->shards[x->n - 1], high = *low;
	double share =
	    low->fact.bytes ? (double)upper / (double)low->fact.bytes : 0.5;
	size_t size;

	high.is.start = key;
	high.is.kept = false;
	size = cl_shards_size(&(struct cl_shards){.n = 1, .list = &high.is});
	if (key.len > CL_SHARD_BOUND_MAX || str_cmp(key, low->is.start) <= 0 ||
	    str_cmp(key, end.len ? end : CL_CHUNKS_FROM) >= 0 ||
	    x->count == CL_SHARDS_MAX || x->size + size > CL_SHARD_MAP_MAX)
		return false;
	x->count++;
	x->size += size;
	low->fact.bytes -= high.fact.bytes = upper;
	low->fact.load -= high.fact.load =
	    (uint64_t)((double)low->fact.load * share);
	low->fact.wide -= high.fact.wide =
	    (uint64_t)((double)low->fact.wide * share);
	low->fact.idle_us = high.fact.idle_us = 0;
	/* The next survey shows which part has the load. */
	low->stays = high.stays = low->fact.load || high.fact.load;
	append(x, high);
	return true;
}

static struct cutting
begin_cutting(const struct plan *p, const struct plan_table *t)
{
	struct cutting x = {.arena = p->arena, .count = t->n};

	for (uint32_t i = 0; i < t->n; i++)
		x.size += cl_shards_size(
		    &(struct cl_shards){.n = 1, .list = &t->shards[i].is});
	return x;
}

void
cl_plan_cut_at(const struct plan *p, struct plan_table *t,
    const struct str *keys, uint32_t n)
{
	struct cutting x = begin_cutting(p, t);

	if (!n)
		return;
	for (uint32_t i = 0, k = 0; i < t->n; i++) {
		struct str end = plan_keys(t, i).end;

		append(&x, t->shards[i]);
		for (; k < n && (!end.len || str_cmp(keys[k], end) < 0); k++)
			(void)cut_last(
			    &x, keys[k], end, x.shards[x.n - 1].fact.bytes / 2);
	}
	t->shards = x.shards;
	t->n = x.n;
}

static bool
is_spread(const struct plan_table *t)
{
	for (uint32_t i = 1; i < t->n; i++)
		if (t->shards[i].is.target != t->shards->is.target)
			return true;
	return false;
}

static bool
is_hot(const struct plan *p, const struct cl_shard_fact *f)
{
	return f->busy && f->load_cut.len && p->nodes > 1 &&
	       f->load * 2 >= p->in->busy_load &&
	       f->load * p->nodes * SHARDS_PER_NODE >= p->load;
}

/* Requests for several keys cost more once they are divided. That pays if the
 * shard alone would limit a placement that is spread over many nodes. */
static bool
splits_for_load(const struct plan *p, const struct plan_table *t,
    const struct cl_shard_fact *f, bool spread)
{
	if (!is_hot(p, f))
		return false;
	if (t->family)
		return cl_divides_tenant(t->family->bands.def, f->load_cut);
	return spread || cl_shard_is_narrow(f) ||
	       (p->n_homes > 2u * p->placement.slots->n &&
		   p->nodes > 2u * p->placement.slots->n &&
		   f->load * p->n_homes > p->load);
}

/* All members are cut, so that the next survey measures both bands. */
void
cl_plan_split_bands(const struct plan *p, const struct plan_family *f)
{
	struct str *cuts = NEW_N(p->arena, struct str, f->bands.n);
	bool spread = is_spread(&f->bands);
	uint32_t n = 0;

	for (uint32_t i = 0; i < f->bands.n; i++) {
		const struct plan_shard *band = &f->bands.shards[i];

		if (!band->stays && is_hot(p, &band->fact) &&
		    (spread || plan_is_local(&band->fact)))
			cuts[n++] = band->fact.load_cut;
	}
	for (struct plan_table *t = f->members; t; t = t->next_member)
		cl_plan_cut_at(p, t, cuts, n);
}

static bool
is_near_bound(const struct plan_table *t, struct str bound, uint64_t distance)
{
	return t->parts && t->family && bound.len &&
	       !cl_divides_tenant(t->family->bands.def, bound) &&
	       distance <= t->bytes / t->parts / CL_CUT_SLACK_DIVISOR;
}

/* For skaidb.split(), a cut in a shard's first or last row keeps that end. So
 * does one near a bound that the table shares with its family. */
static void
cut_shard(struct cutting *x, struct plan_table *t, uint32_t at)
{
	const struct cl_shard_fact *f = &t->shards[at].fact;
	struct str end = cl_shard_keys(t->stored, at).end;

	for (uint32_t i = 0; i < f->n_cuts; i++) {
		const struct cl_shard_cut *k = &f->cuts[i];
		bool near =
		    is_near_bound(t, t->shards[at].is.start, k->offset) ||
		    is_near_bound(t, end, f->bytes - k->offset);
		bool made =
		    !near && cut_last(x, k->key, end, f->bytes - k->offset);

		if (!t->parts)
			continue;
		if (made || k->offset * 2 <= f->bytes)
			x->shards[x->n - 1].is.kept = true;
		else if ((near || !k->key.len) && at + 1 < t->n)
			t->shards[at + 1].is.kept = true;
	}
}

static void
split(const struct plan *p, struct plan_table *t)
{
	struct cutting x = begin_cutting(p, t);
	bool spread = is_spread(t), any = false;

	for (const struct plan_shard *s = t->shards; s < t->shards + t->n; s++)
		any |= s->fact.n_cuts || s->fact.load_cut.len;
	if (!any)
		return;
	for (uint32_t i = 0; i < t->n; i++) {
		const struct cl_shard_fact *f = &t->shards[i].fact;
		struct cl_key_range keys = cl_shard_keys(t->stored, i);
		uint32_t before = x.count;

		append(&x, t->shards[i]);
		if (f->n_cuts && f->has_cuts && f->cut_for == t->parts) {
			cut_shard(&x, t, i);
			if (x.count == before && !t->parts)
				cl_shard_fact(p->in->survey, t->def->id, keys)
				    ->uncut_bytes = f->bytes;
		} else if (!t->parts && splits_for_load(p, t, f, spread)) {
			(void)cut_last(&x, f->load_cut, keys.end, f->bytes / 2);
		}
	}
	t->shards = x.shards;
	t->n = x.n;
}

/* ---- merges ---- */

/* Removes the bound below each shard that `joins`, where no move is needed. */
static void
join(struct plan_table *t, const bool *joins)
{
	struct plan_shard *last = t->shards;

	for (uint32_t i = 1; i < t->n; i++) {
		const struct plan_shard *s = &t->shards[i];

		if (!joins[i] || (s->is.kept && !mutate("kept_shards_merge")) ||
		    s->is.group != last->is.group ||
		    s->is.target != last->is.target) {
			*++last = *s;
			continue;
		}
		last->fact.bytes += s->fact.bytes;
		last->fact.load += s->fact.load;
		last->fact.wide += s->fact.wide;
	}
	t->n = (uint32_t)(last - t->shards) + 1;
}

/* The end of the longest run of shards from `first` on that may become one. It
 * has at most half the size and half the load that would split it again. The
 * shards of a family meet only as their bands do. */
static uint32_t
run_end(const struct plan *p, const struct plan_table *t, uint32_t first,
    uint64_t limit)
{
	uint64_t bytes = 0, load = 0;
	uint32_t end = first;

	for (; end < t->n; end++) {
		const struct plan_shard *s = &t->shards[end];

		bytes += s->fact.bytes;
		load += s->fact.load;
		if (!plan_is_idle(p, s) || bytes > limit / 2 ||
		    (t->family && s->is.target != t->shards[first].is.target) ||
		    load > p->in->busy_load / 4 ||
		    (end > first && s->is.kept && !mutate("kept_shards_merge")))
			break;
	}
	return end;
}

/* The group in which a run meets. A whole table returns to the small tables,
 * unless they fill half of a group. */
static uint16_t
meeting_group(
    struct plan *p, const struct plan_table *t, uint32_t first, uint32_t end)
{
	const struct plan_shard *host = &t->shards[end - 1];

	if (end - first == t->n && !t->family &&
	    (!p->in->group_bytes ||
		p->small_bytes + t->bytes <= p->in->group_bytes / 2)) {
		if (t->n > 1 || host->is.target)
			p->small_bytes += t->bytes;
		return 0;
	}
	for (uint32_t i = first; i < end && end < t->n; i++)
		if (t->shards[i].fact.bytes > host->fact.bytes)
			host = &t->shards[i];
	return host->is.target;
}

void
cl_plan_merge(struct plan *p, struct plan_table *t)
{
	uint64_t limit = size_limit(p->in, t->stored, t->bytes);
	bool *joins = NEW_N(p->arena, bool, t->n);

	for (uint32_t first = 0, end;
	     first<t->n; first = end> first ? end : first + 1) {
		uint16_t group;

		end = run_end(p, t, first, limit);
		if (end == first)
			continue;
		group = meeting_group(p, t, first, end);
		for (uint32_t i = first; i < end; i++) {
			t->shards[i].is.target = group;
			t->shards[i].stays = end - first > 1;
			joins[i] = i > first;
		}
	}
	if (p->in->shuffle_seed && t->n > 2)
		joins[cl_plan_random(p->in, t->def->id, 1) % t->n] = true;
	join(t, joins);
}

void
cl_plan_bounds(struct plan *p, struct plan_table *t)
{
	split(p, t);
	cl_plan_merge(p, t);
}

/* ---- skaidb.split() ---- */

/* The former bounds stay until the shards on both sides are in one group. */
void
cl_plan_finish_request(const struct plan *p, struct plan_table *t)
{
	bool *joins = NEW_N(p->arena, bool, t->n);

	for (uint32_t i = 0; i < t->n; i++) {
		if (t->shards[i].is.group != t->shards[i].is.target)
			return;
		joins[i] = !t->shards[i].is.kept;
	}
	join(t, joins);
	t->parts = 0;
	t->is_cut = false;
}

static bool
cut_as_requested(const struct plan *p, struct plan_table *t)
{
	for (uint32_t i = 0; i < t->n; i++)
		if (!t->shards[i].fact.has_cuts ||
		    t->shards[i].fact.cut_for != t->parts)
			return false;
	for (uint32_t i = 0; i < t->n; i++)
		t->shards[i].is.kept = false;
	split(p, t);
	t->n_kept = 0;
	for (uint32_t i = 1; i < t->n; i++)
		t->n_kept += t->shards[i].is.kept;
	t->shards->is.kept = t->n_kept > 0;
	t->n_kept += t->shards->is.kept;
	cl_plan_deal(p, t);
	return true;
}

void
cl_plan_request(struct plan *p, struct plan_table *t)
{
	if (!t->is_cut)
		t->is_cut = cut_as_requested(p, t);
	for (uint32_t i = 0; i < t->n; i++)
		t->shards[i].stays = true;
}
