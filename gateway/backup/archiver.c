/* In each pass the archiver takes a stamp and extends the archive up to it.
 * After any error it gives up the archive, so that a standby can take over, and
 * the next pass starts again from what HEAD says. */
#include "gateway/backup/archiver.h"

#include "base/filestore_crypt.h"
#include "base/log.h"
#include "base/metrics.h"
#include "base/mutate.h"
#include "cluster/backup/reader.h"
#include "cluster/identity.h"
#include "cluster/loss.h"
#include "cluster/object_ids.h"
#include "cluster/site.h"
#include "gateway/backup/base.h"
#include "gateway/backup/followers.h"
#include "gateway/backup/segment.h"
#include "gateway/kv/expiry.h"
#include "gateway/kv/snapshot.h"
#include "gateway/worker/options.h"

#define STANDBY_US   (30u * 1000000u) /* how long a dead standby is listed */
#define POLL_MAX_US  (2u * 1000000u)  /* of a standby */
#define RETRY_MIN_US 100000u
#define RETRY_MAX_US (10u * 1000000u)
/* Between two bases for the sake of tables that have returned. */
#define RECOVERY_US (60u * 1000000u)
/* A standby replaces a writer that goes on omitting for so long what the
 * standby reaches. The time doubles with each such takeover, up to a limit. */
#define OUTREACH      CL_STAMP_OF_MS(10 * 1000)
#define DOUBLINGS_MAX 6u
/* Stamps that one pass tries, if moves keep invalidating them. */
#define STAMPS_MAX 5u
/* What a file costs besides its contents. */
#define FILE_BYTES 4096u
/* Passes from one check for deleted files to the next. */
#define CHECK_PASSES 30u

struct gw_archiver {
	struct gw_worker *worker;
	struct world *world;
	struct arena *arena;
	struct filestore *store;
	struct gw_archiver_conf conf;
	struct gw_job *job;
	struct gw_ops ops;
	struct gw_stmt stmt;
	uint64_t own_id; /* of its hold; but see publish_end */

	uint8_t cluster[16];
	struct cl_archive *archive; /* NULL: not open */
	bool is_writer;             /* of the open archive */
	bool locks_unshared; /* it was replaced although it had the lock */
	struct cl_catalog *catalog; /* a cache; may be NULL */
	cl_stamp catalog_at;
	uint64_t compared; /* as in the gw_copy that read `catalog` */
	cl_stamp span;     /* of the longest segment to try */
	cl_stamp keep_from;
	struct cl_unfinished unfinished; /* a base of its predecessor */
	cl_stamp base_at;    /* of the base that it is writing; 0: none */
	uint64_t due_us;     /* of the next segment, during that base */
	cl_stamp target;     /* of this pass */
	unsigned stamps;     /* that it has taken for that */
	bool chain_lost;     /* the nodes lack the versions after its end */
	bool needs_base;     /* for an omitted table that has returned */
	uint64_t recover_us; /* the earliest time for such a base */
	uint64_t passes;     /* since it has opened the archive */
	uint64_t pause_us;
	uint64_t failing_us; /* since when; 0: the last pass succeeded */
	/* Since when the archive has ended at `stuck_at`, after a failure of
	 * this writer; or 0. Failing gateways take turns, so it outlasts a time
	 * as a standby. */
	uint64_t stuck_us;
	cl_stamp stuck_at;
	cl_stamp reaches_from; /* what the writer omits; 0: it does not */
	unsigned doublings;    /* of OUTREACH */
	bool has_lost;         /* another cluster owns the archive */
	bool woken;
	struct gw_followers followers;

	struct fiber *fiber;
	struct cond wake;
	bool stopping;
	struct timer give_up;
	void (*stopped)(void *arg);
	void *stopped_arg;
};

/* ---- beside the loop ---- */

static struct err *
open_files(void *arg, struct arena *a)
{
	struct gw_archiver *ar = arg;
	struct cl_archive *archive;

	TRY(cl_archive_open(ar->store, a, ar->cluster, &archive));
	ar->archive = archive;
	return NULL;
}

static struct err *
claim_files(void *arg, struct arena *a)
{
	struct gw_archiver *ar = arg;

	return cl_archive_claim(ar->archive, a, ar->own_id);
}

/* The catalog says that the cluster has none of what the archive may have after
 * its position. */
