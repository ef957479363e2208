#include "sql/plan/plan_vector.h"

#include <math.h>
#include <stdlib.h>

#include "expr/extension/vector/code.h"
#include "expr/inverted/terms.h"
#include "sql/plan/join_terms.h"
#include "sql/plan/methods.h"

/* The defaults of both settings give the same recall. */
#define CANDIDATES_A_PROBE 40.0
/* At the default, an interval reaches 2.2 standard deviations. */
#define WIDTH_FACTOR 0.8

struct expr *
sql_fold_top_key(struct sql_exec *x, struct expr *e)
{
	e = sql_fold(x, e);
	return ex_vec_is_distance(e) ? x->services->run_ahead(x, e) : e;
}

/* Returns a negative number unless e is a column or constant that tells. */
static int32_t
dimensions_of(const struct expr *e)
{
	if (e->node == EX_CONST && !e->u.con.null)
		return (int32_t)ex_vec_dims(e->u.con);
	return e->node == EX_COLUMN ? e->typmod : -1;
}

bool
sql_distance_never_fails(struct sql_exec *x, struct expr *e)
{
	if (!ex_vec_is_distance(e))
		return false;
	e = sql_fold_top_key(x, e);
	return ex_vec_is_distance(e) && dimensions_of(e->args[0]) > 0 &&
	       dimensions_of(e->args[0]) == dimensions_of(e->args[1]);
}

/* Returns the width of the confidence intervals. It grows as the extreme of
 * hnsw.ef_search normal variables does. */
static double
width_of(struct sql_exec *x, const struct cl_index *index)
{
	bool hnsw = str_eq(index->method, STR("hnsw"));
	struct ex_setting s = {
	    .name = hnsw ? "hnsw.ef_search" : "ivfflat.probes"};
	const struct ex_env *env = x->env->ex;
	double n = CANDIDATES_A_PROBE;

	if (env && env->setting && !env->setting(env->arg, x->arena, &s) &&
	    s.value)
		n = strtod(s.value, NULL) * (hnsw ? 1 : CANDIDATES_A_PROBE);
	return WIDTH_FACTOR * sqrt(2 * log(fmax(1, n)));
}

/* Whether the index has all rows that pass the scan's filter, and orders them
 * by the call, whose argument `indexed` is not the constant. */
static bool
serves(struct sql_scan_spec *s, const struct cl_index *index,
    const struct expr *call, const struct expr *indexed)
{
	struct sql_exec *x = s->node.x;
	struct sql_path table = {.rel = (struct sql_rel *)(uintptr_t)s->rel};
	struct expr *all = s->filter;
	enum ex_vec_metric metric;

	if (!ex_code_metric(index, &metric) ||
	    call->u.func->id != EX_VEC_FN(index->columns->type, metric))
		return false;
	for (uint32_t i = 0; all && i < (all->node == EX_AND ? all->n_args : 1);
	     i++)
		sql_conjs_add(x, &table.filter,
		    (struct sql_conj){
			.e = all->node == EX_AND ? all->args[i] : all});
	return sql_index_serves(x, &table, index, indexed);
}

void
sql_use_vector_index(struct sql_scan_spec *s, const struct ex_program *p)
{
	struct sql_exec *x = s->node.x;
	const struct expr *call, *from;
	const struct cl_index *index;
	struct ex_term_query q = {.op = EX_TERM_NEAREST};
	size_t at = 0;
	bool side;

	s->req.inverted = s->access.inverted;
	s->req.terms = s->access.terms;
	if (p->kind != EX_PROGRAM_TOP || p->n_group_keys ||
	    p->ties == EX_TIES_DENSE || p->keys->order.desc ||
	    p->keys->order.nulls_first || s->req.index || s->req.inverted ||
	    s->req.n_candidates || x->env->disabled & SQL_METHOD_INDEXSCAN)
		return;
	call = p->keys->e;
	if (!ex_vec_is_distance(call))
		return;
	side = call->args[0]->node == EX_CONST;
	from = call->args[!side];
	if (from->node != EX_CONST || from->u.con.null)
		return;
	do
		index = cl_index_each(x->env->catalog, s->rel->table->id, &at);
	while (index && !serves(s, index, call, call->args[side]));
	if (index)
		q.term =
		    ex_code_term(x->arena, from->u.con, width_of(x, index));
	if (!q.term.len)
		return;
	s->req.inverted = index;
	s->req.terms = arena_dup(x->arena, &q, sizeof q);
}
