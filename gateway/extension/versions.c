#include "gateway/extension/versions.h"

#include <stdlib.h>

#include "gateway/extension/control.h"

#define UNREACHED UINT32_MAX

static struct gw_version *
find(const struct gw_versions *all, struct str name)
{
	for (uint32_t i = 0; i < all->n; i++)
		if (str_eq(str_c(all->items[i]->name), name))
			return all->items[i];
	return NULL;
}

static struct gw_version *
intern(struct arena *a, struct gw_versions *all, struct str name)
{
	struct gw_version *v = find(all, name);

	if (v)
		return v;
	v = NEW(a, struct gw_version);
	v->name = arena_cstr(a, name);
	all->items = arena_more(
	    a, all->items, all->n, &all->cap, sizeof(struct gw_version *));
	return all->items[all->n++] = v;
}

struct err *
gw_versions_add(struct arena *a, struct gw_versions *all, struct str part)
{
	const char *dashes = memmem(part.p, part.len, "--", 2);
	const struct str first =
	    str_of(part.p, dashes ? (size_t)(dashes - part.p) : part.len);
	const struct str second = str_skip(part, first.len + 2);
	struct gw_version *from;

	if (!str_utf8(part, NULL) || gw_check_version_name(a, first) ||
	    (dashes && gw_check_version_name(a, second)))
		return NULL;
	from = intern(a, all, first);
	from->has_script |= !dashes;
	if (dashes) {
		from->next = arena_more(a, from->next, from->n_next,
		    &from->next_cap, sizeof(struct gw_version *));
		from->next[from->n_next++] = intern(a, all, second);
	}
	if (all->n > GW_VERSIONS_MAX || ++all->n_scripts > GW_SCRIPTS_MAX)
		return ERR(a, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
		    "an extension can have at most %u versions and %u scripts",
		    GW_VERSIONS_MAX, GW_SCRIPTS_MAX);
	return NULL;
}

/* A breadth-first search. An installation does not pass through a version that
 * has a script of its own. */
static void
search(struct gw_versions *all, struct gw_version *from, bool installing)
{
	uint32_t n = 0;

	for (uint32_t i = 0; i < all->n; i++) {
		all->items[i]->distance = UNREACHED;
		all->items[i]->previous = NULL;
	}
	from->distance = 0;
	all->queue[n++] = from;
	for (uint32_t at = 0; at < n; at++) {
		struct gw_version *v = all->queue[at];

		for (uint32_t i = 0; i < v->n_next; i++) {
			struct gw_version *to = v->next[i];

			if (installing && to->has_script)
				continue;
			if (to->distance == UNREACHED) {
				to->distance = v->distance + 1;
				to->previous = v;
				all->queue[n++] = to;
			} else if (to->distance == v->distance + 1 &&
				   strcmp(v->name, to->previous->name) < 0) {
				to->previous = v;
			}
		}
	}
}

static int
by_name(const void *left, const void *right)
{
	const struct gw_version *const *x = left, *const *y = right;

	return strcmp((*x)->name, (*y)->name);
}

/* Of two origins at the same distance, the later name wins. */
void
gw_versions_finish(struct arena *a, struct gw_versions *all)
{
	all->queue = NEW_N(a, struct gw_version *, all->n + 1);
	if (all->n)
		qsort(all->items, all->n, sizeof(struct gw_version *), by_name);
	for (uint32_t i = 0; i < all->n; i++) {
		if (!all->items[i]->has_script)
			continue;
		search(all, all->items[i], true);
		for (uint32_t k = 0; k < all->n; k++) {
			struct gw_version *v = all->items[k];

			if (v->distance == UNREACHED ||
			    (v->origin && v->origin_distance < v->distance))
				continue;
			v->origin = all->items[i];
			v->origin_distance = v->distance;
		}
	}
}

void
gw_paths_search(struct gw_versions *all, struct gw_version *from)
{
	search(all, from, false);
}

struct gw_version_path
gw_path_found(struct arena *a, const struct gw_version *to)
{
	struct gw_version_path path = {0};

	if (to->distance == UNREACHED)
		return path;
	path.n = to->distance + 1;
	path.names = NEW_N(a, const char *, path.n);
	for (; to; to = to->previous)
		path.names[to->distance] = to->name;
	return path;
}

struct gw_version_path
gw_install_path(struct arena *a, struct gw_versions *all, const char *to)
{
	const struct gw_version *v = find(all, str_c(to));

	if (!v || !v->origin)
		return (struct gw_version_path){0};
	search(all, v->origin, true);
	return gw_path_found(a, v);
}

struct gw_version_path
gw_update_path(
    struct arena *a, struct gw_versions *all, const char *from, const char *to)
{
	struct gw_version *first = find(all, str_c(from));
	const struct gw_version *last = find(all, str_c(to));

	if (!first || !last)
		return (struct gw_version_path){0};
	search(all, first, false);
	return gw_path_found(a, last);
}
