/* Two blocks on two gateways change related objects. The second one passes the
 * first or waits for it, as the holds and lock modes say, and both together
 * must leave a consistent schema. The second gateway's catalog often lags. */
#include "cluster/feature.h"
#include "cluster/pending.h"
#include "gateway/worker/worker.h"
#include "regress/sim/scenarios.h"
#include "regress/sim/script.h"

#define MS       SCRIPT_MS
#define LAG_MS   100u
#define WAITS_MS 1500u /* a statement that takes longer is waiting */

static const char schema[] =
    "DROP SCHEMA IF EXISTS r CASCADE; CREATE SCHEMA r; "
    "CREATE FUNCTION r.f() RETURNS int RETURN 1; "
    "CREATE FUNCTION r.g() RETURNS int RETURN 2; "
    "CREATE TABLE r.t (k int PRIMARY KEY, v int DEFAULT r.f()); "
    "CREATE TABLE r.tree (k int, v int) PARTITION BY LIST (k); "
    "CREATE TABLE r.leaf PARTITION OF r.tree (v NOT NULL) FOR VALUES IN (1); "
    "CREATE TABLE r.rest PARTITION OF r.tree (v NOT NULL) FOR VALUES IN (2); "
    "INSERT INTO r.t VALUES (1, 1); INSERT INTO r.tree VALUES (1, 1)";

#define LOCAL     "ALTER TABLE r.tree ENABLE ROW LEVEL SECURITY"
#define REQUIRE   "ALTER TABLE ONLY r.tree ALTER v SET NOT NULL"
#define RELAX     "ALTER TABLE r.leaf ALTER v DROP NOT NULL"
#define LIKE      "CREATE TABLE r.copy (LIKE r.t)"
#define INDEX     "CREATE INDEX ON r.t (v)"
#define NEW_M     "ALTER TABLE r.t ADD m int"
#define COLUMNS_M "SELECT count(*) FROM pg_attribute WHERE attname = 'm'"
#define DEFAULTS  "SELECT count(*) FROM pg_attrdef"

enum outcome { PASSES, WAITS };

static const struct pair {
	const char *first, *second;
	enum outcome now, at_level_11;
	const char *error;          /* of the second, after its wait; or NULL */
	const char *query, *wanted; /* after both have ended; or NULL */
} pairs[] = {
    /* Local holds. */
    {LOCAL, "TRUNCATE r.leaf", PASSES, WAITS, NULL,
	"SELECT count(*) FROM r.tree", "0"},
    {"TRUNCATE r.leaf", LOCAL "; ALTER TABLE r.tree ADD m int", WAITS, WAITS,
	NULL, COLUMNS_M, "3"},
    {"TRUNCATE r.leaf", "ALTER TABLE r.tree DETACH PARTITION r.rest", PASSES,
	WAITS, NULL, "SELECT count(*) FROM r.tree", "0"},
    {REQUIRE "; " LOCAL, RELAX, WAITS, WAITS, "42P16", NULL, NULL},
    {RELAX, LOCAL "; " REQUIRE, WAITS, WAITS, "42P16", NULL, NULL},
    {LOCAL, "INSERT INTO r.tree VALUES (2, 2)", WAITS, PASSES, NULL,
	"SELECT count(*) FROM r.tree", "2"},
    /* Needs that a hold keeps or omits. */
    {"ALTER TABLE r.t ALTER v SET DEFAULT r.g()", "DROP FUNCTION r.g", WAITS,
	WAITS, "2BP01", DEFAULTS, "1"},
    {NEW_M, "DROP FUNCTION r.f CASCADE", WAITS, WAITS, NULL, DEFAULTS, "0"},
    {NEW_M, "CREATE OR REPLACE FUNCTION r.f() RETURNS int RETURN 3", PASSES,
	WAITS, NULL, "INSERT INTO r.t (k) VALUES (2) RETURNING v", "3"},
    /* The weak lock modes. */
    {NEW_M, LIKE, WAITS, PASSES, NULL, NULL, NULL},
    {LIKE, INDEX, PASSES, PASSES, NULL, NULL, NULL},
    {LIKE, INDEX "; " NEW_M, WAITS, PASSES, NULL, COLUMNS_M, "1"},
    {"LOCK r.t IN SHARE MODE", INDEX, PASSES, WAITS, NULL, NULL, NULL},
    {"LOCK r.t IN ROW EXCLUSIVE MODE", INDEX, WAITS, WAITS, NULL, NULL, NULL},
    {"LOCK r.t IN SHARE MODE", "CREATE TABLE r.kid (k int REFERENCES r.t)",
	WAITS, WAITS, NULL, NULL, NULL},
    {"LOCK r.t IN ROW SHARE MODE", "CREATE TABLE r.kid (k int REFERENCES r.t)",
	PASSES, WAITS, NULL, NULL, NULL},
};

