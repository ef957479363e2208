/* Results of st_derive that a leader has computed before it applies the rows.
 * They are found by the row's contents, so none can be out of date, and a miss
 * costs only time. Any thread may use the cache. */
#ifndef STORAGE_ROWS_DERIVE_CACHE_H
#define STORAGE_ROWS_DERIVE_CACHE_H

#include "storage/rows/derive.h"

/* It is freed with `a`. */
struct st_derive_cache *st_derive_cache_new(struct arena *a);
/* Completes `d`, with its result in `a`, or returns false. `c` may be NULL. */
bool st_derive_cache_get(struct st_derive_cache *c, struct arena *a,
    const struct cl_index *x, struct st_derived *d);
void st_derive_cache_put(struct st_derive_cache *c, const struct cl_index *x,
    const struct st_derived *d);
/* Periodically: drops old results. */
void st_derive_cache_expire(struct st_derive_cache *c, uint64_t now_us);

#endif
