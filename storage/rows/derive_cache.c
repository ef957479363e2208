/* The cache has two generations. When the newer one is full or old, it replaces
 * the older one. */
#include "storage/rows/derive_cache.h"

#include <pthread.h>
#include <stdatomic.h>
#include <xxhash.h>

#include "base/map.h"
#include "cluster/row.h"

#define GENERATION_BYTES (16u << 20)
#define GENERATION_US    60000000u

struct generation {
	struct arena *arena; /* a root; NULL: it is empty */
	struct map *results; /* of struct buf */
};

struct st_derive_cache {
	atomic_bool has_results;
	pthread_mutex_t lock; /* for all below */
	struct generation newer, older;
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
rotate(struct st_derive_cache *c)
{
	arena_free(c->older.arena);
	c->older = c->newer;
	c->newer = (struct generation){.arena = NULL};
	c->has_results = c->older.arena != NULL;
}

static void
free_cache(void *arg)
{
	struct st_derive_cache *c = arg;

	arena_free(c->older.arena);
	arena_free(c->newer.arena);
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

static const struct buf *
find(const struct generation *g, const struct key *key)
{
	return g->arena ? map_get(g->results, MAP_KEY(key)) : NULL;
}

bool
st_derive_cache_get(struct st_derive_cache *c, struct arena *a,
    const struct cl_index *x, struct st_derived *d)
{
	const struct buf *found;
	struct cur result;
	struct key key;

	if (!c || !c->has_results || d->row.len < CL_ROW_HEADER)
		return false;
	key = key_of(x, d);
	pthread_mutex_lock(&c->lock);
	found = find(&c->newer, &key);
	if (!found)
		found = find(&c->older, &key);
	result = cur_of(found ? arena_str(a, buf_view(found)) : STR_NONE);
	pthread_mutex_unlock(&c->lock);
	d->done = result.left && st_derived_get(a, &result, d);
	return d->done;
}

void
st_derive_cache_put(struct st_derive_cache *c, const struct cl_index *x,
    const struct st_derived *d)
{
	struct generation *g = &c->newer;
	struct key key = key_of(x, d);
	struct buf *result;

	pthread_mutex_lock(&c->lock);
	if (g->arena && arena_bytes(g->arena) >= GENERATION_BYTES)
		rotate(c);
	if (!g->arena) {
		g->arena = arena_new(NULL, "precomputed index entries");
		g->results = map_new(g->arena);
	}
	result = NEW(g->arena, struct buf);
	buf_init(result, g->arena);
	st_derived_put(result, d, x->n_columns);
	map_put(g->results, MAP_KEY(&key), result);
	c->has_results = true;
	pthread_mutex_unlock(&c->lock);
}

void
st_derive_cache_expire(struct st_derive_cache *c, uint64_t now_us)
{
	pthread_mutex_lock(&c->lock);
	if (now_us >= c->expires_us) {
		rotate(c);
		c->expires_us = now_us + GENERATION_US;
	}
	pthread_mutex_unlock(&c->lock);
}
