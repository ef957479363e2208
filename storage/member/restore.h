/* Fills an empty data directory from a backup or an archive, as a node of a
 * new cluster (doc/manual/restore.md).
 *
 * No node runs meanwhile.  The result looks like a node that has formed a
 * cluster and applied one entry in each group, with the stamp of the cut. */
#ifndef STORAGE_MEMBER_RESTORE_H
#define STORAGE_MEMBER_RESTORE_H

#include "base/engine.h"
#include "cluster/backup/reader.h"
#include "storage/engine/engine_wt.h"
#include "storage/member/restore_checkpoint.h"
#include "storage/member/restore_nodes.h"

/* Opens an engine as engine_wt_open_bulk does. */
typedef struct err *st_bulk_opener(struct world *w, struct arena *a,
    const struct engine_config *conf, struct engine **out,
    struct engine_bulk *bulk);
/* In a fiber: opens the engine in conf->dir, writes this node's rows of the
 * cut, and closes the engine. It bulk-loads rows and index entries as long as
 * the keys of the base's rows rise. The node's identity is written last. After
 * an error or a crash the caller must discard the engine's files. Without
 * `nodes`, this node is the only one. With `checkpoints`, the cut must have
 * pieces, and the files may stay once there is a checkpoint. */
struct err *st_restore_bulk(struct world *w, struct arena *a,
    const struct st_conf *conf, const struct st_restore_nodes *nodes,
    struct cl_cut *cut, st_bulk_opener *open_bulk,
    struct st_checkpoints *checkpoints, bool keeps_zones);

/* The new directory, with all rows but without an identity. */
struct st_restored {
	struct engine *engine;
	const struct cl_catalog *catalog;
};

struct st_restore_input {
	struct st_checkpoints *checkpoints; /* may be NULL */
	cl_stamp stamp;                     /* at or above those of all rows */
	const uint8_t *cluster; /* the id of the cluster that had the rows */
	/* As cl_cut_next. */
	struct err *(*next)(void *arg, struct str *key, struct str *value);
	/* Whether keys rise from here on. NULL: they do after the catalog. */
	bool (*rising)(void *arg);
	/* If it is set, `next` gives an empty key after the catalog's rows. The
	 * other rows follow once this has got the new catalog. */
	struct err *(*begin)(void *arg, const struct cl_catalog *catalog);
	/* May change the rows, or fail the restore. May be NULL. */
	struct err *(*finish)(void *arg, const struct st_restored *target);
	void *arg;
	struct cl_omissions omitted;          /* tables that stay empty */
	const struct st_restore_nodes *nodes; /* NULL: this one alone */
	bool keeps_zones; /* fail if a table would go to other zones than its
			     own */
	/* The layout takes its sizes from the cut, or else from these pieces,
	 * which are in key order. */
	struct cl_cut *cut;
	const struct cl_piece *pieces;
	uint32_t n_pieces;
};
/* As st_restore_bulk, for rows of any origin. `open_bulk` may be NULL. */
struct err *st_restore_rows(struct world *w, struct arena *a,
    const struct st_conf *conf, const struct st_restore_input *in,
    st_bulk_opener *open_bulk);

#endif
