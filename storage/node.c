#include "storage/id_reuse.h"
#include "storage/member/time_sync.h"
#include "storage/placement/census.h"
#include "storage/prune.h"
#include "storage/raft/torn.h"
#include "storage/repair/founding.h"
#include "storage/rows/history.h"
#include "storage/runtime/node_int.h"

#include <inttypes.h>

#include "base/log.h"
#include "base/sandbox.h"
#include "cluster/identity.h"
#include "cluster/postgres_version.h"
#include "cluster/redundancy.h"
#include "cluster/token.h"
#include "cluster/zones.h"
#include "expr/text/locale.h"
#include "storage/facts.h"
#include "storage/index/build.h"
#include "storage/index/fill.h"
#include "storage/member/bootstrap.h"
#include "storage/member/catalog.h"
#include "storage/member/invite.h"
#include "storage/member/join.h"
#include "storage/member/mirrored.h"
#include "storage/member/rebuild.h"
#include "storage/member/roll_call.h"
#include "storage/member/seeds.h"
#include "storage/member/successor.h"
#include "storage/member/witness.h"
#include "storage/placement/adopt.h"
#include "storage/placement/balance.h"
#include "storage/placement/grow.h"
#include "storage/placement/handover.h"
#include "storage/placement/leave.h"
#include "storage/placement/merge.h"
#include "storage/placement/move.h"
#include "storage/placement/retire.h"
#include "storage/placement/self_repair.h"
#include "storage/placement/shard_driver.h"
#include "storage/placement/split.h"
#include "storage/raft/config.h"
#include "storage/raft/elect.h"
#include "storage/raft/lease.h"
#include "storage/raft/link.h"
#include "storage/raft/log.h"
#include "storage/raft/riders.h"
#include "storage/read/read.h"
#include "storage/read/snapshot.h"
#include "storage/recover/saved_catalog.h"
#include "storage/recover/survivor.h"
#include "storage/relay.h"
#include "storage/repair/corrupt.h"
#include "storage/repair/reclaim.h"
#include "storage/repair/resync.h"
#include "storage/repair/scrub.h"
#include "storage/rows/derive_cache.h"
#include "storage/rows/index_cost.h"
#include "storage/runtime/analyses.h"
#include "storage/runtime/clock.h"
#include "storage/runtime/conn.h"
#include "storage/runtime/generation.h"
#include "storage/runtime/identity.h"
#include "storage/runtime/life.h"
#include "storage/runtime/peer.h"
#include "storage/serve.h"
#include "storage/serving/adopted.h"
#include "storage/settings.h"
#include "storage/sweep.h"
#include "storage/tasks.h"
#include "storage/txn/barrier_recovery.h"
#include "storage/txn/draw.h"
#include "storage/txn/journal.h"
#include "storage/txn/lock_transfer.h"
#include "storage/txn/lockmgr.h"
#include "storage/txn/rowlocks.h"
#include "storage/txn/warm.h"

/* How long a stopping node keeps groups that other nodes can lead. */
#define YIELD_US         200000u
#define STOP_CHECK_US    20000u
#define REFRESH_AGAIN_US 1000000u
#define VOTERS_CHECK_US  200000u

/*   STARTING ---> SERVING ---> DRAINING ---> STOPPED
 *      |  |                       ^
 *      |  +-----------------------+
 *      +--> FAILED ---------------+   (when told to stop)
 *
 * The start fiber waits in STARTING for the engine, for peers and for the
 * catalog; the drain fiber waits in DRAINING for requests to end. */
static void
st_node_move(struct st_node *n, enum st_node_state to)
{
	static const bool allowed[5][5] = {
	    [ST_NODE_STARTING] = {[ST_NODE_SERVING] = true,
		[ST_NODE_DRAINING] = true,
		[ST_NODE_FAILED] = true},
	    [ST_NODE_SERVING] = {[ST_NODE_DRAINING] = true},
	    [ST_NODE_DRAINING] = {[ST_NODE_STOPPED] = true},
	    [ST_NODE_FAILED] = {[ST_NODE_DRAINING] = true},
	};

	ASSERT(allowed[n->state][to]);
	LOG(n->world, LOG_INFO, "node", "state", "from=%d to=%d member=%u",
	    (int)n->state, (int)to, n->id.member);
	n->state = to;
	cond_broadcast(&n->wakeup);
}

