/* The state of an index as users see it. An index that is public in the catalog
 * may be out of use at some nodes (storage/index/index_health.h). */
#ifndef GATEWAY_SYSTEM_SKAIDB_INDEX_STATUS_H
#define GATEWAY_SYSTEM_SKAIDB_INDEX_STATUS_H

#include "gateway/system/skaidb/facts.h"

/* The nodes' latest reports, which a gateway's workers share. Freed with `a`.
 */
struct gw_index_reports *gw_index_reports_new(struct arena *a);
/* Replaces them by the answers to a request that was sent at `asked_us`.
 * Returns the number of failed indexes. */
int64_t gw_index_reports_take(struct gw_worker *w,
    const struct gw_member_fact *facts, uint32_t n, uint64_t asked_us);
/* Asks the nodes now, and yields for a second at most. */
void gw_index_reports_refresh(const struct gw_stmt *s, struct arena *a);

struct gw_index_status {
	enum cl_index_state state;
	struct str failure; /* empty unless it has failed */
};

/* Does not yield. The failure is in `a` or in the catalog. */
struct gw_index_status gw_index_status(
    const struct gw_worker *w, struct arena *a, const struct cl_index *x);
const char *gw_index_state_name(enum cl_index_state state);

#endif
