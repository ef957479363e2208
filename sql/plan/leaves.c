#include "sql/plan/leaves.h"

#include "cluster/system_column.h"
#include "sql/partition/tree.h"
#include "sql/plan/condition.h"
#include "sql/plan/generic.h"
#include "sql/plan/methods.h"

/* Each open scan holds up to two pages of each node. A reader that stops early
 * gets small pages. */
#define MERGED_MAX         32u
#define MERGED_LIMITED_MAX 512u

struct search {
	struct sql_exec *x;
	const struct sql_query *order;
	struct expr **columns; /* for sql_part_prune */
	struct sql_leaves *out;
};

/* The stage of the next partition. */
enum staging { NEW_STAGE, SAME_STAGE, ANY_STAGE };

/* DETACH CONCURRENTLY hides a partition from the same statements that may not
 * route rows to it. */
static bool
is_hidden(const struct sql_exec *x, const struct cl_table *parent,
    const struct cl_table *t)
{
	return sql_part_is_leaving(x->arena, x->env->catalog, t) &&
	       x->env->may_route &&
	       x->env->may_route(x->env, x->arena, parent, t) != NULL;
}

/* Returns the indexes of the children that remain. */
static uint32_t *
remaining(const struct search *s, const struct sql_part_node *node,
    struct expr *const *conditions, uint32_t *n)
{
	struct sql_exec *x = s->x;
	bool prunes = !(x->env->disabled & SQL_METHOD_PARTITION_PRUNING) &&
		      !x->plan->generic && !sql_calls_are_unknown(x);
	uint32_t each = prunes ? s->out->conjs.n : 0, n_found, *list;
	struct expr **bare = NEW_N(x->arena, struct expr *, each + 1);

	for (uint32_t i = 0; i < each; i++)
		bare[i] = sql_unguarded(conditions[i]);
	list =
	    sql_part_prune(x->arena, x->plan->settings_vary ? NULL : x->env->ex,
		node, s->columns, bare, each, &n_found);
	*n = 0;
	for (uint32_t i = 0; i < n_found; i++)
		if (!is_hidden(x, node->table, node->children[list[i]]->table))
			list[(*n)++] = list[i];
	return list;
}

/* Whether the sort keys begin with the partition key, or are a prefix of it. */
static bool
follows_order(const struct search *s, const struct sql_part_node *node)
{
	const struct sql_query *q = s->order;

	if (!q || node->key.strategy == 'h' || !node->key.n)
		return false;
	for (uint32_t i = 0; i < node->key.n && i < q->n_sort; i++) {
		const struct expr *key =
		    sql_part_key_over(s->x->arena, node, s->columns, i);

		if (!key || q->sort[i].desc != q->sort[0].desc ||
		    !ex_equal(
			key, sql_fold(s->x, q->outs[q->sort[i].out].expr)))
			return false;
	}
	return true;
}

/* Returns which children have no place in the order of the bounds: the default
 * partition, and lists with NULL or around the values of another list. */
static const bool *
unordered_children(struct arena *a, const struct sql_part_node *node)
{
	bool *out = NEW_N(a, bool, node->n_children + 1);
	bool *seen = NEW_N(a, bool, node->n_children + 1);

	out[node->n_bounded] = true;
	for (uint32_t i = 0; i < node->n_values; i++) {
		uint32_t child = node->values[i].child;

		out[child] |=
		    node->values[i].order.null ||
		    (seen[child] && node->values[i - 1].child != child);
		seen[child] = true;
	}
	return out;
}

/* Returns the conditions of each of n children. */
static struct expr **
divide(const struct search *s, const struct sql_part_node *node,
    struct expr *const *conditions, const uint32_t *children, uint32_t n)
{
	struct arena *a = s->x->arena;
	size_t each = s->out->conjs.n;
	struct expr **out = NEW_N(a, struct expr *, n * each + 1);

	for (size_t k = 0; k < each; k++) {
		struct expr **parts =
		    n > 1 && node->key.n
			? sql_part_divide(a, node, s->columns, conditions[k])
			: NULL;

		for (uint32_t i = 0; i < n; i++)
			out[i * each + k] = parts && parts[children[i]]
						? parts[children[i]]
						: conditions[k];
	}
	return out;
}

static void
add_leaf(const struct search *s, const struct cl_table *t,
    struct expr *const *conditions, enum staging how)
{
	struct sql_leaves *all = s->out;

	all->n_stages += how == NEW_STAGE;
	all->items = arena_more(
	    s->x->arena, all->items, all->n, &all->cap, sizeof *all->items);
	all->items[all->n++] = (struct sql_scanned_leaf){
	    t, conditions, how == ANY_STAGE ? SQL_STAGE_ANY : all->n_stages};
}

