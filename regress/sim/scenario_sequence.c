/* Sequences: whatever happens to gateways, nodes and messages, no value is
 * given out twice.  Values come by nextval(), by a cache, and as the key of
 * rows, where a second one would be a duplicate key.  Without a cache a value
 * is above all that were acknowledged, or set, before it was asked for. */
#include <inttypes.h>

#include "base/map.h"
#include "base/metrics.h"
#include "regress/sim/scenarios.h"

#define SECOND 1000000ull

enum which { DRAWN, CACHED, SERIAL, RARE, N_SEQUENCES };

static const char *const names[] = {"s", "cached", "q_id_seq", "rare"};

struct sequences {
	struct map *given[N_SEQUENCES]; /* value -> something */
	uint64_t highest[N_SEQUENCES];  /* acknowledged or set */
	/* What `highest` was when each client sent its statement. */
	uint64_t floors[RUN_CLIENTS_MAX][N_SEQUENCES];
	bool set_in_doubt;     /* a setval() may still happen */
	uint64_t draws_before; /* the metric at the start */
	/* Keys of rows whose INSERT was acknowledged. */
	uint64_t *rows;
	uint32_t n_rows, cap_rows;
	uint64_t inserts; /* numbers the statements of assumed_values */
};

static struct sequences *
sequences_of(struct run *r)
{
	struct sequences *s = r->state;

	if (s)
		return s;
	r->state = s = NEW(sim_arena(r->sim), struct sequences);
	for (int i = 0; i < N_SEQUENCES; i++)
		s->given[i] = map_new(sim_arena(r->sim));
	return s;
}

static void
sequence_setup(struct client *c)
{
	struct sim_pg_result r;

	sequences_of(c->run)->draws_before =
	    metric_total(M_NODE_SEQUENCE_DRAWS);
	if (client_insist(c, &r, "CREATE SEQUENCE IF NOT EXISTS s") &&
	    client_insist(c, &r, "CREATE SEQUENCE IF NOT EXISTS rare") &&
	    client_insist(c, &r,
		"CREATE SEQUENCE IF NOT EXISTS cached INCREMENT 3 CACHE 7"))
		(void)client_insist(c, &r,
		    "CREATE TABLE IF NOT EXISTS q "
		    "(id bigserial PRIMARY KEY, v bigint)");
}

static void
note_floors(struct client *c)
{
	struct sequences *s = sequences_of(c->run);

	memcpy(s->floors[c->index], s->highest, sizeof s->highest);
}

/* A value that somebody was told. */
static bool
given(struct client *c, enum which w, struct str text, uint64_t *value)
{
	struct sequences *s = sequences_of(c->run);

	if (!str_number(text, value)) {
		run_fail(c->run, "sequence %s gave \"%.*s\"", names[w],
		    STR_FMT(text));
		return false;
	}
	if (map_get(s->given[w], MAP_KEY(value)))
		run_fail(c->run,
		    "sequence %s gave %" PRIu64 " twice, the second time to "
		    "client %u by gateway-%u",
		    names[w], *value, c->index, c->gateway + 1);
	map_put(s->given[w], MAP_KEY(value), s);
	if (w != CACHED && *value <= s->floors[c->index][w])
		run_fail(c->run, "sequence %s gave %" PRIu64 " after %" PRIu64,
		    names[w], *value, s->floors[c->index][w]);
	if (*value > s->highest[w])
		s->highest[w] = *value;
	return true;
}

static void
draw(struct client *c, enum which w, const char *sql)
{
	struct sim_pg_result r;
	uint64_t started, value;

	note_floors(c);
	if (!client_query(c, &r, &started, "%s", sql))
		return;
	for (uint32_t i = 0; r.status == SIM_PG_OK && i < r.n_rows; i++)
		for (uint32_t k = 0; k < r.n_cols; k++)
			(void)given(c, w, sim_pg_value(&r, i, k), &value);
	client_expect_fair(c, &r);
}

static void
note_row(struct client *c, uint64_t key)
{
	struct sequences *s = sequences_of(c->run);

	s->rows = arena_more(sim_arena(c->run->sim), s->rows, s->n_rows,
	    &s->cap_rows, sizeof *s->rows);
	s->rows[s->n_rows++] = key;
}

static void
insert(struct client *c, unsigned n)
{
	struct sim_pg_result r;
	uint64_t started, value;

	note_floors(c);
	if (!client_query(c, &r, &started,
		"INSERT INTO q (v) SELECT i FROM generate_series(1, %u) i "
		"RETURNING id",
		n))
		return;
	/* A duplicate key is nothing that a fault explains. */
	client_expect_fair(c, &r);
	if (r.status != SIM_PG_OK)
		return;
	if (r.n_rows != n)
		run_fail(c->run, "%u rows inserted instead of %u", r.n_rows, n);
	for (uint32_t i = 0; i < r.n_rows; i++) {
		if (!given(c, SERIAL, sim_pg_value(&r, i, 0), &value))
			return;
		note_row(c, value);
	}
}

