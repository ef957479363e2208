/* ALTER TABLE on partitioned tables and partitions: refuses what would make a
 * partition differ from its parent, and repeats the rest on the partitions. */
#include "cluster/oid.h"
#include "gateway/commands/inherit/inherit.h"
#include "gateway/commands/partition/partition.h"
#include "gateway/commands/table/alter_not_null.h"
#include "gateway/schema/checks.h"
#include "gateway/schema/not_null.h"
#include "gateway/schema/pending_int.h"
#include "gateway/session/txn/txn_schema.h"
#include "sql/bind/new_refusal.h"

#define BAD_TABLE ERRCODE_INVALID_TABLE_DEFINITION

static bool
has_check(const struct cl_table *t, const char *name)
{
	return gw_checks_find(t->checks, t->n_checks, str_c(name)) != NULL;
}

/* The name in partition t of the parent's constraint `name`; NULL: none. */
static const char *
constraint_in(struct gw_alter_run *x, const struct cl_table *parent,
    const char *name, const struct cl_table *t)
{
	const struct cl_catalog *c = x->p->env.catalog;
	const struct cl_object *o =
	    cl_find_name(c, CL_FOREIGN, parent->id, str_c(name));
	const struct cl_foreign *f =
	    o ? gw_partition_foreign(c, t, cl_object_oid(o)) : NULL;
	const struct cl_index *i;

	if (has_check(parent, name))
		return has_check(t, name) ? name : NULL;
	if (o)
		return f ? arena_cstr(x->a, f->name) : NULL;
	if (cl_table_has_key(parent) && str_eq(parent->pkey_name, str_c(name)))
		return cl_table_has_key(t) ? arena_cstr(x->a, t->pkey_name)
					   : NULL;
	o = cl_find_name(c, CL_INDEX, parent->schema, str_c(name));
	i = o && o->u.index.constraint
		? gw_partition_index(c, t, cl_object_oid(o))
		: NULL;
	return i ? arena_cstr(x->a, i->name) : NULL;
}

static struct err *
hold_tree(struct gw_edit *e)
{
	uint32_t n;
	const struct cl_table **all =
	    sql_part_tables(e->a, e->env.catalog, e->table, &n);

	/* A new version would stop the writers. */
	e->cosmetic = e->ch->stmt->pending->manner == GW_DDL_PASSIVE &&
		      gw_has_level(e->ch->stmt, CL_FEATURE_ONLINE_DDL);
	for (uint32_t i = 1; i < n; i++) {
		struct cl_object o =
		    *cl_find(e->env.catalog, CL_TABLE, all[i]->id);

		o.u.table.version += !e->cosmetic;
		if (o.u.table.partitioning.strategy)
			cl_ddl_replace(e->ch->ddl, &o);
	}
	return NULL;
}

struct err *
gw_partition_lock(struct gw_portal *p, const struct cl_table *t)
{
	struct gw_alter_run x = {.p = p, .a = p->arena, .t = t};

	TRY(gw_alter_atomic(&x));
	return gw_alter_edit(&x, NULL, hold_tree, NULL);
}

/* ---- what is refused ---- */

static bool
is_inherited(
    struct gw_alter_run *x, const struct cl_table *parent, const char *name)
{
	const struct cl_catalog *c = x->p->env.catalog;
	const struct cl_object *f =
	    cl_find_name(c, CL_FOREIGN, x->t->id, str_c(name));
	const struct cl_object *i =
	    cl_find_name(c, CL_INDEX, x->t->schema, str_c(name));

	return has_check(parent, name) || (f && f->u.foreign.inherited_from) ||
	       (i && i->u.index.table == x->t->id &&
		   i->u.index.inherited_from) ||
	       (cl_table_has_key(parent) && cl_table_has_key(x->t) &&
		   str_eq(x->t->pkey_name, str_c(name)));
}

/* A dump sets the default of a serial column after it has attached the table,
 * so that gets only a warning. */
