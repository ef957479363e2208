/* Finds the columns that a query reads after its scans. Nodes need not send the
 * others, which only the scans' own conditions read. */
#include "sql/plan/push_choice.h"

static bool
note_column(const struct expr *e, void *read)
{
	if (e->node == EX_COLUMN)
		((sql_columns)read)[e->u.col] = e;
	return false;
}

void
sql_note_columns(sql_columns read, const struct expr *e)
{
	if (e)
		sql_expr_any(e, note_column, read);
}

static void
note_all(sql_columns read, struct expr *const *es, uint32_t n)
{
	for (uint32_t i = 0; i < n; i++)
		sql_note_columns(read, es[i]);
}

sql_columns
sql_columns_above(struct sql_exec *x, const struct sql_query *q)
{
	sql_columns read = NEW_N(x->arena, const struct expr *, q->width + 1);

	if (q->grouped) {
		note_all(read, q->groups, q->n_groups);
		for (uint32_t i = 0; i < q->n_aggs; i++) {
			note_all(read, q->aggs[i].args, q->aggs[i].n_args);
			sql_note_columns(read, q->aggs[i].filter);
		}
	} else if (q->windows) {
		note_all(read, q->windows->inputs, q->windows->n_inputs);
	} else {
		for (uint32_t i = 0; i < q->n_outs; i++)
			sql_note_columns(read, q->outs[i].expr);
	}
	return read;
}

/* The depth of this and the next is bounded by the number of relations. */
static void
note_tree(sql_columns read, const struct sql_join_node *j)
{
	for (; j->kind != SQL_FROM_REL; j = j->left) {
		sql_note_columns(read, j->on);
		note_tree(read, j->right);
	}
}

static void
note_path(sql_columns read, const struct sql_path *path)
{
	for (; path && path->kind != SQL_PATH_REL; path = path->outer) {
		for (uint32_t i = 0; i < path->on.n; i++)
			sql_note_columns(read, path->on.items[i].e);
		for (uint32_t i = 0; i < path->filter.n; i++)
			sql_note_columns(read, path->filter.items[i].e);
		note_path(read, path->inner);
	}
}

sql_columns
sql_columns_sent(const struct sql_planning *p, const struct sql_part *part,
    const struct sql_path *path)
{
	const struct sql_query *q = p->q;
	sql_columns read;

	if (q->n_locked)
		return NULL;
	for (uint32_t i = 0; i < q->n_rels; i++)
		if (q->rels[i]->lateral || q->rels[i]->n_calls)
			return NULL;
	read = sql_columns_above(p->x, q);
	/* A lookup may plan its side in another order than the path has. */
	note_tree(read, q->from);
	for (uint32_t i = 0; i < part->conjs.n; i++)
		if (__builtin_popcountll(part->conjs.items[i].rels) > 1)
			sql_note_columns(read, part->conjs.items[i].e);
	note_path(read, path);
	return read;
}

void
sql_clear_row(const struct sql_planning *p)
{
	for (uint32_t i = 0; i < p->q->width; i++)
		p->flat[i].null = true;
}
