#include "sql/define/column_expr.h"

#include "cluster/feature.h"
#include "cluster/oid.h"
#include "expr/fold.h"
#include "expr/table.h"
#include "sql/ast/columns.h"
#include "sql/bind/bind_int.h"
#include "sql/bind/canonical.h"
#include "sql/bind/check.h"
#include "sql/bind/domain_input.h"
#include "sql/bind/generation.h"
#include "sql/bind/stored.h"
#include "sql/bind/user_cast.h"
#include "sql/bind/virtual_column.h"

bool
sql_may_be_stored(const struct sql_env *env, const struct expr *e)
{
	return cl_has_level(env->catalog, CL_FEATURE_NEARLY_IMMUTABLE)
		   ? ex_may_be_stored(e)
		   : ex_folds_to_immutable(e);
}

static bool
is_assignable(const struct sql_env *env, uint32_t from, uint32_t to)
{
	return from == EX_UNKNOWN || from == to ||
	       sql_can_cast(env, from, to, EX_ASSIGNMENT);
}

/* The column's type as messages name it. */
static const char *
type_name(struct arena *a, const struct cl_column *c, int32_t typmod)
{
	return c->domain ? ex_type_format(a, c->domain, -1)
			 : ex_type_format(a, c->type, typmod);
}

/* ---- generated columns ---- */

static struct err *
check_inputs(
    struct arena *a, const struct cl_table *t, const struct sql_expr *e)
{
	const struct sql_expr *found;

	for (const struct cl_column *c = t->columns;
	     c < t->columns + t->n_columns; c++) {
		if (!c->generated || !(found = sql_expr_find_column(
					   a, e, arena_cstr(a, c->name))))
			continue;
		return err_at(
		    err_detail(ERR(a, ERRCODE_INVALID_OBJECT_DEFINITION,
				   "cannot use generated column \"%.*s\" in "
				   "column generation expression",
				   STR_FMT(c->name)),
			"A generated column cannot reference another generated "
			"column."),
		    found->position);
	}
	return NULL;
}

/* With the named references excluded, only a whole row reads such a column. */
static bool
is_generated_ev(const struct expr *e, void *arg)
{
	const struct cl_table *const *t = arg;

	return e->node == EX_COLUMN && (*t)->columns[e->u.col].generated;
}

struct err *
sql_generated_define(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, const struct cl_column *column,
    const struct sql_expr *e, struct cl_stored_sql *out)
{
	struct sql_bind b = {.arena = a, .env = sql_recording_env(a, env)};
	struct expr *bound;

	/* Those of virtual columns may be incomplete, or include this one. */
	t = sql_without_virtual(a, t);
	if (t->open)
		return sql_unsupported_at(
		    a, e->position, "generated columns of open tables");
	TRY(sql_check_self_contained(a, e, "column generation expression"));
	TRY(sql_refuse_tableoid(a, t, e, SQL_GENERATION_CLAUSE));
	e = sql_canonical(a, env, t, e, false);
	TRY(sql_bind_over_row(&b, t, e, SQL_GENERATION_CLAUSE, &bound));
	TRY(check_inputs(a, t, e));
	if (sql_expr_any(bound, is_generated_ev, &t))
		return err_at(
		    err_detail(ERR(a, ERRCODE_INVALID_OBJECT_DEFINITION,
				   "cannot use whole-row variable in column "
				   "generation expression"),
			"This would cause the generated column to depend on "
			"its "
			"own value."),
		    sql_expr_position(e));
	if (!sql_may_be_stored(env, bound))
		return ERR(a, ERRCODE_INVALID_OBJECT_DEFINITION,
		    "generation expression is not immutable");
	if (!is_assignable(env, bound->type, column->type))
		return err_hint(
		    ERR(a, ERRCODE_DATATYPE_MISMATCH,
			"column \"%.*s\" is of type %s but default expression "
			"is of type %s",
			STR_FMT(column->name), type_name(a, column, -1),
			ex_type_format(a, bound->type, -1)),
		    "You will need to rewrite or cast the expression.");
	TRY(sql_cast_to_column(&b, column, &bound));
	*out = sql_recorded(b.env, str_c(sql_deparse(a, e)));
	return column->is_virtual ? sql_virtual_column_check(a, t, column, out)
				  : NULL;
}

struct err *
sql_generated_bind(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, const struct cl_column *column, struct expr **out)
{
	if (!column->is_virtual)
		return sql_generation_bind(a, env, t, column, out);
	*out = ex_const(a, val_null(column->type));
	return NULL;
}

bool
sql_generated_reads(
    struct arena *a, const struct cl_column *column, struct str name)
{
	const struct sql_expr *tree;

	return column->generated &&
	       (sql_stored_expr(a, column->generated->text, &tree) ||
		   sql_expr_find_column(a, tree, arena_cstr(a, name)));
}

static bool
is_assigned_ev(const struct expr *e, void *arg)
{
	const bool *const *assigned = arg;

	return e->node == EX_COLUMN && (*assigned)[e->u.col];
}

