/* Functions, triggers and procedures that write while their statements conflict
 * and are retried. Each operation adds one audit row, raises one notice and
 * increments one account: all of that happens once, or not at all. */
#include <inttypes.h>

#include "regress/sim/scenarios.h"

#define ACCOUNTS 2

struct operation {
	uint64_t id;
	enum sim_pg_status status;
	struct operation *older;
};

static const char *const definitions[] = {
    "CREATE TABLE IF NOT EXISTS account (k int PRIMARY KEY, n bigint)",
    "CREATE TABLE IF NOT EXISTS ticket (k int PRIMARY KEY, op bigint)",
    "CREATE TABLE IF NOT EXISTS event (op bigint PRIMARY KEY, k int)",
    "CREATE TABLE IF NOT EXISTS audit (op bigint, k int, spare int)",
    "INSERT INTO account VALUES (0, 0), (1, 0) ON CONFLICT DO NOTHING",
    "INSERT INTO ticket VALUES (0, 0), (1, 0) ON CONFLICT DO NOTHING",
    "CREATE OR REPLACE FUNCTION logged(bigint, int) RETURNS int "
    "LANGUAGE plpgsql AS $$ BEGIN RAISE NOTICE 'logged'; "
    "INSERT INTO audit VALUES ($1, $2); RETURN 1; END $$",
    "CREATE OR REPLACE FUNCTION credit(bigint, int) RETURNS int LANGUAGE sql "
    "AS $$ SELECT logged($1, $2); "
    "UPDATE account SET n = n + 1 WHERE k = $2 RETURNING k $$",
    "CREATE OR REPLACE FUNCTION credit_row() RETURNS trigger LANGUAGE plpgsql "
    "AS $$ BEGIN PERFORM credit(NEW.op, NEW.k); RETURN NEW; END $$",
    "CREATE OR REPLACE PROCEDURE second_try(o bigint, a int) LANGUAGE plpgsql "
    "AS $$ BEGIN INSERT INTO audit VALUES (o, a); ROLLBACK; "
    "BEGIN UPDATE account SET n = n + 1 WHERE k = a; RAISE 'undo'; "
    "EXCEPTION WHEN raise_exception THEN PERFORM credit(o, a); END; END $$",
    "CREATE OR REPLACE TRIGGER credit AFTER INSERT ON event "
    "FOR EACH ROW EXECUTE FUNCTION credit_row()",
    "CREATE OR REPLACE TRIGGER credit BEFORE UPDATE ON ticket "
    "FOR EACH ROW EXECUTE FUNCTION credit_row()"};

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

static const char *
statement(struct client *c, uint64_t op, int k)
{
	struct arena *a = c->arena;
	const char *pair = arena_printf(a, "%" PRIu64 ", %d", op, k);

	switch (rng_below(&c->rng, 6)) {
	case 0:
		return arena_printf(a,
		    "UPDATE account SET n = n + logged(%s) WHERE k = %d", pair,
		    k);
	case 1:
		return arena_printf(a, "INSERT INTO event VALUES (%s)", pair);
	case 2:
		return arena_printf(a,
		    "UPDATE ticket SET op = %" PRIu64 " WHERE k = %d", op, k);
	case 3:
		return arena_printf(a, "CALL second_try(%s)", pair);
	case 4:
		return arena_printf(a,
		    "INSERT INTO account VALUES (%d, logged(%s)) ON CONFLICT "
		    "(k) DO UPDATE SET n = account.n + excluded.n",
		    k, pair);
	default:
		return arena_printf(a, "SELECT credit(%s)", pair);
	}
}

/* A new version of a table makes statements that have begun start again. */
static void
alter_table(struct client *c)
{
	static const char *const tables[] = {"audit", "account", "event"};
	struct sim_pg_result r;
	uint64_t started;

	(void)client_query(c, &r, &started,
	    "ALTER TABLE %s ADD CHECK (k >= 0) NOT VALID",
	    tables[rng_below(&c->rng, 3)]);
}

static void
work(struct client *c)
{
	struct operation *op;
	struct sim_pg_result r;
	uint64_t started;
	const char *sql;

	if (rng_below(&c->rng, 40) == 0) {
		alter_table(c);
		return;
	}
	op = NEW(sim_arena(c->run->sim), struct operation);
	*op =
	    (struct operation){client_value(c), SIM_PG_UNKNOWN, c->run->state};
	c->run->state = op;
	sql = statement(c, op->id, (int)rng_below(&c->rng, ACCOUNTS));
	if (!client_query(c, &r, &started, "%s", sql)) {
		op->status = SIM_PG_ERROR;
		return;
	}
	op->status = r.status;
	if (client_went_well(c, &r) && r.n_notices != 1)
		run_fail(c->run, "%u notices of: %s", r.n_notices, sql);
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

	expect_none(c, "an operation was audited twice",
	    "SELECT op FROM audit GROUP BY op HAVING count(*) > 1");
	expect_none(c, "an account differs from its audit rows",
	    "SELECT k FROM account a WHERE n <> "
	    "(SELECT count(*) FROM audit WHERE k = a.k)");
	expect_none(c, "a row was written without its trigger's writes",
	    "SELECT op FROM event UNION SELECT op FROM ticket WHERE op > 0 "
	    "EXCEPT SELECT op FROM audit");
	if (!client_insist(c, &r, "SELECT op FROM audit"))
		return;
	seen = client_seen(c, &r);
	for (const struct operation *op = c->run->state; op; op = op->older)
		if (op->status != SIM_PG_UNKNOWN &&
		    client_saw(seen, r.n_rows, op->id) !=
			(op->status == SIM_PG_OK))
			run_fail(c->run, "operation %" PRIu64 " was %s", op->id,
			    op->status == SIM_PG_OK ? "acknowledged and lost"
						    : "refused and applied");
}

const struct scenario scenario_routines = {
    .name = "routines",
    .claim =
	"what routines and triggers write happens once, with its statement",
    .clients = 5,
    .faults_not = CHAOS_APART,
    .think_us = 80000,
    .shape = shape,
    .setup = setup,
    .work = work,
    .check = check,
    .apart = true,
};
