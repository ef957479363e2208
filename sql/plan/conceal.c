#include "sql/plan/conceal.h"

#include "base/map.h"
#include "expr/fold.h"
#include "sql/access/need.h"
#include "sql/plan/statistics.h"
#include "sql/rewrite/replace.h"

struct sql_concealment {
	struct arena *arena;
	struct map *statistics; /* by table id */
};

bool
sql_reads_hidden_data(
    struct arena *a, const struct sql_env *env, const struct sql_need *needs)
{
	for (const struct sql_need *n = needs; n && env->role; n = n->next) {
		const struct cl_table *t =
		    n->kind == CL_TABLE ? cl_catalog_table(env->catalog, n->id)
					: NULL;
		struct sql_need direct = *n;

		if (t && sql_row_security_active(env->catalog, env->role, t))
			return true;
		direct.next = NULL;
		direct.role = 0;
		direct.privileges = n->system ? 0 : CL_SELECT;
		if (n->role && sql_needs_check(a, env, &direct))
			return true;
	}
	return false;
}

void
sql_conceal(struct sql_exec *x)
{
	x->explain = true;
	x->concealed = NEW(x->arena, struct sql_concealment);
	*x->concealed = (struct sql_concealment){x->arena, map_new(x->arena)};
}

/* ---- statistics: only counts and averages over all rows remain ---- */

static const struct sql_distribution *
without_values(struct arena *a, const struct sql_distribution *d)
{
	struct sql_distribution *copy;

	if (!d)
		return NULL;
	copy = arena_dup(a, d, sizeof *d);
	copy->n_common = copy->n_bounds = copy->n_elements = 0;
	return copy;
}

static struct sql_index_statistics
index_without_values(struct arena *a, struct sql_index_statistics s)
{
	const struct sql_distribution **expressions =
	    NEW_N(a, const struct sql_distribution *, s.n_columns + 1);

	for (uint32_t i = 0; s.expressions && i < s.n_columns; i++)
		expressions[i] = without_values(a, s.expressions[i]);
	s.expressions = expressions;
	s.n_terms = 0;
	return s;
}

static struct sql_statistics *
table_without_values(struct arena *a, const struct sql_statistics *s)
{
	struct sql_statistics *copy = arena_dup(a, s, sizeof *s);
	struct sql_column_statistics *columns =
	    NEW_N(a, struct sql_column_statistics, s->n_columns + 1);
	struct sql_index_statistics *indexes =
	    NEW_N(a, struct sql_index_statistics, s->n_indexes + 1);

	for (uint32_t i = 0; i < s->n_columns; i++) {
		columns[i].column = s->columns[i].column;
		columns[i].values = *without_values(a, &s->columns[i].values);
	}
	for (uint32_t i = 0; i < s->n_indexes; i++)
		indexes[i] = index_without_values(a, s->indexes[i]);
	copy->columns = columns;
	copy->indexes = indexes;
	copy->n_sample = copy->n_extended = 0;
	return copy;
}

const struct sql_statistics *
sql_conceal_statistics(struct sql_exec *x, const struct cl_table *t,
    const struct sql_statistics *s)
{
	struct sql_concealment *c = x->concealed;
	struct sql_statistics *copy = map_get(c->statistics, MAP_KEY(&t->id));

	if (copy)
		return copy;
	if (!s || sql_may_see(x->env, t->id, NULL, 0))
		return s;
	copy = table_without_values(c->arena, s);
	map_put(c->statistics, MAP_KEY(&t->id), copy);
	return copy;
}

/* ---- routines ---- */

static bool
depends_on_row(const struct expr *e, void *arg)
{
	(void)arg;
	return e->node == EX_COLUMN || e->node == EX_BOUND || sql_sub_of(e);
}

static struct err *
sample_call(struct expr *e, void *run, struct expr **out)
{
	bool folds = e->node == EX_CALL && e->u.func->stored &&
		     e->u.func->early && e->u.func->volatility == EX_STABLE &&
		     !sql_expr_any(e, depends_on_row, NULL);

	*out = folds ? sql_sample(run, e->type, 0) : NULL;
	return NULL;
}

static struct err *
sample_invariant_call(struct expr *e, void *run, struct expr **out)
{
	*out = NULL;
	return e->node == EX_CALL && ex_may_read_settings(e->u.func)
		   ? NULL
		   : sample_call(e, run, out);
}

struct expr *
sql_conceal_calls(struct sql_exec *x, struct expr *e, bool stable_per_row)
{
	struct sql_rewrite how = {
	    .before = stable_per_row ? sample_invariant_call : sample_call,
	    .arg = x};

	return sql_rewritten(x->arena, e, &how);
}
