#include "sql/plan/plan_vector.h"

#include <math.h>
#include <stdlib.h>

#include "expr/extension/vector/code.h"
#include "expr/inverted/terms.h"
#include "sql/bind/select.h"
#include "sql/plan/append.h"
#include "sql/plan/fallible.h"
#include "sql/plan/goal.h"
#include "sql/plan/join_terms.h"
#include "sql/plan/methods.h"
#include "sql/plan/plan_int.h"
#include "sql/plan/time_zone.h"
#include "sql/rewrite/replace.h"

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

bool
sql_is_secured_vector_goal(const struct sql_goal *g, const struct sql_rel *r)
{
	return r->security && g->n_terms && ex_vec_is_distance(g->terms[0].e);
}

/* ---- the index ---- */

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

static bool
is_column(const struct expr *e, void *arg)
{
	(void)arg;
	return e->node == EX_COLUMN;
}

/* Returns which argument of a distance may be the same for all rows. */
static uint32_t
fixed_side(const struct expr *call)
{
	return sql_expr_any(call->args[0], is_column, NULL);
}

/* Returns an index that has all rows of the path, and serves the distance. */
static const struct cl_index *
index_for(
    struct sql_exec *x, const struct sql_path *table, const struct expr *call)
{
	const struct cl_index *index;
	enum ex_vec_metric metric;
	size_t at = 0;

	if (x->env->disabled & SQL_METHOD_INDEXSCAN)
		return NULL;
	while ((
	    index = cl_index_each(x->env->catalog, table->rel->table->id, &at)))
		if (ex_code_metric(index, &metric) &&
		    call->u.func->id ==
			EX_VEC_FN(index->columns->type, metric) &&
		    sql_index_serves(
			x, table, index, call->args[!fixed_side(call)]))
			break;
	return index;
}

bool
sql_has_vector_index(
    struct sql_exec *x, const struct sql_path *table, struct expr *e)
{
	const struct expr *call = sql_fold(x, e);

	return ex_vec_is_distance(call) &&
	       !sql_expr_any(call->args[fixed_side(call)], is_column, NULL) &&
	       index_for(x, table, call);
}

static void
add_conjuncts(struct sql_exec *x, struct sql_conjs *to, struct expr *e)
{
	if (e && e->node != EX_AND)
		sql_conjs_add(x, to, (struct sql_conj){.e = e});
	for (uint32_t i = 0; e && e->node == EX_AND && i < e->n_args; i++)
		sql_conjs_add(x, to, (struct sql_conj){.e = e->args[i]});
}

bool
sql_will_use_vector_index(struct sql_exec *x, const struct sql_choice *c)
{
	const struct sql_query *q = c->query;
	struct sql_path table = {.rel = (struct sql_rel *)(uintptr_t)c->rel};

	if (!c->wants_order || c->needs_order || !(c->wanted > 0) ||
	    c->wanted > SQL_TOP_MAX || !q->n_sort ||
	    !ex_vec_is_distance(q->outs[q->sort->out].expr) || q->sort->desc ||
	    q->sort->nulls_first || q->distinct || q->n_distinct_on ||
	    q->returns_sets || q->n_locked || sql_has_volatile_output(q) ||
	    !sql_can_run(x, c->rel, EX_PROGRAM_TOP))
		return false;
	for (uint32_t i = 0; i < c->n; i++) {
		if (!sql_nodes_can_test(x, sql_with_zone(x, c->conjs[i].e)))
			return false;
		add_conjuncts(x, &table.filter, c->conjs[i].e);
	}
	return sql_has_vector_index(x, &table, q->outs[q->sort->out].expr);
}