static struct err *
take_files_over(void *arg, struct arena *a)
{
	struct gw_archiver *ar = arg;
	const struct cl_cluster *c = cl_catalog_cluster(ar->stmt.catalog);

	return cl_archive_take_over(ar->archive, a, c->id, ar->own_id,
	    cl_stamp_max((cl_stamp)c->site.position, 1));
}

static struct err *
find_unfinished_base(void *arg, struct arena *a)
{
	struct gw_archiver *ar = arg;

	ar->unfinished = cl_backup_unfinished(
	    ar->store, a, cl_archive_begun_base(ar->archive));
	/* That is another cluster's work. */
	if (ar->unfinished.source.stamp <
	    (cl_stamp)cl_site_of(ar->stmt.catalog)->boundary)
		ar->unfinished = (struct cl_unfinished){0};
	return NULL;
}

static struct err *
check_files(void *arg, struct arena *a)
{
	struct gw_archiver *ar = arg;

	return cl_archive_check(ar->archive, a);
}

static struct err *
prune_files(void *arg, struct arena *a)
{
	struct gw_archiver *ar = arg;

	return cl_archive_prune(ar->archive, a, ar->keep_from);
}

static struct err *
pack_files(void *arg, struct arena *a)
{
	struct gw_archiver *ar = arg;

	return cl_archive_pack(ar->archive, a,
	    ar->conf.pack_window ? ar->conf.pack_window : CL_PACK_WINDOW);
}

static void
close_files(void *arg)
{
	struct gw_archiver *ar = arg;

	if (ar->archive)
		cl_archive_free(ar->archive);
	ar->archive = NULL;
	ar->is_writer = false;
}

/* ---- one pass ---- */

static void
remember_catalog(struct gw_archiver *ar, const struct gw_copy *copy)
{
	if (copy->catalog)
		cl_catalog_ref(copy->catalog);
	if (ar->catalog)
		cl_catalog_unref(ar->catalog);
	ar->catalog = copy->catalog;
	ar->catalog_at = copy->until;
	ar->compared = copy->compared;
}

/* The alert ignores 0, so an archiver that fails before it has a time shows 1.
 */
static void
set_metric(const struct gw_archiver *ar)
{
	int64_t seconds = (int64_t)(CL_STAMP_MS(ar->job->status.as_of) / 1000);

	metric_set(M_GW_ARCHIVE_TIME,
	    seconds ? seconds
		    : ar->failing_us || ar->stuck_us ||
			  ar->job->status.state == GW_BACKUP_PARTIAL);
}

/* History must not fill the nodes' disks for a broken archive. */
static bool
is_stuck_too_long(const struct gw_archiver *ar)
{
	return ar->stuck_us &&
	       world_mono_us(ar->world) - ar->stuck_us > CL_ARCHIVE_LEASE_US;
}

static void
notice_progress(struct gw_archiver *ar)
{
	cl_stamp until = cl_archive_state(ar->archive).until;

	if (until != ar->stuck_at)
		ar->stuck_us = 0;
	ar->stuck_at = until;
}

/* Moves the hold to the archive's end. HEAD of format 1 names no writer. There
 * the hold's id is the stamp of the newest base, so that the next writer
 * replaces this very hold. */
static void
publish_end(struct gw_archiver *ar)
{
	struct cl_archive_state at = cl_archive_state(ar->archive);
	cl_stamp whole = cl_archive_last_whole(ar->archive);
	struct gw_job *j = ar->job;

	notice_progress(ar);
	j->held =
	    is_stuck_too_long(ar) ? 0 : gw_segment_needs_from(ar->archive);
	if (ar->base_at)
		j->held = ar->base_at;
	/* A new chain starts below the end of its predecessor. */
	if (whole > j->status.as_of)
		j->status.as_of = whole;
	j->lasts_us = CL_ARCHIVE_LEASE_US;
	j->writes_until = cl_archive_ownership(ar->archive)->writes_until;
	j->status.bytes = at.base_stored + at.chain_stored;
	set_metric(ar);
	gw_job_replace_hold(
	    j, at.base && !j->status.writing ? at.from : ar->own_id);
}

/* 55006: the writer that HEAD names is another one, and still works. */
static struct err *
check_vacant(struct gw_archiver *ar, struct arena *a)
{
	if (cl_archive_has_writers_lock(ar->archive) && !ar->locks_unshared)
		return NULL;
	return gw_job_check_vacant(ar->job, a, cl_archive_writer(ar->archive));
}

