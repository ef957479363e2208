#include "base/cgroup.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/arena.h"

#define LINE_MAX_BYTES 4096

struct search {
	struct arena *arena;
	const char *root, *controller;
	uint64_t (*limit_of)(const char *dir, bool unified);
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

uint64_t
cgroup_number(const char *dir, const char *name, unsigned word)
{
	char path[PATH_MAX], line[64], *rest = NULL;
	FILE *f = NULL;

	if (snprintf(path, sizeof path, "%s/%s", dir, name) < PATH_MAX)
		f = fopen(path, "re");
	if (f)
		rest = fgets(line, sizeof line, f);
	finish(f);
	for (; word > 0; word--)
		(void)strsep(&rest, " ");
	return rest && *rest != '-' ? strtoull(rest, NULL, 10) : 0;
}

static bool
lists_controller(const struct search *s, char *names)
{
	const char *name;

	while ((name = strsep(&names, ",")))
		if (strcmp(name, s->controller) == 0)
			return true;
	return false;
}

/* This process's cgroup in the unified hierarchy, or in that of v1's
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
		if (path && (unified ? !*controllers
				     : lists_controller(s, controllers)))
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
		s->least = least_limit(s->least,
		    s->limit_of(
			arena_printf(s->arena, "%s%s", s->root, dir), unified));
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
	else if (strcmp(type, "cgroup") == 0 && lists_controller(s, after))
		read_hierarchy(s, false, top, mount);
}

uint64_t
cgroup_limit(const char *root, const char *controller,
    uint64_t (*limit_of)(const char *dir, bool unified))
{
	struct search s = {.arena = arena_new(NULL, "sizing"),
	    .root = root,
	    .controller = controller,
	    .limit_of = limit_of};
	FILE *mounts = open_below(&s, "/proc/self", "mountinfo");

	s.line = arena_alloc(s.arena, LINE_MAX_BYTES);
	while (next_line(&s, mounts))
		read_mount(&s, arena_strdup(s.arena, s.line));
	finish(mounts);
	arena_free(s.arena);
	return s.least;
}
