/* Runs the balancer against a model of the nodes, in which transfers and moves
 * end at once. A key is a row's number, and the load is even over some rows. */
#include "cluster/balancer.h"
#include "cluster/holders.h"
#include "cluster/key.h"
#include "cluster/loss.h"
#include "cluster/pending.h"
#include "cluster/t/vec.h"
#include "cluster/transfer.h"

#define MB        ((uint64_t)1 << 20)
#define ROW_BYTES MB
#define SHARD     (64 * MB)
#define BUSY      60000ull
#define TABLES    40u
#define NODES_MAX 40u
#define SEEDS     40u

struct table {
	uint32_t rows, hot_rows; /* the first rows are the hot ones */
	uint64_t row_load, tail_load;
	bool wide;
	uint32_t tenant_rows; /* in a family: the rows of each tenant */
};

static struct {
	struct cl_catalog *catalog;
	struct cl_balancing how;
	struct table tables[TABLES];
	uint32_t n_tables, nodes, transfers, moves;
	size_t key_bytes;
	uint64_t random;
} rig;

static uint32_t
below(uint32_t n)
{
	rig.random = rig.random * 6364136223846793005u + 1442695040888963407u;
	return (uint32_t)(rig.random >> 33) % n;
}

static void
set_catalog(struct cl_catalog *c)
{
	if (rig.catalog)
		cl_catalog_unref(rig.catalog);
	rig.catalog = c;
}

static void
put(struct cl_object o)
{
	const struct cl_object *one = &o;

	set_catalog(cl_catalog_apply(rig.catalog, 1, &one, 1));
}

static const struct cl_placement *
placement(void)
{
	return cl_catalog_placement(rig.catalog, CL_PLACEMENT_DEFAULT);
}

static const struct cl_shards *
shards(uint32_t table)
{
	return cl_shards_of(rig.catalog, CL_ID_FIRST + table);
}

static void
join(struct str zone)
{
	rig.nodes++;
	put((struct cl_object){
	    CL_MEMBER, rig.nodes, .u.member = {rig.nodes, .zone = zone}});
}

static void
start_as(struct cl_placement p, uint32_t nodes, uint32_t zones, uint32_t seed)
{
	set_catalog(NULL);
	memset(&rig, 0, sizeof rig);
	rig.random = seed;
	rig.key_bytes = 4;
	rig.catalog = cl_catalog_new();
	rig.how = (struct cl_balancing){.shard_bytes = SHARD,
	    .spread_bytes = 2 * SHARD,
	    .group_bytes = 32 * SHARD,
	    .busy_load = BUSY,
	    .merge_after_us = 1};
	put((struct cl_object){.kind = CL_COUNTER});
	put((struct cl_object){
	    CL_CLUSTER, .u.cluster = {.slots = 16,
			    .replication = 3,
			    .min_groups = seed % 2 * 8,
			    .level = CL_FEATURE_ORDERED_SHARDS}});
	while (rig.nodes < nodes)
		join(zones ? str_of(&"abc"[rig.nodes % zones], 1) : STR_NONE);
	p.id = CL_PLACEMENT_DEFAULT;
	cl_placement_create(vec_arena(), rig.catalog, &p);
	put((struct cl_object){CL_PLACEMENT, p.id, .u.placement = p});
}

static void
start(uint32_t nodes, uint32_t seed)
{
	start_as(
	    (struct cl_placement){.kind = CL_PLACE_CLUSTER}, nodes, 0, seed);
}

static void
create(struct table t)
{
	uint32_t id = CL_ID_FIRST + rig.n_tables;

	rig.tables[rig.n_tables++] = t;
	put((struct cl_object){CL_TABLE, id,
	    .u.table = {id, .ordered = true, .placement = CL_PLACEMENT_DEFAULT,
		.next_column = 1}});
}

