/* Transactions over one partition: all or nothing, seen at once, and of several
 * that insert one key one.  Each writes a row of its own into two tables, and
 * tries to be the one that has the moment.  Then it changes a pair of rows that
 * all others change, too: it writes its id over both, where the last writer
 * wins, or adds one to the first and takes it from the second, validated. */
#include <inttypes.h>

#include "base/map.h"
#include "regress/sim/mirrored.h"
#include "regress/sim/scenarios.h"

#define SECOND     1000000ull
#define MOMENT     (SECOND / 2)
#define PARTITIONS 3

enum end { APPLIED = 1, UNKNOWN, NOT_APPLIED };

struct txn {
	uint64_t id;
	unsigned partition;
	uint64_t moment; /* UINT64_MAX: not asked for */
	enum change { NONE, WRITES, ADDS } change;
	enum end end;
	bool there[2]; /* found in the end, by table */
	bool has_moment;
};

struct atomic {
	struct map *by_id;
	struct txn *last; /* some that was acknowledged */
	bool passing;     /* they write to table x, too, which comes and goes */
	bool rebuilt;     /* from a witness, which may lack the last ones */
};

static struct atomic *
atomic_of(struct run *r)
{
	if (!r->state) {
		struct atomic *a = NEW(sim_arena(r->sim), struct atomic);

		a->by_id = map_new(sim_arena(r->sim));
		r->state = a;
	}
	return r->state;
}

static void
atomic_setup(struct client *c)
{
	static const char *const tables[] = {"l (p int, id bigint",
	    "r (p int, id bigint", "m (p int, id bigint, owner bigint",
	    "w (p int, id bigint, v bigint", "a (p int, id bigint, v bigint"};
	struct sim_pg_result r;

	(void)atomic_of(c->run);
	for (size_t i = 0; i < sizeof tables / sizeof *tables; i++)
		if (!client_insist(c, &r,
			"CREATE TABLE IF NOT EXISTS %s, PRIMARY KEY (p, id)) "
			"WITH (distribute_by = (p))",
			tables[i]))
			return;
	for (const char *t = "wa"; *t; t++)
		if (!client_insist(c, &r,
			"INSERT INTO %c SELECT p, id, 0 FROM generate_series("
			"0, %d) p, generate_series(1, 2) id ON CONFLICT DO "
			"NOTHING",
			*t, PARTITIONS - 1))
			return;
}

static void
expect_fair(struct client *c, const struct sim_pg_result *r)
{
	if (strcmp(r->sqlstate, "23505") != 0 &&
	    !(atomic_of(c->run)->passing && strcmp(r->sqlstate, "42P01") == 0))
		client_expect_fair(c, r);
}

/* One statement of a transaction on the connection that it began on; false when
 * that is gone, or it failed. */
static bool
step(struct client *c, uint64_t connection, const char *sql)
{
	struct sim_pg_result r;
	uint64_t started;

	if (!c->pg || c->connects != connection ||
	    !client_query(c, &r, &started, "%s", sql))
		return false;
	expect_fair(c, &r);
	return r.status == SIM_PG_OK;
}

static bool
write_rows(struct client *c, const struct txn *t, uint64_t connection)
{
	for (const char *table = atomic_of(c->run)->passing ? "xlr" : "lr";
	     *table; table++)
		if (!step(c, connection,
			arena_printf(c->arena,
			    "INSERT INTO %c VALUES (%u, %" PRIu64 ")", *table,
			    t->partition, t->id)))
			return false;
	if (t->moment == UINT64_MAX)
		return true;
	return step(c, connection,
	    arena_printf(c->arena,
		"INSERT INTO m VALUES (%u, %" PRIu64 ", %" PRIu64 ")",
		t->partition, t->moment, t->id));
}

static bool
change_pair(struct client *c, const struct txn *t, uint64_t connection)
{
	if (t->change == NONE)
		return true;
	if (t->change == ADDS &&
	    !step(c, connection, "SET LOCAL skaidb.validate_writes = on"))
		return false;
	for (int id = 1; id <= 2; id++)
		if (!step(c, connection,
			t->change == WRITES
			    ? arena_printf(c->arena,
				  "UPDATE w SET v = %" PRIu64
				  " WHERE p = %u AND id = %d",
				  t->id, t->partition, id)
			    : arena_printf(c->arena,
				  "UPDATE a SET v = v + %d WHERE p = %u AND "
				  "id = %d",
				  id == 1 ? 1 : -1, t->partition, id)))
			return false;
	return true;
}

/* What COMMIT said. */
static enum end
commit(struct client *c, uint64_t connection)
{
	struct sim_pg_result r;
	uint64_t started;

	if (!c->pg || c->connects != connection ||
	    !client_query(c, &r, &started, "COMMIT"))
		return NOT_APPLIED;
	expect_fair(c, &r);
	if (r.status == SIM_PG_OK)
		return APPLIED;
	return r.status == SIM_PG_ERROR ? NOT_APPLIED : UNKNOWN;
}

