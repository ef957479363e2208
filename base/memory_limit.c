/* Reads the limits of the machine and of the cgroups. */
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/cgroup.h"
#include "base/memory.h"

static uint64_t
machine_bytes(const char *root)
{
	static const char key[] = "MemTotal:";
	char path[PATH_MAX], line[256];
	uint64_t bytes = 0;
	FILE *f;

	(void)snprintf(path, sizeof path, "%s/proc/meminfo", root);
	f = fopen(path, "re");
	if (!f)
		return 0;
	while (!bytes && fgets(line, sizeof line, f))
		if (strncmp(line, key, sizeof key - 1) == 0)
			bytes = strtoull(line + sizeof key - 1, NULL, 10) << 10;
	fclose(f);
	return bytes;
}

static uint64_t
cgroup_bytes(const char *dir, bool unified)
{
	if (!unified)
		return cgroup_number(dir, "memory.limit_in_bytes", 0);
	return least_limit(cgroup_number(dir, "memory.max", 0),
	    cgroup_number(dir, "memory.high", 0));
}

uint64_t
memory_limit(const char *root)
{
	return least_limit(
	    machine_bytes(root), cgroup_limit(root, "memory", cgroup_bytes));
}
