/* Writing a backup: all rows of a cluster as of one stamp (cluster/README.md).
 *
 * Functions block unless their comment says otherwise, so a fiber calls them
 * through filestore_offload.  Writers own their memory; `a` is only for errors.
 * After an error the only valid call is the one that frees the writer. */
#ifndef CLUSTER_BACKUP_BACKUP_H
#define CLUSTER_BACKUP_BACKUP_H

#include "base/filestore.h"
#include "cluster/backup/omission.h"
#include "cluster/stamp.h"

#define CL_BACKUP_NAME 256u

/* The cluster and the stamp that a backup was taken from. */
struct cl_backup_source {
	uint8_t cluster[16];
	uint32_t level; /* feature level */
	cl_stamp stamp;
	/* Unless it is 0, a random number that is part of the file names, so
	 * that late requests of another backup to the same address miss these
	 * files. */
	uint64_t tag;

	/* The rest needs CL_FEATURE_BACKUP_PIECES. */
	uint32_t database; /* the only one that has rows here; 0: all have */
	char database_name[CL_BACKUP_NAME];
	/* Of an incremental backup: the folder beside it that has its parent,
	 * and the checksum of the parent's manifest. */
	char parent[CL_BACKUP_NAME];
	uint64_t parent_checksum;
};

struct cl_backup_totals {
	uint64_t rows;
	uint64_t bytes;  /* of keys and values */
	uint64_t stored; /* bytes in files */
};

/* Whether the key is of CL_TABLE_OBJECTS or CL_TABLE_NAMES. */
bool cl_key_is_catalog(struct str key);

#define CL_BACKUP_STREAMS_MAX 64u

struct cl_backup;
/* Writes its own files. Different streams may run on different threads. */
struct cl_backup_stream;

/* Starts a backup, and locks the store until cl_backup_free. 58P02: the store
 * is not empty. 55006: it is locked. */
struct err *cl_backup_begin(struct filestore *s, struct arena *a,
    const struct cl_backup_source *source, struct cl_backup **out);
/* Makes the backup incremental, before its first row. 22023: the backup at that
 * address cannot be its parent. */
struct err *cl_backup_set_parent(
    struct cl_backup *b, struct arena *a, const char *address);
/* Stores all rows after all, unless the parent is later than that stamp. */
void cl_backup_distrust_parent(struct cl_backup *b, cl_stamp until);
/* Returns the stamp up to which the parent has the table's rows, so that this
 * backup stores only their keys; or 0. Does not block. */
cl_stamp cl_backup_inherits(const struct cl_backup *b, uint32_t table);
/* Returns an empty value for a row that a parent as of `since` has. Does not
 * block. */
struct str cl_rows_unless_inherited(struct str value, cl_stamp since);
/* Adds a stream, which ends with the backup. Does not block. */
struct cl_backup_stream *cl_backup_stream(struct cl_backup *b);
/* Adds a live row: its whole key, and its value with its stamp, which is at
 * most the backup's. Rows may come in any order, but each key only once; a
 * restore is fastest if the keys of each stream rise. Blocks about once
 * a megabyte. XX001: the row is malformed or too new. */
struct err *cl_backup_add(struct cl_backup_stream *s, struct arena *a,
    struct str key, struct str value);
/* As cl_backup_add, but chooses or adds a stream in which the key rises. For
 * rows that come as n interleaved rising sequences it needs at most n streams.
 * Beyond CL_BACKUP_RUNS_MAX, the keys of the last stream do not rise. */
#define CL_BACKUP_RUNS_MAX 32u
struct err *cl_backup_put(
    struct cl_backup *b, struct arena *a, struct str key, struct str value);
/* Returns what the streams have been given so far. Does not block. */
struct cl_backup_totals cl_backup_totals(const struct cl_backup *b);
/* Records the tables that the backup lacks. Does not block. */
void cl_backup_omit(struct cl_backup *b, const struct cl_omissions *omitted);
/* Flushes all streams and then writes the manifest. `totals` may be NULL. */
struct err *cl_backup_finish(
    struct cl_backup *b, struct arena *a, struct cl_backup_totals *totals);
/* Frees the writer. If the backup is not finished, removes its files. */
void cl_backup_free(struct cl_backup *b);

#endif
