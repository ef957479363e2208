/* The generation of the data directory: a counter that rises while the node
 * runs. The node announces a generation only after flushing it. So a restart
 * finds every announced generation on disk, and an earlier copy does not. */
#ifndef STORAGE_RUNTIME_GENERATION_H
#define STORAGE_RUNTIME_GENERATION_H

#include "storage/runtime/node_int.h"

/* In the start fiber, after st_lives_load: reads the roster. */
struct err *st_generation_load(struct st_node *n, struct arena *a);
/* In the start fiber, once the identity is stored: saves the roster with a new
 * generation, now and every second. */
void st_generation_start(struct st_node *n);

/* The Raft log advances the generation within its own flushes. It takes one
 * (0: none is due), writes it in its engine job, and reports the flush. */
uint64_t st_generation_take(struct st_node *n);
void st_generation_write(struct kv *kv, uint64_t generation);
void st_generation_flushed(struct st_node *n, uint64_t generation);

/* The generation to announce; 0 below the feature level. */
uint64_t st_generation(const struct st_node *n);
/* Notes the announcement of another member's process. */
void st_generation_seen(struct st_node *n, uint32_t member,
    uint32_t incarnation, uint64_t generation);

#endif
