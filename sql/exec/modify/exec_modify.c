/* Runs UPDATE, DELETE and MERGE.
 *
 * Each joined row gets the first action that applies to it. Its target row is
 * written under the stamp that was read. If another transaction has changed the
 * row, the new version takes its place in the joined row, and the join
 * condition and the choice of the action are evaluated again; the other
 * relations keep the values that were read. A joined row that matches no more
 * is NOT MATCHED, and its target row NOT MATCHED BY SOURCE.
 *
 * A *plain* change has no joins. It has one action, and its joined row is the
 * target row, which comes straight from a scan or a cursor. */
#include <stdlib.h>

#include "base/map.h"
#include "cluster/hierarchy.h"
#include "sql/bind/modify/carried.h"
#include "sql/constraint/lock_order.h"
#include "sql/constraint/vanished.h"
#include "sql/exec/batch/lookahead.h"
#include "sql/exec/constraint/exec_check.h"
#include "sql/exec/modify/actions.h"
#include "sql/exec/modify/modify.h"
#include "sql/exec/modify/strength.h"
#include "sql/exec/modify/system_values.h"
#include "sql/exec/partition/route.h"
#include "sql/exec/spill/sorter.h"
#include "sql/exec/spill/store.h"
#include "sql/plan/lock_input.h"
#include "sql/plan/scan.h"
#include "sql/trigger/fire.h"

/* A joined row on its way to being written. */
struct item {
	struct sql_edit edit; /* `old` is NULL if it is not matched */
	struct val *row;
	const struct sql_ready_action *action; /* NULL: to be chosen */
	bool made;   /* the action has made the edit */
	bool locked; /* refresh has read the target row */
};

struct items {
	struct item **list;
	uint32_t n, cap;
};

struct modify {
	struct sql_node node;
	const struct sql_change *ch;
	const struct sql_joining *joining;
	bool plain;
	struct sql_plan_node *scan; /* if plain, unless it has CURRENT OF */
	struct sql_ready_action *actions;
	struct expr *match;  /* folded when a row is first evaluated again */
	struct map *written; /* keys of target rows; NULL if none can repeat */
	struct arena *arena; /* of the batch */
	struct items batch;
	/* Its items that are written one at a time, and how many have been. */
	struct items singles;
	uint32_t singles_taken;
	/* All rows are written together. If keys change, a row may then take a
	 * key that a later one gives up. */
	bool one_batch;
	uint64_t done;
	struct sql_returning returning;
	struct sql_indexes indexes;
	struct sql_triggers *triggers[SQL_N_EVENTS];
	bool stepwise;    /* see sql_fires_stepwise */
	bool locks_first; /* BEFORE ROW triggers see the target rows */
	struct sql_steps steps;
	struct sql_reader *stored; /* of store_input, or NULL */
	struct sql_sorter *sorted; /* of sort_input, or NULL */
	bool filled;               /* a batch has been full */
	/* The correlated subqueries of the actions for unmatched and for
	 * matched rows, and of RETURNING; NULL: none. */
	struct sql_sites *sites[2], *returning_sites;
};

static void
push(struct modify *m, struct items *to, struct item *it)
{
	to->list =
	    arena_more(m->arena, to->list, to->n, &to->cap, sizeof *to->list);
	to->list[to->n++] = it;
}

static struct ex_ctx
ctx_of(const struct modify *m, const struct item *it)
{
	return sql_ctx(m->node.x, m->arena, it->row, m->joining->width);
}

static struct err *
test(const struct modify *m, const struct item *it, const struct expr *cond,
    bool *holds)
{
	struct ex_ctx ctx = ctx_of(m, it);

	return ex_test(&ctx, cond, holds);
}

/* The key under which the target row was read. It identifies the row even after
 * the statement has followed it to another key. */
static struct str
identity(const struct modify *m, const struct item *it)
{
	return it->row[m->joining->width].u.s;
}

static bool
is_written(const struct modify *m, const struct item *it)
{
	return m->written && map_get(m->written, identity(m, it));
}

/* Puts a version of the target row, as it is stored, into the joined row. */
static struct err *
place_target(struct modify *m, struct item *it, struct val *stored)
{
	const struct cl_table *t = m->ch->table;
	struct val *shown;

	TRY(sql_row_shown(m->arena, t, stored, &shown));
	if (!m->plain)
		memcpy(it->row, shown, t->n_columns * sizeof *shown);
	else if (m->ch->system)
		it->row = sql_system_widen(m->arena, m->ch, stored);
	else
		it->row = shown;
	return NULL;
}