/* Whether only the writer seems to be cut off from what it omits. */
static bool
outreaches_writer(struct gw_archiver *ar, struct arena *a)
{
	const struct cl_omissions *all = cl_archive_omitted(ar->archive);
	cl_stamp from = ar->reaches_from, now = 0;
	struct gw_reach *reach = NULL;
	struct cl_group_set skipped;

	ar->reaches_from = 0;
	for (uint32_t i = 0; i < all->n && !ar->reaches_from; i++) {
		if (all->items[i].until != CL_OMISSION_OPEN ||
		    !all->items[i].placement)
			continue;
		if (!reach && gw_job_take_stamp(ar->job, a, 0, &now))
			return false;
		if (!reach)
			reach = gw_reach_new(ar->job, a, now, false);
		if (gw_reach_has_returned(reach, all, &all->items[i], &skipped))
			ar->reaches_from = from ? from : now;
	}
	return ar->reaches_from && !mutate("standby_ignores_omissions") &&
	       cl_archive_state(ar->archive).until >
		   ar->reaches_from + (OUTREACH << ar->doublings);
}

/* A cluster that was promoted without its archive takes that over as soon as it
 * can, unless another one has since. An empty store is open to any primary. */
static bool
may_take_over(const struct gw_archiver *ar, const struct cl_cluster *c)
{
	const struct cl_ownership *o = cl_archive_ownership(ar->archive);
	const struct cl_takeover *t = cl_ownership_last(o);

	if (c->site.role != CL_SITE_PRIMARY)
		return false;
	if (!cl_archive_state(ar->archive).base && !cl_ownership_is_used(o))
		return true;
	return c->site.promoted_at &&
	       (!t || (t->resumed ? t->resumed <= (cl_stamp)c->site.promoted_at
				  : memcmp(t->to, c->id, sizeof c->id) == 0));
}

/* 55000: the cluster is no longer the archive's owner. */
static struct err *
check_owner(struct gw_archiver *ar, struct arena *a)
{
	const struct cl_cluster *c = cl_catalog_cluster(ar->stmt.catalog);
	const struct cl_ownership *o = cl_archive_ownership(ar->archive);
	const uint8_t *owner = cl_archive_owner(ar->archive);
	bool is_own = memcmp(owner, c->id, sizeof c->id) == 0;

	if ((is_own && !o->released &&
		(!o->n || cl_ownership_last(o)->resumed)) ||
	    mutate("archive_owner_ignored"))
		return NULL;
	if (!gw_catalog_confirm(ar->worker->catalog, ar->stmt.deadline_us))
		return gw_stmt_unreached(
		    &ar->stmt, a, "The catalog leader did not answer.");
	if (c->site.role != CL_SITE_PRIMARY ||
	    cl_site_of(gw_catalog_now(ar->worker->catalog))->era != c->site.era)
		return ERR(a, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
		    "the cluster's role has changed");
	if (may_take_over(ar, c))
		return gw_job_offload(ar->job, a, take_files_over, ar);
	ar->has_lost = true;
	return ERR(a, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
	    "archive \"%s\" now belongs to cluster %s",
	    filestore_path(ar->store), cl_cluster_id_text(a, owner));
}

/* The new hold is in place before the predecessor can learn that it has been
 * replaced, so the nodes keep the versions after the archive's end throughout.
 */
static struct err *
claim(struct gw_archiver *ar, struct arena *a)
{
	uint64_t before = cl_archive_writer(ar->archive);
	bool takes_over = before && before != ar->own_id;
	struct err *occupied = check_vacant(ar, a);

	if (occupied && !outreaches_writer(ar, a))
		return occupied;
	if (takes_over && cl_archive_begun_base(ar->archive))
		TRY(gw_job_offload(ar->job, a, find_unfinished_base, ar));
	ar->base_at = ar->unfinished.source.stamp;
	/* The predecessor may still be ending this archiver's former hold. */
	if (takes_over)
		ar->own_id = world_random_u64(ar->world) | 1;
	ar->job->status.writing = true;
	if (!mutate("archive_claimed_unheld"))
		publish_end(ar);
	if (occupied) {
		/* That writer has replaced HEAD in the meantime. */
		gw_job_call(ar->job, close_files, ar);
		TRY(gw_job_offload(ar->job, a, open_files, ar));
		TRY(check_owner(ar, a));
		if (cl_archive_writer(ar->archive) != before ||
		    (ar->base_at && cl_archive_begun_base(ar->archive) !=
					ar->unfinished.base))
			return occupied;
	} else if (takes_over) {
		if (!mutate("archive_claimed_by_minority"))
			TRY(gw_job_reach_quorum(ar->job, a));
		TRY(check_vacant(ar, a));
	}
	TRY(gw_job_offload(ar->job, a, claim_files, ar));
	ar->reaches_from = 0;
	ar->doublings += occupied && ar->doublings < DOUBLINGS_MAX;
	gw_job_end_hold(
	    ar->job, before ? before : cl_archive_state(ar->archive).from);
	if (takes_over)
		LOG(ar->world, LOG_INFO, "archive", "taken_over",
		    "after=\"%s\"",
		    cl_backup_time(a, cl_archive_state(ar->archive).until));
	return NULL;
}

