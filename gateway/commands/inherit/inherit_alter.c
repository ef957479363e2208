/* ALTER TABLE on inheritance parents and children. The statement runs on its
 * table, and then on each descendant after all parents of that descendant. */
#include "base/map.h"
#include "cluster/catalog_link.h"
#include "cluster/oid.h"
#include "gateway/commands/inherit/inherit.h"
#include "gateway/commands/table/alter_not_null.h"
#include "gateway/commands/table/ddl_alter.h"
#include "gateway/commands/target.h"
#include "gateway/schema/checks.h"
#include "gateway/schema/not_null.h"
#include "gateway/worker/access.h"
#include "sql/bind/check.h"
#include "sql/bind/compatibility.h"
#include "sql/bind/stored.h"

#define BAD_TABLE ERRCODE_INVALID_TABLE_DEFINITION

/* The statement's table, or a descendant. */
struct member {
	const struct cl_table *was; /* before the statement */
	bool *applied;    /* by sub-command: it has changed this table */
	uint32_t waiting; /* parents that have no place in the order yet */
};

struct family {
	struct gw_portal *p;
	struct arena *a;
	const struct cl_catalog *before;
	const struct sql_alter_cmd *cmds;
	uint32_t n_cmds;
	bool only;
	struct map *by_oid;
	struct member **order; /* parents first */
	uint32_t n;
};

static struct member *
member_of(const struct family *f, uint32_t oid)
{
	return map_get(f->by_oid, MAP_KEY(&oid));
}

/* ---- the tables ---- */

/* A held table cannot gain or lose a child. */
static struct err *
hold_all(struct gw_edit *e)
{
	uint32_t n;
	const struct cl_table **all =
	    cl_descendants(e->a, e->env.catalog, e->table, &n);

	e->cosmetic = true;
	for (uint32_t i = 1; i < n; i++) {
		TRY(gw_must_own(
		    e->ch->stmt, e->a, all[i]->owner, "table", all[i]->name));
		cl_ddl_replace(
		    e->ch->ddl, cl_find(e->env.catalog, CL_TABLE, all[i]->id));
	}
	return NULL;
}

static struct err *
open_family(struct gw_alter_run *x, struct family *f)
{
	const struct cl_table **all, *child;
	struct member *members;
	uint32_t n;

	TRY(gw_alter_atomic(x));
	TRY(gw_alter_edit(x, NULL, hold_all, NULL));
	f->before = x->p->env.catalog;
	all = cl_descendants(f->a, f->before, x->t, &n);
	members = NEW_N(f->a, struct member, n);
	f->by_oid = map_new(f->a);
	for (uint32_t i = 0; i < n; i++) {
		uint32_t oid = cl_table_oid(all[i]);

		members[i].was = all[i];
		members[i].applied = NEW_N(f->a, bool, f->n_cmds + 1);
		map_put(f->by_oid, MAP_KEY(&oid), &members[i]);
	}
	for (uint32_t i = 1; i < n; i++)
		for (uint32_t k = 0; k < all[i]->n_parents; k++)
			members[i].waiting +=
			    member_of(f, all[i]->parents[k]) != NULL;
	f->order = NEW_N(f->a, struct member *, n);
	f->order[f->n++] = members;
	for (uint32_t i = 0; i < f->n; i++)
		for (size_t at = 0; (child = cl_child_each(
					 f->before, f->order[i]->was, &at));) {
			struct member *m = member_of(f, cl_table_oid(child));

			if (!--m->waiting)
				f->order[f->n++] = m;
		}
	ASSERT(f->n == n);
	return NULL;
}

/* The first table that also has the column or check from a parent that the
 * statement does not reach, or NULL. */
static const struct cl_table *
shared_outside(const struct family *f, bool column, struct str name)
{
	for (uint32_t i = 0; i < f->n; i++) {
		const struct cl_table *t = f->order[i]->was;

		for (uint32_t k = 0; k < t->n_parents; k++) {
			const struct cl_table *parent =
			    cl_table_by_oid(f->before, t->parents[k]);

			if (parent && !member_of(f, t->parents[k]) &&
			    (column ? cl_table_column(parent, name) != NULL
				    : cl_inheritable_check(parent, name) !=
					  NULL))
				return t;
		}
	}
	return NULL;
}

