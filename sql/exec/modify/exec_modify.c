/* Runs changes that join: UPDATE ... FROM, DELETE ... USING and MERGE.
 *
 * Each joined row gets the first action that applies to it. Its target row is
 * written under the stamp that was read. If another transaction has changed the
 * row, the new version takes its place in the joined row, and the join
 * condition and the choice of the action are evaluated again; the other
 * relations keep the values that were read. A joined row that matches no more
 * is NOT MATCHED. */
#include "base/map.h"
#include "cluster/hierarchy.h"
#include "sql/exec/batch/lookahead.h"
#include "sql/exec/constraint/exec_check.h"
#include "sql/exec/modify/modify.h"
#include "sql/exec/modify/system_values.h"
#include "sql/exec/partition/route.h"
#include "sql/exec/spill/store.h"
#include "sql/trigger/fire.h"

/* In the order in which BEFORE STATEMENT triggers fire. */
static const uint32_t events[] = {
    CL_TRIGGER_INSERT, CL_TRIGGER_UPDATE, CL_TRIGGER_DELETE};
#define N_EVENTS (sizeof events / sizeof *events)

struct action {
	const struct sql_action *bound;
	struct expr *condition; /* folded, as `set` */
	struct expr **set;
	const struct sql_change *change;
	struct sql_triggers *triggers;
};

/* A joined row on its way to being written. */
struct item {
	struct sql_edit edit; /* `old` is NULL if it is not matched */
	struct val *row;
	const struct action *action; /* NULL: to be chosen */
	bool made;                   /* the action has made the edit */
};

struct items {
	struct item **list;
	uint32_t n, cap;
};

struct modify {
	struct sql_node node;
	const struct sql_change *ch;
	const struct sql_joining *joining;
	struct action *actions;
	struct expr *match;  /* folded when a row is first evaluated again */
	struct map *written; /* keys of target rows; NULL if none can repeat */
	struct arena *arena; /* of the batch */
	struct items batch;
	/* All rows are written together. If keys change, a row may then take a
	 * key that a later one gives up. */
	bool one_batch;
	uint64_t done;
	struct sql_returning returning;
	struct sql_indexes indexes;
	struct sql_triggers *triggers[N_EVENTS];
	bool stepwise;    /* see sql_fires_stepwise */
	bool locks_first; /* BEFORE ROW triggers see the target rows */
	struct sql_steps steps;
	struct sql_reader *stored; /* of store_input, or NULL */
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
	memcpy(it->row, shown, t->n_columns * sizeof *shown);
	return NULL;
}

/* ---- one row ---- */

static struct err *
choose_action(struct modify *m, struct item *it)
{
	struct ex_ctx ctx = ctx_of(m, it);

	for (uint32_t i = 0; !it->action && i < m->joining->n_actions; i++) {
		const struct action *a = &m->actions[i];
		bool applies = a->bound->matched == (it->edit.old != NULL);

		if (applies && a->condition)
			TRY(ex_test(&ctx, a->condition, &applies));
		if (!applies)
			continue;
		if (a->bound->kind != SQL_ACTION_NOTHING)
			it->action = a;
		break;
	}
	return NULL;
}

/* Takes the action away if a trigger skips the row. */
static struct err *
make_edit(struct modify *m, struct item *it)
{
	const struct action *action = it->action;
	const struct sql_action *a = action->bound;
	bool keep;
	struct ex_ctx ctx = ctx_of(m, it);
	struct sql_edit *e = &it->edit;

	e->next = NULL;
	it->made = true;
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

static struct err *
note_written(struct modify *m, struct item *it)
{
	struct ex_ctx ctx = ctx_of(m, it);
	/* A trigger has dropped the row on its way to another partition. */
	bool lost =
	    it->action->bound->kind == SQL_ACTION_UPDATE && !it->edit.next;

	m->done += !lost;
	TRY(sql_fire_after_row(it->action->triggers, &it->edit));
	if (m->written && it->edit.old)
		map_put(m->written, identity(m, it), m);
	if (!lost)
		TRY(sql_return_row(m->node.x, &m->returning, &ctx));
	return sql_work_check(m->node.x);
}

/* ---- rows that others have changed ---- */

static struct err *
match_again(struct modify *m, struct item *it)
{
	struct ex_ctx ctx = ctx_of(m, it);
	bool matches = it->edit.old != NULL;

	it->action = NULL;
	it->made = false;
	if (!m->match && m->joining->match)
		m->match = sql_fold(m->node.x, m->joining->match);
	if (matches) {
		TRY(place_target(m, it, it->edit.old));
		sql_system_fill_old(m->node.x, m->arena, m->ch->table,
		    m->ch->system, &it->edit, it->row);
	}
	if (matches && m->match)
		TRY(ex_test(&ctx, m->match, &matches));
	if (!matches)
		it->edit = (struct sql_edit){0};
	return NULL;
}

/* Reads the target rows of the matched items again. */
static struct err *
refresh(struct modify *m, const struct items *items, enum sql_row_lock lock)
{
	struct sql_get_req how = {
	    .lock.strength = lock, .untouched = true, .lock.always = true};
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
	TRY(sql_recheck_edits(m->node.x, m->ch->table, m->arena, es, n, &how));
	for (uint32_t i = 0; i < n; i++) {
		struct item *it = CONTAINER(es[i], struct item, edit);

		if (it->made || !es[i]->old || es[i]->stamp != read[i])
			TRY(match_again(m, it));
	}
	return NULL;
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
 * goes stepwise, the remaining items go to `rest`. */
static struct err *
sort_out(struct modify *m, struct items *now, struct items *later,
    struct items *rest)
{
	struct sql_held_rows held[2] = {
	    {unmatched_row, &m->batch, m->joining->width, 0},
	    {matched_row, &m->batch, m->joining->width, 0}};
	struct map *taken = map_new(m->arena);

	for (uint32_t i = 0; i < m->batch.n; i++) {
		struct item *it = m->batch.list[i];
		bool matched = it->edit.old != NULL;
		bool may_repeat = m->written && matched;

		TRY(sql_tick(m->node.x));
		if (now->n && m->node.x->src->stepwise) {
			push(m, rest, it);
			continue;
		}
		if (may_repeat && is_written(m, it)) {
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
			    m->sites[matched], &held[matched], i, m->batch.n));
			TRY(choose_action(m, it));
			if (it->action)
				TRY(make_edit(m, it));
			if (!it->action)
				continue;
		}
		if (may_repeat)
			map_put(taken, identity(m, it), it);
		push(m, now, it);
	}
	return NULL;
}

