/* The outcomes of schema changes that were uncommitted at a restored time. */
#ifndef STORAGE_MEMBER_RESTORE_OUTCOMES_H
#define STORAGE_MEMBER_RESTORE_OUTCOMES_H

#include "base/engine.h"
#include "storage/member/restore_catalog.h"

/* In a job, after all rows: records each transaction that has a pending record
 * and no outcome row as aborted. */
void st_restore_outcomes(
    struct kv *kv, struct arena *a, const struct st_restored_catalog *made);

#endif
