/* Binds set operations. */
#include "sql/bind/bind_int.h"

static struct err *
bind_branch(struct sql_bind *b, struct sql_scope *outer,
    const struct sql_select *s, struct sql_query **out)
{
	b->keep_unknown = true;
	return sql_bind_select(b, outer, s, out);
}

static struct err *
union_outs(struct sql_bind *b, struct sql_query *q)
{
	uint32_t n = q->left->n_visible, type;

	q->n_outs = q->n_visible = q->width = n;
	q->outs = NEW_N(b->arena, struct sql_out, n + 1);
	for (uint32_t i = 0; i < n; i++) {
		struct expr *pair[2] = {
		    q->left->outs[i].expr, q->right->outs[i].expr};

		TRY(sql_common(b, pair, 2, "UNION", &type));
		q->left->outs[i].expr = pair[0];
		q->right->outs[i].expr = pair[1];
		q->outs[i].name = q->left->outs[i].name;
		q->outs[i].expr = ex_column(b->arena, i, type,
		    pair[0]->typmod == pair[1]->typmod ? pair[0]->typmod : -1);
	}
	return NULL;
}

struct err *
sql_bind_setop(struct sql_bind *b, struct sql_scope *outer,
    const struct sql_select *s, struct sql_query *q)
{
	struct sql_scope scope = {.query = q};
	struct sql_ectx c = {.b = b, .scope = &scope, .clause = "ORDER BY"};

	if (s->kind != SQL_SELECT_UNION)
		return sql_unsupported_at(b->arena, 0,
		    s->kind == SQL_SELECT_EXCEPT ? "EXCEPT queries"
						 : "INTERSECT queries");
	TRY(sql_bind_locking(b, s, q));
	TRY(bind_branch(b, outer, s->left, &q->left));
	TRY(bind_branch(b, outer, s->right, &q->right));
	if (q->left->n_visible != q->right->n_visible)
		return err_at(ERR(b->arena, ERRCODE_SYNTAX_ERROR,
				  "each UNION query must have the same number "
				  "of columns"),
		    q->right->n_visible ? q->right->outs[0].position : 0);
	TRY(union_outs(b, q));
	q->all = s->all;
	q->distinct = !s->all;
	return sql_bind_tail(&c, s, q);
}
