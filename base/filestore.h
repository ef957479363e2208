/* A directory of files that are written once, from start to end: backups and
 * archives.  One implementation uses a real directory, and one keeps the files
 * in memory for tests and the simulator.
 *
 * Every call may block, so a fiber makes it through fiber_compute.  Several
 * threads may use a real directory at once, each with its own files.  A store
 * in memory belongs to one thread.
 *
 * A name is "file" or "folder/file".  Files get mode 0600 and directories mode
 * 0700.  Errors are allocated in `a` and name the file: 58P01 if it is missing,
 * 53100 if the disk is full, 42501 without permission, otherwise 58030. */
#ifndef BASE_FILESTORE_H
#define BASE_FILESTORE_H

#include "base/err.h"

#define FILESTORE_MISSING "58P01"
#define FILESTORE_EXISTS  "58P02"

struct filestore;
struct filestore_file; /* open for writing */

/* Opens a real directory, which stays open as long as `a` lives. With `create`,
 * a missing directory is created; its parent must exist, and a private
 * temporary directory of systemd is refused (22023). */
struct err *filestore_open(
    struct arena *a, const char *path, bool create, struct filestore **out);
/* Returns an empty store in memory that lives as long as `a`. Messages call it
 * `path`. */
struct filestore *filestore_memory(struct arena *a, const char *path);

const char *filestore_path(const struct filestore *s);

/* Creates a file, and its folder if necessary. 58P02: the file exists. The
 * caller ends *out with filestore_finish or filestore_abandon, before `a` is
 * freed. */
struct err *filestore_create(struct filestore *s, struct arena *a,
    const char *name, struct filestore_file **out);
struct err *filestore_append(
    struct filestore_file *f, struct arena *a, struct str bytes);
/* Makes the file and its name durable. Closes the file, also on failure. */
struct err *filestore_finish(struct filestore_file *f, struct arena *a);
/* Closes the file and leaves it incomplete. */
void filestore_abandon(struct filestore_file *f);

struct err *filestore_size(
    struct filestore *s, struct arena *a, const char *name, uint64_t *size);
/* Reads `len` bytes at `offset`. *got is less only at the end of the file. */
struct err *filestore_read(struct filestore *s, struct arena *a,
    const char *name, uint64_t offset, void *to, size_t len, size_t *got);
/* Lists the files and folders in a folder ("" is the top), sorted by name. */
struct err *filestore_list(struct filestore *s, struct arena *a,
    const char *folder, const char ***names, size_t *n);
/* Removes a file or an empty folder. A missing one is not an error. */
struct err *filestore_remove(
    struct filestore *s, struct arena *a, const char *name);
/* Creates or replaces a file atomically and durably. A crash may leave a file
 * whose name ends in FILESTORE_DRAFT. */
#define FILESTORE_DRAFT ".new"
struct err *filestore_replace(
    struct filestore *s, struct arena *a, const char *name, struct str bytes);

/* Takes the store's exclusive lock without waiting. 55006: it is taken. The end
 * of the process or of the store's arena also releases it. */
struct err *filestore_lock(struct filestore *s, struct arena *a);
void filestore_unlock(struct filestore *s);

/* ---- faults of a store in memory ---- */

/* Lets `n` more changes succeed; all later ones fail with 53100. UINT64_MAX
 * ends the fault. */
void filestore_memory_fail_after(struct filestore *s, uint64_t n);
/* Simulates the death of the writing process: releases the lock and halves
 * unfinished files. Files that were open fail from then on. */
void filestore_memory_crash(struct filestore *s);

#endif
