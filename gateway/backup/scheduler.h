/* The scheduler: a fiber that takes backups at set times, and removes old ones.
 * Schedulers with one store share the work (doc/internals/backup.md). */
#ifndef GATEWAY_BACKUP_SCHEDULER_H
#define GATEWAY_BACKUP_SCHEDULER_H

#include "base/conf.h"
#include "base/cron.h"
#include "base/filestore.h"
#include "cluster/retention.h"
#include "gateway/worker/worker.h"

#define GW_SCHEDULER_ITEMS                                                     \
	{"backup.schedule", CONF_TEXT, "", 0, 0, "CRON",                       \
	    "When to take a backup, in UTC: five cron fields, a name such as " \
	    "@daily, or a period such as @every 6h; empty: never."},           \
	    {"backup.to", CONF_TEXT, "", 0, 0, "DIR",                          \
		"Directory or s3:// address under which each scheduled "       \
		"backup gets its own directory."},                             \
	    {"backup.retention", CONF_DURATION, "720h", 0,                     \
		3660ll * 86400 * 1000000, "TIME",                              \
		"Age at which a scheduled backup is removed. 0: no complete "  \
		"backup is removed."},                                         \
	    CL_RETENTION_GRACE_ITEM,                                           \
	    {"backup.incrementals", CONF_INT, "0", 0, 99, "N",                 \
		"Number of incremental backups that the schedule takes after " \
		"each full one."},                                             \
	{                                                                      \
		"backup.keep", CONF_INT, "2", 1, 1000, "N",                    \
		    "Number of newest complete scheduled backups that are "    \
		    "kept whatever their age."                                 \
	}

struct gw_scheduler_conf {
	const char *schedule; /* the text of `times` */
	struct cron times;
	struct filestore *store; /* NULL: there is no schedule */
	uint64_t retention_us;   /* 0: backups do not expire */
	uint32_t keep, incrementals;
};

/* Checks the settings, and opens the store in `a`. */
struct err *gw_scheduler_configure(
    struct arena *a, const struct conf *c, struct gw_scheduler_conf *out);

struct gw_scheduler;

/* Starts the fiber. The scheduler lives in the arena of the worker's world, and
 * the store must outlive that arena. `conf` is copied. */
struct gw_scheduler *gw_scheduler_start(
    struct gw_worker *w, const struct gw_scheduler_conf *conf);
/* Cancels a running backup, which stays due. Then calls stopped(arg) on a later
 * step of the loop. The worker must run until then. */
void gw_scheduler_stop(
    struct gw_scheduler *sc, void (*stopped)(void *arg), void *arg);

#endif
