/* The kinds of stored SQL: each is bound as it is for use, and then printed. */
#include "sql/bind/check.h"
#include "sql/bind/domain_input.h"
#include "sql/bind/stored.h"
#include "sql/print/print_int.h"
#include "sql/print/print_invalid.h"
#include "sql/rewrite/policy.h"
#include "sql/routine/trigger_bind.h"

struct sql_printer
sql_print_start(const struct sql_print *how, const struct cl_stored_sql *stored)
{
	struct arena *a = arena_new(how->arena, "print");
	struct sql_env *session = arena_dup(a, how->env, sizeof *session);
	struct sql_printer p = {.arena = a,
	    .session = session,
	    .pretty = how->pretty,
	    .items = map_new(a)};

	/* Definitions are public, also those of views over others' views. */
	session->role = 0;
	p.bind = (struct sql_bind){
	    .arena = a, .env = sql_stored_env(a, session, stored)};
	p.trace = sql_trace_start(a, p.bind.env);
	return p;
}

struct err *
sql_print_finish(const struct sql_print *how, struct sql_printer *p,
    struct err *e, struct str *text)
{
	if (e) {
		e = err_copy(how->arena, e);
		e->position = 0;
	}
	*text = e ? STR_NONE : arena_str(how->arena, *text);
	arena_free(p->arena);
	return e;
}

/* ---- expressions ---- */

struct expression {
	struct cl_stored_sql sql;
	const struct cl_table *table; /* NULL: it reads no columns */
	/* The type of the column that takes the value, or 0. */
	struct sql_traced_type target;
	bool as_key;
	bool of_policy;
	bool of_trigger; /* it reads OLD and NEW */
};

/* The implicit cast to the column's type is not shown, but it leaves its
 * parentheses. */
static struct sql_phrase *
assigned(struct sql_printer *p, struct sql_phrase *x, struct sql_traced_type to)
{
	if (x->untyped && to.type == EX_INTERVAL && !to.domain)
		return sql_print_cast(p, x, to);
	x = sql_print_settled(p, x, to.type);
	if (x->fields && x->value.type == EX_RECORD && to.type != EX_RECORD &&
	    ex_type_is_record(to.type))
		return sql_print_coerced(p, x, to.type)->unlabeled;
	if (x->value.type == to.type && x->value.domain == to.domain &&
	    (to.typmod < 0 || x->value.typmod == to.typmod))
		return x;
	return sql_phrase_operand(p, x, SQL_FORM_CAST, 0);
}

static struct err *
print_expression(
    struct sql_printer *p, const struct expression *e, struct str *out)
{
	struct sql_scope scope = {0};
	struct sql_ectx c = {
	    .b = &p->bind, .scope = &scope, .clause = "stored expressions"};
	const struct sql_expr *tree;
	struct sql_phrase *x;
	struct expr *bound;

	p->table = e->table;
	p->of_trigger = e->of_trigger;
	if (e->of_trigger)
		TRY(sql_when_query(&p->bind, e->table, &e->sql, &scope.query));
	else if (e->of_policy)
		TRY(sql_policy_query(&p->bind, e->table, &scope.query));
	else if (e->table)
		TRY(sql_query_of_table(&p->bind, e->table, NULL, &scope.query));
	else
		scope.query = NEW(p->arena, struct sql_query);
	TRY(sql_stored_expr(p->arena, e->sql.text, &tree));
	TRY(sql_bind_expr(&c, tree, &bound));
	sql_domain_input(&p->bind, bound, e->target.domain);
	if (e->of_policy)
		sql_print_policy_scope(p, scope.query);
	x = sql_print_expr(p, tree);
	x = e->target.type ? assigned(p, x, e->target)
			   : sql_print_settled(p, x, EX_TEXT);
	/* CREATE INDEX takes a call without parentheses. */
	if (e->as_key && x->form != SQL_FORM_CALL)
		x = sql_phrase(p, SQL_FORM_ATOM, "(%p)", x);
	return sql_phrase_text(p, x, out);
}

static struct err *
print(const struct sql_print *how, const struct expression *e, struct str *out)
{
	struct sql_printer p = sql_print_start(how, &e->sql);
	struct err *r =
	    sql_print_finish(how, &p, print_expression(&p, e, out), out);

	if (!r || e->sql.timezone.len)
		return r;
	/* A default or index may have names without notes, such as a regclass
	 * literal. The session's search path resolves those. */
	p = sql_print_start(how, &(struct cl_stored_sql){0});
	p.bind.env->stored->recording = true;
	return sql_print_finish(how, &p, print_expression(&p, e, out), out);
}

