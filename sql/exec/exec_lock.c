/* SELECT ... FOR UPDATE: rows are locked as they are given out, above the sort
 * and below the limit, so that nothing is locked that nobody gets. A batch has
 * only rows that the reader is sure to take (sql_pull_some), and is locked in
 * the order of ORDER BY, or else of the keys.
 *
 * Each row brings as its last outputs the base row that it was made of, which
 * has the key and the stamp of every row of a table to be locked.  Where others
 * changed one of these first, the new one takes its place in the base row, and
 * joins, WHERE and outputs are computed again with it: those of other tables
 * stay as they were read, or locked.  What the transaction itself has changed
 * since, between two FETCHes, is passed over, as in PostgreSQL. */
#include <stdlib.h>

#include "sql/bind/compatibility.h"
#include "sql/constraint/lock_order.h"
#include "sql/exec/build.h"
#include "sql/exec/modify/modify.h"
#include "sql/exec/nested.h"
#include "sql/exec/spill/sorter.h"
#include "sql/exec/spill/store.h"
#include "sql/plan/lock_input.h"
#include "sql/plan/subquery.h"

/* A table whose rows are locked. */
struct locked {
	const struct sql_rel *rel;
	struct sql_get_req req;
	const uint32_t *pos; /* of each column in the base row */
};

/* A join that may have to be judged again. */
struct joined {
	const struct sql_join_node *node;
	struct expr *on; /* folded; or NULL */
};

struct lock_row {
	struct val *vals; /* NULL: nobody gets it */
	struct str rank;  /* orders the locks of a batch */
	bool changed;
	bool rejoin; /* a column of lock.unnested has changed */
};

struct lock {
	struct sql_node node;
	const struct sql_query *q;
	uint32_t n_tables, n_joins;
	struct locked *tables;
	struct joined *joins; /* the lower ones first */
	struct expr *where;
	/* The IN conditions that the plan has turned into joins, and by
	 * position the columns that they read. Testing them reads their whole
	 * subqueries. */
	struct expr *unnested;
	bool *unnested_reads;
	struct expr **outs;
	bool *lateral; /* by position: a LATERAL subquery has read the column */
	struct arena *arena; /* of the batch */
	struct lock_row *rows;
	uint32_t n, at;
	struct sql_lock_batch batch; /* its items are `turns` */
	struct lock_row **turns;     /* the rows, by rank */
	bool waits;                  /* for the rows of one of its tables */
	struct sql_sorter *sorted;   /* of sort_input, or NULL */
	bool begun, over;
};

/* ---- locking ---- */

static struct val *
base_of(const struct lock *l, const struct lock_row *r)
{
	return &r->vals[l->q->n_outs - l->q->width];
}

static bool
same_value(struct arena *a, const struct val *x, const struct val *y)
{
	struct buf bx, by;

	buf_init(&bx, a);
	buf_init(&by, a);
	sql_row_pack(&bx, x, 1);
	sql_row_pack(&by, y, 1);
	return str_eq(buf_view(&bx), buf_view(&by));
}

/* Puts the table's row as it is now into r, unless it was made of that. The
 * rows of a LATERAL subquery cannot be computed again, so its inputs must not
 * change. */
static struct err *
take_over(const struct lock *l, const struct locked *t,
    const struct sql_row *now, struct lock_row *r)
{
	struct val *base = base_of(l, r), *stamp = &base[t->rel->lock_pos + 1];

	if (now->stamp == (cl_stamp)stamp->u.i)
		return NULL;
	for (uint32_t i = 0; i < t->req.n_columns; i++) {
		if (l->lateral[t->pos[i]] &&
		    !same_value(l->arena, &base[t->pos[i]], &now->vals[i]))
			return ERR(l->arena, ERRCODE_SERIALIZATION_FAILURE,
			    "could not serialize access due to concurrent "
			    "update");
		r->rejoin |=
		    l->unnested_reads[t->pos[i]] &&
		    !same_value(l->arena, &base[t->pos[i]], &now->vals[i]);
		base[t->pos[i]] = now->vals[i];
	}
	stamp->u.i = (int64_t)now->stamp;
	r->changed = true;
	return NULL;
}

