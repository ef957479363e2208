/* Scripts (script.h) in which a statement begins after a commit was
 * acknowledged, and reaches only processes that have not learned of it yet. */
#include "cluster/pending.h"
#include "regress/sim/net_sim.h"
#include "regress/sim/scenarios.h"
#include "regress/sim/script.h"
#include "storage/raft/group.h"
#include "storage/runtime/clock.h"
#include "storage/state/txns.h"

#define MS       SCRIPT_MS
#define AHEAD_MS 420 /* within the allowed skew */
#define ROUNDS   2u
#define EPOCH    "timestamptz '2000-01-01 00:00+00'"

/* ---- a sample whose earlier write is unresolved ---- */

static bool
sample_is_prepared(const struct script *s)
{
	const struct st_group *g = script_group(s, SCRIPT_FAST, "samples");

	return g && g->txns && !list_empty(st_txns_parts(g->txns));
}

/* The coordinator's clock jumps ahead between Prepare and Decide, and its
 * Resolve waits. The second write is a chunk, so it shares no key with the
 * prepared row. */
static void
overwrite_unresolved(struct script *s)
{
	struct script_session *first = script_session(s);

	script_run(s, first,
	    "BEGIN; UPDATE one SET v = 1 WHERE k = 1; "
	    "INSERT INTO samples VALUES (1, " EPOCH ", 1)");
	s->held.from = SCRIPT_FAST;
	s->held.to[SCRIPT_ONE] = true;
	script_send(s, first, "COMMIT");
	script_wait(s, sample_is_prepared, 1000);
	script_hurry(s, SCRIPT_ONE, AHEAD_MS);
	script_await(s, first);
	script_run(s, NULL,
	    "INSERT INTO samples SELECT 1, " EPOCH " + t * interval '1 s', 2 "
	    "FROM generate_series(0, 59) t");
	s->abandoned |= !sample_is_prepared(s);
	s->held.to[SCRIPT_FAST] = false;
	script_expect(s,
	    script_run(s, NULL, "SELECT v FROM samples WHERE ts = " EPOCH), "2",
	    "a write must replace a sample that was acknowledged before");
}

/* ---- a partition that the reader's gateway does not know ---- */

/* Separates SCRIPT_FAST and the second gateway from the other nodes. */
static void
isolate_reader(struct script *s)
{
	const struct fleet *f = s->fleet;

	for (uint32_t i = 0; i < SCRIPT_NODES; i++) {
		if (i == SCRIPT_FAST)
			continue;
		sim_net_block(f->nodes[i].host, f->gateways[1].host, true);
		sim_net_block(
		    f->nodes[i].host, f->nodes[SCRIPT_FAST].host, true);
	}
}

#define COUNT  "SELECT count(*) FROM tree"
#define ATTACH "ALTER TABLE tree ATTACH PARTITION added FOR VALUES IN (1)"
/* This is longer than a round waits for unreachable nodes. */
#define ROUND_US (4000 * MS)

/* Creates the table `added` with one row. Returns a session at the first
 * gateway. */
static struct script_session *
prepare_attach(struct script *s, struct script_session *reader)
{
	struct script_session *owner = script_session(s);

	owner->client.by_gateway = 1;
	script_run(s, reader, "DROP TABLE IF EXISTS added");
	script_run(
	    s, reader, "INSERT INTO tree VALUES (0, 0) ON CONFLICT DO NOTHING");
	script_create(s, "added", SCRIPT_ONE, 1);
	script_expect(s, script_run(s, reader, COUNT), "1",
	    "the second partition is not attached yet");
	return owner;
}

/* The only node that answers the reader's round has the old catalog, and all
 * rows of the old partitions. */
static void
read_after_attach(struct script *s)
{
	struct script_session *reader = script_session(s);
	struct script_session *owner = prepare_attach(s, reader);

	isolate_reader(s);
	script_run(s, owner, ATTACH);
	script_send(s, reader, COUNT);
	client_sleep(s->client, ROUND_US);
	sim_net_heal(s->fleet->sim);
	script_expect(s, script_await(s, reader), "2",
	    "a read must find the rows of an acknowledged ATTACH");
}

