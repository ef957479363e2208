/* INSERT. */
#include "sql/bind/breathe.h"
#include "sql/bind/change.h"
#include "sql/bind/modify/always.h"
#include "sql/bind/modify/rule.h"
#include "sql/bind/privilege.h"
#include "sql/bind/routine.h"
#include "sql/bind/stored.h"
#include "sql/bind/system_column.h"
#include "sql/partition/tree.h"
#include "sql/rewrite/row_check.h"
#include "sql/rewrite/stored_target.h"
#include "sql/rewrite/target.h"
#include "sql/rewrite/value_types.h"

/* A column named in the statement; col NULL: an open table's new one. */
struct named {
	const char *name;
	int position;
	const struct cl_column *col;
	struct sql_expr *part; /* a[1], a.f; or NULL */
	uint32_t of_view;      /* its index in the view that is named */
	/* After the last column: why the view's next one takes no value. */
	struct err *refusal;
	bool given, defaulted; /* some row has a value for it, or DEFAULT */
};

static struct err *
insert_columns(struct sql_bind *b, const struct cl_table *t,
    const struct sql_insert *s, struct named **out, uint32_t *n)
{
	*n = 0;
	*out = NEW_N(b->arena, struct named,
	    (s->n_columns ? s->n_columns : t->n_columns) + 1);
	for (uint32_t i = 0; s->n_columns == 0 && i < t->n_columns; i++)
		if (sql_column_visible(&t->columns[i]))
			(*out)[(*n)++] = (struct named){
			    .name = arena_cstr(b->arena, t->columns[i].name),
			    .col = &t->columns[i]};
	for (uint32_t i = 0; i < s->n_columns; i++) {
		const struct sql_column_name *c = &s->columns[i];
		struct named x = {c->name, c->position,
		    cl_table_column(
			t, str_c(sql_stored_target_column(b, t->id, c->name))),
		    .part = c->part};

		if (!x.col && (!t->open || x.part))
			return sql_no_such_column(b, t, c->name, c->position);
		for (uint32_t k = 0; k < *n; k++)
			if (strcmp((*out)[k].name, c->name) == 0 &&
			    !(x.part && (*out)[k].part))
				return err_at(
				    ERR(b->arena, ERRCODE_DUPLICATE_COLUMN,
					"column \"%s\" specified more than "
					"once",
					c->name),
				    c->position);
		(*out)[(*n)++] = x;
	}
	return NULL;
}

static struct err *
view_column(struct sql_bind *b, const struct sql_change *ch, struct named *cols,
    uint32_t n)
{
	struct named *x = &cols[n];

	TRY(sql_view_target(b->arena, ch, x->of_view, CL_INSERT, &x->col));
	for (uint32_t k = 0; k < n; k++) {
		if (cols[k].col != x->col || (x->part && cols[k].part))
			continue;
		if (cols[k].of_view != x->of_view)
			return ERR(b->arena, ERRCODE_SYNTAX_ERROR,
			    "multiple assignments to same column \"%.*s\"",
			    STR_FMT(x->col->name));
		return err_at(
		    ERR(b->arena, ERRCODE_DUPLICATE_COLUMN,
			"column \"%s\" specified more than once", x->name),
		    x->position);
	}
	return NULL;
}

/* Without a list, the columns end before the first that takes no value. */
static struct err *
view_columns(struct sql_bind *b, const struct sql_change *ch,
    const struct sql_insert *s, struct named **out, uint32_t *n)
{
	const struct cl_view *v = ch->views->levels->view;
	uint32_t most = s->n_columns ? s->n_columns : v->n_columns;

	*out = NEW_N(b->arena, struct named, most + 1);
	for (*n = 0; *n < most; ++*n) {
		struct named *x = &(*out)[*n];

		if (s->n_columns) {
			x->name = sql_stored_target_column(
			    b, v->id, s->columns[*n].name);
			x->position = s->columns[*n].position;
			x->part = s->columns[*n].part;
			TRY(sql_view_column_named(
			    b->arena, ch, x->name, x->position, &x->of_view));
		} else {
			x->name = arena_cstr(b->arena, v->columns[*n].name);
			x->of_view = *n;
		}
		x->refusal = view_column(b, ch, *out, *n);
		if (x->refusal)
			return s->n_columns ? x->refusal : NULL;
	}
	return NULL;
}

