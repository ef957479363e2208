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

static struct sql_expr
cast_to(struct arena *a, const struct sql_assign *set, const char *type_name)
{
	const struct sql_typename type = {
	    .name = {.schema = "pg_catalog", .name = type_name}};

	return (struct sql_expr){.kind = SQL_E_CAST,
	    .position = set->position,
	    .args = arena_dup(a, &set->expr, sizeof(struct sql_expr *)),
	    .n_args = 1,
	    .u.type = arena_dup(a, &type, sizeof type)};
}

/* A query without targets, over the rows that the UPDATE chooses. */
static struct sql_select
chosen_rows(struct arena *a, const struct sql_update *u)
{
	struct sql_select s = {.kind = SQL_SELECT_PLAIN,
	    .with = u->with,
	    .from = NEW_N(a, struct sql_from *, u->n_from + 1),
	    .n_from = u->n_from + 1,
	    .where = u->where};

	s.from[0] = NEW(a, struct sql_from);
	*s.from[0] = (struct sql_from){.kind = SQL_FROM_TABLE,
	    .alias.name = u->alias,
	    .u.table.name = u->table};
	for (uint32_t i = 0; i < u->n_from; i++)
		s.from[i + 1] = u->from[i];
	return s;
}

static bool
assign(struct arena *a, const struct catalog *c, const struct sql_assign *set,
    struct sql_target *targets)
{
	for (uint32_t i = 1; i < c->n; i++) {
		if (strcmp(set->column, c->columns[i].name) != 0 || set->part ||
		    set->row_size || targets[i].expr->kind == SQL_E_CAST)
			continue;
		*targets[i].expr = cast_to(a, set, c->columns[i].type);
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
	struct sql_select s;

	if (!c || env->body || u->with || u->n_from || u->current_of ||
	    u->returning.n || !sql_find_virtual(a, env, &u->table))
		return NULL;
	s = chosen_rows(a, u);
	s.targets = (struct sql_targets){
	    .items = NEW_N(a, struct sql_target, c->n), .n = c->n};
	for (uint32_t i = 0; i < c->n; i++)
		s.targets.items[i].expr = old_value(a, u, c->columns[i].name);
	for (uint32_t i = 0; i < u->set.n; i++)
		if (!assign(a, c, &u->set.items[i], s.targets.items))
			return NULL;
	return arena_dup(a, &s, sizeof s);
}

/* ---- pg_settings ---- */

static struct sql_expr *
node(struct arena *a, struct sql_expr e, struct sql_expr *const *args,
    uint32_t n)
{
	e.args = n ? arena_dup(a, args, n * sizeof(struct sql_expr *)) : NULL;
	e.n_args = n;
	return arena_dup(a, &e, sizeof e);
}

/* A view's column has no default, and NULL resets a parameter. */
static struct sql_expr *
new_text(struct arena *a, const struct sql_assign *set)
{
	const struct sql_expr e = set->expr->kind == SQL_E_DEFAULT
				      ? (struct sql_expr){.kind = SQL_E_NULL}
				      : cast_to(a, set, "text");

	return arena_dup(a, &e, sizeof e);
}

/* A row whose name would change is left alone. */
static struct sql_expr *
and_same_name(struct arena *a, const struct sql_update *u,
    const struct sql_assign *set, struct sql_expr *where)
{
	struct sql_expr *same = node(a,
	    (struct sql_expr){.kind = SQL_E_DISTINCT, .u.negated = true},
	    (struct sql_expr *[]){new_text(a, set), old_value(a, u, "name")},
	    2);

	return where ? node(a, (struct sql_expr){.kind = SQL_E_AND},
			   (struct sql_expr *[]){where, same}, 2)
		     : same;
}

static struct err *
check_column(
    struct arena *a, const struct sql_virtual *t, const struct sql_assign *set)
{
	if (set->part || set->row_size)
		return err_at(ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
				  "an UPDATE of pg_settings must assign whole "
				  "columns one by one"),
		    set->position);
	for (uint32_t i = 0; i < t->n_columns; i++)
		if (strcmp(t->columns[i].name, set->column) == 0)
			return NULL;
	return err_at(
	    ERR(a, ERRCODE_UNDEFINED_COLUMN,
		"column \"%s\" of relation \"pg_settings\" does not exist",
		set->column),
	    set->position);
}

struct err *
sql_settings_update(struct arena *a, const struct sql_env *env,
    const struct sql_stmt *stmt, const struct sql_stmt **out)
{
	static const struct sql_call set_config = {
	    .name = {.schema = "pg_catalog", .name = "set_config"}};
	const struct sql_update *u =
	    stmt->kind == SQL_STMT_UPDATE ? stmt->u.update : NULL;
	const struct sql_virtual *t;
	struct sql_expr *args[3];
	struct sql_stmt *query;
	struct sql_select s;

	*out = NULL;
	if (!u || strcmp(u->table.name, "pg_settings") != 0 || u->current_of ||
	    !(t = sql_find_virtual(a, env, &u->table)))
		return NULL;
	if (u->returning.n)
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "cannot perform UPDATE RETURNING on relation "
		    "\"pg_settings\"");
	s = chosen_rows(a, u);
	args[0] = old_value(a, u, "name");
	args[1] = old_value(a, u, "setting");
	args[2] = node(a, (struct sql_expr){.kind = SQL_E_BOOL}, NULL, 0);
	for (const struct sql_assign *set = u->set.items;
	     set < u->set.items + u->set.n; set++) {
		TRY(check_column(a, t, set));
		if (strcmp(set->column, "setting") == 0)
			args[1] = new_text(a, set);
		else if (strcmp(set->column, "name") == 0)
			s.where = and_same_name(a, u, set, s.where);
	}
	s.targets =
	    (struct sql_targets){.items = NEW(a, struct sql_target), .n = 1};
	s.targets.items->expr = node(a,
	    (struct sql_expr){.kind = SQL_E_CALL, .u.call = &set_config}, args,
	    3);
	*out = query = arena_dup(a, stmt, sizeof *stmt);
	query->kind = SQL_STMT_SELECT;
	query->u.select = arena_dup(a, &s, sizeof s);
	return NULL;
}