static struct err *
place_old(struct modify *m, struct item *it)
{
	TRY(place_target(m, it, it->edit.old));
	sql_system_fill_old(m->node.x, m->arena, m->ch->table, m->ch->system,
	    &it->edit, it->row);
	return NULL;
}

/* ---- one row ---- */

static struct err *
choose_action(struct modify *m, struct item *it)
{
	struct ex_ctx ctx = ctx_of(m, it);

	return it->action ? NULL
			  : sql_choose_action(&ctx, m->joining, m->actions,
				it->edit.old != NULL, &it->action);
}

/* Takes the action away if a trigger skips the row. */
static struct err *
make_edit(struct modify *m, struct item *it)
{
	const struct sql_ready_action *action = it->action;
	const struct sql_action *a = action->bound;
	bool keep;
	struct ex_ctx ctx = ctx_of(m, it);
	struct sql_edit *e = &it->edit;

	e->next = NULL;
	it->made = true;
	if (!m->plain)
		TRY(sql_check_policies(
		    m->node.x, a->change, SQL_CHECK_MERGED, m->arena, e->old));
	if (a->kind != SQL_ACTION_DELETE)
		TRY(sql_apply_set(&ctx, a->change, action->set, e));
	TRY(sql_fire_before_row(action->triggers, m->arena, e, &keep));
	TRY(sql_route_triggers(m->node.x, action->change, m->arena, e, &keep));
	if (!keep)
		it->action = NULL;
	if (!keep || !e->next)
		return NULL;
	if (a->kind == SQL_ACTION_INSERT)
		return sql_check_insert(
		    m->node.x, a->change, &m->indexes, m->arena, e);
	return sql_check_update(
	    m->node.x, action->change, &m->indexes, m->arena, e);
}

static struct err *
act(struct modify *m, struct item *it)
{
	TRY(choose_action(m, it));
	if (!it->action)
		return NULL;
	if (m->plain && m->ch->kind == SQL_STMT_UPDATE)
		TRY(place_old(m, it));
	return make_edit(m, it);
}

static struct err *
twice_error(const struct modify *m)
{
	return err_hint(ERR(m->node.x->arena, ERRCODE_CARDINALITY_VIOLATION,
			    "MERGE command cannot affect row a second time"),
	    "Ensure that not more than one source row matches any one target "
	    "row.");
}

/* The statement has already changed the target row of `it`. */
static struct err *
met_again(struct modify *m, struct item *it)
{
	if (m->ch->kind != SQL_STMT_MERGE)
		return NULL;
	TRY(choose_action(m, it));
	return it->action ? twice_error(m) : NULL;
}

static struct sql_triggers *
triggers_for(const struct modify *m, enum sql_action_kind kind)
{
	for (uint32_t i = 0; i < m->joining->n_actions; i++)
		if (m->actions[i].bound->kind == kind)
			return m->actions[i].triggers;
	return NULL;
}

static struct err *
fire_after(const struct modify *m, const struct item *it)
{
	const struct sql_edit *e = &it->edit;

	if (!m->ch->events || !m->ch->table->partitioning.key || !e->old ||
	    !e->next ||
	    sql_routed_table(e->key) == sql_routed_table(e->next_key))
		return sql_fire_after_row(it->action->triggers, e);
	return sql_fire_after_move(it->action->triggers,
	    triggers_for(m, SQL_ACTION_DELETE),
	    triggers_for(m, SQL_ACTION_INSERT), e);
}

static struct err *
note_written(struct modify *m, struct item *it)
{
	struct ex_ctx ctx = ctx_of(m, it);
	/* A trigger has dropped the row on its way to another partition. */
	bool lost =
	    it->action->bound->kind == SQL_ACTION_UPDATE && !it->edit.next;

	m->done += !lost;
	TRY(fire_after(m, it));
	return lost || !m->returning.n
		   ? NULL
		   : sql_return_row(m->node.x, &m->returning, ctx, &it->edit);
}

/* ---- rows that others have changed ---- */

/* Whether policies and views still show the target row. */
static struct err *
is_visible(struct modify *m, const struct item *it, bool *out)
{
	struct expr *security = m->joining->target->security;

	*out = true;
	return security ? test(m, it, sql_fold(m->node.x, security), out)
			: NULL;
}

