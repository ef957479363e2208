/* The versions of an extension, and the scripts that lead between them. The
 * names of versions have no order. A path is the shortest one, and ties are
 * broken as in PostgreSQL. */
#ifndef GATEWAY_EXTENSION_VERSIONS_H
#define GATEWAY_EXTENSION_VERSIONS_H

#include "base/err.h"

#define GW_VERSIONS_MAX 1000u
#define GW_SCRIPTS_MAX  10000u

struct gw_version {
	const char *name;
	bool has_script; /* that installs it directly */
	/* The version whose script begins its installation; NULL: none. */
	struct gw_version *origin;
	/* The rest belongs to versions.c. */
	struct gw_version **next, *previous;
	uint32_t n_next, next_cap, distance, origin_distance;
};

struct gw_versions {
	struct gw_version **items; /* by name, after gw_versions_finish */
	uint32_t n, cap, n_scripts;
	struct gw_version **queue;
};

/* A list of versions, including the first and the last. Empty: no path. */
struct gw_version_path {
	const char **names;
	uint32_t n;
};

/* Adds the script with the middle part "1.0" or "1.0--1.1" in its file name,
 * and ignores a malformed one. 54000 beyond the limits. */
struct err *gw_versions_add(
    struct arena *a, struct gw_versions *all, struct str part);
/* Must follow the last script. */
void gw_versions_finish(struct arena *a, struct gw_versions *all);

struct gw_version_path gw_install_path(
    struct arena *a, struct gw_versions *all, const char *to);
struct gw_version_path gw_update_path(
    struct arena *a, struct gw_versions *all, const char *from, const char *to);

/* Finds all update paths from one version, which gw_path_found then returns. */
void gw_paths_search(struct gw_versions *all, struct gw_version *from);
struct gw_version_path gw_path_found(
    struct arena *a, const struct gw_version *to);

#endif
