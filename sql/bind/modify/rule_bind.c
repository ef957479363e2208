/* Binds one product of rules: its source, its conditions, and itself. */
#include "cluster/catalog_kind.h"
#include "cluster/system_column.h"
#include "sql/access/need.h"
#include "sql/bind/change.h"
#include "sql/bind/generation.h"
#include "sql/bind/modify/rule.h"
#include "sql/bind/stored.h"
#include "sql/bind/user_value.h"
#include "sql/rewrite/target.h"

/* ---- the environment of a rule ---- */

/* What the text of a rule does not share with the statement around it. */
struct context {
	const struct sql_env *env;
	const struct sql_ctes *ctes;
	const struct sql_with *top_with;
	uint32_t definer;
};

static struct context
context_of(const struct sql_bind *b)
{
	return (struct context){b->env, b->ctes, b->top_with, b->definer};
}

static void
restore(struct sql_bind *b, struct context x)
{
	b->env = x.env;
	b->ctes = x.ctes;
	b->top_with = x.top_with;
	b->definer = x.definer;
}

/* The text runs with the privileges of its relation's owner. */
static void
enter(struct sql_bind *b, const struct sql_rule *r)
{
	const struct cl_object *o = r->relation;

	b->env = sql_relation_env(
	    b->arena, b->env, cl_object_parent_id(o), &r->stored->definition);
	b->ctes = NULL;
	b->definer = o->kind == CL_TABLE ? o->u.table.owner : o->u.view.owner;
}

/* A position in a rule's text means nothing to the client. */
static struct err *
leave(struct sql_bind *b, struct context outer, struct err *e)
{
	restore(b, outer);
	if (e)
		e->position = 0;
	return e;
}

/* ---- OLD and NEW ---- */

static struct expr *
table_column(struct arena *a, const struct cl_table *t, uint32_t i)
{
	struct expr *e =
	    ex_column(a, i, t->columns[i].type, t->columns[i].typmod);

	e->domain = t->columns[i].domain;
	return e;
}

static struct expr **
table_row(struct arena *a, const struct cl_table *t)
{
	struct expr **row = NEW_N(a, struct expr *, t->n_columns + 1);

	for (uint32_t i = 0; i < t->n_columns; i++)
		row[i] = table_column(a, t, i);
	return row;
}

static void
name_values(struct arena *a, struct sql_query *values)
{
	values->n_outs = values->n_visible;
	values->outs = NEW_N(a, struct sql_out, values->n_outs + 1);
	for (uint32_t i = 0; i < values->n_outs; i++)
		values->outs[i] = (struct sql_out){.name = "?column?",
		    .expr = ex_column(a, i, values->rows[0][i]->type, -1)};
}

/* Replaces the query of an INSERT by a plain one without outputs, and returns
 * the listed values over its base row. */
static struct expr **
open_inserted_rows(struct sql_bind *b, struct sql_change *ch)
{
	struct sql_query *given = ch->query;
	const bool plain = given->kind == SQL_SELECT_VALUES && !given->outs;
	struct expr **columns, **values;
	struct sql_rel *r;

	ch->query = NEW(b->arena, struct sql_query);
	if (plain && given->n_rows == 1)
		return given->rows[0];
	if (plain)
		name_values(b->arena, given);
	r = sql_rel_query(b, given, "*SELECT*");
	sql_rel_append(b, ch->query, r);
	ch->query->from = sql_leaf_of(b, r);
	columns = NEW_N(b->arena, struct expr *, r->n_cols + 1);
	for (uint32_t i = 0; i < r->n_cols; i++)
		columns[i] = sql_rel_expr(b, ch->query, r, i, 0);
	if (!ch->values)
		return columns;
	values = NEW_N(b->arena, struct expr *, ch->n_targets + 1);
	for (uint32_t i = 0; i < ch->n_targets; i++)
		values[i] = sql_substitute(b->arena, ch->values[i], columns);
	ch->values = NULL;
	return values;
}

static struct expr **
inserted_row(struct arena *a, const struct sql_change *ch,
    const struct cl_table *t, struct expr *const *values)
{
	struct expr **row = NEW_N(a, struct expr *, ch->table->n_columns + 1);

	for (uint32_t i = 0; i < t->n_columns; i++)
		row[i] = ch->defaults[i]
			     ? ch->defaults[i]
			     : ex_const(a, val_null(t->columns[i].type));
	for (uint32_t i = 0; i < ch->n_targets; i++)
		if (ch->targets[i] != UINT32_MAX)
			row[ch->targets[i]] = values[i];
	return row;
}

