/* ADD, DROP and ALTER ATTRIBUTE of a composite type. */
#include "gateway/commands/ddl_define.h"
#include "gateway/commands/table/alter.h"
#include "gateway/schema/depend.h"
#include "gateway/schema/pending.h"
#include "sql/bind/user_type.h"

struct err *
gw_find_composite(
    struct gw_portal *p, const struct sql_name *n, const struct cl_object **out)
{
	struct err *e = gw_find_own_type(p, n, false, out);
	const struct cl_object *relation;

	if (!e && (*out)->u.type.form == CL_COMPOSITE)
		return NULL;
	if (e && err_is(e, ERRCODE_INSUFFICIENT_PRIVILEGE))
		return e;
	TRY(gw_util_find(p, n, false, &relation));
	return ERR(p->arena, ERRCODE_WRONG_OBJECT_TYPE,
	    "\"%s\" is not a composite type", n->name);
}

/* ---- stored SQL that uses a row type ---- */

/* The texts of an object's part that may select a field. */
static bool
names_field(struct arena *a, const struct cl_object *o, struct str field)
{
	const struct cl_table *t = &o->u.table;
	bool table = o->kind == CL_TABLE, found = false;
	const struct cl_check *checks = table ? t->checks : o->u.type.checks;
	uint32_t n = table                ? t->n_checks
		     : o->kind == CL_TYPE ? o->u.type.n_checks
					  : 0;

	if (table && t->query)
		return sql_text_names(a, t->query->text, field);
	if (o->kind == CL_ROUTINE)
		return o->u.routine.standard_body &&
		       sql_text_names(a, o->u.routine.body.text, field);
	if (o->kind == CL_VIEW)
		return sql_text_names(a, o->u.view.definition.text, field);
	if (o->kind == CL_INDEX || o->kind == CL_STATISTICS) {
		const struct cl_index *x =
		    o->kind == CL_INDEX ? &o->u.index : &o->u.statistics.keys;

		for (uint32_t i = 0; i < x->n_columns; i++)
			found |=
			    sql_text_names(a, x->columns[i].expr_sql, field);
		return found || sql_text_names(a, x->where_sql, field);
	}
	for (uint32_t i = 0; i < n; i++)
		found |= sql_text_names(a, checks[i].condition.text, field);
	for (uint32_t i = 0; table && i < t->n_columns; i++)
		found |=
		    t->columns[i].generated &&
		    sql_text_names(a, t->columns[i].generated->text, field);
	return found;
}

/* Returns an object that can reach values of the row type of `o` and has the
 * field's name in its text. */
static const struct cl_object *
find_user(struct gw_change *ch, const struct cl_object *o, struct str field)
{
	struct gw_depend_walk *w = gw_depend_walk(ch->own, ch->catalog, o);
	const struct gw_dependency *d;

	while ((d = gw_depend_next(w)))
		if ((d->type || d->on->id != o->id) &&
		    gw_depend_follow(w, d->object) &&
		    names_field(ch->own, d->object, field))
			return d->object;
	return NULL;
}

struct err *
gw_field_unused(
    struct gw_change *ch, const struct cl_object *o, const char *field)
{
	const struct cl_object *user = find_user(ch, o, str_c(field));

	if (!user)
		return NULL;
	return ERR(ch->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
	    "cannot alter %s %s because the definition of %s %s uses its "
	    "fields",
	    cl_kind_name(o->kind),
	    sql_object_name(ch->own, ch->catalog, NULL, o),
	    cl_kind_name(user->kind),
	    sql_object_name(ch->own, ch->catalog, NULL, user));
}

/* ---- the sub-commands ---- */

struct changing {
	struct gw_portal *p;
	uint32_t id;
	struct cl_table shape; /* the type's name and fields */
	struct cl_column *fields;
	bool *skipped; /* by sub-command */
	struct gw_reshaping *stored;
};

static struct err *
declare(struct changing *x, const struct sql_column_def *d, struct cl_column *c)
{
	TRY(gw_declare_column(x->p, d->type, c));
	TRY(gw_declare_collation(x->p, d->collation, c));
	return gw_check_column_type(x->p->arena, d->name, c->type);
}