/* Writes the items, and leaves in m->batch those that met a changed row. */
static struct err *
write_items(struct modify *m, const struct items *now)
{
	struct sql_edit **es = NEW_N(m->arena, struct sql_edit *, now->n + 1);
	struct sql_held_rows held = {written_row, now, m->joining->width, 0};
	uint32_t n = now->n;

	for (uint32_t i = 0; i < n; i++)
		es[i] = &now->list[i]->edit;
	if (n)
		TRY(sql_write_batch(
		    m->node.x, m->ch->table, m->arena, es, &n, false));
	m->batch.n = 0;
	for (uint32_t i = 0; m->returning.n && i < now->n; i++) {
		struct item *it = now->list[i];

		if (it->edit.done && it->edit.next)
			TRY(place_target(m, it, it->edit.next));
		if (it->edit.done && m->ch->system)
			sql_system_fill_written(
			    m->node.x, m->arena, m->ch, &it->edit, it->row);
	}
	for (uint32_t i = 0; i < now->n; i++) {
		TRY(sql_sites_prepare(m->returning_sites, &held, i, now->n));
		if (now->list[i]->edit.done)
			TRY(note_written(m, now->list[i]));
		else
			push(m, &m->batch, now->list[i]);
	}
	return refresh(m, &m->batch, SQL_ROW_NO_KEY_UPDATE);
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
			TRY(match_again(m, it));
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
	return refresh(m, &acting, SQL_ROW_NO_KEY_UPDATE);
}