/* A table whose first key column refers to that of the previous table. */
static void
create_member(uint32_t tenants, uint32_t tenant_rows, uint64_t row_load)
{
	static const uint32_t first[] = {1};
	const struct cl_column column = {.id = 1, .name = STR("t"), .type = 23};
	uint32_t id = CL_ID_FIRST + rig.n_tables, rows = tenants * tenant_rows;

	rig.tables[rig.n_tables++] = (struct table){
	    rows, row_load ? rows : 0, row_load, .tenant_rows = tenant_rows};
	put((struct cl_object){CL_TABLE, id,
	    .u.table = {id, .ordered = true, .placement = CL_PLACEMENT_DEFAULT,
		.n_columns = 1, .columns = &column, .n_pkey = 1, .pkey = first,
		.next_column = 2}});
	if (id > CL_ID_FIRST)
		put((struct cl_object){CL_FOREIGN, id + TABLES,
		    .u.foreign = {id + TABLES, id, .parent = id - 1,
			.n_columns = 1, .columns = first, .refs = first,
			.name = STR("f")}});
}

/* ---- the nodes ---- */

static struct str
key_of(struct arena *a, uint32_t table, uint64_t row)
{
	uint32_t each = rig.tables[table].tenant_rows;
	struct buf b;

	buf_init(&b, a);
	if (each) {
		cl_key_int(&b, CL_TAG_NONE, CL_KEY_ASC, (int64_t)(row / each));
		row %= each;
		if (!row)
			return buf_view(&b);
	}
	buf_be32(&b, (uint32_t)row);
	while (b.len < rig.key_bytes)
		buf_u8(&b, 0);
	return buf_view(&b);
}

static uint32_t
row_of(uint32_t table, struct str key)
{
	uint32_t each = rig.tables[table].tenant_rows;
	struct cur c = cur_of(each ? str_skip(key, 1) : key);
	int64_t tenant = 0;

	ASSERT(!each || cl_key_read_int(&c, CL_KEY_ASC, &tenant));
	return (uint32_t)tenant * each + (c.left ? cur_be32(&c) : 0);
}

/* The rows below a shard, but at most `rows`. */
static uint32_t
rows_below(uint32_t table, uint32_t at, uint32_t rows)
{
	const struct cl_shards *m = shards(table);
	uint32_t row = !at          ? 0
		       : at == m->n ? rows
				    : row_of(table, m->list[at].start);

	return row < rows ? row : rows;
}

static struct cl_shard_fact
measure(uint32_t table, uint32_t at)
{
	const struct cl_shards *m = shards(table);
	const struct table *t = &rig.tables[table];
	uint32_t rows =
	    rows_below(table, at + 1, t->rows) - rows_below(table, at, t->rows);
	uint64_t load = t->row_load * (rows_below(table, at + 1, t->hot_rows) -
					  rows_below(table, at, t->hot_rows)) +
			(at + 1 == m->n ? t->tail_load : 0);

	return (struct cl_shard_fact){1, rows, rows * ROW_BYTES, load,
	    t->wide ? load : 0, .idle_us = load <= BUSY / CL_IDLE_DIVISOR};
}

struct totals {
	uint64_t bytes[NODES_MAX + 1], load[NODES_MAX + 1], all_bytes, all_load;
};

static struct totals
totals(void)
{
	struct totals x = {.all_bytes = 0};

	for (uint32_t t = 0; t < rig.n_tables; t++)
		for (uint32_t i = 0; i < shards(t)->n; i++) {
			const struct cl_slot_map *g =
			    &placement()->slots[shards(t)->list[i].group];
			struct cl_shard_fact f = measure(t, i);

			x.load[g->members[0]] += f.load;
			x.all_load += f.load;
			x.all_bytes += f.bytes * g->n;
			for (unsigned k = 0; k < g->n; k++)
				x.bytes[g->members[k]] += f.bytes;
		}
	return x;
}

static uint32_t
middle_row(uint32_t table, uint32_t from, uint32_t to)
{
	uint32_t each = rig.tables[table].tenant_rows, row = (from + to) / 2;

	return each && to - from >= 2 * each ? row - row % each : row;
}

