#include "expr/search/analyzer.h"
#include "expr/search/search.h"
#include "sql/bind/match.h"
#include "sql/bind/user_value.h"
#include "sql/bind/value.h"

#define HIGHLIGHT_LENGTH 150
#define CONDITIONS_MAX   64u
#define TRACE_STEPS_MAX  100000u

/* One call that is being bound. */
struct call {
	struct sql_ectx *c;
	struct sql_bind *b;
	const char *name;
	int position;
};

static struct expr *
make_call(const struct call *k, const struct ex_func *f,
    struct expr *const *args, uint32_t n)
{
	struct arena *a = k->b->arena;
	struct expr *e =
	    ex_call(a, f, arena_dup(a, args, n * sizeof(struct expr *)), n);

	e->position = k->position;
	return e;
}

static struct expr *
text_const(const struct call *k, const char *text)
{
	return ex_const(k->b->arena, val_str(EX_TEXT, str_c(text)));
}

/* Lists a call for sql_check_searches. */
static void
note_search(const struct call *k, struct expr *e)
{
	struct sql_nested *found = &k->b->nest.found;

	found->searches = arena_more(k->b->arena, found->searches,
	    found->n_searches, &found->searches_cap, sizeof(struct expr *));
	found->searches[found->n_searches++] = e;
}

/* ---- a missing index ---- */

static struct err *
index_required(struct arena *a, struct str function)
{
	return err_hint(
	    ERR(a, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
		"%.*s() requires a search index", STR_FMT(function)),
	    str_eq(function, STR("search"))
		? "FROM must name a table that has a search index. Create one "
		  "with CREATE SEARCH INDEX."
		: "Every column that the query searches must be in a search "
		  "index. Create one with CREATE SEARCH INDEX.");
}

static struct err *
raise_missing(const struct ex_ctx *ctx, const struct val *args, uint32_t n,
    struct val *out)
{
	(void)n;
	(void)out;
	return index_required(ctx->arena, args[0].u.s);
}

/* A dump creates views before indexes, so a view fails only when it is read. */
static struct err *
no_index(const struct call *k, uint32_t type, struct expr **out)
{
	static const struct ex_func missing = {.id = SQL_FN_SEARCH_MISSING,
	    .name = "missing_search_index",
	    .ret = EX_ANY,
	    .n_args = 1,
	    .volatility = EX_STABLE,
	    .args = {EX_TEXT},
	    .fn = raise_missing};
	struct expr *name = text_const(k, k->name);

	if (!k->b->env->stored)
		return index_required(k->b->arena, str_c(k->name));
	*out = make_call(k, &missing, &name, 1);
	(*out)->type = type;
	note_search(k, *out);
	return NULL;
}

/* ---- columns and indexes ---- */

/* Returns the oldest search index of the table that has the column (0: any),
 * and sets *place to the column's position in it. */
static const struct cl_index *
find_index(const struct sql_bind *b, const struct cl_table *t, uint32_t column,
    uint32_t *place)
{
	const struct cl_index *x;
	size_t at = 0;

	while ((x = cl_index_each(b->env->catalog, t->id, &at))) {
		if (x->state != CL_INDEX_PUBLIC ||
		    !str_eq(x->method, STR("search")))
			continue;
		for (*place = 0; *place < x->n_columns; ++*place)
			if (!column || x->columns[*place].column == column)
				return x;
	}
	return NULL;
}

/* Returns output i of a query as a column of its base row, or NULL. */
static const struct expr *
output_column(const struct sql_query *q, uint32_t i)
{
	const struct expr *e;

	if (!q || q->kind != SQL_SELECT_PLAIN || i >= q->n_visible)
		return NULL;
	e = q->outs[i].expr;
	if (e->node == EX_COLUMN && q->windows) {
		if (e->u.col >= q->windows->n_inputs)
			return NULL;
		e = q->windows->inputs[e->u.col];
	}
	if (e->node != EX_COLUMN || !q->grouped)
		return e;
	i = e->u.col - q->n_aggs;
	return i < q->n_groups ? q->groups[i] : NULL;
}

