#include "gateway/commands/table/alter_not_null.h"

#include "cluster/hierarchy.h"
#include "cluster/publication.h"
#include "cluster/temporal.h"
#include "gateway/commands/table/ddl_alter.h"
#include "gateway/schema/checks.h"
#include "gateway/schema/not_null.h"
#include "gateway/schema/pending_int.h"
#include "gateway/worker/access.h"
#include "sql/bind/check.h"

#define BAD_STATE ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE
#define BAD_TABLE ERRCODE_INVALID_TABLE_DEFINITION

/* ---- the bit ---- */

struct err *
gw_alter_check_not_null(struct gw_alter_run *x, const char *column)
{
	const struct sql_validation v = {.table = x->t,
	    .column = cl_table_column(x->t, str_c(column)),
	    .trusts_checks = true};
	struct err *e;
	bool violated;

	ASSERT(v.column);
	TRY(gw_validate_rows(&x->p->stmt, x->a, &x->p->env, &v, &violated));
	if (!violated)
		return NULL;
	e = gw_column_error(x->a, ERRCODE_NOT_NULL_VIOLATION, x->t->name,
	    column, "contains null values");
	e->table = arena_cstr(x->a, x->t->name);
	e->column = column;
	return e;
}

static const struct gw_not_null *
on_column(const struct gw_edit *e)
{
	return gw_not_null_on(
	    gw_not_nulls_of(e->a, e->env.catalog, e->table), e->column->name);
}

static struct err *
set_name(struct gw_edit *e, struct str name)
{
	if (!str_eq(name, gw_not_null_detail(e->column, GW_NOT_NULL_NAME)))
		TRY(gw_constraint_name_free(e->ch, e->table, name));
	gw_not_null_set(e->a, e->column, GW_NOT_NULL_NAME, name);
	return NULL;
}

void
gw_edit_name_not_null(struct gw_edit *e, struct cl_column *c)
{
	if (e->env.postgres < 18)
		return;
	gw_not_null_set(e->a, c, GW_NOT_NULL_DECLARED, GW_NOT_NULL_YES);
	gw_not_null_name_declared(e->a, e->env.catalog, e->table, e->columns);
}

/* The bit takes the place of a check that was NOT VALID. */
static struct err *
absorb_check(struct gw_edit *e, struct cl_check check)
{
	struct cl_table *t = e->table;

	if (check.no_inherit && (!e->cmd->constraint || e->run->below))
		return ERR(e->a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "cannot change NO INHERIT status of NOT NULL constraint "
		    "\"%.*s\" on relation \"%.*s\"",
		    STR_FMT(check.name), STR_FMT(t->name));
	gw_checks_remove(e->a, &t->checks, &t->n_checks, check.name);
	gw_not_null_set(e->a, e->column, GW_NOT_NULL_COMMENT, check.comment);
	gw_not_null_set(e->a, e->column, GW_NOT_NULL_NAME, check.name);
	if (check.inherited || t->partitioning.parent)
		gw_not_null_set(
		    e->a, e->column, GW_NOT_NULL_INHERITED, GW_NOT_NULL_YES);
	return NULL;
}

static struct err *
set_not_null(struct gw_edit *e)
{
	const struct cl_check *check =
	    gw_not_null_check(e->a, e->table, e->column->name);
	const bool already = e->column->flags & CL_COL_NOT_NULL;

	*(bool *)e->arg = e->unchanged = already || e->column->is_virtual;
	if (e->column->is_virtual)
		return check && check->validated
			   ? NULL
			   : ERR(e->a, ERRCODE_FEATURE_NOT_SUPPORTED,
				 "this change of a virtual generated column is "
				 "not supported");
	e->column->flags |= CL_COL_NOT_NULL;
	if (check) {
		/* Writers enforce the check already, so VALIDATE passes them.
		 */
		e->cosmetic = e->ch->stmt->pending &&
			      e->ch->stmt->pending->manner == GW_DDL_PASSIVE;
		e->unchanged = false;
		return absorb_check(e, *check);
	}
	if (e->env.postgres < 18 || e->run->below ||
	    (already && on_column(e)->local))
		return NULL;
	e->unchanged = false;
	e->cosmetic = already;
	if (already) {
		gw_not_null_keep_names(e->a, &e->env, e->table, e->columns);
		gw_not_null_set(
		    e->a, e->column, GW_NOT_NULL_INHERITED, STR_NONE);
	} else if (e->cmd->word) {
		TRY(set_name(e, str_c(e->cmd->word)));
	} else {
		gw_edit_name_not_null(e, e->column);
	}
	return NULL;
}

