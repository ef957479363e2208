/* Keys that went, and in which order their children are looked after.
 *
 * Children know their parent by its key only, and within a statement a key may
 * change hands, and a row its key several times.  So each foreign key is told
 * what happened to its parents in the order in which it happened.
 *
 * It happens in steps: the statement's own rows, then the children of each
 * batch of keys.  A step changes a row once, and all its rows at the same time.
 * That is made an order by rounds: a row that takes its children to the key of
 * another one comes a round after it.  What a round brings about belongs to
 * that round, so that the key is free in all tables, by whichever paths they
 * have it, before others move in.
 *
 * Rows that exchange keys have no such order.  Then the children of all rows of
 * the step are read first and written together. */
#include "base/map.h"
#include "cluster/hierarchy.h"
#include "sql/exec/constraint/ties_int.h"
#include "sql/trigger/fire.h"

static void
append(struct sql_gone_list *l, struct sql_gone *g)
{
	g->later = NULL;
	*(l->first ? &l->last->later : &l->first) = g;
	l->last = g;
}

/* Batches reuse addresses, and rows without triggers stay in the map. Those
 * differ from all rows with triggers in their table or their event. */
struct written {
	uintptr_t old, table, update;
};

void
sql_gone_add(struct sql_exec *x, const struct sql_gone *g,
    const struct cl_table *t, const struct sql_edit *e)
{
	struct written row = {(uintptr_t)e->old, t->id, e->next != NULL};
	struct sql_family *f = x->family;

	append(&f->step, arena_dup(f->arena, g, sizeof *g));
	f->step.last->first_event = f->step.last->end_event =
	    f->step.last->position = sql_events_queued(x);
	f->any_gone = g->tie->released = true;
	if (!x->firing || g->same_row)
		return;
	if (!f->unplaced)
		f->unplaced = map_new(f->arena);
	map_put(f->unplaced, MAP_KEY(&row), f->step.last);
}

void
sql_gone_place(struct sql_exec *x, const struct cl_table *t,
    const struct val *old, bool update, uint64_t first, uint64_t position)
{
	struct map *unplaced = x->family ? x->family->unplaced : NULL;
	struct written row = {(uintptr_t)old, t->id, update};
	struct sql_gone *g = unplaced ? map_get(unplaced, MAP_KEY(&row)) : NULL;

	if (!g)
		return;
	map_del(unplaced, MAP_KEY(&row));
	do {
		g->position = position;
		g->first_event = first;
		g->end_event = sql_events_queued(x);
		g = g->later;
	} while (g && g->same_row);
}

struct str *
sql_gone_keys(struct arena *a, const struct sql_gone *g, uint32_t n)
{
	struct str *keys = NEW_N(a, struct str, n + 1);

	for (uint32_t i = 0; i < n; i++)
		keys[i] = g[i].key;
	return keys;
}

struct err *
sql_gone_sought(struct arena *a, const struct sql_gone *g, uint32_t n,
    const struct str **out)
{
	const struct sql_foreign *by = g->tie->k->matching;
	struct str *keys = sql_gone_keys(a, g, n);

	*out = keys;
	for (uint32_t i = 0; by && by->by_value && i < n; i++)
		TRY(sql_foreign_of_values(a, by, g[i].was, &keys[i]));
	return NULL;
}

/* ---- a step gets its rounds ---- */

/* A row of the step. */
struct mover {
	struct sql_gone *at; /* its next key to be looked at; NULL: none */
	struct mover *waiter, *next;
	enum { UNSEEN, WAITING, PLACED } state;
	uint32_t after; /* rounds that it comes after the step's first */
};

struct step {
	struct mover *movers;
	struct map *givers; /* by name_of the keys that children follow */
	struct buf name;
	uint32_t round; /* its first */
	bool cyclic;    /* some rows exchange keys */
};

static struct str
name_of(struct step *s, const struct sql_tie *t, struct str key)
{
	s->name.len = 0;
	buf_be32(&s->name, t->k->f->id);
	buf_str(&s->name, key);
	return buf_view(&s->name);
}

static bool
is_followed(const struct sql_gone *g)
{
	return g->next && g->tie->k->f->on_update == CL_CASCADE &&
	       !str_eq(g->key, g->to);
}

