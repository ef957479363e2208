/* Tells a job, without a search, whether its snapshot may have records of some
 * kind. Jobs add such records, and one fiber removes them in passes.
 *
 * The epoch is odd from before a writer's commit until after that of the pass.
 * So a snapshot that is taken within one even epoch has no such record. */
#ifndef STORAGE_ENGINE_PRESENCE_H
#define STORAGE_ENGINE_PRESENCE_H

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

/* Until a job has looked for the records of an earlier process. */
#define ST_PRESENCE_UNKNOWN 0u
#define ST_PRESENCE_EMPTY   2u

struct st_presence {
	_Atomic uint64_t epoch;
	pthread_mutex_t lock; /* for these two, and to advance a known epoch */
	uint32_t writers;
	bool undisturbed; /* no writer has run since the pass began */
};

void st_presence_init(struct st_presence *p);
/* An attempt reads the epoch before it takes its snapshot. */
uint64_t st_presence_epoch(const struct st_presence *p);
/* Reports what a job has found. Nothing changes the records before that. */
void st_presence_found(struct st_presence *p, bool any);
/* After the snapshot was taken: whether it may have records. */
bool st_presence_is_visible(const struct st_presence *p, uint64_t epoch);
bool st_presence_is_used(const struct st_presence *p);

/* A writer joins before its first record, and leaves after its commit or
 * rollback. */
void st_presence_join(struct st_presence *p);
void st_presence_leave(struct st_presence *p);

/* When a pass ends, all records from before its beginning are gone. */
void st_presence_begin_pass(struct st_presence *p);
void st_presence_end_pass(struct st_presence *p);

#endif
