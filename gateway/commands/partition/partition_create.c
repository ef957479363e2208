/* CREATE TABLE with PARTITION BY or PARTITION OF. A new partition is created
 * LIKE its parent, and then attached. */
#include "cluster/oid.h"
#include "cluster/zones.h"
#include "gateway/commands/partition/partition.h"
#include "gateway/schema/placing.h"
#include "gateway/schema/sharding.h"
#include "gateway/task/index_texts.h"
#include "gateway/task/task.h"
#include "gateway/worker/access.h"
#include "sql/bind/system.h"

static struct err *
find_parent(struct gw_portal *p, const struct sql_create_table *ct,
    const struct cl_table **out)
{
	const struct sql_name *name = &ct->partition_of->table;
	const struct cl_object *o;

	TRY(gw_without_position(
	    sql_find_command_relation(p->arena, &p->env, name, false, &o)));
	if (o->kind != CL_TABLE || o->u.table.query)
		return ERR(p->arena, ERRCODE_WRONG_OBJECT_TYPE,
		    "inherited relation \"%s\" is not a table or foreign table",
		    name->name);
	*out = &o->u.table;
	TRY(gw_must_own(
	    &p->stmt, p->arena, (*out)->owner, "table", (*out)->name));
	if (!(*out)->partitioning.strategy)
		return ERR(p->arena, ERRCODE_INVALID_OBJECT_DEFINITION,
		    "\"%s\" is not partitioned", name->name);
	return NULL;
}

static struct err *
keep_definition(struct gw_edit *e)
{
	(void)e;
	return NULL;
}

/* Holds the parent, so that the definition which the partition copies is still
 * the parent's when it is attached. Waits for other changes of the parent. */
static struct err *
hold_parent(struct gw_portal *p, const struct sql_create_table *ct,
    const struct cl_table **out)
{
	struct gw_alter_run x = {.p = p, .a = p->arena};

	TRY(find_parent(p, ct, &x.t));
	TRY(gw_alter_atomic(&x));
	TRY(gw_alter_edit(&x, NULL, keep_definition, NULL));
	return find_parent(p, ct, out);
}

struct err *
gw_partition_expand(struct gw_portal *p, const struct sql_create_table **ct,
    struct gw_table_def *def)
{
	const struct cl_table *parent;
	struct sql_create_table *copy;

	if (!(*ct)->partition_of)
		return NULL;
	TRY(hold_parent(p, *ct, &parent));
	TRY(gw_partition_check_temp(
	    p->arena, "create", parent, cl_id_is_temp(def->schema)));
	*ct = copy = arena_dup(p->arena, *ct, sizeof *copy);
	copy->n_likes = 1;
	copy->likes = NEW(p->arena, struct sql_like);
	*copy->likes = (struct sql_like){.table = copy->partition_of->table,
	    .constraints = true,
	    .defaults = true,
	    .indexes = true,
	    .generated = true,
	    .storage = true,
	    .compression = true};
	def->place.unmirrored = parent->unmirrored;
	return NULL;
}

/* What the statement says nothing about is as in the parent. */
static struct err *
inherit_options(struct gw_portal *p, const struct sql_create_table *ct,
    struct gw_table_def *def)
{
	const struct cl_table *parent;
	struct gw_placing place;

	TRY(find_parent(p, ct, &parent));
	place = gw_placing_of_table(p->arena, p->env.catalog, parent);
	/* A partition that is placed elsewhere is also led elsewhere. */
	if (def->place.n_nodes ||
	    (def->place.zones.len &&
		!cl_zones_have(def->place.zones, place.leader_zone)))
		place.leader_zone = STR_NONE;
	def->place = gw_placing_over(def->place, place);
	if (cl_table_has_key(parent) &&
	    !sql_option_find(&ct->options, "distribute_by"))
		def->n_distribute = parent->n_distribute;
	if (!def->sharding)
		def->sharding = gw_sharding_of(p->env.catalog, parent);
	return NULL;
}

