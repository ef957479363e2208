/* The catalog of a restored cluster: that of the cut, with one new node. */
#ifndef STORAGE_MEMBER_RESTORE_CATALOG_H
#define STORAGE_MEMBER_RESTORE_CATALOG_H

#include "cluster/catalog.h"
#include "cluster/msg.h"
#include "storage/node.h"

#define ST_RESTORED_MEMBER 1u
/* The index of the entry that each group has applied, and so the catalog's
 * version. */
#define ST_RESTORED_INDEX 1u

struct st_restored_catalog {
	/* The caller sets these. */
	struct world *world;
	struct arena *arena;
	const struct st_conf *conf;
	uint8_t cluster[16]; /* the new id */
	cl_stamp stamp;      /* of the cut */

	struct cl_row *rows; /* of the new catalog, in no order */
	uint32_t n_rows, cap_rows;
	const struct cl_object **objects; /* for the next snapshot */
	uint32_t n, cap;
	const struct cl_catalog *catalog; /* set when it is finished */
};

/* Takes a row of the cut's CL_TABLE_OBJECTS or CL_TABLE_NAMES. */
struct err *st_restored_catalog_add(
    struct st_restored_catalog *r, struct str key, struct str value);
struct err *st_restored_catalog_finish(struct st_restored_catalog *r);
/* Whether the pins name exactly one node, which had the new node's alias. */
bool st_restore_keeps_pin(const struct st_conf *conf,
    const struct cl_catalog *old, const struct cl_placement *p);

#endif
