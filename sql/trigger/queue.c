/* AFTER triggers: their queue and their transition tables. Both are row stores,
 * which spill to disk. WHEN is tested when an event is queued. */
#include "expr/record/layout.h"
#include "sql/bind/compatibility.h"
#include "sql/constraint/deferred_trigger.h"
#include "sql/exec/constraint/ties_int.h"
#include "sql/exec/meter.h"
#include "sql/routine/steps.h"
#include "sql/trigger/trigger_int.h"

/* The values of an entry. */
enum { TRIGGER, EVENT, SERIAL, ROWS, WIDTH = ROWS + SQL_CALL_VALUES };

static struct err *
enqueue(const struct sql_armed *t, const struct val rows[SQL_CALL_VALUES])
{
	struct sql_exec *x = t->of->x;
	struct sql_firing *f = x->firing;
	struct val entry[WIDTH] = {
	    [TRIGGER] = val_int(EX_INT8, (int64_t)(uintptr_t)t),
	    [EVENT] = val_int(EX_INT8, (int64_t)(uintptr_t)t->of->event),
	    [SERIAL] = val_int(EX_INT8, t->of->event->queued)};

	memcpy(entry + ROWS, rows, SQL_CALL_VALUES * sizeof *rows);
	if (!f->queue) {
		f->queue = sql_store_new(sql_temp_of(x), x->work, WIDTH);
		f->reader = sql_reader_new(f->queue);
	}
	return sql_store_add(f->queue, entry);
}

static struct err *
capture(const struct sql_triggers *ts, struct arena *a, struct sql_store *to,
    const struct val *row)
{
	struct val *fields;

	if (!to || !row)
		return NULL;
	fields = NEW_N(a, struct val, ts->n_fields + 1);
	for (uint32_t i = 0; i < ts->n_fields; i++)
		fields[i] = row[ts->fields[i]];
	return sql_store_add(to, fields);
}

/* In PostgreSQL, triggers with this name run the foreign key actions. */
static bool
precedes_actions(const struct cl_trigger *t)
{
	return t->type & CL_TRIGGER_ROW &&
	       str_cmp(t->name, STR("RI_ConstraintTrigger")) < 0;
}

static struct err *
queue_all(const struct sql_triggers *ts, const struct sql_armed_list *l,
    struct arena *a, const struct sql_edit *edit)
{
	const struct val *old = edit->old, *next = edit->next;
	struct val rows[SQL_CALL_VALUES];
	uint64_t first = sql_events_queued(ts->x), before_actions = first;
	bool made = false, wanted;

	for (uint32_t i = 0; i < l->n; i++) {
		TRY(sql_trigger_wanted(&l->items[i], a, old, next, &wanted));
		if (!wanted)
			continue;
		if (!made) {
			TRY(sql_trigger_values(ts, a, edit, true, rows));
			made = true;
		}
		TRY(enqueue(&l->items[i], rows));
		before_actions += precedes_actions(l->items[i].trigger);
	}
	sql_needs_place(ts->x, ts->table, edit, before_actions);
	if (old)
		sql_gone_place(
		    ts->x, ts->table, old, next != NULL, first, before_actions);
	return NULL;
}

/* A partition's row in the column order of the declaring table. */
static const struct val *
declared_row(
    const struct sql_triggers *ts, struct arena *a, const struct val *row)
{
	const struct cl_table *to = ts->declaring->table;
	struct val *out;

	if (!row)
		return NULL;
	out = NEW_N(a, struct val, to->n_columns);
	for (uint32_t i = 0; i < to->n_columns; i++) {
		const struct cl_column *c =
		    cl_table_column(ts->table, to->columns[i].name);

		out[i] = c ? row[c - ts->table->columns]
			   : val_null(to->columns[i].type);
	}
	return out;
}

struct err *
sql_fire_after_row(struct sql_triggers *ts, const struct sql_edit *edit)
{
	const struct val *old = edit->old, *next = edit->next;
	struct arena *a;

	if (!ts)
		return NULL;
	a = ts->x->firing->scratch;
	arena_reset(a);
	if (ts->declaring) {
		struct sql_triggers *top = ts->declaring;

		TRY(capture(
		    top, a, top->event->old_rows, declared_row(ts, a, old)));
		TRY(capture(
		    top, a, top->event->new_rows, declared_row(ts, a, next)));
	}
	TRY(capture(ts, a, ts->event->old_rows, old));
	TRY(capture(ts, a, ts->event->new_rows, next));
	return sql_queue_after_row(ts, edit);
}

/* As in PostgreSQL, the row counts as deleted and inserted, even if the
 * statement has no transition table for one of those. */
