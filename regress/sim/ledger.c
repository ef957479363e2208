#include "regress/sim/ledger.h"

#include <inttypes.h>

#include "cluster/options.h"
#include "gateway/replication/journal.h"
#include "gateway/replication/keeper.h"
#include "gateway/replication/owner.h"
#include "gateway/schema/change.h"
#include "gateway/worker/worker.h"

#define SECOND       UINT64_C(1000000)
#define RETENTION_US (SECOND * 3600 * 72)

const char ledger_tables[] =
    "CREATE TABLE IF NOT EXISTS account (id int PRIMARY KEY, balance bigint, "
    "version bigint, seat int UNIQUE); "
    "CREATE TABLE IF NOT EXISTS ledger (id bigint, rows int, steps int); "
    "CREATE TABLE IF NOT EXISTS note (id bigint PRIMARY KEY)";
const char ledger_digest[] =
    "SELECT concat_ws(' ', (SELECT string_agg(a::text, '' ORDER BY id) FROM "
    "account a), "
    "(SELECT count(*) || ':' || sum(id) FROM ledger), (SELECT sum(id) FROM "
    "note))";

/* Without the slots, the history would be gone within seconds. */
void
ledger_shape(struct fleet_conf *f)
{
	f->level = 0;
	f->transactions = true;
	f->history_retention_us = 2 * SECOND;
}

static void
start_keeper(void *arg, struct fleet_gateway *g)
{
	(void)arg;
	gw_keeper_start(g->worker, RETENTION_US);
}

void
ledger_setup(struct client *c)
{
	struct fleet *f = c->run->fleet;
	struct sim_pg_result r;

	f->gateway_started = start_keeper;
	for (uint32_t i = 0; i < f->conf.gateways; i++)
		fleet_crash_gateway(&f->gateways[i], false, 0);
	client_leave(c);
	client_insist(c, &r, "%s", ledger_tables);
	client_insist(c, &r,
	    "INSERT INTO account SELECT g, 0, 0, g FROM generate_series(0, %u) "
	    "g "
	    "ON CONFLICT DO NOTHING",
	    LEDGER_ACCOUNTS - 1);
}

static const char *
transfer(struct client *c, uint64_t from, uint64_t to)
{
	return arena_printf(c->arena,
	    "UPDATE account SET balance = balance - 7, version = version + 1 "
	    "WHERE id = %" PRIu64 "; "
	    "UPDATE account SET balance = balance + 7, version = version + 1 "
	    "WHERE id = %" PRIu64,
	    from, to);
}

static const char *
swap_seats(struct client *c, uint64_t x, uint64_t y)
{
	const char *both = arena_printf(
	    c->arena, "WHERE id IN (%" PRIu64 ", %" PRIu64 ")", x, y);

	return arena_printf(c->arena,
	    "UPDATE account SET seat = -seat - 1, version = version + 1 %s; "
	    "UPDATE account SET seat = seat - 1 - (SELECT sum(seat) FROM "
	    "account %s) %s",
	    both, both, both);
}

void
ledger_write(struct client *c, bool defines)
{
	uint64_t x = rng_below(&c->rng, LEDGER_ACCOUNTS - 1),
		 id = client_value(c), started;
	uint64_t y = x + 1 + rng_below(&c->rng, LEDGER_ACCOUNTS - 1 - x);
	uint64_t kind = rng_below(&c->rng, 40);
	const char *sql, *counts = "2, 2";
	struct sim_pg_result r;

	if (kind < 2) {
		counts = "1, 0";
		sql = arena_printf(c->arena, "%s VALUES (%" PRIu64 ")",
		    kind && defines ? "DROP TABLE IF EXISTS brief; CREATE "
				      "TABLE brief (id bigint); "
				      "INSERT INTO brief"
				    : "TRUNCATE note; INSERT INTO note",
		    id);
	} else {
		sql = (kind < 8 ? swap_seats : transfer)(c, x, y);
	}
	/* Two clients may create `brief` at once, and TRUNCATE is refused while
	 * its table changes its placement. */
	if (client_query(c, &r, &started,
		"%s; INSERT INTO ledger VALUES (%" PRIu64 ", %s)", sql, id,
		counts) &&
	    (kind >= 2 || (strncmp(r.sqlstate, "42P", 3) != 0 &&
			      strcmp(r.sqlstate, "55006") != 0)))
		(void)client_went_well(c, &r);
}

