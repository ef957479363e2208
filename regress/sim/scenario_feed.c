/* A consumer reads a slot through any gateway, and rebuilds the tables from the
 * lines of test_decoding. Every transaction must be whole and the next one. */
#include <inttypes.h>
#include <stdlib.h>

#include "cluster/feature.h"
#include "cluster/msg.h"
#include "regress/sim/ledger.h"

#define SECOND  1000000ull
#define NO_SEAT INT64_MIN

struct account {
	int64_t balance, version, seat;
};

struct consumer {
	struct account accounts[LEDGER_ACCOUNTS];
	uint64_t lsn; /* the end of the last transaction taken */
	uint64_t entries,
	    total; /* of the ledger: rows, and the sum of their ids */
	int64_t notes;
	int64_t owed; /* rows that the transaction's ledger rows promise */
};

static int64_t
field(const char *line, const char *name)
{
	const char *at = strstr(line, name);

	return at ? strtoll(strstr(at, "]:") + 2, NULL, 10) : 0;
}

static void
take_account(struct client *c, struct consumer *s, const char *line)
{
	struct account *a =
	    &s->accounts[(uint64_t)field(line, " id[") % LEDGER_ACCOUNTS];
	struct account next = {field(line, " balance["),
	    field(line, " version["), field(line, " seat[")};

	/* The second step of a swap keeps the version. Only the journal has the
	 * first, which makes the seat negative. */
	bool second = a->seat < 0 && a->seat != NO_SEAT;

	a->seat = NO_SEAT;
	if (strstr(line, ": DELETE:"))
		return;
	if (next.version != a->version + !second)
		run_fail(c->run, "after version %" PRId64 " came: %s",
		    a->version, line);
	for (uint32_t i = 0; i < LEDGER_ACCOUNTS; i++)
		if (s->accounts[i].seat == next.seat)
			run_fail(c->run, "account %u still has that seat: %s",
			    i, line);
	*a = next;
	s->owed -= next.seat >= 0;
}

static void
take_commit(struct client *c, const struct consumer *s)
{
	int64_t sum = 0;

	for (uint32_t i = 0; i < LEDGER_ACCOUNTS; i++)
		sum += s->accounts[i].balance;
	if (sum || s->owed || s->notes > 1)
		run_fail(c->run,
		    "a transaction is not whole: balance %" PRId64 ", %" PRId64
		    " rows missing, %" PRId64 " notes",
		    sum, s->owed, s->notes);
}

static void
take_line(struct client *c, struct consumer *s, const char *line)
{
	if (strstr(line, "public.account:")) {
		take_account(c, s, line);
	} else if (strstr(line, "public.ledger:")) {
		s->entries++;
		s->total += (uint64_t)field(line, " id[");
		s->owed += field(line, " rows[");
	} else if (strstr(line, "public.note: TRUNCATE")) {
		s->notes = 0;
	} else if (strstr(line, "public.note:") ||
		   strstr(line, "public.brief:")) {
		s->notes += strstr(line, "public.note:") != NULL;
		s->owed--;
	} else if (strncmp(line, "COMMIT", 6) == 0) {
		take_commit(c, s);
	}
}

/* The slot may still be in use by a session whose client has timed out. */
static bool
succeeds(struct client *c, struct sim_pg_result *r, const char *sql)
{
	uint64_t started;

	if (!client_query(c, r, &started, "%s", sql))
		return false;
	if (strcmp(r->sqlstate, "55006") != 0 &&
	    strcmp(r->sqlstate, "08006") != 0)
		client_expect_fair(c, r);
	return r->status == SIM_PG_OK;
}

static bool
is_commit(const struct sim_pg_result *r, uint32_t row)
{
	return str_has_prefix(sim_pg_value(r, row, 1), STR("COMMIT"));
}

static uint64_t
lsn_at(const struct sim_pg_result *r, uint32_t row)
{
	uint64_t lsn = 0;

	(void)str_number(sim_pg_value(r, row, 0), &lsn);
	return lsn;
}

/* Returns true if the slot had nothing more. What it has taken comes again
 * until the slot has been advanced. */
static bool
consume(struct client *c)
{
	struct consumer *s = c->run->state;
	struct sim_pg_result r, advanced;

	if (!succeeds(c, &r,
		"SELECT lsn - '0/0', data FROM "
		"pg_logical_slot_peek_changes('feed', NULL, 500)"))
		return false;
	for (uint32_t i = 0, commit = 0; i < r.n_rows; i++) {
		const char *line = arena_cstr(c->arena, sim_pg_value(&r, i, 1));

		while (commit + 1 < r.n_rows &&
		       (commit < i || !is_commit(&r, commit)))
			commit++;
		if (i && !is_commit(&r, i - 1) &&
		    lsn_at(&r, i) < lsn_at(&r, i - 1))
			run_fail(c->run, "the LSN falls at: %s", line);
		if (lsn_at(&r, commit) <= s->lsn)
			continue;
		sim_trace(c->run->sim, "consumer", "%s", line);
		take_line(c, s, line);
		if (i == commit)
			s->lsn = lsn_at(&r, i);
	}
	if (r.n_rows)
		(void)succeeds(c, &advanced,
		    arena_printf(c->arena,
			"SELECT pg_replication_slot_advance('feed', "
			"'0/0'::pg_lsn + %" PRIu64 ")",
			s->lsn));
	return !r.n_rows;
}

