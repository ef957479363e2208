/* Sequence values that the running statement uses but has not drawn yet
 * (doc/internals/leader-evaluation.md). gw_ops.assumed points to this until a
 * draw has returned exactly those values. Until then the statement must not
 * commit, or lock an existing row. gateway/sequence/assumed.c implements it. */
#ifndef GATEWAY_KV_ASSUMED_DRAW_H
#define GATEWAY_KV_ASSUMED_DRAW_H

#include "gateway/worker/stmt.h"
#include "sql/constraint/ahead.h"

/* Where a request can take the draw along. */
struct gw_draw_site {
	uint32_t node, placement;
	uint16_t slot;
	bool
	    alone; /* the gateway has no other draw of the sequence in flight */
};

struct gw_assumed_draw {
	/* Returns false if the draw needs a request of its own. */
	bool (*locate)(struct gw_assumed_draw *d, struct gw_draw_site *out);
	/* Follows `locate` without a yield. The result may be sent only once.
	 */
	struct cl_attached_draw *(*attach)(struct gw_assumed_draw *d);
	/* Takes the answer to that request, or NULL. Later calls do nothing. */
	void (*answered)(
	    struct gw_assumed_draw *d, const struct cl_proposed *answer);
	/* After a costly failure: the next statements draw at once. */
	void (*suspend)(struct gw_assumed_draw *d);
	struct err *(*confirm)(struct gw_assumed_draw *d, struct arena *a);
	struct sql_overlap beside_locks; /* runs `confirm` */
};

/* Draws any assumed values now, and may yield. If they are not confirmed, this
 * and every later call fails, and the session restarts the statement. */
static inline struct err *
gw_confirm_assumed(const struct gw_ops *ops, struct arena *a)
{
	return ops->assumed ? ops->assumed->confirm(ops->assumed, a) : NULL;
}

#endif
