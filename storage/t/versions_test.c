/* Raw scans: rows as of a stamp, all versions of an interval, and the tables
 * that a node keeps after a drop. */
#include <stdlib.h>

#include "cluster/feature.h"
#include "cluster/row.h"
#include "cluster/shape.h"
#include "regress/lib/cu.h"
#include "storage/rows/history.h"
#include "storage/rows/history_copy.h"
#include "storage/runtime/catalog.h"
#include "storage/runtime/dropped.h"
#include "storage/runtime/holds.h"
#include "storage/runtime/record.h"
#include "storage/sweep.h"
#include "storage/t/node_rig.h"

#define SLOTS        8
#define GROUPS       3
#define KEYS         300
#define VERSIONS_MAX 4000
#define HOUR_US      3600000000u
/* Longer than an epoch of the history, which is pruned by epochs. */
#define EPOCH_US 5000000u

struct version {
	int64_t id;
	cl_stamp stamp;
	struct str key, value; /* the value is empty for a tombstone */
	bool met;
};

static struct node_rig nr;
static struct cl_table table;
static struct version model[VERSIONS_MAX];
static uint32_t n_model;
static bool live[KEYS];
static void (*body)(void);
static enum engine_mem_space space;

/* So that jobs are run again from their start. */
static bool
conflicts_sometimes(void *arg)
{
	static unsigned jobs;

	(void)arg;
	return ++jobs % 7 == 0;
}

static enum engine_mem_space
space_of(void *arg)
{
	(void)arg;
	return space;
}

static void
run_body(struct rig *r)
{
	const struct cl_table *t;

	space = ENGINE_MEM_ROOM;
	r->hooks.space = space_of;
	r->hooks.conflict = conflicts_sometimes;
	nr_node(&nr);
	t = nr_table(&nr, "t");
	cl_catalog_keep(cl_catalog_ref(nr.node->catalog.snap), r->arena);
	table = *t;
	n_model = 0;
	memset(live, 0, sizeof live);
	body();
}

/* In a plain and in a ranged placement. */
static void
at_level(uint32_t level, void (*fn)(void))
{
	body = fn;
	for (uint32_t groups = 0; groups <= GROUPS; groups += GROUPS) {
		nr_start(&nr, RIG_MEM, SLOTS);
		nr.groups = groups;
		nr.conf.level = level;
		rig_run(&nr.r, run_body);
		nr_stop(&nr);
	}
}

static void
in_both_layouts(void (*fn)(void))
{
	at_level(CL_LEVEL_9, fn);
}

/* With v NULL it deletes the row. Returns the version's stamp. */
static cl_stamp
write_row(int64_t id, const char *v)
{
	struct nr_op op = {.table = &table, .id = id, .v = v, .n = n_model};
	struct version *x = &model[n_model];
	struct cl_proposed out;
	uint16_t group;

	MUST(n_model < VERSIONS_MAX && nr_do(&nr, &op, &out) == CL_APPLIED);
	*x = (struct version){id, out.stamp, nr_key(&nr, &table, id, &group),
	    v ? nr_row(&nr, &table, id, v, n_model) : STR_NONE, false};
	n_model++;
	live[id] = v != NULL;
	return out.stamp;
}

static cl_stamp
write_randomly(int count)
{
	cl_stamp last = 0;

	while (count--) {
		int64_t id = rand() % (rand() % 4 ? KEYS : 5);

		last = write_row(id, live[id] && rand() % 3 == 0 ? NULL : "v");
	}
	return last;
}

static void
hold(cl_stamp stamp, uint64_t lasts_us)
{
	st_hold_serve(nr.node, &(struct cl_history_hold){.id = 1,
				   .stamp = stamp,
				   .lasts_us = lasts_us,
				   .keeps_dropped = 1});
}

/* ---- scans ---- */

struct raw {
	cl_stamp since, until;
	uint32_t bytes;
	uint8_t flags;         /* besides CL_SCAN_VERSIONS */
	void (*between)(void); /* two pages */
	/* Out. */
	uint8_t reason;
	char sqlstate[6];
	cl_stamp exact_from;
	uint32_t rows;
	uint64_t scanned;
};