/* A column of (a, b) = (SELECT ...) has no expression of its own. */
static struct expr **
updated_row(
    struct arena *a, const struct sql_change *ch, const struct cl_table *t)
{
	struct expr **row = table_row(a, t);

	for (const struct sql_set_col *s = ch->set; s < ch->set + ch->n_set;
	     s++)
		if (s->index < t->n_columns && !t->columns[s->index].generated)
			row[s->index] =
			    s->source == SQL_ASSIGN_FIELD ? NULL : s->expr;
	return row;
}

static bool
reads_missing(const struct expr *e, struct expr *const *row, uint32_t n)
{
	for (uint32_t i = 0; i < n; i++)
		if (!row[i] && sql_expr_reads(e, i))
			return true;
	return false;
}

static struct err *
compute_generated(struct sql_bind *b, const struct cl_table *t,
    struct expr **row, bool only_virtual)
{
	for (uint32_t i = 0; i < t->n_columns; i++) {
		struct expr *e;

		if (!t->columns[i].generated ||
		    (only_virtual && !t->columns[i].is_virtual) ||
		    !sql_column_visible(&t->columns[i]))
			continue;
		TRY(sql_generation_bind(
		    b->arena, b->env, t, &t->columns[i], &e));
		b->calls_routines |= sql_expr_any(e, sql_is_stored_call, NULL);
		row[i] = reads_missing(e, row, t->n_columns)
			     ? NULL
			     : sql_substitute(b->arena, e, row);
	}
	return NULL;
}

/* The executor would check the domains and compute the generated columns. */
static struct err *
complete_row(struct sql_bind *b, const struct cl_table *t, struct expr **row)
{
	for (uint32_t i = 0; i < t->n_columns; i++) {
		const struct cl_column *c = &t->columns[i];
		const struct sql_declared type = {
		    c->type, c->typmod, c->domain};

		if (c->domain && row[i] && row[i]->domain != c->domain)
			TRY(sql_cast_declared(b, row[i], &type, &row[i]));
	}
	return compute_generated(b, t, row, false);
}

static struct err *
check_new_is_known(struct arena *a, const struct sql_rule_rows *rows)
{
	const struct cl_table *t = rows->table;
	uint32_t k = 0;

	for (uint32_t i = 0; rows->values[SQL_NEW] && i < t->n_columns; i++) {
		if (!sql_column_visible(&t->columns[i]))
			continue;
		if (rows->read[SQL_NEW]->columns[++k] &&
		    !rows->values[SQL_NEW][i])
			return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
			    "NEW variables in ON UPDATE rules cannot reference "
			    "columns that are part of a multiple assignment in "
			    "the subject UPDATE command");
	}
	return NULL;
}

/* ---- conditions ---- */

static struct expr *
is_not_true(struct arena *a, struct expr *e)
{
	struct expr **args = NEW_N(a, struct expr *, 2);

	args[0] = e;
	args[1] = ex_const(a, val_bool(false));
	e = ex_op(a, EX_COALESCE, EX_BOOL, args, 2);
	return ex_op(a, EX_NOT, EX_BOOL, arena_dup(a, &e, sizeof e), 1);
}

static struct err *
add_condition(struct sql_bind *b, struct sql_change *ch,
    const struct sql_rule *r, bool negated)
{
	const struct context outer = context_of(b);
	struct arena *a = b->arena;
	struct expr *e;

	enter(b, r);
	TRY(leave(b, outer,
	    sql_bind_rule_condition(
		b, ch->rewriting->own, r->tree->where, &e)));
	if (negated)
		e = is_not_true(a, e);
	ch->query->where = sql_both(a, ch->query->where, e);
	if (ch->joining)
		ch->joining->match = sql_both(a, ch->joining->match, e);
	return check_new_is_known(a, ch->rewriting->own);
}

static struct err *
return_values(struct sql_bind *b, struct sql_query *q,
    struct expr *const *values, uint32_t n)
{
	q->n_outs = q->n_visible = n;
	q->outs = NEW_N(b->arena, struct sql_out, n + 1);
	for (uint32_t i = 0; i < n; i++)
		q->outs[i] =
		    (struct sql_out){.name = "?column?", .expr = values[i]};
	return sql_query_bound(b, q);
}

