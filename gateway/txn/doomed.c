#include "gateway/txn/doomed.h"

#include "cluster/key.h"
#include "gateway/txn/reads_int.h"
#include "gateway/worker/worker.h"

#include <pthread.h>

#define RING_KEYS   256u
#define SAMPLE_KEYS 32u /* of one write set */
#define PREFIX_MAX  56u
/* So many scans, the first ones, are compared with the keys. */
#define WATCHED_SCANS 64u
/* Limits of one check. */
#define SUSPECTS_MAX 4u
#define CHECK_US     1000000u
/* After n false alarms, a session skips the next 4^n - 1. */
#define SKIPS_MAX 1023u

struct committed_key {
	uint32_t table, len;
	char prefix[PREFIX_MAX];
};

struct gw_committed_keys {
	pthread_mutex_t lock;
	uint64_t count; /* of all keys so far */
	struct committed_key ring[RING_KEYS];
};

struct gw_doom_watch {
	struct gw_committed_keys *keys;
	uint64_t first; /* the number of the oldest key that may matter */
	uint32_t skips, skipped;
};

/* ---- the ring ---- */

static void
destroy_ring(void *keys)
{
	pthread_mutex_destroy(&((struct gw_committed_keys *)keys)->lock);
}

struct gw_committed_keys *
gw_committed_keys_new(struct arena *a)
{
	struct gw_committed_keys *keys = NEW(a, struct gw_committed_keys);

	pthread_mutex_init(&keys->lock, NULL);
	arena_cleanup(a, destroy_ring, keys);
	return keys;
}

static struct gw_committed_keys *
ring_of(struct gw_worker *w)
{
	if (!w->committed_keys)
		w->committed_keys = gw_committed_keys_new(w->world->arena);
	return w->committed_keys;
}

/* Returns the next of at most SAMPLE_KEYS writes, or NULL. *at starts as 0. */
static const struct gw_row_change *
next_sample(struct gw_overlay_view v, size_t *at)
{
	while (*at < gw_overlay_size(v)) {
		const struct gw_row_change *c = gw_overlay_at(v, *at);

		*at += gw_overlay_size(v) / SAMPLE_KEYS + 1;
		if (!c->idle && c->key.len)
			return c;
	}
	return NULL;
}

void
gw_committed_keys_add(struct gw_worker *w, struct gw_overlay_view v)
{
	struct gw_committed_keys *keys = ring_of(w);
	const struct gw_row_change *c;

	for (size_t at = 0; (c = next_sample(v, &at));) {
		struct committed_key k = {.table = c->table->t->id,
		    .len = c->key.len < PREFIX_MAX ? (uint32_t)c->key.len
						   : PREFIX_MAX};

		memcpy(k.prefix, c->key.p, k.len);
		pthread_mutex_lock(&keys->lock);
		keys->ring[keys->count++ % RING_KEYS] = k;
		pthread_mutex_unlock(&keys->lock);
	}
}

static uint64_t
keys_so_far(struct gw_committed_keys *keys)
{
	uint64_t count;

	pthread_mutex_lock(&keys->lock);
	count = keys->count;
	pthread_mutex_unlock(&keys->lock);
	return count;
}

/* Newer keys may have replaced some, and are as good a hint. */
static const struct committed_key *
copy_keys(const struct gw_doom_watch *watch, struct arena *a, size_t n)
{
	struct committed_key *out = arena_alloc_raw(a, n * sizeof *out);

	pthread_mutex_lock(&watch->keys->lock);
	for (size_t i = 0; i < n; i++)
		out[i] = watch->keys->ring[(watch->first + i) % RING_KEYS];
	pthread_mutex_unlock(&watch->keys->lock);
	return out;
}

/* ---- the reads that the keys may concern ---- */

struct suspects {
	struct gw_suspect items[SUSPECTS_MAX];
	uint32_t n;
};

static void
add_suspect(struct suspects *all, struct gw_suspect s)
{
	for (uint32_t i = 0; i < all->n; i++)
		if (all->items[i].row == s.row &&
		    all->items[i].range == s.range)
			return;
	if (all->n < SUSPECTS_MAX)
		all->items[all->n++] = s;
}

