/* Scripts (script.h) for parallel commit. One transaction adds 1 to two rows of
 * the table `wide`. The participant's leader is no replica of the coordinator's
 * group, so frames of that group can wait while the Prepare passes. */
#include "regress/sim/mirrored.h"
#include "regress/sim/scenarios.h"
#include "regress/sim/script.h"
#include "storage/raft/elect.h"
#include "storage/state/txns.h"

#define MS     SCRIPT_MS
#define GROUPS 8u
#define KEYS   40u
#define ROUNDS 10u
#define CREATE "CREATE TABLE IF NOT EXISTS wide (k int PRIMARY KEY, v int)"
#define FILL                                                                   \
	"INSERT INTO wide SELECT generate_series(0, %u), 0 "                   \
	"ON CONFLICT DO NOTHING"

struct layout {
	struct script script; /* the run's state */
	uint16_t group_of[KEYS];
	/* Keys: two in the coordinator's group, and one in the participant's.
	 */
	uint32_t own, neighbor, other;
	uint32_t coordinator;           /* the node, when the script began */
	bool follows[SCRIPT_NODES + 1]; /* that node's followers */
};

static struct layout *
layout_of(const struct script *s)
{
	return CONTAINER((struct script *)(uintptr_t)s, struct layout, script);
}

/* ---- looking at the nodes ---- */

static struct st_group *
replica(const struct fleet_node *at, uint16_t group)
{
	struct st_node *n = at->ready ? at->node : NULL;
	uint32_t id = n ? script_table_id(n->catalog.snap, "wide") : 0;

	return id ? st_group_find(n,
			cl_catalog_table(n->catalog.snap, id)->placement, group)
		  : NULL;
}

/* SCRIPT_NODES if the group has no leader. */
static uint32_t
leader_node(const struct script *s, uint16_t group)
{
	for (uint32_t i = 0; i < SCRIPT_NODES; i++) {
		const struct st_group *g = replica(&s->fleet->nodes[i], group);

		if (g && g->state == ST_GROUP_LEADING)
			return i;
	}
	return SCRIPT_NODES;
}

static struct st_group *
leader_of(const struct script *s, uint32_t key)
{
	uint16_t group = layout_of(s)->group_of[key];
	uint32_t node = leader_node(s, group);

	return node < SCRIPT_NODES ? replica(&s->fleet->nodes[node], group)
				   : NULL;
}

static uint32_t
applied_parts(const struct st_group *g)
{
	uint32_t n = 0;

	if (g && g->txns)
		LIST_FOREACH(at, st_txns_parts(g->txns))
	n += LIST_ENTRY(at, struct st_part, link)->e.index <= g->raft->applied;
	return n;
}

static bool
has_record(const struct script *s)
{
	return applied_parts(leader_of(s, layout_of(s)->own));
}

static bool
has_part(const struct script *s)
{
	return applied_parts(leader_of(s, layout_of(s)->other));
}

static bool
all_prepared(const struct script *s)
{
	return has_record(s) && has_part(s);
}

static bool
is_resolved(const struct script *s)
{
	return leader_of(s, layout_of(s)->own) && !has_record(s) &&
	       !has_part(s);
}

static bool
has_member(const struct st_group *g, const struct st_node *n)
{
	return st_group_rank(g, n->id.member) < g->raft->n_members;
}

/* ---- choosing the keys ---- */

static uint64_t
writes_in(const struct script *s, uint16_t group)
{
	uint32_t node = leader_node(s, group);
	uint64_t sum = 0;

	for (uint32_t i = 0; node < SCRIPT_NODES && i < ST_GROUP_WRITES; i++)
		sum += replica(&s->fleet->nodes[node], group)->writes[i];
	return sum;
}

static void
find_group(struct layout *l, uint32_t key)
{
	uint64_t before[GROUPS];
	struct sim_pg_result r;

	for (uint16_t g = 0; g < GROUPS; g++)
		before[g] = writes_in(&l->script, g);
	client_insist(
	    l->script.client, &r, "UPDATE wide SET v = 0 WHERE k = %u", key);
	for (uint16_t g = 0; g < GROUPS; g++)
		if (writes_in(&l->script, g) > before[g])
			l->group_of[key] = g;
}

static const char *
add_sql(const struct script *s, int delta)
{
	return arena_printf(s->client->arena,
	    "UPDATE wide SET v = v + %d WHERE k IN (%u, %u)", delta,
	    layout_of(s)->own, layout_of(s)->other);
}

