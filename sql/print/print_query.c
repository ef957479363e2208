/* Queries, in PostgreSQL's layout: the body of a query is indented by one step,
 * and its keywords start to the left of that. */
#include "sql/print/print_int.h"

#define STEP 8

/* A query that is being printed. */
struct printing {
	struct sql_printer *p;
	const struct sql_select *s;
	const struct sql_query *q;
	struct sql_wanted wanted;
	struct sql_phrase *out;
	struct sql_phrases targets;
	struct str *texts; /* of the targets; NULL until they are needed */
};

static struct sql_phrase *
settled(struct sql_printer *p, const struct sql_expr *e, uint32_t type)
{
	return sql_print_settled(p, sql_print_expr(p, e), type);
}

/* Starts a line with a keyword that is `indent` to the right of the query. */
static void
clause(struct printing *g, int indent, const char *keyword)
{
	sql_phrase_break(g->p, g->out, indent - STEP);
	sql_phrase_add(g->p, g->out, "%s", keyword);
}

static void
add_names(struct printing *g, const char *const *names, uint32_t n)
{
	for (uint32_t i = 0; i < n; i++)
		sql_phrase_add(g->p, g->out, i ? ", %i" : "%i", names[i]);
}

/* ---- WITH ---- */

static void
add_search_and_cycle(struct printing *g, const struct sql_cte *cte)
{
	const struct sql_search *search = cte->search;
	const struct sql_cycle *cycle = cte->cycle;

	if (search) {
		sql_phrase_add(g->p, g->out, " SEARCH %s FIRST BY ",
		    search->breadth_first ? "BREADTH" : "DEPTH");
		add_names(g, search->columns, search->n_columns);
		sql_phrase_add(g->p, g->out, " SET %i", search->sequence);
	}
	if (!cycle)
		return;
	sql_phrase_add(g->p, g->out, " CYCLE ");
	add_names(g, cycle->columns, cycle->n_columns);
	sql_phrase_add(g->p, g->out, " SET %i", cycle->mark);
	/* The grammar takes only literals here, and no :: casts. */
	for (int i = 0; i < 2; i++) {
		const struct sql_expr *e = i ? cycle->otherwise : cycle->value;

		sql_phrase_add(g->p, g->out, i ? " DEFAULT " : " TO ");
		if (e->kind == SQL_E_CAST) {
			struct sql_traced_type t =
			    sql_print_expr(g->p, e)->value;

			sql_phrase_add(g->p, g->out, "%s ",
			    sql_print_type(g->p->arena, t.type, t.typmod));
			e = e->args[0];
		}
		sql_phrase_add(g->p, g->out, "%s", sql_deparse(g->p->arena, e));
	}
	sql_phrase_add(g->p, g->out, " USING %i", cycle->path);
}

void
sql_print_name_ctes(struct sql_printer *p, const struct sql_with *with)
{
	for (uint32_t i = 0; with && i < with->n; i++) {
		p->ctes = arena_more(p->arena, p->ctes, p->n_ctes, &p->ctes_cap,
		    sizeof(const char *));
		p->ctes[p->n_ctes++] = with->items[i].name;
	}
}

void
sql_print_with(
    struct sql_printer *p, struct sql_phrase *to, const struct sql_with *with)
{
	struct printing *g = &(struct printing){.p = p, .out = to};

	sql_phrase_indent(p, g->out, STEP);
	sql_phrase_add(
	    p, g->out, with->recursive ? " WITH RECURSIVE " : " WITH ");
	for (uint32_t i = 0; i < with->n; i++) {
		const struct sql_cte *cte = &with->items[i];

		sql_phrase_add(p, g->out, "%s%i%s", i ? ", " : "", cte->name,
		    cte->n_columns ? "(" : "");
		add_names(g, cte->columns, cte->n_columns);
		sql_phrase_add(p, g->out, "%s AS %s(",
		    cte->n_columns ? ")" : "",
		    cte->materialized       ? "MATERIALIZED "
		    : cte->not_materialized ? "NOT MATERIALIZED "
					    : "");
		sql_phrase_break(p, g->out, 0);
		sql_phrase_add(
		    p, g->out, "%p", sql_print_statement(p, cte->query, false));
		sql_phrase_break(p, g->out, 0);
		sql_phrase_add(p, g->out, ")");
		add_search_and_cycle(g, cte);
	}
	sql_phrase_indent(p, g->out, -STEP);
	sql_phrase_break(p, g->out, 0);
}

