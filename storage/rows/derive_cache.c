/* Costly results have their own tier, so that a load of cheap rows does not
 * evict them. A tier has two generations. When the newer one is full or old, it
 * replaces the older one. */
#include "storage/rows/derive_cache.h"

#include <pthread.h>
#include <stdatomic.h>
#include <xxhash.h>

#include "base/map.h"
#include "cluster/row.h"

/* Of a generation. */
#define CHEAP_BYTES   (16u << 20)
#define COSTLY_BYTES  (64u << 20)
#define GENERATION_US 60000000u

struct result {
	struct str bytes;
	uint64_t cost_us;
};

struct generation {
	struct arena *arena; /* a root; NULL: it is empty */
	struct map *results; /* of struct result */
};

struct tier {
	struct generation newer, older;
};

struct st_derive_cache {
	atomic_bool has_results;
	pthread_mutex_t lock; /* for all below */
	struct tier cheap, costly;
	uint64_t expires_us;
};

struct key {
	uint64_t index;
	XXH128_hash_t pk, columns;
};

/* The row's header is left out, because the stamp is not known in advance. */
static struct key
key_of(const struct cl_index *x, const struct st_derived *d)
{
	struct str columns = str_skip(d->row, CL_ROW_HEADER);

	return (struct key){x->id, XXH3_128bits(d->pk.p, d->pk.len),
	    XXH3_128bits(columns.p, columns.len)};
}

static void
rotate(struct tier *t)
{
	arena_free(t->older.arena);
	t->older = t->newer;
	t->newer = (struct generation){.arena = NULL};
}

static void
free_cache(void *arg)
{
	struct st_derive_cache *c = arg;

	arena_free(c->cheap.older.arena);
	arena_free(c->cheap.newer.arena);
	arena_free(c->costly.older.arena);
	arena_free(c->costly.newer.arena);
	pthread_mutex_destroy(&c->lock);
}

struct st_derive_cache *
st_derive_cache_new(struct arena *a)
{
	struct st_derive_cache *c = NEW(a, struct st_derive_cache);

	pthread_mutex_init(&c->lock, NULL);
	arena_cleanup(a, free_cache, c);
	return c;
}

static const struct result *
find(const struct generation *x, const struct generation *y,
    const struct key *key)
{
	const struct result *r =
	    x->arena ? map_get(x->results, MAP_KEY(key)) : NULL;

	return r || !y->arena ? r : map_get(y->results, MAP_KEY(key));
}

/* `r` may be in the older generation, so it is copied before a rotation. */
static void
insert(struct st_derive_cache *c, const struct key *key, struct result r)
{
	struct tier *t = r.cost_us ? &c->costly : &c->cheap;
	struct generation *g = &t->newer;

	if (!g->arena) {
		g->arena = arena_new(NULL, "precomputed index entries");
		g->results = map_new(g->arena);
	}
	r.bytes = arena_str(g->arena, r.bytes);
	map_put(g->results, MAP_KEY(key), arena_dup(g->arena, &r, sizeof r));
	c->has_results = true;
	if (arena_bytes(g->arena) >= (r.cost_us ? COSTLY_BYTES : CHEAP_BYTES))
		rotate(t);
}

bool
st_derive_cache_get(struct st_derive_cache *c, struct arena *a,
    const struct cl_index *x, struct st_derived *d)
{
	const struct result *found;
	struct cur result;
	struct key key;

	if (!c || !c->has_results || d->row.len < CL_ROW_HEADER)
		return false;
	key = key_of(x, d);
	pthread_mutex_lock(&c->lock);
	found = find(&c->costly.newer, &c->cheap.newer, &key);
	if (!found)
		found = find(&c->costly.older, &c->cheap.older, &key);
	result = cur_of(found ? arena_str(a, found->bytes) : STR_NONE);
	pthread_mutex_unlock(&c->lock);
	d->done = result.left && st_derived_get(a, &result, d);
	return d->done;
}

void
st_derive_cache_put(struct st_derive_cache *c, struct arena *scratch,
    const struct cl_index *x, const struct st_derived *d, uint64_t cost_us)
{
	struct key key = key_of(x, d);
	struct buf bytes;

	buf_init(&bytes, scratch);
	st_derived_put(&bytes, d, x->n_columns);
	pthread_mutex_lock(&c->lock);
	insert(c, &key, (struct result){buf_view(&bytes), cost_us});
	pthread_mutex_unlock(&c->lock);
}

bool
st_derive_cache_renew(struct st_derive_cache *c, const struct cl_index *x,
    const struct st_derived *d, uint64_t *cost_us)
{
	const struct result *found, *old = NULL;
	struct key key = key_of(x, d);
	bool has;

	pthread_mutex_lock(&c->lock);
	found = find(&c->costly.newer, &c->cheap.newer, &key);
	if (!found)
		found = old = find(&c->costly.older, &c->cheap.older, &key);
	has = found != NULL;
	*cost_us = has ? found->cost_us : 0;
	if (old)
		insert(c, &key, *old);
	pthread_mutex_unlock(&c->lock);
	return has;
}

void
st_derive_cache_expire(struct st_derive_cache *c, uint64_t now_us)
{
	pthread_mutex_lock(&c->lock);
	if (now_us >= c->expires_us) {
		rotate(&c->cheap);
		rotate(&c->costly);
		c->has_results = c->cheap.older.arena || c->costly.older.arena;
		c->expires_us = now_us + GENERATION_US;
	}
	pthread_mutex_unlock(&c->lock);
}