struct err *
sql_rule_conditions(struct sql_bind *b, struct sql_change *ch)
{
	struct sql_rewriting *w = ch->rewriting;
	const struct sql_product *p = w ? w->product : NULL;
	struct expr **values = NULL;
	struct sql_rule_rows *rows;

	if (!p || !(w->reader || p->n_diverting))
		return NULL;
	w->own = rows = sql_rule_rows_new(
	    b, (w->reader ? w->reader : p->diverting)->relation);
	if (ch->kind == SQL_STMT_INSERT) {
		values = open_inserted_rows(b, ch);
		rows->values[SQL_NEW] =
		    inserted_row(b->arena, ch, rows->table, values);
	} else {
		rows->values[SQL_OLD] = table_row(b->arena, rows->table);
		TRY(compute_generated(
		    b, rows->table, rows->values[SQL_OLD], true));
	}
	if (ch->kind == SQL_STMT_UPDATE)
		rows->values[SQL_NEW] = updated_row(b->arena, ch, rows->table);
	if (rows->values[SQL_NEW])
		TRY(complete_row(b, rows->table, rows->values[SQL_NEW]));
	if (w->reader && w->reader->tree->where)
		TRY(add_condition(b, ch, w->reader, false));
	for (uint32_t i = 0; !w->reader && i < p->n_diverting; i++)
		TRY(add_condition(b, ch, &p->diverting[i], true));
	if (ch->kind != SQL_STMT_INSERT)
		return NULL;
	return w->reader ? sql_return_base_row(b, ch->query)
			 : return_values(b, ch->query, values, ch->n_targets);
}

/* ---- VALUES and RETURNING of an action ---- */

/* Replaces *q by a query that repeats each of its rows n times in turn. The
 * base row stays, and gains *number, which counts from 0. */
static struct err *
repeat_rows(
    struct sql_bind *b, struct sql_query **q, uint32_t n, struct expr **number)
{
	const uint32_t types[2] = {EX_INT8, EX_INT8}, width = (*q)->width;
	struct expr **bounds = NEW_N(b->arena, struct expr *, 2);
	const struct ex_func *f;
	struct sql_out *counter;

	bounds[0] = ex_const(b->arena, val_int(EX_INT8, 0));
	bounds[1] = ex_const(b->arena, val_int(EX_INT8, n - 1));
	TRY(ex_find_func(b->arena, STR("generate_series"), types, 2, &f));
	TRY(sql_return_base_row(b, *q));
	counter = &(*q)->outs[width];
	counter->name = "?column?";
	TRY(sql_make_call(b, f, bounds, 2, 0, &counter->expr));
	(*q)->n_outs = (*q)->n_visible = width + 1;
	(*q)->returns_sets = true;
	TRY(sql_wrap_query(b, q));
	*number = (*q)->outs[width].expr;
	return NULL;
}

/* CASE WHEN number = 0 THEN the first row's value ... END. */
static struct err *
choose_value(struct sql_bind *b, const struct sql_query *values, uint32_t i,
    struct expr *number, struct expr **out)
{
	struct expr **args = NEW_N(b->arena, struct expr *, 2 * values->n_rows);
	struct sql_ectx c = {.b = b, .clause = "VALUES"};
	const uint32_t type = values->rows[0][i]->type;

	for (size_t r = 0; r < values->n_rows; r++) {
		struct expr *pair[2] = {
		    number, ex_const(b->arena, val_int(EX_INT8, (int64_t)r))};

		if (values->rows[r][i]->type != type)
			return sql_unsupported_at(b->arena, 0,
			    "values of several types for one column in the "
			    "action of a rule");
		TRY(sql_bind_op(
		    &c, &(struct sql_expr){0}, "=", pair, 2, &args[2 * r]));
		args[2 * r + 1] = values->rows[r][i];
	}
	*out = ex_op(b->arena, EX_CASE, type, args, 2 * values->n_rows);
	return NULL;
}

struct err *
sql_rule_values(struct sql_bind *b, struct sql_change *ch, struct sql_query *q)
{
	const struct sql_query *given = ch->query;
	struct expr *number;

	if (!q->n_rels)
		return NULL;
	ch->query = q;
	if (given->n_rows == 1)
		return return_values(b, q, given->rows[0], ch->n_targets);
	TRY(repeat_rows(b, &ch->query, given->n_rows, &number));
	q = ch->query;
	q->n_outs = q->n_visible = ch->n_targets;
	q->outs = NEW_N(b->arena, struct sql_out, q->n_outs + 1);
	for (uint32_t i = 0; i < q->n_outs; i++) {
		q->outs[i].name = "?column?";
		TRY(choose_value(b, given, i, number, &q->outs[i].expr));
	}
	return NULL;
}

