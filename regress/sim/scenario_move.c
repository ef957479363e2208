/* Copies and pins change again and again, of the cluster and of single tables,
 * moves are called off and finalized, and nodes are removed, lost and replaced,
 * under load and faults: slots move to other members, and nobody notices. */
#include "regress/sim/scenarios.h"
#include "storage/node.h"

#define SECOND     1000000ull
#define MOVE_S     120u /* until the last one is over, in peace */
#define PATIENCE_S 10u  /* for one among faults */

/* An operator's statement. Fair besides: a node is gone, the last one, a
 * witness or needed by a table; a move is under way, or none is. True: it was
 * done. */
static bool
command(struct client *c, const char *sql)
{
	static const char *const fair[] = {
	    "55000", "55006", "42704", "2BP01", "22023"};
	struct sim_pg_result r;
	uint64_t started;

	if (!client_query(c, &r, &started, "%s", sql))
		return false;
	for (size_t i = 0; i < sizeof fair / sizeof *fair; i++)
		if (strcmp(r.sqlstate, fair[i]) == 0)
			return false;
	client_expect_fair(c, &r);
	return r.status == SIM_PG_OK;
}

#define COMMAND(c, ...) command((c), arena_printf((c)->arena, __VA_ARGS__))

static void
remove_node(struct client *c)
{
	struct sim_pg_result r;
	uint64_t started;
	struct str id;
	uint32_t row;

	if (!client_query(c, &r, &started, "SHOW CLUSTER") || !r.n_rows)
		return;
	row = (uint32_t)rng_below(&c->rng, r.n_rows);
	id = sim_pg_value(&r, row, 0);
	/* A former one keeps what it has, for whoever wants to look. */
	if (c->run->fleet->conf.witness &&
	    str_eq(
		sim_pg_value(&r, row, 2), str_c(c->run->fleet->nodes[0].addr)))
		return;
	COMMAND(c, "ALTER CLUSTER REMOVE NODE '%.*s'", STR_FMT(id));
}

static bool
moves(const struct sim_pg_result *tables)
{
	for (uint32_t i = 0; i < tables->n_rows; i++)
		if (str_eq(sim_pg_value(tables, i, 9), STR("t")))
			return true;
	return false;
}

/* Copies that have gone are removed, if they go soon, before others come. */
static void
reclaim(struct client *c, const char *which)
{
	uint64_t until = run_now(c->run) + PATIENCE_S * SECOND, started;
	struct sim_pg_result r;

	if (!client_query(
		c, &r, &started, "ALTER %s SET (replication = 1)", which))
		return;
	do {
		client_sleep(c, SECOND / 5);
		if (c->run->phase != RUN_WORK ||
		    !client_query(c, &r, &started, "SHOW TABLES"))
			return;
	} while (
	    run_now(c->run) < until && (r.status != SIM_PG_OK || moves(&r)));
	if (client_query(c, &r, &started, "RECLAIM"))
		client_expect_fair(c, &r);
}

/* To about half of the members. */
static void
pin(struct client *c, const char *table)
{
	struct sim_pg_result r;
	uint64_t started;
	struct buf ids;

	if (!client_query(c, &r, &started, "SHOW CLUSTER"))
		return;
	buf_init(&ids, c->arena);
	for (uint32_t i = 0; i < r.n_rows; i++)
		if (rng_below(&c->rng, 2))
			buf_printf(&ids, "%s%.*s", ids.len ? "," : "",
			    STR_FMT(sim_pg_value(&r, i, 0)));
	COMMAND(c, "ALTER %s SET (nodes = '%s')", table, buf_cstr(&ids));
}

static void
send_off(struct client *c, const char *which, bool is_table)
{
	switch (is_table ? rng_below(&c->rng, 4) : 2) {
	case 0:
		COMMAND(c, "ALTER %s RESET (replication, nodes)", which);
		break;
	case 1:
		pin(c, which);
		break;
	default:
		COMMAND(c, "ALTER %s SET (replication = %u)", which,
		    (unsigned)rng_between(
			&c->rng, 1, c->run->fleet->conf.nodes));
	}
}

