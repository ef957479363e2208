#include "sql/rewrite/join_removal.h"

#include "cluster/hierarchy.h"
#include "expr/op.h"

/* ---- uniqueness ---- */

struct columns {
	const struct sql_rel *rel;
	struct expr *const *es;
	uint32_t n;
};

static bool
has_column(const struct columns *c, uint32_t id)
{
	for (uint32_t i = 0; i < c->n; i++) {
		const struct expr *e = c->es[i];

		if (e->node == EX_TYPMOD && e->typmod < 0 &&
		    e->type == EX_TEXT && e->args[0]->type == EX_VARCHAR)
			e = e->args[0];
		for (uint32_t k = 0; e->node == EX_COLUMN && k < c->rel->n_cols;
		     k++)
			if (c->rel->cols[k].pos == e->u.col + 1 &&
			    c->rel->cols[k].id == id)
				return true;
	}
	return false;
}

static bool
covers_key(const struct cl_catalog *catalog, const struct columns *c)
{
	const struct cl_table *t = c->rel->table;
	const struct cl_index *index;
	bool all = t->n_pkey > 0;
	size_t at = 0;

	for (uint32_t i = 0; all && i < t->n_pkey; i++)
		all = has_column(c, t->pkey[i]);
	/* An index of a partitioned table may be missing in a partition. */
	while (!all && catalog && !c->rel->partitions &&
	       (index = cl_index_each(catalog, t->id, &at))) {
		all = index->unique && index->state == CL_INDEX_PUBLIC &&
		      !index->deferrable && !index->where.len;
		for (uint32_t i = 0; all && i < index->n_columns; i++)
			all = index->columns[i].column &&
			      has_column(c, index->columns[i].column);
	}
	return all;
}

static bool
has_group(const struct columns *c, uint32_t group)
{
	const struct sql_query *q = c->rel->query;

	for (uint32_t i = 0; i < q->n_visible; i++)
		if (q->outs[i].expr->node == EX_COLUMN &&
		    q->outs[i].expr->u.col == q->n_aggs + group &&
		    has_column(c, i))
			return true;
	return false;
}

static bool
covers_grouping(const struct columns *c)
{
	const struct sql_query *q = c->rel->query;
	uint32_t n = q->distinct ? q->n_visible : q->n_distinct_on;
	bool all = n || (q->grouped && !q->n_sets && !q->windows);

	for (uint32_t i = 0; all && i < n; i++)
		all = has_column(c, q->distinct ? i : q->sort[i].out);
	for (uint32_t i = 0; all && !n && i < q->n_groups - q->n_dependent; i++)
		all = has_group(c, i);
	return all && q->kind == SQL_SELECT_PLAIN && !q->returns_sets;
}

bool
sql_is_unique_on(const struct cl_catalog *c, const struct sql_rel *r,
    struct expr *const *es, uint32_t n)
{
	const struct columns columns = {r, es, n};

	if (r->kind == SQL_REL_TABLE)
		return !r->table->open && !cl_is_hierarchy(r->table) &&
		       covers_key(c, &columns);
	return r->kind == SQL_REL_QUERY && covers_grouping(&columns);
}

/* ---- removal ---- */

struct counting {
	const struct sql_query *q;
	const struct sql_rel *rel;
	uint32_t uses;
};

static bool
count_use(const struct expr *e, void *arg)
{
	struct counting *c = arg;
	const struct sql_rel_col *col;
	const struct sql_rel *r;

	c->uses += e->node == EX_COLUMN &&
		   sql_query_column(c->q, e->u.col, &r, &col) && r == c->rel;
	return false;
}

/* Counts the references to columns of r in e, which may be NULL. */
static uint32_t
uses_in(
    const struct sql_query *q, const struct sql_rel *r, const struct expr *e)
{
	struct counting c = {q, r, 0};

	if (e)
		sql_expr_any(e, count_use, &c);
	return c.uses;
}

