/* A replica or a witness is down until the log that it needs is gone.
 *
 * In `returning` its tables change in many ways meanwhile, and either side may
 * crash during the resynchronization. The replica must end up equal to the
 * others, and must not fetch the rows that it had. The scripts of
 * `returning_rules` check the old row versions that it keeps. */
#include <inttypes.h>

#include "base/metrics.h"
#include "cluster/row.h"
#include "regress/sim/scenarios.h"
#include "regress/sim/script.h"
#include "storage/raft/group.h"
#include "storage/repair/resync.h"
#include "storage/state/txns.h"

#define MS       SCRIPT_MS
#define SECOND   (1000ull * MS)
#define ROWS     600u /* of each large table, at first */
#define NEW_ROWS 200u /* of one insertion */
#define ROUNDS   3u
#define DOWN_US  (12 * SECOND)
/* A run of rows is sent whole if it changes between the probe and the page. */
#define OLD_ROWS_MAX (2 * CL_RUN_ROWS_MAX)
/* The same message carries a group's state, such as its sessions. Those keys
 * begin with a letter. */
#define STATE_KEYS ((uint32_t)'A' << 24)

struct returning {
	struct run *run;
	struct arena *arena;
	struct fleet_node *away;
	cl_stamp left;     /* it had all rows below this stamp */
	uint64_t old_rows; /* such rows that it has fetched */
	uint32_t keys;     /* of t */
};

static void
tap_ev(void *arg, struct sim_host *from, struct sim_host *to, struct str bytes)
{
	struct returning *x = arg;
	const struct cl_resync_page *page;
	struct cl_row_head h;
	struct cl_frame f;
	void *m;

	(void)from;
	arena_reset(x->arena);
	if (!x->away || to != x->away->host ||
	    cl_frame_read(x->arena, bytes, &f) ||
	    f.kind != CL_MSG_RESYNC_PAGE ||
	    cl_msg_decode(x->arena, f.kind, f.body, &m))
		return;
	page = m;
	for (uint32_t i = 0; i < page->n_rows; i++) {
		struct cur key = cur_of(page->rows[i].key);
		uint32_t table = cur_be32(&key);

		x->old_rows += table >= CL_ID_FIRST && table < STATE_KEYS &&
			       cl_row_head(page->rows[i].value, &h) &&
			       h.stamp < x->left;
	}
}

/* The growth of t splits its groups. */
static void
shape(struct fleet_conf *f)
{
	f->witness = f->page_bytes >= 32u << 10;
	f->nodes = 3 + f->witness;
	f->level = 0;
	f->page_bytes = f->witness ? f->page_bytes / 32 : f->page_bytes;
	f->slots = 16;
	f->min_groups = 1;
	f->split_bytes = (ROWS + NEW_ROWS / 2) * 128;
	f->shard_bytes = f->ordered ? 12000 : 0;
	f->sweep_interval_us = SECOND / 2;
	f->transactions = true;
}

static void
insert(struct client *c, const char *table, uint64_t first, uint64_t n)
{
	struct sim_pg_result r;

	(void)client_insist(c, &r,
	    "INSERT INTO %s SELECT k, k %% 50, md5(k::text) "
	    "FROM generate_series(%" PRIu64 ", %" PRIu64 ") k "
	    "ON CONFLICT DO NOTHING",
	    table, first, first + n - 1);
}

static void
create(struct client *c, const char *table, uint64_t rows)
{
	struct sim_pg_result r;

	(void)client_insist(c, &r,
	    "CREATE TABLE IF NOT EXISTS %s (k int PRIMARY KEY, v int, s text)",
	    table);
	(void)client_insist(
	    c, &r, "CREATE INDEX IF NOT EXISTS %s_v ON %s (v)", table, table);
	insert(c, table, 0, rows);
}

static void
setup(struct client *c)
{
	struct arena *a = sim_arena(c->run->sim);
	struct returning *x = NEW(a, struct returning);

	*x = (struct returning){c->run, arena_new(a, "frames"), .keys = ROWS};
	c->run->state = x;
	sim_net_tap(c->run->sim, tap_ev, x);
	create(c, "t", ROWS);
	create(c, "cold", ROWS);
	create(c, "brief", 20);
}

