/* DROP COLUMN, and changes to a column's default. */
#include "cluster/definition.h"
#include "cluster/oid.h"
#include "cluster/publication.h"
#include "gateway/commands/partition/partition.h"
#include "gateway/commands/table/alter.h"
#include "gateway/schema/depend.h"
#include "gateway/schema/depend_drop.h"
#include "gateway/schema/stale_index.h"
#include "sql/bind/check.h"
#include "sql/bind/modify/series_rules.h"
#include "sql/define/column_expr.h"

/* ---- DROP COLUMN ---- */

/* What has to follow the catalog change. */
struct dropping {
	struct gw_reshaping *stored; /* values of the row type, or NULL */
	struct gw_stale stale;
};

static struct err *
drop_existing(struct gw_edit *e, const struct cl_column *c)
{
	const struct cl_object *old =
	    cl_find(e->ch->catalog, CL_TABLE, e->table->id);
	struct dropping *x = e->arg;
	const struct gw_drop how = {.env = &e->env,
	    .cascade = e->cmd->cascade,
	    .notice = &e->notice,
	    .stale = &x->stale};

	*x = (struct dropping){.stale.arena = e->a};
	TRY(gw_drop_column(e->ch, e->table, c->id, &how));
	e->env.catalog = e->ch->catalog;
	if (cl_definitions_are_bound(e->ch->catalog, old))
		TRY(gw_reshape_plan(
		    e->ch, &e->env, old, e->table, &x->stale, &x->stored));
	return x->stored || x->stale.n ? gw_alter_atomic(e->run) : NULL;
}

static struct err *
drop_column(struct gw_edit *e)
{
	const struct cl_column *c =
	    cl_table_column(e->table, str_c(e->cmd->name));
	struct err *missing;

	if (c)
		return drop_existing(e, c);
	missing = gw_column_missing(e->a, e->table->name, e->cmd->name, "drop");
	if (!e->cmd->if_exists || !err_is(missing, ERRCODE_UNDEFINED_COLUMN))
		return missing;
	return gw_edit_skip(e, ERRCODE_SUCCESSFUL_COMPLETION, missing);
}

/* Whether the column, or one that is generated from it, is in the key by which
 * the rows are stored. */
static bool
takes_key_along(struct gw_alter_run *x, const struct cl_column *c)
{
	if (cl_ids_have(x->t->pkey_include, x->t->n_pkey_include, c->id))
		return true;
	for (uint32_t i = 0; i < x->t->n_pkey; i++) {
		const struct cl_column *key =
		    cl_table_column_id(x->t, x->t->pkey[i]);

		if (key == c || sql_generated_reads(x->a, key, c->name))
			return true;
	}
	return false;
}

/* Reports what depends on the column before a rewrite drops the key, which
 * would name the key instead. */
static struct err *
check_dependents(struct gw_edit *e)
{
	e->table->n_pkey = e->table->n_distribute = 0;
	TRY(drop_column(e));
	e->unchanged = true;
	e->notice = NULL;
	return NULL;
}

/* The column takes its foreign keys along, so one that refers to the table's
 * own key must not keep the rewrite from dropping that key. */
static struct err *
drop_self_references(struct gw_edit *e)
{
	struct gw_drop drop = {.kind = CL_FOREIGN, .env = &e->env};
	uint32_t *ids = NULL, cap = 0;
	const struct cl_foreign *f;

	for (size_t at = 0;
	     (f = cl_foreign_to(e->ch->catalog, e->table->id, &at));) {
		if (!gw_foreign_loses_column(
			e->ch->catalog, f, e->table, e->column->name))
			continue;
		drop.ids = ids =
		    arena_more(e->ch->own, ids, drop.n, &cap, sizeof *ids);
		ids[drop.n++] = f->id;
	}
	e->unchanged = !drop.n;
	return drop.n ? gw_drop_objects(e->ch, &drop) : NULL;
}

struct err *
gw_alter_drop_column(struct gw_alter_run *x, const struct sql_alter_cmd *cmd)
{
	const struct cl_column *c = cl_table_column(x->t, str_c(cmd->name));
	struct dropping rest = {0};

	if (c && takes_key_along(x, c)) {
		TRY(sql_series_refuse(
		    x->a, x->t, "dropping a column of the key"));
		TRY(gw_alter_edit(
		    x, cmd, check_dependents, &(struct dropping){0}));
		TRY(gw_alter_atomic(x));
		TRY(gw_alter_edit_column(x, cmd, drop_self_references, NULL));
		TRY(gw_alter_rewrite(x));
		gw_rewrite_drop_key(x->rewrite, cmd->cascade);
	}
	TRY(gw_alter_edit(x, cmd, drop_column, &rest));
	if (!rest.stored && !rest.stale.n)
		return NULL;
	TRY(gw_reshape_run(x->p, rest.stored));
	TRY(gw_stale_rebuild(x->p, &rest.stale));
	return gw_partition_refresh(x->p, cl_table_oid(x->t), &x->t);
}

/* ---- defaults ---- */

static struct err *
column_is(struct gw_edit *e, const char *sqlstate, const char *what)
{
	return gw_column_error(
	    e->a, sqlstate, e->table->name, e->cmd->name, what);
}

void
gw_edit_need_sequences(struct gw_edit *e, const struct cl_column *c)
{
	size_t at = 0;
	uint32_t oid;

	while ((oid = sql_default_next_sequence(c->default_sql, &at))) {
		const struct cl_object *o =
		    cl_relation_by_oid(e->ch->catalog, oid);

		if (o && o->kind == CL_SEQUENCE)
			cl_ddl_require(e->ch->ddl, CL_SEQUENCE, o->id);
	}
}

static struct err *
change_default(struct gw_edit *e)
{
	const struct sql_expr *value = e->cmd->expr;
	struct cl_column *c = e->column;
	struct sql_pinned pinned;

	if (gw_is_identity(c) || c->generated) {
		struct err *r = column_is(e, ERRCODE_SYNTAX_ERROR,
		    c->generated ? "is a generated column"
				 : "is an identity column");

		return value ? r
			     : err_hint(r,
				   "Use ALTER TABLE ... ALTER COLUMN ... DROP "
				   "%s instead.",
				   c->generated ? "EXPRESSION" : "IDENTITY");
	}
	e->unchanged = !value && !c->default_sql.len;
	c->default_sql = STR_NONE;
	c->n_default_types = 0;
	if (!value)
		return NULL;
	TRY(gw_without_position(
	    sql_default_define(e->a, &e->env, value, c, &pinned)));
	gw_edit_need_sequences(e, c);
	return NULL;
}

struct err *
gw_alter_default(struct gw_alter_run *x, const struct sql_alter_cmd *cmd)
{
	return gw_alter_edit_column(x, cmd, change_default, NULL);
}

static struct err *
drop_expression(struct gw_edit *e)
{
	struct err *r;

	if (e->column->is_virtual)
		return ERR(e->a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "ALTER TABLE / DROP EXPRESSION is not supported for "
		    "virtual generated columns");
	if (e->column->generated) {
		e->column->generated = NULL;
		return NULL;
	}
	r = column_is(e, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
	    "is not a stored generated column");
	return e->cmd->if_exists
		   ? gw_edit_skip(e, ERRCODE_SUCCESSFUL_COMPLETION, r)
		   : r;
}

struct err *
gw_alter_drop_expression(
    struct gw_alter_run *x, const struct sql_alter_cmd *cmd)
{
	return gw_alter_edit_column(x, cmd, drop_expression, NULL);
}
