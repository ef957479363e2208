/* base/engine.h on WiredTiger: how the real world opens its engine (pass
 * engine_wt_open to world_real_new).
 *
 * Four files hold everything.  Jobs run on engine threads, each with a session
 * and cursors of its own; one more thread flushes, one flush serving all who
 * wait.  With config.threads = 0 all of it happens on the loop.
 *
 * The process ends (exit status ENGINE_WT_EXIT, without closing anything) when
 * the engine panics: nothing after a failed write or flush may be believed.
 * After a damaged page it may start again instead (damage.h). */
#ifndef STORAGE_ENGINE_ENGINE_WT_H
#define STORAGE_ENGINE_ENGINE_WT_H

#include "base/engine.h"

#define ENGINE_WT_EXIT 70

struct err *engine_wt_open(struct world *w, struct arena *a,
    const struct engine_config *conf, struct engine **out);

/* What a bulk load calls kv_put on. One thread at a time puts rows, and one at
 * a time puts index entries. */
struct engine_bulk {
	struct kv *unordered_rows; /* only before the first rising row */
	struct kv *rising_rows;    /* in the order of cl_key_cmp */
	struct kv *entries;        /* in any order, and perhaps repeated */
};

/* Opens a new directory for a bulk load. Jobs must not touch KV_ROWS or
 * KV_INDEX. What the load has put is durable once the engine is closed. */
struct err *engine_wt_open_bulk(struct world *w, struct arena *a,
    const struct engine_config *conf, struct engine **out,
    struct engine_bulk *bulk);

/* Free bytes below which an engine with this configuration refuses writes, on
 * a file system of `total` bytes. */
uint64_t engine_wt_reserve(const struct engine_config *conf, uint64_t total);

#endif