static const struct st_group *
catalog_at(const struct script *s, uint32_t node)
{
	return st_group_find(
	    s->fleet->nodes[node].node, CL_PLACEMENT_CATALOG, 0);
}

static bool
is_between_nodes(const struct script *s, const struct script_frame *f)
{
	(void)s;
	return f->from < SCRIPT_NODES && f->to < SCRIPT_NODES;
}

/* The entry that publishes a schema change deletes its holds. */
static bool
awaits_publication(const struct st_group *g)
{
	for (uint64_t i = g->raft->committed + 1; i <= g->raft->last; i++) {
		const struct st_entry *e = &st_group_pending(g, i)->entry;

		for (uint32_t k = 0; k < e->n_writes; k++)
			if (e->writes[k].kind == CL_WRITE_DELETE)
				return !st_group_is_leader(g);
	}
	return false;
}

static bool
has_attached(const struct script *s, uint32_t node)
{
	const struct cl_catalog *c = s->fleet->nodes[node].node->catalog.snap;
	const struct cl_table *t =
	    cl_catalog_table(c, script_table_id(c, "added"));

	return t && t->partitioning.parent && !cl_pending_any(c);
}

static bool
reveals_publication(const struct script *s, const struct script_frame *f)
{
	if (is_between_nodes(s, f))
		return awaits_publication(catalog_at(s, f->to));
	return f->second_gateway && f->from < SCRIPT_NODES &&
	       has_attached(s, f->from);
}

/* The followers have logged the ATTACH, and do not learn that it is committed.
 */
static void
read_before_apply(struct script *s)
{
	struct script_session *reader = script_session(s);
	struct script_session *owner = prepare_attach(s, reader);

	s->held.when = reveals_publication;
	script_run(s, owner, ATTACH);
	script_send(s, reader, COUNT);
	client_sleep(s->client, ROUND_US);
	s->held.when = NULL;
	script_expect(s, script_await(s, reader), "2",
	    "a read must notice an ATTACH that only the leader has applied");
}

static bool
completes_round(const struct script *s, const struct script_frame *f)
{
	return script_brings_catalog(s, f) ||
	       (f->second_gateway && f->to == SCRIPT_FAST &&
		   f->kind == CL_MSG_NEWEST_GET);
}

/* Four nodes answer the round before the transaction, and one after it. */
static void
attach_during_round(struct script *s)
{
	struct script_session *reader = script_session(s);
	struct script_session *owner = prepare_attach(s, reader);

	s->held.when = completes_round;
	/* A volatile function makes the statement begin with a round. */
	script_send(s, reader, COUNT " WHERE random() >= 0");
	client_sleep(s->client, 20 * MS);
	script_run(s, owner, "DELETE FROM leaf; " ATTACH);
	s->held.when = script_brings_catalog;
	client_sleep(s->client, ROUND_US);
	s->held.when = NULL;
	script_expect(s, script_await(s, reader), "1",
	    "a snapshot with a transaction's rows must have its partitions");
}

static bool
brings_news(const struct script *s, const struct script_frame *f)
{
	return script_brings_catalog(s, f) ||
	       (f->second_gateway && f->kind == CL_MSG_RELAY_MAIL);
}

/* The reader's catalog lease is from before the transaction. */
static void
attach_during_lease(struct script *s)
{
	struct script_session *reader = script_session(s);
	struct script_session *owner = prepare_attach(s, reader);

	s->held.when = brings_news;
	script_send(s, owner, "DELETE FROM leaf; " ATTACH);
	client_sleep(s->client, 300 * MS);
	script_send(s, reader, COUNT);
	client_sleep(s->client, 100 * MS);
	s->held.when = NULL;
	script_expect(s, script_await(s, reader), "1",
	    "a change of partitions must not commit under an older lease");
	script_await(s, owner);
}

/* No node can verify that it leads the catalog. Each partition has one replica.
 */
static void
read_without_leader(struct script *s)
{
	struct script_session *reader = script_session(s);

	script_run(s, prepare_attach(s, reader), ATTACH);
	script_run(s, reader, COUNT);
	s->held.when = is_between_nodes;
	client_sleep(s->client, ROUND_US);
	script_run(s, NULL, "UPDATE one SET v = 1 WHERE k = 1");
	script_expect(s, script_run(s, reader, COUNT), "2",
	    "a read must not need the catalog's leader");
}

