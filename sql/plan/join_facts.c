#include "sql/plan/join_facts.h"

#include "sql/plan/goal.h"

#define DEPTH_MAX 16u

static void
add_equalities(const struct sql_planning *p, struct expr *e, unsigned depth,
    struct sql_conjs *to)
{
	if (!e || depth > DEPTH_MAX)
		return;
	for (uint32_t i = 0; e->node == EX_AND && i < e->n_args; i++)
		add_equalities(p, e->args[i], depth + 1, to);
	if (e->n_args == 2 && e->args[0]->node == EX_COLUMN &&
	    e->args[1]->node == EX_COLUMN && sql_is_hashable(e))
		sql_conjs_add(p->x, to,
		    (struct sql_conj){.e = e, .rels = sql_rels_of(p->q, e)});
}

/* The conditions inside the nullable side of an outer join do not count. */
static void
add_joins(const struct sql_planning *p, const struct sql_join_node *j,
    struct sql_conjs *to)
{
	for (; j->kind != SQL_FROM_REL && j->kind != SQL_FROM_FULL;
	     j = j->left) {
		if (j->kind != SQL_FROM_INNER)
			continue;
		add_equalities(p, j->on, 0, to);
		add_joins(p, j->right, to);
	}
}

struct sql_conjs
sql_equated_columns(const struct sql_planning *p, const struct sql_part *part)
{
	struct sql_conjs all = {0};

	for (uint32_t i = 0; i < part->conjs.n; i++)
		add_equalities(p, part->conjs.items[i].e, 0, &all);
	add_joins(p, part->tree, &all);
	return all;
}

struct expr *
sql_equated_in(const struct sql_planning *p, const struct sql_conjs *equalities,
    struct expr *e, uint64_t rel)
{
	struct expr *equal[DEPTH_MAX] = {e};
	uint32_t n = 1;

	for (uint32_t at = 0; at < n; at++) {
		if (!(sql_rels_of(p->q, equal[at]) & ~rel))
			return equal[at];
		for (uint32_t i = 0; i < 2 * equalities->n && n < DEPTH_MAX;
		     i++) {
			struct expr *const *sides =
			    equalities->items[i / 2].e->args;

			if (ex_equal(sides[i % 2], equal[at]) &&
			    !sql_is_among(sides[1 - i % 2], equal, n))
				equal[n++] = sides[1 - i % 2];
		}
	}
	return NULL;
}

static bool
is_joined_by(const struct sql_planning *p, const struct sql_conjs *on,
    const struct sql_rel *r, uint32_t column)
{
	const struct sql_rel_col *col;
	const struct sql_rel *of;
	struct expr *sides[2];

	for (uint32_t i = 0; i < on->n; i++)
		if (sql_join_key(
			p->q, &on->items[i], sql_rel_bit(p->q, r), sides) &&
		    sql_query_column(p->q, sides[1]->u.col, &of, &col) &&
		    col != &r->mark && col->id == column)
			return true;
	return false;
}

/* Whether the join compares the whole primary key of its right side. */
static bool
is_to_one(const struct sql_planning *p, const struct sql_join_node *j)
{
	const struct sql_rel *r = j->right->rel;
	struct sql_conjs on = {0};

	if (j->right->kind != SQL_FROM_REL || r->kind != SQL_REL_TABLE ||
	    r->table->open || r->partitions)
		return false;
	add_equalities(p, j->on, 0, &on);
	for (uint32_t i = 0; i < r->table->n_pkey; i++)
		if (!is_joined_by(p, &on, r, r->table->pkey[i]))
			return false;
	return r->table->n_pkey > 0;
}

enum sql_fanout
sql_fanout_of(const struct sql_planning *p, const struct sql_part *part,
    const struct sql_rel *r)
{
	const struct sql_join_node *j = part->tree;
	enum sql_fanout fanout = SQL_FANOUT_ONE;

	for (uint32_t i = 0; i < part->conjs.n; i++)
		if (part->conjs.items[i].rels & ~sql_rel_bit(p->q, r) ||
		    sql_expr_volatile(part->conjs.items[i].e))
			return SQL_FANOUT_ANY;
	for (; j->kind == SQL_FROM_LEFT; j = j->left)
		if (!is_to_one(p, j))
			fanout = SQL_FANOUT_SOME;
	return j->kind == SQL_FROM_REL && j->rel == r ? fanout : SQL_FANOUT_ANY;
}