/* Whether the keys suit the scripts. A trial shows which group coordinates. */
static bool
try_keys(struct layout *l)
{
	struct script *s = &l->script;
	const struct st_group *g = leader_of(s, l->own),
			      *p = leader_of(s, l->other);
	struct sim_pg_result r;
	size_t unsettled;

	for (l->neighbor = 0; l->neighbor < KEYS; l->neighbor++)
		if (l->neighbor != l->own &&
		    l->group_of[l->neighbor] == l->group_of[l->own])
			break;
	if (!g || !p || has_member(g, p->node) || l->neighbor == KEYS)
		return false;
	/* A round needs the nodes of the tables that have one replica. */
	l->coordinator = leader_node(s, l->group_of[l->own]);
	if (l->coordinator == SCRIPT_ONE || l->coordinator == SCRIPT_FAST)
		return false;
	unsettled = g->txns ? st_txns_n_unsettled(g->txns) : 0;
	client_insist(s->client, &r, "%s", add_sql(s, 0));
	script_wait(s, is_resolved, 1000);
	if (!g->txns || st_txns_n_unsettled(g->txns) <= unsettled)
		return false;
	for (uint32_t i = 0; i < SCRIPT_NODES; i++)
		l->follows[i] = i != l->coordinator &&
				has_member(g, s->fleet->nodes[i].node);
	return true;
}

static struct layout *
choose_keys(struct script *s)
{
	struct layout *l = layout_of(s);
	struct sim_pg_result r;

	client_insist(s->client, &r, "UPDATE wide SET v = 0 WHERE v <> 0");
	for (l->own = 0; l->own < KEYS; l->own++)
		for (l->other = 0; l->other < KEYS; l->other++)
			if (try_keys(l))
				return l;
	l->own = l->other = l->coordinator = 0;
	s->abandoned = true;
	return l;
}

/* ---- frames that wait ---- */

static bool
to_follower(const struct script *s, const struct script_frame *f)
{
	const struct layout *l = layout_of(s);

	return f->from == l->coordinator && l->follows[f->to] &&
	       f->kind == CL_MSG_APPEND;
}

static const struct st_group *
at_coordinator(const struct script *s)
{
	const struct layout *l = layout_of(s);

	return replica(&s->fleet->nodes[l->coordinator], l->group_of[l->own]);
}

static bool
brings_record(const struct script *s, const struct script_frame *f)
{
	const struct st_group *g = at_coordinator(s);

	return to_follower(s, f) &&
	       (!g || (g->txns && !list_empty(st_txns_parts(g->txns))));
}

static bool
brings_decide(const struct script *s, const struct script_frame *f)
{
	const struct st_group *g = at_coordinator(s);

	return to_follower(s, f) && (!g || applied_parts(g));
}

static bool
is_prepare(const struct script *s, const struct script_frame *f)
{
	return f->from == layout_of(s)->coordinator && f->to < SCRIPT_NODES &&
	       (f->kind == CL_MSG_PREPARE || f->kind == CL_MSG_BATCH);
}

static bool
answers_prepare(const struct script *s, const struct script_frame *f)
{
	return f->to == layout_of(s)->coordinator && f->from < SCRIPT_NODES &&
	       f->kind == CL_MSG_PROPOSED;
}

static bool
tells_outcome(const struct script *s, const struct script_frame *f)
{
	return f->from != layout_of(s)->coordinator && !has_record(s) &&
	       (f->kind == CL_MSG_RESOLVE || f->kind == CL_MSG_RESOLVE_ALL ||
		   f->kind == CL_MSG_BATCH || f->kind == CL_MSG_OUTCOME);
}

static bool
is_prepare_or_outcome(const struct script *s, const struct script_frame *f)
{
	return is_prepare(s, f) || tells_outcome(s, f);
}

static bool
answers_inquiry(const struct script *s, const struct script_frame *f)
{
	return answers_prepare(s, f) || f->kind == CL_MSG_RESOLVED;
}

/* ---- steps ---- */

static struct script_session *
begin(struct script *s,
    bool (*held)(const struct script *s, const struct script_frame *f))
{
	struct script_session *writer = script_session(s);

	(void)choose_keys(s);
	s->held.when = held;
	script_send(s, writer, add_sql(s, 1));
	return writer;
}

static void
crash(struct script *s, uint32_t node, uint64_t down_ms)
{
	s->abandoned |= node == SCRIPT_NODES;
	if (!s->abandoned)
		fleet_crash_node(&s->fleet->nodes[node], false, down_ms * MS);
}

static void
expect_sum(struct script *s, struct script_session *x, const char *sum,
    const char *claim)
{
	const char *sql = arena_printf(s->client->arena,
	    "SELECT sum(v) FROM wide WHERE k IN (%u, %u)", layout_of(s)->own,
	    layout_of(s)->other);

	script_expect(s, script_run(s, x, sql), sum, claim);
}

/* A read that meets the commit record asks for the outcome. */
static void
ask_outcome(struct script *s)
{
	script_send(s, script_session(s),
	    arena_printf(s->client->arena, "SELECT v FROM wide WHERE k = %u",
		layout_of(s)->own));
}