/* ---- starting ---- */

static struct err *
check_conf(struct arena *a, const struct st_node *n)
{
	const struct st_conf *c = &n->conf;

	if (c->key.len < ST_KEY_MIN)
		return ERR(a, ERRCODE_CONFIG_FILE_ERROR,
		    "the cluster key is shorter than %u bytes", ST_KEY_MIN);
	if (!c->slots || (c->slots & (c->slots - 1)) || c->slots > CL_SLOTS_MAX)
		return ERR(a, ERRCODE_CONFIG_FILE_ERROR,
		    "slots must be a power of two up to %d", CL_SLOTS_MAX);
	if (strcmp(c->sharding, "range") != 0 &&
	    strcmp(c->sharding, "hash") != 0)
		return ERR(a, ERRCODE_CONFIG_FILE_ERROR,
		    "sharding must be \"range\" or \"hash\"");
	if (!cl_is_postgres_version(c->postgres_version))
		return ERR(a, ERRCODE_CONFIG_FILE_ERROR,
		    "postgres_version must be " CL_POSTGRES_VERSIONS);
	TRY(ex_locale_read(
	    a, str_c(c->locale), c->level, &(struct cl_locale){0}));
	if (!c->replication || c->replication > CL_COPIES_MAX)
		return ERR(a, ERRCODE_CONFIG_FILE_ERROR,
		    "replication must be between 1 and %d", CL_COPIES_MAX);
	if (!c->dir[0] || !c->listen[0])
		return ERR(a, ERRCODE_CONFIG_FILE_ERROR,
		    "the settings dir and listen must not be empty");
	if (st_own_addr(n).len > CL_NAME_MAX || !st_own_addr(n).len)
		return ERR(a, ERRCODE_CONFIG_FILE_ERROR,
		    "the advertised address must have 1 to %u bytes",
		    CL_NAME_MAX);
	return st_bootstrap_check(a, c);
}

static const char *
refusal_hint(const char *why)
{
	if (strstr(why, ST_LIFE_REPLACED))
		return "Rename this data directory, and let the node join "
		       "the recovered cluster with an empty one.";
	if (strstr(why, ST_LIFE_COPY))
		return "Start the node on its latest data directory, or let it "
		       "join as a new node with an empty one. To make a "
		       "separate cluster from copies, use --recover with "
		       "--fork.";
	return "Restore the node's latest data directory, or let it join as a "
	       "new node with an empty directory.";
}

/* A refusal stops only a node that serves, so the start must check for one
 * after its last wait. */
static struct err *
check_refusal(struct st_node *n, struct arena *a)
{
	if (!n->outdated)
		return NULL;
	return err_hint(ERR(a, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
			    "the cluster refuses this node: %s", n->outdated),
	    "%s", refusal_hint(n->outdated));
}

/* Who this node is: as it was, newly formed, or newly joined. */
static struct err *
become(struct st_node *n, struct arena *a)
{
	const struct st_conf *c = &n->conf;

	if (n->id.known) {
		if (c->init && !c->init_if_empty)
			return err_hint(
			    ERR(a, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
				"data directory \"%s\" belongs to a cluster "
				"already",
				c->dir),
			    "Start without --init.");
		/* With a lower number, it would pass for an outdated copy. */
		if (n->id.incarnation == UINT32_MAX)
			return err_hint(
			    ERR(a, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
				"the node in \"%s\" has been started "
				"too many times",
				c->dir),
			    "Replace it by a node with an empty directory.");
		/* A refused copy stores no incarnation, or repeated starts
		 * would carry it past the original's. */
		n->id.incarnation++;
		st_life_begin(n, st_own_addr(n));
		TRY(st_roll_call(
		    n, a, st_settings_switch(n, "latest_directory")));
		TRY(check_refusal(n, a));
		return st_identity_save(n, a);
	}
	if (c->init || c->init_if_empty)
		TRY(st_form(n, a, NULL));
	else if (c->bootstrap)
		TRY(st_bootstrap(n, a));
	else
		TRY(c->join[0] ? st_join(n, a) : st_invited(n, a));
	st_life_begin(n, st_own_addr(n));
	return NULL;
}

