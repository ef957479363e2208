/* Files of a backup that other processes write (doc/internals/backup.md).
 *
 * The backup's writer puts a *marker* into the store, and hands out an
 * invitation. A guest that finds the marker writes one file, under a number
 * that is used only once, and returns its entry for the manifest. Files whose
 * entries the writer has not adopted are removed, by the writer or by the
 * guest.
 *
 * The rules of backup.h for blocking, memory and errors apply. */
#ifndef CLUSTER_BACKUP_EXPORT_H
#define CLUSTER_BACKUP_EXPORT_H

#include "cluster/backup/backup.h"

/* ---- the writer, whose backup must have pieces and a tag ---- */

/* Writes the marker, and appends the invitation to `out`. */
struct err *cl_backup_invite(
    struct cl_backup *b, struct arena *a, struct buf *out);
/* Adds a guest's file, which has rows of that table. Blocks only with `check`,
 * to read the file's ends. */
struct err *cl_backup_adopt(struct cl_backup *b, struct arena *a,
    uint32_t table, struct str entry, bool check);
/* Forgets the adopted files of a table. Does not block. */
void cl_backup_disown(struct cl_backup *b, uint32_t table);

/* ---- a guest ---- */

struct cl_invitation {
	struct str address;
	uint32_t base;
	uint64_t tag;
	cl_stamp stamp;
	uint64_t key_id; /* see filestore_key_id */
};

/* Does not block. Returns false if the bytes are malformed. */
bool cl_invitation_get(struct cur *c, struct cl_invitation *out);

/* The first byte of what a guest tells the writer about some rows. */
enum cl_export_output {
	CL_EXPORT_FILE = 1, /* then the entry of their file, if there are any */
	CL_EXPORT_ROWS = 2, /* then each key and value, with its length */
	/* They were not written. Then 1 if the store's error may be temporary,
	 * and its message with a length. */
	CL_EXPORT_FAILED = 3
};

struct cl_export;

/* Checks that `s` is the invitation's store, and that the backup still runs.
 * `since` is the result of cl_backup_inherits. The export lives in `a`, which
 * must be a root, and which also has its errors. */
struct err *cl_export_begin(struct filestore *s, struct arena *a,
    const struct cl_invitation *to, uint64_t number, cl_stamp since,
    struct cl_export **out);
struct err *cl_export_add(
    struct cl_export *x, struct str key, struct str value);
/* Makes the file durable. *entry is empty if there were no rows. */
struct err *cl_export_finish(struct cl_export *x, struct str *entry);
/* Removes the file, after an error. */
void cl_export_discard(struct cl_export *x);

#endif
