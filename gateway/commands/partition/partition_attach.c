/* ATTACH and DETACH PARTITION. Each table whose partition constraint changes
 * gets a new schema version first, so that the nodes refuse writes that were
 * routed or checked by the old bounds. Its rows are validated after that. */
#include "base/mutate.h"
#include "cluster/oid.h"
#include "cluster/temporal.h"
#include "expr/text/collation.h"
#include "gateway/commands/inherit/inherit.h"
#include "gateway/commands/partition/partition.h"
#include "gateway/commands/routine/trigger.h"
#include "gateway/commands/table/ddl_alter.h"
#include "gateway/commands/target.h"
#include "gateway/schema/checks.h"
#include "gateway/schema/not_null.h"
#include "gateway/schema/pending_int.h"
#include "gateway/worker/access.h"
#include "sql/bind/check.h"
#include "sql/define/definition.h"

struct attaching {
	uint32_t table; /* its id */
	const struct sql_for_values *values;
	uint32_t narrowed; /* the OID of the default partition, or 0 */
};

/* ---- whether a table fits ---- */

struct err *
gw_partition_check_temp(struct arena *a, const char *verb,
    const struct cl_table *parent, bool temporary)
{
	if (temporary == cl_id_is_temp(parent->id))
		return NULL;
	return ERR(a, ERRCODE_WRONG_OBJECT_TYPE,
	    "cannot %s a %s relation as partition of %s relation \"%.*s\"",
	    verb, temporary ? "temporary" : "permanent",
	    temporary ? "permanent" : "temporary", STR_FMT(parent->name));
}

static struct err *
check_column(
    struct arena *a, const struct cl_column *c, const struct cl_table *t)
{
	const struct cl_column *own = cl_table_column(t, c->name);
	const char *must = NULL;

	if (!own)
		return ERR(a, ERRCODE_DATATYPE_MISMATCH,
		    "child table is missing column \"%.*s\"", STR_FMT(c->name));
	if (own->type != c->type || own->typmod != c->typmod ||
	    own->domain != c->domain)
		return ERR(a, ERRCODE_DATATYPE_MISMATCH,
		    "child table \"%.*s\" has different type for column "
		    "\"%.*s\"",
		    STR_FMT(t->name), STR_FMT(c->name));
	if (own->collation != c->collation)
		return ERR(a, ERRCODE_COLLATION_MISMATCH,
		    "child table \"%.*s\" has different collation for column "
		    "\"%.*s\"",
		    STR_FMT(t->name), STR_FMT(c->name));
	if (c->flags & CL_COL_NOT_NULL && !(own->flags & CL_COL_NOT_NULL))
		must = "must be marked NOT NULL";
	else if (c->generated && !own->generated)
		must = "must be a generated column";
	else if (c->is_virtual != own->is_virtual)
		must = c->generated
			   ? "must be a generated column of the same kind"
			   : "must not be a generated column";
	return must ? ERR(a, ERRCODE_DATATYPE_MISMATCH,
			  "column \"%.*s\" in child table %s", STR_FMT(c->name),
			  must)
		    : NULL;
}

/* A key must not read a value that is computed after the row was routed. */
static struct err *
check_own_column(struct arena *a, const struct cl_catalog *c,
    const struct cl_table *parent, const struct cl_table *t, uint32_t i)
{
	struct str name = t->columns[i].name;

	if (!cl_table_column(parent, name))
		return err_detail(
		    ERR(a, ERRCODE_DATATYPE_MISMATCH,
			"table \"%.*s\" contains column \"%.*s\" not found in "
			"parent \"%.*s\"",
			STR_FMT(t->name), STR_FMT(name), STR_FMT(parent->name)),
		    "The new partition may contain only the columns present in "
		    "parent.");
	for (; parent && t->columns[i].generated;
	     parent = sql_part_parent(c, parent))
		if (sql_part_key_reads(a, parent, arena_cstr(a, name)))
			return sql_unsupported_at(
			    a, 0, "generated columns in partition keys");
	return NULL;
}

bool
gw_same_condition(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, const struct cl_check *x,
    const struct cl_check *y)
{
	struct cl_check both[2] = {*x, *y};
	struct expr *ex, *ey;

	both[0].unenforced = both[1].unenforced = false;
	return sql_same_definition(a, env, t, &x->condition, &y->condition) ||
	       (!sql_check_bind(a, env, t, &both[0], &ex) &&
		   !sql_check_bind(a, env, t, &both[1], &ey) &&
		   ex_equal(ex, ey));
}

