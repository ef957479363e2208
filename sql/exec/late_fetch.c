/* Late materialization: rows are sorted with only their primary keys, and those
 * that are left after LIMIT and OFFSET are read again with their columns. */
#include "sql/exec/build.h"

struct keyed {
	struct sql_node node;
	uint32_t width;
	struct val *row;
	struct buf key; /* followed by its enum sql_reused_key */
};

static struct err *
keyed_next(struct sql_node *n, struct val **row)
{
	struct keyed *k = (struct keyed *)(void *)n;
	const struct sql_row *at;

	TRY(sql_pull(n->left, row));
	if (!*row)
		return NULL;
	memcpy(k->row, *row, k->width * sizeof *k->row);
	at = sql_scan_row(n->left->left);
	k->key.len = 0;
	buf_str(&k->key, at->key);
	buf_u8(&k->key, at->stamp == SQL_STAMP_SHADOWED ? SQL_REUSED_SHADOWED
							: SQL_REUSED_OWN);
	k->row[k->width] = val_str(EX_BYTEA, buf_view(&k->key));
	*row = k->row;
	return NULL;
}

struct sql_node *
sql_build_keyed(const struct sql_plan_node *plan, struct sql_node *child)
{
	uint32_t n = plan->u.select.n;
	struct sql_exec *x = child->x;
	struct keyed *k = sql_node_new(x, sizeof *k, NULL, keyed_next);

	k->node.left = sql_build_select(plan, child);
	ASSERT(k->node.left->left == child);
	k->width = n;
	k->row = NEW_N(x->arena, struct val, n + 1);
	buf_init(&k->key, x->arena);
	return &k->node;
}

struct fetch {
	struct sql_node node;
	struct sql_get_req req;
	struct str keys[SQL_GET_BATCH];
	struct sql_row rows[SQL_GET_BATCH];
	bool found[SQL_GET_BATCH];
	uint32_t n, at;
};

static struct err *
fetch_batch(struct fetch *f)
{
	struct sql_source *src = f->node.x->src;
	struct arena *a = f->node.scratch;
	struct val *row;

	arena_reset(a);
	for (f->at = f->n = 0; f->n < SQL_GET_BATCH; f->n++) {
		TRY(sql_pull(f->node.left, &row));
		if (!row)
			break;
		f->keys[f->n] = arena_str(a, row[f->node.plan->width - 1].u.s);
		f->keys[f->n].len--;
	}
	f->req.reused = SQL_REUSED_OWN;
	if (f->n)
		TRY(src->ops->get(
		    src, a, &f->req, f->keys, f->n, f->rows, f->found));
	f->req.reused = SQL_REUSED_SHADOWED;
	for (uint32_t i = 0; i < f->n; i++)
		if (f->keys[i].p[f->keys[i].len] == SQL_REUSED_SHADOWED)
			TRY(src->ops->get(src, a, &f->req, &f->keys[i], 1,
			    &f->rows[i], &f->found[i]));
	return NULL;
}

static struct err *
fetch_next(struct sql_node *n, struct val **row)
{
	struct fetch *f = (struct fetch *)(void *)n;
	const struct sql_rel *r = n->plan->u.rel.rel;
	struct val *flat = n->plan->flat;

	*row = NULL;
	if (f->at == f->n)
		TRY(fetch_batch(f));
	if (!f->n)
		return NULL;
	if (!f->found[f->at])
		return ERR(n->scratch, ERRCODE_DATA_CORRUPTED,
		    "a row of table \"%.*s\" is missing from the statement's "
		    "snapshot",
		    STR_FMT(r->table->name));
	for (uint32_t i = 0; i < r->n_used; i++)
		flat[r->cols[r->used[i]].pos - 1] = f->rows[f->at].vals[i];
	f->at++;
	*row = flat;
	return NULL;
}

struct sql_node *
sql_build_late_fetch(const struct sql_plan_node *plan, struct sql_node *child)
{
	const struct sql_rel *r = plan->u.rel.rel;
	struct sql_exec *x = child->x;
	struct fetch *f = sql_node_above(plan, child, sizeof *f,
	    arena_printf(x->arena, "Fetch from %.*s", STR_FMT(r->table->name)),
	    fetch_next);
	uint32_t *ids = NEW_N(x->arena, uint32_t, r->n_used + 1);

	for (uint32_t i = 0; i < r->n_used; i++)
		ids[i] = r->cols[r->used[i]].id;
	f->req = (struct sql_get_req){.table = r->table,
	    .columns = ids,
	    .n_columns = r->n_used,
	    .in_snapshot = true};
	return &f->node;
}