/* Whether the statement drops this column or constraint from the table. */
static bool
drops(const struct family *f, const struct member *m, enum sql_alter_kind kind,
    struct str name)
{
	for (uint32_t i = 0; i < f->n_cmds; i++)
		if (f->cmds[i].kind == kind && m->applied[i] &&
		    str_eq(str_c(f->cmds[i].name), name))
			return true;
	return false;
}

/* ---- the statement's own table ---- */

/* Whether the sub-command is about something that tables inherit. */
static bool
is_inheritable(
    const struct cl_table *t, const struct sql_alter_cmd *cmd, bool only)
{
	const struct cl_check *check;

	switch (cmd->kind) {
	case SQL_ALTER_ADD_CONSTRAINT:
		return cmd->constraint->kind == SQL_CON_CHECK ||
		       (cmd->constraint->kind == SQL_CON_PRIMARY_KEY && !only);
	case SQL_ALTER_DROP_CONSTRAINT:
		return cl_inheritable_check(t, str_c(cmd->name)) != NULL;
	case SQL_ALTER_VALIDATE:
		check = cl_inheritable_check(t, str_c(cmd->name));
		return check && !check->validated;
	case SQL_ALTER_DROP_COLUMN:
	case SQL_ALTER_COLUMN_TYPE:
	case SQL_ALTER_DROP_EXPRESSION:
	case SQL_ALTER_SET_EXPRESSION:
		return cl_table_column(t, str_c(cmd->name)) != NULL;
	case SQL_ALTER_ADD_COLUMN:
		return true;
	case SQL_ALTER_DROP_NOT_NULL:
		return !only && !cmd->constraint;
	case SQL_ALTER_SET_DEFAULT:
	case SQL_ALTER_DROP_DEFAULT:
	case SQL_ALTER_SET_NOT_NULL:
	case SQL_ALTER_STATISTICS:
	case SQL_ALTER_STORAGE:
		return !only;
	default:
		return false;
	}
}

static struct err *
check_as_child(const struct family *f, const struct sql_alter_cmd *cmd)
{
	const struct cl_table *t = f->order[0]->was;
	struct str name = str_c(cmd->name);

	if (cmd->kind == SQL_ALTER_DROP_CONSTRAINT &&
	    cl_check_parents(f->before, t, name))
		return ERR(f->a, BAD_TABLE,
		    "cannot drop inherited constraint \"%s\" of relation "
		    "\"%.*s\"",
		    cmd->name, STR_FMT(t->name));
	if (!cl_column_parents(f->before, t, name))
		return NULL;
	if (cmd->kind == SQL_ALTER_DROP_EXPRESSION)
		return ERR(f->a, BAD_TABLE,
		    "cannot drop generation expression from inherited column");
	if (cmd->kind == SQL_ALTER_DROP_COLUMN ||
	    cmd->kind == SQL_ALTER_COLUMN_TYPE)
		return ERR(f->a, BAD_TABLE, "cannot %s inherited column \"%s\"",
		    cmd->kind == SQL_ALTER_DROP_COLUMN ? "drop" : "alter",
		    cmd->name);
	return NULL;
}

static struct err *
check_only(const struct family *f, const struct sql_alter_cmd *cmd)
{
	if (cmd->kind == SQL_ALTER_ADD_COLUMN ||
	    (cmd->kind == SQL_ALTER_ADD_CONSTRAINT &&
		!cmd->constraint->no_inherit))
		return ERR(f->a, BAD_TABLE,
		    "%s must be added to child tables too",
		    cmd->column ? "column" : "constraint");
	if (cmd->kind == SQL_ALTER_COLUMN_TYPE)
		return ERR(f->a, BAD_TABLE,
		    "type of inherited column \"%s\" must be changed in child "
		    "tables too",
		    cmd->name);
	if (cmd->kind == SQL_ALTER_VALIDATE)
		return ERR(f->a, BAD_TABLE,
		    "constraint must be validated on child tables too");
	if (cmd->kind == SQL_ALTER_DROP_EXPRESSION)
		return ERR(f->a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "ALTER TABLE / DROP EXPRESSION must be applied to child "
		    "tables too");
	return NULL;
}

