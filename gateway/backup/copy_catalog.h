/* Reading the catalog's own rows, as of a past time. */
#ifndef GATEWAY_BACKUP_COPY_CATALOG_H
#define GATEWAY_BACKUP_COPY_CATALOG_H

#include "gateway/backup/copy.h"

/* Catalog objects in the order of their stamps; deleted ones are included. */
struct gw_catalog_versions {
	const struct cl_object **items;
	uint32_t n;
};

/* These two replace c->tables and c->names, in `a`. */

/* Sets c->catalog to the catalog as of c->until, for as long as `a` lives. It
 * shares what it can with the worker's (cluster/catalog_rebase.h). */
struct err *gw_copy_catalog(
    struct gw_job *j, struct arena *a, struct gw_copy *c);
/* Reads the versions in the copy's interval into `memory`. */
struct err *gw_copy_catalog_versions(struct gw_job *j, struct arena *a,
    struct gw_copy *c, struct arena *memory, struct gw_catalog_versions *out);

/* Returns a reference to an equal catalog. Unless `c` is far behind, that one
 * has no copies of its own of the objects that the worker's catalog has. */
struct cl_catalog *gw_copy_share_catalog(
    const struct gw_job *j, struct cl_catalog *c);

#endif
