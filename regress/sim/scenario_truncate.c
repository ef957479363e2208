/* One client empties the table that others write to, by way of gateways and
 * nodes that may not have heard of it yet: what was acknowledged before
 * TRUNCATE began is gone when it has ended, and what is written from then on
 * stays. */
#include <inttypes.h>

#include "regress/sim/scenarios.h"

#define SECOND 1000000ull
/* For so long a TRUNCATE whose answer was lost may still be under way. */
#define STRAY_US (35 * SECOND)

struct row {
	uint64_t value;
	uint64_t start, end;
};

struct truncate {
	struct row *rows; /* acknowledged */
	uint32_t n, cap;
	/* The last one that was answered, and the newest that was sent. */
	uint64_t from, to, sent;
	uint64_t stray; /* until when one may come that nobody waits for */
};

static struct truncate *
state_of(struct run *r)
{
	if (!r->state)
		r->state = NEW(sim_arena(r->sim), struct truncate);
	return r->state;
}

static uint64_t
now(const struct client *c)
{
	return sim_now(c->run->sim);
}

static void
setup(struct client *c)
{
	struct sim_pg_result r;

	(void)state_of(c->run);
	client_insist(c, &r,
	    "CREATE TABLE t (k bigint PRIMARY KEY, u bigint UNIQUE, s serial)");
}

/* Until it is done. */
static void
empty(struct client *c)
{
	struct truncate *t = state_of(c->run);
	uint64_t from = now(c), started;
	bool done = false;

	t->sent = from;
	while (!done) {
		struct sim_pg_result r;

		if (client_query(c, &r, &started, "TRUNCATE t %s IDENTITY",
			rng_below(&c->rng, 2) ? "RESTART" : "CONTINUE")) {
			client_expect_fair(c, &r);
			done = r.status == SIM_PG_OK;
			if (r.status == SIM_PG_UNKNOWN)
				t->stray = now(c) + STRAY_US;
		}
		if (!done)
			client_sleep(c, 50000);
		if (c->run->phase != RUN_WORK && c->run->phase != RUN_CHECK)
			return;
	}
	t->from = from;
	t->to = now(c);
}

/* The unique value comes again and again, in one table after the other. */
static void
insert(struct client *c)
{
	struct truncate *t = state_of(c->run);
	struct row row = {.value = client_value(c)};
	struct sim_pg_result r;

	if (!client_query(c, &r, &row.start,
		"INSERT INTO t VALUES (%" PRIu64 ", %" PRIu64 ")", row.value,
		row.value))
		return;
	if (r.status == SIM_PG_ERROR)
		client_expect_fair(c, &r);
	if (r.status != SIM_PG_OK)
		return;
	row.end = now(c);
	t->rows = arena_more(
	    sim_arena(c->run->sim), t->rows, t->n, &t->cap, sizeof *t->rows);
	t->rows[t->n++] = row;
}

/* `was`: as it was when the statement was sent. */
static void
compare(struct client *c, const struct sim_pg_result *r,
    const struct truncate *was, uint64_t start)
{
	const struct truncate *t = state_of(c->run);
	const uint64_t *seen = client_seen(c, r);

	for (size_t i = 0; i < t->n; i++) {
		const struct row *row = &t->rows[i];
		bool found = client_saw(seen, r->n_rows, row->value);

		if (found && row->end < was->from)
			run_fail(c->run,
			    "row %" PRIu64 " was there before the table was "
			    "emptied, and is seen",
			    row->value);
		if (!found && row->start > was->to && row->start > t->stray &&
		    row->end < start && t->sent == was->from)
			run_fail(c->run,
			    "row %" PRIu64 " was written after the table was "
			    "emptied, and is not seen",
			    row->value);
	}
}

static void
scan(struct client *c, bool by_index)
{
	struct truncate was = *state_of(c->run);
	struct sim_pg_result r;
	uint64_t started;

	if (!client_query(c, &r, &started, "SELECT k FROM t%s",
		by_index ? " WHERE u > 0" : ""))
		return;
	if (r.status == SIM_PG_ERROR)
		client_expect_fair(c, &r);
	if (r.status == SIM_PG_OK)
		compare(c, &r, &was, started);
}

static void
work(struct client *c)
{
	if (c->index == 1) {
		empty(c);
		client_sleep(c, rng_exp(&c->rng, SECOND));
	} else if (rng_below(&c->rng, 8)) {
		insert(c);
	} else {
		scan(c, rng_below(&c->rng, 2));
	}
}

/* In peace, by whatever gateway comes. */
static void
check(struct client *c)
{
	client_sleep(c, STRAY_US);
	scan(c, false);
	empty(c);
	for (int i = 0; i < 20; i++) {
		client_leave(c);
		insert(c);
	}
	scan(c, false);
	scan(c, true);
}

const struct scenario scenario_truncate = {
    .name = "truncate",
    .claim = "TRUNCATE takes what was there, and nothing that comes later",
    .clients = 6,
    .faults_not = CHAOS_APART,
    .think_us = 30000,
    .upgrades = true,
    .setup = setup,
    .work = work,
    .check = check,
    .apart = true,
};