/* The queries that enclose an expression, from the innermost outwards. */
struct level {
	const struct sql_query *query;
	/* Gives a nested query the values of this one; or NULL. */
	const struct sql_boundary *exit;
	const struct level *outer;
};

/* The indexed columns that supply the values of an expression. */
struct origins {
	const struct call *k;
	const struct cl_index *index; /* of the first; NULL: there is none */
	uint32_t place;
	bool several; /* values also come from elsewhere */
	uint32_t steps;
};

static struct err *
add_origin(struct origins *o, const struct cl_table *t, uint32_t column)
{
	uint32_t place = 0;
	const struct cl_index *x =
	    column ? find_index(o->k->b, t, column, &place) : NULL;
	struct str first, other;

	if (x && !o->index) {
		o->index = x;
		o->place = place;
	}
	o->several |= !x || x != o->index || place != o->place;
	if (!x)
		return NULL;
	first = ex_analyzer_family(o->index->columns[o->place].analyzer);
	other = ex_analyzer_family(x->columns[place].analyzer);
	if (str_eq(first, other))
		return NULL;
	return err_hint(
	    ERR(o->k->b->arena, ERRCODE_AMBIGUOUS_ALIAS,
		"%s() is ambiguous: its text comes from columns with the "
		"analyzers \"%.*s\" and \"%.*s\"",
		o->k->name, STR_FMT(first), STR_FMT(other)),
	    "Search each column with a condition of its own.");
}

/* Whether e only changes one type of text into another. */
static bool
is_text_cast(const struct expr *e)
{
	const struct ex_func *f;

	if (!e->n_args || !ex_search_is_text(e->type) ||
	    !ex_search_is_text(e->args[0]->type))
		return false;
	return e->node == EX_TYPMOD ||
	       (ex_find_cast(e->args[0]->type, e->type, EX_EXPLICIT, &f) && f &&
		   sql_is_call_of(e, f->id));
}

static struct err *trace(
    struct origins *o, const struct level *at, const struct expr *e);

static struct err *
trace_output(struct origins *o, const struct level *outer,
    const struct sql_query *q, uint32_t i)
{
	TRY(sql_check_stack(o->k->b->arena, 0));
	if (!q || !q->setop || i >= q->n_visible)
		return trace(
		    o, &(struct level){q, NULL, outer}, output_column(q, i));
	for (uint32_t n = 0; n < q->setop->n; n++)
		TRY(trace_output(o, outer, q->setop->branches[n], i));
	return NULL;
}

static const struct expr *
captured(const struct sql_boundary *exit, uint32_t slot)
{
	for (uint32_t i = 0; exit && i < exit->n_captures; i++)
		if (exit->captures[i].slot == slot)
			return exit->captures[i].expr;
	return NULL;
}

/* Follows e to the columns of tables: through outer queries, subqueries, views,
 * set operations, casts and COALESCE, which FULL JOIN ... USING also makes. */
static struct err *
trace(struct origins *o, const struct level *at, const struct expr *e)
{
	struct arena *a = o->k->b->arena;
	const struct sql_rel_col *col;
	const struct sql_rel *r;

	TRY(sql_check_stack(a, 0));
	if (++o->steps > TRACE_STEPS_MAX)
		return ERR(a, ERRCODE_STATEMENT_TOO_COMPLEX,
		    "the text of %s() comes from too many subqueries",
		    o->k->name);
	if (!e || !at)
		return add_origin(o, NULL, 0);
	if (e->node == EX_PARAM) {
		const struct expr *value = captured(at->exit, e->u.param);

		return value ? trace(o, at, value) : trace(o, at->outer, e);
	}
	if (is_text_cast(e))
		return trace(o, at, e->args[0]);
	if (e->node == EX_COALESCE) {
		for (uint32_t i = 0; i < e->n_args; i++)
			TRY(trace(o, at, e->args[i]));
		return NULL;
	}
	if (e->node != EX_COLUMN || !at->query ||
	    !sql_query_column(at->query, e->u.col, &r, &col) ||
	    r->kind == SQL_REL_WORKING)
		return add_origin(o, NULL, 0);
	if (r->kind == SQL_REL_TABLE)
		return add_origin(o, r->table, col->id);
	return trace_output(o,
	    &(struct level){at->query, r->lateral, at->outer},
	    r->with ? r->with->query : r->query, col->id);
}

