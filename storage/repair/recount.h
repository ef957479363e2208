/* The part of REPAIR CLUSTER that reads all data, in pages. A node removes its
 * misplaced records (misplaced.h). It compares the rows of each table with
 * their stored counts and checksums, and with those of other replicas
 * (values.h). Then it compares each local index with the rows. It rebuilds
 * wrong index entries itself. Wrong rows are reported, because only the
 * comparison of the replicas can fix them. */
#ifndef STORAGE_REPAIR_RECOUNT_H
#define STORAGE_REPAIR_RECOUNT_H

#include "storage/raft/group.h"
#include "storage/task/resident.h"

/* CL_PAGE_RECOUNT. The output is an encoded RECOUNTED. If `exact_from` is set,
 * the next pages are short only while a hold keeps the history from there. */
struct err *st_recount_page(struct st_task_page *p);
/* Runs all pages for one replica, as gateways below CL_FEATURE_TASKS request.
 * Returns whether its rows are wrong. Yields. */
bool st_recount_group(struct st_group *g);

/* ST_ROW_CHECK: the same check in the background, as one resident unit. It has
 * a replica with wrong rows rebuilt. */
extern const struct st_resident_def st_recount_units;
struct err *st_recount_scrub_page(struct st_task_page *p);

#endif
