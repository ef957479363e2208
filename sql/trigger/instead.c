#include "sql/trigger/instead.h"

#include "sql/exec/constraint/exec_check.h"
#include "sql/exec/modify/modify.h"
#include "sql/trigger/fire.h"

struct instead {
	struct sql_node node;
	const struct sql_change *ch;
	struct sql_triggers *triggers;
	uint32_t width; /* of the input rows */
	struct expr **set;
	bool *given; /* INSERT: by column of the view */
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

/* An input row of UPDATE and DELETE starts with the view's row. RETURNING sees
 * the row that the triggers return in its place. */
static struct err *
change_row(struct instead *in, const struct val *input)
{
	const struct sql_change *ch = in->ch;
	struct sql_exec *x = in->node.x;
	struct arena *a = in->node.scratch;
	struct val *row = sql_row_copy(a, input, in->width);
	struct ex_ctx ctx = sql_ctx(x, a, row, in->width);
	struct sql_edit e = {.old = ch->kind == SQL_STMT_INSERT ? NULL : row};
	bool keep;

	if (ch->kind == SQL_STMT_INSERT)
		TRY(inserted_row(in, &ctx, &e.next));
	if (ch->kind == SQL_STMT_UPDATE)
		TRY(sql_apply_set(&ctx, ch, in->set, &e));
	if (e.next)
		TRY(sql_check_domains(x, ch->table, e.next));
	TRY(sql_fire_before_row(in->triggers, a, &e, &keep));
	if (!keep)
		return NULL;
	in->done++;
	if (e.next)
		TRY(sql_check_options(x, ch, a, e.next));
	if (!e.old)
		ctx = sql_ctx(x, a, e.next, ch->table->n_columns);
	else if (e.next)
		memcpy(row, e.next, ch->table->n_columns * sizeof *row);
	return sql_return_row(x, &in->returning, &ctx);
}

static struct err *
begin(struct sql_node *n)
{
	struct instead *in = (struct instead *)(void *)n;

	return sql_fire_before_statement(in->triggers);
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
	if (!row)
		return sql_fire_after_statement(in->triggers);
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
	bool inserts = ch->kind == SQL_STMT_INSERT;
	bool updates = ch->kind == SQL_STMT_UPDATE;
	struct instead *in = sql_node_new(x, sizeof *in,
	    arena_printf(x->arena, "%s on %.*s",
		inserts   ? "Insert"
		: updates ? "Update"
			  : "Delete",
		STR_FMT(ch->table->name)),
	    instead_next);

	*out = &in->node;
	in->steps = (struct sql_steps){.begin = begin, .step = step};
	in->node.changed = &in->done;
	in->ch = ch;
	in->width = ch->query->n_visible;
	in->set = sql_fold_set(x, ch);
	in->given = NEW_N(x->arena, bool, ch->table->n_columns + 1);
	for (uint32_t i = 0; i < ch->n_targets; i++)
		in->given[ch->targets[i]] = true;
	sql_returning_init(&in->returning, x, ch);
	TRY(sql_triggers_open(x, ch->table,
	    inserts   ? CL_TRIGGER_INSERT
	    : updates ? CL_TRIGGER_UPDATE
		      : CL_TRIGGER_DELETE,
	    ch->set, ch->n_set, &in->triggers));
	/* Plain VALUES have no outputs of their own: see bind_insert.c. */
	if (ch->query->kind != SQL_SELECT_VALUES || ch->query->outs)
		return sql_query_node(x, ch->query, &in->node.left);
	in->node.left = sql_values_node(x, ch->query);
	return NULL;
}