static bool
needs_claim(const struct gw_archiver *ar)
{
	return !ar->job->status.writing &&
	       (cl_archive_writer(ar->archive) ||
		   gw_has_level(&ar->stmt, CL_FEATURE_BACKUP_SERVICES));
}

static struct err *
open_archive(struct gw_archiver *ar, struct arena *a)
{
	memcpy(ar->cluster,
	    cl_site_archive_id(cl_catalog_cluster(ar->stmt.catalog)),
	    sizeof ar->cluster);
	if (filestore_is_remote(filestore_path(ar->store)) ||
	    filestore_is_encrypted(ar->store))
		TRY(gw_need(ar->worker, a, GW_NEED_REMOTE_ARCHIVE));
	TRY(gw_job_offload(ar->job, a, open_files, ar));
	TRY(check_owner(ar, a));
	notice_progress(ar);
	if (needs_claim(ar))
		TRY(claim(ar, a));
	ar->is_writer = true;
	ar->chain_lost = cl_archive_is_closed(ar->archive);
	ar->passes = 0;
	ar->followers.due = 0;
	if (ar->job->status.state == GW_BACKUP_STANDBY ||
	    (!ar->failing_us && cl_archive_state(ar->archive).base))
		ar->job->status.state = GW_BACKUP_ARCHIVING;
	publish_end(ar);
	return NULL;
}

/* The feature level may have risen since this pass found no need for a claim.
 */
static void
allow_partial(struct gw_archiver *ar, struct arena *a, struct gw_copy *copy)
{
	if (cl_archive_writer(ar->archive))
		gw_copy_allow_partial(ar->job, a, copy);
}

/* Whether the base may have the former owners of that lap's ids. */
static bool
base_precedes(
    const struct gw_archiver *ar, const struct cl_catalog *c, uint32_t lap)
{
	return cl_archive_state(ar->archive).from < cl_ids_lap_since(c, lap) &&
	       !mutate("chain_spans_reused_ids");
}

static struct err *
write_segment(struct gw_archiver *ar, struct arena *a, struct gw_copy *copy)
{
	if (ar->catalog_at != copy->since) {
		struct gw_copy start = {.until = copy->since};

		TRY(gw_copy_plan(ar->job, a, NULL, &start));
		remember_catalog(ar, &start);
	}
	copy->compared = ar->compared;
	copy->lagging = cl_archive_omitted(ar->archive);
	TRY(gw_copy_plan(ar->job, a, ar->catalog, copy));
	/* A restore would put the base's rows into the new tables. */
	if (base_precedes(ar, copy->catalog, cl_ids_lap(copy->catalog)))
		return err_detail(
		    ERR(a, ERRCODE_SNAPSHOT_TOO_OLD, "snapshot too old"),
		    "Object ids of the base backup are being reused.");
	allow_partial(ar, a, copy);
	TRY(gw_segment_write(ar->job, a, ar->archive, copy, &ar->needs_base));
	remember_catalog(ar, copy);
	if (copy->omitted.n)
		gw_job_log_error(ar->job, "tables_omitted",
		    ERR(a, ERRCODE_CANNOT_CONNECT_NOW,
			"%s cannot be read after %s",
			cl_omissions_text(&copy->omitted, a),
			cl_backup_time(a, copy->since)));
	if (copy->exact_from)
		LOG(ar->world, LOG_INFO, "archive", "times_not_restorable",
		    "after=\"%s\" before=\"%s\"",
		    cl_backup_time(a, copy->since),
		    cl_backup_time(a, copy->exact_from));
	return NULL;
}