static struct err *
check_as_parent(const struct family *f, const struct sql_alter_cmd *cmd)
{
	const struct cl_table *t =
	    cmd->kind == SQL_ALTER_COLUMN_TYPE
		? shared_outside(f, true, str_c(cmd->name))
		: NULL;

	if (f->only)
		return check_only(f, cmd);
	if (t)
		return ERR(f->a, BAD_TABLE,
		    "cannot alter inherited column \"%s\" of relation \"%.*s\"",
		    cmd->name, STR_FMT(t->name));
	for (uint32_t i = 0; cmd->column && i < cmd->column->constraints.n; i++)
		if (cmd->column->constraints.items[i].kind == SQL_CON_IDENTITY)
			return ERR(f->a, BAD_TABLE,
			    "cannot recursively add identity column to table "
			    "that has child tables");
	return NULL;
}

static void
make_local(struct gw_edit *e, struct cl_check own)
{
	own.inherited = false;
	gw_checks_put(e->a, &e->table->checks, &e->table->n_checks, &own);
}

/* ADD CHECK with the name of an inherited check makes that one local too. */
static struct err *
declare_check(struct gw_edit *e)
{
	make_local(e, *(const struct cl_check *)e->arg);
	return NULL;
}

/* Appends the sub-command to x, unless it only repeats an inherited check. */
static struct err *
take_command(struct gw_alter_run *x, const struct sql_alter_cmd *cmd)
{
	const struct sql_constraint *c = cmd->constraint;
	const struct cl_check *old =
	    cmd->kind == SQL_ALTER_ADD_CONSTRAINT && c->kind == SQL_CON_CHECK
		? cl_inheritable_check(x->t, str_c(c->name))
		: NULL;
	struct cl_check check;
	struct str column;

	if (!old || !old->inherited) {
		gw_alter_append(x, cmd);
		return NULL;
	}
	check = (struct cl_check){.name = old->name,
	    .validated = !c->not_valid,
	    .no_inherit = c->no_inherit,
	    .unenforced = c->enforcement == SQL_NOT_ENFORCED};
	TRY(gw_without_position(sql_check_define(
	    x->a, &x->p->env, x->t, c->expr, &check.condition, &column)));
	TRY(gw_merge_check(x->p, x->t, old, &check));
	check = *old;
	return gw_alter_edit(x, cmd, declare_check, &check);
}

/* The column that an ADD COLUMN finds in the table, or NULL. */
static const struct cl_column *
existing_column(
    const struct family *f, const struct member *m, const char *name)
{
	return drops(f, m, SQL_ALTER_DROP_COLUMN, str_c(name))
		   ? NULL
		   : cl_table_column(m->was, str_c(name));
}

static struct err *
plan_top(const struct family *f, struct gw_alter_run *x)
{
	struct member *m = f->order[0];

	for (uint32_t i = 0; i < f->n_cmds; i++)
		m->applied[i] = is_inheritable(m->was, &f->cmds[i], f->only);
	x->n_cmds = 0;
	for (uint32_t i = 0; i < f->n_cmds; i++) {
		const struct sql_alter_cmd *cmd = &f->cmds[i];

		if (cmd->kind == SQL_ALTER_ADD_COLUMN)
			m->applied[i] = !existing_column(f, m, cmd->name);
		TRY(check_as_child(f, cmd));
		if (m->applied[i] && f->n > 1)
			TRY(check_as_parent(f, cmd));
		TRY(take_command(x, cmd));
	}
	return NULL;
}

/* ---- descendants ---- */

/* The number of parents of m that sub-command i has changed. */
static uint32_t
changed_parents(const struct family *f, const struct member *m, uint32_t i)
{
	uint32_t n = 0;

	for (uint32_t k = 0; k < m->was->n_parents; k++) {
		const struct member *parent = member_of(f, m->was->parents[k]);

		n += parent && parent->applied[i];
	}
	return n;
}

/* A child keeps what it declares itself, or has from a parent that keeps it. */
static bool
reaches(const struct family *f, const struct member *m, uint32_t i)
{
	struct str name = str_c(f->cmds[i].name);
	const struct cl_column *column = cl_table_column(m->was, name);
	const struct cl_check *check = cl_inheritable_check(m->was, name);
	uint32_t n = changed_parents(f, m, i);
	const struct gw_not_null *own = NULL;

	if (!n || f->only)
		return false;
	if (f->cmds[i].kind == SQL_ALTER_DROP_COLUMN)
		return column && column->inherited &&
		       n == cl_column_parents(f->before, m->was, name);
	if (f->cmds[i].kind == SQL_ALTER_DROP_CONSTRAINT)
		return check && check->inherited &&
		       n == cl_check_parents(f->before, m->was, name);
	if (f->cmds[i].kind == SQL_ALTER_VALIDATE)
		return check != NULL;
	if (f->cmds[i].kind == SQL_ALTER_DROP_NOT_NULL &&
	    f->p->env.postgres >= 18)
		own = gw_not_null_on(
		    gw_not_nulls_of(f->a, f->before, m->was), name);
	return !own || (!own->local && n == own->n_parents);
}

