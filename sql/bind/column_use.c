#include "sql/bind/column_use.h"

#include "sql/bind/bind_int.h"
#include "sql/bind/check.h"
#include "sql/bind/stored.h"

/* Whether the column existed when the text was stored. */
static bool
could_see(const struct cl_catalog *c, const struct cl_stored_sql *s,
    uint32_t table, uint32_t column)
{
	for (uint32_t i = 0; i < s->n_references; i++) {
		const struct cl_reference *r = &s->references[i];
		const struct cl_object *o =
		    r->kind == CL_TABLE ? sql_stored_relation(c, r) : NULL;

		for (uint32_t k = 0; o && o->id == table && k < r->n_columns;
		     k++)
			if (r->columns[k].id == column)
				return true;
	}
	return false;
}

bool
sql_view_reads_column(struct arena *a, const struct sql_env *env,
    const struct cl_view *v, uint32_t table, uint32_t column)
{
	struct sql_column_probe probe = {.table = table, .column = column};
	struct sql_stmt select = {.kind = SQL_STMT_SELECT}, *stmts;
	struct sql_prepared *query;
	struct sql_env *stored;
	struct arena *own;
	size_t n;

	if (!could_see(env->catalog, &v->definition, table, column))
		return false;
	if (!env->ex)
		return true;
	own = arena_new(a, "view");
	stored = sql_stored_env(own, env, &v->definition);
	stored->stored->probe = &probe;
	if (sql_parse(own, v->definition.text, &stmts, &n) || n != 1 ||
	    stmts[0].kind != SQL_STMT_CREATE_VIEW) {
		probe.found = true;
	} else {
		select.u.select = stmts[0].u.create_view->query;
		if (sql_prepare(own, stored, &select, NULL, 0, &query))
			probe.found = true;
	}
	arena_free(own);
	return probe.found;
}

static bool
is_column_ev(const struct expr *e, void *arg)
{
	return e->node == EX_COLUMN && e->u.col == *(const uint32_t *)arg;
}

bool
sql_check_reads_column(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, const struct cl_check *check, uint32_t position)
{
	struct arena *own;
	struct expr *bound;
	bool reads;

	if (!env->ex)
		return sql_text_names(
		    a, check->condition.text, t->columns[position].name);
	own = arena_new(a, "check");
	reads = sql_check_bind(own, env, t, check, &bound) ||
		sql_expr_any(bound, is_column_ev, &position);
	arena_free(own);
	return reads;
}
