/* Scripts in which a new table gets the id of a dropped one, while a group, a
 * node, a gateway or a transaction still knows the former. */
#include "cluster/object_ids.h"
#include "regress/sim/scenarios.h"
#include "regress/sim/script.h"
#include "storage/raft/group.h"

#define MS       SCRIPT_MS
#define SECOND   (1000ull * MS)
#define LAP_MS   90000u
#define LAPS_MAX 4u /* an id returns in every second lap */
#define AWAY     (SCRIPT_ONE + 3)
#define CREATE                                                                 \
	"CREATE TABLE reused (k int PRIMARY KEY, v int) "                      \
	"WITH (nodes = '%u,%u,%u')"

static const struct cl_catalog *
catalog(const struct script *s)
{
	return s->fleet->nodes[SCRIPT_ONE].node->catalog.snap;
}

static bool
has_ids(const struct script *s)
{
	return cl_ids_left(catalog(s)) > 0;
}

static void
skip(struct script *s, struct script_session *x, uint32_t n)
{
	script_run(s, x,
	    arena_printf(
		s->client->arena, "SELECT skaidb.skip_ids('object', %u)", n));
	client_sleep(s->client, 100 * MS);
}

/* Skips ids, and waits for laps, until `id` is the next one. */
static void
return_to(struct script *s, struct script_session *x, uint32_t id)
{
	struct cl_id_range r;
	uint32_t before = 0;

	for (unsigned i = 0; !s->abandoned && cl_id_is_assigned(catalog(s), id);
	     i++) {
		s->abandoned = i == LAPS_MAX;
		skip(s, x, UINT32_MAX);
		script_wait(s, has_ids, LAP_MS);
	}
	for (r.end = 0;
	     cl_ids_next_unassigned(catalog(s), r.end, &r) && r.first < id;)
		before += (r.end < id ? r.end : id) - r.first;
	skip(s, x, before);
}

/* The table shares the group of `three`. Returns its id. */
static uint32_t
create(struct script *s, struct script_session *x)
{
	script_run(s, x,
	    arena_printf(s->client->arena, CREATE,
		script_member(s, SCRIPT_ONE + 1),
		script_member(s, SCRIPT_ONE + 2), script_member(s, AWAY)));
	client_sleep(s->client, 100 * MS);
	return script_table_id(catalog(s), "reused");
}

static uint32_t
create_former(struct script *s, struct script_session *x)
{
	uint32_t id;

	script_run(s, x, "DROP TABLE IF EXISTS reused");
	id = create(s, x);
	script_run(s, x, "INSERT INTO reused SELECT generate_series(1, 99), 0");
	return id;
}

static void
create_successor(struct script *s, struct script_session *x, uint32_t id)
{
	return_to(s, x, id);
	s->abandoned |= create(s, x) != id;
}

static void
expect_only_new_row(struct script *s, struct script_session *x)
{
	if (s->abandoned)
		return;
	if (!script_run(s, x, "INSERT INTO reused VALUES (1, 1)"))
		run_fail(
		    s->client->run, "%s: the new table takes no row", s->name);
	script_expect(s,
	    script_run(
		s, x, "SELECT string_agg(k || '=' || v, ',') FROM reused"),
	    "1=1", "the new table must have only its own row");
}

/* No later table's entry removes the version from the group. */
static void
version_in_group(struct script *s)
{
	struct script_session *x = script_at_first_gateway(s);
	uint32_t id = create_former(s, x);

	script_run(s, x, "ALTER TABLE reused ADD w int");
	script_run(s, x, "DELETE FROM reused WHERE k > 5");
	script_run(s, x, "DROP TABLE reused");
	create_successor(s, x, id);
	expect_only_new_row(s, x);
}

static bool
is_back(const struct script *s)
{
	return fleet_ready(s->fleet);
}