/* The children of a table with a new serial column draw from its sequence. */
static struct err *
share_sequence(
    struct arena *a, const struct cl_column *c, struct sql_column_def *d)
{
	struct sql_constraint *both = NEW_N(a, struct sql_constraint, 2);
	const struct sql_expr *draw;

	TRY(sql_stored_expr(
	    a, c->default_sql.len ? c->default_sql : STR("NULL"), &draw));
	both[0].kind = SQL_CON_NOT_NULL;
	both[1] = (struct sql_constraint){
	    SQL_CON_DEFAULT, .expr = arena_dup(a, draw, sizeof *draw)};
	d->constraints = (struct sql_constraints){both, 2};
	d->type = NEW(a, struct sql_typename);
	d->type->name = (struct sql_name){
	    .schema = "pg_catalog", .name = ex_type(c->type)->name};
	return NULL;
}

static void
set_not_null(struct gw_alter_run *run, struct str column)
{
	const struct sql_alter_cmd cmd = {
	    SQL_ALTER_SET_NOT_NULL, .name = arena_cstr(run->a, column)};

	gw_alter_append(run, arena_dup(run->a, &cmd, sizeof cmd));
}

/* `top` is the statement's table, which has the new column already. */
static struct err *
add_column(const struct family *f, struct member *m, uint32_t i,
    const struct cl_table *top, struct gw_alter_run *run)
{
	struct sql_alter_cmd *cmd = arena_dup(f->a, &f->cmds[i], sizeof *cmd);
	const struct cl_column *own = existing_column(f, m, cmd->name);
	const struct cl_column *c = cl_table_column(top, str_c(cmd->name));
	struct gw_column_spec spec;

	if (own && (own->type != c->type || own->typmod != c->typmod ||
		       own->domain != c->domain))
		return ERR(f->a, ERRCODE_DATATYPE_MISMATCH,
		    "child table \"%.*s\" has different type for column \"%s\"",
		    STR_FMT(m->was->name), cmd->name);
	if (own && own->is_virtual != c->is_virtual)
		return ERR(f->a, ERRCODE_DATATYPE_MISMATCH,
		    "column \"%s\" inherits from generated column of different "
		    "kind",
		    cmd->name);
	if (own && own->collation != c->collation)
		return ERR(f->a, ERRCODE_COLLATION_MISMATCH,
		    "child table \"%.*s\" has different collation for column "
		    "\"%s\"",
		    STR_FMT(m->was->name), cmd->name);
	for (uint32_t k = !own; k < changed_parents(f, m, i); k++)
		gw_util_notice(f->p, ERRCODE_SUCCESSFUL_COMPLETION,
		    "merging definition of column \"%s\" for child \"%.*s\"",
		    cmd->name, STR_FMT(m->was->name));
	m->applied[i] = !own;
	if (own)
		return NULL;
	gw_keep_column_properties(f->a, cmd);
	TRY(gw_column_read(f->p, top, cmd->column, &spec));
	gw_alter_append(run, cmd);
	if (c->flags & ~spec.column.flags & CL_COL_NOT_NULL)
		set_not_null(run, c->name);
	return spec.sequence ? share_sequence(f->a, c, cmd->column) : NULL;
}

