/* Reads the rows of a base, other than the catalog's, in key order. It opens a
 * piece only when its keys are due, and fetches the rows that an incremental
 * backup inherits from its ancestors. */
#ifndef CLUSTER_BACKUP_MERGE_INT_H
#define CLUSTER_BACKUP_MERGE_INT_H

#include "cluster/backup/format_int.h"

/* Backups in a line of incremental ones, including the full one. */
#define CL_LAYERS_MAX 100u

struct cl_merge;

/* A piece, or a whole file of a manifest that has no pieces. */
struct cl_part {
	uint32_t file;
	const struct cl_piece *piece;
};

/* One backup in the line. */
struct cl_layer {
	struct filestore *store;
	struct cl_manifest manifest;
	struct cl_part *parts; /* by first key */
	uint32_t n_parts;
};

/* Reads the manifests of the ancestors. The merge and its errors live in `a`,
 * and `m` must last as long. */
struct err *cl_merge_open(struct filestore *s, struct arena *a, uint32_t base,
    const struct cl_manifest *m, struct cl_merge **out);
/* Starts a merge without layers. The caller adds them, the newest first. Only
 * the last one has no parent. */
struct cl_merge *cl_merge_new(struct arena *a, uint32_t base);
void cl_merge_add(
    struct cl_merge *m, struct filestore *s, const struct cl_manifest *of);
uint32_t cl_merge_layers(const struct cl_merge *m);
const struct cl_layer *cl_merge_layer(const struct cl_merge *m, uint32_t i);
/* See cl_cut_piece. */
const struct cl_piece *cl_merge_piece(const struct cl_merge *m, uint32_t i);
/* Checks that the files of all these backups are there. */
struct err *cl_merge_check(struct cl_merge *m);
/* Skips the pieces that are not open yet, and that `wants` rejects. */
void cl_merge_select(struct cl_merge *m, cl_piece_filter *wants, void *arg);
void cl_merge_rewind(struct cl_merge *m);
/* Gives views that are valid until the next call. At the end key->len is 0. */
struct err *cl_merge_next(
    struct cl_merge *m, struct str *key, struct str *value);

/* The merge of a cut's base, and that base's number. */
struct cl_cut;
const struct cl_merge *cl_cut_merge(const struct cl_cut *c, uint32_t *base);

#endif
