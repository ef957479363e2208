/* Log lines that any client can cause, such as those of failed statements.
 *
 * Each line has a source, such as the refusals of one role. A source has its
 * own quota and its own queue, so a flood drops only the lines of its source.
 * The log then has a line `event=left_out` with their number.
 *
 * No call waits for the reader of the log. While standard error is a pipe or a
 * socket with a backlog, the lines stay queued, and a thread writes them later,
 * from the sources in turn. Thread-safe.
 *
 * A source is named by log fields, each of which starts with a space. */
#ifndef BASE_LOG_QUEUE_H
#define BASE_LOG_QUEUE_H

#include "base/log_text.h"

/* Charges the source for a line with about `bytes` of text. Returns false, and
 * counts the line as left out, if the source has used up its quota. */
bool log_admit(struct str source, size_t bytes);
/* Writes or queues a line. It is left out only if the source's queue is full.
 */
void log_queue(struct world *w, enum log_level level, const char *area,
    const char *event, struct str source, const struct buf *fields);
/* Writes a line of log_format that must not be left out. After LOG_BUSY the
 * reader is behind, and the caller has to try again. */
enum log_outcome { LOG_WRITTEN, LOG_BUSY, LOG_FAILED };
enum log_outcome log_try(struct str line);
/* Waits up to a second for the queued lines, before the process ends. */
void log_queue_flush(void);

/* Appends the field "host": the address "host:port" without its port. */
void log_put_host(struct buf *source, const char *peer);

#endif
