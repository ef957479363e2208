/* ALTER TABLE, and ALTER ... RENAME of what has a name.  A sub-command is an
 * entry of a table here, and what it does to the catalog a gw_alter_op. */
#include "gateway/commands/create.h"
#include "gateway/ddl/checks.h"
#include "gateway/ddl/ddl_alter.h"
#include "gateway/worker/access.h"
#include "sql/bind/check.h"

struct altering {
	struct gw_portal *p;
	struct arena *a;
	const struct cl_table *t;
	const struct sql_alter_table *stmt;
	struct gw_alteration *list;
	uint32_t n;
	struct err *cascaded; /* a notice, once it is done */
};

static void
add(struct altering *x, const struct gw_alter_op *op, void *arg)
{
	x->list[x->n++] = (struct gw_alteration){op, arg};
}

static struct err *
unsupported(struct altering *x, const char *what, int position)
{
	return err_at(ERR(x->a, ERRCODE_FEATURE_NOT_SUPPORTED,
			  "ALTER TABLE ... %s is not supported yet", what),
	    position);
}

/* ---- constraints ---- */

static struct err *
key_is_fixed(struct altering *x, const char *what)
{
	return err_hint(
	    err_detail(ERR(x->a, ERRCODE_FEATURE_NOT_SUPPORTED,
			   "ALTER TABLE ... %s is not supported", what),
		"Rows are placed by their primary key, which is chosen when "
		"the table is made."),
	    "Make a new table, and fill it with INSERT ... SELECT.");
}

/* The constraint's index; NULL: there is none of that name. */
static const struct cl_index *
find_unique(const struct altering *x, const char *name)
{
	const struct cl_index *i;
	size_t at = 0;

	while ((i = cl_index_each(x->p->env.catalog, x->t->id, &at)))
		if (i->constraint && str_eq(i->name, str_c(name)))
			return i;
	return NULL;
}

/* Why it cannot stand behind a constraint; NULL: it can. */
static const char *
why_unfit(struct arena *a, const struct cl_index *i)
{
	if (!i->unique)
		return arena_printf(
		    a, "\"%.*s\" is not a unique index", STR_FMT(i->name));
	for (uint32_t k = 0; k < i->n_columns; k++)
		if (!i->columns[k].column)
			return arena_printf(a,
			    "index \"%.*s\" contains expressions",
			    STR_FMT(i->name));
	if (i->where.len)
		return arena_printf(
		    a, "\"%.*s\" is a partial index", STR_FMT(i->name));
	for (uint32_t k = 0; k < i->n_columns; k++)
		if (i->columns[k].desc || i->columns[k].nulls_first)
			return arena_printf(a,
			    "index \"%.*s\" column number %u does not have "
			    "default sorting behavior",
			    STR_FMT(i->name), k + 1);
	return NULL;
}

static struct err *
check_usable(struct altering *x, const struct cl_index *i)
{
	const char *state = ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE;
	const char *why = why_unfit(x->a, i);

	if (i->constraint)
		return ERR(x->a, state,
		    "index \"%.*s\" is already associated with a constraint",
		    STR_FMT(i->name));
	if (i->table != x->t->id)
		return ERR(x->a, state,
		    "index \"%.*s\" does not belong to table \"%.*s\"",
		    STR_FMT(i->name), STR_FMT(x->t->name));
	if (i->state != CL_INDEX_PUBLIC)
		return ERR(x->a, state, "index \"%.*s\" is not valid",
		    STR_FMT(i->name));
	return why ? err_detail(ERR(x->a, ERRCODE_WRONG_OBJECT_TYPE, "%s", why),
			 "Cannot create a primary key or unique constraint "
			 "using such an index.")
		   : NULL;
}

/* An index does not tell whether there are NULLs. */
static struct err *
check_not_null(struct altering *x, const struct cl_index *i)
{
	for (uint32_t k = 0; k < i->n_columns; k++) {
		const struct cl_column *c =
		    cl_table_column_id(x->t, i->columns[k].column);

		if (!(c->flags & CL_COL_NOT_NULL))
			return err_hint(
			    ERR(x->a, ERRCODE_FEATURE_NOT_SUPPORTED,
				"ADD PRIMARY KEY USING INDEX of columns that "
				"may be null is not supported yet"),
			    "ADD PRIMARY KEY (columns) makes an index of its "
			    "own.");
	}
	return NULL;
}