static struct err *
write_batch(struct modify *m, struct items *rest)
{
	for (int rounds = 0; m->batch.n; rounds++) {
		struct items now = {0}, later = {0};

		if (rounds == SQL_RETRY_MAX)
			return sql_lost_race(m->node.x->arena);
		TRY(sort_out(m, &now, &later, rest));
		TRY(write_items(m, &now));
		for (uint32_t i = 0; i < later.n; i++)
			push(m, &m->batch, later.list[i]);
	}
	return NULL;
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

static struct err *
flush(struct modify *m)
{
	struct items rest = {0};

	if (m->locks_first)
		TRY(lock_targets(m));
	else if (m->ch->table->open || lacks_columns(m))
		TRY(read_stored(m));
	TRY(write_batch(m, &rest));
	for (uint32_t i = 0; i < rest.n; i++) {
		push(m, &m->batch, rest.list[i]);
		TRY(write_batch(m, &rest));
	}
	m->batch = (struct items){0};
	arena_reset(m->arena);
	return NULL;
}

static struct err *
add(struct modify *m, const struct val *joined)
{
	uint32_t width = m->joining->width;
	struct item *it = NEW(m->arena, struct item);

	it->row = sql_row_copy(m->arena, joined, width + 2);
	if (!it->row[width].null)
		it->edit = (struct sql_edit){.key = it->row[width].u.s,
		    .stamp = (cl_stamp)it->row[width + 1].u.i,
		    .old = arena_dup(m->arena, it->row,
			(m->ch->table->n_columns + 1) * sizeof *it->row)};
	if (it->edit.old)
		sql_system_read_version(m->ch, it->row, &it->edit);
	push(m, &m->batch, it);
	if (m->stepwise || m->node.x->src->stepwise)
		return flush(m);
	if (m->one_batch && sql_batch_must_end(m->node.x, m->arena))
		m->one_batch = false;
	if (m->one_batch)
		return sql_work_check(m->node.x);
	if (m->batch.n < SQL_WRITE_BATCH &&
	    arena_bytes(m->arena) < SQL_WRITE_BYTES)
		return NULL;
	return flush(m);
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

static struct err *
begin(struct sql_node *n)
{
	struct modify *m = (struct modify *)(void *)n;

	for (size_t i = 0; i < N_EVENTS; i++)
		TRY(sql_fire_before_statement(m->triggers[i]));
	if (m->ch->table->partitioning.strategy)
		TRY(sql_route_has_triggers(
		    m->node.x, m->ch->table, &m->locks_first));
	return m->node.x->src->bit_by_bit ? store_input(m, &m->stored) : NULL;
}

static struct err *
step(struct sql_node *n)
{
	struct modify *m = (struct modify *)(void *)n;
	struct val *row;

	TRY(m->stored ? sql_reader_next(m->stored, &row)
		      : sql_pull(m->node.left, &row));
	if (row)
		return add(m, row);
	m->steps.ended = true;
	TRY(flush(m));
	for (size_t i = N_EVENTS; i-- > 0;)
		TRY(sql_fire_after_statement(m->triggers[i]));
	return NULL;
}

static struct err *
modify_next(struct sql_node *n, struct val **row)
{
	struct modify *m = (struct modify *)(void *)n;

	return sql_change_next(n, &m->steps, &m->returning, row);
}

/* UPDATE OF counts the columns that any of the actions assigns. */
static struct err *
open_triggers(struct modify *m, uint32_t event, struct sql_triggers **out)
{
	const struct sql_joining *j = m->joining;
	struct sql_exec *x = m->node.x;
	struct sql_set_col *set = NULL;
	uint32_t n = 0, cap = 0;
	bool occurs = false;

	for (uint32_t i = 0; i < j->n_actions; i++) {
		const struct sql_change *ch = j->actions[i].change;

		if (sql_action_event(&j->actions[i]) != event)
			continue;
		occurs = true;
		for (uint32_t k = 0; k < ch->n_set; k++) {
			set = arena_more(x->arena, set, n, &cap, sizeof *set);
			set[n++] = ch->set[k];
		}
	}
	if (occurs)
		TRY(sql_triggers_open(x, m->ch->table, event, set, n, out));
	m->stepwise |= sql_fires_stepwise(*out);
	if (occurs && event != CL_TRIGGER_INSERT)
		m->locks_first |= m->stepwise || sql_fires_before_row(*out);
	for (struct action *a = m->actions; a < m->actions + j->n_actions; a++)
		if (sql_action_event(a->bound) == event) {
			a->triggers = *out;
			a->change = sql_change_under(*out, a->change);
			m->one_batch |= a->change->key_set;
		}
	return NULL;
}

struct err *
sql_modify_node(
    struct sql_exec *x, const struct sql_change *ch, struct sql_node **out)
{
	const struct sql_joining *j = ch->joining;
	const char *verb = ch->kind == SQL_STMT_MERGE    ? "Merge"
			   : ch->kind == SQL_STMT_UPDATE ? "Update"
							 : "Delete";
	struct modify *m = sql_node_new(x, sizeof *m,
	    arena_printf(
		x->arena, "%s on %.*s", verb, STR_FMT(ch->table->name)),
	    modify_next);

	*out = &m->node;
	m->steps = (struct sql_steps){.begin = begin, .step = step};
	m->node.changed = &m->done;
	m->ch = ch;
	m->joining = j;
	m->actions = NEW_N(x->arena, struct action, j->n_actions);
	for (uint32_t i = 0; i < j->n_actions; i++) {
		const struct sql_action *a = &j->actions[i];

		m->actions[i] = (struct action){a,
		    a->condition ? sql_fold(x, a->condition) : NULL,
		    sql_fold_set(x, a->change), a->change, NULL};
		m->sites[a->matched] = sql_sites_of_set(
		    x, m->sites[a->matched], a->change, a->condition);
	}
	for (size_t i = 0; i < N_EVENTS; i++)
		TRY(open_triggers(m, events[i], &m->triggers[i]));
	/* A partition may have keys of its own. */
	m->one_batch |=
	    ch->table->partitioning.strategy && ch->kind != SQL_STMT_DELETE;
	/* A subquery of SET must not see the batches before. */
	m->one_batch |=
	    x->src && x->src->bit_by_bit && sql_also_reads(x, ch->table);
	m->written = j->repeats ? sql_written_keys(x) : NULL;
	m->arena = arena_new(m->one_batch ? x->work : x->arena, "batch");
	if (m->one_batch)
		arena_spill(m->arena, x->env->spill);
	m->returning_sites = sql_sites_of_returning(x, ch);
	sql_returning_init(&m->returning, x, ch);
	return sql_query_node(x, ch->query, &m->node.left);
}
