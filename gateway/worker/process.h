/* What the workers of one gateway process share about snapshots
 * (doc/internals/snapshots.md, "Ceilings"). Any thread may use it. */
#ifndef GATEWAY_WORKER_PROCESS_H
#define GATEWAY_WORKER_PROCESS_H

#include <stdatomic.h>

#include "base/world.h"
#include "cluster/msg.h"
#include "cluster/stamp.h"

#define GW_BLOCK_SCOPES 16384u

struct gw_process {
	uint8_t id[16]; /* random; nodes tell gateways apart by it */
	/* The highest timestamp of any frame or commit that has arrived. */
	_Atomic cl_stamp heard;
	/* By the hash of a block's kind (session/txn/block_scope.c). */
	_Atomic cl_scope block_scopes[GW_BLOCK_SCOPES];
};

static inline struct gw_process *
gw_process_new(struct world *w)
{
	struct gw_process *p = NEW(w->arena, struct gw_process);

	world_random(w, p->id, sizeof p->id);
	return p;
}

/* Must precede anything that a client learns from the reply. */
static inline void
gw_process_hear(struct gw_process *p, cl_stamp stamp)
{
	cl_stamp known = atomic_load(&p->heard);

	while (known < stamp &&
	       !atomic_compare_exchange_weak(&p->heard, &known, stamp))
		continue;
}

#endif