/* The expressions of an action's base row for those of its source's: the
 * action's RETURNING list for the target, and the joined rows for the rest. */
static struct expr **
returned_row(struct sql_bind *b, const struct sql_change *ch, uint32_t *n)
{
	const struct sql_rewriting *w = ch->rewriting;
	const struct cl_table *t = w->rows->table;
	const struct cl_reference *note = sql_stored_note_on(b->env, t->id);
	const struct sql_query *q = w->source->query;
	const bool joins =
	    ch->kind != SQL_STMT_INSERT && w->source->kind != SQL_STMT_INSERT;
	struct expr **row;

	*n = t->n_columns + q->width + CL_SYSTEM_COLUMNS;
	row = NEW_N(b->arena, struct expr *, *n);
	for (uint32_t i = 0; i < t->n_columns; i++)
		for (uint32_t k = 0; k < note->n_columns; k++)
			if (note->columns[k].id == t->columns[i].id &&
			    k < ch->n_returning)
				row[i] = sql_shareable(
				    b->arena, ch->returning[k].expr);
	for (uint32_t i = t->n_columns; joins && i < q->width; i++) {
		const struct sql_rel_col *col;
		const struct sql_rel *r;

		if (sql_query_column(q, i, &r, &col) && r != q->rels[0])
			row[i] = w->rows->joined[i];
	}
	return row;
}

struct err *
sql_rule_returning(struct sql_bind *b, struct sql_change *ch)
{
	const struct sql_rewriting *w = ch->rewriting;
	struct expr **row;
	uint32_t n;

	if (!w || !w->source)
		return NULL;
	if (!w->product->returns) {
		ch->n_returning = 0;
		return NULL;
	}
	row = returned_row(b, ch, &n);
	ch->n_returning = w->source->n_returning;
	ch->returning = arena_dup(b->arena, w->source->returning,
	    ch->n_returning * sizeof *ch->returning);
	for (uint32_t i = 0; i < ch->n_returning; i++) {
		struct sql_out *out = &ch->returning[i];
		const struct expr *written = out->expr;

		if (reads_missing(written, row, n))
			return ERR(b->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
			    "the RETURNING list of rule \"%.*s\" lacks a "
			    "column "
			    "that the statement returns",
			    STR_FMT(w->product->rule->stored->name));
		out->expr = arena_dup(b->arena,
		    sql_substitute(b->arena, out->expr, row), sizeof *written);
		out->expr->collation = written->collation;
	}
	return NULL;
}

/* ---- products ---- */

/* SELECT pg_notify(channel, payload). */
static struct err *
bind_notify(
    struct sql_bind *b, const struct sql_notify *s, struct sql_plan *out)
{
	struct expr *args[2] = {
	    ex_const(b->arena, val_str(EX_TEXT, str_c(s->channel))),
	    ex_const(b->arena,
		val_str(EX_TEXT, str_c(s->payload ? s->payload : "")))};
	const uint32_t types[2] = {EX_TEXT, EX_TEXT};
	const struct ex_func *f;
	struct expr *call;

	TRY(ex_find_func(b->arena, STR("pg_notify"), types, 2, &f));
	TRY(sql_make_call(
	    b, f, arena_dup(b->arena, args, sizeof args), 2, 0, &call));
	out->query = NEW(b->arena, struct sql_query);
	return return_values(b, out->query, &call, 1);
}

struct err *
sql_bind_action(struct sql_bind *b, const struct sql_stmt *action,
    struct sql_rewriting *w, struct sql_plan *out)
{
	struct sql_rule_rows *outer = b->rule_rows;
	struct err *e;

	out->kind = action->kind;
	b->top_with = sql_top_with(action);
	b->rule_rows = w->rows;
	if (action->kind == SQL_STMT_SELECT) {
		w->rows->reader = action->u.select;
		e = sql_bind_select(b, NULL, action->u.select, &out->query);
	} else {
		e = sql_bind_change(b, action, w, &out->change);
	}
	b->rule_rows = outer;
	return e;
}