static struct err *
count_matches(struct sql_bind *b, const struct sql_insert *s,
    const struct named *cols, uint32_t n_cols, uint32_t n, int excess_position)
{
	if (n > n_cols && cols[n_cols].refusal)
		return cols[n_cols].refusal;
	if (n > n_cols)
		return err_at(
		    ERR(b->arena, ERRCODE_SYNTAX_ERROR,
			"INSERT has more expressions than target columns"),
		    excess_position);
	if (s->n_columns && n < n_cols)
		return err_at(
		    ERR(b->arena, ERRCODE_SYNTAX_ERROR,
			"INSERT has more target columns than expressions"),
		    cols[n].position);
	return NULL;
}

/* The first n columns get a value. A new column of an open table requires the
 * privilege on the table. */
static void
need_columns(struct sql_bind *b, const struct cl_table *t,
    struct sql_need *need, const struct named *cols, uint32_t n)
{
	need->privileges |= CL_INSERT;
	for (uint32_t i = 0; i < n; i++) {
		uint32_t id = cols[i].col ? cols[i].col->id : 0;

		sql_need_column(need, id, CL_INSERT);
		sql_stored_note_column(b->env, t, id);
	}
}

#define IS_IDENTITY (CL_COL_ALWAYS | CL_COL_IDENTITY)

/* An INSERT with many rows is checked only once for each column. */
static struct err *
check_always(struct sql_bind *b, const struct cl_table *t, struct named *x,
    enum sql_overriding overriding)
{
	if (!x->col || x->given || !sql_needs_writable(b->env))
		return NULL;
	x->given = true;
	return sql_may_insert(b->arena, b->env, t, x->col, overriding);
}

/* OVERRIDING USER VALUE: what is given is computed and left aside. */
static bool
is_ignored(const struct sql_bind *b, const struct sql_insert *s,
    const struct cl_table *t, const struct cl_column *col)
{
	return col && s->overriding == SQL_OVERRIDING_USER &&
	       (col->flags & IS_IDENTITY ||
		   (b->env->postgres >= 17 && sql_part_identity(b, t, col)));
}

/* A value on its way into a column; e NULL: DEFAULT. */
static struct err *
insert_value(struct sql_bind *b, struct sql_change *ch, const struct named *col,
    struct expr *e, struct expr **out)
{
	const struct cl_table *t = ch->table;

	*out = e;
	if (e && !col->col)
		return sql_assign_new(b, t, col->name, out);
	if (e)
		return sql_assign(
		    b, t, (uint32_t)(col->col - t->columns), e, out);
	*out = col->col ? ch->defaults[col->col - t->columns] : NULL;
	if (!*out)
		*out = ex_const(
		    b->arena, val_null(col->col ? col->col->type : EX_TEXT));
	return NULL;
}

/* values[i] is for a part of a column. It takes over what an earlier value has
 * made of that column, and the last one is stored. */
static struct err *
insert_part(struct sql_ectx *c, const struct cl_table *t,
    const struct named *cols, uint32_t i, struct expr **values)
{
	const struct cl_column *col = cols[i].col;
	struct sql_assign a = {.column = cols[i].name,
	    .position = cols[i].position,
	    .part = cols[i].part};
	struct expr *old = ex_const(c->b->arena, val_null(col->type));

	for (uint32_t k = i; k-- > 0;)
		if (cols[k].col == col) {
			struct expr *null = old;

			old = values[k];
			values[k] = null;
			break;
		}
	return sql_set_part(
	    c, t, (uint32_t)(col - t->columns), &a, old, &values[i]);
}

