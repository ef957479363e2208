/* Finds the routines that a statement may run without naming them. */
#include "base/map.h"
#include "cluster/catalog_kind.h"
#include "cluster/catalog_link.h"
#include "cluster/hierarchy.h"
#include "cluster/oid.h"
#include "sql/access/need.h"
#include "sql/partition/cache.h"
#include "sql/partition/tree.h"
#include "sql/routine/computed_column.h"
#include "sql/routine/resolve.h"

static bool
any_routine(const struct cl_reference *references, uint32_t n)
{
	for (uint32_t i = 0; i < n; i++)
		if (references[i].kind == CL_ROUTINE)
			return true;
	return false;
}

static bool
checks_call(const struct cl_check *checks, uint32_t n)
{
	for (uint32_t i = 0; i < n; i++)
		if (any_routine(checks[i].condition.references,
			checks[i].condition.n_references))
			return true;
	return false;
}

static bool
column_calls(const struct cl_column *c)
{
	return any_routine(c->default_types, c->n_default_types) ||
	       (c->generated && any_routine(c->generated->references,
				    c->generated->n_references));
}

static bool
has_routines(const struct cl_catalog *c)
{
	size_t at = 0;

	return cl_each(c, CL_ROUTINE, &at) != NULL;
}

/* A domain is also checked inside composite types, arrays and other domains,
 * so any user type is taken to reach any domain of the database; 0 means all.
 */
static bool
any_domain_calls(const struct cl_catalog *c, uint32_t database)
{
	const struct cl_object *o;
	size_t at = 0;

	while ((o = cl_linked(c, CL_LINK_DOMAINS, 0, &at)))
		if ((checks_call(o->u.type.checks, o->u.type.n_checks) ||
			column_calls(&o->u.type.base)) &&
		    (!database || cl_id_is_temp(o->id) ||
			cl_object_database(c, o) == database))
			return true;
	return false;
}

bool
sql_type_calls_routines(const struct cl_catalog *c, uint32_t type)
{
	return ex_type_kind(type) > EX_KIND_ENUM && any_domain_calls(c, 0);
}

bool
sql_when_calls_routines(const struct cl_trigger *t)
{
	return t->when &&
	       any_routine(t->when->references, t->when->n_references);
}

bool
sql_table_calls_routines(const struct cl_catalog *c, const struct cl_table *t)
{
	const struct cl_trigger *trigger;
	bool user_types = false;

	for (size_t at = 0;
	     (trigger = cl_trigger_each(c, cl_table_oid(t), &at));)
		if (sql_when_calls_routines(trigger))
			return true;
	for (uint32_t i = 0; i < t->n_columns; i++) {
		const struct cl_column *col = &t->columns[i];

		if (column_calls(col) || sql_column_is_computed(t, col))
			return true;
		user_types |=
		    col->domain || ex_type_kind(col->type) > EX_KIND_ENUM;
	}
	return checks_call(t->checks, t->n_checks) ||
	       (user_types && any_domain_calls(c, t->database));
}

/* The tables that a write may change, in the order of their discovery. */
struct written {
	struct arena *arena;
	struct map *seen;
	const struct cl_table **tables;
	uint32_t n, cap;
};

static void
add_written(struct written *w, const struct cl_table *t)
{
	if (!t || map_get(w->seen, MAP_KEY(&t->id)))
		return;
	map_put(w->seen, MAP_KEY(&t->id), w);
	w->tables =
	    arena_more(w->arena, w->tables, w->n, &w->cap, sizeof *w->tables);
	w->tables[w->n++] = t;
}

static bool
changes_child(enum cl_action action)
{
	return action != CL_NO_ACTION && action != CL_RESTRICT;
}

/* An update may move a row to any other partition of its tree. */
static void
add_affected(
    struct written *w, const struct sql_env *env, const struct cl_table *t)
{
	const struct cl_catalog *c = env->catalog;
	const struct cl_table *child, *parent = sql_part_parent(c, t);
	const struct cl_foreign *k;

	for (size_t at = 0; (k = cl_foreign_to(c, t->id, &at));)
		if (changes_child(k->on_delete) || changes_child(k->on_update))
			add_written(w, cl_catalog_table(c, k->table));
	if (parent) {
		add_written(w, parent);
	} else if (t->partitioning.key) {
		uint32_t n;
		const struct cl_table *const *all =
		    sql_part_representatives(w->arena, env, t, &n);

		for (uint32_t i = 1; i < n; i++)
			add_written(w, all[i]);
	} else {
		for (size_t at = 0; (child = cl_child_each(c, t, &at));)
			add_written(w, child);
	}
}

const struct cl_table **
sql_tables_affected(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, uint32_t *n)
{
	struct written w = {.arena = a, .seen = map_new(a)};

	add_written(&w, t);
	for (uint32_t i = 0; i < w.n; i++)
		add_affected(&w, env, w.tables[i]);
	*n = w.n;
	return w.tables;
}

/* Whether writing the table may run a routine, also by a foreign key action. */
static bool
write_calls(struct arena *a, const struct sql_env *env, uint32_t table)
{
	const struct cl_catalog *c = env->catalog;
	const struct cl_table *t = cl_catalog_table(c, table);
	const struct cl_table **all;
	struct arena *own;
	uint32_t n;
	bool calls = false;

	if (!cl_foreign_to_rows(c, table, &(size_t){0}) &&
	    !(t && cl_has_inheritors(c, t)))
		return t && sql_table_calls_routines(c, t);
	own = arena_new(a, "written tables");
	all = sql_tables_affected(own, env, t, &n);
	for (uint32_t i = 0; i < n && !calls; i++)
		calls = sql_table_calls_routines(c, all[i]);
	arena_free(own);
	return calls;
}

bool
sql_calls_indirectly(const struct sql_bind *b)
{
	const struct cl_catalog *c = b->env->catalog;

	if (!has_routines(c))
		return false;
	for (const struct sql_need *n = b->needs; n; n = n->next)
		if (n->kind == CL_TABLE && n->privileges & ~CL_SELECT &&
		    write_calls(b->arena, b->env, n->id))
			return true;
	return any_domain_calls(c, b->env->database);
}

bool
sql_expr_calls_routines(const struct expr *e)
{
	return sql_expr_any(e, sql_is_stored_call, NULL);
}