struct err *
sql_fire_after_move(struct sql_triggers *update, struct sql_triggers *del,
    struct sql_triggers *insert, const struct sql_edit *edit)
{
	if (update && (update->event->old_rows || update->event->new_rows) &&
	    sql_written_for(
		update->x->firing->scratch, update->x->env, SQL_RELEASE_10))
		return sql_fire_after_row(update, edit);
	TRY(sql_fire_after_row(del, &(struct sql_edit){.old = edit->old}));
	return sql_fire_after_row(
	    insert, &(struct sql_edit){.next = edit->next});
}

struct err *
sql_queue_after_row(struct sql_triggers *ts, const struct sql_edit *edit)
{
	struct err *e;

	if (!ts)
		return NULL;
	arena_reset(ts->x->firing->scratch);
	e = queue_all(ts, &ts->after_row, ts->x->firing->scratch, edit);
	return e ? err_copy(ts->x->arena, e) : NULL;
}

struct err *
sql_fire_after_statement(struct sql_triggers *ts)
{
	struct arena *a;
	struct err *e;

	if (ts && ts->declaring)
		ts = ts->declaring;
	if (!ts || !ts->after_statement.n)
		return NULL;
	a = ts->x->firing->scratch;
	arena_reset(a);
	ts->event->queued++;
	e = queue_all(ts, &ts->after_statement, a, &(struct sql_edit){0});
	return e ? err_copy(ts->x->arena, e) : NULL;
}

/* `again`: speculative execution repeats an earlier call. */
static struct err *
fire_entry(
    struct sql_exec *x, struct arena *a, const struct val *entry, bool again)
{
	const struct sql_armed *t = (void *)(uintptr_t)entry[TRIGGER].u.i;
	struct sql_event *event = (void *)(uintptr_t)entry[EVENT].u.i;
	struct sql_trigger_data data =
	    sql_trigger_call_data(t, event, entry + ROWS);
	uint64_t begun_us;
	struct val result;
	struct err *e;

	if (!(t->trigger->type & CL_TRIGGER_ROW) &&
	    entry[SERIAL].u.i != event->queued)
		return NULL;
	event->closed |= t->trigger->old_table.len || t->trigger->new_table.len;
	if (sql_trigger_waits(x->env, t->trigger))
		return sql_trigger_defer(a, x->env, &data);
	if (!x->meter)
		return sql_trigger_run(a, x->env, &data, &result);
	begun_us = sql_meter_read(x).us;
	e = sql_trigger_run(a, x->env, &data, &result);
	sql_meter_trigger(x, t->trigger, t->of->table, !again, begun_us);
	return e;
}

static bool
is_early(const struct sql_firing *f, const struct val *entry)
{
	const struct sql_armed *t = (void *)(uintptr_t)entry[TRIGGER].u.i;

	return sql_reader_position(f->reader) <= f->early &&
	       precedes_actions(t->trigger);
}

struct firing_steps {
	struct sql_exec *x;
	bool early;
	uint64_t until;
	uint64_t saved;   /* a position in the queue */
	uint64_t reached; /* the furthest one so far */
};

static struct err *
step_ev(void *arg, bool *more)
{
	struct firing_steps *s = arg;
	struct sql_exec *x = s->x;
	struct sql_firing *f = x->firing;
	struct val *entry;
	struct err *e;
	bool again;

	do {
		*more = sql_events_fired(x) < s->until;
		if (*more)
			TRY(sql_reader_next(f->reader, &entry));
		*more = *more && entry;
		if (!*more)
			return NULL;
	} while (is_early(f, entry) != s->early);
	arena_reset(f->scratch);
	again = sql_events_fired(x) <= s->reached;
	if (!again)
		s->reached = sql_events_fired(x);
	e = fire_entry(x, f->scratch, entry, again);
	return e ? err_copy(x->arena, e) : sql_tick(x);
}

static void
save_ev(void *arg, struct arena *a)
{
	struct firing_steps *s = arg;

	(void)a;
	s->saved = sql_events_fired(s->x);
}

static void
restore_ev(void *arg)
{
	const struct firing_steps *s = arg;

	sql_reader_seek(s->x->firing->reader, s->saved);
}

static struct err *
fire_all(struct sql_exec *x, bool early, uint64_t until)
{
	uint64_t queued = sql_events_queued(x), fired = sql_events_fired(x);
	struct firing_steps s = {
	    x, early, .until = until < queued ? until : queued};
	struct sql_pace pace = {0};

	if (fired >= s.until)
		return NULL;
	if (x->env->run_steps)
		return x->env->run_steps(x->env->ex->arg, x->arena,
		    &(struct sql_steps){step_ev, save_ev, restore_ev, &s,
			s.until - fired, &pace, false});
	for (bool more = true; more;)
		TRY(step_ev(&s, &more));
	return NULL;
}

struct err *
sql_fire_early(struct sql_exec *x)
{
	struct sql_firing *f = x->firing;
	uint64_t start;

	if (!f || !f->queue || f->early)
		return NULL;
	start = sql_reader_position(f->reader);
	f->early = sql_store_count(f->queue);
	TRY(fire_all(x, true, UINT64_MAX));
	sql_reader_seek(f->reader, start);
	return NULL;
}

