/* Arenas: memory that lives and dies together.
 *
 * Lifetimes are a tree: process > connection > transaction > statement >
 * message.  Allocation names its arena explicitly; nobody frees a piece; a
 * piece that must outlive its arena is copied up on purpose.  Freeing an arena
 * frees its children first and runs its cleanups in reverse order.
 *
 * Allocation never returns NULL. Inside a guard (base/guard.h), an allocation
 * that fails or exceeds a limit ends the guarded call with 53200. Elsewhere a
 * failure ends the process, so loops that a client can make grow test the
 * limits with arena_check(), one row, node or message at a time.
 *
 * An arena belongs to one thread. */
#ifndef BASE_ARENA_H
#define BASE_ARENA_H

#include <stdarg.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/str.h"

struct arena;
struct err;
struct spill;

/* A new arena; `parent` may be NULL for a root.  `name` is a literal, shown in
 * errors and metrics. */
struct arena *arena_new(struct arena *parent, const char *name);
/* One without a parent becomes a child, as if it had been made there. */
void arena_adopt(struct arena *parent, struct arena *a);
/* Frees the arena, its children and everything in them. NULL is fine. */
void arena_free(struct arena *a);
/* The same, for use as a callback. */
void arena_free_ev(void *arena);
/* As arena_free, but the (now empty) arena stays, with its limit. */
void arena_reset(struct arena *a);

/* Bytes this arena and its children hold from the system. */
size_t arena_bytes(const struct arena *a);
/* Limit for this arena and its children together; 0 is none (default). */
void arena_limit(struct arena *a, size_t max);
/* NULL while the arena and all its ancestors are within their limits, else
 * 53200 naming the arena; the error lives in `a`. */
struct err *arena_check(struct arena *a);

/* From s->memory bytes on, what the arena takes is on disk and counts for no
 * limit; growing pieces leave garbage.  `s` must outlive the arena; NULL:
 * never. */
void arena_spill(struct arena *a, const struct spill *s);
/* Bytes on disk, of this arena alone. */
size_t arena_spilled(const struct arena *a);

/* `n` zeroed bytes, aligned for any type. */
void *arena_alloc(struct arena *a, size_t n);
/* The same, not zeroed. */
void *arena_alloc_raw(struct arena *a, size_t n);
/* Grows the piece `p` of `old` bytes to `n`; in place when it is the newest
 * piece.  p may be NULL with old 0.  New bytes are not zeroed; the old p is
 * dead. */
void *arena_grow(struct arena *a, void *p, size_t old, size_t n);
/* Room for one more, zeroed, in the array `p` of n items of `size` bytes, which
 * has room for *cap.  Begins with p NULL and *cap 0. */
void *arena_more(
    struct arena *a, void *p, uint32_t n, uint32_t *cap, size_t size);

void *arena_dup(struct arena *a, const void *p, size_t n);
char *arena_strdup(struct arena *a, const char *s);
/* NUL-terminated copy of a view. */
char *arena_cstr(struct arena *a, struct str s);
struct str arena_str(struct arena *a, struct str s);
char *arena_printf(struct arena *a, const char *fmt, ...)
    __attribute__((format(printf, 2, 3)));
char *arena_vprintf(struct arena *a, const char *fmt, va_list ap)
    __attribute__((format(printf, 2, 0)));

/* Runs fn(arg) when the arena is reset or freed (fds, events, cursors). */
void arena_cleanup(struct arena *a, void (*fn)(void *arg), void *arg);

#define NEW(a, type)      ((type *)arena_alloc((a), sizeof(type)))
#define NEW_N(a, type, n) ((type *)arena_calloc((a), (n), sizeof(type)))
/* n * size zeroed bytes; overflow ends the process (callers bound n). */
void *arena_calloc(struct arena *a, size_t n, size_t size);

#endif
