/* Statements about constraints, with something else happening at each point
 * between a decision and its proposal: another statement, a cancel. */
#include "gateway/schema/ddl_int.h"

#include <stdio.h>

#include "base/fiber.h"
#include "gateway/commands/table/ddl_alter.h"
#include "gateway/t/bench_world.h"
#include "regress/lib/cu.h"

#define SECOND 1000000ull

/* In a schema of their own: p (id, v), with a unique constraint on v, and
 * c (id, v), with a foreign key from id to itself. */
struct scene {
	struct bench *b;
	uint32_t schema, p, c, key, own;
};

/* A session. It settles before each proposal, which is when others get in. */
struct actor {
	struct gw_stmt stmt;
	struct gw_ops ops;
	const struct scene *scene;
	int countdown;
	void (*meanwhile)(struct actor *x);
	struct err *(*other)(struct actor *x);
};

static const struct str id_column[] = {{"id", 2}}, v_column[] = {{"v", 1}};

static const struct cl_catalog *
now(const struct bench *b)
{
	return b->store.catalog;
}

/* ---- the members, who fill indexes in ---- */

static struct {
	bool stop, stopped;
} members;

static void
build_indexes(struct bench *b)
{
	struct arena *a = arena_new(b->arena, "build");
	struct cl_ddl *d = cl_ddl_new(a, b->store.catalog);
	struct cl_propose p = {.placement = 0};
	const struct cl_object *o;
	size_t at = 0;

	while ((o = cl_each(now(b), CL_INDEX, &at))) {
		struct cl_object built = *o;

		if (o->u.index.state != CL_INDEX_BUILDING)
			continue;
		built.u.index.state = CL_INDEX_PUBLIC;
		cl_ddl_replace(d, &built);
	}
	CHECK(!cl_ddl_propose(d, &p));
	if (p.n_writes)
		fake_catalog(&b->store, &p);
	arena_free(a);
}

static void
members_fiber(void *arg)
{
	struct bench *b = arg;
	struct gw_catalog *c = b->worker->catalog;

	while (!members.stop) {
		build_indexes(b);
		(void)gw_catalog_wait(c, gw_catalog_version(c) + 1,
		    world_mono_us(b->world) + SECOND / 100);
	}
	members.stopped = true;
}

static void
members_start(struct bench *b)
{
	members.stop = members.stopped = false;
	(void)fiber_spawn(
	    b->world, "members", FIBER_STACK_GATEWAY, members_fiber, b);
}

static void
members_end(struct bench *b)
{
	members.stop = true;
	while (!members.stopped)
		fiber_yield(b->world);
}

/* ---- sessions ---- */

static struct err *
between(struct gw_stmt *s, struct arena *a)
{
	struct actor *x = CONTAINER(s, struct actor, stmt);

	(void)a;
	if (x->countdown-- == 0)
		x->meanwhile(x);
	else
		s->settle = between;
	return NULL;
}

static struct actor *
actor_new(const struct scene *s)
{
	struct actor *x = NEW(s->b->arena, struct actor);

	x->scene = s;
	gw_ops_init(&x->ops, s->b->worker);
	gw_stmt_begin(&x->stmt, s->b->worker, &x->ops, NULL, 0);
	return x;
}

/* Before its n-th proposal, from 0. If there is none, countdown stays >= 0. */
static struct actor *
actor_disturbed(const struct scene *s, int n, void (*by)(struct actor *x))
{
	struct actor *x = actor_new(s);

	x->countdown = n;
	x->meanwhile = by;
	x->stmt.settle = between;
	return x;
}

/* ---- statements ---- */

static struct err *
create(struct actor *x, struct str name, struct gw_table_def def)
{
	static const struct cl_column columns[] = {
	    {1, {"id", 2}, EX_INT8, -1, .flags = CL_COL_NOT_NULL},
	    {2, {"v", 1}, EX_TEXT, -1, .flags = 0}};
	static const uint32_t key[] = {1};
	bool created;

	def.schema = x->scene->schema;
	def.owner = CL_ROLE_POSTGRES;
	def.name = name;
	def.columns = columns;
	def.n_columns = 2;
	def.pkey = key;
	def.n_pkey = 1;
	return gw_ddl_create_table(
	    &x->stmt, x->scene->b->arena, &def, &created);
}

