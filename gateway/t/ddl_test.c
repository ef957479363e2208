#include "gateway/schema/ddl_int.h"

#include "base/fiber.h"
#include "cluster/publication.h"
#include "gateway/commands/table/ddl_alter.h"
#include "gateway/replication/slot.h"
#include "gateway/schema/pending.h"
#include "gateway/schema/rebind.h"
#include "gateway/t/bench_world.h"
#include "regress/lib/cu.h"
#include "upgrade/gateway/upgrade.h"

static const struct cl_catalog *
now(struct bench *b)
{
	return gw_catalog_now(b->worker->catalog);
}

static const struct cl_table *
table_named(struct bench *b, struct str name)
{
	const struct cl_object *o =
	    cl_find_name(now(b), CL_TABLE, CL_SCHEMA_PUBLIC, name);

	return o ? &o->u.table : NULL;
}

static uint32_t
id_of(struct bench *b, enum cl_kind kind, uint32_t parent, struct str name)
{
	const struct cl_object *o = cl_find_name(now(b), kind, parent, name);

	return o ? o->id : 0;
}

static struct err *
create(struct bench *b, struct gw_table_def *def, struct str name)
{
	bool created;

	def->schema = CL_SCHEMA_PUBLIC;
	def->owner = CL_ROLE_POSTGRES;
	def->name = name;
	bench_stmt(b, 3000000);
	return gw_ddl_create_table(&b->stmt, b->arena, def, &created);
}

static struct err *
drop(struct bench *b, enum cl_kind kind, uint32_t id, bool cascade)
{
	struct str name = STR("x");
	struct gw_drop d = {.kind = kind,
	    .ids = &id,
	    .names = &name,
	    .n = 1,
	    .cascade = cascade};

	bench_stmt(b, 3000000);
	return gw_ddl_drop(&b->stmt, b->arena, &d);
}

/* ---- tables ---- */

static void
table_body(struct bench *b)
{
	const struct cl_table *t = bench_table(b);
	const struct cl_placement *p;
	struct gw_table_def def = {.if_not_exists = false};
	struct err *e;
	bool created = true;

	CHECK(t->version == 1 && t->next_column == 3);
	CHECK(str_eq(t->pkey_name, STR("t_pkey")));
	CHECK(t->placement == CL_PLACEMENT_DEFAULT);
	p = cl_catalog_placement(now(b), t->placement);
	CHECK(p && p->n_slots == 8);
	for (uint32_t i = 0; p && i < p->n_slots; i++)
		CHECK(p->slots[i].n == 1 && p->slots[i].epoch == 1);
	e = create(b, &def, STR("t"));
	CHECK(e && err_is(e, ERRCODE_DUPLICATE_TABLE));
	def.if_not_exists = true;
	CHECK(!gw_ddl_create_table(&b->stmt, b->arena, &def, &created));
	CHECK(!created);
	CHECK(!drop(b, CL_TABLE, t->id, false));
	CHECK(!table_named(b, STR("t")));
	e = drop(b, CL_TABLE, t->id, false);
	CHECK(e && err_is(e, ERRCODE_UNDEFINED_TABLE));
}

static void
a_table_is_there_when_its_statement_ends(void)
{
	bench_run(3, NULL, table_body);
}

static void
keyless_body(struct bench *b)
{
	static const struct cl_column columns[] = {
	    {.id = 1, .name = {"v", 1}, .type = EX_TEXT, .typmod = -1}};
	struct gw_table_def def = {.columns = columns, .n_columns = 1};
	const struct cl_table *t;

	CHECK(!create(b, &def, STR("keyless")));
	t = table_named(b, STR("keyless"));
	CHECK(t && t->n_columns == 3 && t->n_pkey == 2);
	CHECK(t && t->columns[0].flags & CL_COL_HIDDEN);
	CHECK(
	    t && t->columns[2].id == 3 && str_eq(t->columns[2].name, STR("v")));
}

static void
a_table_without_a_key_gets_a_hidden_one(void)
{
	bench_run(1, NULL, keyless_body);
}

