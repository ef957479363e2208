#include "gateway/replication/feed_int.h"

#include "base/mutate.h"
#include "cluster/catalog_kind.h"
#include "cluster/feature.h"
#include "gateway/kv/snapshot.h"
#include "gateway/kv/source.h"
#include "wire/replication.h"

#define FIRST_SPAN CL_STAMP_OF_MS(1000)
/* Intervals grow while their changes are fewer bytes than this. */
#define GROW_BYTES   (8u << 20)
#define RESTARTS_MAX 5u
/* Of the changes beside an interval's largest transaction. */
#define INTERVAL_BYTES (256u << 20)

static struct gw_feed_state *
state_of(struct gw_feed *f)
{
	return CONTAINER(f, struct gw_feed_state, f);
}

/* Epochs are freed with the feed's arena. */
static void
forget_catalog(void *arg)
{
	struct gw_feed_state *feed = arg;

	if (feed->catalog)
		cl_catalog_unref(feed->catalog);
	feed->catalog = NULL;
	feed->epoch = NULL;
}

static struct err *
start_plugin(struct gw_feed_state *feed, struct arena *a,
    const struct wire_param_pair *options, uint32_t n)
{
	struct gw_output *o = &feed->f.output;

	TRY(gw_plugin_find(a, feed->use->slot.plugin, &o->plugin));
	TRY(o->plugin->start(o, a, options, n));
	if (o->only_local &&
	    (!feed->use->slot.journal_from ||
		feed->f.position < feed->use->slot.journal_from))
		return err_hint(
		    ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
			"the unread changes of this slot have no origins"),
		    "Finish the upgrade, and read them without that option.");
	for (uint32_t i = 0; i < o->n_publications; i++)
		if (!cl_find_name(gw_owner_stmt(&feed->use->owner)->catalog,
			CL_PUBLICATION, feed->env.sql.database,
			o->publications[i]))
			return cl_undefined(
			    a, CL_PUBLICATION, o->publications[i]);
	return NULL;
}

struct err *
gw_feed_open(struct gw_slot_use *u, struct arena *a,
    const struct gw_output *output, const struct wire_param_pair *options,
    uint32_t n_options, struct gw_feed **out)
{
	struct arena *own = arena_new(u->arena, "feed");
	struct gw_feed_state *feed = NEW(own, struct gw_feed_state);
	struct err *e;

	*feed = (struct gw_feed_state){.f = {.position = u->confirmed,
					   .last = UINT64_MAX,
					   .output = *output},
	    .arena = own,
	    .use = u,
	    .span = FIRST_SPAN};
	arena_cleanup(own, forget_catalog, feed);
	/* Each epoch has a copy of the environment with its own catalog. */
	gw_env_now(u->session, &feed->env);
	feed->env.sql.role = 0;
	feed->f.output.arena = own;
	feed->f.output.ex = &feed->env.ex;
	e = start_plugin(feed, a, options, n_options);
	if (e) {
		arena_free(own);
		return e;
	}
	u->status.object = u->id;
	u->status.pid = gw_session_info(u->session).pid;
	u->status.state = GW_STREAM_STARTING;
	u->status.sent = u->status.flushed = gw_lsn_after(u->confirmed);
	u->status.written = u->status.applied = u->status.heard_us = 0;
	feed->f.job = gw_stream_job_start(u->owner.worker, own, &u->status);
	feed->f.job->stmt = &u->owner.stmt;
	*out = &feed->f;
	return NULL;
}

void
gw_feed_close(struct gw_feed *f)
{
	struct gw_feed_state *feed = state_of(f);

	feed->use->status.state = GW_STREAM_STOPPED;
	feed->use->status.flushed = gw_lsn_after(feed->use->confirmed);
	gw_job_end(f->job, GW_BACKUP_STOPPED);
	arena_free(feed->arena);
}

struct err *
gw_feed_target(struct gw_feed *f, struct arena *a, bool fresh, cl_stamp *out)
{
	struct gw_owner *owner = &state_of(f)->use->owner;

	(void)gw_owner_stmt(owner);
	if (fresh) {
		/* The slot keeps the history, so the job needs no hold. */
		struct gw_job unheld = *f->job;

		unheld.held = f->position;
		TRY(gw_job_take_stamp(&unheld, a, 0, out));
	} else {
		struct gw_snapshot *snap = gw_snapshot_new(a, owner->worker);
		struct err *e = gw_snapshot_take(snap, &owner->stmt, a, 0);

		*out = snap->kept.stamp;
		gw_snapshot_unref(snap);
		TRY(e);
	}
	*out = gw_position_at(owner->worker, *out);
	return NULL;
}

struct err *
gw_feed_skip_to(struct gw_feed *f, struct arena *a, uint64_t lsn)
{
	cl_stamp now;

	ASSERT(lsn > f->position && !state_of(f)->catalog);
	TRY(gw_feed_target(f, a, true, &now));
	if (lsn > now + CL_STAMP_OF_MS(2 * CL_MAX_CLOCK_SKEW_MS))
		return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
		    "requested starting point %X/%X is ahead of this cluster's "
		    "position %X/%X",
		    WIRE_LSN(lsn), WIRE_LSN(gw_lsn_after(now)));
	f->position = lsn - 1;
	return NULL;
}

/* ---- one interval ---- */

struct sql_sorter *
gw_feed_sorter(struct gw_feed_pass *p, struct arena *a, uint32_t width)
{
	return sql_sorter_standalone(a, &p->epochs[0]->env,
	    gw_source_new(a, p->feed->f.job->stmt), width);
}

