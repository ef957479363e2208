#include "sql/rewrite/policy.h"

#include <stdlib.h>

#include "cluster/oid.h"
#include "cluster/roles.h"
#include "sql/access/need.h"
#include "sql/bind/check.h"
#include "sql/bind/stored.h"
#include "sql/partition/tree.h"

/* The first note of a stored condition is on the policy's own table. It has
 * this qualifier, so that no name in the text finds it. */
#define OWN_TABLE "pg_policy"

/* ---- one condition ---- */

struct err *
sql_stored_row_query(struct sql_bind *b, const struct cl_table *t,
    const char *alias, struct sql_query **out)
{
	struct sql_rel *r;

	TRY(sql_query_of_table(b, t, alias, out));
	r = (*out)->rels[0];
	for (uint32_t i = 0; i < t->n_columns; i++)
		for (uint32_t k = r->n_cols - r->n_later; k < r->n_cols; k++)
			if (r->cols[k].id == t->columns[i].id)
				r->cols[k].pos = i + 1;
	return NULL;
}

struct err *
sql_policy_query(
    struct sql_bind *b, const struct cl_table *t, struct sql_query **out)
{
	const struct sql_stored_names *s = b->env->stored;
	struct sql_name name = {.schema = OWN_TABLE, .name = ""};

	if (s->n)
		name.name = arena_cstr(b->arena, s->references[0].name);
	return sql_stored_row_query(
	    b, sql_stored_table(b->env, &name, t), NULL, out);
}

static struct err *
bind_tree(struct sql_bind *b, const struct cl_table *t,
    const struct sql_expr *tree, struct expr **out)
{
	struct sql_scope scope = {0};
	struct sql_ectx c = {
	    .b = b, .scope = &scope, .clause = "policy expressions"};

	TRY(sql_policy_query(b, t, &scope.query));
	TRY(sql_bind_expr(&c, tree, out));
	return sql_coerce_bool(b, *out, "POLICY", out);
}

struct err *
sql_policy_define(struct arena *a, const struct sql_env *env,
    const struct cl_object *table, const struct sql_expr *e, struct str text,
    struct cl_stored_sql *out)
{
	struct sql_bind b = {.arena = a, .env = sql_recording_env(a, env)};
	const struct sql_name own = {
	    .schema = OWN_TABLE, .name = arena_cstr(a, table->u.table.name)};
	struct expr *bound;

	sql_stored_note_relation(b.env, &own, table);
	TRY(bind_tree(&b, &table->u.table, e, &bound));
	*out = sql_recorded(b.env, text);
	return NULL;
}

struct err *
sql_policy_bind(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, const struct cl_stored_sql *sql,
    struct expr **out)
{
	struct sql_bind b = {.arena = a, .env = sql_stored_env(a, env, sql)};
	const struct sql_expr *tree;

	TRY(sql_stored_expr(a, sql->text, &tree));
	return bind_tree(&b, t, tree, out);
}

/* Only a subquery can lead back to a table whose policies are being bound. */
static struct err *
check_recursion(
    struct arena *a, const struct sql_secured *s, const struct sql_expr *tree)
{
	for (const struct sql_stored_names *n = s->env->stored; n; n = n->up)
		if (n->view == s->table->id &&
		    sql_check_self_contained(a, tree, "policy"))
			return ERR(a, ERRCODE_INVALID_OBJECT_DEFINITION,
			    "infinite recursion detected in policy for "
			    "relation \"%.*s\"",
			    STR_FMT(s->table->name));
	return NULL;
}

/* The condition sees neither the statement's WITH queries nor its columns. */
static struct err *
bind_condition(struct sql_bind *b, const struct sql_secured *s,
    const struct cl_stored_sql *sql, struct expr **out)
{
	struct sql_env *own =
	    sql_relation_env(b->arena, s->env, s->table->schema, sql);
	const struct sql_ctes *ctes = b->ctes;
	const struct sql_env *env = b->env;
	uint32_t definer = b->definer;
	const struct sql_expr *tree;
	struct err *e;

	if (env->ex->breathe)
		TRY(env->ex->breathe(env->ex->arg, b->arena));
	TRY(arena_check(b->arena));
	TRY(sql_stored_expr(b->arena, sql->text, &tree));
	TRY(check_recursion(b->arena, s, tree));
	own->stored->view = s->table->id;
	b->env = own;
	b->ctes = NULL;
	b->definer = s->definer;
	e = bind_tree(b,
	    cl_has_inheritors(env->catalog, s->table)
		? sql_hierarchy_of(b->arena, s->table)
		: s->table,
	    tree, out);
	b->definer = definer;
	b->ctes = ctes;
	b->env = env;
	if (e)
		e->position = 0;
	return e;
}