static const struct level *
levels_of(struct arena *a, const struct sql_scope *s)
{
	const struct level *first = NULL, **link = &first;

	for (; s; s = s->outer) {
		struct level *l = NEW(a, struct level);

		*l = (struct level){s->query, s->exit, NULL};
		*link = l;
		link = &l->outer;
	}
	return first;
}

/* Removes casts that keep every byte, so that an index applies to the column.
 */
static struct expr *
without_casts(struct expr *e)
{
	while (e->node == EX_TYPMOD && e->typmod < 0 && e->type == EX_TEXT &&
	       e->args[0]->type == EX_VARCHAR)
		e = e->args[0];
	return e;
}

static struct err *
field_of(struct arena *a, const struct cl_index *x, uint32_t place,
    struct str name, struct ex_search_field *out)
{
	const struct cl_index_column *col = &x->columns[place];

	*out = (struct ex_search_field){.name = name,
	    .analyzer = ex_analyzer_find(col->analyzer),
	    .column = place,
	    .boost = col->boost};
	if (out->analyzer)
		return NULL;
	return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
	    "analyzer \"%.*s\" is not supported by this build",
	    STR_FMT(col->analyzer));
}

/* ---- conditions ---- */

/* args[0] is the text of the query, and the fields of s follow. */
static struct err *
make_match(const struct call *k, struct ex_search *s, struct expr **args,
    struct expr **out)
{
	struct arena *a = k->b->arena;
	struct expr *parts[2] = {
	    ex_const(a, val_str(EX_BYTEA, ex_search_encode(a, s))), NULL};

	TRY(sql_coerce(k->b, args[0], EX_TEXT, -1, EX_IMPLICIT, &parts[1]));
	/* So that no view is created with a malformed query. */
	if (k->b->env->stored && parts[1]->node == EX_CONST &&
	    !parts[1]->u.con.null) {
		s->text = parts[1]->u.con.u.s;
		TRY(ex_search_compile(a, s));
	}
	args[0] = make_call(k, ex_func(EX_FN_SEARCH_COMPILE), parts, 2);
	note_search(k, args[0]);
	*out = make_call(k, ex_func(EX_FN_SEARCH_MATCH), args, s->n_fields + 1);
	return NULL;
}

static struct err *
bind_match(const struct call *k, enum ex_search_form form,
    struct expr *const *given, struct expr **out)
{
	struct ex_search_field field = {
	    .analyzer = ex_analyzer_find(STR("standard")),
	    .boost = EX_SEARCH_BOOST_UNIT};
	struct ex_search s = {.form = form, .fields = &field, .n_fields = 1};
	struct expr *args[2] = {given[1], NULL};
	struct origins o = {.k = k};

	TRY(trace(&o, levels_of(k->b->arena, k->c->scope), given[0]));
	if (o.index)
		TRY(field_of(k->b->arena, o.index, o.place, STR_NONE, &field));
	if (o.index && !o.several)
		s.index = o.index->id;
	TRY(sql_settle_text(k->b, without_casts(given[0]), &args[1]));
	return make_match(k, &s, args, out);
}

