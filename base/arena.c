#include "base/arena.h"

#include <malloc.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>

#include "base/arena_evict.h"
#include "base/arena_room.h"
#include "base/arena_setting.h"
#include "base/arena_sized.h"
#include "base/err.h"
#include "base/guard_int.h"
#include "base/memory.h"
#include "base/sanitize.h"
#include "base/spill.h"

/* An arena is a list of blocks from the system.  Normally a block is a chunk
 * that pieces are cut from (1 KiB doubling to 64 KiB) or the home of one large
 * piece; with ARENA_DEBUG every piece is a block of its own, so that ASan sees
 * overruns and stale pointers.  The arena itself lives in its first block. */

#define ARENA_MAGIC 0x41524e41u
#define ALIGN       16u
#define CHUNK_MIN   1024u
#define CHUNK_MAX   65536u
/* Pieces of this size and more get a block of their own, which arena_grow may
 * move with realloc: a growing buffer leaves no garbage behind. */
#define LARGE 16384u
/* The allocator keeps what it is given back. That of one large transaction is
 * more than a server needs for long. */
#define TRIM_MIN (32u << 20)
/* What is on disk comes in chunks of this size, or of one piece: there are only
 * so many mappings. */
#define SPILL_CHUNK (8u << 20)
/* When the process is short of memory, the sessions and requests that hold this
 * much fail. The smaller ones go on. */
#define CULPRIT_MIN (16u << 20)
/* The same bound once many small ones have used up the reserve. */
#define CRITICAL_CULPRIT_MIN (1u << 20)
/* A lack of disk space is blamed once it has cost this fraction of a limit. */
#define NOTABLE_DIVISOR 8u
/* A block that grows to this size becomes a mapping, which grows further
 * without a copy. */
#define REMAP_MIN (16u << 20)

struct block {
	struct block *next;
	struct block *prev;
	size_t size;  /* with this header */
	bool on_disk; /* from spill_map */
	bool mapped;  /* from mmap */
};
_Static_assert(sizeof(struct block) % ALIGN == 0, "pieces must be aligned");

struct cleanup {
	struct cleanup *next;
	void (*fn)(void *arg);
	void *arg;
};

struct arena {
	uint32_t magic;
	/* Why its latest chunk is in memory, although it was to spill. */
	enum { DISK_SUFFICES, DISK_AT_LIMIT, DISK_REFUSES } disk;
	const char *name;
	struct arena *parent;
	struct arena *child;   /* newest */
	struct arena *sibling; /* older child of the same parent */
	struct arena *younger; /* newer child of the same parent */
	struct block *first;   /* holds this struct; never in `blocks` */
	struct block *blocks;  /* newest first */
	struct cleanup *cleanups;
	char *at; /* free part of the present chunk */
	char *end;
	size_t chunk; /* size of the next chunk */
	size_t bytes; /* with children */
	size_t limit;
	const char *setting; /* of the limit, or NULL */
	const struct spill *spill;
	size_t spilled; /* without children */
};

_Noreturn static void
out_of_memory(size_t n)
{
	guard_allocation_failed(n);
	fprintf(stderr, "out of memory allocating %zu bytes\n", n);
	abort();
}

static size_t
round_up(size_t n)
{
	if (n > SIZE_MAX / 4)
		out_of_memory(n);
	return n ? (n + ALIGN - 1) & ~(size_t)(ALIGN - 1) : ALIGN;
}

/* ---- blocks from the system, with a small cache per thread ---- */

static void
system_free(struct block *b)
{
	if (b->mapped)
		(void)munmap(b, b->size);
	else
		free(b);
}

#if !defined(ARENA_DEBUG) && !WITH_ASAN
#define CACHE_CLASSES 7 /* 1 KiB .. 64 KiB */
#define CACHE_MAX     (1u << 20)

struct cache {
	struct block *free[CACHE_CLASSES];
	size_t bytes;
	bool registered;
};

static _Thread_local struct cache cache;
static pthread_key_t cache_key;
static pthread_once_t cache_once = PTHREAD_ONCE_INIT;

