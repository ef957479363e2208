/* Two clients create, alter and drop schemas whose changes need many catalog
 * entries. The others look for a half-applied change, and add views of tables
 * that are being dropped. Gateways and nodes are killed between the entries. */
#include <inttypes.h>

#include "cluster/pending.h"
#include "gateway/worker/worker.h"
#include "regress/sim/scenarios.h"

#define SECOND 1000000ull
/* Long enough for a delayed COMMIT to arrive and for lost locks to expire. */
#define STRAY_US (45 * SECOND)
#define ROUND_US (30 * SECOND)
#define TABLES   16u /* with fewer, DROP SCHEMA fits one entry */

/* The life of a schema. One transaction leads from each stage to the next. */
enum stage { ABSENT, CREATED, ALTERED, DROPPED };

struct schema {
	uint64_t id;
	bool has_rows, committing;
	enum stage least, most; /* by what its client has sent and received */
};

struct schemas {
	struct schema **all;
	uint32_t n, cap;
};

static void
shape(struct fleet_conf *f)
{
	f->staged = UINT32_MAX; /* a batch has a few holds */
}

static void
setup(struct client *c)
{
	c->run->state = NEW(sim_arena(c->run->sim), struct schemas);
}

/* ---- migrations ---- */

/* Whether the client's gateway sees a change between two of its batches. */
static bool
is_half_way(const struct client *c)
{
	const struct gw_worker *w = c->run->fleet->gateways[c->gateway].worker;
	struct cl_pending p;
	size_t at = 0;

	while (
	    w && cl_pending_read(
		     cl_each(gw_catalog_now(w->catalog), CL_PENDING, &at), &p))
		if (p.reserved || p.decision)
			return true;
	return false;
}

static void
await_half_way(struct client *c)
{
	for (int i = 0; i < 500 && !is_half_way(c); i++)
		(void)fiber_sleep(c->world, world_mono_us(c->world) + 2000);
}

static void
strike_fiber(void *arg)
{
	struct client *c = arg;
	struct fleet *f = c->run->fleet;

	await_half_way(c);
	(void)fiber_sleep(
	    c->world, world_mono_us(c->world) + rng_exp(&c->rng, 10000));
	if (c->run->phase != RUN_WORK)
		return;
	if (rng_below(&c->rng, 2))
		fleet_crash_gateway(&f->gateways[c->gateway], false, 0);
	else
		fleet_crash_node(
		    &f->nodes[rng_below(&c->rng, f->conf.nodes)], false, 0);
}

static const char *
creation(struct client *c, const struct schema *s)
{
	struct buf b;

	buf_init(&b, c->arena);
	buf_printf(&b,
	    "BEGIN; CREATE SCHEMA s%" PRIu64
	    "; SET LOCAL search_path = s%" PRIu64 ";",
	    s->id, s->id);
	for (uint32_t i = 0; i < TABLES; i++)
		buf_printf(&b,
		    "CREATE TABLE t%u (k serial PRIMARY KEY, "
		    "u int UNIQUE, v bigserial UNIQUE, r int REFERENCES t0);",
		    i);
	if (s->has_rows)
		buf_printf(&b, "INSERT INTO t1 (u) VALUES (1);");
	if (!rng_below(&c->rng, 3))
		buf_printf(&b,
		    "SAVEPOINT p; DROP SCHEMA s%" PRIu64
		    " CASCADE; ROLLBACK TO p",
		    s->id);
	return buf_cstr(&b);
}

/* Each table gets a column, and the name of the next table. */
static const char *
alteration(struct client *c, const struct schema *s)
{
	struct buf b;

	buf_init(&b, c->arena);
	buf_printf(&b, "BEGIN; SET LOCAL search_path = s%" PRIu64 ";", s->id);
	for (uint32_t i = TABLES; i-- > 0;)
		buf_printf(&b,
		    "ALTER TABLE t%u ADD w int;"
		    "ALTER TABLE t%u RENAME TO t%u;",
		    i, i, i + 1);
	buf_printf(&b, "ALTER TABLE t%u RENAME TO t0", TABLES);
	return buf_cstr(&b);
}

/* Runs `body`, and then `last`, which commits. Returns true if it has. */
static bool
advance(struct client *c, struct schema *s, const char *body, const char *last)
{
	struct sim_pg_result r;
	uint64_t started;
	bool sent;

	if (!client_query(c, &r, &started, "%s", body) ||
	    !client_went_well(c, &r))
		return false;
	if (!c->run->opts.no_faults && !rng_below(&c->rng, 4))
		(void)fiber_spawn(
		    c->world, "strike", FIBER_STACK_NODE, strike_fiber, c);
	if (!rng_below(&c->rng, 8))
		return false;
	s->most++;
	s->committing = true;
	sent = client_in_block(c, c->connects, &r, last);
	s->committing = false;
	if (!sent)
		return false;
	if (client_went_well(c, &r))
		s->least++;
	else if (r.status == SIM_PG_ERROR)
		s->most--;
	return r.status == SIM_PG_OK;
}

static void
migrate(struct client *c)
{
	struct schemas *all = c->run->state;
	struct arena *a = sim_arena(c->run->sim);
	struct schema *s = NEW(a, struct schema);

	s->id = client_value(c);
	s->has_rows = rng_below(&c->rng, 2);
	all->all =
	    arena_more(a, all->all, all->n, &all->cap, sizeof(struct schema *));
	all->all[all->n++] = s;
	if (!advance(c, s, creation(c, s), "COMMIT") ||
	    !advance(c, s, alteration(c, s), "COMMIT") ||
	    !advance(c, s, "SELECT 1",
		arena_printf(
		    c->arena, "DROP SCHEMA s%" PRIu64 " CASCADE", s->id)))
		client_leave(c);
}