static bool
reads_target(const struct sql_change *ch)
{
	const struct sql_rel *r = ch->query->rels[0];

	for (uint32_t k = 0; ch->views && k < ch->views->n; k++)
		if (ch->views->levels[k].where)
			return true;
	for (uint32_t i = 0; ch->query->where && i < r->n_cols; i++)
		if (r->cols[i].pos &&
		    sql_expr_reads(ch->query->where, r->cols[i].pos - 1))
			return true;
	return false;
}

/* If neither the rule nor the WHERE of an UPDATE or DELETE reads the target,
 * PostgreSQL does not join it, so the action runs once however many rows
 * change. The target becomes one row of NULLs. Returns whether it has. */
static struct err *
drop_unread_target(struct sql_bind *b, const struct sql_rewriting *w,
    struct sql_change *source, bool *dropped)
{
	struct sql_rel *r;
	struct expr **nulls;

	*dropped = source->kind != SQL_STMT_INSERT &&
		   !w->rows->read[SQL_OLD]->privileges &&
		   !w->rows->read[SQL_NEW]->privileges && !reads_target(source);
	if (!*dropped)
		return NULL;
	r = source->query->rels[0];
	nulls = NEW_N(b->arena, struct expr *, r->n_cols + 1);
	for (uint32_t i = 0; i < r->n_cols; i++) {
		nulls[i] = ex_const(b->arena, val_null(r->cols[i].type));
		r->cols[i].id = i;
	}
	r->kind = SQL_REL_QUERY;
	r->table = NULL;
	r->partitions = NULL;
	r->security = NULL;
	r->query = NEW(b->arena, struct sql_query);
	return return_values(b, r->query, nulls, r->n_cols);
}

static struct err *
finish_action(struct sql_bind *b, const struct sql_rewriting *w,
    struct sql_change *source)
{
	const struct sql_query *q = w->rows->query;
	bool dropped;

	TRY(check_new_is_known(b->arena, w->rows));
	TRY(drop_unread_target(b, w, source, &dropped));
	if (w->rows->joined || !q || (dropped && q->n_rels == 1 && !q->where))
		return NULL;
	return ERR(b->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
	    "conditional UNION/INTERSECT/EXCEPT statements are not "
	    "implemented");
}

/* With a `reader`, the product is bound as the source of that rule. */
static struct err *
bind_product(struct sql_bind *b, const struct sql_product *p,
    const struct sql_rule *reader, struct sql_plan *out)
{
	struct sql_rewriting *w = NEW(b->arena, struct sql_rewriting);
	const struct context outer = context_of(b);
	struct sql_plan source = {0};
	struct sql_query *q;

	*w = (struct sql_rewriting){.product = p, .reader = reader};
	out->kind = p->stmt->kind;
	if (!p->rule)
		return sql_bind_change(b, p->stmt, w, &out->change);
	TRY(bind_product(b, p->source, p->rule, &source));
	restore(b, outer);
	q = source.change->query;
	w->source = source.change;
	w->rows = source.change->rewriting->own;
	w->rows->query = q->from || q->where ? q : NULL;
	enter(b, p->rule);
	TRY(leave(b, outer, sql_bind_action(b, p->stmt, w, out)));
	return finish_action(b, w, source.change);
}

struct err *
sql_bind_product(
    struct sql_bind *b, const struct sql_product *p, struct sql_plan *out)
{
	struct err *e;

	if (p->stmt->kind == SQL_STMT_NOTIFY) {
		out->kind = SQL_STMT_SELECT;
		return bind_notify(b, &p->stmt->u.notify, out);
	}
	/* The WITH clause of an action may lead back to its rule. */
	if (b->query_depth >= SQL_QUERY_DEPTH_MAX)
		return ERR(b->arena, ERRCODE_STATEMENT_TOO_COMPLEX,
		    "stack depth limit exceeded");
	b->query_depth++;
	e = bind_product(b, p, NULL, out);
	b->query_depth--;
	return e;
}

struct err *
sql_bind_unapplied(
    struct sql_bind *b, const struct sql_stmt *s, struct sql_change **out)
{
	static const struct sql_rule_stmt unconditional;
	struct sql_rewriting *w = NEW(b->arena, struct sql_rewriting);
	struct sql_rule *reader = NEW(b->arena, struct sql_rule);

	reader->tree = &unconditional;
	w->reader = reader;
	b->top_with = sql_top_with(s);
	return sql_bind_change(b, s, w, out);
}
