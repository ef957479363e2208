/* ON CONFLICT: the rows that proposed ones meet, and what becomes of these. */
#include "base/map.h"
#include "sql/access/usage.h"
#include "sql/bind/modify/carried.h"
#include "sql/exec/batch/lookahead.h"
#include "sql/exec/constraint/exec_check.h"
#include "sql/exec/modify/exec_computed.h"
#include "sql/exec/modify/modify.h"
#include "sql/exec/modify/system_values.h"
#include "sql/exec/nested.h"
#include "sql/exec/partition/route.h"
#include "sql/trigger/fire.h"

/* A batch that has backed off so often waits with its locks, or other writers
 * could starve it. */
#define BACK_OFFS_MAX 16u

/* DO UPDATE: what becomes of the row that is there; *wanted false when WHERE
 * or a trigger says no. */
static struct err *
update_row(struct sql_batch *b, struct sql_edit *v, bool *wanted)
{
	struct sql_exec *x = b->x;
	const struct sql_change *ch = b->ch;
	uint32_t n = ch->table->n_columns;
	uint32_t width =
	    ch->conflict_system ? ch->conflict_system->width : 2 * n;
	struct val *base = NEW_N(b->arena, struct val, width + 1);
	struct ex_ctx ctx = sql_ctx(x, b->arena, base, width);
	struct val *old, *given;

	*wanted = true;
	TRY(sql_row_shown(b->arena, ch->table, v->old, &old));
	TRY(sql_row_shown(b->arena, ch->table, v->given, &given));
	memcpy(base, old, n * sizeof *base);
	memcpy(base + n, given, n * sizeof *base);
	sql_system_fill_old(
	    x, b->arena, ch->table, ch->conflict_system, v, base);
	v->next = v->old;
	v->next_key = v->key;
	TRY(sql_check_conflicting(x, ch, b->arena, v->old));
	if (b->where)
		TRY(ex_test(&ctx, b->where, wanted));
	if (!*wanted)
		return NULL;
	TRY(sql_apply_set(&ctx, ch, b->set, v));
	TRY(sql_fire_before_row(b->on_update, b->arena, v, wanted));
	TRY(sql_route_triggers(x, ch, b->arena, v, wanted));
	if (!*wanted) {
		v->next = v->old;
		return NULL;
	}
	return sql_check_update(x, ch, &b->indexes, b->arena, v);
}

/* How conflicts are looked for: rows that will be updated are locked, ... */
static const struct sql_get_req to_update = {
    .lock.strength = SQL_ROW_NO_KEY_UPDATE};
/* ... those that make an INSERT do nothing are not, though a block with one
 * snapshot fails if they, or their index entries, are newer than it; ... */
static const struct sql_get_req to_see = {
    .lock.strength = SQL_ROW_FREE, .rewrites = true};
/* ... but whoever has one locked may be about to give its key up. Then it is no
 * conflict: the INSERT waits, and finds out. */
static const struct sql_get_req to_stay = {.lock.strength = SQL_ROW_KEY_SHARE,
    .lock.wait = SQL_ROW_PEEK,
    .lock.always = true};

static struct err *
look_up(struct sql_exec *x, const struct cl_table *t, struct arena *a,
    struct sql_edit **es, uint32_t n, const struct sql_get_req *entries,
    const struct sql_get_req *how)
{
	const struct sql_arbiters *on = es[0]->on;
	struct sql_unique_row *rows = NEW_N(a, struct sql_unique_row, n);
	struct sql_edit **met = NEW_N(a, struct sql_edit *, n + 1);
	struct str *owners = NEW_N(a, struct str, n + 1);
	const struct sql_unique *u;
	uint32_t k = 0;

	for (uint32_t i = 0; i < n; i++) {
		es[i]->old = NULL;
		es[i]->key = es[i]->next_key = es[i]->given_key;
		es[i]->next = es[i]->given;
	}
	if (t->partitioning.strategy)
		return sql_route_find_met(x, t, a, es, n, how);
	if (!on->pkey)
		TRY(sql_compute_edits(x, t, a, es, n));
	if (on->all || on->pkey) {
		TRY(sql_read_edits(x, t, a, es, n, how));
		sql_count_searches(x->src, t, n, 0);
	}
	TRY(sql_unique_of(x, t, &u));
	for (uint32_t i = 0; i < n; i++)
		rows[i] = (struct sql_unique_row){
		    .vals = es[i]->old ? NULL : es[i]->given,
		    .key = es[i]->key};
	TRY(sql_unique_owners(u, x->src, a, on, rows, n, entries, owners));
	for (uint32_t i = 0; i < n; i++) {
		if (!owners[i].len)
			continue;
		es[i]->key = owners[i];
		/* For DO NOTHING it is enough that there is one, unless it has
		 * to be in the transaction's snapshot. */
		es[i]->old = es[i]->given;
		if (es[i]->upsert || (x->src->repeatable && how == &to_see))
			met[k++] = es[i];
	}
	return sql_read_edits(x, t, a, met, k, how);
}

