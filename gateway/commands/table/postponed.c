#include "gateway/commands/table/postponed.h"

#include "expr/extension/extension.h"
#include "gateway/commands/index/index_create.h"
#include "gateway/commands/partition/partition.h"
#include "gateway/commands/table/alter.h"
#include "gateway/commands/table/table.h"
#include "gateway/schema/pending.h"
#include "gateway/session/identity.h"
#include "sql/bind/compatibility.h"
#include "sql/bind/user_type.h"

struct splitting {
	struct gw_portal *p;
	const struct sql_create_table *ct;
	struct gw_made_name table;
	struct sql_alter_table *later;
	uint32_t cap;
};

/* ---- names in an expression ---- */

/* A sequence's name is chosen with the table, so this accepts all that it could
 * get. Postponing an expression without need does not change its meaning. */
static bool
names_new_relation(const struct splitting *x, const struct sql_name *n)
{
	const struct gw_made_name made = {n->name, x->table.schema};
	const size_t len = strlen(x->table.name);

	if (strncmp(n->name, x->table.name, len) != 0 ||
	    (n->name[len] &&
		(n->name[len] != '_' || !strstr(n->name + len, "_seq"))))
		return false;
	return !cl_find_relation(
		   x->p->env.catalog, made.schema, str_c(made.name)) &&
	       gw_names_new_relation(x->p, n, &made);
}

static bool
is_object_id(uint32_t type)
{
	return type == EX_REGCLASS || type == EX_REGTYPE;
}

/* Domains over these types count too. */
static bool
is_object_type(const struct splitting *x, const struct sql_typename *t)
{
	struct sql_declared found;

	return t && !sql_type_find(x->p->arena, &x->p->env, t, &found) &&
	       is_object_id(found.type);
}

static bool
routine_has_object_type(
    const struct sql_env *env, uint32_t schema, struct str name)
{
	const struct cl_routine *r;

	for (size_t at = 0;
	     (r = cl_routine_each(env->catalog, schema, name, &at));) {
		for (uint32_t i = 0; i < r->n_args; i++)
			if (is_object_id(r->args[i].type))
				return true;
		if (is_object_id(r->returns))
			return true;
	}
	return false;
}

/* Whether any function of this name takes or returns such a type. */
static bool
function_has_object_type(const struct splitting *x, const struct sql_name *n)
{
	const struct sql_env *env = &x->p->env;
	const struct cl_object *schema =
	    n->schema ? cl_find_name(env->catalog, CL_SCHEMA, env->database,
			    str_c(n->schema))
		      : NULL;
	const struct ex_func *f;
	bool found =
	    schema && routine_has_object_type(env, schema->id, str_c(n->name));

	for (uint32_t i = 0; !schema && i < env->n_path; i++)
		found |=
		    routine_has_object_type(env, env->path[i], str_c(n->name));
	for (size_t at = 0; !found && (f = ex_func_at(at)); at++) {
		if (strcmp(ex_member_name(f->name), n->name) != 0)
			continue;
		found = is_object_id(f->ret);
		for (uint32_t i = 0; i < f->n_args; i++)
			found |= is_object_id(f->args[i]);
	}
	return found;
}

static bool
takes_sequence(const char *f)
{
	return !strcmp(f, "nextval") || !strcmp(f, "currval") ||
	       !strcmp(f, "setval");
}

/* Whether e can give a literal such a type. */
static bool
has_object_type(const struct splitting *x, const struct sql_expr *e)
{
	if (e->kind == SQL_E_CAST)
		return is_object_type(x, e->u.type);
	if (e->kind == SQL_E_CALL)
		return takes_sequence(e->u.call->name.name) ||
		       function_has_object_type(x, &e->u.call->name);
	for (uint32_t i = 0;
	     e->kind == SQL_E_COLUMN && e->u.column.n && i < x->ct->n_columns;
	     i++)
		if (!strcmp(x->ct->columns[i].name,
			e->u.column.parts[e->u.column.n - 1]))
			return is_object_type(x, x->ct->columns[i].type);
	return false;
}

static bool
is_new_name(const struct splitting *x, const struct sql_expr *e)
{
	struct sql_name n;

	return e->kind == SQL_E_STRING &&
	       !sql_name_read(x->p->arena, str_c(e->u.text), &n) &&
	       names_new_relation(x, &n);
}

static bool
has_node(const struct splitting *x, const struct sql_expr *e,
    bool (*test)(const struct splitting *x, const struct sql_expr *e))
{
	const struct sql_expr **todo = NULL;
	uint32_t n = 0, cap = 0;

	for (; e; e = n ? todo[--n] : NULL) {
		if (test(x, e))
			return true;
		for (uint32_t i = 0; i < e->n_args; i++) {
			todo = arena_more(x->p->arena, todo, n, &cap,
			    sizeof(const struct sql_expr *));
			todo[n] = e->args[i];
			n += e->args[i] != NULL;
		}
	}
	return false;
}

