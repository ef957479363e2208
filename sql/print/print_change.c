/* INSERT, UPDATE, DELETE and MERGE, as the standard body of a routine has them.
 */
#include "sql/bind/stored.h"
#include "sql/bind/stored_fields.h"
#include "sql/bind/text_object.h"
#include "sql/bind/value.h"
#include "sql/print/print_int.h"
#include "sql/rewrite/stored_target.h"

/* A statement that is being printed. */
struct changing {
	struct sql_printer *p;
	struct sql_phrase *out;
	struct sql_from_list from;
	struct cl_table target; /* only the current columns */
};

static void
clause(struct changing *g, const char *keyword)
{
	sql_phrase_break(g->p, g->out, -6);
	sql_phrase_add(g->p, g->out, "%s", keyword);
}

static void
add_condition(struct changing *g, const char *keyword, const struct sql_expr *e)
{
	if (!e)
		return;
	clause(g, keyword);
	sql_phrase_add(g->p, g->out, "%p",
	    sql_print_settled(g->p, sql_print_expr(g->p, e), EX_BOOL));
}

/* Prints WITH, the verb and the target, and names the items of g->from. */
static void
begin(struct changing *g, const struct sql_with *with, const char *verb,
    const struct sql_name *name, const char *alias)
{
	struct sql_printer *p = g->p;
	const struct cl_object *o;

	sql_print_name_ctes(p, with);
	if (with)
		sql_print_with(p, g->out, with);
	sql_print_name_target(p, name, alias);
	o = p->changed;
	g->target = o->kind == CL_TABLE
			? o->u.table
			: (struct cl_table){.columns = o->u.view.columns,
			      .n_columns = o->u.view.n_columns};
	sql_phrase_indent(p, g->out, 8);
	sql_phrase_add(p, g->out, " %s %s", verb, p->target->relation);
	if (strcmp(p->target->name, p->target->own_name) != 0)
		sql_phrase_add(p, g->out, " AS %i", p->target->name);
	if (!g->from.n)
		return;
	g->from.q = sql_traced_columns(
	    p->trace, &(struct sql_expr){.position = name->position})
			->query;
	g->from.first = 1 + g->from.q->n_rule_items;
	sql_print_name_items(p, g->from);
}

/* ---- assignments ---- */

static const char *
current_name(struct changing *g, const char *written)
{
	return sql_stored_target_column(
	    &g->p->bind, g->p->changed->id, written);
}

/* Appends the subscripts and fields of an assigned part, and follows its type.
 */
static void
add_part(struct sql_printer *p, struct sql_phrase *x, const struct sql_expr *e)
{
	struct ex_user_type t = {0};

	if (!e || !sql_print_may_nest(p))
		return;
	add_part(p, x, e->args[0]);
	if (e->kind == SQL_E_FIELD) {
		const char *name =
		    sql_field_name_now(&p->bind, x->value.type, e->u.text);

		sql_phrase_add(p, x, ".%i", name);
		(void)ex_user_type(p->arena, x->value.type, &t);
		x->value.type = 0;
		for (uint32_t i = 0; i < t.shape.n; i++)
			if (strcmp(t.shape.fields[i].name, name) == 0)
				x->value.type = t.shape.fields[i].type;
		return;
	}
	for (uint32_t i = 1; i < e->n_args; i++) {
		sql_phrase_add(p, x, i > 1 ? ":" : "[");
		if (e->args[i]->kind != SQL_E_NULL || e->args[i]->position)
			sql_phrase_add(
			    p, x, "%p", sql_print_expr(p, e->args[i]));
	}
	sql_phrase_add(p, x, "]");
	/* One slice makes slices of all subscripts beside it. */
	if (e->kind == SQL_E_SLICE && e->u.continued && e->args[0] &&
	    e->args[0]->kind == SQL_E_INDEX && !ex_type_elem(x->value.type))
		x->value.type = ex_type_array(x->value.type);
	else if (e->kind == SQL_E_INDEX &&
		 (!e->args[0] || e->args[0]->kind == SQL_E_FIELD))
		x->value.type = ex_type_elem(x->value.type);
}

