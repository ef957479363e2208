/* The reserved values among the schema versions of a Raft group. All of them
 * are on disk. storage/state/owned.h decodes those that concern ownership. */
#ifndef CLUSTER_MARKS_H
#define CLUSTER_MARKS_H

#include <stdint.h>

/* Table ids without rows, under which a group stores a number. */

/* The fields of struct st_owned. The catalog's group has none of them. */
#define CL_MARK_GROUPS  4u
#define CL_MARK_ADOPTED 5u
#define CL_MARK_FROZEN  7u
/* How often the leaders of a group with rows have revoked row locks
 * (storage/txn/tenure.h). */
#define CL_MARK_REVOCATIONS 6u
/* Only in the catalog's group: odd while sessions may hold leased locks that
 * are not logged. */
#define CL_TABLE_LOCKS 4u
/* A fence (object_ids.h). The group's leaders need a catalog that has it. */
#define CL_TABLE_ENTRY_FENCE 9u
/* cl_site.era. The group's leaders need a catalog that has it. */
#define CL_MARK_SITE 10u

/* Versions that no table reaches: see dropped.h and enum st_table_state. */
#define CL_SCHEMA_DROPPED (UINT32_MAX - 2)
#define CL_SCHEMA_CLOSED  (UINT32_MAX - 1)
#define CL_SCHEMA_LEFT    UINT32_MAX

#endif
