/* Where the checks of foreign keys stand among a statement's AFTER events.
 *
 * PostgreSQL checks a row after the triggers of all earlier rows, which may
 * insert its parent. Needs are noted when a batch is written, and its events
 * are queued afterwards. */
#include "base/map.h"
#include "sql/exec/constraint/ties_int.h"
#include "sql/trigger/fire.h"

struct sql_check_order {
	uint64_t *positions; /* by sql_need.seq */
	uint32_t n, cap;
	struct map *unplaced; /* struct row_needs, by struct row_name */
};

/* Batches reuse addresses, and rows without triggers stay in the map. Those
 * differ from all rows with triggers in their table or their event. */
struct row_name {
	uintptr_t next, table, update;
};

struct row_needs {
	uint64_t first, end;
};

void
sql_needs_added(struct sql_exec *x, const struct cl_table *t,
    const struct sql_edit *e, uint64_t first)
{
	struct row_name row = {(uintptr_t)e->next, t->id, e->old != NULL};
	struct sql_family *f = x->family;
	struct sql_check_order *o = f->order;

	if (!x->firing || first == f->n_needs)
		return;
	if (!o) {
		o = f->order = NEW(f->arena, struct sql_check_order);
		o->unplaced = map_new(f->arena);
	}
	while (o->n < f->n_needs) {
		o->positions = arena_more(f->arena, o->positions, o->n, &o->cap,
		    sizeof *o->positions);
		o->positions[o->n] = o->n < first ? 0 : sql_events_queued(x);
		o->n++;
	}
	map_put(o->unplaced, MAP_KEY(&row),
	    arena_dup(f->arena, &(struct row_needs){first, f->n_needs},
		sizeof(struct row_needs)));
}

void
sql_needs_place(struct sql_exec *x, const struct cl_table *t,
    const struct sql_edit *e, uint64_t position)
{
	struct row_name row = {(uintptr_t)e->next, t->id, e->old != NULL};
	struct sql_check_order *o = x->family ? x->family->order : NULL;
	const struct row_needs *needs =
	    o ? map_get(o->unplaced, MAP_KEY(&row)) : NULL;

	if (!needs)
		return;
	map_del(o->unplaced, MAP_KEY(&row));
	for (uint64_t i = needs->first; i < needs->end; i++)
		o->positions[i] = position;
}

uint64_t
sql_need_position(const struct sql_exec *x, const struct sql_need *n)
{
	const struct sql_check_order *o = x->family->order;

	return o && n->seq < o->n ? o->positions[n->seq] : 0;
}
