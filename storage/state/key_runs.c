#include "storage/state/key_runs.h"

#include <xxhash.h>

#include "base/mutate.h"
#include "base/order.h"
#include "cluster/key.h"

#define BUCKET_KEYS 8u /* on average */
/* The low bits of a fingerprint say how the key is held. */
#define HOLDS_MASK 7u

/* ---- building ---- */

struct held_key {
	struct str key;
	unsigned holds;
};

static struct held_key
key_of(const struct st_entry *e, uint32_t i)
{
	const struct cl_write *w;

	if (i < e->n_shared)
		return (struct held_key){e->shared[i], ST_RUN_SHARED};
	w = &e->writes[i - e->n_shared];
	return (struct held_key){w->key,
	    ST_RUN_EXCLUSIVE | (w->kind == CL_WRITE_LOCK ? 0 : ST_RUN_WRITES)};
}

static bool
same_table(struct str a, struct str b)
{
	return a.len >= sizeof(uint32_t) && b.len >= sizeof(uint32_t) &&
	       memcmp(a.p, b.p, sizeof(uint32_t)) == 0;
}

struct builder {
	struct arena *scratch;
	struct st_key_run *runs;
	uint32_t n, cap;
	uint32_t recent; /* the keys of a table usually stand together */
};

static uint32_t
run_for(struct builder *b, struct str key)
{
	if (b->n && same_table(b->runs[b->recent].first, key))
		return b->recent;
	for (b->recent = 0; b->recent < b->n; b->recent++)
		if (same_table(b->runs[b->recent].first, key))
			return b->recent;
	b->runs =
	    arena_more(b->scratch, b->runs, b->n, &b->cap, sizeof *b->runs);
	b->runs[b->n] = (struct st_key_run){.first = key, .last = key};
	return b->n++;
}

static void
widen(struct st_key_run *r, struct held_key k)
{
	if (cl_key_cmp(k.key, r->last) > 0)
		r->last = k.key;
	else if (cl_key_cmp(k.key, r->first) < 0)
		r->first = k.key;
	r->n_keys++;
	r->holds |= k.holds;
	r->fences |= k.holds == ST_RUN_EXCLUSIVE;
}

static uint32_t
bucket_of(const struct st_key_run *r, uint64_t hash)
{
	return (uint32_t)((hash >> 32) * r->n_buckets >> 32);
}

static uint32_t
print_of(uint64_t hash)
{
	return (uint32_t)hash & ~HOLDS_MASK;
}

/* A counting sort by bucket. `of` has the run of each key. */
static void
add_prints(struct builder *b, struct arena *a, const struct st_entry *e,
    const uint32_t *of)
{
	uint32_t count = e->n_shared + e->n_writes;
	uint64_t *hashes = NEW_N(b->scratch, uint64_t, count);

	for (struct st_key_run *r = b->runs; r < b->runs + b->n; r++) {
		r->n_buckets = r->n_keys / BUCKET_KEYS + 1;
		r->starts = NEW_N(a, uint32_t, r->n_buckets + 1);
		r->prints = NEW_N(a, uint32_t, r->n_keys);
	}
	for (uint32_t i = 0; i < count; i++) {
		struct st_key_run *r = &b->runs[of[i]];
		struct str key = key_of(e, i).key;

		hashes[i] = XXH3_64bits(key.p, key.len);
		r->starts[bucket_of(r, hashes[i])]++;
	}
	for (struct st_key_run *r = b->runs; r < b->runs + b->n; r++)
		for (uint32_t k = 1; k <= r->n_buckets; k++)
			r->starts[k] += r->starts[k - 1];
	for (uint32_t i = 0; i < count; i++) {
		struct st_key_run *r = &b->runs[of[i]];

		r->prints[--r->starts[bucket_of(r, hashes[i])]] =
		    print_of(hashes[i]) | key_of(e, i).holds;
	}
}

