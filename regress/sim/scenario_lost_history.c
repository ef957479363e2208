/* A script (script.h) in which two rows are deleted and inserted again while an
 * UPDATE of both waits. They are on two nodes, and a full disk discards the
 * history of only one. The statement can read its snapshot of the other row,
 * and would skip that row. So only the reply to its lock request can make it
 * restart (doc/internals/row-recheck.md). */
#include "regress/sim/scenarios.h"
#include "regress/sim/script.h"

#define MS SCRIPT_MS

#define SQL(s, ...)  arena_printf(sim_arena((s)->fleet->sim), __VA_ARGS__)
#define MEMBER_OF(k) "skaidb.placement_of('spread', " k ") -> 'members' ->> 0"
#define FIRST_KEY    "SELECT min(k) FROM spread WHERE k > 1 AND " MEMBER_OF("k")

static uint32_t
ask_number(struct script *s, struct script_session *x, const char *sql)
{
	const struct sim_pg_result *r = script_run(s, x, sql);
	uint64_t n = 0;

	s->abandoned |= !r || !str_number(sim_pg_value(r, 0, 0), &n);
	return (uint32_t)n;
}

/* A write on a full disk raises the table's horizon at that node. */
static void
discard_history(struct script *s, struct script_session *x, uint32_t member)
{
	uint32_t key = ask_number(s, x, SQL(s, FIRST_KEY " = '%u'", member));

	for (uint32_t i = 0; i < SCRIPT_NODES; i++)
		if (script_member(s, i) == member)
			s->fleet->nodes[i].disk.low_until =
			    sim_now(s->fleet->sim) + 500 * MS;
	client_sleep(s->client, 300 * MS);
	script_run(s, x, SQL(s, "DELETE FROM spread WHERE k = %u", key));
	client_sleep(s->client, 700 * MS);
}

static void
replaced_on_two_nodes(struct script *s)
{
	struct script_session *holder = script_session(s),
			      *waiter = script_session(s),
			      *writer = script_session(s);
	const struct sim_pg_result *r;
	uint32_t member, far;

	script_run(s, writer,
	    "CREATE TABLE IF NOT EXISTS spread (k int PRIMARY KEY, v int)");
	script_run(s, writer,
	    "INSERT INTO spread SELECT generate_series(0, 15), 0 "
	    "ON CONFLICT DO NOTHING");
	member = ask_number(s, writer, "SELECT " MEMBER_OF("1"));
	far = ask_number(s, writer, SQL(s, FIRST_KEY " <> '%u'", member));
	script_run(s, holder, "BEGIN; UPDATE spread SET v = 0 WHERE k = 0");
	script_run(s, waiter, "BEGIN");
	script_send(s, waiter,
	    SQL(s, "UPDATE spread SET v = v + 0 WHERE k IN (0, 1, %u)", far));
	/* An earlier change would be uncertain, which also causes a restart. */
	client_sleep(s->client, 700 * MS);
	s->abandoned |= !waiter->busy;
	script_run(
	    s, writer, SQL(s, "DELETE FROM spread WHERE k IN (1, %u)", far));
	script_run(s, writer,
	    SQL(s, "INSERT INTO spread VALUES (1, 0), (%u, 0)", far));
	discard_history(s, writer, member);
	script_run(s, holder, "ROLLBACK");
	r = script_await(s, waiter);
	if (r && r->count != 1 && r->count != 3)
		run_fail(s->client->run,
		    "the statement must change both new rows or neither");
	script_run(s, waiter, "ROLLBACK");
}

static void
shape(struct fleet_conf *f)
{
	script_shape(f);
	f->ordered = false; /* the keys must be scattered over the nodes */
	f->min_groups = f->slots;
	/* Without leases, every version above the snapshot is uncertain. */
	f->leader_lease_us = 600 * MS;
}

static void
work(struct client *c)
{
	script_insist(c, "replaced_on_two_nodes", replaced_on_two_nodes, 3);
	client_sleep(c, 20000 * MS);
}

static void
check(struct client *c)
{
	struct sim_pg_result r;

	if (client_insist(c, &r, "SELECT k FROM spread") && r.n_rows != 15)
		run_fail(c->run, "%u rows remain instead of 15", r.n_rows);
}

const struct scenario scenario_lost_history = {
    .name = "lost_history",
    .claim =
	"an UPDATE treats new rows alike, whichever node has their history",
    .clients = 1,
    .faults_not = CHAOS_ALL,
    .think_us = MS,
    .shape = shape,
    .setup = script_setup,
    .work = work,
    .check = check,
};
