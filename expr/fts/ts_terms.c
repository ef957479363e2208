#include "base/guard.h"
#include "expr/fts/terms.h"
#include "expr/fts/value.h"

/* Part of the limits is left to the condition around the query. */
#define DEPTH_MAX (EX_TERM_DEPTH_MAX - 8)
#define NODES_MAX (EX_TERM_NODES_MAX - 64)

struct ex_terms
ex_tsvector_terms(struct arena *a, struct val vector)
{
	struct ts_vector v = ex_ts_vector(a, vector.u.s);
	struct ex_terms t = {NEW_N(a, struct ex_term, v.n + 1), v.n, 0};

	for (uint32_t i = 0; i < v.n; i++) {
		guard_poll();
		t.list[i].bytes = v.lexemes[i].word;
		t.list[i].count = v.lexemes[i].n ? v.lexemes[i].n : 1;
		t.length += t.list[i].count;
	}
	return t;
}

/* The condition of a subtree, with its measures. */
struct part {
	struct ex_term_query q;
	uint32_t depth, nodes, cap;
};

static void
add_argument(struct arena *a, struct part *to, struct ex_term_query q)
{
	to->q.args =
	    arena_more(a, to->q.args, to->q.n_args, &to->cap, sizeof q);
	to->q.args[to->q.n_args++] = q;
}

/* Makes *x the AND or OR of x and y. Chains of one operator become flat. */
static void
combine(struct arena *a, enum ex_term_op op, struct part *x, struct part y)
{
	uint32_t x_depth = x->depth + (x->q.op != op);
	uint32_t y_depth = y.depth + (y.q.op != op);
	uint32_t depth = x_depth > y_depth ? x_depth : y_depth;

	if (x->q.op == EX_TERM_ANY || y.q.op == EX_TERM_ANY ||
	    depth > DEPTH_MAX || x->nodes + y.nodes >= NODES_MAX) {
		if (op == EX_TERM_OR)
			*x = (struct part){.q.op = EX_TERM_ANY};
		else if (x->q.op == EX_TERM_ANY)
			*x = y;
		return;
	}
	if (x->q.op != op) {
		struct ex_term_query first = x->q;

		*x = (struct part){.q.op = op, .nodes = x->nodes + 1};
		add_argument(a, x, first);
	}
	if (y.q.op != op)
		add_argument(a, x, y.q);
	for (uint32_t i = 0; y.q.op == op && i < y.q.n_args; i++)
		add_argument(a, x, y.q.args[i]);
	x->nodes += y.nodes - (y.q.op == op);
	x->depth = depth;
}

struct ex_term_query
ex_tsquery_terms(struct arena *a, struct val query, uint32_t column)
{
	struct ts_query q = ex_ts_query(a, query.u.s);
	struct part *stack = NEW_N(a, struct part, q.n / 2 + 1);
	uint32_t n = 0;

	stack[0].q.op = EX_TERM_NONE;
	for (uint32_t i = 0; i < q.n; i++) {
		const struct ts_node *node = &q.nodes[i];

		if (node->kind == TS_WORD) {
			stack[n++] = (struct part){
			    .q = {node->prefix ? EX_TERM_PREFIX : EX_TERM_IS,
				column, node->word, NULL, 0},
			    .depth = 1,
			    .nodes = 1};
		} else if (node->kind == TS_NOT) {
			stack[n - 1] = (struct part){.q.op = EX_TERM_ANY};
		} else {
			n--;
			combine(a,
			    node->kind == TS_OR ? EX_TERM_OR : EX_TERM_AND,
			    &stack[n - 1], stack[n]);
		}
	}
	return stack[0].q;
}
