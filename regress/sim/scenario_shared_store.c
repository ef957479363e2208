/* Three gateways run an archiver and a scheduler on one object store, whose
 * requests arrive late or twice. One client inserts rows, one disables the
 * archive's writer until another has taken over, one starts pairs of backups to
 * one address, and one keeps verifying the store. Nodes are killed and
 * partitioned too. Two scripted takeovers come first. */
#include <inttypes.h>

#include "cluster/backup/backup_set.h"
#include "cluster/key.h"
#include "gateway/backup/archiver.h"
#include "gateway/backup/scheduler.h"
#include "regress/lib/filestore_memory.h"
#include "regress/sim/backup_job.h"
#include "regress/sim/object_store.h"
#include "regress/sim/scenarios.h"
#include "storage/runtime/holds.h"

#define SECOND      UINT64_C(1000000)
#define GATEWAYS    3u
#define TAKEOVER_US (120 * SECOND)
#define RETRY_US    (150 * SECOND)
#define MINORITY_US (20 * SECOND)
#define HEAD_MAX    4096u
#define ADDRESSES   32u

enum strike {
	KILL,
	PAUSE,
	CUT_FROM_NODES,
	STORE_REFUSES,
	STORE_HANGS,
	STRIKES
};

struct state {
	struct filestore *objects;
	struct object_link links[GATEWAYS];
	struct gw_archiver *archivers[GATEWAYS];
	struct gw_archiver_conf archiver;
	struct gw_scheduler_conf scheduler;
	uint8_t cluster[16];
	cl_stamp archived;  /* the highest end that was reported or read */
	uint64_t scheduled; /* the highest number that SCHEDULE has listed */
	cl_stamp reported[ADDRESSES]; /* by a backup to that address, or 0 */
	uint32_t addresses;
	bool watches_holds;
	/* Holds live in memory. This is the last time at which restarts had
	 * left no majority with one, and only a gap that starts earlier is
	 * excused. */
	uint64_t holds_lost_us;
};

static void
started_ev(void *arg, struct fleet_gateway *g)
{
	struct state *s = arg;
	struct object_link *link = &s->links[g->index];
	struct arena *a = sim_arena(g->fleet->sim);

	link->state = OBJECT_LINK_UP;
	s->archivers[g->index] = gw_archiver_start(
	    g->worker, object_store_open(link, a, "archive"), &s->archiver);
	s->scheduler.store = object_store_open(link, a, "set");
	(void)gw_scheduler_start(g->worker, &s->scheduler);
}

static void
ended_ev(void *arg, struct fleet_gateway *g)
{
	struct state *s = arg;

	s->archivers[g->index] = NULL;
	s->links[g->index].state = OBJECT_LINK_DEAD;
}

/* Returns the gateway that reports the latest end of the archive. */
static uint32_t
writer(struct state *s)
{
	uint32_t best = 0;
	cl_stamp end = 0;

	for (uint32_t i = 0; i < GATEWAYS; i++)
		if (s->archivers[i] &&
		    gw_archiver_until(s->archivers[i]) > end) {
			best = i;
			end = gw_archiver_until(s->archivers[i]);
		}
	if (end > s->archived)
		s->archived = end;
	return best;
}

static void
wait_archived(struct client *c)
{
	struct state *s = c->run->state;
	uint64_t from_us = sim_wall_us(c->run->sim) + SECOND;

	while (cl_stamp_us(s->archived) < from_us) {
		if (sim_wall_us(c->run->sim) > from_us + TAKEOVER_US) {
			run_fail(c->run, "no gateway continues the archive");
			return;
		}
		client_sleep(c, SECOND / 10);
		(void)writer(s);
	}
}

/* ---- checks ---- */

static bool
is_fine(struct client *c, const struct err *e)
{
	if (e)
		run_fail(c->run, "%s", e->message);
	return !e;
}

/* Files may lack a table during an outage, if they say so. */
static bool
is_intact(struct client *c, struct filestore *store, struct cl_backup_report *r)
{
	struct err *e = cl_backup_verify(store, c->arena, r);

	return r->partial || is_fine(c, e);
}

static struct filestore *
folder(struct client *c, const char *name)
{
	const struct state *s = c->run->state;
	struct filestore *sub;

	ASSERT(!filestore_sub(s->objects, c->arena, name, false, &sub));
	return sub;
}

