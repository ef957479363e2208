/* A file store in memory, with faults that a test can cause. */
#ifndef REGRESS_LIB_FILESTORE_MEMORY_H
#define REGRESS_LIB_FILESTORE_MEMORY_H

#include "base/filestore.h"

/* Returns an empty store in memory that lives as long as `a`. Messages call it
 * `path`. */
struct filestore *filestore_memory(struct arena *a, const char *path);
/* Lets `n` more changes succeed; all later ones fail with 53100. UINT64_MAX
 * ends the fault. */
void filestore_memory_fail_after(struct filestore *s, uint64_t n);
/* Simulates the death of the writing process: releases the lock and halves
 * unfinished files. Files that were open fail from then on. */
void filestore_memory_crash(struct filestore *s);

#endif