/* ---- the policies of a table ---- */

static uint32_t
role_of(const struct sql_secured *s)
{
	return s->definer ? s->definer : s->env->role;
}

/* Whether the text is bound to be stored, printed or searched, not run. */
static bool
is_inspected(const struct sql_env *env)
{
	for (const struct sql_stored_names *s = env->stored; s; s = s->up)
		if (s->recording || s->uses || s->trace)
			return true;
	return false;
}

struct err *
sql_policies_apply(struct sql_bind *b, const struct cl_table *t,
    uint32_t definer, struct sql_secured **out)
{
	const struct cl_catalog *c = b->env->catalog;
	struct sql_secured s = {.env = b->env, .definer = definer};
	struct err *e;

	*out = NULL;
	if (!t->row_security)
		return NULL;
	s.table = cl_catalog_table(c, t->id);
	ASSERT(s.table != NULL);
	if (!sql_row_security_active(c, role_of(&s), t))
		return NULL;
	if (b->env->in_cascade &&
	    cl_role_has_privileges_in(c, t->database, role_of(&s), t->owner))
		return NULL;
	*out = arena_dup(b->arena, &s, sizeof s);
	if (!b->env->refuses_policies || is_inspected(b->env))
		return NULL;
	e = ERR(b->arena, ERRCODE_INSUFFICIENT_PRIVILEGE,
	    "query would be affected by row-level security policy for table "
	    "\"%.*s\"",
	    STR_FMT(s.table->name));
	if (cl_role_has_privileges_in(c, t->database, role_of(&s), t->owner))
		err_hint(e, "To disable the policy for the table's owner, use "
			    "ALTER TABLE NO FORCE ROW LEVEL SECURITY.");
	return e;
}

bool
sql_policy_applies(const struct sql_secured *s, const struct cl_policy *p,
    enum sql_policy_command command)
{
	if (p->command != command && p->command != SQL_POLICY_ALL)
		return false;
	for (uint32_t i = 0; i < p->n_roles; i++)
		if (cl_role_has_privileges_in(s->env->catalog,
			s->table->database, role_of(s), p->roles[i]))
			return true;
	return p->n_roles == 0;
}

static int
by_name(const void *x, const void *y)
{
	return str_cmp((*(const struct cl_policy *const *)x)->name,
	    (*(const struct cl_policy *const *)y)->name);
}

static const struct cl_policy **
list_policies(struct arena *a, const struct sql_secured *s,
    enum sql_policy_command command, uint32_t *n)
{
	const struct cl_policy **list = NULL, *p;
	uint32_t cap = 0;
	size_t at = 0;

	*n = 0;
	while ((
	    p = cl_policy_each(s->env->catalog, cl_table_oid(s->table), &at))) {
		if (!sql_policy_applies(s, p, command))
			continue;
		list = arena_more(
		    a, list, *n, &cap, sizeof(const struct cl_policy *));
		list[(*n)++] = p;
	}
	if (*n)
		qsort(list, *n, sizeof(const struct cl_policy *), by_name);
	return list;
}

static void
add_test(struct arena *a, struct sql_policy_tests *to, struct expr *condition,
    const char *name)
{
	to->items =
	    arena_more(a, to->items, to->n, &to->cap, sizeof *to->items);
	to->items[to->n++] = (struct sql_policy_test){condition, name};
}

static const struct cl_stored_sql *
condition_of(const struct cl_policy *p, bool new_row)
{
	return new_row && p->check ? p->check : p->visible;
}