static struct err *
alter(struct actor *x, uint32_t table, const struct gw_alter_op *op, void *arg)
{
	const struct gw_alteration one = {op, arg};

	return gw_ddl_alter_table(&x->stmt, x->scene->b->arena, table, &one, 1);
}

static struct err *
drop(struct actor *x, enum cl_kind kind, uint32_t id)
{
	struct str name = STR("it");
	struct gw_drop d = {.kind = kind,
	    .ids = &id,
	    .names = &name,
	    .n = 1,
	    .cascade = kind == CL_SCHEMA,
	    .constraints = true};

	return gw_ddl_drop(&x->stmt, x->scene->b->arena, &d);
}

static struct err *
empty(struct actor *x, const char *table)
{
	struct sql_name name = {.name = table};
	const struct sql_names names = {&name, 1};
	const struct sql_env env = {
	    .database = CL_DB_POSTGRES, .path = &x->scene->schema, .n_path = 1};
	const struct gw_truncate t = {.tables = &names, .env = &env};

	return gw_ddl_truncate(&x->stmt, x->scene->b->arena, &t);
}

static struct gw_foreign_def
onto_key(const struct scene *s, struct str name)
{
	return (struct gw_foreign_def){.name = name,
	    .columns = v_column,
	    .n_columns = 1,
	    .parent = s->p,
	    .refs = v_column,
	    .n_refs = 1,
	    .not_valid = true};
}

static struct err *
add_foreign(struct actor *x)
{
	struct gw_add_foreign add = {.def = onto_key(x->scene, STR("x"))};

	return alter(x, x->scene->c, &gw_alter_add_foreign, &add);
}

static struct err *
add_unique(struct actor *x)
{
	struct gw_add_unique add = {
	    .def = {.name = STR("x"), .columns = v_column, .n_columns = 1}};

	return alter(x, x->scene->c, &gw_alter_add_unique, &add);
}

static struct err *
create_child(struct actor *x)
{
	struct gw_foreign_def f = onto_key(x->scene, STR_NONE);

	return create(x, STR("d"),
	    (struct gw_table_def){.foreigns = &f, .n_foreigns = 1});
}

static struct err *
rename_foreign(struct actor *x)
{
	struct gw_rename_foreign r = {x->scene->own, STR("x")};

	return alter(x, x->scene->c, &gw_alter_rename_foreign, &r);
}

static struct err *
drop_constraint(struct actor *x)
{
	struct gw_drop_unique d = {
	    .index = x->scene->key, .name = STR("k"), .cascade = true};

	return alter(x, x->scene->p, &gw_alter_drop_unique, &d);
}

static struct err *
drop_index(struct actor *x)
{
	return drop(x, CL_INDEX, x->scene->key);
}

static struct err *
drop_parent(struct actor *x)
{
	return drop(x, CL_TABLE, x->scene->p);
}

static struct err *
drop_child(struct actor *x)
{
	return drop(x, CL_TABLE, x->scene->c);
}

static struct err *
truncate_parent(struct actor *x)
{
	return empty(x, "p");
}

static struct err *
truncate_child(struct actor *x)
{
	return empty(x, "c");
}

/* ---- the scene ---- */

static uint32_t
id_of(const struct scene *s, enum cl_kind kind, uint32_t in, struct str name)
{
	const struct cl_object *o = cl_find_name(now(s->b), kind, in, name);

	return o ? o->id : 0;
}

static void
scene_begin(struct scene *s, struct bench *b)
{
	const struct gw_schema_def schema = {
	    .database = CL_DB_POSTGRES, .name = STR("s")};
	const struct gw_unique_def key = {
	    .name = STR("k"), .columns = v_column, .n_columns = 1};
	const struct gw_foreign_def own = {
	    .name = STR("own"), .columns = id_column, .n_columns = 1};
	struct actor *x;
	bool created;

	s->b = b;
	x = actor_new(s);
	MUST(!gw_ddl_create_schema(&x->stmt, b->arena, &schema, &created));
	s->schema = id_of(s, CL_SCHEMA, CL_DB_POSTGRES, schema.name);
	MUST(!create(x, STR("p"),
	    (struct gw_table_def){.uniques = &key, .n_uniques = 1}));
	MUST(!create(x, STR("c"),
	    (struct gw_table_def){.foreigns = &own, .n_foreigns = 1}));
	s->p = id_of(s, CL_TABLE, s->schema, STR("p"));
	s->c = id_of(s, CL_TABLE, s->schema, STR("c"));
	s->key = id_of(s, CL_INDEX, s->schema, key.name);
	s->own = id_of(s, CL_FOREIGN, s->c, own.name);
}