static void
survey_table(struct arena *a, uint32_t t, const struct totals *x)
{
	const struct cl_shards *m = shards(t);
	uint32_t id = CL_ID_FIRST + t;

	for (uint32_t i = 0; i < m->n; i++) {
		struct cl_shard_fact *f =
		    cl_shard_fact(rig.how.survey, id, cl_shard_keys(m, i));
		uint32_t from = rows_below(t, i, rig.tables[t].hot_rows),
			 to = rows_below(t, i + 1, rig.tables[t].hot_rows);

		*f = measure(t, i);
		f->busy =
		    x->load[placement()->slots[m->list[i].group].members[0]] >=
		    BUSY;
		if (f->busy && to - from > 1)
			f->load_cut = key_of(a, t, middle_row(t, from, to));
	}
	cl_balance_cuts(a, &rig.how, rig.catalog, id);
	for (uint32_t i = 0; i < m->n; i++) {
		struct cl_shard_fact *f =
		    cl_shard_fact(rig.how.survey, id, cl_shard_keys(m, i));

		f->has_cuts = true;
		for (uint32_t k = 0; k < f->n_cuts; k++)
			if (f->cuts[k].offset >= ROW_BYTES)
				f->cuts[k].key = key_of(a, t,
				    rows_below(t, i, UINT32_MAX) +
					f->cuts[k].offset / ROW_BYTES);
	}
}

static const struct cl_balance *
decisions(struct arena *a)
{
	struct totals x = totals();

	rig.how.survey = cl_shard_survey_new(a);
	for (uint32_t t = 0; t < rig.n_tables; t++)
		survey_table(a, t, &x);
	return cl_balance_decide(
	    a, &rig.how, rig.catalog, CL_PLACEMENT_DEFAULT);
}

static bool
plan(struct arena *a, struct cl_ddl *d)
{
	return cl_balance_write(a, decisions(a), d) == CL_BALANCE_CHANGED;
}

static bool
step(struct arena *a, struct cl_ddl *d)
{
	return cl_carriers_step(a, d, CL_PLACEMENT_DEFAULT, rig.how.down);
}

/* Ends a transfer, of which some are cancelled, or ends or begins a move. */
static bool
carry_out(struct arena *a, struct cl_ddl *d)
{
	struct cl_object o =
	    *cl_ddl_find(d, CL_PLACEMENT, CL_PLACEMENT_DEFAULT);

	if (cl_transfer_in_progress(placement())) {
		CHECK(cl_transfer_is_valid(rig.catalog, placement()));
		cl_transfer_end(a, d, rig.catalog, o.id, below(16) > 0);
		rig.transfers++;
		return true;
	}
	if (!cl_placement_moves(placement()))
		return cl_ddl_follow(d);
	cl_placement_settle(a, &o.u.placement);
	cl_ddl_replace(d, &o);
	rig.moves++;
	return true;
}

/* cl_holders_in agrees with a walk over all ids. */
static void
check_holders(struct arena *a)
{
	const struct cl_placement *p = placement();
	bool *held = NEW_N(a, bool, p->n_slots + 1);
	uint32_t of;

	for (uint32_t id = 0; cl_catalog_rows_next(rig.catalog, &id, &of);)
		if (of == p->id)
			cl_holders_of_rows(rig.catalog, p, id, held);
	CHECK(memcmp(held, cl_holders_in(a, rig.catalog, p), p->n_slots) == 0);
}

static bool
change(bool (*decide)(struct arena *a, struct cl_ddl *d))
{
	struct arena *a = arena_new(NULL, "change");
	struct cl_ddl *d = cl_ddl_new(a, rig.catalog);
	bool changes = decide(a, d);

	if (changes)
		set_catalog(cl_catalog_ref(cl_ddl_outcome(d)));
	check_holders(a);
	arena_free(a);
	return changes;
}

/* Plans also fall between the steps of earlier ones. */
static void
settle(void)
{
	uint32_t left = 5000;

	while (--left && ((!below(8) && change(plan)) || change(carry_out) ||
			     change(step) || change(plan)))
		continue;
	CHECK(left > 0);
	for (uint32_t t = 0; t < rig.n_tables; t++) {
		CHECK(!cl_shards_travel(shards(t)) && !shards(t)->parts);
		CHECK(cl_shards_size(shards(t)) <= CL_SHARD_MAP_MAX);
		for (uint32_t i = 0; i < shards(t)->n; i++)
			CHECK(
			    cl_is_home(placement(), shards(t)->list[i].group));
	}
}