static bool
has_chain(const struct gw_archiver *ar)
{
	return cl_archive_state(ar->archive).base && !ar->chain_lost;
}

static struct err *
take_target(struct gw_archiver *ar, struct arena *a)
{
	ar->stamps++;
	return gw_job_take_stamp(
	    ar->job, a, cl_archive_state(ar->archive).until, &ar->target);
}

/* Tries one segment towards the target, and adapts the length of the next. */
static struct err *
advance(struct gw_archiver *ar, struct arena *a)
{
	cl_stamp since = cl_archive_state(ar->archive).until;
	cl_stamp span =
	    ar->target - since < ar->span ? ar->target - since : ar->span;
	struct gw_copy copy = {.since = since, .until = since + span};
	struct err *e = write_segment(ar, a, &copy);

	if (!e) {
		if (ar->span < UINT64_MAX / 2)
			ar->span += ar->span / 4 + 1;
		publish_end(ar);
		return NULL;
	}
	if (err_is(e, GW_COPY_TOO_MANY) && span > 1) {
		ar->span = span / 2;
		return NULL;
	}
	if (copy.too_old && ar->stamps < STAMPS_MAX) {
		ar->span = UINT64_MAX;
		return take_target(ar, a);
	}
	if (!err_is(e, GW_COPY_TOO_MANY) &&
	    !err_is(e, ERRCODE_SNAPSHOT_TOO_OLD))
		return e;
	ar->chain_lost = true;
	LOG(ar->world, LOG_WARN, "archive", "gap",
	    "after=\"%s\" message=\"%s\" why=\"%s\"", cl_backup_time(a, since),
	    "the archive cannot be continued, and starts a new base backup",
	    e->detail ? e->detail : e->message);
	return NULL;
}

/* Takes a target, and extends the chain to it, if there is one to extend. */
static struct err *
extend(struct gw_archiver *ar, struct arena *a)
{
	struct arena *scratch = arena_new(a, "segment");

	ar->stamps = 0;
	TRY(take_target(ar, scratch));
	while (
	    has_chain(ar) && cl_archive_state(ar->archive).until < ar->target) {
		arena_reset(scratch);
		TRY(advance(ar, scratch));
	}
	arena_free(scratch);
	return NULL;
}

/* A restore reads a base and its chain, so this bounds its time. */
static bool
chain_is_too_long(const struct gw_archiver *ar)
{
	struct cl_archive_state at = cl_archive_state(ar->archive);
	uint64_t weight = at.chain_stored + at.segments * FILE_BYTES;

	return weight > at.base_stored && weight > ar->conf.chain_bytes;
}

/* Retention removes a chain only once a newer base has outlived it. */
static bool
chain_is_too_old(const struct gw_archiver *ar)
{
	struct cl_archive_state at = cl_archive_state(ar->archive);

	return ar->conf.retention_us && at.segments &&
	       cl_stamp_us(at.until) - cl_stamp_us(at.from) >
		   ar->conf.retention_us;
}

/* A base would end the chain's chance to catch up on an omitted table. */
static bool
wants_base(const struct gw_archiver *ar)
{
	const struct cl_catalog *c = ar->catalog;

	if (ar->needs_base && world_mono_us(ar->world) >= ar->recover_us)
		return true;
	return (chain_is_too_long(ar) || chain_is_too_old(ar) ||
		   (c && base_precedes(ar, c, cl_ids_cleared_lap(c)))) &&
	       gw_segment_needs_from(ar->archive) ==
		   cl_archive_state(ar->archive).until;
}

/* Keeps the old chain current while a new base is written. */
static struct err *
between_pages(void *arg, struct arena *a)
{
	struct gw_archiver *ar = arg;

	if (!has_chain(ar) || world_mono_us(ar->world) < ar->due_us)
		return NULL;
	TRY(extend(ar, a));
	ar->due_us = world_mono_us(ar->world) + ar->conf.interval_us;
	return NULL;
}