static void
cache_drop(void *arg)
{
	struct cache *c = arg;

	for (int i = 0; i < CACHE_CLASSES; i++)
		while (c->free[i]) {
			struct block *b = c->free[i];

			c->free[i] = b->next;
			system_free(b);
		}
	c->bytes = 0;
	c->registered = false;
}

static void
cache_key_make(void)
{
	if (pthread_key_create(&cache_key, cache_drop) != 0)
		out_of_memory(0);
}

static int
cache_class(size_t size)
{
	if (size < CHUNK_MIN || size > CHUNK_MAX || (size & (size - 1)))
		return -1;
	return __builtin_ctzl(size) - __builtin_ctzl(CHUNK_MIN);
}

static struct block *
cache_get(size_t size)
{
	int k = cache_class(size);
	struct block *b = k < 0 ? NULL : cache.free[k];

	if (b) {
		cache.free[k] = b->next;
		cache.bytes -= size;
	}
	return b;
}

static bool
cache_put(struct block *b)
{
	int k = cache_class(b->size);

	if (k < 0 || cache.bytes + b->size > CACHE_MAX)
		return false;
	if (!cache.registered) {
		pthread_once(&cache_once, cache_key_make);
		pthread_setspecific(cache_key, &cache);
		cache.registered = true;
	}
	b->next = cache.free[k];
	cache.free[k] = b;
	cache.bytes += b->size;
	return true;
}
#else
/* A checker sees more when freed means freed. */
static struct block *
cache_get(size_t size)
{
	(void)size;
	return NULL;
}

static bool
cache_put(struct block *b)
{
	(void)b;
	return false;
}
#endif

static struct block *
map_block(size_t size)
{
	struct block *b = mmap(NULL, size, PROT_READ | PROT_WRITE,
	    MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);

	if (b == MAP_FAILED)
		return NULL;
	b->mapped = true;
	return b;
}

/* Where the address space is limited, large blocks bypass the allocator. It
 * would keep their addresses, and leave none for stacks and other threads. */
static void *
try_block(size_t size)
{
	struct block *b =
	    size >= LARGE && memory_limits_mappings() ? map_block(size) : NULL;

	if (!b && (b = memory_allocate(size)))
		b->mapped = false;
	return b;
}

/* After a failure, a guarded region ends. Other code goes on with the reserve
 * until its next arena_check. */
static struct block *
system_block(size_t size)
{
	struct block *b = try_block(size);

	if (b)
		return b;
	guard_allocation_failed(size);
	b = memory_reserve_spend(try_block, size);
	if (!b)
		out_of_memory(size);
	return b;
}

static struct block *
system_resize(struct block *old, size_t size)
{
	struct block *b = NULL;

	if (old->mapped)
		b = mremap(old, old->size, size, MREMAP_MAYMOVE);
	else if (size < REMAP_MIN || old->size >= REMAP_MIN || WITH_ASAN ||
		 WITH_TSAN)
		b = realloc(old, size);
	if (b && b != MAP_FAILED)
		return b;
	b = map_block(size);
	if (!b)
		b = system_block(size);
	b->next = old->next;
	b->prev = old->prev;
	b->on_disk = false;
	memcpy(
	    b + 1, old + 1, (size < old->size ? size : old->size) - sizeof *b);
	system_free(old);
	return b;
}

static struct block *
block_new(size_t size)
{
	struct block *b = cache_get(size);

	if (!b)
		b = system_block(size);
	b->next = b->prev = NULL;
	b->size = size;
	b->on_disk = false;
	return b;
}

static void
block_free(struct block *b)
{
	if (!cache_put(b))
		system_free(b);
}

static void
account(struct arena *a, size_t add, size_t sub)
{
	for (; a; a = a->parent)
		a->bytes = a->bytes + add - sub;
}

/* The arena whose limit `more` bytes in `a` would exceed, if any. */
static const struct arena *
exceeded(const struct arena *a, size_t more)
{
	while (a && !(a->limit && a->bytes + more > a->limit))
		a = a->parent;
	return a;
}