/* ---- result columns and references to them ---- */

static const struct expr *
result_column(const struct printing *g, uint32_t i)
{
	const struct sql_query *q = g->wanted.setop ? g->wanted.setop : g->q;

	return i < q->n_visible ? q->outs[i].expr : NULL;
}

/* A literal of the base type's array could decide the type of its column. */
static struct sql_phrase *
settled_for(
    struct sql_printer *p, struct sql_phrase *x, const struct expr *column)
{
	if (x->untyped && column && column->domain & EX_USER_ARRAY)
		return sql_print_cast(p, x,
		    (struct sql_traced_type){
			column->type, -1, column->domain, NULL});
	return sql_print_settled(p, x, column ? column->type : 0);
}

static void
print_targets(struct printing *g)
{
	const struct sql_targets *t = &g->s->targets;

	for (uint32_t i = 0; i < t->n; i++)
		sql_print_expanded(g->p, t->items[i].expr,
		    sql_print_expr(g->p, t->items[i].expr), &g->targets);
	for (uint32_t i = 0; i < g->targets.n; i++)
		g->targets.items[i] =
		    settled_for(g->p, g->targets.items[i], result_column(g, i));
}

static void
add_targets(struct printing *g)
{
	for (uint32_t i = 0; i < g->targets.n; i++) {
		struct sql_phrase *x = g->targets.items[i];
		const char *name, *implied = x->name;
		struct sql_phrase *item =
		    sql_phrase(g->p, SQL_FORM_ATOM, "%p", x);

		sql_phrase_item(
		    g->p, g->out, item, i ? SQL_NEXT_TARGET : SQL_FIRST_TARGET);
		if (i >= g->q->n_visible)
			continue;
		name = g->wanted.columns
			   ? arena_cstr(g->p->arena, g->wanted.columns[i].name)
			   : g->q->outs[i].name;
		if (!implied && g->wanted.anonymous)
			implied = "?column?";
		if (!implied || strcmp(implied, name) != 0)
			sql_phrase_add(g->p, item, " AS %i", name);
	}
}

/* The result column that an item of ORDER BY or GROUP BY names, or n_visible.
 */
static uint32_t
result_named(const struct printing *g, const struct sql_expr *e)
{
	uint32_t i = 0;

	if (e->kind == SQL_E_INT)
		return (uint32_t)e->u.integer - 1;
	if (e->kind != SQL_E_COLUMN || e->u.column.n != 1 ||
	    (g->s->kind == SQL_SELECT_PLAIN &&
		sql_traced_columns(g->p->trace, e)))
		return g->q->n_visible;
	while (i < g->q->n_visible &&
	       strcmp(g->q->outs[i].name, e->u.column.parts[0]) != 0)
		i++;
	return i;
}

/* Whether a repetition of target i would be taken for that very output. */
static bool
is_recognizable(struct printing *g, uint32_t i)
{
	struct sql_printer *p = g->p;
	const struct sql_phrase *x = g->targets.items[i];

	/* Grouping sets tell equal outputs apart, however they are spelled. */
	if (x->form == SQL_FORM_CONSTANT || x->has_query || g->q->n_sets)
		return false;
	if (!g->texts) {
		g->texts = NEW_N(p->arena, struct str, g->targets.n);
		for (uint32_t k = 0; k < g->targets.n; k++)
			p->failure = sql_phrase_text(
			    p, g->targets.items[k], &g->texts[k]);
	}
	for (uint32_t k = 0; k < g->targets.n; k++)
		if (k != i && str_eq(g->texts[k], g->texts[i]))
			return false;
	return true;
}

