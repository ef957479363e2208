#include "sql/bind/check.h"

#include "base/map.h"
#include "cluster/catalog_kind.h"
#include "expr/array/array.h"
#include "sql/ast/columns.h"
#include "sql/bind/bind_int.h"
#include "sql/bind/canonical.h"
#include "sql/bind/domain_input.h"
#include "sql/bind/literal.h"
#include "sql/bind/stored.h"
#include "sql/bind/user_cast.h"
#include "sql/bind/user_type.h"
#include "sql/constraint/author.h"
#include "sql/parse/lex.h"

/* How deep the test of one domain may run the test of another. */
#define NESTING_MAX 8

/* ---- stored expressions ---- */

struct err *
sql_check_self_contained(
    struct arena *a, const struct sql_expr *root, const char *in)
{
	const struct sql_expr **stack = NEW(a, const struct sql_expr *);
	uint32_t n = 1, cap = 1;

	for (stack[0] = root; n;) {
		const struct sql_expr *e = stack[--n];

		if (sql_is_subquery(e))
			return err_at(ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
					  "cannot use subquery in %s", in),
			    e->position);
		for (uint32_t i = e->n_args; i-- > 0;) {
			stack = arena_more(
			    a, stack, n, &cap, sizeof(const struct sql_expr *));
			stack[n++] = e->args[i];
		}
	}
	return NULL;
}

struct err *
sql_refuse_tableoid(struct arena *a, const struct cl_table *t,
    const struct sql_expr *e, const char *in)
{
	const struct sql_expr *found = sql_expr_find_column(a, e, "tableoid");

	if (!found || !t->name.len || cl_table_column(t, STR("tableoid")))
		return NULL;
	return err_at(ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
			  "tableoid is not supported in %s", in),
	    found->position);
}

/* ---- checks ---- */

const struct cl_table *
sql_domain_table(struct arena *a, const struct cl_column *base)
{
	struct cl_column *value = NEW(a, struct cl_column);
	struct cl_table *t = NEW(a, struct cl_table);

	*value = (struct cl_column){.id = 1,
	    .name = STR("value"),
	    .type = base->type,
	    .typmod = base->typmod,
	    .domain = base->domain,
	    .collation = base->collation,
	    .default_collation = base->default_collation && base->domain};
	/* In PostgreSQL, VALUE lacks the domain's own COLLATE, so that a check
	 * can match a pattern. Released checks keep a built-in collation. */
	if (cl_collation_id(base->collation) && !base->domain)
		value->collation = 0;
	t->columns = value;
	t->n_columns = 1;
	return t;
}

static struct err *
bind_condition(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, const struct sql_expr *e, struct expr **out)
{
	struct sql_bind b = {.arena = a, .env = env};
	struct sql_scope scope = {0};
	struct sql_ectx c = {
	    .b = &b, .scope = &scope, .clause = "check constraints"};

	TRY(sql_query_of_table(&b, t, NULL, &scope.query));
	TRY(sql_bind_expr(&c, e, out));
	return sql_coerce_bool(&b, *out, "CHECK", out);
}

/* Notes the position of a column; true as soon as there is a second one. */
static bool
note_column_ev(const struct expr *e, void *arg)
{
	uint32_t *position = arg;

	if (e->node != EX_COLUMN || e->u.col == *position)
		return false;
	if (*position != UINT32_MAX)
		return true;
	*position = e->u.col;
	return false;
}

/* The bound condition has the inputs of a virtual column in its place. */
static void
name_by_virtual(struct arena *a, const struct cl_table *t,
    const struct sql_expr *e, struct str *column)
{
	const struct cl_column *named = NULL;
	uint32_t n = 0;
	bool any = false;

	for (uint32_t i = 0; i < t->n_columns; i++)
		any |= t->columns[i].is_virtual;
	for (uint32_t i = 0; any && i < t->n_columns; i++)
		if (sql_column_visible(&t->columns[i]) &&
		    sql_expr_find_column(
			a, e, arena_cstr(a, t->columns[i].name))) {
			named = &t->columns[i];
			n++;
		}
	if (any)
		*column = n == 1 ? named->name : STR_NONE;
}