struct err *
gw_alter_set_not_null(struct gw_alter_run *x, const struct sql_alter_cmd *cmd)
{
	bool already;

	TRY(gw_alter_atomic(x));
	TRY(gw_alter_edit_column(x, cmd, set_not_null, &already));
	return already ? NULL : gw_alter_check_not_null(x, cmd->name);
}

static bool
is_in_primary_key(const struct gw_edit *e)
{
	struct cl_primary key;

	(void)cl_declared_primary(e->ch->catalog, e->table, &key);
	return cl_ids_have(key.columns, key.n, e->column->id);
}

static struct err *
drop_not_null(struct gw_edit *e)
{
	struct cl_replica_identity identity =
	    cl_replica_identity(e->ch->catalog, e->table);

	if (gw_is_identity(e->column))
		return gw_column_error(e->a, ERRCODE_SYNTAX_ERROR,
		    e->table->name, e->cmd->name, "is an identity column");
	if (is_in_primary_key(e))
		return ERR(e->a, BAD_TABLE, "column \"%s\" is in a primary key",
		    e->cmd->name);
	/* A subscriber could not find a row by a NULL. */
	if (cl_ids_have(identity.columns, identity.n, e->column->id))
		return ERR(e->a, BAD_TABLE,
		    "column \"%s\" is in index used as replica identity",
		    e->cmd->name);
	e->unchanged = !(e->column->flags & CL_COL_NOT_NULL);
	e->column->flags &= ~CL_COL_NOT_NULL;
	e->column->not_null = STR_NONE;
	return NULL;
}

/* A check with NO INHERIT takes the place of the bit. */
static struct err *
disinherit(struct gw_edit *e)
{
	const struct gw_not_null *own = on_column(e);
	const struct sql_constraint written = gw_not_null_as_check(
	    e->a, (struct sql_constraint){0}, e->cmd->name);
	struct cl_check check = {
	    .validated = true, .no_inherit = true, .not_null = true};
	struct str column;

	if (!own)
		return gw_no_constraint(
		    e->a, e->table, str_c(e->cmd->constraint->name));
	check.name = own->name;
	check.comment = own->comment;
	if (drop_not_null(e))
		return ERR(e->a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "NO INHERIT is not supported for the NOT NULL of a primary "
		    "key, an identity column or a replica identity");
	TRY(sql_check_define(
	    e->a, &e->env, e->table, written.expr, &check.condition, &column));
	gw_checks_put(e->a, &e->table->checks, &e->table->n_checks, &check);
	return NULL;
}

struct err *
gw_alter_drop_not_null(struct gw_alter_run *x, const struct sql_alter_cmd *cmd)
{
	if (!cmd->constraint)
		return gw_alter_edit_column(x, cmd, drop_not_null, NULL);
	TRY(gw_not_null_keep_below(x));
	return gw_alter_edit_column(x, cmd, disinherit, NULL);
}

/* ---- descendants ---- */

/* Runs an edit of a descendant, in the statement's transaction. */
static struct err *
edit_below(struct gw_alter_run *x, const struct cl_table *t,
    const struct sql_alter_cmd *cmd, gw_editor *edit)
{
	struct gw_alter_run run = {x->p, x->a, t, .below = true};

	TRY(gw_must_own(&x->p->stmt, x->a, t->owner, "table", t->name));
	TRY(gw_alter_atomic(x));
	return gw_alter_edit_column(&run, cmd, edit, NULL);
}

static struct err *
keep_names(struct gw_edit *e)
{
	e->cosmetic = true;
	gw_not_null_keep_names(e->a, &e->env, e->table, e->columns);
	return NULL;
}

/* Whether the sub-command can give the column's NOT NULL to the table's
 * children, or take it from them. */
static bool
concerns(const struct sql_alter_cmd *cmd, struct str column)
{
	const struct sql_constraint *c = cmd->constraint;

	switch (cmd->kind) {
	case SQL_ALTER_ADD_CONSTRAINT:
		for (uint32_t i = 0;
		     c->kind == SQL_CON_PRIMARY_KEY && i < c->n_columns; i++)
			if (str_eq(str_c(c->columns[i]), column))
				return true;
		return c->not_null || c->using_index;
	case SQL_ALTER_ADD_COLUMN:
	case SQL_ALTER_DROP_COLUMN:
	case SQL_ALTER_SET_NOT_NULL:
	case SQL_ALTER_DROP_NOT_NULL:
		return str_eq(str_c(cmd->name), column);
	default:
		return false;
	}
}

