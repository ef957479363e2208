/* A batch reads some rows and locks another, while sessions that only lock that
 * row change the others. A batch that follows one of them in the order of the
 * lock must see its change. */
#include "regress/sim/scenarios.h"

static const char *const definitions[] = {
    "CREATE TABLE IF NOT EXISTS turn (k int PRIMARY KEY, n bigint)",
    "CREATE TABLE IF NOT EXISTS price (k int PRIMARY KEY, n bigint)",
    /* Without keys: a transaction that has lost its lock may repeat a turn
     * before its COMMIT fails. */
    "CREATE TABLE IF NOT EXISTS change (k int, turn bigint, price bigint)",
    "CREATE TABLE IF NOT EXISTS sale (k int, turn bigint, price bigint)",
    "INSERT INTO turn VALUES (0, 0), (1, 0) ON CONFLICT DO NOTHING",
    "INSERT INTO price SELECT g, 0 FROM generate_series(0, 9) g "
    "ON CONFLICT DO NOTHING",
    "CREATE OR REPLACE FUNCTION raise_price(a int) RETURNS void "
    "LANGUAGE plpgsql AS $$ DECLARE t bigint; p bigint; BEGIN "
    "SELECT n INTO STRICT t FROM turn WHERE k = a FOR UPDATE; "
    "UPDATE price SET n = n + 1 WHERE k = a RETURNING n INTO STRICT p; "
    "INSERT INTO change VALUES (a, t, p); END $$",
    "CREATE OR REPLACE FUNCTION sell(a int) RETURNS void "
    "LANGUAGE plpgsql AS $$ DECLARE t bigint; p bigint; x bigint; BEGIN "
    "UPDATE turn SET n = n + 1 WHERE k = a RETURNING n INTO STRICT t; "
    "SELECT n INTO STRICT p FROM price WHERE k = a; "
    "SELECT n INTO STRICT x FROM price WHERE k = a + 2; "
    "SELECT n INTO STRICT x FROM price WHERE k = a + 4; "
    "SELECT sum(n) INTO x FROM price WHERE k > a + 5 AND k < a + 9; "
    "INSERT INTO sale VALUES (a, t, p); END $$"};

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
work(struct client *c)
{
	const char *function = rng_below(&c->rng, 2) ? "sell" : "raise_price";
	struct sim_pg_result r;
	uint64_t started;

	if (client_query(c, &r, &started, "SELECT %s(%d)", function,
		(int)rng_below(&c->rng, 2)))
		(void)client_went_well(c, &r);
}

/* With the lock, a sale's price is that of the last change before its turn. */
static void
check(struct client *c)
{
	struct sim_pg_result r;

	if (client_insist(c, &r,
		"SELECT turn FROM sale GROUP BY k, turn HAVING count(*) > 1") &&
	    r.n_rows)
		run_fail(c->run, "two sales have turn %.*s",
		    STR_FMT(sim_pg_value(&r, 0, 0)));
	if (client_insist(c, &r,
		"SELECT turn FROM (SELECT turn, price, sold, max(price) FILTER "
		"(WHERE NOT sold) OVER (PARTITION BY k ORDER BY turn, sold "
		"DESC "
		"ROWS UNBOUNDED PRECEDING) due FROM (SELECT *, true sold FROM "
		"sale UNION ALL SELECT *, false FROM change) x) y "
		"WHERE sold AND price <> coalesce(due, 0)") &&
	    r.n_rows)
		run_fail(c->run, "the sale of turn %.*s has another price",
		    STR_FMT(sim_pg_value(&r, 0, 0)));
}

const struct scenario scenario_read_once = {
    .name = "read_once",
    .claim = "a batch sees the changes of each earlier holder of its locks",
    .clients = 4,
    .faults_not = CHAOS_APART,
    .think_us = 100000,
    .shape = shape,
    .setup = setup,
    .work = work,
    .check = check,
    .apart = true,
};
