#include "expr/inverted/term_set.h"

#include "base/guard.h"
#include "base/order.h"
#include "expr/inverted/request.h"

struct ex_term_set
ex_term_set_new(struct arena *a)
{
	struct ex_term_set s = {.arena = a};

	buf_init(&s.term, a);
	return s;
}

void
ex_term_set_add(struct ex_term_set *s)
{
	s->list = arena_more(s->arena, s->list, s->n, &s->cap, sizeof *s->list);
	s->list[s->n++] =
	    (struct ex_term){arena_str(s->arena, buf_view(&s->term)), 1};
	s->term.len = 0;
}

struct ex_terms
ex_term_set_distinct(const struct ex_term_set *s)
{
	struct ex_terms out = {.list = s->list};

	if (s->n > 1)
		guard_sort(s->list, s->n, sizeof *s->list, order_str);
	for (uint32_t i = 0; i < s->n; i++)
		if (!i || order_str(&out.list[out.n - 1], &s->list[i]) != 0)
			out.list[out.n++] = s->list[i];
	return out;
}

struct ex_term_query
ex_term_set_query(
    const struct ex_term_set *s, enum ex_term_op op, uint32_t column)
{
	struct ex_terms terms = ex_term_set_distinct(s);
	struct ex_term_query *args =
	    NEW_N(s->arena, struct ex_term_query, terms.n + 1);

	for (uint32_t i = 0; i < terms.n; i++)
		args[i] = (struct ex_term_query){
		    EX_TERM_IS, column, .term = terms.list[i].bytes};
	return ex_term_combine(op, args, terms.n);
}