uint32_t
sql_lock_mark(const struct sql_exec *x, const struct sql_get_req *how)
{
	const struct sql_source_ops *ops = x->src->ops;

	return ops->lock_mark ? ops->lock_mark(x->src, &how->lock) : 0;
}

static bool
has_met(struct sql_edit *const *es, uint32_t n, struct str key)
{
	for (uint32_t i = 0; i < n; i++)
		if (es[i]->old && str_eq(es[i]->key, key))
			return true;
	return false;
}

/* The lookup of DO UPDATE by a unique index. It locks the entries before their
 * rows, but the holder of a row may yet need its entry. So it backs off, and
 * waits for one lock at a time. A single upsert that has its row needs no lock
 * on the entry. */
static struct err *
lock_met(struct sql_exec *x, const struct cl_table *t, struct arena *a,
    struct sql_edit **es, uint32_t n, const struct sql_get_req *how)
{
	struct sql_back_off back = {
	    .mark = es[0]->lock_mark ? es[0]->lock_mark : sql_lock_mark(x, how),
	    .row = n == 1 && es[0]->old ? es[0]->key : STR_NONE};
	struct sql_get_req backing_off = *how, unlocked = *how;

	es[0]->lock_mark = 0;
	if (!back.mark)
		return look_up(x, t, a, es, n, how, how);
	backing_off.lock.back_off = &back;
	unlocked.lock.strength = SQL_ROW_FREE;
	for (uint32_t i = 0; i < (n > 1 ? BACK_OFFS_MAX : SQL_RETRY_MAX); i++) {
		const struct sql_get_req *entries =
		    back.row.len ? &unlocked : how;
		struct err *e;

		back.waited = false;
		e = look_up(x, t, a, es, n, n > 1 ? &backing_off : entries,
		    &backing_off);
		if (back.waited)
			continue;
		if (e || !back.row.len || has_met(es, n, back.row))
			return e;
		/* That row has lost its value. */
		x->src->ops->unlock_since(x->src, back.mark);
		back.row = STR_NONE;
	}
	x->src->ops->unlock_since(x->src, back.mark);
	return look_up(x, t, a, es, n, how, how);
}

static bool
has_lost_value(
    const struct sql_unique *u, struct arena *a, const struct sql_edit *e)
{
	return e->old &&
	       !sql_unique_collide(u, a, e->on,
		   &(struct sql_unique_row){.vals = e->old, .key = e->key},
		   &(struct sql_unique_row){
		       .vals = e->given, .key = e->given_key});
}

/* An entry and its row are read one after the other, and the commit checks only
 * the row. So DO UPDATE looks again if the row has another value by then. If
 * that finds the same version of the row, the entry does belong to it. */
struct err *
sql_find_met(struct sql_exec *x, const struct cl_table *t, struct arena *a,
    struct sql_edit **es, uint32_t n, const struct sql_get_req *how)
{
	const struct sql_unique *u;

	if (!es[0]->upsert || es[0]->on->pkey || es[0]->on->all ||
	    t->partitioning.strategy)
		return look_up(x, t, a, es, n, how, how);
	TRY(lock_met(x, t, a, es, n, how));
	TRY(sql_unique_of(x, t, &u));
	for (int tries = 0; n; tries++) {
		struct sql_edit **again = NEW_N(a, struct sql_edit *, n);
		struct sql_edit *before;
		uint32_t k = 0;

		for (uint32_t i = 0; i < n; i++)
			if (has_lost_value(u, a, es[i]))
				again[k++] = es[i];
		if (!k)
			break;
		if (tries == SQL_RETRY_MAX)
			return sql_lost_race(x->arena);
		before = NEW_N(a, struct sql_edit, k);
		for (uint32_t i = 0; i < k; i++)
			before[i] = *again[i];
		TRY(lock_met(x, t, a, again, k, how));
		es = again;
		n = 0;
		for (uint32_t i = 0; i < k; i++)
			if (es[i]->stamp != before[i].stamp ||
			    !str_eq(es[i]->key, before[i].key))
				es[n++] = es[i];
	}
	return NULL;
}

/* Whether SET names a column that a foreign key could refer to. The row is
 * locked before its new values are known. */
static bool
sets_key(const struct sql_batch *b)
{
	const struct cl_table *t = b->table;
	const struct cl_index *index;
	size_t at = 0;

	for (uint32_t i = 0; i < b->ch->n_set; i++) {
		const struct sql_set_col *s = &b->ch->set[i];

		if (s->source != SQL_ASSIGN_RECORD &&
		    cl_table_in_key(t, t->columns[s->index].id))
			return true;
	}
	while ((index = cl_index_each(b->x->env->catalog, t->id, &at)))
		if (index->unique && !index->n_inputs &&
		    sql_index_is_set(index, b->ch))
			return true;
	return false;
}

