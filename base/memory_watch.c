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
static atomic_bool was_short, was_critical, limits_mappings;

static uint64_t
resource_limit(int resource)
{
	struct rlimit r;

	return getrlimit(resource, &r) != 0 || r.rlim_cur == RLIM_INFINITY
		   ? 0
		   : r.rlim_cur;
}

uint64_t
memory_mapping_limit(void)
{
	uint64_t mapped = resource_limit(RLIMIT_AS);
	uint64_t data = resource_limit(RLIMIT_DATA);

	return mapped && (!data || mapped < data) ? mapped : data;
}

/* The bytes that may still be taken; negative within the headroom. */
static int64_t
left(uint64_t bytes, uint64_t limit)
{
	uint64_t headroom = limit / 8 < HEADROOM ? limit / 8 : HEADROOM;

	return !limit || limit > INT64_MAX
		   ? INT64_MAX
		   : (int64_t)(limit - headroom) - (int64_t)bytes;
}

/* Resource limits are read each time, because prlimit can change them. */
static bool
has_room(uint64_t more)
{
	uint64_t mapped_max = resource_limit(RLIMIT_AS);
	uint64_t data_max = resource_limit(RLIMIT_DATA);
	uint64_t size[FIELDS];
	char line[160] = "", *at = line;
	int64_t mappable, missing = (int64_t)memory_reserve_missing();
	bool room;

	if (pread(statm, line, sizeof line - 1, 0) <= 0)
		return true;
	for (int i = 0; i < FIELDS; i++)
		size[i] = strtoull(at, &at, 10) * (uint64_t)getpagesize();
	mappable = left(size[MAPPED], mapped_max);
	if (mappable > left(size[DATA], data_max))
		mappable = left(size[DATA], data_max);
	/* Libraries do not retry, so they get the reserve in advance. */
	if (mappable < 0)
		(void)memory_reserve_spend(NULL, 0);
	room = mappable - missing >= (int64_t)more &&
	       left(size[RESIDENT] - size[FILE_BACKED], resident_max) >=
		   (int64_t)more &&
	       (!missing || memory_reserve_restore());
	atomic_store(&was_critical, missing && mappable < 0);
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

void
memory_measure(void)
{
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
	return (atomic_load(&was_short) || memory_reserve_missing()) &&
	       !has_room(0);
}

bool
memory_is_critical(void)
{
	return atomic_load(&was_critical);
}

bool
memory_limits_mappings(void)
{
	return atomic_load(&limits_mappings);
}
