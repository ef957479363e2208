/* The fiber that applies the archive on a standby, and carries out changes of
 * the cluster's role (doc/internals/standby.md). */
#ifndef GATEWAY_STANDBY_STANDBY_H
#define GATEWAY_STANDBY_STANDBY_H

#include "gateway/backup/archiver.h"

struct gw_standby_conf {
	uint64_t poll_us;        /* between two reads of HEAD; 0: the default */
	uint64_t query_delay_us; /* max_standby_archive_delay */
	uint64_t stretch_bytes;  /* of one transaction; 0: the default */
};

struct gw_standby;

/* Starts the fiber beside the worker's archiver. It lives in the arena of the
 * worker's world, and the store must outlive that arena. In real time, the two
 * must not share one store. `conf` is copied. */
struct gw_standby *gw_standby_start(struct gw_worker *w,
    struct filestore *store, struct gw_archiver *archiver,
    const struct gw_standby_conf *conf);
/* Calls stopped(arg) on a later step of the loop. The worker and the archiver
 * must run until then. */
void gw_standby_stop(
    struct gw_standby *sb, void (*stopped)(void *arg), void *arg);

#endif