static struct err *
lock_table(struct lock *l, const struct locked *t, struct lock_row **rows,
    size_t count, bool *busy)
{
	struct sql_recheck *now =
	    NEW_N(l->arena, struct sql_recheck, count + 1);
	struct sql_get_req req = t->req;
	size_t n = 0;

	for (size_t i = 0; i < count; i++) {
		const struct val *id;

		if (!rows[i]->vals)
			continue;
		id = &base_of(l, rows[i])[t->rel->lock_pos];
		now[n].key = id[0].u.s;
		now[n++].stamp = (cl_stamp)id[1].u.i;
	}
	req.lock.busy = busy;
	TRY(sql_recheck_rows(l->node.x, l->arena, &req, now, n));
	for (size_t i = 0; i < count; i++) {
		struct lock_row *r = rows[i];

		if (!r->vals)
			continue;
		base_of(l, r)[t->rel->lock_pos].u.s = now->key;
		if (now->found)
			TRY(take_over(l, t, &now->row, r));
		else
			r->vals = NULL;
		now++;
	}
	return NULL;
}

static struct err *
lock_rows(struct sql_lock_batch *batch, size_t from, size_t n, bool *busy)
{
	struct lock *l = CONTAINER(batch, struct lock, batch);

	for (uint32_t i = 0; i < l->n_tables; i++)
		TRY(lock_table(l, &l->tables[i], l->turns + from, n, busy));
	return NULL;
}

static void
put_keys(const struct lock *l, const struct lock_row *r, struct buf *b)
{
	for (uint32_t i = 0; i < l->n_tables; i++)
		buf_str(b, base_of(l, r)[l->tables[i].rel->lock_pos].u.s);
}

static int
by_rank(const void *x, const void *y)
{
	return str_cmp((*(struct lock_row *const *)x)->rank,
	    (*(struct lock_row *const *)y)->rank);
}

/* Rows that ORDER BY leaves tied arrive as the shards answer. Their keys
 * decide, or equal statements could deadlock. */
static struct err *
break_ties(struct lock *l)
{
	const struct sql_plan_node *plan = l->node.plan;
	struct str previous = STR_NONE;
	uint32_t place = 0;

	for (struct lock_row *r = l->rows; r < l->rows + l->n; r++) {
		struct buf b;

		buf_init(&b, l->arena);
		TRY(sql_sort_key_put(&b, plan->keys, plan->n_keys, r->vals));
		place += !str_eq(buf_view(&b), previous);
		previous = buf_view(&b);
		buf_init(&b, l->arena);
		buf_be32(&b, place);
		put_keys(l, r, &b);
		r->rank = buf_view(&b);
	}
	qsort(l->turns, l->n, sizeof *l->turns, by_rank);
	return NULL;
}

/* ---- judging again ---- */

static void
make_null(const struct sql_join_node *j, struct val *base)
{
	if (j->kind != SQL_FROM_REL) {
		make_null(j->left, base);
		make_null(j->right, base);
		return;
	}
	for (uint32_t i = 0; i < j->rel->n_used; i++) {
		const struct sql_rel_col *c = &j->rel->cols[j->rel->used[i]];

		base[c->pos - 1] = val_null(c->type);
	}
	if (j->rel->mark.pos)
		base[j->rel->mark.pos - 1] = val_null(EX_BOOL);
}

static struct err *
still_matches(
    struct lock *l, const struct ex_ctx *ctx, struct lock_row *r, bool *match)
{
	*match = true;
	for (uint32_t i = 0; i < l->n_joins; i++) {
		const struct joined *j = &l->joins[i];

		if (j->on)
			TRY(ex_test(ctx, j->on, match));
		if (*match)
			continue;
		if (j->node->kind != SQL_FROM_LEFT)
			return NULL;
		make_null(j->node->right, base_of(l, r));
		*match = r->rejoin = true;
	}
	if (l->unnested && r->rejoin)
		TRY(ex_test(ctx, l->unnested, match));
	return *match && l->where ? ex_test(ctx, l->where, match) : NULL;
}

/* vals become NULL when the row is not wanted any more. */
static struct err *
compute_again(struct lock *l, struct lock_row *r)
{
	struct val *base = base_of(l, r);
	struct ex_ctx ctx = sql_ctx(l->node.x, l->arena, base, l->q->width);
	bool match;

	TRY(still_matches(l, &ctx, r, &match));
	r->vals = match ? NEW_N(l->arena, struct val, l->q->n_outs) : NULL;
	return match ? sql_eval_all(&ctx, l->outs, l->q->n_outs, r->vals)
		     : NULL;
}

