#include "gateway/t/bench_world.h"

#include "expr/table.h"
#include "gateway/builtin.h"
#include "gateway/schema/ddl.h"
#include "regress/lib/cu.h"
#include "regress/sim/world_sim.h"

/* Of virtual time: no test needs it all. */
#define PATIENCE_US 1000000000u

struct run {
	struct bench bench;
	struct fake_shape shape;
	void (*tune)(struct bench *b);
	void (*body)(struct bench *b);
	bool over;
};

static void
note_warning(void *arg, struct err *e)
{
	struct bench *b = arg;

	b->warnings++;
	b->warning = err_copy(b->arena, e);
}

static void
run_fiber(void *arg)
{
	struct run *r = arg;
	struct bench *b = &r->bench;

	CHECK(gw_catalog_wait(
	    b->worker->catalog, 1, world_mono_us(b->world) + 5000000));
	gw_ops_init(&b->ops, b->worker);
	b->ops.notice = note_warning;
	b->ops.notice_arg = b;
	bench_stmt(b, 5000000);
	r->body(b);
	gw_worker_stop(b->worker);
	r->over = true;
}

static void
boot(void *arg, struct world *w)
{
	struct run *r = arg;
	struct bench *b = &r->bench;

	b->world = w;
	b->arena = arena_new(w->arena, "bench");
	fake_store_init(&b->store, w, &r->shape);
	gw_conf_defaults(&b->conf);
	b->conf.seeds = b->store.nodes[0]->addr;
	b->conf.peer.key = b->store.secret;
	if (r->tune)
		r->tune(b);
	b->worker = gw_worker_new(w, &b->conf, &gw_builtin_commands, 0, 1);
	fiber_spawn(w, "test", FIBER_STACK_GATEWAY, run_fiber, r);
}

static void
gone(void *arg)
{
	struct run *r = arg;

	cl_catalog_unref(r->bench.store.catalog);
}

void
bench_run(uint32_t nodes, void (*tune)(struct bench *b),
    void (*body)(struct bench *b))
{
	bench_copies(nodes, 1, tune, body);
}

void
bench_copies(uint32_t nodes, uint32_t copies, void (*tune)(struct bench *b),
    void (*body)(struct bench *b))
{
	struct run r = {.shape = {nodes, copies}, .tune = tune, .body = body};
	const struct sim_host_opts host = {
	    .name = FAKE_HOST, .boot = boot, .gone = gone, .arg = &r};
	/* Always one seed: with some, a send is under way when a test's
	 * deadline comes, and then "unknown" is as right as the refusal it
	 * waits for. */
	struct sim *sim = sim_new(1);

	sim_boot(sim_host_new(sim, &host));
	sim_run(sim, PATIENCE_US, &r.over);
	CHECK(r.over);
	sim_free(sim);
}

void
bench_stmt(struct bench *b, uint64_t timeout_us)
{
	struct cl_catalog *held =
	    cl_catalog_ref(gw_catalog_now(b->worker->catalog));

	/* As long as the test: what it found in it stays good. */
	cl_catalog_keep(held, b->arena);
	b->stmt = (struct gw_stmt){.row_max = b->conf.row_size_max};
	gw_stmt_begin(&b->stmt, b->worker, &b->ops, held, timeout_us);
}

const struct cl_table *
bench_table(struct bench *b)
{
	static const struct cl_column columns[] = {
	    {.id = 1,
		.name = {"id", 2},
		.type = EX_INT8,
		.typmod = -1,
		.flags = CL_COL_NOT_NULL},
	    {.id = 2, .name = {"v", 1}, .type = EX_TEXT, .typmod = -1}};
	static const uint32_t pkey[] = {1};
	struct gw_table_def def = {.schema = CL_SCHEMA_PUBLIC,
	    .owner = CL_ROLE_POSTGRES,
	    .name = STR("t"),
	    .columns = columns,
	    .n_columns = 2,
	    .pkey = pkey,
	    .n_pkey = 1};
	const struct cl_object *o;
	bool created;
	struct err *e;

	e = gw_ddl_create_table(&b->stmt, b->arena, &def, &created);
	CHECK(!e && created);
	bench_stmt(b, 5000000);
	o = cl_find_name(b->stmt.catalog, CL_TABLE, CL_SCHEMA_PUBLIC, STR("t"));
	if (!o)
		abort();
	return &o->u.table;
}

struct str
bench_key(struct bench *b, const struct cl_table *t, int64_t id)
{
	struct val v = val_int(EX_INT8, id);
	struct buf key;

	buf_init(&key, b->arena);
	CHECK(!ex_table_key(b->arena, t, &v, &key));
	return buf_view(&key);
}

struct err *
bench_insert(struct bench *b, const struct cl_table *t, int64_t from, int64_t n)
{
	struct sql_source *src = gw_source_new(b->arena, &b->stmt);
	struct sql_write *w = NEW_N(b->arena, struct sql_write, (size_t)n);

	for (int64_t i = 0; i < n; i++) {
		struct val *vals = NEW_N(b->arena, struct val, 2);

		vals[0] = val_int(EX_INT8, from + i);
		vals[1] = val_str(EX_TEXT,
		    str_c(arena_printf(b->arena, "row %d", (int)(from + i))));
		w[i] = (struct sql_write){.kind = SQL_INSERT,
		    .table = t,
		    .key = bench_key(b, t, from + i),
		    .vals = vals};
	}
	return src->ops->finish(src, b->arena, w, (size_t)n);
}

const struct cl_table *
bench_split_table(struct bench *b)
{
	uint32_t id = bench_table(b)->id;
	struct cl_object o =
	    *cl_find(b->store.catalog, CL_PLACEMENT, CL_PLACEMENT_DEFAULT);
	struct cl_ddl *d = cl_ddl_new(b->arena, b->store.catalog);
	struct cl_propose p = {.placement = 0};

	while (o.u.placement.n_slots < FAKE_SLOTS)
		cl_placement_split(b->arena, &o.u.placement);
	cl_ddl_replace(d, &o);
	CHECK(!cl_ddl_propose(d, &p));
	fake_catalog(&b->store, &p);
	CHECK(gw_catalog_wait(b->worker->catalog,
	    cl_catalog_version(b->store.catalog), b->stmt.deadline_us));
	bench_stmt(b, 5000000);
	return cl_catalog_table(b->stmt.catalog, id);
}
