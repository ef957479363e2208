#include "sql/define/definition.h"

#include "cluster/catalog_kind.h"
#include "sql/bind/canonical.h"
#include "sql/bind/check.h"
#include "sql/bind/modify/rule.h"
#include "sql/bind/stored.h"
#include "sql/bind/stored_fields.h"
#include "sql/bind/trace.h"
#include "sql/bind/user_type.h"
#include "sql/print/print.h"
#include "sql/rewrite/policy.h"
#include "sql/routine/call.h"
#include "sql/routine/resolve.h"
#include "sql/routine/trigger_bind.h"

/* ---- binding ---- */

struct binding {
	struct sql_bind b;
	const struct cl_definition *d;
	struct cl_stored_sql sql;
	const struct cl_object *subject;
	const struct sql_expr *tree; /* of an expression, once it is bound */
};

static struct sql_env *
unprivileged(struct arena *a, const struct sql_env *env)
{
	struct sql_env *copy = arena_dup(a, env, sizeof *env);

	copy->role = 0;
	copy->stored = NULL;
	return copy;
}

static struct binding
start(struct arena *a, const struct sql_env *env, const struct cl_definition *d)
{
	struct binding x = {.b.arena = a,
	    .d = d,
	    .sql = cl_definition_sql(d),
	    .subject = cl_definition_subject(env->catalog, d->of)};

	env = unprivileged(a, env);
	if (d->kind == CL_DEF_BODY) {
		struct sql_body *body = NEW(a, struct sql_body);

		body->callable = sql_callable_plain(a, env, &d->of->u.routine);
		x.b.env = sql_body_env(a, env, body);
	} else {
		x.b.env = sql_stored_env(a, env, &x.sql);
	}
	(void)sql_trace_start(a, x.b.env);
	return x;
}

static struct err *
bind_body(struct sql_bind *b)
{
	const struct cl_routine *f = b->env->body->callable->routine;
	uint32_t *types = NEW_N(b->arena, uint32_t, f->n_args + 1), n_types = 0;
	struct sql_prepared *prepared;
	struct sql_stmt *stmts;
	size_t n;

	for (uint32_t i = 0; i < f->n_args; i++)
		if (cl_arg_is_input(&f->args[i]))
			types[n_types++] = f->args[i].type;
	TRY(sql_body_parse(b->arena, f, &stmts, &n));
	for (size_t i = 0; i < n; i++)
		TRY(sql_prepare(
		    b->arena, b->env, &stmts[i], types, n_types, &prepared));
	return NULL;
}

static struct err *
open_scope(struct binding *x, struct sql_query **q)
{
	const struct cl_object *o = x->subject;
	struct sql_bind *b = &x->b;

	if (!o)
		return ERR(b->arena, ERRCODE_UNDEFINED_TABLE,
		    "the table of a definition does not exist");
	switch (x->d->kind) {
	case CL_DEF_VALUE:
		*q = NEW(b->arena, struct sql_query);
		return NULL;
	case CL_DEF_DOMAIN:
		return sql_query_of_table(
		    b, sql_domain_table(b->arena, &o->u.type.base), NULL, q);
	case CL_DEF_WHEN:
		return sql_when_query(
		    b, sql_trigger_relation(b->arena, o), &x->sql, q);
	case CL_DEF_POLICY:
		return sql_policy_query(b, &o->u.table, q);
	default:
		return sql_query_of_table(b, &o->u.table, NULL, q);
	}
}

static struct err *
bind_expression(struct binding *x)
{
	struct sql_bind *b = &x->b;
	uint32_t type = sql_type_declared(b->env->catalog, x->d->type).type;
	struct sql_scope scope = {0};
	struct sql_ectx c = {.b = b, .scope = &scope, .clause = "definitions"};
	struct expr *e;

	TRY(open_scope(x, &scope.query));
	TRY(sql_stored_expr(b->arena, x->sql.text, &x->tree));
	if (x->d->kind == CL_DEF_KEY) {
		for (uint32_t i = 0; i < x->tree->n_args; i++)
			TRY(sql_bind_expr(&c, x->tree->args[i], &e));
		return NULL;
	}
	TRY(sql_bind_expr(&c, x->tree, &e));
	/* A bare literal or row gets its meaning from the assignment. */
	if (!type || type == EX_ANY || ex_type_is_polymorphic(type) ||
	    (e->type != EX_UNKNOWN && e->type != EX_RECORD))
		return NULL;
	return sql_coerce(b, e, type, -1, EX_ASSIGNMENT, &e);
}

static struct err *
bind_rule(struct binding *x)
{
	struct cl_rule stored = x->d->of->u.rule;
	struct sql_rule r;

	stored.definition = x->sql;
	return sql_bind_stored_rule(&x->b, &stored, &r);
}