/* The left side of an assignment, with the type that a literal gets there. */
static struct sql_phrase *
assignee(struct changing *g, const char *name, const struct sql_expr *part)
{
	const struct cl_column *c = cl_table_column(&g->target, str_c(name));
	struct sql_phrase *x = sql_phrase(g->p, SQL_FORM_COLUMN, "%i", name);

	if (c && !g->target.open)
		x->value = (struct sql_traced_type){.type = c->type,
		    .typmod = c->typmod,
		    .domain = part ? 0 : c->domain};
	add_part(g->p, x, part);
	return x;
}

static struct sql_phrase *
assigned(
    struct sql_printer *p, struct sql_phrase *x, const struct sql_phrase *to)
{
	if (x->untyped && to->value.type == EX_INTERVAL && !to->value.domain)
		return sql_print_cast(p, x, to->value);
	return sql_print_read_as(p, x, to->value);
}

static void
add_set(struct changing *g, const struct sql_assigns *set)
{
	struct sql_printer *p = g->p;

	for (uint32_t i = 0; i < set->n;) {
		const struct sql_assign *first = &set->items[i];
		struct sql_phrase *x = sql_print_expr(p, first->expr);
		struct sql_phrases to = {0};

		sql_phrase_add(p, g->out, i ? ", " : " SET ");
		do {
			const struct sql_assign *a = &set->items[i++];

			sql_phrases_add(p, &to,
			    assignee(g, current_name(g, a->column), a->part));
		} while (to.n < first->row_size);
		sql_phrase_add(p, g->out,
		    first->row_size ? "(%l) = %p" : "%l = %p", to.items, to.n,
		    assigned(p, x, to.items[0]));
	}
}

static void
add_returning(struct changing *g, const struct sql_targets *t)
{
	struct sql_printer *p = g->p;
	struct sql_phrases all = {0};

	for (const struct sql_target *x = t->items; x && x < t->items + t->n;
	     x++) {
		const struct sql_expr *e = x->expr;
		bool star = e->kind == SQL_E_COLUMN && e->u.column.star;
		const struct sql_traced_column *c =
		    star ? sql_traced_columns(p->trace, e) : NULL;
		uint32_t i = all.n;

		sql_print_expanded(p, e, sql_print_expr(p, e), &all);
		/* A WITH query is read by the names that the binder saw. */
		for (; i < all.n; i++, c = c ? c->next : NULL) {
			const char *name = c && c->col ? c->col->name
					   : star || sql_is_field_star(e) ? NULL
					   : x->alias ? x->alias
						      : sql_figure_colname(e);

			if (name &&
			    !str_eq(str_c(name), str_c(all.items[i]->name)))
				all.items[i] = sql_phrase(p, SQL_FORM_ATOM,
				    "%p AS %i", all.items[i], name);
		}
	}
	if (all.n)
		clause(g, "RETURNING ");
	if (t->old_name)
		sql_phrase_add(p, g->out,
		    t->new_name ? "WITH (OLD AS %i, " : "WITH (OLD AS %i) ",
		    t->old_name);
	if (t->new_name)
		sql_phrase_add(p, g->out,
		    t->old_name ? "NEW AS %i) " : "WITH (NEW AS %i) ",
		    t->new_name);
	/* The bodies of routines keep the layout of earlier releases. */
	if (!p->ruled)
		sql_phrase_add(p, g->out, "%l", all.items, all.n);
	for (uint32_t i = 0; p->ruled && i < all.n; i++)
		sql_phrase_add(p, g->out, i ? ",\n    %p" : "%p", all.items[i]);
}

/* ---- INSERT ---- */

