/* Prefetching: a job names keys that it will need, and other threads load their
 * pages into the cache (doc/internals/prefetch.md). A request changes no
 * result, and may be dropped. None is made unless the engine is disk-bound. */
#ifndef STORAGE_ENGINE_PREFETCH_H
#define STORAGE_ENGINE_PREFETCH_H

#include <stdatomic.h>

#include "storage/engine/kv.h"

/* How many keys a job requests ahead of the one that it works on. */
#define KV_PREFETCH_WINDOW 64u
/* A longer key is cut, which rarely leads to another page. */
#define KV_PREFETCH_KEY_MAX 240u

/* As engine_is_disk_bound, in a job. It is false for a view. */
static inline bool
kv_is_disk_bound(const struct kv *kv)
{
	return kv->engine &&
	       atomic_load_explicit(
		   &kv->engine->disk_bound_until_us, memory_order_relaxed);
}

/* Requests the page that has the key, or would have it. Does not wait. */
void kv_prefetch(struct kv *kv, enum kv_file f, struct str key);

/* Moves a window over n items, of which the job is about to use item `at`.
 * Returns true for each item to request, with its number in *ahead. That
 * variable starts at 0. */
static inline bool
kv_look_ahead(const struct kv *kv, uint32_t *ahead, uint32_t at, uint32_t n)
{
	uint32_t next = (*ahead > at ? *ahead : at) + 1;

	if (next >= n || !kv_is_disk_bound(kv) ||
	    next - at > KV_PREFETCH_WINDOW)
		return false;
	*ahead = next;
	return true;
}

/* For kv.c: a step of the cursor has reached a record of that size. */
void kv_read_ahead(struct kv_cur *c, bool forward, struct str key, size_t size);

#endif
