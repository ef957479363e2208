/* Finds the triggers of a change, and fires those that come before it. */
#include "base/map.h"
#include "cluster/oid.h"
#include "expr/record/record.h"
#include "expr/scalar/tid.h"
#include "sql/bind/generation.h"
#include "sql/constraint/author.h"
#include "sql/constraint/deferred_trigger.h"
#include "sql/constraint/foreign_route.h"
#include "sql/define/column_expr.h"
#include "sql/exec/meter.h"
#include "sql/exec/modify/adopt.h"
#include "sql/exec/modify/modify.h"
#include "sql/exec/modify/system_values.h"
#include "sql/partition/cache.h"
#include "sql/partition/tree.h"
#include "sql/routine/effects.h"
#include "sql/trigger/trigger_int.h"

/* ---- the triggers of a change ---- */

static bool
is_enabled(const struct sql_env *env, const struct cl_trigger *t)
{
	return t->enabled == 'A' || t->enabled == (env->replica ? 'R' : 0);
}

/* The statements of a subscription's worker stand for single rows, except for
 * TRUNCATE and the initial COPY. */
static bool
fires_on(const struct sql_env *env, const struct cl_trigger *t, uint32_t event)
{
	return t->type & event && is_enabled(env, t) &&
	       (!env->applies || t->type & CL_TRIGGER_ROW ||
		   event == CL_TRIGGER_TRUNCATE);
}

static bool
is_assigned(const struct sql_triggers *ts, uint32_t index)
{
	for (uint32_t i = 0; i < ts->n_set; i++)
		if (ts->set[i].index == index && !ts->set[i].implied)
			return true;
	return false;
}

static bool
is_regenerated(struct sql_triggers *ts, const struct cl_column *c)
{
	const struct sql_env *env = ts->x->env;
	struct arena *a = ts->x->arena;
	bool *assigned = NEW_N(a, bool, ts->table->n_columns);
	struct expr *e;

	for (uint32_t i = 0; i < ts->table->n_columns; i++)
		assigned[i] = is_assigned(ts, i);
	/* An error in the expression is reported with the first row. */
	return sql_generation_bind(a, env, ts->table, c, &e) ||
	       sql_is_regenerated(a, env->catalog, ts->table, c, e, assigned);
}

static bool
has_its_column(struct sql_triggers *ts, const struct cl_trigger *t)
{
	if (ts->data.event != CL_TRIGGER_UPDATE)
		return true;
	for (uint32_t i = 0; i < t->n_columns; i++) {
		const struct cl_column *c =
		    cl_table_column_id(ts->table, t->columns[i]);

		if (c && (is_assigned(ts, (uint32_t)(c - ts->table->columns)) ||
			     (c->generated && is_regenerated(ts, c))))
			return true;
	}
	return !t->n_columns;
}

static struct sql_firing *
firing_of(struct sql_exec *x)
{
	if (!x->firing) {
		x->firing = NEW(x->arena, struct sql_firing);
		x->firing->scratch = arena_new(x->arena, "trigger event");
	}
	return x->firing;
}

static struct sql_event *
event_of(struct sql_exec *x, uint32_t relation, uint32_t event)
{
	struct sql_firing *f = firing_of(x);
	struct sql_event *e = f->events;

	while (e && (e->relation != relation || e->event != event || e->closed))
		e = e->next;
	if (e)
		return e;
	e = NEW(x->arena, struct sql_event);
	*e = (struct sql_event){relation, event, .next = f->events};
	return f->events = e;
}

static struct sql_triggers *
new_triggers(struct sql_exec *x, const struct cl_table *t, uint32_t event)
{
	struct sql_triggers *ts = NEW(x->arena, struct sql_triggers);

	ts->x = x;
	ts->table = t;
	ts->event = event_of(x, cl_table_oid(t), event);
	ts->data = sql_trigger_data_of(x->env->catalog, t, event);
	ts->data.layout = x->env->catalog;
	ts->fields = NEW_N(x->arena, uint32_t, t->n_columns + 1);
	for (uint32_t i = 0; i < t->n_columns; i++)
		if (sql_column_visible(&t->columns[i]))
			ts->fields[ts->n_fields++] = i;
	return ts;
}

