/* The checkpoints from which an interrupted restore continues
 * (doc/internals/backup.md). Real world only.
 *
 * A checkpoint is a key of the base: the engine has all earlier rows of the cut
 * on disk. It is kept in the file that marks the directory (datadir.h), in
 * format 1:
 *
 *   format (1) | hash of the input (8) | key with its length | checksum (8) */
#ifndef STORAGE_MEMBER_RESTORE_CHECKPOINT_H
#define STORAGE_MEMBER_RESTORE_CHECKPOINT_H

#include "cluster/backup/reader.h"
#include "storage/member/restore_nodes.h"

struct st_checkpoints {
	uint64_t interval_us;
	uint64_t input; /* from st_checkpoint_input */
	int marker;
	struct str found; /* read at startup; empty if there was none */
	bool any;         /* the file may have a checkpoint */
};

/* Returns a hash of all that decides which rows a node loads. */
uint64_t st_checkpoint_input(struct arena *a, const struct st_conf *conf,
    const struct st_restore_nodes *nodes, const struct cl_cut *cut);
/* Sets c->found if the file has an intact checkpoint of the same input. */
void st_checkpoint_load(struct st_checkpoints *c, struct arena *a);
struct err *st_checkpoint_save(
    struct st_checkpoints *c, struct arena *a, struct str key);

#endif