/* Visits `top` and the arenas below it, without recursion. */
static const struct arena *
next_below(const struct arena *top, const struct arena *a)
{
	if (a->child)
		return a->child;
	while (a != top && !a->sibling)
		a = a->parent;
	return a == top ? NULL : a->sibling;
}

/* Returns an arena that got no disk space, if those have taken a notable share
 * of the limit instead. */
static const struct arena *
without_disk(const struct arena *full)
{
	const struct arena *found = NULL;
	size_t excess = 0, notable = full->limit / NOTABLE_DIVISOR;

	for (const struct arena *a = full; a; a = next_below(full, a))
		if (a->disk && a->spill && a->bytes > a->spill->memory) {
			excess += a->bytes - a->spill->memory;
			if (!found || a->bytes > found->bytes)
				found = a;
		}
	return excess >= notable ? found : NULL;
}

static struct err *
limit_error(struct arena *errors, const struct arena *full, size_t more)
{
	size_t bytes = full->bytes + more;
	const struct arena *unspilled = without_disk(full);
	struct err *e;

	if (!unspilled) {
		e = err_detail(ERR(errors, ERRCODE_OUT_OF_MEMORY,
				   "memory limit of %s exceeded", full->name),
		    "%zu bytes are %s, and the limit is %zu bytes.", bytes,
		    more ? "needed" : "in use", full->limit);
		return full->setting ? err_hint(e, "The limit is set by %s.",
					   full->setting)
				     : e;
	}
	e = unspilled->disk == DISK_AT_LIMIT
		? ERR(errors, ERRCODE_OUT_OF_MEMORY,
		      "temporary file size exceeds temp_file_limit")
		: ERR(errors, ERRCODE_OUT_OF_MEMORY,
		      "temp_directory \"%s\" is full or not writable",
		      unspilled->spill->dir);
	return err_detail(e,
	    "The remaining data was kept in memory, until that reached %s%s "
	    "(%zu bytes).",
	    full->setting ? "" : "the memory limit of ",
	    full->setting ? full->setting : full->name, full->limit);
}

static bool
is_culprit(const struct arena *a, size_t more)
{
	size_t least =
	    memory_is_critical() ? CRITICAL_CULPRIT_MIN : CULPRIT_MIN;

	while (a && !(a->limit && a->bytes + more >= least))
		a = a->parent;
	return a != NULL;
}

/* Abandons a guarded region that may not have `more` bytes. It is called before
 * the arena changes, which therefore stays usable. */
static void
admit(const struct arena *a, size_t more)
{
	bool available = memory_take(more);
	struct arena *errors = guard_charge(more);
	const struct arena *full = errors ? exceeded(a, more) : NULL;

	if (full) {
		struct guard_frame *guard = guard_suspend();

		guard_abandon(guard, limit_error(errors, full, more));
	}
	if (errors && !available && is_culprit(a, more))
		out_of_memory(more);
}

static void
link_block(struct arena *a, struct block *b)
{
	b->prev = NULL;
	b->next = a->blocks;
	if (b->next)
		b->next->prev = b;
	a->blocks = b;
}

static void *
own_block(struct arena *a, size_t n)
{
	struct block *b;

	admit(a, sizeof *b + n);
	b = block_new(sizeof *b + n);
	account(a, b->size, 0);
	link_block(a, b);
	return b + 1;
}

/* The piece `p` has a block of its own. */
static void *
regrow(struct arena *a, void *p, size_t n)
{
	struct block *old = (struct block *)p - 1;
	struct block *prev = old->prev, *next = old->next, *b;
	size_t before = old->size;

	if (sizeof *b + n > before)
		admit(a, sizeof *b + n - before);
	b = system_resize(old, sizeof *b + n);
	b->size = sizeof *b + n;
	account(a, b->size, before);
	if (prev)
		prev->next = b;
	else
		a->blocks = b;
	if (next)
		next->prev = b;
	return b + 1;
}

