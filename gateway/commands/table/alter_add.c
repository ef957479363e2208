/* ADD COLUMN. Existing rows get a constant default as the column's missing
 * value, without being written. Any other value needs a table rewrite, as does
 * SET EXPRESSION. */
#include "cluster/catalog_link.h"
#include "cluster/oid.h"
#include "expr/table.h"
#include "gateway/commands/partition/partition.h"
#include "gateway/commands/table/alter.h"
#include "gateway/commands/table/alter_not_null.h"
#include "gateway/commands/table/rewrite_int.h"
#include "gateway/routine/event.h"
#include "gateway/schema/stale_index.h"
#include "sql/bind/check.h"
#include "sql/bind/compatibility.h"
#include "sql/bind/user_type.h"
#include "sql/define/column_expr.h"
#include "sql/exec/modify/fields.h"

#define MISSING_MAX 2048u /* bytes */

struct adding {
	struct gw_stale stale;
	struct gw_column_spec spec;
	bool rewrite; /* each row gets a value of its own, or must be checked */
	bool skipped;
	struct str draws; /* a partition's values come from this default */
	struct gw_reshaping *stored; /* values of the row type, or NULL */
};

static bool
has_constraints(const struct cl_catalog *c, uint32_t domain)
{
	const struct cl_object *o;

	for (; (o = sql_type_object(c, domain)); domain = o->u.type.base.domain)
		if (o->u.type.n_checks ||
		    o->u.type.base.flags & CL_COL_NOT_NULL)
			return true;
	return false;
}

static struct err *
set_missing(struct gw_edit *e, struct cl_column *c, bool *rewrite)
{
	const struct ex_ctx ctx = {.arena = e->a, .env = e->env.ex};
	struct expr *value;
	struct val v;

	TRY(sql_default_expr(e->a, &e->env, e->table, c, &value, rewrite));
	/* A NULL array has no elements to test. */
	if (value || !(c->domain & EX_USER_ARRAY))
		*rewrite |= has_constraints(e->env.catalog, c->domain);
	if (*rewrite || !value)
		return NULL;
	TRY(ex_eval(&ctx, value, &v));
	TRY(sql_fit_fields(e->a, &e->env, &v));
	c->missing = ex_table_missing(e->a, v);
	/* Every snapshot of the catalog holds the value. */
	*rewrite = c->missing.len > MISSING_MAX;
	if (*rewrite)
		c->missing = STR_NONE;
	return NULL;
}

static struct err *
define_value(struct gw_edit *e, struct adding *x, struct cl_column *c)
{
	struct cl_stored_sql *generated = NEW(e->a, struct cl_stored_sql);

	x->rewrite = true;
	if (x->draws.len) {
		c->default_sql = gw_is_identity(c) ? STR_NONE : x->draws;
		c->flags &= ~(CL_COL_ALWAYS | CL_COL_IDENTITY);
		return NULL;
	}
	if (x->spec.sequence)
		return gw_edit_add_sequence(e, c, x->spec.sequence);
	if (!x->spec.generated) {
		gw_edit_need_sequences(e, c);
		return set_missing(e, c, &x->rewrite);
	}
	x->rewrite = !c->is_virtual;
	c->generated = generated;
	return gw_without_position(sql_generated_define(
	    e->a, &e->env, e->table, c, x->spec.generated, generated));
}

/* A constraint on the whole row must see the new column. A function of the row
 * is bound at each use, or else reads only older fields. */
static bool
constrains_whole_row(struct arena *a, const struct cl_index *x)
{
	for (uint32_t i = 0; i < x->n_references; i++)
		if (x->references[i].kind == CL_ROUTINE)
			return false;
	return (x->unique || x->exclusion) && gw_index_has_whole_row(a, x);
}

/* Stored values of the table's row type can gain only a NULL field. */
static struct err *
plan_row_type(struct gw_edit *e, struct adding *x, const struct cl_column *c)
{
	const struct cl_object *old =
	    cl_find(e->ch->catalog, CL_TABLE, e->table->id);
	const struct cl_index *index;

	for (size_t at = 0;
	     (index = cl_index_each(e->ch->catalog, old->id, &at));)
		if (constrains_whole_row(e->ch->own, index) &&
		    !sql_written_for(e->a, &e->env, SQL_RELEASE_10))
			gw_stale_add(&x->stale, e->ch->catalog, index);
	if (x->rewrite || c->missing.len)
		TRY(gw_row_type_unstored(e->a, e->ch->catalog, old));
	TRY(gw_reshape_plan(
	    e->ch, &e->env, old, e->table, &x->stale, &x->stored));
	return x->stored || x->stale.n ? gw_alter_atomic(e->run) : NULL;
}

static struct err *
append_column(struct gw_edit *e)
{
	struct adding *x = e->arg;
	struct cl_table *t = e->table;
	struct cl_column *c = &e->columns[t->n_columns];
	struct err *taken = gw_edit_claim_name(e, e->cmd->name);

	x->skipped = taken && e->cmd->if_exists &&
		     cl_table_column(t, str_c(e->cmd->name));
	if (x->skipped)
		return gw_edit_skip(e, ERRCODE_DUPLICATE_COLUMN, taken);
	TRY(taken);
	if (t->next_column > CL_COLUMNS_MAX)
		return ERR(e->a, ERRCODE_TOO_MANY_COLUMNS,
		    "tables can have at most %d columns", CL_COLUMNS_MAX);
	*c = x->spec.column;
	c->id = t->next_column++;
	t->n_columns++;
	TRY(gw_check_not_recursive(e->a, e->ch->catalog, t->id, c));
	TRY(define_value(e, x, c));
	if (e->run->below)
		c->not_null = STR_NONE;
	else if (c->flags & CL_COL_NOT_NULL)
		gw_edit_name_not_null(e, c);
	return plan_row_type(e, x, c);
}