/* Prints the n columns that get values, and OVERRIDING. */
static struct sql_phrases
add_columns(struct changing *g, const struct sql_insert *s, uint32_t n)
{
	struct sql_printer *p = g->p;
	struct sql_phrases to = {0};

	for (uint32_t i = 0; i < s->n_columns; i++)
		sql_phrases_add(p, &to,
		    assignee(g, current_name(g, s->columns[i].name),
			s->columns[i].part));
	for (uint32_t i = 0; to.n < n && i < g->target.n_columns; i++)
		if (sql_column_visible(&g->target.columns[i]))
			sql_phrases_add(p, &to,
			    assignee(g,
				arena_cstr(p->arena, g->target.columns[i].name),
				NULL));
	if (to.n)
		sql_phrase_add(p, g->out, " (%l)", to.items, to.n);
	if (s->overriding != SQL_OVERRIDING_NONE)
		sql_phrase_add(p, g->out, " OVERRIDING %s VALUE",
		    s->overriding == SQL_OVERRIDING_USER ? "USER" : "SYSTEM");
	return to;
}

static void
add_rows(struct changing *g, const struct sql_insert *s,
    const struct sql_exprs *rows, uint32_t n)
{
	struct sql_printer *p = g->p;
	struct sql_phrases to = {0};

	if (!n)
		sql_phrase_add(p, g->out, " DEFAULT VALUES");
	for (uint32_t r = 0; r < n; r++) {
		struct sql_phrases row = {0};
		bool by_position = true;

		for (uint32_t i = 0; i < rows[r].n; i++) {
			const struct sql_expr *e = rows[r].items[i];

			sql_print_expanded(p, e, sql_print_expr(p, e), &row);
			by_position &=
			    !sql_is_field_star(e) &&
			    (!(e->kind == SQL_E_COLUMN && e->u.column.star) ||
				sql_traced_columns(p->trace, e));
		}
		if (!r) {
			to = add_columns(g, s, by_position ? row.n : 0);
			if (p->ruled && n > 1)
				sql_phrase_add(p, g->out, " VALUES ");
			else
				clause(g, "VALUES ");
		}
		for (uint32_t i = 0; by_position && i < row.n && i < to.n; i++)
			row.items[i] = assigned(p, row.items[i], to.items[i]);
		sql_phrase_add(p, g->out, r ? ", (" : "(");
		for (uint32_t i = 0; i < row.n; i++)
			sql_phrase_add(p, g->out, "%s%p",
			    !i                  ? ""
			    : p->ruled && n > 1 ? ","
						: ", ",
			    row.items[i]);
		sql_phrase_add(p, g->out, ")");
	}
}

static void
add_conflict(struct changing *g, const struct sql_on_conflict *oc)
{
	struct sql_printer *p = g->p;

	sql_phrase_add(p, g->out, " ON CONFLICT");
	for (uint32_t i = 0; i < oc->n_target; i++) {
		const struct sql_index_elem *el = &oc->target[i];

		sql_phrase_add(p, g->out, i ? ", " : "(");
		if (el->column)
			sql_phrase_add(
			    p, g->out, "%i", current_name(g, el->column));
		else
			sql_phrase_add(
			    p, g->out, "(%p)", sql_print_expr(p, el->expr));
		if (el->collation)
			sql_phrase_add(p, g->out, " COLLATE %s",
			    sql_stored_collation_name(
				p->arena, p->bind.env, el->collation));
		if (el->opclass)
			sql_phrase_add(p, g->out, " %i", el->opclass->name);
	}
	sql_phrase_add(p, g->out, oc->n_target ? ")" : "");
	add_condition(g, "WHERE ", oc->target_where);
	if (oc->constraint)
		sql_phrase_add(p, g->out, " ON CONSTRAINT %i",
		    sql_stored_constraint(
			p->bind.env, &g->target, oc->constraint));
	sql_phrase_add(p, g->out, oc->set.n ? " DO UPDATE" : " DO NOTHING");
	add_set(g, &oc->set);
	add_condition(g, "WHERE ", oc->where);
}

