/* ts_rewrite: replaces a part of a query. Chains of AND and of OR are flattened
 * and their operands sorted, so that a part is found in any order. */

#include "expr/fts/ts_rewrite.h"

#include "base/guard.h"
#include "expr/fts/fts_int.h"

#define DEPTH_MAX 400

struct tree {
	struct ts_node node;
	struct tree **parts; /* the last operand first */
	uint32_t n, cap;
	bool is_new; /* the substitute, which is not searched */
};

struct rewriting {
	struct arena *arena;
	struct tree *target;
	/* The substitute as it is written, which replaces a whole subtree, and
	 * sorted, which replaces part of a chain. NULL if it is empty. */
	struct tree *written, *sorted;
};

enum shape { WRITTEN, SORTED, FLAT_AND_SORTED };

static void
add_part(struct arena *a, struct tree *t, struct tree *part)
{
	t->parts =
	    arena_more(a, t->parts, t->n, &t->cap, sizeof(struct tree *));
	t->parts[t->n++] = part;
}

static int
descending(int64_t x, int64_t y)
{
	return (x < y) - (x > y);
}

static int
compare(const struct tree *x, const struct tree *y)
{
	int order = descending(x->node.kind, y->node.kind);

	guard_poll();
	if (!order && x->node.kind == TS_WORD) {
		order = descending((int32_t)ex_ts_checksum(x->node.word),
		    (int32_t)ex_ts_checksum(y->node.word));
		return order ? order : str_cmp(x->node.word, y->node.word);
	}
	if (!order)
		order = descending(x->n, y->n);
	for (uint32_t i = 0; !order && i < x->n; i++)
		order = compare(x->parts[i], y->parts[i]);
	return order ? order : descending(x->node.distance, y->node.distance);
}

static int
part_order(const void *x, const void *y)
{
	return compare(*(struct tree *const *)x, *(struct tree *const *)y);
}

static void
sort_parts(struct tree *t)
{
	if (t->node.kind == TS_AND || t->node.kind == TS_OR)
		guard_sort(t->parts, t->n, sizeof(struct tree *), part_order);
}

/* The tree of the subtree that ends at node `root`. */
static struct err *
tree_of(struct arena *a, const struct ts_query *q, uint32_t root,
    enum shape shape, unsigned depth, struct tree **out)
{
	struct tree *t = *out = NEW(a, struct tree);
	uint32_t first = root + 1 - q->nodes[root].size;

	guard_poll();
	if (depth > DEPTH_MAX)
		return ERR(a, ERRCODE_STATEMENT_TOO_COMPLEX,
		    "stack depth limit exceeded");
	t->node = q->nodes[root];
	t->is_new = shape != FLAT_AND_SORTED;
	for (uint32_t end = root; end > first;) {
		const struct ts_node *next = &q->nodes[end - 1];
		struct tree *part;

		if (shape == FLAT_AND_SORTED && next->kind == t->node.kind &&
		    (next->kind == TS_AND || next->kind == TS_OR)) {
			end--;
			continue;
		}
		TRY(tree_of(a, q, end - 1, shape, depth + 1, &part));
		add_part(a, t, part);
		end -= next->size;
	}
	if (shape != WRITTEN)
		sort_parts(t);
	return NULL;
}

/* Replaces some operands of a chain, if they are all those of the target. */
static void
replace_operands(struct rewriting *r, struct tree *t)
{
	struct tree rest = {.node = t->node};
	uint32_t found = 0;

	for (uint32_t i = 0; i < t->n; i++)
		if (found < r->target->n &&
		    !compare(t->parts[i], r->target->parts[found]))
			found++;
		else
			add_part(r->arena, &rest, t->parts[i]);
	if (found < r->target->n)
		return;
	if (r->sorted)
		add_part(r->arena, &rest, r->sorted);
	sort_parts(&rest);
	*t = rest;
}

/* Returns what becomes of a tree; NULL if nothing is left of it. */
static struct tree *
replace(struct rewriting *r, struct tree *t)
{
	uint32_t kept = 0;

	if (t->is_new)
		return t;
	if (!compare(t, r->target))
		return r->written;
	if (t->node.kind == TS_WORD)
		return t;
	if (t->node.kind == r->target->node.kind && t->n > r->target->n)
		replace_operands(r, t);
	for (uint32_t i = 0; i < t->n; i++)
		if ((t->parts[kept] = replace(r, t->parts[i])) != NULL)
			kept++;
	t->n = kept;
	return !kept                                 ? NULL
	       : kept == 1 && t->node.kind != TS_NOT ? t->parts[0]
						     : t;
}

/* A chain of operands p0, p1, ... pn becomes p2 op (... (pn op (p1 op p0))). */
static void
write_tree(struct rewriting *r, const struct tree *t, struct ts_query *q)
{
	guard_poll();
	if (q->n > TS_NODES_MAX)
		return;
	for (uint32_t i = 0; i < t->n; i++)
		write_tree(r, t->parts[i + 2 < t->n ? i + 2 : t->n - 1 - i], q);
	for (uint32_t i = t->n > 1 ? t->n - 1 : 1; i && q->n <= TS_NODES_MAX;
	     i--)
		ex_ts_push(r->arena, q, t->node);
}

struct err *
ex_ts_rewrite(struct arena *a, const struct val args[3], struct str *out)
{
	struct ts_query q = ex_ts_query(a, args[0].u.s);
	struct ts_query target = ex_ts_query(a, args[1].u.s);
	struct ts_query with = ex_ts_query(a, args[2].u.s);
	struct rewriting r = {.arena = a};
	struct tree *t;

	*out = args[0].u.s;
	if (!q.n || !target.n)
		return NULL;
	TRY(tree_of(a, &q, q.n - 1, FLAT_AND_SORTED, 0, &t));
	TRY(tree_of(a, &target, target.n - 1, FLAT_AND_SORTED, 0, &r.target));
	if (with.n) {
		TRY(tree_of(a, &with, with.n - 1, WRITTEN, 0, &r.written));
		TRY(tree_of(a, &with, with.n - 1, SORTED, 0, &r.sorted));
	}
	q = (struct ts_query){NULL, 0, 0};
	if ((t = replace(&r, t)) != NULL)
		write_tree(&r, t, &q);
	return ex_ts_query_bytes(a, &q, out);
}

struct err *
ex_ts_sort(struct arena *a, struct str *query)
{
	struct ts_query q = ex_ts_query(a, *query), sorted = {NULL, 0, 0};
	struct rewriting r = {.arena = a};
	struct tree *t;

	if (!q.n)
		return NULL;
	TRY(tree_of(a, &q, q.n - 1, FLAT_AND_SORTED, 0, &t));
	write_tree(&r, t, &sorted);
	return ex_ts_query_bytes(a, &sorted, query);
}

BODY(rewrite)
{
	UNUSED(n);
	out->null = false;
	return ex_ts_rewrite(ctx->arena, args, &out->u.s);
}

static const struct ex_func funcs[] = {
    FN(3684, "ts_rewrite", rewrite, EX_TSQUERY, EX_TSQUERY, EX_TSQUERY,
	EX_TSQUERY),
};
EX_FUNCS(ex_funcs_ts_rewrite);
