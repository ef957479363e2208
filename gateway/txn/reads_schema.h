/* Validation of a read set after another transaction's online schema change. */
#ifndef GATEWAY_TXN_READS_SCHEMA_H
#define GATEWAY_TXN_READS_SCHEMA_H

#include "gateway/kv/snapshot.h"
#include "gateway/txn/reads.h"

/* Names the snapshot of the reads, which must outlive their validation. With
 * NULL, every schema change of a scanned table counts as a conflict. */
void gw_reads_set_snapshot(struct gw_reads *r, struct gw_snapshot *snap);

#endif
