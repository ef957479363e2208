/* Reads the limits of the machine and of the cgroups. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/arena.h"
#include "base/memory.h"

#define LINE_MAX_BYTES 4096

struct search {
	struct arena *arena;
	const char *root;
	char *line;     /* LINE_MAX_BYTES */
	uint64_t least; /* 0: no limit so far */
};

static FILE *
open_below(const struct search *s, const char *dir, const char *name)
{
	return fopen(
	    arena_printf(s->arena, "%s%s/%s", s->root, dir, name), "re");
}

static bool
next_line(struct search *s, FILE *f)
{
	if (!f || !fgets(s->line, LINE_MAX_BYTES, f))
		return false;
	s->line[strcspn(s->line, "\n")] = 0;
	return true;
}

static void
finish(FILE *f)
{
	if (f)
		fclose(f);
}

static void
note(struct search *s, uint64_t bytes)
{
	if (bytes && (!s->least || bytes < s->least))
		s->least = bytes;
}

static void
read_machine(struct search *s)
{
	static const char key[] = "MemTotal:";
	FILE *f = open_below(s, "/proc", "meminfo");

	while (next_line(s, f))
		if (strncmp(s->line, key, sizeof key - 1) == 0)
			note(s, strtoull(s->line + sizeof key - 1, NULL, 10)
				    << 10);
	finish(f);
}

/* "max", which means no limit, reads as 0. */
static void
read_limit(struct search *s, const char *dir, const char *name)
{
	FILE *f = open_below(s, dir, name);

	if (next_line(s, f))
		note(s, strtoull(s->line, NULL, 10));
	finish(f);
}

static bool
lists_memory(char *names)
{
	const char *name;

	while ((name = strsep(&names, ",")))
		if (strcmp(name, "memory") == 0)
			return true;
	return false;
}

/* This process's cgroup in the unified hierarchy, or in that of v1's memory
 * controller. A line reads "id:controllers:path". */
static const char *
own_cgroup(struct search *s, bool unified)
{
	FILE *f = open_below(s, "/proc/self", "cgroup");
	const char *found = NULL;

	while (!found && next_line(s, f)) {
		char *path = s->line, *controllers;

		(void)strsep(&path, ":");
		controllers = strsep(&path, ":");
		if (path &&
		    (unified ? !*controllers : lists_memory(controllers)))
			found = arena_strdup(s->arena, path);
	}
	finish(f);
	return found;
}

/* The cgroup `top` is mounted at `mount`. A container sees no more than that.
 */
static void
read_hierarchy(
    struct search *s, bool unified, const char *top, const char *mount)
{
	const char *own = own_cgroup(s, unified);
	size_t n = strcmp(top, "/") == 0 ? 0 : strlen(top);
	char *dir, *slash;

	if (!own)
		return;
	dir = arena_printf(
	    s->arena, "%s%s", mount, strncmp(own, top, n) == 0 ? own + n : "");
	do {
		read_limit(
		    s, dir, unified ? "memory.max" : "memory.limit_in_bytes");
		if (unified)
			read_limit(s, dir, "memory.high");
		slash = strrchr(dir + strlen(mount), '/');
		if (slash)
			*slash = 0;
	} while (slash);
}

/* A line reads "id parent device top mount ... - type source options". */
static void
read_mount(struct search *s, char *line)
{
	char *after = strstr(line, " - ");
	const char *top, *mount, *type;

	if (!after)
		return;
	*after = 0;
	after += 3;
	for (int i = 0; i < 3; i++)
		(void)strsep(&line, " ");
	top = strsep(&line, " ");
	mount = strsep(&line, " ");
	type = strsep(&after, " ");
	(void)strsep(&after, " ");
	if (!top || !mount || !type)
		return;
	if (strcmp(type, "cgroup2") == 0)
		read_hierarchy(s, true, top, mount);
	else if (strcmp(type, "cgroup") == 0 && lists_memory(after))
		read_hierarchy(s, false, top, mount);
}

uint64_t
memory_limit(const char *root)
{
	struct search s = {.arena = arena_new(NULL, "sizing"), .root = root};
	FILE *mounts = open_below(&s, "/proc/self", "mountinfo");

	s.line = arena_alloc(s.arena, LINE_MAX_BYTES);
	read_machine(&s);
	while (next_line(&s, mounts))
		read_mount(&s, arena_strdup(s.arena, s.line));
	finish(mounts);
	arena_free(s.arena);
	return s.least;
}