/* Finds the one table in sight that has a search index; *rel may stay NULL. */
static struct err *
searched_table(
    const struct call *k, struct sql_rel **rel, const struct cl_index **index)
{
	const struct sql_scope *scope = k->c->scope;
	const struct sql_query *q = scope ? scope->query : NULL;

	*rel = NULL;
	for (uint32_t i = q ? scope->first : 0; q && i < q->items.n; i++) {
		struct sql_rel *r = q->items.list[i]->rel;
		uint32_t place;
		const struct cl_index *x =
		    r && r->kind == SQL_REL_TABLE
			? find_index(k->b, r->table, 0, &place)
			: NULL;

		if (x && *rel)
			return err_hint(
			    ERR(k->b->arena, ERRCODE_AMBIGUOUS_ALIAS,
				"search() is ambiguous: both \"%s\" and \"%s\" "
				"have a search index",
				(*rel)->name, r->name),
			    "Call search() in a subquery over one of the "
			    "tables, or use match() with a column.");
		if (x) {
			*rel = r;
			*index = x;
		}
	}
	return NULL;
}

/* An indexed column of an open table may have received only numbers so far. */
static struct expr *
field_value(const struct call *k, struct sql_rel *r, uint32_t col)
{
	if (!ex_search_is_text(r->cols[col].type))
		return ex_const(k->b->arena, val_null(EX_TEXT));
	return sql_rel_expr(k->b, k->c->scope->query, r, col, k->position);
}

static struct err *
bind_search(const struct call *k, struct expr *query, struct expr **out)
{
	struct ex_search_field fields[EX_SEARCH_FIELDS_MAX];
	struct ex_search s = {.form = EX_SEARCH_SYNTAX, .fields = fields};
	struct expr *args[EX_SEARCH_FIELDS_MAX + 1] = {query};
	const struct cl_index *x = NULL;
	struct sql_rel *r;

	_Static_assert(CL_INDEX_COLUMNS_MAX <= EX_SEARCH_FIELDS_MAX,
	    "every column of an index can be a field");
	TRY(searched_table(k, &r, &x));
	/* A view does not see the columns that the table has gained since. */
	for (uint32_t place = 0; r && place < x->n_columns; place++)
		for (uint32_t i = 0; i < r->n_cols; i++) {
			if (r->cols[i].id != x->columns[place].column)
				continue;
			TRY(field_of(k->b->arena, x, place,
			    str_c(r->cols[i].name), &fields[s.n_fields++]));
			args[s.n_fields] = field_value(k, r, i);
			break;
		}
	if (!s.n_fields)
		return no_index(k, EX_BOOL, out);
	s.index = x->id;
	return make_match(k, &s, args, out);
}

/* ---- the conditions that score() and highlight() refer to ---- */

/* Those of WHERE and ON that are reached through AND and OR only. */
struct conditions {
	const struct call *k;
	struct expr *list[CONDITIONS_MAX];
	uint32_t n;
	bool index_missing; /* for a search() in a view */
};

static bool
form_named(const struct sql_expr *e, enum ex_search_form *form)
{
	const struct sql_name *name = &e->u.call->name;

	for (*form = 0; *form <= EX_SEARCH_SYNTAX; ++*form)
		if (!strcmp(name->name, ex_search_form_name(*form)))
			return true;
	return false;
}

static struct err *
collect_bound(struct conditions *all, struct expr *e)
{
	struct arena *a = all->k->b->arena;

	TRY(sql_check_stack(a, 0));
	for (uint32_t i = 0;
	     (e->node == EX_AND || e->node == EX_OR) && i < e->n_args; i++)
		TRY(collect_bound(all, e->args[i]));
	all->index_missing |= sql_is_call_of(e, SQL_FN_SEARCH_MISSING);
	if (!sql_is_call_of(e, EX_FN_SEARCH_MATCH) ||
	    !sql_is_call_of(e->args[0], EX_FN_SEARCH_COMPILE) ||
	    e->args[0]->args[0]->node != EX_CONST ||
	    e->args[0]->args[0]->u.con.null)
		return NULL;
	if (all->n == CONDITIONS_MAX)
		return ERR(a, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
		    "%s() can refer to at most %u search conditions",
		    all->k->name, CONDITIONS_MAX);
	all->list[all->n++] = e;
	return NULL;
}