void
ledger_move(struct client *c)
{
	static const char *const what[] = {
	    "CLUSTER", "TABLE account", "TABLE ledger"};
	static const char *const tables[] = {"account", "ledger"};

	if (rng_below(&c->rng, 3))
		move_somewhere(c, what, 3);
	else
		leave_and_return(c, tables, 2);
}

/* A slot stays in use until the lock of a dead gateway has expired. */
void
ledger_drop_slots(struct client *c)
{
	struct sim_pg_result r;
	uint64_t started;

	client_leave(c);
	for (int i = 0; i < 100; i++) {
		if (client_query(c, &r, &started,
			"SELECT pg_drop_replication_slot(slot_name) FROM "
			"pg_replication_slots") &&
		    r.status == SIM_PG_OK && !r.n_rows)
			return;
		client_sleep(c, SECOND);
	}
	run_fail(c->run, "the slots could not be dropped: %s",
	    r.message ? r.message : "");
}

struct edit {
	struct gw_worker *worker;
	struct err *(*decide)(struct gw_change *ch, void *arg);
	bool ended, succeeded;
};

static struct err *
decide_removal(struct gw_change *ch, void *arg)
{
	const struct cl_object *slot;

	(void)arg;
	for (size_t at = 0;
	     (slot = cl_each(ch->catalog, CL_REPLICATION_SLOT, &at));) {
		struct cl_object o = *slot;

		o.u.slot.journaled = false;
		o.u.slot.journal_from = o.u.slot.fence = 0;
		cl_ddl_replace(ch->ddl, &o);
	}
	return NULL;
}

static struct err *
start_first_journal(struct gw_owner *o, struct arena *a)
{
	size_t at = 0;
	const struct cl_object *slot =
	    cl_each(o->stmt.catalog, CL_REPLICATION_SLOT, &at);
	bool waits;

	return slot ? gw_journal_start(o, a, slot->id, &waits) : NULL;
}

static void
edit_fiber(void *arg)
{
	struct edit *r = arg;
	struct arena *a = arena_new(r->worker->world->arena, "slots");
	struct gw_owner o;

	gw_owner_init(&o, r->worker, a, 0);
	r->succeeded = !gw_owner_catch_up(&o, a) &&
		       !(r->decide ? gw_change_run(&o.stmt, a, r->decide, NULL)
				   : start_first_journal(&o, a));
	r->ended = true;
	arena_free(a);
}

static bool
edit_catalog(
    struct client *c, struct err *(*decide)(struct gw_change *ch, void *arg))
{
	struct edit *r = NEW(sim_arena(c->run->sim), struct edit);

	r->decide = decide;
	r->worker = c->run->fleet->gateways[0].worker;
	(void)fiber_spawn(
	    r->worker->world, "slots", FIBER_STACK_GATEWAY, edit_fiber, r);
	/* The first pause also lets the other gateways hear of it. */
	for (int i = 0; i < 60 && !r->ended; i++)
		client_sleep(c, SECOND / 2);
	return r->succeeded;
}

bool
ledger_start_journal(struct client *c)
{
	return edit_catalog(c, NULL);
}

bool
ledger_remove_journals(struct client *c)
{
	return edit_catalog(c, decide_removal);
}

static struct err *
decide_net_changes(struct gw_change *ch, void *arg)
{
	struct cl_object o = *cl_find(ch->catalog, CL_CLUSTER, 0);

	(void)arg;
	o.u.cluster.settings =
	    cl_options_set(ch->own, STR(""), STR("net_change_slots"), STR("*"));
	cl_ddl_replace(ch->ddl, &o);
	return NULL;
}

static struct err *
decide_journals(struct gw_change *ch, void *arg)
{
	struct cl_object o = *cl_find(ch->catalog, CL_CLUSTER, 0);

	(void)arg;
	o.u.cluster.settings = STR("");
	cl_ddl_replace(ch->ddl, &o);
	return NULL;
}

bool
ledger_want_journals(struct client *c)
{
	return edit_catalog(c, decide_journals);
}

bool
ledger_want_net_changes(struct client *c)
{
	return edit_catalog(c, decide_net_changes);
}