static void
request(uint32_t table, uint32_t parts)
{
	struct arena *a = arena_new(NULL, "request");
	struct cl_ddl *d = cl_ddl_new(a, rig.catalog);

	cl_balance_request(
	    d, cl_catalog_table(rig.catalog, CL_ID_FIRST + table), parts);
	set_catalog(cl_catalog_ref(cl_ddl_outcome(d)));
	arena_free(a);
}

/* The home groups that a node leads; with 0, all of them. */
static uint32_t
homes(uint32_t leader)
{
	uint32_t n = 0;

	for (uint32_t g = 0; g < placement()->n_slots; g++)
		n += cl_is_home(placement(), g) &&
		     (!leader || placement()->slots[g].members[0] == leader);
	return n;
}

static void
check_even(void)
{
	struct totals x = totals();
	uint64_t mean = x.all_bytes / rig.nodes;

	for (uint32_t m = 1; m <= rig.nodes; m++) {
		CHECK(homes(m) * rig.nodes == homes(0));
		CHECK(x.bytes[m] <= mean * 5 / 4 + 3 * SHARD &&
		      x.bytes[m] + 3 * SHARD >= mean * 3 / 4);
	}
}

/* ---- the cases ---- */

static void
bytes_follow_growth_and_the_nodes(void)
{
	for (uint32_t seed = 0; seed < SEEDS; seed++) {
		start(4 + seed % 9, seed);
		create((struct table){.rows = 1 + below(60)});
		create((struct table){.tail_load = 2 * BUSY});
		create((struct table){.rows = 1000 + below(4000)});
		for (unsigned i = 0; i < 5; i++) {
			rig.tables[1].rows += 100 + below(3000);
			if (!below(3))
				join(STR_NONE);
			settle();
			check_even();
			CHECK(!cl_find(rig.catalog, CL_SHARDS, CL_ID_FIRST));
			CHECK(shards(1)->list[shards(1)->n - 1].group == 0);
		}
		for (uint32_t i = 0; i < shards(1)->n; i++)
			CHECK(measure(1, i).bytes <= SHARD);
		put((struct cl_object){CL_MEMBER, rig.nodes,
		    .u.member = {rig.nodes, .leaves = true}});
		settle();
		CHECK(!cl_placement_has(placement(), rig.nodes));
		rig.nodes--;
		check_even();
		rig.tables[1] = rig.tables[2] =
		    (struct table){.rows = below(30)};
		settle();
		CHECK(!cl_kind_count(rig.catalog, CL_SHARDS));
	}
}

static void
three_nodes_keep_one_group_until_it_is_large(void)
{
	start(3, 0);
	create((struct table){2000, 2000, BUSY, .wide = true});
	settle();
	CHECK(shards(0)->n > 30 && placement()->n_slots == 1);
	rig.tables[0].rows = 2100;
	settle();
	CHECK(homes(0) == 3 && placement()->n_slots == 3 && !rig.moves);
}

static void
small_tables_leave_only_an_overfull_group(void)
{
	start(5, 0);
	while (rig.n_tables < 32)
		create((struct table){.rows = 60});
	settle();
	CHECK(placement()->n_slots == 1);
	while (rig.n_tables < TABLES)
		create((struct table){.rows = 60});
	settle();
	CHECK(cl_kind_count(rig.catalog, CL_SHARDS) == TABLES - 34);
}

static void
load_is_spread_where_a_cut_divides_it(void)
{
	for (uint32_t seed = 0; seed < SEEDS; seed++) {
		struct totals x;

		start(3 + seed % 6, seed);
		create((struct table){30, 1, 100 * BUSY, .wide = false});
		settle();
		CHECK(!placement()->n_slotless && shards(0)->n == 1);
		rig.tables[0] = (struct table){
		    60 + below(2) * below(3000), 60, BUSY, .wide = false};
		settle();
		x = totals();
		for (uint32_t m = 1; m <= rig.nodes; m++)
			CHECK(x.load[m] * rig.nodes <= x.all_load * 3 / 2);
	}
}