/* Commits while the coordinator's group can commit nothing after the record. */
static void
commit_without_decide(struct script *s)
{
	struct script_session *writer = begin(s, brings_decide);

	script_wait(s, all_prepared, 100);
	client_sleep(s->client, 20 * MS);
	if (!s->abandoned && writer->busy)
		run_fail(s->client->run,
		    "%s: the client waits for a second round", s->name);
	script_await(s, writer);
	s->abandoned |= !all_prepared(s);
}

/* ---- scripts ---- */

/* The block takes its snapshot before the next leader has logged the commit. */
static void
decide_is_lost(struct script *s)
{
	struct script_session *reader = script_session(s);

	commit_without_decide(s);
	crash(s, layout_of(s)->coordinator, 3000);
	script_run(s, reader, "BEGIN ISOLATION LEVEL REPEATABLE READ");
	expect_sum(s, reader, "2", "an acknowledged commit must be recovered");
}

static void
anchor_has_record(struct script *s)
{
	struct script_session *reader = script_session(s);
	const struct layout *l = layout_of(s);

	commit_without_decide(s);
	/* The anchor then chooses the timestamp of its record. */
	sim_clock_skew(s->fleet->nodes[l->coordinator].host, -300 * MS);
	script_send(s, reader,
	    arena_printf(s->client->arena,
		"SELECT v FROM wide WHERE k = (SELECT v + %u FROM wide WHERE k "
		"= %u)",
		l->own, l->neighbor));
	client_sleep(s->client, 20 * MS);
	s->held.when = NULL;
	script_expect(s, script_await(s, reader), "1",
	    "a read must find an acknowledged commit");
}

static void
crash_at(struct script *s, struct script_session *writer,
    bool (*met)(const struct script *s))
{
	script_wait(s, met, 100);
	client_sleep(s->client, 20 * MS);
	crash(s, layout_of(s)->coordinator, 3000);
	script_await(s, writer);
	expect_sum(s, NULL, "2", "a retried commit must apply exactly once");
}

static void
record_is_lost(struct script *s)
{
	crash_at(s, begin(s, brings_record), has_part);
}

static void
prepare_is_lost(struct script *s)
{
	crash_at(s, begin(s, is_prepare), has_record);
}

static void
answer_is_lost(struct script *s)
{
	struct script_session *writer = begin(s, answers_prepare);
	const struct st_group *g = at_coordinator(s);

	script_wait(s, all_prepared, 100);
	ask_outcome(s);
	client_sleep(s->client, 200 * MS);
	if (!s->abandoned && applied_parts(g) &&
	    LIST_ENTRY(st_txns_parts(g->txns)->next, struct st_part, link)
		->recovering)
		run_fail(s->client->run,
		    "%s: a recovery runs beside the coordinator", s->name);
	crash_at(s, writer, all_prepared);
}

static void
depose_fiber(void *arg)
{
	struct st_group *g = arg;
	uint32_t next =
	    (st_group_rank(g, g->node->id.member) + 1) % g->raft->n_members;

	if (g->state == ST_GROUP_LEADING)
		st_group_hand_over(g, g->raft->members[next]);
}

/* The deposed coordinator's Prepare arrives after the recovery has aborted, and
 * before the participant learns that. */
static void
prepare_is_late(struct script *s)
{
	struct script_session *writer;
	const struct layout *l = layout_of(s);

	/* A sweep returns the leadership, and must not meet every attempt. */
	client_sleep(s->client, rng_below(&s->client->rng, 500) * MS);
	writer = begin(s, is_prepare_or_outcome);
	script_wait(s, has_record, 100);
	if (s->abandoned)
		return;
	sim_spawn(s->fleet->nodes[l->coordinator].host, "depose", depose_fiber,
	    leader_of(s, l->own));
	client_sleep(s->client, 30 * MS);
	ask_outcome(s);
	script_wait(s, is_resolved, 500);
	s->held.when = tells_outcome;
	client_sleep(s->client, 30 * MS);
	s->held.when = NULL;
	script_await(s, writer);
	expect_sum(s, NULL, "2", "a late Prepare must not commit");
}

/* The coordinator stops before it has an answer, and cannot log the abort. Its
 * group has no quorum until the statement has timed out. */
static void
abort_is_unlogged(struct script *s)
{
	struct script_session *writer = begin(s, answers_prepare);
	const struct layout *l = layout_of(s);

	script_wait(s, all_prepared, 100);
	client_sleep(s->client, 30 * MS);
	for (uint32_t i = 0; i < SCRIPT_NODES; i++)
		if (l->follows[i])
			crash(s, i, 35000);
	crash(s, leader_node(s, l->group_of[l->other]), 35000);
	if (!s->abandoned)
		fleet_restart_node(&s->fleet->nodes[l->coordinator]);
	while (writer->busy)
		client_sleep(s->client, MS);
	s->held.when = NULL;
	script_wait(s, is_resolved, 60000);
	if (writer->result.status == SIM_PG_ERROR)
		expect_sum(s, NULL, "0", "a failed statement must not commit");
}

