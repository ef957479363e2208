/* Small files in the data directory, beside the engine's own. */
#ifndef STORAGE_ENGINE_FILES_H
#define STORAGE_ENGINE_FILES_H

#include <sys/types.h>

#include "base/err.h"

/* The error that errno describes. `what` is a verb. */
struct err *st_file_error(struct arena *a, const char *what, const char *path);
bool st_file_exists(struct arena *a, const char *dir, const char *name);
/* Reads up to n - 1 bytes and appends a NUL. *got is -1 if there is no such
 * file. */
struct err *st_file_read(
    struct arena *a, const char *path, char *p, size_t n, ssize_t *got);
/* Creates or replaces a file atomically and durably. */
struct err *st_file_create(
    struct arena *a, const char *path, struct str content);
/* Flushes the directory that contains `path`. */
struct err *st_file_sync_dir(struct arena *a, const char *path);

#endif
