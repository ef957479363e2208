/* Makes a new cluster from the survivors of a cluster that has lost
 * a quorum (doc/internals/quorum-recovery.md). All calls need a fiber. */
#ifndef STORAGE_RECOVER_RECOVER_H
#define STORAGE_RECOVER_RECOVER_H

#include "storage/member/restore.h"

struct st_recovery;

/* Opens the survivors, a list of directories and addresses, and decides what to
 * keep. `client` is from st_node_new. It writes nothing. The caller closes *out
 * even after an error. */
struct err *st_recovery_open(struct st_node *client, struct arena *a,
    const char *survivors, struct st_recovery **out);
void st_recovery_close(struct st_recovery *r);
/* Makes the new cluster a separate one, which fences nothing. */
void st_recovery_fork(struct st_recovery *r);
/* Makes the new cluster one of these nodes, instead of this one alone. Each of
 * them must run the same recovery at the same time. */
void st_recovery_share(
    struct st_recovery *r, const struct st_restore_nodes *nodes);

/* Appends what may be lost. Returns a code that identifies this loss. */
const char *st_recovery_report(struct st_recovery *r, struct buf *out);

/* After the report: fills conf->dir as st_restore_bulk does, checks the
 * constraints, and fences the survivors. A sequence that may be outdated skips
 * `sequence_gap` values. Appends the findings to `out`. */
struct err *st_recovery_run(struct st_recovery *r, st_bulk_opener *open_bulk,
    uint64_t sequence_gap, struct buf *out);

#endif
