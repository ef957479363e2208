/* Sorted runs of rows and index entries are stored in packs (pack.h,
 * doc/internals/packs.md). This layer lies between kv.c and the engine, and
 * shows each job single records. A record that is in no pack is *loose*.
 *
 *  1. No other record has a key between the first and the last key of a pack.
 *  2. An id with packs has a marker in KV_META: 'q' | file 1 | id 4 -> nothing.
 *
 * Each engine calls the functions below for each attempt of a job, on the
 * thread that runs it. */
#ifndef STORAGE_ENGINE_PACKS_H
#define STORAGE_ENGINE_PACKS_H

#include "base/engine.h"

#define ST_PACK_MARKER 'q'

struct kv_ops;
/* What one thread keeps from attempt to attempt. */
struct st_packer;

struct st_packs *st_packs_new(struct arena *a);
/* Runs of at least `records` are packed from now on. With 0, as at first, none
 * is. */
void st_packs_configure(struct st_packs *p, uint32_t records);

/* `p` may be NULL if no job uses KV_ROWS or KV_INDEX. The result is then NULL,
 * which all the functions below accept. */
struct st_packer *st_packer_new(
    struct arena *a, struct st_packs *p, const struct kv_ops *engine);
/* Before the attempt takes its snapshot. */
void st_packer_prepare(struct st_packer *x);
/* After that, and before any operation: puts the layer into `kv`. */
void st_packer_begin(struct st_packer *x, struct kv *kv);
/* When the job has returned, before its cursors are closed: makes its last
 * writes, and fails it if it conflicts with a concurrent job. */
void st_packer_finish(struct st_packer *x);
/* After the commit or the rollback. */
void st_packer_end(struct st_packer *x, bool committed);

/* In a job: as kv_expect_run for a long run, but even a single change leaves
 * its pack whole. That suits pages which are read only to be written again. */
void st_packer_keep_packs(struct kv *kv, enum kv_file f);

/* Two jobs conflict if they change one pack, even for different keys. So after
 * repeated failures this returns true, and sets *job to one that unpacks a pack
 * which the last attempt has met. The engine runs those once each, and then
 * tries again. */
bool st_packer_next_remedy(struct st_packer *x, struct engine_job *job);
/* Whether another job has changed a pack and is still running. A slow one may
 * keep it for minutes. */
bool st_packer_may_be_blocked(const struct st_packer *x);
/* After the last attempt of a job. */
void st_packer_job_done(struct st_packer *x);

#endif