static void
step_init(struct step *s, struct arena *a, const struct sql_family *f)
{
	struct mover **tail = &s->movers, *m = NULL;

	*s = (struct step){.givers = map_new(a), .round = f->round};
	buf_init(&s->name, a);
	for (struct sql_gone *g = f->step.first; g; g = g->later) {
		if (!m || !g->same_row) {
			m = *tail = NEW(a, struct mover);
			m->at = g;
			tail = &m->next;
		}
		if (is_followed(g))
			map_put(s->givers, name_of(s, g->tie, g->key), m);
		/* It passes nothing that happened to its table before. */
		if (s->round < g->tie->round)
			s->round = g->tie->round;
	}
}

/* Whether another foreign key moves one of the same columns of the child. */
static bool
shares_column(const struct cl_catalog *c, const struct cl_foreign *f)
{
	const struct cl_foreign *other;
	size_t at = 0;

	while ((other = cl_foreign_of(c, f->table, &at)))
		for (uint32_t i = 0; i < f->n_columns; i++)
			for (uint32_t k = 0; k < other->n_columns; k++)
				if (other != f &&
				    other->on_update == CL_CASCADE &&
				    other->columns[k] == f->columns[i])
					return true;
	return false;
}

/* A child that two foreign keys move would be moved back by the second, and one
 * that moves to a deleted key could be deleted with it. */
static struct err *
check_exchange(struct sql_exec *x, const struct sql_gone *g)
{
	const struct sql_foreign *k = g->tie->k;

	if (g->next &&
	    !(is_followed(g) && shares_column(x->env->catalog, k->f)))
		return NULL;
	return err_hint(
	    err_detail(ERR(x->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
			   "rows cannot exchange key values that a cascading "
			   "foreign key of table \"%.*s\" references",
			   STR_FMT(k->child->name)),
		g->next ? "Two of its foreign keys cascade to one column."
			: "The statement also deletes referenced rows."),
	    "Give one of them another key in between.");
}

/* Puts a row behind those whose keys it takes, and these behind theirs. */
static void
place(struct step *s, struct mover *m)
{
	while (m && !s->cyclic) {
		const struct sql_gone *g = m->at;
		struct mover *giver = NULL;

		m->state = g ? WAITING : PLACED;
		if (!g) {
			m = m->waiter;
			continue;
		}
		if (is_followed(g))
			giver = map_get(s->givers, name_of(s, g->tie, g->to));
		s->cyclic = giver && giver->state == WAITING;
		if (giver && giver->state == UNSEEN) {
			giver->waiter = m;
			m = giver;
			continue;
		}
		if (giver && m->after <= giver->after)
			m->after = giver->after + 1;
		m->at = g->later && g->later->same_row ? g->later : NULL;
	}
}

static void
enqueue(struct sql_family *f, struct sql_gone *g, uint32_t round)
{
	while (f->n_rounds <= round) {
		f->rounds = arena_more(f->arena, f->rounds, f->n_rounds,
		    &f->cap_rounds, sizeof *f->rounds);
		f->rounds[f->n_rounds++] = (struct sql_gone_list){0};
	}
	append(&f->rounds[round], g);
	if (g->tie->round < round)
		g->tie->round = round;
}

/* Whether updates cascade from the table to a column with two foreign keys. */
static bool
may_move_twice(struct sql_exec *x, struct arena *a, uint32_t table)
{
	const struct cl_catalog *c = x->env->catalog;
	uint32_t *pending = NULL, n = 0, cap = 0;
	struct map *seen = map_new(a);
	const struct cl_foreign *f;

	for (;; table = pending[--n]) {
		for (size_t at = 0; (f = cl_foreign_to_rows(c, table, &at));) {
			if (f->on_update != CL_CASCADE ||
			    map_get(seen, MAP_KEY(&f->id)))
				continue;
			if (shares_column(c, f))
				return true;
			map_put(seen, MAP_KEY(&f->id), seen);
			pending =
			    arena_more(a, pending, n, &cap, sizeof *pending);
			pending[n++] = f->table;
		}
		if (!n)
			return false;
	}
}

/* PostgreSQL accepts the step only if each row comes after the row whose key it
 * takes. Gives the AFTER events that order too, and makes one round of all, so
 * that actions can alternate with triggers. `older` is the last key of earlier
 * steps, or NULL. A column that two foreign keys move needs the rounds. */
static struct err *
merge_rounds(struct sql_exec *x, struct arena *a, struct sql_gone *older)
{
	struct sql_family *f = x->family;
	struct sql_gone_list *all = &f->rounds[0];

	for (const struct sql_tie *t = f->ties; t; t = t->next)
		if (t->released && may_move_twice(x, a, t->k->parent->id))
			return NULL;
	for (uint32_t i = 1; i < f->n_rounds; i++) {
		all->last->later = f->rounds[i].first;
		all->last = f->rounds[i].last;
	}
	f->n_rounds = 1;
	for (struct sql_tie *t = f->ties; t; t = t->next)
		t->round = 0;
	return sql_events_reorder(x, a, older ? older->later : all->first);
}