/* ---- observers ---- */

/* A query that has so many rows as the schema's stage says: none if it is
 * absent or dropped, and DROPPED if it is in no stage. A table has two
 * sequences, and three unique indexes. */
static const char *
stage_query(struct client *c, const struct schema *s)
{
	return arena_printf(c->arena,
	    "SELECT generate_series(1, CASE WHEN n <> 6 * %u THEN 3 "
	    "WHEN w = 0 THEN 1 WHEN w = %u THEN 2 ELSE 3 END) FROM "
	    "(SELECT count(c.oid) n, count(*) FILTER (WHERE relnatts = 5) w "
	    "FROM pg_namespace s LEFT JOIN pg_class c ON relnamespace = s.oid "
	    "AND relname ~ '^t[0-9]+($|.*key$|.*seq$)' "
	    "WHERE nspname = 's%" PRIu64 "' GROUP BY s.oid) x",
	    TABLES, TABLES, s->id);
}

static void
check_whole(struct client *c, const struct schema *s, uint32_t stage)
{
	if (stage == DROPPED || stage > s->most)
		run_fail(c->run,
		    "schema s%" PRIu64 " shows a partial or uncommitted change",
		    s->id);
}

static void
work(struct client *c)
{
	const struct schemas *all = c->run->state;
	const struct schema *s;
	struct sim_pg_result r;
	uint64_t started;

	if (c->index <= 2) {
		migrate(c);
		/* Both begin at the same moment. */
		client_sleep(c, ROUND_US - sim_now(c->run->sim) % ROUND_US);
		return;
	}
	if (!all->n)
		return;
	s = all->all[all->n - 1 - rng_below(&c->rng, all->n > 1 ? 2 : 1)];
	if (!s->committing && rng_below(&c->rng, 60))
		return; /* mostly look while a commit is in flight */
	if (c->index == 3 && s->committing)
		await_half_way(c);
	if (c->index == 3 && s->most == DROPPED)
		(void)client_query(c, &r, &started,
		    "CREATE VIEW x%" PRIu64 " AS SELECT k FROM s%" PRIu64 ".t0",
		    client_value(c), s->id);
	else if (c->index == 3)
		(void)client_query(c, &r, &started,
		    "INSERT INTO s%" PRIu64 ".t5 DEFAULT VALUES", s->id);
	else if (client_query(c, &r, &started, "%s", stage_query(c, s)) &&
		 client_went_well(c, &r))
		check_whole(c, s, r.n_rows);
}

/* ---- at the end ---- */

static void
check_stored(struct client *c, const struct cl_catalog *stored)
{
	const struct cl_object *o;
	uint32_t parent;
	struct str name;

	if (cl_pending_any(stored) || cl_kind_count(stored, CL_HOLD))
		run_fail(
		    c->run, "an abandoned transaction still has its holds");
	for (size_t at = 0; (o = cl_each(stored, CL_VIEW, &at));)
		if (!cl_find(
			stored, CL_TABLE, o->u.view.definition.references->id))
			run_fail(
			    c->run, "view %u has outlived its table", o->id);
	for (enum cl_kind k = CL_TABLE; k <= CL_VIEW; k++)
		for (size_t at = 0; (o = cl_each(stored, k, &at));)
			if (!cl_object_name(o, &parent, &name) ||
			    !cl_find(stored,
				k == CL_FOREIGN ? CL_TABLE : CL_SCHEMA, parent))
				run_fail(c->run, "%s %u is an orphan",
				    cl_kind_name(k), o->id);
}

static void
check_schema(struct client *c, const struct schema *s)
{
	struct sim_pg_result r;
	uint32_t stage;

	client_insist(c, &r, "%s", stage_query(c, s));
	stage = r.n_rows;
	check_whole(c, s, stage);
	if (stage < s->least && (stage || s->most != DROPPED))
		run_fail(c->run,
		    "schema s%" PRIu64 " has lost a committed change", s->id);
	if (stage == ABSENT)
		return;
	client_insist(
	    c, &r, "SELECT k FROM s%" PRIu64 ".t%u WHERE u = 1", s->id, stage);
	if (r.n_rows != s->has_rows)
		run_fail(
		    c->run, "schema s%" PRIu64 " has the wrong rows", s->id);
}

static void
check(struct client *c)
{
	const struct schemas *all = c->run->state;
	struct sim_pg_result r;
	struct gw_worker *w;

	/* A statement starts its gateway's sweeper. */
	client_sleep(c, STRAY_US);
	client_insist(c, &r, "SELECT 1");
	client_sleep(c, STRAY_US);
	w = c->run->fleet->gateways[c->gateway].worker;
	if (w)
		check_stored(c, gw_catalog_now(w->catalog));
	for (uint32_t i = 0; i < all->n; i++)
		check_schema(c, all->all[i]);
}

const struct scenario scenario_large_migration = {
    .name = "large_migration",
    .claim = "a schema change of many catalog entries is atomic",
    .clients = 4,
    .faults_not = CHAOS_APART,
    .think_us = 30000,
    .shape = shape,
    .upgrades = true,
    .setup = setup,
    .work = work,
    .check = check,
    .apart = true,
};
