/* ALTER COLUMN TYPE. If every stored value is a valid value of the new type as
 * it is, only the catalog changes. Otherwise the table is rewritten. */
#include "cluster/catalog_kind.h"
#include "cluster/oid.h"
#include "cluster/publication.h"
#include "expr/xml/xml.h"
#include "gateway/commands/table/alter.h"
#include "gateway/commands/table/rewrite_int.h"
#include "gateway/routine/event.h"
#include "gateway/schema/depend.h"
#include "gateway/schema/pending.h"
#include "gateway/schema/temp_users.h"
#include "sql/bind/check.h"
#include "sql/define/column_expr.h"
#include "sql/define/definition.h"
#include "sql/print/print_object.h"

struct retyping {
	const struct cl_column *from;
	struct cl_column to;
	struct expr *value; /* over the old row */
	bool in_place;
	bool converts; /* PostgreSQL would surely rewrite the table */
};

struct retypings {
	struct retyping *items;
	uint32_t n;
	uint32_t version; /* of the table that they were bound against */
};

/* ---- what needs no rewrite ---- */

/* Whether every value that fits the old typmod fits the new one unchanged. */
static bool
typmod_widens(uint32_t type, int32_t from, int32_t to)
{
	if (from == to || to < 0)
		return true;
	if (from < 0 || to < from)
		return false;
	switch (type) {
	case EX_NUMERIC: /* the scale is in the low half */
		return ((from - 4) & 0xffff) == ((to - 4) & 0xffff);
	case EX_VARCHAR:
	case EX_VARBIT:
	case EX_TIME:
	case EX_TIMETZ:
	case EX_TIMESTAMP:
	case EX_TIMESTAMPTZ:
		return true;
	default:
		return false;
	}
}

static bool
type_widens(const struct cl_column *from, const struct cl_column *to)
{
	return (from->type == to->type || (ex_is_plain_text(from->type) &&
					      ex_is_plain_text(to->type))) &&
	       typmod_widens(to->type, from->typmod, to->typmod);
}

/* Whether USING is absent, or is the column itself with at most a cast to the
 * new type. */
static bool
is_plain_using(struct gw_alter_run *x, const struct sql_expr *e,
    const struct cl_column *to)
{
	struct cl_column cast = {.id = 0};

	if (e && e->kind == SQL_E_CAST &&
	    !gw_declare_column(x->p, e->u.type, &cast) &&
	    cast.type == to->type && cast.domain == to->domain &&
	    (cast.typmod == to->typmod || cast.typmod < 0))
		e = e->args[0];
	return !e || (e->kind == SQL_E_COLUMN && !e->u.column.star &&
			 str_eq(to->name,
			     str_c(e->u.column.parts[e->u.column.n - 1])));
}

/* The expressions of indexes and statistics objects are stored as trees, which
 * have the old type in them. */
static bool
is_index_input(const struct gw_alter_run *x, uint32_t column)
{
	const struct cl_statistics *def;
	const struct cl_index *index;
	size_t at = 0;

	while ((index = cl_index_each(x->p->env.catalog, x->t->id, &at)))
		if (cl_ids_have(index->inputs, index->n_inputs, column))
			return true;
	for (at = 0; (def = cl_statistics_each(
			  x->p->env.catalog, cl_table_oid(x->t), &at));)
		if (cl_ids_have(def->keys.inputs, def->keys.n_inputs, column))
			return true;
	return false;
}

static bool
keeps_values(struct gw_alter_run *x, const struct retyping *r,
    const struct sql_expr *using)
{
	const struct cl_column *from = r->from, *to = &r->to;

	if (from->flags & CL_COL_MIXED || !is_plain_using(x, using, to) ||
	    (to->domain && to->domain != from->domain) ||
	    to->collation != from->collation ||
	    to->default_collation != from->default_collation ||
	    !type_widens(from, to))
		return false;
	return (from->type == to->type && from->typmod == to->typmod) ||
	       !is_index_input(x, from->id);
}

static bool
is_timestamp(uint32_t type)
{
	return type == EX_TIMESTAMP || type == EX_TIMESTAMPTZ;
}

