/* What a process can get from jemalloc after malloc has failed. With another
 * allocator these functions do nothing, or return NULL. */
#ifndef BASE_MEMORY_HEAP_H
#define BASE_MEMORY_HEAP_H

#include <stddef.h>

/* Allocates from the free memory of other threads. `alignment` is a power of
 * two, or 0. The result is released with free. */
void *memory_heap_borrow(size_t bytes, size_t alignment);
/* Returns free pages to the system. */
void memory_heap_purge(void);
/* The calling thread keeps no freed blocks for itself from now on. */
void memory_heap_drop_thread_cache(void);

/* Sets address space aside, once, that only memory_heap_draw uses. A block
 * returns there when it is freed. */
void memory_heap_set_aside(size_t bytes);
void *memory_heap_draw(size_t bytes, size_t alignment);

#endif