static void
the_ends_of_ascending_tables_stay_together(void)
{
	start(5, 0);
	while (rig.n_tables < 4)
		create((struct table){.rows = 500, .tail_load = BUSY});
	settle();
	CHECK(homes(0) == 5);
	for (uint32_t t = 0; t < rig.n_tables; t++)
		CHECK(shards(t)->list[shards(t)->n - 1].group == 0);
}

static void
foreign_keys_keep_small_ascending_tables_together(void)
{
	static const uint32_t column[] = {1};
	const uint32_t key = CL_ID_FIRST + TABLES;

	start(3, 0);
	for (uint32_t t = 0; t < 4; t++)
		create((struct table){4, .tail_load = t < 2 ? 2 * BUSY : BUSY});
	put((struct cl_object){CL_FOREIGN, key,
	    .u.foreign = {key, CL_ID_FIRST + 1, .parent = CL_ID_FIRST,
		.n_columns = 1, .columns = column, .refs = column,
		.name = STR("f")}});
	settle();
	for (uint32_t t = 0; t < 4; t++)
		CHECK((shards(t)->list->group == 0) == (t < 2));
}

static void
an_ascending_load_spreads_with_few_copies(void)
{
	const struct cl_hold hold = {.id = CL_ID_FIRST,
	    .txn = CL_ID_FIRST + TABLES,
	    .kind = CL_TABLE,
	    .after = STR("definition"),
	    .created = true,
	    .loaded = true};
	uint64_t copied = 0;
	struct totals x;

	start(9, 0);
	create((struct table){.rows = 0});
	put(cl_hold_object(vec_arena(), &hold));
	while (rig.tables[0].rows < 9000) {
		rig.tables[0].rows += 100;
		(void)change(plan);
		for (uint32_t i = 0; i < shards(0)->n; i++)
			if (shards(0)->list[i].group !=
			    shards(0)->list[i].target)
				copied += measure(0, i).bytes;
		while (change(carry_out) || change(step))
			continue;
	}
	x = totals();
	CHECK(copied * 10 < rig.tables[0].rows * ROW_BYTES);
	for (uint32_t m = 1; m <= rig.nodes; m++)
		CHECK(x.bytes[m] * rig.nodes <= x.all_bytes * 5 / 4);
}

static void
split_makes_equal_shards_that_stay(void)
{
	for (uint32_t seed = 0; seed < SEEDS; seed++) {
		start(1 + seed % 12, seed);
		rig.how.shard_bytes = rig.how.group_bytes = 100000 * MB;
		create((struct table){.rows = 1000 + below(1000)});
		create((struct table){.rows = 1000 + below(1000)});
		for (unsigned round = 0; round < 3; round++) {
			uint32_t n = 2 + below(40);

			request(0, n);
			settle();
			request(1, n);
			settle();
			CHECK(shards(0)->n == n && shards(1)->n == n);
			CHECK(homes(0) >= n || homes(0) == rig.nodes);
			for (uint32_t i = 0;
			     i < shards(0)->n && i < shards(1)->n; i++) {
				CHECK(measure(0, i).rows -
					  rig.tables[0].rows / n <=
				      1);
				CHECK(shards(0)->list[i].group ==
				      shards(1)->list[i].group);
			}
		}
		request(0, 1);
		settle();
		CHECK(cl_kind_count(rig.catalog, CL_SHARDS) == 1);
	}
}

/* Checks that all rows are with their tenant's row of the first table. */
static void
check_aligned(void)
{
	struct arena *a = arena_new(NULL, "keys");
	uint32_t apart = 0;

	for (uint32_t t = 1; t < rig.n_tables; t++)
		for (uint32_t row = 0; row < rig.tables[t].rows; row++) {
			struct str key = key_of(a, t, row);

			apart += cl_shards_group(shards(t), key) !=
				 cl_shards_group(shards(0), key);
		}
	CHECK(apart == 0);
	arena_free(a);
}

static void
check_load(uint64_t percent)
{
	struct totals x = totals();

	for (uint32_t m = 1; m <= rig.nodes; m++)
		CHECK(x.load[m] * rig.nodes * 100 <= x.all_load * percent);
}

