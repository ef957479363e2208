/* The limits that control groups (v1 and v2) set for this process. */
#ifndef BASE_CGROUP_H
#define BASE_CGROUP_H

#include <stdbool.h>
#include <stdint.h>

/* Limits are positive; 0 means that there is none. */
static inline uint64_t
least_limit(uint64_t x, uint64_t y)
{
	return x && (!y || x < y) ? x : y;
}

/* Returns the least limit_of() among the directories of the process's cgroups
 * and their ancestors. `root` precedes every path, and is "" outside tests. */
uint64_t cgroup_limit(const char *root, const char *controller,
    uint64_t (*limit_of)(const char *dir, bool unified));
/* Returns a word of a file's first line, counted from 0, as a number. Anything
 * but a positive number, such as "max" or a missing file, gives 0. */
uint64_t cgroup_number(const char *dir, const char *name, unsigned word);

#endif