static void
one_txn(struct client *c)
{
	struct atomic *a = atomic_of(c->run);
	struct txn *t = NEW(sim_arena(c->run->sim), struct txn);
	bool wrote;

	t->id = client_value(c);
	t->partition = (unsigned)rng_below(&c->rng, PARTITIONS);
	t->moment =
	    rng_below(&c->rng, 2) ? run_now(c->run) / MOMENT : UINT64_MAX;
	t->change = (enum change)rng_below(&c->rng, 3);
	t->end = NOT_APPLIED;
	map_put(a->by_id, MAP_KEY(&t->id), t);
	if (!client_connect(c))
		return;
	wrote = step(c, c->connects,
		    arena_printf(c->arena, "BEGIN ATOMIC PARTITION (p = %u)",
			t->partition)) &&
		write_rows(c, t, c->connects) && change_pair(c, t, c->connects);
	if (wrote && rng_below(&c->rng, 10))
		t->end = commit(c, c->connects);
	if (t->end == APPLIED)
		a->last = t;
	/* Whatever may be open goes with its session. */
	else if (!step(c, c->connects, "ROLLBACK"))
		client_leave(c);
}

/* What was acknowledged is seen, in both tables. */
static void
look(struct client *c)
{
	const struct txn *t = atomic_of(c->run)->last;
	struct sim_pg_result r;
	uint64_t started, n;

	if (!t)
		return;
	for (const char *table = "lr"; *table; table++) {
		if (!client_query(c, &r, &started,
			"SELECT count(*) FROM %c WHERE p = %u AND id = "
			"%" PRIu64,
			*table, t->partition, t->id))
			return;
		client_expect_fair(c, &r);
		if (r.status != SIM_PG_OK || atomic_of(c->run)->rebuilt)
			return;
		if (!str_number(sim_pg_value(&r, 0, 0), &n) || n != 1)
			run_fail(c->run,
			    "transaction %" PRIu64 " was acknowledged, and is "
			    "not in table %c",
			    t->id, *table);
	}
}

/* Whoever wrote last, it was both rows, whenever they are looked at. */
static void
look_at_pair(struct client *c)
{
	struct sim_pg_result r;
	uint64_t started;

	if (!client_query(c, &r, &started, "SELECT v FROM w WHERE p = %u",
		(unsigned)rng_below(&c->rng, PARTITIONS)))
		return;
	client_expect_fair(c, &r);
	if (r.status == SIM_PG_OK &&
	    (r.n_rows != 2 ||
		!str_eq(sim_pg_value(&r, 0, 0), sim_pg_value(&r, 1, 0))))
		run_fail(
		    c->run, "half of what was written over a pair is seen");
}

static void
atomic_work(struct client *c)
{
	switch (rng_below(&c->rng, 8)) {
	case 0:
		look(c);
		return;
	case 1:
		look_at_pair(c);
		return;
	default:
		one_txn(c);
	}
}

static struct txn *
txn_named(
    struct client *c, const struct sim_pg_result *r, uint32_t row, uint32_t col)
{
	struct str text = sim_pg_value(r, row, col);
	struct txn *t = NULL;
	uint64_t id;

	if (str_number(text, &id))
		t = map_get(atomic_of(c->run)->by_id, MAP_KEY(&id));
	if (!t)
		run_fail(
		    c->run, "a row of no transaction: %.*s", STR_FMT(text));
	return t;
}

static void
check_one(struct client *c, const struct txn *t)
{
	if (t->there[0] != t->there[1])
		run_fail(
		    c->run, "half of transaction %" PRIu64 " is there", t->id);
	if (t->end == APPLIED && !t->there[0] && !atomic_of(c->run)->rebuilt)
		run_fail(c->run,
		    "transaction %" PRIu64 " was acknowledged and is gone",
		    t->id);
	if (t->end == NOT_APPLIED && t->there[0])
		run_fail(c->run,
		    "transaction %" PRIu64 " was not applied, and is there",
		    t->id);
	if (t->there[0] && (t->moment != UINT64_MAX) != t->has_moment)
		run_fail(c->run,
		    "transaction %" PRIu64 " is there, and another has its "
		    "moment",
		    t->id);
}

/* Who wrote over a pair is there, and both rows have what was added. */
static void
check_pairs(struct client *c)
{
	int64_t added[PARTITIONS] = {0}, first, second;
	struct sim_pg_result r;
	struct str key;
	size_t at = 0;
	void *v;

	while (map_next(atomic_of(c->run)->by_id, &at, &key, &v)) {
		const struct txn *t = v;

		added[t->partition] += t->change == ADDS && t->there[0];
	}
	for (unsigned p = 0; p < PARTITIONS; p++) {
		if (!client_insist(
			c, &r, "SELECT v FROM a WHERE p = %u ORDER BY id", p) ||
		    !str_i64(sim_pg_value(&r, 0, 0), &first) ||
		    !str_i64(sim_pg_value(&r, 1, 0), &second))
			return;
		if (first != added[p] || second != -added[p])
			run_fail(c->run,
			    "a pair has %" PRId64 " and %" PRId64
			    " after %" PRId64 " transactions",
			    first, second, added[p]);
	}
	if (!client_insist(c, &r,
		"SELECT x.v FROM w x JOIN w y ON x.p = y.p AND x.v = y.v WHERE "
		"x.id = 1 AND y.id = 2"))
		return;
	if (r.n_rows != PARTITIONS)
		run_fail(
		    c->run, "half of what was written over a pair is there");
	for (uint32_t i = 0; i < r.n_rows; i++) {
		const struct txn *t;

		if (str_eq(sim_pg_value(&r, i, 0), STR("0")))
			continue;
		t = txn_named(c, &r, i, 0);
		if (t && (!t->there[0] || t->change != WRITES))
			run_fail(c->run,
			    "transaction %" PRIu64 " is not there, and has "
			    "written over a pair",
			    t->id);
	}
}

