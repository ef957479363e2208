/* The flush horizon: how far WiredTiger's log is known to have reached the
 * disk.
 *
 * Before each flush the engine appends a numbered mark to the log.  After the
 * flush it writes the mark's number to the file FLUSHED, which it never flushes
 * itself.  That file may therefore lag behind after a power loss, but it is
 * never ahead of the log.  wal_check.c uses both.
 *
 * The file begins with 20 bytes, little-endian:
 *
 *   format 4 | mark 8 | log file 4 | CRC-32C of the bytes before 4
 *
 * A note of 36 bytes may follow, which earlier releases ignore. After a flush
 * it is the kernel's boot id. Until the next boot the file cannot lag, so
 * whatever is torn beyond its mark was never acknowledged. From the discovery
 * of a torn end until the next flush, it is "torn" and zeros. */
#ifndef STORAGE_ENGINE_HORIZON_H
#define STORAGE_ENGINE_HORIZON_H

#include "base/err.h"

#define ST_HORIZON_FILE  "FLUSHED"
#define ST_HORIZON_BYTES 20
#define ST_HORIZON_NOTE  36
/* The text of a mark, before its decimal number. */
#define ST_HORIZON_MARK "skaidb flush "
#define ST_LOG_PREFIX   "WiredTigerLog."

struct st_horizon {
	uint64_t mark;     /* 0: none is known */
	uint32_t log_file; /* the mark is in this log file or a later one */
	bool torn;         /* the log may have lost acknowledged writes */
	bool exact;        /* no later flush has ended */
};

void st_horizon_encode(const struct st_horizon *h, uint8_t *out);
/* A missing, torn or unknown file gives mark 0. */
struct st_horizon st_horizon_read(struct arena *a, const char *dir);

/* Durably, before the engine drops the torn end and so the evidence. */
void st_horizon_note_torn(struct arena *a, const char *dir);

/* Used by one thread at a time. */
struct st_horizon_writer {
	int dir_fd, fd;
	struct st_horizon now;
	char boot[ST_HORIZON_NOTE];
};
/* `last` has the highest mark so far, and a log file that exists or did. */
struct err *st_horizon_open(struct arena *a, const char *dir,
    struct st_horizon last, struct st_horizon_writer *w);
/* Returns the number of the mark to append next. */
uint64_t st_horizon_next(struct st_horizon_writer *w);
/* Records that this mark was flushed. */
void st_horizon_flushed(struct st_horizon_writer *w);
void st_horizon_close(struct st_horizon_writer *w);

#endif