static struct sql_armed_list *
list_for(struct sql_triggers *ts, uint32_t type)
{
	bool before = type & (CL_TRIGGER_BEFORE | CL_TRIGGER_INSTEAD);

	if (type & CL_TRIGGER_ROW)
		return before ? &ts->before_row : &ts->after_row;
	return before ? &ts->before_statement : &ts->after_statement;
}

static void
need_transitions(const struct sql_triggers *ts, bool old, bool next)
{
	struct sql_event *e = ts->event;
	struct sql_exec *x = ts->x;

	if (old && !e->old_rows)
		e->old_rows =
		    sql_store_new(sql_temp_of(x), x->work, ts->n_fields);
	if (next && !e->new_rows)
		e->new_rows =
		    sql_store_new(sql_temp_of(x), x->work, ts->n_fields);
}

static void
need_system_fields(struct sql_armed *t, bool after_row)
{
	struct sql_exec *x = t->of->x;
	const struct ex_row_ids *ids = ex_row_ids();

	t->system_fields = sql_trigger_fields(x->env->catalog, t->trigger);
	if (!ids || !(t->system_fields & SQL_VERSION_FIELDS))
		return;
	x->firing->reads_versions = true;
	if (after_row && t->of->data.event != CL_TRIGGER_DELETE)
		ids->store_xmin(ids->arg);
	else
		ids->read_xmin(ids->arg);
}

static struct err *
bind_when(struct sql_armed *t)
{
	const struct sql_exec *x = t->of->x;
	const struct cl_table *table = t->of->table;
	uint32_t author = sql_trigger_author(x->env, t->trigger);
	struct ex_role_switch *entered =
	    sql_author_enter(x->arena, x->env->ex, author);
	struct err *e =
	    sql_when_bind(x->arena, sql_author_env(x->arena, x->env, author),
		table, t->trigger->when, &t->when);

	sql_author_leave(x->env->ex, entered);
	if (!e)
		e = sql_check_whole_rows(x, table, t->when);
	if (!e)
		t->when = sql_authored(
		    x->arena, t->when, 2 * table->n_columns, author);
	return e;
}

static struct err *
arm(struct sql_triggers *ts, const struct cl_trigger *t)
{
	struct sql_armed_list *l = list_for(ts, t->type);
	struct sql_event *e = ts->event;
	struct sql_exec *x = ts->x;
	struct sql_armed one = {.trigger = t, .of = ts};
	uint32_t at = l->n;

	if (t->when)
		TRY(bind_when(&one));
	need_transitions(ts, t->old_table.len > 0, t->new_table.len > 0);
	need_system_fields(&one, l == &ts->after_row);
	if (one.system_fields && sql_trigger_needs_xid(x->env->catalog, t))
		TRY(sql_system_assign_xid(x));
	if (l == &ts->before_row && x->plan->triggers_run_sql)
		ts->stepwise |=
		    !sql_trigger_is_simple(x->arena, x->env, t, e->event);
	l->items = arena_more(x->arena, l->items, l->n, &l->cap, sizeof one);
	for (; at && str_cmp(l->items[at - 1].trigger->name, t->name) > 0; at--)
		l->items[at] = l->items[at - 1];
	l->items[at] = one;
	l->n++;
	return NULL;
}

static bool
partitions_fire_stepwise(
    struct sql_exec *x, const struct cl_table *t, uint32_t event)
{
	const uint32_t before_row = CL_TRIGGER_BEFORE | CL_TRIGGER_ROW;
	const struct cl_catalog *c = x->env->catalog;
	const struct cl_trigger *trigger;
	uint32_t n;
	const struct cl_table *const *all =
	    sql_part_representatives(x->arena, x->env, t, &n);

	for (uint32_t i = !cl_is_hierarchy(t); i < n; i++)
		for (size_t at = 0;
		     (trigger = cl_trigger_each(c, cl_table_oid(all[i]), &at));)
			if ((trigger->type & before_row) == before_row &&
			    !sql_trigger_is_simple(
				x->arena, x->env, trigger, event))
				return true;
	return false;
}

