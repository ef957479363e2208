/* Change stamps, by which a cache tells whether its part of the catalog is the
 * same in another snapshot.
 *
 * Versions cannot tell that, because a transaction's private snapshot has the
 * version of the shared one. A stamp comes from a counter of the process
 * instead. Equal stamps mean equal objects; other comparisons mean nothing. */
#ifndef CLUSTER_CATALOG_STAMP_H
#define CLUSTER_CATALOG_STAMP_H

#include "cluster/catalog.h"

/* Covers all objects of a kind. */
uint64_t cl_kind_stamp(const struct cl_catalog *c, enum cl_kind kind);
/* Covers a partitioned table, its partitions at all levels, their triggers, and
 * the foreign keys that refer to partitions. It is unique among the last 2^32
 * stamps. */
uint32_t cl_partitions_stamp(const struct cl_catalog *c, uint32_t table);

#endif