/* All values of a row are bound before the first is coerced: a parameter that
 * stands in two columns of different types is an error. */
static struct err *
insert_row(struct sql_ectx *c, struct sql_change *ch,
    const struct sql_insert *s, struct named *cols, const struct sql_exprs *row,
    struct expr **out)
{
	for (uint32_t i = 0; i < row->n; i++) {
		if (row->items[i]->kind == SQL_E_DEFAULT) {
			cols[i].defaulted = true;
			continue;
		}
		TRY(check_always(c->b, ch->table, &cols[i], s->overriding));
		TRY(sql_bind_expr(c, row->items[i], &out[i]));
	}
	for (uint32_t i = 0; i < row->n; i++)
		if (is_ignored(c->b, s, ch->table, cols[i].col))
			out[i] = NULL;
	for (uint32_t i = 0; i < row->n; i++)
		TRY(cols[i].part
			? insert_part(c, ch->table, cols, i, out)
			: insert_value(c->b, ch, &cols[i], out[i], &out[i]));
	return arena_check(c->b->arena);
}

/* VALUES: each value is coerced in its row, DEFAULT included. */
static struct err *
insert_values(struct sql_ectx *c, struct sql_change *ch,
    const struct sql_insert *s, struct named *cols, uint32_t n_cols)
{
	const struct sql_select *v = s->source;
	struct sql_query *q = NEW(c->b->arena, struct sql_query);
	uint32_t n = 0;

	q->kind = SQL_SELECT_VALUES;
	q->n_rows = v->n_values;
	q->rows = NEW_N(c->b->arena, struct expr **, q->n_rows);
	for (uint32_t r = 0; r < q->n_rows; r++) {
		struct sql_exprs expanded, *row = &expanded;

		TRY(sql_bind_breathe(c->b, r));
		TRY(sql_expand_values(c, &v->values[r], row));
		if (r == 0)
			q->n_visible = q->width = n = row->n;
		if (row->n != n)
			return err_at(
			    ERR(c->b->arena, ERRCODE_SYNTAX_ERROR,
				"VALUES lists must all be the same length"),
			    row->n ? row->items[0]->position : 0);
		TRY(count_matches(c->b, s, cols, n_cols, n,
		    n > n_cols ? row->items[n_cols]->position : 0));
		q->rows[r] = NEW_N(c->b->arena, struct expr *, n + 1);
		TRY(insert_row(c, ch, s, cols, row, q->rows[r]));
	}
	ch->query = q;
	ch->n_targets = n;
	return NULL;
}

/* Where an output of a query begins: of UNION, in the first. */
static int
out_position(const struct sql_query *q, uint32_t i)
{
	int at;

	while (q->setop)
		q = q->setop->branches[0];
	at = sql_leftmost(q->outs[i].expr);
	return at ? at : q->outs[i].position;
}

/* Output i of the query goes to a part of a column. A literal without a type
 * moves there itself, since only the part knows its type. */
static struct err *
query_part(struct sql_bind *b, struct sql_change *ch, const struct named *cols,
    uint32_t i)
{
	struct sql_ectx c = {.b = b, .clause = "INSERT"};
	struct expr **out = &ch->query->outs[i].expr;

	ch->values[i] = *out;
	if ((*out)->type == EX_UNKNOWN) {
		*out = ex_const(b->arena, val_null(EX_TEXT));
	} else {
		ch->values[i] =
		    ex_column(b->arena, i, (*out)->type, (*out)->typmod);
		ch->values[i]->position = out_position(ch->query, i);
	}
	return insert_part(&c, ch->table, cols, i, ch->values);
}

/* The rows that the action of a rule joins; NULL for another statement. */
static struct sql_rule_rows *
rule_rows(const struct sql_change *ch)
{
	return ch->rewriting ? ch->rewriting->rows : NULL;
}