struct err *
gw_check_child(
    struct gw_edit *e, const struct cl_table *parent, const struct cl_table *t)
{
	if (parent->partitioning.strategy &&
	    cl_temporal_primary(e->env.catalog, parent) &&
	    cl_table_primary(e->env.catalog, t, &(struct cl_primary){0}))
		return gw_second_key(e->a, t);
	for (uint32_t i = 0; parent->partitioning.strategy && i < t->n_columns;
	     i++)
		if (sql_column_visible(&t->columns[i]))
			TRY(check_own_column(
			    e->a, e->env.catalog, parent, t, i));
	for (uint32_t i = 0; i < parent->n_columns; i++)
		if (sql_column_visible(&parent->columns[i]))
			TRY(check_column(e->a, &parent->columns[i], t));
	for (uint32_t i = 0; i < parent->n_checks; i++) {
		const struct cl_check *c = &parent->checks[i];
		const struct cl_check *own =
		    gw_checks_find(t->checks, t->n_checks, c->name);

		if (c->no_inherit || gw_has_not_null_like(e->a, t, c))
			continue;
		if (!own)
			return ERR(e->a, ERRCODE_DATATYPE_MISMATCH,
			    "child table is missing constraint \"%.*s\"",
			    STR_FMT(c->name));
		if (!gw_same_condition(e->a, &e->env, t, c, own))
			return ERR(e->a, ERRCODE_DATATYPE_MISMATCH,
			    "child table \"%.*s\" has different definition for "
			    "check constraint \"%.*s\"",
			    STR_FMT(t->name), STR_FMT(c->name));
		TRY(gw_check_can_merge(e->a, c, own, "child table", t->name));
	}
	return NULL;
}

static uint32_t
ancestors_of(const struct cl_catalog *c, const struct cl_table *t)
{
	uint32_t n = 0;

	while ((t = sql_part_parent(c, t)))
		n++;
	return n;
}

static struct err *
check_position(struct gw_edit *e, const struct cl_table *t)
{
	const struct cl_catalog *c = e->env.catalog;
	uint32_t n;
	const struct cl_table **all = sql_part_tables(e->a, c, t, &n);

	if (t->partitioning.parent)
		return ERR(e->a, ERRCODE_WRONG_OBJECT_TYPE,
		    "\"%.*s\" is already a partition", STR_FMT(t->name));
	if (t->n_parents || cl_has_inheritors(c, t))
		return ERR(e->a, ERRCODE_WRONG_OBJECT_TYPE,
		    "cannot attach inheritance %s as partition",
		    t->n_parents ? "child" : "parent");
	for (uint32_t i = 0; i < n; i++)
		if (all[i]->id == e->table->id)
			return err_detail(ERR(e->a, ERRCODE_DUPLICATE_TABLE,
					      "circular inheritance not "
					      "allowed"),
			    "\"%.*s\" is already a child of \"%.*s\".",
			    STR_FMT(e->table->name), STR_FMT(t->name));
	/* The last table of the list is among the deepest. */
	if (ancestors_of(c, e->table) + ancestors_of(c, all[n - 1]) >=
	    SQL_PART_DEPTH_MAX)
		return ERR(e->a, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
		    "partitions can be nested at most %u levels deep",
		    SQL_PART_DEPTH_MAX);
	if (t->open || t->series.window_us)
		return sql_unsupported_at(e->a, 0,
		    "open tables and time-series tables as partitions");
	return gw_partition_check_temp(
	    e->a, "attach", e->table, cl_id_is_temp(t->id));
}

/* ---- the change of the catalog ---- */

/* Raises the schema versions of t and of all below it, and gives t a place. */
static void
set_place(struct gw_change *ch, const struct cl_table *t, uint32_t parent,
    const struct cl_stored_sql *bound)
{
	uint32_t n;
	const struct cl_table **all =
	    sql_part_tables(ch->own, ch->catalog, t, &n);

	for (uint32_t i = 0; i < n; i++) {
		struct cl_object o =
		    *cl_ddl_find(ch->ddl, CL_TABLE, all[i]->id);

		o.u.table.version++;
		if (i == 0) {
			o.u.table.partitioning.parent = parent;
			o.u.table.partitioning.bound = bound;
			o.u.table.partitioning.detach_pending = false;
		}
		cl_ddl_replace(ch->ddl, &o);
	}
}

