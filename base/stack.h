/* Calls on a separate stack, for libraries that recurse as deep as their input
 * and have no limit of their own. */
#ifndef BASE_STACK_H
#define BASE_STACK_H

#include <stdbool.h>
#include <stddef.h>

/* Runs fn(arg) on a stack of at least `size` bytes. Only the pages that fn
 * touches take memory. fn must not wait or switch fibers. Returns false,
 * without calling fn, if the system cannot map the stack.
 *
 * A thread keeps one stack of STACK_KEPT_BYTES for the rest of its life, so
 * calls up to that size make no system call. */
#define STACK_KEPT_BYTES (4u << 20)
bool stack_call(size_t size, void (*fn)(void *arg), void *arg);

#endif