static struct err *
check_shared_identity(struct gw_alter_run *x, const struct sql_alter_cmd *cmd)
{
	const struct cl_column *c = cl_table_column(x->t, str_c(cmd->name));
	const char *action = NULL;

	if (x->p->env.postgres < 17 ||
	    !sql_part_identity_owner(x->a, &x->p->env, x->t, c) ||
	    gw_is_identity(c))
		return NULL;
	if (cmd->kind == SQL_ALTER_SET_IDENTITY)
		action = "change identity column";
	else if (cmd->kind == SQL_ALTER_DROP_IDENTITY && !cmd->if_exists)
		action = "drop identity from a column";
	else if (sql_session_is_for_11(x->a, &x->p->env))
		return NULL;
	else if (cmd->kind == SQL_ALTER_ADD_IDENTITY)
		action = "add identity to a column";
	else if (cmd->kind == SQL_ALTER_SET_DEFAULT && cmd->expr)
		gw_session_warn(x->p->session, x->a, ERRCODE_WARNING,
		    "the default of column \"%s\" has no effect while \"%.*s\" "
		    "shares its parent's identity",
		    cmd->name, STR_FMT(x->t->name));
	return action ? ERR(x->a, BAD_TABLE, "cannot %s of a partition", action)
		      : NULL;
}

static struct err *
check_on_partition(struct gw_alter_run *x, const struct cl_table *parent,
    const struct sql_alter_cmd *cmd)
{
	const struct cl_column *c =
	    cmd->name ? cl_table_column(parent, str_c(cmd->name)) : NULL;

	if (cmd->kind == SQL_ALTER_ADD_COLUMN)
		return ERR(x->a, ERRCODE_WRONG_OBJECT_TYPE,
		    "cannot add column to a partition");
	if (c && (cmd->kind == SQL_ALTER_DROP_COLUMN ||
		     cmd->kind == SQL_ALTER_COLUMN_TYPE))
		return ERR(x->a, BAD_TABLE, "cannot %s inherited column \"%s\"",
		    cmd->kind == SQL_ALTER_DROP_COLUMN ? "drop" : "alter",
		    cmd->name);
	if (c && c->generated && cmd->kind == SQL_ALTER_DROP_EXPRESSION)
		return ERR(x->a, BAD_TABLE,
		    "cannot drop generation expression from inherited column");
	if (c)
		TRY(check_shared_identity(x, cmd));
	if (c && c->flags & CL_COL_NOT_NULL &&
	    cmd->kind == SQL_ALTER_DROP_NOT_NULL)
		return ERR(x->a, BAD_TABLE,
		    "column \"%s\" is marked NOT NULL in parent table",
		    cmd->name);
	if (cmd->kind == SQL_ALTER_DROP_CONSTRAINT &&
	    is_inherited(x, parent, cmd->name))
		return ERR(x->a, BAD_TABLE,
		    "cannot drop inherited constraint \"%s\" of relation "
		    "\"%.*s\"",
		    cmd->name, STR_FMT(x->t->name));
	return NULL;
}

static struct err *
check_not_in_key(struct gw_alter_run *x, const struct cl_table *t,
    const struct sql_alter_cmd *cmd)
{
	if ((cmd->kind != SQL_ALTER_DROP_COLUMN &&
		cmd->kind != SQL_ALTER_COLUMN_TYPE) ||
	    !sql_part_key_reads(x->a, t, cmd->name))
		return NULL;
	return ERR(x->a, BAD_TABLE,
	    "cannot %s column \"%s\" because it is part of the partition key "
	    "of relation \"%.*s\"",
	    cmd->kind == SQL_ALTER_DROP_COLUMN ? "drop" : "alter", cmd->name,
	    STR_FMT(t->name));
}

/* Whether the column is NOT NULL in all n tables but the first. */
static bool
is_not_null_below(
    const struct cl_table *const *all, uint32_t n, const char *column)
{
	for (uint32_t i = 1; i < n; i++) {
		const struct cl_column *c =
		    cl_table_column(all[i], str_c(column));

		if (c && !(c->flags & CL_COL_NOT_NULL))
			return false;
	}
	return true;
}

