#include "storage/rows/gaps.h"

#include <pthread.h>
#include <stdatomic.h>

#include "base/mutate.h"
#include "cluster/key.h"

#define GAPS_MAX 32u

/* No live row lies strictly between `low` and `high`, except from `first` to
 * `last`: those enclose the rows that were inserted since the watch began. So a
 * queue that is emptied and filled again keeps the gaps on both sides. */
struct st_gap {
	uint32_t table; /* 0: the entry is free */
	bool watched;   /* one of its bounds is not known yet: */
	bool reverse;   /* the lower one */
	uint64_t version, used;
	cl_stamp newest; /* at or above its tombstones */
	struct st_gap_key low, high;
	struct st_gap_key first, last; /* empty: no row was inserted */
};

struct st_gaps {
	pthread_mutex_t lock;
	_Atomic uint64_t tables; /* bit table % 64: it may have an entry */
	_Atomic uint64_t version;
	uint64_t uses;
	struct st_gap all[GAPS_MAX];
};

static void
destroy(void *arg)
{
	pthread_mutex_destroy(&((struct st_gaps *)arg)->lock);
}

struct st_gaps *
st_gaps_new(struct arena *a)
{
	struct st_gaps *g = NEW(a, struct st_gaps);

	pthread_mutex_init(&g->lock, NULL);
	arena_cleanup(a, destroy, g);
	return g;
}

static struct str
truncated(struct str pk)
{
	return str_of(pk.p, pk.len < ST_GAP_KEY_MAX ? pk.len : ST_GAP_KEY_MAX);
}

void
st_gap_key_set(struct st_gap_key *k, struct str pk)
{
	k->len = (uint16_t)truncated(pk).len;
	if (k->len)
		memcpy(k->bytes, pk.p, k->len);
}

static struct str
view(const struct st_gap_key *k)
{
	return str_of(k->bytes, k->len);
}

static bool
is_below(struct str pk, const struct st_gap_key *high)
{
	return !high->len || str_cmp(pk, view(high)) < 0;
}

static bool
is_between(const struct st_gap *gap, struct str pk)
{
	return str_cmp(pk, view(&gap->low)) > 0 && is_below(pk, &gap->high);
}

static bool
may_have(const struct st_gaps *g, uint32_t table)
{
	return atomic_load(&g->tables) >> table % 64 & 1;
}

static void
note_tables(struct st_gaps *g)
{
	uint64_t tables = 0;

	for (uint32_t i = 0; i < GAPS_MAX; i++)
		if (g->all[i].table)
			tables |= UINT64_C(1) << g->all[i].table % 64;
	atomic_store(&g->tables, tables);
}

void
st_gaps_insert(struct st_gaps *g, struct str key)
{
	uint32_t table;
	uint16_t slot;
	struct str pk;

	if (!atomic_load(&g->tables) ||
	    !cl_key_split(key, &table, &slot, &pk) || !may_have(g, table) ||
	    mutate("gap_ignores_insert"))
		return;
	pk = truncated(pk);
	pthread_mutex_lock(&g->lock);
	for (struct st_gap *gap = g->all; gap < g->all + GAPS_MAX; gap++) {
		if (gap->table != table || !is_between(gap, pk))
			continue;
		if (is_below(pk, &gap->first))
			st_gap_key_set(&gap->first, pk);
		if (str_cmp(pk, view(&gap->last)) > 0)
			st_gap_key_set(&gap->last, pk);
	}
	pthread_mutex_unlock(&g->lock);
}

struct st_gap *
st_gaps_watch(struct st_gaps *g, uint32_t table, const struct st_gap_key *from,
    bool reverse)
{
	struct st_gap *oldest = NULL;
	bool taken = false;

	pthread_mutex_lock(&g->lock);
	for (struct st_gap *gap = g->all; gap < g->all + GAPS_MAX; gap++) {
		taken |= gap->watched && gap->table == table;
		if (!gap->watched && (!oldest || gap->used < oldest->used))
			oldest = gap;
	}
	if (taken)
		oldest = NULL;
	if (oldest) {
		*oldest = (struct st_gap){
		    .table = table, .watched = true, .reverse = reverse};
		*(reverse ? &oldest->high : &oldest->low) = *from;
	}
	note_tables(g);
	pthread_mutex_unlock(&g->lock);
	return oldest;
}

/* The end, in that direction, of the part of a gap that has the key; NULL if
 * the key may have a row. */
static const struct st_gap_key *
end_of(const struct st_gap *gap, struct str pk, bool reverse)
{
	if (gap->watched || !is_between(gap, pk))
		return NULL;
	if (!gap->first.len)
		return reverse ? &gap->low : &gap->high;
	if (is_below(pk, &gap->first))
		return reverse ? &gap->low : &gap->first;
	if (str_cmp(pk, view(&gap->last)) > 0)
		return reverse ? &gap->last : &gap->high;
	return NULL;
}

/* The new gap replaces an old one that it overlaps, and takes over the parts in
 * which its own bounds lie. */
static void
absorb(struct st_gap *gap, struct st_gap *old)
{
	const struct st_gap_key *low = end_of(old, view(&gap->low), true);
	const struct st_gap_key *high = end_of(old, view(&gap->high), false);

	if (!is_below(view(&old->low), &gap->high) ||
	    !is_below(view(&gap->low), &old->high))
		return;
	if (low)
		gap->low = *low;
	if (high)
		gap->high = *high;
	*old = (struct st_gap){.table = 0};
}

void
st_gaps_publish(struct st_gaps *g, struct st_gap *gap,
    const struct st_gap_key *to, cl_stamp newest)
{
	pthread_mutex_lock(&g->lock);
	gap->newest = newest;
	*(gap->reverse ? &gap->low : &gap->high) = *to;
	for (struct st_gap *old = g->all; old < g->all + GAPS_MAX; old++)
		if (old != gap && old->table == gap->table)
			absorb(gap, old);
	/* The watch has also collected the inserts beyond `to`. */
	if (!is_below(view(&gap->first), &gap->high) ||
	    str_cmp(view(&gap->last), view(&gap->low)) <= 0)
		gap->first.len = gap->last.len = 0;
	gap->watched = false;
	gap->used = ++g->uses;
	gap->version = atomic_fetch_add(&g->version, 1) + 1;
	pthread_mutex_unlock(&g->lock);
}

uint64_t
st_gaps_version(const struct st_gaps *g)
{
	return atomic_load(&g->version);
}

bool
st_gaps_find(struct st_gaps *g, uint64_t version, cl_stamp snapshot,
    uint32_t table, struct str pk, bool reverse, struct st_gap_key *end)
{
	const struct st_gap_key *found = NULL;

	if (!may_have(g, table))
		return false;
	pthread_mutex_lock(&g->lock);
	for (struct st_gap *gap = g->all; gap < g->all + GAPS_MAX && !found;
	     gap++) {
		if (gap->table != table || gap->version > version ||
		    (snapshot && gap->newest > snapshot &&
			!mutate("gap_above_snapshot")))
			continue;
		found = end_of(gap, truncated(pk), reverse);
		if (found) {
			*end = *found;
			gap->used = ++g->uses;
		}
	}
	pthread_mutex_unlock(&g->lock);
	return found != NULL;
}