struct err *
sql_fire_queued(struct sql_exec *x)
{
	return fire_all(x, false, UINT64_MAX);
}

struct err *
sql_fire_until(struct sql_exec *x, uint64_t n)
{
	return fire_all(x, false, n);
}

uint64_t
sql_events_queued(const struct sql_exec *x)
{
	return x->firing && x->firing->queue ? sql_store_count(x->firing->queue)
					     : 0;
}

uint64_t
sql_events_fired(const struct sql_exec *x)
{
	return x->firing && x->firing->queue
		   ? sql_reader_position(x->firing->reader)
		   : 0;
}

/* ---- reordering ---- */

/* Appends the entries in [from, end) that have not been copied yet. */
static struct err *
copy_entries(struct sql_exec *x, struct sql_store *to, bool *copied,
    uint64_t from, uint64_t end)
{
	for (; from < end; from++) {
		struct val *entry;

		if (copied[from])
			continue;
		copied[from] = true;
		sql_reader_seek(x->firing->reader, from);
		TRY(sql_reader_next(x->firing->reader, &entry));
		TRY(sql_store_add(to, entry));
		TRY(sql_tick(x));
	}
	return NULL;
}

struct err *
sql_events_reorder(struct sql_exec *x, struct arena *a, struct sql_gone *list)
{
	uint64_t n = sql_events_queued(x), fired = sql_events_fired(x), at = n;
	struct sql_firing *f = x->firing;
	struct sql_store *to;
	bool *copied;

	for (const struct sql_gone *g = list; g; g = g->later)
		if (g->first_event < at)
			at = g->first_event;
	if (at == n)
		return NULL;
	ASSERT(at >= fired);
	to = sql_store_new(sql_temp_of(x), x->work, WIDTH);
	copied = NEW_N(a, bool, n);
	TRY(copy_entries(x, to, copied, 0, at));
	for (struct sql_gone *g = list; g; g = g->later) {
		if (!g->same_row)
			at = sql_store_count(to);
		TRY(copy_entries(x, to, copied, g->first_event, g->end_event));
		g->position = at + (g->position - g->first_event);
	}
	TRY(copy_entries(x, to, copied, 0, n));
	sql_reader_free(f->reader);
	sql_store_clear(f->queue);
	f->queue = to;
	f->reader = sql_reader_new(to);
	sql_reader_seek(f->reader, fired);
	return NULL;
}

/* ---- reading a transition table ---- */

struct transition_scan {
	struct sql_node node;
	const struct sql_rel *rel;
	struct val *flat;
	struct sql_store *rows;
	struct ex_refit refit; /* from the firing statement's fields */
	uint64_t at;
};

/* The scan keeps no reader, since a cursor may be closed after the store. */
static struct err *
transition_next(struct sql_node *n, struct val **row)
{
	struct transition_scan *s = (struct transition_scan *)(void *)n;
	const struct sql_rel *r = s->rel;
	struct sql_reader *reader;
	struct val *vals;
	struct err *e;

	*row = NULL;
	TRY(sql_tick(n->x));
	if (!n->x->env->trigger)
		return ERR(n->x->arena,
		    ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
		    "transition table \"%s\" no longer exists",
		    r->virtual->name);
	arena_reset(n->scratch);
	reader = sql_reader_new(s->rows);
	sql_reader_seek(reader, s->at++);
	e = sql_reader_next(reader, &vals);
	for (uint32_t i = 0; !e && vals && i < r->n_used; i++) {
		struct val *v = &s->flat[r->cols[r->used[i]].pos - 1];

		*v = val_copy(n->scratch, vals[r->used[i]]);
		e = ex_refit(n->scratch, &s->refit, v);
	}
	*row = !e && vals ? s->flat : NULL;
	sql_reader_free(reader);
	return e;
}

struct err *
sql_transition_node(struct sql_exec *x, const struct sql_rel *r,
    struct val *flat, struct sql_node **out)
{
	const struct sql_trigger_data *d = x->env->trigger;
	struct str name = str_c(r->virtual->name);
	struct transition_scan *s = sql_node_new(
	    x, sizeof *s, "Named Tuplestore Scan", transition_next);

	s->rel = r;
	s->flat = flat;
	s->refit =
	    (struct ex_refit){d ? d->layout : NULL, .to = x->env->catalog};
	if (d && str_eq(d->trigger->old_table, name))
		s->rows = d->old_rows;
	else if (d && str_eq(d->trigger->new_table, name))
		s->rows = d->new_rows;
	*out = &s->node;
	return s->rows
		   ? NULL
		   : ERR(x->arena, ERRCODE_UNDEFINED_TABLE,
			 "relation \"%s\" does not exist", r->virtual->name);
}