static struct err *
use_index(struct altering *x, const struct sql_constraint *c)
{
	const struct cl_object *o = cl_find_name(
	    x->p->env.catalog, CL_INDEX, x->t->schema, str_c(c->using_index));
	struct gw_use_index *use = NEW(x->a, struct gw_use_index);
	struct err *e;

	TRY(gw_check_key(x->a, c));
	e = o ? check_usable(x, &o->u.index)
	      : ERR(x->a, ERRCODE_UNDEFINED_OBJECT,
		    "index \"%s\" does not exist", c->using_index);
	use->primary = c->kind == SQL_CON_PRIMARY_KEY;
	if (!e && use->primary) {
		struct cl_primary old;

		e = check_not_null(x, &o->u.index);
		/* Either is an error; this one is PostgreSQL's, too. */
		if (e && cl_table_primary(x->p->env.catalog, x->t, &old))
			return gw_second_key(x->a, x->t);
	}
	if (e)
		return err_at(e, c->position);
	use->index = o->id;
	use->name = c->name ? str_c(c->name) : o->u.index.name;
	if (!str_eq(use->name, o->u.index.name))
		gw_util_notice(x->p, ERRCODE_SUCCESSFUL_COMPLETION,
		    "ALTER TABLE / ADD CONSTRAINT USING INDEX will rename "
		    "index \"%s\" to \"%s\"",
		    c->using_index, c->name);
	add(x, &gw_alter_use_index, use);
	return NULL;
}

static struct err *
add_unique(struct altering *x, const struct sql_alter_cmd *cmd)
{
	struct gw_add_unique *u = NEW(x->a, struct gw_add_unique);

	if (cmd->constraint->using_index)
		return use_index(x, cmd->constraint);
	TRY(gw_unique_read(x->a, cmd->constraint, NULL, &u->def));
	for (uint32_t i = 0; i < u->def.n_columns; i++) {
		const struct cl_column *c =
		    cl_table_column(x->t, u->def.columns[i]);

		/* One that is missing is told when the index is made. */
		if (c && !x->t->open)
			TRY(sql_check_ordered(x->a, c->type));
	}
	add(x, &gw_alter_add_unique, u);
	return NULL;
}

static const struct cl_object *
find_foreign(const struct altering *x, const char *name)
{
	return cl_find_name(
	    x->p->env.catalog, CL_FOREIGN, x->t->id, str_c(name));
}

static struct err *
add_foreign(struct altering *x, const struct sql_alter_cmd *cmd)
{
	struct gw_add_foreign *f = NEW(x->a, struct gw_add_foreign);

	TRY(gw_foreign_read(x->p, cmd->constraint, NULL, NULL, &f->def));
	f->env = &x->p->env;
	add(x, &gw_alter_add_foreign, f);
	return NULL;
}

static bool
refers_to(const struct gw_foreign_def *f, const struct gw_unique_def *key)
{
	uint32_t same = 0;

	if (!f->n_refs)
		return key->primary;
	for (uint32_t i = 0; i < f->n_refs; i++)
		for (uint32_t k = 0; k < key->n_columns; k++)
			same += str_eq(f->refs[i], key->columns[k]);
	return same == f->n_refs && same == key->n_columns;
}

/* A foreign key may refer to a key that the statement adds, wherever that is
 * written. */
static void
find_added_key(const struct altering *x, struct gw_alteration *foreign)
{
	struct gw_add_foreign *f = foreign->arg;

	for (uint32_t i = 0; f->def.parent == x->t->id && i < x->n; i++) {
		const struct gw_add_unique *u = x->list[i].arg;

		if (x->list[i].op != &gw_alter_add_unique ||
		    !refers_to(&f->def, &u->def))
			continue;
		if (!f->def.n_refs) {
			f->def.refs = u->def.columns;
			f->def.n_refs = u->def.n_columns;
		}
		foreign->op = &gw_alter_add_foreign_late;
		return;
	}
}

