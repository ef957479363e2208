/* Which tables are moving to other nodes, as far as the catalog tells. */
#ifndef CLUSTER_MOVE_PHASE_H
#define CLUSTER_MOVE_PHASE_H

#include "cluster/catalog.h"

/* The `phase` of skaidb.transitions, or NULL if the table is not moving. */
const char *cl_table_move_phase(
    const struct cl_catalog *c, const struct cl_table *t);
/* Whether any table has a phase. */
bool cl_catalog_moves_tables(const struct cl_catalog *c);
/* Whether it moves, apart from the trips of its carriers. */
bool cl_placement_moves_tables(const struct cl_placement *p);

/* The most tables in each list of a node's status. */
#define CL_STATUS_TABLES_MAX 1000u

#endif
