/* ADD, DROP and ALTER ATTRIBUTE of a composite type. */
#include "cluster/catalog_kind.h"
#include "gateway/commands/ddl_define.h"
#include "gateway/commands/table/alter.h"
#include "gateway/schema/depend.h"
#include "gateway/schema/depend_drop.h"
#include "gateway/schema/pending.h"
#include "gateway/schema/stale_index.h"
#include "gateway/schema/temp_users.h"
#include "gateway/worker/access.h"
#include "sql/bind/system.h"
#include "sql/bind/user_type.h"

struct err *
gw_find_composite(
    struct gw_portal *p, const struct sql_name *n, const struct cl_object **out)
{
	struct err *e = gw_find_own_type(p, n, false, out);
	const struct cl_object *relation;
	uint32_t oid;

	if (!e && (*out)->u.type.form == CL_COMPOSITE)
		return NULL;
	/* The name is that of a relation, which other types do not hide. */
	if (!sql_relation_oid(p->arena, &p->env, n, &oid) &&
	    (*out = cl_find(p->env.catalog, CL_TYPE, oid)))
		return gw_must_own(&p->stmt, p->arena, (*out)->u.type.owner,
		    "type", (*out)->u.type.name);
	if (e && err_is(e, ERRCODE_INSUFFICIENT_PRIVILEGE))
		return e;
	TRY(gw_util_find(p, n, false, &relation));
	return ERR(p->arena, ERRCODE_WRONG_OBJECT_TYPE,
	    "\"%s\" is not a composite type", n->name);
}

/* ---- the sub-commands ---- */

struct changing {
	struct gw_stale stale;
	struct gw_portal *p;
	uint32_t id;
	struct cl_table shape; /* the type's name and fields */
	struct cl_column *fields;
	bool *skipped;         /* by sub-command */
	struct err **cascaded; /* notices, by sub-command */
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

/* Whether a value of the type has a value of type `inner` inside. A mention in
 * a default, check or query does not count. */
static bool
contains(struct arena *a, const struct cl_catalog *catalog,
    const struct cl_object *type, const struct cl_object *inner)
{
	struct gw_depend_walk *w = gw_depend_walk(a, catalog, inner);
	const struct gw_dependency *d;

	while ((d = gw_depend_next(w)))
		if (d->type && !d->in_sql && gw_depend_follow(w, d->object) &&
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

/* Deals with what depends on the field of sub-command i. */
static struct err *
release_field(struct gw_change *ch, struct changing *x, uint32_t i)
{
	const struct sql_alter_cmd *cmd =
	    &x->p->st->stmt->u.alter_table.cmds[i];
	const struct cl_object *o = cl_find(ch->catalog, CL_TYPE, x->id);
	const struct cl_column *c = cl_object_column(o, str_c(cmd->name));
	struct sql_env env = x->p->env;

	env.catalog = ch->catalog;
	x->cascaded[i] = NULL;
	if (!c || cmd->kind == SQL_ALTER_ADD_COLUMN)
		return NULL;
	if (cmd->kind == SQL_ALTER_COLUMN_TYPE) {
		TRY(gw_check_type_users(ch->arena, &env, o, c->id - 1));
		return gw_temp_users_check_retype(ch->stmt, ch->arena, &env, o);
	}
	TRY(gw_drop_field(ch, o, c->id - 1,
	    &(struct gw_drop){.env = &env,
		.cascade = cmd->cascade,
		.notice = &x->cascaded[i],
		.stale = &x->stale}));
	/* Values have the old fields until the change is applied, so the next
	 * sub-command binds definitions against those. */
	cl_ddl_replace(ch->ddl, o);
	gw_change_see(ch);
	return NULL;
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
		TRY(release_field(ch, x, i));
	env.catalog = ch->catalog;
	TRY(gw_reshape_plan(ch, &env, old, &x->shape, &x->stale, &x->stored));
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
	struct changing x = {.p = p,
	    .stale.arena = p->arena,
	    .skipped = NEW_N(p->arena, bool, at->n_cmds),
	    .cascaded = NEW_N(p->arena, struct err *, at->n_cmds)};
	const struct cl_object *o;

	TRY(gw_find_composite(p, &at->table, &o));
	x.id = o->id;
	TRY(gw_pending_begin(&p->stmt, p->arena));
	TRY(gw_change_run(&p->stmt, p->arena, decide, &x));
	TRY(gw_reshape_run(p, x.stored));
	TRY(gw_stale_rebuild(p, &x.stale));
	for (uint32_t i = 0; i < at->n_cmds; i++)
		if (at->cmds[i].kind == SQL_ALTER_COLUMN_TYPE)
			TRY(gw_check_row_constants(p, CL_TYPE, x.id));
	for (uint32_t i = 0; i < at->n_cmds; i++)
		if (x.cascaded[i])
			gw_session_notice(p->session, x.cascaded[i]);
		else if (x.skipped[i])
			gw_util_notice(p, ERRCODE_SUCCESSFUL_COMPLETION,
			    "column \"%s\" of relation \"%s\" does not exist, "
			    "skipping",
			    at->cmds[i].name, at->table.name);
	return NULL;
}
