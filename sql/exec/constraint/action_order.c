/* Finds the referential actions on one child whose order makes no difference.
 * Their keys pass each other, so that each foreign key gets full batches. */
#include "base/map.h"
#include "base/mutate.h"
#include "cluster/hierarchy.h"
#include "cluster/oid.h"
#include "cluster/publication.h"
#include "sql/bind/check.h"
#include "sql/define/column_expr.h"
#include "sql/exec/constraint/ties_int.h"

static bool
has_trigger(const struct sql_exec *x, const struct cl_table *t, uint32_t event)
{
	const struct cl_trigger *trigger;
	size_t at = 0;

	while (
	    (trigger = cl_trigger_each(x->env->catalog, cl_table_oid(t), &at)))
		if (trigger->type & event)
			return true;
	return false;
}

static bool
may_read_column(const struct expr *e, void *position)
{
	return e->node == EX_COLUMN ? e->u.col == *(uint32_t *)position
				    : e->node == EX_CALL && e->u.func->stored;
}

/* An unvalidated check can fail for any updated row. */
static bool
is_in_expression(
    struct sql_exec *x, const struct cl_table *t, uint32_t position)
{
	struct expr *e;

	for (uint32_t i = 0; i < t->n_checks; i++)
		if (!t->checks[i].validated ||
		    sql_check_bind(x->arena, x->env, t, &t->checks[i], &e) ||
		    sql_expr_any(e, may_read_column, &position))
			return true;
	for (uint32_t i = 0; i < t->n_columns; i++)
		if (t->columns[i].generated &&
		    (sql_generated_bind(
			 x->arena, x->env, t, &t->columns[i], &e) ||
			sql_expr_any(e, may_read_column, &position)))
			return true;
	return false;
}

/* Whether an index may refuse a value of the column. */
static bool
is_in_strict_index(const struct cl_catalog *c, uint32_t table, uint32_t id)
{
	const struct cl_index *index;

	for (size_t at = 0; (index = cl_index_each(c, table, &at));) {
		if (cl_ids_have(index->inputs, index->n_inputs, id))
			return true;
		for (uint32_t i = 0; i < index->n_columns; i++)
			if (index->columns[i].computed ||
			    index->where_computed ||
			    (index->columns[i].column == id &&
				(index->unique || index->exclusion)))
				return true;
	}
	return false;
}

/* Whether nothing but the foreign key depends on this column of its child. */
static bool
is_independent(struct sql_exec *x, const struct cl_foreign *f,
    const struct cl_table *t, const struct cl_column *column)
{
	const struct cl_catalog *c = x->env->catalog;
	const struct cl_foreign *other;

	for (size_t at = 0; (other = cl_foreign_of(c, f->table, &at));)
		if (other->id != f->id &&
		    cl_ids_have(other->columns, other->n_columns, column->id))
			return false;
	return !column->domain && !cl_table_in_key(t, column->id) &&
	       !is_in_strict_index(c, t->id, column->id) &&
	       !is_in_expression(x, t, (uint32_t)(column - t->columns));
}

static enum sql_action_effect
effect_of_update(struct sql_exec *x, const struct cl_foreign *f,
    const struct cl_table *t, enum cl_action what)
{
	bool clears = what == CL_SET_NULL && !f->n_set;

	if (what == CL_SET_DEFAULT || t->open || t->partitioning.parent ||
	    has_trigger(x, t, CL_TRIGGER_UPDATE))
		return SQL_ACTION_ORDERED;
	for (uint32_t i = 0; i < f->n_columns; i++) {
		const struct cl_column *column =
		    cl_table_column_id(t, f->columns[i]);

		if (!column || !is_independent(x, f, t, column))
			return SQL_ACTION_ORDERED;
		clears &= !(column->flags & CL_COL_NOT_NULL);
	}
	return clears ? SQL_ACTION_CLEARS : SQL_ACTION_SETS;
}

