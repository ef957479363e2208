#include "gateway/kv/snapshot.h"

#include "base/metrics.h"
#include "base/mutate.h"
#include "base/probe.h"
#include "gateway/kv/snapshot_catalog.h"
#include "gateway/kv/snapshot_schema.h"

/* More than an epoch of the nodes' history (storage/rows/history.h). */
#define PAST_EPOCH CL_STAMP_OF_MS(2200)

bool
gw_snapshots_possible(const struct gw_worker *w)
{
	return gw_level(w) >= CL_FEATURE_SNAPSHOTS &&
	       !cl_catalog_is_mirror(gw_worker_catalog(w));
}

bool
gw_snapshots_are_local(const struct gw_worker *w)
{
	return gw_level(w) >= CL_FEATURE_LOCAL_SNAPSHOTS;
}

struct err *
gw_snapshots_check(const struct gw_worker *w, struct arena *a, const char *what)
{
	if (cl_catalog_is_mirror(gw_worker_catalog(w)))
		return err_hint(ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
				    "%s is not supported on a witness", what),
		    "Use a gateway of the cluster's voting nodes.");
	return gw_need_for(w, a, GW_NEED_SNAPSHOT, what);
}

static void
drop_ev(void *arg)
{
	struct gw_snapshot *snap = arg;

	gw_hold_drop(&snap->kept);
}

struct gw_snapshot *
gw_snapshot_new(struct arena *parent, struct gw_worker *w)
{
	struct arena *a = arena_new(parent, "snapshot");
	struct gw_snapshot *snap = NEW(a, struct gw_snapshot);

	snap->arena = a;
	snap->refs = 1;
	snap->worker = w;
	snap->scope = CL_SCOPE_ALL;
	snap->created =
	    gw_clock_now(gw_peers_clock(w->peers), world_mono_us(w->world));
	arena_cleanup(a, drop_ev, snap);
	return snap;
}

struct gw_snapshot *
gw_snapshot_ref(struct gw_snapshot *snap)
{
	snap->refs++;
	return snap;
}

void
gw_snapshot_unref(struct gw_snapshot *snap)
{
	if (snap && !--snap->refs)
		arena_free(snap->arena);
}

/* ---- its stamp ---- */

static void
set_stamp(struct gw_snapshot *snap, cl_stamp stamp, bool soon)
{
	snap->kept.stamp =
	    stamp > CL_SNAPSHOT_NEW ? stamp : CL_SNAPSHOT_NEW + 1;
	gw_hold_keep(snap->worker, &snap->kept, soon);
}

/* In an idle cluster the newest write may be pruned already, and the horizon is
 * then at the end of its epoch. A snapshot below that would be refused after
 * the next write. The result stays well behind the clocks. */
static cl_stamp
above_pruned(const struct gw_worker *w, cl_stamp newest)
{
	cl_stamp now =
	    gw_clock_now(gw_peers_clock(w->peers), world_mono_us(w->world));

	return now > newest + 2 * PAST_EPOCH && !mutate("idle_snapshot_pruned")
		   ? newest + PAST_EPOCH
		   : newest;
}

/* Returns a stamp that is probably at or above all acknowledged commits, and
 * those of the statement's schema. */
static cl_stamp
likely_newest(const struct gw_stmt *s)
{
	const struct cl_object *schema =
	    cl_find(gw_worker_catalog(s->worker), CL_COUNTER, 0);
	cl_stamp now = gw_peers_latest(s->worker->peers);
	cl_stamp known = cl_stamp_max(s->ops->seen, schema ? schema->stamp : 0);
	cl_stamp most = now + CL_STAMP_OF_MS(CL_MAX_CLOCK_SKEW_MS);

	return known > most ? now : cl_stamp_max(now, known);
}

void
gw_snapshot_guess(struct gw_snapshot *snap, const struct gw_stmt *s)
{
	ASSERT(!snap->kept.stamp && gw_snapshots_are_local(snap->worker));
	if (!snap->begun_us)
		snap->begun_us = world_mono_us(snap->worker->world);
	snap->open = snap->lazy;
	snap->capped = true;
	set_stamp(snap, likely_newest(s), false);
}

struct err *
gw_snapshot_choose(struct gw_stmt *s, struct arena *a)
{
	struct gw_snapshot *snap = s->snapshot;

	if (snap->kept.stamp)
		return NULL;
	if (!snap->lazy || !gw_snapshots_are_local(s->worker))
		return gw_snapshot_take(snap, s, a, 0);
	snap->begun_us = 0;
	gw_snapshot_guess(snap, s);
	return NULL;
}

