/* One client keeps rewriting a table, with another primary key and column type
 * each time, while the others write and read rows of their own.  No
 * acknowledged write may be lost, and each rewrite is whole or absent. */
#include <inttypes.h>

#include "regress/sim/scenarios.h"

#define SECOND        1000000ull
#define REWRITER      1u
#define ROWS_IN_USE   8u       /* by one client */
#define CLIENT_VALUES 1000000u /* the range of u that belongs to one client */

/* What a rewrite makes of t (k, u UNIQUE, v). */
static const struct form {
	const char *key;  /* empty: none */
	const char *type; /* of v */
} forms[] = {{"k", "bigint"}, {"u", "numeric"}, {"", "numeric(20,0)"}};
#define FORMS ((uint32_t)(sizeof forms / sizeof *forms))

struct version {
	uint64_t k, v; /* both 0: there is no row */
};

/* The row with one value of u.  After a write with an unknown outcome it may be
 * either version for ever, and its client goes on with another row. */
struct row {
	struct version acked, unknown;
};

struct owner {
	struct row *rows; /* by u */
	uint32_t n, cap;
	uint32_t in_use[ROWS_IN_USE];
};

struct rewrite {
	struct owner owners[RUN_CLIENTS_MAX];
	uint32_t form; /* the last one that was acknowledged */
	bool stray;    /* a rewrite with an unknown outcome may still end */
};

static struct rewrite *
state_of(struct run *r)
{
	if (!r->state)
		r->state = NEW(sim_arena(r->sim), struct rewrite);
	return r->state;
}

static uint32_t
new_row(struct run *r, struct owner *o)
{
	o->rows = arena_more(
	    sim_arena(r->sim), o->rows, o->n, &o->cap, sizeof *o->rows);
	o->rows[o->n] = (struct row){.acked = {0, 0}};
	return o->n++;
}

static uint64_t
u_of(uint32_t client, uint32_t row)
{
	return (uint64_t)client * CLIENT_VALUES + row;
}

/* Small pages let writers move rows past the scan of the online pass. */
static void
shape(struct fleet_conf *f)
{
	f->page_bytes = 128;
}

static void
setup(struct client *c)
{
	struct rewrite *s = state_of(c->run);
	struct sim_pg_result r;

	for (struct owner *o = s->owners; o < s->owners + RUN_CLIENTS_MAX; o++)
		for (uint32_t i = 0; i < ROWS_IN_USE; i++)
			o->in_use[i] = new_row(c->run, o);
	client_insist(c, &r,
	    "CREATE TABLE t (k bigint PRIMARY KEY, u bigint UNIQUE, v bigint)");
	client_insist(c, &r, "CREATE INDEX ON t (v)");
}

/* ---- writers and readers ---- */

/* Chooses the next version of a row, and returns the statement that makes it.
 */
static const char *
next_write(struct client *c, uint64_t u, struct version *next)
{
	uint64_t value = client_value(c);
	/* Scattered, so that a changed key moves either way. */
	uint64_t k = rng_below(&c->rng, 1000) << 52 | value;

	if (!next->k) {
		*next = (struct version){k, value};
		return arena_printf(c->arena,
		    "INSERT INTO t VALUES (%" PRIu64 ", %" PRIu64 ", %" PRIu64
		    ")",
		    k, u, value);
	}
	if (!rng_below(&c->rng, 4)) {
		*next = (struct version){0, 0};
		return arena_printf(
		    c->arena, "DELETE FROM t WHERE u = %" PRIu64, u);
	}
	*next = (struct version){rng_below(&c->rng, 2) ? k : next->k, value};
	return arena_printf(c->arena,
	    "UPDATE t SET k = %" PRIu64 ", v = %" PRIu64 " WHERE u = %" PRIu64,
	    next->k, value, u);
}

static void
write_row(struct client *c)
{
	struct owner *o = &state_of(c->run)->owners[c->index];
	uint32_t *at = &o->in_use[rng_below(&c->rng, ROWS_IN_USE)];
	struct version next = o->rows[*at].acked;
	const char *sql = next_write(c, u_of(c->index, *at), &next);
	struct sim_pg_result r;
	uint64_t started;

	if (!client_query(c, &r, &started, "%s", sql))
		return;
	if (r.status == SIM_PG_UNKNOWN) {
		o->rows[*at].unknown = next;
		*at = new_row(c->run, o);
	} else if (client_went_well(c, &r)) {
		if (r.count != 1)
			run_fail(c->run, "%s: %s", sql, r.tag);
		o->rows[*at] = (struct row){next, next};
	}
}

static uint64_t
number(const struct sim_pg_result *r, uint32_t row, uint32_t column)
{
	uint64_t n = 0;

	(void)str_number(sim_pg_value(r, row, column), &n);
	return n;
}

static bool
same(struct version x, struct version y)
{
	return x.k == y.k && x.v == y.v;
}

/* A scan may miss a row, or find it twice, while a write whose outcome is
 * unknown moves it.  So only a final comparison includes those rows. */