static struct err *
write_base(struct gw_archiver *ar, struct arena *a)
{
	struct gw_base_target to = {.store = ar->store,
	    .archive = ar->archive,
	    .between_pages = between_pages,
	    .arg = ar,
	    .file_bytes = ar->conf.file_bytes,
	    .stopping = &ar->stopping,
	    .unfinished = ar->unfinished};
	struct gw_copy copy = {.until = ar->base_at ? ar->base_at : ar->target};
	struct cl_omissions missing =
	    cl_omissions_at(cl_archive_omitted(ar->archive), a, copy.until);

	/* The reason may be a disk that is not mounted. */
	if (!cl_archive_state(ar->archive).base)
		LOG(ar->world, LOG_WARN, "archive", "new_archive",
		    "message=\"%s\"",
		    "the directory has no base backup; starting a new archive");
	ar->job->held = copy.until;
	ar->due_us = world_mono_us(ar->world) + ar->conf.interval_us;
	/* A base must not replace a chain that has more tables. */
	copy.may_omit = has_chain(ar) ? &missing : NULL;
	ar->base_at = copy.until;
	if (to.unfinished.term) {
		TRY(gw_base_resume(ar->job, a, &to, &copy));
	} else {
		TRY(gw_copy_plan(ar->job, a, NULL, &copy));
		allow_partial(ar, a, &copy);
		TRY(gw_base_write(ar->job, a, &to, &copy));
		remember_catalog(ar, &copy);
	}
	if (ar->needs_base && copy.omitted.n)
		ar->recover_us = world_mono_us(ar->world) + RECOVERY_US;
	ar->needs_base = false;
	ar->chain_lost = false;
	ar->span = UINT64_MAX;
	LOG(ar->world, LOG_INFO, "archive", "base_completed",
	    "base=%u time=\"%s\" bytes=%llu",
	    cl_archive_state(ar->archive).base, cl_backup_time(a, copy.until),
	    (unsigned long long)ar->job->status.bytes);
	return NULL;
}

static struct err *
prune(struct gw_archiver *ar, struct arena *a)
{
	uint64_t end_us = cl_stamp_us(cl_archive_state(ar->archive).until);

	ar->conf.retention_us = gw_retention_or(
	    ar->worker, "archive_retention", ar->conf.retention_us);
	if (!ar->conf.retention_us || end_us <= ar->conf.retention_us ||
	    cl_catalog_has_loss(gw_catalog_now(ar->worker->catalog)))
		return NULL;
	ar->keep_from = cl_stamp_of_us(
	    gw_expired_before(ar->worker, a, end_us, ar->conf.retention_us));
	ar->keep_from = cl_stamp_min(ar->keep_from, ar->followers.needs_from);
	return gw_job_offload(ar->job, a, prune_files, ar);
}

/* More segments are of no use once a file of their chain is lost. */
static struct err *
check_chain(struct gw_archiver *ar, struct arena *a)
{
	struct err *e;

	if (ar->passes++ % CHECK_PASSES || !has_chain(ar))
		return NULL;
	e = gw_job_offload(ar->job, a, check_files, ar);
	if (!e || (!err_is(e, FILESTORE_MISSING) &&
		      !err_is(e, ERRCODE_DATA_CORRUPTED)))
		return e;
	ar->chain_lost = true;
	gw_job_log_error(ar->job, "file_lost", e);
	return NULL;
}

/* The archive is complete without packs, so their failure does not stop it. */
static void
pack(struct gw_archiver *ar, struct arena *a)
{
	struct err *e;

	if (ar->stopping || !gw_has_level(&ar->stmt, CL_FEATURE_BACKUP_PIECES))
		return;
	e = gw_job_offload(ar->job, a, pack_files, ar);
	if (e)
		gw_job_log_error(ar->job, "not_packed", e);
}

static struct err *
run_pass(struct gw_archiver *ar, struct arena *a)
{
	TRY(gw_snapshots_check(ar->worker, a, "the archive"));
	if (!ar->archive)
		TRY(open_archive(ar, a));
	else if (needs_claim(ar))
		TRY(claim(ar, a));
	cl_archive_limit_lag(ar->archive,
	    CL_STAMP_OF_MS(cl_site_of(ar->stmt.catalog)->max_lag_ms));
	TRY(check_chain(ar, a));
	gw_followers_refresh(&ar->followers, ar->job, a, ar->store,
	    cl_archive_state(ar->archive).until);
	/* First, since it may make room on a full disk. */
	TRY(prune(ar, a));
	TRY(extend(ar, a));
	/* The target may be old by now, and its history gone as well. */
	if (ar->chain_lost)
		TRY(take_target(ar, a));
	if (!has_chain(ar) ||
	    ((ar->base_at || wants_base(ar)) && !ar->stopping &&
		cl_site_of(ar->stmt.catalog)->role == CL_SITE_PRIMARY))
		return write_base(ar, a);
	pack(ar, a);
	return NULL;
}

