/* The memory that the system grants this process.
 *
 * Statements must fail before it is used up: the kernel kills a process at its
 * cgroup's limit, and libraries abort when malloc fails. */
#ifndef BASE_MEMORY_H
#define BASE_MEMORY_H

#include <pthread.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* The bytes of memory that this process may use: the least of the machine's
 * memory and the limits of its cgroups (v1 and v2) and their ancestors; 0 if
 * none is known. `root` precedes every path, and is "" outside tests. */
uint64_t memory_limit(const char *root);

/* Starts to compare the process's size with that limit and with its resource
 * limits. Until then, as in the simulator, memory is never short. */
void memory_watch(void);
/* Notes that the thread wants more memory, and measures the process after
 * every few megabytes. Returns false if too little would remain. */
bool memory_take(size_t bytes);
/* Measures the process now. */
void memory_measure(void);
/* Whether too little remains. Cheap unless the last measurement said so. */
bool memory_is_short(void);
/* Whether the address space is limited (ulimit -v or -d). */
bool memory_limits_mappings(void);
/* That limit in bytes, or 0. */
uint64_t memory_mapping_limit(void);
/* Whether the last measurement found the reserve nearly used up too. */
bool memory_is_critical(void);

/* Sets address space aside for code that cannot survive a failed allocation. */
void memory_reserve_start(void);
/* Releases the reserve, and returns retry(bytes) unless retry is NULL. Memory
 * is short until a measurement has restored the reserve. It repeats the call
 * as long as memory_await allows. */
void *memory_reserve_spend(void *(*retry)(size_t bytes), size_t bytes);
/* The size of the reserve while it is released, otherwise 0. */
size_t memory_reserve_missing(void);
/* Returns false if the system refuses. */
bool memory_reserve_restore(void);

/* After a failed allocation: returns whether to try again. The first call
 * releases the reserve, and later ones block the thread while others free
 * memory, for 30 s in all. *tries starts at 0. Without a reserve it gives up.
 */
bool memory_await(unsigned *tries);
/* The number of those calls so far. */
uint64_t memory_failures(void);
/* malloc, which also tries the free memory of other threads. */
void *memory_allocate(size_t bytes);
/* pthread_create, which awaits memory for the stack. */
int memory_start_thread(pthread_t *id, const pthread_attr_t *attributes,
    void *(*fn)(void *arg), void *arg);

#endif