/* Gives a target row that has lost its source row an item of its own. */
static struct err *
split_target(struct modify *m, const struct item *joined)
{
	const struct sql_joining *j = m->joining;
	struct item *it = arena_dup(m->arena, joined, sizeof *it);
	bool visible;

	it->row = sql_row_copy(m->arena, joined->row, j->width + 2);
	for (uint32_t i = 0; i < j->width; i++)
		if (j->of_source[i])
			it->row[i] = val_null(it->row[i].type);
	TRY(is_visible(m, it, &visible));
	if (visible)
		push(m, &m->singles, it);
	return NULL;
}

/* Discards what the action has made. If `retests` is false, the row is known to
 * match unless it is gone. */
static struct err *
match_again(struct modify *m, struct item *it, bool retests)
{
	struct expr *match = m->joining->match;
	bool matches = it->edit.old != NULL, has_source = true;

	it->action = NULL;
	it->made = false;
	if (!m->match && match)
		m->match = m->plain ? sql_retest(m->node.x, m->ch->query, match)
				    : sql_fold(m->node.x, match);
	if (matches)
		TRY(place_old(m, it));
	if (m->joining->has_source)
		TRY(test(m, it, m->joining->has_source, &has_source));
	if (matches && retests && !has_source)
		TRY(is_visible(m, it, &matches));
	if (matches && retests && has_source && m->match) {
		TRY(test(m, it, m->match, &matches));
		if (!matches && m->joining->has_source)
			TRY(split_target(m, it));
	}
	if (!matches)
		it->edit = (struct sql_edit){0};
	return NULL;
}

/* Whether only the row that has one primary key now can match, so that there is
 * no need to find out what became of the row that was read. *rest is the
 * remaining condition, or NULL. */
static bool
wants_one_key(const struct modify *m, struct expr **rest)
{
	struct str key;

	return m->scan && !m->node.x->src->repeatable &&
	       !m->ch->table->partitioning.parent &&
	       sql_scan_one_key(m->scan, &key, rest);
}

static bool
is_stepwise(const struct modify *m)
{
	return m->stepwise || m->node.x->src->stepwise;
}

static struct err *
strength_of(struct modify *m, const struct item *it, enum sql_row_lock *out)
{
	struct ex_ctx joined = ctx_of(m, it);
	struct sql_acted_row row = {m->plain ? m->actions : it->action,
	    &it->edit, it->made && it->action, m->plain ? NULL : &joined};

	ASSERT(row.action);
	return sql_action_strength(m->node.x, m->arena, &row, out);
}

static struct err *
lock_edits(struct modify *m, struct sql_edit *const *es, uint32_t n)
{
	struct sql_get_req how = {.untouched = true, .lock.always = true};
	enum sql_row_lock *strengths =
	    NEW_N(m->arena, enum sql_row_lock, n + 1);
	struct expr *rest;

	for (uint32_t i = 0; i < n; i++)
		TRY(strength_of(
		    m, CONTAINER(es[i], struct item, edit), &strengths[i]));
	if (!wants_one_key(m, &rest))
		return sql_recheck_by_strength(
		    m->node.x, m->ch->table, m->arena, es, strengths, n, &how);
	how.lock.strength = strengths[0];
	/* A new row with that key must not stay locked if it fails `rest`. */
	return (rest ? sql_recheck_keys : sql_read_edits)(
	    m->node.x, m->ch->table, m->arena, es, n, &how);
}

/* Locks the target rows of the matched items, and reads them again. They are
 * locked outside transaction blocks too, because the changes that a leader
 * evaluates leave no pause for a compare-and-set. */
static struct err *
refresh(struct modify *m, const struct items *items)
{
	cl_stamp *read = NEW_N(m->arena, cl_stamp, items->n + 1);
	struct sql_edit **es = NEW_N(m->arena, struct sql_edit *, items->n + 1);
	uint32_t n = 0;
	bool twice = false;

	for (uint32_t i = 0; i < items->n; i++)
		if (items->list[i]->edit.old) {
			read[n] = items->list[i]->edit.stamp;
			es[n++] = &items->list[i]->edit;
		}
	if (m->ch->kind == SQL_STMT_MERGE && m->node.x->plan->writing_ctes)
		TRY(sql_any_written(
		    m->node.x, m->ch->table, m->arena, es, n, false, &twice));
	if (twice)
		return twice_error(m);
	TRY(sql_check_untriggered(m->node.x, m->ch->table, m->arena, es, n,
	    m->ch->kind == SQL_STMT_DELETE));
	TRY(lock_edits(m, es, n));
	for (uint32_t i = 0; i < n; i++) {
		struct item *it = CONTAINER(es[i], struct item, edit);
		bool changed = !es[i]->old || es[i]->stamp != read[i];

		it->locked = true;
		if (it->made || changed)
			TRY(match_again(
			    m, it, changed || !m->plain || !is_stepwise(m)));
	}
	return NULL;
}