struct err *
sql_check_define(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, const struct sql_expr *e,
    struct cl_stored_sql *out, struct str *column)
{
	const struct sql_env *recording = sql_recording_env(a, env);
	uint32_t position = UINT32_MAX;
	struct expr *bound;

	*column = STR_NONE;
	TRY(sql_check_self_contained(a, e, "check constraint"));
	TRY(sql_refuse_tableoid(a, t, e, "check constraints"));
	e = sql_canonical(a, env, t, e, false);
	TRY(bind_condition(a, recording, t, e, &bound));
	if (!sql_expr_any(bound, note_column_ev, &position) &&
	    position < t->n_columns &&
	    sql_expr_find_column(
		a, e, arena_cstr(a, t->columns[position].name)))
		*column = t->columns[position].name;
	name_by_virtual(a, t, e, column);
	*out = sql_recorded(recording, str_c(sql_deparse(a, e)));
	return NULL;
}

struct err *
sql_check_bind(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, const struct cl_check *check, struct expr **out)
{
	uint32_t author = sql_check_author(env, t, check->name);
	struct ex_role_switch *entered;
	const struct sql_expr *tree;
	struct err *e;

	TRY(sql_stored_expr(a, check->condition.text, &tree));
	env = sql_author_env(a, env, author);
	entered = sql_author_enter(a, env->ex, author);
	e = bind_condition(a,
	    sql_relation_env(a, env, t->schema, &check->condition), t, tree,
	    out);
	sql_author_leave(env->ex, entered);
	if (e)
		e->position = 0;
	else if (check->unenforced)
		*out = ex_const(a, val_bool(true));
	else
		*out = sql_authored(a, *out, t->n_columns, author);
	return e;
}

/* The column is the first name in the text. */
struct str
sql_not_null_column(struct arena *a, const struct cl_check *check)
{
	struct sql_lexer x = {check->condition.text, 0};
	struct sql_token t;

	do
		t = sql_lex_next(&x);
	while (t.kind == SQL_TOK_CHAR);
	return t.kind == SQL_TOK_WORD || t.kind == SQL_TOK_QUOTED
		   ? str_c(sql_token_name(a, x.text, t))
		   : STR_NONE;
}

struct err *
sql_check_test(
    const struct ex_ctx *ctx, const struct expr *condition, bool *violated)
{
	struct val v;

	TRY(ex_eval(ctx, condition, &v));
	*violated = !v.null && !v.u.i;
	return NULL;
}

/* ---- defaults ---- */

static struct err *
bind_value(struct sql_bind *b, const struct sql_expr *e, struct expr **out)
{
	struct sql_ectx c = {.b = b,
	    .clause = "DEFAULT expressions",
	    .no_columns = "cannot use column reference in DEFAULT expression",
	    .no_columns_state = ERRCODE_FEATURE_NOT_SUPPORTED};

	return sql_bind_expr(&c, e, out);
}

bool
sql_has_default(const struct cl_column *c)
{
	return c->default_sql.len && (!str_eq(c->default_sql, STR("NULL")) ||
					 c->typmod >= 0 || c->domain);
}

static bool
is_plain_null(const struct expr *e, const struct cl_column *c)
{
	return e->node == EX_CONST && e->u.con.null && e->type == c->type &&
	       e->typmod < 0 && c->typmod < 0 && !e->domain && !c->domain;
}

struct err *
sql_default_define(struct arena *a, const struct sql_env *env,
    const struct sql_expr *e, struct cl_column *column,
    struct sql_pinned *sequences)
{
	struct sql_bind b = {.arena = a,
	    .env = sql_recording_env(a, env),
	    .literals = map_new(a)};
	struct expr *bound;

