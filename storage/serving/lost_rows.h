/* Enforces the marks of lost rows (cluster/loss.h). A node that serves the
 * epoch which replaces a lost group has the catalog with its marks. */
#ifndef STORAGE_SERVING_LOST_ROWS_H
#define STORAGE_SERVING_LOST_ROWS_H

#include "storage/serving/serving.h"

bool st_is_lost(const struct st_node *n, struct st_gid gid, uint32_t id);
/* Before a read of that id in group `at` of `on`. If the rows are marked, it
 * waits for the sender's catalog, which may have cleared the mark. */
struct err *st_loss_check_read(
    const struct st_serving *on, size_t at, uint32_t id, uint64_t catalog);
/* Whether the proposal uses marked rows, or restores unmarked ones. */
bool st_loss_refuses(const struct st_node *n, const struct cl_propose *m);

#endif
