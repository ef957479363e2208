/* Scripts in which nodes start with a torn log (storage/raft/torn.h). */
#include "regress/sim/scenarios.h"
#include "regress/sim/script.h"
#include "storage/member/readiness.h"
#include "storage/raft/group.h"
#include "storage/runtime/generation.h"

#define MS       SCRIPT_MS
#define SECOND   (1000ull * MS)
#define WAIT_US  (20 * SECOND)
#define ATTEMPTS 24u /* up to half meet a new generation */

#define LEADER  (SCRIPT_ONE + 1)
#define LAGGING (SCRIPT_ONE + 2)
#define TORN    (SCRIPT_ONE + 3)

static void
tear(struct script *s, uint32_t node, uint64_t down_us)
{
	fleet_crash_node(&s->fleet->nodes[node], true, down_us);
	s->fleet->nodes[node].disk.torn = true;
}

static bool
all_have_compared(const struct script *s)
{
	for (uint32_t i = 0; i < SCRIPT_NODES; i++)
		if (!s->fleet->nodes[i].ready || s->fleet->nodes[i].node->torn)
			return false;
	return true;
}

static void
expect_value(struct script *s, const char *value, uint64_t within_us)
{
	uint64_t until = run_now(s->client->run) + within_us;
	struct sim_pg_result r;

	if (client_insist(s->client, &r, "SELECT v FROM three WHERE k = 1"))
		script_expect(s, &r, value, "a commit must outlast a torn log");
	if (run_now(s->client->run) > until)
		run_fail(s->client->run, "%s: the election is late", s->name);
	script_wait(s, all_have_compared, 3 * WAIT_US / MS);
}

/* No third node learns of the flush that TORN is going to lose. */
static bool
reveals_the_commit(const struct script *s, const struct script_frame *f)
{
	(void)s;
	return f->to < SCRIPT_NODES && f->to != LEADER && f->to != TORN &&
	       (f->from == LEADER || f->from == TORN);
}

/* Only LEADER keeps the commit, and it returns last. A second restart of TORN
 * finds an intact log. */
static void
acknowledged_entry_is_torn(struct script *s)
{
	struct fleet_node *torn = &s->fleet->nodes[TORN];
	struct script_session *writer = script_session(s);
	struct engine_mem_disk *before;
	uint64_t generation;

	script_lead_at(s, LEADER);
	script_run(s, writer, "UPDATE three SET v = 1 WHERE k = 1");
	s->held.when = reveals_the_commit;
	generation = st_generation(torn->node);
	before =
	    engine_mem_copy(sim_arena(s->client->run->sim), torn->disk.disk);
	script_run(s, writer, "UPDATE three SET v = 2 WHERE k = 1");
	/* A node that loses an announced generation is refused as a copy. */
	s->abandoned |= st_generation(torn->node) != generation;
	if (s->abandoned)
		return;
	fleet_crash_node(&s->fleet->nodes[LEADER], true, WAIT_US / 2);
	tear(s, TORN, SECOND);
	torn->disk.disk = before;
	client_sleep(s->client, 500 * MS);
	s->held.when = NULL;
	client_sleep(s->client, 3 * SECOND);
	fleet_crash_node(torn, false, SECOND);
	expect_value(s, "2", WAIT_US);
}

static void
all_logs_are_torn(struct script *s)
{
	if (!script_run(s, NULL, "UPDATE three SET v = 3 WHERE k = 1"))
		return;
	for (uint32_t node = 0; node < SCRIPT_NODES; node++)
		tear(s, node, SECOND);
	expect_value(s, "3", WAIT_US / 2);
}

static void
a_node_stays_down(struct script *s)
{
	if (!script_run(s, NULL, "UPDATE three SET v = 4 WHERE k = 1"))
		return;
	tear(s, LEADER, 3 * WAIT_US);
	tear(s, LAGGING, SECOND);
	tear(s, TORN, SECOND);
	client_sleep(s->client, 2 * WAIT_US);
	for (uint32_t node = LAGGING; node <= TORN; node++) {
		struct st_node *n = s->fleet->nodes[node].node;

		if (!n->torn)
			run_fail(
			    s->client->run, "a node votes without consent");
		n->conf.torn_log_wait_us = MS;
	}
	expect_value(s, "4", WAIT_US / 2);
}

static bool
torn_node_is_ready(const struct script *s)
{
	const struct fleet_node *n = &s->fleet->nodes[TORN];

	return n->ready && st_node_ready(n->node) &&
	       st_has_its_replicas(n->node);
}

/* The catalog has five voters. With one down and one torn, it needs the rest.
 */
static void
a_torn_node_stands_in_for_none(struct script *s)
{
	struct sim_pg_result r;

	fleet_crash_node(&s->fleet->nodes[SCRIPT_FAST], false, WAIT_US / 2);
	tear(s, TORN, SECOND);
	client_sleep(s->client, 3 * SECOND);
	script_wait(s, torn_node_is_ready, WAIT_US / 4 / MS);
	if (client_insist(s->client, &r,
		"SELECT groups_waiting > 0 FROM skaidb.maintenance "
		"WHERE address = '%s'",
		s->fleet->nodes[SCRIPT_ONE].addr))
		script_expect(s, &r, "t", "a torn node gives no vote");
	script_wait(s, all_have_compared, WAIT_US / MS);
}

static void
shape(struct fleet_conf *f)
{
	script_shape(f);
	f->beat_us = 200 * MS;
	f->torn_log_wait_us = 0;
}

static void
work(struct client *c)
{
	static const struct named_script scripts[] = {
	    NAMED_SCRIPT(acknowledged_entry_is_torn),
	    NAMED_SCRIPT(all_logs_are_torn), NAMED_SCRIPT(a_node_stays_down),
	    NAMED_SCRIPT(a_torn_node_stands_in_for_none)};

	for (size_t i = 0; i < sizeof scripts / sizeof *scripts; i++)
		script_insist(c, scripts[i].name, scripts[i].play, ATTEMPTS);
	while (c->run->phase == RUN_WORK)
		client_sleep(c, SECOND);
}

static void
check(struct client *c)
{
	if (!all_have_compared(c->run->state))
		run_fail(c->run, "a node still doubts its log");
}

const struct scenario scenario_torn_log = {
    .name = "torn_log",
    .claim = "a torn log loses no commit, and does not prevent a restart",
    .clients = 1,
    .faults_not = CHAOS_ALL,
    .think_us = MS,
    .holds_us = 120 * SECOND,
    .shape = shape,
    .setup = script_setup,
    .work = work,
    .check = check,
};