static struct version *
version_of(const struct cl_row *row)
{
	struct cl_row_head h;
	struct version *x = model;

	MUST(cl_row_head(row->value, &h));
	while (x < model + n_model && x->stamp != h.stamp)
		x++;
	MUST(x < model + n_model && str_eq(x->key, row->key));
	CHECK(!x->value.len == !!(h.flags & CL_ROW_TOMBSTONE));
	CHECK(!x->value.len || str_eq(str_skip(x->value, CL_ROW_HEADER),
				   str_skip(row->value, CL_ROW_HEADER)));
	return x;
}

/* Marks the versions of a page. Those of a key are adjacent, newest first. */
static void
take_page(struct raw *r, const struct cl_page *p, bool *keys_met)
{
	const struct version *last = NULL;

	for (uint32_t i = 0; i < p->n_rows; i++) {
		struct version *x = version_of(&p->rows[i]);

		CHECK(last && last->id == x->id ? last->stamp > x->stamp
						: !keys_met[x->id]);
		keys_met[x->id] = x->met = true;
		last = x;
	}
	r->rows += p->n_rows;
	r->scanned += p->scanned;
	if (p->exact_from > r->exact_from)
		r->exact_from = p->exact_from;
}

static void
scan(struct raw *r)
{
	const struct cl_placement *p =
	    cl_catalog_placement(nr.node->catalog.snap, CL_PLACEMENT_DEFAULT);
	struct cl_slot_ref slots[SLOTS];
	struct cl_scan m = {.placement = p->id,
	    .slots = slots,
	    .n_slots = p->n_slots,
	    .table = table.id,
	    .flags = CL_SCAN_VERSIONS | r->flags,
	    .bytes = r->bytes,
	    .snapshot = r->until,
	    .since = r->since};
	struct st_scan_ask ask = {
	    .node = nr.node, .arena = nr.r.arena, .m = &m};
	struct cl_page page = {.done = 0};
	bool keys_met[KEYS] = {false};

	for (uint32_t i = 0; i < m.n_slots; i++)
		slots[i] = (struct cl_slot_ref){cl_range_id(p, (uint16_t)i), 1};
	for (uint32_t i = 0; i < n_model; i++)
		model[i].met = false;
	while (!page.done && !page.reason) {
		struct err *e;

		ask.deadline_us = world_mono_us(nr.r.world) + 5000000;
		e = st_scan(&ask, &page);
		if (e) {
			memcpy(r->sqlstate, e->sqlstate, sizeof r->sqlstate);
			return;
		}
		r->reason = page.reason;
		take_page(r, &page, keys_met);
		ask.resume = page.resume;
		if (!page.done && r->between)
			r->between();
	}
}

/* The stamp of the next version of that key; UINT64_MAX if there is none. */
static cl_stamp
replaced_at(const struct version *x)
{
	for (const struct version *y = x + 1; y < model + n_model; y++)
		if (y->id == x->id)
			return y->stamp;
	return UINT64_MAX;
}

/* Runs the scan, and compares it with the model. */
static struct raw
check(struct raw r)
{
	scan(&r);
	MUST(!r.reason && !r.sqlstate[0]);
	CHECK(!r.exact_from ||
	      (r.exact_from > r.since && r.exact_from <= r.until));
	for (const struct version *x = model; x < model + n_model; x++) {
		cl_stamp next = replaced_at(x);
		bool within = x->stamp > r.since && x->stamp <= r.until;
		bool wanted =
		    within && (r.since || (x->value.len && next > r.until));

		MUST(x->met == wanted || (wanted && next <= r.exact_from));
	}
	return r;
}

static uint8_t
refusal(cl_stamp since, cl_stamp until)
{
	struct raw r = {.since = since, .until = until};

	scan(&r);
	CHECK(!r.sqlstate[0]);
	return r.reason;
}

/* ---- versions ---- */