static struct err *
collect_written(struct conditions *all, const struct sql_expr *e)
{
	struct sql_ectx where = {
	    .b = all->k->b, .scope = all->k->c->scope, .clause = "WHERE"};
	enum ex_search_form form;
	struct expr *bound;

	TRY(sql_check_stack(where.b->arena, 0));
	for (uint32_t i = 0;
	     (e->kind == SQL_E_AND || e->kind == SQL_E_OR) && i < e->n_args;
	     i++)
		TRY(collect_written(all, e->args[i]));
	if (e->kind != SQL_E_CALL || e->u.call->form != SQL_CALL_FUNCTION ||
	    !form_named(e, &form))
		return NULL;
	TRY(sql_bind_expr(&where, e, &bound));
	return collect_bound(all, bound);
}

static struct err *
collect_joined(struct conditions *all, const struct sql_join_node *j)
{
	if (!j || j->kind == SQL_FROM_REL)
		return NULL;
	TRY(collect_joined(all, j->left));
	TRY(collect_joined(all, j->right));
	return j->on ? collect_bound(all, j->on) : NULL;
}

static struct err *
collect(struct conditions *all)
{
	const struct call *k = all->k;
	struct sql_query *q = k->c->scope ? k->c->scope->query : NULL;

	TRY(collect_joined(all, q ? q->from : NULL));
	if (q && q->where) {
		TRY(collect_bound(all, q->where));
	} else if (q && q->written_where) {
		const struct sql_expr *where = q->written_where;

		/* A condition cannot refer to its own score. */
		q->written_where = NULL;
		TRY(collect_written(all, where));
		q->written_where = where;
	}
	if (all->n || all->index_missing)
		return NULL;
	return err_hint(ERR(k->b->arena, ERRCODE_INVALID_COLUMN_REFERENCE,
			    "%s() requires a search condition", k->name),
	    "Put match(), match_phrase(), match_prefix() or search() in the "
	    "WHERE or ON clause of the same query, and not under NOT.");
}

/* ---- score() and highlight() ---- */

/* Sets *table to 0 if the condition has no index. */
static struct err *
indexed_table(const struct call *k, const struct expr *match, uint32_t *table)
{
	const struct cl_index *x;
	struct ex_search *s;

	TRY(ex_search_decode(
	    k->b->arena, match->args[0]->args[0]->u.con.u.s, &s));
	x = s->index ? cl_catalog_index(k->b->env->catalog, s->index) : NULL;
	*table = x ? x->table : 0;
	return NULL;
}

static struct err *
bind_score(const struct call *k, struct expr **out)
{
	static const struct ex_func weigh = {.id = SQL_FN_SEARCH_WEIGH,
	    .name = "search_weigh",
	    .ret = EX_BYTEA,
	    .n_args = 1,
	    .strict = true,
	    .volatility = EX_STABLE,
	    .args = {EX_BYTEA},
	    .fn = sql_weigh_search};
	struct conditions all = {.k = k};
	const struct ex_func *plus;
	uint32_t first = 0;

	TRY(collect(&all));
	TRY(ex_find_op(k->b->arena, STR("+"), EX_FLOAT8, EX_FLOAT8, &plus));
	for (uint32_t i = 0; i < all.n; i++) {
		const struct expr *match = all.list[i];
		struct expr *sum[2] = {
		    *out, make_call(k, ex_func(EX_FN_SEARCH_SCORE), match->args,
			      match->n_args)};
		uint32_t table;

		TRY(indexed_table(k, match, &table));
		if (!table)
			return no_index(k, EX_FLOAT8, out);
		if (first && table != first)
			return err_hint(
			    ERR(k->b->arena, ERRCODE_AMBIGUOUS_ALIAS,
				"score() is ambiguous: the query searches more "
				"than one table"),
			    "Compute each table's score in a subquery.");
		first = table;
		sum[1]->args[0] = make_call(k, &weigh, match->args, 1);
		*out = i ? make_call(k, plus, sum, 2) : sum[1];
	}
	return all.index_missing ? no_index(k, EX_FLOAT8, out) : NULL;
}

