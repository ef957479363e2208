/* Loops and triggers that the gateway runs speculatively, while other sessions
 * change and lock their rows. */
#include <inttypes.h>

#include "regress/sim/scenarios.h"

/* A transfer touches 8 of them. */
#define ACCOUNTS 48

struct transfer {
	uint64_t id;
	enum sim_pg_status status;
	struct transfer *older;
};

static const char *const definitions[] = {
    "CREATE TABLE IF NOT EXISTS account (k int PRIMARY KEY, n bigint)",
    "CREATE TABLE IF NOT EXISTS counter (k int PRIMARY KEY, n bigint)",
    "CREATE TABLE IF NOT EXISTS entry (id bigserial PRIMARY KEY, op bigint, "
    "k int REFERENCES account, amount int, balance bigint)",
    "CREATE TABLE IF NOT EXISTS request (op bigint, k int, amount int, "
    "PRIMARY KEY (op, k))",
    "INSERT INTO account SELECT g, 0 FROM generate_series(0, 47) g "
    "ON CONFLICT DO NOTHING",
    "INSERT INTO counter SELECT g, 0 FROM generate_series(0, 11) g "
    "ON CONFLICT DO NOTHING",
    "CREATE OR REPLACE FUNCTION book(o bigint, a int, m int) RETURNS void "
    "LANGUAGE plpgsql AS $$ DECLARE b bigint; BEGIN "
    "UPDATE account SET n = n + m WHERE k = a RETURNING n INTO STRICT b; "
    "INSERT INTO entry VALUES (DEFAULT, o, a, m, b); END $$",
    "CREATE OR REPLACE FUNCTION transfer(o bigint, a int) RETURNS void "
    "LANGUAGE plpgsql AS $$ BEGIN FOR i IN 0..7 LOOP "
    "PERFORM book(o, a + i, i % 2 * 2 - 1); END LOOP; END $$",
    "CREATE OR REPLACE FUNCTION series(o bigint, a int) RETURNS void "
    "LANGUAGE plpgsql AS $$ BEGIN PERFORM book(o, a, -1); "
    "PERFORM book(o, a + 1, 1); PERFORM book(o, a + 2, -1); "
    "PERFORM book(o, a + 3, 1); PERFORM book(o, a + 4, -1); "
    "PERFORM book(o, a + 5, 1); PERFORM book(o, a + 6, -1); "
    "PERFORM book(o, a + 7, 1); END $$",
    "CREATE OR REPLACE FUNCTION book_row() RETURNS trigger LANGUAGE plpgsql "
    "AS $$ BEGIN PERFORM book(NEW.op, NEW.k, NEW.amount); RETURN NULL; END $$",
    "CREATE OR REPLACE TRIGGER book AFTER INSERT ON request "
    "FOR EACH ROW EXECUTE FUNCTION book_row()",
    /* All counters grow together, so a later statement sees no lower one. */
    "CREATE OR REPLACE FUNCTION rises() RETURNS bool LANGUAGE plpgsql AS $$ "
    "DECLARE seen bigint := 0; b bigint; BEGIN FOR i IN 0..11 LOOP "
    "IF i % 3 = 0 THEN SELECT n INTO b FROM counter WHERE k >= i AND k < i + 1;"
    "ELSE SELECT n INTO b FROM counter WHERE k = i; END IF; "
    "IF b < seen THEN RETURN false; END IF; seen := b; END LOOP; "
    "RETURN true; END $$",
    "CREATE OR REPLACE FUNCTION collides(o bigint) RETURNS bool "
    "LANGUAGE plpgsql AS $$ BEGIN FOR i IN -7..0 LOOP "
    "INSERT INTO counter VALUES (i * (o % 100000 + 1), 0); END LOOP; "
    "RETURN false; EXCEPTION WHEN unique_violation THEN RETURN true; END $$"};

static void
shape(struct fleet_conf *f)
{
	f->level = 0; /* the newest */
}