/* ---- changes ---- */

/* The next statement makes a new index. */
static const char *
drop_index(struct client *c)
{
	static const char *const columns[] = {
	    "t (s)", "t (v, k)", "t (upper(s))", "cold (s)"};
	struct sim_pg_result r;

	(void)client_insist(c, &r, "DROP INDEX IF EXISTS extra");
	return columns[rng_below(&c->rng, sizeof columns / sizeof *columns)];
}

static void
change_once(struct client *c)
{
	struct returning *x = c->run->state;
	uint64_t k = rng_below(&c->rng, x->keys);
	struct sim_pg_result r;

	switch (rng_below(&c->rng, 9)) {
	case 0:
		(void)client_insist(c, &r,
		    "UPDATE t SET v = v + 1 WHERE k %% 41 = %" PRIu64, k % 41);
		break;
	case 1:
		(void)client_insist(
		    c, &r, "DELETE FROM t WHERE k %% 53 = %" PRIu64, k % 53);
		break;
	case 2:
		(void)client_insist(c, &r,
		    "DELETE FROM t WHERE k - %" PRIu64 " BETWEEN 0 AND 99", k);
		break;
	case 3:
		insert(c, "t", k, NEW_ROWS / 2);
		break;
	case 4:
		insert(c, "t", x->keys, NEW_ROWS);
		x->keys += NEW_ROWS;
		break;
	case 5:
		(void)client_insist(c, &r, "TRUNCATE brief");
		insert(c, "brief", k, 20);
		break;
	case 6:
		(void)client_insist(c, &r, "DROP TABLE IF EXISTS brief");
		create(c, "brief", 20);
		break;
	default:
		(void)client_insist(c, &r,
		    "CREATE INDEX IF NOT EXISTS extra ON %s", drop_index(c));
	}
}

/* The updates outgrow the log. */
static void
change(struct client *c)
{
	struct sim_pg_result r;

	for (uint64_t n = rng_below(&c->rng, 7); n > 0; n--)
		change_once(c);
	for (unsigned i = 0; i < 6; i++)
		(void)client_insist(
		    c, &r, "UPDATE t SET s = md5(s) WHERE k %% 29 = 0");
}

/* ---- a round ---- */

static bool
has_lagging_replica(const struct st_node *n)
{
	const struct st_group *g;
	size_t at = 0;

	while ((g = st_group_next(n, &at)))
		for (uint32_t i = 0; st_group_is_leader(g) && i < g->n_peers;
		     i++)
			if (g->peers[i].raft->resyncing ||
			    g->peers[i].raft->match < g->raft->committed)
				return true;
	return n->n_incomplete > 0;
}

static bool
is_caught_up(const struct fleet *f)
{
	if (!fleet_ready(f))
		return false;
	for (uint32_t i = 0; i < f->conf.nodes; i++)
		if (has_lagging_replica(f->nodes[i].node))
			return false;
	return true;
}

/* REPAIR CLUSTER also recounts the rows and checks the indexes. */
static void
expect_equal(struct client *c)
{
	struct sim_pg_result r;
	uint64_t skipped = 1;

	while (skipped && !c->run->n_failures) {
		while (!is_caught_up(c->run->fleet))
			client_sleep(c, 20 * MS);
		if (!client_insist(c, &r, "REPAIR CLUSTER") ||
		    !str_number(sim_pg_value(&r, 0, 1), &skipped))
			return;
	}
	if (metric_total(M_NODE_SCRUB_DIFFERENCES) ||
	    metric_total(M_NODE_INDEX_MENDED))
		run_fail(c->run, "a replica has come back wrong");
}

/* Crashes a node once the returning one has begun, if it needs a snapshot. */
static void
interrupt(struct client *c, struct fleet_node *away)
{
	struct fleet *f = c->run->fleet;
	struct fleet_node *other = &f->nodes[rng_below(&c->rng, f->conf.nodes)];

	while (!away->ready || !away->node->n_incomplete) {
		if (is_caught_up(f))
			return;
		client_sleep(c, MS);
	}
	client_sleep(c, rng_exp(&c->rng, 20 * MS));
	if (rng_below(&c->rng, 2)) {
		fleet_crash_node(other, rng_below(&c->rng, 2), SECOND);
		return;
	}
	fleet_crash_node(away, rng_below(&c->rng, 2), DOWN_US / 2);
	change(c);
}

