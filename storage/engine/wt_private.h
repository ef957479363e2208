/* What skaidb knows of WiredTiger beyond its documented interface: the formats
 * of its files, and the texts of its messages. Another version may differ, and
 * a healthy file would then be taken for damaged. So the engine opens a
 * directory only after st_wt_check_version. */
#ifndef STORAGE_ENGINE_WT_PRIVATE_H
#define STORAGE_ENGINE_WT_PRIVATE_H

#include <wiredtiger.h>

#include "base/buf.h"
#include "base/err.h"
#include "storage/engine/horizon.h"

/* A build is for version 11.3, or else for 3.2. */
#define ST_WT_11 (WIREDTIGER_VERSION_MAJOR == 11)

#define ST_WT_METADATA "WiredTiger.wt"
#define ST_WT_TURTLE   "WiredTiger.turtle" /* the metadata's own checkpoint */
/* Evicted versions that running jobs may still read. */
#define ST_WT_LOOKASIDE (ST_WT_11 ? "WiredTigerHS.wt" : "WiredTigerLAS.wt")

/* 0A000 unless this build is for that version of the library. */
struct err *st_wt_check_version(struct arena *a, int major, int minor);
/* The option of wiredtiger_open that loads the compressor. */
const char *st_wt_extensions(struct arena *a);

/* ---- messages ---- */

/* If an error reports a damaged page, describes that in `out` and returns true.
 */
bool st_wt_describe_damage(
    int error, const char *message, char *out, size_t size);
/* Whether the process must end after an error; `open`: recovery has ended. */
bool st_wt_error_is_fatal(int error, const char *message, bool open);
/* Whether a message that is no error reports damage. */
bool st_wt_message_is_damage(const char *message);

/* ---- the turtle file ---- */

/* XX001 if it is malformed. */
struct err *st_wt_check_turtle(struct arena *a, const char *dir);
/* Sets the number of the log file with the last checkpoint; 0 if there was
 * none. The engine flushes the log up to there first, and removes only earlier
 * files. */
struct err *st_wt_checkpoint_log(
    struct arena *a, const char *dir, uint32_t *number);

/* ---- the log (wal_check.c) ---- */

/* CRC-32C (Castagnoli). */
uint32_t st_wal_crc32c(uint32_t crc, const void *p, size_t n);

/* Returns NULL if the log is intact or ends in a torn tail, and XX001 if
 * opening it would lose flushed records. Sets last->mark, unless `last` is
 * NULL, to the mark that the next one must follow, and last->torn. */
struct err *st_wal_check(
    struct arena *a, const char *dir, struct st_horizon *last);

/* The number of the newest log file in a directory; 0 if it has none. */
uint32_t st_wal_newest(int dir_fd);

/* ---- pages (page_check.c) ---- */

#define ST_BLOCK_UNIT        4096u
#define ST_BLOCK_CHECKSUM_AT 32u
#define ST_BLOCK_PREFIX      64u /* bytes that are never compressed */
#define ST_PAGE_CHECK_BYTES  (16u << 20)

/* Reads an unsigned integer in WiredTiger's variable-length encoding. */
uint64_t st_wt_unpack(struct cur *c);
/* Whether a block of whole units matches its own checksum. It is changed only
 * during the call. */
bool st_wt_block_is_intact(uint8_t *block, size_t size);

struct st_page_check {
	const char *dir, *name;
	const char *metadata; /* the file's record, which has the checkpoint */
	/* Where to continue: 0, or a result of an earlier call. It is 0 again
	 * at the end of the file, and unchanged after an error. */
	uint64_t offset;
};

/* Checks the next few megabytes. XX001 proves damage only if the checkpoint is
 * still the newest one afterwards, because a later one reuses blocks. */
struct err *st_page_check(struct arena *a, struct st_page_check *c);

/* ---- opening a damaged file (preload.c) ---- */

/* Takes the arguments and the result of each pread of version 11, and returns
 * the result that the engine is to get. */
ssize_t st_wt_preload_filter(
    int fd, void *to, size_t bytes, off_t offset, ssize_t got);

#endif
