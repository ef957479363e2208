/* A semi or anti join on equalities needs one inner row of each key. If it also
 * has one inequality, the row with the highest or lowest value decides. So the
 * nodes may skip the other rows (first_rows.c). */
#include "sql/plan/estimate.h"
#include "sql/plan/goal.h"
#include "sql/plan/join_terms.h"
#include "sql/plan/time_zone.h"

#define ROWS_PER_KEY_MIN 3.0

static bool
add_condition(const struct sql_planning *p, struct expr *e, uint64_t inner,
    struct sql_goal *g)
{
	struct sql_join_term t;

	/* A condition on this side alone is a check, which removes no rows. */
	if (sql_rels_of(p->q, e) == inner)
		return true;
	if (!sql_join_term(p->x, p->q, e, inner, &t) ||
	    t.compared[SQL_INNER] != t.written[SQL_INNER] ||
	    !sql_may_test_early(p->q, t.written[SQL_INNER]))
		return false;
	if (t.kind == SQL_TERM_EQUAL) {
		g->groups[g->n_groups++] = t.written[SQL_INNER];
		return true;
	}
	if (g->n_terms ||
	    (t.kind != SQL_TERM_ABOVE && t.kind != SQL_TERM_BELOW))
		return false;
	g->terms[g->n_terms++] = (struct sql_term){
	    .e = t.written[SQL_INNER], .desc = t.kind == SQL_TERM_ABOVE};
	return true;
}

/* Returns a query of the table alone, with the same base row. */
static struct sql_query *
table_query(const struct sql_planning *p, const struct sql_path *table,
    const struct sql_goal *g)
{
	struct arena *a = p->x->arena;
	struct sql_query *q = NEW(a, struct sql_query);

	*q = (struct sql_query){.kind = SQL_SELECT_PLAIN,
	    .n_rels = 1,
	    .rels = arena_dup(a, &table->rel, sizeof(struct sql_rel *)),
	    .from = NEW(a, struct sql_join_node),
	    .width = p->q->width,
	    .where = sql_conjs_expr(p->x, &table->filter)};
	q->from->rel = table->rel;
	/* An index then serves wherever it puts NULLs. */
	if (g->n_terms)
		q->where = sql_both(a, q->where,
		    ex_op(a, EX_IS_NOT_NULL, EX_BOOL, &g->terms->e, 1));
	return q;
}

struct err *
sql_thin_out(const struct sql_planning *p, const struct sql_path *side,
    const struct sql_conjs *on, struct sql_plan_node **node)
{
	const struct sql_rel *r = sql_only_table(p->q, side->rels);
	struct sql_goal g = {.first = 1, .n_inputs = 1};
	struct sql_input in = {0};
	struct sql_query *q;
	double rows;

	if (!r || r->lock || r->mark.pos || r->security || r->table->open)
		return NULL;
	g.groups = NEW_N(p->x->arena, struct expr *, on->n + 1);
	g.terms = NEW(p->x->arena, struct sql_term);
	for (uint32_t i = 0; i < on->n; i++)
		if (!add_condition(p, on->items[i].e, side->rels, &g))
			return NULL;
	rows = sql_table_rows(p->x, r->table);
	if (!g.n_groups || rows < SQL_GOAL_ROWS_MIN ||
	    rows < ROWS_PER_KEY_MIN *
		       sql_group_count(p->x, p->q, g.groups, g.n_groups, rows))
		return NULL;
	q = table_query(p, side, &g);
	if (q->where && !ex_can_travel(sql_with_zone(p->x, q->where)))
		return NULL;
	TRY(sql_try_skip_scan(p->x, q, &g, &in));
	if (in.node)
		*node = in.node;
	else
		sql_push_first_rows(*node, q, &g);
	return NULL;
}