/* The coordinator's part only shares its key, so no lock stops the retry. */
static void
retry_meets_record(struct script *s)
{
	struct script_session *writer = script_session(s);
	const struct layout *l = choose_keys(s);

	script_run(s, writer,
	    arena_printf(s->client->arena,
		"BEGIN; SELECT v FROM wide WHERE k = %u FOR SHARE; "
		"UPDATE wide SET v = v + 2 WHERE k = %u",
		l->own, l->other));
	s->held.when = answers_inquiry;
	script_send(s, writer, "COMMIT");
	script_wait(s, all_prepared, 100);
	client_sleep(s->client, 30 * MS);
	crash(s, l->coordinator, 3000);
	for (uint32_t ms = 0; !s->abandoned && ms < 2000; ms++) {
		client_sleep(s->client, MS / 4);
		if (applied_parts(leader_of(s, l->own)) < 2)
			continue;
		run_fail(s->client->run,
		    "%s: an operation has two commit records", s->name);
		break;
	}
	s->held.when = NULL;
	script_await(s, writer);
	expect_sum(s, NULL, "2", "a retried commit must apply exactly once");
}

/* ---- the scenario ---- */

static void
shape(struct fleet_conf *f)
{
	script_shape(f);
	f->ordered = false; /* the keys must be scattered over the groups */
	f->slots = f->min_groups = GROUPS;
	f->replication = 3;
}

static void
create_table(struct client *c)
{
	struct sim_pg_result r;

	if (client_insist(c, &r, CREATE))
		client_insist(c, &r, FILL, KEYS - 1);
}

static void
setup(struct client *c)
{
	struct layout *l = NEW(sim_arena(c->run->sim), struct layout);

	script_setup_in(c, &l->script);
	create_table(c);
}

static void
find_groups(struct client *c)
{
	/* Moves end, and leaders reach their preferred nodes. */
	client_sleep(c, 15000 * MS);
	layout_of(c->run->state)->script.client = c;
	for (uint32_t k = 0; k < KEYS; k++)
		find_group(layout_of(c->run->state), k);
}

static void
work(struct client *c)
{
	static const struct {
		const char *name;
		void (*play)(struct script *s);
	} scripts[] = {{"decide_is_lost", decide_is_lost},
	    {"anchor_has_record", anchor_has_record},
	    {"record_is_lost", record_is_lost},
	    {"prepare_is_lost", prepare_is_lost},
	    {"answer_is_lost", answer_is_lost},
	    {"prepare_is_late", prepare_is_late},
	    {"retry_meets_record", retry_meets_record},
	    {"abort_is_unlogged", abort_is_unlogged}};
	size_t n = sizeof scripts / sizeof *scripts;
	size_t pick = c->run->opts.seed % n;

	find_groups(c);
	for (unsigned i = 1;
	     !script_play(c, scripts[pick].name, scripts[pick].play); i++)
		if (i == ROUNDS) {
			run_fail(c->run, "%s was abandoned in every round",
			    scripts[pick].name);
			break;
		}
	while (c->run->phase == RUN_WORK)
		client_sleep(c, 1000 * MS);
}

static void
check(struct client *c)
{
	struct sim_pg_result r;

	if (client_insist(c, &r, "SELECT mod(sum(v), 2) FROM wide") &&
	    !str_eq(sim_pg_value(&r, 0, 0), STR("0")))
		run_fail(c->run, "a transaction is half applied");
}

const struct scenario scenario_parallel = {
    .name = "parallel",
    .claim = "a commit after one round of consensus survives its coordinator",
    .clients = 1,
    .faults_not = CHAOS_ALL,
    .think_us = MS,
    .shape = shape,
    .setup = setup,
    .work = work,
    .check = check,
};

/* ---- riders ---- */

static bool
has_rider(const struct script *s, uint32_t key)
{
	const struct st_group *g = leader_of(s, key);

	return g && g->riders.highest && !g->riders.with_frame;
}

static bool
decide_waits(const struct script *s)
{
	return has_rider(s, layout_of(s)->own);
}

static bool
resolve_waits(const struct script *s)
{
	return has_rider(s, layout_of(s)->other);
}

/* Returns the idle session of a commit whose rider now waits. */
static struct script_session *
commit_until(struct script *s, bool (*waits)(const struct script *s))
{
	struct script_session *writer = begin(s, NULL);

	script_await(s, writer);
	script_wait(s, waits, 100);
	return writer;
}

