/* Fills WiredTiger's spare log files with zeros before it uses them.
 *
 * WiredTiger only reserves their blocks. The first flush of each such block
 * must also write the file system's metadata, which costs a further write, or a
 * commit of its journal. WiredTiger's own zero filling stalls commits whenever
 * no spare file is ready, and doubles the writes of a bulk load. So a thread
 * does it here, and only while flushes are many and small. */
#ifndef STORAGE_ENGINE_PREFILL_H
#define STORAGE_ENGINE_PREFILL_H

#include "base/world.h"

struct st_prefill;

/* `dir` must outlive it. */
struct st_prefill *st_prefill_start(struct world *w, const char *dir);
void st_prefill_stop(struct st_prefill *p);
/* Any thread: a flush has written about so many bytes. */
void st_prefill_flushed(struct st_prefill *p, uint64_t bytes);

#endif