/* The founder, when there is no catalog yet: not one whose copy of it is being
 * made anew. */
static bool
has_to_found(struct st_node *n)
{
	const struct st_group *g = st_group_find(n, CL_PLACEMENT_CATALOG, 0);

	return n->id.founder && !cl_catalog_version(n->catalog.snap) &&
	       !(g && g->incomplete);
}

/* What was decided while it was down comes before it serves. */
static struct err *
first_catalog(struct st_node *n, struct arena *a)
{
	enum cl_refusal why;

	st_catalog_held(n);
	if (n->catalog.holds &&
	    !st_group_open(n, st_catalog_gid, 0, WORLD_FOREVER, &why))
		return ERR(a, ERRCODE_DATA_CORRUPTED,
		    "could not read this node's replica of the catalog");
	if (n->id.rebuilds)
		TRY(st_rebuild_catalog(n, a));
	if (has_to_found(n))
		TRY(st_catalog_found(n, a));
	st_follow_start(n);
	/* A witness answers with what it has, whoever else is there. */
	while (!n->catalog.followed && n->state == ST_NODE_STARTING &&
	       !n->outdated && !n->witness)
		cond_wait(&n->catalog.changed, WORLD_FOREVER);
	return check_refusal(n, a);
}

/* What it would not understand may be there, or come at any time. */
static struct err *
check_level(struct st_node *n, struct arena *a)
{
	const struct cl_cluster *c = cl_catalog_cluster(n->catalog.snap);
	struct err *e;

	if (!c || n->conf.level >= c->level || n->state != ST_NODE_STARTING)
		return NULL;
	e = ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
	    "the cluster is at feature level %u, this node supports level %u",
	    c->level, n->conf.level);
	if (c->level >= CL_FEATURE_COMPACT_LOG)
		return err_hint(e, "Upgrade this node.");
	return err_hint(e,
	    "Upgrade this node, or lower the level with ALTER CLUSTER SET "
	    "FEATURE LEVEL %u.",
	    n->conf.level);
}

static struct err *
start(struct st_node *n, struct arena *a)
{
	world_random(n->world, n->life, sizeof n->life);
	st_torn_open(n, a);
	TRY(st_identity_load(n, a));
	if (n->conf.offer)
		return st_offer(n, a);
	TRY(st_survivor_check(n, a));
	st_successor_open(n);
	TRY(st_seeds_check(n, a));
	if (n->conf.rebuild || n->conf.rebuild_anyway || n->id.rebuilds)
		TRY(st_rebuild(n, a));
	st_lives_load(n);
	TRY(st_generation_load(n, a));
	TRY(become(n, a));
	st_generation_start(n);
	n->introduced = true;
	TRY(st_prune_start(n, a));
	st_costly_text_load(n->engine);
	st_snapshot_start(n);
	st_clock_start(n);
	st_log_start(n);
	st_lease_open(n);
	st_links_start(n);
	st_torn_start(n);
	st_discovery_start(n);
	TRY(first_catalog(n, a));
	TRY(st_witness_check(n, a));
	TRY(check_level(n, a));
	st_time_await(n);
	st_barriers_recover(n);
	return check_refusal(n, a);
}

/* Warns when the number of such tables has changed from *before. */
static void
warn_of_stranded_tables(struct st_node *n, uint32_t *before)
{
	const struct cl_catalog *c = n->catalog.snap;
	const struct cl_object *o;
	uint32_t tables = 0;

	for (size_t at = 0; (o = cl_each(c, CL_PLACEMENT, &at));)
		if (cl_placement_is_stranded(c, &o->u.placement))
			tables += cl_placement_tables(c, o->id);
	if (tables && tables != *before)
		LOG(n->world, LOG_WARN, "node", "zones_without_nodes",
		    "tables=%u why=\"these tables stay on their present nodes, "
		    "outside their zones\" hint=\"add a node to the zones in "
		    "skaidb.placements, or reset the option\"",
		    tables);
	*before = tables;
}