static void
write_a_few(void)
{
	write_randomly(2);
}

static void
random_intervals(void)
{
	srand(24);
	write_randomly(600);
	for (int i = 0; i < 24; i++) {
		uint32_t to = 1 + (uint32_t)rand() % (n_model - 1);
		struct raw r = {.until = model[to].stamp,
		    .since = i % 4 ? model[(uint32_t)rand() % to].stamp : 0,
		    .bytes = i % 3 ? 1024 : 0,
		    .between = i % 2 ? write_a_few : NULL};

		CHECK(!check(r).exact_from);
	}
}

static void
a_scan_returns_each_version_of_its_interval(void)
{
	in_both_layouts(random_intervals);
}

static void
few_changes(void)
{
	cl_stamp since, until;

	srand(25);
	since = write_randomly(400);
	CHECK(check((struct raw){.since = since, .until = since + 1}).scanned ==
	      0);
	write_row(7, "a");
	write_row(8, "b");
	until = write_row(7, NULL);
	write_row(9, "later");
	CHECK(check((struct raw){.since = since, .until = until}).scanned == 2);
}

static void
a_scan_reads_only_the_keys_that_changed(void)
{
	in_both_layouts(few_changes);
}

static void
prune_job(struct kv *kv, void *arg)
{
	struct arena *a = arena_new(NULL, "prune");

	while (st_history_prune(kv, a, table.id, *(cl_stamp *)arg))
		;
	arena_free(a);
}

static void
pruned_history(void)
{
	cl_stamp since, early, cut, until;
	struct raw r;

	srand(26);
	since = write_randomly(100);
	early = write_randomly(100);
	write_randomly(200);
	rig_sleep(&nr.r, EPOCH_US);
	cut = st_now(nr.node);
	rig_sleep(&nr.r, EPOCH_US);
	until = write_randomly(100);
	write_randomly(50);
	engine_run(
	    nr.node->engine, ST_LANE_META, ENGINE_WRITE, prune_job, &cut);
	r = check((struct raw){.since = since, .until = until, .bytes = 1024});
	CHECK(r.exact_from && r.exact_from <= cut);
	CHECK(!check((struct raw){.since = cut, .until = until}).exact_from);
	CHECK(refusal(since, early) == CL_REFUSE_TOO_OLD);
	CHECK(refusal(0, early) == CL_REFUSE_TOO_OLD);
}

static void
net_changes_outlast_the_history(void)
{
	in_both_layouts(pruned_history);
}

static void
forgotten_tombstone(void)
{
	cl_stamp since = write_row(1, "a"), deleted = write_row(1, NULL);
	struct raw r = {.since = since};

	hold(since, 2 * (uint64_t)HOUR_US);
	rig_sleep(&nr.r, HOUR_US / 4);
	r.until = write_row(2, "b");
	CHECK(check(r).rows == 2);
	hold(since, 0);
	rig_sleep(&nr.r, HOUR_US / 4);
	r.until = write_row(2, "c");
	scan(&r);
	CHECK(r.reason == CL_REFUSE_TOO_OLD && r.exact_from == deleted);
	check((struct raw){.since = deleted, .until = r.until});
}

static void
a_forgotten_delete_is_refused(void)
{
	in_both_layouts(forgotten_tombstone);
}

static void
renewed_late(void)
{
	struct raw r = {.since = write_row(1, "a")};

	hold(r.since, HOUR_US);
	write_row(1, "b");
	r.until = write_row(1, NULL);
	rig_sleep(&nr.r, HOUR_US / 4);
	nr_node_stop(&nr);
	nr_node(&nr);
	rig_sleep(&nr.r, HOUR_US / 60);
	hold(r.since, HOUR_US);
	rig_sleep(&nr.r, HOUR_US / 4);
	r = check(r);
	CHECK(r.rows == 2 && !r.exact_from);
}

static void
a_restarted_node_waits_for_its_holds(void)
{
	in_both_layouts(renewed_late);
}

