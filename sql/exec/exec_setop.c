/* UNION, INTERSECT and EXCEPT. */
#include <math.h>

#include "sql/exec/build.h"
#include "sql/exec/nested.h"
#include "sql/exec/row_key.h"
#include "sql/exec/spill/hasher.h"
#include "sql/explain/explain_cost.h"
#include "sql/plan/estimate.h"

/* ---- UNION ALL ---- */

/* The branches hang in a chain of untitled nodes, each with one on its left. */
struct append {
	struct sql_node node;
	struct sql_node *link;
};

static struct err *
append_next(struct sql_node *n, struct val **row)
{
	struct append *a = (struct append *)(void *)n;

	TRY(sql_check_stack(n->x->arena, 0));
	for (*row = NULL; a->link; a->link = a->link->right) {
		TRY(sql_pull_some(a->link->left, n->wanted, row));
		if (*row)
			break;
	}
	return NULL;
}

struct err *
sql_build_union(
    struct sql_exec *x, const struct sql_plan_node *plan, struct sql_node **out)
{
	struct append *a = sql_node_new(x, sizeof *a, "Append", append_next);
	struct sql_node **link = &a->node.left;

	*out = &a->node;
	for (uint32_t i = 0; i < plan->u.inputs.n;
	     i++, link = &(*link)->right) {
		*link = NEW(x->arena, struct sql_node);
		TRY(sql_build(x, plan->u.inputs.items[i], &(*link)->left));
		TRY(arena_check(x->arena));
	}
	a->link = a->node.left;
	if (!x->plan->explain)
		return NULL;
	TRY(sql_explain_estimate(x->arena, a->link->left));
	a->node.estimate.width = a->link->left->estimate.width;
	return NULL;
}

/* ---- INTERSECT and EXCEPT ---- */

/* One distinct row, and how often each side has it. */
struct tally {
	struct val *row;
	uint64_t count[2];
};

struct setop {
	struct sql_node node;
	const struct sql_query *query;
	struct sql_hasher *hasher;
	struct val *tagged; /* a row, then whether it is of the right side */
	struct buf key;
	bool counted;
	const struct tally *at;
	uint64_t copies; /* of `at` still to return */
};

static struct err *
count(struct setop *s, struct str key, const struct val *tagged)
{
	uint32_t width = s->query->width;
	struct tally *t;
	void *entry;
	bool added;

	TRY(sql_tick(s->node.x));
	TRY(sql_hasher_find(s->hasher, key, tagged, &entry, &added));
	t = entry;
	if (!t)
		return NULL;
	/* The left side comes first, and only its rows are returned. */
	if (added && !tagged[width].u.b)
		t->row =
		    sql_row_copy(sql_hasher_arena(s->hasher), tagged, width);
	t->count[tagged[width].u.b]++;
	return NULL;
}

static struct err *
count_side(struct setop *s, bool right)
{
	uint32_t width = s->query->width;
	struct val *row;

	for (s->tagged[width] = val_bool(right);;) {
		TRY(sql_pull(right ? s->node.right : s->node.left, &row));
		if (!row)
			return NULL;
		memcpy(s->tagged, row, width * sizeof *row);
		s->key.len = 0;
		buf_u8(&s->key, 0);
		TRY(sql_hash_key(&s->key, row, width));
		TRY(count(s, buf_view(&s->key), s->tagged));
	}
}

static struct err *
count_partition(struct setop *s, bool *found)
{
	struct val *row;
	struct str key;

	TRY(sql_hasher_next_partition(s->hasher, found));
	while (*found) {
		TRY(sql_hasher_next_row(s->hasher, &key, &row));
		if (!row)
			break;
		TRY(count(s, key, row));
	}
	return NULL;
}

static uint64_t
copies_of(const struct sql_query *q, const struct tally *t)
{
	uint64_t left = t->count[0], right = t->count[1];

	if (!q->setop->all) {
		left = left > 0;
		right = right > 0;
	}
	if (q->kind == SQL_SELECT_INTERSECT)
		return left < right ? left : right;
	return left > right ? left - right : 0;
}

static struct err *
setop_next(struct sql_node *n, struct val **row)
{
	struct setop *s = (struct setop *)(void *)n;
	bool more = true;

	*row = NULL;
	if (!s->counted) {
		s->counted = true;
		TRY(sql_check_stack(n->x->arena, 0));
		TRY(count_side(s, false));
		TRY(count_side(s, true));
	}
	while (s->copies == 0 && more) {
		TRY(sql_tick(n->x));
		s->at = sql_hasher_next_entry(s->hasher);
		if (s->at)
			s->copies = copies_of(s->query, s->at);
		else
			TRY(count_partition(s, &more));
	}
	if (!more)
		return NULL;
	s->copies--;
	*row = s->at->row;
	return NULL;
}

static struct err *
estimate_setop(struct setop *s)
{
	struct sql_node *n = &s->node;

	TRY(sql_explain_estimate(n->x->arena, n));
	n->estimate.total += SQL_COST_ROW_SENT / 2 * n->estimate.rows;
	n->estimate.startup = n->estimate.total;
	n->estimate.width = n->left->estimate.width;
	n->estimate.rows = n->left->estimate.rows;
	if (s->query->kind == SQL_SELECT_INTERSECT)
		n->estimate.rows =
		    fmin(n->estimate.rows, n->right->estimate.rows);
	return NULL;
}

struct err *
sql_build_setop(
    struct sql_exec *x, const struct sql_plan_node *plan, struct sql_node **out)
{
	const struct sql_query *q = plan->query;
	struct setop *s = sql_node_new(x, sizeof *s,
	    arena_printf(x->arena, "HashSetOp %s%s",
		q->kind == SQL_SELECT_EXCEPT ? "Except" : "Intersect",
		q->setop->all ? " All" : ""),
	    setop_next);

	*out = &s->node;
	s->query = q;
	s->hasher = sql_hasher_new(x, sizeof(struct tally), q->width + 1);
	s->tagged = NEW_N(x->arena, struct val, q->width + 1);
	buf_init(&s->key, x->arena);
	TRY(sql_build(x, plan->left, &s->node.left));
	TRY(sql_build(x, plan->right, &s->node.right));
	return x->plan->explain ? estimate_setop(s) : NULL;
}