/* The catalog gets other voters as members come and go; one at a time. */
static void
voters_fiber(void *arg)
{
	struct st_node *n = TAKE(struct st_node, arg, ST_NODE_MAGIC);
	bool warned = false;
	uint32_t stranded = 0;

	while (n->state <= ST_NODE_SERVING) {
		cl_single_replica_warn(n->world, n->catalog.snap, &warned);
		warn_of_stranded_tables(n, &stranded);
		st_move_voters(n);
		cond_wait(&n->catalog.changed,
		    world_mono_us(n->world) + VOTERS_CHECK_US);
	}
	st_background_end(n);
}

/* Until it is done: others go by what the catalog says of this member. */
static void
refresh_fiber(void *arg)
{
	struct st_node *n = TAKE(struct st_node, arg, ST_NODE_MAGIC);
	struct arena *a = arena_new(n->arena, "refresh");
	struct err *e;

	while (n->state <= ST_NODE_SERVING && (e = st_member_refresh(n, a))) {
		LOG(n->world, LOG_WARN, "node", "refresh_failed", "why=\"%s\"",
		    e->message);
		arena_reset(a);
		st_rest_until(n, world_mono_us(n->world) + REFRESH_AGAIN_US);
	}
	arena_free(a);
	st_background_end(n);
}

static void
fail(struct st_node *n, const struct err *e)
{
	n->failure = err_copy(n->arena, e);
	LOG(n->world, LOG_ERROR, "node", "start_failed", "why=\"%s\"",
	    e->message);
	if (n->state != ST_NODE_STARTING)
		return; /* told to stop meanwhile */
	st_node_move(n, ST_NODE_FAILED);
	if (n->events.failed)
		n->events.failed(n->events.arg, n->failure);
}

static void
start_fiber(void *arg)
{
	struct st_node *n = TAKE(struct st_node, arg, ST_NODE_MAGIC);
	struct arena *a = arena_new(n->arena, "start");
	struct err *e = start(n, a);

	if (e)
		fail(n, e);
	if (n->state == ST_NODE_STARTING) {
		ASSERT(!n->outdated);
		st_node_move(n, ST_NODE_SERVING);
		st_settings_start(n);
		st_sweep_start(n);
		st_resync_start(n);
		st_scrub_start(n);
		st_reclaim_start(n);
		st_successor_start(n);
		st_tasks_start(n);
		st_build_start(n);
		st_move_start(n);
		st_leave_start(n);
		st_adopt_start(n);
		st_split_start(n);
		st_grow_start(n);
		st_merge_start(n);
		st_retire_start(n);
		st_id_reuse_start(n);
		st_epochs_start(n);
		st_census_start(n);
		st_balance_start(n);
		st_shard_driver_start(n);
		st_self_repair_start(n);
		st_mirrored_start(n);
		st_saved_catalog_start(n);
		st_background(n, "refresh", refresh_fiber, n);
		st_background(n, "voters", voters_fiber, n);
		LOG(n->world, LOG_INFO, "node", "serving",
		    "member=%u catalog=%" PRIu64 " cluster=%s", n->id.member,
		    cl_catalog_version(n->catalog.snap),
		    cl_cluster_id_text(a, n->id.cluster));
		if (n->events.ready)
			n->events.ready(n->events.arg);
	}
	arena_free(a);
	st_background_end(n);
}

static void
free_scratches_ev(void *arg)
{
	struct st_node *n = arg;

	while (!list_empty(&n->scratches))
		st_scratch_free(
		    LIST_ENTRY(n->scratches.next, struct st_scratch, link));
}