struct related {
	struct script script;
	const struct pair *pair;
};

/* The programs of release 0.5.0 take a hold with that flag for malformed. */
static void
check_no_local_hold(struct script *s)
{
	const struct cl_catalog *c =
	    gw_catalog_now(s->fleet->gateways[0].worker->catalog);
	const struct cl_object *o;
	struct cl_hold h;

	for (size_t at = 0; (o = cl_each(c, CL_HOLD, &at));)
		if (cl_hold_read(s->client->arena, o, &h) && h.local)
			run_fail(s->client->run, "a local hold at level 11");
}

/* Sends the SQL, perhaps while the second gateway gets no catalog. */
static void
send_with_lag(struct script *s, struct script_session *x, const char *sql)
{
	if (rng_below(&s->client->rng, 2))
		s->held.when = script_brings_catalog;
	script_send(s, x, sql);
	client_sleep(s->client, LAG_MS * MS);
	s->held.when = NULL;
}

static void
play_pair(struct script *s)
{
	const struct pair *p = ((struct related *)s)->pair;
	struct script_session *first = script_at_first_gateway(s);
	struct script_session *second = script_session(s);
	struct arena *a = s->client->arena;
	bool old = s->fleet->conf.level == CL_LEVEL_11;

	script_run(s, first, schema);
	script_run(s, second, "TABLE r.t");
	script_run(s, first, arena_printf(a, "BEGIN; %s", p->first));
	second->expected = p->error;
	send_with_lag(s, second, arena_printf(a, "BEGIN; %s", p->second));
	for (unsigned ms = 0; second->busy && ms < WAITS_MS; ms++)
		client_sleep(s->client, MS);
	if (old)
		check_no_local_hold(s);
	if (!s->abandoned &&
	    second->busy != ((old ? p->at_level_11 : p->now) == WAITS))
		run_fail(s->client->run, "%s %s %s", p->second,
		    second->busy ? "waits for" : "passes", p->first);
	send_with_lag(s, first, "COMMIT");
	script_await(s, first);
	while (second->busy)
		client_sleep(s->client, MS);
	if (!p->error)
		script_await(s, second);
	else if (!s->abandoned &&
		 strcmp(second->result.sqlstate, p->error) != 0)
		run_fail(s->client->run, "%s does not fail after %s", p->second,
		    p->first);
	script_run(s, second, "COMMIT");
	if (p->query)
		script_expect(s, script_run(s, second, p->query), p->wanted,
		    "both changes must take effect");
}

static void
setup(struct client *c)
{
	script_setup_in(
	    c, &NEW(sim_arena(c->run->sim), struct related)->script);
}

static void
check(struct client *c)
{
	struct related *r = c->run->state;

	for (r->pair = pairs; r->pair < pairs + sizeof pairs / sizeof *pairs;
	     r->pair++)
		script_insist(c, r->pair->second, play_pair, 3);
}

static void
work(struct client *c)
{
	while (c->run->phase == RUN_WORK)
		client_sleep(c, 1000 * MS);
}

static void
shape_at_level_11(struct fleet_conf *f)
{
	script_shape(f);
	f->level = CL_LEVEL_11;
}

#define RELATED(called, claims, shaped)                                        \
	{                                                                      \
		.name = (called), .claim = (claims), .clients = 1,             \
		.faults_not = CHAOS_ALL, .think_us = MS, .shape = (shaped),    \
		.setup = setup, .work = work, .check = check, .apart = true    \
	}

const struct scenario scenario_related = RELATED("related",
    "changes of related objects pass each other only if both stay valid",
    script_shape);
const struct scenario scenario_related_11 = RELATED("related_11",
    "the same with the holds and lock modes of feature level 11",
    shape_at_level_11);
