/* The column `problem` of SHOW CLUSTER: sick nodes and broken links. */
#ifndef GATEWAY_SYSTEM_SKAIDB_PROBLEMS_H
#define GATEWAY_SYSTEM_SKAIDB_PROBLEMS_H

#include "gateway/system/skaidb/facts.h"

struct gw_problems;

/* In a fiber: asks those of the nodes that know of a problem. */
struct gw_problems *gw_problems_ask(struct gw_stmt *s, struct arena *a,
    const struct gw_member_info *infos, uint32_t n);
/* A node's problems in words; empty if it has none. */
struct str gw_problems_of(const struct gw_problems *p, struct arena *a,
    const struct cl_catalog *c, const struct cl_member *m);

#endif