static struct err *
bind(struct binding *x)
{
	if (x->d->kind == CL_DEF_RULE)
		return bind_rule(x);
	if (x->d->kind == CL_DEF_BODY)
		return bind_body(&x->b);
	return x->d->kind == CL_DEF_QUERY
		   ? sql_view_text_bind(&x->b, x->sql.text)
		   : bind_expression(x);
}

bool
sql_definition_is_invalid(const struct err *e)
{
	static const char *const classes[] = {
	    "0A", "22", "23", "3F", "42", "54", "55000", "XX001"};

	for (size_t i = 0; e && i < sizeof classes / sizeof *classes; i++)
		if (str_has_prefix(str_c(e->sqlstate), str_c(classes[i])))
			return true;
	return false;
}

struct err *
sql_definition_check(
    struct arena *a, const struct sql_env *env, const struct cl_definition *d)
{
	struct arena *own = arena_new(a, "definition");
	struct binding x = start(own, env, d);
	struct err *e;

	x.b.env->stored->skips_constants = true;
	e = bind(&x);
	if (e)
		e = err_copy(a, e);
	arena_free(own);
	return e;
}

/* ---- dependencies ---- */

static bool
may_use(struct arena *a, const struct cl_catalog *catalog,
    const struct cl_definition *d, const struct cl_object *of,
    const struct cl_column *c)
{
	const struct cl_object *subject = cl_definition_subject(catalog, d->of);
	const struct cl_reference *r =
	    sql_noted_fields(*d->references, *d->n_references, of);

	for (uint32_t i = 0; r && i < r->n_columns; i++)
		if (r->columns[i].id == c->id)
			return true;
	return cl_definition_follows_names(d) && subject &&
	       subject->id == of->id && sql_text_names(a, *d->text, c->name);
}

const uint8_t *
sql_definition_uses(struct arena *a, const struct sql_env *env,
    const struct cl_definition *d, const struct cl_object *of)
{
	uint32_t n;
	const struct cl_column *columns = cl_object_columns(of, &n);
	uint8_t *out = NEW_N(a, uint8_t, n + 1);
	struct arena *own = arena_new(a, "definition");
	const struct sql_column_uses *uses = NULL;

	if (env->ex) {
		struct binding x = start(own, env, d);

		x.b.env->stored->skips_constants = true;
		uses = sql_collect_columns(own, x.b.env);
		uses = bind(&x) ? NULL : uses;
	}
	for (uint32_t i = 0; i < n; i++)
		if (uses)
			out[i] = sql_column_use(uses, of->id, columns[i].id);
		else if (may_use(own, env->catalog, d, of, &columns[i]))
			out[i] = SQL_USE_ANY;
	arena_free(own);
	return out;
}

/* ---- names ---- */

bool
sql_same_definition(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, const struct cl_stored_sql *x,
    const struct cl_stored_sql *y)
{
	const struct sql_print how = {a, env, false};
	struct cl_check checks[2] = {{.condition = *x}, {.condition = *x}};
	struct str shown[2];

	/* Both take the settings of x, so that 'now' equals 'now'. */
	checks[1].condition.text = y->text;
	checks[1].condition.references = y->references;
	checks[1].condition.n_references = y->n_references;
	for (int i = 0; i < 2; i++)
		if (sql_print_check(&how, t, &checks[i], &shown[i]))
			return str_eq(x->text, y->text);
	return str_eq(shown[0], shown[1]);
}

/* Binds the definition, and writes it with the names of `to`. */
static struct err *
restate(struct arena *a, const struct sql_env *env,
    const struct cl_definition *d, const struct cl_table *to, struct str *text)
{
	struct binding x = start(a, env, d);
	const struct sql_expr *tree;

	x.b.env->stored->skips_constants = true;
	*text = x.sql.text;
	if (!cl_definition_follows_names(d))
		return NULL;
	TRY(bind(&x));
	tree =
	    sql_canonical_traced(&x.b, x.tree, to ? to : &x.subject->u.table);
	if (!sql_expr_equal(tree, x.tree))
		*text = str_c(sql_deparse(a, tree));
	return NULL;
}

struct err *
sql_definitions_rename(struct arena *a, const struct sql_env *env,
    struct cl_object *o, const struct cl_table *to, bool *changed)
{
	*changed = false;
	for (const struct cl_definition *d = cl_definitions(a, o); d;
	     d = d->next) {
		struct cl_stored_sql sql = cl_definition_sql(d);
		struct err *e = restate(a, env, d, to, &sql.text);

		if (e && !sql_definition_is_invalid(e))
			return e;
		*changed |= !str_eq(sql.text, *d->text);
		cl_definition_set(d, sql);
	}
	return NULL;
}