static void
large_versions(void)
{
	enum { LENGTH = 200000 };
	char *text = memset(arena_alloc(nr.r.arena, LENGTH + 1), 'x', LENGTH);
	struct raw r = {.since = write_row(1, "a")};

	for (int i = 0; i < 16; i++)
		r.until = write_row(1, text);
	scan(&r);
	CHECK_STR(r.sqlstate, ERRCODE_CARDINALITY_VIOLATION);
	CHECK(check((struct raw){.since = r.since, .until = model[8].stamp})
		  .rows == 8);
	CHECK(check((struct raw){.since = model[8].stamp, .until = r.until})
		  .rows == 8);
}

static void
too_many_versions_need_a_shorter_interval(void)
{
	in_both_layouts(large_versions);
}

static void
wrong_requests(void)
{
	cl_stamp t = write_row(1, "a");
	struct raw wrong[] = {{.until = 0}, {.until = CL_SNAPSHOT_NEW},
	    {.since = t, .until = t}, {.until = t, .flags = CL_SCAN_ORDERED},
	    {.since = 2, .until = t, .flags = CL_SCAN_COUNT}};

	for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++) {
		scan(&wrong[i]);
		CHECK_STR(wrong[i].sqlstate, ERRCODE_PROTOCOL_VIOLATION);
	}
	table.id += 100;
	CHECK(refusal(0, t) == CL_REFUSE_CATALOG);
}

static void
a_malformed_request_is_rejected(void)
{
	in_both_layouts(wrong_requests);
}

static void
deleted_on_a_low_disk(void)
{
	cl_stamp written = write_row(1, "v");

	space = ENGINE_MEM_LOW;
	write_row(1, NULL);
	space = ENGINE_MEM_ROOM;
	CHECK(refusal(0, written) == CL_REFUSE_TOO_OLD);
}

static void
a_write_without_history_raises_the_horizon(void)
{
	in_both_layouts(deleted_on_a_low_disk);
}

/* ---- copied history ---- */

struct copying {
	struct st_history_range range;
	struct cl_history_page pages[VERSIONS_MAX];
	uint32_t n;
};

static void
export_job(struct kv *kv, void *arg)
{
	struct copying *c = arg;

	st_history_export(
	    nr.node->history, kv, &c->range, 0, 150, &c->pages[c->n]);
}

/* Returns whether more pages follow. */
static bool
export_page(struct copying *c)
{
	MUST(c->n < VERSIONS_MAX);
	engine_run(nr.node->engine, ST_LANE_META, ENGINE_READ, export_job, c);
	MUST(st_history_page_is_valid(&c->pages[c->n], c->range.upto));
	c->range.from = c->pages[c->n++].next;
	return c->range.from.len > 0;
}

/* Imports all pages as one, so that the next export has to divide its lists. */
static void
replace_job(struct kv *kv, void *arg)
{
	struct copying *c = arg;
	struct cl_history_page all = {.versions = NEW_N(c->range.arena,
					  struct cl_old_version, VERSIONS_MAX)};

	for (const struct cl_history_page *p = c->pages; p < c->pages + c->n;
	     p++)
		for (uint32_t i = 0; i < p->n_versions; i++)
			all.versions[all.n_versions++] = p->versions[i];
	st_history_clear(kv, &c->range);
	st_history_import(nr.node->history, kv, &c->range, &all);
}

static struct copying *
copying_of(uint16_t group, cl_stamp upto)
{
	struct copying *c = NEW(nr.r.arena, struct copying);

	c->range = (struct st_history_range){.arena = nr.r.arena,
	    .catalog = st_catalog_pin(nr.node, nr.r.arena),
	    .gid = {table.placement, group, 1},
	    .upto = upto};
	return c;
}