struct err *
gw_feed_count(struct gw_feed_pass *p, cl_stamp stamp, uint64_t bytes)
{
	p->bytes += bytes;
	if (stamp == p->leader) {
		p->lead += bytes;
	} else if (p->lead >= bytes) {
		p->lead -= bytes;
	} else {
		p->leader = stamp;
		p->lead = bytes - p->lead;
	}
	if (p->bytes - p->lead > INTERVAL_BYTES && !p->feed->restarts)
		return ERR(p->arena, GW_COPY_TOO_MANY,
		    "the interval has too many changes");
	return NULL;
}

static struct err *
read_interval(struct gw_feed_pass *p)
{
	TRY(gw_feed_plan(p));
	TRY(p->feed->journal ? gw_feed_collect_journal(p) : gw_feed_collect(p));
	if (!p->copy.exact_from)
		return NULL;
	return err_detail(
	    ERR(p->arena, ERRCODE_SNAPSHOT_TOO_OLD, "snapshot too old"),
	    "A node has discarded row versions that it had not sent yet.");
}

static struct err *
run_pass(struct gw_feed_pass *p)
{
	const struct ex_user_types *session_types = ex_user_types();
	struct gw_feed *f = &p->feed->f;
	struct err *e;

	TRY(read_interval(p));
	e = p->feed->journal ? gw_feed_send_journal(p) : gw_feed_send(p);
	ex_user_types_use(session_types);
	if (e || f->enough)
		return e;
	f->enough = p->feed->journal && p->copy.until > f->last;
	f->position =
	    cl_stamp_max(f->position, f->enough ? f->last : p->copy.until);
	return NULL;
}

/* Keeps the catalog and the last epoch, if the feed has reached their time. */
static void
end_pass(struct gw_feed_pass *p, bool complete)
{
	struct gw_feed_state *feed = p->feed;
	struct gw_feed_epoch *cached = feed->epoch;

	forget_catalog(feed);
	if (complete) {
		feed->catalog = cl_catalog_ref(p->catalog);
		feed->epoch = p->epochs[--p->n_epochs];
	}
	if (cached && cached != feed->epoch)
		arena_free(cached->arena);
	for (uint32_t i = 0; i < p->n_epochs; i++)
		if (p->epochs[i] != cached)
			arena_free(p->epochs[i]->arena);
	arena_free(p->arena);
}

/* Returns NULL if another interval may succeed. After a replica has moved, a
 * node may serve only intervals that end later. */
static struct err *
recover(struct gw_feed_state *feed, struct arena *a, struct err *e,
    cl_stamp span, bool too_old)
{
	bool too_many = err_is(e, GW_COPY_TOO_MANY) ||
			err_is(e, ERRCODE_OUT_OF_MEMORY) ||
			err_is(e, ERRCODE_CONFIGURATION_LIMIT_EXCEEDED);

	if (feed->f.in_transaction)
		return e;
	if (too_many && span > (feed->journal ? CL_STAMP_STEP : 1)) {
		feed->span = span / 2;
		return NULL;
	}
	if (!err_is(e, ERRCODE_SNAPSHOT_TOO_OLD))
		return e;
	if (too_old && ++feed->restarts < RESTARTS_MAX)
		return NULL;
	feed->restarts = 0;
	return gw_slot_lose(feed->use, a, &feed->f.position,
	    e->detail ? e->detail : e->message);
}

/* Row versions serve up to the slot's journal_from, and the journal above it.
 * Writers that know that stamp do what versions cannot show, so the feed must
 * know it too before it reads their commits. */
static struct err *
choose_source(struct gw_feed_state *feed, struct arena *a, cl_stamp *until)
{
	struct gw_slot_use *u = feed->use;

	if (!u->slot.journal_from &&
	    gw_level(u->owner.worker) >= CL_FEATURE_JOURNAL)
		TRY(gw_owner_catch_up(&u->owner, a));
	TRY(gw_slot_check(u, a));
	if (!u->slot.journal_from || feed->journal)
		return NULL;
	feed->journal = feed->f.position >= u->slot.journal_from ||
			mutate("journal_read_early");
	if (!feed->journal) {
		*until = cl_stamp_min(*until, u->slot.journal_from);
	} else if (feed->epoch) {
		arena_free(feed->epoch->arena);
		forget_catalog(feed);
	}
	return NULL;
}

struct err *
gw_feed_advance(struct gw_feed *f, struct arena *a, cl_stamp target)
{
	struct gw_feed_state *feed = state_of(f);
	struct gw_feed_pass p = {.feed = feed};
	cl_stamp since = f->position, span;
	struct err *e;

	ASSERT(target > since && !f->in_transaction && !f->enough);
	span = target - since < feed->span ? target - since : feed->span;
	p.copy = (struct gw_copy){.since = since, .until = since + span};
	if (feed->restarts)
		TRY(gw_feed_target(f, a, true, &p.copy.until));
	TRY(choose_source(feed, a, &p.copy.until));
	/* An interval of the journal has all commits of its last stamp. */
	if (feed->journal)
		p.copy.until = cl_stamp_max(
		    cl_stamp_floor(p.copy.until), cl_stamp_ceil(since + 1));
	p.arena = arena_new(feed->arena, "interval");
	(void)gw_owner_stmt(&feed->use->owner);
	e = run_pass(&p);
	if (e)
		e = err_copy(a, e);
	end_pass(&p, !e && !f->enough);
	feed->use->status.sent = gw_lsn_after(f->position);
	if (e)
		return recover(
		    feed, a, e, p.copy.until - since, p.copy.too_old);
	feed->restarts = 0;
	if (p.bytes < GROW_BYTES && span == feed->span && span < UINT64_MAX / 4)
		feed->span *= 2;
	return NULL;
}
