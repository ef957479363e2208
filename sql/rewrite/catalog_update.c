#include "sql/rewrite/catalog_update.h"

/* The first column identifies the row, and the others can be assigned. */
static const struct catalog {
	const char *name;
	uint32_t n;
	struct {
		const char *name, *type;
	} columns[SQL_DATABASE_COLUMNS];
} catalogs[] = {
    {"pg_database", SQL_DATABASE_COLUMNS,
	{{"oid", "oid"}, {"datistemplate", "bool"}, {"datallowconn", "bool"},
	    {"datconnlimit", "int4"}}},
    {"pg_index", 2, {{"indexrelid", "oid"}, {"indisready", "bool"}}},
};

static const struct catalog *
catalog_named(const char *name)
{
	for (size_t i = 0; i < sizeof catalogs / sizeof *catalogs; i++)
		if (strcmp(name, catalogs[i].name) == 0)
			return &catalogs[i];
	return NULL;
}

static struct sql_expr *
old_value(struct arena *a, const struct sql_update *u, const char *column)
{
	const char *names[] = {u->alias ? u->alias : u->table.name, column};
	struct sql_expr *e = NEW(a, struct sql_expr);

	e->kind = SQL_E_COLUMN;
	e->u.column.parts = arena_dup(a, names, sizeof names);
	e->u.column.n = 2;
	return e;
}

static bool
assign(struct arena *a, const struct catalog *c, const struct sql_assign *set,
    struct sql_target *targets)
{
	for (uint32_t i = 1; i < c->n; i++) {
		struct sql_typename type = {.name = {.schema = "pg_catalog",
						.name = c->columns[i].type}};

		if (strcmp(set->column, c->columns[i].name) != 0 || set->part ||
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
sql_catalog_update(
    struct arena *a, const struct sql_env *env, const struct sql_stmt *stmt)
{
	const struct sql_update *u =
	    stmt->kind == SQL_STMT_UPDATE ? stmt->u.update : NULL;
	const struct catalog *c = u ? catalog_named(u->table.name) : NULL;
	struct sql_select s = {.kind = SQL_SELECT_PLAIN, .n_from = 1};

	if (!c || env->body || u->with || u->n_from || u->current_of ||
	    u->returning.n || !sql_find_virtual(a, env, &u->table))
		return NULL;
	s.where = u->where;
	s.from = NEW(a, struct sql_from *);
	*s.from = NEW(a, struct sql_from);
	**s.from = (struct sql_from){.kind = SQL_FROM_TABLE,
	    .alias.name = u->alias,
	    .u.table.name = u->table};
	s.targets = (struct sql_targets){
	    .items = NEW_N(a, struct sql_target, c->n), .n = c->n};
	for (uint32_t i = 0; i < c->n; i++)
		s.targets.items[i].expr = old_value(a, u, c->columns[i].name);
	for (uint32_t i = 0; i < u->set.n; i++)
		if (!assign(a, c, &u->set.items[i], s.targets.items))
			return NULL;
	return arena_dup(a, &s, sizeof s);
}