/* A new slot has every commit that begins after its creation, also if the
 * consumer's slot has passed that commit and the journal has been purged. */
static void
probe_slot(struct client *c, uint64_t id)
{
	uint64_t connection = c->connects;
	struct sim_pg_result r;

	if (!succeeds(c, &r,
		arena_printf(c->arena,
		    "INSERT INTO ledger VALUES (%" PRIu64 ", 0, 0)", id)))
		return;
	if (!rng_below(&c->rng, 3))
		client_sleep(c, 3 * SECOND);
	if (c->connects == connection &&
	    succeeds(c, &r,
		arena_printf(c->arena,
		    "SELECT 1 FROM pg_logical_slot_get_changes('p%" PRIu64
		    "', NULL, NULL) WHERE data LIKE '%%:%" PRIu64 " rows%%'",
		    id, id)) &&
	    r.n_rows != 1)
		run_fail(c->run, "a new slot has %u rows for a later insert",
		    r.n_rows);
}

static void
probe(struct client *c)
{
	uint64_t id = client_value(c);
	struct sim_pg_result r;

	if (succeeds(c, &r,
		arena_printf(c->arena,
		    "SELECT pg_create_logical_replication_slot('p%" PRIu64
		    "', 'test_decoding', true)",
		    id)))
		probe_slot(c, id);
	client_leave(c);
	client_sleep(c, rng_exp(&c->rng, 2 * SECOND));
}

static void
setup(struct client *c)
{
	struct consumer *s = c->run->state =
	    NEW(sim_arena(c->run->sim), struct consumer);
	struct sim_pg_result r;

	for (uint32_t i = 0; i < LEDGER_ACCOUNTS; i++)
		s->accounts[i].seat = i;
	ledger_setup(c);
	client_insist(c, &r,
	    "SELECT pg_create_logical_replication_slot('feed', "
	    "'test_decoding') "
	    "WHERE NOT EXISTS (SELECT FROM pg_replication_slots)");
}

static void
work(struct client *c)
{
	if (c->index == 1) {
		(void)consume(c);
		/* Now and then it falls far behind the retention. */
		client_sleep(
		    c, rng_exp(&c->rng,
			   rng_below(&c->rng, 8) ? SECOND / 4 : 15 * SECOND));
	} else if (c->index == 2) {
		probe(c);
	} else if (c->index == 6) {
		ledger_move(c);
	} else {
		ledger_write(c, true);
	}
}

static void
check(struct client *c)
{
	const struct consumer *s = c->run->state;
	uint64_t entries = 0, total = 0;
	struct sim_pg_result r;

	for (int i = 0; i < 200 && !c->run->n_failures && !consume(c); i++)
		client_sleep(c, SECOND / 5);
	if (!client_insist(
		c, &r, "SELECT count(*), coalesce(sum(id), 0) FROM ledger"))
		return;
	(void)str_number(sim_pg_value(&r, 0, 0), &entries);
	(void)str_number(sim_pg_value(&r, 0, 1), &total);
	if (entries != s->entries || total != s->total)
		run_fail(c->run,
		    "the ledger has %" PRIu64
		    " rows, and the feed gave %" PRIu64,
		    entries, s->entries);
	ledger_drop_slots(c);
}

#define FEED_SCENARIO                                                          \
	.think_us = 120000, .holds_us = LEDGER_HOLDS_US, .check = check,       \
	.apart = true

const struct scenario scenario_feed = {
    .name = "feed",
    .claim = "a slot gives every transaction once, whole and in order",
    .clients = 5,
    .faults = CHAOS_SKEW,
    .faults_not = CHAOS_APART,
    .shape = ledger_shape,
    .setup = setup,
    .work = work,
    FEED_SCENARIO,
};

const struct scenario scenario_feed_move = {
    .name = "feed_move",
    .claim = "a slot loses nothing while tables move",
    .clients = 6,
    .faults_not = CHAOS_APART | CHAOS_DISK_LOSS,
    .shape = ledger_shape,
    .setup = setup,
    .work = work,
    FEED_SCENARIO,
};

static void
shape_upgrading(struct fleet_conf *f)
{
	ledger_shape(f);
	f->level = CL_FEATURE_LOGICAL_REPLICATION;
	f->entry_tables = false; /* that level has none */
}