#ifdef ARENA_DEBUG
/* Any order must do: nothing in a cleanup or a free may depend on it. */
static struct block *
shuffle(struct block *list)
{
	static _Thread_local uint64_t x = 88172645463325252u;
	struct block *half[2] = {NULL, NULL}, *b;

	while ((b = list)) {
		list = b->next;
		x ^= x << 13;
		x ^= x >> 7;
		x ^= x << 17;
		b->next = half[x & 1];
		half[x & 1] = b;
	}
	if (!half[0])
		return half[1];
	for (b = half[0]; b->next; b = b->next)
		continue;
	b->next = half[1];
	return half[0];
}
#else
static struct block *
shuffle(struct block *list)
{
	return list;
}
#endif

/* ---- the tree ---- */

static void
start(struct arena *a)
{
	a->blocks = NULL;
	a->cleanups = NULL;
	a->chunk = CHUNK_MIN * 2;
	a->at = (char *)a + round_up(sizeof *a);
	a->end = (char *)a->first + a->first->size;
}

static struct arena *
create(struct arena *parent, const char *name, size_t first_block)
{
	struct block *b = block_new(first_block);
	struct arena *a = (struct arena *)(void *)(b + 1);

	memset(a, 0, sizeof *a);
	a->magic = ARENA_MAGIC;
	a->name = name;
	a->first = b;
	start(a);
	account(a, b->size, 0);
	if (parent)
		arena_adopt(parent, a);
	return a;
}

struct arena *
arena_new(struct arena *parent, const char *name)
{
	return create(parent, name, CHUNK_MIN);
}

static size_t
block_size_for(size_t n)
{
	size_t size = sizeof(struct block) + round_up(n);

	return size < LARGE ? size : LARGE;
}

struct arena *
arena_new_sized(struct arena *parent, const char *name, size_t n)
{
	return create(parent, name,
	    block_size_for(round_up(sizeof(struct arena)) + round_up(n)));
}

void
arena_adopt(struct arena *parent, struct arena *a)
{
	ASSERT(parent->magic == ARENA_MAGIC && !a->parent);
	a->parent = parent;
	a->sibling = parent->child;
	if (a->sibling)
		a->sibling->younger = a;
	parent->child = a;
	account(parent, a->bytes, 0);
}

static void
empty(struct arena *a)
{
	struct block *b;
	size_t freed = 0, held = a->bytes;

	ASSERT(a->magic == ARENA_MAGIC);
	while (a->child)
		arena_free(a->child);
	/* A cleanup may still use the arena, and even add another. */
	while (a->cleanups) {
		struct cleanup *c = a->cleanups;

		a->cleanups = c->next;
		c->fn(c->arg);
	}
	ASSERT(!a->child);
	for (b = shuffle(a->blocks); b;) {
		struct block *next = b->next;

		if (b->on_disk) {
			spill_unmap(b, b->size);
		} else {
			freed += b->size;
			block_free(b);
		}
		b = next;
	}
	a->spilled = 0;
	a->disk = DISK_SUFFICES;
	account(a, 0, freed);
	if (held >= TRIM_MIN)
		malloc_trim(0);
}

void
arena_free(struct arena *a)
{
	struct block *first;

	if (!a)
		return;
	empty(a);
	first = a->first;
	ASSERT(a->bytes == first->size);
	account(a->parent, 0, first->size);
	if (a->sibling)
		a->sibling->younger = a->younger;
	if (a->younger)
		a->younger->sibling = a->sibling;
	else if (a->parent)
		a->parent->child = a->sibling;
	a->magic = 0;
	block_free(first);
}

void
arena_free_ev(void *arena)
{
	arena_free(arena);
}

void
arena_reset(struct arena *a)
{
	ASSERT(a->magic == ARENA_MAGIC);
	/* Arenas that are reset for each row rarely outgrow their first block.
	 */
	if (a->child || a->cleanups || a->blocks)
		empty(a);
	start(a);
}

size_t
arena_bytes(const struct arena *a)
{
	return a->bytes;
}

size_t
arena_used(const struct arena *a)
{
	return a->bytes + a->spilled - (size_t)(a->end - a->at);
}

void
arena_spill(struct arena *a, const struct spill *s)
{
	a->spill = s && s->dir ? s : NULL;
}