static void
copied(void)
{
	struct raw r = {.bytes = 1024};
	uint32_t pages[GROUPS] = {0};

	srand(29);
	r.since = write_randomly(100);
	r.until = write_randomly(300);
	for (uint16_t i = 0; i < 3 * GROUPS; i++) {
		struct copying *c = copying_of(i % GROUPS, r.until);

		while (export_page(c))
			continue;
		/* Repeated moves must not multiply the records. */
		CHECK(c->n > 1 && (i < GROUPS || c->n == pages[i % GROUPS]));
		pages[i % GROUPS] = c->n;
		engine_run(nr.node->engine, ST_LANE_META, ENGINE_WRITE,
		    replace_job, c);
	}
	CHECK(!check(r).exact_from);
}

static void
pruned_between_pages(void)
{
	struct copying *c = copying_of(0, write_randomly(200));

	MUST(export_page(c));
	CHECK(!c->pages[0].n_horizons);
	rig_sleep(&nr.r, HOUR_US / 6);
	CHECK(!export_page(c) && c->pages[1].n_horizons == 1 &&
	      c->pages[1].horizons->stamp >= c->range.upto);
}

static void
a_copy_of_the_history_has_each_version_above_its_horizon(void)
{
	in_both_layouts(copied);
	in_both_layouts(pruned_between_pages);
}

/* ---- dropped tables ---- */

static bool
has_rows(void)
{
	struct cl_counts counts;

	MUST(!st_counts(nr.node, nr.r.arena, table.id, 0, &counts));
	return counts.n_tables > 0;
}

/* Fills the table, and drops it under a hold. */
static struct raw
drop_under_hold(void)
{
	struct raw r = {.bytes = 1024};

	srand(27);
	r.since = write_randomly(100);
	hold(r.since, HOUR_US);
	r.until = write_randomly(200);
	nr_drop_table(&nr, table.id);
	st_sweep(nr.node);
	return r;
}

static void
release_hold(void)
{
	hold(st_now(nr.node) + CL_STAMP_OF_MS(1000), HOUR_US);
	st_sweep(nr.node);
}

static void
kept_then_purged(void)
{
	struct raw r = drop_under_hold();

	rig_sleep(&nr.r, HOUR_US / 4);
	CHECK(!check(r).exact_from);
	r.since = 0;
	check(r);
	CHECK(has_rows());
	r.between = release_hold;
	scan(&r);
	CHECK(r.rows > 0 && r.reason == CL_REFUSE_DROPPED);
	CHECK(!has_rows());
	CHECK(refusal(model[0].stamp, r.until) == CL_REFUSE_DROPPED);
}

static void
a_hold_keeps_a_dropped_table(void)
{
	in_both_layouts(kept_then_purged);
	at_level(CL_LEVEL_8, kept_then_purged);
}

static void
low_disk(void)
{
	struct raw r = drop_under_hold();

	space = ENGINE_MEM_LOW;
	st_sweep(nr.node);
	space = ENGINE_MEM_ROOM;
	CHECK(!has_rows());
	CHECK(refusal(r.since, r.until) == CL_REFUSE_DROPPED);
}

static void
a_low_disk_ends_the_keeping(void)
{
	in_both_layouts(low_disk);
}

static bool
is_complete(uint32_t id, uint32_t placement, uint16_t group)
{
	const struct cl_placement *p =
	    cl_catalog_placement(nr.node->catalog.snap, placement);

	return st_dropped_is_complete(
	    nr.node, id, placement, cl_group_span(p, group));
}

static void
resynchronized(void)
{
	uint32_t later = nr_table(&nr, "later")->id;
	struct raw r = drop_under_hold();

	st_dropped_spoil(nr.node, (struct st_gid){CL_PLACEMENT_CATALOG, 0, 1});
	check(r);
	st_dropped_spoil(nr.node, (struct st_gid){CL_PLACEMENT_DEFAULT, 1, 1});
	CHECK(is_complete(table.id, CL_PLACEMENT_DEFAULT, 0));
	CHECK(!is_complete(table.id, CL_PLACEMENT_DEFAULT, 1));
	CHECK(is_complete(table.id, CL_PLACEMENT_DEFAULT, 2));
	nr_drop_table(&nr, later);
	CHECK(is_complete(later, CL_PLACEMENT_DEFAULT, 1));
	CHECK(refusal(r.since, r.until) == CL_REFUSE_DROPPED);
}