static void
placements_body(struct bench *b)
{
	struct str node = STR("skai2"), nobody = STR("skai9");
	const struct str two[] = {STR("3"), STR("skai1")};
	const struct str twice[] = {STR("3"), STR("skai3")};
	struct gw_table_def def = {.place.replication = 1};
	const struct cl_placement *p;
	const struct cl_table *x, *y, *z;
	struct err *e;

	CHECK(!create(b, &def, STR("x")));
	CHECK(!create(b, &def, STR("y")));
	def = (struct gw_table_def){.place = {.nodes = &node, .n_nodes = 1}};
	CHECK(!create(b, &def, STR("z")));
	x = table_named(b, STR("x"));
	y = table_named(b, STR("y"));
	z = table_named(b, STR("z"));
	if (!x || !y || !z) {
		CHECK(false);
		return;
	}
	CHECK(x->placement == y->placement);
	CHECK(x->placement != z->placement);
	CHECK(x->placement != CL_PLACEMENT_DEFAULT);
	p = cl_catalog_placement(now(b), z->placement);
	for (uint32_t i = 0; i < p->n_slots; i++)
		CHECK(p->slots[i].members[0] == 2 && p->slots[i].n == 1);
	def.place.nodes = &nobody;
	e = create(b, &def, STR("w"));
	CHECK(e && err_is(e, ERRCODE_UNDEFINED_OBJECT));
	def = (struct gw_table_def){.place = {.nodes = twice, .n_nodes = 2}};
	e = create(b, &def, STR("w"));
	CHECK(e && err_is(e, ERRCODE_INVALID_PARAMETER_VALUE));
	def.place.nodes = two;
	CHECK(!create(b, &def, STR("w")));
	def = (struct gw_table_def){.place.replication = 9};
	CHECK(!create(b, &def, STR("v")));
	x = table_named(b, STR("w"));
	y = table_named(b, STR("v"));
	MUST(x && y);
	p = cl_catalog_placement(now(b), x->placement);
	CHECK(p && p->slots[0].n == 2 && p->pins[0] == 1 && p->pins[1] == 3);
	/* As many as there are, and what was asked for. */
	p = cl_catalog_placement(now(b), y->placement);
	CHECK(p && p->slots[0].n == 3 && p->replication == 9);
}

static void
equal_placements_are_shared(void)
{
	bench_run(3, NULL, placements_body);
}

/* ---- moves: nobody carries them out here ---- */

static struct err *
alter(struct bench *b, uint32_t table, const struct gw_alter_op *op, void *arg)
{
	const struct gw_alteration one = {op, arg};

	bench_stmt(b, 3000000);
	return gw_ddl_alter_table(&b->stmt, b->arena, table, &one, 1);
}

static struct err *
send_to(struct bench *b, uint32_t table, struct str node)
{
	struct gw_placing there = {.nodes = &node, .n_nodes = 1};

	return alter(b, table, &gw_alter_place, &there);
}

static bool
is_pinned(const struct cl_placement *p, uint32_t member)
{
	return p && p->kind == CL_PLACE_PINS && p->n_pins == 1 &&
	       p->pins[0] == member;
}

static const struct cl_placement *
placement_of(struct bench *b, struct str table)
{
	const struct cl_table *t = table_named(b, table);

	return t ? cl_catalog_placement(now(b), t->placement) : NULL;
}

static void
call_back_body(struct bench *b)
{
	struct str first = STR("skai2"), other = STR("skai3");
	struct gw_table_def def = {.place = {.nodes = &first, .n_nodes = 1}};
	const struct gw_alter_op *cancel = &gw_alter_cancel_move;
	const struct cl_placement *p;
	struct err *e;
	uint32_t t;
	bool was;

	CHECK(!create(b, &def, STR("x")));
	t = id_of(b, CL_TABLE, CL_SCHEMA_PUBLIC, STR("x"));
	e = alter(b, t, cancel, NULL);
	CHECK(e && err_is(e, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE));
	CHECK(!send_to(b, t, other));
	e = send_to(b, t, STR("skai1"));
	MUST(e && err_is(e, ERRCODE_OBJECT_IN_USE));
	CHECK(strstr(e->hint, "CANCEL MOVE") != NULL);
	e = gw_ddl_level(&b->stmt, b->arena, 1);
	MUST(e);
	CHECK_STR(e->message,
	    arena_printf(b->arena, "cannot lower the feature level below %d",
		CL_FEATURE_LEVEL));
	/* Who comes to stay there is not called back with it. */
	def.place.nodes = &other;
	CHECK(!create(b, &def, STR("y")));
	CHECK(placement_of(b, STR("y")) != placement_of(b, STR("x")));
	CHECK(!alter(b, t, cancel, NULL));
	p = placement_of(b, STR("x"));
	CHECK(is_pinned(p, 2) && cl_placement_moves(p) && !p->former);
	e = alter(b, t, cancel, NULL);
	CHECK(e && err_is(e, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE));
	/* On its way back it may turn, whoever comes to stay there. */
	def.place.nodes = &first;
	CHECK(!create(b, &def, STR("z")));
	CHECK(
	    !send_to(b, id_of(b, CL_TABLE, CL_SCHEMA_PUBLIC, STR("z")), other));
	CHECK(!send_to(b, t, STR("skai1")));
	/* Where it was it cannot stay now. */
	CHECK(!gw_ddl_remove_node(&b->stmt, b->arena, first));
	e = alter(b, t, cancel, NULL);
	CHECK(e && err_is(e, ERRCODE_OBJECT_IN_USE));
	CHECK(!gw_ddl_keep_node(&b->stmt, b->arena, first, &was) && was);
	CHECK(!alter(b, t, cancel, NULL));
	CHECK(is_pinned(placement_of(b, STR("x")), 2));
}