/* Refreshes the items from `first` up to `end` that are not locked yet. */
static struct err *
lock_items(
    struct modify *m, const struct items *all, uint32_t first, uint32_t end)
{
	struct items some = {0};

	for (uint32_t i = first; i < end; i++)
		if (!all->list[i]->locked)
			push(m, &some, all->list[i]);
	return some.n ? refresh(m, &some) : NULL;
}

/* Acts on item i. In a plain change, a trigger without effects sees the row
 * before it is locked. If the row is then skipped or rejected, no write would
 * notice that it is outdated. So this locks it and the later rows, and acts
 * again if it has changed. */
static struct err *
act_and_verify(struct modify *m, const struct items *all, uint32_t i)
{
	struct item *it = all->list[i];
	cl_stamp read = it->edit.stamp;
	struct err *e = act(m, it);
	bool same;

	/* A routine that has run or failed must not run again. */
	if ((e ? m->node.x->plan->calls_routines || !sql_is_about_row(e)
	       : it->action != NULL) ||
	    !m->plain || it->locked ||
	    !sql_fires_before_row(m->actions->triggers))
		return e;
	TRY(lock_items(m, all, i, i + 1));
	same = it->edit.old && it->edit.stamp == read;
	if (e && same)
		return e;
	TRY(lock_items(m, all, i + 1, all->n));
	return same ? NULL : act(m, it);
}

/* ---- batches ---- */

static const struct val *
matched_row(const void *items, uint32_t i)
{
	const struct item *it = ((const struct items *)items)->list[i];

	return it->edit.old ? it->row : NULL;
}

static const struct val *
unmatched_row(const void *items, uint32_t i)
{
	const struct item *it = ((const struct items *)items)->list[i];

	return it->edit.old ? NULL : it->row;
}

static const struct val *
written_row(const void *items, uint32_t i)
{
	const struct item *it = ((const struct items *)items)->list[i];

	return it->edit.done ? it->row : NULL;
}

/* Takes the items that can be written together, at most one for each target
 * row. The others wait in `later` for what becomes of that one. Once the source
 * goes stepwise, the remaining items go to m->singles. */
static struct err *
sort_out(struct modify *m, const struct items *all, struct items *now,
    struct items *later)
{
	struct sql_held_rows held[2] = {
	    {unmatched_row, all, m->joining->width, 0},
	    {matched_row, all, m->joining->width, 0}};
	struct map *taken = m->written ? map_new(m->arena) : NULL;

	for (uint32_t i = 0; i < all->n; i++) {
		struct item *it = all->list[i];
		bool matched = it->edit.old != NULL;
		bool may_repeat = m->written && matched;

		TRY(sql_tick(m->node.x));
		if (i && is_stepwise(m)) {
			push(m, &m->singles, it);
			continue;
		}
		if (may_repeat && is_written(m, it)) {
			/* A shadowed row is another row with that key. */
			TRY(sql_check_unshadowed(m->arena, it->edit.stamp));
			TRY(met_again(m, it));
			continue;
		}
		if (may_repeat && map_get(taken, identity(m, it))) {
			push(m, later, it);
			continue;
		}
		/* An insert that was not written yet keeps its values. */
		if (!it->made) {
			TRY(sql_sites_prepare(
			    m->sites[matched], &held[matched], i, all->n));
			TRY(act_and_verify(m, all, i));
			if (!it->action)
				continue;
		}
		if (may_repeat)
			map_put(taken, identity(m, it), it);
		push(m, now, it);
	}
	return NULL;
}

/* Writes the items, and lists in `again` those that met a changed row. */
static struct err *
write_items(
    struct modify *m, const struct items *now, bool last, struct items *again)
{
	struct sql_edit **es = NEW_N(m->arena, struct sql_edit *, now->n + 1);
	uint32_t n = now->n;