static void
decide_rides(struct script *s)
{
	struct script_session *writer = commit_until(s, decide_waits);
	uint64_t last = s->abandoned ? 0 : at_coordinator(s)->raft->last;

	script_run(s, writer,
	    arena_printf(s->client->arena, "UPDATE wide SET v = 2 WHERE k = %u",
		layout_of(s)->neighbor));
	s->abandoned = s->abandoned || has_record(s) ||
		       at_coordinator(s)->raft->last != last + 1;
	expect_sum(s, NULL, "2", "a rider must write its rows");
}

static void
no_carrier_comes(struct script *s)
{
	(void)commit_until(s, decide_waits);
	script_wait(s, is_resolved, 250);
}

/* Reads the participant's row. The rider in the group of `key` has to leave
 * well before its timer, or the script counts as abandoned. */
static void
read_past_rider(struct script *s, struct script_session *x, uint32_t key,
    const char *locking)
{
	script_send(s, x,
	    arena_printf(s->client->arena, "SELECT v FROM wide WHERE k = %u %s",
		layout_of(s)->other, locking));
	client_sleep(s->client, 10 * MS);
	s->abandoned |= has_rider(s, key);
	script_expect(s, script_await(s, x), "1",
	    "a read must find an acknowledged commit");
}

static void
reader_needs_decide(struct script *s)
{
	struct script_session *x = script_session(s);

	/* The writer's own read would report the commit, and not wait. */
	script_run(s, x, "SELECT v FROM wide WHERE k = 0");
	(void)commit_until(s, decide_waits);
	read_past_rider(s, x, layout_of(s)->own, "");
}

static void
reader_needs_resolve(struct script *s)
{
	struct script_session *x = commit_until(s, resolve_waits);

	/* A plain read by key takes the row from the part. */
	read_past_rider(s, x, layout_of(s)->other, "FOR SHARE");
}

static void
waiting_decide_is_lost(struct script *s)
{
	(void)commit_until(s, decide_waits);
	crash(s, layout_of(s)->coordinator, 3000);
	expect_sum(s, NULL, "2", "a lost Decide must be recovered");
}

static void
waiting_resolve_is_lost(struct script *s)
{
	const struct layout *l = layout_of(s);
	const struct list *decisions;

	(void)commit_until(s, resolve_waits);
	client_sleep(s->client, 20 * MS);
	s->abandoned |= !resolve_waits(s);
	if (s->abandoned)
		return;
	decisions = st_txns_decisions(at_coordinator(s)->txns);
	if (LIST_ENTRY(decisions->prev, struct st_decision, link)->told[0])
		run_fail(s->client->run,
		    "%s: a commit is confirmed before it is logged", s->name);
	crash(s, leader_node(s, l->group_of[l->other]), 3000);
	expect_sum(s, NULL, "2", "a lost Resolve must be repeated");
}

static void
riders_shape(struct fleet_conf *f)
{
	shape(f);
	f->patient = true;
}

static void
riders_work(struct client *c)
{
	static const struct named_script scripts[] = {
	    NAMED_SCRIPT(decide_rides), NAMED_SCRIPT(no_carrier_comes),
	    NAMED_SCRIPT(reader_needs_decide),
	    NAMED_SCRIPT(reader_needs_resolve),
	    NAMED_SCRIPT(waiting_decide_is_lost),
	    NAMED_SCRIPT(waiting_resolve_is_lost)};
	const struct named_script *pick =
	    &scripts[c->run->opts.seed % (sizeof scripts / sizeof *scripts)];

	find_groups(c);
	script_insist(c, pick->name, pick->play, 2 * ROUNDS);
	while (c->run->phase == RUN_WORK)
		client_sleep(c, 1000 * MS);
}

const struct scenario scenario_riders = {
    .name = "riders",
    .claim = "an outcome that waits for a carrier delays no request, and "
	     "survives its leader",
    .clients = 1,
    .faults_not = CHAOS_ALL,
    .think_us = MS,
    .shape = riders_shape,
    .setup = setup,
    .work = riders_work,
    .check = check,
};

/* ---- sequential round trips, in virtual time ---- */

#define TRIP_US     (40u * MS)
#define HOT_COMMITS 12u

/* Opens the connections, and teaches the gateway the leaders. */
static const struct layout *
warm_up(struct script *s, struct script_session *x)
{
	const struct layout *l = choose_keys(s);

	script_run(s, x, add_sql(s, 0));
	script_wait(s, is_resolved, 1000);
	return l;
}

/* Returns `count` blocks that each change `key`, and then the other row. */
static const char *
blocks_sql(const struct script *s, uint32_t key, unsigned count)
{
	struct buf sql;

	buf_init(&sql, s->client->arena);
	while (count--)
		buf_printf(&sql,
		    "BEGIN; UPDATE wide SET v = v + 1 WHERE k = %u; "
		    "UPDATE wide SET v = v + 1 WHERE k = %u; COMMIT; ",
		    key, layout_of(s)->other);
	return buf_cstr(&sql);
}

