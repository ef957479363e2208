#include "gateway/worker/window.h"

#include "cluster/catalog.h"
#include "cluster/msg.h"

#define LIFTED_FROM 1024u

/* Whether requests of that kind bring new work, and so take room. COMMIT does
 * not: it releases the row locks for which other requests wait. */
static bool
gw_window_limits(uint16_t kind)
{
	switch (kind) {
	case CL_MSG_READ:
	case CL_MSG_PROPOSE:
	case CL_MSG_CHANGE_ROW:
	case CL_MSG_SCAN:
	case CL_MSG_SCAN_INDEX:
	case CL_MSG_SCAN_AMONG:
	case CL_MSG_SCAN_PLAN:
	case CL_MSG_SCAN_TERMS:
		return true;
	default:
		return false;
	}
}

static bool
is_for_catalog(uint16_t kind, const void *msg)
{
	const struct cl_propose *write = msg;
	const struct cl_read *read = msg;

	if (kind == CL_MSG_PROPOSE)
		return write->placement == CL_PLACEMENT_CATALOG;
	return kind == CL_MSG_READ && read->n_points &&
	       read->points->placement == CL_PLACEMENT_CATALOG;
}

bool
gw_window_holds(uint16_t kind, const void *msg)
{
	return gw_window_limits(kind) && !is_for_catalog(kind, msg);
}

bool
gw_window_is_full(const struct gw_window *w)
{
	return w->size && w->inflight[0] + w->inflight[1] >= w->size;
}

void
gw_window_sent(struct gw_window *w, uint16_t kind)
{
	w->inflight[0] += gw_window_limits(kind);
}

void
gw_window_ended(struct gw_window *w, uint16_t kind, uint64_t request)
{
	unsigned age = request <= w->after[0];

	if (!gw_window_limits(kind) || request <= w->after[1])
		return;
	ASSERT(w->inflight[age] > 0);
	w->inflight[age]--;
}

void
gw_window_adjust(struct gw_window *w, uint64_t last_request)
{
	uint32_t half = (w->size ? w->size : w->inflight[0]) / 2;

	ASSERT(last_request >= w->after[0]);
	if (w->busy)
		w->size = half > GW_WINDOW_MIN ? half : GW_WINDOW_MIN;
	else
		w->size = w->size < LIFTED_FROM ? w->size + w->size / 2 : 0;
	w->busy = false;
	w->after[1] = w->after[0];
	w->after[0] = last_request;
	w->inflight[1] = w->inflight[0];
	w->inflight[0] = 0;
}