/* Whether PostgreSQL may keep the rows, also where skaidb rewrites them. */
static bool
may_relabel(const struct cl_column *from, const struct cl_column *to)
{
	uint32_t x = from->type, y = to->type;

	return type_widens(from, to) ||
	       (x != y && ((is_timestamp(x) && is_timestamp(y)) ||
			      (x == EX_CIDR && y == EX_INET) ||
			      (x == EX_BIT && y == EX_VARBIT) ||
			      (x == EX_INT4 && y == EX_OID) ||
			      (x == EX_OID && y == EX_INT4) ||
			      ((x == EX_XML || ex_is_plain_text(x)) &&
				  to->typmod < 0 &&
				  (y == EX_BPCHAR || ex_is_plain_text(y)))));
}

/* ---- binding ---- */

struct err *
gw_check_type_users(struct arena *a, const struct sql_env *env,
    const struct cl_object *of, uint32_t position)
{
	const struct cl_column *c =
	    &cl_object_columns(of, &(uint32_t){0})[position];
	struct gw_dependencies users = gw_column_users(a, env, of, position);

	for (uint32_t i = 0; i < users.n; i++) {
		const struct gw_dependency *d = &users.items[i];
		const struct cl_object *o = d->object;
		bool view = o->kind == CL_VIEW || gw_is_matview(o);
		const char *use = view ? "by a view or rule" : NULL;

		if (o->kind == CL_ROUTINE)
			use = "by a function or procedure";
		if (o->kind == CL_PUBLICATION_TABLE &&
		    cl_ids_have(o->u.entry.inputs, o->u.entry.n_inputs, c->id))
			use = "by a publication WHERE clause";
		if (o->kind == CL_RULE)
			use = "by a view or rule";
		else if (cl_kinds[o->kind].attached)
			use = arena_printf(
			    a, "in a %s definition", cl_object_noun(o));
		if (use)
			return err_detail(
			    ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
				"cannot alter type of a column used %s", use),
			    "%s%s depends on column \"%.*s\"",
			    view ? "rule _RETURN on " : "",
			    sql_describe_object(a, env->catalog, env, o),
			    STR_FMT(c->name));
		if (d->part == CL_SUB_COLUMN)
			return err_detail(
			    ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
				"cannot alter type of a column used by a "
				"generated column"),
			    "Column \"%.*s\" is used by generated column "
			    "\"%.*s\".",
			    STR_FMT(c->name),
			    STR_FMT(o->u.table.columns[d->index].name));
	}
	return gw_row_type_unstored(a, env->catalog, of);
}

static struct err *
declare(
    struct gw_alter_run *x, const struct sql_column_def *d, struct retyping *r)
{
	struct cl_column *to = &r->to;

	*to = *r->from;
	to->flags &= ~CL_COL_MIXED;
	to->storage = to->compression = 0;
	TRY(gw_declare_column(x->p, d->type, to));
	TRY(gw_declare_collation(x->p, d->collation, to));
	TRY(gw_check_column_type(x->a, d->name, to->type));
	if (x->t->open)
		TRY(gw_declare_open(x->a, to));
	TRY(gw_check_not_recursive(x->a, x->p->env.catalog, x->t->id, to));
	return gw_is_identity(to) ? gw_check_identity_type(x->a, to) : NULL;
}

static struct err *
bind_one(struct gw_alter_run *x, const struct sql_alter_cmd *cmd,
    struct retypings *all)
{
	struct retyping *r = &all->items[all->n];
	const struct sql_env *env = &x->p->env;
	const struct cl_object *table =
	    cl_find(env->catalog, CL_TABLE, x->t->id);

	r->from = cl_table_column(x->t, str_c(cmd->name));
	if (!r->from)
		return gw_column_missing(x->a, x->t->name, cmd->name, "alter");
	if (r->from->generated && cmd->expr)
		return err_detail(
		    ERR(x->a, ERRCODE_INVALID_COLUMN_DEFINITION,
			"cannot specify USING when altering type of "
			"generated column"),
		    "Column \"%s\" is a generated column.", cmd->name);
	TRY(gw_without_position(declare(x, cmd->column, r)));
	TRY(sql_conversion_bind(x->a, env, x->t, &r->to, cmd->expr, &r->value));
	for (uint32_t i = 0; i < all->n; i++) {
		if (all->items[i].from != r->from)
			continue;
		if (all->items[i].to.type != r->from->type ||
		    all->items[i].to.typmod != r->from->typmod)
			return ERR(x->a, ERRCODE_FEATURE_NOT_SUPPORTED,
			    "cannot alter type of column \"%s\" twice",
			    cmd->name);
		all->items[i] = *r;
		r = &all->items[i];
		all->n--;
	}
	all->n++;
	TRY(sql_default_convert(x->a, env, x->t, r->from, &r->to));
	r->in_place = keeps_values(x, r, cmd->expr);
	r->converts = !is_plain_using(x, cmd->expr, &r->to) ||
		      !may_relabel(r->from, &r->to);
	TRY(gw_check_type_users(
	    x->a, env, table, (uint32_t)(r->from - x->t->columns)));
	return gw_temp_users_check_retype(&x->p->stmt, x->a, env, table);
}