struct err *
sql_triggers_open(struct sql_exec *x, const struct cl_table *t, uint32_t event,
    const struct sql_set_col *set, uint32_t n_set, struct sql_triggers **out)
{
	const struct cl_trigger *trigger;
	size_t at = 0;

	*out = NULL;
	/* The triggers of a partition are armed after its rows are read. */
	if (t->partitioning.strategy && x->plan->nested.system_columns &&
	    sql_triggers_need_xid(x->arena, x->env, t))
		TRY(sql_system_assign_xid(x));
	if (t->partitioning.strategy && x->plan->triggers_run_sql &&
	    partitions_fire_stepwise(x, t, event)) {
		*out = new_triggers(x, t, event);
		(*out)->stepwise = true;
	}
	while ((
	    trigger = cl_trigger_each(x->env->catalog, cl_table_oid(t), &at))) {
		if (!fires_on(x->env, trigger, event) ||
		    (t->partitioning.key && trigger->type & CL_TRIGGER_ROW))
			continue;
		if (!*out)
			*out = new_triggers(x, t, event);
		(*out)->set = set;
		(*out)->n_set = n_set;
		/* It fires for the parent's own rows, but sees those of all. */
		if (cl_is_hierarchy(t) && trigger->type & CL_TRIGGER_ROW)
			need_transitions(*out, trigger->old_table.len > 0,
			    trigger->new_table.len > 0);
		else if (has_its_column(*out, trigger))
			TRY(arm(*out, trigger));
	}
	/* The triggers must not see the later rows of a WITH query. */
	if (sql_fires_stepwise(*out) && x->plan->writing_ctes && x->src)
		x->src->stepwise = true;
	if (*out && x->plan->triggers_run_sql && x->src && x->src->bit_by_bit)
		return ERR(x->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "a statement that fires triggers cannot be committed in "
		    "batches");
	return NULL;
}

/* The triggers of t, which is the key's table or a table above it. */
static struct err *
open_action(struct sql_exec *x, const struct sql_foreign *k, bool update,
    const struct cl_table *t, struct sql_triggers **out)
{
	const struct cl_foreign *f = k->f;
	bool deletes = !update && f->on_delete == CL_CASCADE;
	const uint32_t *ids = !update && f->n_set ? f->set : f->columns;
	uint32_t n = !update && f->n_set ? f->n_set : f->n_columns;
	struct sql_set_col *set = NEW_N(x->arena, struct sql_set_col, n);

	for (uint32_t i = 0; i < n; i++) {
		const struct cl_column *c =
		    sql_part_column(k->child, ids[i], t);

		if (!c)
			return ERR(x->arena, ERRCODE_OBJECT_IN_USE,
			    "table \"%.*s\" is being altered",
			    STR_FMT(t->name));
		set[i].index = (uint32_t)(c - t->columns);
	}
	return sql_triggers_open(
	    x, t, deletes ? CL_TRIGGER_DELETE : CL_TRIGGER_UPDATE, set, n, out);
}

const struct cl_table *
sql_declaring_table(const struct cl_catalog *c, const struct sql_foreign *k)
{
	return cl_catalog_table(c, sql_foreign_declared(c, k->f)->table);
}

bool
sql_has_triggers(const struct sql_exec *x, const struct cl_table *t)
{
	size_t at = 0;

	return cl_trigger_each(x->env->catalog, cl_table_oid(t), &at) != NULL;
}