/* ---- batches ---- */

static struct err *
pull_batch(struct lock *l)
{
	uint64_t wanted = l->node.wanted;
	uint32_t most =
	    wanted && wanted < SQL_GET_BATCH ? (uint32_t)wanted : SQL_GET_BATCH;

	arena_reset(l->arena);
	l->rows = NEW_N(l->arena, struct lock_row, most);
	l->n = l->at = 0;
	while (l->n < most) {
		struct val *row;

		if (l->sorted)
			TRY(sql_sorter_next(l->sorted, &(struct str){0}, &row));
		else
			TRY(sql_pull_some(
			    l->node.left, wanted ? wanted - l->n : 0, &row));
		l->over = !row;
		if (!row)
			return NULL;
		l->rows[l->n++].vals =
		    sql_row_copy(l->arena, row, l->q->n_outs);
	}
	return NULL;
}

static struct err *
sort_row(struct lock *l, struct sql_sorter *sorter, const struct lock_row *r)
{
	struct buf order;

	buf_init(&order, l->arena);
	put_keys(l, r, &order);
	return sql_sorter_add(sorter, buf_view(&order), r->vals);
}

/* Each batch is locked in key order. So that the batches are too, this sorts
 * the first one together with all remaining rows. */
static struct err *
sort_input(struct lock *l)
{
	struct sql_sorter *sorter = sql_sorter_new(l->node.x, l->q->n_outs, 0);

	for (;;) {
		for (uint32_t i = 0; i < l->n; i++)
			TRY(sort_row(l, sorter, &l->rows[i]));
		if (l->over)
			break;
		TRY(pull_batch(l));
	}
	l->sorted = sorter;
	return pull_batch(l);
}

static struct err *
next_batch(struct lock *l)
{
	bool first = !l->begun;

	l->begun = true;
	TRY(pull_batch(l));
	if (first && !l->over && !l->node.wanted && l->waits &&
	    sql_may_sort_for_locks(l->node.x, l->q))
		TRY(sort_input(l));
	if (l->over) {
		sql_sorter_free(l->sorted);
		l->sorted = NULL;
	}
	return NULL;
}

static struct err *
lock_batch(struct lock *l)
{
	struct sql_exec *x = l->node.x;

	l->turns = NEW_N(l->arena, struct lock_row *, l->n + 1);
	for (uint32_t i = 0; i < l->n; i++)
		l->turns[i] = &l->rows[i];
	l->batch = (struct sql_lock_batch){
	    .src = x->src, .arena = l->arena, .n = l->n, .lock = lock_rows};
	if (l->n > 1 && l->waits && l->node.plan->n_keys) {
		TRY(break_ties(l));
		l->batch.how = l->tables->req.lock;
		l->batch.order = sql_given_order(x, l->arena);
	}
	TRY(sql_lock_in_order(&l->batch));
	for (uint32_t i = 0; i < l->n; i++)
		if (l->rows[i].vals && l->rows[i].changed)
			TRY(compute_again(l, &l->rows[i]));
	return NULL;
}

static struct err *
lock_next(struct sql_node *n, struct val **row)
{
	struct lock *l = (struct lock *)(void *)n;

	*row = NULL;
	while (!*row) {
		if (l->at < l->n) {
			*row = l->rows[l->at++].vals;
			continue;
		}
		if (l->over)
			return NULL;
		TRY(next_batch(l));
		TRY(lock_batch(l));
	}
	return NULL;
}

/* ---- making one ---- */

static struct locked
lock_rel(struct sql_exec *x, const struct sql_rel *r)
{
	uint32_t *ids = NEW_N(x->arena, uint32_t, r->n_used + 1);
	uint32_t *pos = NEW_N(x->arena, uint32_t, r->n_used + 1);

	for (uint32_t i = 0; i < r->n_used; i++) {
		ids[i] = r->cols[r->used[i]].id;
		pos[i] = r->cols[r->used[i]].pos - 1;
	}
	return (struct locked){.rel = r,
	    .pos = pos,
	    .req = {.table = r->table,
		.columns = ids,
		.n_columns = r->n_used,
		.fresh = true,
		.untouched = true,
		.reused = SQL_REUSED_OWN,
		.in_snapshot = true,
		.lock.strength = r->lock,
		.lock.wait = r->lock_wait,
		.lock.awaits_table =
		    r->lock_wait == SQL_ROW_NOWAIT &&
		    !sql_written_for(x->arena, x->env, SQL_RELEASE_11),
		.lock.relies = true}};
}