void
sql_use_vector_index(struct sql_scan_spec *s, const struct ex_program *p)
{
	struct sql_exec *x = s->node.x;
	struct sql_path table = {.rel = (struct sql_rel *)(uintptr_t)s->rel};
	const struct expr *call, *from;
	const struct cl_index *index;
	struct ex_term_query q = {.op = EX_TERM_NEAREST};

	s->req.inverted = s->access.inverted;
	s->req.terms = s->access.terms;
	if (p->kind != EX_PROGRAM_TOP || p->n_group_keys ||
	    p->ties == EX_TIES_DENSE || p->keys->order.desc ||
	    p->keys->order.nulls_first || s->req.index || s->req.inverted ||
	    s->req.n_candidates)
		return;
	call = p->keys->e;
	if (!ex_vec_is_distance(call))
		return;
	from = call->args[fixed_side(call)];
	if (from->node != EX_CONST || from->u.con.null)
		return;
	add_conjuncts(x, &table.filter, s->filter);
	for (uint32_t i = 0; i < s->access.n_index_cond; i++)
		add_conjuncts(x, &table.filter, s->access.index_cond[i]);
	index = index_for(x, &table, call);
	if (index)
		q.term =
		    ex_code_term(x->arena, from->u.con, width_of(x, index));
	if (!q.term.len)
		return;
	s->req.inverted = index;
	s->req.terms = arena_dup(x->arena, &q, sizeof q);
}

/* ---- distances without a TOP program ---- */

static bool
is_vector_column(const struct expr *e, void *arg)
{
	(void)arg;
	return e->node == EX_COLUMN &&
	       (e->type == EX_VECTOR || e->type == EX_HALFVEC ||
		   e->type == EX_SPARSEVEC);
}

struct sending {
	struct arena *arena;
	struct ex_program *program;
};

/* Adds e to the computed row, and returns its column there. */
static struct expr *
sent(const struct sending *s, struct expr *e)
{
	struct ex_program *p = s->program;
	uint32_t at = 0;

	while (at < p->n_keys && !ex_equal(p->keys[at].e, e))
		at++;
	p->keys[at].e = e;
	p->n_keys += at == p->n_keys;
	return sql_column_for(s->arena, at, e);
}

static struct err *
send_column(struct expr *e, void *arg, struct expr **out)
{
	*out = e->node == EX_COLUMN ? sent(arg, e) : NULL;
	return NULL;
}

/* Whether the node is a scan that returns all its rows as they are. */
static bool
returns_all_rows(const struct sql_plan_node *n)
{
	if (sql_is_scan_plan(n))
		return !n->u.scan->req.program;
	return sql_is_append_plan(n) && !n->u.append->program &&
	       (!n->u.append->top || n->u.append->top > SQL_TOP_MAX);
}

void
sql_keep_vectors_at_nodes(const struct sql_query *q,
    struct sql_plan_node **node, uint32_t *width, struct expr ***es, uint32_t n)
{
	struct sql_exec *x = (*node)->x;
	struct sending s = {.arena = x->arena};
	struct sql_rewrite how = {.before = send_column, .arg = &s};
	struct expr **above;
	bool any = false;

	for (uint32_t i = 0; i < n && returns_all_rows(*node); i++) {
		if (is_vector_column((*es)[i], NULL))
			return;
		any |= (*es)[i]->type == EX_FLOAT8 &&
		       sql_expr_any((*es)[i], is_vector_column, NULL);
	}
	if (!any)
		return;
	above = NEW_N(s.arena, struct expr *, n);
	s.program = NEW(s.arena, struct ex_program);
	s.program->kind = EX_PROGRAM_ROWS;
	s.program->keys = NEW_N(s.arena, struct ex_program_key, n + *width);
	for (uint32_t i = 0; i < n; i++)
		above[i] = sql_expr_any((*es)[i], is_vector_column, NULL)
			       ? sent(&s, sql_fold_top_key(x, (*es)[i]))
			       : sql_rewritten(s.arena, (*es)[i], &how);
	if (!sql_nodes_can_run(x, s.program) ||
	    !(sql_is_scan_plan(*node) ? sql_scan_run(*node, s.program, NULL)
				      : sql_append_run(*node, s.program)))
		return;
	*node = sql_partial_plan(*node, q, s.program, true);
	*width = s.program->n_keys;
	*es = above;
}