/* Any other query: its row is computed first and coerced after. */
static struct err *
insert_query(struct sql_bind *b, struct sql_change *ch,
    const struct sql_insert *s, struct named *cols, uint32_t n_cols)
{
	const struct cl_table *t = ch->table;
	struct sql_query *q;

	if (rule_rows(ch))
		rule_rows(ch)->reader = s->source;
	b->keep_unknown = true;
	TRY(sql_bind_select(b, NULL, s->source, &q));
	TRY(count_matches(b, s, cols, n_cols, q->n_visible,
	    q->n_visible > n_cols ? out_position(q, n_cols) : 0));
	ch->query = q;
	ch->n_targets = q->n_visible;
	ch->values = NEW_N(b->arena, struct expr *, q->n_visible + 1);
	for (uint32_t i = 0; i < q->n_visible; i++) {
		struct sql_out *o = &q->outs[i];
		uint32_t index = (uint32_t)(cols[i].col - t->columns);

		TRY(check_always(b, t, &cols[i], s->overriding));
		if (cols[i].part) {
			TRY(query_part(b, ch, cols, i));
			continue;
		}
		if (o->expr->type == EX_UNKNOWN)
			TRY(cols[i].col
				? sql_assign(b, t, index, o->expr, &o->expr)
				: sql_settle_text(b, o->expr, &o->expr));
		ch->values[i] =
		    ex_column(b->arena, i, o->expr->type, o->expr->typmod);
		ch->values[i]->position = out_position(q, i);
		TRY(cols[i].col
			? sql_assign(b, t, index, ch->values[i], &ch->values[i])
			: sql_assign_new(b, t, cols[i].name, &ch->values[i]));
		if (ch->values[i]->node == EX_COLUMN &&
		    o->expr->node == EX_COLUMN)
			ch->values[i]->domain = o->expr->domain;
		if (is_ignored(b, s, ch->table, cols[i].col))
			ch->targets[i] = UINT32_MAX;
	}
	return NULL;
}

static bool
is_plain_values(const struct sql_select *s)
{
	return s->kind == SQL_SELECT_VALUES && !s->with && !s->order.n &&
	       !s->limit && !s->offset && !s->n_locking;
}

/* A single row of VALUES that calls a set-returning function is a select list.
 */
static const struct sql_insert *
as_select(struct arena *a, const struct sql_insert *s)
{
	const struct sql_exprs *row = &s->source->values[0];
	struct sql_insert *copy = arena_dup(a, s, sizeof *s);
	struct sql_select *q = copy->source = NEW(a, struct sql_select);

	q->kind = SQL_SELECT_PLAIN;
	q->targets.n = row->n;
	q->targets.items = NEW_N(a, struct sql_target, row->n);
	for (uint32_t i = 0; i < row->n; i++)
		q->targets.items[i].expr = row->items[i];
	return copy;
}

static struct err *
insert_source(struct sql_bind *b, struct sql_change *ch,
    const struct sql_insert *s, struct named *cols, uint32_t n_cols)
{
	struct sql_query *none = NEW(b->arena, struct sql_query);
	struct sql_scope scope = {.query = none};
	struct sql_ectx c = {.b = b, .scope = &scope, .clause = "VALUES"};

	ch->targets = NEW_N(b->arena, uint32_t, n_cols + 1);
	for (uint32_t i = 0; i < n_cols; i++)
		ch->targets[i] =
		    cols[i].col ? (uint32_t)(cols[i].col - ch->table->columns)
				: UINT32_MAX;
	if (s->source && !is_plain_values(s->source))
		return insert_query(b, ch, s, cols, n_cols);
	if (rule_rows(ch))
		sql_join_rule_rows(b, none, rule_rows(ch));
	if (!s->source) {
		ch->query = NEW(b->arena, struct sql_query);
		ch->query->kind = SQL_SELECT_VALUES;
		ch->query->n_rows = 1;
		ch->query->rows = NEW(b->arena, struct expr **);
		return sql_rule_values(b, ch, none);
	}
	c.sets = s->source->n_values == 1;
	TRY(insert_values(&c, ch, s, cols, n_cols));
	for (uint32_t i = 0; c.sets && i < ch->n_targets; i++)
		if (sql_expr_any(ch->query->rows[0][i], sql_is_set_call, NULL))
			return insert_query(
			    b, ch, as_select(b->arena, s), cols, n_cols);
	return sql_rule_values(b, ch, none);
}