static void
check_archive(struct client *c)
{
	struct state *s = c->run->state;
	struct cl_backup_report r;

	(void)writer(s);
	if (!is_intact(c, folder(c, "archive"), &r))
		return;
	memcpy(s->cluster, r.source.cluster, sizeof s->cluster);
	for (size_t i = 0; i + 1 < r.n_periods; i++)
		if (cl_stamp_us(r.periods[i].to) > s->holds_lost_us)
			run_fail(c->run, "the archive has a gap after %s",
			    cl_backup_time(c->arena, r.periods[i].to));
	if (!r.n_periods || r.periods[r.n_periods - 1].to < s->archived)
		run_fail(c->run, "the archive has lost its end");
}

static struct cl_backup_set
check_set(struct client *c)
{
	struct state *s = c->run->state;
	struct cl_backup_set set = {
	    .store = folder(c, "set"), .arena = c->arena};
	struct cl_backup_report r;
	uint64_t newest = 0;
	bool after_whole = false;

	memcpy(set.cluster, s->cluster, sizeof set.cluster);
	(void)is_fine(c, cl_set_open(&set));
	for (uint32_t i = 0; i < set.n; i++) {
		const struct cl_set_attempt *b = &set.backups[i];
		const char *name =
		    arena_printf(c->arena, "set/%s", cl_set_folder(&set, b));

		(void)is_intact(c, folder(c, name), &r);
		if (after_whole &&
		    b->started_us <
			cron_next(&s->scheduler.times, b[-1].started_us))
			run_fail(c->run, "%s was not due", name);
		newest = b->number;
		after_whole = !r.partial;
	}
	if (newest < s->scheduled)
		run_fail(c->run, "scheduled backup %" PRIu64 " is lost",
		    s->scheduled);
	s->scheduled = newest;
	return set;
}

/* What has a manifest is whole, and is the backup that was reported. */
static void
check_address(struct client *c, uint32_t i)
{
	const struct state *s = c->run->state;
	struct filestore *store = folder(c, arena_printf(c->arena, "b%u", i));
	struct cl_backup_report r;
	uint64_t size;

	if (!s->reported[i] &&
	    filestore_size(store, c->arena, "MANIFEST", &size))
		return;
	if (is_intact(c, store, &r) && s->reported[i] &&
	    (r.partial || r.source.stamp != s->reported[i]))
		run_fail(c->run, "b%u holds another backup", i);
}

static void
check_rows(struct client *c)
{
	uint64_t expected = 0, rows = 0;
	struct str key, value, pk;
	struct sim_pg_result r;
	struct cl_cut *cut;
	uint32_t table;
	uint16_t slot;

	if (!client_insist(c, &r, "SELECT k FROM t"))
		return;
	expected = r.n_rows;
	wait_archived(c);
	if (!is_fine(c, cl_cut_open(folder(c, "archive"), c->arena,
			    CL_CUT_LATEST, &cut)))
		return;
	while (is_fine(c, cl_cut_next(cut, &key, &value)) && key.len)
		rows += cl_key_split(key, &table, &slot, &pk) &&
			table >= CL_ID_FIRST;
	if (rows != expected)
		run_fail(c->run,
		    "the archive has %" PRIu64 " of %" PRIu64 " rows", rows,
		    expected);
}

/* The schedule continues, and leaves only SCHEDULE and what it lists. */
static void
check_schedule_recovers(struct client *c)
{
	const struct state *s = c->run->state;
	uint64_t before = check_set(c).last.number;
	uint64_t end_us = run_now(c->run) + RETRY_US;

	while (run_now(c->run) < end_us && !c->run->n_failures) {
		struct cl_backup_set set = check_set(c);
		const char **names;
		size_t n;

		if (is_fine(c,
			filestore_list(set.store, c->arena, "", &names, &n)) &&
		    s->scheduled > before && n == set.n + 1 &&
		    set.n >= s->scheduler.keep &&
		    set.n <= s->scheduler.keep + s->scheduler.incrementals)
			return;
		client_sleep(c, SECOND);
	}
	run_fail(c->run, "the schedule takes or removes no backups");
}