/* A partition cannot keep what it has only inherited. */
static const struct gw_not_null *
endangered(const struct gw_alter_run *x, const struct cl_table *t)
{
	const struct gw_not_nulls all =
	    gw_not_nulls_of(x->a, x->p->env.catalog, t);

	for (const struct gw_not_null *n = all.items; n < all.items + all.n;
	     n++)
		for (uint32_t i = 0; i < x->n_cmds; i++)
			if (gw_not_null_is_derived(n) &&
			    (n->local || t->n_parents) &&
			    concerns(x->cmds[i], n->column->name))
				return n;
	return NULL;
}

struct err *
gw_not_null_keep_below(struct gw_alter_run *x)
{
	const struct cl_table **all;
	uint32_t n;

	if (x->p->env.postgres < 18)
		return NULL;
	all = cl_descendants(x->a, x->p->env.catalog, x->t, &n);
	for (uint32_t i = 1; i < n; i++) {
		const struct gw_not_null *own = endangered(x, all[i]);

		if (own)
			TRY(edit_below(x, all[i],
			    &(struct sql_alter_cmd){SQL_ALTER_SET_NOT_NULL,
				.name = arena_cstr(x->a, own->column->name)},
			    keep_names));
	}
	return NULL;
}

/* ---- RENAME CONSTRAINT ---- */

static struct err *
rename_bit(struct gw_edit *e)
{
	e->cosmetic = true;
	gw_not_null_keep_names(e->a, &e->env, e->table, e->columns);
	return set_name(e, str_c(e->cmd->word));
}

/* A descendant that has not stored the name follows by itself. */
struct err *
gw_not_null_rename(
    struct gw_alter_run *x, const struct sql_rename *r, bool *found)
{
	const struct gw_not_null *own = gw_not_null_named(
	    gw_not_nulls_of(x->a, x->p->env.catalog, x->t), str_c(r->part));
	struct sql_alter_cmd cmd = {SQL_ALTER_SET_NOT_NULL, .word = r->to};
	const struct cl_table **all;
	uint32_t n;

	*found = own && !own->check && x->p->env.postgres >= 18;
	if (!*found)
		return NULL;
	all = cl_descendants(x->a, x->p->env.catalog, x->t, &n);
	if (r->only && n > 1)
		return ERR(x->a, BAD_TABLE,
		    "inherited constraint \"%s\" must be renamed in child "
		    "tables "
		    "too",
		    r->part);
	if (own->n_parents)
		return ERR(x->a, BAD_TABLE,
		    "cannot rename inherited constraint \"%s\"", r->part);
	cmd.name = arena_cstr(x->a, own->column->name);
	if (n > 1)
		TRY(gw_alter_atomic(x));
	TRY(gw_alter_edit_column(x, &cmd, rename_bit, NULL));
	all = cl_descendants(x->a, x->p->env.catalog, x->t, &n);
	for (uint32_t i = 1; i < n; i++) {
		const struct cl_column *c =
		    cl_table_column(all[i], str_c(cmd.name));

		if (c && str_eq(gw_not_null_detail(c, GW_NOT_NULL_NAME),
			     str_c(r->part)))
			TRY(edit_below(x, all[i], &cmd, rename_bit));
	}
	return NULL;
}

/* ---- the form of a sub-command ---- */

static void
append(struct gw_alter_run *x, struct sql_alter_cmd cmd)
{
	gw_alter_append(x, arena_dup(x->a, &cmd, sizeof cmd));
}

static void
append_named(struct gw_alter_run *x, enum sql_alter_kind kind, struct str name)
{
	append(x, (struct sql_alter_cmd){kind, .name = arena_cstr(x->a, name)});
}

/* Whether an earlier sub-command drops the constraint or its column. */
static bool
is_dropped(const struct gw_alter_run *x, const struct gw_not_null *own)
{
	for (uint32_t i = 0; i < x->n_cmds; i++) {
		const enum sql_alter_kind kind = x->cmds[i]->kind;

		if (str_eq(str_c(x->cmds[i]->name),
			kind == SQL_ALTER_DROP_CONSTRAINT
			    ? own->name
			    : own->column->name) &&
		    (kind == SQL_ALTER_DROP_CONSTRAINT ||
			kind == SQL_ALTER_DROP_NOT_NULL ||
			kind == SQL_ALTER_DROP_COLUMN))
			return true;
	}
	return false;
}