static struct err *
add_check(struct altering *x, const struct sql_alter_cmd *cmd)
{
	const struct sql_constraint *c = cmd->constraint;
	struct gw_alter_check *check = NEW(x->a, struct gw_alter_check);

	if (x->t->open)
		return unsupported(
		    x, "ADD CHECK of an open table", cmd->position);
	*check = (struct gw_alter_check){.table = x->t->id,
	    .name = str_c(c->name),
	    .not_valid = c->not_valid,
	    .env = &x->p->env};
	TRY(gw_without_position(sql_check_define(x->a, &x->p->env, x->t,
	    c->expr, &check->check.condition, &check->column)));
	add(x, &gw_alter_add_check, check);
	return NULL;
}

/* The argument of a sub-command on that check; NULL: the table has none. */
static struct gw_alter_check *
find_check(const struct altering *x, const char *name)
{
	const struct cl_check *c =
	    gw_checks_find(x->t->checks, x->t->n_checks, str_c(name));
	struct gw_alter_check *arg =
	    c ? NEW(x->a, struct gw_alter_check) : NULL;

	if (arg)
		*arg = (struct gw_alter_check){
		    .table = x->t->id, .check = *c, .env = &x->p->env};
	return arg;
}

typedef struct err *binder(struct altering *x, const struct sql_alter_cmd *cmd);

/* By kind of constraint. */
static const struct {
	const char *name;
	binder *bind; /* NULL: not there yet */
} constraints[] = {
    [SQL_CON_CHECK] = {"ADD CHECK", add_check},
    [SQL_CON_PRIMARY_KEY] = {"ADD PRIMARY KEY", add_unique},
    [SQL_CON_UNIQUE] = {"ADD UNIQUE", add_unique},
    [SQL_CON_FOREIGN_KEY] = {"ADD FOREIGN KEY", add_foreign},
    [SQL_CON_EXCLUDE] = {"ADD EXCLUDE", NULL},
};

static struct err *
add_constraint(struct altering *x, const struct sql_alter_cmd *cmd)
{
	enum sql_constraint_kind kind = cmd->constraint->kind;

	ASSERT(kind < sizeof constraints / sizeof *constraints &&
	       constraints[kind].name);
	return constraints[kind].bind
		   ? constraints[kind].bind(x, cmd)
		   : unsupported(x, constraints[kind].name, cmd->position);
}

/* One that this very statement adds; NULL: there is none. */
static struct gw_add_foreign *
find_added(const struct altering *x, const char *name)
{
	for (uint32_t i = 0; i < x->n; i++) {
		struct gw_add_foreign *f = x->list[i].arg;

		if (x->list[i].op == &gw_alter_add_foreign &&
		    str_eq(f->def.name, str_c(name)))
			return f;
	}
	return NULL;
}

static struct err *
validate_constraint(struct altering *x, const struct sql_alter_cmd *cmd)
{
	const struct cl_object *o = find_foreign(x, cmd->name);
	struct gw_add_foreign *added = find_added(x, cmd->name);
	struct gw_alter_check *check = find_check(x, cmd->name);
	struct gw_validate *v = NEW(x->a, struct gw_validate);

	if (check) {
		add(x, &gw_alter_validate_check, check);
		return NULL;
	}
	if (added) {
		added->def.not_valid = false;
		return NULL;
	}
	if (!o && (find_unique(x, cmd->name) ||
		      (cl_table_has_key(x->t) &&
			  str_eq(x->t->pkey_name, str_c(cmd->name)))))
		return ERR(x->a, ERRCODE_WRONG_OBJECT_TYPE,
		    "constraint \"%s\" of relation \"%.*s\" is not a foreign "
		    "key or check constraint",
		    cmd->name, STR_FMT(x->t->name));
	if (!o)
		return gw_no_constraint(x->a, x->t, str_c(cmd->name));
	*v = (struct gw_validate){o->id, o->u.foreign.name, &x->p->env};
	add(x, &gw_alter_validate, v);
	return NULL;
}