	for (uint32_t i = 0; i < n; i++)
		es[i] = &now->list[i]->edit;
	if (n || last)
		TRY(sql_write_batch(
		    m->node.x, m->ch->table, m->arena, es, &n, last));
	*again = (struct items){0};
	for (uint32_t i = 0; i < now->n; i++) {
		struct item *it = now->list[i];

		if (!it->edit.done)
			push(m, again, it);
		else if (m->written && it->edit.old)
			map_put(m->written, identity(m, it), m);
	}
	return again->n ? refresh(m, again) : NULL;
}

/* Queues the AFTER triggers of the written items, and computes RETURNING. */
static struct err *
complete(struct modify *m, const struct items *all)
{
	struct sql_held_rows held = {written_row, all, m->joining->width, 0};

	for (uint32_t i = 0; m->returning.n && i < all->n; i++) {
		struct item *it = all->list[i];
		const struct sql_edit *e = &it->edit;

		if (e->done && (e->next || m->plain))
			TRY(place_target(m, it, e->next ? e->next : e->old));
		if (e->done)
			sql_place_action(
			    m->joining, it->action->bound, it->row);
		if (e->done && m->ch->system)
			sql_system_fill_written(
			    m->node.x, m->arena, m->ch, e, it->row);
	}
	for (uint32_t i = 0; i < all->n; i++) {
		if (!all->list[i]->edit.done)
			continue;
		TRY(sql_sites_prepare(m->returning_sites, &held, i, all->n));
		TRY(note_written(m, all->list[i]));
		/* A plain change may have committed by now. */
		if (!m->plain)
			TRY(sql_work_check(m->node.x));
	}
	return NULL;
}

/* Joined rows show the values of an open table as text where a column has
 * several types. The rows are read again, once for each key, as they are
 * stored. */
static struct err *
read_stored(struct modify *m)
{
	struct map *first = map_new(m->arena);
	struct sql_edit **es =
	    NEW_N(m->arena, struct sql_edit *, m->batch.n + 1);
	struct sql_get_req how = {.untouched = true};
	uint32_t n = 0;

	for (uint32_t i = 0; i < m->batch.n; i++) {
		const struct sql_edit *e = &m->batch.list[i]->edit;

		if (!e->old || map_get(first, e->key) ||
		    is_written(m, m->batch.list[i]))
			continue;
		es[n] = arena_dup(m->arena, e, sizeof *e);
		map_put(first, e->key, es[n++]);
	}
	TRY(sql_recheck_edits(m->node.x, m->ch->table, m->arena, es, n, &how));
	for (uint32_t i = 0; i < m->batch.n; i++) {
		struct item *it = m->batch.list[i];
		const struct sql_edit *now =
		    it->edit.old ? map_get(first, it->edit.key) : NULL;
		bool changed =
		    now && (!now->old || now->stamp != it->edit.stamp);

		if (now)
			it->edit = *now;
		if (changed)
			TRY(match_again(m, it, true));
	}
	return NULL;
}

/* Locks the target rows that have an action, so that their triggers fire once,
 * on the newest version. The other target rows leave the batch. */
static struct err *
lock_targets(struct modify *m)
{
	struct sql_held_rows held = {
	    matched_row, &m->batch, m->joining->width, 0};
	struct items acting = {0};
	uint32_t left = 0;

	for (uint32_t i = 0; i < m->batch.n; i++) {
		struct item *it = m->batch.list[i];

		if (it->edit.old && !is_written(m, it)) {
			TRY(sql_sites_prepare(
			    m->sites[true], &held, i, m->batch.n));
			TRY(choose_action(m, it));
			if (!it->action)
				continue;
			push(m, &acting, it);
		}
		m->batch.list[left++] = it;
	}
	m->batch.n = left;
	return refresh(m, &acting);
}

/* `last`: the statement's writes end with the batch. */
static struct err *
write_batch(struct modify *m, const struct items *all, bool last)
{
	struct items left = *all;

	for (int rounds = 0; left.n || !rounds; rounds++) {
		struct items now = {
		    NEW_N(m->arena, struct item *, left.n + 1), 0, left.n + 1};
		struct items later = {0};

		if (rounds == SQL_RETRY_MAX)
			return sql_lost_race(m->node.x->arena);
		TRY(sort_out(m, &left, &now, &later));
		ASSERT(!last || !later.n);
		TRY(write_items(
		    m, &now, last && m->singles_taken == m->singles.n, &left));
		for (uint32_t i = 0; i < later.n; i++)
			push(m, &left, later.list[i]);
	}
	return complete(m, all);
}