static void
a_table_is_called_back_to_where_it_was(void)
{
	bench_run(3, NULL, call_back_body);
}

/* ---- TRUNCATE ---- */

static struct err *
truncate_t(struct bench *b, uint64_t timeout_us)
{
	const uint32_t path = CL_SCHEMA_PUBLIC;
	struct sql_name name = {.name = "t"};
	const struct sql_names names = {&name, 1};
	const struct sql_env env = {
	    .database = CL_DB_POSTGRES, .path = &path, .n_path = 1};
	const struct gw_truncate t = {.tables = &names, .env = &env};

	bench_stmt(b, timeout_us);
	return gw_ddl_truncate(&b->stmt, b->arena, &t);
}

static void
truncate_body(struct bench *b)
{
	uint32_t old = bench_table(b)->id, next;
	struct err *e = truncate_t(b, 3000000);

	CHECK(!e);
	next = id_of(b, CL_TABLE, CL_SCHEMA_PUBLIC, STR("t"));
	CHECK(next > old && !cl_catalog_table(now(b), old));
	/* A node leads some of its slots, and does not hear of it. */
	fake_node_stop(b->store.nodes[2]);
	e = truncate_t(b, 500000);
	CHECK(e && err_is(e, ERRCODE_STATEMENT_COMPLETION_UNKNOWN));
	CHECK(id_of(b, CL_TABLE, CL_SCHEMA_PUBLIC, STR("t")) > next);
}

static void
truncate_is_over_when_every_group_has_heard(void)
{
	bench_run(3, NULL, truncate_body);
}

/* ---- races ---- */

struct racer {
	struct bench *bench;
	struct gw_ops ops;
	struct gw_stmt stmt;
	struct arena *arena;
	struct str name;
	struct err *err;
	bool done;
	struct cond *over;
};

static void
racer_fiber(void *arg)
{
	struct racer *r = arg;
	struct gw_table_def def = {.schema = CL_SCHEMA_PUBLIC,
	    .owner = CL_ROLE_POSTGRES,
	    .name = r->name};
	bool created;

	gw_ops_init(&r->ops, r->bench->worker);
	gw_stmt_begin(&r->stmt, r->bench->worker, &r->ops, NULL, 5000000);
	r->err = gw_ddl_create_table(&r->stmt, r->arena, &def, &created);
	r->done = true;
	cond_broadcast(r->over);
}

static void
race_body(struct bench *b)
{
	struct racer racers[6];
	struct cond over;
	int won = 0, lost = 0, made = 0;

	cond_init(&over, b->world);
	for (int i = 0; i < 6; i++) {
		racers[i] = (struct racer){.bench = b,
		    .arena = arena_new(b->arena, "racer"),
		    .name = i < 3 ? STR("same")
				  : str_c(arena_printf(b->arena, "t%d", i)),
		    .over = &over};
		(void)fiber_spawn(b->world, "racer", FIBER_STACK_GATEWAY,
		    racer_fiber, &racers[i]);
	}
	for (int i = 0; i < 6; i++) {
		while (!racers[i].done)
			(void)cond_wait(&over, WORLD_FOREVER);
		if (i < 3 && !racers[i].err)
			won++;
		if (i < 3 && racers[i].err &&
		    err_is(racers[i].err, ERRCODE_DUPLICATE_TABLE))
			lost++;
		if (i >= 3 && !racers[i].err)
			made++;
	}
	CHECK(won == 1 && lost == 2);
	CHECK(made == 3);
}

static void
of_racing_changes_one_wins_and_the_others_decide_anew(void)
{
	bench_run(2, NULL, race_body);
}

static void
lost_answer_body(struct bench *b)
{
	struct gw_table_def def = {.n_columns = 0};

	b->store.nodes[0]->cut_answers = 1;
	CHECK(!create(b, &def, STR("once")));
	CHECK(table_named(b, STR("once")) != NULL);
}

static void
a_change_whose_answer_was_lost_is_no_duplicate(void)
{
	bench_run(2, NULL, lost_answer_body);
}