static void
init_node(struct st_node *n)
{
	struct world *w = n->world;

	list_init(&n->scratches);
	n->lives = st_lives_new(n->arena);
	n->analyses = st_analyses_new(n->arena);
	n->precomputed = st_derive_cache_new(n->arena);
	n->history = st_history_new(n->arena);
	n->changed = st_changed_new(n->arena);
	n->index_checks.noted.arena = n->arena;
	list_init(&n->listeners);
	list_init(&n->conns);
	list_init(&n->peers);
	list_init(&n->links);
	n->links_by_member = map_new(n->arena);
	list_init(&n->resyncs);
	list_init(&n->sources);
	list_init(&n->held);
	list_init(&n->outboxes);
	list_init(&n->log.queue);
	list_init(&n->log.applied);
	list_init(&n->log.trims);
	cond_init(&n->log.more, w);
	cond_init(&n->clock.want, w);
	cond_init(&n->clock.flushed, w);
	cond_init(&n->idle, w);
	cond_init(&n->wakeup, w);
	cond_init(&n->moved, w);
	n->groups = map_new(n->arena);
	st_rowlocks_open(n);
	arena_cleanup(n->arena, free_scratches_ev, n);
	st_catalog_init(n);
	st_fill_init(n);
	st_tasks_init(n);
}

static const struct st_hooks hooks = {
    .serve = st_serve,
    .stop = st_node_stop,
    .catalog_loaded = st_catalog_rebuild,
    .loaded = st_resync_resume,
    .inherit_locks = st_lock_transfer_inherit,
    .stepped_down = st_journal_drop,
    .prepare_frame = st_adopted_prepare,
    .may_append = st_adopted_follow,
    .want_snapshot = st_resync_want,
    .answered = st_resync_wanted,
    .witness_may_apply = st_witness_may_apply,
    .warm = st_warm_entries,
    .plan_handover = st_handover_plan,
    .is_frozen = st_handover_froze,
    .start_handover = st_handover_start,
    .indexes_cleared = st_fill_note_cleared,
    .applied = st_journal_add,
    .wake_backfills = st_fill_wake,
    .handover_started = st_handover_started,
    .catalog_applied = st_catalog_applied,
    .clocks_heard = st_time_heard,
    .sync_time = st_time_sync,
    .measure = st_facts_measure,
    .read_locked = st_read_locked,
    .get_catalog = st_catalog_get,
    .retire_groups = st_retire_groups,
};

struct st_node *
st_node_new(struct world *w, const struct st_conf *conf)
{
	struct arena *arena = arena_new(w->arena, "node");
	struct st_node *n = NEW(arena, struct st_node);

	n->magic = ST_NODE_MAGIC;
	n->world = w;
	n->arena = arena;
	n->conf = *conf;
	n->hooks = &hooks;
	n->mirrored.holds = true;
	init_node(n);
	return n;
}

struct err *
st_node_start(struct world *w, struct arena *a, const struct st_conf *conf,
    const struct st_events *ev, struct st_node **out)
{
	struct st_node *n = st_node_new(w, conf);
	struct engine_config ec = st_engine_config(conf);
	struct err *e;

	*out = NULL;
	if (ev)
		n->events = *ev;
	sandbox_limit(conf->request_memory);
	TRY_TO(failed, e, check_conf(a, n));
	/* --rebuild means that no other replica is left. */
	ec.auto_rebuild = conf->auto_rebuild && !conf->offer &&
			  !conf->rebuild && !conf->rebuild_anyway;
	TRY_TO(failed, e, engine_open(w, a, &ec, &n->engine));
	st_corrupt_watch(n);
	e = st_node_listen(n, a);
	if (e) {
		st_node_unlisten(n);
		engine_close(n->engine);
		goto failed;
	}
	st_background(n, "start", start_fiber, n);
	*out = n;
	return NULL;
failed:
	arena_free(n->arena);
	return e;
}

/* ---- stopping ---- */

static bool
is_quiet(const struct st_node *n)
{
	return n->n_requests == 0 && st_groups_idle(n);
}

/* Requests end by themselves: each meets a check of the state after its next
 * wait. What still hangs after drain_us waits for something that may never
 * come, and is left behind as a crash would leave it. */
