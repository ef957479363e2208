/* jemalloc gives each thread one of several heaps, which it calls arenas. So
 * malloc can fail in a process that has much free memory. */
#include "base/memory_heap.h"

#if __has_include(<jemalloc/jemalloc.h>)
#include <jemalloc/jemalloc.h>
#include <stdatomic.h>
#include <stdio.h>

/* They are NULL in a program that is not linked with jemalloc. */
#pragma weak mallctl
#pragma weak mallocx

static atomic_uint spare_heap; /* 0: there is none */

static bool
control(unsigned heap, const char *what, void *get, void *set, size_t size)
{
	char name[64];

	snprintf(name, sizeof name, "arena.%u.%s", heap, what);
	return mallctl(name, get, get ? &size : NULL, set, set ? size : 0) == 0;
}

/* Advances *heap to one that some thread has used. */
static bool
find_heap(unsigned *heap)
{
	size_t size = sizeof *heap;
	ssize_t decay;
	unsigned n;

	if (!mallctl || mallctl("opt.narenas", &n, &size, NULL, 0) != 0)
		return false;
	while (*heap < n &&
	       !control(*heap, "dirty_decay_ms", &decay, NULL, sizeof decay))
		++*heap;
	return *heap < n;
}

static void *
allocate_in(unsigned heap, size_t bytes, size_t alignment)
{
	return mallocx(bytes ? bytes : 1,
	    MALLOCX_ARENA(heap) | MALLOCX_TCACHE_NONE |
		(alignment ? MALLOCX_LG_ALIGN(__builtin_ctzl(alignment)) : 0));
}

void *
memory_heap_borrow(size_t bytes, size_t alignment)
{
	void *p = NULL;

	for (unsigned heap = 0; !p && find_heap(&heap); heap++)
		p = allocate_in(heap, bytes, alignment);
	return p;
}

void
memory_heap_purge(void)
{
	for (unsigned heap = 0; find_heap(&heap); heap++)
		(void)control(heap, "purge", NULL, NULL, 0);
}

void
memory_heap_drop_thread_cache(void)
{
	bool enabled = false;

	if (mallctl)
		(void)mallctl("thread.tcache.enabled", NULL, NULL, &enabled,
		    sizeof enabled);
}

/* The block is never touched, and its heap has no means to unmap it. */
void
memory_heap_set_aside(size_t bytes)
{
	static extent_hooks_t keeping;
	extent_hooks_t *hooks;
	size_t size = sizeof(unsigned);
	ssize_t at_once = 0;
	const char *never = "disabled";
	unsigned heap;

	if (spare_heap || !mallctl ||
	    !control(0, "extent_hooks", &hooks, NULL, sizeof(void *)))
		return;
	keeping = *hooks;
	keeping.dalloc = NULL;
	keeping.decommit = NULL;
	hooks = &keeping;
	if (mallctl("arenas.create", &heap, &size, &hooks, sizeof(void *)) != 0)
		return;
	/* With hooks, the fallback to sbrk recurses without end once the heap
	 * has no room for its metadata. */
	(void)control(heap, "dss", NULL, &never, sizeof never);
	(void)control(heap, "dirty_decay_ms", NULL, &at_once, sizeof at_once);
	free(allocate_in(heap, bytes, 0));
	spare_heap = heap;
}

void *
memory_heap_draw(size_t bytes, size_t alignment)
{
	return spare_heap ? allocate_in(spare_heap, bytes, alignment) : NULL;
}
#else
void *
memory_heap_borrow(size_t bytes, size_t alignment)
{
	return memory_heap_draw(bytes, alignment);
}

void
memory_heap_purge(void)
{
}

void
memory_heap_drop_thread_cache(void)
{
}

void
memory_heap_set_aside(size_t bytes)
{
	(void)bytes;
}

void *
memory_heap_draw(size_t bytes, size_t alignment)
{
	(void)bytes;
	(void)alignment;
	return NULL;
}
#endif
