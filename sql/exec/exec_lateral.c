/* The lateral join: its inner side reads columns of the outer row. */
#include "sql/exec/join.h"

struct lateral {
	struct sql_node node;
	struct sql_join_spec spec;
	struct sql_exec *run; /* for the current outer row; NULL: none */
	struct sql_node *inner;
	bool matched;
};

static void
lateral_close(struct sql_node *n)
{
	struct lateral *l = (struct lateral *)(void *)n;

	sql_nested_end(l->run, l->inner, &n->right, NULL);
	l->run = NULL;
	l->inner = NULL;
}

static struct err *
next_match(struct lateral *l, bool *found)
{
	const struct sql_join_spec *s = &l->spec;
	struct ex_ctx ctx =
	    sql_ctx(l->node.x, l->node.scratch, s->flat, s->query->width);
	bool pass = false;

	while (!pass) {
		TRY(sql_pull_side(s, &s->inner, l->inner, found));
		pass = !*found || !s->cond;
		arena_reset(l->node.scratch);
		if (!pass)
			TRY(ex_test(&ctx, s->cond, &pass));
	}
	return NULL;
}

static struct err *
lateral_next(struct sql_node *n, struct val **row)
{
	struct lateral *l = (struct lateral *)(void *)n;
	const struct sql_join_spec *s = &l->spec;
	bool found;

	ASSERT(s->kind == SQL_FROM_INNER || s->kind == SQL_FROM_LEFT);
	TRY(sql_check_stack(n->x->arena, 0));
	for (*row = NULL; !*row;) {
		if (!l->run) {
			TRY(sql_tick(n->x));
			TRY(sql_pull_side(s, &s->outer, n->left, &found));
			if (!found)
				break;
			l->matched = false;
			l->run = sql_nested_open(n->x, NULL, NULL);
			TRY(s->plan_inner(s->arg, l->run, NULL, 0, &l->inner));
		}
		TRY(next_match(l, &found));
		if (!found) {
			lateral_close(n);
			sql_side_load(&s->inner, NULL, s->flat);
		}
		if (found || (!l->matched && s->kind == SQL_FROM_LEFT))
			*row = s->flat;
		l->matched = true;
	}
	return NULL;
}

struct err *
sql_lateral_join_node(struct sql_exec *x, struct sql_node *outer,
    const struct sql_join_spec *spec, struct sql_node **out)
{
	struct lateral *l =
	    sql_node_new(x, sizeof *l, "Nested Loop", lateral_next);

	ASSERT(spec->n_keys == 0 && !spec->keeps_inner);
	*out = &l->node;
	l->node.left = outer;
	l->node.close = lateral_close;
	l->spec = *spec;
	sql_explain_join(&l->node, spec);
	return x->explain
		   ? spec->plan_inner(spec->arg, x, NULL, 0, &l->node.right)
		   : NULL;
}