/* Leaves out the client's own trip. The rounding absorbs the flushes, and a
 * repetition of the script an unusually slow one. */
static void
expect_trips(struct script *s, uint64_t begun_us, unsigned repeats,
    unsigned most, const char *work)
{
	uint64_t us =
	    (world_mono_us(s->client->world) - begun_us - TRIP_US) / repeats;
	unsigned tenths = (unsigned)(us * 10 / TRIP_US);

	sim_trace(s->client->run->sim, "script", "%s takes %u.%u trips", work,
	    tenths / 10, tenths % 10);
	s->abandoned |= tenths >= most * 10 + 5;
	script_wait(s, is_resolved, 1000);
}

static void
count_trips(struct script *s)
{
	struct script_session *x = script_session(s), *y = script_session(s);
	const struct layout *l = warm_up(s, x);
	unsigned commit = s->fleet->conf.driven ? 2 : 3;
	uint64_t begun;

	script_run(s, y, blocks_sql(s, l->neighbor, 1));
	sim_net_conf(s->client->run->sim,
	    &(struct sim_net_conf){
		.latency_us = TRIP_US / 2, .latency_min_us = TRIP_US / 2});
	client_sleep(s->client, 500 * MS);
	for (unsigned i = 0; i < 2; i++) {
		begun = world_mono_us(s->client->world);
		script_run(s, x,
		    arena_printf(s->client->arena,
			"%s SELECT v FROM wide WHERE k = %u",
			blocks_sql(s, l->own, 1), i ? l->own : l->other));
		expect_trips(s, begun, 1, 2 + commit + 2,
		    "a block of two updates, its UNLOCK, and a read after it");
	}
	begun = world_mono_us(s->client->world);
	script_send(s, y, blocks_sql(s, l->neighbor, HOT_COMMITS));
	script_run(s, x, blocks_sql(s, l->own, HOT_COMMITS));
	script_await(s, y);
	expect_trips(s, begun, 2 * HOT_COMMITS, 3, "a commit of a hot row");
}

/* ---- known commits ---- */

/* The Decide is held back, so an answer can only come from the parts. */
static void
expect_at_once(struct script *s, struct script_session *x, const char *value)
{
	client_sleep(s->client, 30 * MS);
	s->abandoned |= !all_prepared(s);
	if (!s->abandoned && x->busy) {
		run_fail(s->client->run, "%s: a request waits for the Decide",
		    s->name);
		s->held.when = NULL;
	}
	script_expect(s, script_await(s, x), value,
	    "a known commit must read as if it were applied");
}

/* By its own clock, the anchor would choose a timestamp below the commit. */
static void
anchor_knows_commit(struct script *s)
{
	struct script_session *writer = begin(s, brings_decide);
	const struct layout *l = layout_of(s);

	script_await(s, writer);
	sim_clock_skew(s->fleet->nodes[l->coordinator].host, -300 * MS);
	script_send(s, writer,
	    arena_printf(s->client->arena,
		"SELECT v FROM wide WHERE k = (SELECT v - 1 + %u FROM wide "
		"WHERE k = %u)",
		l->other, l->own));
	expect_at_once(s, writer, "1");
}

static void
snapshot_between_prepares(struct script *s)
{
	struct script_session *writer = begin(s, is_prepare);
	struct script_session *reader = script_session(s);

	script_wait(s, has_record, 100);
	script_run(s, reader,
	    "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT v FROM one");
	client_sleep(s->client, 10 * MS);
	s->held.when = brings_decide;
	script_await(s, writer);
	script_send(s, reader,
	    arena_printf(s->client->arena, "SELECT v FROM wide WHERE k = %u",
		layout_of(s)->own));
	expect_at_once(s, reader, "0");
}

/* Commits `sql`, and returns a session that has waited for the other row. */
static struct script_session *
commit_before_waiter(struct script *s, const char *sql)
{
	struct script_session *writer = script_session(s);
	struct script_session *waiter = script_session(s);

	script_run(s, writer, "BEGIN");
	script_run(s, writer, sql);
	script_run(s, waiter, "BEGIN");
	script_send(s, waiter,
	    arena_printf(s->client->arena,
		"UPDATE wide SET v = v + 2 WHERE k IN (-1, %u) RETURNING v",
		layout_of(s)->other));
	client_sleep(s->client, 30 * MS);
	s->held.when = brings_decide;
	script_run(s, writer, "COMMIT");
	return waiter;
}

static void
waiter_outlives_coordinator(struct script *s)
{
	const struct layout *l = choose_keys(s);
	struct script_session *waiter = commit_before_waiter(s, add_sql(s, 1));

	expect_at_once(s, waiter, "3");
	crash(s, l->coordinator, 3000);
	script_run(s, waiter, "COMMIT");
	expect_sum(
	    s, NULL, "4", "a recovery must write the version that was read");
}

