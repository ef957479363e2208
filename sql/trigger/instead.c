#include "sql/trigger/instead.h"

#include "sql/exec/constraint/exec_check.h"
#include "sql/exec/modify/actions.h"
#include "sql/exec/modify/modify.h"
#include "sql/trigger/fire.h"

struct instead {
	struct sql_node node;
	const struct sql_change *ch;
	const struct sql_joining *joining; /* made up, except for MERGE */
	struct sql_ready_action *actions;
	struct sql_triggers *triggers[SQL_N_EVENTS];
	uint32_t width; /* of the input rows */
	bool *given;    /* INSERT: by column of the view */
	struct sql_returning returning;
	uint64_t done;
	struct sql_steps steps;
};

static struct err *
inserted_row(struct instead *in, const struct ex_ctx *ctx, struct val **out)
{
	const struct sql_change *ch = in->ch;
	uint32_t n = ch->table->n_columns;
	struct val *row = *out = NEW_N(ctx->arena, struct val, n + 1);

	for (uint32_t i = 0; i < n; i++) {
		row[i] = val_null(ch->table->columns[i].type);
		if (ch->defaults[i] && !in->given[i])
			TRY(ex_eval(ctx, ch->defaults[i], &row[i]));
	}
	for (uint32_t i = 0; i < ch->n_targets; i++) {
		row[ch->targets[i]] = ctx->row[i];
		if (ch->values)
			TRY(ex_eval(ctx, ch->values[i], &row[ch->targets[i]]));
	}
	return NULL;
}

/* An input row of UPDATE, DELETE and MERGE starts with the view's row.
 * RETURNING sees the row that the triggers return in its place. */
static struct err *
change_row(struct instead *in, const struct val *input)
{
	const struct sql_change *ch = in->ch;
	const struct sql_ready_action *action;
	struct sql_exec *x = in->node.x;
	struct arena *a = in->node.scratch;
	struct val *row = sql_row_copy(a, input, in->width);
	struct ex_ctx ctx = sql_ctx(x, a, row, in->width);
	struct sql_edit e = {0};
	bool keep, has_target = ch->kind != SQL_STMT_INSERT;

	if (in->joining->has_target)
		TRY(ex_test(&ctx, in->joining->has_target, &has_target));
	TRY(sql_choose_action(
	    &ctx, in->joining, in->actions, has_target, &action));
	if (!action)
		return NULL;
	e.old = has_target ? sql_row_copy(a, row, in->width) : NULL;
	if (ch->kind == SQL_STMT_INSERT)
		TRY(inserted_row(in, &ctx, &e.next));
	else if (action->bound->kind != SQL_ACTION_DELETE)
		TRY(sql_apply_set(&ctx, action->change, action->set, &e));
	if (e.next)
		TRY(sql_check_domains(x, action->change, e.old, e.next));
	TRY(sql_fire_before_row(action->triggers, a, &e, &keep));
	if (!keep)
		return NULL;
	in->done++;
	if (e.next)
		TRY(sql_check_options(x, action->change, a, e.next));
	if (ch->kind == SQL_STMT_INSERT)
		ctx = sql_ctx(x, a, e.next, ch->table->n_columns);
	else if (e.next)
		memcpy(row, e.next, ch->table->n_columns * sizeof *row);
	sql_place_action(in->joining, action->bound, row);
	return sql_return_row(x, &in->returning, ctx, &e);
}

static struct err *
begin(struct sql_node *n)
{
	struct instead *in = (struct instead *)(void *)n;

	for (size_t i = 0; i < SQL_N_EVENTS; i++)
		TRY(sql_fire_before_statement(in->triggers[i]));
	return NULL;
}

/* The input reads the write buffer as it was at the start, so it does not meet
 * what the triggers write. */
static struct err *
step(struct sql_node *n)
{
	struct instead *in = (struct instead *)(void *)n;
	struct val *row;

	TRY(sql_pull(in->node.left, &row));
	in->steps.ended = !row;
	for (size_t i = SQL_N_EVENTS; !row && i-- > 0;)
		TRY(sql_fire_after_statement(in->triggers[i]));
	if (!row)
		return NULL;
	arena_reset(in->node.scratch);
	TRY(change_row(in, row));
	return sql_tick(in->node.x);
}

static struct err *
instead_next(struct sql_node *n, struct val **row)
{
	struct instead *in = (struct instead *)(void *)n;

	return sql_change_next(n, &in->steps, &in->returning, row);
}

struct err *
sql_instead_node(
    struct sql_exec *x, const struct sql_change *ch, struct sql_node **out)
{
	struct instead *in =
	    sql_node_new(x, sizeof *in, "Modify", instead_next);

	*out = &in->node;
	in->steps = (struct sql_steps){.begin = begin, .step = step};
	in->node.changed = &in->done;
	in->ch = ch;
	in->width = ch->query->n_visible;
	in->joining = ch->joining ? ch->joining : sql_one_action(x->arena, ch);
	in->actions = sql_ready_actions(x, in->joining);
	in->given = NEW_N(x->arena, bool, ch->table->n_columns + 1);
	for (uint32_t i = 0; i < ch->n_targets; i++)
		in->given[ch->targets[i]] = true;
	sql_returning_init(&in->returning, x, ch);
	for (size_t i = 0; i < SQL_N_EVENTS; i++)
		TRY(sql_open_action_triggers(x, in->joining, in->actions,
		    sql_events[i], &in->triggers[i]));
	/* Plain VALUES have no outputs of their own: see bind_insert.c. */
	if (ch->query->kind != SQL_SELECT_VALUES || ch->query->outs)
		return sql_query_node(x, ch->query, &in->node.left);
	in->node.left = sql_values_node(x, ch->query);
	return NULL;
}
