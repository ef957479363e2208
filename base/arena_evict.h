/* Limits the resident memory of an arena that spills (arena_spill). */
#ifndef BASE_ARENA_EVICT_H
#define BASE_ARENA_EVICT_H

struct arena;

/* Removes the arena's pages on disk from the process's resident set. Their
 * content and addresses stay; the next access maps them again. */
void arena_evict(struct arena *a);

#endif