/* The statement fails until all nodes are back with the new release. */
static void
work_upgrading(struct client *c)
{
	struct fleet *f = c->run->fleet;
	struct sim_pg_result r;
	uint64_t started;

	if (c->index != 6) {
		work(c);
		return;
	}
	client_sleep(c, rng_exp(&c->rng, SECOND));
	for (uint32_t i = 0; !f->upgraded && i < f->conf.nodes; i++)
		fleet_crash_node(&f->nodes[i], false, SECOND / 10);
	f->upgraded = true;
	(void)client_query(c, &r, &started,
	    "ALTER CLUSTER SET FEATURE LEVEL %d", CL_FEATURE_LEVEL);
}

const struct scenario scenario_feed_upgrade = {
    .name = "feed_upgrade",
    .claim = "a slot goes from row versions to the journal without a gap",
    .clients = 6,
    .faults_not = CHAOS_APART,
    .shape = shape_upgrading,
    .setup = setup,
    .work = work_upgrading,
    FEED_SCENARIO,
};

static void
shape_merging(struct fleet_conf *f)
{
	ledger_shape(f);
	merge_shape(f);
}

static void
setup_merging(struct client *c)
{
	setup(c);
	merge_setup(c);
}

static void
work_merging(struct client *c)
{
	(c->index == 6 ? grow_and_shrink : work)(c);
}

const struct scenario scenario_feed_merge = {
    .name = "feed_merge",
    .claim = "a slot loses nothing while groups split and merge",
    .clients = 6,
    .faults_not = CHAOS_APART | CHAOS_DISK_LOSS,
    .shape = shape_merging,
    .setup = setup_merging,
    .work = work_merging,
    FEED_SCENARIO,
};

/* ---- blind writes ---- */

#define CELLS 4u

static void
setup_cells(struct client *c)
{
	struct sim_pg_result r;

	setup(c);
	client_insist(c, &r,
	    "CREATE TABLE IF NOT EXISTS cell (id int PRIMARY KEY, v bigint); "
	    "ALTER TABLE cell REPLICA IDENTITY FULL");
}

static const char *
blind_write(struct client *c)
{
	uint64_t id = rng_below(&c->rng, CELLS);

	if (!rng_below(&c->rng, 3))
		return arena_printf(
		    c->arena, "DELETE FROM cell WHERE id = %" PRIu64, id);
	return arena_printf(c->arena,
	    "INSERT INTO cell VALUES (%" PRIu64 ", %" PRIu64 ") "
	    "ON CONFLICT (id) DO UPDATE SET v = excluded.v",
	    id, client_value(c));
}

static void
work_cells(struct client *c)
{
	const char *first = blind_write(c), *second = blind_write(c);
	struct sim_pg_result r;

	if (!succeeds(c, &r,
		arena_printf(c->arena,
		    "BEGIN ATOMIC; %s; %s; SELECT pg_sleep(0.05); COMMIT",
		    first, second)))
		client_leave(c);
}

/* An absent cell is 0. */
static void
check_cells(struct client *c)
{
	int64_t cells[CELLS] = {0}, stored;
	struct sim_pg_result r;

	if (!client_insist(c, &r,
		"SELECT data FROM pg_logical_slot_peek_changes('feed', NULL, "
		"NULL) WHERE data ~ 'cell'"))
		return;
	for (uint32_t i = 0; i < r.n_rows; i++) {
		const char *line = arena_cstr(c->arena, sim_pg_value(&r, i, 0));
		const char *inserted = strstr(line, "INSERT");
		const char *after =
		    inserted ? inserted : strstr(line, "new-tuple");
		int64_t *cell = &cells[(uint64_t)field(line, " id[") % CELLS];

		if (*cell != (inserted ? 0 : field(line, " v[")))
			run_fail(
			    c->run, "after %" PRId64 " came: %s", *cell, line);
		*cell = after ? field(after, " v[") : 0;
	}
	for (uint32_t i = 0; i < CELLS; i++)
		if (client_insist(c, &r,
			"SELECT coalesce(max(v), 0) FROM cell WHERE id = %u",
			i) &&
		    (!str_i64(sim_pg_value(&r, 0, 0), &stored) ||
			stored != cells[i]))
			run_fail(c->run, "cell %u differs from the feed's", i);
	ledger_drop_slots(c);
}

const struct scenario scenario_feed_overwrite = {
    .name = "feed_overwrite",
    .claim = "each change in a slot fits the row that it replaces, although "
	     "the last writer wins",
    .clients = 5,
    .faults_not = CHAOS_APART,
    .shape = ledger_shape,
    .setup = setup_cells,
    .work = work_cells,
    .think_us = 120000,
    .holds_us = LEDGER_HOLDS_US,
    .check = check_cells,
    .apart = true,
};