struct err *
gw_partition_define(struct gw_portal *p, const struct sql_create_table *ct,
    struct gw_table_def *def)
{
	const struct cl_table shape = {.schema = def->schema,
	    .name = def->name,
	    .columns = def->columns,
	    .n_columns = def->n_columns};

	if (!ct->partition_by && !ct->partition_of)
		return NULL;
	if (def->open || def->series.window_us)
		return sql_unsupported_at(p->arena, 0,
		    "partitions of open tables and time-series tables");
	if (ct->partition_of)
		TRY(inherit_options(p, ct, def));
	if (ct->partition_by)
		TRY(sql_part_key_define(p->arena, &p->env, &shape,
		    ct->partition_by, &def->partitioning));
	return NULL;
}

struct err *
gw_partition_check_inherits(
    struct arena *a, struct str table, const struct sql_constraint *c)
{
	if (c->kind != SQL_CON_CHECK || !c->no_inherit)
		return NULL;
	return ERR(a, ERRCODE_INVALID_TABLE_DEFINITION,
	    "cannot add NO INHERIT constraint to partitioned table \"%.*s\"",
	    STR_FMT(table));
}

struct err *
gw_partition_created(
    struct gw_portal *p, const struct sql_create_table *ct, uint32_t id)
{
	struct gw_alter_run x = {.p = p, .a = p->arena};
	const struct cl_table *t;

	if (!ct->partition_by && !ct->partition_of)
		return NULL;
	TRY(gw_partition_refresh(p, id, &t));
	TRY(gw_partition_check_keys(p, t));
	if (!ct->partition_of)
		return NULL;
	TRY(find_parent(p, ct, &x.t));
	return gw_partition_attach(&x, t, &ct->partition_of->values);
}

/* Each build for a partition counts as a unit of this task. */
static struct gw_task *
begin_builds(struct gw_portal *p, const struct cl_table *t, struct str name)
{
	struct gw_task *task = gw_task_begin(&p->stmt, p->arena, CL_TASK_INDEX);

	(void)sql_part_tables(p->arena, p->env.catalog, t, &task->info.units);
	task->info.units--;
	task->info.database = t->database;
	task->info.relation = cl_table_oid(t);
	task->info.detail = name;
	task->info.phase = GW_BUILDING;
	return task;
}

struct err *
gw_partition_create_index(struct gw_portal *p, const struct cl_table *t,
    const struct gw_index_def *def, bool *created)
{
	const struct sql_create_index *ci = p->st->stmt->u.create_index;
	const struct cl_catalog *before = p->env.catalog;
	struct gw_task *task;
	struct err *e;

	if (ci->concurrently)
		return ERR(p->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "cannot create index on partitioned table \"%.*s\" "
		    "concurrently",
		    STR_FMT(t->name));
	if (str_eq(def->index->method, STR("search")))
		return sql_unsupported_at(
		    p->arena, 0, "search indexes on partitioned tables");
	TRY(gw_partition_lock(p, t));
	TRY(gw_ddl_create_index(&p->stmt, p->arena, def, created));
	task = begin_builds(p, t, def->name);
	e = gw_partition_propagate(p, cl_table_oid(t), before, ci->only);
	gw_task_end(task, e);
	return e;
}

struct err *
gw_partition_check_column(struct gw_portal *p,
    const struct cl_column *inherited, const struct sql_constraint *c)
{
	const bool generated = c->kind == SQL_CON_GENERATED;

	if (c->kind == SQL_CON_IDENTITY || (generated && p->env.postgres < 17))
		return ERR(p->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "%s columns are not supported on partitions",
		    generated ? "generated" : "identity");
	if (generated && !inherited->generated)
		return ERR(p->arena, ERRCODE_INVALID_COLUMN_DEFINITION,
		    "child column \"%.*s\" specifies generation expression",
		    STR_FMT(inherited->name));
	if (generated && c->is_virtual != inherited->is_virtual)
		return ERR(p->arena, ERRCODE_INVALID_COLUMN_DEFINITION,
		    "column \"%.*s\" inherits from generated column of "
		    "different "
		    "kind",
		    STR_FMT(inherited->name));
	return NULL;
}