static struct err *
bind_highlight(const struct call *k, struct expr *const *given, uint32_t n,
    struct expr **out)
{
	static const uint32_t types[] = {EX_TEXT, EX_INT4, EX_TEXT, EX_TEXT};
	struct arena *a = k->b->arena;
	struct conditions all = {.k = k};
	struct expr *args[4 + 2 * CONDITIONS_MAX] = {NULL,
	    ex_const(a, val_int(EX_INT4, HIGHLIGHT_LENGTH)),
	    text_const(k, "<b>"), text_const(k, "</b>")};

	TRY(collect(&all));
	for (uint32_t i = 0; i < n; i++)
		TRY(sql_coerce(
		    k->b, given[i], types[i], -1, EX_ASSIGNMENT, &args[i]));
	n = 4;
	for (uint32_t i = 0; i < all.n; i++) {
		const struct expr *match = all.list[i];
		uint32_t field = 0;

		while (
		    field + 1 < match->n_args &&
		    !ex_equal(match->args[field + 1], without_casts(given[0])))
			field++;
		if (field + 1 == match->n_args)
			continue;
		args[n++] = match->args[0];
		args[n++] = ex_const(a, val_int(EX_INT4, field));
	}
	if (n == 4) {
		args[n++] = ex_const(a, val_null(EX_BYTEA));
		args[n++] = ex_const(a, val_null(EX_INT4));
	}
	*out = make_call(k, ex_func(EX_FN_SEARCH_HIGHLIGHT), args, n);
	return NULL;
}

/* ---- the calls ---- */

/* `pattern` has a t for each text argument and an i for each integer. */
static bool
takes(const char *pattern, struct expr *const *args, uint32_t n)
{
	if (strlen(pattern) != n)
		return false;
	for (uint32_t i = 0; i < n; i++) {
		uint32_t type = args[i]->type;
		bool integer =
		    type == EX_INT2 || type == EX_INT4 || type == EX_INT8;

		if (type != EX_UNKNOWN &&
		    !(pattern[i] == 'i' ? integer : ex_search_is_text(type)))
			return false;
	}
	return true;
}

/* What is computed for stored rows must not change when an index is created. */
static struct err *
check_clause(const struct call *k)
{
	static const char *const refused[] = {"check constraints",
	    "DEFAULT expressions", "column generation expressions",
	    "index expressions", "index predicates"};

	for (size_t i = 0; i < sizeof refused / sizeof *refused; i++)
		if (!strcmp(k->c->clause, refused[i]))
			return ERR(k->b->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
			    "%s() is not allowed in %s", k->name, refused[i]);
	return NULL;
}

struct err *
sql_bind_match(struct sql_ectx *c, const struct sql_expr *e, struct expr **args,
    uint32_t n, struct expr **out)
{
	const struct call k = {c, c->b, e->u.call->name.name, e->position};
	enum ex_search_form form;
	bool condition = form_named(e, &form) &&
			 takes(form == EX_SEARCH_SYNTAX ? "t" : "tt", args, n);
	bool score = !n && !strcmp(k.name, "score");
	bool highlight = !strcmp(k.name, "highlight") &&
			 (takes("t", args, n) || takes("ti", args, n) ||
			     takes("titt", args, n));
	struct err *r;

	*out = NULL;
	if ((!condition && !score && !highlight) || e->u.call->arg_names ||
	    e->u.call->variadic)
		return NULL;
	/* The call may be a cast to a user's type of that name. */
	TRY(sql_bind_type_call(c->b, e, args, n, out));
	if (*out)
		return NULL;
	TRY(sql_check_plain_call(c, e));
	r = check_clause(&k);
	if (!r)
		r = score       ? bind_score(&k, out)
		    : highlight ? bind_highlight(&k, args, n, out)
		    : form == EX_SEARCH_SYNTAX
			? bind_search(&k, args[0], out)
			: bind_match(&k, form, args, out);
	return r ? err_at(r, e->position) : NULL;
}