/* Returns the effect of f's action on its child t alone. */
static enum sql_action_effect
direct_effect(struct sql_exec *x, const struct cl_foreign *f,
    const struct cl_table *t, bool update)
{
	enum cl_action what = update ? f->on_update : f->on_delete;

	if (what == CL_NO_ACTION)
		return SQL_ACTION_POSTPONES;
	if (what == CL_RESTRICT)
		return SQL_ACTION_READS;
	if (what != CL_CASCADE || update)
		return effect_of_update(x, f, t, what);
	return has_trigger(x, t, CL_TRIGGER_DELETE) ? SQL_ACTION_ORDERED
						    : SQL_ACTION_DELETES;
}

/* Whether a deletion can change the rows of f's child by another key. */
static bool
has_writing_sibling(const struct cl_catalog *c, const struct cl_foreign *f)
{
	const struct cl_foreign *other;

	for (size_t at = 0; (other = cl_foreign_of(c, f->table, &at));)
		if (other->id != f->id && other->on_delete != CL_NO_ACTION &&
		    other->on_delete != CL_RESTRICT)
			return true;
	return false;
}

/* The order in which rows are deleted is also that of their own actions. This
 * returns whether it can make a difference in a table that these reach. */
static bool
matters_below(struct sql_exec *x, uint32_t table)
{
	const struct cl_catalog *c = x->env->catalog;
	struct arena *a = arena_new(x->arena, "descendants");
	struct map *seen = map_new(a);
	uint32_t *tables = NULL, n = 0, cap = 0;
	bool matters = false;

	for (;; table = tables[--n]) {
		const struct cl_foreign *f;
		size_t at = 0;

		while (!matters && (f = cl_foreign_to_rows(c, table, &at))) {
			const struct cl_table *t =
			    cl_catalog_table(c, f->table);
			enum sql_action_effect effect =
			    t ? direct_effect(x, f, t, false)
			      : SQL_ACTION_ORDERED;
			bool may_fail = effect == SQL_ACTION_READS ||
					effect == SQL_ACTION_SETS;

			matters = effect == SQL_ACTION_ORDERED ||
				  (may_fail && has_writing_sibling(c, f));
			if (effect != SQL_ACTION_DELETES ||
			    map_get(seen, MAP_KEY(&f->table)))
				continue;
			map_put(seen, MAP_KEY(&f->table), seen);
			tables = arena_more(a, tables, n, &cap, sizeof *tables);
			tables[n++] = f->table;
		}
		if (matters || !n)
			break;
	}
	arena_free(a);
	return matters;
}

static enum sql_action_effect
find_effect(struct sql_exec *x, const struct sql_foreign *k, bool update)
{
	enum sql_action_effect effect =
	    direct_effect(x, k->f, k->child, update);

	return effect == SQL_ACTION_DELETES && matters_below(x, k->child->id)
		   ? SQL_ACTION_ORDERED
		   : effect;
}

static enum sql_action_effect
effect_of(struct sql_exec *x, const struct sql_gone *g)
{
	enum sql_action_effect *known = &g->tie->effects[g->next != NULL];

	if (g->new_child || g->exchange)
		return SQL_ACTION_ORDERED;
	if (*known == SQL_ACTION_UNKNOWN)
		*known = find_effect(x, g->tie->k, g->next != NULL);
	return *known;
}

bool
sql_action_may_pass(struct sql_exec *x, const struct sql_gone *g,
    const struct sql_gone *earlier)
{
	enum sql_action_effect mine = effect_of(x, g);
	enum sql_action_effect other = effect_of(x, earlier);

	/* Postponed checks cost no request, and report in their order. */
	if (mine == SQL_ACTION_POSTPONES || g->new_child ||
	    mutate("actions_never_pass"))
		return false;
	if (other == SQL_ACTION_POSTPONES)
		return true;
	if (mine == SQL_ACTION_ORDERED || other == SQL_ACTION_ORDERED)
		return false;
	/* A deletion hides the child from an action that may fail for it. */
	if (mine == SQL_ACTION_DELETES || other == SQL_ACTION_DELETES)
		return mine == other || mine == SQL_ACTION_CLEARS ||
		       other == SQL_ACTION_CLEARS;
	return true;
}