/* Sets a sequence that has values reserved, and sometimes lets it become idle.
 * Only one client uses it. */
static void
set_forward(struct client *c)
{
	struct sequences *s = sequences_of(c->run);
	struct sim_pg_result r;
	uint64_t started, to;

	draw(c, RARE, "SELECT nextval('rare')");
	to = s->highest[RARE] + 1000000;
	if (!s->set_in_doubt && rng_below(&c->rng, 2) &&
	    client_query(
		c, &r, &started, "SELECT setval('rare', %" PRIu64 ")", to)) {
		s->set_in_doubt = r.status != SIM_PG_OK;
		s->highest[RARE] = s->set_in_doubt ? s->highest[RARE] : to;
	}
	if (rng_below(&c->rng, 4) == 0)
		client_sleep(c, 3 * SECOND / 2);
}

static void
sequence_work(struct client *c)
{
	if (c->index == 1) {
		set_forward(c);
		return;
	}
	switch (rng_below(&c->rng, 8)) {
	case 0:
	case 1:
	case 2:
		draw(c, DRAWN, "SELECT nextval('s')");
		break;
	case 3:
		draw(c, DRAWN,
		    "SELECT nextval('s'::regclass) FROM generate_series(1, 4)");
		break;
	case 4:
		draw(c, CACHED, "SELECT nextval('cached'), nextval('cached')");
		break;
	case 5:
		draw(c, SERIAL, "SELECT nextval('q_id_seq')");
		break;
	case 6:
		insert(c, 1);
		break;
	default:
		insert(c, 1 + (unsigned)rng_below(&c->rng, 5));
		break;
	}
	/* What is left of a cache goes with its session. */
	if (rng_below(&c->rng, 10) == 0)
		client_leave(c);
}

/* Each row that was acknowledged is there. */
static bool
rows_are_there(struct client *c)
{
	struct sequences *s = sequences_of(c->run);
	struct map *there = map_new(c->arena);
	struct sim_pg_result r;
	uint64_t value;

	if (!client_insist(c, &r, "SELECT id FROM q"))
		return false;
	for (uint32_t i = 0; i < r.n_rows; i++)
		if (str_number(sim_pg_value(&r, i, 0), &value))
			map_put(there, MAP_KEY(&value), s);
	for (size_t i = 0; i < s->n_rows; i++)
		if (!map_get(there, MAP_KEY(&s->rows[i])))
			run_fail(
			    c->run, "row %" PRIu64 " of q is lost", s->rows[i]);
	return true;
}

static void
sequence_check(struct client *c)
{
	struct sim_pg_result r;
	uint64_t value;

	if (!rows_are_there(c))
		return;
	/* What is late must not come after the last word. */
	client_sleep(c, 5 * SECOND);
	for (int i = 0; i < 20; i++) {
		arena_reset(c->arena);
		note_floors(c);
		if (!client_insist(c, &r, "SELECT nextval('s')") ||
		    !given(c, DRAWN, sim_pg_value(&r, 0, 0), &value))
			return;
		insert(c, 3);
		client_leave(c); /* the next one may be of another gateway */
	}
	if (!c->run->fleet->conf.level &&
	    metric_total(M_NODE_SEQUENCE_DRAWS) ==
		sequences_of(c->run)->draws_before)
		run_fail(c->run, "no leader handed out a value");
}

const struct scenario scenario_sequence = {
    .name = "sequence",
    .claim = "values of a sequence are unique and ascend",
    .clients = 7,
    .faults_not = CHAOS_APART,
    .think_us = 30000,
    .setup = sequence_setup,
    .work = sequence_work,
    .check = sequence_check,
};

/* ---- keys that are locked while their values are drawn ---- */

/* Leaves the block open if it returns true. */
static bool
begin_and_insert(struct client *c, uint64_t *key)
{
	struct sim_pg_result r;
	uint64_t started;

	note_floors(c);
	if (client_query(c, &r, &started, "BEGIN ISOLATION LEVEL %s",
		rng_below(&c->rng, 2) ? "SERIALIZABLE" : "READ COMMITTED") &&
	    client_went_well(c, &r) &&
	    client_in_block(c, c->connects, &r,
		"INSERT INTO q (v) VALUES (1) RETURNING id")) {
		client_expect_fair(c, &r);
		if (r.status == SIM_PG_OK)
			return given(c, SERIAL, sim_pg_value(&r, 0, 0), key);
	}
	client_leave(c);
	return false;
}