static void
a_family_grows_and_shrinks_together(void)
{
	for (uint32_t seed = 0; seed < SEEDS; seed++) {
		uint32_t tenants = 60 + seed;

		start(4 + seed % 5, seed);
		create_member(tenants, 1, 0);
		for (unsigned i = 0; i < 3; i++) {
			create_member(tenants, 10 + below(30), 0);
			if (!below(3))
				join(STR_NONE);
			settle();
			check_aligned();
			check_even();
		}
		for (uint32_t t = 0; t < rig.n_tables; t++)
			rig.tables[t].rows = below(5);
		settle();
		CHECK(!cl_kind_count(rig.catalog, CL_SHARDS));
	}
}

static void
a_family_spreads_by_load_or_request(void)
{
	for (uint32_t seed = 0; seed < SEEDS; seed++) {
		start(4 + seed % 9, seed);
		rig.how.shard_bytes = rig.how.group_bytes = 100000 * MB;
		rig.how.spread_bytes = 0;
		for (uint32_t t = 0; t < 4; t++)
			create_member(6 * rig.nodes, t ? 2 + below(9) : 1,
			    seed % 2 ? BUSY / 20 : 0);
		for (uint32_t t = 2; t < 4 && seed % 2 == 0; t++) {
			request(t, rig.nodes * (1 + below(9)));
			settle();
		}
		settle();
		check_aligned();
		CHECK(homes(0) == rig.nodes && shards(0)->n >= rig.nodes);
		check_load(150);
	}
}

static void
a_table_takes_no_bounds_that_its_owner_cannot_read(void)
{
	struct cl_object child;

	start(5, 1);
	create_member(60, 30, 0);
	create_member(0, 1, 0);
	for (uint32_t i = 0; i < 2; i++) {
		child = *cl_find(rig.catalog, CL_TABLE, CL_ID_FIRST + i);
		child.u.table.owner = 90000 + i;
		put(child);
	}
	settle();
	CHECK(cl_kind_count(rig.catalog, CL_SHARDS) == 1);
	child = *cl_find(rig.catalog, CL_TABLE, CL_ID_FIRST + 1);
	child.u.table.owner = 90000;
	put(child);
	settle();
	CHECK(cl_kind_count(rig.catalog, CL_SHARDS) == 2);
}

static void
a_single_tenant_is_spread_too(void)
{
	for (unsigned cause = 0; cause < 3; cause++) {
		start(5, 0);
		create_member(1, 1, 0);
		create_member(1, cause ? 60 : 5000, cause == 1 ? BUSY : 0);
		if (cause == 2)
			request(1, 5);
		settle();
		check_even();
		check_load(150);
		for (uint32_t m = 1; m <= rig.nodes; m++)
			CHECK(totals().bytes[m] > 0);
	}
}

static void
carriers_move_together(void)
{
	start(30, 0);
	create((struct table){.rows = 1280});
	request(0, 128);
	settle();
	check_even();
	CHECK(homes(0) == 30 && rig.moves <= 2 && rig.transfers < 40);
}

static void
a_carrier_turns_back_from_a_node_that_is_down(void)
{
	const struct cl_slot_map *carrier;
	uint32_t down = 1;

	start(6, 0);
	create((struct table){.rows = 10});
	request(0, 2);
	while (!cl_only_carriers_move(placement()))
		CHECK(change(carry_out) || change(step) || change(plan));
	while (cl_slot_has(placement()->slots, down))
		down++;
	rig.how.down = (struct cl_down){&down, 1};
	CHECK(change(step) && change(carry_out) && !change(step));
	carrier = &placement()->slots[shards(0)->list->group];
	CHECK(carrier->follows == 1 &&
	      cl_same_nodes(carrier, placement()->slots));
	rig.how.down.n = 0;
	settle();
}

/* ALTER TABLE waits for such a move, but not for one that copies a home group.
 */
static void
a_new_home_group_may_move_only_leaders(void)
{
	uint32_t leaders_only = 0;

	for (uint32_t seed = 0; seed < SEEDS; seed++) {
		start(3 + seed % 4, 2 * seed + 1);
		create((struct table){.rows = 1000 + below(3000)});
		settle();
		CHECK(!cl_only_balancing_moves(placement()));
		join(STR_NONE);
		CHECK(
		    change(carry_out) && !cl_only_balancing_moves(placement()));
		while (change(carry_out) || change(step) || change(plan))
			leaders_only += cl_only_balancing_moves(placement()) &&
					!cl_only_carriers_move(placement());
	}
	CHECK(leaders_only > 0);
}

