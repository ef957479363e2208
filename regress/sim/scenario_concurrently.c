/* Scripts (script.h) in which a writer is open at the second gateway while the
 * first one runs a CONCURRENTLY statement. Messages are late but never lost, so
 * the writer must commit. */
#include "cluster/msg.h"
#include "regress/sim/net_sim.h"
#include "regress/sim/scenarios.h"
#include "regress/sim/script.h"

#define MS SCRIPT_MS
/* Enough for a statement that does not wait, and below the gateway's timeouts.
 */
#define LATE_US (400 * MS)
#define CREATE  "CREATE UNIQUE INDEX CONCURRENTLY u ON one (v)"
#define COPY    "COPY one FROM STDIN"

struct delay {
	const struct sim_host *gateway;
	uint16_t kind; /* of its frames that wait; 0: none */
};

static bool
gate_ev(void *arg, struct sim_host *from, struct sim_host *to, struct str frame)
{
	const struct delay *d = arg;
	struct cur head = cur_of(frame);

	(void)cur_le32(&head);
	return !d->kind || cur_le16(&head) != d->kind ||
	       (from != d->gateway && to != d->gateway);
}

struct overlap {
	const char *ddl;
	uint16_t late;           /* a kind of message, or 0 */
	const char *begin, *end; /* the writer's steps */
	bool begins_later;       /* than the statement */
};

static void
overlap(struct script *s, struct overlap h)
{
	struct script_session *writer = script_session(s);
	struct script_session *owner = script_session(s);
	struct delay *d = NEW(sim_arena(s->fleet->sim), struct delay);

	owner->client.by_gateway = 1;
	script_run(s, writer, h.begins_later ? "SELECT 1" : h.begin);
	*d = (struct delay){s->fleet->gateways[1].host, h.late};
	sim_net_gate(s->fleet->sim, gate_ev, d);
	script_send(s, owner, h.ddl);
	client_sleep(s->client, LATE_US);
	if (h.begins_later)
		script_send(s, writer, h.begin);
	client_sleep(s->client, LATE_US / 4);
	d->kind = 0;
	script_await(s, writer);
	client_sleep(s->client, LATE_US);
	if (!script_run(s, writer, h.end))
		run_fail(s->client->run, "%s: the writer failed: %s", s->name,
		    writer->result.message);
	script_await(s, owner);
}

static void
beside_create(struct script *s, struct overlap h)
{
	h.ddl = CREATE;
	overlap(s, h);
	script_expect(s,
	    script_run(s, NULL, "DELETE FROM one WHERE v = 2 RETURNING k"), "2",
	    "the index must have the writer's row");
	script_run(s, NULL, "DROP INDEX u");
}

static void
copy_registers_late(struct script *s)
{
	beside_create(
	    s, (struct overlap){
		   .late = CL_MSG_TABLE_LOCK, .begin = COPY, .end = "2\t2\n"});
}

static void
atomic_learns_late(struct script *s)
{
	beside_create(
	    s, (struct overlap){.late = CL_MSG_CATALOG,
		   .begin = "BEGIN ATOMIC; INSERT INTO one VALUES (2, 2)",
		   .end = "COMMIT"});
}

static void
copy_begins_late(struct script *s)
{
	beside_create(s, (struct overlap){.late = CL_MSG_CATALOG,
			     .begin = COPY,
			     .end = "2\t2\n",
			     .begins_later = true});
}

static void
child_beside_reindex(struct script *s)
{
	script_run(s, NULL, CREATE);
	script_run(s, NULL,
	    "CREATE TABLE child (k int PRIMARY KEY, v int REFERENCES one (v))");
	overlap(s, (struct overlap){.ddl = "REINDEX INDEX CONCURRENTLY u",
		       .begin = "BEGIN; INSERT INTO child VALUES (1, 0)",
		       .end = "COMMIT"});
	script_run(s, NULL, "DROP TABLE child; DROP INDEX u");
}

/* Each commit lets the statement take its next step. The writer's gateway
 * learns of that step only after the next transaction has begun. */