/* The NOT NULL constraints of t keep their names when it leaves its parent, or
 * joins `parent`. Those that the new parent has too are no longer local. */
static void
keep_not_nulls(
    struct gw_edit *e, const struct cl_table *t, const struct cl_table *parent)
{
	struct cl_object o = *cl_ddl_find(e->ch->ddl, CL_TABLE, t->id);
	struct cl_column *columns = arena_dup(
	    e->a, o.u.table.columns, o.u.table.n_columns * sizeof *columns);

	o.u.table.columns = columns;
	gw_not_null_keep_names(e->a, &e->env, &o.u.table, columns);
	for (struct cl_column *c = columns;
	     parent && c < columns + o.u.table.n_columns; c++) {
		const struct cl_column *above =
		    cl_table_column(parent, c->name);

		if (above && gw_has_not_null(e->a, parent, above) &&
		    gw_not_null_detail(c, GW_NOT_NULL_NAME).len)
			gw_not_null_set(
			    e->a, c, GW_NOT_NULL_INHERITED, GW_NOT_NULL_YES);
	}
	cl_ddl_replace(e->ch->ddl, &o);
}

static struct err *
find_again(struct gw_change *ch, uint32_t id, const struct cl_table **out)
{
	*out = cl_catalog_table(ch->catalog, id);
	return *out ? NULL
		    : ERR(ch->arena, ERRCODE_UNDEFINED_TABLE,
			  "the table was truncated or dropped while the "
			  "statement ran");
}

static struct err *
attach(struct gw_edit *e)
{
	struct attaching *x = e->arg;
	struct sql_part_node *level;
	struct sql_part_bound bound;
	const struct cl_table *t;

	TRY(find_again(e->ch, x->table, &t));
	TRY(sql_part_load_level(
	    e->a, &e->env, e->table, e->table, NULL, &level));
	TRY(sql_part_bound_define(
	    e->a, &e->env, &level->key, x->values, &bound));
	TRY(check_position(e, t));
	TRY(gw_partition_check_bound(
	    e->a, &e->env, level, t->name, x->values, &bound));
	TRY(gw_check_child(e, e->table, t));
	/* CREATE TABLE has no such statement. */
	if (e->run->stmt)
		keep_not_nulls(e, t, e->table);
	set_place(e->ch, t, cl_table_oid(e->table),
	    sql_part_bound_encode(e->a, &bound));
	gw_change_see(e->ch);
	TRY(gw_triggers_inherit(e->ch, e->table, t));
	/* Its hold can be passive, because the parent has no rows. */
	e->cosmetic = gw_has_level(e->ch->stmt, CL_FEATURE_ONLINE_DDL);
	x->narrowed = 0;
	if (level->n_bounded == level->n_children)
		return NULL;
	t = level->children[level->n_bounded]->table;
	x->narrowed = cl_table_oid(t);
	set_place(e->ch, t, t->partitioning.parent, t->partitioning.bound);
	return NULL;
}

/* ---- rows ---- */

/* Checks the rows of the table with this OID, and of all below it. */
static struct err *
validate(struct gw_portal *p, uint32_t oid, bool is_default)
{
	const struct cl_table *top, **all;
	uint32_t n;

	TRY(gw_partition_refresh(p, oid, &top));
	all = sql_part_tables(p->arena, p->env.catalog, top, &n);
	for (uint32_t i = 0; i < n; i++) {
		struct sql_validation v = {
		    .table = all[i], .trusts_checks = true};
		struct expr *condition;
		bool violated;

		if (all[i]->partitioning.strategy)
			continue;
		TRY(sql_part_constraint(p->arena, &p->env, all[i], &condition));
		v.condition = condition;
		TRY(gw_validate_rows(
		    &p->stmt, p->arena, &p->env, &v, &violated));
		if (violated)
			return ERR(p->arena, ERRCODE_CHECK_VIOLATION,
			    is_default ? "updated partition constraint for "
					 "default partition \"%.*s\" would be "
					 "violated by some row"
				       : "partition constraint of relation "
					 "\"%.*s\" is violated by some row",
			    STR_FMT(all[i]->name));
	}
	return NULL;
}