static void
damaged_fiber(void *arg)
{
	st_resync_damaged(arg);
}

/* The node goes down during a full copy of one group, whose counters and
 * indexes then do not fit its rows. Those may pass to other groups. */
static void
begin_full_copy(struct client *c, struct fleet_node *away)
{
	struct st_group *g = st_group_find(away->node, CL_PLACEMENT_DEFAULT, 0);

	sim_spawn(away->host, "damaged", damaged_fiber, g);
	for (unsigned ms = 0; ms < 1000 && !g->incomplete; ms++)
		client_sleep(c, MS);
	client_sleep(c, rng_exp(&c->rng, 20 * MS));
}

static void
leave_once(struct client *c)
{
	struct returning *x = c->run->state;
	struct fleet *f = c->run->fleet;
	uint64_t node = rng_below(&c->rng, f->conf.nodes);
	bool damaged = !rng_below(&c->rng, 4);

	change_once(c);
	x->left = cl_stamp_of_us(sim_wall_us(f->sim));
	expect_equal(c);
	client_sleep(c, SECOND);
	x->away = &f->nodes[f->conf.witness && node % 3 ? 0 : node];
	x->old_rows = 0;
	if (damaged)
		begin_full_copy(c, x->away);
	fleet_crash_node(x->away, rng_below(&c->rng, 2), DOWN_US);
	change(c);
	if (rng_below(&c->rng, 2))
		interrupt(c, x->away);
	expect_equal(c);
	if (!damaged && x->old_rows > OLD_ROWS_MAX)
		run_fail(c->run, "%s has fetched %" PRIu64 " rows that it had",
		    sim_host_name(x->away->host), x->old_rows);
}

static void
work(struct client *c)
{
	c->run->in_script = true;
	for (unsigned i = 0; i < ROUNDS && !c->run->n_failures; i++)
		leave_once(c);
	c->run->in_script = false;
}

static void
check(struct client *c)
{
	if (!metric_total(M_NODE_RESYNCS_ENDED))
		run_fail(c->run, "no replica has needed a snapshot");
}

const struct scenario scenario_returning = {
    .name = "returning",
    .claim = "a replica that returns fetches only the rows that have changed",
    .clients = 1,
    .faults_not = CHAOS_ALL,
    .think_us = MS,
    .replication = 3,
    .log_retention = 2048,
    .resync_rate = 200000,
    .shape = shape,
    .setup = setup,
    .work = work,
    .check = check,
};

/* ---- the history that a replica keeps ---- */

/* Two replicas of `three`. */
#define LEADER  (SCRIPT_ONE + 1)
#define LAGGING (SCRIPT_ONE + 3)
#define WRITE   "UPDATE three SET v = v + 1 WHERE k = 1"

static bool
is_incomplete(const struct script *s)
{
	const struct st_group *g = script_group(s, LAGGING, "three");

	return g && g->incomplete;
}

static bool
has_resynced(const struct script *s)
{
	const struct st_group *g = script_group(s, LAGGING, "three");

	return g && g->resync.place.index && st_group_complete(g);
}

static struct script_session *
open_block(struct script *s)
{
	struct script_session *reader = script_session(s);

	script_lead_at(s, LEADER);
	script_run(
	    s, reader, "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1");
	return reader;
}

/* The replica misses the statement, and then the rest of the log. */
static void
miss(struct script *s, const char *sql)
{
	struct script_session *writer = script_session(s);

	client_sleep(s->client, 300 * MS);
	fleet_crash_node(&s->fleet->nodes[LAGGING], false, 4 * SECOND);
	s->held.when = NULL;
	script_run(s, writer, sql);
	for (int i = 0; i < 10; i++)
		script_run(s, writer,
		    "INSERT INTO three SELECT generate_series(202, 220), 9; "
		    "COMMIT; DELETE FROM three WHERE k > 200");
}