	b.env->stored->bare = true;
	TRY(sql_check_self_contained(a, e, "DEFAULT expression"));
	TRY(sql_pin_sequences(a, env, e, sequences));
	TRY(bind_value(&b, sequences->expr, &bound));
	if (bound->type != EX_UNKNOWN &&
	    !sql_can_cast(env, bound->type, column->type, EX_ASSIGNMENT))
		return err_hint(
		    ERR(a, ERRCODE_DATATYPE_MISMATCH,
			"column \"%.*s\" is of type %s but default expression "
			"is of type %s",
			STR_FMT(column->name),
			ex_type_format(a, column->type, -1),
			ex_type_format(a, bound->type, -1)),
		    "You will need to rewrite or cast the expression.");
	if (is_plain_null(bound, column)) {
		column->default_sql = STR("NULL");
		column->default_types = NULL;
		column->n_default_types = 0;
		return NULL;
	}
	sql_domain_input(&b, bound, column->domain);
	TRY(sql_coerce(
	    &b, bound, column->type, column->typmod, EX_ASSIGNMENT, &bound));
	sql_literals_normalize(&b, sequences->expr);
	column->default_sql = str_c(sql_deparse(a, sequences->expr));
	column->default_types = b.env->stored->references;
	column->n_default_types = b.env->stored->n;
	return NULL;
}

/* Whether the default is a bare literal or row that the session would read with
 * its own enum labels, array_nulls or lc_monetary. */
static bool
is_unread(const struct cl_column *column, const struct expr *e)
{
	if (ex_type_kind(column->type) != EX_KIND_BUILTIN)
		return column->n_default_types || e->type == EX_UNKNOWN;
	return e->type == EX_UNKNOWN &&
	       (column->type == EX_MONEY || column->n_default_types ||
		   ex_type_elem(column->type));
}

struct err *
sql_default_bind(struct sql_bind *b, uint32_t schema,
    const struct cl_column *column, struct expr **out)
{
	const struct cl_object *domain =
	    column->domain & EX_USER_ARRAY
		? NULL
		: sql_type_object(b->env->catalog, column->domain);
	const struct sql_env *env = b->env;
	const struct sql_expr *tree;
	struct err *e;

	*out = NULL;
	if (!column->default_sql.len && !column->generated && domain) {
		column = &domain->u.type.base;
		schema = domain->u.type.schema;
	}
	if (!column->default_sql.len)
		return NULL;
	TRY(sql_stored_expr(b->arena, column->default_sql, &tree));
	b->env = sql_relation_env(b->arena, env, schema,
	    &(struct cl_stored_sql){.n_references = column->n_default_types,
		.references = column->default_types});
	e = bind_value(b, tree, out);
	if (!e && (is_unread(column, *out) || sql_user_cast(env, (*out)->type,
						  column->type, EX_ASSIGNMENT)))
		e = sql_coerce(b, *out, column->type, -1, EX_ASSIGNMENT, out);
	b->env = env;
	return e;
}

/* ---- domains ---- */

struct sql_domains {
	struct arena *parent;
	struct arena *arena;              /* holds a reference to `catalog` */
	const struct cl_catalog *catalog; /* NULL: nothing is cached */
	struct map *conditions;           /* role, domain -> struct expr *[] */
	uint32_t nesting;
};

struct sql_domains *
sql_domains_new(struct arena *a)
{
	struct sql_domains *d = NEW(a, struct sql_domains);

	d->parent = a;
	return d;
}

/* A nested test keeps the snapshot of the outermost one. */
static void
follow_catalog(struct sql_domains *d, const struct cl_catalog *c)
{
	if (d->catalog == c || d->nesting)
		return;
	if (d->arena)
		arena_free(d->arena);
	d->arena = arena_new(d->parent, "domains");
	d->catalog = c;
	cl_catalog_keep(cl_catalog_ref((void *)(uintptr_t)c), d->arena);
	d->conditions = map_new(d->arena);
}

struct testing {
	struct sql_domains *cache;
	struct arena *arena;
	struct sql_env env;
	uint32_t domain; /* the one that errors name */
};

