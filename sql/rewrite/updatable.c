/* Decides whether one view is automatically updatable, and binds its query. */
#include "cluster/options.h"
#include "sql/ast/columns.h"
#include "sql/bind/column_use.h"
#include "sql/bind/privilege.h"
#include "sql/bind/stored.h"
#include "sql/bind/stored_fields.h"
#include "sql/bind/system_column.h"
#include "sql/partition/tree.h"
#include "sql/rewrite/policy.h"
#include "sql/rewrite/target.h"

#define ALL_EVENTS    (CL_TRIGGER_INSERT | CL_TRIGGER_UPDATE | CL_TRIGGER_DELETE)
#define VIEWS(that)   "Views " that " are not automatically updatable."
#define COLUMNS(that) "View columns that " that " are not updatable."
#define NOT_SINGLE    VIEWS("that do not select from a single table or view")

const struct cl_table *
sql_view_as_table(struct arena *a, const struct cl_view *v)
{
	struct cl_table *t = NEW(a, struct cl_table);

	*t = (struct cl_table){.id = v->id,
	    .schema = v->schema,
	    .owner = v->owner,
	    .name = v->name,
	    .n_columns = v->n_columns,
	    .columns = v->columns,
	    .next_column = v->n_columns + 1};
	return t;
}

uint32_t
sql_instead_events(const struct cl_catalog *c, const struct cl_view *v)
{
	const struct cl_trigger *t;
	uint32_t events = 0;
	size_t at = 0;

	while ((t = cl_trigger_each(c, v->id, &at)))
		if (t->type & CL_TRIGGER_INSTEAD)
			events |= t->type & ALL_EVENTS;
	return events;
}

struct str
sql_view_check_option(const struct cl_view *v)
{
	struct str list = v->options, name, value;

	while (cl_options_next(&list, &name, &value))
		if (str_eq(name, STR("check_option")))
			return value;
	return STR_NONE;
}

/* ---- the query ---- */

static const char *
refusal_of_clauses(const struct sql_select *s)
{
	if (s->distinct || s->distinct_on.n)
		return VIEWS("containing DISTINCT");
	if (s->group.n)
		return VIEWS("containing GROUP BY");
	if (s->having)
		return VIEWS("containing HAVING");
	if (s->kind >= SQL_SELECT_UNION)
		return VIEWS("containing UNION, INTERSECT, or EXCEPT");
	if (s->with)
		return VIEWS("containing WITH");
	if (s->limit || s->offset)
		return VIEWS("containing LIMIT or OFFSET");
	if (s->n_from != 1 || s->from[0]->kind != SQL_FROM_TABLE)
		return NOT_SINGLE;
	return s->from[0]->u.table.sample ? VIEWS("containing TABLESAMPLE")
					  : NULL;
}

/* Leaves *q NULL unless the item is a table or view that can be changed. */
static struct err *
bind_below(struct sql_bind *b, const struct sql_from *f,
    struct sql_view_query *out, struct sql_query **q)
{
	const struct sql_name *name = &f->u.table.name;
	const struct cl_object *o;
	const struct cl_table *t;
	struct sql_alias alias;

	*q = NULL;
	if (sql_find_virtual(b->arena, b->env, name))
		return NULL;
	TRY(sql_find_relation(b->arena, b->env, name, &o));
	if (o->kind != CL_VIEW && (o->kind != CL_TABLE || o->u.table.query))
		return NULL;
	t = o->kind == CL_VIEW ? sql_view_as_table(b->arena, &o->u.view)
			       : &o->u.table;
	TRY(sql_stored_row_query(
	    b, sql_stored_table(b->env, name, t), f->alias.name, q));
	if (o->kind == CL_TABLE)
		sql_system_reserve(b, *q);
	/* For tableoid. */
	if (!f->u.table.only && cl_has_inheritors(b->env->catalog, t))
		(*q)->rels[0]->table =
		    sql_hierarchy_of(b->arena, (*q)->rels[0]->table);
	out->below = o;
	out->only = f->u.table.only;
	out->need = (*q)->rels[0]->need = sql_bind_need(b, o->kind, o->id, 0);
	alias = sql_remaining_alias(b, (*q)->rels[0], f->alias);
	for (uint32_t i = 0; i < alias.n_columns; i++)
		(*q)->items.list[0]->cols[i].name = alias.columns[i];
	return NULL;
}

static const char *
refusal_of_outputs(const struct sql_query *q)
{
	if (q->grouped || q->n_aggs)
		return VIEWS("that return aggregate functions");
	if (q->windows && q->windows->n_calls)
		return VIEWS("that return window functions");
	for (uint32_t i = 0; i < q->n_outs; i++)
		if (sql_expr_returns_set(q->outs[i].expr))
			return VIEWS("that return set-returning functions");
	return NULL;
}