static void
atomic_check(struct client *c)
{
	struct atomic *a = atomic_of(c->run);
	struct sim_pg_result r;
	struct str key;
	size_t at = 0;
	void *v;

	for (uint32_t k = 0; k < 3; k++) {
		if (!client_insist(c, &r, "SELECT %s FROM %c",
			k < 2 ? "id" : "owner", "lrm"[k]))
			return;
		for (uint32_t i = 0; i < r.n_rows; i++) {
			struct txn *t = txn_named(c, &r, i, 0);

			if (t && k < 2)
				t->there[k] = true;
			else if (t)
				t->has_moment = true;
		}
	}
	while (map_next(a->by_id, &at, &key, &v))
		check_one(c, v);
	check_pairs(c);
}

const struct scenario scenario_atomic = {
    .name = "atomic",
    .claim = "a transaction over a partition is applied as a whole, or not",
    .clients = 5,
    .faults_not = CHAOS_APART,
    .think_us = 40000,
    .setup = atomic_setup,
    .work = atomic_work,
    .check = atomic_check,
    .apart = true,
};

/* ---- while tables move ---- */

static void
move_work(struct client *c)
{
	static const char *const what[] = {"TABLE r", "TABLE a", "TABLE m"};

	if (c->index == 1)
		move_somewhere(c, what, 3);
	else
		atomic_work(c);
}

static void
move_check(struct client *c)
{
	if (move_ends(c))
		atomic_check(c);
}

const struct scenario scenario_atomic_move = {
    .name = "atomic_move",
    .claim = "the same, while some of its tables move",
    .clients = 5,
    .faults_not = CHAOS_APART | CHAOS_DISK_LOSS,
    .think_us = 40000,
    .setup = atomic_setup,
    .work = move_work,
    .check = move_check,
    .apart = true,
};

/* ---- while the group that decides goes with its table ---- */

static void
retire_shape(struct fleet_conf *f)
{
	f->transactions = true;
	f->witness = f->sweep_interval_us % 3 == 0;
	f->nodes = 4 + f->witness;
	f->slots = f->slots > 8 ? 8 : f->slots;
}

/* The two halves lie in two groups. */
static void
retire_setup(struct client *c)
{
	struct sim_pg_result r;

	atomic_of(c->run)->passing = true;
	if (client_insist(c, &r,
		"CREATE TABLE IF NOT EXISTS r (p int, id bigint, PRIMARY KEY "
		"(p, id)) WITH (distribute_by = (p), replication = 1)"))
		atomic_setup(c);
}

/* With most copies its groups decide. */
static void
come_and_go(struct client *c)
{
	struct sim_pg_result r;
	uint64_t started;

	if (client_query(c, &r, &started,
		"CREATE TABLE IF NOT EXISTS x (p int, id bigint, PRIMARY KEY "
		"(p, id)) WITH (distribute_by = (p), replication = %u)",
		(unsigned)rng_between(&c->rng, 4, 9)))
		expect_fair(c, &r);
	client_sleep(c, rng_exp(&c->rng, 4 * SECOND));
	if (client_query(c, &r, &started, "DROP TABLE x"))
		expect_fair(c, &r);
}

static void
retire_work(struct client *c)
{
	struct atomic *a = atomic_of(c->run);

	if (!a->rebuilt && mirrored_whole(c->run) &&
	    !rng_below(&c->rng, 1000)) {
		a->rebuilt = true;
		fleet_rebuild(c->run->fleet);
	}
	if (c->index == 1)
		come_and_go(c);
	else
		atomic_work(c);
}

static void
retire_check(struct client *c)
{
	bool witness =
	    c->run->fleet->conf.witness && !atomic_of(c->run)->rebuilt;
	uint64_t until = run_now(c->run) + 120 * SECOND;

	while (witness && !mirrored_whole(c->run)) {
		if (run_now(c->run) > until) {
			run_fail(c->run, "the witness stays in doubt");
			return;
		}
		client_sleep(c, SECOND);
	}
	atomic_check(c);
}

const struct scenario scenario_retire = {
    .name = "retire",
    .claim = "the same, when the groups that decide go with a dropped table",
    .clients = 5,
    .faults_not = CHAOS_APART | CHAOS_DISK_LOSS,
    .think_us = 40000,
    .replication = 3,
    .shape = retire_shape,
    .setup = retire_setup,
    .work = retire_work,
    .check = retire_check,
    .apart = true,
};
