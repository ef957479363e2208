/* Results of st_derive that a replica has computed before it applies the rows.
 * They are found by the row's contents, so none can be out of date, and a miss
 * costs only time. Any thread may use the cache.
 *
 * A row whose indexed values are in chunks is given in its stored form, since a
 * pointer has the checksum of its value. */
#ifndef STORAGE_ROWS_DERIVE_CACHE_H
#define STORAGE_ROWS_DERIVE_CACHE_H

#include "storage/rows/derive.h"

/* It is freed with `a`. */
struct st_derive_cache *st_derive_cache_new(struct arena *a);
/* Completes `d`, with its result in `a`, or returns false. `c` may be NULL. */
bool st_derive_cache_get(struct st_derive_cache *c, struct arena *a,
    const struct cl_index *x, struct st_derived *d);
/* `cost_us` is the time that a costly result has taken, or else 0. */
void st_derive_cache_put(struct st_derive_cache *c, struct arena *scratch,
    const struct cl_index *x, const struct st_derived *d, uint64_t cost_us);
/* Returns whether the row has a result, and keeps that as long as a new one. */
bool st_derive_cache_renew(struct st_derive_cache *c, const struct cl_index *x,
    const struct st_derived *d, uint64_t *cost_us);
/* Periodically: drops old results. */
void st_derive_cache_expire(struct st_derive_cache *c, uint64_t now_us);

#endif