/* ---- the change ---- */

static void
retype_indexes(struct gw_edit *e, const struct cl_column *to)
{
	const struct cl_index *index;
	size_t at = 0;

	while ((index = cl_index_each(e->ch->catalog, e->table->id, &at))) {
		struct cl_object o =
		    *cl_ddl_find(e->ch->ddl, CL_INDEX, index->id);
		struct cl_index_column *columns = arena_dup(e->ch->own,
		    o.u.index.columns, index->n_columns * sizeof *columns);
		bool changed = false;

		for (uint32_t i = 0; i < index->n_columns; i++) {
			if (columns[i].column != to->id ||
			    columns[i].type == to->type)
				continue;
			columns[i].type = to->type;
			changed = true;
		}
		o.u.index.columns = columns;
		if (changed)
			cl_ddl_replace(e->ch->ddl, &o);
	}
}

static struct err *
retype_in_place(struct gw_edit *e)
{
	const struct retypings *all = e->arg;
	struct cl_object *old = cl_object_copy(
	    e->a, cl_find(e->ch->catalog, CL_TABLE, e->table->id));

	if (e->table->version != all->version) {
		e->ch->stmt->stale = true;
		return ERR(e->a, ERRCODE_SERIALIZATION_FAILURE,
		    "the table was changed while the statement ran");
	}
	for (uint32_t i = 0; i < all->n; i++) {
		const struct cl_column *to = &all->items[i].to;
		struct cl_column *c =
		    &e->columns[cl_table_column_id(e->table, to->id) -
				e->columns];
		const struct str layouts = c->layouts;

		/* They can change without a new version. */
		*c = *to;
		c->layouts = layouts;
		retype_indexes(e, to);
	}
	TRY(sql_definitions_retype(
	    e->a, &e->env, old, &old->u.table, e->table));
	e->table->checks = old->u.table.checks;
	return NULL;
}

static struct err *
retype_sequence(struct gw_alter_run *x, const struct retyping *r)
{
	const struct cl_sequence *q =
	    gw_identity_sequence(x->p->env.catalog, x->t->id, r->to.id);
	struct sql_option as = {.name = "as",
	    .kind = SQL_OPT_IDENT,
	    .text = ex_type(r->to.type)->name};

	/* A rollback undoes the draws that follow, even for the same type. */
	if (!q || (q->type == r->to.type && !gw_pending_in_block(&x->p->stmt)))
		return NULL;
	TRY(gw_alter_atomic(x));
	return gw_sequence_alter(x->p, q, &(struct sql_options){&as, 1});
}

struct err *
gw_alter_column_types(struct gw_alter_run *x)
{
	struct retypings all = {
	    .items = NEW_N(x->a, struct retyping, x->n_cmds)};
	bool in_place = true;

	for (uint32_t i = 0; i < x->n_cmds; i++) {
		if (x->cmds[i]->kind != SQL_ALTER_COLUMN_TYPE)
			continue;
		TRY(gw_alter_flush(x));
		TRY(bind_one(x, x->cmds[i], &all));
	}
	all.version = x->t->version;
	for (uint32_t i = 0; i < all.n; i++) {
		in_place &= all.items[i].in_place;
		TRY(retype_sequence(x, &all.items[i]));
	}
	if (in_place)
		return all.n ? gw_alter_edit(x, NULL, retype_in_place, &all)
			     : NULL;
	TRY(gw_alter_rewrite(x));
	x->rewrite_reasons |= GW_REWRITE_FOR_TYPE;
	for (uint32_t i = 0; i < all.n; i++) {
		all.items[i].to.missing = STR_NONE;
		x->rewrite->renews_rows |= all.items[i].converts;
		gw_rewrite_column(
		    x->rewrite, &all.items[i].to, all.items[i].value);
	}
	return NULL;
}