static void
waiter_meets_another_row(struct script *s)
{
	const struct layout *l = choose_keys(s);
	const char *sql = arena_printf(s->client->arena,
	    "%s; DELETE FROM wide WHERE k = %u; INSERT INTO wide VALUES (%u, "
	    "1)",
	    add_sql(s, 1), l->other, l->other);
	struct script_session *waiter = commit_before_waiter(s, sql);

	client_sleep(s->client, 30 * MS);
	s->held.when = NULL;
	script_expect(s, script_await(s, waiter), "no row",
	    "an UPDATE must skip a row that was deleted");
}

static void
count_and_play(struct client *c, const struct named_script *all, size_t n)
{
	const struct named_script *pick = &all[c->run->opts.seed % n];

	find_groups(c);
	script_insist(c, "count_trips", count_trips, ROUNDS);
	script_insist(c, pick->name, pick->play, 2 * ROUNDS);
	while (c->run->phase == RUN_WORK)
		client_sleep(c, 1000 * MS);
}

static void
leased_shape(struct fleet_conf *f)
{
	shape(f);
	f->beat_us = 100 * MS;
	f->leader_lease_us = 1000 * MS;
}

static void
known_work(struct client *c)
{
	static const struct named_script scripts[] = {
	    NAMED_SCRIPT(anchor_knows_commit),
	    NAMED_SCRIPT(snapshot_between_prepares),
	    NAMED_SCRIPT(waiter_outlives_coordinator),
	    NAMED_SCRIPT(waiter_meets_another_row)};

	count_and_play(c, scripts, sizeof scripts / sizeof *scripts);
}

const struct scenario scenario_known = {
    .name = "known",
    .claim = "reads by key and row locks do not wait for Decide and Resolve",
    .clients = 1,
    .faults_not = CHAOS_ALL,
    .think_us = MS,
    .shape = leased_shape,
    .setup = setup,
    .work = known_work,
    .check = check,
};

/* ---- commits that the gateway drives ---- */

static bool
is_gateways_prepare(const struct script *s, const struct script_frame *f)
{
	(void)s;
	return f->second_gateway && f->kind == CL_MSG_PREPARE;
}

static bool
is_gateways_record(const struct script *s, const struct script_frame *f)
{
	(void)s;
	return f->second_gateway && f->kind == CL_MSG_COMMIT;
}

static bool
is_gateways_report(const struct script *s, const struct script_frame *f)
{
	return f->kind == CL_MSG_UNLOCK && has_record(s);
}

static bool
is_participants_answer(const struct script *s, const struct script_frame *f)
{
	return f->second_gateway && f->kind == CL_MSG_PROPOSED &&
	       f->from != layout_of(s)->coordinator;
}

static struct script_session *
drive_until(struct script *s,
    bool (*held)(const struct script *s, const struct script_frame *f),
    bool (*met)(const struct script *s))
{
	struct script_session *writer = script_session(s);

	(void)warm_up(s, writer);
	script_run(s, writer, "SET statement_timeout = '5s'");
	s->held.when = held;
	script_send(s, writer, add_sql(s, 1));
	script_wait(s, met, 100);
	client_sleep(s->client, 20 * MS);
	return writer;
}

static void
report_is_lost(struct script *s)
{
	struct script_session *reader = script_at_first_gateway(s);

	script_await(s, drive_until(s, is_gateways_report, all_prepared));
	s->abandoned |= !all_prepared(s);
	fleet_crash_gateway(&s->fleet->gateways[1], false, 1000 * MS);
	expect_sum(s, reader, "2", "an acknowledged commit must be recovered");
}

static void
gateway_dies_halfway(struct script *s)
{
	struct script_session *reader = script_at_first_gateway(s);

	(void)drive_until(s, is_gateways_prepare, has_record);
	fleet_crash_gateway(&s->fleet->gateways[1], false, 1000 * MS);
	expect_sum(s, reader, "0", "a commit that lacks a part must abort");
}

/* A reader ends the attempt while one of its requests is held back. */
static void
overtake(struct script *s, struct script_session *writer)
{
	expect_sum(s, script_at_first_gateway(s), "0",
	    "a commit that lacks a part must abort");
	s->held.when = NULL;
	script_await(s, writer);
	expect_sum(s, NULL, "2", "the next attempt must commit");
}

static void
record_follows_abort(struct script *s)
{
	overtake(s, drive_until(s, is_gateways_record, has_part));
}

static void
prepare_follows_veto(struct script *s)
{
	overtake(s, drive_until(s, is_gateways_prepare, has_record));
}

