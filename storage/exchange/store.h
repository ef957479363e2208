/* The blocks that a node holds for exchanges, in memory or in nameless files.
 * Nothing here survives the process. */
#ifndef STORAGE_EXCHANGE_STORE_H
#define STORAGE_EXCHANGE_STORE_H

#include <stdatomic.h>

#include "expr/pushdown/block.h"
#include "storage/runtime/node_int.h"

/* Half of storage.exchange_memory is for blocks, and the other half for this
 * many running steps. */
#define ST_EXCHANGE_STEPS 4u

struct st_exchanges {
	struct list all;
	uint64_t memory, disk; /* of blocks */
	uint32_t steps;
	struct cond step_ended;
};

struct st_exchange {
	struct list link;
	struct st_node *node;
	struct arena *arena;
	uint64_t id;
	uint32_t gateway;
	uint64_t opened_us, expires_us;
	atomic_bool closed; /* engine threads read it */
	uint32_t users;
	struct cond changed;
	struct list streams;
	struct map *attempts;
};

/* Does nothing if the exchange is open. */
struct err *st_exchange_open(
    struct st_node *n, struct arena *a, uint64_t id, uint32_t gateway);
/* Returns an open exchange, which stays valid until st_exchange_release; 55000
 * if there is none. */
struct err *st_exchange_use(
    struct st_node *n, struct arena *a, uint64_t id, struct st_exchange **out);
void st_exchange_release(struct st_exchange *x);
/* Returns 55000 if it has been closed. */
struct err *st_exchange_check(struct st_exchange *x, struct arena *a);
/* These two free memory and files once the last user has finished. */
void st_exchange_close(struct st_exchange *x);
void st_exchange_drop(struct st_exchange *x, uint32_t stream);

/* Fails for a repeated request, which would store its rows twice. */
struct err *st_exchange_admit(
    struct st_exchange *x, struct arena *a, uint32_t attempt);
/* Returns the bucket for the next sorted run of a stream. */
uint32_t st_exchange_new_run(struct st_exchange *x, uint32_t stream);
/* Copies a block. It yields. 53200 and 53100 report the node's limits. */
struct err *st_exchange_store(struct st_exchange *x, struct arena *a,
    const struct cl_exchange_target *to, const struct ex_block *block);
/* Reads the next piece of some buckets into `a`. It yields. */
struct err *st_exchange_read(struct st_exchange *x, struct arena *a,
    const struct cl_exchange_get *m, struct cl_exchange_rows *out);

#endif
