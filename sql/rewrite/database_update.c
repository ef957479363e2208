#include "sql/rewrite/database_update.h"

static const struct {
	const char *name, *type;
} columns[SQL_DATABASE_COLUMNS] = {{"oid", "oid"}, {"datistemplate", "bool"},
    {"datallowconn", "bool"}, {"datconnlimit", "int4"}};

static struct sql_expr *
old_value(struct arena *a, const struct sql_update *u, uint32_t i)
{
	const char *names[] = {
	    u->alias ? u->alias : u->table.name, columns[i].name};
	struct sql_expr *e = NEW(a, struct sql_expr);

	e->kind = SQL_E_COLUMN;
	e->u.column.parts = arena_dup(a, names, sizeof names);
	e->u.column.n = 2;
	return e;
}

static bool
assign(
    struct arena *a, const struct sql_assign *set, struct sql_target *targets)
{
	for (uint32_t i = SQL_DATABASE_TEMPLATE; i < SQL_DATABASE_COLUMNS;
	     i++) {
		struct sql_typename type = {
		    .name = {.schema = "pg_catalog", .name = columns[i].type}};

		if (strcmp(set->column, columns[i].name) != 0 || set->part ||
		    set->row_size || targets[i].expr->kind == SQL_E_CAST)
			continue;
		*targets[i].expr = (struct sql_expr){.kind = SQL_E_CAST,
		    .position = set->position,
		    .args = arena_dup(a, &set->expr, sizeof(struct sql_expr *)),
		    .n_args = 1,
		    .u.type = arena_dup(a, &type, sizeof type)};
		return true;
	}
	return false;
}

struct sql_select *
sql_database_update(
    struct arena *a, const struct sql_env *env, const struct sql_stmt *stmt)
{
	const struct sql_update *u =
	    stmt->kind == SQL_STMT_UPDATE ? stmt->u.update : NULL;
	struct sql_select s = {.kind = SQL_SELECT_PLAIN, .n_from = 1};

	if (!u || strcmp(u->table.name, "pg_database") != 0 || env->body ||
	    u->with || u->n_from || u->current_of || u->returning.n ||
	    !sql_find_virtual(a, env, &u->table))
		return NULL;
	s.where = u->where;
	s.from = NEW(a, struct sql_from *);
	*s.from = NEW(a, struct sql_from);
	**s.from = (struct sql_from){.kind = SQL_FROM_TABLE,
	    .alias.name = u->alias,
	    .u.table.name = u->table};
	s.targets = (struct sql_targets){
	    NEW_N(a, struct sql_target, SQL_DATABASE_COLUMNS),
	    SQL_DATABASE_COLUMNS};
	for (uint32_t i = 0; i < SQL_DATABASE_COLUMNS; i++)
		s.targets.items[i].expr = old_value(a, u, i);
	for (uint32_t i = 0; i < u->set.n; i++)
		if (!assign(a, &u->set.items[i], s.targets.items))
			return NULL;
	return arena_dup(a, &s, sizeof s);
}