static void
pins_zones_and_dead_nodes_are_honoured(void)
{
	static const uint32_t pins[] = {2, 4, 5};

	start_as(
	    (struct cl_placement){
		.kind = CL_PLACE_PINS, .n_pins = 3, .pins = pins},
	    6, 0, 0);
	create((struct table){.rows = 3000});
	settle();
	CHECK(homes(2) == 1 && homes(4) == 1 && homes(5) == 1 && !rig.moves);
	for (uint32_t seed = 0; seed < SEEDS; seed++) {
		start_as((struct cl_placement){.kind = CL_PLACE_CLUSTER,
			     .leader_zone = STR("a")},
		    6 + seed % 7, 3, seed);
		create((struct table){.rows = 1000 + below(9000)});
		settle();
		put((struct cl_object){CL_MEMBER, 1,
		    .u.member = {1, .zone = STR("a"), .dead = true}});
		settle();
		CHECK(!cl_placement_has(placement(), 1));
		for (uint32_t g = 0; g < placement()->n_slots; g++) {
			const uint32_t *m = placement()->slots[g].members;

			CHECK(m[0] % 3 == 1 && m[1] % 3 != 1 &&
			      (m[1] + m[2]) % 3 == 2);
		}
	}
}

static void
a_full_list_gets_larger_shards(void)
{
	start(3, 0);
	rig.key_bytes = CL_SHARD_BOUND_MAX;
	rig.how.group_bytes = 0;
	create((struct table){.rows = 0});
	for (unsigned i = 0; i < 8; i++) {
		rig.tables[0].rows += 20000;
		settle();
	}
	for (uint32_t i = 0; i < shards(0)->n; i++)
		CHECK(measure(0, i).rows < rig.tables[0].rows / 100);
}

static void
a_request_has_a_stored_form(void)
{
	struct buf b;

	start(1, 0);
	create((struct table){.rows = 0});
	request(0, 5);
	buf_init(&b, vec_arena());
	cl_object_encode(&b, cl_find(rig.catalog, CL_SHARDS, CL_ID_FIRST));
	GOLDEN(&b, "81 01 01 000000 b101 00 05 00");
	vec_hostile_object(CL_SHARDS, buf_view(&b));
}

static void
similar_shards_of_similar_tables_differ(void)
{
	struct cl_shard_survey *s = cl_shard_survey_new(vec_arena());

	for (uint32_t i = 0; i < 32 * 32; i++) {
		const uint8_t key[] = {0x40, 0x81, (uint8_t)(i % 32)};
		struct cl_key_range keys = {str_of(key, sizeof key), STR_NONE};

		CHECK(!cl_shard_fact(s, CL_ID_FIRST + i / 32, keys)->rows++);
	}
}

static void
empty_home_groups_retire_to_the_nodes_of_the_first(void)
{
	start(7, 0);
	create((struct table){.rows = 20});
	for (unsigned round = 0; round < 12; round++) {
		rig.how.now = UINT64_MAX / 2;
		request(0, 7);
		settle();
		CHECK(homes(0) == 7);
		rig.how.now = 0;
		request(0, 1);
		settle();
		CHECK(homes(0) == 7);
		rig.how.now = UINT64_MAX / 2;
		settle();
		CHECK(homes(0) == 1);
		for (uint32_t g = 0; g < placement()->n_slots; g++)
			CHECK(cl_same_nodes(
			    placement()->slots, &placement()->slots[g]));
	}
	CHECK(placement()->n_slotless < CL_CARRIERS_MAX + 7);
}