/* ---- between passes ---- */

static void
passed(struct gw_archiver *ar, struct arena *a)
{
	struct cl_omissions missing =
	    cl_omissions_at(cl_archive_omitted(ar->archive), a,
		cl_archive_state(ar->archive).until);
	struct gw_job *j = ar->job;

	if (ar->failing_us)
		LOG(ar->world, LOG_INFO, "archive", "resumed", "after_ms=%llu",
		    (unsigned long long)(world_mono_us(ar->world) -
					 ar->failing_us) /
			1000);
	ar->failing_us = ar->stuck_us = 0;
	ar->pause_us = ar->conf.interval_us;
	gw_job_succeeded(j);
	if (missing.n)
		gw_job_set_partial(j, a, &missing);
	else if (j->status.state == GW_BACKUP_ARCHIVING)
		return;
	else
		j->status.state = GW_BACKUP_ARCHIVING;
	publish_end(ar);
}

/* The hold under the base's id belongs to the archiver that has the lock. */
static void
stand_by(struct gw_archiver *ar)
{
	struct gw_job *j = ar->job;

	if (j->status.state != GW_BACKUP_STANDBY)
		LOG(ar->world, LOG_INFO, "archive", "standby", "message=\"%s\"",
		    "another process writes the archive");
	j->hold_id = ar->own_id;
	j->lasts_us = STANDBY_US;
	j->held = j->status.as_of = 0;
	j->status.rows = j->status.bytes = 0;
	gw_followers_forget(&ar->followers, j);
	j->status.state = GW_BACKUP_STANDBY;
	gw_job_set_error(j, NULL);
	if (!ar->stuck_us)
		metric_set(M_GW_ARCHIVE_TIME, 0);
	ar->failing_us = 0;
	ar->pause_us = ar->conf.interval_us < POLL_MAX_US ? ar->conf.interval_us
							  : POLL_MAX_US;
}

/* Keeps the hold until the next pass has seen a successor at work. */
static void
replaced(struct gw_archiver *ar)
{
	ar->pause_us = RETRY_MIN_US;
	if (!ar->is_writer)
		return;
	LOG(ar->world, LOG_WARN, "archive", "replaced", "message=\"%s\"",
	    "another gateway has taken the archive over");
	ar->locks_unshared |= cl_archive_has_writers_lock(ar->archive);
}

static void
failed(struct gw_archiver *ar, const struct err *e)
{
	uint64_t now = world_mono_us(ar->world);
	struct gw_job *j = ar->job;

	ar->pause_us = ar->failing_us ? 2 * ar->pause_us : RETRY_MIN_US;
	if (ar->pause_us > RETRY_MAX_US)
		ar->pause_us = RETRY_MAX_US;
	if (!ar->failing_us)
		ar->failing_us = now;
	if (!ar->stuck_us && (ar->is_writer || j->status.writing))
		ar->stuck_us = now;
	j->status.state = GW_BACKUP_RETRYING;
	gw_job_set_error(j, e);
	gw_job_log_error(j, "failed", e);
	set_metric(ar);
	if (now - ar->failing_us > CL_ARCHIVE_LEASE_US || is_stuck_too_long(ar))
		j->held = 0;
}

/* Another cluster writes the archive. The hold of a displaced one stays, until
 * the standby's fiber has one for certain. */
static void
rest(struct gw_archiver *ar, uint32_t role)
{
	cl_stamp held = ar->job->held;

	ar->job->status.writing = false;
	if (ar->archive)
		gw_job_call(ar->job, close_files, ar);
	ar->stuck_us = 0;
	ar->job->writes_until = 0;
	stand_by(ar);
	if (cl_role_is_displaced(role) && held) {
		ar->job->held = held;
		ar->job->lasts_us = CL_ARCHIVE_LEASE_US;
	}
	remember_catalog(ar, &(struct gw_copy){.until = 0});
}

