/* Functions in FROM. Several advance in step, padded with NULLs. */
#include "expr/extension/extension.h"
#include "expr/set.h"
#include "sql/exec/batch/prefetch.h"
#include "sql/exec/build.h"
#include "sql/exec/nested.h"

struct function_scan {
	struct sql_node node;
	const struct sql_rel *rel;
	const struct sql_plan_node *plan;
	struct ex_rows **calls; /* NULL: that one has ended */
	struct val *row;
	int64_t ordinality;
	bool opened;
};

static struct err *
open_calls(struct function_scan *s)
{
	struct sql_exec *x = s->node.x;
	struct ex_ctx ctx =
	    sql_ctx(x, x->arena, s->plan->flat, s->plan->query->width);

	s->opened = true;
	for (uint32_t i = 0; i < s->rel->n_calls; i++)
		TRY(ex_rows_open(
		    &ctx, sql_fold(x, s->rel->calls[i].call), &s->calls[i]));
	return NULL;
}

/* Writes the next row of call i, or NULLs, from column `at` on. */
static struct err *
advance(struct function_scan *s, uint32_t i, uint32_t at)
{
	const struct ex_shape *shape = s->rel->calls[i].shape;
	struct arena *a = s->node.scratch;
	bool done = !s->calls[i];

	if (!done)
		TRY(shape ? ex_rows_next_columns(
				s->calls[i], a, shape, &s->row[at], &done)
			  : ex_rows_next(s->calls[i], a, &s->row[at], &done));
	if (!done)
		return NULL;
	ex_rows_close(s->calls[i]);
	s->calls[i] = NULL;
	for (uint32_t k = at; k < at + (shape ? shape->n : 1); k++)
		s->row[k] = val_null(s->rel->cols[k].type);
	return NULL;
}

static struct err *
function_next(struct sql_node *n, struct val **row)
{
	struct function_scan *s = (struct function_scan *)(void *)n;
	const struct sql_rel *r = s->rel;
	uint32_t at = 0;

	*row = NULL;
	TRY(sql_tick(n->x));
	if (n->x->trial)
		TRY(sql_trial_spend(n->x));
	if (!s->opened)
		TRY(open_calls(s));
	arena_reset(n->scratch);
	for (uint32_t i = 0; i < r->n_calls; i++) {
		TRY(advance(s, i, at));
		at += r->calls[i].shape ? r->calls[i].shape->n : 1;
		if (s->calls[i])
			*row = s->plan->flat;
	}
	if (!*row)
		return NULL;
	s->row[at] = val_int(EX_INT8, ++s->ordinality);
	sql_place_row(r, s->row, s->plan->flat);
	return NULL;
}

static void
function_close(struct sql_node *n)
{
	struct function_scan *s = (struct function_scan *)(void *)n;

	for (uint32_t i = 0; i < s->rel->n_calls; i++) {
		ex_rows_close(s->calls[i]);
		s->calls[i] = NULL;
	}
}

static const char *
title_of(struct arena *a, const struct sql_rel *r)
{
	const struct expr *e = r->calls[0].call;

	if (r->n_calls > 1 || e->node != EX_CALL ||
	    strcmp(ex_member_name(e->u.func->name), r->name) == 0)
		return arena_printf(a, "Function Scan on %s", r->name);
	return arena_printf(a, "Function Scan on %s %s",
	    ex_member_name(e->u.func->name), r->name);
}

struct err *
sql_build_function(
    struct sql_exec *x, const struct sql_plan_node *plan, struct sql_node **out)
{
	const struct sql_rel *r = plan->u.rel.rel;
	struct function_scan *s =
	    sql_node_new(x, sizeof *s, "Function Scan", function_next);

	if (x->plan->explain)
		s->node.title = title_of(x->arena, r);
	s->node.close = function_close;
	s->rel = r;
	s->plan = plan;
	s->calls = NEW_N(x->arena, struct ex_rows *, r->n_calls);
	s->row = NEW_N(x->arena, struct val, r->n_cols + 1);
	*out = &s->node;
	return NULL;
}
