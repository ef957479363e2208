/* Which triggers a statement may fire, and whether they need a transaction.
 */
#include "sql/routine/effects.h"
#include "base/map.h"
#include "cluster/hierarchy.h"
#include "cluster/oid.h"
#include "sql/bind/change.h"
#include "sql/partition/cache.h"
#include "sql/trigger/trigger_int.h"

/* A table that the statement may change. */
struct reached {
	const struct cl_table *table;
	uint32_t event;
	bool direct; /* not through a foreign key or a partitioned table */
};

struct search {
	struct arena *arena;
	const struct sql_env *env;
	struct reached *items;
	uint32_t n, cap;
	struct map *seen;
	bool fires, runs_sql;
};

static void
reach(struct search *s, const struct cl_table *t, uint32_t event, bool direct)
{
	const uint32_t key[3] = {t->id, event, direct + 2 * cl_is_hierarchy(t)};

	if (map_get(s->seen, MAP_KEY(&key)))
		return;
	map_put(s->seen, MAP_KEY(&key), s);
	s->items =
	    arena_more(s->arena, s->items, s->n, &s->cap, sizeof *s->items);
	s->items[s->n++] = (struct reached){t, event, direct};
}

static void
follow_keys(struct search *s, const struct reached r)
{
	const struct cl_catalog *c = s->env->catalog;
	bool deletes = r.event == CL_TRIGGER_DELETE;
	const struct cl_foreign *f;
	size_t at = 0;

	while ((f = cl_foreign_to_rows(c, r.table->id, &at))) {
		enum cl_action what = deletes ? f->on_delete : f->on_update;

		if (what != CL_NO_ACTION && what != CL_RESTRICT)
			reach(s, cl_catalog_table(c, f->table),
			    what == CL_CASCADE ? r.event : CL_TRIGGER_UPDATE,
			    false);
	}
}

static void
reach_members(struct search *s, const struct reached r)
{
	const struct cl_catalog *c = s->env->catalog;
	uint32_t n;
	const struct cl_table **all =
	    cl_descendants(s->arena, c, cl_catalog_table(c, r.table->id), &n);

	for (uint32_t i = 0; i < n; i++)
		reach(s, all[i], r.event, false);
}

static void
visit_table(struct search *s, const struct reached r)
{
	const struct cl_catalog *c = s->env->catalog;
	uint32_t oid = cl_table_oid(r.table);
	const struct cl_trigger *t;

	for (size_t at = 0; (t = cl_trigger_each(c, oid, &at));) {
		if (!(t->type & r.event) || t->enabled == 'D')
			continue;
		s->fires = true;
		s->runs_sql |= !r.direct || !sql_trigger_is_simple(
						s->arena, s->env, t, r.event);
	}
	if (r.event & (CL_TRIGGER_UPDATE | CL_TRIGGER_DELETE))
		follow_keys(s, r);
}

/* A row that moves is deleted from one partition and inserted into another. */
static void
visit_partitions(struct search *s, const struct reached r)
{
	uint32_t n;
	const struct cl_table *const *all =
	    sql_part_representatives(s->arena, s->env, r.table, &n);

	for (uint32_t i = 1; i < n && !s->runs_sql; i++) {
		visit_table(s, (struct reached){all[i], r.event, false});
		if (r.event != CL_TRIGGER_UPDATE)
			continue;
		visit_table(
		    s, (struct reached){all[i], CL_TRIGGER_DELETE, false});
		visit_table(
		    s, (struct reached){all[i], CL_TRIGGER_INSERT, false});
	}
}

static void
visit(struct search *s, const struct reached r)
{
	visit_table(s, r);
	if (cl_is_hierarchy(r.table))
		reach_members(s, r);
	else if (r.table->partitioning.strategy)
		visit_partitions(s, r);
}

/* Returns false if the database has no triggers to look for. */
static bool
begin(struct search *s, struct arena *a, const struct sql_env *env)
{
	size_t at = 0;

	if (!cl_each(env->catalog, CL_TRIGGER, &at))
		return false;
	*s = (struct search){.arena = arena_new(a, "triggers"), .env = env};
	s->seen = map_new(s->arena);
	return true;
}

static void
finish(struct search *s)
{
	for (uint32_t i = 0; i < s->n && !s->runs_sql; i++)
		visit(s, s->items[i]);
	arena_free(s->arena);
}

static void
reach_change(struct search *s, const struct sql_change *ch)
{
	const struct sql_joining *j = ch->joining;

	for (uint32_t i = 0; j && i < j->n_actions; i++)
		if (sql_action_event(&j->actions[i]))
			reach(s, ch->table, sql_action_event(&j->actions[i]),
			    true);
	if (ch->kind == SQL_STMT_INSERT)
		reach(s, ch->table, CL_TRIGGER_INSERT, true);
	if (ch->kind == SQL_STMT_UPDATE || ch->conflict == SQL_DO_UPDATE)
		reach(s, ch->table, CL_TRIGGER_UPDATE, true);
	if (ch->kind == SQL_STMT_DELETE)
		reach(s, ch->table, CL_TRIGGER_DELETE, true);
}

void
sql_note_triggers(
    struct arena *a, const struct sql_env *env, struct sql_prepared *p)
{
	const struct sql_nested *nested = &p->plan->nested;
	struct search s;

	if (!p->writes || !begin(&s, a, env))
		return;
	if (p->plan->change)
		reach_change(&s, p->plan->change);
	for (uint32_t i = 0; i < nested->n_ctes; i++)
		if (nested->ctes[i]->change)
			reach_change(&s, nested->ctes[i]->change);
	finish(&s);
	p->fires_triggers = s.fires;
	p->triggers_run_sql = p->plan->triggers_run_sql = s.runs_sql;
	p->indivisible |= s.runs_sql;
}

bool
sql_triggers_run_sql(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, uint32_t event)
{
	struct search s;

	if (!begin(&s, a, env))
		return false;
	reach(&s, t, event, true);
	finish(&s);
	return s.runs_sql;
}

uint32_t
sql_action_event(const struct sql_action *a)
{
	switch (a->kind) {
	case SQL_ACTION_INSERT:
		return CL_TRIGGER_INSERT;
	case SQL_ACTION_UPDATE:
		return CL_TRIGGER_UPDATE;
	case SQL_ACTION_DELETE:
		return CL_TRIGGER_DELETE;
	default:
		return 0;
	}
}
