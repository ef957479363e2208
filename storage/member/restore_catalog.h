/* The catalog of a restored cluster: that of the cut, with the new nodes. */
#ifndef STORAGE_MEMBER_RESTORE_CATALOG_H
#define STORAGE_MEMBER_RESTORE_CATALOG_H

#include "cluster/backup/reader.h"
#include "cluster/msg.h"
#include "storage/member/restore_nodes.h"
#include "storage/state/ids.h"

/* The only voter of the catalog, until its leader adds others. */
#define ST_RESTORED_MEMBER 1u
/* The index of the entry that each group has applied, and so the catalog's
 * version. */
#define ST_RESTORED_INDEX 1u

struct st_restored_catalog {
	/* The caller sets these. */
	struct world *world;
	struct arena *arena;
	const struct st_conf *conf;
	const struct st_restore_nodes *nodes;
	const struct cl_cut *cut;      /* needed only for several nodes */
	const struct cl_piece *pieces; /* in place of a cut's */
	uint32_t n_pieces;
	cl_stamp stamp; /* of the cut */

	uint8_t cluster[16]; /* the new id; set when it is finished */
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
/* Whether this node has a replica of the group. */
bool st_restored_has(const struct st_restored_catalog *r, struct st_gid gid);

#endif