/* Whether x is a bare column that ORDER BY would take for another output. */
static bool
is_hidden_by_output(const struct printing *g, const struct sql_phrase *x)
{
	if (!g->p->lone || !x || x->form != SQL_FORM_COLUMN || !x->name)
		return false;
	for (uint32_t i = 0; i < g->targets.n && i < g->q->n_visible; i++) {
		const struct sql_phrase *t = g->targets.items[i];

		if (str_eq(g->wanted.columns[i].name, str_c(x->name)))
			return t->form != SQL_FORM_COLUMN || !t->name ||
			       strcmp(t->name, x->name) != 0;
	}
	return false;
}

static struct sql_phrase *
key(struct printing *g, const struct sql_expr *e, const struct sql_order *o)
{
	uint32_t i = result_named(g, e);
	struct sql_phrase *x;

	if (i >= g->q->n_visible)
		x = settled(g->p, e, EX_TEXT);
	else
		x = i < g->targets.n && is_recognizable(g, i)
			? g->targets.items[i]
			: NULL;
	if (is_hidden_by_output(g, x)) {
		g->p->lone = NULL;
		x = i >= g->q->n_visible ? settled(g->p, e, EX_TEXT) : NULL;
		g->p->lone = g->q;
	}
	/* A constant would be read as a position. */
	if (x && x->form == SQL_FORM_CONSTANT)
		x = x->unlabeled != x
			? x
			: sql_phrase(g->p, SQL_FORM_CONSTANT, "%p::%s", x,
			      sql_print_type(g->p->arena, x->value.type, -1));
	else if (!x)
		x = sql_phrase(g->p, SQL_FORM_CONSTANT, "%s",
		    arena_printf(g->p->arena, "%u", i + 1));
	return sql_print_key(g->p, x, o);
}

static struct sql_phrase *
group_item(struct printing *g, const struct sql_expr *e)
{
	static const char *const words[] = {[SQL_CALL_ROLLUP] = "ROLLUP",
	    [SQL_CALL_CUBE] = "CUBE",
	    [SQL_CALL_SETS] = "GROUPING SETS ",
	    [SQL_CALL_EMPTY_SET] = ""};
	bool set = e->kind == SQL_E_CALL && e->u.call->form >= SQL_CALL_ROLLUP;
	struct sql_phrases items = {0};

	if (!set && !(e->kind == SQL_E_ROW && e->u.implicit_row))
		return key(g, e, NULL);
	for (uint32_t i = 0; i < e->n_args && sql_print_may_nest(g->p); i++)
		sql_phrases_add(g->p, &items, group_item(g, e->args[i]));
	return sql_phrase(g->p, SQL_FORM_ATOM, "%s(%l)",
	    set ? words[e->u.call->form] : "", items.items, items.n);
}

/* ---- the kinds of queries ---- */

static struct sql_from_list
from_list(const struct printing *g)
{
	return (struct sql_from_list){
	    g->s->from, g->s->n_from, g->q, g->q->n_rule_items};
}