static struct err *
end_step(struct sql_exec *x, struct arena *a)
{
	struct sql_family *f = x->family;
	struct sql_gone *older =
	    f->n_rounds && f->rounds[0].first ? f->rounds[0].last : NULL;
	struct step s;

	step_init(&s, a, f);
	for (struct mover *m = s.movers; m; m = m->next)
		if (m->state == UNSEEN)
			place(&s, m);
	f->n_exchanges += s.cyclic;
	for (struct mover *m = s.movers; m; m = m->next) {
		do {
			struct sql_gone *g = f->step.first;

			if (s.cyclic)
				TRY(check_exchange(x, g));
			if (s.cyclic && is_followed(g))
				g->exchange = f->n_exchanges;
			f->step.first = g->later;
			enqueue(f, g, s.round + (s.cyclic ? 0 : m->after));
		} while (f->step.first && f->step.first->same_row);
	}
	if (f->alternates && f->n_rounds > 1)
		TRY(merge_rounds(x, a, older));
	return sql_work_check(x);
}

/* ---- the next ones ---- */

/* One search, and what it is about. */
struct taking {
	struct arena *kept; /* of all->items */
	struct sql_alike *all;
	struct map *keys; /* that are given up, or taken */
	size_t bytes;
};

/* Adds a key, if it fits the search and has nothing to do with the others. */
static bool
joins(struct taking *t, const struct sql_gone *g)
{
	struct sql_alike *all = t->all;

	t->bytes += g->key.len;
	if (all->n && g->exchange != all->items[0].exchange)
		return false;
	if (all->n && !g->exchange &&
	    (all->n == CL_RANGES_MAX || t->bytes > SQL_CHILDREN_BYTES ||
		!g->next != !all->items[0].next || map_get(t->keys, g->key) ||
		(g->to.len && map_get(t->keys, g->to))))
		return false;
	map_put(t->keys, g->key, all);
	if (g->to.len)
		map_put(t->keys, g->to, all);
	all->items =
	    arena_more(t->kept, all->items, all->n, &all->cap, sizeof *g);
	all->items[all->n++] = *g;
	return true;
}

/* The first of a round, and the next ones of its foreign key. These pass those
 * of others, unless two foreign keys of one child would see each other's work.
 * The keys of an exchange pass everything. */
static void
take_alike(struct sql_exec *x, struct arena *a, struct sql_alike *out)
{
	struct sql_family *f = x->family;
	struct sql_gone_list *l = &f->rounds[f->round];
	uint32_t exchange = l->first->exchange;
	uint64_t position = l->first->position;
	struct taking t = {.kept = f->arena, .all = out, .keys = map_new(a)};
	const struct sql_tie *tie = l->first->tie;
	struct sql_gone **at = &l->first, *passed = NULL;
	bool passed_sibling = false;

	while (*at) {
		struct sql_gone *g = *at;

		if (f->alternates && g->position != position)
			return;
		if (exchange ? g->tie != tie || g->exchange != exchange
			     : g->tie->k->child != tie->k->child) {
			passed = g;
			at = &g->later;
		} else if (g->tie != tie &&
			   sql_action_may_pass(x, out->items, g)) {
			passed_sibling = true;
			passed = g;
			at = &g->later;
		} else if (g->tie == tie && !(passed_sibling && g->new_child) &&
			   joins(&t, g)) {
			*at = g->later;
		} else {
			return;
		}
	}
	l->last = passed;
}

struct err *
sql_gone_take(struct sql_exec *x, struct sql_alike *out)
{
	struct sql_family *f = x->family;
	struct arena *a;
	struct err *e;

	out->n = 0;
	if (!f->any_gone)
		return NULL;
	a = arena_new(f->arena, "keys that go");
	arena_spill(a, x->env->spill);
	e = end_step(x, a);
	/* Rounds and exchanges have an order of their own. */
	if (f->n_rounds > 1 || f->n_exchanges)
		f->alternates = false;
	while (f->round < f->n_rounds && !f->rounds[f->round].first)
		f->round++;
	if (!e && f->round < f->n_rounds)
		take_alike(x, a, out);
	arena_free(a);
	return e;
}