static bool
may_add_alone(const struct cl_table *const *all, uint32_t n,
    const struct sql_constraint *c)
{
	for (uint32_t i = 0; c->kind == SQL_CON_PRIMARY_KEY && i < c->n_columns;
	     i++)
		if (!is_not_null_below(all, n, c->columns[i]))
			return false;
	return c->kind == SQL_CON_PRIMARY_KEY || c->kind == SQL_CON_UNIQUE ||
	       c->kind == SQL_CON_EXCLUDE;
}

/* Dropping a key or a foreign key reaches the partitions even with ONLY. */
static bool
drops_key_alone(const struct gw_alter_run *x)
{
	return x->n_cmds == 1 &&
	       x->cmds[0]->kind == SQL_ALTER_DROP_CONSTRAINT &&
	       !has_check(x->t, x->cmds[0]->name);
}

/* ALTER TABLE ONLY of a table that has partitions. */
static struct err *
check_only(struct gw_alter_run *x, const struct cl_table *const *all,
    uint32_t n, const struct sql_alter_cmd *cmd)
{
	const char *message = NULL;

	if (cmd->kind == SQL_ALTER_ADD_COLUMN)
		message = "column must be added to child tables too";
	else if (cmd->kind == SQL_ALTER_DROP_COLUMN)
		message = "cannot drop column from only the partitioned table "
			  "when partitions exist";
	else if (cmd->kind == SQL_ALTER_COLUMN_TYPE)
		return ERR(x->a, BAD_TABLE,
		    "type of inherited column \"%s\" must be changed in child "
		    "tables too",
		    cmd->name);
	else if (cmd->kind == SQL_ALTER_DROP_NOT_NULL ||
		 (cmd->kind == SQL_ALTER_DROP_CONSTRAINT &&
		     !drops_key_alone(x)))
		message = "cannot remove constraint from only the partitioned "
			  "table when partitions exist";
	else if ((cmd->kind == SQL_ALTER_SET_NOT_NULL &&
		     !is_not_null_below(all, n, cmd->name)) ||
		 (cmd->kind == SQL_ALTER_ADD_CONSTRAINT &&
		     !may_add_alone(all, n, cmd->constraint)))
		message = "constraint must be added to child tables too";
	else if (cmd->kind == SQL_ALTER_VALIDATE)
		message = "constraint must be validated on child tables too";
	return message ? ERR(x->a, BAD_TABLE, "%s", message) : NULL;
}

static struct err *
check_on_parent(struct gw_alter_run *x, const struct sql_alter_cmd *cmd)
{
	uint32_t n;
	const struct cl_table **all =
	    sql_part_tables(x->a, x->p->env.catalog, x->t, &n);

	for (uint32_t i = 0; i < n; i++)
		TRY(check_not_in_key(x, all[i], cmd));
	if (cmd->kind == SQL_ALTER_ADD_CONSTRAINT)
		TRY(gw_partition_check_inherits(
		    x->a, x->t->name, cmd->constraint));
	if (cmd->kind == SQL_ALTER_ADD_CONSTRAINT &&
	    cmd->constraint->using_index)
		return ERR(x->a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "ALTER TABLE / ADD CONSTRAINT USING INDEX is not supported "
		    "on partitioned tables");
	if (cmd->kind == SQL_ALTER_ADD_CONSTRAINT &&
	    cmd->constraint->kind == SQL_CON_FOREIGN_KEY &&
	    ((cmd->constraint->not_valid && x->p->env.postgres < 18) ||
		x->stmt->only))
		return ERR(x->a, ERRCODE_WRONG_OBJECT_TYPE,
		    "cannot %s foreign key on partitioned table \"%.*s\" "
		    "referencing relation \"%s\"",
		    x->stmt->only ? "use ONLY for" : "add NOT VALID",
		    STR_FMT(x->t->name), cmd->constraint->ref_table.name);
	return n > 1 && x->stmt->only ? check_only(x, all, n, cmd) : NULL;
}

/* ---- recursion ---- */