bool
sql_is_regenerated(struct arena *a, const struct cl_catalog *c,
    const struct cl_table *t, const struct cl_column *column,
    const struct expr *bound, const bool *assigned)
{
	const uint32_t before =
	    CL_TRIGGER_BEFORE | CL_TRIGGER_ROW | CL_TRIGGER_UPDATE;
	const struct cl_trigger *trigger;

	if (sql_expr_any(bound, is_assigned_ev, &assigned))
		return true;
	/* A trigger may change any input. Even a disabled one counts. */
	for (size_t at = 0;
	     (trigger = cl_trigger_each(c, cl_table_oid(t), &at));)
		if ((trigger->type & before) == before)
			return true;
	/* An inlined function may have dropped an argument. */
	for (uint32_t i = 0;
	     column->generated->n_references && i < t->n_columns; i++)
		if (assigned[i] &&
		    sql_generated_reads(a, column, t->columns[i].name))
			return true;
	return false;
}

/* ---- a new type ---- */

static struct err *
no_conversion(struct arena *a, const struct cl_column *to, bool using)
{
	const char *name = arena_cstr(a, to->name);
	struct err *e = ERR(a, ERRCODE_DATATYPE_MISMATCH,
	    "%scolumn \"%s\" cannot be cast automatically to type %s",
	    using ? "result of USING clause for " : "", name,
	    type_name(a, to, -1));
	struct buf quoted;

	buf_init(&quoted, a);
	ex_quote_ident(&quoted, to->name, false);
	if (using)
		return err_hint(e, "You might need to add an explicit cast.");
	return err_hint(e, "You might need to specify \"USING %s::%s\".",
	    buf_cstr(&quoted), type_name(a, to, to->typmod));
}

struct err *
sql_conversion_bind(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, const struct cl_column *to,
    const struct sql_expr *using, struct expr **out)
{
	const struct cl_column *from = cl_table_column_id(t, to->id);
	struct sql_bind b = {.arena = a, .env = env};

	*out = ex_column(
	    a, (uint32_t)(from - t->columns), from->type, from->typmod);
	if (using) {
		TRY(sql_check_self_contained(a, using, "transform expression"));
		TRY(sql_bind_over_row(
		    &b, t, using, "transform expressions", out));
	}
	if (!is_assignable(env, (*out)->type, to->type))
		return no_conversion(a, to, using);
	return sql_cast_to_column(&b, to, out);
}

/* A default that is a bare literal was read as the column's old type, and gets
 * a cast to that. An enum's label may have been renamed since. */
static struct err *
keep_literal_type(struct sql_bind *b, const struct cl_column *from,
    const struct expr *bound, struct cl_column *to)
{
	const char *type = from->type == EX_BPCHAR ? "bpchar"
			   : from->type == EX_BIT
			       ? "\"bit\""
			       : ex_type_format(b->arena, from->type, -1);
	const struct sql_expr *literal, *cast;
	struct sql_pinned none;
	struct str text;

	TRY(sql_stored_expr(b->arena, from->default_sql, &literal));
	if (literal->kind != SQL_E_STRING)
		return NULL;
	text = str_c(literal->u.text);
	if (bound->type != EX_UNKNOWN && bound->node == EX_CONST) {
		struct val v = bound->u.con;

		TRY(ex_table_as_text(b->arena, &v));
		text = v.u.s;
	}
	TRY(sql_stored_expr(
	    b->arena, str_c(arena_printf(b->arena, "''::%s", type)), &cast));
	cast->args[0]->u.text = arena_cstr(b->arena, text);
	return sql_default_define(b->arena, b->env, cast, to, &none);
}

struct err *
sql_default_convert(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, const struct cl_column *from,
    struct cl_column *to)
{
	struct sql_bind b = {.arena = a, .env = env};
	struct expr *e;

	if (from->is_virtual)
		TRY(sql_virtual_column_check(a, t, to, from->generated));
	if (from->generated)
		TRY(sql_bind_generation_text(&b, t, from->generated, &e));
	else if (from->default_sql.len)
		TRY(sql_default_bind(&b, t->schema, from, &e));
	else
		return NULL;
	if (e->type == EX_UNKNOWN && e->node == EX_CONST && e->u.con.null)
		return NULL;
	if (!is_assignable(
		env, e->type == EX_UNKNOWN ? from->type : e->type, to->type))
		return ERR(a, ERRCODE_DATATYPE_MISMATCH,
		    "%s for column \"%.*s\" cannot be cast automatically to "
		    "type %s",
		    from->generated ? "generation expression" : "default",
		    STR_FMT(to->name), type_name(a, to, -1));
	if (from->generated || from->type == to->type)
		return NULL;
	return keep_literal_type(&b, from, e, to);
}

/* ---- defaults ---- */

struct err *
sql_default_expr(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, const struct cl_column *column, struct expr **out,
    bool *is_volatile)
{
	struct sql_bind b = {.arena = a, .env = env};

	TRY(sql_default_bind(&b, t->schema, column, out));
	*is_volatile = *out && sql_expr_volatile(*out);
	return *out ? sql_cast_to_column(&b, column, out) : NULL;
}