static void
scene_end(const struct scene *s)
{
	MUST(!drop(actor_new(s), CL_SCHEMA, s->schema));
}

static uint32_t
count(const struct bench *b, enum cl_kind kind)
{
	uint32_t n = 0;
	size_t at = 0;

	while (cl_each(now(b), kind, &at))
		n++;
	return n;
}

/* ---- races ---- */

static bool
is_made_for_one(const struct cl_catalog *c, const struct cl_index *i)
{
	const struct cl_foreign *f;
	size_t at = 0;

	while ((f = cl_foreign_of(c, i->table, &at)))
		if (f->index == i->id)
			return true;
	return false;
}

static bool
is_whole(const struct cl_catalog *c)
{
	const struct cl_object *o;
	size_t at = 0;

	while ((o = cl_each(c, CL_FOREIGN, &at))) {
		const struct cl_foreign *f = &o->u.foreign;

		if (!cl_catalog_table(c, f->table) ||
		    !cl_catalog_table(c, f->parent) ||
		    (f->key && !cl_catalog_index(c, f->key)))
			return false;
	}
	at = 0;
	while ((o = cl_each(c, CL_INDEX, &at))) {
		const struct cl_index *i = &o->u.index;

		if (!cl_catalog_table(c, i->table) ||
		    cl_find_name(c, CL_FOREIGN, i->table, i->name) ||
		    (!i->unique && !is_made_for_one(c, i)))
			return false;
	}
	return true;
}

static void
run_other(struct actor *x)
{
	(void)x->other(actor_new(x->scene));
}

static struct err *(*const statements[])(struct actor *x) = {add_foreign,
    add_unique, create_child, rename_foreign, drop_constraint, drop_index,
    drop_parent, drop_child, truncate_parent, truncate_child};
#define N_STATEMENTS (sizeof statements / sizeof *statements)

/* False: the first one has no such point. */
static bool
race(struct bench *b, size_t first, size_t other, int point)
{
	struct scene s;
	struct actor *x;

	scene_begin(&s, b);
	x = actor_disturbed(&s, point, run_other);
	x->other = statements[other];
	(void)statements[first](x);
	if (!is_whole(now(b)))
		printf("statement %zu, with %zu at point %d\n", first, other,
		    point);
	MUST(is_whole(now(b)));
	scene_end(&s);
	return x->countdown < 0;
}

static void
races_body(struct bench *b)
{
	members_start(b);
	for (size_t i = 0; i < N_STATEMENTS; i++)
		for (size_t k = 0; k < N_STATEMENTS; k++)
			for (int point = 0; race(b, i, k, point); point++)
				continue;
	members_end(b);
}

static void
no_two_statements_leave_a_loose_end(void)
{
	bench_run(1, NULL, races_body);
}

/* ---- statements that are ended ---- */

/* A key, a foreign key onto it, and one onto p, for which the first goes. */
static struct err *
add_three(struct actor *x)
{
	const struct scene *s = x->scene;
	struct gw_add_unique key = {
	    .def = {.name = STR("u"), .columns = v_column, .n_columns = 1}};
	struct gw_add_foreign far = {.def = onto_key(s, STR("own"))};
	struct gw_add_foreign near = {.def = onto_key(s, STR("near"))};
	struct gw_drop_foreign old = {.id = s->own};
	const struct gw_alteration list[] = {{&gw_alter_add_foreign, &far},
	    {&gw_alter_add_foreign_late, &near}, {&gw_alter_add_unique, &key},
	    {&gw_alter_drop_foreign, &old}};

	near.def.parent = s->c;
	return gw_ddl_alter_table(&x->stmt, s->b->arena, s->c, list, 4);
}

static bool
is_untouched(const struct scene *s)
{
	return count(s->b, CL_FOREIGN) == 1 && count(s->b, CL_INDEX) == 1 &&
	       id_of(s, CL_FOREIGN, s->c, STR("own")) == s->own;
}