/* Keys, checks and foreign keys of the column reach the partitions later. */
void
gw_keep_column_properties(struct arena *a, struct sql_alter_cmd *cmd)
{
	const struct sql_constraints all = cmd->column->constraints;
	struct sql_constraints *own;

	cmd->column = arena_dup(a, cmd->column, sizeof *cmd->column);
	own = &cmd->column->constraints;
	*own = (struct sql_constraints){
	    NEW_N(a, struct sql_constraint, all.n + 1), 0};
	for (uint32_t i = 0; i < all.n; i++)
		if (gw_is_column_property(&all.items[i]))
			own->items[own->n++] = all.items[i];
}

static bool
declares_not_null(
    const struct gw_alter_run *x, const struct cl_table *t, const char *column)
{
	const struct gw_not_null *own =
	    x->p->env.postgres >= 18
		? gw_not_null_on(gw_not_nulls_of(x->a, x->p->env.catalog, t),
		      str_c(column))
		: NULL;

	return own && own->local && own->n_parents;
}

/* Turns a sub-command of `parent` into that of its partition t. Returns false
 * if there is none. */
static bool
translate(struct gw_alter_run *x, const struct cl_table *parent,
    const struct cl_table *t, struct sql_alter_cmd *cmd)
{
	switch (cmd->kind) {
	case SQL_ALTER_ADD_COLUMN:
		gw_keep_column_properties(x->a, cmd);
		return !cmd->if_exists || !cl_table_column(t, str_c(cmd->name));
	case SQL_ALTER_DROP_COLUMN:
		return cl_table_column(t, str_c(cmd->name)) != NULL;
	case SQL_ALTER_DROP_NOT_NULL:
		return !declares_not_null(x, t, cmd->name);
	case SQL_ALTER_DROP_CONSTRAINT:
	case SQL_ALTER_VALIDATE:
		cmd->name = constraint_in(x, parent, cmd->name, t);
		return cmd->name != NULL;
	case SQL_ALTER_CONSTRAINT:
		cmd->constraint =
		    arena_dup(x->a, cmd->constraint, sizeof *cmd->constraint);
		cmd->constraint->name =
		    constraint_in(x, parent, cmd->constraint->name, t);
		return cmd->constraint->name != NULL;
	case SQL_ALTER_COLUMN_TYPE:
	case SQL_ALTER_SET_DEFAULT:
	case SQL_ALTER_DROP_DEFAULT:
	case SQL_ALTER_SET_NOT_NULL:
	case SQL_ALTER_DROP_EXPRESSION:
	case SQL_ALTER_SET_EXPRESSION:
	case SQL_ALTER_STATISTICS:
	case SQL_ALTER_STORAGE:
		return true;
	default:
		return false;
	}
}

/* The statement for one table of the tree. */
struct step {
	uint32_t oid;
	struct sql_alter_table stmt;
};

struct steps {
	struct step *items;
	uint32_t n, cap;
};

static void
plan_below(struct gw_alter_run *x, const struct cl_table *parent,
    struct sql_alter_table stmt, struct steps *out)
{
	const struct cl_table *t;
	size_t at = 0;

	while ((t = cl_partition_each(
		    x->p->env.catalog, cl_table_oid(parent), &at))) {
		struct sql_alter_table own = {
		    .cmds = NEW_N(x->a, struct sql_alter_cmd, stmt.n_cmds)};

		for (uint32_t i = 0; i < stmt.n_cmds; i++) {
			own.cmds[own.n_cmds] = stmt.cmds[i];
			if (translate(x, parent, t, &own.cmds[own.n_cmds]))
				own.n_cmds++;
		}
		if (!own.n_cmds)
			continue;
		out->items = arena_more(
		    x->a, out->items, out->n, &out->cap, sizeof *out->items);
		out->items[out->n++] = (struct step){cl_table_oid(t), own};
		plan_below(x, t, own, out);
	}
}

