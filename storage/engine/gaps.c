#include "storage/engine/gaps.h"

#include <pthread.h>
#include <stdatomic.h>

#include "base/mutate.h"
#include "base/ordered_map.h"
#include "cluster/key.h"

#define ID_BYTES 4u
/* Tables share a watch if their ids are equal modulo this. */
#define WATCHES 1024u
#define REPORTS 1024u
/* A watch ends if no scan profits from it during so many writes, plus one for
 * each step that its gaps took to find. */
#define IDLE_WRITES 16384u

struct entry {
	struct ordered_item item; /* by gap.high */
	struct list link;
	uint64_t recorded;
	struct st_gap gap;
};

struct watch {
	/* 0: the tables are not watched. Gaps from before are obsolete. */
	_Atomic uint64_t since;
	uint64_t unreported; /* the last writer that began before the watch */
	uint64_t idle_writes, steps;
};

struct report {
	uint64_t at;
	struct st_gap_key key;
};

struct st_gaps {
	pthread_mutex_t lock;
	struct arena *arena; /* a root */
	/* Each new writer, report, gap and watch advances the clock. */
	_Atomic uint64_t clock, settled;
	struct list writers;      /* running jobs, by their first writes */
	uint64_t last_writer;     /* when it began to write */
	struct ordered_item *map; /* its gaps do not overlap */
	struct list used;         /* the least recently used first */
	struct list spare;
	uint64_t unallocated;   /* entries */
	struct report *reports; /* a ring; NULL before the first watch */
	uint64_t n_reports;
	uint64_t lost; /* the time of the last report that was overwritten */
	struct watch watches[WATCHES];
};

static void
destroy(void *arg)
{
	struct st_gaps *g = arg;

	arena_free(g->arena);
	pthread_mutex_destroy(&g->lock);
}

struct st_gaps *
st_gaps_new(struct arena *a, uint64_t bytes)
{
	struct st_gaps *g = NEW(a, struct st_gaps);

	pthread_mutex_init(&g->lock, NULL);
	g->arena = arena_new(NULL, "gaps");
	g->unallocated = 1 + bytes / sizeof(struct entry);
	list_init(&g->writers);
	list_init(&g->used);
	list_init(&g->spare);
	arena_cleanup(a, destroy, g);
	return g;
}

/* ---- keys ---- */

void
st_gap_key_set(struct st_gap_key *k, struct str key, struct str pk)
{
	size_t len = ID_BYTES + pk.len;

	k->len = (uint8_t)(len < ST_GAP_KEY_MAX ? len : ST_GAP_KEY_MAX);
	memcpy(k->bytes, key.p, ID_BYTES);
	if (pk.len)
		memcpy(k->bytes + ID_BYTES, pk.p, k->len - ID_BYTES);
}

static bool
is_below(const struct st_gap_key *a, const struct st_gap_key *b)
{
	return str_cmp(st_gap_key_view(a), st_gap_key_view(b)) < 0;
}

static bool
is_inside(const struct st_gap *gap, const struct st_gap_key *k)
{
	return is_below(&gap->low, k) && is_below(k, &gap->high);
}

/* `key` begins with a table's id. */
static struct watch *
watch_of(struct st_gaps *g, const void *key)
{
	const uint8_t *id = key;

	return &g->watches[(uint32_t)(id[2] << 8 | id[3]) % WATCHES];
}

/* ---- the map, under the lock ---- */

/* Returns the first entry that ends above the key or, with `or_at`, at it. */
static struct entry *
entry_above(const struct st_gaps *g, const struct st_gap_key *k, bool or_at)
{
	uint8_t after[ST_GAP_KEY_MAX + 1];
	struct ordered_item *item;

	memcpy(after, k->bytes, k->len);
	after[k->len] = 0;
	item = ordered_from(g->map, str_of(after, k->len + (or_at ? 0u : 1u)));
	return item ? CONTAINER(item, struct entry, item) : NULL;
}

static bool
is_valid(struct st_gaps *g, const struct entry *e)
{
	uint64_t since = watch_of(g, e->gap.low.bytes)->since;

	return since && e->recorded > since;
}

static void
remove_entry(struct st_gaps *g, struct entry *e)
{
	ordered_unlink(&g->map, &e->item);
	list_del(&e->link);
	list_push(&g->spare, &e->link);
}

/* It may evict any other entry. */
static void
insert(struct st_gaps *g, const struct st_gap *gap, uint64_t recorded)
{
	struct entry *e;

	if (list_empty(&g->spare) && g->unallocated) {
		g->unallocated--;
		list_push(&g->spare, &NEW(g->arena, struct entry)->link);
	} else if (list_empty(&g->spare)) {
		remove_entry(g, LIST_ENTRY(g->used.next, struct entry, link));
	}
	ASSERT(!list_empty(&g->spare));
	e = LIST_ENTRY(g->spare.next, struct entry, link);
	list_del(&e->link);
	e->gap = *gap;
	e->recorded = recorded;
	e->item.key = st_gap_key_view(&e->gap.high);
	ordered_link(&g->map, &e->item);
	list_push(&g->used, &e->link);
}

static void
split_at(struct st_gaps *g, const struct st_gap_key *k)
{
	struct entry *e = entry_above(g, k, false);
	struct st_gap lower;

	if (!e || !is_below(&e->gap.low, k) || !is_valid(g, e))
		return;
	lower = e->gap;
	lower.high = e->gap.low = *k;
	insert(g, &lower, e->recorded);
}

/* ---- jobs ---- */

static void
settle(struct st_gaps *g)
{
	g->settled = list_empty(&g->writers)
			 ? g->clock
			 : LIST_ENTRY(g->writers.next, struct st_gap_job, link)
			       ->first_write;
}