static void
cancel(struct actor *x)
{
	(void)x;
	fiber_cancel(fiber_self());
}

static void
cancels_body(struct bench *b)
{
	struct err *e;
	int point = 0;

	members_start(b);
	do {
		struct scene s;

		scene_begin(&s, b);
		e = add_three(actor_disturbed(&s, point++, cancel));
		CHECK(!e || fiber_cancelled(fiber_self()));
		fiber_uncancel(fiber_self());
		CHECK(!e || (err_is(e, ERRCODE_QUERY_CANCELED) && !e->hint));
		CHECK(e ? is_untouched(&s) : count(b, CL_FOREIGN) == 2);
		scene_end(&s);
	} while (e);
	CHECK(point > 3);
	members_end(b);
}

static void
a_cancel_at_any_point_leaves_all_or_nothing(void)
{
	bench_run(1, NULL, cancels_body);
}

static void
timeout_body(struct bench *b)
{
	struct scene s;
	struct actor *x;
	struct err *e;

	scene_begin(&s, b);
	x = actor_new(&s);
	gw_stmt_end_by(&x->stmt, world_mono_us(b->world) + SECOND / 10);
	e = add_three(x);
	CHECK(e && err_is(e, ERRCODE_QUERY_CANCELED) && !e->hint);
	CHECK(is_untouched(&s));
}

static void
what_is_not_built_in_time_is_taken_back(void)
{
	bench_run(1, NULL, timeout_body);
}

static bool
tells_of(const struct err *e, const char *drop)
{
	return e && e->detail && e->hint && strstr(e->hint, drop);
}

static void
stop_node(struct actor *x)
{
	fake_node_stop(x->scene->b->store.nodes[0]);
	x->scene->b->conf.statement_timeout_us = SECOND / 10;
	gw_stmt_progress(&x->stmt);
}

static void
stays_body(struct bench *b)
{
	struct scene s;
	struct actor *x;

	members_start(b);
	/* It goes on under another id. */
	scene_begin(&s, b);
	x = actor_disturbed(&s, 1, run_other);
	x->other = truncate_child;
	CHECK(tells_of(add_unique(x), "c DROP CONSTRAINT IF EXISTS x"));
	CHECK(x->stmt.remains);
	scene_end(&s);
	/* The catalog is out of reach. */
	scene_begin(&s, b);
	CHECK(tells_of(add_foreign(actor_disturbed(&s, 1, stop_node)),
	    "c DROP CONSTRAINT IF EXISTS x"));
	CHECK(id_of(&s, CL_FOREIGN, s.c, STR("x")));
	members_end(b);
}

static void
what_cannot_be_taken_back_is_told(void)
{
	bench_run(1, NULL, stays_body);
}

/* The change is made, and nobody hears of it in time. */
static void
lose_answers(struct actor *x)
{
	x->scene->b->store.nodes[0]->lose_answers = 1;
	x->stmt.deadline_us = world_mono_us(x->scene->b->world) + SECOND / 10;
}

static void
unknown_body(struct bench *b)
{
	struct scene s;
	struct err *e;

	members_start(b);
	scene_begin(&s, b);
	e = add_three(actor_disturbed(&s, 3, lose_answers));
	CHECK(e && err_is(e, ERRCODE_STATEMENT_COMPLETION_UNKNOWN));
	CHECK(tells_of(e, "near"));
	CHECK(count(b, CL_FOREIGN) == 2 && !cl_find(now(b), CL_FOREIGN, s.own));
	members_end(b);
}

static void
what_may_be_complete_is_not_taken_back(void)
{
	bench_run(1, NULL, unknown_body);
}

CU_MAIN("constraint",
    {"no_two_statements_leave_a_loose_end",
	no_two_statements_leave_a_loose_end},
    {"a_cancel_at_any_point_leaves_all_or_nothing",
	a_cancel_at_any_point_leaves_all_or_nothing},
    {"what_is_not_built_in_time_is_taken_back",
	what_is_not_built_in_time_is_taken_back},
    {"what_cannot_be_taken_back_is_told", what_cannot_be_taken_back_is_told},
    {"what_may_be_complete_is_not_taken_back",
	what_may_be_complete_is_not_taken_back})
