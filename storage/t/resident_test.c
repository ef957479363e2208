/* The runner of resident units, with scripted units and no engine. */
#include "regress/lib/cu.h"
#include "storage/t/node_rig.h"
#include "storage/task/resident.h"

#define KIND   ST_LOCAL_BACKFILL
#define OTHER  ST_ENTRY_BACKFILL
#define SECOND 1000000u

/* A unit's id is a letter, which each of its pages appends to the trace. */
static struct script {
	uint32_t pages;    /* that are left */
	uint64_t page_us;  /* 0: a whole turn */
	uint64_t delay_us; /* after each page */
	const char *error; /* the SQLSTATE of the next page */
	bool stays;        /* without pages it is idle, and does not end */
	uint64_t idle_us;  /* 0: until it is woken */
	uint64_t plan_us;
	uint64_t busy_us; /* that a plan computes without a wait */
	uint32_t plans;
	bool freed;
	uint64_t last_us; /* when its last page began */
} scripts['z' + 1];

static struct node_rig nr;
static struct st_node *node;
static char trace[256];
static uint32_t surveys;

static uint64_t
now(void)
{
	return world_mono_us(node->world);
}

static void
pass(uint64_t us)
{
	fiber_sleep(node->world, now() + us);
}

static void
survey(struct st_node *n)
{
	(void)n;
	surveys++;
}

static void
freed_ev(void *arg)
{
	((struct script *)arg)->freed = true;
}

static enum st_unit_plan
plan(struct st_task_page *p)
{
	struct script *s = &scripts[p->unit->id];
	bool has_page = s->pages > 0;

	if (!p->unit->state)
		arena_cleanup(p->unit->arena, freed_ev, s);
	p->unit->state = s;
	s->plans++;
	nr.r.now_us += s->busy_us;
	if (s->plan_us)
		pass(s->plan_us);
	if (has_page)
		return ST_UNIT_PAGE;
	if (s->idle_us)
		p->unit->wake_us = now() + s->idle_us;
	return s->stays ? ST_UNIT_IDLE : ST_UNIT_ENDED;
}

static struct err *
page(struct st_task_page *p)
{
	struct script *s = p->unit->state;
	const char *error = s->error;

	MUST(strlen(trace) + 1 < sizeof trace);
	trace[strlen(trace)] = (char)p->unit->id;
	s->last_us = now();
	s->error = NULL;
	pass(s->page_us ? s->page_us : ST_TURN_US);
	if (error)
		return ERR(p->arena, error, "scripted");
	s->pages--;
	*st_resident_progress(p->unit, 70) += 2;
	p->unit->not_before_us = now() + s->delay_us;
	return NULL;
}

static const struct st_resident_def def = {"test", survey, plan};
static const struct st_page_kind kinds[] = {
    {KIND, page, &def}, {OTHER, page, &def}};

/* Capital letters are awaited. */
static void
add(char id, struct script s)
{
	scripts[(int)id] = s;
	(void)st_resident_add(node, KIND, (uint32_t)id, id <= 'Z');
}

static void
stop(void)
{
	node->state = ST_NODE_DRAINING;
	st_residents_wake(node, KIND);
	st_residents_wake(node, OTHER);
	pass(2 * ST_TURN_US);
	CHECK(node->n_fibers == 0);
}

static void (*body)(void);

static void
with_node(struct rig *r)
{
	node = NEW(r->arena, struct st_node);
	node->world = r->world;
	node->arena = arena_new(r->arena, "node");
	node->state = ST_NODE_SERVING;
	cond_init(&node->idle, r->world);
	cond_init(&node->wakeup, r->world);
	for (int i = 0; i < 2; i++) {
		st_residents_init(node, &kinds[i]);
		st_residents_start(node, kinds[i].number);
	}
	body();
	stop();
	arena_free(node->arena);
}

static void
run(void (*fn)(void))
{
	memset(scripts, 0, sizeof scripts);
	memset(trace, 0, sizeof trace);
	surveys = 0;
	body = fn;
	nr_run(&nr, 1, with_node);
}

static bool
trace_becomes(const char *expected)
{
	pass(10 * SECOND);
	return strcmp(trace, expected) == 0;
}

static void
turns(void)
{
	add('a', (struct script){.pages = 4});
	add('b', (struct script){.pages = 2});
	add('c', (struct script){.pages = 5, .page_us = ST_TURN_US / 3 + 1});
	/* Waking a unit that is ready does not change its place. */
	(void)st_resident_add(node, KIND, 'a', false);
	CHECK(trace_becomes("abcccabccaa"));
}

static void
late_start(void)
{
	add('a', (struct script){.pages = 2, .page_us = 1, .plan_us = SECOND});
	add('b', (struct script){.pages = 1});
	CHECK(trace_becomes("aab"));
}

static void
units_take_turns_of_equal_time(void)
{
	run(turns);
	run(late_start);
}

static void
priority(void)
{
	add('a', (struct script){.pages = 2});
	add('b', (struct script){.pages = 2});
	add('X', (struct script){.pages = 3});
	add('Y', (struct script){.pages = 3});
	CHECK(trace_becomes("XYaXYbXYab"));
}

static void
promotion(void)
{
	for (const char *id = "abcd"; *id; id++)
		add(*id, (struct script){.pages = 1});
	pass(ST_TURN_US / 2);
	(void)st_resident_add(node, KIND, 'd', true);
	CHECK(trace_becomes("adbc"));
}