static void
restarted(void)
{
	struct raw r = drop_under_hold();

	nr_node_stop(&nr);
	nr_node(&nr);
	hold(r.since, HOUR_US);
	CHECK(refusal(r.since, r.until) == CL_REFUSE_DROPPED);
	CHECK(refusal(0, r.until) == CL_REFUSE_DROPPED);
}

static void
a_dropped_table_is_not_read_without_evidence(void)
{
	at_level(CL_LEVEL_8, resynchronized);
	at_level(CL_LEVEL_8, restarted);
}

static void
restarted_twice(void)
{
	struct raw r = drop_under_hold();
	struct str record;

	nr_node_stop(&nr);
	nr_node(&nr);
	st_sweep(nr.node);
	CHECK(!check(r).exact_from);
	MUST(st_record_get(nr.node, STR("h"), nr.r.arena, &record));
	CHECK(record.len == 10 && record.p[0] == 1 && record.p[9] == 1);
	space = ENGINE_MEM_LOW;
	st_sweep(nr.node);
	space = ENGINE_MEM_ROOM;
	nr_node_stop(&nr);
	nr_node(&nr);
	CHECK(refusal(0, r.until) == CL_REFUSE_DROPPED);
}

static void
a_restart_keeps_a_dropped_table_unless_it_was_purged(void)
{
	in_both_layouts(restarted_twice);
}

static void
restart_and_wait(uint64_t us)
{
	nr_node_stop(&nr);
	nr_node(&nr);
	rig_sleep(&nr.r, us);
	st_sweep(nr.node);
}

static void
unrenewed(void)
{
	struct raw r = drop_under_hold();
	struct str record;

	hold(r.since, HOUR_US / 4);
	st_sweep(nr.node);
	MUST(st_record_get(nr.node, STR("a"), nr.r.arena, &record));
	CHECK(record.len == 25 &&
	      str_has_prefix(record, STR("\1\1\0\0\0\0\0\0\0")));
	for (int i = 0; i < 2; i++) {
		restart_and_wait(HOUR_US / 10);
		CHECK(st_holds_lowest(nr.node) == r.since);
		CHECK(!check(r).exact_from);
	}
	restart_and_wait(HOUR_US / 10);
	CHECK(refusal(0, r.until) == CL_REFUSE_DROPPED);
	restart_and_wait(1);
	CHECK(st_holds_placed(nr.node).stamp == UINT64_MAX);
}

static void
a_long_hold_outlasts_restarts_until_it_expires(void)
{
	at_level(CL_FEATURE_STORED_HOLDS, unrenewed);
}

static void
ended_between_sweeps(void)
{
	cl_stamp stamp = write_row(1, "v");

	hold(stamp, HOUR_US / 4);
	st_sweep(nr.node);
	restart_and_wait(1);
	CHECK(st_holds_placed(nr.node).dropped == stamp);
	hold(0, 0);
	restart_and_wait(1);
	CHECK(st_holds_placed(nr.node).dropped == UINT64_MAX);
}

static void
a_restart_does_not_bring_back_an_ended_hold(void)
{
	at_level(CL_FEATURE_STORED_HOLDS, ended_between_sweeps);
}

/* Gives the empty table a placement that no other one can adopt it from. */
static uint32_t
pin_table(void)
{
	struct cl_catalog *c = nr.node->catalog.snap;
	struct cl_ddl *d = cl_ddl_new(nr.r.arena, c);
	struct cl_object t = *cl_find(c, CL_TABLE, table.id);
	struct cl_object p = *cl_find(c, CL_PLACEMENT, table.placement);

	p.id = p.u.placement.id = t.u.table.placement =
	    cl_ddl_placement_ids(d, 1);
	cl_placement_pin(&p.u.placement, &nr.node->id.member, 1);
	cl_ddl_create(d, &p);
	cl_ddl_replace(d, &t);
	nr_propose(&nr, d);
	return p.id;
}

