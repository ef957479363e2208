/* The waits-for graph of the cluster's sessions. The nodes' deadlock detection
 * does not see that a schema change waits for users, so that change searches
 * the graph itself. */
#ifndef GATEWAY_SCHEMA_WAIT_GRAPH_H
#define GATEWAY_SCHEMA_WAIT_GRAPH_H

#include "base/map.h"
#include "gateway/worker/worker.h"

struct gw_wait_graph;

/* Asks the nodes and the workers. The graph lives in `a`. It may lack edges,
 * and its edges are not of one moment. It omits the waits at gates, except
 * those with GW_VIEW_WAIT_MODE. */
struct gw_wait_graph *gw_wait_graph_fetch(struct gw_worker *w, struct arena *a);

enum gw_wait_search {
	GW_BLOCKERS, /* the sessions for which the given one waits */
	GW_WAITERS,  /* the sessions that wait for it */
	/* The same, but not through a schema change with a higher pid, so that
	 * only one change of a cycle finds it. */
	GW_LOWER_WAITERS
};
/* Follows edges transitively. The keys of the result are uint32_t pids. */
struct map *gw_wait_graph_search(
    const struct gw_wait_graph *g, uint32_t pid, enum gw_wait_search what);

#endif
