#include "sql/partition/child_set.h"

#include <stdlib.h>

#include "base/order.h"

struct interval {
	uint32_t first, end; /* order_u32 sorts by the leading field */
};

/* The intervals may overlap and have any order until `normalize` has run. */
struct sql_child_set {
	struct arena *arena;
	struct interval *items;
	uint32_t n, cap;
	uint32_t n_children;
};

struct sql_child_set *
sql_child_set_new(struct arena *a, uint32_t n_children)
{
	struct sql_child_set *s = NEW(a, struct sql_child_set);

	s->arena = a;
	s->n_children = n_children;
	return s;
}

void
sql_child_set_add(struct sql_child_set *s, uint32_t first, uint32_t end)
{
	if (end > s->n_children)
		end = s->n_children;
	if (first >= end)
		return;
	s->items =
	    arena_more(s->arena, s->items, s->n, &s->cap, sizeof *s->items);
	s->items[s->n++] = (struct interval){first, end};
}

void
sql_child_set_unite(struct sql_child_set *s, const struct sql_child_set *other)
{
	for (uint32_t i = 0; i < other->n; i++)
		sql_child_set_add(
		    s, other->items[i].first, other->items[i].end);
}

static void
normalize(struct sql_child_set *s)
{
	uint32_t last = 0;

	if (s->n < 2)
		return;
	qsort(s->items, s->n, sizeof *s->items, order_u32);
	for (uint32_t i = 1; i < s->n; i++)
		if (s->items[i].first > s->items[last].end)
			s->items[++last] = s->items[i];
		else if (s->items[i].end > s->items[last].end)
			s->items[last].end = s->items[i].end;
	s->n = last + 1;
}

struct sql_child_set *
sql_child_set_intersection(struct sql_child_set *x, struct sql_child_set *y)
{
	struct sql_child_set *both = sql_child_set_new(x->arena, x->n_children);

	normalize(x);
	normalize(y);
	for (uint32_t i = 0, k = 0; i < x->n && k < y->n;) {
		struct interval p = x->items[i], q = y->items[k];

		sql_child_set_add(both, p.first > q.first ? p.first : q.first,
		    p.end < q.end ? p.end : q.end);
		i += p.end <= q.end;
		k += q.end <= p.end;
	}
	return both;
}

uint32_t *
sql_child_set_list(struct sql_child_set *s, uint32_t *n)
{
	uint32_t *list = NULL, cap = 0;

	normalize(s);
	*n = 0;
	for (uint32_t i = 0; i < s->n; i++)
		for (uint32_t k = s->items[i].first; k < s->items[i].end; k++) {
			list = arena_more(s->arena, list, *n, &cap, sizeof k);
			list[(*n)++] = k;
		}
	return list;
}
