/* The writer of a backup, shared by backup.c, export.c and progress.c. */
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
	bool left;     /* to another writer */
	bool invited;
	uint32_t term;       /* 0: it has no checkpoints */
	struct buf progress; /* the last one */
	uint32_t next_stream;
	/* The finished files: lists of struct cl_guest_file by table, and the
	 * writer's own under 0. */
	struct map *guests;
	uint32_t n_adopted;
	struct cl_backup_totals adopted;
	uint32_t n;
	struct cl_backup_stream *streams[CL_BACKUP_STREAMS_MAX];
};

/* Adds a finished file, whose pieces live in b->arena. */
void cl_backup_keep_file(
    struct cl_backup *b, const struct cl_manifest_file *file);
/* Finishes the files of all streams, and ends the streams. */
struct err *cl_backup_seal(struct cl_backup *b, struct arena *a);
/* Sets the manifest's list to the finished files. */
void cl_backup_list_files(
    const struct cl_backup *b, struct arena *a, struct cl_manifest *m);

/* Removes PROGRESS, and what earlier writers have left unfinished. */
void cl_progress_remove(struct cl_backup *b);
/* If another writer has completed the backup, removes what this one has added
 * since. */
void cl_progress_remove_strays(struct cl_backup *b);

/* Takes a name without its folder. */
bool cl_is_guest_file(const char *name);
/* Removes the marker and the backup's tagged files, except perhaps those that
 * the manifest lists. */
struct err *cl_guests_dismiss(
    struct cl_backup *b, struct arena *a, bool keep_adopted);

#endif