size_t
arena_spilled(const struct arena *a)
{
	return a->spilled;
}

void
arena_evict(struct arena *a)
{
	for (struct block *b = a->spilled ? a->blocks : NULL, *next; b;
	     b = next) {
		next = b->next;
		if (b->on_disk)
			(void)madvise(b, b->size, MADV_DONTNEED);
	}
}

void
arena_limit(struct arena *a, size_t max)
{
	a->limit = max;
}

void
arena_limit_by(struct arena *a, size_t max, const char *setting)
{
	a->limit = max;
	a->setting = setting;
}

static struct err *
shortage_error(struct arena *a)
{
	return err_detail(ERR(a, ERRCODE_OUT_OF_MEMORY, "out of memory"),
	    "The server is close to its memory limit.");
}

struct err *
arena_check(struct arena *a)
{
	const struct arena *full = exceeded(a, 0);

	if (full)
		return limit_error(a, full, 0);
	return memory_is_short() && is_culprit(a, 0) ? shortage_error(a) : NULL;
}

struct err *
arena_room_large(struct arena *a, size_t more)
{
	const struct arena *full = exceeded(a, more);

	if (full)
		return limit_error(a, full, more);
	return is_culprit(a, more) && !memory_take(more) ? shortage_error(a)
							 : NULL;
}

void
arena_cleanup(struct arena *a, void (*fn)(void *arg), void *arg)
{
	struct cleanup *c = arena_alloc_raw(a, sizeof *c);

	c->fn = fn;
	c->arg = arg;
	c->next = a->cleanups;
	a->cleanups = c;
}

/* ---- detached pieces ---- */

void *
arena_loose_new(size_t n)
{
	void *p = memory_allocate(round_up(n));

	if (!p) {
		guard_allocation_failed(n);
		p = memory_reserve_spend(memory_allocate, round_up(n));
	}
	if (!p)
		out_of_memory(n);
	return memset(p, 0, n);
}

void
arena_loose_free(void *p)
{
	free(p);
}

void *
arena_reserve(struct arena *a, size_t head, size_t n)
{
	size_t room = n < LARGE ? n : LARGE;
	char *p;

	admit(a, round_up(head) + room);
	p = arena_loose_new(round_up(head) + room);
	a->at = p + round_up(head);
	a->end = a->at + room;
	return p;
}

struct arena_detached *
arena_detach(struct arena *a)
{
	struct block *blocks = a->blocks;

	ASSERT(a->magic == ARENA_MAGIC);
	ASSERT(!a->child && !a->cleanups && !a->spill);
	account(a, 0, a->bytes - a->first->size);
	start(a);
	return (struct arena_detached *)blocks;
}

void
arena_detached_free(struct arena_detached *d)
{
	for (struct block *b = (struct block *)d, *next; b; b = next) {
		next = b->next;
		block_free(b);
	}
}

/* ---- pieces ---- */

#ifdef ARENA_DEBUG
void *
arena_alloc_raw(struct arena *a, size_t n)
{
	ASSERT(a->magic == ARENA_MAGIC);
	(void)round_up(n);
	return own_block(a, n);
}

void *
arena_grow(struct arena *a, void *p, size_t old, size_t n)
{
	if (!p)
		return arena_alloc_raw(a, n);
	(void)round_up(n);
	return n <= old ? p : regrow(a, p, n);
}
#else
/* Pieces of all sizes are cut from chunks on disk. NULL: it has to be memory.
 */
static void *
cut_on_disk(struct arena *a, size_t n)
{
	size_t need = sizeof(struct block) + n;
	size_t size = (need / CHUNK_MAX + 1) * CHUNK_MAX; /* whole pages */
	struct block *b;

	if (size < SPILL_CHUNK)
		size = SPILL_CHUNK;
	a->disk = DISK_AT_LIMIT;
	if (a->spilled + size > a->spill->disk)
		return NULL;
	b = spill_map(a->spill->dir, size);
	a->disk = b ? DISK_SUFFICES : DISK_REFUSES;
	if (!b)
		return NULL;
	b->size = size;
	b->on_disk = true;
	link_block(a, b);
	a->spilled += size;
	a->at = (char *)(b + 1) + n;
	a->end = (char *)b + size;
	return b + 1;
}