static void
locked_body(struct bench *b)
{
	struct gw_table_def def = {.n_columns = 0};

	b->store.nodes[0]->refuse = 1;
	b->store.nodes[0]->reason = CL_REFUSE_LOCKED;
	CHECK(!create(b, &def, STR("second")));
	CHECK(b->store.nodes[0]->refuse == 0);
	CHECK(table_named(b, STR("second")) != NULL);
}

static void
a_change_behind_a_slow_one_is_retried(void)
{
	bench_run(1, NULL, locked_body);
}

/* ---- what a block has written ---- */

static struct {
	struct bench *b;
	int times;
	struct err *e; /* what comes of it */
} settled;

static struct err *
settle(struct gw_stmt *s, struct arena *a)
{
	(void)s;
	(void)a;
	CHECK(!id_of(settled.b, CL_SCHEMA, CL_DB_POSTGRES, STR("mine")));
	settled.times++;
	return settled.e;
}

static struct err *
schema_in_block(struct bench *b, struct str name)
{
	struct gw_schema_def def = {.database = CL_DB_POSTGRES, .name = name};
	bool created;

	bench_stmt(b, 3000000);
	b->stmt.settle = settle;
	return gw_ddl_create_schema(&b->stmt, b->arena, &def, &created);
}

/* Of which this gateway has yet to hear. */
static void
schema_of_others(struct bench *b, struct str name)
{
	struct cl_ddl *d = cl_ddl_new(b->arena, b->store.catalog);
	struct cl_object o = {.kind = CL_SCHEMA};
	struct cl_propose p = {.placement = 0};

	o.id = cl_ddl_ids(d, 1);
	o.u.schema = (struct cl_schema){o.id, CL_DB_POSTGRES, .name = name};
	cl_ddl_create(d, &o);
	CHECK(!cl_ddl_propose(d, &p));
	fake_catalog(&b->store, &p);
}

static void
settle_body(struct bench *b)
{
	struct err *e;

	settled.b = b;
	e = schema_in_block(b, STR("public"));
	CHECK(e && err_is(e, ERRCODE_DUPLICATE_SCHEMA));
	schema_of_others(b, STR("theirs"));
	e = schema_in_block(b, STR("theirs"));
	CHECK(e && err_is(e, ERRCODE_DUPLICATE_SCHEMA));
	CHECK(settled.times == 0);
	settled.e = ERR(b->arena, ERRCODE_SERIALIZATION_FAILURE, "too late");
	CHECK(schema_in_block(b, STR("mine")) == settled.e);
	CHECK(settled.times == 1);
	CHECK(!id_of(b, CL_SCHEMA, CL_DB_POSTGRES, STR("mine")));
	settled.e = NULL;
	CHECK(!schema_in_block(b, STR("mine")));
	CHECK(settled.times == 2);
	CHECK(id_of(b, CL_SCHEMA, CL_DB_POSTGRES, STR("mine")));
}

static void
a_block_is_settled_once_its_definition_is_sound(void)
{
	bench_run(1, NULL, settle_body);
}

/* ---- open tables ---- */

static uint32_t
column_type(struct bench *b, const char *name, uint32_t *flags)
{
	const struct cl_table *t = table_named(b, STR("open"));
	const struct cl_column *c = t ? cl_table_column(t, str_c(name)) : NULL;

	*flags = c ? c->flags : 0;
	return c ? c->type : 0;
}

static void
register_body(struct bench *b)
{
	struct gw_table_def def = {.open = true};
	struct sql_new_column cols[2] = {
	    {.name = "a", .type = EX_INT8}, {.name = "b", .type = EX_TEXT}};
	const struct cl_table *t;
	uint64_t version;
	uint32_t flags;

	CHECK(!create(b, &def, STR("open")));
	t = table_named(b, STR("open"));
	MUST(t != NULL);
	cols[0].table = cols[1].table = t->id;
	/* Its id is taken, and nobody sees it. */
	CHECK(!gw_ddl_reserve(&b->stmt, b->arena, cols, 2));
	CHECK(!column_type(b, "a", &flags));
	CHECK(!gw_ddl_register(&b->stmt, b->arena, cols, 2));
	CHECK(column_type(b, "a", &flags) == EX_INT8);
	CHECK(flags == CL_COL_SEEN);
	CHECK(column_type(b, "b", &flags) == EX_TEXT);
	t = table_named(b, STR("open"));
	MUST(t != NULL);
	CHECK(t->version == 1);
	version = cl_catalog_version(now(b));
	CHECK(!gw_ddl_register(&b->stmt, b->arena, cols, 2));
	CHECK(cl_catalog_version(now(b)) == version);
	cols[0].type = EX_NUMERIC;
	CHECK(!gw_ddl_register(&b->stmt, b->arena, cols, 2));
	CHECK(column_type(b, "a", &flags) == EX_TEXT);
	CHECK(flags == (CL_COL_SEEN | CL_COL_MIXED));
	cols[0].type = EX_INT8;
	version = cl_catalog_version(now(b));
	CHECK(!gw_ddl_register(&b->stmt, b->arena, cols, 2));
	CHECK(cl_catalog_version(now(b)) == version);
}

