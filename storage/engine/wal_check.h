/* The check of WiredTiger's log before it is opened.
 *
 * Version 3.2.1 silently truncates its log at a damaged record or a missing
 * file, acknowledged transactions included.  So the log files are read before
 * each open: all from the last checkpoint on must be there, and what looks like
 * the end of the log must be its end.
 *
 * A power loss leaves any subset of the pages that were not flushed, so a page
 * of zeros may be a torn tail.  It is damage if it lies before the flush
 * horizon (horizon.h), which either of two facts shows:
 *
 * 1. The mark that the file FLUSHED names is not in the intact part of the log.
 * 2. Two marks follow the page.  The second was written after the flush of the
 *    first had ended.
 *
 * Damage within the last flush before a power loss may show neither. */
#ifndef STORAGE_ENGINE_WAL_CHECK_H
#define STORAGE_ENGINE_WAL_CHECK_H

#include "base/err.h"
#include "storage/engine/horizon.h"

/* CRC-32C (Castagnoli). */
uint32_t st_wal_crc32c(uint32_t crc, const void *p, size_t n);

/* Returns NULL if the log is intact or ends in a torn tail, and XX001 if
 * opening it would lose flushed records. Sets last->mark, unless `last` is
 * NULL, to the mark that the next one must follow. */
struct err *st_wal_check(
    struct arena *a, const char *dir, struct st_horizon *last);

/* The number of the newest log file in a directory; 0 if it has none. */
uint32_t st_wal_newest(int dir_fd);

#endif
