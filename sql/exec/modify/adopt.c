#include "sql/exec/modify/adopt.h"

#include "base/map.h"
#include "cluster/hierarchy.h"
#include "expr/record/layout.h"
#include "sql/access/need.h"
#include "sql/exec/exec_int.h"

static struct str
without_version(struct arena *a, struct cl_object table)
{
	struct buf b;

	table.u.table.version = 0;
	buf_init(&b, a);
	cl_object_encode(&b, &table);
	return buf_view(&b);
}

bool
sql_table_is_unchanged(struct arena *a, const struct cl_catalog *then,
    const struct cl_catalog *now, uint32_t table)
{
	const struct cl_object *was = cl_find(then, CL_TABLE, table);
	const struct cl_object *is = cl_find(now, CL_TABLE, table);
	const struct cl_index *x;

	if (!was || !is ||
	    !str_eq(without_version(a, *was), without_version(a, *is)))
		return false;
	for (size_t at = 0; (x = cl_index_each(now, table, &at));)
		if (!cl_catalog_index(then, x->id))
			return false;
	return true;
}

struct err *
sql_changed_in_use(struct arena *a, const struct cl_table *t)
{
	return ERR(a, ERRCODE_OBJECT_IN_USE,
	    "cannot change table \"%.*s\" because it is being used by "
	    "active queries in this session",
	    STR_FMT(t->name));
}

static bool
has_type_ev(const struct expr *e, void *type)
{
	return e->type == *(const uint32_t *)type;
}

struct err *
sql_check_whole_rows(
    const struct sql_exec *x, const struct cl_table *t, const struct expr *e)
{
	const struct ex_refit r = {.from = x->planned, .to = x->env->catalog};
	uint32_t type = EX_USER_TYPE(EX_KIND_TABLE_ROW, cl_table_row_type(t));

	return x->planned && sql_expr_any(e, has_type_ev, &type) &&
		       ex_refit_changes(&r, type)
		   ? sql_changed_in_use(x->arena, t)
		   : NULL;
}

/* The tables that a change can write, through routing and foreign key actions.
 */
struct reach {
	struct arena *arena;
	const struct cl_catalog *catalog;
	struct map *seen;
	const struct cl_table **tables;
	uint32_t n, cap;
};

static void
add_tree(struct reach *r, uint32_t root)
{
	const struct cl_table **all;
	uint32_t n;

	if (map_get(r->seen, MAP_KEY(&root)))
		return;
	all = cl_descendants(
	    r->arena, r->catalog, cl_catalog_table(r->catalog, root), &n);
	for (uint32_t i = 0; i < n; i++) {
		map_put(r->seen, MAP_KEY(&all[i]->id), r);
		r->tables =
		    arena_more(r->arena, r->tables, r->n, &r->cap, sizeof *all);
		r->tables[r->n++] = all[i];
	}
}

static bool
has_new_version(struct reach *r, const struct cl_catalog *now)
{
	for (uint32_t i = 0; i < r->n; i++) {
		const struct cl_table *was = r->tables[i];
		const struct cl_table *is = cl_catalog_table(now, was->id);
		const struct cl_foreign *f;

		if (!is || is->version != was->version)
			return true;
		for (size_t at = 0;
		     (f = cl_foreign_to_rows(r->catalog, was->id, &at));)
			add_tree(r, f->table);
	}
	return false;
}

bool
sql_run_should_adopt(const struct sql_exec *x, const struct sql_env *env,
    const struct cl_catalog *now)
{
	struct arena *a = arena_new(x->arena, "new definitions");
	struct reach r = {a, env->catalog, .seen = map_new(a)};
	bool adopts = x->env == env && !x->src->bit_by_bit && !x->no_ties;

	for (const struct sql_need *n = x->needs; n && adopts; n = n->next) {
		if (n->kind != CL_TABLE || n->system)
			continue;
		adopts = sql_table_is_unchanged(a, env->catalog, now, n->id);
		if (adopts &&
		    n->privileges & (CL_INSERT | CL_UPDATE | CL_DELETE))
			add_tree(&r, n->id);
	}
	adopts = adopts && has_new_version(&r, now) &&
		 sql_routing_suits(x, a, now) && sql_ties_suit(x, a, now);
	arena_free(a);
	return adopts;
}

struct err *
sql_run_adopt(struct sql_exec *x, const struct cl_catalog *planned)
{
	x->planned = planned;
	x->changed = NULL;
	sql_routing_reload(x);
	return sql_ties_reopen(x);
}