/* Whether a target row is of an inheritance child with columns of its own. */
static bool
lacks_columns(const struct modify *m)
{
	for (uint32_t i = 0; cl_is_hierarchy(m->ch->table) && i < m->batch.n;
	     i++) {
		const struct sql_edit *e = &m->batch.list[i]->edit;

		if (e->old &&
		    sql_route_has_extra(m->node.x, m->ch->table, e->key))
			return true;
	}
	return false;
}

static int
by_key(const void *x, const void *y)
{
	return str_cmp((*(struct item *const *)x)->edit.key,
	    (*(struct item *const *)y)->edit.key);
}

static struct err *
flush(struct modify *m, bool last)
{
	/* Triggers often lock other rows; one order makes deadlocks rarer. */
	if (m->plain && m->batch.n > 1 &&
	    sql_fires_on_rows(m->actions->triggers))
		qsort(m->batch.list, m->batch.n, sizeof *m->batch.list, by_key);
	if (m->locks_first)
		TRY(lock_targets(m));
	else if (!m->plain && (m->ch->table->open || lacks_columns(m)))
		TRY(read_stored(m));
	TRY(write_batch(m, &m->batch, last));
	if (m->plain)
		TRY(lock_items(m, &m->singles, 0, m->singles.n));
	while (m->singles_taken < m->singles.n) {
		struct items one = {&m->singles.list[m->singles_taken++], 1, 1};

		TRY(write_batch(m, &one, last));
	}
	m->batch = m->singles = (struct items){0};
	m->singles_taken = 0;
	arena_reset(m->arena);
	return NULL;
}

static void
read_scanned(struct modify *m, struct item *it)
{
	const struct sql_row *at = sql_scan_row(m->node.left);

	it->edit.key = arena_str(m->arena, at->key);
	it->edit.stamp = at->stamp;
	it->row = it->edit.old = sql_scan_stored(m->node.left, m->arena);
}

/* The values of a row before its key and its stamp. */
static uint32_t
input_width(const struct modify *m)
{
	return m->plain ? m->scan->width : m->joining->width;
}

/* A sorted row of a plain change has the same form. */
static void
read_joined(struct modify *m, const struct val *joined, struct item *it)
{
	uint32_t width = input_width(m);

	it->row = sql_row_copy(m->arena, joined, width + 2);
	if (!it->row[width].null)
		it->edit = (struct sql_edit){.key = it->row[width].u.s,
		    .stamp = (cl_stamp)it->row[width + 1].u.i,
		    .old = m->plain ? it->row
				    : arena_dup(m->arena, it->row,
					  (m->ch->table->n_columns + 1) *
					      sizeof *it->row)};
}

static struct item *
read_item(struct modify *m, const struct val *row, bool scanned)
{
	struct item *it = NEW(m->arena, struct item);

	if (scanned)
		read_scanned(m, it);
	else
		read_joined(m, row, it);
	return it;
}

/* Unmatched rows come last, since they may take values that others give up. */
static struct err *
sort_item(struct modify *m, const struct item *it)
{
	uint32_t width = input_width(m);
	struct val *row = it->row;
	struct buf order;

	if (m->plain) {
		row = NEW_N(m->arena, struct val, width + 2);
		memcpy(row, it->row, width * sizeof *row);
		row[width] = val_str(EX_BYTEA, it->edit.key);
		row[width + 1] = val_int(EX_INT8, (int64_t)it->edit.stamp);
	}
	buf_init(&order, m->arena);
	buf_u8(&order, !it->edit.old);
	buf_str(&order, it->edit.key);
	return sql_sorter_add(m->sorted, buf_view(&order), row);
}

/* Each batch is locked in key order. So that the batches are too, this sorts
 * the first one together with all remaining rows. */
static struct err *
sort_input(struct modify *m)
{
	m->sorted = sql_sorter_new(m->node.x, input_width(m) + 2, 0);
	for (uint32_t i = 0; i < m->batch.n; i++)
		TRY(sort_item(m, m->batch.list[i]));
	m->batch = (struct items){0};
	for (;;) {
		struct val *row;

		arena_reset(m->arena);
		TRY(sql_pull(m->node.left, &row));
		if (!row)
			return NULL;
		TRY(sort_item(m, read_item(m, row, m->plain)));
	}
}

