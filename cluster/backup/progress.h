/* Checkpoints of a running backup, from which another writer can continue it
 * (doc/internals/backup.md).
 *
 * The file PROGRESS has the writer's term, the finished files and the positions
 * of the remaining work. It changes only by compare-and-swap. A manifest lists
 * exactly the files of the last checkpoint, which has no positions. So all
 * writers that get that far remove and write the same files.
 *
 * The rules of backup.h for blocking, memory and errors apply. */
#ifndef CLUSTER_BACKUP_PROGRESS_H
#define CLUSTER_BACKUP_PROGRESS_H

#include "cluster/backup/backup.h"

/* Each term has its own numbers for files. */
#define CL_BACKUP_TERMS_MAX    64u
#define CL_BACKUP_TERM_NUMBERS (1u << 25)

struct cl_backup_progress {
	struct cl_backup_source source;
	struct cl_omissions omitted;
	struct str positions;
};

/* Finishes the open files, and stores a checkpoint. The backup must have a tag
 * and pieces. 55006: another writer has taken over. After 0A000, for a store
 * without conditional writes, the backup can go on without checkpoints. */
struct err *cl_backup_checkpoint(
    struct cl_backup *b, struct arena *a, struct str positions);

/* Checks that the store has the backup with this tag: 58P01 if not. It also
 * fails if this process lacks the key. *ended: the backup has its manifest, and
 * no checkpoint. Only then is *omitted set, in `a`. */
struct err *cl_backup_find(struct filestore *s, struct arena *a, uint64_t tag,
    bool *ended, struct cl_omissions *omitted);

/* A backup without a record in the catalog, whose writer has stopped. */
struct cl_unfinished {
	uint32_t base; /* of an archive, or 0 */
	uint32_t term; /* 0: there is none */
	struct cl_backup_source source;
};
/* Looks for the checkpoint of such a backup. An unreadable one counts as none,
 * and so does one that has outlasted many writers. */
struct cl_unfinished cl_backup_unfinished(
    struct filestore *s, struct arena *a, uint32_t base);
/* After its failure: keeps other writers from continuing such a backup, so
 * that cl_backup_free may remove the files. If it is too late, they stay. */
void cl_backup_withdraw(struct cl_backup *b);

/* Fences the writers of earlier terms. *from lives as long as the writer.
 * 55006: a later term has begun. */
struct err *cl_backup_resume(struct filestore *s, struct arena *a,
    uint32_t base, uint64_t tag, uint32_t term, struct cl_backup_progress *from,
    struct cl_backup **out);

/* Whether the manifest may appear although this writer has failed. */
bool cl_backup_is_in_doubt(const struct cl_backup *b);
/* Makes cl_backup_free keep the files that another writer may need. Neither
 * function blocks. */
void cl_backup_leave(struct cl_backup *b);

#endif
