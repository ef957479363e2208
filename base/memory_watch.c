#include <fcntl.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/memory.h"

#define MEASURE_EVERY (4u << 20)
/* For libraries, stacks and other statements; at most an eighth of a limit. */
#define HEADROOM (128u << 20)
/* A large value is copied outside any guard: into a row, a message and a
 * socket's buffer. */
#define COPIES   3u
#define COPY_MAX (64u << 20)

/* The fields of /proc/self/statm. */
enum { MAPPED, RESIDENT, FILE_BACKED, DATA = 5, FIELDS };

static int statm = -1;
static uint64_t resident_max;
static atomic_bool was_short, limits_mappings;

static uint64_t
resource_limit(int resource)
{
	struct rlimit r;

	return getrlimit(resource, &r) != 0 || r.rlim_cur == RLIM_INFINITY
		   ? 0
		   : r.rlim_cur;
}

static bool
fits(uint64_t bytes, uint64_t limit)
{
	return !limit ||
	       bytes + (limit / 8 < HEADROOM ? limit / 8 : HEADROOM) <= limit;
}

/* Resource limits are read each time, because prlimit can change them. */
static bool
has_room(uint64_t more)
{
	uint64_t mapped_max = resource_limit(RLIMIT_AS);
	uint64_t data_max = resource_limit(RLIMIT_DATA);
	uint64_t size[FIELDS];
	char line[160] = "", *at = line;
	bool room;

	if (pread(statm, line, sizeof line - 1, 0) <= 0)
		return true;
	for (int i = 0; i < FIELDS; i++)
		size[i] = strtoull(at, &at, 10) * (uint64_t)getpagesize();
	room = fits(size[MAPPED] + more, mapped_max) &&
	       fits(size[DATA] + more, data_max) &&
	       fits(size[RESIDENT] - size[FILE_BACKED] + more, resident_max);
	atomic_store(&limits_mappings, mapped_max || data_max);
	atomic_store(&was_short, !room);
	return room;
}

void
memory_watch(void)
{
	resident_max = memory_limit("");
	statm = open("/proc/self/statm", O_RDONLY | O_CLOEXEC);
	(void)has_room(0);
}

bool
memory_take(size_t bytes)
{
	static _Thread_local size_t taken;

	taken += bytes;
	if (taken < MEASURE_EVERY || statm < 0)
		return true;
	taken = 0;
	return has_room(bytes + COPIES * (bytes < COPY_MAX ? bytes : COPY_MAX));
}

bool
memory_is_short(void)
{
	return atomic_load(&was_short) && !has_room(0);
}

bool
memory_limits_mappings(void)
{
	return atomic_load(&limits_mappings);
}
