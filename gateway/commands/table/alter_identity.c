/* ADD, SET and DROP of a column's identity. */
#include "cluster/catalog_link.h"
#include "gateway/commands/table/alter.h"
#include "gateway/schema/ddl_grant.h"
#include "sql/bind/check.h"

const struct cl_sequence *
gw_identity_sequence(
    const struct cl_catalog *c, uint32_t table, uint32_t column)
{
	const struct cl_object *o;
	size_t at = 0;

	while ((o = cl_linked(c, CL_LINK_SEQUENCES, table, &at)))
		if (o->u.sequence.identity && o->u.sequence.column == column)
			return &o->u.sequence;
	return NULL;
}

struct err *
gw_edit_add_sequence(
    struct gw_edit *e, struct cl_column *c, const struct cl_sequence *def)
{
	const struct cl_table *t = e->table;
	struct cl_object o = {.kind = CL_SEQUENCE, .u.sequence = *def};
	struct cl_sequence *q = &o.u.sequence;

	if (!q->name.len)
		q->name = gw_relation_name(
		    e->ch, t->schema, t->name, c->name, "seq", NULL);
	else if (gw_name_taken(e->ch, t->schema, q->name))
		return gw_taken_error(e->ch, q->name);
	if (!cl_id_is_temp(t->id))
		TRY(gw_place_default(e->ch));
	q->id = o.id = cl_ddl_ids_in(e->ch->ddl, t->schema, 1);
	q->schema = t->schema;
	q->owner = t->owner;
	q->unlogged = t->unlogged &&
		      cl_has_level(e->ch->catalog, CL_FEATURE_OBJECT_DETAILS);
	q->table = t->id;
	q->column = c->id;
	c->default_sql = str_c(sql_default_sequence(e->a, o.id));
	gw_grant_initial(e->ch, &o);
	cl_ddl_create(e->ch->ddl, &o);
	return NULL;
}

static struct err *
wrong_state(struct gw_edit *e, const char *what)
{
	return gw_column_error(e->a, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
	    e->table->name, e->cmd->name, what);
}

static struct err *
add_identity(struct gw_edit *e)
{
	struct cl_column *c = e->column;
	struct cl_sequence q;

	TRY(gw_identity_read(
	    e->run->p, e->table->schema, c, e->cmd->constraint, &q));
	if (!(c->flags & CL_COL_NOT_NULL))
		return wrong_state(e,
		    "must be declared NOT NULL before identity can be added");
	if (gw_is_identity(c))
		return wrong_state(e, "is already an identity column");
	if (sql_has_default(c) || c->generated)
		return wrong_state(e, "already has a default value");
	c->flags |=
	    e->cmd->constraint->always ? CL_COL_ALWAYS : CL_COL_IDENTITY;
	return gw_edit_add_sequence(e, c, &q);
}

struct err *
gw_alter_add_identity(struct gw_alter_run *x, const struct sql_alter_cmd *cmd)
{
	return gw_alter_edit_column(x, cmd, add_identity, NULL);
}

/* e->arg is the GENERATED option, or NULL. */
static struct err *
set_generated(struct gw_edit *e)
{
	const struct sql_option *o = e->arg;

	if (!gw_is_identity(e->column))
		return wrong_state(e, "is not an identity column");
	e->unchanged = !o;
	e->column->flags &= ~(CL_COL_ALWAYS | CL_COL_IDENTITY);
	e->column->flags |=
	    o && o->integer == 'a' ? CL_COL_ALWAYS : CL_COL_IDENTITY;
	return NULL;
}

struct err *
gw_alter_set_identity(struct gw_alter_run *x, const struct sql_alter_cmd *cmd)
{
	struct sql_options rest = {
	    NEW_N(x->a, struct sql_option, cmd->options.n), 0};
	struct sql_option *generated = NULL;
	const struct cl_sequence *q;

	for (uint32_t i = 0; i < cmd->options.n; i++) {
		struct sql_option *o = &cmd->options.items[i];

		if (strcmp(o->name, "generated") != 0)
			rest.items[rest.n++] = *o;
		else if (generated)
			return ERR(x->a, ERRCODE_SYNTAX_ERROR,
			    "conflicting or redundant options");
		else
			generated = o;
	}
	if (generated && rest.n)
		TRY(gw_alter_atomic(x));
	TRY(gw_alter_edit_column(x, cmd, set_generated, generated));
	q = gw_identity_sequence(x->p->env.catalog, x->t->id,
	    cl_table_column(x->t, str_c(cmd->name))->id);
	return q && rest.n ? gw_sequence_alter(x->p, q, &rest) : NULL;
}

/* The sequence goes as DROP SEQUENCE would drop it, once the column no longer
 * needs it. */
static struct err *
drop_sequence(struct gw_edit *e, const struct cl_sequence *q)
{
	struct cl_object table =
	    *cl_find(e->ch->catalog, CL_TABLE, e->table->id);
	struct cl_object sequence =
	    *cl_find(e->ch->catalog, CL_SEQUENCE, q->id);
	const struct gw_drop drop = {.kind = CL_SEQUENCE,
	    .env = &e->env,
	    .ids = &q->id,
	    .names = &q->name,
	    .n = 1};

	table.u.table = *e->table;
	sequence.u.sequence.identity = false;
	cl_ddl_replace(e->ch->ddl, &table);
	cl_ddl_replace(e->ch->ddl, &sequence);
	gw_change_see(e->ch);
	return gw_drop_objects(e->ch, &drop);
}

static struct err *
drop_identity(struct gw_edit *e)
{
	struct cl_column *c = e->column;
	const struct cl_sequence *q =
	    gw_identity_sequence(e->ch->catalog, e->table->id, c->id);

	if (!gw_is_identity(c)) {
		struct err *r = wrong_state(e, "is not an identity column");

		return e->cmd->if_exists
			   ? gw_edit_skip(e, ERRCODE_SUCCESSFUL_COMPLETION, r)
			   : r;
	}
	c->flags &= ~(CL_COL_ALWAYS | CL_COL_IDENTITY);
	c->default_sql = STR_NONE;
	return q ? drop_sequence(e, q) : NULL;
}

struct err *
gw_alter_drop_identity(struct gw_alter_run *x, const struct sql_alter_cmd *cmd)
{
	return gw_alter_edit_column(x, cmd, drop_identity, NULL);
}