/* The node has the rows, and has missed their table's drop. */
static void
rows_at_down_node(struct script *s)
{
	struct script_session *x = script_at_first_gateway(s);
	uint32_t id = create_former(s, x);

	client_sleep(s->client, SECOND);
	fleet_crash_node(&s->fleet->nodes[AWAY], false, 60 * SECOND);
	script_run(s, x, "DROP TABLE reused");
	skip(s, x, UINT32_MAX);
	client_sleep(s->client, 45 * SECOND);
	if (!s->abandoned && has_ids(s))
		run_fail(s->client->run, "ids are reused without a node");
	script_wait(s, is_back, LAP_MS);
	script_wait(s, has_ids, LAP_MS);
	create_successor(s, x, id);
	script_lead_at(s, AWAY);
	expect_only_new_row(s, x);
}

/* Nodes no longer know the former table, or its schema version. */
static void
table_at_stale_gateway(struct script *s)
{
	struct script_session *x = script_at_first_gateway(s);
	uint32_t id = create_former(s, x);
	struct script_session *stale = script_session(s);
	bool abandoned;

	script_run(s, stale, "INSERT INTO reused VALUES (100, 0)");
	s->held.when = script_brings_catalog;
	script_run(s, x, "DROP TABLE reused");
	create_successor(s, x, id);
	abandoned = s->abandoned;
	script_send(s, stale, "INSERT INTO reused VALUES (101, 0)");
	client_sleep(s->client, 6 * SECOND);
	s->held.when = NULL;
	(void)script_await(s, stale);
	s->abandoned = abandoned;
	expect_only_new_row(s, x);
}

/* The drop does not wait for a gateway that it cannot reach. */
static bool
cuts_second_gateway(const struct script *s, const struct script_frame *f)
{
	(void)s;
	return f->second_gateway;
}

static void
row_in_old_transaction(struct script *s)
{
	struct script_session *x = script_at_first_gateway(s);
	uint32_t id = create_former(s, x);
	struct script_session *old = script_session(s);
	bool abandoned;

	script_run(s, old, "BEGIN ATOMIC; INSERT INTO reused VALUES (100, 0)");
	s->held.when = cuts_second_gateway;
	client_sleep(s->client, 20 * SECOND);
	script_run(s, x, "DROP TABLE reused");
	s->held.when = NULL;
	create_successor(s, x, id);
	abandoned = s->abandoned;
	if (script_run(s, old, "COMMIT"))
		run_fail(s->client->run, "a transaction has outlasted its ids");
	s->abandoned = abandoned;
	expect_only_new_row(s, x);
}

static void
shape(struct fleet_conf *f)
{
	script_shape(f);
	f->beat_us = 200 * MS;
	f->log_retention = 512; /* no log waits for a node that is down */
	f->retry_window_us = 22 * SECOND; /* a node needs over 20 s */
}

/* One script takes minutes, so each seed plays one. */
static void
work(struct client *c)
{
	static const struct named_script scripts[] = {
	    NAMED_SCRIPT(version_in_group), NAMED_SCRIPT(rows_at_down_node),
	    NAMED_SCRIPT(table_at_stale_gateway),
	    NAMED_SCRIPT(row_in_old_transaction)};
	const struct named_script *one =
	    &scripts[c->run->opts.seed % (sizeof scripts / sizeof *scripts)];

	script_insist(c, one->name, one->play, 1);
	while (c->run->phase == RUN_WORK)
		client_sleep(c, SECOND);
}

static void
check(struct client *c)
{
	if (!cl_ids_lap(catalog(c->run->state)))
		run_fail(c->run, "no id has been reused");
}

const struct scenario scenario_id_reuse_rules = {
    .name = "id_reuse_rules",
    .claim = "nothing that knew a dropped table touches the id's next owner",
    .clients = 1,
    .faults_not = CHAOS_ALL,
    .think_us = MS,
    .shape = shape,
    .setup = script_setup,
    .work = work,
    .check = check,
};