static bool
is_read_elsewhere(const struct sql_query *q, const struct sql_join_node *j,
    const uint32_t *uses)
{
	const struct sql_rel *r = j->right->rel;
	uint32_t all = r->mark.pos ? uses[r->mark.pos - 1] : 0;

	for (uint32_t i = 0; i < r->n_used; i++)
		all += uses[r->cols[r->used[i]].pos - 1];
	return all > uses_in(q, r, j->on) + uses_in(q, r, r->security);
}

static bool
is_volatile(const struct expr *e)
{
	return e && sql_expr_volatile(e);
}

static struct err *
note_volatile(struct expr **e, void *arg)
{
	*(bool *)arg |= is_volatile(*e);
	return NULL;
}

static bool
only_joins_tables(const struct sql_join_node *j)
{
	if (j->kind == SQL_FROM_REL)
		return j->rel->kind == SQL_REL_TABLE;
	return !is_volatile(j->on) && only_joins_tables(j->left) &&
	       only_joins_tables(j->right);
}

static bool
may_have_effects(struct sql_query *q)
{
	bool found = !q->from || !only_joins_tables(q->from) ||
		     is_volatile(q->where) || is_volatile(q->having);

	for (uint32_t i = 0; i < q->n_outs; i++)
		found |= is_volatile(q->outs[i].expr);
	return sql_visit_select(q, note_volatile, &found) || found;
}

static uint32_t
widened(uint32_t type)
{
	return type == EX_INT2 || type == EX_INT4 ? EX_INT8 : type;
}

/* Between different types, one value may equal several keys. */
static bool
is_key_equality(const struct expr *e)
{
	const struct ex_op *op =
	    e->node == EX_CALL && e->n_args == 2 ? ex_op_of(e->u.func) : NULL;

	return op && strcmp(op->name, "=") == 0 &&
	       widened(e->args[0]->type) == widened(e->args[1]->type);
}

static bool
is_removable(struct sql_bind *b, const struct sql_query *q,
    const struct sql_join_node *j, const uint32_t *uses)
{
	const struct sql_rel *r = j->right->rel;
	const struct cl_catalog *catalog =
	    b->env->old_snapshot ? NULL : b->env->catalog;
	struct expr *const *on = &j->on, **keys;
	uint32_t n_on = 1, n_keys = 0;

	if (j->kind != SQL_FROM_LEFT || j->right->kind != SQL_FROM_REL ||
	    !j->on || is_read_elsewhere(q, j, uses) || is_volatile(j->on))
		return false;
	if (j->on->node == EX_AND) {
		on = j->on->args;
		n_on = j->on->n_args;
	}
	keys = NEW_N(b->arena, struct expr *, 2 * n_on);
	for (uint32_t i = 0; i < n_on; i++)
		for (int k = 0; k < 2 && is_key_equality(on[i]); k++)
			if (!uses_in(q, r, on[i]->args[!k]))
				keys[n_keys++] = on[i]->args[k];
	return sql_is_unique_on(catalog, r, keys, n_keys) &&
	       !(r->query && may_have_effects(r->query));
}

static bool
remove_below(struct sql_bind *b, struct sql_query *q, struct sql_join_node *j,
    const uint32_t *uses)
{
	struct sql_rel **rels;
	uint32_t n = 0;

	if (j->kind == SQL_FROM_REL)
		return false;
	if (!is_removable(b, q, j, uses))
		return remove_below(b, q, j->right, uses) ||
		       remove_below(b, q, j->left, uses);
	rels = NEW_N(b->arena, struct sql_rel *, q->n_rels);
	for (uint32_t i = 0; i < q->n_rels; i++)
		if (q->rels[i] != j->right->rel)
			rels[n++] = q->rels[i];
	q->rels = rels;
	q->n_rels = n;
	*j = *j->left;
	return true;
}

bool
sql_remove_join(struct sql_bind *b, struct sql_query *q, const uint32_t *uses)
{
	return !sql_query_locks(q) && remove_below(b, q, q->from, uses);
}