static void
add_insert(struct changing *g, const struct sql_insert *s)
{
	/* Plain VALUES are not bound as a query. */
	const struct sql_query *q = sql_traced_query(g->p->trace, s->source);

	begin(g, s->with, "INSERT INTO", &s->table, s->alias);
	if (q) {
		(void)add_columns(g, s, q->n_visible);
		sql_phrase_add(g->p, g->out, " %p",
		    sql_print_query(g->p, s->source,
			(struct sql_wanted){.anonymous = true}));
	} else {
		add_rows(g, s, s->source ? s->source->values : NULL,
		    s->source ? s->source->n_values : 0);
	}
	if (s->conflict.action != SQL_CONFLICT_NONE)
		add_conflict(g, &s->conflict);
	add_returning(g, &s->returning);
}

/* ---- UPDATE, DELETE and MERGE ---- */

static void
add_where(struct changing *g, const struct sql_expr *where, const char *cursor)
{
	add_condition(g, "WHERE ", where);
	if (cursor)
		sql_phrase_add(g->p, g->out, " WHERE CURRENT OF %i", cursor);
}

static void
add_update(struct changing *g, const struct sql_update *s)
{
	g->from = (struct sql_from_list){.items = s->from, .n = s->n_from};
	begin(g, s->with, s->only ? "UPDATE ONLY" : "UPDATE", &s->table,
	    s->alias);
	add_set(g, &s->set);
	sql_print_from(g->p, g->out, "FROM ", g->from);
	add_where(g, s->where, s->current_of);
	add_returning(g, &s->returning);
}

static void
add_delete(struct changing *g, const struct sql_delete *s)
{
	g->from = (struct sql_from_list){.items = s->from, .n = s->n_from};
	begin(g, s->with, s->only ? "DELETE FROM ONLY" : "DELETE FROM",
	    &s->table, s->alias);
	sql_print_from(g->p, g->out, "USING ", g->from);
	add_where(g, s->where, s->current_of);
	add_returning(g, &s->returning);
}

static void
add_merge(struct changing *g, const struct sql_merge *s)
{
	static const char *const actions[] = {
	    [SQL_ACTION_NOTHING] = "THEN DO NOTHING",
	    [SQL_ACTION_INSERT] = "THEN INSERT",
	    [SQL_ACTION_UPDATE] = "THEN UPDATE",
	    [SQL_ACTION_DELETE] = "THEN DELETE"};

	g->from = (struct sql_from_list){.items = &s->source, .n = 1};
	begin(g, s->with, s->only ? "MERGE INTO ONLY" : "MERGE INTO", &s->table,
	    s->alias);
	sql_print_from(g->p, g->out, "USING ", g->from);
	add_condition(g, "ON ", s->on);
	for (const struct sql_when *w = s->whens; w < s->whens + s->n_whens;
	     w++) {
		clause(g, w->lacks_source ? "WHEN NOT MATCHED BY SOURCE"
			  : w->matched    ? "WHEN MATCHED"
					  : "WHEN NOT MATCHED");
		add_condition(g, "AND ", w->condition);
		clause(g, actions[w->action]);
		add_set(g, &w->set);
		if (w->action == SQL_ACTION_INSERT)
			add_rows(g, w->insert, &w->values, w->values.n > 0);
	}
	add_returning(g, &s->returning);
}

struct sql_phrase *
sql_print_statement(
    struct sql_printer *p, const struct sql_stmt *s, bool anonymous)
{
	struct changing g = {.p = p, .out = sql_phrase(p, SQL_FORM_ATOM, "")};
	uint32_t n_scope = p->n_scope, n_ctes = p->n_ctes;

	if (s->kind == SQL_STMT_SELECT)
		return sql_print_query(p, s->u.select,
		    (struct sql_wanted){.anonymous = anonymous});
	g.out->is_query = true;
	if (s->kind == SQL_STMT_INSERT)
		add_insert(&g, s->u.insert);
	else if (s->kind == SQL_STMT_UPDATE)
		add_update(&g, s->u.update);
	else if (s->kind == SQL_STMT_DELETE)
		add_delete(&g, s->u.del);
	else if (s->kind == SQL_STMT_MERGE)
		add_merge(&g, s->u.merge);
	else
		sql_phrase_add(p, g.out, " %s", arena_cstr(p->arena, s->text));
	p->target = NULL;
	p->n_scope = n_scope;
	p->n_ctes = n_ctes;
	return g.out;
}