static void
registering_columns_is_additive_and_idempotent(void)
{
	bench_run(1, NULL, register_body);
}

/* ---- databases, schemas, roles ---- */

static void
container_body(struct bench *b)
{
	struct gw_schema_def schema = {.name = STR("s")};
	uint32_t db, s;
	struct gw_table_def def = {.n_columns = 0};
	struct err *e;
	bool created;

	CHECK(!gw_ddl_create_database(&b->stmt, b->arena,
	    &(struct cl_database){
		.name = STR("db"), .owner = CL_ROLE_POSTGRES}));
	e = gw_ddl_create_database(&b->stmt, b->arena,
	    &(struct cl_database){
		.name = STR("db"), .owner = CL_ROLE_POSTGRES});
	CHECK(e && err_is(e, ERRCODE_DUPLICATE_DATABASE));
	db = id_of(b, CL_DATABASE, 0, STR("db"));
	CHECK(id_of(b, CL_SCHEMA, db, STR("public")) != 0);
	schema.database = db;
	CHECK(!gw_ddl_create_schema(&b->stmt, b->arena, &schema, &created));
	CHECK(created);
	s = id_of(b, CL_SCHEMA, db, STR("s"));
	def.schema = s;
	def.name = STR("inner");
	def.owner = CL_ROLE_POSTGRES;
	CHECK(!gw_ddl_create_table(&b->stmt, b->arena, &def, &created));
	e = drop(b, CL_SCHEMA, s, false);
	CHECK(e && err_is(e, ERRCODE_DEPENDENT_OBJECTS_STILL_EXIST));
	CHECK(!drop(b, CL_SCHEMA, s, true));
	CHECK(!id_of(b, CL_TABLE, s, STR("inner")));
	CHECK(!drop(b, CL_DATABASE, db, false));
	CHECK(!id_of(b, CL_DATABASE, 0, STR("db")));
	CHECK(!id_of(b, CL_SCHEMA, db, STR("public")));
	schema.name = STR("pg_mine");
	schema.database = CL_DB_POSTGRES;
	e = gw_ddl_create_schema(&b->stmt, b->arena, &schema, &created);
	CHECK(e && err_is(e, ERRCODE_RESERVED_NAME));
}

static void
containers_go_with_what_is_in_them_or_not_at_all(void)
{
	bench_run(1, NULL, container_body);
}

/* ---- indexes ---- */

/* Plays the members: an index that is being built becomes public, or fails. */
struct members {
	struct bench *b;
	struct arena *arena;
	struct gw_ops ops;
	struct gw_stmt stmt;
	const char *failure; /* NULL: none */
	uint32_t n;          /* so many indexes */
	bool done;
};

static struct err *
decide_state(struct gw_change *ch, void *arg)
{
	struct members *m = arg;
	const struct cl_object *o;
	struct cl_object next;
	size_t at = 0;

	ch->nothing = true;
	while ((o = cl_each(ch->catalog, CL_INDEX, &at))) {
		if (o->u.index.state != CL_INDEX_BUILDING)
			continue;
		next = *o;
		next.u.index.state =
		    m->failure ? CL_INDEX_FAILED : CL_INDEX_PUBLIC;
		if (m->failure)
			next.u.index.failure = str_c(m->failure);
		cl_ddl_replace(ch->ddl, &next);
		ch->nothing = false;
	}
	return NULL;
}

static bool
is_building(struct bench *b)
{
	const struct cl_object *o;
	size_t at = 0;

	while ((o = cl_each(now(b), CL_INDEX, &at)))
		if (o->u.index.state == CL_INDEX_BUILDING)
			return true;
	return false;
}

static void
members_fiber(void *arg)
{
	struct members *m = arg;
	struct gw_catalog *c = m->b->worker->catalog;

	for (uint32_t i = 0; i < m->n; i++) {
		while (!is_building(m->b))
			(void)gw_catalog_wait(c, gw_catalog_version(c) + 1,
			    world_mono_us(m->b->world) + 1000000);
		m->stmt = (struct gw_stmt){.row_max = 54000};
		gw_stmt_begin(
		    &m->stmt, m->b->worker, &m->ops, now(m->b), 3000000);
		CHECK(!gw_change_run(&m->stmt, m->arena, decide_state, m));
	}
	m->done = true;
}

