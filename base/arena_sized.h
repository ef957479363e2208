/* Arenas for small, long-lived contents, which chunks of doubling size would
 * hold with much waste. The caller builds the contents once in a scratch arena
 * to measure them. */
#ifndef BASE_ARENA_SIZED_H
#define BASE_ARENA_SIZED_H

#include <stddef.h>

struct arena;

/* A root arena whose first block has room for `n` bytes, or for 16 kB if `n` is
 * larger. Beyond that it grows like any other. */
struct arena *arena_new_sized(const char *name, size_t n);
/* As arena_bytes, without the room that is left in the current chunk. */
size_t arena_used(const struct arena *a);

#endif
