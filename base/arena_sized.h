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

/* Starts a block with room for `n` bytes, for pieces that will be detached. */
void arena_reserve(struct arena *a, size_t n);
/* Takes the pieces that were allocated since arena_reserve out of the arena,
 * and resets it. They stay valid until any thread calls arena_detached_free.
 * The arena must have no children, cleanups or spill. */
struct arena_detached *arena_detach(struct arena *a);
/* Returns one zeroed piece that is detached from the start. */
void *arena_detached_new(size_t n, struct arena_detached **out);
void arena_detached_free(struct arena_detached *d);

#endif