static void
pass(struct gw_archiver *ar)
{
	struct arena *a = arena_new(ar->arena, "archive pass");
	uint32_t role;
	struct err *e;

	gw_job_begin_pass(ar->job, a, &ar->ops);
	role = cl_site_of(ar->stmt.catalog)->role;
	ar->woken = false;
	if (role != CL_SITE_PRIMARY && role != CL_SITE_DEMOTING) {
		ar->has_lost = false;
		rest(ar, role);
		arena_free(a);
		return;
	}
	e = run_pass(ar, a);
	ar->unfinished = (struct cl_unfinished){0};
	ar->base_at = 0;
	ar->has_lost &= e != NULL;
	if (!e)
		passed(ar, a);
	else if (!err_is(e, ERRCODE_OBJECT_IN_USE))
		failed(ar, e);
	else if (ar->is_writer || ar->job->status.writing)
		replaced(ar);
	else
		stand_by(ar);
	if (e) {
		ar->job->status.writing = false;
		gw_job_call(ar->job, close_files, ar);
	}
	arena_free(a);
}

static void
run_passes(struct gw_archiver *ar)
{
	for (;;) {
		uint64_t begun_us = world_mono_us(ar->world);
		bool last = ar->stopping;

		ar->conf.interval_us = gw_option_or(
		    ar->worker, "archive_interval", ar->conf.interval_us);
		pass(ar);
		/* A user can cancel a base backup, but not the archiver. */
		if (!ar->stopping)
			fiber_uncancel(ar->fiber);
		if (last || fiber_cancelled(ar->fiber))
			return;
		if (ar->failing_us)
			begun_us = world_mono_us(ar->world);
		while (
		    !ar->stopping && !ar->woken &&
		    cond_wait(&ar->wake, begun_us + ar->pause_us) == WAKE_EVENT)
			;
	}
}

static void
archiver_fiber(void *arg)
{
	struct gw_archiver *ar = arg;
	struct gw_job *j;

	if (gw_catalog_wait(ar->worker->catalog, 1, WORLD_FOREVER)) {
		j = ar->job = gw_job_start(ar->worker, ar->arena,
		    filestore_path(ar->store), true, CL_ARCHIVE_LEASE_US);
		j->stmt = &ar->stmt;
		ar->own_id = j->hold_id;
		run_passes(ar);
		/* Only the hold of an archive is of use to a successor. */
		if (!j->status.as_of && j->status.state != GW_BACKUP_PARTIAL)
			j->lasts_us = 0;
		gw_job_end(j, GW_BACKUP_STOPPED);
		gw_job_call(j, close_files, ar);
	}
	timer_clear(ar->world, &ar->give_up);
	if (ar->stopped)
		world_post(ar->world, ar->stopped, ar->stopped_arg);
}

static void
archiver_cleanup(void *arg)
{
	close_files(arg);
	remember_catalog(arg, &(struct gw_copy){.until = 0});
}

struct gw_archiver *
gw_archiver_start(struct gw_worker *w, struct filestore *store,
    const struct gw_archiver_conf *conf)
{
	struct arena *a = arena_new(w->world->arena, "archiver");
	struct gw_archiver *ar = NEW(a, struct gw_archiver);

	*ar = (struct gw_archiver){.worker = w,
	    .world = w->world,
	    .arena = a,
	    .store = store,
	    .conf = *conf,
	    .span = UINT64_MAX};
	gw_ops_init(&ar->ops, w);
	cond_init(&ar->wake, w->world);
	arena_cleanup(a, archiver_cleanup, ar);
	ar->fiber = fiber_spawn(
	    w->world, "archiver", FIBER_STACK_GATEWAY, archiver_fiber, ar);
	return ar;
}

static void
give_up_ev(void *arg)
{
	struct gw_archiver *ar = arg;

	fiber_cancel(ar->fiber);
}

void
gw_archiver_stop(struct gw_archiver *ar, uint64_t timeout_us,
    void (*stopped)(void *arg), void *arg)
{
	ASSERT(!ar->stopping);
	ar->stopping = true;
	ar->stopped = stopped;
	ar->stopped_arg = arg;
	cond_broadcast(&ar->wake);
	timer_set(ar->world, &ar->give_up,
	    world_mono_us(ar->world) + timeout_us, give_up_ev, ar);
}

void
gw_archiver_wake(struct gw_archiver *ar)
{
	ar->woken = true;
	ar->has_lost = false;
	cond_broadcast(&ar->wake);
}

bool
gw_archiver_has_lost(const struct gw_archiver *ar)
{
	return ar->has_lost;
}

cl_stamp
gw_archiver_until(const struct gw_archiver *ar)
{
	return ar->job ? ar->job->status.as_of : 0;
}