static struct err *
drop_constraint(struct altering *x, const struct sql_alter_cmd *cmd)
{
	const struct cl_object *o = find_foreign(x, cmd->name);
	const struct cl_index *i = find_unique(x, cmd->name);
	struct gw_drop_unique *d = NEW(x->a, struct gw_drop_unique);
	struct gw_drop_foreign *f = NEW(x->a, struct gw_drop_foreign);
	struct gw_alter_check *check = find_check(x, cmd->name);

	if (check) {
		add(x, &gw_alter_drop_check, check);
		return NULL;
	}
	if (o) {
		*f = (struct gw_drop_foreign){
		    o->id, o->u.foreign.name, cmd->if_exists};
		add(x, &gw_alter_drop_foreign, f);
		return NULL;
	}
	if (cl_table_has_key(x->t) && str_eq(x->t->pkey_name, str_c(cmd->name)))
		return key_is_fixed(x, "DROP CONSTRAINT of the primary key");
	if (i) {
		*d = (struct gw_drop_unique){
		    i->id, i->name, cmd->if_exists, cmd->cascade, &x->cascaded};
		add(x, &gw_alter_drop_unique, d);
		return NULL;
	}
	if (!cmd->if_exists)
		return gw_no_constraint(x->a, x->t, str_c(cmd->name));
	gw_util_notice(x->p, ERRCODE_SUCCESSFUL_COMPLETION,
	    "constraint \"%s\" of relation \"%.*s\" does not exist, skipping",
	    cmd->name, STR_FMT(x->t->name));
	return NULL;
}

/* ---- options ---- */

static struct err *
fixed_option(struct altering *x, const struct sql_option *o)
{
	return err_hint(
	    err_at(ERR(x->a, ERRCODE_FEATURE_NOT_SUPPORTED,
		       "distribute_by is fixed when the table is made"),
		o->position),
	    "Make a new table, and fill it with INSERT ... SELECT.");
}

static struct err *
finalize(struct altering *x, const struct sql_option *o, bool alone)
{
	bool on;

	TRY(sql_option_bool(x->a, o, &on));
	if (!on)
		return gw_option_error(
		    x->a, o, "placement_finalized can only be set to true");
	if (!alone)
		return gw_option_error(
		    x->a, o, "placement_finalized must be set by itself");
	add(x, &gw_alter_finalize, NULL);
	return NULL;
}

static bool
names_witness(const struct sql_alter_cmd *cmd)
{
	for (uint32_t i = 0; i < cmd->options.n; i++)
		if (strcmp(cmd->options.items[i].name, "witness") == 0)
			return true;
	return false;
}

static struct err *
add_place(struct altering *x, struct gw_placing *place)
{
	for (uint32_t i = 0; i < x->n; i++)
		if (x->list[i].op == &gw_alter_place)
			return ERR(x->a, ERRCODE_INVALID_PARAMETER_VALUE,
			    "the placement of table \"%.*s\" is changed twice",
			    STR_FMT(x->t->name));
	add(x, &gw_alter_place, place);
	return NULL;
}

static struct err *
set_options(struct altering *x, const struct sql_alter_cmd *cmd)
{
	struct gw_placing *place = NEW(x->a, struct gw_placing);

	for (uint32_t i = 0; i < cmd->options.n; i++) {
		const struct sql_option *o = &cmd->options.items[i];

		if (!o->space && strcmp(o->name, "distribute_by") == 0)
			return fixed_option(x, o);
		if (!o->space && strcmp(o->name, "placement_finalized") == 0)
			TRY(finalize(
			    x, o, cmd->options.n == 1 && x->stmt->n_cmds == 1));
		else
			TRY(gw_table_option(x->a, o, place));
	}
	if (place->unmirrored != x->t->unmirrored && names_witness(cmd))
		return ERR(x->a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "whether witnesses mirror table \"%.*s\" is fixed when it "
		    "is created",
		    STR_FMT(x->t->name));
	if (place->replication || place->n_nodes)
		TRY(add_place(x, place));
	return NULL;
}