static struct err *
end_batch(struct modify *m)
{
	struct sql_exec *x = m->node.x;
	bool first = !m->filled;

	m->filled = true;
	return first && sql_may_sort_for_locks(x, m->ch->query) &&
		       (m->locks_first || sql_takes_locks(x->src, m->arena))
		   ? sort_input(m)
		   : flush(m, false);
}

static struct err *
add(struct modify *m, const struct val *row)
{
	struct item *it = read_item(m, row, m->plain && !m->sorted);

	if (it->edit.old && m->ch->system)
		sql_system_read_version(m->ch, it->row, &it->edit);
	push(m, &m->batch, it);
	/* For stepwise triggers, a plain change still locks a batch at once. */
	if (m->plain ? m->node.x->src->stepwise : is_stepwise(m))
		return flush(m, false);
	if (m->one_batch && sql_batch_must_end(m->node.x, m->arena))
		m->one_batch = false;
	if (m->one_batch)
		return sql_work_check(m->node.x);
	if (m->batch.n < SQL_WRITE_BATCH &&
	    arena_bytes(m->arena) < SQL_WRITE_BYTES)
		return NULL;
	return end_batch(m);
}

/* ---- the node ---- */

/* Where batches are committed one by one, the join would see them. */
static struct err *
store_input(struct modify *m, struct sql_reader **out)
{
	struct sql_exec *x = m->node.x;
	struct sql_store *rows =
	    sql_store_new(sql_temp_of(x), x->work, m->joining->width + 2);
	struct val *row;

	*out = sql_reader_new(rows);
	for (;;) {
		TRY(sql_pull(m->node.left, &row));
		if (!row)
			return NULL;
		TRY(sql_store_add(rows, row));
	}
}

/* WHERE CURRENT OF: adds the newest version of the cursor's row, if it still
 * exists. */
static struct err *
add_current(struct modify *m)
{
	struct sql_get_req how = {.untouched = true};
	const struct sql_env *env = m->node.x->env;
	const struct sql_change *ch = m->ch;
	struct item *it = NEW(m->arena, struct item);
	struct sql_edit *e = &it->edit;
	bool visible = true;

	if (!env->current_of)
		return ERR(m->arena, ERRCODE_INVALID_CURSOR_NAME,
		    "cursor \"%s\" does not exist", ch->current_of);
	TRY(strength_of(m, it, &how.lock.strength));
	TRY(env->current_of(env->ex->arg, m->arena, ch->current_of, ch->table,
	    how.lock.strength == SQL_ROW_UPDATE, &e->key));
	/* The key is empty if the transaction has deleted the row. */
	if (!e->key.len)
		return NULL;
	TRY(strength_of(m, it, &how.lock.strength));
	TRY(sql_recheck_edits(m->node.x, ch->table, m->arena, &e, 1, &how));
	if (!e->old)
		return NULL;
	TRY(place_old(m, it));
	/* WHERE has the table's policies. */
	if (ch->query->where)
		TRY(test(m, it, ch->query->where, &visible));
	if (visible)
		push(m, &m->batch, it);
	return NULL;
}

static struct err *
end(struct modify *m)
{
	m->steps.ended = true;
	sql_sorter_free(m->sorted);
	m->sorted = NULL;
	TRY(flush(m, sql_change_ends_writes(m->node.x)));
	for (size_t i = SQL_N_EVENTS; i-- > 0;)
		TRY(sql_fire_after_statement(m->triggers[i]));
	return NULL;
}

static struct err *
begin_plain(struct modify *m)
{
	const struct sql_ready_action *a = m->actions;

	if (!m->scan) {
		TRY(add_current(m));
		return end(m);
	}
	if (!a->triggers)
		TRY(sql_change_at_leader(m->scan, m->ch, a->set, &m->returning,
		    &m->done, &m->steps.ended));
	if (m->steps.ended)
		return NULL;
	if (!m->node.left)
		TRY(sql_build(m->node.x, m->scan, &m->node.left));
	if (m->ch->kind == SQL_STMT_UPDATE && !sql_fires_on_rows(a->triggers))
		sql_scan_carries(m->node.left, a->change);
	return NULL;
}