struct err *
sql_triggers_of_action(struct sql_exec *x, const struct sql_foreign *k,
    bool update, struct sql_triggers **out)
{
	const struct cl_table *top = sql_declaring_table(x->env->catalog, k);
	const uint32_t key[2] = {k->f->id, update};
	struct sql_triggers *declaring = NULL;
	struct sql_firing *firing;

	*out = NULL;
	if (!sql_has_triggers(x, k->child) && !sql_has_triggers(x, top))
		return NULL;
	firing = firing_of(x);
	if (!firing->cascades)
		firing->cascades = map_new(x->arena);
	*out = map_get(firing->cascades, MAP_KEY(&key));
	/* The statement may have adopted a new definition of the table. */
	if (*out && (*out)->table == k->child)
		return NULL;
	TRY(open_action(x, k, update, k->child, out));
	if (top != k->child)
		TRY(open_action(x, k, update, top, &declaring));
	if (declaring && !*out)
		*out = new_triggers(x, k->child, declaring->event->event);
	if (!*out)
		return NULL;
	if (top != k->child) {
		(*out)->before_statement.n = (*out)->after_statement.n = 0;
		(*out)->declaring = declaring;
	}
	map_put(firing->cascades, MAP_KEY(&key), *out);
	return NULL;
}

struct sql_triggers *
sql_declaring_triggers(const struct sql_triggers *ts)
{
	return ts ? ts->declaring : NULL;
}

bool
sql_fires_before_row(const struct sql_triggers *ts)
{
	return ts && ts->before_row.n;
}

bool
sql_fires_stepwise(const struct sql_triggers *ts)
{
	return ts && ts->stepwise;
}

bool
sql_fills_transitions(const struct sql_triggers *ts)
{
	return ts && (ts->event->old_rows || ts->event->new_rows ||
			 sql_fills_transitions(ts->declaring));
}

bool
sql_fires_on_rows(const struct sql_triggers *ts)
{
	return ts && (ts->before_row.n || ts->after_row.n ||
			 ts->event->old_rows || ts->event->new_rows);
}

bool
sql_triggers_read_versions(const struct sql_exec *x)
{
	return x->firing && x->firing->reads_versions;
}

const struct sql_change *
sql_change_under(const struct sql_triggers *ts, const struct sql_change *ch)
{
	struct sql_change *copy;

	if (!sql_fires_before_row(ts) || ts->data.event != CL_TRIGGER_UPDATE ||
	    !cl_table_has_key(ch->table))
		return ch;
	copy = arena_dup(ts->x->arena, ch, sizeof *ch);
	copy->key_set = true;
	return copy;
}

/* ---- one call ---- */

struct err *
sql_trigger_record(const struct sql_triggers *ts, struct arena *a,
    const struct val *row, struct val *out)
{
	struct val *fields;

	*out = val_null(ts->data.row_type);
	if (!row)
		return NULL;
	fields = NEW_N(a, struct val, ts->n_fields + 1);
	for (uint32_t i = 0; i < ts->n_fields; i++) {
		fields[i] = row[ts->fields[i]];
		if (fields[i].null)
			fields[i].type = ts->table->columns[ts->fields[i]].type;
	}
	return ex_record_make(
	    a, ts->data.row_type, NULL, fields, ts->n_fields, out);
}

struct err *
sql_trigger_values(const struct sql_triggers *ts, struct arena *a,
    const struct sql_edit *e, bool written, struct val out[SQL_CALL_VALUES])
{
	const struct ex_row_ids *ids =
	    sql_triggers_read_versions(ts->x) ? ex_row_ids() : NULL;

	out[SQL_OLD_ID] = out[SQL_NEW_ID] = val_null(EX_TID);
	if (ids && e->old && e->xmin)
		out[SQL_OLD_ID] = ex_system_value(
		    a, ts->table, CL_COLUMN_CTID, e->key, e->xmin, e->revision);
	if (ids && e->next && written)
		out[SQL_NEW_ID] = ex_system_value(a, ts->table, CL_COLUMN_CTID,
		    e->next_key, ids->xmin(ids->arg), e->next_revision);
	TRY(sql_trigger_record(ts, a, e->old, &out[SQL_OLD_ROW]));
	return sql_trigger_record(ts, a, e->next, &out[SQL_NEW_ROW]);
}

struct val *
sql_trigger_rows(const struct sql_triggers *ts, struct arena *a,
    const struct val *old, const struct val *next)
{
	const struct cl_table *table = ts->table;
	uint32_t n = table->n_columns;
	struct val *both = arena_alloc_raw(a, (2 * n + 1) * sizeof *both);

	for (uint32_t i = 0; i < n; i++) {
		both[i] = old ? old[i] : val_null(table->columns[i].type);
		both[n + i] = next ? next[i] : val_null(table->columns[i].type);
	}
	return both;
}