struct sql_get_req
sql_conflict_lookup(const struct sql_batch *b)
{
	struct sql_get_req locking = to_update;

	if (b->ch->conflict != SQL_DO_UPDATE)
		return to_see;
	if (sets_key(b))
		locking.lock.strength = SQL_ROW_UPDATE;
	/* No write would wait for a row that WHERE or a trigger rejects. */
	locking.lock.always = b->where || sql_fires_before_row(b->on_update);
	return locking;
}

static struct err *
find_conflicts(struct sql_batch *b, struct sql_edit **es, uint32_t n)
{
	struct sql_edit **met = NEW_N(b->arena, struct sql_edit *, n + 1);
	struct sql_get_req locking = sql_conflict_lookup(b);
	uint32_t k = 0;

	if (b->ch->conflict == SQL_DO_UPDATE)
		return sql_find_met(b->x, b->table, b->arena, es, n, &locking);
	TRY(sql_find_met(b->x, b->table, b->arena, es, n, &to_see));
	for (uint32_t i = 0; i < n; i++)
		if (es[i]->old)
			met[k++] = es[i];
	return k ? sql_find_met(b->x, b->table, b->arena, met, k, &to_stay)
		 : NULL;
}

struct err *
sql_conflicts_met(struct sql_batch *b, struct sql_edit *const *es, uint32_t n)
{
	for (uint32_t i = 0; i < n; i++) {
		if (!es[i]->done || !es[i]->upsert)
			continue;
		map_put(b->touched, es[i]->next_key, b);
		TRY(sql_work_check(b->x));
	}
	return NULL;
}

/* Whether another part of the statement may have written rows of the table. */
static bool
has_other_writers(const struct sql_batch *b)
{
	return b->x->plan->writing_ctes || b->x->src->stepwise ||
	       sql_fires_stepwise(b->on_insert);
}

struct pairs {
	struct sql_edit *const *es;
	uint32_t n_columns;
	struct val *base;
};

/* Returns the base row of DO UPDATE: the existing row, then the proposed one.
 */
static const struct val *
pair_row(const void *arg, uint32_t i)
{
	const struct pairs *p = arg;
	const struct sql_edit *v = p->es[i];

	if (!v->old)
		return NULL;
	memcpy(p->base, v->old, p->n_columns * sizeof *p->base);
	memcpy(
	    p->base + p->n_columns, v->given, p->n_columns * sizeof *p->base);
	return p->base;
}

/* Leaves in the list the edits that insert or update a row. */
static struct err *
decide(struct sql_batch *b, struct sql_sites *sites, struct sql_edit **es,
    uint32_t *n)
{
	struct pairs pairs = {es, b->table->n_columns, NULL};
	struct sql_held_rows held = {pair_row, &pairs, 2 * pairs.n_columns, 0};
	struct map *changing = map_new(b->arena);
	uint32_t left = 0;

	if (sites)
		pairs.base = NEW_N(b->arena, struct val, held.width + 1);
	for (uint32_t i = 0; i < *n; i++) {
		struct sql_edit *v = es[i];
		bool wanted = !v->old;

		if (left && b->x->src->stepwise) {
			b->postponed[b->n_postponed++] = v;
			continue;
		}
		if (!v->old)
			TRY(sql_check_options(b->x, b->ch, b->arena, v->next));
		if (v->old && v->upsert) {
			if (map_get(b->touched, v->key))
				return sql_twice_error(b->x->arena);
			TRY(sql_sites_prepare(sites, &held, i, *n));
			TRY(update_row(b, v, &wanted));
			/* What WHERE says counts once the row before has
			 * changed it: for that it waits. */
			wanted |= map_get(changing, v->key) != NULL;
		}
		if (!wanted)
			continue;
		if (v->upsert)
			map_put(changing, v->key, v);
		es[left++] = v;
	}
	*n = left;
	return NULL;
}

struct err *
sql_conflicts(struct sql_batch *b, struct sql_edit **es, uint32_t *n)
{
	struct sql_exec *run;
	bool twice = false;

	if (!*n)
		return NULL;
	TRY(find_conflicts(b, es, *n));
	if (b->ch->conflict == SQL_DO_UPDATE && has_other_writers(b))
		TRY(sql_any_written(
		    b->x, b->table, b->arena, es, *n, true, &twice));
	if (twice)
		return sql_twice_error(b->x->arena);
	if (*n < 2 || b->ch->conflict != SQL_DO_UPDATE ||
	    !sql_may_prefetch(b->x))
		return decide(b, NULL, es, n);
	run = sql_nested_open(b->x, NULL, NULL);
	return sql_nested_close(run,
	    decide(b, sql_sites_of_set(run, NULL, b->ch, b->ch->where), es, n));
}