static struct err *
begin(struct sql_node *n)
{
	struct modify *m = (struct modify *)(void *)n;

	for (size_t i = 0; i < SQL_N_EVENTS; i++)
		TRY(sql_fire_before_statement(m->triggers[i]));
	if (m->plain)
		return begin_plain(m);
	if (m->ch->table->partitioning.strategy)
		TRY(sql_route_has_before_triggers(
		    m->node.x, m->ch->table, &m->locks_first));
	return m->node.x->src->bit_by_bit ? store_input(m, &m->stored) : NULL;
}

static struct err *
step(struct sql_node *n)
{
	struct modify *m = (struct modify *)(void *)n;
	struct val *row;

	if (m->sorted)
		TRY(sql_sorter_next(m->sorted, &(struct str){0}, &row));
	else if (m->stored)
		TRY(sql_reader_next(m->stored, &row));
	else
		TRY(sql_pull(m->node.left, &row));
	return row ? add(m, row) : end(m);
}

static struct err *
modify_next(struct sql_node *n, struct val **row)
{
	struct modify *m = (struct modify *)(void *)n;

	return sql_change_next(n, &m->steps, &m->returning, row);
}

static struct err *
open_triggers(struct modify *m, uint32_t event, struct sql_triggers **out)
{
	const struct sql_joining *j = m->joining;

	TRY(sql_open_action_triggers(m->node.x, j, m->actions, event, out));
	m->stepwise |= sql_fires_stepwise(*out);
	if (event != CL_TRIGGER_INSERT)
		m->locks_first |=
		    m->stepwise || (!m->plain && sql_fires_before_row(*out));
	for (struct sql_ready_action *a = m->actions;
	     a < m->actions + j->n_actions; a++)
		if (sql_action_event(a->bound) == event) {
			a->change = sql_change_under(*out, a->change);
			m->one_batch |= a->change->key_set;
		}
	return NULL;
}

static struct err *
plan_input(struct modify *m)
{
	const struct sql_change *ch = m->ch;
	struct sql_exec *x = m->node.x;
	const struct cl_index *index;

	if (!m->plain) {
		/* A partition may have keys of its own. */
		m->one_batch |= ch->table->partitioning.strategy &&
				ch->kind != SQL_STMT_DELETE;
		return sql_query_node(x, ch->query, &m->node.left);
	}
	if (ch->current_of) {
		sql_node_prop(&m->node, "Current Of", ch->current_of);
		return NULL;
	}
	TRY(sql_plan_target(x, ch, &m->scan));
	/* The scan could meet a changed row again. */
	index = sql_scan_index(m->scan);
	m->one_batch |= ch->key_set || (index && sql_index_is_set(index, ch));
	/* A change at the leader needs no scan node. */
	return x->plan->explain ? sql_build(x, m->scan, &m->node.left) : NULL;
}

struct err *
sql_modify_node(
    struct sql_exec *x, const struct sql_change *ch, struct sql_node **out)
{
	const struct sql_joining *j =
	    ch->joining ? ch->joining : sql_one_action(x->arena, ch);
	struct modify *m = sql_node_new(x, sizeof *m, "Modify", modify_next);

	*out = &m->node;
	m->steps = (struct sql_steps){.begin = begin, .step = step};
	m->node.changed = &m->done;
	m->ch = ch;
	m->joining = j;
	m->plain = !ch->joining;
	m->actions = sql_ready_actions(x, j);
	for (uint32_t i = 0; i < j->n_actions; i++) {
		const struct sql_action *a = &j->actions[i];

		m->sites[a->matched] = sql_sites_of_set(
		    x, m->sites[a->matched], a->change, a->condition);
	}
	for (size_t i = 0; i < SQL_N_EVENTS && !x->no_ties; i++)
		TRY(open_triggers(m, sql_events[i], &m->triggers[i]));
	m->returning_sites = sql_sites_of_returning(x, ch);
	sql_returning_init(&m->returning, x, ch);
	TRY(plan_input(m));
	/* A subquery of SET must not see the batches before. */
	m->one_batch |=
	    x->src && x->src->bit_by_bit && sql_also_reads(x, ch->table);
	m->written = j->repeats ? sql_written_keys(x) : NULL;
	m->arena = m->one_batch ? arena_new(x->work, "batch") : m->node.scratch;
	if (m->one_batch)
		arena_spill(m->arena, x->env->spill);
	return NULL;
}