/* Constraints are dropped bottom-up, and all else is done top-down. */
static struct err *
run_step(struct gw_portal *p, const struct step *s, bool drops)
{
	struct gw_alter_run run = {
	    p, p->arena, .stmt = &s->stmt, .below = true};

	for (uint32_t i = 0; i < s->stmt.n_cmds; i++)
		if (drops ==
		    (s->stmt.cmds[i].kind == SQL_ALTER_DROP_CONSTRAINT))
			gw_alter_append(&run, &s->stmt.cmds[i]);
	if (!run.n_cmds)
		return NULL;
	TRY(gw_partition_refresh(p, s->oid, &run.t));
	return gw_alter_run_commands(&run);
}

struct err *
gw_partition_alter(struct gw_alter_run *x)
{
	const struct cl_catalog *before = x->p->env.catalog;
	const struct cl_table *parent = sql_part_parent(before, x->t);
	uint32_t oid = cl_table_oid(x->t);
	struct steps steps = {0};

	TRY(gw_detach_check_alter(x));
	for (uint32_t i = 0; parent && i < x->n_cmds; i++)
		TRY(check_on_partition(x, parent, x->cmds[i]));
	if (!x->t->partitioning.strategy)
		return gw_alter_run_commands(x);
	if (x->cmds[0]->partition || gw_txn_stays_local(x->p->st->stmt))
		return gw_alter_run_commands(x);
	TRY(gw_partition_lock(x->p, x->t));
	TRY(gw_partition_refresh(x->p, oid, &x->t));
	before = x->p->env.catalog;
	TRY(gw_detach_check_alter(x));
	for (uint32_t i = 0; i < x->n_cmds; i++)
		TRY(check_on_parent(x, x->cmds[i]));
	TRY(gw_not_null_keep_below(x));
	if (!x->stmt->only || drops_key_alone(x))
		plan_below(x, x->t, *x->stmt, &steps);
	for (uint32_t i = steps.n; i-- > 0;)
		TRY(run_step(x->p, &steps.items[i], true));
	TRY(gw_partition_refresh(x->p, oid, &x->t));
	TRY(gw_alter_run_commands(x));
	for (uint32_t i = 0; i < steps.n; i++)
		TRY(run_step(x->p, &steps.items[i], false));
	for (uint32_t i = 0; i < x->n_cmds; i++)
		if (x->cmds[i]->kind == SQL_ALTER_COLUMN_TYPE)
			TRY(gw_referenced_validate(
			    x->p, oid, str_c(x->cmds[i]->name)));
	return gw_partition_propagate(
	    x->p, oid, before, x->stmt->only && !drops_key_alone(x));
}

struct err *
gw_partition_rename(
    struct gw_alter_run *x, struct err *(*rename)(struct gw_alter_run *x))
{
	const struct sql_rename *r = &x->p->st->stmt->u.rename;
	const struct cl_table *parent =
	    sql_part_parent(x->p->env.catalog, x->t);
	bool column = r->object == SQL_OBJ_COLUMN;
	const char *what = column ? "column" : "constraint";
	uint32_t n;
	const struct cl_table **all =
	    sql_part_tables(x->a, x->p->env.catalog, x->t, &n);

	if (x->t->n_parents || cl_has_inheritors(x->p->env.catalog, x->t))
		return gw_inherit_rename(x, rename);
	if (parent && (column ? cl_table_column(parent, str_c(r->part)) != NULL
			      : has_check(parent, r->part)))
		return ERR(x->a, BAD_TABLE, "cannot rename inherited %s \"%s\"",
		    what, r->part);
	if (n > 1 && r->only)
		return ERR(x->a, BAD_TABLE,
		    "inherited %s \"%s\" must be renamed in child tables too",
		    what, r->part);
	if (!x->t->partitioning.strategy)
		return rename(x);
	TRY(gw_partition_lock(x->p, x->t));
	TRY(gw_partition_refresh(x->p, cl_table_oid(all[0]), &x->t));
	all = sql_part_tables(x->a, x->p->env.catalog, x->t, &n);
	for (uint32_t i = 0; i < n; i++) {
		x->t = all[i];
		TRY(rename(x));
	}
	return NULL;
}