struct err *
sql_trigger_wanted(const struct sql_armed *t, struct arena *a,
    const struct val *old, const struct val *next, bool *wanted)
{
	struct ex_ctx ctx;

	*wanted = true;
	if (!t->when)
		return NULL;
	ctx = sql_ctx(t->of->x, a, sql_trigger_rows(t->of, a, old, next),
	    2 * t->of->table->n_columns);
	return ex_test(&ctx, t->when, wanted);
}

struct sql_trigger_data
sql_trigger_call_data(const struct sql_armed *t, const struct sql_event *e,
    const struct val rows[SQL_CALL_VALUES])
{
	const struct sql_triggers *ts = t->of;
	struct sql_trigger_data data = ts->data;

	data.trigger = t->trigger;
	data.old_row = rows[SQL_OLD_ROW];
	data.new_row = rows[SQL_NEW_ROW];
	data.system_fields = t->system_fields;
	data.old_id = rows[SQL_OLD_ID].null ? STR("") : rows[SQL_OLD_ID].u.s;
	data.new_id = rows[SQL_NEW_ID].null ? STR("") : rows[SQL_NEW_ID].u.s;
	data.old_rows = t->trigger->old_table.len ? e->old_rows : NULL;
	data.new_rows = t->trigger->new_table.len ? e->new_rows : NULL;
	return data;
}

/* ---- BEFORE ---- */

static struct err *
call_before(const struct sql_armed *t, struct arena *a,
    const struct sql_edit *e, struct val *out)
{
	struct val rows[SQL_CALL_VALUES];
	struct sql_trigger_data data;

	TRY(sql_trigger_values(t->of, a, e, false, rows));
	data = sql_trigger_call_data(t, t->of->event, rows);
	data.batched = t->trigger->type & CL_TRIGGER_BEFORE &&
		       t->trigger->type & CL_TRIGGER_ROW && !t->of->stepwise;
	return sql_trigger_run(a, t->of->x->env, &data, out);
}

static struct err *
fire_statement(const struct sql_armed *t)
{
	struct arena *a = t->of->x->arena;
	uint64_t begun_us = sql_meter_read(t->of->x).us;
	struct val result;
	bool wanted;

	TRY(sql_trigger_wanted(t, a, NULL, NULL, &wanted));
	if (!wanted)
		return NULL;
	TRY(call_before(t, a, &(struct sql_edit){0}, &result));
	sql_meter_trigger(t->of->x, t->trigger, t->of->table, 1, begun_us);
	return NULL;
}

/* An action that runs after a trigger has seen the transition tables starts new
 * ones, and counts as another statement. */
static void
renew_event(struct sql_triggers *ts)
{
	const struct sql_event *old = ts ? ts->event : NULL;

	if (!old || !old->closed)
		return;
	ts->event = event_of(ts->x, old->relation, old->event);
	need_transitions(ts, old->old_rows != NULL, old->new_rows != NULL);
}

struct err *
sql_fire_before_statement(struct sql_triggers *ts)
{
	renew_event(ts);
	if (ts && ts->declaring) {
		ts = ts->declaring;
		renew_event(ts);
	}
	if (!ts || !ts->before_statement.n || ts->event->begun)
		return NULL;
	ts->event->begun = true;
	for (uint32_t i = 0; i < ts->before_statement.n; i++)
		TRY(fire_statement(&ts->before_statement.items[i]));
	return NULL;
}

static struct err *
take_result(const struct sql_triggers *ts, struct arena *a, struct val result,
    struct val *next)
{
	struct ex_record r = ex_record_open(result);
	bool fits = r.n == ts->n_fields;

	for (uint32_t i = 0; fits && i < ts->n_fields; i++) {
		const struct cl_column *c = &ts->table->columns[ts->fields[i]];
		struct val *v = &next[ts->fields[i]];

		fits = ex_record_next(&r, v) && (v->null || v->type == c->type);
		v->type = c->type;
	}
	if (fits)
		return NULL;
	return ERR(a, ERRCODE_DATATYPE_MISMATCH,
	    "returned row structure does not match the structure of the "
	    "triggering table");
}