struct err *
sql_print_default(const struct sql_print *how, const struct cl_table *t,
    const struct cl_column *column, struct str *out)
{
	struct expression e = {.sql = {.text = column->default_sql,
				   .n_references = column->n_default_types,
				   .references = column->default_types},
	    .target = {column->type, column->typmod, column->domain, NULL}};

	*out = STR_NONE;
	if (column->generated) {
		e.sql = *column->generated;
		e.table = t;
	}
	return e.sql.text.len ? print(how, &e, out) : NULL;
}

struct err *
sql_print_check(const struct sql_print *how, const struct cl_table *t,
    const struct cl_check *check, struct str *out)
{
	struct expression e = {.sql = check->condition,
	    .table = t,
	    .target = {.type = EX_BOOL, .typmod = -1}};

	return print(how, &e, out);
}

struct err *
sql_print_when(const struct sql_print *how, const struct cl_table *t,
    const struct cl_stored_sql *when, struct str *out)
{
	struct expression e = {.sql = *when,
	    .table = t,
	    .target = {.type = EX_BOOL, .typmod = -1},
	    .of_trigger = true};

	return print(how, &e, out);
}

struct err *
sql_print_policy(const struct sql_print *how, const struct cl_table *t,
    const struct cl_stored_sql *condition, struct str *out)
{
	struct expression e = {.sql = *condition,
	    .table = t,
	    .target = {.type = EX_BOOL, .typmod = -1},
	    .of_policy = true};

	return sql_print_invalid_policy(
	    how, t, condition, print(how, &e, out), out);
}

static struct expression
of_index(const struct cl_table *t, const struct cl_index *x, struct str text)
{
	return (struct expression){.sql = {.text = text,
				       .n_references = x->n_references,
				       .references = x->references},
	    .table = t};
}

struct err *
sql_print_index_key(const struct sql_print *how, const struct cl_table *t,
    const struct cl_index *x, uint32_t i, bool as_key, struct str *out)
{
	struct expression e = of_index(t, x, x->columns[i].expr_sql);

	e.as_key = as_key;
	return print(how, &e, out);
}

struct err *
sql_print_index_predicate(const struct sql_print *how, const struct cl_table *t,
    const struct cl_index *x, struct str *out)
{
	struct expression e = of_index(t, x, x->where_sql);

	e.target = (struct sql_traced_type){.type = EX_BOOL, .typmod = -1};
	return print(how, &e, out);
}

/* ---- views ---- */

static struct err *
bind_view(struct sql_printer *p, const struct cl_view *v,
    const struct sql_select **query)
{
	struct sql_stmt *stmts;
	struct sql_query *q;
	size_t n;

	TRY(sql_parse(p->arena, v->definition.text, &stmts, &n));
	if (n != 1 || stmts[0].kind != SQL_STMT_CREATE_VIEW)
		return ERR(p->arena, ERRCODE_DATA_CORRUPTED,
		    "malformed definition of view \"%.*s\"", STR_FMT(v->name));
	*query = stmts[0].u.create_view->query;
	p->bind.env->stored->view = v->id;
	TRY(sql_bind_select(&p->bind, NULL, *query, &q));
	if (q->n_visible == v->n_columns)
		return NULL;
	return ERR(p->arena, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
	    "the query of view \"%.*s\" no longer returns the view's columns",
	    STR_FMT(v->name));
}

/* VALUES has no place for the names of its columns. */
static bool
names_columns(const struct sql_select *s, const struct cl_view *v)
{
	while (s->kind >= SQL_SELECT_UNION)
		s = s->left;
	for (uint32_t i = 0; s->kind == SQL_SELECT_VALUES && i < v->n_columns;
	     i++) {
		struct str name = v->columns[i].name;
		uint64_t number;

		if (!str_has_prefix(name, STR("column")) ||
		    !str_u64(str_skip(name, 6), &number) || number != i + 1)
			return false;
	}
	return true;
}

/* A column of an open table may have changed its type; the view's has not. */
static bool
keeps_types(const struct sql_query *q, const struct cl_view *v)
{
	for (uint32_t i = 0; i < v->n_columns; i++)
		if (q->outs[i].expr->type != v->columns[i].type)
			return false;
	return true;
}