static void
members_start(
    struct members *m, struct bench *b, const char *failure, uint32_t n)
{
	*m = (struct members){
	    .b = b, .arena = b->arena, .failure = failure, .n = n};
	gw_ops_init(&m->ops, b->worker);
	(void)fiber_spawn(
	    b->world, "members", FIBER_STACK_GATEWAY, members_fiber, m);
}

static void
members_end(struct members *m)
{
	while (!m->done)
		fiber_yield(m->b->world);
}

static struct err *
create_index(
    struct bench *b, const struct cl_table *t, const char *name, bool *created)
{
	static const struct cl_index_column column = {
	    .column = 2, .type = EX_TEXT};
	static const struct str part = {"v", 1};
	struct cl_index index = {.table = t->id,
	    .schema = t->schema,
	    .n_columns = 1,
	    .columns = &column};
	struct gw_index_def def = {
	    .index = &index, .name = str_c(name), .parts = &part};

	return gw_ddl_create_index(&b->stmt, b->arena, &def, created);
}

static const struct cl_index *
index_named(struct bench *b, const char *name)
{
	const struct cl_object *o =
	    cl_find_name(now(b), CL_INDEX, CL_SCHEMA_PUBLIC, str_c(name));

	return o && o->kind == CL_INDEX ? &o->u.index : NULL;
}

static void
named_body(struct bench *b)
{
	const struct cl_table *t = bench_table(b);
	const struct cl_index *x;
	struct members m;
	bool created;

	members_start(&m, b, NULL, 2);
	bench_stmt(b, 3000000);
	CHECK(!create_index(b, t, "", &created));
	CHECK(!create_index(b, t, "", &created) && created);
	members_end(&m);
	x = index_named(b, "t_v_idx");
	CHECK(x && x->state == CL_INDEX_PUBLIC && x->version == t->version + 1);
	x = index_named(b, "t_v_idx1");
	CHECK(x && x->version == t->version + 2);
	t = cl_catalog_table(now(b), t->id);
	CHECK(t && x && t->version == x->version);
}

static void
index_body(struct bench *b)
{
	const struct cl_table *t;
	const struct cl_index *x;
	struct err *e;
	bool created;

	named_body(b);
	t = table_named(b, STR("t"));
	x = index_named(b, "t_v_idx1");
	if (!t || !x) {
		CHECK(false);
		return;
	}
	bench_stmt(b, 3000000);
	e = create_index(b, t, "t_v_idx", &created);
	CHECK(e && err_is(e, ERRCODE_DUPLICATE_TABLE) && !created);
	e = create_index(b, t, "t_pkey", &created);
	CHECK(e && err_is(e, ERRCODE_DUPLICATE_TABLE));
	e = gw_ddl_rename_index(&b->stmt, b->arena, x->id, STR("t"));
	CHECK(e && err_is(e, ERRCODE_DUPLICATE_TABLE));
	CHECK(!gw_ddl_rename_index(&b->stmt, b->arena, x->id, STR("other")));
	CHECK(index_named(b, "other") && !index_named(b, "t_v_idx1"));
	CHECK(!drop(b, CL_INDEX, x->id, false));
	CHECK(!index_named(b, "other"));
	CHECK(!drop(b, CL_TABLE, t->id, false));
	CHECK(!index_named(b, "t_v_idx"));
}

static void
an_index_is_public_when_its_statement_ends(void)
{
	bench_run(3, NULL, index_body);
}

static void
failing_body(struct bench *b)
{
	const struct cl_table *t = bench_table(b);
	struct members m;
	struct err *e;
	bool created;

	members_start(&m, b, "22012 division by zero", 1);
	bench_stmt(b, 3000000);
	e = create_index(b, t, "i", &created);
	members_end(&m);
	CHECK(e && err_is(e, ERRCODE_DIVISION_BY_ZERO) &&
	      strcmp(e->message, "division by zero") == 0);
	CHECK(!index_named(b, "i"));
	members_start(&m, b, "a row has no key", 1);
	e = create_index(b, t, "i", &created);
	members_end(&m);
	CHECK(e && err_is(e, ERRCODE_DATA_EXCEPTION) &&
	      strcmp(e->message, "a row has no key") == 0);
	CHECK(!index_named(b, "i"));
}

static void
an_index_that_cannot_be_built_goes_with_its_statement(void)
{
	bench_run(1, NULL, failing_body);
}