uint32_t
st_key_runs_of(struct arena *a, const struct st_entry *e, bool fingerprints,
    struct st_key_run **out, size_t *bytes)
{
	struct builder b = {.scratch = arena_new(a, "key runs")};
	uint32_t count = e->n_shared + e->n_writes;
	uint32_t *of = NEW_N(b.scratch, uint32_t, count + 1);

	for (uint32_t i = 0; i < count; i++) {
		struct held_key k = key_of(e, i);

		of[i] = run_for(&b, k.key);
		widen(&b.runs[of[i]], k);
	}
	if (fingerprints && count)
		add_prints(&b, a, e, of);
	*out = NEW_N(a, struct st_key_run, b.n);
	for (uint32_t i = 0; i < b.n; i++) {
		struct st_key_run *r = &(*out)[i];

		*r = b.runs[i];
		r->first = arena_str(a, r->first);
		r->last = arena_str(a, r->last);
		*bytes += sizeof *r + r->first.len + r->last.len;
		if (r->n_buckets)
			*bytes += (r->n_buckets + r->n_keys) * sizeof(uint32_t);
	}
	arena_free(b.scratch);
	return b.n;
}

/* ---- the index ---- */

/* Returns the number of runs that begin at or below the key. */
static uint32_t
count_upto(const struct st_key_run_index *x, struct str key)
{
	uint32_t at;

	BISECT(at, x->n, cl_key_cmp(x->items[at].run->first, key) <= 0);
	return at;
}

/* Recomputes the reaches from item `from` on, until one is unchanged. */
static void
update_reaches(struct st_key_run_index *x, uint32_t from)
{
	for (uint32_t i = from; i < x->n; i++) {
		struct str reach = x->items[i].run->last;

		if (i && cl_key_cmp(x->items[i - 1].reach, reach) > 0)
			reach = x->items[i - 1].reach;
		if (reach.p == x->items[i].reach.p)
			return;
		x->items[i].reach = reach;
	}
}

void
st_key_run_index_add(
    struct st_key_run_index *x, struct arena *a, const struct st_key_run *run)
{
	uint32_t at = count_upto(x, run->first);

	x->items = arena_more(a, x->items, x->n, &x->cap, sizeof *x->items);
	memmove(
	    &x->items[at + 1], &x->items[at], (x->n - at) * sizeof *x->items);
	x->items[at] = (struct st_indexed_key_run){.run = run};
	x->n++;
	update_reaches(x, at);
}

void
st_key_run_index_remove(
    struct st_key_run_index *x, const struct st_key_run *run)
{
	uint32_t at = count_upto(x, run->first);

	do
		ASSERT(at > 0);
	while (x->items[--at].run != run);
	x->n--;
	memmove(
	    &x->items[at], &x->items[at + 1], (x->n - at) * sizeof *x->items);
	update_reaches(x, at);
}

/* ---- searching ---- */

struct st_key_run_search
st_key_run_search(
    const struct st_key_run_index *x, struct str key, uint64_t hash)
{
	return (struct st_key_run_search){
	    .index = x, .key = key, .hash = hash, .at = count_upto(x, key)};
}

/* For a key within the run's range; 0 if the run does not hold it. */
static unsigned
holds_of(const struct st_key_run *r, uint64_t hash)
{
	uint32_t bucket = bucket_of(r, hash);
	unsigned holds = 0;

	if (!r->n_buckets)
		return r->holds;
	for (uint32_t i = r->starts[bucket]; i < r->starts[bucket + 1]; i++)
		if ((r->prints[i] & ~HOLDS_MASK) == print_of(hash))
			holds |= r->prints[i] & HOLDS_MASK;
	return holds;
}

const struct st_key_run *
st_key_run_next(struct st_key_run_search *s)
{
	while (s->at && !mutate("escalated_locks_ignored")) {
		const struct st_indexed_key_run *item =
		    &s->index->items[--s->at];

		if (cl_key_cmp(item->reach, s->key) < 0)
			break;
		if (cl_key_cmp(item->run->last, s->key) < 0)
			continue;
		s->holds = holds_of(item->run, s->hash);
		if (s->holds)
			return item->run;
	}
	s->at = 0;
	return NULL;
}
