/* The data directory as files: lock, format version, cluster key.  Used by the
 * real world only. */
#ifndef STORAGE_ENGINE_DATADIR_H
#define STORAGE_ENGINE_DATADIR_H

#include "base/err.h"
#include "base/str.h"

/* clang-format off */
#define ST_COMPRESSION_ITEM                                                    \
	{"storage.compression", CONF_TEXT, "auto", 0, 0, "MODE",               \
	 "Whether stored pages are compressed. auto: in a new data "           \
	 "directory. on: also in an existing one, which older releases then "  \
	 "cannot open. off: not even in a new one. Once a directory is "       \
	 "compressed, it stays so."}
#define ST_AUTO_REBUILD_ITEM                                                   \
	{"storage.auto_rebuild", CONF_BOOL, "on", 0, 0, NULL,                  \
	 "Whether a node with a damaged file sets its files aside and is "     \
	 "rebuilt from the other replicas; off: it exits."}
/* clang-format on */

/* Creates the directory, 0700, unless it is there. One that has entries but is
 * no data directory of a readable format is refused, and left unchanged. */
struct err *st_datadir_make(struct arena *a, const char *dir);
/* Creates the directory if missing (0700), takes the lock against a second
 * process, and checks or writes VERSION. *lock_fd stays open as long as the
 * directory is used. */
struct err *st_datadir_open(struct arena *a, const char *dir, int *lock_fd);
/* Only takes the lock. */
struct err *st_datadir_lock(struct arena *a, const char *dir, int *lock_fd);
void st_datadir_close(int lock_fd);
/* Applies storage.compression to the directory's VERSION, before the directory
 * is opened. */
struct err *st_datadir_choose_format(
    struct arena *a, const char *dir, const char *compression);
struct err *st_datadir_is_compressed(
    struct arena *a, const char *dir, bool *out);
/* Must precede the engine's first write: WiredTiger 3.2 would take the files of
 * version 11 for damaged, and salvage them. */
struct err *st_datadir_record_engine(struct arena *a, const char *dir);
struct err *st_datadir_copy_format(
    struct arena *a, const char *dir, const char *to);

/* A restore keeps the file RESTORING in the directory until all data is on
 * disk, and a lock on that file while it runs. */

/* 55000: the directory has a restore that is not finished. */
struct err *st_datadir_check_finished(struct arena *a, const char *dir);
/* 55000: the directory has data, other than that of an unfinished restore. */
struct err *st_datadir_check_empty(struct arena *a, const char *dir);
/* Creates and marks the directory, and removes what an earlier restore has
 * left. One of the two functions below then takes *marker. */
struct err *st_datadir_begin_restore(
    struct arena *a, const char *dir, int *marker);
/* Its two steps, for a restore that may continue an earlier one. The caller may
 * keep its own notes in the marker, until the second step. */
struct err *st_datadir_mark_restore(
    struct arena *a, const char *dir, int *marker);
struct err *st_datadir_clear_restore(
    struct arena *a, const char *dir, int marker);
struct err *st_datadir_finish_restore(
    struct arena *a, const char *dir, int marker);
/* Removes the engine's files, and leaves the mark. */
void st_datadir_abandon_restore(struct arena *a, const char *dir, int marker);

#define ST_RECOVERY_REPORT "recovery.txt"
struct err *st_datadir_save_report(
    struct arena *a, const char *dir, struct str text);

struct cl_key_file;
struct err *st_keyfile_store(struct arena *a, const char *path, struct str key);
/* Reads the cluster key: hexadecimal, 32 bytes or more. With `create` a missing
 * file is made with a random key and mode 0600; an existing one is never
 * changed. `random` are 32 bytes to make it from. */
struct err *st_keyfile_load(struct arena *a, const char *path, bool create,
    const uint8_t *random, struct cl_key_file *keys);

#endif
