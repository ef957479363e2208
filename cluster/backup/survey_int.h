/* What a directory holds, as the readers of cuts need to know it. */
#ifndef CLUSTER_BACKUP_SURVEY_INT_H
#define CLUSTER_BACKUP_SURVEY_INT_H

#include "cluster/backup/format_int.h"
#include "cluster/backup/reader.h"

/* Reads HEAD, or describes a plain backup as one chain. There is at least one
 * chain. */
struct err *cl_survey_chains(
    struct filestore *s, struct arena *a, struct cl_head *h);
/* Reads the manifest of a chain's base, and checks it against the chain. */
struct err *cl_survey_manifest(struct filestore *s, struct arena *a,
    const struct cl_chain *chain, struct cl_manifest *m);
/* As cl_backup_verify, but reads only the ends of files. */
struct err *cl_survey_ends(
    struct filestore *s, struct arena *a, struct cl_backup_report *r);
/* Returns the last stamp of a restorable period that ends within a Unix
 * microsecond, or 0. */
cl_stamp cl_survey_end_within(
    struct filestore *s, struct arena *a, uint64_t us);
/* Adds the times that can be restored to an error, as its detail. Reads only
 * the ends of files. */
struct err *cl_survey_explain(struct filestore *s, struct err *e);

#endif
