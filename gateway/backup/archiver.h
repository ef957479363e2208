/* The archiver: a fiber that keeps extending an archive with the row versions
 * that the cluster commits (doc/internals/backup.md). */
#ifndef GATEWAY_BACKUP_ARCHIVER_H
#define GATEWAY_BACKUP_ARCHIVER_H

#include "base/filestore.h"
#include "gateway/worker/worker.h"

struct gw_archiver_conf {
	uint64_t interval_us;  /* between segments */
	uint64_t retention_us; /* 0: nothing is removed */
	/* The segments after a base must outweigh both the base and this size
	 * before the archiver takes another base. */
	uint64_t chain_bytes;
	uint64_t file_bytes;  /* as in gw_base_target */
	uint32_t pack_window; /* 0: CL_PACK_WINDOW */
};

struct gw_archiver;

/* Starts the fiber. The archiver lives in the arena of the worker's world, and
 * the store must outlive that arena. `conf` is copied. While another archiver
 * writes the archive, this one waits as a standby. */
struct gw_archiver *gw_archiver_start(struct gw_worker *w,
    struct filestore *store, const struct gw_archiver_conf *conf);
/* Writes a last segment, unless that takes longer than `timeout_us`, and
 * gives up the archive. Then calls stopped(arg), which may be NULL, on a later
 * step of the loop. The worker must run until then. */
void gw_archiver_stop(struct gw_archiver *ar, uint64_t timeout_us,
    void (*stopped)(void *arg), void *arg);
/* Starts the next pass now, because the cluster's role has changed. */
void gw_archiver_wake(struct gw_archiver *ar);
/* Whether its last pass has found another cluster as the archive's owner. */
bool gw_archiver_has_lost(const struct gw_archiver *ar);
/* Returns the stamp up to which the archive is known to be complete, or 0. */
cl_stamp gw_archiver_until(const struct gw_archiver *ar);

#endif