static void
lost_shards_stay_and_their_marks_have_a_stored_form(void)
{
	struct cl_object o = {CL_PLACEMENT, .id = CL_PLACEMENT_DEFAULT};
	struct buf b;

	start(1, 0);
	create((struct table){.rows = 20});
	o.u.placement = *placement();
	o.u.placement.slots = &(struct cl_slot_map){
	    CL_EPOCH_FOUNDED, 1, {1}, .founder = 1, .continues = 2};
	buf_init(&b, vec_arena());
	for (uint16_t i = 0; i < 3; i++)
		cl_loss_put(&b, (struct cl_loss){CL_ID_FIRST, i == 1 ? 0 : 2});
	cl_losses_edit(b.arena, rig.catalog, &o.u.placement, buf_view(&b), 0);
	CHECK(cl_transfer_allows_table(rig.catalog, CL_ID_FIRST));
	put(o);
	CHECK(!cl_transfer_allows_table(rig.catalog, CL_ID_FIRST));
	CHECK(cl_is_lost(placement(), CL_ID_FIRST, 2) &&
	      !cl_is_lost(placement(), CL_ID_FIRST, 1));
	b.len = 0;
	cl_object_encode(&b, &o);
	GOLDEN(&b, "81 01 00 00 01 030101 3d00 f0010001 f1010002 "
		   "f20100 0c 000040000000 000040000002 00");
	vec_hostile_object(CL_PLACEMENT, buf_view(&b));
}

#define CASE(name)                                                             \
	{                                                                      \
#name, name                                                    \
	}
/* Writes the decisions to a catalog in which that object has changed since. */
static enum cl_balance_result
write_after(const struct cl_balance *x, enum cl_kind kind, uint32_t id)
{
	struct cl_object o = *cl_find(rig.catalog, kind, id);
	struct arena *a = arena_new(NULL, "later");
	enum cl_balance_result result;
	struct cl_catalog *later;

	o.version = 2;
	later = cl_catalog_apply(
	    rig.catalog, 2, &(const struct cl_object *){&o}, 1);
	cl_catalog_keep(later, a);
	result = cl_balance_write(a, x, cl_ddl_new(a, later));
	arena_free(a);
	return result;
}

static void
a_plan_outlasts_only_unrelated_changes(void)
{
	struct arena *a = arena_new(NULL, "plan");
	const struct cl_balance *x;

	start(3, 0);
	rig.how.group_bytes = 0;
	create((struct table){.rows = 3 * SHARD / ROW_BYTES});
	create((struct table){.rows = 1});
	x = decisions(a);
	CHECK(write_after(x, CL_TABLE, CL_ID_FIRST + 1) == CL_BALANCE_CHANGED);
	CHECK(write_after(x, CL_TABLE, CL_ID_FIRST) == CL_BALANCE_WAITS);
	CHECK(write_after(x, CL_MEMBER, 1) == CL_BALANCE_WAITS);
	CHECK(write_after(x, CL_PLACEMENT, CL_PLACEMENT_DEFAULT) ==
	      CL_BALANCE_WAITS);
	arena_free(a);
}

CU_MAIN("balancer", CASE(a_plan_outlasts_only_unrelated_changes),
    CASE(bytes_follow_growth_and_the_nodes),
    CASE(three_nodes_keep_one_group_until_it_is_large),
    CASE(small_tables_leave_only_an_overfull_group),
    CASE(load_is_spread_where_a_cut_divides_it),
    CASE(split_makes_equal_shards_that_stay), CASE(carriers_move_together),
    CASE(a_carrier_turns_back_from_a_node_that_is_down),
    CASE(a_new_home_group_may_move_only_leaders),
    CASE(a_family_grows_and_shrinks_together),
    CASE(a_table_takes_no_bounds_that_its_owner_cannot_read),
    CASE(a_family_spreads_by_load_or_request),
    CASE(empty_home_groups_retire_to_the_nodes_of_the_first),
    CASE(lost_shards_stay_and_their_marks_have_a_stored_form),
    CASE(a_single_tenant_is_spread_too),
    CASE(the_ends_of_ascending_tables_stay_together),
    CASE(foreign_keys_keep_small_ascending_tables_together),
    CASE(an_ascending_load_spreads_with_few_copies),
    CASE(pins_zones_and_dead_nodes_are_honoured),
    CASE(similar_shards_of_similar_tables_differ),
    CASE(a_full_list_gets_larger_shards), CASE(a_request_has_a_stored_form))
