/* A directory of files that are written once, from start to end: backups and
 * archives. It is a real directory, a prefix in an S3 bucket, or, for tests and
 * the simulator, in memory. The files of each kind can be encrypted.
 *
 * Every call may block for long, so a fiber makes it through filestore_offload.
 * Several threads may use a real directory at once, each with its own files.
 * Other stores serve one thread at a time.
 *
 * A name is "file" or "folder/file".  Files get mode 0600 and directories mode
 * 0700.  Errors are allocated in `a` and name the file: 58P01 if it is missing,
 * 53100 if the disk is full, 42501 without permission, F0000 without the right
 * key, XX001 if decryption fails, otherwise 58030. A change that fails may
 * still take effect. */
#ifndef BASE_FILESTORE_H
#define BASE_FILESTORE_H

#include "base/err.h"

#define FILESTORE_MISSING "58P01"
#define FILESTORE_EXISTS  "58P02"
#define FILESTORE_CHANGED "55006"

struct filestore;
struct filestore_file; /* open for writing */
struct world;

/* Runs fn(arg) as fiber_compute does, but on a thread that nothing else waits
 * for. Once the fiber is cancelled or the monotonic deadline has passed, fn has
 * a few seconds to clean up, and slow requests to S3 fail with 57014. */
void filestore_offload(
    struct world *w, uint64_t deadline_us, void (*fn)(void *arg), void *arg);

/* Whether `path` starts with "s3://". */
bool filestore_is_remote(const char *path);
/* Opens a directory or s3://bucket/prefix with the process's credentials and
 * keys (filestore_conf.h), for as long as `a` lives. Sends no request. With
 * `create`, a missing directory is created; its parent must exist, and a
 * private temporary directory of systemd is refused (22023). */
struct err *filestore_open(
    struct arena *a, const char *path, bool create, struct filestore **out);
/* Opens a folder of `s` as a store with its own folders and lock. `s` must
 * outlive `a`. Outside real directories, a missing folder is an empty store.
 * The folder "../name" lies beside `s`. */
struct err *filestore_sub(struct filestore *s, struct arena *a,
    const char *folder, bool create, struct filestore **out);

/* Returns the path that filestore_sub opens. */
const char *filestore_join(
    struct arena *a, const char *path, const char *folder);

const char *filestore_path(const struct filestore *s);

/* Creates a file, and its folder if necessary. 58P02: the file exists; S3
 * reports that only in filestore_finish. The caller ends *out with
 * filestore_finish or filestore_abandon, before `a` is freed. */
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
/* Reads `len` bytes at `offset`. *got is less only at the end of the file.
 * A file that another writer replaces may be read as of the last
 * filestore_size. */
struct err *filestore_read(struct filestore *s, struct arena *a,
    const char *name, uint64_t offset, void *to, size_t len, size_t *got);
/* Reads one whole, current version of a file of at most `max` bytes. */
struct err *filestore_load(struct filestore *s, struct arena *a,
    const char *name, size_t max, struct str *bytes);
/* Lists the files and folders in a folder ("" is the top), sorted by name. */
struct err *filestore_list(struct filestore *s, struct arena *a,
    const char *folder, const char ***names, size_t *n);
/* Removes a file or an empty folder. A missing one is not an error. */
struct err *filestore_remove(
    struct filestore *s, struct arena *a, const char *name);
/* Removes a folder with its files and unfinished uploads, in no particular
 * order. In S3 this is much faster than removing each file. */
struct err *filestore_remove_folder(
    struct filestore *s, struct arena *a, const char *folder);
/* Aborts the unfinished S3 uploads in a folder ("": the whole store), which no
 * listing shows. A writer that is still alive gets an error. */
struct err *filestore_abort_uploads(
    struct filestore *s, struct arena *a, const char *folder);
/* Creates or replaces a file atomically and durably. A crash may leave a file
 * whose name ends in FILESTORE_DRAFT. */
#define FILESTORE_DRAFT ".new"
struct err *filestore_replace(
    struct filestore *s, struct arena *a, const char *name, struct str bytes);
/* Compare-and-swap: as filestore_replace, if the file holds `expected`, or is
 * missing and expected.p is NULL. Otherwise FILESTORE_CHANGED. It is atomic
 * among the callers of this function in all processes, and a paused caller
 * blocks no other. Two callers must not write the same bytes, because S3 takes
 * those for a retry. 0A000: the S3 server ignores conditions. */
struct err *filestore_swap(struct filestore *s, struct arena *a,
    const char *name, struct str expected, struct str bytes);

/* Takes the store's exclusive lock without waiting. 55006: it is taken. The end
 * of the process or of the store's arena also releases it. S3 has no locks, so
 * there it excludes no other process. */
struct err *filestore_lock(struct filestore *s, struct arena *a);
/* As filestore_lock, for a writer that next checks that the store is empty. In
 * S3, all others see a draft file until filestore_unlock. */
struct err *filestore_reserve(struct filestore *s, struct arena *a);
void filestore_unlock(struct filestore *s);

#endif