static bool
any_permits(const struct cl_policy **list, uint32_t n, bool new_row)
{
	for (uint32_t i = 0; i < n; i++)
		if (!list[i]->restrictive && condition_of(list[i], new_row))
			return true;
	return false;
}

/* Without a permissive policy no row passes. Neither does any where the text is
 * only inspected, which must not depend on the policies. */
struct err *
sql_bind_policies(struct sql_bind *b, const struct sql_secured *s,
    enum sql_policy_command command, bool new_row, struct sql_policy_tests *out)
{
	struct arena *a = b->arena;
	uint32_t n = 0, n_any = 0, first = out->n;
	const struct cl_policy **list =
	    is_inspected(s->env) ? NULL : list_policies(a, s, command, &n);
	struct expr **any = NEW_N(a, struct expr *, n + 1), *e;

	add_test(a, out, ex_const(a, val_bool(false)), NULL);
	/* The restrictive policies then need no privileges, and cannot fail. */
	if (!any_permits(list, n, new_row))
		return NULL;
	for (uint32_t i = 0; i < n; i++) {
		const struct cl_policy *p = list[i];
		const struct cl_stored_sql *sql = condition_of(p, new_row);

		if (!sql)
			continue;
		TRY(bind_condition(b, s, sql, &e));
		if (p->restrictive)
			add_test(a, out, e, arena_cstr(a, p->name));
		else
			any[n_any++] = e;
	}
	if (n_any)
		out->items[first].condition =
		    n_any > 1 ? ex_op(a, EX_OR, EX_BOOL, any, n_any) : any[0];
	return NULL;
}

/* The restrictive policies are tested first. */
struct err *
sql_policy_filter(struct sql_bind *b, const struct sql_secured *s,
    enum sql_policy_command command, struct expr **filter)
{
	struct sql_policy_tests tests = {0};

	TRY(sql_bind_policies(b, s, command, false, &tests));
	for (uint32_t i = 1; i <= tests.n; i++)
		*filter = sql_both(
		    b->arena, *filter, tests.items[i % tests.n].condition);
	return NULL;
}

/* ---- tables in FROM ---- */

struct placing {
	struct sql_bind *b;
	struct sql_query *q;
	struct sql_rel *r;
};

static struct err *
place_column(struct expr *e, void *arg, struct expr **out)
{
	const struct placing *p = arg;
	const struct cl_table *t = p->r->secured->table;

	*out = NULL;
	if (e->node != EX_COLUMN)
		return NULL;
	for (uint32_t i = 0; i < p->r->n_cols; i++)
		if (p->r->cols[i].id == t->columns[e->u.col].id) {
			*out = sql_rel_expr(p->b, p->q, p->r, i, 0);
			return NULL;
		}
	return ERR(p->b->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
	    "a policy of open table \"%.*s\" reads a column that is newer "
	    "than the view",
	    STR_FMT(t->name));
}

/* The columns that a policy reads need no privilege. */
static struct err *
restrict_rel(struct placing *p, enum sql_policy_command command)
{
	struct sql_rewrite how = {.before = place_column, .arg = p};
	struct sql_need *need = p->r->need;
	struct expr *filter = NULL;
	struct err *e;

	TRY(sql_policy_filter(p->b, p->r->secured, command, &filter));
	p->r->need = NULL;
	e = sql_expr_rewrite(p->b->arena, filter, &how, &filter);
	p->r->need = need;
	TRY(e);
	p->r->security = sql_both(p->b->arena, filter, p->r->security);
	return NULL;
}

struct err *
sql_secure_rel(struct sql_bind *b, struct sql_query *q, struct sql_rel *r)
{
	if (r->table)
		TRY(sql_policies_apply(b, r->table, b->definer, &r->secured));
	return r->secured
		   ? restrict_rel(&(struct placing){b, q, r}, SQL_POLICY_SELECT)
		   : NULL;
}

struct err *
sql_secure_locked(struct sql_bind *b, struct sql_query *q, struct sql_rel *r)
{
	if (!r->secured || r->secured->locked)
		return NULL;
	r->secured->locked = true;
	return restrict_rel(&(struct placing){b, q, r}, SQL_POLICY_UPDATE);
}