/* The default that draws from the sequence which the statement has just given
 * to that column of an ancestor. It is empty if x->t is no partition. */
static struct str
shared_sequence(struct gw_alter_run *x, const char *name)
{
	const struct cl_catalog *c = x->p->env.catalog;
	const struct cl_table *t = x->t;
	const struct cl_object *o;

	while ((t = sql_part_parent(c, t))) {
		const struct cl_column *own = cl_table_column(t, str_c(name));

		for (size_t at = 0;
		     own && (o = cl_linked(c, CL_LINK_SEQUENCES, t->id, &at));)
			if (o->u.sequence.column == own->id)
				return str_c(sql_default_sequence(x->a, o->id));
	}
	return STR_NONE;
}

/* `draws` replaces the column's default, unless it is empty. */
static struct err *
fill_rows(struct gw_alter_run *x, const char *name, struct str draws)
{
	const struct cl_column *c;
	struct cl_column source;
	struct expr *value;
	bool is_volatile;

	TRY(gw_alter_rewrite(x));
	x->rewrite_reasons |= GW_REWRITE_FOR_DEFAULT;
	c = cl_table_column(x->t, str_c(name));
	x->rewrite->renews_rows |= !c->is_virtual;
	if (c->generated) {
		TRY(sql_generated_bind(x->a, &x->p->env, x->t, c, &value));
		gw_rewrite_generated(x->rewrite, c, value);
		return NULL;
	}
	source = *c;
	if (draws.len)
		source.default_sql = draws;
	TRY(sql_default_expr(
	    x->a, &x->p->env, x->t, &source, &value, &is_volatile));
	gw_rewrite_column(
	    x->rewrite, c, value ? value : ex_const(x->a, val_null(c->type)));
	return NULL;
}

/* Leaves the column's keys and checks to the passes that add constraints. */
static void
append_constraints(struct gw_alter_run *x, const struct sql_column_def *d)
{
	for (uint32_t i = 0; i < d->constraints.n; i++) {
		struct sql_constraint *c;
		struct sql_alter_cmd *cmd;

		if (gw_is_column_property(&d->constraints.items[i]))
			continue;
		c = arena_dup(x->a, &d->constraints.items[i], sizeof *c);
		c->columns = NEW(x->a, const char *);
		c->columns[0] = d->name;
		c->n_columns = 1;
		cmd = NEW(x->a, struct sql_alter_cmd);
		*cmd = (struct sql_alter_cmd){.kind = SQL_ALTER_ADD_CONSTRAINT,
		    .position = c->position,
		    .constraint = c};
		gw_alter_append(x, cmd);
	}
}

/* Whether one catalog change is certain to complete the sub-command. */
static bool
is_single_step(struct gw_alter_run *x, const struct sql_column_def *d,
    const struct gw_column_spec *spec)
{
	const struct cl_column *c = &spec->column;
	struct expr *value;
	bool is_volatile;

	for (uint32_t i = 0; i < d->constraints.n; i++)
		if (!gw_is_column_property(&d->constraints.items[i]))
			return false;
	return !spec->sequence && !spec->generated && !c->domain &&
	       !(c->flags & CL_COL_NOT_NULL) &&
	       !sql_default_expr(
		   x->a, &x->p->env, x->t, c, &value, &is_volatile) &&
	       !value;
}

struct err *
gw_alter_add_column(struct gw_alter_run *x, const struct sql_alter_cmd *cmd)
{
	struct adding add = {.stale.arena = x->a};
	const struct cl_column *c;

	TRY(gw_column_read(x->p, x->t, cmd->column, &add.spec));
	if (add.spec.sequence)
		add.draws = shared_sequence(x, cmd->name);
	if (!is_single_step(x, cmd->column, &add.spec))
		TRY(gw_alter_atomic(x));
	TRY(gw_alter_edit(x, cmd, append_column, &add));
	if (add.skipped)
		return NULL;
	if (add.stored) {
		TRY(gw_reshape_run(x->p, add.stored));
		TRY(gw_alter_refresh(x, x->t->id));
	}
	append_constraints(x, cmd->column);
	c = cl_table_column(x->t, str_c(cmd->name));
	if (add.rewrite)
		TRY(fill_rows(x, cmd->name, add.draws));
	else if (c && c->flags & CL_COL_NOT_NULL && !c->missing.len)
		TRY(gw_alter_check_not_null(x, cmd->name));
	if (!add.stale.n)
		return NULL;
	TRY(gw_alter_flush(x));
	TRY(gw_stale_rebuild(x->p, &add.stale));
	return gw_partition_refresh(x->p, cl_table_oid(x->t), &x->t);
}

static struct err *
set_expression(struct gw_edit *e)
{
	struct cl_stored_sql *generated = NEW(e->a, struct cl_stored_sql);

	if (!e->column->generated)
		return gw_column_error(e->a,
		    ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE, e->table->name,
		    e->cmd->name, "is not a generated column");
	e->column->generated = generated;
	return gw_without_position(sql_generated_define(
	    e->a, &e->env, e->table, e->column, e->cmd->expr, generated));
}

struct err *
gw_alter_set_expression(struct gw_alter_run *x, const struct sql_alter_cmd *cmd)
{
	TRY(gw_alter_atomic(x));
	TRY(gw_alter_edit_column(x, cmd, set_expression, NULL));
	/* The rewrite also tests the checks, which may read a virtual column.
	 */
	if (cl_table_column(x->t, str_c(cmd->name))->is_virtual &&
	    !x->t->n_checks)
		return NULL;
	return fill_rows(x, cmd->name, STR_NONE);
}