static void
check(struct client *c)
{
	struct state *s = c->run->state;

	for (uint32_t i = 0; i < GATEWAYS; i++)
		s->links[i].late_percent = 0;
	client_sleep(c, OBJECT_LATE_US);
	check_rows(c);
	check_archive(c);
	for (uint32_t i = 0; i < s->addresses; i++)
		check_address(c, i);
	if (!c->run->n_failures)
		check_schedule_recovers(c);
}

/* ---- the work ---- */

static void
block_nodes(const struct fleet_gateway *g, bool blocked)
{
	for (uint32_t i = 0; i < g->fleet->conf.nodes; i++)
		sim_net_block(g->host, g->fleet->nodes[i].host, blocked);
}

static void
strike_writer(struct client *c)
{
	struct state *s = c->run->state;
	struct fleet_gateway *g = &c->run->fleet->gateways[writer(s)];
	struct object_link *link = &s->links[g->index];
	enum strike how = (enum strike)rng_below(&c->rng, STRIKES);

	if (!g->worker)
		return;
	sim_trace(c->run->sim, "run", "strike %u at %s", how, g->addr);
	if (how == KILL)
		fleet_crash_gateway(g, false, rng_below(&c->rng, 15 * SECOND));
	else if (how == PAUSE)
		sim_pause(g->host, sim_now(c->run->sim) + 2 * TAKEOVER_US);
	else if (how == CUT_FROM_NODES)
		block_nodes(g, true);
	else
		link->state =
		    how == STORE_HANGS ? OBJECT_LINK_HUNG : OBJECT_LINK_REFUSED;
	wait_archived(c);
	client_sleep(c, rng_below(&c->rng, 4 * SECOND));
	sim_pause(g->host, 0);
	block_nodes(g, false);
	if (g->worker)
		link->state = OBJECT_LINK_UP;
}

static void
back_up_twice(struct client *c)
{
	struct state *s = c->run->state;
	uint32_t at = s->addresses++;
	struct backup_job *jobs[2];

	for (int i = 0; i < 2; i++) {
		uint32_t g = (uint32_t)rng_below(&c->rng, GATEWAYS);

		jobs[i] = backup_job_start_to(c, g,
		    object_store_open(&s->links[g], sim_arena(c->run->sim),
			arena_printf(c->arena, "b%u", at)));
	}
	for (int i = 0; i < 2; i++) {
		if (!jobs[i] || !backup_job_join(c, jobs[i]))
			continue;
		if (s->reported[at])
			run_fail(c->run, "two backups to b%u succeeded", at);
		s->reported[at] = jobs[i]->stamp;
	}
}

static void
work(struct client *c)
{
	struct state *s = c->run->state;
	struct sim_pg_result r;
	uint64_t started;

	if (c->index == 1) {
		client_sleep(c, rng_below(&c->rng, 3 * SECOND));
		strike_writer(c);
	} else if (c->index == 2) {
		check_archive(c);
		(void)check_set(c);
		client_sleep(c, SECOND);
	} else if (c->index == 3 && s->addresses < ADDRESSES) {
		back_up_twice(c);
	} else if (client_query(c, &r, &started,
		       "INSERT INTO t VALUES (%" PRIu64 ")", client_value(c))) {
		client_expect_fair(c, &r);
	}
}

/* ---- scripted takeovers ---- */

static void
frame_ev(
    void *arg, struct sim_host *from, struct sim_host *to, struct str frame)
{
	struct run *run = arg;
	struct state *s = run->state;
	const struct fleet *f = run->fleet;
	uint32_t lacking = 0;

	(void)from;
	(void)to;
	(void)frame;
	(void)writer(s);
	for (const struct fleet_node *n = f->nodes;
	     n < f->nodes + f->conf.nodes; n++)
		lacking +=
		    !n->node || st_holds_placed(n->node).stamp > s->archived;
	if (run->chaos && chaos_count(run->chaos, CHAOS_K_NODE_KILL) &&
	    2 * lacking >= f->conf.nodes)
		s->holds_lost_us = sim_wall_us(run->sim);
	if (s->watches_holds && lacking == f->conf.nodes && !run->n_failures)
		run_fail(
		    run, "no node holds the history after the archive's end");
}