static void
add_children(const struct search *s, const struct sql_part_node *node,
    struct expr *const *conditions, enum staging how)
{
	uint32_t n, *children = remaining(s, node, conditions, &n);
	struct expr **divided = divide(s, node, conditions, children, n);
	const bool *unordered = NULL;

	if (how == NEW_STAGE && n > 1 && follows_order(s, node)) {
		unordered = unordered_children(s->x->arena, node);
	} else if (how == NEW_STAGE && n > 1) {
		s->out->n_stages++;
		how = SAME_STAGE;
	}
	for (uint32_t k = 0; k < n; k++) {
		size_t i = unordered && s->order->sort->desc ? n - 1 - k : k;
		const struct sql_part_node *child = node->children[children[i]];
		struct expr **own = &divided[i * s->out->conjs.n];
		enum staging next =
		    unordered && unordered[children[i]] ? ANY_STAGE : how;

		if (child->key.strategy)
			add_children(s, child, own, next);
		else
			add_leaf(s, child->table, own, next);
	}
}

static void
sort_by_stage(struct arena *a, struct sql_leaves *all)
{
	const struct sql_scanned_leaf *found = all->items;
	uint32_t n = 0, anywhere, open = 0, stage = SQL_STAGE_ANY;

	all->items = NEW_N(a, struct sql_scanned_leaf, all->n + 1);
	for (uint32_t i = 0; i < all->n; i++)
		if (found[i].stage == SQL_STAGE_ANY)
			all->items[n++] = found[i];
	all->merged = anywhere = n;
	for (uint32_t i = 0; i < all->n; i++) {
		if (found[i].stage == SQL_STAGE_ANY)
			continue;
		all->items[n++] = found[i];
		open = 1 + (found[i].stage == stage ? open : anywhere);
		stage = found[i].stage;
		if (open > all->merged)
			all->merged = open;
	}
}

void
sql_leaves_find(struct sql_exec *x, const struct sql_rel *r,
    const struct sql_conj *conjs, uint32_t n, const struct sql_query *order,
    struct sql_leaves *out)
{
	const struct cl_table *t = r->partitions->table;
	struct expr **conditions = NEW_N(x->arena, struct expr *, n + 1);
	const struct search s = {
	    x, order, NEW_N(x->arena, struct expr *, t->n_columns), out};

	*out = (struct sql_leaves){.rel = r};
	for (uint32_t i = 0; i < n; i++) {
		if (conjs[i].taken)
			continue;
		conditions[out->conjs.n] = conjs[i].e;
		sql_conjs_add(x, &out->conjs, conjs[i]);
	}
	for (uint32_t i = 0; i < r->n_used; i++) {
		const struct sql_rel_col *c = &r->cols[r->used[i]];

		if (cl_is_system_column(c->id))
			continue;
		s.columns[cl_table_column_id(t, c->id) - t->columns] =
		    ex_column(x->arena, c->pos - 1, c->type, c->typmod);
	}
	add_children(&s, r->partitions, conditions, NEW_STAGE);
	if (order)
		sort_by_stage(x->arena, out);
}

struct err *
sql_leaves_bind(struct sql_exec *x, const struct sql_leaves *all, uint32_t i,
    struct sql_rel **rel, struct sql_conjs *conjs)
{
	struct arena *a = x->arena;
	struct sql_rel *r = *rel = arena_dup(a, all->rel, sizeof *r);

	r->table = all->items[i].table;
	r->partitions = NULL;
	r->cols = arena_dup(a, r->cols, (r->n_cols + 1) * sizeof *r->cols);
	for (uint32_t k = 0; k < r->n_cols; k++) {
		const struct cl_column *c;
		struct err *e = sql_part_match(a, all->rel->partitions->table,
		    r->cols[k].id, r->table, &c);

		/* The default of a new column may read the other columns. */
		if (e && (c || r->cols[k].pos))
			return e;
		r->cols[k].id = c ? c->id : 0;
	}
	*conjs = (struct sql_conjs){0};
	for (uint32_t k = 0; k < all->conjs.n; k++) {
		sql_conjs_add(x, conjs, all->conjs.items[k]);
		conjs->items[k].e = all->items[i].conditions[k];
	}
	return NULL;
}

bool
sql_leaves_can_merge(const struct sql_leaves *all, bool limited)
{
	return all->merged <= (limited ? MERGED_LIMITED_MAX : MERGED_MAX);
}

/* With several stages, the first sort key is a partition key. */
bool
sql_leaves_can_sort(const struct sql_leaves *all, const struct sql_query *q)
{
	for (uint32_t i = 1; i < q->n_sort; i++)
		if (q->outs[q->sort[i].out].expr->node != EX_COLUMN)
			return false;
	return all->n_stages > 1;
}