static void
setup(struct client *c)
{
	struct sim_pg_result r;

	for (size_t i = 0; i < sizeof definitions / sizeof *definitions; i++)
		if (!client_insist(c, &r, "%s", definitions[i]))
			return;
}

static void
transfer(struct client *c)
{
	struct transfer *t = NEW(sim_arena(c->run->sim), struct transfer);
	int first = (int)rng_below(&c->rng, ACCOUNTS - 7);
	struct sim_pg_result r;
	uint64_t started;
	const char *sql;

	*t = (struct transfer){client_value(c), SIM_PG_UNKNOWN, c->run->state};
	c->run->state = t;
	sql = rng_below(&c->rng, 2)
		  ? arena_printf(c->arena, "SELECT %s(%" PRIu64 ", %d)",
			first % 2 ? "series" : "transfer", t->id, first)
		  : arena_printf(c->arena,
			"INSERT INTO request SELECT %" PRIu64 ", %d + g, "
			"g %% 2 * 2 - 1 FROM generate_series(0, 7) g",
			t->id, first);
	if (!client_query(c, &r, &started, "%s", sql)) {
		t->status = SIM_PG_ERROR;
		return;
	}
	t->status = r.status;
	(void)client_went_well(c, &r);
}

static void
expect_true(struct client *c, const char *sql)
{
	struct sim_pg_result r;
	uint64_t started;

	if (client_query(c, &r, &started, "%s", sql) &&
	    client_went_well(c, &r) &&
	    !str_eq(sim_pg_value(&r, 0, 0), STR("t")))
		run_fail(c->run, "false: %s", sql);
}

static void
work(struct client *c)
{
	uint64_t choice = rng_below(&c->rng, 10), started;
	struct sim_pg_result r;

	if (choice < 3)
		transfer(c);
	else if (choice < 6)
		expect_true(c, "SELECT rises()");
	else if (choice < 7)
		expect_true(
		    c, arena_printf(c->arena, "SELECT collides(%" PRIu64 ")",
			   client_value(c)));
	else if (client_query(c, &r, &started, "UPDATE counter SET n = n + 1"))
		(void)client_went_well(c, &r);
}

static void
expect_none(struct client *c, const char *what, const char *sql)
{
	struct sim_pg_result r;

	if (client_insist(c, &r, "%s", sql) && r.n_rows)
		run_fail(
		    c->run, "%s: %.*s", what, STR_FMT(sim_pg_value(&r, 0, 0)));
}

static void
check(struct client *c)
{
	struct sim_pg_result r;
	const uint64_t *seen;

	expect_none(c, "a transfer has other than 8 entries",
	    "SELECT op FROM entry GROUP BY op HAVING count(*) <> 8");
	expect_none(c, "an account differs from its entries",
	    "SELECT k FROM account a WHERE n <> "
	    "(SELECT coalesce(sum(amount), 0) FROM entry WHERE k = a.k)");
	expect_none(c,
	    "an entry's id is out of the order of its account's lock",
	    "SELECT id FROM (SELECT id, balance, sum(amount) OVER "
	    "(PARTITION BY k ORDER BY id) due FROM entry) e "
	    "WHERE balance <> due");
	if (!client_insist(c, &r, "SELECT DISTINCT op FROM entry"))
		return;
	seen = client_seen(c, &r);
	for (const struct transfer *t = c->run->state; t; t = t->older)
		if (t->status != SIM_PG_UNKNOWN &&
		    client_saw(seen, r.n_rows, t->id) !=
			(t->status == SIM_PG_OK))
			run_fail(c->run, "transfer %" PRIu64 " was %s", t->id,
			    t->status == SIM_PG_OK ? "acknowledged and lost"
						   : "refused and applied");
}

const struct scenario scenario_speculation = {
    .name = "speculation",
    .claim = "batched statements of routines behave as if they ran one by one",
    .clients = 5,
    .faults_not = CHAOS_APART,
    .think_us = 200000,
    .shape = shape,
    .setup = setup,
    .work = work,
    .check = check,
    .apart = true,
};