/* Binds the definition, and stores it with the notes that it lacked. */
static struct err *
complete(struct binding *x)
{
	struct sql_stored_names *s = x->b.env->stored;

	s->converting = true;
	s->references = s->n ? arena_dup(s->arena, s->references,
				   s->n * sizeof *s->references)
			     : NULL;
	s->cap = s->n;
	TRY(bind(x));
	x->sql.references = s->references;
	x->sql.n_references = s->n;
	cl_definition_set(x->d, x->sql);
	return NULL;
}

struct err *
sql_definition_convert(
    struct arena *a, const struct sql_env *env, const struct cl_definition *d)
{
	struct binding x = start(a, env, d);

	TRY(restate(a, env, d, NULL, &x.sql.text));
	return complete(&x);
}

/* ---- types ---- */

struct retyping {
	struct sql_print print;
	const struct cl_table *from, *to;
};

static bool
is_retyped(const struct retyping *r, const struct cl_definition *d)
{
	for (uint32_t i = 0; i < r->from->n_columns; i++) {
		const struct cl_column *was = &r->from->columns[i];
		const struct cl_column *is = cl_table_column_id(r->to, was->id);

		if (is &&
		    (is->type != was->type || is->domain != was->domain) &&
		    sql_text_names(r->print.arena, *d->text, was->name))
			return true;
	}
	return false;
}

/* The printed text spells out the types. Binding it takes notes in `env`. */
static struct err *
spell_out(const struct retyping *r, const struct sql_env *env,
    const struct cl_definition *d, struct str *text)
{
	const struct cl_check old = {.condition = cl_definition_sql(d)};
	struct sql_bind b = {.arena = r->print.arena, .env = env};
	struct sql_scope scope = {0};
	struct sql_ectx c = {.b = &b, .scope = &scope, .clause = "definitions"};
	const struct sql_expr *tree;
	struct expr *bound;

	TRY(sql_print_check(&r->print, r->from, &old, text));
	TRY(sql_stored_expr(b.arena, *text, &tree));
	*text = str_c(sql_deparse(b.arena, tree));
	TRY(sql_query_of_table(&b, r->to, NULL, &scope.query));
	return sql_bind_expr(&c, tree, &bound);
}

/* Notes what the literals mean as values of the new types, such as labels. The
 * caller's own binding reports an error. */
static void
read_again(const struct retyping *r, const struct cl_definition *d)
{
	const struct cl_object table = {
	    .kind = CL_TABLE, .id = r->to->id, .u.table = *r->to};
	struct binding x = start(r->print.arena, r->print.env, d);

	x.subject = &table;
	(void)complete(&x);
}

/* The definitions from `first` up to `end` share their references, so either
 * all of them change or none. */
static struct err *
retype(const struct retyping *r, const struct cl_definition *first,
    const struct cl_definition *end)
{
	const struct sql_env *env =
	    sql_recording_env(r->print.arena, r->print.env);
	struct str texts[CL_INDEX_COLUMNS_MAX + 1];
	const struct cl_definition *d = first;
	struct err *e = NULL;
	uint32_t i = 0;

	while (d != end && !is_retyped(r, d))
		d = d->next;
	if (d == end)
		return NULL;
	env->stored->bare = !first->settings;
	for (d = first; !e && d != end; d = d->next)
		e = spell_out(r, env, d, &texts[i++]);
	if (e && !sql_definition_is_invalid(e))
		return e;
	for (d = first, i = 0; d != end; d = d->next)
		if (e)
			read_again(r, d);
		else
			cl_definition_set(d, sql_recorded(env, texts[i++]));
	return NULL;
}

struct err *
sql_definitions_retype(struct arena *a, const struct sql_env *env,
    struct cl_object *o, const struct cl_table *from, const struct cl_table *to)
{
	struct ex_env *ex = arena_dup(a, env->ex, sizeof *ex);
	struct sql_env *exact = unprivileged(a, env);
	const struct retyping r = {{a, exact, false}, from, to};
	const struct cl_definition *d = cl_definitions(a, o);

	/* Every session reads these forms alike, and they lose no digit. */
	ex->datestyle = ex_env_default.datestyle;
	ex->intervalstyle = ex_env_default.intervalstyle;
	ex->extra_float_digits = ex_env_default.extra_float_digits;
	ex->null_word = EX_NULL_IS_NULL;
	exact->ex = ex;
	if (o->kind != CL_TABLE)
		return retype(&r, d, NULL);
	for (; d; d = d->next)
		if (d->part == CL_SUB_CHECK)
			TRY(retype(&r, d, d->next));
	return NULL;
}