static bool
is_virtual(const struct gw_alter_run *x, const char *name)
{
	const struct cl_column *c = cl_table_column(x->t, str_c(name));

	for (uint32_t i = 0; i < x->stmt->n_cmds; i++) {
		const struct sql_alter_cmd *cmd = &x->stmt->cmds[i];

		for (uint32_t k = 0;
		     cmd->kind == SQL_ALTER_ADD_COLUMN &&
		     !strcmp(cmd->name, name) && k < cmd->column->constraints.n;
		     k++)
			if (cmd->column->constraints.items[k].is_virtual)
				return true;
	}
	return c && c->is_virtual;
}

/* A dump of version 18 gives every descendant the NOT NULL of its parent, so
 * ONLY must not leave one without it. */
static struct err *
check_descendants(struct gw_alter_run *x, const char *name)
{
	const struct cl_column *own = cl_table_column(x->t, str_c(name));
	const struct cl_table **all;
	uint32_t n;

	if (!x->stmt->only || x->p->env.postgres < 18 ||
	    (own && own->flags & CL_COL_NOT_NULL))
		return NULL;
	all = cl_descendants(x->a, x->p->env.catalog, x->t, &n);
	for (uint32_t i = 1; i < n; i++) {
		const struct cl_column *c =
		    cl_table_column(all[i], str_c(name));

		if (c && !(c->flags & CL_COL_NOT_NULL))
			return ERR(x->a, BAD_TABLE,
			    "constraint must be added to child tables too");
	}
	return NULL;
}

static struct err *
validate(struct gw_alter_run *x, const struct gw_not_null *own)
{
	const bool alone = own->check && own->check->no_inherit;

	if (!alone && !(own->check && own->check->validated))
		TRY(check_descendants(x, arena_cstr(x->a, own->column->name)));
	if (alone || (own->check && own->column->is_virtual))
		append_named(x, SQL_ALTER_VALIDATE, own->name);
	else
		append_named(x, SQL_ALTER_SET_NOT_NULL, own->column->name);
	return NULL;
}

static struct err *
check_repeats(struct gw_alter_run *x, const struct gw_not_null *own,
    const struct sql_constraint *c)
{
	const struct str table = x->t->name;

	if (c->no_inherit != (own->check && own->check->no_inherit))
		return ERR(x->a, BAD_STATE,
		    "cannot change NO INHERIT status of NOT NULL constraint "
		    "\"%.*s\" on relation \"%.*s\"",
		    STR_FMT(own->name), STR_FMT(table));
	if (!c->not_valid && own->check && !own->check->validated)
		return ERR(x->a, BAD_STATE,
		    "incompatible NOT VALID constraint \"%.*s\" on relation "
		    "\"%.*s\"",
		    STR_FMT(own->name), STR_FMT(table));
	if (c->name && x->p->env.postgres >= 18 &&
	    !str_eq(own->name, str_c(c->name)))
		return ERR(x->a, BAD_STATE,
		    "cannot create not-null constraint \"%s\" on column "
		    "\"%.*s\" of table \"%.*s\"",
		    c->name, STR_FMT(own->column->name), STR_FMT(table));
	return NULL;
}

static const char *
new_name(const struct gw_alter_run *x, const char *column)
{
	return arena_cstr(x->a,
	    gw_not_null_new_name(x->a, x->p->env.catalog, x->t, str_c(column)));
}

static struct sql_constraint
as_named_check(
    const struct gw_alter_run *x, struct sql_constraint c, const char *column)
{
	c.name = c.name ? c.name : new_name(x, column);
	return gw_not_null_as_check(x->a, c, column);
}

/* A new primary key stores no name for the NOT NULL of its column. If the
 * derived one is taken, SET NOT NULL chooses another. */
static void
name_key_column(struct gw_alter_run *x, struct str column)
{
	const struct cl_column *c = cl_table_column(x->t, column);

	if (x->p->env.postgres >= 18 &&
	    !(c && gw_has_not_null(x->a, x->t, c)) &&
	    !str_eq(gw_not_null_new_name(x->a, x->p->env.catalog, x->t, column),
		gw_object_name(x->a, x->t->name, column, GW_NOT_NULL_LABEL)))
		append_named(x, SQL_ALTER_SET_NOT_NULL, column);
}

