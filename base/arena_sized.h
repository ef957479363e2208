/* Memory for contents that are small and numerous, which chunks of doubling
 * size would hold with much waste. A size is only a hint: the arena grows
 * beyond it as usual, and no block is made larger than 16 kB for it. */
#ifndef BASE_ARENA_SIZED_H
#define BASE_ARENA_SIZED_H

#include <stddef.h>

struct arena;
struct arena_detached;

/* As arena_new, with room for `n` bytes in the first block. */
struct arena *arena_new_sized(struct arena *parent, const char *name, size_t n);
/* As arena_bytes, without the room that is left in the current chunk. */
size_t arena_used(const struct arena *a);

/* Zeroed memory that belongs to no arena and has no header. Any thread may free
 * it. */
void *arena_loose_new(size_t n);
void arena_loose_free(void *p);

/* Returns loose memory of `head` bytes. The arena cuts its next pieces, of up
 * to `n` bytes, from the same allocation. */
void *arena_reserve(struct arena *a, size_t head, size_t n);
/* Resets the arena, and returns the blocks of the pieces that have not fitted
 * into the reserved room, or NULL. Any thread may free them. The arena must
 * have no children, cleanups or spill. */
struct arena_detached *arena_detach(struct arena *a);
void arena_detached_free(struct arena_detached *d);

#endif