/* One client draws rarely and elsewhere, so most predictions are right. */
static void
predicted_work(struct client *c)
{
	struct sim_pg_result r;
	uint64_t key;

	c->by_gateway = c->index == 1 ? 2 : 1;
	if (begin_and_insert(c, &key) &&
	    client_in_block(c, c->connects, &r, "COMMIT") &&
	    client_went_well(c, &r))
		note_row(c, key);
	if (c->index == 1)
		client_sleep(c, SECOND);
}

/* A session that has drawn the predicted value can insert it while the
 * predicting transaction is open. */
static void
predicted_check(struct client *c)
{
	struct sim_pg_result r;
	uint64_t started, key, taken;
	struct client other;

	client_leave(c);
	other = *c;
	c->by_gateway = 1;
	other.by_gateway = 2;
	for (int i = 0; i < 50; i++)
		draw(c, SERIAL, "SELECT nextval('q_id_seq')");
	if (rows_are_there(c) &&
	    client_insist(&other, &r, "SELECT nextval('q_id_seq')") &&
	    str_number(sim_pg_value(&r, 0, 0), &taken) &&
	    begin_and_insert(c, &key) &&
	    client_query(&other, &r, &started,
		"SET lock_timeout = '1s'; INSERT INTO q VALUES (%" PRIu64 ")",
		taken) &&
	    strcmp(r.sqlstate, ERRCODE_LOCK_NOT_AVAILABLE) == 0)
		run_fail(c->run,
		    "the predicted key %" PRIu64 " is still locked", taken);
	client_leave(&other);
	client_leave(c);
}

const struct scenario scenario_predicted_keys = {
    .name = "predicted_keys",
    .claim = "a wrong prediction of a serial key changes no value and leaves "
	     "no lock",
    .clients = 4,
    .gateways = 2,
    .faults_not = CHAOS_APART,
    .think_us = 30000,
    .setup = sequence_setup,
    .work = predicted_work,
    .check = predicted_check,
    .upgrades = true,
};

/* ---- values that are drawn with the commit ---- */

static void
insert_values(struct client *c)
{
	uint64_t v = ++sequences_of(c->run)->inserts, started, key;
	struct sim_pg_result r;

	note_floors(c);
	if (!client_query(c, &r, &started,
		"INSERT INTO q (v) VALUES (%" PRIu64 ")%s RETURNING id", v,
		rng_below(&c->rng, 4) ? "" : ", (NULL), (NULL)"))
		return;
	client_expect_fair(c, &r);
	for (uint32_t i = 0; r.status == SIM_PG_OK && i < r.n_rows; i++)
		if (given(c, SERIAL, sim_pg_value(&r, i, 0), &key))
			note_row(c, key);
}

/* One client draws rarely and elsewhere, so most predictions are right. */
static void
assumed_work(struct client *c)
{
	c->by_gateway = c->index == 1 ? 2 : 1;
	if (c->index == 1)
		client_sleep(c, rng_below(&c->rng, 6 * SECOND));
	if (c->index == 1 && rng_below(&c->rng, 2))
		draw(c, SERIAL, "SELECT nextval('q_id_seq')");
	else
		insert_values(c);
}

/* The key of a row that was not acknowledged must be unique too. */
static void
assumed_check(struct client *c)
{
	struct sequences *s = sequences_of(c->run);
	struct sim_pg_result r;
	uint64_t key;

	if (!rows_are_there(c) || !client_insist(c, &r, "SELECT id FROM q"))
		return;
	for (uint32_t i = 0; i < s->n_rows; i++)
		map_del(s->given[SERIAL], MAP_KEY(&s->rows[i]));
	s->floors[c->index][SERIAL] = 0;
	for (uint32_t i = 0; i < r.n_rows; i++)
		(void)given(c, SERIAL, sim_pg_value(&r, i, 0), &key);
	draw(c, SERIAL, "SELECT nextval('q_id_seq')");
	if (client_insist(
		c, &r, "SELECT v FROM q GROUP BY v HAVING count(v) > 1") &&
	    r.n_rows)
		run_fail(c->run, "an INSERT was applied twice");
}

const struct scenario scenario_assumed_values = {
    .name = "assumed_values",
    .claim = "an INSERT commits predicted values only if it has drawn them, "
	     "and only once",
    .clients = 3,
    .gateways = 2,
    .faults_not = CHAOS_APART,
    .think_us = 30000,
    .setup = sequence_setup,
    .work = assumed_work,
    .check = assumed_check,
    .upgrades = true,
};