struct err *
gw_snapshot_take(struct gw_snapshot *snap, struct gw_stmt *s, struct arena *a,
    cl_stamp at_least)
{
	struct gw_round r;

	snap->begun_us = world_mono_us(snap->worker->world);
	TRY(gw_snapshot_round(snap, s, a, &r));
	snap->retention_us = r.retention_us;
	snap->capped = r.capped;
	snap->confirmed = r.confirmed;
	snap->open = false;
	if (snap->scoped_by)
		r.stamp = cl_stamp_max(r.stamp, likely_newest(s));
	else if (!snap->lazy)
		r.stamp = above_pruned(snap->worker, r.stamp);
	set_stamp(snap, r.stamp > at_least ? r.stamp : at_least, false);
	return NULL;
}

void
gw_snapshot_fix(struct gw_snapshot *snap, cl_stamp stamp)
{
	snap->open = snap->capped = false;
	snap->n_uncovered = 0;
	snap->begun_us = 0;
	/* Only history that is about to be pruned needs a hold at once. */
	set_stamp(snap, stamp, snap->past && !snap->retained);
}

bool
gw_snapshot_in_doubt(const struct gw_snapshot *snap)
{
	return snap->open || snap->capped || snap->n_uncovered;
}

static struct err *
too_early(struct gw_snapshot *snap, struct arena *a)
{
	metric_inc(M_GW_SNAPSHOTS_UNCERTAIN);
	snap->outdated = true;
	return err_hint(
	    err_detail(ERR(a, ERRCODE_CANNOT_CONNECT_NOW,
			   "could not make sure that the snapshot includes all "
			   "earlier commits"),
		"Nodes were unreachable when the snapshot was taken, or rows "
		"have timestamps in the future."),
	    "Retry the transaction.");
}

struct err *
gw_snapshot_chosen(struct gw_stmt *s, struct arena *a,
    const struct gw_anchor *group, cl_stamp stamp)
{
	struct gw_snapshot *snap = s->snapshot;
	uint64_t catalog = mutate("anchor_catalog_at_reply")
			       ? gw_catalog_version(s->worker->catalog)
			       : snap->anchor.catalog;

	/* A concurrent request of this statement has set the stamp already. */
	if (snap->kept.stamp || stamp <= CL_SNAPSHOT_NEW)
		return too_early(snap, a);
	CODE_PROBE("catalog_changed_during_first_read",
	    catalog != gw_catalog_version(s->worker->catalog));
	snap->open = true;
	snap->anchor = *group;
	snap->anchor.catalog = catalog;
	set_stamp(snap, stamp, false);
	gw_stmt_saw(s, stamp);
	return NULL;
}

/* Whether no other group can have had a commit when the anchor was read. */
static bool
has_one_group(const struct gw_snapshot *snap, const struct gw_round *r)
{
	const struct cl_catalog *c = gw_worker_catalog(snap->worker);
	const struct cl_object *o;
	size_t at = 0;

	if (r->catalog > snap->anchor.catalog ||
	    cl_catalog_version(c) != snap->anchor.catalog)
		return false;
	while ((o = cl_each(c, CL_PLACEMENT, &at))) {
		const struct cl_placement *p = &o->u.placement;

		if (o->id == snap->anchor.placement
			? p->n_slots > 1 || p->splits_to
			: o->id != CL_PLACEMENT_CATALOG && !p->retired)
			return false;
	}
	return snap->anchor.settled;
}

struct err *
gw_snapshot_seal(struct gw_stmt *s, struct arena *a)
{
	struct gw_snapshot *snap = s->snapshot;
	struct gw_round r;

	if (!snap)
		return NULL;
	snap->lazy = false;
	if (!snap->open)
		return NULL;
	TRY(gw_snapshot_round(snap, s, a, &r));
	if ((r.capped || r.stamp > snap->kept.stamp) &&
	    !has_one_group(snap, &r) && !mutate("sealed_too_early"))
		return too_early(snap, a);
	if (snap->leased &&
	    (!gw_snapshot_confirm_catalog(s, a) ||
		snap->leased != gw_catalog_version(s->worker->catalog)))
		return too_early(snap, a);
	snap->open = snap->capped = false;
	return NULL;
}

void
gw_snapshot_end_reads(struct gw_snapshot *snap)
{
	snap->capped |= snap->open;
	snap->lazy = snap->open = false;
}

/* ---- reads ---- */

enum cl_consistency
gw_read_consistency(const struct gw_stmt *s, const struct sql_read *what)
{
	return s->snapshot && s->snapshot->nearest && what->in_snapshot &&
		       s->consistency == CL_QUORUM
		   ? CL_ONE
		   : s->consistency;
}

void
gw_snapshot_before_scan(
    const struct gw_stmt *s, const struct sql_scan_req *what)
{
	bool bounded = what->start.len || what->end.len || what->n_among ||
		       what->n_candidates || what->inverted || what->limit ||
		       what->few;

	if (!bounded && what->in_snapshot && s->snapshot &&
	    !s->snapshot->kept.stamp)
		s->snapshot->lazy = false;
}