/* ---- ON CONFLICT ---- */

static struct err *
conflict_update(
    struct sql_bind *b, struct sql_change *ch, const struct sql_insert *s)
{
	struct sql_rel *excluded = sql_rel_table(b, ch->table, "excluded");
	struct sql_scope scope = {0};
	struct sql_ectx c = {.b = b, .scope = &scope, .clause = "UPDATE"};
	struct sql_query *q;
	uint32_t k = 0, n = ch->table->n_columns;

	TRY(sql_target_query(b, ch, s->alias, &q));
	excluded->need = q->rels[0]->need;
	excluded->unstored = true;
	for (uint32_t i = 0; i < n; i++)
		if (sql_column_visible(&ch->table->columns[i]))
			excluded->cols[k++].pos = n + i + 1;
	/* A target of that name clashes only where the name is used. */
	sql_rel_append(b, q, excluded);
	sql_item_of_rel(b, q);
	sql_show_as_view(b, ch, q, n);
	sql_stored_target_item(b, sql_named_target(ch), q->items.list[1]);
	if (q->width < 2 * n)
		q->width = 2 * n;
	scope.query = q;
	TRY(sql_bind_set(&c, ch, &s->conflict.set));
	c.clause = "WHERE";
	if (s->conflict.where) {
		TRY(sql_bind_expr(&c, s->conflict.where, &ch->where));
		TRY(sql_coerce_bool(b, ch->where, "WHERE", &ch->where));
	}
	ch->conflict_system = sql_system_places_of(b, q);
	return NULL;
}

static struct err *
bind_conflict(
    struct sql_bind *b, struct sql_change *ch, const struct sql_insert *s)
{
	const struct sql_on_conflict *oc = &s->conflict;
	struct sql_arbiters *on = &ch->arbiters;

	if (oc->action == SQL_CONFLICT_NONE || ch->is_source)
		return NULL;
	if (oc->action == SQL_CONFLICT_UPDATE && !oc->n_target &&
	    !oc->constraint)
		return err_at(
		    err_hint(ERR(b->arena, ERRCODE_SYNTAX_ERROR,
				 "ON CONFLICT DO UPDATE requires inference "
				 "specification or constraint name"),
			"For example, ON CONFLICT (column_name)."),
		    oc->position);
	TRY(sql_infer(b, ch, s, on));
	ch->conflict = SQL_DO_NOTHING;
	if (oc->action == SQL_CONFLICT_UPDATE) {
		ch->conflict = SQL_DO_UPDATE;
		TRY(conflict_update(b, ch, s));
	}
	if (!on->all && !on->pkey && !on->n && sql_needs_arbiter(b->env))
		return ERR(b->arena, ERRCODE_INVALID_COLUMN_REFERENCE,
		    "there is no unique or exclusion constraint matching the "
		    "ON CONFLICT specification");
	return NULL;
}

/* ---- the whole ---- */

static struct err *
bind_defaults(
    struct sql_bind *b, const struct sql_insert *s, struct sql_change *ch)
{
	ch->defaults = NEW_N(b->arena, struct expr *, ch->table->n_columns + 1);
	for (uint32_t i = 0; i < ch->table->n_columns; i++)
		if (is_ignored(b, s, ch->table, &ch->table->columns[i]))
			TRY(sql_bind_default(
			    b, ch->table, i, &ch->defaults[i]));
		else if (sql_column_visible(&ch->table->columns[i]))
			TRY(sql_target_default(b, ch, i, &ch->defaults[i]));
	return NULL;
}