/* Of a new primary key, children inherit only that its columns are NOT NULL. */
static struct err *
list_commands(const struct family *f, struct member *m,
    const struct cl_table *top, struct gw_alter_run *run)
{
	struct cl_primary key;

	for (uint32_t i = 0; i < f->n_cmds; i++)
		m->applied[i] = reaches(f, m, i);
	for (uint32_t i = 0; i < f->n_cmds; i++) {
		const struct sql_alter_cmd *cmd = &f->cmds[i];

		if (!m->applied[i])
			continue;
		if (cmd->kind == SQL_ALTER_ADD_COLUMN)
			TRY(add_column(f, m, i, top, run));
		else if (cmd->kind != SQL_ALTER_ADD_CONSTRAINT)
			gw_alter_append(run, cmd);
		else if (cmd->constraint->kind == SQL_CON_PRIMARY_KEY &&
			 cl_table_primary(f->p->env.catalog, top, &key))
			for (uint32_t k = 0; k < key.n; k++)
				set_not_null(
				    run, cl_table_column_id(top, key.columns[k])
					     ->name);
	}
	return NULL;
}

/* Gives run->t the checks that one of its parents has gained. */
static struct err *
add_checks(
    const struct family *f, const struct member *from, struct gw_alter_run *run)
{
	const struct cl_table *parent;

	TRY(gw_partition_refresh(f->p, cl_table_oid(from->was), &parent));
	for (uint32_t i = 0; i < parent->n_checks; i++) {
		const struct cl_check *c = &parent->checks[i];
		const struct cl_check *own =
		    gw_checks_find(run->t->checks, run->t->n_checks, c->name);
		struct gw_alter_check add = {.table = run->t->id,
		    .check = {.condition = c->condition,
			.inherited = true,
			.not_null = c->not_null,
			.unenforced = c->unenforced},
		    .name = c->name,
		    .not_valid = !c->validated,
		    .env = &f->p->env};

		if (c->no_inherit || gw_has_not_null_like(f->a, run->t, c))
			continue;
		if (!own) {
			TRY(gw_ddl_alter_table(&f->p->stmt, f->a, add.table,
			    &(struct gw_alteration){&gw_alter_add_check, &add},
			    1));
			TRY(gw_alter_refresh(run, add.table));
		} else if (!cl_inheritable_check(from->was, c->name) ||
			   drops(f, from, SQL_ALTER_DROP_CONSTRAINT, c->name)) {
			TRY(gw_merge_check(f->p, run->t, own, c));
		}
	}
	return NULL;
}

struct descendant {
	const struct family *family;
	const struct member *member;
};

/* What ONLY leaves to a child is its own, even if another parent has it too. */
static void
keep_dropped(struct gw_edit *e, const struct sql_alter_cmd *cmd)
{
	struct cl_table *t = e->table;
	const struct cl_column *column = cl_table_column(t, str_c(cmd->name));
	const struct cl_check *check =
	    cl_inheritable_check(t, str_c(cmd->name));

	if (cmd->kind == SQL_ALTER_DROP_COLUMN && column)
		e->columns[column - t->columns].inherited = false;
	if (cmd->kind == SQL_ALTER_DROP_CONSTRAINT && check)
		make_local(e, *check);
}

/* New columns are inherited. What the parents have lost is local from now on.
 */
static struct err *
mark_origins(struct gw_edit *e)
{
	const struct descendant *d = e->arg;
	const struct family *f = d->family;
	const struct member *m = d->member;
	const struct cl_table *old = e->run->t;
	struct cl_table *t = e->table;

	for (uint32_t i = 0; i < t->n_columns; i++)
		e->columns[i].inherited |=
		    e->columns[i].id >= m->was->next_column;
	for (uint32_t i = 0; f->only && i < f->n_cmds; i++)
		if (changed_parents(f, m, i) &&
		    !sql_written_for(e->a, &e->env, SQL_RELEASE_10))
			keep_dropped(e, &f->cmds[i]);
	gw_inherit_release(e->a, e->env.catalog, t);
	e->cosmetic = true;
	e->unchanged =
	    t->n_columns == old->n_columns && t->n_checks == old->n_checks;
	for (uint32_t i = 0; e->unchanged && i < t->n_columns; i++)
		e->unchanged =
		    t->columns[i].inherited == old->columns[i].inherited;
	for (uint32_t i = 0; e->unchanged && i < t->n_checks; i++)
		e->unchanged =
		    t->checks[i].inherited == old->checks[i].inherited;
	return NULL;
}

