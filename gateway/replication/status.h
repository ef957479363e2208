/* What the sender of a slot, or the worker of a subscription, reports about
 * itself. The report is the note of a hold (kv/holds.h), so any gateway can
 * read it, and it outlasts its writer. Nodes forget it when they restart, and
 * nothing but a slot's latest confirmations is lost with it. */
#ifndef GATEWAY_REPLICATION_STATUS_H
#define GATEWAY_REPLICATION_STATUS_H

#include "gateway/backup/job.h"

enum gw_stream_state { /* the numbers travel */
	GW_STREAM_STOPPED = 0,
	GW_STREAM_STARTING = 1,
	GW_STREAM_COPYING = 2,
	GW_STREAM_CATCHUP = 3,
	GW_STREAM_STREAMING = 4,
	GW_STREAM_FAILED = 5
};

/* Times are wall clock readings; 0 means never. */
struct gw_stream_status {
	uint64_t object; /* the id of the slot or subscription */
	uint64_t state, pid;
	/* LSNs. For a subscription, `sent` is what it has received. */
	uint64_t sent, written, flushed, applied;
	uint64_t sent_us, heard_us; /* of the other side's last message */
	uint64_t current_us;        /* all earlier commits have been applied */
	uint64_t lag_us;
	uint64_t transactions, rows, bytes;
	uint64_t apply_errors, sync_errors;
	uint64_t failed_lsn; /* of the transaction that failed, for SKIP */
	struct str gateway, error;
	uint64_t age_us; /* of the report; it is not encoded */
};

void gw_stream_status_encode(struct buf *b, const struct gw_stream_status *s);
bool gw_stream_status_decode(struct str note, struct gw_stream_status *out);
/* Whether its writer is at work and has reported lately. */
bool gw_stream_is_active(const struct gw_stream_status *s);
/* How far a subscription is behind; 0 if it has never been current. */
uint64_t gw_stream_lag_us(const struct gw_stream_status *s, uint64_t wall_us);

struct gw_stream_reports {
	struct gw_stream_status *items;
	uint32_t n;
};
/* In a fiber. The list is empty if no node answers. */
struct gw_stream_reports gw_stream_reports(
    struct gw_worker *w, struct arena *a);
/* Returns zeros if the object has no report. */
struct gw_stream_status gw_stream_report(
    const struct gw_stream_reports *all, uint32_t object);

/* Starts a job that reports *s once a second, until gw_job_end. */
struct gw_job *gw_stream_job_start(
    struct gw_worker *w, struct arena *a, struct gw_stream_status *s);

#endif