/* Whether some row gets the default of c, if the first n columns are listed. */
static bool
takes_default(const struct cl_column *c, const struct named *cols, uint32_t n)
{
	for (uint32_t i = 0; i < n; i++)
		if (cols[i].col == c)
			return cols[i].defaulted;
	return true;
}

/* To the table, the default of a view is a value that the statement gives. */
static struct err *
check_view_defaults(struct sql_bind *b, const struct sql_insert *s,
    const struct sql_change *ch, const struct named *cols, uint32_t n)
{
	const struct cl_table *t = ch->table;

	if (!ch->views)
		return NULL;
	TRY(sql_view_check_defaults(b->arena, ch));
	for (uint32_t i = 0; i < t->n_columns; i++)
		if (sql_view_has_default(ch, i) && sql_needs_writable(b->env) &&
		    takes_default(&t->columns[i], cols, n))
			TRY(sql_may_take_view_default(b->arena, b->env, t,
			    &t->columns[i], s->overriding));
	return NULL;
}

struct err *
sql_bind_merge_insert(
    struct sql_ectx *c, const struct sql_when *w, struct sql_change *ch)
{
	const struct sql_exprs *row = &w->values;
	const struct cl_table *t = ch->table;
	struct expr **values = NEW_N(c->b->arena, struct expr *, row->n + 1);
	struct named *cols;
	uint32_t n;
	bool mapped = sql_change_maps_columns(ch);

	TRY(bind_defaults(c->b, w->insert, ch));
	TRY(mapped ? view_columns(c->b, ch, w->insert, &cols, &n)
		   : insert_columns(c->b, t, w->insert, &cols, &n));
	TRY(count_matches(c->b, w->insert, cols, n, row->n,
	    row->n > n ? sql_expr_position(row->items[n]) : 0));
	TRY(insert_row(c, ch, w->insert, cols, row, values));
	need_columns(c->b, t, sql_target_need(c->scope), cols, row->n);
	for (uint32_t i = 0; mapped && i < row->n; i++)
		sql_view_need(ch, cols[i].of_view, CL_INSERT);
	TRY(check_view_defaults(c->b, w->insert, ch, cols, row->n));
	for (uint32_t i = 0; i < row->n; i++)
		if (cols[i].col)
			ch->defaults[cols[i].col - t->columns] = values[i];
	ch->set = NEW_N(c->b->arena, struct sql_set_col, t->n_columns + 1);
	for (uint32_t i = 0; i < t->n_columns; i++)
		if (ch->defaults[i])
			ch->set[ch->n_set++] = (struct sql_set_col){
			    .index = i, .expr = ch->defaults[i]};
	for (uint32_t i = 0; i < ch->n_set; i++)
		sql_note_bad_constant(c->b, ch->set[i].expr);
	return NULL;
}

struct err *
sql_bind_insert(
    struct sql_bind *b, const struct sql_insert *s, struct sql_change *ch)
{
	struct named *cols;
	uint32_t n_cols;
	bool mapped;

	TRY(sql_with_open(b, s->with));
	TRY(sql_open_target(b, &s->table, ch));
	mapped = sql_change_maps_columns(ch);
	if (!mapped)
		TRY(sql_apply_types(b, ch->table, &s));
	TRY(bind_defaults(b, s, ch));
	TRY(mapped ? view_columns(b, ch, s, &cols, &n_cols)
		   : insert_columns(b, ch->table, s, &cols, &n_cols));
	TRY(insert_source(b, ch, s, cols, n_cols));
	TRY(check_view_defaults(b, s, ch, cols, ch->n_targets));
	need_columns(b, ch->table, ch->need, cols, ch->n_targets);
	for (uint32_t i = 0; mapped && i < ch->n_targets; i++)
		sql_view_need(ch, cols[i].of_view, CL_INSERT);
	TRY(bind_conflict(b, ch, s));
	TRY(sql_bind_returning(b, ch, s->alias, &s->returning));
	TRY(sql_rule_returning(b, ch));
	TRY(sql_rule_conditions(b, ch));
	return sql_restrict_change(b, ch);
}
