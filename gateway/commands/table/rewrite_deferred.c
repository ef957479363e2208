/* A rewrite of a table with deferred checks. As in the old table, a row gets
 * its entry in a deferred index only when its check runs, so it may be a
 * duplicate. */
#include "base/map.h"
#include "cluster/oid.h"
#include "gateway/commands/table/rewrite_int.h"
#include "sql/constraint/deferred.h"

/* gw_rewrite.open_checks has a list of these for each key of the old table. */
struct open_check {
	enum sql_check_kind kind;
	uint32_t constraint;
	struct open_check *next;
};

/* As in PostgreSQL, REINDEX refuses a duplicate in an index that it names. */
static bool
stays_open(const struct gw_rewrite *r, const struct sql_deferred_check *c)
{
	if (c->kind != SQL_CHECK_UNIQUE)
		return (c->kind == SQL_CHECK_PARENT ||
			   c->kind == SQL_CHECK_KEPT_PARENT) &&
		       r->computes;
	return !r->reindexes || (r->reindexed && r->reindexed != c->constraint);
}

struct err *
gw_rewrite_find_checks(struct gw_rewrite *r)
{
	struct sql_deferred_reader queue;
	struct sql_deferred_check c;
	struct arena *a;

	r->open_checks = NULL;
	if (!sql_deferred_mark(r->env->deferred))
		return NULL;
	a = arena_new(r->arena, "open checks");
	arena_spill(a, r->env->spill);
	sql_deferred_read(&queue, a, r->env->deferred);
	while (sql_deferred_next(&queue, &c)) {
		struct open_check *first, *known;

		if (c.table != cl_table_oid(r->bound) || !stays_open(r, &c))
			continue;
		if (!r->open_checks)
			r->open_checks = map_new(a);
		known = first = map_get(r->open_checks, c.key);
		while (known && known->constraint != c.constraint)
			known = known->next;
		if (known)
			continue;
		known = NEW(a, struct open_check);
		*known = (struct open_check){c.kind, c.constraint, first};
		map_put(r->open_checks, c.key, known);
		TRY(arena_check(a));
	}
	return NULL;
}

static bool
replaces(const struct gw_rewrite *r, uint32_t index, uint32_t constraint)
{
	for (uint32_t i = 0; i < r->n_indexes; i++) {
		const struct cl_index *old =
		    cl_catalog_index(r->env->catalog, r->indexes[i].old);

		if (r->indexes[i].id == index)
			return old && cl_index_original(old) == constraint;
	}
	return false;
}

/* Even a check whose key stays is queued again: if a deferred trigger rewrites
 * the table, the first one may have run. */
struct err *
gw_rewrite_defer(const struct gw_rewrite *r, struct arena *a, struct str key,
    struct str new_key, struct sql_writes *entries)
{
	for (const struct open_check *c = map_get(r->open_checks, key); c;
	     c = c->next) {
		for (uint32_t i = entries->n; i-- > 0;)
			if (replaces(r, entries->items[i].table->index->id,
				c->constraint))
				entries->items[i] =
				    entries->items[--entries->n];
		TRY(sql_deferred_add(r->env->deferred, a,
		    &(struct sql_deferred_check){c->kind, c->constraint,
			cl_table_oid(r->bound), new_key}));
	}
	return NULL;
}