struct err *
gw_partition_attach(struct gw_alter_run *x, const struct cl_table *t,
    const struct sql_for_values *values)
{
	struct attaching arg = {t->id, values, 0};
	uint32_t oid = cl_table_oid(t);

	TRY(gw_alter_atomic(x));
	TRY(gw_alter_edit(x, NULL, attach, &arg));
	TRY(validate(x->p, oid, false));
	if (arg.narrowed && !mutate("default_unvalidated"))
		TRY(validate(x->p, arg.narrowed, true));
	return gw_partition_inherit(x->p, oid);
}

/* ---- after a change of ICU ---- */

/* Sets *found if a key of the tree follows another version of ICU. */
static struct err *
check_tree(struct arena *a, const struct sql_part_node *node, bool *found)
{
	*found |= node->key.other_icu;
	if (node->key.other_icu && gw_partition_bounds_overlap(node))
		return ERR(a, ERRCODE_INVALID_OBJECT_DEFINITION,
		    "partitions of table \"%.*s\" overlap or are empty under "
		    "this version of ICU",
		    STR_FMT(node->table->name));
	for (uint32_t i = 0; i < node->n_children; i++)
		TRY(check_tree(a, node->children[i], found));
	return NULL;
}

static struct err *
record_icu(struct gw_edit *e)
{
	uint32_t n;
	const struct cl_table **all =
	    sql_part_tables(e->ch->own, e->ch->catalog, e->table, &n);

	e->table->partitioning.icu_version = (uint32_t)ex_icu_version();
	for (uint32_t i = 1; i < n; i++) {
		struct cl_object o =
		    *cl_ddl_find(e->ch->ddl, CL_TABLE, all[i]->id);

		o.u.table.version++;
		if (o.u.table.partitioning.strategy)
			o.u.table.partitioning.icu_version =
			    e->table->partitioning.icu_version;
		cl_ddl_replace(e->ch->ddl, &o);
	}
	return NULL;
}

struct err *
gw_partition_follow_icu(struct gw_portal *p, uint32_t oid, bool *changed)
{
	struct gw_alter_run x = {.p = p, .a = p->arena};
	const struct sql_part_node *tree;

	*changed = false;
	TRY(gw_partition_refresh(p, oid, &x.t));
	TRY(sql_part_load(x.a, &p->env, x.t, &tree));
	TRY(check_tree(x.a, tree, changed));
	if (!*changed)
		return NULL;
	TRY(gw_alter_atomic(&x));
	TRY(gw_alter_edit(&x, NULL, record_icu, NULL));
	return validate(p, oid, false);
}

/* ---- the sub-commands ---- */

static struct err *
find_partition(struct gw_alter_run *x, const struct sql_alter_cmd *cmd,
    const struct cl_table **out)
{
	const struct cl_object *o;

	if (!x->t->partitioning.strategy)
		return ERR(x->a, ERRCODE_INVALID_OBJECT_DEFINITION,
		    "table \"%.*s\" is not partitioned", STR_FMT(x->t->name));
	TRY(gw_util_find(x->p, &cmd->partition->table, false, &o));
	*out = &o->u.table;
	return o->kind == CL_TABLE && !o->u.table.query
		   ? NULL
		   : ERR(x->a, ERRCODE_WRONG_OBJECT_TYPE,
			 "\"%s\" is not a table", cmd->partition->table.name);
}

struct err *
gw_alter_attach(struct gw_alter_run *x, const struct sql_alter_cmd *cmd)
{
	const struct cl_table *t;

	TRY(find_partition(x, cmd, &t));
	TRY(gw_must_own(&x->p->stmt, x->a, t->owner, "table", t->name));
	return gw_partition_attach(x, t, &cmd->partition->values);
}

/* The indexes and foreign keys of a former partition are its own. */
static void
release_objects(struct gw_change *ch, const struct cl_table *t)
{
	const struct cl_foreign *f;
	const struct cl_index *x;
	struct cl_object o;

	for (size_t at = 0; (x = cl_index_each(ch->catalog, t->id, &at));) {
		o = *cl_find(ch->catalog, CL_INDEX, x->id);
		o.u.index.inherited_from = 0;
		if (x->inherited_from)
			cl_ddl_replace(ch->ddl, &o);
	}
	for (size_t at = 0; (f = cl_foreign_of(ch->catalog, t->id, &at));) {
		o = *cl_find(ch->catalog, CL_FOREIGN, f->id);
		o.u.foreign.inherited_from = 0;
		if (f->inherited_from)
			cl_ddl_replace(ch->ddl, &o);
	}
}

