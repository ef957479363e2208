/* Converts catalog objects to a higher feature level
 * (doc/internals/level-raise.md). Nodes and gateways share this. */
#ifndef UPGRADE_CATALOG_CONVERT_H
#define UPGRADE_CATALOG_CONVERT_H

#include "cluster/ddl.h"

/* Adds the new level to a change, with as much of the conversion as fits. With
 * the present level, it continues an unfinished conversion. Returns false if it
 * has added nothing but an unchanged cluster object. `mock_secret` is for a
 * cluster that has none yet. */
bool ex_raise_level(
    struct arena *a, struct cl_ddl *d, uint32_t level, struct str mock_secret);
/* Converts the objects that a transaction has copied from a catalog of level
 * `from`. The keys of `ids` are theirs. Returns whether any has changed. */
struct map;
bool ex_convert_copies(
    struct arena *a, struct cl_ddl *d, uint32_t from, const struct map *ids);
/* Returns a copy of a session's temporary objects, for a raise from
 * EX_FORMER_VALUES. Nothing in it relies on a stored result that may have
 * changed. `all` has them with the shared objects. */
struct cl_catalog *ex_convert_temporary(struct arena *a,
    const struct cl_catalog *temp, const struct cl_catalog *all);
/* The level to which all objects of the catalog have been converted. */
uint32_t ex_converted_level(const struct cl_catalog *c);
/* Adds an event that says what has become of the object. */
void ex_upgrade_log(struct arena *a, struct cl_ddl *d,
    const struct cl_catalog *c, const struct cl_object *o, const char *what);

#endif
