/* Reads a partitioned table: one partition after the other, each by the scan
 * that suits its own keys and indexes. */
#include "sql/exec/partition/route.h"
#include "sql/partition/tree.h"
#include "sql/plan/condition.h"

/* ---- routed keys ---- */

struct str
sql_routed_key(
    struct arena *a, const struct cl_table *partition, struct str key)
{
	struct buf b;

	buf_init(&b, a);
	buf_be32(&b, partition->id);
	buf_str(&b, key);
	return buf_view(&b);
}

uint32_t
sql_routed_table(struct str routed)
{
	struct cur in = cur_of(routed);

	return cur_be32(&in);
}

struct str
sql_routed_rest(struct str routed)
{
	return str_skip(routed, sizeof(uint32_t));
}

/* Gets the rows of all keys that are in the partition of keys[0]. */
static struct err *
get_of_partition(struct sql_exec *x, struct arena *a, struct sql_scan_req req,
    const struct str *keys, size_t n, struct sql_row *rows, bool *found)
{
	const struct cl_catalog *c = x->env->catalog;
	const struct cl_table *parent = cl_catalog_table(c, req.table->id);
	uint32_t *ids = NEW_N(a, uint32_t, req.n_columns + 1);
	uint32_t id = sql_routed_table(keys[0]);
	struct sql_row *got;
	struct str *own;
	size_t k = 0;
	bool *there;

	req.table = cl_catalog_table(c, id);
	if (!req.table)
		return NULL;
	for (uint32_t i = 0; i < req.n_columns; i++)
		ids[i] = sql_part_column(parent, req.columns[i], req.table)->id;
	req.columns = ids;
	for (size_t i = 0; i < n; i++)
		k += sql_routed_table(keys[i]) == id;
	own = NEW_N(a, struct str, k);
	got = NEW_N(a, struct sql_row, k);
	there = NEW_N(a, bool, k);
	for (size_t i = k = 0; i < n; i++)
		if (sql_routed_table(keys[i]) == id)
			own[k++] = sql_routed_rest(keys[i]);
	TRY(x->src->ops->get(x->src, a, &req, own, k, got, there));
	for (size_t i = k = 0; i < n; i++)
		if (sql_routed_table(keys[i]) == id) {
			found[i] = there[k];
			rows[i] = got[k++];
			rows[i].key = keys[i];
		}
	return NULL;
}

struct err *
sql_get_rows(struct sql_exec *x, struct arena *a,
    const struct sql_scan_req *req, const struct str *keys, size_t n,
    struct sql_row *rows, bool *found)
{
	struct map *done;

	if (!req->table->partitioning.strategy)
		return x->src->ops->get(x->src, a, req, keys, n, rows, found);
	done = map_new(a);
	memset(found, false, n);
	for (size_t i = 0; i < n; i++) {
		uint32_t id = sql_routed_table(keys[i]);

		if (map_get(done, MAP_KEY(&id)))
			continue;
		map_put(done, MAP_KEY(&id), done);
		TRY(get_of_partition(
		    x, a, *req, keys + i, n - i, rows + i, found + i));
	}
	return NULL;
}

/* ---- the node ---- */

struct branch {
	const struct cl_table *table;
	struct sql_node *scan;
};

struct append {
	struct sql_node node;
	const struct sql_query *q;
	const struct sql_rel *rel;
	struct val *flat;
	struct sql_conjs conjs;
	struct expr **conditions, **columns; /* for sql_part_prune */
	struct branch *branches;
	uint32_t n, cap, at;
};

static struct err *
append_next(struct sql_node *n, struct val **row)
{
	struct append *p = (struct append *)(void *)n;

	for (*row = NULL; !*row && p->at < p->n; p->at += !*row)
		TRY(sql_pull(p->branches[p->at].scan, row));
	if (*row && p->rel->lock) {
		struct val *key = &(*row)[p->rel->lock_pos];

		arena_reset(n->scratch);
		key->u.s = sql_routed_key(
		    n->scratch, p->branches[p->at].table, key->u.s);
	}
	return NULL;
}

