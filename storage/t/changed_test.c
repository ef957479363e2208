/* The record of changed tables, and the sweeper's use of it beside more tables
 * than take their turn in one sweep. */
#include "regress/lib/cu.h"
#include "storage/rows/history.h"
#include "storage/sweep.h"
#include "storage/t/node_rig.h"

#define TABLES    600u
#define SECOND_US UINT64_C(1000000)

static struct node_rig nr;
static struct cl_table tables[TABLES];

/* Sorts the set, returns its ids as text, and empties it. */
static const char *
taken(struct st_id_set *s)
{
	const char *text = "";

	st_id_set_sort(s);
	for (uint32_t i = 0; i < s->n; i++)
		text = arena_printf(s->arena, "%s%u", text, s->ids[i]);
	s->n = 0;
	return text;
}

#define CHECK_IDS(set, text) CHECK(strcmp(taken(set), text) == 0)

static void
the_record_knows_every_write_above_its_floor(void)
{
	struct arena *a = arena_new(NULL, "test");
	struct st_changed *c = st_changed_new(a);
	struct st_id_set s = {.arena = a};

	CHECK(!st_changed_since(c, 1000, &s));
	st_changed_start(c, 10, true);
	CHECK(!st_changed_since(c, 9, &s));
	/* Groups apply their entries in no common order. */
	st_changed_note(c, 1, 40);
	st_changed_note(c, 2, 20);
	st_changed_note(c, 3, 30);
	st_changed_note(c, 2, 15);
	CHECK(st_changed_since(c, 10, &s));
	CHECK_IDS(&s, "123");
	CHECK(st_changed_since(c, 30, &s));
	CHECK_IDS(&s, "1");
	st_changed_make_due(c, 4);
	st_changed_due(c, 25, &s);
	CHECK_IDS(&s, "24");
	st_changed_pruned(c, 2, 25, false);
	st_changed_pruned(c, 4, 25, true);
	st_changed_due(c, 25, &s);
	CHECK_IDS(&s, "");
	CHECK(!st_changed_since(c, 19, &s));
	CHECK(st_changed_since(c, 20, &s));
	CHECK_IDS(&s, "13");
	st_changed_installed(c, 35);
	CHECK(!st_changed_since(c, 34, &s));
	arena_free(a);
}

static void
a_reader_gets_each_write_twice(void)
{
	static const char *const expected[] = {"12", "12", "2", ""};
	struct arena *a = arena_new(NULL, "test");
	struct st_changed *c = st_changed_new(a);
	struct st_changed_reader r = {0, 0};
	struct st_id_set s = {.arena = a};

	st_changed_note(c, 1, 10);
	for (size_t i = 0; i < sizeof expected / sizeof *expected; i++) {
		if (i < 2)
			st_changed_note(c, 2, 10);
		st_changed_read(c, &r, &s);
		CHECK_IDS(&s, expected[i]);
	}
	arena_free(a);
}

/* ---- the sweeper ---- */

struct pruned {
	cl_stamp above;
	uint32_t n;
};

static void
count_pruned_job(struct kv *kv, void *arg)
{
	struct pruned *p = arg;

	p->n = 0;
	for (uint32_t i = 0; i < TABLES; i++)
		p->n += st_history_horizon(nr.node->history, kv, tables[i].id) >
			p->above;
}

/* The tables whose history has been pruned beyond that stamp. */
static uint32_t
count_pruned(cl_stamp above)
{
	struct pruned p = {above, 0};

	engine_run(nr.node->engine, ENGINE_LANE_ANY, ENGINE_READ,
	    count_pruned_job, &p);
	return p.n;
}

static bool
has_rows(const struct cl_table *t)
{
	struct cl_counts counts;

	MUST(!st_counts(nr.node, nr.r.arena, t->id, 0, &counts));
	return counts.n_tables > 0;
}

static void
write_all(void)
{
	for (uint32_t i = 0; i < TABLES; i++)
		MUST(NR_DO(&nr, .table = &tables[i], .id = 1, .v = "v") ==
		     CL_APPLIED);
}

static void
outlast_retention(void)
{
	rig_sleep(&nr.r, nr.conf.history_retention_us + 60 * SECOND_US);
}

static void
sweep_many_tables(struct rig *r)
{
	cl_stamp before;

	nr.conf.sweep_interval_us = 24 * 3600 * SECOND_US;
	nr.conf.history_retention_us = 10 * SECOND_US;
	nr_node(&nr);
	for (uint32_t i = 0; i < TABLES; i++) {
		tables[i] = *nr_table(&nr, arena_printf(r->arena, "t%u", i));
		cl_catalog_keep(
		    cl_catalog_ref(nr.node->catalog.snap), r->arena);
	}
	outlast_retention();
	st_sweep(nr.node);

	before = st_now(nr.node);
	write_all();
	outlast_retention();
	st_sweep(nr.node);
	CHECK(count_pruned(before) == TABLES);

	/* A new process has no record of these writes. */
	before = st_now(nr.node);
	write_all();
	nr_node_stop(&nr);
	nr_node(&nr);
	outlast_retention();
	st_sweep(nr.node);
	CHECK(count_pruned(before) == TABLES);

	/* No turn covers both. */
	nr_drop_table(&nr, tables[1].id);
	nr_drop_table(&nr, tables[TABLES - 2].id);
	outlast_retention();
	st_sweep(nr.node);
	CHECK(!has_rows(&tables[1]) && !has_rows(&tables[TABLES - 2]));
	CHECK(has_rows(&tables[0]) && has_rows(&tables[TABLES - 1]));
	CHECK(count_pruned(before) == TABLES - 2);
}

static void
one_sweep_finds_all_work_among_many_tables(void)
{
	nr_run(&nr, 1, sweep_many_tables);
}

CU_MAIN("changed",
    {"the_record_knows_every_write_above_its_floor",
	the_record_knows_every_write_above_its_floor},
    {"a_reader_gets_each_write_twice", a_reader_gets_each_write_twice},
    {"one_sweep_finds_all_work_among_many_tables",
	one_sweep_finds_all_work_among_many_tables})