static bool
is_uncovered(const struct gw_snapshot *snap, uint32_t placement)
{
	for (uint32_t i = 0; i < snap->n_uncovered; i++)
		if (snap->uncovered[i] == placement)
			return !mutate("scope_covers_all");
	return false;
}

/* A table takes its commits along when it enters or leaves the scope. So the
 * round has covered them if it covered the table's placement of that time. */
static bool
was_out_of_scope(const struct gw_snapshot *snap, const struct cl_table *t)
{
	uint32_t placement;

	if (!snap->scoped_by)
		return false;
	if (!cl_catalog_rows_of(snap->scoped_by, t->id, &placement))
		placement = t->placement;
	return is_uncovered(snap, placement);
}

struct err *
gw_snapshot_read(struct gw_stmt *s, struct arena *a,
    const struct sql_read *what, const struct gw_route *only,
    struct gw_as_of *out)
{
	struct gw_snapshot *snap = s->snapshot;
	bool own = false;

	*out = (struct gw_as_of){0};
	if (!snap || !what->in_snapshot)
		return NULL;
	if (snap->lasting)
		TRY(gw_snapshot_check_table(s, a, what, &own));
	if (own)
		return NULL;
	if (!snap->lazy || !only)
		TRY(gw_snapshot_choose(s, a));
	out->strict = was_out_of_scope(snap, what->table);
	/* A table that joins the anchor while the request is in flight may have
	 * commits above the stamp that the leader chooses. */
	if (!snap->kept.stamp && !snap->anchor.catalog)
		snap->anchor.catalog = gw_catalog_version(s->worker->catalog);
	out->snapshot = snap->kept.stamp ? snap->kept.stamp : CL_SNAPSHOT_NEW;
	if (!s->within)
		gw_stmt_saw(s, snap->kept.stamp);
	return NULL;
}

static bool
is_strict(const struct gw_snapshot *snap, cl_stamp begun_at, uint32_t placement,
    int slot)
{
	const struct gw_anchor *anchor = &snap->anchor;

	if (snap->open)
		return !anchor->settled || anchor->placement != placement ||
		       anchor->slot != slot ||
		       anchor->catalog !=
			   gw_catalog_version(snap->worker->catalog);
	/* was_out_of_scope has decided for a read that began after the round.
	 */
	if (snap->scoped_by && begun_at == snap->kept.stamp &&
	    !(cl_scope_of(placement) & snap->scope) &&
	    !mutate("moved_table_strict"))
		return snap->capped;
	return snap->capped || is_uncovered(snap, placement);
}

struct gw_as_of
gw_snapshot_request(
    const struct gw_stmt *s, struct gw_as_of read, uint32_t placement, int slot)
{
	struct gw_snapshot *snap = s->snapshot;
	uint64_t now;

	if (!read.snapshot || !snap)
		return read;
	now = world_mono_us(s->worker->world);
	if (!snap->kept.stamp) {
		snap->begun_us = now;
		return read;
	}
	read.strict =
	    read.strict || is_strict(snap, read.snapshot, placement, slot);
	read.snapshot = snap->kept.stamp;
	read.ceiling = read.strict ? snap->ceiling : 0;
	if (read.strict && snap->begun_us && gw_snapshots_are_local(s->worker))
		read.strict = CL_STRICT_AGE + now - snap->begun_us;
	return read;
}

/* A change of partitions announces its holds before it commits. So if the reply
 * shows its rows, the worker has a newer catalog by now, or no lease. */
struct err *
gw_snapshot_replied(struct gw_stmt *s, struct arena *a)
{
	struct gw_snapshot *snap = s->snapshot;

	if (!snap || !snap->leased || !snap->open)
		return NULL;
	return gw_catalog_is_leased(s->worker) &&
		       snap->leased == gw_catalog_version(s->worker->catalog)
		   ? NULL
		   : too_early(snap, a);
}

struct err *
gw_snapshot_refused(struct gw_stmt *s, struct arena *a,
    const struct cl_table *t, enum cl_refusal why)
{
	struct err *e;

	if (s->snapshot && why == CL_REFUSE_UNCERTAIN) {
		s->snapshot->uncertain = true;
		return too_early(s->snapshot, a);
	}
	if (s->snapshot)
		s->snapshot->outdated = true;
	e = ERR(a, ERRCODE_SNAPSHOT_TOO_OLD, "snapshot too old");
	err_detail(e,
	    "A node no longer has the versions of the rows of \"%.*s\" that "
	    "the snapshot needs. They are older than "
	    "storage.history_retention, "
	    "a disk was full, or the cluster was restored.",
	    STR_FMT(t->name));
	return err_hint(e, "Retry with a newer snapshot.");
}
