/* Finds the referential actions on one child whose order makes no difference.
 * Their keys pass each other, so that each foreign key gets full batches. */
#include "base/mutate.h"
#include "cluster/oid.h"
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
is_listed(const uint32_t *ids, uint32_t n, uint32_t id)
{
	for (uint32_t i = 0; i < n; i++)
		if (ids[i] == id)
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
		if (is_listed(index->inputs, index->n_inputs, id))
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

/* Whether nothing but the foreign key depends on its column of this pair. */
static bool
is_independent(struct sql_exec *x, const struct sql_foreign *k, uint32_t pair)
{
	const struct cl_catalog *c = x->env->catalog;
	const struct cl_column *column = &k->child->columns[k->at[pair]];
	const struct cl_foreign *other;

	for (size_t at = 0; (other = cl_foreign_of(c, k->f->table, &at));)
		if (other->id != k->f->id &&
		    is_listed(other->columns, other->n_columns, column->id))
			return false;
	return !column->domain && !cl_table_in_key(k->child, column->id) &&
	       !is_in_strict_index(c, k->child->id, column->id) &&
	       !is_in_expression(x, k->child, k->at[pair]);
}

static enum sql_action_effect
effect_of_update(
    struct sql_exec *x, const struct sql_foreign *k, enum cl_action what)
{
	const struct cl_table *t = k->child;
	bool clears = what == CL_SET_NULL && !k->f->n_set;

	if (what == CL_SET_DEFAULT || t->open || t->partitioning.parent ||
	    has_trigger(x, t, CL_TRIGGER_UPDATE))
		return SQL_ACTION_ORDERED;
	for (uint32_t i = 0; i < k->f->n_columns; i++) {
		if (!is_independent(x, k, i))
			return SQL_ACTION_ORDERED;
		clears &= !(t->columns[k->at[i]].flags & CL_COL_NOT_NULL);
	}
	return clears ? SQL_ACTION_CLEARS : SQL_ACTION_SETS;
}

static enum sql_action_effect
find_effect(struct sql_exec *x, const struct sql_foreign *k, bool update)
{
	enum cl_action what = update ? k->f->on_update : k->f->on_delete;

	if (what == CL_NO_ACTION)
		return SQL_ACTION_POSTPONES;
	if (what == CL_RESTRICT)
		return SQL_ACTION_READS;
	if (what != CL_CASCADE || update)
		return effect_of_update(x, k, what);
	return has_trigger(x, k->child, CL_TRIGGER_DELETE) ? SQL_ACTION_ORDERED
							   : SQL_ACTION_DELETES;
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
