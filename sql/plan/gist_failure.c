#include "sql/plan/gist_failure.h"

#include "cluster/feature.h"
#include "expr/inverted/gist.h"
#include "expr/null_on_error.h"
#include "sql/plan/fallible.h"
#include "sql/plan/plan_int.h"
#include "sql/rewrite/replace.h"

struct marking {
	struct arena *arena;
	const struct expr *part;
};

static struct err *
mark_ev(struct expr *e, void *arg, struct expr **out)
{
	const struct marking *m = arg;

	*out = ex_equal(e, m->part) ? ex_null_on_error(m->arena, e) : NULL;
	return NULL;
}

/* A coercion cannot carry the mark. A part of a conjunction gets none, because
 * it may fail on a valid row that another part excludes. */
static struct expr *
mark_part(struct arena *a, struct expr *e, const struct expr *part)
{
	struct marking m = {a, part};

	if (!part || !sql_is_fallible(part) || part->node == EX_AND)
		return e;
	if (part->node != EX_TYPMOD)
		return sql_rewritten(
		    a, e, &(struct sql_rewrite){.before = mark_ev, .arg = &m});
	for (uint32_t i = 0; i < part->n_args; i++)
		e = mark_part(a, e, part->args[i]);
	return e;
}

static struct expr *
mark_tree(struct sql_exec *x, const struct sql_rel *r,
    const struct cl_index *index, struct str tree, struct expr *e)
{
	if (!tree.len)
		return e;
	return mark_part(x->arena, e,
	    sql_placed_tree(x, r, tree, index->inputs, index->n_inputs));
}

struct expr *
sql_mark_gist_failures(
    struct sql_exec *x, const struct sql_rel *r, struct expr *e)
{
	const struct cl_catalog *c = x->env->catalog;
	const struct cl_index *index;

	if (r->kind != SQL_REL_TABLE ||
	    !cl_has_level(c, CL_FEATURE_NULL_ON_ERROR) || !sql_is_fallible(e))
		return e;
	for (size_t at = 0; (index = cl_index_each(c, r->table->id, &at));) {
		if (!ex_gist_may_tolerate(index))
			continue;
		/* Outside the predicate, a valid row may fail the columns. */
		for (uint32_t i = 0; !index->where.len && i < index->n_columns;
		     i++)
			e = mark_tree(x, r, index, index->columns[i].expr, e);
		e = mark_tree(x, r, index, index->where, e);
	}
	return e;
}