static struct err *
add_primary_key(struct gw_alter_run *x, const struct sql_constraint *c)
{
	const struct cl_object *o =
	    c->using_index ? cl_find_relation(x->p->env.catalog, x->t->schema,
				 str_c(c->using_index))
			   : NULL;

	for (uint32_t i = 0; i < c->n_columns; i++) {
		TRY(check_descendants(x, c->columns[i]));
		if (c->temporal)
			append_named(
			    x, SQL_ALTER_SET_NOT_NULL, str_c(c->columns[i]));
		else
			name_key_column(x, str_c(c->columns[i]));
	}
	for (uint32_t i = 0;
	     o && o->kind == CL_INDEX && o->u.index.table == x->t->id &&
	     i < o->u.index.n_columns;
	     i++) {
		const struct cl_column *column =
		    cl_table_column_id(x->t, o->u.index.columns[i].column);

		if (column)
			name_key_column(x, column->name);
	}
	return NULL;
}

static struct err *
add(struct gw_alter_run *x, const struct gw_not_null *own,
    struct sql_constraint c, const char *column)
{
	if (own) {
		TRY(check_repeats(x, own, &c));
		return own->check ? NULL : validate(x, own);
	}
	if (!c.no_inherit)
		TRY(check_descendants(x, column));
	if (!c.no_inherit && !c.not_valid && !is_virtual(x, column)) {
		append(x, (struct sql_alter_cmd){SQL_ALTER_SET_NOT_NULL,
			      .name = column, .word = c.name});
		return NULL;
	}
	c = as_named_check(x, c, column);
	append(x, (struct sql_alter_cmd){SQL_ALTER_ADD_CONSTRAINT,
		      .constraint = arena_dup(x->a, &c, sizeof c)});
	return NULL;
}

static struct err *
drop(struct gw_alter_run *x, const struct gw_not_null *own)
{
	if (own->n_parents && !own->check && x->t->n_parents &&
	    x->p->env.postgres >= 18)
		return ERR(x->a, BAD_TABLE,
		    "cannot drop inherited constraint \"%.*s\" of relation "
		    "\"%.*s\"",
		    STR_FMT(own->name), STR_FMT(x->t->name));
	if (own->check)
		append_named(x, SQL_ALTER_DROP_CONSTRAINT, own->name);
	if (own->column->flags & CL_COL_NOT_NULL)
		append_named(x, SQL_ALTER_DROP_NOT_NULL, own->column->name);
	return NULL;
}

/* A new column's NOT NULL may have to be a check. */
static void
add_column(struct gw_alter_run *x, struct sql_alter_cmd cmd)
{
	struct sql_constraints *list;

	cmd.column = arena_dup(x->a, cmd.column, sizeof *cmd.column);
	list = &cmd.column->constraints;
	list->items = list->n ? arena_dup(x->a, list->items,
				    list->n * sizeof *list->items)
			      : NULL;
	for (uint32_t i = 0; i < list->n; i++)
		if (list->items[i].kind == SQL_CON_NOT_NULL &&
		    (list->items[i].no_inherit || is_virtual(x, cmd.name)))
			list->items[i] =
			    as_named_check(x, list->items[i], cmd.name);
	append(x, cmd);
	for (uint32_t i = 0; i < list->n; i++)
		if (list->items[i].kind == SQL_CON_PRIMARY_KEY)
			name_key_column(x, str_c(cmd.name));
}

/* Returns the constraint that the sub-command is about, or NULL. */
static const struct gw_not_null *
subject_of(
    struct gw_alter_run *x, const struct sql_alter_cmd *cmd, const char *column)
{
	const struct gw_not_nulls all =
	    gw_not_nulls_of(x->a, x->p->env.catalog, x->t);
	const struct gw_not_null *own =
	    column ? gw_not_null_on(all, str_c(column))
		   : gw_not_null_named(all, str_c(cmd->name));

	if (own && !column && !own->check && x->p->env.postgres < 18)
		return NULL;
	return own && !is_dropped(x, own) ? own : NULL;
}