/* ---- the scenario ---- */

/* ---- a snapshot that the catalog's replicas cannot adopt ---- */

/* SCRIPT_FAST is ahead of the other nodes, and its timestamps are as far ahead
 * of its own time. A query has confirmed the partitions for a snapshot with
 * such a timestamp. No change of the catalog may commit below that afterwards.
 */
static void
change_after_early_snapshot(struct script *s)
{
	struct script_session *reader = script_session(s),
			      *owner = script_at_first_gateway(s);
	struct st_node *fast = s->fleet->nodes[SCRIPT_FAST].node;
	const struct cl_catalog *c;
	cl_stamp ahead;

	script_run(s, owner, "DROP TABLE IF EXISTS added");
	script_run(s, reader, COUNT);
	script_hurry(s, SCRIPT_FAST, AHEAD_MS);
	ahead = CL_STAMP_OF_MS(st_wall_ms(fast) + AHEAD_MS);
	st_clock_observe(fast, ahead);
	script_run(s, reader, "UPDATE leaf SET v = v + 1 WHERE k = 0");
	/* A volatile query does not rely on the catalog lease. */
	script_run(s, reader, COUNT " WHERE random() < 2");
	script_run(s, owner, "CREATE TABLE added (k int PRIMARY KEY)");
	client_sleep(s->client, 200 * MS);
	c = s->fleet->nodes[SCRIPT_ONE].node->catalog.snap;
	s->abandoned |= !script_table_id(c, "added");
	if (!s->abandoned &&
	    cl_find(c, CL_TABLE, script_table_id(c, "added"))->stamp < ahead)
		run_fail(s->client->run,
		    "the catalog has changed below a confirmed snapshot");
}

static void
setup(struct client *c)
{
	struct sim_pg_result r;
	uint32_t fast;

	script_setup(c);
	fast = script_member(c->run->state, SCRIPT_FAST);
	client_insist(c, &r,
	    "CREATE TABLE IF NOT EXISTS samples (s int, ts timestamptz, v int) "
	    "WITH (series_key = 's', nodes = '%u')",
	    fast);
	client_insist(c, &r,
	    "CREATE TABLE IF NOT EXISTS tree (k int PRIMARY KEY, v int) "
	    "PARTITION BY LIST (k) WITH (nodes = '%u')",
	    script_member(c->run->state, SCRIPT_ONE));
	client_insist(c, &r,
	    "CREATE TABLE IF NOT EXISTS leaf PARTITION OF tree "
	    "FOR VALUES IN (0) WITH (nodes = '%u')",
	    fast);
	client_insist(
	    c, &r, "INSERT INTO tree VALUES (0, 0) ON CONFLICT DO NOTHING");
}

static void
work(struct client *c)
{
	script_insist(c, "overwrite_unresolved", overwrite_unresolved, ROUNDS);
	script_insist(c, "change_after_early_snapshot",
	    change_after_early_snapshot, ROUNDS);
	script_insist(c, "read_after_attach", read_after_attach, ROUNDS);
	script_insist(c, "read_before_apply", read_before_apply, ROUNDS);
	script_insist(c, "attach_during_round", attach_during_round, ROUNDS);
	script_insist(c, "attach_during_lease", attach_during_lease, ROUNDS);
	script_insist(c, "read_without_leader", read_without_leader, ROUNDS);
	while (c->run->phase == RUN_WORK)
		client_sleep(c, 1000 * MS);
}

static void
check(struct client *c)
{
	struct sim_pg_result r;

	if (client_insist(c, &r, "SELECT k FROM tree") && r.n_rows != 2)
		run_fail(
		    c->run, "two partitions of one row have %u rows", r.n_rows);
}

const struct scenario scenario_acknowledged = {
    .name = "acknowledged",
    .claim = "a statement follows commits that its nodes have not learned of",
    .clients = 1,
    .faults_not = CHAOS_ALL,
    .think_us = MS,
    .shape = script_shape,
    .setup = setup,
    .work = work,
    .check = check,
    .passes_users = true,
};