/* Wraps the query in one that has the view's column names and types. */
static struct sql_phrase *
with_columns(struct sql_printer *p, struct sql_phrase *query,
    const struct sql_query *q, const struct cl_view *v)
{
	struct sql_phrase *x = sql_phrase(p, SQL_FORM_ATOM, " SELECT ");
	struct sql_phrases names = {0};

	for (uint32_t i = 0; i < v->n_columns; i++) {
		sql_phrases_add(p, &names,
		    sql_phrase(p, SQL_FORM_ATOM, "%i",
			arena_cstr(p->arena, v->columns[i].name)));
		sql_phrase_add(
		    p, x, i ? ",\n    v.%p" : "v.%p", names.items[i]);
		if (q->outs[i].expr->type != v->columns[i].type)
			sql_phrase_add(p, x, "::%s AS %p",
			    sql_print_type(p->arena, v->columns[i].type,
				v->columns[i].typmod),
			    names.items[i]);
	}
	sql_phrase_add(
	    p, x, "\n   FROM (%p) v(%l)", query, names.items, names.n);
	return x;
}

static struct err *
print_view(struct sql_printer *p, const struct cl_view *v,
    const struct sql_select *query, struct str *out)
{
	const struct sql_query *q;
	struct sql_phrase *x;

	x = sql_print_query(p, query,
	    (struct sql_wanted){.columns = v->columns, .is_view = true});
	q = sql_traced_query(p->trace, query);
	if (!names_columns(query, v) || !keeps_types(q, v))
		x = with_columns(p, x, q, v);
	return sql_phrase_text(p, sql_phrase(p, SQL_FORM_ATOM, "%p;", x), out);
}

struct err *
sql_print_view(
    const struct sql_print *how, const struct cl_view *v, struct str *out)
{
	return sql_print_view_wrapped(how, v, 0, out);
}

struct err *
sql_print_view_wrapped(const struct sql_print *how, const struct cl_view *v,
    int32_t width, struct str *out)
{
	struct sql_printer p = sql_print_start(how, &v->definition);
	const struct sql_select *query = NULL;
	struct err *e = bind_view(&p, v, &query);

	if (e)
		return sql_print_invalid_view(
		    how, v, sql_print_finish(how, &p, e, out), out);
	p.width = width;
	return sql_print_finish(how, &p, print_view(&p, v, query, out), out);
}

/* ---- the columns that a text reads ---- */

/* Lists them unless binding has failed with `e`, and frees the printer. */
static struct err *
list_usage(const struct sql_print *how, struct sql_printer *p, struct err *e,
    const struct sql_column_uses *uses, struct sql_column_use **out,
    uint32_t *n)
{
	struct str none = STR_NONE;

	*n = e ? 0 : uses->n_named;
	*out =
	    *n ? arena_dup(how->arena, uses->named, *n * sizeof **out) : NULL;
	return sql_print_finish(how, p, e, &none);
}

struct err *
sql_view_usage(const struct sql_print *how, const struct cl_view *v,
    struct sql_column_use **out, uint32_t *n)
{
	struct sql_printer p = sql_print_start(how, &v->definition);
	struct sql_column_uses *uses = sql_collect_columns(p.arena, p.bind.env);
	struct err *e = sql_view_text_bind(&p.bind, v->definition.text);

	e = list_usage(how, &p, e, uses, out, n);
	/* The placeholder of an invalid view reads no columns. */
	return sql_view_is_invalid(how, v, e) ? NULL : e;
}

struct err *
sql_view_keys(const struct sql_print *how, const struct cl_view *v,
    uint32_t **out, uint32_t *n)
{
	struct sql_printer p = sql_print_start(how, &v->definition);
	const struct sql_select *query;
	struct err *e = bind_view(&p, v, &query);
	struct map *seen = map_new(p.arena);
	struct str key, none = STR_NONE;
	uint32_t cap = 0;
	size_t at = 0;
	void *next;

	*out = NULL;
	*n = 0;
	while (!e && map_next(p.trace->queries, &at, &key, &next)) {
		const struct sql_query *q = next;

		for (uint32_t i = q->n_groups - q->n_dependent; i < q->n_groups;
		     i++) {
			const struct sql_rel_col *col;
			const struct sql_rel *r;

			if (!sql_query_column(
				q, q->groups[i]->u.col, &r, &col) ||
			    !r->table || map_get(seen, MAP_KEY(&r->table->id)))
				continue;
			map_put(seen, MAP_KEY(&r->table->id), seen);
			*out = arena_more(
			    how->arena, *out, *n, &cap, sizeof **out);
			(*out)[(*n)++] = r->table->id;
		}
	}
	return sql_print_finish(how, &p, e, &none);
}

struct err *
sql_expression_usage(const struct sql_print *how, const struct cl_table *t,
    const struct cl_stored_sql *sql, struct sql_column_use **out, uint32_t *n)
{
	struct expression e = {.sql = *sql, .table = t};
	struct sql_printer p = sql_print_start(how, sql);
	struct sql_column_uses *uses = sql_collect_columns(p.arena, p.bind.env);
	struct str text;

	return list_usage(
	    how, &p, print_expression(&p, &e, &text), uses, out, n);
}