static struct err *
translate_set(struct gw_alter_run *x, const struct sql_alter_cmd *cmd)
{
	const struct gw_not_null *own = subject_of(x, cmd, cmd->name);
	const bool alone = x->stmt->only && x->p->env.postgres >= 18 &&
			   cl_has_inheritors(x->p->env.catalog, x->t);

	if (!own)
		return add(x, NULL,
		    (struct sql_constraint){.no_inherit = alone}, cmd->name);
	if (own->check && own->check->no_inherit && !x->stmt->only &&
	    cl_has_inheritors(x->p->env.catalog, x->t))
		return ERR(x->a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "cannot change NO INHERIT status of NOT NULL constraint "
		    "\"%.*s\" on relation \"%.*s\"",
		    STR_FMT(own->name), STR_FMT(x->t->name));
	return validate(x, own);
}

/* ALTER CONSTRAINT ... [NO] INHERIT */
static struct err *
translate_inherit(struct gw_alter_run *x, const struct sql_alter_cmd *cmd)
{
	const struct sql_constraint *c = cmd->constraint;
	const struct str name = str_c(c->name);
	const struct gw_not_null *own = gw_not_null_named(
	    gw_not_nulls_of(x->a, x->p->env.catalog, x->t), name);

	if (own && c->deferrable)
		return ERR(x->a, ERRCODE_WRONG_OBJECT_TYPE,
		    "constraint \"%s\" of relation \"%.*s\" is not a foreign "
		    "key constraint",
		    c->name, STR_FMT(x->t->name));
	if (!own)
		return gw_is_constraint(
			   &(struct gw_change){
			       .catalog = gw_catalog_retain(
				   gw_txn_catalog(x->p->session), x->a)},
			   x->t, name)
			   ? ERR(x->a, ERRCODE_WRONG_OBJECT_TYPE,
				 "constraint \"%s\" of relation \"%.*s\" is "
				 "not a "
				 "not-null constraint",
				 c->name, STR_FMT(x->t->name))
			   : gw_no_constraint(x->a, x->t, name);
	if (c->no_inherit && own->n_parents)
		return ERR(x->a, BAD_STATE,
		    "cannot alter inherited constraint \"%s\" on relation "
		    "\"%.*s\"",
		    c->name, STR_FMT(x->t->name));
	if (c->no_inherit == (own->check && own->check->no_inherit))
		return NULL;
	if (x->t->partitioning.strategy || own->column->is_virtual ||
	    (own->check && !own->check->validated) ||
	    (x->stmt->only && !c->no_inherit))
		return ERR(x->a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "cannot change NO INHERIT status of NOT NULL constraint "
		    "\"%s\" on relation \"%.*s\"",
		    c->name, STR_FMT(x->t->name));
	append(x, (struct sql_alter_cmd){c->no_inherit ? SQL_ALTER_DROP_NOT_NULL
						       : SQL_ALTER_SET_NOT_NULL,
		      .name = arena_cstr(x->a, own->column->name),
		      .constraint = cmd->constraint});
	return NULL;
}

struct err *
gw_not_null_translate(struct gw_alter_run *x, const struct sql_alter_cmd *cmd)
{
	const struct sql_constraint *c = cmd->constraint;
	const struct gw_not_null *own;

	switch (cmd->kind) {
	case SQL_ALTER_ADD_COLUMN:
		add_column(x, *cmd);
		return NULL;
	case SQL_ALTER_SET_NOT_NULL:
		return translate_set(x, cmd);
	case SQL_ALTER_ADD_CONSTRAINT:
		if (c->kind == SQL_CON_NOT_NULL)
			return add(x, subject_of(x, cmd, c->columns[0]), *c,
			    c->columns[0]);
		if (c->kind == SQL_CON_PRIMARY_KEY || c->temporal == 'p')
			TRY(add_primary_key(x, c));
		break;
	case SQL_ALTER_DROP_NOT_NULL:
	case SQL_ALTER_DROP_CONSTRAINT:
		if ((own = subject_of(x, cmd,
			 cmd->kind == SQL_ALTER_DROP_NOT_NULL ? cmd->name
							      : NULL)))
			return drop(x, own);
		break;
	case SQL_ALTER_CONSTRAINT:
		if (c->kind == SQL_CON_NOT_NULL)
			return translate_inherit(x, cmd);
		break;
	case SQL_ALTER_VALIDATE:
		if (!(own = subject_of(x, cmd, NULL)))
			break;
		return validate(x, own);
	default:
		break;
	}
	gw_alter_append(x, cmd);
	return NULL;
}