static void
list_doomed_keys(
    const struct family *f, const struct member *m, struct gw_alter_run *run)
{
	const struct cl_foreign *key;

	for (size_t at = 0;
	     (key = cl_foreign_of(f->before, m->was->id, &at));) {
		const struct sql_alter_cmd cmd = {SQL_ALTER_DROP_CONSTRAINT,
		    .name = arena_cstr(f->a, key->name)};
		bool doomed = false;

		for (uint32_t i = 0; i < key->n_columns; i++)
			doomed |= drops(f, m, SQL_ALTER_DROP_COLUMN,
			    cl_table_column_id(m->was, key->columns[i])->name);
		if (doomed)
			gw_alter_append(run, arena_dup(f->a, &cmd, sizeof cmd));
	}
}

/* A column that is about to be dropped may draw from the parent's sequence, or
 * refer to the parent's column. Those are dropped first. */
static struct err *
release_doomed_columns(
    const struct family *f, struct member *m, const struct gw_alter_run *top)
{
	struct gw_alter_run run = {f->p, f->a, .t = m->was, .stmt = top->stmt};

	for (uint32_t i = 0; i < f->n_cmds; i++) {
		const struct sql_alter_cmd *cmd = &f->cmds[i];
		const struct cl_column *c =
		    cl_table_column(m->was, str_c(cmd->name));

		m->applied[i] =
		    cmd->kind == SQL_ALTER_DROP_COLUMN && reaches(f, m, i);
		if (m->applied[i] && c->default_sql.len && !gw_is_identity(c))
			TRY(gw_alter_default(&run,
			    &(struct sql_alter_cmd){
				SQL_ALTER_DROP_DEFAULT, .name = cmd->name}));
	}
	list_doomed_keys(f, m, &run);
	return run.n_cmds ? gw_alter_run_commands(&run) : NULL;
}

static struct err *
alter_descendant(
    const struct family *f, struct member *m, const struct gw_alter_run *top)
{
	struct gw_alter_run run = {
	    f->p, f->a, .stmt = top->stmt, .below = true};

	TRY(gw_partition_refresh(f->p, cl_table_oid(m->was), &run.t));
	TRY(list_commands(f, m, top->t, &run));
	TRY(gw_alter_run_commands(&run));
	for (uint32_t k = 0; k < m->was->n_parents; k++) {
		const struct member *parent = member_of(f, m->was->parents[k]);

		if (parent)
			TRY(add_checks(f, parent, &run));
	}
	return gw_alter_edit(
	    &run, NULL, mark_origins, &(struct descendant){f, m});
}

/* ---- the statements ---- */

struct err *
gw_inherit_alter(struct gw_alter_run *x)
{
	struct family f = {x->p, x->a, .cmds = x->stmt->cmds,
	    .n_cmds = x->stmt->n_cmds, .only = x->stmt->only};
	bool inheritable = false;

	for (uint32_t i = 0; i < f.n_cmds; i++)
		inheritable |= is_inheritable(x->t, &f.cmds[i], f.only);
	if (!inheritable)
		return gw_alter_run_commands(x);
	TRY(open_family(x, &f));
	TRY(gw_not_null_keep_below(x));
	TRY(plan_top(&f, x));
	for (uint32_t i = 1; i < f.n; i++)
		TRY(release_doomed_columns(&f, f.order[i], x));
	TRY(gw_alter_run_commands(x));
	for (uint32_t i = 1; i < f.n; i++)
		TRY(alter_descendant(&f, f.order[i], x));
	return NULL;
}

struct err *
gw_inherit_rename(
    struct gw_alter_run *x, struct err *(*rename)(struct gw_alter_run *x))
{
	const struct sql_rename *r = &x->p->st->stmt->u.rename;
	bool column = r->object == SQL_OBJ_COLUMN;
	const char *what = column ? "column" : "constraint";
	struct family f = {.p = x->p, .a = x->a};

	if (!column && !cl_inheritable_check(x->t, str_c(r->part)))
		return rename(x);
	TRY(open_family(x, &f));
	if (r->only && f.n > 1)
		return ERR(x->a, BAD_TABLE,
		    "inherited %s \"%s\" must be renamed in child tables too",
		    what, r->part);
	if (shared_outside(&f, column, str_c(r->part)))
		return ERR(x->a, BAD_TABLE, "cannot rename inherited %s \"%s\"",
		    what, r->part);
	/* PostgreSQL reports a conflict in a child before one in the parent. */
	for (uint32_t i = 1; i <= f.n; i++) {
		x->t = f.order[i % f.n]->was;
		TRY(rename(x));
	}
	return NULL;
}