static void
awaited_units_go_first_and_starve_no_other(void)
{
	run(priority);
	run(promotion);
}

static void
side_by_side(void)
{
	add('a', (struct script){.pages = 1, .page_us = SECOND});
	add('b', (struct script){.pages = 1});
	scripts['c'].pages = 2;
	(void)st_resident_add(node, OTHER, 'c', false);
	CHECK(trace_becomes("accb") || !strcmp(trace, "cacb"));
}

static void
each_kind_has_one_page_in_flight(void)
{
	run(side_by_side);
}

static void
delays(void)
{
	uint64_t begun_us = now();

	add('a', (struct script){.pages = 2, .delay_us = SECOND});
	add('b', (struct script){.pages = 3});
	pass(SECOND / 2);
	st_residents_wake(node, KIND);
	(void)st_resident_add(node, KIND, 'a', true);
	CHECK(trace_becomes("abbba"));
	CHECK(scripts['a'].last_us >= begun_us + SECOND);
	CHECK(scripts['a'].last_us < begun_us + SECOND + 2 * ST_TURN_US);
}

static const char *sqlstate;

static void
errors(void)
{
	bool all_wait = !strcmp(sqlstate, ERRCODE_DISK_FULL);
	uint64_t retry_us = now() + ST_RETRY_US;

	add('a', (struct script){.pages = 1, .page_us = 1, .error = sqlstate});
	add('b', (struct script){.pages = 1, .page_us = 1});
	CHECK(trace_becomes("aba"));
	CHECK(scripts['a'].last_us >= retry_us);
	CHECK((scripts['b'].last_us >= retry_us) == all_wait);
}

static void
a_delayed_or_failed_unit_waits_for_its_time(void)
{
	run(delays);
	sqlstate = ERRCODE_CANNOT_CONNECT_NOW;
	run(errors);
	sqlstate = ERRCODE_DISK_FULL;
	run(errors);
}

static void
idling(void)
{
	add('a', (struct script){.stays = true});
	add('b', (struct script){.stays = true, .idle_us = 4 * SECOND});
	pass(10 * SECOND);
	CHECK(scripts['a'].plans == 1 && scripts['b'].plans == 3);
	CHECK(surveys == 2); /* one for each kind */
	scripts['a'].pages = 1;
	st_residents_wake(node, KIND);
	st_residents_wake(node, KIND);
	CHECK(trace_becomes("a") && surveys == 3);
	add('a', (struct script){.pages = 1});
	CHECK(trace_becomes("aa") && surveys == 3);
}

/* The work arrives after `plan` has found none. */
static void
woken_in_turn(void)
{
	add('a', (struct script){.plan_us = SECOND});
	pass(SECOND / 2);
	add('a', (struct script){.pages = 1});
	CHECK(trace_becomes("a"));
}

static void
an_idle_unit_misses_no_wake_up(void)
{
	run(idling);
	run(woken_in_turn);
}

static void
ending(void)
{
	add('a', (struct script){.pages = 3, .stays = true});
	CHECK(trace_becomes("aaa") && !scripts['a'].freed);
	CHECK(st_resident_rows(node, KIND, 'a', 70) == 3);
	CHECK(st_resident_rows(node, KIND, 'a', 69) == 0);
	CHECK(st_resident_rows(node, KIND, 'a', 71) == 0);
	CHECK(st_resident_rows(node, OTHER, 'a', 70) == 0);
	scripts['a'].stays = false;
	st_residents_wake(node, KIND);
	CHECK(trace_becomes("aaa") && scripts['a'].freed);
	CHECK(st_resident_rows(node, KIND, 'a', 70) == 0);
}

static void
a_unit_keeps_its_state_and_progress_until_it_ends(void)
{
	run(ending);
}

static void
stopping(void)
{
	add('a', (struct script){.pages = 100, .page_us = ST_TURN_US / 10});
	add('b', (struct script){.pages = 100});
	pass(ST_TURN_US / 20);
	stop();
	CHECK(trace_becomes("a"));
}

static void
no_page_begins_once_the_node_is_stopping(void)
{
	run(stopping);
}

static void
many_idle_units(void)
{
	uint64_t longest = 0;

	for (int id = 'a'; id <= 'z'; id++)
		add((char)id, (struct script){.stays = true, .busy_us = 1000});
	while (!scripts['z'].plans) {
		uint64_t before = now();

		pass(1);
		if (now() - before > longest)
			longest = now() - before;
	}
	CHECK(longest < 10000);
}

static void
a_pass_over_idle_units_lets_other_fibers_run(void)
{
	run(many_idle_units);
}

CU_MAIN("resident",
    {"a_pass_over_idle_units_lets_other_fibers_run",
	a_pass_over_idle_units_lets_other_fibers_run},
    {"units_take_turns_of_equal_time", units_take_turns_of_equal_time},
    {"awaited_units_go_first_and_starve_no_other",
	awaited_units_go_first_and_starve_no_other},
    {"each_kind_has_one_page_in_flight", each_kind_has_one_page_in_flight},
    {"a_delayed_or_failed_unit_waits_for_its_time",
	a_delayed_or_failed_unit_waits_for_its_time},
    {"an_idle_unit_misses_no_wake_up", an_idle_unit_misses_no_wake_up},
    {"a_unit_keeps_its_state_and_progress_until_it_ends",
	a_unit_keeps_its_state_and_progress_until_it_ends},
    {"no_page_begins_once_the_node_is_stopping",
	no_page_begins_once_the_node_is_stopping})
