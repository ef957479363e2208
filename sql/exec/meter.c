#include "sql/exec/meter.h"

#include "base/map.h"

void
sql_meter_attach(struct sql_exec *x)
{
	struct sql_meter *m = x->meter = NEW(x->arena, struct sql_meter);

	m->arena = x->arena;
	m->last_trigger = &m->triggers;
	m->trigger_index = map_new(x->arena);
	if (x->src && x->src->unreturned)
		x->src->unreturned->wanted = true;
}

uint64_t
sql_meter_now_us(const struct sql_exec *x)
{
	const struct ex_env *ex = x->env->ex;

	return ex->mono_us ? (uint64_t)ex->mono_us(ex->arg) : 0;
}

struct sql_spent
sql_meter_read(const struct sql_exec *x)
{
	struct sql_spent now = {0};

	if (!x->meter)
		return now;
	if (x->src && x->src->round_trips)
		now.round_trips = *x->src->round_trips;
	if (!x->meter->timing)
		return now;
	now.us = sql_meter_now_us(x);
	if (x->env->waits)
		now.waits = x->env->waits(x->env->ex->arg);
	return now;
}

static void
add_spent(struct sql_spent *to, const struct sql_spent *end,
    const struct sql_spent *start)
{
	to->us += end->us - start->us;
	to->round_trips += end->round_trips - start->round_trips;
	to->waits.remote_us += end->waits.remote_us - start->waits.remote_us;
	to->waits.lock_us += end->waits.lock_us - start->waits.lock_us;
}

void
sql_meter_charge(struct sql_node *n, const struct sql_spent *since)
{
	struct sql_spent now = sql_meter_read(n->x);
	struct sql_actual *a = &n->actual;

	add_spent(&a->spent, &now, since);
	if (a->in_loop)
		return;
	a->in_loop = true;
	a->loops++;
	a->first_us += now.us - since->us;
}

/* Returns what the node's parent is to see of the program's rows. */
static struct sql_program_rows
count_rows(struct sql_node *n, bool returned, struct sql_program_rows p)
{
	if (n->role == SQL_PROGRAM_NONE)
		n->actual.rows += returned;
	else
		n->actual.rows +=
		    (returned && !p.computed) +
		    (n->role == SQL_PROGRAM_JOIN ? p.joined : p.absorbed);
	return n->role == SQL_PROGRAM_INPUT || !n->title
		   ? p
		   : (struct sql_program_rows){0};
}

struct err *
sql_meter_pull(struct sql_node *n, struct val **row)
{
	struct sql_meter *m = n->x->meter;
	struct sql_program_rows earlier = m->program;
	struct sql_spent before = sql_meter_read(n->x);
	uint64_t earlier_us = n->actual.spent.us;
	struct err *e;

	m->program = (struct sql_program_rows){0};
	m->depth++;
	e = n->next(n, row);
	sql_meter_charge(n, &before);
	if (--m->depth == 0)
		m->executed_us += n->actual.spent.us - earlier_us;
	m->program = count_rows(n, !e && *row, m->program);
	m->program.absorbed += earlier.absorbed;
	m->program.joined += earlier.joined;
	return e;
}

void
sql_meter_restart(struct sql_node *n)
{
	n->actual.in_loop = false;
}

void
sql_actual_add(struct sql_actual *to, const struct sql_actual *more)
{
	to->loops += more->loops;
	to->rows += more->rows;
	to->removed += more->removed;
	to->first_us += more->first_us;
	add_spent(&to->spent, &more->spent, &(struct sql_spent){0});
}

void
sql_meter_trigger(const struct sql_exec *x, const struct cl_trigger *t,
    const struct cl_table *table, uint64_t calls, uint64_t since_us)
{
	struct sql_meter *m = x->meter;
	struct sql_trigger_use *use;

	if (!m)
		return;
	use = map_get(m->trigger_index, MAP_KEY(&t->id));
	if (!use) {
		use = *m->last_trigger = NEW(m->arena, struct sql_trigger_use);
		m->last_trigger = &use->next;
		use->name = arena_cstr(m->arena, t->name);
		use->relation = arena_cstr(m->arena, table->name);
		map_put(m->trigger_index, MAP_KEY(&t->id), use);
	}
	use->calls += calls;
	use->us += sql_meter_read(x).us - since_us;
}
