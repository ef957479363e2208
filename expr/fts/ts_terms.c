#include "base/guard.h"
#include "expr/fts/terms.h"
#include "expr/fts/value.h"
#include "expr/inverted/postfix.h"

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

struct ex_term_query
ex_tsquery_terms(struct arena *a, struct val query, uint32_t column)
{
	struct ts_query q = ex_ts_query(a, query.u.s);
	struct ex_term_operand *stack =
	    NEW_N(a, struct ex_term_operand, q.n / 2 + 1);
	uint32_t n = 0;

	stack[0].q.op = EX_TERM_NONE;
	for (uint32_t i = 0; i < q.n; i++) {
		const struct ts_node *node = &q.nodes[i];

		if (node->kind == TS_WORD) {
			stack[n++] = (struct ex_term_operand){
			    .q = {node->prefix ? EX_TERM_PREFIX : EX_TERM_IS,
				column, node->word, NULL, 0}};
		} else if (node->kind == TS_NOT) {
			stack[n - 1] =
			    (struct ex_term_operand){.q.op = EX_TERM_ANY};
		} else {
			n--;
			ex_term_apply(a,
			    node->kind == TS_OR ? EX_TERM_OR : EX_TERM_AND,
			    &stack[n - 1], stack[n]);
		}
	}
	return stack[0].q;
}