/* Without a choice of its own it is placed as the cluster says. */
static struct err *
reset_options(struct altering *x, const struct sql_alter_cmd *cmd)
{
	const struct cl_placement *now = cl_catalog_placement(
	    x->p->env.catalog, x->t->goes_to ? x->t->goes_to : x->t->placement);
	enum cl_placement_kind kind = now ? now->kind : CL_PLACE_CLUSTER;
	bool away = false;

	for (uint32_t i = 0; i < cmd->options.n; i++) {
		const struct sql_option *o = &cmd->options.items[i];

		if (!o->space && strcmp(o->name, "distribute_by") == 0)
			return fixed_option(x, o);
		away |=
		    (strcmp(o->name, "replication") == 0 &&
			kind == CL_PLACE_REPLICATION) ||
		    (strcmp(o->name, "nodes") == 0 && kind == CL_PLACE_PINS);
	}
	if (away)
		TRY(add_place(x, NEW(x->a, struct gw_placing)));
	return NULL;
}

static struct err *
cancel_move(struct altering *x, const struct sql_alter_cmd *cmd)
{
	(void)cmd;
	add(x, &gw_alter_cancel_move, NULL);
	return NULL;
}

/* ---- the statement ---- */

/* By kind of sub-command, in PostgreSQL's words. */
static const struct {
	const char *name;
	binder *bind; /* NULL: not there yet */
} commands[] = {
    [SQL_ALTER_ADD_COLUMN] = {"ADD COLUMN", NULL},
    [SQL_ALTER_DROP_COLUMN] = {"DROP COLUMN", NULL},
    [SQL_ALTER_COLUMN_TYPE] = {"ALTER COLUMN ... SET DATA TYPE", NULL},
    [SQL_ALTER_SET_DEFAULT] = {"ALTER COLUMN ... SET DEFAULT", NULL},
    [SQL_ALTER_DROP_DEFAULT] = {"ALTER COLUMN ... DROP DEFAULT", NULL},
    [SQL_ALTER_SET_NOT_NULL] = {"ALTER COLUMN ... SET NOT NULL", NULL},
    [SQL_ALTER_DROP_NOT_NULL] = {"ALTER COLUMN ... DROP NOT NULL", NULL},
    [SQL_ALTER_ADD_CONSTRAINT] = {"ADD CONSTRAINT", add_constraint},
    [SQL_ALTER_DROP_CONSTRAINT] = {"DROP CONSTRAINT", drop_constraint},
    [SQL_ALTER_VALIDATE] = {"VALIDATE CONSTRAINT", validate_constraint},
    [SQL_ALTER_SET_OPTIONS] = {"SET", set_options},
    [SQL_ALTER_RESET_OPTIONS] = {"RESET", reset_options},
    [SQL_ALTER_OWNER] = {"OWNER TO", NULL},
    [SQL_ALTER_CONSTRAINT] = {"ALTER CONSTRAINT", NULL},
    [SQL_ALTER_ENABLE_TRIGGER] = {"ENABLE TRIGGER", NULL},
    [SQL_ALTER_DISABLE_TRIGGER] = {"DISABLE TRIGGER", NULL},
    [SQL_ALTER_CANCEL_MOVE] = {"CANCEL MOVE", cancel_move},
    [SQL_ALTER_OTHER] = {NULL, NULL}, /* the command has the name */
};

static const char *
name_of(const struct sql_alter_cmd *cmd)
{
	const char *name = commands[cmd->kind].name;

	return name                           ? name
	       : cmd->kind == SQL_ALTER_OTHER ? cmd->name
					      : "this action";
}

static struct err *
find_table(struct altering *x, const struct sql_alter_table *at)
{
	const struct cl_object *o;

	TRY(gw_util_find(x->p, &at->table, at->if_exists, &o));
	if (!o)
		return NULL;
	if (o->kind != CL_TABLE)
		return err_detail(
		    ERR(x->a, ERRCODE_WRONG_OBJECT_TYPE,
			"ALTER action %s cannot be performed on relation "
			"\"%s\"",
			name_of(&at->cmds[0]), at->table.name),
		    "This operation is not supported for %s.",
		    gw_kind_plural(o->kind));
	x->t = &o->u.table;
	return gw_must_own(&x->p->stmt, x->a, x->t->owner, "table", x->t->name);
}

static bool
is_about_placement(const struct gw_alter_op *op)
{
	return op == &gw_alter_place || op == &gw_alter_finalize ||
	       op == &gw_alter_cancel_move;
}