static bool
wait_until(struct st_node *n, bool (*done)(const struct st_node *), uint64_t us)
{
	uint64_t until = world_mono_us(n->world) + us;

	while (!done(n) && world_mono_us(n->world) < until) {
		cond_broadcast(&n->catalog.changed);
		cond_broadcast(&n->clock.flushed);
		cond_wait(&n->idle, world_mono_us(n->world) + STOP_CHECK_US);
	}
	return done(n);
}

static bool
wait_fibers(struct st_node *n)
{
	uint64_t until = world_mono_us(n->world) + n->conf.drain_us;

	while (n->n_fibers && world_mono_us(n->world) < until) {
		st_log_wake(n);
		st_links_wake(n);
		st_tasks_wake(n);
		cond_broadcast(&n->clock.want);
		cond_broadcast(&n->clock.flushed);
		cond_broadcast(&n->catalog.changed);
		cond_broadcast(&n->wakeup);
		cond_wait(&n->idle, world_mono_us(n->world) + STOP_CHECK_US);
	}
	return n->n_fibers == 0;
}

/* Until the connections close, the groups that are led here serve no request.
 * So if other nodes can lead them, a slow request loses its reply, and its
 * sender retries there. */
static void
drain_fiber(void *arg)
{
	struct st_node *n = TAKE(struct st_node, arg, ST_NODE_MAGIC);
	uint64_t patience_us = n->conf.drain_us;
	bool quiet;

	if (patience_us > YIELD_US && st_groups_have_successors(n))
		patience_us = YIELD_US;
	st_lock_transfer_stop(n);
	st_node_unlisten(n);
	st_conns_pause(n);
	st_relay_stop(n);
	cond_broadcast(&n->catalog.changed);
	quiet = wait_until(n, is_quiet, patience_us);
	if (quiet)
		st_sequences_stop(n);
	st_lockmgr_stop(n);
	(void)wait_until(n, st_groups_idle, quiet ? patience_us : YIELD_US);
	st_groups_close(n);
	st_links_leave(n);
	st_conns_close(n);
	quiet = wait_until(
	    n, is_quiet, n->conf.drain_us - (quiet ? 0 : patience_us));
	st_peers_close(n);
	st_node_move(n, ST_NODE_STOPPED);
	if (wait_fibers(n) && quiet) {
		if (!n->conf.offer)
			st_clock_stop(n);
		engine_sync(n->engine);
		engine_close(n->engine);
		n->closed = true;
	} else {
		LOG(n->world, LOG_WARN, "node", "not_drained",
		    "requests=%zu fibers=%zu", n->n_requests, n->n_fibers);
		/* Those fibers may still use the engine, so it stays open. */
		engine_checkpoint(n->engine);
	}
	LOG(n->world, LOG_INFO, "node", "stopped", "member=%u", n->id.member);
	if (n->events.stopped)
		n->events.stopped(n->events.arg);
}

void
st_node_stop(struct st_node *n)
{
	if (n->state == ST_NODE_DRAINING || n->state == ST_NODE_STOPPED)
		return;
	st_node_move(n, ST_NODE_DRAINING);
	st_riders_flush_all(n);
	fiber_spawn(n->world, "drain", FIBER_STACK_NODE, drain_fiber, n);
}

/* ---- what others ask ---- */

bool
st_node_closed(const struct st_node *n)
{
	return n->closed;
}

bool
st_node_ready(const struct st_node *n)
{
	return n->state == ST_NODE_SERVING;
}

bool
st_node_out_of_disk(const struct st_node *n)
{
	return n->state <= ST_NODE_SERVING && !engine_writable(n->engine);
}

bool
st_node_withdrawn(const struct st_node *n)
{
	return n->withdrawn;
}

uint32_t
st_node_member(const struct st_node *n)
{
	return n->id.known ? n->id.member : 0;
}

uint64_t
st_node_catalog_version(const struct st_node *n)
{
	return cl_catalog_version(n->catalog.snap);
}

const struct cl_catalog *
st_node_catalog(const struct st_node *n)
{
	return n->catalog.snap;
}
