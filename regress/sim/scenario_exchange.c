/* Repartitioned joins, groups and sorts, while nodes and gateways die, replies
 * are lost, leaders move, and statements are cancelled. No write changes any of
 * the answers, and at the end no node holds an exchange. */
#include <inttypes.h>

#include "base/metrics.h"
#include "cluster/exchange.h"
#include "regress/sim/scenarios.h"

#define ROWS   600u
#define KEYS   50u /* of x.k, which is NULL in place of the last one */
#define SUM(n) ((uint64_t)(n) * ((n) + 1) / 2)
/* Of the ids whose k is NULL. */
#define NULL_SUM (KEYS * SUM(ROWS / KEYS))
#define FORCED   "SET skaidb.repartition = always; "
/* Its result takes many pieces. */
#define SORTED                                                                 \
	"SELECT x.id, repeat('.', 2000) FROM x JOIN y USING (id) ORDER BY 1"

static const struct {
	const char *sql;
	uint64_t answer;
} queries[] = {
    {"SELECT sum(y.id) FROM x JOIN y ON x.id = y.ref", SUM(ROWS)},
    /* Both sides are read at one snapshot. */
    {"SELECT sum(x.id + x.d) + sum(z.d) FROM x JOIN x z ON z.id = 601 - x.id",
	SUM(ROWS)},
    {"SELECT sum(x.id) FROM x LEFT JOIN y ON x.k = y.ref WHERE y.id IS NULL",
	NULL_SUM},
    {"SELECT count(*) FROM y WHERE EXISTS (SELECT FROM x WHERE x.k = y.ref)",
	KEYS - 1},
    /* One key has all rows, so the join takes several passes. */
    {"SELECT count(y.id) FROM x LEFT JOIN y ON x.id * 0 = y.ref - 1", ROWS},
    {"SELECT sum(z.id) FROM x JOIN y ON x.id = y.ref JOIN x z ON z.id = y.id",
	SUM(ROWS)},
    {"SELECT count(*) FROM (SELECT k FROM x GROUP BY k HAVING count(*) = 12) s",
	KEYS},
    {"SELECT count(*) FROM (SELECT DISTINCT x.k FROM x JOIN y ON x.id = y.ref) "
     "s",
	KEYS},
    {"SELECT sum(id) FROM (SELECT x.id FROM x JOIN y ON x.id = y.ref "
     "ORDER BY -y.id LIMIT 9) s",
	SUM(9)},
    {"SELECT sum(g) FROM x JOIN generate_series(1, 600) g ON g = x.id + 0",
	SUM(ROWS)},
};

static void
shape(struct fleet_conf *f)
{
	f->level = 0;
	f->no_shortcuts = false;
	f->page_bytes = 1024;
}

static void
setup(struct client *c)
{
	static const char *const statements[] = {
	    "CREATE TABLE IF NOT EXISTS x (id int PRIMARY KEY, k int, d int)",
	    "CREATE TABLE IF NOT EXISTS y (id int PRIMARY KEY, ref bigint)",
	    "INSERT INTO x SELECT g, nullif(g % 50, 0), 0 "
	    "FROM generate_series(1, 600) g ON CONFLICT DO NOTHING",
	    "INSERT INTO y SELECT g, 601 - g "
	    "FROM generate_series(1, 600) g ON CONFLICT DO NOTHING"};
	struct sim_pg_result r;

	for (size_t i = 0; i < sizeof statements / sizeof *statements; i++)
		if (!client_insist(c, &r, "%s", statements[i]))
			return;
}

static void
check_answer(struct client *c, const struct sim_pg_result *r, size_t i)
{
	uint64_t got = 0;

	if (r->n_rows != 1 || !str_number(sim_pg_value(r, 0, 0), &got) ||
	    got != queries[i].answer)
		run_fail(c->run, "%s returned %" PRIu64 ", not %" PRIu64,
		    queries[i].sql, got, queries[i].answer);
}

static void
check_sorted(struct client *c, const struct sim_pg_result *r)
{
	uint32_t i = 0;
	uint64_t id;

	while (i < r->n_rows && str_number(sim_pg_value(r, i, 0), &id) &&
	       id == i + 1)
		i++;
	if (i != ROWS || r->n_rows != ROWS)
		run_fail(c->run, "of %u sorted rows, only %u are in place",
		    r->n_rows, i);
}

/* Some statements are cancelled by their timeout, at any stage. */
static void
run_query(struct client *c)
{
	size_t n = sizeof queries / sizeof *queries;
	size_t i = rng_below(&c->rng, n + 2);
	uint64_t timeout_ms =
	    rng_below(&c->rng, 4) ? 0 : rng_between(&c->rng, 2, 150);
	struct sim_pg_result r;
	uint64_t started;

	if (!client_query(c, &r, &started,
		FORCED "SET LOCAL statement_timeout = %" PRIu64 "; %s",
		timeout_ms, i < n ? queries[i].sql : SORTED))
		return;
	client_expect_fair(c, &r);
	/* If the connection broke, the status may be that of SET. */
	if (r.status != SIM_PG_OK || !r.connected)
		return;
	if (i < n)
		check_answer(c, &r, i);
	else
		check_sorted(c, &r);
}

static void
transfer(struct client *c)
{
	unsigned id = (unsigned)rng_between(&c->rng, 1, ROWS / 2);
	struct sim_pg_result r;
	uint64_t started;

	if (client_query(c, &r, &started,
		"UPDATE x SET d = d + CASE id WHEN %u THEN 1 ELSE -1 END "
		"WHERE id IN (%u, %u)",
		id, id, id + ROWS / 2))
		client_expect_fair(c, &r);
}

static void
work(struct client *c)
{
	static const char *const what[] = {"CLUSTER", "TABLE x"};

	if (c->index == 1)
		move_somewhere(c, what, 2);
	else if (c->index == 2)
		transfer(c);
	else
		run_query(c);
}

static void
check(struct client *c)
{
	uint64_t before = metric_total(M_GW_EXCHANGES);
	struct sim_pg_result r;

	if (!move_ends(c))
		return;
	for (size_t i = 0; i < sizeof queries / sizeof *queries; i++)
		if (client_insist(c, &r, FORCED "%s", queries[i].sql))
			check_answer(c, &r, i);
	if (metric_total(M_GW_EXCHANGES) == before)
		run_fail(c->run, "no query was repartitioned");
	for (int i = 0; i < 20 && metric_total(M_NODE_EXCHANGES); i++)
		client_sleep(c, CL_EXCHANGE_LEASE_US / 10);
	if (metric_total(M_NODE_EXCHANGES) ||
	    metric_total(M_NODE_EXCHANGE_MEMORY) ||
	    metric_total(M_NODE_EXCHANGE_DISK))
		run_fail(c->run, "nodes still hold %" PRIu64 " exchanges",
		    metric_total(M_NODE_EXCHANGES));
}

const struct scenario scenario_exchange = {
    .name = "exchange",
    .claim = "a repartitioned query counts each row once, and leaves nothing",
    .clients = 5,
    .faults = CHAOS_NODE_KILL | CHAOS_GATEWAY_KILL | CHAOS_RESET,
    .faults_not = CHAOS_APART | CHAOS_DISK_LOSS,
    .think_us = 200000,
    .shape = shape,
    .setup = setup,
    .work = work,
    .check = check,
};
