#include "expr/pushdown/ranked.h"

#include "base/list.h"
#include "base/map.h"

struct entry {
	struct list link;   /* in ex_ranked.kept */
	struct entry *next; /* among ties, or among spare entries */
	uint64_t arrival;
	struct str order;
	struct cl_row row;
	size_t room;
	char bytes[];
};

struct group {
	struct entry **heap; /* the last row in the order is at the root */
	uint32_t n, cap;
	struct entry *ties; /* rows beyond the limit that equal the root */
};

struct ex_ranked {
	struct arena *arena;
	uint64_t limit, arrivals;
	enum ex_ties ties;
	struct map *groups;
	struct list kept;
	uint32_t n;
	size_t bytes;
	struct entry *spare;
	/* Of the row that was admitted last. */
	struct group *group;
	struct str order;
};

struct ex_ranked *
ex_ranked_new(struct arena *a, uint64_t limit, enum ex_ties ties)
{
	struct ex_ranked *r = NEW(a, struct ex_ranked);

	ASSERT(limit > 0);
	r->arena = a;
	r->limit = limit;
	r->ties = ties;
	r->groups = map_new(a);
	list_init(&r->kept);
	return r;
}

bool
ex_ranked_admits(struct ex_ranked *r, struct str group, struct str order)
{
	struct group *g = map_get(r->groups, group);

	if (!g)
		map_put(r->groups, group, g = NEW(r->arena, struct group));
	r->group = g;
	r->order = order;
	return g->n < r->limit ||
	       str_cmp(order, g->heap[0]->order) < (r->ties ? 1 : 0);
}

static struct str
append(char **to, struct str s)
{
	if (s.len)
		memcpy(*to, s.p, s.len);
	*to += s.len;
	return str_of(*to - s.len, s.len);
}

/* Input in the reverse order replaces a row each time, so entries are reused.
 */
static struct entry *
entry_new(struct ex_ranked *r, struct cl_row row)
{
	size_t size = r->order.len + row.key.len + row.value.len;
	struct entry *e = r->spare;
	char *to;

	if (e)
		r->spare = e->next;
	if (!e || e->room < size) {
		size += size / 4;
		e = arena_alloc(r->arena, sizeof *e + size);
		e->room = size;
	}
	to = e->bytes;
	e->arrival = r->arrivals++;
	e->order = append(&to, r->order);
	e->row.key = append(&to, row.key);
	e->row.value = append(&to, row.value);
	list_push(&r->kept, &e->link);
	r->n++;
	r->bytes += row.key.len + row.value.len;
	return e;
}

static void
drop_ties(struct ex_ranked *r, struct group *g)
{
	for (struct entry *e; (e = g->ties); r->spare = e) {
		g->ties = e->next;
		e->next = r->spare;
		list_del(&e->link);
		r->n--;
		r->bytes -= e->row.key.len + e->row.value.len;
	}
}

static bool
precedes(const struct entry *x, const struct entry *y)
{
	int order = str_cmp(x->order, y->order);

	return order ? order < 0 : x->arrival < y->arrival;
}

static void
push(struct ex_ranked *r, struct group *g, struct entry *e)
{
	uint32_t at = g->n;

	g->heap = arena_more(
	    r->arena, g->heap, g->n++, &g->cap, sizeof(struct entry *));
	for (; at && precedes(g->heap[(at - 1) / 2], e); at = (at - 1) / 2)
		g->heap[at] = g->heap[(at - 1) / 2];
	g->heap[at] = e;
}

/* Returns the old root. */
static struct entry *
replace_root(struct group *g, struct entry *e)
{
	struct entry *root = g->heap[0];
	uint32_t at = 0;

	for (uint32_t kid = 1; kid < g->n; at = kid, kid = 2 * at + 1) {
		if (kid + 1 < g->n && precedes(g->heap[kid], g->heap[kid + 1]))
			kid++;
		if (precedes(g->heap[kid], e))
			break;
		g->heap[at] = g->heap[kid];
	}
	g->heap[at] = e;
	return root;
}

/* The heap has one entry for each order, to which its ties are linked. */
static void
keep_dense(struct ex_ranked *r, struct group *g, struct entry *e)
{
	for (uint32_t i = 0; i < g->n; i++)
		if (str_eq(e->order, g->heap[i]->order)) {
			e->next = g->heap[i]->next;
			g->heap[i]->next = e;
			return;
		}
	e->next = NULL;
	if (g->n < r->limit) {
		push(r, g, e);
		return;
	}
	g->ties = replace_root(g, e);
	drop_ties(r, g);
}

void
ex_ranked_keep(struct ex_ranked *r, struct cl_row row)
{
	struct entry *e = entry_new(r, row);
	struct group *g = r->group;

	if (r->ties == EX_TIES_DENSE) {
		keep_dense(r, g, e);
		return;
	}
	if (g->n < r->limit) {
		push(r, g, e);
		return;
	}
	e = replace_root(g, e);
	e->next = g->ties;
	g->ties = e;
	if (!r->ties || !str_eq(e->order, g->heap[0]->order))
		drop_ties(r, g);
}

uint32_t
ex_ranked_count(const struct ex_ranked *r)
{
	return r->n;
}

size_t
ex_ranked_bytes(const struct ex_ranked *r)
{
	return r->bytes;
}

const struct cl_row *
ex_ranked_rows(struct ex_ranked *r)
{
	struct cl_row *rows = NEW_N(r->arena, struct cl_row, r->n + 1);
	uint32_t n = 0;

	for (struct list *l = r->kept.next; l != &r->kept; l = l->next)
		rows[n++] = CONTAINER(l, struct entry, link)->row;
	ASSERT(n == r->n);
	return rows;
}