static void
expect_version(struct script *s, struct script_session *reader, int k)
{
	script_wait(s, has_resynced, 10000);
	client_sleep(s->client, 300 * MS);
	script_lead_at(s, LAGGING);
	script_expect(s,
	    script_run(s, reader,
		arena_printf(
		    s->client->arena, "SELECT v FROM three WHERE k = %d", k)),
	    "0", "an open block must find its version");
}

static void
reinserted_into_range(struct script *s)
{
	struct script_session *reader;

	script_run(s, NULL,
	    "INSERT INTO three SELECT generate_series(2, 100), 0 "
	    "ON CONFLICT (k) DO UPDATE SET v = 0");
	reader = open_block(s);
	script_run(s, NULL, "DELETE FROM three WHERE k > 1");
	miss(s, "INSERT INTO three VALUES (80, 1)");
	expect_version(s, reader, 80);
}

static bool
has_part_at(const struct script *s, uint32_t node)
{
	const struct st_group *g = script_group(s, node, "three");

	return g && g->txns && !list_empty(st_txns_parts(g->txns));
}

static bool
has_part(const struct script *s)
{
	return has_part_at(s, LAGGING);
}

static bool
is_outcome(const struct script *s, const struct script_frame *f)
{
	return f->to == s->successor && has_part_at(s, f->to) &&
	       (f->kind == CL_MSG_BATCH || f->kind == CL_MSG_RESOLVE ||
		   f->kind == CL_MSG_RESOLVE_ALL || f->kind == CL_MSG_OUTCOME);
}

/* The commit's stamp is below that of the replica's last entry. The group with
 * the most replicas coordinates, and must do so from another node. */
static void
resolved_while_away(struct script *s)
{
	struct script_session *reader;
	const struct st_group *wide;

	script_create(s, "wide", 0, SCRIPT_NODES);
	reader = open_block(s);
	wide = script_group(s, LEADER, "wide");
	if (wide && st_group_is_leader(wide))
		script_lead_at(s, LEADER + 1);
	s->held.when = is_outcome;
	script_run(s, NULL, "UPDATE wide SET v = v + 1 WHERE k = 1; " WRITE);
	client_sleep(s->client, 20 * MS);
	script_run(s, NULL,
	    "INSERT INTO three VALUES (150, 0) "
	    "ON CONFLICT (k) DO UPDATE SET v = 0");
	script_wait(s, has_part, 1000);
	miss(s, "SELECT v FROM three WHERE k = 1");
	expect_version(s, reader, 1);
}

static bool
asks_for_history(const struct script *s, const struct script_frame *f)
{
	(void)s;
	return f->from == LAGGING && f->kind == CL_MSG_HISTORY_GET;
}

/* The first snapshot brings the row, and ends before its old version. */
static void
away_twice(struct script *s)
{
	struct script_session *reader = open_block(s);

	miss(s, WRITE);
	s->held.when = asks_for_history;
	script_wait(s, is_incomplete, 10000);
	miss(s, "SELECT 1");
	expect_version(s, reader, 1);
}

static void
rules_shape(struct fleet_conf *f)
{
	script_shape(f);
	f->beat_us = 100 * MS;
	f->history_grace_us = 4500 * MS; /* a block's hold may take 3 s */
	f->log_retention = 2048;
	f->page_bytes = 512;
}

static void
rules_work(struct client *c)
{
	static const struct named_script scripts[] = {
	    NAMED_SCRIPT(reinserted_into_range),
	    NAMED_SCRIPT(resolved_while_away), NAMED_SCRIPT(away_twice)};

	for (size_t i = 0; i < sizeof scripts / sizeof *scripts; i++)
		script_insist(c, scripts[i].name, scripts[i].play, 3);
	while (c->run->phase == RUN_WORK)
		client_sleep(c, SECOND);
}

const struct scenario scenario_returning_rules = {
    .name = "returning_rules",
    .claim = "a replica that returns has all old versions",
    .clients = 1,
    .faults_not = CHAOS_ALL,
    .think_us = MS,
    .holds_us = 60 * SECOND,
    .shape = rules_shape,
    .setup = script_setup,
    .work = rules_work,
    .check = check,
};