static void
add_plain(struct printing *g)
{
	const struct sql_select *s = g->s;
	struct sql_printer *p = g->p;

	print_targets(g);
	sql_phrase_add(p, g->out,
	    s->distinct || s->distinct_on.n ? " SELECT DISTINCT" : " SELECT");
	for (uint32_t i = 0; i < s->distinct_on.n; i++)
		sql_phrase_add(p, g->out, "%s%p%s", i ? ", " : " ON (",
		    key(g, s->distinct_on.items[i], NULL),
		    i + 1 == s->distinct_on.n ? ")" : "");
	add_targets(g);
	sql_print_from(p, g->out, "FROM ", from_list(g));
	if (s->where) {
		clause(g, 2, "WHERE ");
		sql_phrase_add(p, g->out, "%p", settled(p, s->where, EX_BOOL));
	}
	if (s->group.n)
		clause(g, 2,
		    s->group_distinct ? "GROUP BY DISTINCT " : "GROUP BY ");
	for (uint32_t i = 0; i < s->group.n; i++)
		sql_phrase_add(p, g->out, i ? ", %p" : "%p",
		    group_item(g, s->group.items[i]));
	if (s->having) {
		clause(g, 1, "HAVING ");
		sql_phrase_add(p, g->out, "%p", settled(p, s->having, EX_BOOL));
	}
	if (s->n_windows)
		clause(g, 2, "WINDOW ");
	for (uint32_t i = 0; i < s->n_windows; i++)
		sql_phrase_add(p, g->out, "%s%i AS %p", i ? ", " : "",
		    s->windows[i].name, sql_print_window(p, &s->windows[i]));
}

static void
add_values(struct printing *g)
{
	struct sql_printer *p = g->p;

	sql_phrase_add(p, g->out, " VALUES ");
	for (uint32_t r = 0; r < g->s->n_values; r++) {
		const struct sql_exprs *row = &g->s->values[r];
		struct sql_phrases values = {0};

		for (uint32_t i = 0; i < row->n; i++)
			sql_print_expanded(p, row->items[i],
			    sql_print_expr(p, row->items[i]), &values);
		sql_phrase_add(p, g->out, r ? ", (" : "(");
		for (uint32_t i = 0; i < values.n && i < g->q->n_visible; i++)
			sql_phrase_add(p, g->out, i ? ",%p" : "%p",
			    settled_for(
				p, values.items[i], g->q->outs[i].expr));
		sql_phrase_add(p, g->out, ")");
	}
}

static bool
has_clauses(const struct sql_select *s)
{
	return s->with || s->order.n || s->limit || s->offset || s->n_locking;
}

static struct sql_phrase *
branch(struct printing *g, const struct sql_select *s, struct sql_wanted w)
{
	struct sql_phrase *x = sql_print_query(g->p, s, w);

	if (s->kind < SQL_SELECT_UNION && !has_clauses(s))
		return x;
	return sql_phrase(g->p, SQL_FORM_ATOM, "(%p)", x);
}

/* A chain of operations leans to the left and may be long, so it is walked
 * without recursion. Where the operator changes, the part before it is put in
 * parentheses. */
static void
add_setop(struct printing *g)
{
	static const char *const words[] = {[SQL_SELECT_UNION] = "UNION",
	    [SQL_SELECT_INTERSECT] = "INTERSECT",
	    [SQL_SELECT_EXCEPT] = "EXCEPT"};
	struct sql_wanted w = {
	    g->wanted.columns, g->q, g->wanted.anonymous, false};
	const struct sql_select **chain = NULL, *s = g->s;
	struct sql_printer *p = g->p;
	uint32_t n = 0, cap = 0;
	struct sql_phrase *x;

	do {
		chain = arena_more(p->arena, chain, n, &cap,
		    sizeof(const struct sql_select *));
		chain[n++] = s;
		s = s->left;
	} while (s->kind >= SQL_SELECT_UNION && !has_clauses(s));
	x = sql_phrase(p, SQL_FORM_ATOM, "%p", branch(g, s, w));
	w.anonymous = true;
	while (n-- > 0) {
		s = chain[n];
		sql_phrase_break(p, x, 0);
		sql_phrase_add(
		    p, x, "%s%s", words[s->kind], s->all ? " ALL" : "");
		sql_phrase_break(p, x, 0);
		sql_phrase_add(p, x, "%p", branch(g, s->right, w));
		if (n && (chain[n - 1]->kind != s->kind ||
			     chain[n - 1]->all != s->all))
			x = sql_phrase(p, SQL_FORM_ATOM, "(%p)", x);
	}
	sql_phrase_add(p, g->out, "%p", x);
}

