/* The rules that a node enforces for entry tables. */
#include "cluster/entry_table.h"
#include "regress/lib/cu.h"
#include "storage/runtime/catalog.h"
#include "storage/t/node_rig.h"

static struct node_rig nr;
static const struct cl_table *table;
static uint32_t index_id, entries_id;

static uint8_t
put(int64_t id)
{
	struct cl_write w = {
	    CL_WRITE_PUT, .value = nr_row(&nr, table, id, "v", id)};
	struct cl_cond schema = {
	    CL_COND_SCHEMA, .arg = cl_schema_arg(table->version, entries_id)};
	struct cl_propose m = {.placement = table->placement,
	    .epoch = 1,
	    .conds = &schema,
	    .n_conds = 1,
	    .writes = &w,
	    .n_writes = 1};
	struct cl_proposed out = {.outcome = 0};

	w.key = nr_key(&nr, table, id, &m.slot);
	schema.key = str_of(w.key.p, sizeof table->id);
	st_propose_own(nr.node, nr.r.arena, &m);
	MUST(!st_propose(nr.node, nr.r.arena, &m, 0, &out));
	return out.outcome;
}

static struct st_group *
group(void)
{
	return st_group_find(nr.node, table->placement, 0);
}

static const struct cl_entry_table *
entry_table(void)
{
	size_t at = 0;

	return cl_entry_table_each(nr.node->catalog.snap, table->id, &at);
}

/* 0: until there is none. */
static void
await_state(enum cl_entries_state state)
{
	uint64_t until = world_mono_us(nr.node->world) + 30000000;

	while ((entry_table() ? entry_table()->state : 0) != state)
		MUST(cond_wait(&nr.node->catalog.changed, until) == WAKE_EVENT);
}

static void
build(void)
{
	static const struct cl_index_column n = {.column = 3, .type = EX_INT8};
	struct cl_index x = {.name = STR("t_n"), .n_columns = 1, .columns = &n};
	struct cl_catalog *c;
	struct cl_object cluster;
	struct cl_ddl *d;

	nr.groups = 1;
	nr_node(&nr);
	x.table = nr_table(&nr, "t")->id;
	index_id = nr_index(&nr, &x);
	MUST(nr_index_built(&nr, index_id) == CL_INDEX_PUBLIC);
	c = st_catalog_pin(nr.node, nr.r.arena);
	table = cl_catalog_table(c, x.table);
	entries_id = 0;
	MUST(put(1) == CL_APPLIED && put(2) == CL_APPLIED);
	cluster = *cl_find(c, CL_CLUSTER, 0);
	cluster.u.cluster.local_index_nodes = 1;
	d = cl_ddl_new(nr.r.arena, c);
	cl_ddl_replace(d, &cluster);
	nr_propose(&nr, d);
	await_state(CL_ENTRIES_READY);
}

static void
writers(struct rig *r)
{
	struct st_entry ahead = {
	    .kind = ST_ENTRY_SCHEMA, .table = CL_TABLE_ENTRY_FENCE};

	(void)r;
	build();
	CHECK(put(3) == CL_REFUSED);
	entries_id = entry_table()->def.id;
	st_group_set_schema(group(), CL_TABLE_ENTRY_FENCE, 1);
	CHECK(put(3) == CL_APPLIED);
	CHECK(st_group_schema(group(), CL_TABLE_ENTRY_FENCE) == entries_id);
	ahead.version = entries_id + 1;
	MUST(st_propose_entry(group(), &ahead));
	CHECK(put(4) == CL_REFUSED);
}

static void
writer_and_leader_must_know_the_entry_table(void)
{
	nr_run(&nr, 4, writers);
}

static void
retirement(struct rig *r)
{
	(void)r;
	build();
	CHECK(entry_table()->since > nr_stamp(&nr, table, 2));
	CHECK(entry_table()->since < group()->applied_stamp);
	entries_id = entry_table()->def.id;
	nr_drop_index(&nr, index_id);
	await_state(0);
	CHECK(st_group_schema(group(), CL_TABLE_ENTRY_FENCE) > entries_id);
}

static void
barriers_enclose_the_time_of_its_readers(void)
{
	nr_run(&nr, 4, retirement);
}

static void
the_object_keeps_its_bytes(void)
{
	struct str bytes = STR("\x01\x07\x02\x01\x09\x05\0\0\0\0\0\0\0"
			       "\x84\x05\x06\x01i\x02\0" /* the index */
			       "\x01\x03\x14\0\0\0"      /* its column */
			       "\0\0\0\0\x10\xa8\x01\0\0");
	struct arena *a = arena_new(NULL, "test");
	struct cl_object o = {.id = 0};
	const struct cl_entry_table *e = &o.u.entry_table;
	struct buf again = {.arena = a};

	MUST(!cl_object_decode(a, CL_ENTRY_TABLE, 8, bytes, &o));
	CHECK(e->index == 7 && e->state == CL_ENTRIES_READY && e->fence == 9);
	CHECK(e->since == 5 && e->def.id == 8 && e->def.table == 6);
	cl_object_encode(&again, &o);
	CHECK(str_eq(buf_view(&again), bytes));
	while (bytes.len--)
		CHECK(
		    cl_object_decode(a, CL_ENTRY_TABLE, 8, bytes, &o) != NULL);
	arena_free(a);
}

CU_MAIN("entry_table",
    {"writer_and_leader_must_know_the_entry_table",
	writer_and_leader_must_know_the_entry_table},
    {"barriers_enclose_the_time_of_its_readers",
	barriers_enclose_the_time_of_its_readers},
    {"the_object_keeps_its_bytes", the_object_keeps_its_bytes})
