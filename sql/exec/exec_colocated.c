/* A join of two tables whose matching rows lie in the same partition.
 *
 * The nodes join the rows. An outer row that the source returns as it is gets
 * joined here, by a scan of its matches. */
#include "sql/access/usage.h"
#include "sql/exec/build.h"
#include "sql/plan/pushdown.h"

struct colocated {
	struct sql_node node;
	struct sql_colocated spec;
	/* While an outer row is joined here. */
	struct arena *arena;
	struct sql_scan_req req;
	struct sql_scan *matches;
	bool unmatched;
};

static uint32_t
position(const struct sql_rel *r, uint32_t used)
{
	return r->cols[r->used[used]].pos - 1;
}

static void
colocated_close(struct sql_node *n)
{
	struct colocated *c = (struct colocated *)(void *)n;

	if (c->matches)
		n->x->src->ops->scan_close(c->matches);
	c->matches = NULL;
}

static struct err *
open_matches(struct colocated *c)
{
	struct sql_exec *x = c->node.x;
	struct ex_ctx ctx =
	    sql_ctx(x, c->node.scratch, c->spec.flat, c->spec.query->width);
	struct buf prefix;
	bool null;

	arena_reset(c->arena);
	buf_init(&prefix, c->arena);
	c->unmatched = true;
	TRY(ex_program_prefix(&c->spec.join, &ctx, &prefix, &null));
	if (null || prefix.len > CL_KEY_MAX)
		return NULL;
	c->req.start = buf_view(&prefix);
	c->req.end = cl_key_after_prefix(c->arena, c->req.start);
	return x->src->ops->scan_open(x->src, c->arena, &c->req, &c->matches);
}

/* Fills in the inner columns of the next joined row, if there is one. */
static struct err *
next_match(struct colocated *c, bool *found)
{
	const struct sql_colocated *s = &c->spec;
	struct sql_exec *x = c->node.x;
	struct ex_ctx ctx =
	    sql_ctx(x, c->node.scratch, s->flat, s->query->width);
	struct sql_row match;

	*found = false;
	while (c->matches && !*found) {
		arena_reset(c->node.scratch);
		TRY(sql_tick(x));
		TRY(x->src->ops->scan_next(
		    c->matches, c->node.scratch, &match, found));
		if (!*found) {
			colocated_close(&c->node);
			break;
		}
		for (uint32_t i = 0; i < s->inner->n_used; i++)
			s->flat[position(s->inner, i)] = match.vals[i];
		if (s->join.cond)
			TRY(ex_test(&ctx, s->join.cond, found));
	}
	if (!*found && c->unmatched && s->join.left) {
		for (uint32_t i = 0; i < s->inner->n_used; i++)
			s->flat[position(s->inner, i)] =
			    val_null(s->inner->cols[s->inner->used[i]].type);
		*found = true;
	}
	c->unmatched = false;
	return NULL;
}

static struct err *
colocated_next(struct sql_node *n, struct val **row)
{
	struct colocated *c = (struct colocated *)(void *)n;
	const struct ex_program *p = &c->spec.rows;

	for (;;) {
		bool found = false;

		if (c->matches || c->unmatched)
			TRY(next_match(c, &found));
		if (found)
			break;
		TRY(sql_pull(n->left, row));
		if (!*row)
			return NULL;
		sql_count_searches(n->x->src, c->req.table, 1, 0);
		if (!sql_scan_row(n->left)->computed) {
			TRY(open_matches(c));
			continue;
		}
		if (c->spec.passes)
			return NULL;
		for (uint32_t i = 0; i < c->spec.query->width; i++)
			c->spec.flat[i].null = true;
		for (uint32_t i = 0; i < p->n_keys; i++)
			c->spec.flat[p->keys[i].e->u.col] = (*row)[i];
		break;
	}
	*row = c->spec.flat;
	return NULL;
}

static void
explain(struct colocated *c)
{
	const struct sql_colocated *s = &c->spec;
	struct arena *a = c->node.x->arena;
	struct buf keys;

	buf_init(&keys, a);
	for (uint32_t i = 0; i < s->join.n_prefix; i++)
		buf_printf(&keys, "%s%s", i ? ", " : "",
		    sql_expr_text(a, s->query, s->join.prefix[i], false));
	sql_node_prop(
	    &c->node, "Joined Table", arena_cstr(a, s->inner->table->name));
	sql_node_prop(&c->node, "Key Prefix", buf_cstr(&keys));
	if (s->join.cond)
		sql_node_prop(&c->node, "Join Filter",
		    sql_expr_text(a, s->query, s->join.cond, false));
}

struct sql_node *
sql_build_colocated(const struct sql_plan_node *plan, struct sql_node *child)
{
	const struct sql_colocated *spec = plan->u.colocated;
	struct sql_exec *x = child->x;
	struct colocated *c = sql_node_above(plan, child, sizeof *c,
	    spec->join.left ? "Partitionwise Left Join" : "Partitionwise Join",
	    colocated_next);

	c->node.close = colocated_close;
	c->node.role = SQL_PROGRAM_JOIN;
	c->spec = *spec;
	c->arena = arena_new(x->arena, "matches");
	c->req = (struct sql_scan_req){.table = spec->inner->table,
	    .columns = spec->join.columns,
	    .n_columns = spec->join.n_columns,
	    .places = &c->req.start,
	    .n_places = 1,
	    .in_snapshot = true};
	if (x->plan->explain)
		explain(c);
	return &c->node;
}