/* On the side that an outer join may leave out nothing is locked. */
static void
add_joins(struct lock *l, const struct sql_join_node *j)
{
	/* No table below a full, semi or anti join is locked. */
	if (j->kind != SQL_FROM_INNER && j->kind != SQL_FROM_LEFT)
		return;
	add_joins(l, j->left);
	if (j->kind == SQL_FROM_INNER)
		add_joins(l, j->right);
	l->joins[l->n_joins++] =
	    (struct joined){j, sql_retest(l->node.x, l->q, j->on)};
}

static bool *
lateral_inputs(struct arena *a, const struct sql_query *q)
{
	bool *read = NEW_N(a, bool, q->width + 1);

	for (uint32_t i = 0; i < q->n_rels; i++) {
		const struct sql_boundary *lateral = q->rels[i]->lateral;

		for (uint32_t k = 0; lateral && k < lateral->n_captures; k++)
			sql_mark_columns(lateral->captures[k].expr, read);
	}
	return read;
}

static void
split_where(struct lock *l)
{
	struct sql_exec *x = l->node.x;
	struct sql_operands all = {0}, others = {0};

	l->unnested_reads = NEW_N(x->arena, bool, l->q->width + 1);
	if (l->q->where && x->plan->nested.n_subs)
		all = sql_operands_of(x->arena, l->q->where, EX_AND);
	for (uint32_t i = 0; i < all.n; i++) {
		struct expr *e = all.items[i];
		const struct sql_sub *sub =
		    sql_sub_of(e->node == EX_NOT ? e->args[0] : e);

		if (sub && sql_is_joined(x, sub)) {
			l->unnested = sql_both(x->arena, l->unnested, e);
			sql_mark_columns(e, l->unnested_reads);
		} else {
			sql_operands_add(x->arena, &others, e);
		}
	}
	l->where = sql_retest(x, l->q,
	    l->unnested ? sql_join_and(x, others.items, others.n)
			: l->q->where);
}

static bool
is_locked_below(const struct sql_node *n, const struct sql_rel *r)
{
	while (n && !sql_scan_locks(n, r))
		n = n->left;
	return n != NULL;
}

struct sql_node *
sql_build_lock(const struct sql_plan_node *plan, struct sql_node *child)
{
	const struct sql_query *q = plan->query;
	struct sql_exec *x = child->x;
	/* The policies are tested first, as an inner join would be. */
	static const struct sql_join_node policies = {.kind = SQL_FROM_INNER};
	struct lock *l =
	    sql_node_above(plan, child, sizeof *l, "LockRows", lock_next);

	l->q = q;
	l->arena = arena_new(x->arena, "locked rows");
	l->lateral = lateral_inputs(x->arena, q);
	l->tables = NEW_N(x->arena, struct locked, q->n_rels);
	for (uint32_t i = 0; i < q->n_rels; i++)
		if (q->rels[i]->lock && !is_locked_below(child, q->rels[i]))
			l->tables[l->n_tables++] = lock_rel(x, q->rels[i]);
	for (uint32_t i = 0; i < l->n_tables; i++)
		l->waits |= l->tables[i].req.lock.wait == SQL_ROW_WAIT;
	l->joins = NEW_N(x->arena, struct joined, 2 * q->n_rels);
	for (uint32_t i = 0; i < q->n_rels; i++)
		if (q->rels[i]->lock && q->rels[i]->security)
			l->joins[l->n_joins++] = (struct joined){
			    &policies, sql_retest(x, q, q->rels[i]->security)};
	add_joins(l, q->from);
	split_where(l);
	l->outs = NEW_N(x->arena, struct expr *, q->n_outs + 1);
	for (uint32_t i = 0; i < q->n_outs; i++)
		l->outs[i] = sql_fold(x, q->outs[i].expr);
	return &l->node;
}