static void
follow_steps(struct script *s, const char *ddl, const char *begin)
{
	struct script_session *writer = script_session(s);
	struct script_session *owner = script_session(s);
	struct delay *d = NEW(sim_arena(s->fleet->sim), struct delay);

	owner->client.by_gateway = 1;
	script_run(s, writer, begin);
	*d = (struct delay){s->fleet->gateways[1].host, 0};
	sim_net_gate(s->fleet->sim, gate_ev, d);
	script_send(s, owner, ddl);
	for (bool more = true; more && !s->abandoned;) {
		client_sleep(s->client, LATE_US);
		more = owner->busy;
		d->kind = more ? CL_MSG_CATALOG : 0;
		if (!script_run(s, writer, "COMMIT"))
			run_fail(s->client->run, "%s: the writer failed: %s",
			    s->name, writer->result.message);
		if (!more)
			break;
		client_sleep(s->client, LATE_US / 4);
		script_send(s, writer, begin);
		client_sleep(s->client, LATE_US / 8);
		d->kind = 0;
		script_await(s, writer);
	}
	script_await(s, owner);
}

static void
writer_follows_change(struct script *s)
{
	script_run(s, NULL, CREATE);
	script_run(s, NULL, "CREATE TABLE child (v int REFERENCES one (v))");
	follow_steps(s, "REINDEX INDEX CONCURRENTLY u",
	    "BEGIN; INSERT INTO child VALUES (0)");
	script_run(s, NULL, "DROP TABLE child; DROP INDEX u");
}

/* A writer that only locks a row does not register, and so does not confirm its
 * catalog. The barrier must stay until its gateway has the change. */
static void
locker_follows_change(struct script *s)
{
	follow_steps(s, CREATE, "BEGIN; UPDATE one SET v = v + 1 WHERE k = 1");
	script_run(s, NULL, "DROP INDEX u");
}

/* Below level 11, a plain barrier does not wait for the gateways. A writer
 * that has waited there gets its row lock before the new catalog. */
static void
waiter_learns_late(struct script *s)
{
	struct script_session *writer = script_session(s);
	struct script_session *owner = script_session(s);
	struct script_session *first = script_session(s);
	struct delay *d = NEW(sim_arena(s->fleet->sim), struct delay);

	owner->client.by_gateway = 1;
	script_run(s, first, "BEGIN; UPDATE one SET v = v");
	script_run(s, writer, "BEGIN");
	*d = (struct delay){s->fleet->gateways[1].host, CL_MSG_CATALOG};
	sim_net_gate(s->fleet->sim, gate_ev, d);
	script_send(s, owner, "CREATE UNIQUE INDEX u ON one (v)");
	client_sleep(s->client, LATE_US / 4);
	script_send(s, writer, "INSERT INTO one VALUES (2, 2)");
	client_sleep(s->client, LATE_US / 4);
	script_run(s, first, "COMMIT");
	client_sleep(s->client, LATE_US / 2);
	d->kind = 0;
	script_await(s, writer);
	if (!script_run(s, writer, "COMMIT"))
		run_fail(s->client->run, "%s: the writer failed: %s", s->name,
		    writer->result.message);
	script_await(s, owner);
	script_run(s, NULL, "DELETE FROM one WHERE v = 2; DROP INDEX u");
}

static void
play(struct client *c, const char *name, void (*script)(struct script *s))
{
	if (!script_play(c, name, script))
		run_fail(c->run, "%s was abandoned", name);
}

static void
work(struct client *c)
{
	play(c, "copy_registers_late", copy_registers_late);
	play(c, "atomic_learns_late", atomic_learns_late);
	play(c, "copy_begins_late", copy_begins_late);
	play(c, "child_beside_reindex", child_beside_reindex);
	play(c, "writer_follows_change", writer_follows_change);
	play(c, "locker_follows_change", locker_follows_change);
	play(c, "waiter_learns_late", waiter_learns_late);
}

static void
check(struct client *c)
{
	struct sim_pg_result r;

	if (client_insist(c, &r, "SELECT k FROM one") && r.n_rows != 1)
		run_fail(c->run, "%u rows remain instead of one", r.n_rows);
}

const struct scenario scenario_concurrently = {
    .name = "concurrently",
    .claim = "CONCURRENTLY aborts no writer of a slow gateway",
    .clients = 1,
    .faults_not = CHAOS_ALL,
    .think_us = MS,
    .shape = script_shape,
    .setup = script_setup,
    .work = work,
    .check = check,
    .passes_users = true,
};
