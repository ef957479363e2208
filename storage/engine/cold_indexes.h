/* Finds the *cold* indexes: those whose new entries often miss the cache. A
 * small write is too short to tell, so samples of many writes make up a score.
 * No result depends on it, and any thread may call these functions. */
#ifndef STORAGE_ENGINE_COLD_INDEXES_H
#define STORAGE_ENGINE_COLD_INDEXES_H

#include "base/engine.h"

struct st_cold_indexes *st_cold_indexes_new(struct arena *a);

/* Counts the addition or removal of an entry whose page was not prefetched.
 * Returns true if it has read that page from the disk, as a sample. */
bool st_cold_indexes_note(
    struct st_cold_indexes *c, struct kv *kv, struct str entry, bool removal);
/* Whether the entry's index is cold. */
bool st_cold_indexes_have(const struct st_cold_indexes *c, struct str entry);

#endif