/* A primary key does not tell where its row is in an index. */
static bool
may_cover(struct arena *a, const struct gw_read_range *x, struct str key)
{
	struct cl_key_range keys;

	if (x->failed || x->of_newest || (!x->whole && !x->n))
		return false;
	if (x->index)
		return true;
	keys = gw_read_range_consumed(a, x);
	return str_cmp(key, keys.start) >= 0 &&
	       (!keys.end.len || str_cmp(key, keys.end) < 0) &&
	       cl_ranges_have(x->among, x->n_among, key);
}

static void
find_suspects(const struct gw_doom_check *c, struct arena *a,
    const struct committed_key *k, struct suspects *out)
{
	struct str key = str_of(k->prefix, k->len);
	const struct gw_read_row *row;
	uint32_t scans = 0;
	struct buf name;

	buf_init(&name, a);
	buf_be32(&name, k->table);
	buf_str(&name, key);
	row = map_get(c->reads->by_key, buf_view(&name));
	if (row)
		add_suspect(out, (struct gw_suspect){.row = row});
	LIST_FOREACH(at, &c->reads->ranges)
	{
		const struct gw_read_range *x =
		    LIST_ENTRY(at, struct gw_read_range, link);

		if (++scans > WATCHED_SCANS)
			break;
		if (x->table == k->table && may_cover(a, x, key))
			add_suspect(out, (struct gw_suspect){.range = x});
	}
}

/* ---- checking them ---- */

static bool
any_has_changed(
    const struct gw_doom_check *c, struct arena *a, const struct suspects *all)
{
	struct gw_stmt *s = arena_dup(a, c->stmt, sizeof *s);
	uint64_t until = world_mono_us(s->worker->world) + CHECK_US;

	s->as_role = 0;
	s->consistency = CL_QUORUM;
	s->snapshot = NULL;
	s->needs = NULL;
	if (until < s->end_us)
		gw_stmt_end_by(s, until);
	for (uint32_t i = 0; i < all->n; i++)
		if (gw_suspect_changed(c->reads, s, a, all->items[i]))
			return true;
	return false;
}

void
gw_doom_begin(
    struct gw_doom_watch **watch, struct arena *a, struct gw_worker *w)
{
	if (!*watch)
		*watch = NEW(a, struct gw_doom_watch);
	(*watch)->keys = ring_of(w);
	(*watch)->first = keys_so_far(ring_of(w));
}

void
gw_doom_missed(struct gw_doom_watch *watch)
{
	watch->skips = watch->skipped = 0;
}

bool
gw_is_doomed(struct gw_doom_watch *watch, struct arena *parent,
    const struct gw_doom_check *c)
{
	uint64_t end = keys_so_far(watch->keys);
	size_t n =
	    end - watch->first < RING_KEYS ? end - watch->first : RING_KEYS;
	const struct committed_key *keys;
	struct suspects all = {.n = 0};
	bool doomed = false;
	struct arena *a;

	/* The reads would wait for the rows that a load has prepared. */
	if (!n || gw_overlay_sent(c->writes)->stream ||
	    !next_sample(gw_overlay_now(c->writes), &(size_t){0}))
		return false;
	a = arena_new(parent, "early validation");
	keys = copy_keys(watch, a, n);
	for (size_t i = 0; i < n && all.n < SUSPECTS_MAX; i++)
		find_suspects(c, a, &keys[i], &all);
	/* A few keys stay, because a later read may cover them. */
	if (all.n)
		watch->first = end;
	else if (n > SAMPLE_KEYS)
		watch->first = end - SAMPLE_KEYS;
	if (all.n && watch->skipped++ == watch->skips) {
		doomed = any_has_changed(c, a, &all);
		watch->skips = doomed ? 0 : (4 * watch->skips + 3) & SKIPS_MAX;
		watch->skipped = 0;
	}
	arena_free(a);
	return doomed;
}