/* A bare name that is no column is a whole row or a system column. */
static const char *
refusal_of_column(const struct sql_select *s, const struct cl_table *t,
    const struct sql_out *o)
{
	if (o->expr->node == EX_COLUMN && o->expr->u.col < t->n_columns)
		return NULL;
	for (uint32_t i = 0; i < s->targets.n; i++)
		if (s->targets.items[i].expr->kind == SQL_E_COLUMN &&
		    s->targets.items[i].expr->position == o->position)
			return ex_type_is_record(o->expr->type)
				   ? COLUMNS("return whole-row references")
				   : COLUMNS("refer to system columns");
	return COLUMNS("are not columns of their base relation");
}

/* Binds the outputs again, with a virtual column as a plain one. Only names
 * matter for that, so any other output becomes a NULL. */
static struct err *
bind_unexpanded(
    struct sql_ectx *c, const struct sql_select *s, struct sql_out **outs)
{
	struct arena *a = c->b->arena;
	struct sql_rel *r = c->scope->query->rels[0];
	struct sql_rel_col *cols = r->cols;
	struct sql_targets names = s->targets;
	bool any = false;
	struct err *e;
	uint32_t n;

	for (uint32_t i = 0; i < r->n_cols; i++)
		any |= cols[i].virtual != NULL;
	if (!any || !names.n)
		return NULL;
	names.items = arena_dup(a, names.items, names.n * sizeof *names.items);
	for (uint32_t i = 0; i < names.n; i++)
		if (names.items[i].expr->kind != SQL_E_COLUMN &&
		    !sql_expr_has_star(a, names.items[i].expr))
			names.items[i].expr =
			    arena_dup(a, &(struct sql_expr){.kind = SQL_E_NULL},
				sizeof(struct sql_expr));
	r->cols = arena_dup(a, cols, r->n_cols * sizeof *cols);
	for (uint32_t i = 0; i < r->n_cols; i++)
		r->cols[i].virtual = NULL;
	e = sql_bind_targets(c, &names, outs, &n);
	r->cols = cols;
	return e;
}

/* A column of an open table may have changed its type; the view's has not. */
static struct err *
list_columns(struct sql_ectx *ec, const struct cl_view *v,
    const struct sql_select *s, struct sql_view_query *out)
{
	struct sql_bind *b = ec->b;
	const struct sql_query *q = ec->scope->query;
	const struct cl_table *t = q->rels[0]->table;
	struct sql_out *plain = q->outs;

	TRY(bind_unexpanded(ec, s, &plain));
	out->columns = NEW_N(b->arena, struct sql_view_column, q->n_outs + 1);
	for (uint32_t i = 0; i < v->n_columns; i++) {
		struct sql_view_column *c = &out->columns[i];

		c->expr = q->outs[i].expr;
		if (plain[i].expr->node != EX_COLUMN)
			plain[i] = q->outs[i];
		c->refusal = refusal_of_column(s, t, &plain[i]);
		c->below = c->refusal ? 0 : plain[i].expr->u.col;
		if (c->expr->type != v->columns[i].type)
			TRY(sql_coerce(b, c->expr, v->columns[i].type,
			    v->columns[i].typmod, EX_EXPLICIT, &c->expr));
	}
	return NULL;
}

/* ORDER BY is bound only for the aggregates and windows that it may have. */
static struct err *
bind_query(struct sql_bind *b, const struct cl_view *v,
    const struct sql_select *s, struct sql_view_query *out)
{
	struct sql_scope scope = {0};
	struct sql_ectx c = {.b = b,
	    .scope = &scope,
	    .clause = "SELECT",
	    .aggs = true,
	    .windows = true,
	    .sets = true};
	struct sql_query *q;

	out->refusal = refusal_of_clauses(s);
	if (out->refusal)
		return NULL;
	TRY(bind_below(b, s->from[0], out, &q));
	out->refusal = NOT_SINGLE;
	if (!q)
		return NULL;
	scope.query = q;
	q->written_where = s->where;
	TRY(sql_declare_windows(b, q, s));
	TRY(sql_bind_targets(&c, &s->targets, &q->outs, &q->n_outs));
	q->n_visible = q->n_outs;
	if (q->n_visible != v->n_columns)
		return ERR(b->arena, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
		    "the query of view \"%.*s\" no longer returns the view's "
		    "columns",
		    STR_FMT(v->name));
	TRY(sql_bind_order(&c, q, s));
	out->refusal = refusal_of_outputs(q);
	if (out->refusal)
		return NULL;
	TRY(list_columns(&c, v, s, out));
	if (!s->where)
		return NULL;
	c = (struct sql_ectx){.b = b, .scope = &scope, .clause = "WHERE"};
	TRY(sql_bind_expr(&c, s->where, &out->where));
	return sql_coerce_bool(b, out->where, "WHERE", &out->where);
}