static struct err *
apply(struct changing *x, const struct sql_alter_cmd *cmd, bool *skipped)
{
	const struct cl_column *old =
	    cl_table_column(&x->shape, str_c(cmd->name));
	uint32_t at = old ? (uint32_t)(old - x->fields) : x->shape.n_columns;
	struct arena *a = x->p->arena;

	*skipped = !old && cmd->if_exists;
	if (cmd->kind == SQL_ALTER_ADD_COLUMN) {
		if (old)
			return gw_column_error(a, ERRCODE_DUPLICATE_COLUMN,
			    x->shape.name, cmd->name, "already exists");
		if (at == CL_COLUMNS_MAX)
			return ERR(a, ERRCODE_TOO_MANY_COLUMNS,
			    "tables can have at most %d columns",
			    CL_COLUMNS_MAX);
		x->fields[x->shape.n_columns++] =
		    (struct cl_column){.id = at + 1, .name = str_c(cmd->name)};
	} else if (!old) {
		return *skipped
			   ? NULL
			   : gw_column_error(a, ERRCODE_UNDEFINED_COLUMN,
				 x->shape.name, cmd->name, "does not exist");
	}
	if (cmd->kind != SQL_ALTER_DROP_COLUMN)
		return gw_without_position(
		    declare(x, cmd->column, &x->fields[at]));
	x->fields[at] = (struct cl_column){.id = at + 1,
	    .type = EX_BYTEA,
	    .typmod = -1,
	    .flags = CL_COL_DROPPED};
	return NULL;
}

/* Whether a value of the type has a value of type `inner` inside. */
static bool
contains(struct arena *a, const struct cl_catalog *catalog,
    const struct cl_object *type, const struct cl_object *inner)
{
	struct gw_depend_walk *w = gw_depend_walk(a, catalog, inner);
	const struct gw_dependency *d;

	while ((d = gw_depend_next(w)))
		if (d->type && gw_depend_follow(w, d->object) &&
		    d->object->id == type->id)
			return true;
	return inner->id == type->id;
}

struct err *
gw_check_not_recursive(struct arena *a, const struct cl_catalog *catalog,
    uint32_t owner, const struct cl_column *c)
{
	const struct cl_object *type =
	    sql_type_object(catalog, c->domain ? c->domain : c->type);
	const struct cl_object *o = cl_find(catalog, CL_TYPE, owner);

	if (!o)
		o = cl_find(catalog, CL_TABLE, owner);
	if (!type || !o || !contains(a, catalog, type, o))
		return NULL;
	return ERR(a, ERRCODE_INVALID_TABLE_DEFINITION,
	    "composite type %s cannot be made a member of itself",
	    sql_object_name(a, catalog, NULL, o));
}

static struct err *
decide(struct gw_change *ch, void *arg)
{
	struct changing *x = arg;
	const struct sql_alter_table *at = &x->p->st->stmt->u.alter_table;
	const struct cl_object *old = cl_find(ch->catalog, CL_TYPE, x->id);
	struct sql_env env = x->p->env;
	struct cl_object o;

	if (!old)
		return ERR(ch->arena, ERRCODE_UNDEFINED_OBJECT,
		    "the type was dropped while the statement ran");
	o = *old;
	x->fields =
	    NEW_N(ch->own, struct cl_column, o.u.type.n_fields + at->n_cmds);
	memcpy(
	    x->fields, o.u.type.fields, o.u.type.n_fields * sizeof *x->fields);
	x->shape = (struct cl_table){.name = o.u.type.name,
	    .columns = x->fields,
	    .n_columns = o.u.type.n_fields};
	for (int drops = 1; drops >= 0; drops--)
		for (uint32_t i = 0; i < at->n_cmds; i++)
			if ((at->cmds[i].kind == SQL_ALTER_DROP_COLUMN) ==
			    drops)
				TRY(apply(x, &at->cmds[i], &x->skipped[i]));
	for (uint32_t i = 0; i < x->shape.n_columns; i++)
		TRY(gw_check_not_recursive(
		    ch->arena, ch->catalog, o.id, &x->fields[i]));
	for (uint32_t i = 0; i < at->n_cmds; i++)
		if (at->cmds[i].kind == SQL_ALTER_COLUMN_TYPE)
			TRY(gw_row_type_unstored(ch->arena, ch->catalog, old));
	env.catalog = ch->catalog;
	TRY(gw_reshape_plan(ch, &env, old, &x->shape, &x->stored));
	o.u.type.fields = x->fields;
	o.u.type.n_fields = x->shape.n_columns;
	TRY(gw_dependencies_check(ch->arena, ch->catalog, &o));
	cl_ddl_replace(ch->ddl, &o);
	return NULL;
}

struct err *
gw_alter_attributes(struct gw_portal *p)
{
	const struct sql_alter_table *at = &p->st->stmt->u.alter_table;
	struct changing x = {
	    .p = p, .skipped = NEW_N(p->arena, bool, at->n_cmds)};
	const struct cl_object *o;

	TRY(gw_find_composite(p, &at->table, &o));
	x.id = o->id;
	TRY(gw_pending_begin(&p->stmt, p->arena));
	TRY(gw_change_run(&p->stmt, p->arena, decide, &x));
	TRY(gw_reshape_run(p, x.stored));
	for (uint32_t i = 0; i < at->n_cmds; i++)
		if (x.skipped[i])
			gw_util_notice(p, ERRCODE_SUCCESSFUL_COMPLETION,
			    "column \"%s\" of relation \"%s\" does not exist, "
			    "skipping",
			    at->cmds[i].name, at->table.name);
	return NULL;
}