/* Soon after it was sent off: it may be at any step, or over. */
static void
interfere(struct client *c, const char *which, bool is_table)
{
	client_sleep(c, rng_exp(&c->rng, SECOND / 5));
	if (c->run->phase != RUN_WORK)
		return;
	switch (rng_below(&c->rng, is_table ? 5 : 3)) {
	case 0:
		send_off(c, which, is_table);
		break;
	case 1:
		command(c, "REPAIR CLUSTER");
		break;
	case 2:
		command(c, "RECLAIM");
		break;
	case 3:
		COMMAND(c, "ALTER %s CANCEL MOVE", which);
		break;
	default:
		COMMAND(c, "ALTER %s SET (placement_finalized = true)", which);
	}
}

void
move_somewhere(struct client *c, const char *const *what, uint32_t n)
{
	const char *which = what[rng_below(&c->rng, n)];
	bool is_table = strcmp(which, "CLUSTER") != 0;

	client_sleep(c, rng_exp(&c->rng, 2 * SECOND));
	if (c->run->phase != RUN_WORK)
		return;
	switch (rng_below(&c->rng, 6)) {
	case 0:
		remove_node(c);
		return;
	case 1:
		reclaim(c, which);
		break;
	default:
		break;
	}
	send_off(c, which, is_table);
	if (rng_below(&c->rng, 2))
		interfere(c, which, is_table);
}

static void
work(struct client *c)
{
	static const char *const what[] = {"CLUSTER", "TABLE t", "TABLE c"};

	if (c->index == 1)
		move_somewhere(c, what, 3);
	else
		takeover_work(c);
}

bool
move_ends(struct client *c)
{
	uint64_t until = run_now(c->run) + MOVE_S * SECOND;
	struct sim_pg_result r;

	while (client_insist(c, &r, "SELECT 1 FROM skaidb.transitions") &&
	       r.n_rows) {
		if (run_now(c->run) > until) {
			run_fail(c->run, "a move does not end");
			return false;
		}
		client_sleep(c, SECOND);
		arena_reset(c->arena);
	}
	return true;
}

static void
check(struct client *c)
{
	if (move_ends(c))
		takeover_check(c);
}

const struct scenario scenario_move = {
    .name = "move",
    .claim = "slots move to other members, and nobody notices",
    .clients = 6,
    .faults = CHAOS_NODE_KILL | CHAOS_PARTITION | CHAOS_TAKEOVER,
    .faults_not = CHAOS_APART | CHAOS_DISK_LOSS,
    .think_us = 30000,
    .setup = takeover_setup,
    .work = work,
    .check = check,
};

/* ---- a member is lost, and replaced ---- */

/* Has a later member joined at its address? The fleet knows; a gateway may hear
 * of that only a moment later. */
static bool
is_lost(struct client *c, struct str id, struct str addr)
{
	const struct fleet *f = c->run->fleet;

	for (uint32_t i = 0; i < f->conf.nodes; i++) {
		const struct fleet_node *n = &f->nodes[i];

		if (n->ready && str_eq(addr, str_c(n->addr)))
			return !str_eq(id, str_c(arena_printf(c->arena, "%u",
					       st_node_member(n->node))));
	}
	return false;
}

bool
remove_lost(struct client *c)
{
	struct sim_pg_result r;
	uint64_t started;

	if (!client_query(c, &r, &started, "SHOW CLUSTER") || !r.n_rows)
		return true;
	for (uint32_t i = 0; i < r.n_rows; i++) {
		struct str id = sim_pg_value(&r, i, 0);

		if (!is_lost(c, id, sim_pg_value(&r, i, 2)))
			continue;
		COMMAND(c, "ALTER CLUSTER REMOVE NODE '%.*s'", STR_FMT(id));
		return true;
	}
	return false;
}

