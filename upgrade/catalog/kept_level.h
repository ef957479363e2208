/* The compatibility level that a database keeps through a raise of the feature
 * level (doc/internals/level-raise.md). It is the default of EX_COMPAT_SETTING
 * there, so every other source of that parameter takes precedence. */
#ifndef UPGRADE_CATALOG_KEPT_LEVEL_H
#define UPGRADE_CATALOG_KEPT_LEVEL_H

#include "cluster/catalog.h"

/* The level of the release whose behaviour a cluster at `level` has. */
uint32_t ex_release_level(uint32_t level);
/* The database's default level, or 0 for that of this release. It is the same
 * before, during and after a raise. */
uint32_t ex_kept_level(const struct cl_catalog *c, uint32_t database);
/* For a raise from level `from`: gives each value `current` in a list of stored
 * settings the number that it stood for. Returns whether there was one. */
bool ex_pin_current(struct arena *a, struct str *list, uint32_t from);

#endif