static void
unfinished_body(struct bench *b)
{
	const struct cl_table *t = bench_table(b);
	struct err *e;
	bool created;

	bench_stmt(b, 300000);
	e = create_index(b, t, "i", &created);
	CHECK(e && err_is(e, ERRCODE_QUERY_CANCELED) && !e->detail);
	CHECK(!index_named(b, "i"));
}

static void
an_index_that_takes_too_long_is_removed(void)
{
	bench_run(1, NULL, unfinished_body);
}

/* ---- UNIQUE ---- */

static const struct str v_column[] = {{"v", 1}};

/* Table u (id, v) with these constraints over v. */
static struct err *
create_unique(struct bench *b, const struct gw_unique_def *uniques, uint32_t n)
{
	static const struct cl_column columns[] = {
	    {1, {"id", 2}, EX_INT8, -1, .flags = CL_COL_NOT_NULL},
	    {2, {"v", 1}, EX_TEXT, -1, .flags = 0}};
	static const uint32_t key[] = {1};
	struct gw_table_def def = {.columns = columns,
	    .n_columns = 2,
	    .pkey = key,
	    .n_pkey = 1,
	    .uniques = uniques,
	    .n_uniques = n};

	return create(b, &def, STR("u"));
}

static void
unique_body(struct bench *b)
{
	struct gw_unique_def defs[3] = {{.columns = v_column, .n_columns = 1},
	    {.columns = v_column, .n_columns = 1, .nulls_not_distinct = true},
	    {.columns = v_column, .n_columns = 1, .name = STR("u_pkey")}};
	const struct cl_index *x;
	struct err *e = create_unique(b, defs, 3);

	CHECK(e && err_is(e, ERRCODE_DUPLICATE_TABLE));
	defs[2].name = STR("mine");
	CHECK(!create_unique(b, defs, 3));
	x = index_named(b, "u_v_key");
	CHECK(x && x->state == CL_INDEX_PUBLIC && x->unique && x->constraint);
	CHECK(x && !x->nulls_not_distinct && x->version == 0 && x->entries);
	x = index_named(b, "u_v_key1");
	CHECK(x && x->nulls_not_distinct);
	x = index_named(b, "mine");
	MUST(x != NULL);
	e = drop(b, CL_INDEX, x->id, false);
	CHECK(e && err_is(e, ERRCODE_DEPENDENT_OBJECTS_STILL_EXIST));
	CHECK(!drop(b, CL_TABLE, x->table, false));
	CHECK(!index_named(b, "mine"));
}

static void
a_table_is_made_with_its_unique_constraints(void)
{
	bench_run(1, NULL, unique_body);
}

/* DROP CONSTRAINT c, ADD CONSTRAINT c UNIQUE (v) in one statement. */
static struct err *
replace_constraint(
    struct bench *b, const struct cl_index *old, const char *failure)
{
	struct gw_drop_unique gone = {.index = old->id, .name = old->name};
	struct gw_add_unique add = {.def = {.columns = v_column,
					.n_columns = 1,
					.name = STR("c"),
					.nulls_not_distinct = true}};
	const struct gw_alteration list[] = {
	    {&gw_alter_add_unique, &add}, {&gw_alter_drop_unique, &gone}};
	struct members m;
	struct err *e;

	members_start(&m, b, failure, 1);
	bench_stmt(b, 3000000);
	e = gw_ddl_alter_table(&b->stmt, b->arena, old->table, list, 2);
	members_end(&m);
	return e;
}

static uint32_t
count_indexes(struct bench *b)
{
	uint32_t n = 0;
	size_t at = 0;

	while (cl_each(now(b), CL_INDEX, &at))
		n++;
	return n;
}

static void
alter_body(struct bench *b)
{
	const struct gw_unique_def def = {
	    .columns = v_column, .n_columns = 1, .name = STR("c")};
	const struct cl_index *x;
	struct err *e;
	uint32_t old;

	CHECK(!create_unique(b, &def, 1));
	x = index_named(b, "c");
	MUST(x != NULL);
	old = x->id;
	e = replace_constraint(b, x, "23505 could not create unique index");
	CHECK(e && err_is(e, ERRCODE_UNIQUE_VIOLATION));
	x = index_named(b, "c");
	CHECK(x && x->id == old && count_indexes(b) == 1);
	CHECK(!replace_constraint(b, x, NULL));
	x = index_named(b, "c");
	CHECK(x && x->id != old && x->nulls_not_distinct && x->constraint);
	CHECK(x && x->version == 3 && count_indexes(b) == 1);
}

static void
alter_table_does_all_or_nothing(void)
{
	bench_run(2, NULL, alter_body);
}