static void
compare_row(struct client *c, const struct sim_pg_result *r, uint64_t u,
    const struct row *row)
{
	struct version seen = {0, 0};
	uint32_t found = 0;

	if (!same(row->acked, row->unknown) && c->run->phase != RUN_CHECK)
		return;
	for (uint32_t i = 0; i < r->n_rows; i++)
		if (number(r, i, 1) == u) {
			seen =
			    (struct version){number(r, i, 0), number(r, i, 2)};
			found++;
		}
	if (found > 1 || !(same(seen, row->acked) || same(seen, row->unknown)))
		run_fail(c->run,
		    "row %" PRIu64 " is found %u times, with v = %" PRIu64
		    "; acknowledged was %" PRIu64,
		    u, found, seen.v, row->acked.v);
}

static void
compare(struct client *c, const struct sim_pg_result *r, uint32_t client)
{
	const struct owner *o = &state_of(c->run)->owners[client];

	for (uint32_t i = 0; i < o->n; i++)
		compare_row(c, r, u_of(client, i), &o->rows[i]);
}

static void
read_rows(struct client *c)
{
	struct sim_pg_result r;
	uint64_t started;

	if (client_query(c, &r, &started, "SELECT k, u, v FROM t%s",
		rng_below(&c->rng, 2) ? " WHERE v > 0" : "") &&
	    client_went_well(c, &r))
		compare(c, &r, c->index);
}

/* ---- the definition ---- */

/* The form that DESCRIBE shows; the run fails if it is a mixture. */
static uint32_t
form_of(struct client *c, const struct sim_pg_result *r)
{
	struct str key = STR("");

	for (uint32_t i = 0; i < r->n_rows; i++)
		if (sim_pg_value(r, i, 4).p)
			key = sim_pg_value(r, i, 0);
	for (uint32_t i = 0; r->n_rows == 3 && i < FORMS; i++)
		if (str_eq(key, str_c(forms[i].key)) &&
		    str_eq(sim_pg_value(r, 2, 1), str_c(forms[i].type)))
			return i;
	run_fail(c->run, "the table has key \"%.*s\" and the wrong columns",
	    STR_FMT(key));
	return 0;
}

static void
describe(struct client *c)
{
	struct sim_pg_result r;
	uint64_t started;

	if (client_query(c, &r, &started, "DESCRIBE t") &&
	    client_went_well(c, &r))
		(void)form_of(c, &r);
}

static const char *
alteration(struct client *c, const struct form *f)
{
	return arena_printf(c->arena,
	    "ALTER TABLE t DROP CONSTRAINT IF EXISTS t_pkey, "
	    "ALTER v TYPE %s%s%s%s",
	    f->type, *f->key ? ", ADD PRIMARY KEY (" : "", f->key,
	    *f->key ? ")" : "");
}

/* By itself, or in a block that commits or is rolled back. */
static void
rewrite_table(struct client *c)
{
	struct rewrite *s = state_of(c->run);
	uint32_t form = (uint32_t)rng_below(&c->rng, FORMS);
	uint64_t how = rng_below(&c->rng, 6), started, connection;
	const char *sql = alteration(c, &forms[form]);
	struct sim_pg_result r;

	if (how < 2)
		sql = arena_printf(c->arena, "BEGIN; %s; %s", sql,
		    how ? "COMMIT" : "ROLLBACK");
	if (!client_query(c, &r, &started, "%s", sql))
		return;
	s->stray |= r.status == SIM_PG_UNKNOWN && how;
	if (!client_went_well(c, &r)) {
		client_leave(c);
		return;
	}
	/* Another gateway may not have heard of an earlier rewrite, but this
	 * one has just changed the table. */
	if (how)
		s->form = form;
	connection = c->connects;
	if (client_in_block(c, connection, &r, "DESCRIBE t") &&
	    client_went_well(c, &r) && form_of(c, &r) != s->form && !s->stray)
		run_fail(c->run, "the table does not have form %u after: %s",
		    s->form, sql);
}

/* ---- the run ---- */

static void
work(struct client *c)
{
	uint64_t choice = rng_below(&c->rng, 16);

	if (c->index == REWRITER) {
		rewrite_table(c);
		client_sleep(c, rng_exp(&c->rng, SECOND / 2));
	} else if (choice == 0) {
		describe(c);
	} else if (choice == 1) {
		read_rows(c);
	} else {
		write_row(c);
	}
}

static void
check_rows(struct client *c, const char *where)
{
	struct sim_pg_result r;

	if (client_insist(c, &r, "SELECT k, u, v FROM t%s", where))
		for (uint32_t i = 0; i < RUN_CLIENTS_MAX; i++)
			compare(c, &r, i);
}

/* The last rewrite shows that no abandoned one still holds the table. */
static void
check(struct client *c)
{
	struct sim_pg_result r;

	client_sleep(c, 35 * SECOND);
	check_rows(c, "");
	client_insist(c, &r, "%s", alteration(c, &forms[0]));
	check_rows(c, "");
	check_rows(c, " WHERE v > 0");
	check_rows(c, " WHERE u >= 0");
}

const struct scenario scenario_rewrite = {
    .name = "rewrite",
    .claim = "a table rewrite loses no write, and is whole or absent",
    .clients = 6,
    .faults_not = CHAOS_APART,
    .think_us = 30000,
    .shape = shape,
    .upgrades = true,
    .setup = setup,
    .work = work,
    .check = check,
    .apart = true,
    .passes_users = true,
};
