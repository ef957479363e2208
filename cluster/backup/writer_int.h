/* The writer of a backup, shared by backup.c and export.c. */
#ifndef CLUSTER_BACKUP_WRITER_INT_H
#define CLUSTER_BACKUP_WRITER_INT_H

#include "cluster/backup/format_int.h"

struct cl_guest_file {
	struct cl_manifest_file entry;
	struct cl_guest_file *next;
};

struct cl_backup {
	struct arena *arena; /* a root */
	struct filestore *store;
	uint32_t base; /* 0: a plain backup, which holds the lock */
	struct cl_manifest manifest;
	cl_stamp since;        /* of the parent; 0: there is none */
	struct map *inherited; /* the ids of the tables that it has */
	bool finished;
	bool in_doubt; /* the manifest may still reach the store */
	/* Lists of struct cl_guest_file, by table; NULL: none was invited. */
	struct map *guests;
	uint32_t n_adopted;
	struct cl_backup_totals adopted;
	uint32_t n;
	struct cl_backup_stream *streams[CL_BACKUP_STREAMS_MAX];
};

/* Parses a name without its folder. */
bool cl_is_guest_file(const char *name, uint32_t *stream, uint64_t *tag);
/* Removes the marker and the guests' files, except perhaps those that the
 * manifest lists. */
struct err *cl_guests_dismiss(
    struct cl_backup *b, struct arena *a, bool keep_adopted);

#endif