/* The successor may die at any moment, so a hold must always exist. */
static void
history_stays_held(struct client *c)
{
	struct state *s = c->run->state;

	s->watches_holds = true;
	sim_net_tap(c->run->sim, frame_ev, c->run);
	fleet_crash_gateway(&c->run->fleet->gateways[writer(s)], false, SECOND);
	wait_archived(c);
	s->watches_holds = false;
}

static struct str
read_head(struct client *c)
{
	char *bytes = arena_alloc(c->arena, HEAD_MAX);
	size_t len = 0;

	(void)is_fine(c, filestore_read(folder(c, "archive"), c->arena, "HEAD",
			     0, bytes, HEAD_MAX, &len));
	return str_of(bytes, len);
}

/* Gateways that reach one node cannot tell a dead writer from one that works
 * with the other nodes. */
static void
minority_claims_nothing(struct client *c)
{
	struct fleet *f = c->run->fleet;
	struct str head;

	fleet_crash_gateway(&f->gateways[writer(c->run->state)], false, SECOND);
	for (uint32_t i = 1; i < f->conf.nodes; i++) {
		sim_net_block(f->nodes[0].host, f->nodes[i].host, true);
		for (uint32_t g = 0; g < GATEWAYS; g++)
			sim_net_block(
			    f->gateways[g].host, f->nodes[i].host, true);
	}
	client_sleep(c, SECOND);
	head = read_head(c);
	client_sleep(c, MINORITY_US);
	if (!str_eq(head, read_head(c)))
		run_fail(c->run,
		    "a gateway without a quorum has claimed the archive");
	sim_net_heal(f->sim);
	wait_archived(c);
}

static void
setup(struct client *c)
{
	struct fleet *f = c->run->fleet;
	struct state *s = c->run->state = NEW(sim_arena(f->sim), struct state);
	struct sim_pg_result r;

	if (!client_insist(
		c, &r, "CREATE TABLE IF NOT EXISTS t (k bigint PRIMARY KEY)") ||
	    !move_ends(c))
		return;
	s->objects = filestore_memory(sim_arena(f->sim), "store");
	s->archiver.interval_us = SECOND / 4 + rng_below(&c->rng, SECOND);
	s->archiver.retention_us = 25 * SECOND * rng_below(&c->rng, 3);
	s->archiver.chain_bytes = 8192u << rng_below(&c->rng, 5);
	s->scheduler = (struct gw_scheduler_conf){.schedule = "@every 4s",
	    .times.every_s = 4,
	    .retention_us = 1,
	    .keep = 1 + (uint32_t)rng_below(&c->rng, 3)};
	s->scheduler.incrementals = s->scheduler.keep - 1;
	f->gateway_started = started_ev;
	f->gateway_ended = ended_ev;
	f->gateway_arg = s;
	for (uint32_t i = 0; i < GATEWAYS; i++) {
		s->links[i] = (struct object_link){.host = f->gateways[i].host,
		    .objects = s->objects,
		    .rng = sim_rng(f->sim, f->gateways[i].addr)};
		fleet_crash_gateway(&f->gateways[i], false, 0);
	}
	wait_archived(c);
	history_stays_held(c);
	if (f->conf.nodes >= 3 && f->conf.replication >= 3)
		minority_claims_nothing(c);
	for (uint32_t i = 0; i < GATEWAYS; i++)
		s->links[i].late_percent = (uint32_t)rng_below(&c->rng, 15);
}

/* With so short a history, only the archivers' holds prevent a gap. */
static void
shape(struct fleet_conf *f)
{
	f->level = 0;
	f->gateways = GATEWAYS;
	f->split_bytes = 0;
	f->history_retention_us = SECOND;
	f->no_forwarding = true;
}

const struct scenario scenario_shared_store = {
    .name = "shared_store",
    .claim =
	"gateways that replace each other leave no gap and damage no backup",
    .clients = 5,
    .gateways = GATEWAYS,
    .faults_not = CHAOS_ALL & ~(CHAOS_LATENCY | CHAOS_DRIFT | CHAOS_SKEW |
				  CHAOS_GATEWAY_CLOCK | CHAOS_NODE_KILL |
				  CHAOS_PARTITION | CHAOS_ONE_WAY),
    .think_us = 300000,
    .log_retention = 64u << 20,
    .holds_us = 15 * 60 * SECOND,
    .shape = shape,
    .setup = setup,
    .work = work,
    .check = check,
};