/* The partition takes the place of its ancestor in a copy of the query. */
static struct err *
add_branch(struct append *p, const struct cl_table *t)
{
	struct sql_exec *x = p->node.x;
	struct arena *a = x->arena;
	struct sql_query *q = arena_dup(a, p->q, sizeof *q);
	struct sql_rel *r = arena_dup(a, p->rel, sizeof *r);
	struct sql_conjs conjs = {0};
	struct sql_node *scan;

	r->table = t;
	r->partitions = NULL;
	r->cols = arena_dup(a, r->cols, (r->n_cols + 1) * sizeof *r->cols);
	for (uint32_t i = 0; i < r->n_cols; i++) {
		const struct cl_column *c;

		TRY(sql_part_match(
		    a, p->rel->partitions->table, r->cols[i].id, t, &c));
		r->cols[i].id = c ? c->id : 0;
	}
	q->rels = arena_dup(a, q->rels, q->n_rels * sizeof r);
	for (uint32_t i = 0; i < q->n_rels; i++)
		q->rels[i] = q->rels[i] == p->rel ? r : q->rels[i];
	/* The rows are sorted above this node. */
	q->n_sort = 0;
	q->limit = q->offset = NULL;
	for (uint32_t i = 0; i < p->conjs.n; i++)
		sql_conjs_add(x, &conjs, p->conjs.items[i]);
	TRY(sql_scan_node(x, q, r, &conjs, p->flat, &scan));
	*(p->n ? &p->branches[p->n - 1].scan->sibling : &p->node.left) = scan;
	p->branches =
	    arena_more(a, p->branches, p->n, &p->cap, sizeof *p->branches);
	p->branches[p->n++] = (struct branch){t, scan};
	return NULL;
}

/* DETACH CONCURRENTLY hides a partition from the same statements that may not
 * route rows to it. */
static bool
is_hidden(const struct sql_exec *x, const struct cl_table *parent,
    const struct cl_table *t)
{
	return sql_part_is_detaching(x->arena, x->env->catalog, t) &&
	       x->env->may_route &&
	       x->env->may_route(x->env, x->arena, parent, t) != NULL;
}

static struct err *
add_branches(struct append *p, const struct sql_part_node *node)
{
	const bool *wanted;

	if (!node->key.strategy)
		return add_branch(p, node->table);
	wanted = sql_part_prune(
	    p->node.x->arena, node, p->columns, p->conditions, p->conjs.n);
	for (uint32_t i = 0; i < node->n_children; i++)
		if (wanted[i] && !is_hidden(p->node.x, node->table,
				     node->children[i]->table))
			TRY(add_branches(p, node->children[i]));
	return NULL;
}

struct err *
sql_append_node(struct sql_exec *x, const struct sql_query *q,
    const struct sql_rel *r, struct sql_conjs *conjs, struct val *flat,
    struct sql_node **out)
{
	struct append *p = sql_node_new(x, sizeof *p, "Append", append_next);
	const struct cl_table *t = r->partitions->table;
	uint64_t mine = sql_rel_bit(q, r);

	p->q = q;
	p->rel = r;
	p->flat = flat;
	p->conditions = NEW_N(x->arena, struct expr *, conjs->n + 1);
	p->columns = NEW_N(x->arena, struct expr *, t->n_columns);
	for (uint32_t i = 0; i < conjs->n; i++) {
		struct sql_conj *c = &conjs->items[i];

		if (c->taken || c->rels & ~mine)
			continue;
		p->conditions[p->conjs.n] = c->e;
		sql_conjs_add(x, &p->conjs, *c);
		c->taken = true;
	}
	for (uint32_t i = 0; i < r->n_used; i++) {
		const struct sql_rel_col *c = &r->cols[r->used[i]];

		p->columns[cl_table_column_id(t, c->id) - t->columns] =
		    ex_column(x->arena, c->pos - 1, c->type, c->typmod);
	}
	*out = &p->node;
	TRY(add_branches(p, r->partitions));
	if (p->n < 2)
		p->node.title = p->n ? NULL : "Result";
	return NULL;
}
