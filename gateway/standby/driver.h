/* What the steps of a standby's fiber share. One gateway of the cluster, the
 * *driver*, takes these steps; the position row names it. */
#ifndef GATEWAY_STANDBY_DRIVER_H
#define GATEWAY_STANDBY_DRIVER_H

#include "cluster/backup/tail.h"
#include "cluster/site.h"
#include "gateway/backup/job.h"
#include "gateway/standby/standby.h"
#include "gateway/txn/site_position.h"

struct gw_driver {
	struct gw_worker *worker;
	struct filestore *store;
	struct gw_standby_conf conf;
	struct gw_job *job; /* NULL while the cluster is a primary */
	struct gw_ops ops;
	struct gw_stmt stmt;
	struct cl_tail_cursor cursor;
	uint64_t taken_us;     /* when it first saw its cluster's takeover */
	uint64_t next_move_us; /* of tables whose move has failed */

	/* Of the present pass. */
	const struct cl_cluster *cluster; /* as of its start */
	struct cl_archive_view view;
	struct gw_site_position position;
	uint64_t impatient_us; /* from then on, queries no longer delay DDL */
	bool has_more;         /* the next pass follows at once */
};

static inline bool
gw_driver_owns(const struct gw_driver *d, const uint8_t owner[16])
{
	return memcmp(owner, d->cluster->id, sizeof d->cluster->id) == 0;
}

/* Each takes one step, and yields. */
struct err *gw_driver_replay(struct gw_driver *d, struct arena *a);
struct err *gw_driver_promote(struct gw_driver *d, struct arena *a);
struct err *gw_driver_demote(struct gw_driver *d, struct arena *a);
struct err *gw_driver_rejoin(struct gw_driver *d, struct arena *a);

/* Makes a primary read-only, because d->view shows that it has lost the
 * archive. It needs no job. */
struct err *gw_driver_displace(struct gw_driver *d, struct arena *a);
/* 72000 unless a demoted cluster finds its own end in d->view. */
struct err *gw_driver_check_origin(const struct gw_driver *d, struct arena *a);
/* Refuses a promotion, because the store has no archive of this cluster. */
struct err *gw_driver_refuse_promotion(
    struct gw_driver *d, struct arena *a, struct err *why);
/* Logs the era in all groups, and records cl_site.boundary. */
struct err *gw_driver_set_boundary(struct gw_driver *d, struct arena *a);

/* Opens the archive for writing, and calls fn beside the loop. */
struct cl_archive;
struct err *gw_driver_with_archive(struct gw_driver *d, struct arena *a,
    struct err *(*fn)(struct gw_driver *d, struct arena *errors,
	struct cl_archive *archive, void *arg),
    void *arg);

#endif