static struct err *
decide_slot(struct gw_change *ch, void *arg)
{
	struct gw_slot_use *u = arg;
	struct cl_object o = {.kind = CL_REPLICATION_SLOT, .u.slot = u->slot};

	u->id = o.id = cl_ddl_ids(ch->ddl, 1);
	cl_ddl_create(ch->ddl, &o);
	return NULL;
}

static void
overtaken_reader_body(struct bench *b)
{
	struct gw_slot_use u = {.confirmed = 640,
	    .slot = {.database = CL_DB_POSTGRES,
		.name = STR("s"),
		.cluster = cl_cluster_tag(now(b)),
		.plugin = STR("pgoutput"),
		.position = 640}};
	cl_stamp position = 640;

	gw_owner_init(&u.owner, b->worker, b->arena, 0);
	MUST(!gw_change_run(&b->stmt, b->arena, decide_slot, &u));
	/* The previous reader's last write. */
	MUST(!gw_slot_store_position(&u.owner, b->arena, u.id, 1280));
	CHECK(!gw_slot_lose(&u, b->arena, &position, "Pruned."));
	CHECK(position == 1280 && u.confirmed == 1280);
	CHECK(!cl_find(now(b), CL_REPLICATION_SLOT, u.id)->u.slot.lost.len);
	CHECK(err_is(gw_slot_lose(&u, b->arena, &position, "Pruned."),
	    ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE));
	CHECK(str_eq(cl_find(now(b), CL_REPLICATION_SLOT, u.id)->u.slot.lost,
	    STR("Pruned.")));
}

static void
a_slot_is_invalidated_only_at_its_stored_position(void)
{
	bench_run(2, NULL, overtaken_reader_body);
}

static struct err *
decide_unchecked(struct gw_change *ch, void *tries)
{
	ch->unchecked = true;
	++*(unsigned *)tries;
	return NULL;
}

static void
unchecked_body(struct bench *b)
{
	struct gw_rebind r = {.stmt = &b->stmt, .spent = &(bool){false}};
	unsigned tries = 0;

	bench_stmt(b, 3000000);
	b->stmt.pending = gw_pending_new(b->worker, b->arena, &b->ops);
	b->stmt.view = gw_pending_view(b->stmt.pending);
	(void)gw_rebind_enter(b->stmt.pending, &r);
	schema_of_others(b, STR("theirs"));
	CHECK(!gw_change_run(&b->stmt, b->arena, decide_unchecked, &tries));
	CHECK(tries == 2 && !r.wanted);
}

static void
an_unchecked_change_survives_a_lost_race(void)
{
	bench_run(1, NULL, unchecked_body);
}

CU_MAIN("ddl",
    {"an_unchecked_change_survives_a_lost_race",
	an_unchecked_change_survives_a_lost_race},
    {"a_slot_is_invalidated_only_at_its_stored_position",
	a_slot_is_invalidated_only_at_its_stored_position},
    {"a_table_is_made_with_its_unique_constraints",
	a_table_is_made_with_its_unique_constraints},
    {"alter_table_does_all_or_nothing", alter_table_does_all_or_nothing},
    {"a_table_is_there_when_its_statement_ends",
	a_table_is_there_when_its_statement_ends},
    {"a_table_without_a_key_gets_a_hidden_one",
	a_table_without_a_key_gets_a_hidden_one},
    {"equal_placements_are_shared", equal_placements_are_shared},
    {"a_table_is_called_back_to_where_it_was",
	a_table_is_called_back_to_where_it_was},
    {"truncate_is_over_when_every_group_has_heard",
	truncate_is_over_when_every_group_has_heard},
    {"of_racing_changes_one_wins_and_the_others_decide_anew",
	of_racing_changes_one_wins_and_the_others_decide_anew},
    {"a_change_whose_answer_was_lost_is_no_duplicate",
	a_change_whose_answer_was_lost_is_no_duplicate},
    {"a_change_behind_a_slow_one_is_retried",
	a_change_behind_a_slow_one_is_retried},
    {"a_block_is_settled_once_its_definition_is_sound",
	a_block_is_settled_once_its_definition_is_sound},
    {"registering_columns_is_additive_and_idempotent",
	registering_columns_is_additive_and_idempotent},
    {"containers_go_with_what_is_in_them_or_not_at_all",
	containers_go_with_what_is_in_them_or_not_at_all},
    {"an_index_is_public_when_its_statement_ends",
	an_index_is_public_when_its_statement_ends},
    {"an_index_that_cannot_be_built_goes_with_its_statement",
	an_index_that_cannot_be_built_goes_with_its_statement},
    {"an_index_that_takes_too_long_is_removed",
	an_index_that_takes_too_long_is_removed})