static uint64_t
tick(struct st_gaps *g)
{
	uint64_t now = ++g->clock;

	settle(g);
	return now;
}

void
st_gaps_begin(struct st_gap_job *j, struct st_gaps *all, bool reads_only)
{
	*j = (struct st_gap_job){.all = all, .reads_only = reads_only};
	if (!all)
		return;
	j->begun = all->clock;
	j->settled = all->settled;
}

void
st_gaps_end(struct st_gap_job *j)
{
	if (!j->has_written)
		return;
	j->has_written = false;
	pthread_mutex_lock(&j->all->lock);
	list_del(&j->link);
	settle(j->all);
	pthread_mutex_unlock(&j->all->lock);
}

static void
report(struct st_gaps *g, struct str key)
{
	struct report *r = &g->reports[g->n_reports % REPORTS];

	if (g->n_reports++ >= REPORTS)
		g->lost = r->at;
	r->at = tick(g);
	st_gap_key_set(&r->key, key, str_skip(key, CL_KEY_PREFIX));
	if (!mutate("gap_ignores_insert"))
		split_at(g, &r->key);
}

void
st_gaps_write(struct st_gap_job *j, struct str key)
{
	struct st_gaps *g = j->all;
	struct watch *w = g ? watch_of(g, key.p) : NULL;

	if (!g || (j->has_written && !w->since))
		return;
	pthread_mutex_lock(&g->lock);
	if (!j->has_written) {
		j->has_written = true;
		j->first_write = g->clock;
		list_push(&g->writers, &j->link);
		g->last_writer = tick(g);
	}
	if (w->since && ++w->idle_writes > IDLE_WRITES + w->steps)
		w->since = 0;
	if (w->since)
		report(g, key);
	pthread_mutex_unlock(&g->lock);
}

/* ---- scans ---- */

/* Unless `at` was shortened, it may be the bound at which the scan enters. */
static bool
enters(const struct st_gap *gap, const struct st_gap_key *at, bool reverse)
{
	return is_inside(gap, at) ||
	       (at->len < ST_GAP_KEY_MAX &&
		   str_eq(st_gap_key_view(at),
		       st_gap_key_view(reverse ? &gap->high : &gap->low)));
}

enum st_gap_answer
st_gaps_find(struct st_gap_job *j, const struct st_gap_key *at, bool reverse,
    struct st_gap *out)
{
	enum st_gap_answer answer = ST_GAP_NONE;
	struct st_gaps *g = j->all;
	struct entry *e;

	if (!g || !watch_of(g, at->bytes)->since)
		return answer;
	pthread_mutex_lock(&g->lock);
	e = entry_above(g, at, reverse);
	if (e && enters(&e->gap, at, reverse) && is_valid(g, e)) {
		answer = e->recorded <= j->begun || mutate("gap_of_later_job")
			     ? ST_GAP_FOUND
			     : ST_GAP_TOO_NEW;
		*out = e->gap;
		list_del(&e->link);
		list_push(&g->used, &e->link);
		watch_of(g, at->bytes)->idle_writes = 0;
	}
	pthread_mutex_unlock(&g->lock);
	return answer;
}

static bool
is_known(struct st_gaps *g, const struct st_gap *gap)
{
	const struct entry *e = entry_above(g, &gap->low, false);

	return e && is_valid(g, e) && !is_below(&gap->low, &e->gap.low) &&
	       !is_below(&e->gap.high, &gap->high);
}

/* Removes the entries that overlap the gap, which becomes their union. */
static void
absorb(struct st_gaps *g, struct st_gap *gap)
{
	struct entry *e;

	while ((e = entry_above(g, &gap->low, false)) &&
	       is_below(&e->gap.low, &gap->high)) {
		if (is_valid(g, e)) {
			if (is_below(&e->gap.low, &gap->low))
				gap->low = e->gap.low;
			if (is_below(&gap->high, &e->gap.high))
				gap->high = e->gap.high;
			gap->newest = cl_stamp_max(gap->newest, e->gap.newest);
		}
		remove_entry(g, e);
	}
}

static void
record(struct st_gap_job *j, struct st_gap gap)
{
	struct st_gaps *g = j->all;

	absorb(g, &gap);
	insert(g, &gap, tick(g));
	for (uint64_t i = 1; i <= g->n_reports && i <= REPORTS; i++) {
		const struct report *r =
		    &g->reports[(g->n_reports - i) % REPORTS];

		if (r->at <= j->settled || mutate("gap_misses_running_write"))
			break;
		if (is_inside(&gap, &r->key))
			split_at(g, &r->key);
	}
}

void
st_gaps_add(struct st_gap_job *j, const struct st_gap *gap, uint32_t steps)
{
	struct st_gaps *g = j->all;
	struct watch *w;

	if (!g || !j->reads_only || !is_below(&gap->low, &gap->high))
		return;
	ASSERT(memcmp(gap->low.bytes, gap->high.bytes, ID_BYTES) == 0);
	w = watch_of(g, gap->low.bytes);
	pthread_mutex_lock(&g->lock);
	if (!g->reports)
		g->reports = NEW_N(g->arena, struct report, REPORTS);
	w->idle_writes = 0;
	if (!w->since) {
		w->steps = 0;
		w->unreported = g->last_writer;
		w->since = tick(g);
	}
	if (((j->settled >= w->unreported && j->settled >= g->lost) ||
		mutate("gap_misses_unlisted_write")) &&
	    !is_known(g, gap)) {
		w->steps += steps;
		record(j, *gap);
	}
	pthread_mutex_unlock(&g->lock);
}