/* Never fewer than three copies: one may be lost. */
void
replace_somebody(struct client *c)
{
	client_sleep(c, rng_exp(&c->rng, 2 * SECOND));
	if (c->run->phase == RUN_WORK && !remove_lost(c))
		COMMAND(c, "ALTER CLUSTER SET (replication = %u)",
		    (unsigned)rng_between(&c->rng, 3, 5));
}

bool
replace_ends(struct client *c)
{
	uint64_t until = run_now(c->run) + MOVE_S * SECOND;

	while (remove_lost(c)) {
		if (run_now(c->run) > until) {
			run_fail(c->run, "a lost member is never removed");
			return false;
		}
		client_sleep(c, SECOND);
	}
	return move_ends(c);
}

static void
replace_work(struct client *c)
{
	if (c->index == 1)
		replace_somebody(c);
	else
		takeover_work(c);
}

static void
replace_check(struct client *c)
{
	if (replace_ends(c))
		takeover_check(c);
}

const struct scenario scenario_replace = {
    .name = "replace",
    .claim = "a member that is lost is replaced, and nobody notices",
    .clients = 6,
    .faults = CHAOS_DISK_LOSS,
    .faults_not = CHAOS_APART,
    .think_us = 30000,
    .replication = 3,
    .setup = takeover_setup,
    .work = replace_work,
    .check = replace_check,
};

/* ---- a new owner is down ---- */

#define DOWN_US (25 * SECOND)

static void
finalize_shape(struct fleet_conf *f)
{
	f->nodes = 5;
}

static void
finalize_setup(struct client *c)
{
	struct sim_pg_result r;

	takeover_setup(c);
	if (move_ends(c) &&
	    client_insist(c, &r, "ALTER TABLE c SET (nodes = '1,2')"))
		(void)move_ends(c);
}

/* As long as that owner is away: `boots` is how often it had started. */
static void
check_unfinished(struct client *c, const struct fleet_node *n, uint32_t boots)
{
	struct sim_pg_result listed, reclaimed;
	uint64_t started;

	if (!client_query(
		c, &listed, &started, "SELECT 1 FROM skaidb.transitions") ||
	    !client_query(c, &reclaimed, &started, "RECLAIM TABLE c") ||
	    sim_host_boots(n->host) != boots)
		return;
	if (listed.status == SIM_PG_OK && !listed.n_rows)
		run_fail(c->run, "a move is over, and an owner has no copy");
	if (reclaimed.n_rows &&
	    !str_eq(sim_pg_value(&reclaimed, 0, 3), STR("0")))
		run_fail(c->run, "old copies go, and a new owner has none");
}

static void
send_to_the_dead(struct client *c)
{
	struct fleet_node *n = &c->run->fleet->nodes[rng_below(&c->rng, 5)];
	uint32_t boots = sim_host_boots(n->host);
	uint64_t connection;

	if (!n->ready || st_node_member(n->node) < 3)
		return;
	c->sequence++;
	fleet_crash_node(n, true, DOWN_US);
	if (!command(c, "ALTER TABLE c SET (nodes = '3,4,5')"))
		return;
	/* Another gateway may not have heard of it. */
	connection = c->connects;
	while (c->run->phase == RUN_WORK && sim_host_boots(n->host) == boots) {
		if (command(
			c, "ALTER TABLE c SET (placement_finalized = true)") &&
		    c->connects == connection)
			check_unfinished(c, n, boots);
		client_sleep(c, SECOND / 2);
	}
}

/* That first, and from there to anywhere. */
static void
finalize_work(struct client *c)
{
	if (c->index == 1 && !c->sequence)
		send_to_the_dead(c);
	else
		work(c);
}

const struct scenario scenario_finalize = {
    .name = "finalize",
    .claim = "old copies stay until a new owner that was down has its own",
    .clients = 6,
    .faults_not = CHAOS_APART | CHAOS_DISK_LOSS,
    .think_us = 30000,
    .replication = 3,
    .shape = finalize_shape,
    .setup = finalize_setup,
    .work = finalize_work,
    .check = check,
};
