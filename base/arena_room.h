/* The memory check of code that is about to copy a large value outside guards.
 */
#ifndef BASE_ARENA_ROOM_H
#define BASE_ARENA_ROOM_H

#include "base/err.h"

/* arena_check after the fact is enough for smaller amounts. */
#define ARENA_ROOM_MIN (1u << 20)

struct err *arena_room_large(struct arena *a, size_t more) MUST_USE;

/* 53200 unless the arena's limits and the process allow `more` bytes. */
static inline struct err *
arena_room(struct arena *a, size_t more)
{
	return more < ARENA_ROOM_MIN ? NULL : arena_room_large(a, more);
}

#endif