/* ---- ORDER BY, LIMIT and locks ---- */

static void
add_locking(struct printing *g, const struct sql_locking *l)
{
	static const char *const strengths[] = {
	    [SQL_LOCK_KEY_SHARE] = "FOR KEY SHARE",
	    [SQL_LOCK_SHARE] = "FOR SHARE",
	    [SQL_LOCK_NO_KEY_UPDATE] = "FOR NO KEY UPDATE",
	    [SQL_LOCK_UPDATE] = "FOR UPDATE"};
	static const char *const waits[] = {[SQL_LOCK_BLOCK] = "",
	    [SQL_LOCK_SKIP] = " SKIP LOCKED",
	    [SQL_LOCK_NOWAIT] = " NOWAIT"};

	clause(g, 1, strengths[l->strength]);
	for (uint32_t i = 0; i < l->of.n; i++)
		sql_phrase_add(g->p, g->out, i ? ", %i" : " OF %i",
		    sql_print_item_name(g->p, l->of.items[i].name));
	sql_phrase_add(g->p, g->out, "%s", waits[l->wait]);
}

static void
add_tail(struct printing *g)
{
	const struct sql_select *s = g->s;
	struct sql_printer *p = g->p;

	if (s->order.n)
		clause(g, 2, "ORDER BY ");
	for (uint32_t i = 0; i < s->order.n; i++)
		sql_phrase_add(p, g->out, i ? ", %p" : "%p",
		    key(g, s->order.items[i].expr, &s->order.items[i]));
	if (s->offset) {
		clause(g, 1, "OFFSET ");
		sql_phrase_add(p, g->out, "%p", settled(p, s->offset, EX_INT8));
	}
	if (s->limit) {
		clause(g, 1, s->with_ties ? "FETCH FIRST (" : "LIMIT ");
		sql_phrase_add(p, g->out, "%p%s", settled(p, s->limit, EX_INT8),
		    s->with_ties ? ") ROWS WITH TIES" : "");
	}
	for (uint32_t i = 0; i < s->n_locking; i++)
		add_locking(g, &s->locking[i]);
}

struct sql_phrase *
sql_print_query(
    struct sql_printer *p, const struct sql_select *s, struct sql_wanted w)
{
	struct printing g = {p, s, sql_traced_query(p->trace, s), w,
	    sql_phrase(p, SQL_FORM_ATOM, ""), {0}, NULL};
	const struct sql_query *bare = p->bare, *lone = p->lone;
	uint32_t n_scope = p->n_scope, n_ctes = p->n_ctes;

	if (!g.q && !p->failure)
		p->failure = ERR(p->arena, ERRCODE_INTERNAL_ERROR,
		    "a query of the definition was not bound");
	if (!g.q || !sql_print_may_nest(p))
		return g.out;
	g.out->is_query = true;
	/* In ORDER BY and DISTINCT ON, a bare name may mean an output. */
	p->bare = s->order.n || s->distinct_on.n ? NULL : g.q;
	/* PostgreSQL 17 qualifies no column of a view's only FROM item. */
	p->lone = w.is_view && p->session->postgres >= 17 &&
			  s->kind == SQL_SELECT_PLAIN && g.q->items.n == 1
		      ? g.q
		      : NULL;
	sql_print_name_ctes(p, s->with);
	if (s->kind == SQL_SELECT_PLAIN)
		sql_print_name_items(p, from_list(&g));
	if (s->with)
		sql_print_with(p, g.out, s->with);
	if (s->kind >= SQL_SELECT_UNION)
		add_setop(&g);
	sql_phrase_indent(p, g.out, STEP);
	if (s->kind == SQL_SELECT_PLAIN)
		add_plain(&g);
	else if (s->kind == SQL_SELECT_VALUES)
		add_values(&g);
	add_tail(&g);
	p->bare = bare;
	p->lone = lone;
	p->n_scope = n_scope;
	p->n_ctes = n_ctes;
	return g.out;
}