struct err *
sql_bind_view_query(
    struct sql_bind *b, const struct cl_view *v, struct sql_view_query *out)
{
	struct sql_env *own =
	    sql_relation_env(b->arena, b->env, v->schema, &v->definition);
	const struct sql_ctes *ctes = b->ctes;
	const struct sql_env *env = b->env;
	uint32_t definer = b->definer;
	struct sql_stmt *stmts;
	struct err *e;
	size_t n;

	*out = (struct sql_view_query){0};
	TRY(sql_parse(b->arena, v->definition.text, &stmts, &n));
	if (n != 1 || stmts[0].kind != SQL_STMT_CREATE_VIEW)
		return ERR(b->arena, ERRCODE_DATA_CORRUPTED,
		    "malformed definition of view \"%.*s\"", STR_FMT(v->name));
	own->stored->view = v->id;
	b->env = own;
	b->ctes = NULL;
	b->definer = sql_view_definer(env->catalog, v);
	e = bind_query(b, v, stmts[0].u.create_view->query, out);
	b->definer = definer;
	b->ctes = ctes;
	b->env = env;
	if (e)
		e->position = 0;
	return e;
}

/* ---- questions ---- */

/* A probe for no column keeps policies out of the answer. */
static struct err *
inspect(struct arena *a, const struct sql_env *env, const struct cl_view *v,
    struct sql_view_query *out)
{
	static const struct cl_stored_sql none;
	struct sql_bind b = {.arena = a, .env = sql_stored_env(a, env, &none)};

	(void)sql_collect_columns(a, b.env);
	return sql_bind_view_query(&b, v, out);
}

const struct cl_object *
sql_view_below(
    struct arena *a, const struct sql_env *env, const struct cl_view *v)
{
	struct sql_view_query q;

	return inspect(a, env, v, &q) || q.refusal ? NULL : q.below;
}

struct err *
sql_view_refusal(struct arena *a, const struct sql_env *env,
    const struct cl_view *v, const char **out)
{
	struct sql_view_query q;

	TRY(inspect(a, env, v, &q));
	*out = q.refusal ? q.refusal : VIEWS("that have no updatable columns");
	for (uint32_t i = 0; !q.refusal && i < v->n_columns; i++)
		if (!q.columns[i].refusal)
			*out = NULL;
	return NULL;
}

/* Follows the wanted columns of a view, by position, to the relation below.
 * Returns NULL if none of them is updatable. */
static bool *
follow(struct arena *a, const struct cl_view *v, const struct sql_view_query *q,
    const bool *wanted)
{
	bool *below = NEW_N(a, bool,
	    (q->below->kind == CL_VIEW ? q->below->u.view.n_columns
				       : q->below->u.table.n_columns) +
		1);
	bool any = false;

	for (uint32_t i = 0; wanted && i < v->n_columns; i++)
		if (wanted[i] && !q->columns[i].refusal)
			any = below[q->columns[i].below] = true;
	return any ? below : NULL;
}

static uint32_t
replaced_events(const struct cl_catalog *c, const struct cl_view *v)
{
	const struct cl_rule *r;
	uint32_t events = 0;

	for (size_t at = 0; (r = cl_rule_each(c, v->id, &at));)
		if (r->instead && !r->conditional)
			events |= r->event;
	return events;
}

uint32_t
sql_updatable_events(struct arena *a, const struct sql_env *env,
    const struct cl_object *o, uint32_t column, bool triggers)
{
	uint32_t n = o->kind == CL_VIEW ? o->u.view.n_columns : 0, events = 0;
	uint32_t possible = ALL_EVENTS;
	bool *wanted = NEW_N(a, bool, n + 1);

	for (uint32_t i = 0; i < n; i++)
		wanted[i] = !column || column == i + 1;
	for (int depth = 0; o->kind == CL_VIEW; depth++) {
		const struct cl_view *v = &o->u.view;
		struct sql_view_query q;

		events |= possible & replaced_events(env->catalog, v);
		if (triggers)
			events |=
			    possible & sql_instead_events(env->catalog, v);
		if (depth == SQL_QUERY_DEPTH_MAX || inspect(a, env, v, &q) ||
		    q.refusal)
			return events;
		wanted = follow(a, v, &q, wanted);
		if (!wanted)
			possible = CL_TRIGGER_DELETE;
		o = q.below;
	}
	if (o->kind != CL_TABLE || o->u.table.query)
		return events;
	return events | possible;
}