/* `column` is the one that e belongs to, or NULL. */
static bool
needs_table(const struct splitting *x, const struct sql_expr *e,
    const struct sql_column_def *column)
{
	return has_node(x, e, is_new_name) &&
	       ((column && is_object_type(x, column->type)) ||
		   has_node(x, e, has_object_type));
}

/* ---- before and after the creation ---- */

/* CREATE TABLE must see a default that competes with another, to refuse both.
 */
static bool
has_one_default(const struct sql_column_def *column, struct sql_constraints all)
{
	uint32_t n = column->type && gw_serial_type(column->type);

	for (uint32_t i = 0; i < all.n; i++)
		n += all.items[i].kind == SQL_CON_DEFAULT ||
		     all.items[i].kind == SQL_CON_IDENTITY ||
		     all.items[i].kind == SQL_CON_GENERATED;
	return n == 1;
}

/* `column` is NULL for the table's own constraints. */
static struct err *
split(struct splitting *x, struct sql_constraints *list,
    const struct sql_column_def *column)
{
	struct arena *a = x->p->arena;
	const struct sql_constraints all = *list;
	struct sql_alter_table *later = x->later;

	*list = (struct sql_constraints){
	    NEW_N(a, struct sql_constraint, all.n + 1), 0};
	for (struct sql_constraint *c = all.items; c < all.items + all.n; c++) {
		bool needs = needs_table(x, c->expr, column);
		struct sql_constraint *check;

		if (needs && c->kind == SQL_CON_GENERATED &&
		    !sql_written_for(a, &x->p->env, SQL_RELEASE_11))
			return sql_hint_release_11(err_at(
			    ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
				"a generation expression that names the new "
				"table is not supported"),
			    c->position));
		if (c->kind == SQL_CON_DEFAULT)
			needs &= !column || has_one_default(column, all);
		needs &= c->kind == SQL_CON_DEFAULT || c->kind == SQL_CON_CHECK;
		/* The table's own temporal key is added after its creation. */
		needs |= c->period && !strcmp(c->ref_table.name, x->table.name);
		if (!needs) {
			list->items[list->n++] = *c;
			continue;
		}
		/* A check of a new table is valid, whatever it says. */
		check = arena_dup(a, c, sizeof *c);
		check->not_valid = c->enforcement == SQL_NOT_ENFORCED;
		later->cmds = arena_more(a, later->cmds, later->n_cmds, &x->cap,
		    sizeof *later->cmds);
		later->cmds[later->n_cmds++] =
		    column && c->kind == SQL_CON_DEFAULT
			? (struct sql_alter_cmd){.kind = SQL_ALTER_SET_DEFAULT,
			      .name = column->name,
			      .expr = c->expr}
			: (struct sql_alter_cmd){
			      .kind = SQL_ALTER_ADD_CONSTRAINT,
			      .constraint = check};
	}
	return NULL;
}

struct err *
gw_create_postpone(struct gw_portal *p, uint32_t schema,
    const struct sql_create_table **ct, struct sql_alter_table *later)
{
	struct sql_create_table *copy = arena_dup(p->arena, *ct, sizeof **ct);
	struct splitting x = {p, *ct, {copy->table.name, schema}, later, 0};

	*later = (struct sql_alter_table){
	    .object = SQL_OBJ_TABLE, .table = copy->table};
	if (!copy->n_columns || !gw_pending_possible(&p->stmt))
		return NULL;
	copy->columns = arena_dup(
	    p->arena, copy->columns, copy->n_columns * sizeof *copy->columns);
	for (uint32_t i = 0; i < copy->n_columns; i++)
		TRY(split(
		    &x, &copy->columns[i].constraints, &copy->columns[i]));
	TRY(split(&x, &copy->constraints, NULL));
	if (!later->n_cmds)
		return NULL;
	*ct = copy;
	return cl_id_is_temp(schema) ? NULL
				     : gw_pending_begin(&p->stmt, p->arena);
}

struct err *
gw_create_complete(struct gw_portal *p, uint32_t oid,
    const struct sql_create_table *ct, const struct sql_alter_table *later)
{
	const struct sql_constraints *all = &ct->constraints;
	struct gw_alter_run x = {.p = p, .a = p->arena, .stmt = later};

	for (uint32_t i = 0; i < all->n; i++)
		if (all->items[i].kind == SQL_CON_EXCLUDE)
			TRY(gw_exclusion_add(p, oid, &all->items[i], &x.t));
	if (!later->n_cmds)
		return NULL;
	TRY(gw_partition_refresh(p, oid, &x.t));
	/* The first temporary table has created its schema. */
	gw_identity_renew_path(p->session, &p->env);
	for (uint32_t i = 0; i < later->n_cmds; i++)
		gw_alter_append(&x, &later->cmds[i]);
	return gw_alter_run_commands(&x);
}
