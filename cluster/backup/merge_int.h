/* Reads the rows of a base, other than the catalog's, in key order. It opens a
 * piece only when its keys are due, and fetches the rows that an incremental
 * backup inherits from its ancestors. */
#ifndef CLUSTER_BACKUP_MERGE_INT_H
#define CLUSTER_BACKUP_MERGE_INT_H

#include "cluster/backup/format_int.h"

/* Backups in a line of incremental ones, including the full one. */
#define CL_LAYERS_MAX 100u

struct cl_merge;

/* Reads the manifests of the ancestors. The merge and its errors live in `a`,
 * and `m` must last as long. */
struct err *cl_merge_open(struct filestore *s, struct arena *a, uint32_t base,
    const struct cl_manifest *m, struct cl_merge **out);
uint32_t cl_merge_layers(const struct cl_merge *m);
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

#endif
