#include "sql/exec/modify/actions.h"

#include "sql/bind/system_column.h"
#include "sql/exec/modify/modify.h"

const uint32_t sql_events[SQL_N_EVENTS] = {
    CL_TRIGGER_INSERT, CL_TRIGGER_UPDATE, CL_TRIGGER_DELETE};

const struct sql_joining *
sql_one_action(struct arena *a, const struct sql_change *ch)
{
	struct sql_joining *j = NEW(a, struct sql_joining);

	j->width = ch->system ? ch->system->width : ch->table->n_columns;
	j->match = ch->query->where;
	j->n_actions = 1;
	j->actions = NEW(a, struct sql_action);
	*j->actions = (struct sql_action){
	    .kind = ch->kind == SQL_STMT_INSERT   ? SQL_ACTION_INSERT
		    : ch->kind == SQL_STMT_UPDATE ? SQL_ACTION_UPDATE
						  : SQL_ACTION_DELETE,
	    .matched = ch->kind != SQL_STMT_INSERT,
	    .change = (struct sql_change *)(uintptr_t)ch};
	return j;
}

struct sql_ready_action *
sql_ready_actions(struct sql_exec *x, const struct sql_joining *j)
{
	struct sql_ready_action *all =
	    NEW_N(x->arena, struct sql_ready_action, j->n_actions);

	for (uint32_t i = 0; i < j->n_actions; i++) {
		const struct sql_action *a = &j->actions[i];

		all[i] = (struct sql_ready_action){a,
		    a->condition ? sql_fold(x, a->condition) : NULL,
		    sql_fold_set(x, a->change), a->change, NULL};
	}
	return all;
}

/* UPDATE OF counts the columns that any of the actions assigns. */
struct err *
sql_open_action_triggers(struct sql_exec *x, const struct sql_joining *j,
    struct sql_ready_action *actions, uint32_t event, struct sql_triggers **out)
{
	const struct cl_table *table = NULL;
	struct sql_set_col *set = NULL;
	uint32_t n = 0, cap = 0;

	for (uint32_t i = 0; i < j->n_actions; i++) {
		const struct sql_change *ch = j->actions[i].change;

		if (sql_action_event(&j->actions[i]) != event)
			continue;
		table = ch->table;
		if (j->n_actions == 1) {
			set = ch->set;
			n = ch->n_set;
			break;
		}
		for (uint32_t k = 0; k < ch->n_set; k++) {
			set = arena_more(x->arena, set, n, &cap, sizeof *set);
			set[n++] = ch->set[k];
		}
	}
	if (!table)
		return NULL;
	TRY(sql_triggers_open(x, table, event, set, n, out));
	for (uint32_t i = 0; i < j->n_actions; i++)
		if (sql_action_event(&j->actions[i]) == event)
			actions[i].triggers = *out;
	return NULL;
}

struct err *
sql_choose_action(const struct ex_ctx *ctx, const struct sql_joining *j,
    const struct sql_ready_action *actions, bool has_target,
    const struct sql_ready_action **out)
{
	bool has_source = true;

	*out = NULL;
	if (j->has_source)
		TRY(ex_test(ctx, j->has_source, &has_source));
	for (uint32_t i = 0; i < j->n_actions; i++) {
		const struct sql_action *a = actions[i].bound;
		bool applies =
		    a->matched == has_target && a->lacks_source != has_source;

		if (applies && actions[i].condition)
			TRY(ex_test(ctx, actions[i].condition, &applies));
		if (!applies)
			continue;
		if (a->kind != SQL_ACTION_NOTHING)
			*out = &actions[i];
		break;
	}
	return NULL;
}

void
sql_place_action(
    const struct sql_joining *j, const struct sql_action *a, struct val *row)
{
	if (j->action_pos)
		row[j->action_pos - 1] = val_str(
		    EX_TEXT, a->kind == SQL_ACTION_INSERT   ? STR("INSERT")
			     : a->kind == SQL_ACTION_UPDATE ? STR("UPDATE")
							    : STR("DELETE"));
}