static void
own_placement(void)
{
	struct cl_ddl *d;
	uint32_t placement = pin_table();

	hold(st_now(nr.node), HOUR_US);
	d = cl_ddl_new(nr.r.arena, nr.node->catalog.snap);
	cl_ddl_drop(d, CL_TABLE, table.id);
	MUST(cl_ddl_follow(d));
	nr_propose(&nr, d);
	rig_sleep(&nr.r, HOUR_US / 60);
	CHECK(cl_placement_retired(nr.node->catalog.snap, placement));
	CHECK(!cl_placement_gone(nr.node->catalog.snap, placement));
	CHECK(is_complete(table.id, placement, 0));
	CHECK(refusal(0, st_now(nr.node)) == CL_REFUSE_DROPPED);
	release_hold();
	rig_sleep(&nr.r, HOUR_US / 60);
	CHECK(cl_placement_gone(nr.node->catalog.snap, placement));
}

static void
a_kept_table_keeps_its_placement(void)
{
	in_both_layouts(own_placement);
}

/* A node that follows the catalog may skip the versions that have the table. */
static void
skipped_versions(void)
{
	const struct cl_catalog *before = st_catalog_pin(nr.node, nr.r.arena);
	uint32_t brief = nr_table(&nr, "brief")->id;
	uint32_t lasting = nr_table(&nr, "lasting")->id;

	nr_drop_table(&nr, brief);
	CHECK(st_dropped_release(nr.node, UINT64_MAX));
	st_dropped_note(nr.node, before, nr.node->catalog.snap);
	CHECK(is_complete(brief, CL_PLACEMENT_DEFAULT, 0));
	CHECK(!st_dropped_is_kept(nr.node, lasting));
	CHECK(!st_dropped_is_kept(nr.node, table.id));
	st_dropped_spoil(nr.node, (struct st_gid){CL_PLACEMENT_DEFAULT, 1, 1});
	CHECK(!is_complete(brief, CL_PLACEMENT_DEFAULT, 0));
}

static void
a_table_that_a_node_never_saw_is_kept(void)
{
	at_level(CL_LEVEL_8, skipped_versions);
}

CU_MAIN("versions",
    {"a_scan_returns_each_version_of_its_interval",
	a_scan_returns_each_version_of_its_interval},
    {"a_scan_reads_only_the_keys_that_changed",
	a_scan_reads_only_the_keys_that_changed},
    {"net_changes_outlast_the_history", net_changes_outlast_the_history},
    {"a_forgotten_delete_is_refused", a_forgotten_delete_is_refused},
    {"a_restarted_node_waits_for_its_holds",
	a_restarted_node_waits_for_its_holds},
    {"too_many_versions_need_a_shorter_interval",
	too_many_versions_need_a_shorter_interval},
    {"a_malformed_request_is_rejected", a_malformed_request_is_rejected},
    {"a_copy_of_the_history_has_each_version_above_its_horizon",
	a_copy_of_the_history_has_each_version_above_its_horizon},
    {"a_restart_keeps_a_dropped_table_unless_it_was_purged",
	a_restart_keeps_a_dropped_table_unless_it_was_purged},
    {"a_write_without_history_raises_the_horizon",
	a_write_without_history_raises_the_horizon},
    {"a_long_hold_outlasts_restarts_until_it_expires",
	a_long_hold_outlasts_restarts_until_it_expires},
    {"a_restart_does_not_bring_back_an_ended_hold",
	a_restart_does_not_bring_back_an_ended_hold},
    {"a_hold_keeps_a_dropped_table", a_hold_keeps_a_dropped_table},
    {"a_kept_table_keeps_its_placement", a_kept_table_keeps_its_placement},
    {"a_table_that_a_node_never_saw_is_kept",
	a_table_that_a_node_never_saw_is_kept},
    {"a_low_disk_ends_the_keeping", a_low_disk_ends_the_keeping},
    {"a_dropped_table_is_not_read_without_evidence",
	a_dropped_table_is_not_read_without_evidence})