static struct err *
conditions_of(
    const struct testing *x, const struct cl_type *t, struct expr ***out)
{
	/* Binding checks EXECUTE, so each role has its own. */
	const uint64_t key = (uint64_t)x->env.role << 32 | t->id;
	struct sql_domains *d = x->cache;
	struct cl_table *table;
	struct arena *a;
	struct err *e = NULL;

	*out = map_get(d->conditions, MAP_KEY(&key));
	if (*out)
		return NULL;
	a = arena_new(d->arena, "domain");
	*out = NEW_N(a, struct expr *, t->n_checks);
	/* The schema selects the order of the domain's own database. */
	table = arena_dup(a, sql_domain_table(a, &t->base), sizeof *table);
	table->schema = t->schema;
	for (uint32_t i = 0; !e && i < t->n_checks; i++)
		e = sql_check_bind(
		    a, &x->env, table, &t->checks[i], &(*out)[i]);
	if (!e) {
		map_put(d->conditions, MAP_KEY(&key), *out);
		return NULL;
	}
	e = err_copy(x->arena, e);
	arena_free(a);
	return e;
}

static struct err *
name_domain(const struct testing *x, struct err *e)
{
	const struct cl_type *t =
	    &sql_type_object(x->env.catalog, x->domain)->u.type;
	const struct cl_object *s =
	    cl_find(x->env.catalog, CL_SCHEMA, t->schema);

	e->schema = s ? arena_cstr(x->arena, s->u.schema.name) : NULL;
	return e;
}

static struct err *
test_own(const struct testing *x, const struct cl_type *t, struct val v)
{
	const struct ex_ctx ctx = {
	    .arena = x->arena, .env = x->env.ex, .row = &v, .n_row = 1};
	struct expr **conditions = NULL;
	struct err *e;

	if (t->n_checks)
		TRY(conditions_of(x, t, &conditions));
	for (uint32_t i = 0; i < t->n_checks; i++) {
		bool violated;

		TRY(sql_check_test(&ctx, conditions[i], &violated));
		if (!violated)
			continue;
		e = ERR(x->arena, ERRCODE_CHECK_VIOLATION,
		    "value for domain %s violates check constraint \"%.*s\"",
		    ex_type_format(x->arena, x->domain, -1),
		    STR_FMT(t->checks[i].name));
		e->constraint = arena_cstr(x->arena, t->checks[i].name);
		return name_domain(x, e);
	}
	return NULL;
}

static struct err *test_value(struct testing *x, uint32_t oid, struct val v);

static struct err *
test_elements(const struct testing *x, uint32_t domain, struct val array)
{
	struct testing inner = *x;
	struct ex_array elements;
	struct val v;

	if (array.null)
		return NULL;
	if (!ex_type_elem(array.type))
		return ERR(x->arena, ERRCODE_DATATYPE_MISMATCH,
		    "the value is not of the domain's base type");
	inner.domain = domain;
	elements = ex_array_open(array);
	while (ex_array_next(&elements, &v))
		TRY(test_value(&inner, domain, v));
	return NULL;
}

/* NOT NULL comes first, then the checks from the innermost domain outward.
 * CREATE DOMAIN bounds the recursion. */
static struct err *
test_value(struct testing *x, uint32_t oid, struct val v)
{
	const struct cl_object *o = sql_type_object(x->env.catalog, oid);

	if (!o || ex_type_kind(oid) != EX_KIND_DOMAIN)
		return ERR(x->arena, ERRCODE_UNDEFINED_OBJECT,
		    "domain with OID %u does not exist", oid);
	if (oid & EX_USER_ARRAY)
		return test_elements(x, oid & ~EX_USER_ARRAY, v);
	if (v.null && o->u.type.base.flags & CL_COL_NOT_NULL)
		return name_domain(
		    x, ERR(x->arena, ERRCODE_NOT_NULL_VIOLATION,
			   "domain %s does not allow null values",
			   ex_type_format(x->arena, x->domain, -1)));
	if (o->u.type.base.domain)
		TRY(test_value(x, o->u.type.base.domain, v));
	return test_own(x, &o->u.type, v);
}

struct err *
sql_domains_check(struct sql_domains *d, struct arena *a,
    const struct sql_env *env, uint32_t domain, struct val v)
{
	struct testing x = {d, a, *env, domain};
	struct err *e;

	if (d->nesting == NESTING_MAX)
		return ERR(a, ERRCODE_STATEMENT_TOO_COMPLEX,
		    "stack depth limit exceeded");
	follow_catalog(d, env->catalog);
	x.env.catalog = d->catalog;
	d->nesting++;
	e = test_value(&x, domain, v);
	d->nesting--;
	return e;
}
