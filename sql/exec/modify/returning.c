/* Computes RETURNING, and keeps its rows.
 *
 * If the list has OLD or NEW (sql/bind/row_sides.h), it is computed over
 * a wider row: the usual one, the same with the old version of the target, and
 * for each side whether the row exists there. */
#include "sql/bind/row_sides.h"
#include "sql/exec/modify/modify.h"
#include "sql/exec/modify/system_values.h"
#include "sql/exec/spill/store.h"
#include "sql/rewrite/replace.h"

/* ---- OLD and NEW ---- */

static bool
is_side_ev(const struct expr *e, void *arg)
{
	(void)arg;
	return sql_row_side_of(e) != SQL_SIDE_NONE;
}

bool
sql_returns_sides(const struct sql_change *ch)
{
	for (uint32_t i = 0; i < ch->n_returning; i++)
		if (sql_expr_any(ch->returning[i].expr, is_side_ev, NULL))
			return true;
	return false;
}

static bool
widen_ev(const struct expr *e, void *arg)
{
	uint32_t *width = arg;

	if (e->node == EX_COLUMN && e->u.col >= *width)
		*width = e->u.col + 1;
	return false;
}

struct placing {
	struct arena *arena;
	uint32_t width;
};

static struct err *
move_to_old(struct expr *e, void *arg, struct expr **out)
{
	const struct placing *p = arg;

	*out = e->node == EX_COLUMN ? arena_dup(p->arena, e, sizeof *e) : NULL;
	if (*out)
		(*out)->u.col += p->width;
	return NULL;
}

static struct expr *
replace_marker(struct expr *e, void *arg)
{
	const enum sql_row_side side = sql_row_side_of(e);
	const struct placing *p = arg;
	struct expr *value;

	if (!side)
		return e;
	value = e->args[0];
	if (side == SQL_SIDE_OLD)
		value = sql_rewritten(p->arena, value,
		    &(struct sql_rewrite){.before = move_to_old, .arg = arg});
	value = sql_only_if(p->arena,
	    ex_column(p->arena, 2 * p->width + side, EX_BOOL, -1), value);
	value->shape = e->shape;
	return value;
}

static struct err *
widen_row(struct sql_exec *x, const struct sql_returning *r,
    const struct sql_edit *e, struct ex_ctx *ctx)
{
	const struct cl_table *t = r->change->table;
	const uint32_t width = r->side_width,
		       n = ctx->n_row < width ? ctx->n_row : width;
	struct val *row = NEW_N(ctx->arena, struct val, 2 * width + 3), *old;

	memcpy(row, ctx->row, n * sizeof *row);
	if (e->old) {
		TRY(sql_row_shown(ctx->arena, t, e->old, &old));
		memcpy(row + width, row, n * sizeof *row);
		memcpy(row + width, old, t->n_columns * sizeof *row);
		sql_system_fill_old(
		    x, ctx->arena, t, r->change->system, e, row + width);
	}
	row[2 * width + SQL_SIDE_OLD] = val_bool(e->old != NULL);
	row[2 * width + SQL_SIDE_NEW] = val_bool(e->next != NULL);
	ctx->row = row;
	ctx->n_row = 2 * width + 3;
	return NULL;
}

static uint32_t
side_width(const struct sql_change *ch)
{
	uint32_t width = ch->table->n_columns + 1;

	if (ch->system && ch->system->width > width)
		width = ch->system->width;
	for (uint32_t i = 0; i < ch->n_returning; i++)
		(void)sql_expr_any(ch->returning[i].expr, widen_ev, &width);
	return width;
}

/* ---- the list ---- */

static bool
is_volatile_routine_ev(const struct expr *e, void *arg)
{
	(void)arg;
	return e->node == EX_CALL && e->u.func->stored &&
	       e->u.func->volatility == EX_VOLATILE;
}

void
sql_returning_init(
    struct sql_returning *r, struct sql_exec *x, const struct sql_change *ch)
{
	struct placing p = {
	    x->arena, sql_returns_sides(ch) ? side_width(ch) : 0};
	const struct sql_rewrite how = {.after = replace_marker, .arg = &p};

	*r = (struct sql_returning){
	    .change = ch, .n = ch->n_returning, .side_width = p.width};
	sql_system_prepare(x, ch);
	r->es = NEW_N(x->arena, struct expr *, r->n + 1);
	for (uint32_t i = 0; i < r->n; i++) {
		struct expr *e = ch->returning[i].expr;

		r->es[i] =
		    sql_fold(x, p.width ? sql_rewritten(x->arena, e, &how) : e);
	}
	/* Such a call must not see later rows, so it cannot follow a batch. */
	for (uint32_t i = 0; x->src && x->plan->calls_routines && i < r->n; i++)
		x->src->stepwise |=
		    sql_expr_any(r->es[i], is_volatile_routine_ev, NULL);
	/* Nor may a stable call see what the triggers of later rows set. */
	for (uint32_t i = 0; x->src && x->plan->triggers_run_sql && i < r->n;
	     i++)
		x->src->stepwise |= sql_expr_mutable(r->es[i]);
}

struct err *
sql_return_row(struct sql_exec *x, struct sql_returning *r, struct ex_ctx ctx,
    const struct sql_edit *e)
{
	struct val *vals;

	if (r->n == 0)
		return NULL;
	if (!r->rows) {
		r->rows = sql_store_new(sql_temp_of(x), x->work, r->n);
		r->reader = sql_reader_new(r->rows);
	}
	if (r->side_width)
		TRY(widen_row(x, r, e, &ctx));
	vals = NEW_N(ctx.arena, struct val, r->n);
	TRY(sql_eval_all(&ctx, r->es, r->n, vals));
	return sql_store_add(r->rows, vals);
}

struct err *
sql_return_edit(struct sql_exec *x, struct sql_returning *r, struct arena *a,
    const struct sql_edit *e)
{
	const struct sql_change *ch = r->change;
	struct val *row = e->next ? e->next : e->old;
	uint32_t width = ch->table->n_columns;

	if (!r->n)
		return NULL;
	if (ch->system) {
		row = sql_system_widen(a, ch, row);
		sql_system_fill_written(x, a, ch, e, row);
		width = ch->system->width;
	} else {
		TRY(sql_row_shown(a, ch->table, row, &row));
	}
	return sql_return_row(x, r, sql_ctx(x, a, row, width), e);
}

struct err *
sql_next_returned(struct sql_returning *r, struct val **row)
{
	*row = NULL;
	return r->reader ? sql_reader_next(r->reader, row) : NULL;
}