struct detaching {
	uint32_t table;                    /* its id */
	bool unlinked;                     /* in the view of this transaction */
	const struct cl_catalog *attached; /* the snapshot before the change */
};

struct err *
gw_partition_find(struct gw_change *ch, const struct cl_table *parent,
    uint32_t id, const struct cl_table **out)
{
	TRY(find_again(ch, id, out));
	if ((*out)->partitioning.parent == cl_table_oid(parent))
		return NULL;
	return ERR(ch->arena, ERRCODE_UNDEFINED_TABLE,
	    "relation \"%.*s\" is not a partition of relation \"%.*s\"",
	    STR_FMT((*out)->name), STR_FMT(parent->name));
}

static struct err *
find_detached(struct gw_edit *e, const struct cl_table **t)
{
	const struct detaching *d = e->arg;

	return d->unlinked ? find_again(e->ch, d->table, t)
			   : gw_partition_find(e->ch, e->table, d->table, t);
}

static struct err *
unlink_partition(struct gw_edit *e)
{
	const struct cl_table *t;
	struct cl_object o;

	TRY(find_detached(e, &t));
	keep_not_nulls(e, t, NULL);
	o = *cl_ddl_find(e->ch->ddl, CL_TABLE, t->id);
	o.u.table.partitioning.parent = 0;
	o.u.table.partitioning.bound = NULL;
	o.u.table.partitioning.detach_pending = false;
	e->cosmetic = true;
	cl_ddl_replace(e->ch->ddl, &o);
	return NULL;
}

/* Before CONCURRENTLY waits for writers, a passive hold tells new statements to
 * route no more rows to the partition (gateway/session/txn/txn_route.c). */
static struct err *
announce_detach(struct gw_alter_run *x, const struct sql_alter_cmd *cmd,
    struct detaching *d)
{
	struct gw_pending *p = x->p->stmt.pending;
	struct err *e;

	if (p->manner != GW_DDL_CONCURRENT || cl_id_is_temp(d->table) ||
	    !gw_has_level(&x->p->stmt, CL_FEATURE_ONLINE_DDL))
		return NULL;
	p->manner = GW_DDL_PASSIVE;
	e = gw_alter_edit(x, cmd, unlink_partition, d);
	p->manner = GW_DDL_CONCURRENT;
	d->unlinked = true;
	return e;
}

static struct err *
detach(struct gw_edit *e)
{
	const struct cl_table *t;
	struct cl_catalog *before;

	TRY(find_detached(e, &t));
	before = gw_catalog_retain(
	    (struct cl_catalog *)(uintptr_t)e->env.catalog, e->a);
	((struct detaching *)e->arg)->attached = before;
	gw_triggers_disinherit(e->ch, t);
	release_objects(e->ch, t);
	keep_not_nulls(e, t, NULL);
	set_place(e->ch, t, 0, NULL);
	return NULL;
}

struct err *
gw_alter_detach(struct gw_alter_run *x, const struct sql_alter_cmd *cmd)
{
	const struct cl_table *t, **all;
	struct detaching d = {0};
	bool pends = gw_detach_may_pend(x);
	uint32_t n, *ids;

	TRY(find_partition(x, cmd, &t));
	if (cmd->partition->finalize)
		TRY(gw_detach_resume(x, &t));
	if (pends)
		TRY(gw_detach_pend(x, &t));
	d.table = t->id;
	all = sql_part_tables(x->a, x->p->env.catalog, t, &n);
	ids = NEW_N(x->a, uint32_t, n);
	for (uint32_t i = 0; i < n; i++)
		ids[i] = all[i]->id;
	TRY(gw_alter_atomic(x));
	TRY(announce_detach(x, cmd, &d));
	/* After the announcement, the change waits for no more snapshots. Those
	 * that had the partition have ended. */
	if (pends)
		TRY(gw_pending_announce(&x->p->stmt, x->a));
	TRY(gw_alter_edit(x, cmd, detach, &d));
	if (!cl_id_is_temp(d.table))
		TRY(gw_await_writes_of(&x->p->stmt, x->a, ids, n));
	return gw_referenced_detach(
	    x->p, x->t, d.attached, cl_catalog_table(d.attached, d.table));
}