static void *
cut_slow(struct arena *a, size_t n)
{
	struct block *b;

	if (a->spill && a->bytes >= a->spill->memory) {
		void *p = cut_on_disk(a, n);

		if (p)
			return p;
	}
	if (n >= LARGE)
		return own_block(a, n);
	while (a->chunk < sizeof *b + n)
		a->chunk *= 2;
	admit(a, a->chunk);
	b = block_new(a->chunk);
	if (a->chunk < CHUNK_MAX)
		a->chunk *= 2;
	account(a, b->size, 0);
	link_block(a, b);
	a->at = (char *)(b + 1) + n;
	a->end = (char *)b + b->size;
	return b + 1;
}

void *
arena_alloc_raw(struct arena *a, size_t n)
{
	char *p = a->at;

	ASSERT(a->magic == ARENA_MAGIC);
	n = round_up(n);
	if (n > (size_t)(a->end - p) || (n >= LARGE && !a->spilled))
		return cut_slow(a, n);
	a->at = p + n;
	return p;
}

void *
arena_grow(struct arena *a, void *p, size_t old, size_t n)
{
	size_t was = round_up(old), want = round_up(n);
	void *q;

	if (!p)
		return arena_alloc_raw(a, n);
	if (want <= was)
		return p;
	if (was >= LARGE && !a->spill)
		return regrow(a, p, want);
	if ((char *)p + was == a->at && want < LARGE &&
	    want - was <= (size_t)(a->end - a->at)) {
		a->at += want - was;
		return p;
	}
	q = arena_alloc_raw(a, n);
	memcpy(q, p, old);
	return q;
}
#endif

void *
arena_alloc(struct arena *a, size_t n)
{
	return memset(arena_alloc_raw(a, n), 0, n);
}

void *
arena_calloc(struct arena *a, size_t n, size_t size)
{
	size_t all;

	if (__builtin_mul_overflow(n, size, &all))
		out_of_memory(SIZE_MAX);
	return arena_alloc(a, all);
}

void *
arena_dup(struct arena *a, const void *p, size_t n)
{
	void *q = arena_alloc_raw(a, n);

	if (n > 0)
		memcpy(q, p, n);
	return q;
}

char *
arena_strdup(struct arena *a, const char *s)
{
	return arena_dup(a, s, strlen(s) + 1);
}

char *
arena_cstr(struct arena *a, struct str s)
{
	char *p = arena_alloc_raw(a, s.len + 1);

	if (s.len > 0)
		memcpy(p, s.p, s.len);
	p[s.len] = 0;
	return p;
}

struct str
arena_str(struct arena *a, struct str s)
{
	return str_of(arena_dup(a, s.p, s.len), s.len);
}

char *
arena_vprintf(struct arena *a, const char *fmt, va_list ap)
{
	char small[256];
	va_list again;
	char *p;
	int n;

	if (!strchr(fmt, '%'))
		return arena_strdup(a, fmt);
	va_copy(again, ap);
	n = vsnprintf(small, sizeof small, fmt, ap);
	ASSERT(n >= 0);
	p = arena_alloc_raw(a, (size_t)n + 1);
	if ((size_t)n < sizeof small)
		memcpy(p, small, (size_t)n + 1);
	else
		vsnprintf(p, (size_t)n + 1, fmt, again);
	va_end(again);
	return p;
}

char *
arena_printf(struct arena *a, const char *fmt, ...)
{
	va_list ap;
	char *p;

	va_start(ap, fmt);
	p = arena_vprintf(a, fmt, ap);
	va_end(ap);
	return p;
}

void *
arena_more(struct arena *a, void *p, uint32_t n, uint32_t *cap, size_t size)
{
	uint32_t want = *cap ? *cap * 2 : 8;

	if (n < *cap)
		return p;
	p = arena_grow(a, p, *cap * size, want * size);
	memset((char *)p + *cap * size, 0, (want - *cap) * size);
	*cap = want;
	return p;
}