struct err *
gw_util_alter(struct gw_session *s, struct gw_portal *p)
{
	const struct sql_alter_table *at = &p->st->stmt->u.alter_table;
	struct altering x = {.p = p, .a = p->arena, .stmt = at};

	if (at->object != SQL_OBJ_TABLE)
		return ERR(x.a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "%s ... %s is not supported yet", sql_tag(p->st->stmt),
		    name_of(&at->cmds[0]));
	TRY(find_table(&x, at));
	if (!x.t)
		return NULL;
	x.list = NEW_N(x.a, struct gw_alteration, at->n_cmds);
	for (uint32_t i = 0; i < at->n_cmds; i++) {
		const struct sql_alter_cmd *cmd = &at->cmds[i];

		if (!commands[cmd->kind].bind)
			return unsupported(&x, name_of(cmd), cmd->position);
		TRY(commands[cmd->kind].bind(&x, cmd));
	}
	for (uint32_t i = 0; i < x.n; i++)
		if (x.list[i].op == &gw_alter_add_foreign)
			find_added_key(&x, &x.list[i]);
	for (uint32_t i = 0; cl_id_is_temp(x.t->id) && i < x.n; i++)
		if (is_about_placement(x.list[i].op))
			return gw_temp_has_no_placement(x.a);
	if (x.n)
		TRY(gw_ddl_alter_table(&p->stmt, x.a, x.t->id, x.list, x.n));
	if (x.cascaded)
		gw_session_notice(s, x.cascaded);
	return NULL;
}

/* ---- RENAME ---- */

static struct err *
rename_constraint(struct gw_portal *p)
{
	const struct sql_rename *r = &p->st->stmt->u.rename;
	struct altering x = {.p = p, .a = p->arena};
	struct gw_rename_key key = {str_c(r->to)};
	const struct gw_alteration one = {&gw_alter_rename_key, &key};
	struct gw_rename_foreign f = {.name = key.name};
	const struct gw_alteration foreign = {&gw_alter_rename_foreign, &f};
	struct gw_alter_check *check;
	const struct cl_object *o;
	const struct cl_index *i;

	TRY(gw_util_find(p, &r->name, r->if_exists, &o));
	if (!o)
		return NULL;
	if (o->kind != CL_TABLE)
		return ERR(x.a, ERRCODE_WRONG_OBJECT_TYPE,
		    "\"%s\" is not a table", r->name.name);
	x.t = &o->u.table;
	TRY(gw_must_own(&p->stmt, x.a, x.t->owner, "table", x.t->name));
	check = find_check(&x, r->part);
	if (check) {
		check->name = key.name;
		return gw_ddl_alter_table(&p->stmt, x.a, x.t->id,
		    &(struct gw_alteration){&gw_alter_rename_check, check}, 1);
	}
	o = find_foreign(&x, r->part);
	if (o) {
		f.id = o->id;
		return gw_ddl_alter_table(&p->stmt, x.a, x.t->id, &foreign, 1);
	}
	i = find_unique(&x, r->part);
	if (i)
		return gw_ddl_rename_index(&p->stmt, x.a, i->id, key.name);
	if (cl_table_has_key(x.t) && str_eq(x.t->pkey_name, str_c(r->part)))
		return gw_ddl_alter_table(&p->stmt, x.a, x.t->id, &one, 1);
	return ERR(x.a, ERRCODE_UNDEFINED_OBJECT,
	    "constraint \"%s\" for table \"%.*s\" does not exist", r->part,
	    STR_FMT(x.t->name));
}

/* By what is renamed. */
static const struct {
	enum sql_object object;
	struct err *(*run)(struct gw_portal *p);
} renames[] = {
    {SQL_OBJ_CONSTRAINT, rename_constraint},
    {SQL_OBJ_INDEX, gw_util_rename_index},
    {SQL_OBJ_SEQUENCE, gw_util_rename_sequence},
    {SQL_OBJ_VIEW, gw_util_rename_view},
    {SQL_OBJ_TYPE, gw_util_rename_type},
    {SQL_OBJ_DOMAIN, gw_util_rename_type},
};

struct err *
gw_util_rename(struct gw_session *s, struct gw_portal *p)
{
	for (size_t i = 0; i < sizeof renames / sizeof *renames; i++)
		if (renames[i].object == p->st->stmt->u.rename.object)
			return renames[i].run(p);
	return gw_util_not_yet(s, p);
}