/* The gateway gives up an attempt that a recovery has committed. */
static void
give_up_after(struct script *s, uint64_t ms, int32_t drift_ppm)
{
	struct script_session *reader = script_at_first_gateway(s);
	struct script_session *writer =
	    drive_until(s, is_participants_answer, all_prepared);

	sim_clock_drift(s->fleet->gateways[1].host, drift_ppm);
	expect_sum(s, reader, "2", "a prepared commit must be recovered");
	client_sleep(s->client, ms / 2 * MS);
	/* A round brings the gateway the cluster's time. */
	script_send(s, script_session(s), "SELECT pg_export_snapshot()");
	client_sleep(s->client, ms / 2 * MS);
	s->held.when = NULL;
	while (writer->busy)
		client_sleep(s->client, MS);
	if (!s->abandoned && writer->result.status == SIM_PG_ERROR)
		run_fail(s->client->run, "%s: a commit is reported as failed",
		    s->name);
	client_sleep(s->client, 2000 * MS);
	expect_sum(s, NULL, "2", "a recovered commit must not be repeated");
}

static void
abort_follows_recovery(struct script *s)
{
	give_up_after(s, 2500, 0);
}

/* The gateway's clock is so slow that it gives up after the deadline. */
static void
decision_is_forgotten(struct script *s)
{
	give_up_after(s, 21000, -900000);
}

static void
driven_shape(struct fleet_conf *f)
{
	leased_shape(f);
	f->driven = true;
	f->decision_age_us = 1000 * MS;
}

static void
driven_work(struct client *c)
{
	static const struct named_script scripts[] = {
	    NAMED_SCRIPT(decision_is_forgotten), NAMED_SCRIPT(report_is_lost),
	    NAMED_SCRIPT(gateway_dies_halfway),
	    NAMED_SCRIPT(record_follows_abort),
	    NAMED_SCRIPT(prepare_follows_veto),
	    NAMED_SCRIPT(abort_follows_recovery)};

	count_and_play(c, scripts, sizeof scripts / sizeof *scripts);
}

const struct scenario scenario_driven = {
    .name = "driven",
    .claim = "a commit whose Prepares the gateway sends takes two round trips, "
	     "and survives that gateway",
    .clients = 1,
    .faults_not = CHAOS_ALL,
    .think_us = MS,
    .shape = driven_shape,
    .setup = setup,
    .work = driven_work,
    .check = check,
};

/* ---- a witness with all parts and no Decide ---- */

static void
witness_shape(struct fleet_conf *f)
{
	shape(f);
	f->witness = true;
	f->gateways = 1;
}

static bool
prepares_unanswered_ev(
    void *arg, struct sim_host *from, struct sim_host *to, struct str frame)
{
	const struct fleet *f = arg;
	struct cur head = cur_of(frame);

	(void)from;
	(void)cur_le32(&head);
	return cur_le16(&head) != CL_MSG_PROPOSED || to == f->gateways[0].host;
}

static bool
witness_has_parts(const struct fleet *f)
{
	for (uint16_t g = 0; g < GROUPS; g++)
		if (!applied_parts(replica(&f->nodes[0], g)))
			return false;
	return true;
}

/* The lost coordinator may have aborted, and its client may know that. */
static void
witness_work(struct client *c)
{
	struct fleet *f = c->run->fleet;
	struct script s = {.client = c, .fleet = f};
	struct script_session *writer = script_session(&s);

	writer->client.by_gateway = 1;
	client_sleep(c, 15000 * MS);
	while (!mirrored_whole(c->run))
		client_sleep(c, MS);
	sim_net_gate(c->run->sim, prepares_unanswered_ev, f);
	script_send(&s, writer, "UPDATE wide SET v = 1");
	while (writer->busy && !witness_has_parts(f))
		client_sleep(c, MS);
	if (!writer->busy)
		run_fail(c->run, "the witness never had all parts");
	fleet_crash_gateway(&f->gateways[0], false, 0);
	fleet_rebuild(f);
	sim_net_gate(c->run->sim, NULL, NULL);
	while (writer->busy || c->run->phase == RUN_WORK)
		client_sleep(c, 1000 * MS);
	client_leave(&writer->client);
}

static void
witness_check(struct client *c)
{
	struct sim_pg_result r;

	if (client_insist(c, &r, "SELECT k FROM wide WHERE v = 0") &&
	    r.n_rows != KEYS)
		run_fail(c->run, "the new cluster has committed a transaction "
				 "without a Decide");
}

const struct scenario scenario_parallel_witness = {
    .name = "parallel_witness",
    .claim = "a cluster built from a witness aborts undecided parallel commits",
    .clients = 1,
    .faults_not = CHAOS_ALL,
    .think_us = MS,
    .shape = witness_shape,
    .setup = create_table,
    .work = witness_work,
    .check = witness_check,
};
