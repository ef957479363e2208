/* The standbys of a primary, as its archiver has last read their reports. */
#ifndef GATEWAY_SYSTEM_SKAIDB_STANDBY_LIST_H
#define GATEWAY_SYSTEM_SKAIDB_STANDBY_LIST_H

#include "cluster/backup/standbys.h"
#include "gateway/worker/stmt.h"

struct gw_standby_list {
	struct cl_standby_reports reports;
	cl_stamp archived; /* the archive's end */
};

/* Asks the nodes for the archiver's note. The names live in `a`. */
struct err *gw_standby_list(
    struct gw_stmt *s, struct arena *a, struct gw_standby_list *out);

#endif