static struct err *
call_for_row(
    struct sql_armed *t, struct arena *a, const struct sql_edit *e, bool *keep)
{
	struct val *old = e->old, *next = e->next, result;

	if (t->trigger->routine < CL_ID_FIRST)
		return sql_builtin_trigger(t, a, old, next, keep);
	if (sql_fire_inlined(t, a, old, next, keep))
		return NULL;
	TRY(call_before(t, a, e, &result));
	*keep = !result.null;
	return *keep && next ? take_result(t->of, a, result, next) : NULL;
}

static struct err *
fire_row(
    struct sql_armed *t, struct arena *a, const struct sql_edit *e, bool *keep)
{
	const struct sql_exec *x = t->of->x;
	uint64_t begun_us;
	bool wanted;

	TRY(sql_trigger_wanted(t, a, e->old, e->next, &wanted));
	if (!wanted)
		return NULL;
	if (!x->meter)
		return call_for_row(t, a, e, keep);
	begun_us = sql_meter_read(x).us;
	TRY(call_for_row(t, a, e, keep));
	sql_meter_trigger(x, t->trigger, t->of->table, 1, begun_us);
	return NULL;
}

struct err *
sql_fire_before_row(struct sql_triggers *ts, struct arena *a,
    const struct sql_edit *edit, bool *keep)
{
	struct val *old = edit->old, *next = edit->next;
	struct arena *call;
	struct err *e = NULL;

	*keep = true;
	if (!sql_fires_before_row(ts))
		return NULL;
	call = ts->x->firing->scratch;
	arena_reset(call);
	for (uint32_t i = 0; !e && *keep && i < ts->before_row.n; i++) {
		for (uint32_t k = 0; old && next && k < ts->table->n_columns;
		     k++)
			if (ts->table->columns[k].generated)
				next[k] = val_null(ts->table->columns[k].type);
		e = fire_row(&ts->before_row.items[i], call, edit, keep);
	}
	if (e)
		return err_copy(ts->x->arena, e);
	ts->x->firing->skipped |= old && !*keep;
	for (uint32_t i = 0; next && i < ts->n_fields; i++)
		next[ts->fields[i]] = val_copy(a, next[ts->fields[i]]);
	return NULL;
}

bool
sql_triggers_skipped(const struct sql_exec *x)
{
	return x->firing && x->firing->skipped;
}

struct err *
sql_check_untriggered(struct sql_exec *x, const struct cl_table *t,
    struct arena *a, struct sql_edit *const *es, uint32_t n, bool deletes)
{
	bool written = false;

	/* The change of a WITH query wins silently. */
	if (x->plan->triggers_run_sql && !x->plan->writing_ctes)
		TRY(sql_any_written(x, t, a, es, n, false, &written));
	if (!written)
		return NULL;
	return err_hint(ERR(x->arena, ERRCODE_TRIGGERED_DATA_CHANGE_VIOLATION,
			    "tuple to be %s was already modified by an "
			    "operation triggered by the current command",
			    deletes ? "deleted" : "updated"),
	    "Consider using an AFTER trigger instead of a BEFORE trigger to "
	    "propagate changes to other rows.");
}

/* ---- TRUNCATE ---- */

struct err *
sql_fire_truncate(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, bool before)
{
	const struct sql_plan plan = {.kind = SQL_STMT_TRUNCATE};
	struct sql_triggers *ts;
	struct sql_exec *x;
	struct err *e;

	TRY(sql_exec_new(a, env, &plan, NULL, NULL, &x));
	e = sql_triggers_open(x, t, CL_TRIGGER_TRUNCATE, NULL, 0, &ts);
	if (!e && before)
		e = sql_fire_before_statement(ts);
	for (uint32_t i = 0; !e && !before && ts && i < ts->after_statement.n;
	     i++)
		e = fire_statement(&ts->after_statement.items[i]);
	if (e)
		e = err_copy(a, e);
	sql_exec_close(x);
	return e;
}
